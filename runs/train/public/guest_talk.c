// A guest's messages: the stewards' notices, the texts that it pulls, and its seals and openings.
#include <string.h>

#include "runs/train/public/guest_parts.h"

enum {
    ASK_MS = 30000,      // repairs a lost notice, ..
    ASKS_A_ROUND = 2,    // .. or more rarely in long rounds
    ASK_SOON_MS = 3000,  // finds the next run
    PULL_MS = 1000,
    RESEND_MS = 500,
    RESEND_DOUBLINGS = 6,
};

typedef bool notices_agree(const struct message_guest_notice *a, const struct message_guest_notice *b);

// ---- notices ----

static uint32_t count_of(uint32_t set)
{
    return (uint32_t)__builtin_popcount(set);
}

// The stewards whose notice is about the same run as `notice`, and agrees with it.
static uint32_t agreeing(const struct guest *g, const struct message_guest_notice *notice, notices_agree *agree)
{
    uint32_t set = 0;
    for (uint32_t i = 0; i < g->stewards.count; i++)
        if (g->noticed >> i & 1 && hash_equal(&g->notices[i].run, &notice->run) && agree(notice, &g->notices[i]))
            set |= 1u << i;
    return set;
}

static bool is_witnessed(const struct guest *g, const struct message_guest_notice *notice, notices_agree *agree)
{
    return count_of(agreeing(g, notice, agree)) >= public_witnesses(&g->stewards);
}

static bool on_run(const struct message_guest_notice *a, const struct message_guest_notice *b)
{
    (void)a;
    (void)b;
    return true;
}

static bool on_manifest(const struct message_guest_notice *a, const struct message_guest_notice *b)
{
    return a->round == b->round && hash_equal(&a->manifest, &b->manifest);
}

static bool on_sealing(const struct message_guest_notice *a, const struct message_guest_notice *b)
{
    return a->round == b->round && !b->is_open;
}

static bool on_opening(const struct message_guest_notice *a, const struct message_guest_notice *b)
{
    return b->round > a->round || (b->round == a->round && b->is_open);
}

static bool on_guest(const struct message_guest_notice *a, const struct message_guest_notice *b)
{
    const bool on_outcome = a->outcome == b->outcome && a->outcome_round == b->outcome_round;
    return a->round == b->round && a->standing == b->standing && on_outcome && a->credit == b->credit;
}

static bool on_delay(const struct message_guest_notice *a, const struct message_guest_notice *b)
{
    return a->delay && a->delay == b->delay;
}

static bool on_mirrors(const struct message_guest_notice *a, const struct message_guest_notice *b)
{
    return hash_equal(&a->mirrors, &b->mirrors);
}

static struct message_guest_notice find_agreed(const struct guest *g, notices_agree *agree)
{
    for (uint32_t i = 0; i < g->stewards.count; i++)
        if (g->noticed >> i & 1 && is_witnessed(g, &g->notices[i], agree)) return g->notices[i];
    return (struct message_guest_notice){0};
}

enum public_delay guest_delay(const struct guest *g)
{
    const uint64_t delay = find_agreed(g, on_delay).delay;
    return delay < PUBLIC_DELAYS ? (enum public_delay)delay : PUBLIC_NO_DELAY;
}

struct core_hash guest_mirrors(const struct guest *g)
{
    return find_agreed(g, on_mirrors).mirrors;
}

static struct message_guest_notice notice_about(const struct guest *g, uint64_t round)
{
    return (struct message_guest_notice){.run = g->run.id, .round = round, .manifest = g->run.head_hash};
}

bool guest_is_open(const struct guest *g, uint64_t round)
{
    const struct message_guest_notice about = notice_about(g, round);
    return (g->run.has_round && g->run.round > round) || is_witnessed(g, &about, on_opening);
}

static void enter_round(struct guest *g, const struct message_guest_notice *notice)
{
    struct guest_run *run = &g->run;
    run->missed += run->train.serial != 0;
    run->train = (struct public_request){0};
    run->has_round = true;
    run->round = notice->round;
    run->head_hash = notice->manifest;
    run->round_ms = g->now_ms;
    run->has_standing = false;
    run->pull_ms = 0;
}

static void take_notice(struct guest *g, uint32_t from, const struct message_guest_notice *notice)
{
    struct guest_run *run = &g->run;
    const struct message_guest_notice present = notice_about(g, 0);
    g->notices[from] = *notice;
    g->noticed |= 1u << from;
    if (hash_is_zero(&notice->manifest)) return;
    if (!hash_equal(&notice->run, &run->id)) {
        if (!is_witnessed(g, notice, on_run) || is_witnessed(g, &present, on_run)) return;
        guest_enter_run(g, &notice->run);
    }
    if ((!run->has_round || notice->round > run->round) && is_witnessed(g, notice, on_manifest)) enter_round(g, notice);
    if (run->has_round && notice->round == run->round && is_witnessed(g, notice, on_guest)) {
        run->has_standing = true;
        run->standing = (enum public_standing)notice->standing;
        run->outcome = (enum public_outcome)notice->outcome;
        run->outcome_round = notice->outcome_round;
        run->credit = notice->credit;
    }
    for (struct guest_result *result = run->results; result < run->results + run->result_count; result++) {
        if (notice->sealed == result->opening.round + 1) result->seal_taken |= 1u << from;
        if (notice->opened == result->opening.round + 1) result->opening_taken |= 1u << from;
    }
}

// ---- texts ----

const struct public_manifest *guest_manifest_at(const struct guest *g, uint64_t round)
{
    const struct guest_manifest *kept = &g->run.manifests[round % GUEST_MANIFESTS];
    return kept->is_known && kept->manifest.round == round ? &kept->manifest : NULL;
}

bool guest_lacks_manifest(const struct guest *g, uint64_t *round)
{
    const struct guest_run *run = &g->run;
    const bool is_near = run->model_round <= run->round && run->round - run->model_round < PUBLIC_KEPT_ROUNDS;
    for (*round = run->round; guest_manifest_at(g, *round); --*round)
        if (!is_near || *round == run->model_round) return false;
    return true;
}

static enum core_err take_description(struct guest *g, struct slice bytes)
{
    struct core_hash id;
    const enum core_err err = public_spec_decode(bytes, &g->run.spec, &id);
    if (err) return err;
    g->run.has_spec = hash_equal(&id, &g->run.id) && hash_equal(&g->run.spec.mesh, &g->mesh);
    return g->run.has_spec ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

static enum core_err take_manifest(struct guest *g, uint64_t round, struct slice bytes)
{
    const struct core_hash hash = hash_bytes(bytes.data, bytes.size);
    const struct public_manifest *after = guest_manifest_at(g, round + 1);
    if (!hash_equal(&hash, round < g->run.round && after ? &after->previous : &g->run.head_hash))
        return CORE_ERR_MALFORMED;
    struct guest_manifest *kept = &g->run.manifests[round % GUEST_MANIFESTS];
    const enum core_err err = public_manifest_decode(bytes, &kept->manifest);
    kept->is_known = !err;
    return err;
}

// Gets what to pull next, as in a GUEST_PULL. False: nothing.
static bool wanted_text(const struct guest *g, uint64_t *round)
{
    *round = PUBLIC_NO_ROUND;
    return g->run.has_round && (!g->run.has_spec || guest_lacks_manifest(g, round));
}

static enum core_err take_text(struct guest *g, const struct message_guest_text *text)
{
    uint64_t round;
    if (!wanted_text(g, &round) || text->round != round || !hash_equal(&text->run, &g->run.id)) return CORE_ERR_OK;
    const enum core_err err =
        round == PUBLIC_NO_ROUND ? take_description(g, text->bytes) : take_manifest(g, round, text->bytes);
    if (!err) g->run.pull_ms = 0;
    return err;
}

// Asks the stewards that have reached the round in turn.
static void pull_text(struct guest *g, struct outbox *out)
{
    struct guest_run *run = &g->run;
    struct message m = {.type = MESSAGE_GUEST_PULL, .guest_pull.run = run->id};
    if (!wanted_text(g, &m.guest_pull.round)) return;
    const struct message_guest_notice about = notice_about(g, run->round);
    const uint32_t holders = agreeing(g, &about, on_manifest) | agreeing(g, &about, on_opening);
    if (holders && g->now_ms >= run->pull_ms) {
        uint32_t i;
        do i = (run->pulls++ + g->key->id.bytes[1]) % g->stewards.count;
        while (!(holders >> i & 1));
        outbox_send(out, &g->stewards.ids[i], &m);
        run->pull_ms = g->now_ms + PULL_MS;
    }
    if (holders) guest_wake(g, run->pull_ms);
}

// ---- seals and openings ----

static void send_to(const struct guest *g, uint32_t set, const struct message *m, struct outbox *out)
{
    for (uint32_t i = 0; i < g->stewards.count; i++)
        if (set >> i & 1) outbox_send(out, &g->stewards.ids[i], m);
}

// Sends the seal or the opening to the stewards that are ready for it. True: some of them haven't acknowledged it.
static bool send_result(struct guest *g, struct guest_result *result, bool again, struct outbox *out)
{
    const uint64_t round = result->opening.round;
    const struct message_guest_notice about = notice_about(g, round);
    const bool is_open = guest_is_open(g, round);
    uint32_t *sent = is_open ? &result->opening_sent : &result->seal_sent;
    const uint32_t lacking = agreeing(g, &about, is_open ? on_opening : on_sealing) &
                             ~(is_open ? result->opening_taken : result->seal_taken);
    if (!*sent && lacking) {
        g->resends = 0;
        g->resend_ms = 0;
    }
    uint8_t bytes[PUBLIC_SEAL_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct message m = {.type = is_open ? MESSAGE_GUEST_OPEN : MESSAGE_GUEST_SEAL};
    if (is_open) {
        public_opening_write(&w, &result->opening);
        m.guest_open = (struct message_guest_open){.run = g->run.id, .opening = {bytes, w.size}};
    } else {
        public_seal_write(&w, &result->seal);
        m.guest_seal = (struct message_guest_seal){.run = g->run.id, .round = round, .seal = {bytes, w.size}};
    }
    send_to(g, again ? lacking : lacking & ~*sent, &m, out);
    *sent |= lacking;
    return lacking != 0;
}

// A quorum that has the opening has enough honest stewards to bring it into any later list.
static void send_results(struct guest *g, struct outbox *out)
{
    struct guest_run *run = &g->run;
    const bool again = g->resend_ms && g->now_ms >= g->resend_ms;
    bool waits = false;
    if (run->result_count && run->has_round && run->round > run->results[0].opening.round &&
        count_of(run->results[0].opening_taken) >= public_quorum(&g->stewards)) {
        memmove(run->results, run->results + 1, --run->result_count * sizeof *run->results);
        guest_persist(g, out);
    }
    for (uint32_t i = 0; i < run->result_count; i++) waits |= send_result(g, &run->results[i], again, out);
    g->resends += again && g->resends < RESEND_DOUBLINGS;
    if (!waits || again) g->resend_ms = 0;
    if (waits && !g->resend_ms) g->resend_ms = g->now_ms + ((uint64_t)RESEND_MS << g->resends);
    if (waits) guest_wake(g, g->resend_ms);
}

static uint64_t ask_pause_ms(const struct guest *g)
{
    const struct public_manifest *head = guest_manifest_at(g, g->run.round);
    if (!head || head->stage == PUBLIC_FINISHED) return ASK_SOON_MS;
    const uint32_t part_ms = public_deadline_ms(&g->run.spec, head) / ASKS_A_ROUND;
    if (head->stage == PUBLIC_SETTLING) return part_ms > ASK_SOON_MS ? part_ms : ASK_SOON_MS;
    return part_ms > ASK_MS ? part_ms : ASK_MS;
}

static bool is_idle(const struct guest *g)
{
    const enum core_err err = g->run.err;
    const bool lacks_room = err == CORE_ERR_NO_MEMORY || err == CORE_ERR_NO_SPACE;
    return g->is_resting || lacks_room || err == CORE_ERR_UNSUPPORTED || err == CORE_ERR_UNKNOWN_VERSION;
}

static struct message ask_of(const struct guest *g)
{
    return (struct message){.type = MESSAGE_GUEST_ASK, .guest_ask.is_idle = g->is_idle};
}

void guest_talk(struct guest *g, struct outbox *out)
{
    // The next run may begin at once, and false keys would have its units to themselves.
    const struct public_manifest *head = guest_manifest_at(g, g->run.round);
    if (head && head->stage == PUBLIC_FINISHED && g->ask_ms > g->now_ms + ASK_SOON_MS) g->ask_ms = g->now_ms;
    if (g->now_ms >= g->ask_ms || g->is_idle != is_idle(g)) {
        g->is_idle = is_idle(g);
        const struct message ask = ask_of(g);
        send_to(g, g->linked, &ask, out);
        g->ask_ms = g->now_ms + ask_pause_ms(g);
    }
    if (g->linked) guest_wake(g, g->ask_ms);
    pull_text(g, out);
    send_results(g, out);
}

// ---- events ----

// A steward that was away may have lost all that it had acknowledged.
static void forget_stewards(struct guest *g, uint32_t set)
{
    g->noticed &= ~set;
    for (struct guest_result *result = g->run.results; result < g->run.results + g->run.result_count; result++) {
        result->seal_sent &= ~set;
        result->seal_taken &= ~set;
        result->opening_sent &= ~set;
        result->opening_taken &= ~set;
    }
}

void guest_set_stewards(struct guest *g, const struct public_stewards *stewards)
{
    uint32_t linked = 0;
    if (stewards->count == g->stewards.count &&
        !memcmp(stewards->ids, g->stewards.ids, stewards->count * sizeof *stewards->ids))
        return;
    for (uint32_t i = 0; i < stewards->count; i++)
        linked |= (g->linked >> public_steward_index(&g->stewards, &stewards->ids[i]) & 1) << i;
    forget_stewards(g, UINT32_MAX);
    g->stewards = *stewards;
    g->linked = linked;
    g->ask_ms = g->wake_ms = 0;
}

void guest_link_changed(struct guest *g, const struct core_id *steward, bool is_up, uint64_t now_ms, struct outbox *out)
{
    const uint32_t index = public_steward_index(&g->stewards, steward);
    if (index == g->stewards.count) return;
    forget_stewards(g, 1u << index);
    g->linked = is_up ? g->linked | 1u << index : g->linked & ~(1u << index);
    const struct message ask = ask_of(g);
    if (is_up && now_ms < g->ask_ms) outbox_send(out, steward, &ask);
    guest_advance(g, now_ms, out);
}

enum core_err guest_message(struct guest *g, const struct core_id *from, const struct message *m, uint64_t now_ms,
                            struct outbox *out)
{
    const uint32_t index = public_steward_index(&g->stewards, from);
    const struct message_guest_notice *notice = &m->guest_notice;
    enum core_err err = CORE_ERR_OK;
    if (m->type != MESSAGE_GUEST_NOTICE && m->type != MESSAGE_GUEST_TEXT) return CORE_ERR_UNKNOWN_TYPE;
    if (index == g->stewards.count || !(g->linked >> index & 1)) return CORE_ERR_OK;
    g->now_ms = now_ms;
    if (m->type == MESSAGE_GUEST_TEXT)
        err = take_text(g, &m->guest_text);
    else if (notice->standing >= PUBLIC_STANDINGS || notice->outcome >= PUBLIC_OUTCOMES || notice->round >= UINT32_MAX)
        err = CORE_ERR_MALFORMED;
    else
        take_notice(g, index, notice);
    guest_advance(g, now_ms, out);
    return err;
}
