// A steward's work on units: its own unit of each round, the agreed updates and their sum, and replays.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/public/steward_parts.h"

enum {
    UPDATES_AT_ONCE = 32,
    DELIVER_TRIES = 3,           // in the time for the updates
    GUEST_SUSPECT_MS = 3600000,  // anybody can doubt an old unit, so each slot gets one replay in this time
};

static uint64_t bit(uint32_t unit)
{
    return UINT64_C(1) << unit;
}

// ---- the stewards' unit ----

bool steward_awaits_own_unit(const struct steward *s)
{
    const bool fails = s->inputs.failures || s->model.failures || s->train.failures;
    return s->head.units && !s->has_own_result && !fails && !steward_only_ends(s);
}

static void train_own_unit(struct steward *s, struct outbox *out)
{
    struct public_work work = {.round = s->head.round, .unit = PUBLIC_STEWARDS_UNIT};
    if (!s->has_model && steward_is_due(s, &s->model)) {
        work.kind = PUBLIC_WORK_MODEL;
        steward_add_sources(s, &work, NULL, UINT64_MAX);
        steward_request(s, &s->model, &work, (struct slice){0}, out);
    }
    if (steward_only_ends(s)) return;  // it needs the model anyway: others may have trained before they heard of that
    if (!s->has_model || !s->head.units || s->has_own_result || !steward_is_due(s, &s->train)) return;
    work.kind = PUBLIC_WORK_TRAIN;
    steward_request(s, &s->train, &work, (struct slice){0}, out);
}

// ---- updates ----

static uint64_t agreed_units(const struct steward *s)
{
    uint64_t agreed = 0;
    for (uint32_t unit = 0; unit < s->head.units; unit++)
        if (s->round.unit_states[unit] == PUBLIC_UNIT_AGREED) agreed |= bit(unit);
    return agreed;
}

bool steward_holds_agreed(const struct steward *s)
{
    return !(agreed_units(s) & ~s->held);
}

void steward_note_holders(struct steward *s, const struct public_reports *reports)
{
    for (uint32_t i = 0; i < reports->count; i++) {
        const struct public_report *report = &reports->items[i];
        struct colleague *colleague = &s->colleagues[public_steward_index(&s->head.stewards, &report->steward)];
        if (colleague->held_round != s->head.round) colleague->held = 0;
        colleague->held_round = s->head.round;
        colleague->held |= report->held | bit(PUBLIC_STEWARDS_UNIT);
    }
}

static uint64_t holders_of(const struct steward *s, uint32_t unit)
{
    uint64_t holders = 0;
    for (uint32_t i = 0; i < s->head.stewards.count; i++)
        if (i != steward_own_index(s) && s->colleagues[i].held_round == s->head.round &&
            s->colleagues[i].held & bit(unit))
            holders |= bit(i);
    return holders;
}

// Homes send slowly, so unless an update has a copy for every two stewards, one steward fetches it from the guests, and
// the others get it from that one. If that takes too long or fails, they ask the guests, too. False: it is too early.
static bool choose_sources(struct steward *s, uint32_t unit, struct public_work *work)
{
    const uint32_t failures = s->updates[unit].failures,
                   first = (uint32_t)((unit + s->head.round) % s->head.stewards.count);
    const uint64_t holders = holders_of(s, unit), alone_ms = s->phase_ms + work->patience_ms;
    const bool is_first = first == steward_own_index(s) || 2 * steward_count_copies(s, unit) >= s->head.stewards.count;
    if (s->phase != PUBLIC_CUT || (holders && failures % 2 == is_first)) {
        steward_add_sources(s, work, NULL, failures ? UINT64_MAX : holders);
        return true;
    }
    if (!is_first && !failures && s->job->now_ms < alone_ms &&
        !chain_gone(s->job->chain, &s->head.stewards.ids[first])) {
        steward_wake(s, alone_ms);
        return false;
    }
    steward_add_copies(s, work, unit, failures);
    return true;
}

static void fetch_updates(struct steward *s, uint64_t wanted, const struct public_result *results, struct outbox *out)
{
    uint32_t open = 0;
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX; unit++) open += wanted & bit(unit) && s->updates[unit].serial;
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX && open < UPDATES_AT_ONCE; unit++) {
        if (!(wanted & ~s->held & bit(unit)) || !steward_is_due(s, &s->updates[unit])) continue;
        struct public_work work = {.kind = PUBLIC_WORK_UPDATE,
                                   .round = s->head.round,
                                   .unit = unit,
                                   .object = results[unit].update,
                                   .patience_ms = s->spec.deliver_ms / DELIVER_TRIES};
        if (!choose_sources(s, unit, &work)) continue;
        steward_request(s, &s->updates[unit], &work, (struct slice){0}, out);
        open++;
    }
}

static void sum_updates(struct steward *s, struct outbox *out)
{
    const struct public_manifest *next = &s->next;
    if (s->has_own_result && public_result_equal(&s->own_result, &next->results[PUBLIC_STEWARDS_UNIT]))
        s->held |= next->counted & bit(PUBLIC_STEWARDS_UNIT);
    fetch_updates(s, next->counted, next->results, out);
    if (next->counted & ~s->held || !s->has_model || s->has_sum || !steward_is_due(s, &s->sum)) return;
    struct public_work work = {.kind = PUBLIC_WORK_SUM, .round = s->head.round};
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX; unit++)
        if (next->counted & bit(unit)) work.updates[work.update_count++] = next->results[unit].update;
    steward_request(s, &s->sum, &work, (struct slice){0}, out);
}

// ---- replays ----

static bool has_result(const struct steward *s, uint64_t round, uint32_t unit)
{
    const struct public_verdict key = {.round = round, .unit = unit};
    return bsearch(&key, s->results, s->result_count, sizeof key, public_verdict_compare) != NULL;
}

// Would a verdict with this result show a wrong unit in the model that isn't known yet? NULL: any other result.
static bool would_overturn(struct steward *s, uint64_t round, uint32_t unit, const struct public_result *result)
{
    struct public_manifest closer;
    if (!s->has_head || round >= s->head.round || unit >= PUBLIC_UNITS_MAX) return false;
    if (!steward_manifest_at(s, round + 1, &closer) || !(closer.counted & bit(unit))) return false;
    if (!result) return true;
    return !public_result_equal(result, &closer.results[unit]) && round < s->head.wrong_round &&
           !public_round_is_void(&s->round.history, round, s->head.round);
}

void steward_suspect(struct steward *s, uint32_t slot, uint64_t round, uint32_t unit,
                     const struct public_result *claimed)
{
    check(slot < SUSPECTS_MAX);
    struct suspect *suspect = &s->suspects[slot];
    const bool is_known = has_result(s, round, unit) || public_case_find(&s->state, round, unit);
    if (slot != SUSPECT_OF_OWNER && (suspect->is_due || s->job->now_ms < suspect->free_ms || is_known)) return;
    if (!would_overturn(s, round, unit, claimed)) return;
    *suspect = (struct suspect){true, round, unit, slot >= SUSPECTS_OF_GUESTS ? s->job->now_ms + GUEST_SUSPECT_MS : 0};
    steward_wake(s, s->job->now_ms);
}

static bool awaits_verdict(struct steward *s, const struct public_verdict *v)
{
    return public_case_find(&s->state, v->round, v->unit) || would_overturn(s, v->round, v->unit, &v->result);
}

// Only this steward can sign with its key, so nobody else knows its choice.
static void draw_sample(struct steward *s)
{
    struct public_manifest opener;
    uint64_t units = s->head.counted & ~bit(PUBLIC_STEWARDS_UNIT);
    if (!units || !steward_manifest_at(s, s->head.round - 1, &opener) || !opener.is_vouched_only) return;
    const struct core_sig secret =
        sign_make(s->job->options->key, "mycel sample v1", s->head_hash.bytes, CORE_HASH_SIZE);
    struct reader r = reader_over(secret.bytes, sizeof secret.bytes);
    const uint64_t count = (uint64_t)__builtin_popcountll(units);
    const uint64_t drawn = read_u64(&r) % (PUBLIC_SAMPLE_ROUNDS * count);
    if (drawn >= count) return;
    for (uint64_t i = 0; i < drawn; i++) units &= units - 1;
    steward_suspect(s, SUSPECT_OF_SAMPLE, opener.round, (uint32_t)__builtin_ctzll(units), NULL);
}

void steward_begin_units(struct steward *s)
{
    uint32_t kept = 0;
    s->has_model = s->has_own_result = s->has_sum = s->has_rechecked_own_unit = false;
    s->held = 0;
    for (uint32_t i = 0; i < s->result_count; i++)
        if (awaits_verdict(s, &s->results[i])) s->results[kept++] = s->results[i];
    s->result_count = kept;
    draw_sample(s);
}

// The oldest challenge, since a wrong unit may be in the model; or the newest dispute, since old ones soon expire.
static bool choose_case(const struct steward *s, bool is_challenge, struct public_verdict *chosen)
{
    for (uint32_t i = 0; i < s->state.case_count; i++) {
        const struct public_case *c = &s->state.cases[is_challenge ? i : s->state.case_count - 1 - i];
        if (c->is_challenge != is_challenge || c->round >= s->head.round || has_result(s, c->round, c->unit)) continue;
        *chosen = (struct public_verdict){.round = c->round, .unit = c->unit};
        return true;
    }
    return false;
}

static bool choose_suspect(const struct steward *s, uint32_t first, uint32_t count, struct public_verdict *chosen)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct suspect *suspect = &s->suspects[first + (i + s->replays / 2) % count];
        *chosen = (struct public_verdict){.round = suspect->round, .unit = suspect->unit};
        if (suspect->is_due) return true;
    }
    return false;
}

// Disputes and suspects take turns, so that a flood of one kind doesn't starve the other.
static bool choose_replay(const struct steward *s, struct public_verdict *chosen)
{
    if (choose_suspect(s, SUSPECT_OF_OWNER, 1, chosen)) return true;
    if (s->result_count == PUBLIC_VERDICTS_MAX - 1) return false;
    if (choose_case(s, true, chosen) || (s->replays % 2 && choose_case(s, false, chosen))) return true;
    return choose_suspect(s, SUSPECT_OF_SAMPLE, SUSPECTS_MAX - SUSPECT_OF_SAMPLE, chosen) ||
           choose_case(s, false, chosen);
}

static void start_replay(struct steward *s, struct outbox *out)
{
    if (!steward_is_due(s, &s->replay) || !choose_replay(s, &s->replayed)) return;
    struct public_work work = {
        .kind = PUBLIC_WORK_TRAIN, .round = s->replayed.round, .unit = s->replayed.unit, .is_replay = true};
    s->replays++;
    steward_add_sources(s, &work, NULL, UINT64_MAX);
    steward_request(s, &s->replay, &work, (struct slice){0}, out);
}

void steward_keep_result(struct steward *s, const struct public_verdict *result)
{
    if (has_result(s, result->round, result->unit) || s->result_count == PUBLIC_VERDICTS_MAX - 1) return;
    s->results[s->result_count++] = *result;
    qsort(s->results, s->result_count, sizeof *s->results, public_verdict_compare);
}

static void take_replay(struct steward *s)
{
    const struct public_verdict *v = &s->replayed;
    for (uint32_t i = 0; i < SUSPECTS_MAX; i++) {
        struct suspect *suspect = &s->suspects[i];
        if (!suspect->is_due || suspect->round != v->round || suspect->unit != v->unit) continue;
        suspect->is_due = false;
        if (i != SUSPECT_OF_OWNER) continue;
        s->owners_result = *v;
        s->has_owners_result = true;
    }
    if (awaits_verdict(s, v)) steward_keep_result(s, v);
}

// ---- all of it ----

void steward_advance_units(struct steward *s, struct outbox *out)
{
    if (s->phase == PUBLIC_CUT) fetch_updates(s, agreed_units(s), s->round.agreed, out);
    if (!s->has_inputs) return;
    train_own_unit(s, out);
    steward_advance_recheck(s, out);
    if (s->phase == PUBLIC_MANIFEST && public_manifest_steps(&s->next)) sum_updates(s, out);
    if (s->phase != PUBLIC_MANIFEST) start_replay(s, out);
}

void steward_take_unit_work(struct steward *s, const struct public_work_result *result)
{
    struct public_work_result unit = *result;
    if (result->err == CORE_ERR_NON_FINITE || (!result->err && result->result.loss > PUBLIC_LOSS_MAX))
        unit = (struct public_work_result){.serial = result->serial};
    if (steward_request_ends(s, &s->model, result)) s->has_model = !result->err;
    if (steward_request_ends(s, &s->train, &unit)) {
        s->has_own_result = !unit.err;
        s->own_result = unit.result;
    }
    if (steward_request_ends(s, &s->replay, &unit) && !unit.err) {
        s->replayed.result = unit.result;
        take_replay(s);
    }
    steward_take_recheck(s, &unit);
    if (steward_request_ends(s, &s->sum, result) && !result->err) {
        public_manifest_set_step(&s->next, &result->object, result->model, result->held_out_loss);
        s->has_sum = true;
    }
    for (uint32_t i = 0; i < PUBLIC_UNITS_MAX; i++)
        if (public_request_ends(&s->updates[i], result, s->job->now_ms) && !result->err) s->held |= bit(i);
}
