// The checker of a simulated public run (crowd.h has the invariants). It knows each unit's true result and what each
// key has sent to whom, and it reads the chain as an outsider would.
#include <stdlib.h>
#include <string.h>

#include "bench/sim/peers/crowd_world.h"
#include "core/check.h"

enum {
    // A quorum of 5 in 7 leaves out two stewards, so it has one of any three.
    ENOUGH_STEWARDS = 3,
    SETTLED_ROUND = 6,
    DECISION_MS = 180000,  // at most, with silent proposers
    CLOCK_SLACK_MS = 4 * CROWD_ROUND_MS,
    ROUNDS_TIMES = 30,  // of the rounds that the run wants: beyond them it never ends
};

static unsigned long long number(uint64_t n)
{
    return n;
}

const struct public_manifest *crowd_head(const struct crowd *c)
{
    return c->watch.height ? &c->watch.rounds[c->watch.round]->manifest : NULL;
}

static struct crowd_copy *find_copy(const struct crowd_peer *p, uint64_t round)
{
    return round >= p->first_round && round - p->first_round < p->copy_count ? &p->copies[round - p->first_round]
                                                                             : NULL;
}

struct crowd_copy *crowd_copy_of(struct crowd_peer *p, uint64_t round)
{
    check(round >= p->first_round);
    while (p->first_round + p->copy_count <= round) {
        p->copies = crowd_grow(p->copies, p->copy_count, sizeof *p->copies);
        p->copies[p->copy_count++] = (struct crowd_copy){0};
    }
    return find_copy(p, round);
}

// ---- honest guests' messages ----

static struct public_opening opening_in(const struct message *m)
{
    struct public_opening opening;
    struct reader r = reader_over(m->guest_open.opening.data, m->guest_open.opening.size);
    public_opening_read(&r, &opening);
    check(reader_finished(&r));
    return opening;
}

static void watch_seal(struct crowd *c, struct crowd_peer *guest, const struct message_guest_seal *m)
{
    if (m->round > c->watch.round || m->round < guest->first_round) {
        crowd_fail(c, "guest %u seals for round %llu, which isn't open", guest->index, number(m->round));
        return;
    }
    struct crowd_copy *copy = crowd_copy_of(guest, m->round);
    if (copy->has_sent_seal) return;
    copy->has_sent_seal = true;
    copy->is_counted = m->round == c->watch.round && !guest->is_faulty &&
                       public_standing_of(&c->watch.state, &guest->key.id) == PUBLIC_COUNTED;
    struct reader r = reader_over(m->seal.data, m->seal.size);
    public_seal_read(&r, &c->stolen_seal);
    crowd_peer_sealed(c, guest);
}

void crowd_watch_sent(struct crowd *c, struct crowd_peer *guest, const struct message *m)
{
    if (m->type == MESSAGE_GUEST_SEAL) watch_seal(c, guest, &m->guest_seal);
    if (m->type != MESSAGE_GUEST_OPEN) return;
    const struct public_opening opening = opening_in(m);
    if (c->watch.height < public_height(opening.round, PUBLIC_SEALS)) {
        crowd_fail(c, "guest %u opens before the seals of round %llu are decided", guest->index, number(opening.round));
        return;
    }
    struct crowd_copy *copy = crowd_copy_of(guest, opening.round);
    struct crowd_round *round = c->watch.rounds[opening.round];
    if (copy->is_right || copy->is_wrong) return;
    const struct public_result truth = crowd_true_result(&round->manifest, opening.unit);
    copy->unit = (uint8_t)opening.unit;
    copy->is_right = public_result_equal(&opening.result, &truth);
    copy->is_wrong = !copy->is_right;
    if (copy->is_wrong && !guest->is_faulty) crowd_fail(c, "guest %u has trained a false model", guest->index);
    if (copy->is_counted) round->shown |= UINT64_C(1) << opening.unit;
    if (id_equal(&opening.guest, &c->stolen_seal.guest)) c->stolen_opening = opening;
}

void crowd_watch_arrival(struct crowd *c, const struct crowd_peer *steward, struct crowd_peer *guest,
                         const struct message *m)
{
    if (m->type != MESSAGE_GUEST_SEAL && m->type != MESSAGE_GUEST_OPEN) return;
    const uint64_t at = m->type == MESSAGE_GUEST_SEAL ? m->guest_seal.round : opening_in(m).round;
    struct crowd_copy *copy = find_copy(guest, at);
    // A steward that lags behind is away, whatever its links say.
    const struct public_manifest *head = steward_status(steward->job).head;
    if (!copy || !copy->is_counted || !head || head->round != c->watch.round) return;
    if (public_steward_index(&head->stewards, &steward->key.id) == head->stewards.count) return;
    const struct crowd_round *round = c->watch.rounds[at];
    const uint8_t bit = (uint8_t)(1u << steward->index);
    if (m->type == MESSAGE_GUEST_SEAL) {
        if (c->now_ms < round->began_ms + CROWD_DEADLINE_MS) copy->sealed_at |= bit;
    } else if (chain_count(steward->job->chain) >= public_height(at, PUBLIC_SEALS)) {
        copy->heard_at |= bit;
        if (c->now_ms < round->sealed_ms + c->spec.open_ms) copy->due_at |= bit;
    }
}

// Calls `visit` for each copy of a counted, honest guest that can still matter.
static void visit_copies(struct crowd *c, void (*visit)(struct crowd *, uint64_t, struct crowd_copy *, uint8_t),
                         uint8_t stewards)
{
    const uint64_t last = c->watch.round, first = last > PUBLIC_LATE_ROUNDS ? last - PUBLIC_LATE_ROUNDS : 0;
    for (uint32_t i = CROWD_SEATS; i < c->peer_count; i++) {
        for (uint64_t round = first; c->peers[i]->role == CROWD_GUEST && round <= last; round++) {
            struct crowd_copy *copy = find_copy(c->peers[i], round);
            if (copy && copy->is_counted && !copy->is_opened) visit(c, round, copy, stewards);
        }
    }
}

static void forget_arrivals(struct crowd *c, uint64_t round, struct crowd_copy *copy, uint8_t stewards)
{
    (void)c;
    (void)round;
    copy->sealed_at &= (uint8_t)~stewards;
    copy->heard_at &= (uint8_t)~stewards;
    copy->due_at &= (uint8_t)~stewards;
}

void crowd_watch_crash(struct crowd *c, const struct crowd_peer *steward)
{
    visit_copies(c, forget_arrivals, (uint8_t)(1u << steward->index));
}

static void note_seal(struct crowd *c, uint64_t round, struct crowd_copy *copy, uint8_t unused)
{
    (void)unused;
    if (round == c->watch.round) copy->is_sealed = __builtin_popcount(copy->sealed_at) >= ENOUGH_STEWARDS;
    copy->due_at = copy->heard_at;
}

static void note_opening(struct crowd *c, uint64_t round, struct crowd_copy *copy, uint8_t unused)
{
    (void)unused;
    copy->is_opened = copy->is_sealed && __builtin_popcount(copy->due_at) >= ENOUGH_STEWARDS;
    if (!copy->is_opened) return;
    struct crowd_round *r = c->watch.rounds[round];
    r->refuted |= UINT64_C(1) << copy->unit;
    if (round != c->watch.round) return;
    r->protected |= UINT64_C(1) << copy->unit;
    r->punctual++;
}

// ---- credit and exclusion, as a reader of the record learns them ----

static void watch_earned(void *context, const struct core_id *id, const char *name, uint64_t round, uint32_t unit,
                         uint64_t tokens)
{
    (void)name;
    struct crowd *c = context;
    const struct crowd_peer *p = crowd_peer_find(c, id);
    const struct crowd_copy *copy = p ? find_copy(p, round) : NULL;
    if (!copy || copy->unit != unit || !(copy->is_right || copy->is_wrong)) {
        crowd_fail(c, "a key earns credit for unit %u of round %llu, which it hasn't sealed", unit, number(round));
        return;
    }
    struct crowd_round *r = c->watch.rounds[round];
    r->credit[unit] += tokens;
    if (p->role == CROWD_CHEAT) r->cheats_credit[unit] += tokens;
    if (!copy->is_right) r->paid_wrong |= UINT64_C(1) << unit;
}

static void watch_overturned(void *context, uint64_t round, uint32_t unit)
{
    struct crowd *c = context;
    struct crowd_round *r = c->watch.rounds[round];
    if (!(r->wrong >> unit & 1)) crowd_fail(c, "the right unit %u of round %llu is overturned", unit, number(round));
    r->credit[unit] = r->cheats_credit[unit] = 0;
    r->paid_wrong &= ~(UINT64_C(1) << unit);
}

static void watch_excluded(void *context, const struct core_id *id, uint64_t round, uint32_t unit)
{
    struct crowd *c = context;
    struct crowd_peer *p = crowd_peer_find(c, id);
    const struct crowd_copy *copy = p ? find_copy(p, round) : NULL;
    c->report->excluded++;
    if (p) p->was_excluded = true;
    if (!copy || !copy->is_wrong)
        crowd_fail(c, "a guest is excluded for unit %u of round %llu without a wrong result", unit, number(round));
}

static void check_credit(struct crowd *c)
{
    const uint64_t tokens = public_unit_tokens(&c->spec);
    for (uint64_t round = 0; round < c->watch.round; round++) {
        const struct crowd_round *r = c->watch.rounds[round];
        if (r->paid_wrong & (~r->wrong | r->judged))
            crowd_fail(c, "a wrong result of round %llu has credit, but isn't counted, or is refuted", number(round));
        for (uint32_t unit = 0; unit < r->manifest.units; unit++)
            if (r->credit[unit] > tokens)
                crowd_fail(c, "unit %u of round %llu earns more than its tokens", unit, number(round));
    }
}

// ---- manifests ----

static int compare_blocks(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

static void check_state(struct crowd *c, const struct public_manifest *m)
{
    const struct public_state *s = &c->watch.state;
    const size_t room = public_state_size(s);
    uint8_t *bytes = malloc(room);
    uint32_t *blocks = malloc((s->guest_count + 1) * sizeof *blocks), counted = 0;
    check(bytes && blocks);
    struct writer w = writer_over(bytes, room);
    public_state_encode(&w, s);
    const struct crowd_object *o = crowd_object_find(c, &m->state);
    if (!o || o->bytes.size != w.size || memcmp(o->bytes.data, bytes, w.size) != 0)
        crowd_fail(c, "a reader computes another state for round %llu", number(m->round));
    if (w.size > c->report->state_bytes_most) c->report->state_bytes_most = w.size;
    const uint32_t claims_most = (PUBLIC_LATE_ROUNDS + 1) * PUBLIC_PLACES + 2 * PUBLIC_CASE_CLAIMS * s->case_count;
    if (w.size > PUBLIC_STATE_LIMIT || s->guest_count > PUBLIC_GUESTS_MAX || s->claim_count > claims_most ||
        s->case_count >
            PUBLIC_CHALLENGES_MOST + (m->rules ? m->model.units : 0) + (PUBLIC_LATE_ROUNDS + 1) * PUBLIC_UNITS_MAX)
        crowd_fail(c, "the state of round %llu is beyond its bounds", number(m->round));
    for (uint32_t i = 0; i < s->guest_count; i++) {
        const struct crowd_peer *p = crowd_peer_find(c, &s->guests[i].id);
        check(p);
        if (s->guests[i].standing == PUBLIC_COUNTED) blocks[counted++] = p->block;
        if (s->guests[i].standing == PUBLIC_EXCLUDED && p->role == CROWD_GUEST && !p->is_faulty)
            crowd_fail(c, "the honest guest %u is excluded in round %llu", p->index, number(m->round));
    }
    qsort(blocks, counted, sizeof *blocks, compare_blocks);
    for (uint32_t i = PUBLIC_BLOCK_PLACES; i < counted; i++)
        if (blocks[i] == blocks[i - PUBLIC_BLOCK_PLACES]) crowd_fail(c, "block %u has too many places", blocks[i]);
    if (counted != m->guests || counted > PUBLIC_PLACES) crowd_fail(c, "%u guests have a place", counted);
    free(blocks);
    free(bytes);
}

static void check_verdicts(struct crowd *c, const struct public_manifest *m)
{
    for (uint32_t i = 0; i < m->verdict_count; i++) {
        const struct public_verdict *v = &m->verdicts[i];
        struct crowd_round *r = c->watch.rounds[v->round];
        const struct public_result truth = crowd_true_result(&r->manifest, v->unit);
        if (!public_result_equal(&truth, &v->result))
            crowd_fail(c, "the verdict on unit %u of round %llu is wrong", v->unit, number(v->round));
        r->judged |= UINT64_C(1) << v->unit;
    }
    c->report->verdicts += m->verdict_count;
}

// Returns the set of units that keys of two address blocks have sealed.
static uint64_t units_of_two_blocks(const struct crowd *c, uint64_t round)
{
    const struct crowd_peer *first[PUBLIC_UNITS_MAX] = {0};
    uint64_t units = 0;
    for (uint32_t i = CROWD_SEATS; i < c->peer_count; i++) {
        const struct crowd_copy *copy = find_copy(c->peers[i], round);
        if (!copy || !(copy->is_right || copy->is_wrong)) continue;
        if (!first[copy->unit]) first[copy->unit] = c->peers[i];
        if (first[copy->unit]->block != c->peers[i]->block) units |= UINT64_C(1) << copy->unit;
    }
    return units;
}

// Checks the units that closed the last round, and follows the model.
static void check_units(struct crowd *c, struct crowd_round *last, struct crowd_round *r)
{
    const struct public_manifest *m = &r->manifest;
    struct core_hash summed[PUBLIC_UNITS_MAX], replayed[PUBLIC_UNITS_MAX];
    struct public_manifest honest = last->manifest;
    honest.model.params = last->honest_model;
    uint32_t count = 0;
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX; unit++) {
        if (!(m->counted >> unit & 1)) continue;
        const struct public_result truth = crowd_true_result(&last->manifest, unit);
        if (!public_result_equal(&truth, &m->results[unit])) last->wrong |= UINT64_C(1) << unit;
        summed[count] = m->results[unit].update;
        replayed[count++] = crowd_true_result(&honest, unit).update;
    }
    if (last->wrong & (last->protected | UINT64_C(1) << PUBLIC_STEWARDS_UNIT))
        crowd_fail(c, "round %llu sums a wrong unit that has an honest copy", number(m->round - 1));
    if (m->counted & ~units_of_two_blocks(c, m->round - 1) & ~(UINT64_C(1) << PUBLIC_STEWARDS_UNIT))
        crowd_fail(c, "round %llu sums a unit of a single block", number(m->round - 1));
    c->report->wrong_units += (uint64_t)__builtin_popcountll(last->wrong);
    c->report->rounds += last->manifest.units > 0;
    c->report->summing_rounds += count > 0;
    if (last->manifest.units && !last->manifest.is_vouched_only)
        c->report->expected_wrong_units += public_wrong_chance(last->manifest.units, last->punctual);

    const struct crowd_round *from = m->back_round == PUBLIC_NO_ROUND ? last : c->watch.rounds[m->back_round];
    struct core_hash params = from->manifest.model.params;
    r->honest_model = from->honest_model;
    r->first_wrong = from->first_wrong;
    if (count && m->back_round == PUBLIC_NO_ROUND) {
        const struct core_hash step = crowd_step(summed, count), honest_step = crowd_step(replayed, count);
        params = crowd_stepped(&params, &step);
        r->honest_model = crowd_stepped(&r->honest_model, &honest_step);
        if (last->wrong && r->first_wrong == PUBLIC_NO_ROUND) r->first_wrong = m->round - 1;
    }
    if (!hash_equal(&params, &m->model.params)) crowd_fail(c, "the model of round %llu is false", number(m->round));
}

static void check_course(struct crowd *c, const struct public_manifest *last, const struct public_manifest *m)
{
    const bool has_motion = m->motion_serial != last->motion_serial;
    if (m->motion_serial > c->motion_count || (has_motion && m->motion_serial != last->motion_serial + 1)) {
        crowd_fail(c, "round %llu carries out a motion that the council hasn't adopted", number(m->round));
        return;
    }
    const enum public_motion_kind motion = has_motion ? c->motions[m->motion_serial - 1].kind : PUBLIC_NO_MOTION;
    if (m->back_round != PUBLIC_NO_ROUND) {
        const struct crowd_round *back = c->watch.rounds[m->back_round];
        if (motion != PUBLIC_GO_BACK && !(back->wrong & back->judged))
            crowd_fail(c, "round %llu goes back without a proof", number(m->round));
        for (uint64_t round = m->back_round; round < m->round; round++) c->watch.rounds[round]->is_void = true;
    }
    if (m->wrong_round != PUBLIC_NO_ROUND &&
        (!c->watch.rounds[m->wrong_round]->wrong || c->watch.rounds[m->wrong_round]->is_void))
        crowd_fail(c, "round %llu is called wrong, but is right or void", number(m->wrong_round));
    const uint64_t unix_ms = c->peers[0]->options.unix_ms + c->now_ms;
    if (m->time_ms > unix_ms + CLOCK_SLACK_MS || m->time_ms < last->time_ms)
        crowd_fail(c, "the time of round %llu is a liar's", number(m->round));
    if (m->round > ROUNDS_TIMES * (uint64_t)c->options.rounds) crowd_fail(c, "the run doesn't finish");
}

static void count_bytes(struct crowd *c, bool had_units)
{
    for (struct crowd_peer **p = c->peers; p < c->peers + CROWD_STEWARDS; p++) {
        const bool counts = had_units && c->watch.round > SETTLED_ROUND && !(*p)->is_liar;
        c->report->steward_rounds += counts;
        c->report->steward_bytes += counts ? (*p)->sent_bytes : 0;
        (*p)->sent_bytes = 0;
    }
    for (uint32_t i = CROWD_SEATS; i < c->peer_count; i++) {
        struct crowd_peer *p = c->peers[i];
        if (p->is_measured && had_units) {
            const struct crowd_copy *copy = find_copy(p, c->watch.round - 1);
            c->report->missed_seals += p->role == CROWD_GUEST && !(copy && copy->has_sent_seal);
            c->report->guest_rounds++;
            c->report->guest_bytes += p->round_bytes;
            if (p->round_bytes > c->report->guest_bytes_most) c->report->guest_bytes_most = p->round_bytes;
        }
        p->is_measured = p->is_up && p->has_trained;
        p->round_bytes = 0;
    }
}

static bool watched_manifest(void *context, uint64_t round, struct public_manifest *out)
{
    const struct crowd *c = context;
    if (round <= c->watch.round) *out = c->watch.rounds[round]->manifest;
    return round <= c->watch.round;
}

static void watch_manifest(struct crowd *c, uint64_t round, struct slice value)
{
    struct crowd_watch *w = &c->watch;
    struct crowd_round *r = calloc(1, sizeof *r);
    check(r && !public_manifest_decode(value, &r->manifest));
    const struct public_manifest *m = &r->manifest;
    w->rounds = crowd_grow(w->rounds, round, sizeof(struct crowd_round *));
    w->rounds[w->round = round] = r;
    r->began_ms = c->now_ms;
    r->honest_model = c->spec.training.params;
    r->first_wrong = PUBLIC_NO_ROUND;
    crowd_object_add(c, &m->model.params, CROWD_MODEL, round);
    if (round) {
        struct crowd_round *last = w->rounds[round - 1];
        crowd_object_add(c, &m->state, CROWD_BYTES, round);
        w->next.state = m->state;
        if (public_manifest_steps(&w->next)) public_manifest_set_step(&w->next, &m->step, &m->model, m->held_out_loss);
        const struct core_hash computed = public_manifest_hash(&w->next), decided = public_manifest_hash(m);
        if (!hash_equal(&computed, &decided)) crowd_fail(c, "a reader computes another manifest %llu", number(round));
        check_verdicts(c, m);
        check_units(c, last, r);
        check_course(c, &last->manifest, m);
        check_state(c, m);
        check_credit(c);
        count_bytes(c, last->manifest.units > 0);
        crowd_log(c,
                  "round %llu: stage %u, %u units, %u guests, %u cases, %u steps, back %lld; the last had %u honest "
                  "copies, %d counted, %d disputed and %d wrong units",
                  number(round), m->stage, m->units, m->guests, m->cases, m->model.trained, (long long)m->back_round,
                  last->punctual, __builtin_popcountll(m->counted), __builtin_popcountll(m->disputed),
                  __builtin_popcountll(last->wrong));
    }
    public_round_free(&w->reader);
    w->reader = (struct public_round){.spec = &c->spec,
                                      .opener = m,
                                      .state = &w->state,
                                      .history = {watched_manifest, c},
                                      .credits = {watch_earned, watch_overturned, watch_excluded, c}};
    if (c->options.scenario->round_began) c->options.scenario->round_began(c, m);
}

// ---- the other values ----

// Decodes the lists that the reports name. False: an honest steward lacks one, or it is malformed.
static bool read_lists(struct crowd *c, const struct public_reports *reports, enum public_phase phase,
                       struct public_list *lists)
{
    const uint32_t honest = ~(((1u << c->options.liars) - 1) << (CROWD_STEWARDS - c->options.liars));
    for (uint32_t i = 0; i < reports->count; i++) {
        struct crowd_object *o = crowd_object_find(c, &reports->items[i].list);
        if (!o || !(o->holders & honest) || public_list_decode(o->bytes, phase, &lists[i])) return false;
        if (phase == PUBLIC_SEALS &&
            !public_list_is_signed(&lists[i], i ? &lists[i - 1] : NULL, &c->run, c->watch.round))
            return false;
        o->is_kept = true;
    }
    return true;
}

static void watch_reports(struct crowd *c, uint64_t height, struct slice value)
{
    struct crowd_watch *w = &c->watch;
    const enum public_phase phase = public_phase_of(height);
    struct public_reports reports;
    struct public_list lists[PUBLIC_STEWARDS_MAX] = {0};
    if (public_reports_decode(value, crowd_head(c), height, &reports) ||
        (phase != PUBLIC_CUT && !read_lists(c, &reports, phase, lists))) {
        crowd_fail(c, "height %llu has invalid reports, or a list that is forged or missing", number(height));
    } else if (phase == PUBLIC_SEALS) {
        w->rounds[w->round]->sealed_ms = c->now_ms;
        visit_copies(c, note_seal, 0);
        check(!public_round_take_seals(&w->reader, &reports, lists));
    } else if (phase == PUBLIC_OPENINGS) {
        visit_copies(c, note_opening, 0);
        check(!public_round_take_openings(&w->reader, &reports, lists));
    } else {
        check(!public_round_take_cut(&w->reader, &reports, &w->next));
    }
    for (uint32_t i = 0; i < PUBLIC_STEWARDS_MAX; i++) public_list_free(&lists[i]);
}

// Checks the time of a decision, before it is noted.
static void check_pace(struct crowd *c, uint64_t height)
{
    const enum public_phase phase = public_phase_of(height);
    const uint64_t took_ms = c->now_ms - c->watch.decided_ms;
    // A steward that has just come back may have to compute its unit first.
    const bool is_calm = c->now_ms > c->disturbed_ms + 3 * CROWD_ROUND_MS;
    if (height == 1 && !c->is_approved) crowd_fail(c, "the run starts before the council's vote");
    if (phase == PUBLIC_SEALS && took_ms < CROWD_DEADLINE_MS) crowd_fail(c, "seals are decided before the deadline");
    if (phase == PUBLIC_CUT && is_calm && took_ms > c->spec.deliver_ms + DECISION_MS)
        crowd_fail(c, "the cut of round %llu takes %llu ms", number(c->watch.round), number(took_ms));
}

void crowd_watch_decision(struct crowd *c, const struct crowd_peer *p, uint64_t height, struct slice value)
{
    struct crowd_watch *w = &c->watch;
    const struct core_hash hash = hash_bytes(value.data, value.size);
    if (c->report->failed) return;
    if (height <= w->height) {
        if (!hash_equal(&hash, &w->values[height - 1]))
            crowd_fail(c, "steward %u decides another value for height %llu", p->index, number(height));
        return;
    }
    check(height == w->height + 1);
    check_pace(c, height);
    w->values = crowd_grow(w->values, w->height, sizeof *w->values);
    w->values[w->height++] = hash;
    w->decided_ms = c->now_ms;
    if (public_phase_of(height) == PUBLIC_MANIFEST) {
        watch_manifest(c, public_round_of(height), value);
    } else {
        crowd_log(c, "  height %llu, phase %u", number(height), public_phase_of(height));
        watch_reports(c, height, value);
    }
    crowd_cheats_decided(c, public_phase_of(height));
    crowd_faults_decided(c);
}

// Of the keys that have sealed a wrong result for it, is one still not excluded?
static bool has_backer(const struct crowd *c, uint64_t round, uint32_t unit)
{
    for (uint32_t i = CROWD_SEATS; i < c->peer_count; i++) {
        const struct crowd_copy *copy = find_copy(c->peers[i], round);
        if (copy && copy->is_wrong && copy->unit == unit && !c->peers[i]->was_excluded) return true;
    }
    return false;
}

static void count_lasting(struct crowd *c, uint64_t round)
{
    const struct crowd_round *r = c->watch.rounds[round];
    const bool is_result = public_manifest_is_result(crowd_head(c));
    for (uint32_t unit = 0; unit < r->manifest.units && !r->is_void; unit++) {
        if (!(r->wrong >> unit & 1)) continue;
        c->report->lasting_wrong_units++;
        if (c->spec.rules && is_result && !has_backer(c, round, unit))
            crowd_fail(c, "the run is done with a wrong unit of excluded keys in round %llu", number(round));
    }
}

void crowd_watch_end(struct crowd *c)
{
    const struct crowd_round *end = c->watch.rounds[c->watch.round];
    struct crowd_report *report = c->report;
    report->took_ms = end->began_ms;
    report->units = end->manifest.model.units;
    for (uint64_t round = 0; round < c->watch.round; round++) {
        const struct crowd_round *r = c->watch.rounds[round];
        report->void_rounds += r->is_void && r->manifest.units;
        count_lasting(c, round);
        if (r->wrong & r->refuted && !r->is_void)
            crowd_fail(c, "round %llu stays, though an honest copy has refuted one of its units", number(round));
        for (uint32_t unit = 0; unit < r->manifest.units; unit++) {
            report->credit += r->credit[unit];
            report->cheats_credit += r->cheats_credit[unit];
        }
    }
    if (end->first_wrong == PUBLIC_NO_ROUND && !hash_equal(&end->honest_model, &end->manifest.model.params))
        crowd_fail(c, "the final model isn't that of an honest replay");
    if (10 * report->summing_rounds < 9 * report->rounds)
        crowd_fail(c, "only %llu of %llu rounds sum a unit", number(report->summing_rounds), number(report->rounds));
    const bool was_stopped = c->motion_count && c->motions[c->motion_count - 1].kind == PUBLIC_STOP;
    if (!was_stopped && (end->manifest.ending != PUBLIC_COMPLETE || end->manifest.model.trained != c->options.rounds))
        crowd_fail(c, "the run finishes after %u steps", end->manifest.model.trained);
}

void crowd_watch_close(struct crowd_watch *w)
{
    for (uint64_t round = 0; w->rounds && round <= w->round; round++) free(w->rounds[round]);
    public_round_free(&w->reader);
    public_state_free(&w->state);
    free(w->rounds);
    free(w->values);
}
