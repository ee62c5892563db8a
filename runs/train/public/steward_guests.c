// A steward's guests: it tells them about the round, and collects their seals and openings. Whatever they send, it
// keeps one seal and five openings for each key, and a bounded number of keys that have no place.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/public/steward_parts.h"

enum {
    NOTICES_AT_ONCE = 512,
    ASKS_MOST = 40,  // answered messages of one guest ..
    ASKS_MS = 2000,  // .. in this time
    COPIES_AT_ONCE = 8,
};

// ---- the table ----

// The index of the visitor, or where it would stand.
static uint32_t place_of(const struct steward *s, const struct core_id *id)
{
    uint32_t first = 0;
    for (uint32_t end = s->visitor_count; first < end;) {
        const uint32_t middle = first + (end - first) / 2;
        if (id_compare(&s->visitors[middle]->id, id) < 0)
            first = middle + 1;
        else
            end = middle;
    }
    return first;
}

static struct visitor *find_visitor(const struct steward *s, const struct core_id *id)
{
    const uint32_t at = place_of(s, id);
    return at < s->visitor_count && id_equal(&s->visitors[at]->id, id) ? s->visitors[at] : NULL;
}

// NULL: no memory.
static struct visitor *add_visitor(struct steward *s, const struct core_id *id)
{
    if (s->visitor_count == s->visitor_room) {
        const uint32_t room = s->visitor_room ? 2 * s->visitor_room : 64;
        struct visitor **grown = realloc(s->visitors, room * sizeof(struct visitor *));
        if (!grown) return NULL;
        s->visitors = grown;
        s->visitor_room = room;
    }
    struct visitor *v = calloc(1, sizeof *v);
    if (!v) return NULL;
    const uint32_t at = place_of(s, id);
    memmove(s->visitors + at + 1, s->visitors + at, (s->visitor_count++ - at) * sizeof(struct visitor *));
    v->id = *id;
    return s->visitors[at] = v;
}

static bool is_needed(const struct visitor *v)
{
    return v->is_linked || v->has_seal || v->opening_count;
}

static void remove_if_unneeded(struct steward *s, struct visitor *v)
{
    if (is_needed(v)) return;
    const uint32_t at = place_of(s, &v->id);
    memmove(s->visitors + at, s->visitors + at + 1, (--s->visitor_count - at) * sizeof(struct visitor *));
    free(v);
}

void steward_guest_gone(struct steward *s, const struct core_id *id)
{
    struct visitor *v = find_visitor(s, id);
    if (!v || !v->is_linked) return;
    v->is_linked = false;
    s->linked--;
    remove_if_unneeded(s, v);
}

void steward_clear_visitors(struct steward *s)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->visitor_count; i++) {
        struct visitor *v = s->visitors[i];
        uint32_t openings = 0;
        for (uint32_t k = 0; k < v->opening_count; k++)
            if (public_round_expects(&s->round, &v->openings[k])) v->openings[openings++] = v->openings[k];
        v->opening_count = openings;
        v->has_seal = false;
        if (is_needed(v))
            s->visitors[kept++] = v;
        else
            free(v);
    }
    s->visitor_count = kept;
    s->sealed = s->trials = s->opened = s->opened_trials = 0;
}

uint32_t steward_count_waiting(const struct steward *s)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->visitor_count; i++) {
        const struct visitor *v = s->visitors[i];
        count +=
            v->is_linked && !v->is_idle && !v->has_seal && public_standing_of(&s->state, &v->id) != PUBLIC_EXCLUDED;
    }
    return count;
}

void steward_free_visitors(struct steward *s)
{
    for (uint32_t i = 0; i < s->visitor_count; i++) free(s->visitors[i]);
    free(s->visitors);
}

enum core_err steward_make_list(const struct steward *s, enum public_phase phase, struct public_list *list)
{
    uint32_t openings = 0;
    for (uint32_t i = 0; i < s->visitor_count; i++) openings += s->visitors[i]->opening_count;
    *list = (struct public_list){.phase = phase};
    if (phase == PUBLIC_SEALS)
        list->seals = malloc((s->sealed + 1) * sizeof *list->seals);
    else
        list->openings = malloc((openings + 1) * sizeof *list->openings);
    if (!list->seals && !list->openings) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < s->visitor_count; i++) {
        const struct visitor *v = s->visitors[i];
        if (list->seals && v->has_seal) list->seals[list->count++] = v->seal;
        for (uint32_t k = 0; list->openings && k < v->opening_count; k++)
            list->openings[list->count++] = v->openings[k];
    }
    check(list->count <= (list->seals ? PUBLIC_SEALS_MAX : PUBLIC_OPENINGS_MAX));
    return CORE_ERR_OK;
}

static bool is_linked_copy(const struct steward *s, const struct public_entry *entry, uint32_t unit)
{
    if (!entry->is_opened || entry->is_trial || entry->unit != unit) return false;
    const struct visitor *v = find_visitor(s, &entry->seal.guest);
    return v && v->is_linked;
}

uint32_t steward_count_copies(const struct steward *s, uint32_t unit)
{
    uint32_t copies = 0;
    for (uint32_t i = 0; i < s->round.entry_count; i++) copies += is_linked_copy(s, &s->round.entries[i], unit);
    return copies;
}

void steward_add_copies(const struct steward *s, struct public_work *work, uint32_t unit, uint32_t failures)
{
    const struct public_round *round = &s->round;
    const uint32_t copies = steward_count_copies(s, unit);
    const uint64_t turn = steward_own_index(s) + (uint64_t)failures * (COPIES_AT_ONCE + 1);
    uint32_t index = 0;
    for (uint32_t i = 0; i < round->entry_count && copies; i++) {
        if (!is_linked_copy(s, &round->entries[i], unit)) continue;
        const uint32_t place = (uint32_t)((index++ + turn) % copies);
        if (place < COPIES_AT_ONCE) work->sources[place] = round->entries[i].seal.guest;
    }
    work->source_count = copies < COPIES_AT_ONCE ? copies : COPIES_AT_ONCE;
}

// ---- notices ----

static void send_notice(const struct steward *s, struct visitor *v, struct outbox *out)
{
    const struct public_guest *guest = public_guest_find(&s->state, &v->id);
    struct message m = {.type = MESSAGE_GUEST_NOTICE};
    m.guest_notice = (struct message_guest_notice){.run = s->job->run,
                                                   .round = s->head.round,
                                                   .manifest = s->head_hash,
                                                   .is_open = s->phase != PUBLIC_SEALS,
                                                   .sealed = v->has_seal ? s->head.round + 1 : 0,
                                                   .opened = v->opened,
                                                   .delay = steward_delay(s),
                                                   .mirrors = s->mirrors};
    if (!s->has_head) m.guest_notice.manifest = (struct core_hash){0};
    if (guest) {
        m.guest_notice.standing = guest->standing;
        m.guest_notice.outcome = guest->outcome;
        m.guest_notice.outcome_round = guest->outcome_round;
        m.guest_notice.credit = guest->credit;
    }
    v->told = s->news;
    outbox_send(out, &v->id, &m);
}

void steward_tell_guests(struct steward *s, struct outbox *out)
{
    if (!s->has_head || s->told == s->news) return;
    uint32_t sent = 0;
    for (uint32_t i = 0; i < s->visitor_count && sent < NOTICES_AT_ONCE; i++) {
        if (!s->visitors[i]->is_linked || s->visitors[i]->told == s->news) continue;
        send_notice(s, s->visitors[i], out);
        sent++;
    }
    if (sent == NOTICES_AT_ONCE)
        steward_wake(s, s->job->now_ms + 1);
    else
        s->told = s->news;
}

static void send_text(const struct steward *s, const struct visitor *v, uint64_t round, struct outbox *out)
{
    struct slice certificate;
    struct message m = {.type = MESSAGE_GUEST_TEXT};
    m.guest_text = (struct message_guest_text){.run = s->job->run, .round = round, .bytes = s->job->description};
    const bool is_recent = round <= s->head.round && round + PUBLIC_KEPT_ROUNDS >= s->head.round;
    if (round == PUBLIC_NO_ROUND || (is_recent && chain_decision(s->job->chain, public_height(round, PUBLIC_MANIFEST),
                                                                 &m.guest_text.bytes, &certificate)))
        outbox_send(out, &v->id, &m);
}

// ---- seals ----

// Orders the blocks anew in each round, and alike on all stewards.
static uint64_t lot_of(const struct steward *s, uint64_t block)
{
    struct reader r = reader_over(s->head_hash.bytes, CORE_HASH_SIZE);
    return (block ^ read_u64(&r)) * (read_u64(&r) | 1);
}

// A block has as many trials as places. If all trials are taken, the block that the lot puts last loses one.
static bool make_room_for_trial(struct steward *s, uint64_t block)
{
    const bool is_full = s->trials == PUBLIC_TRIALS_MAX;
    struct visitor *last = NULL;
    uint32_t neighbours = 0;
    for (uint32_t i = 0; i < s->visitor_count; i++) {
        struct visitor *v = s->visitors[i];
        if (!v->has_seal || !v->is_trial) continue;
        neighbours += v->seal.block == block;
        if (is_full && lot_of(s, v->seal.block) > lot_of(s, last ? last->seal.block : block)) last = v;
    }
    if (neighbours >= PUBLIC_BLOCK_PLACES || (is_full && !last)) return false;
    if (!last) return true;
    last->has_seal = false;
    s->trials--;
    s->sealed--;
    remove_if_unneeded(s, last);
    return true;
}

static enum core_err take_seal(struct steward *s, struct visitor *v, const struct steward_event *e)
{
    const struct message_guest_seal *m = &e->message->guest_seal;
    struct reader r = reader_over(m->seal.data, m->seal.size);
    struct public_seal seal;
    public_seal_read(&r, &seal);
    if (!reader_finished(&r) || !id_equal(&seal.guest, &v->id)) return CORE_ERR_MALFORMED;
    const enum public_standing standing = public_standing_of(&s->state, &v->id);
    const bool is_wanted = m->round == s->head.round && s->head.units && s->phase == PUBLIC_SEALS && s->has_block_key;
    if (!is_wanted || v->has_seal || standing == PUBLIC_EXCLUDED) return CORE_ERR_OK;
    if (!public_seal_is_signed(&seal, &s->job->run, m->round)) return CORE_ERR_BAD_SIGNATURE;
    seal.block = public_block_tag(&s->block_key, &e->block);
    const bool has_room = s->trials < PUBLIC_TRIALS_MAX && public_owner_of(&s->state, &v->id);
    if (standing == PUBLIC_ON_TRIAL && !has_room && !make_room_for_trial(s, seal.block)) return CORE_ERR_OK;
    v->seal = seal;
    v->has_seal = true;
    v->is_trial = standing == PUBLIC_ON_TRIAL;
    s->sealed++;
    s->trials += v->is_trial;
    return CORE_ERR_OK;
}

// ---- openings ----

static void keep_opening(struct steward *s, struct visitor *v, const struct public_opening *opening)
{
    const struct public_entry *entry = opening->round == s->head.round ? public_entry_find(&s->round, &v->id) : NULL;
    if (v->opening_count == PUBLIC_LATE_ROUNDS + 1) return;
    for (uint32_t i = 0; i < v->opening_count; i++)
        if (v->openings[i].round == opening->round) return;
    if (entry && entry->is_trial && s->opened_trials++ >= PUBLIC_TRIALS_MAX) return;
    v->openings[v->opening_count++] = *opening;
    qsort(v->openings, v->opening_count, sizeof *opening, public_opening_compare);
    s->opened += entry != NULL;
}

static enum core_err take_opening(struct steward *s, struct visitor *v, const struct steward_event *e)
{
    struct reader r = reader_over(e->message->guest_open.opening.data, e->message->guest_open.opening.size);
    struct public_opening opening;
    public_opening_read(&r, &opening);
    if (!reader_finished(&r) || !id_equal(&opening.guest, &v->id)) return CORE_ERR_MALFORMED;
    if (opening.round + (s->phase == PUBLIC_SEALS) > s->head.round) return CORE_ERR_OK;  // its guest will repeat it
    v->opened = opening.round + 1;
    if (public_round_expects(&s->round, &opening)) {
        keep_opening(s, v, &opening);
    } else if (opening.round + PUBLIC_LATE_ROUNDS <= s->head.round || s->head.stage == PUBLIC_FINISHED) {
        const uint64_t slot = public_block_tag(&s->block_key, &e->block) % (SUSPECTS_MAX - SUSPECTS_OF_GUESTS);
        steward_suspect(s, SUSPECTS_OF_GUESTS + (uint32_t)slot, opening.round, opening.unit, &opening.result);
    }
    return CORE_ERR_OK;
}

// ---- messages ----

enum core_err steward_take_guest_message(struct steward *s, const struct steward_event *e, struct outbox *out)
{
    struct visitor *v = find_visitor(s, &e->from);
    enum core_err err = CORE_ERR_OK;
    if (!v && !(v = add_visitor(s, &e->from))) return CORE_ERR_OK;
    s->linked += !v->is_linked;
    v->is_linked = true;
    if (s->job->now_ms >= v->asked_ms + ASKS_MS) {
        v->asked_ms = s->job->now_ms;
        v->asks = 0;
    }
    if (v->asks++ >= ASKS_MOST) return CORE_ERR_LIMIT;
    if (!s->has_head && e->message->type == MESSAGE_GUEST_ASK) send_notice(s, v, out);
    if (e->message->type == MESSAGE_GUEST_ASK) v->is_idle = e->message->guest_ask.is_idle;
    if (!s->has_head) return CORE_ERR_OK;
    switch (e->message->type) {
    case MESSAGE_GUEST_ASK: break;
    case MESSAGE_GUEST_PULL: send_text(s, v, e->message->guest_pull.round, out); return CORE_ERR_OK;
    case MESSAGE_GUEST_SEAL: err = take_seal(s, v, e); break;
    case MESSAGE_GUEST_OPEN: err = take_opening(s, v, e); break;
    default: return CORE_ERR_UNKNOWN_TYPE;
    }
    if (!err) send_notice(s, v, out);
    return err;
}
