// The third value of a round, its cut, and all that follows from it. The order of the steps in public_round_take_cut is
// part of the rules.
#include "runs/train/public/public_cut.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

struct cut {
    struct public_round *round;
    struct public_state *state;
    const struct public_manifest *opener;
    const struct public_reports *reports;
    struct public_manifest *next;
    uint32_t witnesses;
    uint32_t verdict_count;
    struct public_verdict verdicts[PUBLIC_STEWARDS_MAX * PUBLIC_VERDICTS_MAX];  // ascending by round and unit
};

static bool manifest_at(const struct cut *c, uint64_t round, struct public_manifest *out)
{
    return c->round->history.manifest_at(c->round->history.context, round, out);
}

// ---- what the reports say ----

static uint64_t agreed_time_ms(const struct cut *c)
{
    uint64_t times[PUBLIC_STEWARDS_MAX];
    for (uint32_t i = 0; i < c->reports->count; i++) times[i] = c->reports->items[i].time_ms;
    const uint64_t median = public_median(times, c->reports->count);
    return median > c->opener->time_ms ? median : c->opener->time_ms;
}

static uint32_t count_witnesses(const struct cut *c, const struct public_verdict *claimed)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < c->reports->count; i++) {
        const struct public_report *report = &c->reports->items[i];
        const struct public_verdict *own =
            bsearch(claimed, report->results, report->result_count, sizeof *own, public_verdict_compare);
        count += own && public_result_equal(&own->result, &claimed->result);
    }
    return count;
}

// If honest stewards' devices disagree, two results can have enough witnesses. The first report's counts then.
static void find_verdicts(struct cut *c)
{
    for (uint32_t i = 0; i < c->reports->count; i++) {
        for (uint32_t k = 0; k < c->reports->items[i].result_count; k++) {
            const struct public_verdict *claimed = &c->reports->items[i].results[k];
            uint32_t same = 0;
            while (same < c->verdict_count && public_verdict_compare(&c->verdicts[same], claimed)) same++;
            if (same == c->verdict_count && count_witnesses(c, claimed) >= c->witnesses)
                c->verdicts[c->verdict_count++] = *claimed;
        }
    }
    qsort(c->verdicts, c->verdict_count, sizeof *c->verdicts, public_verdict_compare);
}

// NULL: none.
static const struct public_motion *agreed_motion(const struct cut *c)
{
    for (uint32_t i = 0; i < c->reports->count; i++) {
        const struct public_motion *motion = &c->reports->items[i].motion;
        uint32_t same = 0;
        for (uint32_t k = 0; k < c->reports->count; k++)
            same += public_motion_equal(motion, &c->reports->items[k].motion);
        if (motion->kind && motion->serial > c->opener->motion_serial && same >= c->witnesses) return motion;
    }
    return NULL;
}

// ---- guests ----

static void set_outcome(struct public_guest *guest, uint64_t round, enum public_outcome outcome)
{
    if (!guest || guest->standing == PUBLIC_EXCLUDED || round < guest->outcome_round) return;
    guest->outcome = outcome;
    guest->outcome_round = round;
}

static void pay(const struct cut *c, struct public_guest *guest, uint64_t round, uint32_t unit, uint64_t tokens)
{
    const struct public_credits *credits = &c->round->credits;
    if (!guest) return;
    set_outcome(guest, round, PUBLIC_CONFIRMED);
    guest->credit += tokens;
    if (credits->earned) credits->earned(credits->context, &guest->id, guest->name, round, unit, tokens);
}

static void exclude(const struct cut *c, struct public_guest *guest, uint64_t round, uint32_t unit)
{
    const struct public_credits *credits = &c->round->credits;
    if (!guest || guest->standing == PUBLIC_EXCLUDED) return;
    guest->standing = PUBLIC_EXCLUDED;
    guest->excluded_ms = c->next->time_ms;
    guest->outcome = PUBLIC_DIFFERS;
    guest->outcome_round = round;
    const struct public_vouch *vouch = public_vouch_find(&c->state->vouches, &guest->id);
    if (vouch) c->state->vouches.items[vouch - c->state->vouches.items].owner = 0;
    if (credits->excluded) credits->excluded(credits->context, &guest->id, round, unit);
}

// ---- this round's units ----

static void count_units(const struct cut *c)
{
    struct public_manifest *next = c->next;
    const struct public_verdict key = {.round = c->opener->round, .unit = PUBLIC_STEWARDS_UNIT};
    const struct public_verdict *own = bsearch(&key, c->verdicts, c->verdict_count, sizeof key, public_verdict_compare);
    if (own && c->opener->units && hash_is_zero(&own->result.update)) {
        next->ending = PUBLIC_DIVERGED;
    } else if (own && c->opener->units) {
        next->counted = UINT64_C(1) << PUBLIC_STEWARDS_UNIT;
        next->results[PUBLIC_STEWARDS_UNIT] = own->result;
    }
    for (uint32_t unit = 0; unit < c->opener->units; unit++) {
        uint32_t holders = 0;
        for (uint32_t i = 0; i < c->reports->count; i++) holders += c->reports->items[i].held >> unit & 1;
        if (c->round->unit_states[unit] == PUBLIC_UNIT_DISPUTED) {
            next->disputed |= UINT64_C(1) << unit;
            c->state->cases[c->state->case_count++] = (struct public_case){c->opener->round, unit, false, false};
        } else if (c->round->unit_states[unit] == PUBLIC_UNIT_AGREED && holders >= c->witnesses) {
            next->counted |= UINT64_C(1) << unit;
            next->results[unit] = c->round->agreed[unit];
        }
    }
}

// A result on trial is compared with the stewards' own only.
static bool is_compared(const struct cut *c, const struct public_entry *entry)
{
    return entry->is_opened && c->next->counted >> entry->unit & 1 &&
           (!entry->is_trial || entry->unit == PUBLIC_STEWARDS_UNIT);
}

static bool is_confirmed(const struct cut *c, const struct public_entry *entry)
{
    return is_compared(c, entry) && public_result_equal(&entry->result, &c->next->results[entry->unit]);
}

static void settle_entry(const struct cut *c, const struct public_entry *entry, const uint32_t *copies)
{
    const uint64_t round = c->opener->round;
    struct public_guest *guest = public_guest_find(c->state, &entry->seal.guest);
    struct public_claim claim = {.guest = guest->id, .round = round, .unit = entry->unit, .result = entry->result};
    guest->punctual_round = round;
    if (is_confirmed(c, entry)) {
        claim.kind = PUBLIC_CONFIRMING;
        claim.credit = public_unit_tokens(c->round->spec) / copies[entry->unit];
        pay(c, guest, round, entry->unit, claim.credit);
    } else if (is_compared(c, entry)) {
        check(entry->unit == PUBLIC_STEWARDS_UNIT);
        set_outcome(guest, round, PUBLIC_DIFFERS);
        if (!entry->is_trial) exclude(c, guest, round, entry->unit);
    } else if (!entry->is_trial && c->next->disputed >> entry->unit & 1) {
        claim.kind = PUBLIC_CONTESTING;
        set_outcome(guest, round, PUBLIC_DISPUTED);
    } else {
        set_outcome(guest, round, PUBLIC_UNCONFIRMED);
    }
    if (claim.kind != PUBLIC_SEALED && entry->unit != PUBLIC_STEWARDS_UNIT)
        c->state->claims[c->state->claim_count++] = claim;
}

static void settle_entries(const struct cut *c)
{
    const struct public_round *round = c->round;
    const bool can_be_wrong = c->next->counted & ~(UINT64_C(1) << PUBLIC_STEWARDS_UNIT);
    uint32_t copies[PUBLIC_UNITS_MAX] = {0};
    for (uint32_t i = 0; i < round->entry_count; i++)
        copies[round->entries[i].unit] += is_confirmed(c, &round->entries[i]);
    for (uint32_t i = 0; i < round->entry_count; i++) {
        const struct public_entry *entry = &round->entries[i];
        if (entry->is_opened)
            settle_entry(c, entry, copies);
        else if (!entry->is_trial && can_be_wrong)
            c->state->claims[c->state->claim_count++] = (struct public_claim){
                .guest = entry->seal.guest, .round = c->opener->round, .commitment = entry->seal.commitment};
    }
    qsort(c->state->claims, c->state->claim_count, sizeof *c->state->claims, public_claim_compare);
}

// ---- earlier rounds' units ----

// Marks a claim that drop_old_claims removes.
static void drop_claim(struct public_claim *claim)
{
    claim->kind = PUBLIC_CLAIM_KINDS;
}

static void open_challenge(struct public_state *state, uint64_t round, uint32_t unit)
{
    if (public_case_find(state, round, unit)) return;
    state->cases[state->case_count++] = (struct public_case){round, unit, true, false};
    qsort(state->cases, state->case_count, sizeof *state->cases, public_case_compare);
}

// `closer` is the manifest after the opening's round.
static void take_late_opening(const struct cut *c, const struct public_opening *opening,
                              const struct public_manifest *closer)
{
    struct public_state *state = c->state;
    struct public_claim *claim = public_claim_find(state, &opening->guest, opening->round);
    const bool is_challenge = opening->unit != PUBLIC_STEWARDS_UNIT && closer->counted >> opening->unit & 1 &&
                              !public_result_equal(&opening->result, &closer->results[opening->unit]);
    check(claim);
    set_outcome(public_guest_find(state, &opening->guest), opening->round,
                is_challenge ? PUBLIC_DISPUTED : PUBLIC_UNCONFIRMED);
    *claim = (struct public_claim){opening->guest, opening->round, PUBLIC_CONTESTING, .unit = opening->unit,
                                   .result = opening->result};
    if (is_challenge)
        open_challenge(state, opening->round, opening->unit);
    else
        drop_claim(claim);
}

static enum core_err take_late_openings(const struct cut *c)
{
    struct public_manifest closer;
    for (uint64_t age = PUBLIC_LATE_ROUNDS; age > 0 && c->round->late_count; age--) {
        if (age > c->opener->round) continue;
        const uint64_t round = c->opener->round - age;
        if (!manifest_at(c, round + 1, &closer)) return CORE_ERR_NOT_FOUND;
        for (uint32_t i = 0; i < c->round->late_count; i++)
            if (c->round->late[i].round == round) take_late_opening(c, &c->round->late[i], &closer);
    }
    return CORE_ERR_OK;
}

static bool is_claim_of(const struct public_claim *claim, const struct public_verdict *verdict)
{
    const bool is_opened = claim->kind == PUBLIC_CONFIRMING || claim->kind == PUBLIC_CONTESTING;
    return is_opened && claim->round == verdict->round && claim->unit == verdict->unit;
}

// The right contesting claims divide the unit's tokens. A unit that was counted rightly has none of them.
static void judge_claims(const struct cut *c, const struct public_verdict *verdict)
{
    struct public_state *state = c->state;
    uint32_t copies = 0;
    for (uint32_t i = 0; i < state->claim_count; i++) {
        const struct public_claim *claim = &state->claims[i];
        copies += is_claim_of(claim, verdict) && claim->kind == PUBLIC_CONTESTING &&
                  public_result_equal(&claim->result, &verdict->result);
    }
    for (uint32_t i = 0; i < state->claim_count; i++) {
        struct public_claim *claim = &state->claims[i];
        if (!is_claim_of(claim, verdict)) continue;
        struct public_guest *guest = public_guest_find(state, &claim->guest);
        if (!public_result_equal(&claim->result, &verdict->result)) {
            if (guest) guest->credit -= claim->credit < guest->credit ? claim->credit : guest->credit;
            exclude(c, guest, claim->round, claim->unit);
        } else if (claim->kind == PUBLIC_CONTESTING) {
            check(copies > 0);
            pay(c, guest, claim->round, claim->unit, public_unit_tokens(c->round->spec) / copies);
        }
        drop_claim(claim);
    }
}

static bool differs(const struct public_verdict *verdict, const struct public_manifest *closer)
{
    return closer->counted >> verdict->unit & 1 &&
           !public_result_equal(&verdict->result, &closer->results[verdict->unit]);
}

// Each steward can challenge one recent unit in a round, as after its sample. So a liar can't keep a run from its end.
static enum core_err take_difference(const struct cut *c, const struct public_report *report)
{
    struct public_manifest closer;
    const uint64_t round = c->opener->round;
    for (const struct public_verdict *v = report->results; v < report->results + report->result_count; v++) {
        if (v->round >= round || v->round + PUBLIC_LATE_ROUNDS < round) continue;
        if (!manifest_at(c, v->round + 1, &closer)) return CORE_ERR_NOT_FOUND;
        if (!differs(v, &closer) || public_round_is_void(&c->round->history, v->round, round)) continue;
        open_challenge(c->state, v->round, v->unit);
        break;
    }
    return CORE_ERR_OK;
}

// A judged unit needs no support any more.
static void judge_supports(const struct cut *c, const struct public_verdict *verdict, bool overturns)
{
    struct public_state *state = c->state;
    uint32_t first;
    const uint32_t count = public_supports_find(state, verdict->round, verdict->unit, &first);
    struct public_support *supports = state->supports + first;
    for (uint32_t i = 0; i < count && overturns; i++)
        exclude(c, public_guest_find(state, &supports[i].guest), verdict->round, verdict->unit);
    state->support_count -= count;
    memmove(supports, supports + count, (state->support_count - first) * sizeof *supports);
}

static enum core_err take_verdict(const struct cut *c, const struct public_verdict *verdict)
{
    const struct public_credits *credits = &c->round->credits;
    struct public_manifest closer, *next = c->next;
    struct public_state *state = c->state;
    if (!manifest_at(c, verdict->round + 1, &closer)) return CORE_ERR_NOT_FOUND;
    struct public_case *open = public_case_find(state, verdict->round, verdict->unit);
    const bool overturns = differs(verdict, &closer);
    const bool is_in_model = overturns && !public_round_is_void(&c->round->history, verdict->round, c->opener->round);
    if (!open && !is_in_model) return CORE_ERR_OK;
    next->verdicts[next->verdict_count++] = *verdict;
    if (overturns && credits->overturned) credits->overturned(credits->context, verdict->round, verdict->unit);
    judge_claims(c, verdict);
    judge_supports(c, verdict, overturns);
    uint64_t *earliest = open ? &next->back_round : &next->wrong_round;
    if (is_in_model && verdict->round < *earliest) *earliest = verdict->round;
    if (open) memmove(open, open + 1, (size_t)(state->cases + --state->case_count - open) * sizeof *open);
    return CORE_ERR_OK;
}

static void drop_old_cases(const struct cut *c)
{
    struct public_state *state = c->state;
    uint32_t kept = 0;
    for (const struct public_case *open = state->cases; open < state->cases + state->case_count; open++) {
        if (open->is_check && open->round >= c->next->back_round) continue;
        if (open->is_challenge || open->round + PUBLIC_LATE_ROUNDS > c->opener->round) state->cases[kept++] = *open;
    }
    state->case_count = kept;
}

static enum core_err drop_old_claims(const struct cut *c)
{
    struct public_state *state = c->state;
    uint32_t(*sides)[PUBLIC_CLAIM_KINDS] = calloc(state->case_count + 1, sizeof *sides), kept = 0;
    if (!sides) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < state->claim_count; i++) {
        const struct public_claim *claim = &state->claims[i];
        const bool is_sealed = claim->kind == PUBLIC_SEALED;
        if (claim->kind == PUBLIC_CLAIM_KINDS || (is_sealed && claim->round >= c->next->back_round)) continue;
        if (claim->round + PUBLIC_LATE_ROUNDS <= c->opener->round) {
            const struct public_case *open = is_sealed ? NULL : public_case_find(state, claim->round, claim->unit);
            if (!open || sides[open - state->cases][claim->kind]++ >= PUBLIC_CASE_CLAIMS) continue;
        }
        state->claims[kept++] = *claim;
    }
    state->claim_count = kept;
    free(sides);
    return CORE_ERR_OK;
}

// ---- the run ----

static void replace_steward(struct public_stewards *stewards, const struct public_motion *motion)
{
    const uint32_t leaving = public_steward_index(stewards, &motion->leaves);
    if (leaving == stewards->count || public_steward_index(stewards, &motion->joins) < stewards->count) return;
    stewards->ids[leaving] = motion->joins;
    public_stewards_sort(stewards);
}

// A guest that has lost its vouch in this run gets none until a vote has left it out.
static void set_vouches(struct public_state *state, struct public_vouches voted)
{
    for (struct public_vouch *vouch = voted.items; vouch < voted.items + voted.count; vouch++)
        if (public_vouch_find(&state->vouches, &vouch->guest) && !public_owner_of(state, &vouch->guest))
            vouch->owner = 0;
    state->vouches = voted;
}

static void take_motion(const struct cut *c)
{
    const struct public_motion *motion = agreed_motion(c);
    struct public_manifest *next = c->next;
    if (!motion) return;
    next->motion_serial = motion->serial;
    if (motion->kind == PUBLIC_SET_HONEST) next->honest = (uint32_t)motion->value;
    if (motion->kind == PUBLIC_SET_ROUNDS) next->rounds = (uint32_t)motion->value;
    if (motion->kind == PUBLIC_SET_DEADLINE) next->deadline_ms = (uint32_t)motion->value;
    if (motion->kind == PUBLIC_SET_VOUCHES) set_vouches(c->state, motion->vouches);
    if (motion->kind == PUBLIC_STOP && c->opener->stage == PUBLIC_TRAINING) next->ending = PUBLIC_STOPPED;
    if (motion->kind == PUBLIC_REPLACE) replace_steward(&next->stewards, motion);
    if (motion->kind == PUBLIC_GO_BACK && motion->value <= c->opener->round && motion->value < next->back_round &&
        !public_round_is_void(&c->round->history, motion->value, c->opener->round))
        next->back_round = motion->value;
}

static enum core_err move_model(const struct cut *c)
{
    struct public_manifest earlier, *next = c->next;
    if (public_manifest_steps(next)) {
        next->model.trained++;
        next->model.units += (uint32_t)__builtin_popcountll(next->counted);
    }
    if (next->back_round == PUBLIC_NO_ROUND) return CORE_ERR_OK;
    if (!manifest_at(c, next->back_round, &earlier)) return CORE_ERR_NOT_FOUND;
    next->model = earlier.model;
    if (next->wrong_round >= next->back_round) next->wrong_round = PUBLIC_NO_ROUND;
    if (next->ending == PUBLIC_DIVERGED) next->ending = PUBLIC_COMPLETE;
    return CORE_ERR_OK;
}

static enum core_err make_room(const struct public_round *round)
{
    struct public_state *state = round->state;
    const size_t all_supports = (size_t)state->support_count + round->entry_count + 1;
    const size_t new_cases = (size_t)(PUBLIC_LATE_ROUNDS + 1) * PUBLIC_UNITS_MAX + all_supports;
    struct public_claim *claims =
        realloc(state->claims, (state->claim_count + round->entry_count + 1) * sizeof *claims);
    if (claims) state->claims = claims;
    struct public_case *cases = realloc(state->cases, (state->case_count + new_cases) * sizeof *cases);
    if (cases) state->cases = cases;
    struct public_support *supports = realloc(state->supports, all_supports * sizeof *supports);
    if (supports) state->supports = supports;
    return claims && cases && supports ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

enum core_err public_round_take_cut(struct public_round *round, const struct public_reports *reports,
                                    struct public_manifest *next)
{
    const struct public_manifest *opener = round->opener;
    struct cut c = {round, round->state, opener, reports, next, .witnesses = public_witnesses(&opener->stewards)};
    *next = (struct public_manifest){.run = opener->run,
                                     .round = opener->round + 1,
                                     .previous = public_manifest_hash(opener),
                                     .time_ms = agreed_time_ms(&c),
                                     .ending = opener->ending,
                                     .stewards = opener->stewards,
                                     .motion_serial = opener->motion_serial,
                                     .honest = opener->honest,
                                     .wrong_round = opener->wrong_round,
                                     .back_round = PUBLIC_NO_ROUND,
                                     .model = opener->model,
                                     .rules = opener->rules,
                                     .rounds = opener->rounds,
                                     .deadline_ms = opener->deadline_ms};
    round->state->rules = opener->rules;
    enum core_err err = make_room(round);
    if (!err) err = public_places_list_trials(round);
    if (err) return err;
    find_verdicts(&c);
    count_units(&c);
    settle_entries(&c);
    public_supports_add(round, next);
    err = take_late_openings(&c);
    const bool takes_differences = opener->rules && opener->stage != PUBLIC_FINISHED;
    for (uint32_t i = 0; i < reports->count && takes_differences && !err; i++)
        err = take_difference(&c, &reports->items[i]);
    for (uint32_t i = 0; i < c.verdict_count && next->verdict_count < PUBLIC_VERDICTS_MAX && !err; i++)
        if (c.verdicts[i].round < opener->round) err = take_verdict(&c, &c.verdicts[i]);
    take_motion(&c);
    public_supports_settle(round->state, next);
    drop_old_cases(&c);
    if (!err) err = drop_old_claims(&c);
    if (!err) err = public_places_settle(round, next);
    if (!err) err = move_model(&c);
    if (!err) err = public_next_plan(round, reports, next);
    public_round_free(round);
    return err;
}

void public_manifest_set_step(struct public_manifest *next, const struct core_hash *step,
                              const struct public_model *model, double held_out_loss)
{
    check(public_manifest_steps(next) && model->tensors == next->model.tensors);
    next->step = *step;
    next->model.params = model->params;
    next->model.outer = model->outer;
    memcpy(next->model.exponents, model->exponents, model->tensors);
    next->held_out_loss = held_out_loss;
}
