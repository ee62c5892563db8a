// A steward's reports: when it makes its own, how it exchanges them with the others, and the lists that they name.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/public/steward_parts.h"

enum { NOTE_MS = 1000, IDLE_NOTE_MS = 10000 };

// ---- lists ----

void steward_drop_lists(struct steward *s)
{
    for (uint32_t i = 0; i < s->list_count; i++) public_list_free(&s->lists[i].list);
    s->list_count = 0;
    s->put_list = (struct public_request){0};
    s->own_list = (struct core_hash){0};
}

static bool names_list(const struct steward *s, const struct public_reports *reports, const struct core_hash *root)
{
    for (uint32_t i = 0; i < steward_colleagues(s)->count; i++)
        if (hash_equal(&s->colleagues[i].report.list, root)) return true;
    for (uint32_t i = 0; reports && i < reports->count; i++)
        if (hash_equal(&reports->items[i].list, root)) return true;
    return false;
}

// Finds the report's list, or plans to fetch it. If there is no room, the lists of earlier proposals go, but not those
// of `beside`, which may be NULL.
static struct held_list *want_list(struct steward *s, const struct public_report *report,
                                   const struct public_reports *beside)
{
    for (uint32_t i = 0; i < s->list_count; i++)
        if (hash_equal(&s->lists[i].root, &report->list)) return &s->lists[i];
    struct held_list *held = &s->lists[0];
    if (s->list_count < STEWARD_LISTS_MAX) {
        held = &s->lists[s->list_count++];
    } else {
        while (names_list(s, beside, &held->root)) held++;
        check(held < s->lists + STEWARD_LISTS_MAX);
        public_list_free(&held->list);
    }
    *held = (struct held_list){.root = report->list, .source = report->steward};
    return held;
}

enum consensus_validity steward_find_lists(struct steward *s, const struct public_reports *reports,
                                           struct public_list *lists)
{
    bool lacks = false, is_bad = false;
    for (uint32_t i = 0; i < reports->count && s->phase != PUBLIC_CUT; i++) {
        const struct held_list *held = want_list(s, &reports->items[i], reports);
        lists[i] = held->list;
        lacks |= held->state == LIST_WANTED;
        is_bad |= held->state == LIST_BAD;
    }
    if (is_bad) return CONSENSUS_INVALID;
    return lacks ? CONSENSUS_UNKNOWN : CONSENSUS_VALID;
}

static void fetch_lists(struct steward *s, struct outbox *out)
{
    for (uint32_t i = 0; i < s->list_count; i++) {
        struct held_list *held = &s->lists[i];
        if (held->state != LIST_WANTED || !steward_is_due(s, &held->get)) continue;
        struct public_work work = {
            .kind = PUBLIC_WORK_GET, .round = s->head.round, .object = held->root, .size_limit = PUBLIC_LIST_LIMIT};
        // The steward that has named it may withhold it from some.
        steward_add_sources(s, &work, held->get.failures ? NULL : &held->source, UINT64_MAX);
        steward_request(s, &held->get, &work, (struct slice){0}, out);
    }
}

static enum core_err check_list(const struct steward *s, struct slice bytes, struct public_list *list)
{
    struct public_list known = {0};
    enum core_err err = public_list_decode(bytes, s->phase, list);
    if (!err && s->phase == PUBLIC_SEALS) err = steward_make_list(s, PUBLIC_SEALS, &known);
    if (!err && !public_list_is_signed(list, &known, &s->job->run, s->head.round)) err = CORE_ERR_BAD_SIGNATURE;
    public_list_free(&known);
    if (err) public_list_free(list);
    return err;
}

void steward_take_list_work(struct steward *s, const struct public_work_result *result)
{
    if (steward_request_ends(s, &s->put_list, result) && !result->err) s->own_list = result->object;
    for (uint32_t i = 0; i < s->list_count; i++) {
        struct held_list *held = &s->lists[i];
        if (!public_request_ends(&held->get, result, s->job->now_ms)) continue;
        if (result->err == CORE_ERR_TOO_LARGE) held->state = LIST_BAD;
        if (result->err) return;
        const enum core_err err = check_list(s, result->bytes, &held->list);
        if (err != CORE_ERR_NO_MEMORY) held->state = err ? LIST_BAD : LIST_GOOD;
        return;
    }
}

// ---- this peer's report ----

static uint32_t count_reports(const struct steward *s)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < s->head.stewards.count; i++) count += s->colleagues[i].report.height == steward_height(s);
    return count;
}

bool steward_has_reported(const struct steward *s)
{
    const uint32_t self = steward_own_index(s);
    return s->has_head && self < s->head.stewards.count && s->colleagues[self].report.height == steward_height(s);
}

// A settling run keeps the pace of its rounds while an opening or a replay is outstanding.
static uint64_t seals_due_ms(const struct steward *s)
{
    const bool is_idle = steward_only_ends(s) && s->motion.kind && !s->head.guests;
    const uint64_t deadline_ms = s->phase_ms + (is_idle ? 0 : public_deadline_ms(&s->spec, &s->head));
    if (s->head.stage != PUBLIC_FINISHED) return deadline_ms;
    const bool has_business =
        s->result_count || s->motion.kind || count_reports(s) >= public_witnesses(&s->head.stewards);
    return has_business ? deadline_ms : UINT64_MAX;
}

uint64_t steward_report_due_ms(const struct steward *s)
{
    switch (s->phase) {
    case PUBLIC_SEALS: return seals_due_ms(s);
    case PUBLIC_OPENINGS: return s->phase_ms + (s->opened < s->round.entry_count ? s->spec.open_ms : 0);
    case PUBLIC_CUT: return s->phase_ms + (steward_holds_agreed(s) ? 0 : s->spec.deliver_ms);
    default: return s->phase_ms;
    }
}

static void store_own_list(struct steward *s, struct outbox *out)
{
    if (!steward_is_due(s, &s->put_list)) return;
    struct public_list list;
    const enum core_err err = steward_make_list(s, s->phase, &list);
    const size_t room = 8 + (size_t)list.count * (PUBLIC_SEAL_LIMIT + 8);
    uint8_t *bytes = malloc(room);
    check(!err && bytes);
    struct writer w = writer_over(bytes, room);
    public_list_encode(&w, &list);
    check(!w.overflowed && w.size <= PUBLIC_LIST_LIMIT);
    steward_request(s, &s->put_list, &(struct public_work){.kind = PUBLIC_WORK_PUT, .round = s->head.round},
                    (struct slice){bytes, w.size}, out);
    free(bytes);
    public_list_free(&list);
}

static void keep_report(struct colleague *colleague, const struct public_report *report, struct slice bytes)
{
    check(bytes.size <= sizeof colleague->bytes);
    memcpy(colleague->bytes, bytes.data, bytes.size);
    colleague->report = *report;
    colleague->report.bytes = (struct slice){colleague->bytes, bytes.size};
}

static void sign_report(struct steward *s)
{
    uint8_t bytes[PUBLIC_REPORT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct public_report report = {.run = s->job->run,
                                   .height = steward_height(s),
                                   .list = s->own_list,
                                   .held = s->held,
                                   .time_ms = s->job->options->unix_ms + s->job->now_ms,
                                   .motion = s->motion,
                                   .rules = s->spec.rules,
                                   .waiting = steward_count_waiting(s),
                                   .result_count = s->result_count};
    memcpy(report.results, s->results, s->result_count * sizeof *s->results);
    if (s->phase == PUBLIC_CUT && s->has_own_result)
        report.results[report.result_count++] =
            (struct public_verdict){s->head.round, PUBLIC_STEWARDS_UNIT, s->own_result};
    public_report_encode(&w, &report, s->job->options->key);
    check(!w.overflowed);
    keep_report(&s->colleagues[steward_own_index(s)], &report, (struct slice){bytes, w.size});
    s->note_ms = 0;
}

static void make_report(struct steward *s, struct outbox *out)
{
    if (steward_has_reported(s) || !(s->has_block_key || s->is_ended)) return;
    const uint64_t due_ms = steward_report_due_ms(s);
    if (s->job->now_ms < due_ms)
        steward_wake(s, due_ms);
    else if (s->phase != PUBLIC_CUT && hash_is_zero(&s->own_list))
        store_own_list(s, out);
    else if (s->phase != PUBLIC_CUT || !steward_awaits_own_unit(s))
        sign_report(s);
}

// ---- a quorum of them ----

// Plans to fetch the lists of all reports for this height, and gathers the first quorum whose lists are here.
static void gather_reports(struct steward *s, struct public_reports *reports)
{
    reports->count = 0;
    for (uint32_t i = 0; i < s->head.stewards.count; i++) {
        const struct public_report *report = &s->colleagues[i].report;
        if (report->height != steward_height(s)) continue;
        if (s->phase != PUBLIC_CUT && want_list(s, report, NULL)->state != LIST_GOOD) continue;
        if (reports->count < public_quorum(&s->head.stewards)) reports->items[reports->count++] = *report;
    }
}

void steward_advance_reports(struct steward *s, bool may_propose, struct outbox *out)
{
    struct public_reports reports = {0};
    if (s->phase == PUBLIC_MANIFEST || s->head.round != s->newest.round) return;
    if (steward_is_in_step(s)) {
        make_report(s, out);
        gather_reports(s, &reports);
    }
    fetch_lists(s, out);
    if (!may_propose || reports.count < public_quorum(&s->head.stewards) || chain_offered(s->job->chain)) return;
    uint8_t bytes[PUBLIC_REPORTS_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    public_reports_encode(&w, &reports);
    check(!w.overflowed);
    chain_offer(s->job->chain, (struct slice){bytes, w.size}, s->job->now_ms, out);
}

// ---- notes ----

static void send_note(const struct steward *s, const struct core_id *to, struct outbox *out)
{
    struct message m = {.type = MESSAGE_STEWARD_NOTE};
    m.steward_note = (struct message_steward_note){
        .run = s->job->run, .round = s->head.round, .held = s->held, .block_key = s->block_key};
    if (steward_has_reported(s)) m.steward_note.report = s->colleagues[steward_own_index(s)].report.bytes;
    outbox_send(out, to, &m);
}

void steward_send_notes(struct steward *s, struct outbox *out)
{
    const struct public_stewards *stewards = steward_colleagues(s);
    const bool repeats = steward_has_reported(s) || !(s->has_block_key || s->is_ended);
    if (s->held != s->noted_held ? s->held != 0 : repeats && s->job->now_ms >= s->note_ms) {
        for (uint32_t i = 0; i < stewards->count; i++)
            if (i != steward_own_index(s)) send_note(s, &stewards->ids[i], out);
        s->note_ms = s->job->now_ms + (s->head.stage == PUBLIC_FINISHED ? IDLE_NOTE_MS : NOTE_MS);
    }
    s->noted_held = s->held;
    if (repeats) steward_wake(s, s->note_ms);
}

// Only a steward's first report for a height counts, so that it can't make the others fetch ever more lists.
enum core_err steward_take_note(struct steward *s, const struct core_id *from, const struct message_steward_note *note,
                                struct outbox *out)
{
    const uint32_t index = public_steward_index(steward_colleagues(s), from);
    struct public_report report;
    if (index == steward_colleagues(s)->count || index == steward_own_index(s)) return CORE_ERR_OK;
    struct colleague *colleague = &s->colleagues[index];
    steward_take_block_key(s, &note->block_key, out);
    if (hash_is_zero(&note->block_key) && s->has_block_key && chain_answers(s->job->chain, from, 1))
        send_note(s, from, out);
    if (note->round > colleague->held_round) colleague->held = 0;
    if (note->round >= colleague->held_round) {
        colleague->held_round = note->round;
        colleague->held |= note->held;
    }
    const struct slice bytes = note->report, known = colleague->report.bytes;
    if (!bytes.size || (bytes.size == known.size && !memcmp(bytes.data, known.data, bytes.size))) return CORE_ERR_OK;
    const enum core_err err =
        bytes.size > PUBLIC_REPORT_LIMIT ? CORE_ERR_TOO_LARGE : public_report_decode(bytes, &report);
    if (err) return err;
    if (!id_equal(&report.steward, from) || !hash_equal(&report.run, &s->job->run) || report.rules != s->spec.rules)
        return CORE_ERR_MALFORMED;
    if (report.height <= colleague->report.height) return CORE_ERR_OK;
    keep_report(colleague, &report, bytes);
    for (const struct public_verdict *v = report.results; v < report.results + report.result_count; v++)
        steward_suspect(s, SUSPECTS_OF_STEWARDS + index, v->round, v->unit, &v->result);
    return CORE_ERR_OK;
}
