// Scenarios of a simulated public run: their sizes, what happens in which round, and what must hold beside the
// invariants of crowd.h.
#include "bench/sim/peers/crowd_world.h"

static struct crowd_peer *first_guest(const struct crowd *c, uint32_t nth)
{
    return c->peers[CROWD_SEATS + nth];
}

static const struct crowd_round *last_round(const struct crowd *c)
{
    return c->watch.rounds[c->watch.round];
}

// ---- motions: fewer honest guests, going back, a newcomer in the maker's place, and the stop ----

enum { BACK_TO_ROUND = 4 };

static void replace_maker(struct crowd *c, struct crowd_peer *unused)
{
    (void)unused;
    crowd_peer_leave(c, c->peers[0]);
    for (uint32_t i = CROWD_SEATS; i < c->peer_count; i++)
        if (c->peers[i]->guest) guest_set_stewards(c->peers[i]->guest, &crowd_head(c)->stewards);
    crowd_steward_start(c, c->peers[CROWD_STEWARDS]);
}

static void motions_round(struct crowd *c, const struct public_manifest *m)
{
    const struct public_motion motions[] = {
        {.kind = PUBLIC_SET_HONEST, .value = c->options.guests / 2},
        {.kind = PUBLIC_GO_BACK, .value = BACK_TO_ROUND},
        {.kind = PUBLIC_REPLACE, .leaves = c->peers[0]->key.id, .joins = c->peers[CROWD_STEWARDS]->key.id},
        {.kind = PUBLIC_STOP},
    };
    static const uint64_t rounds[] = {3, 7, 12, 20};
    if (c->motion_count < 4 && m->round == rounds[c->motion_count]) crowd_council_adopt(c, motions[c->motion_count]);
    if (m->motion_serial >= 1 && m->units > public_units(&c->spec, public_rounds(&c->spec, m), c->options.guests / 2))
        crowd_fail(c, "a round has more units than the vote allows");
    if (m->motion_serial == c->act) return;
    c->act = (uint32_t)m->motion_serial;
    if (c->act == 2 && m->back_round != BACK_TO_ROUND) crowd_fail(c, "the run doesn't go back as voted");
    if (c->act == 3) crowd_call(c, replace_maker, NULL, 60000);
    if (c->act == 4 && m->units) crowd_fail(c, "the stopped run trains on");
}

static void motions_end(struct crowd *c)
{
    const struct public_manifest *m = crowd_head(c);
    if (m->motion_serial != 4 || m->ending != PUBLIC_STOPPED) crowd_fail(c, "the run ends before its four motions");
    if (public_steward_index(&m->stewards, &c->peers[CROWD_STEWARDS]->key.id) == m->stewards.count)
        crowd_fail(c, "the newcomer is no steward");
}

// ---- a later proof: the owners replay an old unit, in odd seeds after the end, and then vote to go back ----

enum { PROOF_WAITS, PROOF_SUSPECTED, PROOF_VOTED, PROOF_WENT_BACK };

static void suspect_unit(struct crowd *c, struct crowd_peer *p)
{
    const uint32_t unit = (uint32_t)__builtin_ctzll(c->watch.rounds[c->marked_round]->wrong);
    crowd_steward_event(c, p, &(struct steward_event){.kind = STEWARD_SUSPECT, .round = c->marked_round, .unit = unit});
}

static void proof_round(struct crowd *c, const struct public_manifest *m)
{
    const uint64_t wrong = last_round(c)->first_wrong;
    const bool is_due = c->options.seed % 2 ? m->stage == PUBLIC_FINISHED : m->round > wrong + 2 * PUBLIC_KEPT_ROUNDS;
    if (c->act == PROOF_WAITS && wrong != PUBLIC_NO_ROUND && is_due) {
        c->act = PROOF_SUSPECTED;
        c->marked_round = wrong;
        c->is_unfinished = c->attack_has_ended = true;
        for (uint32_t i = 0; i < CROWD_STEWARDS; i++) crowd_call(c, suspect_unit, c->peers[i], crowd_chance(c, 60000));
    } else if (c->act == PROOF_SUSPECTED && m->wrong_round != PUBLIC_NO_ROUND) {
        if (m->wrong_round != wrong || m->back_round != PUBLIC_NO_ROUND) crowd_fail(c, "the proof has a false effect");
        c->act = PROOF_VOTED;
        crowd_council_adopt(c, (struct public_motion){.kind = PUBLIC_GO_BACK, .value = wrong});
    } else if (c->act == PROOF_VOTED && m->motion_serial) {
        c->act = PROOF_WENT_BACK;
        c->is_unfinished = false;
    }
}

static void proof_end(struct crowd *c)
{
    const bool is_clean =
        last_round(c)->first_wrong == PUBLIC_NO_ROUND && crowd_head(c)->wrong_round == PUBLIC_NO_ROUND;
    if (c->act != PROOF_WENT_BACK || !is_clean) crowd_fail(c, "the run ends without a proof, or with a wrong unit");
}

// ---- a steward is away for longer than the others keep models and states ----

static void away_round(struct crowd *c, const struct public_manifest *m)
{
    if (m->round == 3) crowd_call(c, crowd_peer_leave, c->peers[1], crowd_chance(c, CROWD_ROUND_MS));
    if (m->round == 4 + 2 * PUBLIC_KEPT_ROUNDS) {
        c->peers[1]->has_left = false;
        crowd_call(c, crowd_steward_start, c->peers[1], crowd_chance(c, CROWD_ROUND_MS));
    }
    // From here on each quorum of honest stewards needs it.
    if (m->round == 7 + 2 * PUBLIC_KEPT_ROUNDS) crowd_call(c, crowd_peer_leave, c->peers[2], 0);
    if (m->round == 11 + 2 * PUBLIC_KEPT_ROUNDS) {
        c->peers[2]->has_left = false;
        crowd_call(c, crowd_steward_start, c->peers[2], 0);
    }
}

// ---- faulty GPUs: one from the start, and one from round 6 on ----

static void faulty_round(struct crowd *c, const struct public_manifest *m)
{
    if (m->round == 0) first_guest(c, 0)->is_faulty = true;
    if (m->round == 6) first_guest(c, 1)->is_faulty = true;
    if (public_standing_of(&c->watch.state, &first_guest(c, 0)->key.id) == PUBLIC_COUNTED)
        crowd_fail(c, "the faulty guest has a place");
    if (m->round <= 6 && (m->disputed || m->cases)) crowd_fail(c, "a result on trial disputes a unit");
    c->count += (uint64_t)__builtin_popcountll(m->disputed);
}

static void faulty_end(struct crowd *c)
{
    const struct guest_status always = guest_status(first_guest(c, 0)->guest);
    const struct guest_status later = guest_status(first_guest(c, 1)->guest);
    if (always.outcome != PUBLIC_DIFFERS || always.credit) crowd_fail(c, "the faulty guest isn't told, or has credit");
    if (later.standing == PUBLIC_COUNTED || later.outcome != PUBLIC_DIFFERS)
        crowd_fail(c, "the guest that became faulty keeps its place, or isn't told");
    if (c->count > PUBLIC_LAPSE_ROUNDS + 1) crowd_fail(c, "one faulty guest disputes units for too long");
}

// ---- each guest restarts between its seal and its opening, or rests from its seal on for five rounds ----

enum { MARKED_ROUND = 5, RESTED_ROUNDS = 5 };

static void restart_sealed(struct crowd *c, struct crowd_peer *p)
{
    if (c->watch.round == MARKED_ROUND) crowd_call(c, crowd_guest_restart, p, crowd_chance(c, 2) ? 1 : 2000);
}

static void toggle_rest(struct crowd *c, struct crowd_peer *p)
{
    p->is_resting = !p->is_resting;
    guest_set_resting(p->guest, p->is_resting, c->now_ms, &c->out);
    crowd_perform(c, p);
    if (p->is_resting) crowd_call(c, toggle_rest, p, (uint64_t)RESTED_ROUNDS * CROWD_ROUND_MS);
}

static void rest_sealed(struct crowd *c, struct crowd_peer *p)
{
    if (c->watch.round == MARKED_ROUND) crowd_call(c, toggle_rest, p, 1);
}

static void all_opened_end(struct crowd *c)
{
    uint32_t opened = 0;
    for (uint32_t i = 0; i < c->options.guests; i++) opened += crowd_copy_of(first_guest(c, i), MARKED_ROUND)->is_right;
    const struct public_manifest *after = &c->watch.rounds[MARKED_ROUND + 1]->manifest;
    if (opened != c->options.guests || after->delivered != opened)
        crowd_fail(c, "%u guests open their seals, and %u count", opened, after->delivered);
    if (c->watch.rounds[c->options.rounds - 1]->punctual != c->options.guests) crowd_fail(c, "a guest never goes on");
}

// ---- false keys take all places, and honest guests get theirs once those have lapsed ----

static void join_guests(struct crowd *c, struct crowd_peer *unused)
{
    (void)unused;
    for (uint32_t i = 0; i < CROWD_COPIES; i++) crowd_guest_join(c);
}

static void full_round(struct crowd *c, const struct public_manifest *m)
{
    if (m->round == 2) crowd_call(c, join_guests, NULL, 0);
    if (m->round < 2 || m->round > 4) return;
    if (m->guests != PUBLIC_PLACES) crowd_fail(c, "the list has %u guests, and isn't full", m->guests);
    c->attack_has_ended = m->round == 4;
}

static void full_end(struct crowd *c)
{
    if (c->watch.rounds[c->options.rounds - 1]->punctual != c->options.guests + CROWD_COPIES)
        crowd_fail(c, "honest guests stay locked out");
}

// ---- a steward whose GPU computes wrongly ----

enum { FAULTY_STEWARD = 2 };

static void differs_round(struct crowd *c, const struct public_manifest *m)
{
    c->peers[FAULTY_STEWARD]->is_faulty = m->round >= 3;
    if (m->round != 3) return;
    crowd_call(c, crowd_peer_leave, c->peers[FAULTY_STEWARD + 1], 1);  // so that each quorum needs it
    crowd_call(c, crowd_peer_leave, c->peers[FAULTY_STEWARD + 2], 1);
}

static void differs_end(struct crowd *c)
{
    const struct public_stewards *stewards = &crowd_head(c)->stewards;
    for (uint32_t i = 0; i < CROWD_STEWARDS; i++) {
        for (uint32_t k = 0; c->peers[i]->job && k < stewards->count; k++) {
            const bool is_named = steward_status(c->peers[i]->job).differences[k].round > 0;
            if (is_named != id_equal(&stewards->ids[k], &c->peers[FAULTY_STEWARD]->key.id))
                crowd_fail(c, "steward %u doesn't name exactly the steward that differs", i);
        }
    }
}

const struct crowd_scenario crowd_scenarios[] = {
    {"attack", 2, 1000, 3000, 40, 0, .has_faults = true, .has_turnover = true},
    {"2.0", 2, 60, 180, 40, 3, .has_faults = true, .has_turnover = true, .has_rules_of_2_0 = true},
    {"slow", 2, 60, 180, 20, 0, .has_faults = true, .has_slow_lines = true},
    {"stall", 2, 60, 180, 20, 0, .mirror = 3},
    {"mirror", 0, 200, 0, 20, 0, .mirror = 1},
    {"vouched", 2, 10, 30, 40, 0, .has_faults = true, .has_shards = true, .pairs = 1},
    {"differs", 0, 20, 0, 10, 0, .round_began = differs_round, .ended = differs_end},
    {"thin", 2, 60, 180, 40, 3, .has_faults = true, .has_turnover = true},
    {"formula", 0, 100, 300, 40, 3, .attack = CROWD_COLLUDES},
    {"bytes", 0, 1000, 0, 20, CROWD_COPIES, .has_turnover = true},
    {"motions", 1, 60, 60, 40, CROWD_COPIES, .has_faults = true, .round_began = motions_round, .ended = motions_end},
    {"proof", 2, 24, 80, 30, 2, .attack = CROWD_COLLUDES, .round_began = proof_round, .ended = proof_end},
    {"away", 1, 42, 40, 32, CROWD_COPIES, .has_faults = true, .round_began = away_round},
    {"faulty", 0, 42, 0, 16, CROWD_COPIES, .round_began = faulty_round, .ended = faulty_end},
    {"restart", 0, 42, 0, 16, CROWD_COPIES, .sealed = restart_sealed, .ended = all_opened_end},
    {"rest", 0, 42, 0, 20, CROWD_COPIES, .sealed = rest_sealed, .ended = all_opened_end},
    {"empty", 2, 0, 0, 12, CROWD_COPIES, .has_faults = true},
    {"full", 0, 28, 4400, 11, CROWD_COPIES, .attack = CROWD_TAKES_PLACES, .round_began = full_round, .ended = full_end},
    {0},
};
