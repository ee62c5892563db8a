// A guest's part in a public run. It holds no chain: a fact counts once more than a third of the stewards state it
// alike, since one of them is honest, and honest stewards state only what is decided.
//
//   notices agree on a manifest -> pull it -> INPUTS, once -> MODEL -> draw a unit -> TRAIN -> persist -> seal
//   notices agree that the seals are decided -> open, also rounds later and after a restart
//
// Invariants
//   1. It opens a result only after its round's seals are decided, so nobody can copy it.
//   2. Its unit follows from a secret that never leaves it, and nothing that it fetches depends on the unit.
//   3. It seals at most one result a round.
//   4. It requests no work for a description or a manifest that too few stewards vouch for.
#include "runs/train/public/guest.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/train/public/guest_parts.h"

enum { MIRROR_PART = 3 };

// ---- work ----

void guest_wake(struct guest *g, uint64_t at_ms)
{
    if (at_ms < g->wake_ms) g->wake_ms = at_ms;
}

static bool is_due(struct guest *g, const struct public_request *request)
{
    if (public_request_is_due(request, g->now_ms)) return true;
    if (!request->serial) guest_wake(g, request->retry_ms);
    return false;
}

// A mirror gets a third of the time that the unit leaves, so that the stewards can still deliver in its place. Until a
// unit has been timed, it is taken to need half of the deadline.
static uint64_t mirror_patience_ms(const struct guest *g)
{
    const struct guest_run *run = &g->run;
    const uint64_t deadline_ms = public_deadline_ms(&run->spec, guest_manifest_at(g, run->round));
    const uint64_t needed_ms = g->now_ms - run->round_ms + (run->unit_ms ? run->unit_ms : deadline_ms / 2);
    return needed_ms < deadline_ms ? (deadline_ms - needed_ms) / MIRROR_PART : 0;
}

// Guests prefer different stewards, and another one after a failure.
static void request(struct guest *g, struct public_request *r, struct public_work work, struct outbox *out)
{
    work.run = g->run.id;
    work.serial = ++g->serial;
    work.patience_ms = mirror_patience_ms(g);
    if (r) r->serial = work.serial;
    for (uint32_t k = 0; k < g->stewards.count; k++) {
        const uint32_t i = (k + g->key->id.bytes[0] + (r ? r->failures : 0)) % g->stewards.count;
        if (g->linked >> i & 1) work.sources[work.source_count++] = g->stewards.ids[i];
    }
    outbox_work(out, work.kind, &work, sizeof work);
}

enum purpose { FOR_UNIT, FOR_SALT };

static struct core_hash draw(const struct guest *g, enum purpose purpose)
{
    const uint8_t byte = (uint8_t)purpose;
    struct hash_state state;
    hash_begin(&state);
    hash_add(&state, &byte, sizeof byte);
    hash_add(&state, g->secret.bytes, CORE_HASH_SIZE);
    hash_add(&state, g->run.head_hash.bytes, CORE_HASH_SIZE);
    return hash_end(&state);
}

static uint32_t draw_unit(const struct guest *g, const struct public_manifest *head)
{
    const struct core_hash drawn = draw(g, FOR_UNIT);
    struct reader r = reader_over(drawn.bytes, CORE_HASH_SIZE);
    const uint32_t first = head->is_vouched_only;  // a copy of the stewards' unit would confirm nothing
    if (g->run.standing != PUBLIC_COUNTED) return PUBLIC_STEWARDS_UNIT;
    return first + (uint32_t)(read_u64(&r) % (head->units - first));
}

static const struct public_manifest *head_of(const struct guest *g)
{
    return g->run.has_spec && g->run.has_round ? guest_manifest_at(g, g->run.round) : NULL;
}

static bool has_head_model(const struct guest_run *run)
{
    return run->has_model && run->model_round == run->round;
}

static bool may_seal(const struct guest *g)
{
    return g->run.sealed_rounds <= g->run.round && !guest_is_open(g, g->run.round);
}

static void request_work(struct guest *g, struct outbox *out)
{
    struct guest_run *run = &g->run;
    const struct public_manifest *head = head_of(g);
    uint64_t lacking;
    if (!head) return;
    if (run->dropped_rounds <= run->round) {
        run->dropped_rounds = run->round + 1;
        request(g, NULL, (struct public_work){.kind = PUBLIC_WORK_DROP, .round = run->round}, out);
    }
    if (!head->units || g->is_resting || run->standing == PUBLIC_EXCLUDED) return;
    if (!run->has_inputs) {
        if (is_due(g, &run->inputs)) request(g, &run->inputs, (struct public_work){.kind = PUBLIC_WORK_INPUTS}, out);
    } else if (!has_head_model(run)) {
        if (guest_lacks_manifest(g, &lacking) || !is_due(g, &run->model)) return;
        run->fetched_round = run->round;
        request(g, &run->model, (struct public_work){.kind = PUBLIC_WORK_MODEL, .round = run->round}, out);
    } else if (run->has_standing && may_seal(g) && is_due(g, &run->train)) {
        run->unit = draw_unit(g, head);
        run->train_ms = g->now_ms;
        const struct public_work work = {.kind = PUBLIC_WORK_TRAIN, .round = run->round, .unit = run->unit};
        request(g, &run->train, work, out);
    }
}

// ---- the stored record: u8 version, run, u64 model_round, u64 sealed_rounds, u8 count, openings ----

enum { STORED_VERSION = 1, STORED_LIMIT = 1 + CORE_HASH_SIZE + 2 * 8 + 1 + GUEST_RESULTS_MAX * PUBLIC_OPENING_SIZE };

void guest_persist(const struct guest *g, struct outbox *out)
{
    uint8_t bytes[STORED_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u8(&w, STORED_VERSION);
    write_hash(&w, &g->run.id);
    write_u64(&w, g->run.model_round);
    write_u64(&w, g->run.sealed_rounds);
    write_u8(&w, (uint8_t)g->run.result_count);
    for (uint32_t i = 0; i < g->run.result_count; i++) public_opening_write(&w, &g->run.results[i].opening);
    check(!w.overflowed);
    outbox_persist(out, 0, (struct slice){bytes, w.size});
}

static void add_result(struct guest *g, const struct public_opening *opening)
{
    struct guest_run *run = &g->run;
    if (run->result_count == GUEST_RESULTS_MAX)
        memmove(run->results, run->results + 1, --run->result_count * sizeof *run->results);
    struct guest_result *result = &run->results[run->result_count++];
    *result = (struct guest_result){.opening = *opening, .seal.commitment = public_commitment(&run->id, opening)};
    memcpy(result->seal.name, g->name, sizeof g->name);
    public_seal_sign(&result->seal, &run->id, opening->round, g->key);
}

// A damaged record costs only a download and one result, so it is dropped.
static void restore(struct guest *g, struct slice stored)
{
    struct reader r = reader_over(stored.data, stored.size);
    if (read_u8(&r) != STORED_VERSION) r.failed = true;
    g->run.id = read_hash(&r);
    g->run.model_round = read_u64(&r);
    g->run.sealed_rounds = read_u64(&r);
    for (uint32_t count = read_u8(&r); count > 0 && !r.failed; count--) {
        struct public_opening opening;
        public_opening_read(&r, &opening);
        if (!id_equal(&opening.guest, &g->key->id)) r.failed = true;
        if (!r.failed) add_result(g, &opening);
    }
    if (!reader_finished(&r)) guest_enter_run(g, &(struct core_hash){0});
}

// ---- events ----

void guest_enter_run(struct guest *g, const struct core_hash *run)
{
    g->run = (struct guest_run){.id = *run, .model_round = PUBLIC_NO_ROUND};
}

enum core_err guest_open(struct guest **out, const struct guest_options *options)
{
    struct guest *g = calloc(1, sizeof *g);
    if (!g) return CORE_ERR_NO_MEMORY;
    g->key = options->key;
    snprintf(g->name, sizeof g->name, "%s", options->name);
    g->mesh = options->mesh;
    g->secret = options->secret;
    g->stewards = options->stewards;
    g->wake_ms = UINT64_MAX;
    restore(g, options->stored);
    *out = g;
    return CORE_ERR_OK;
}

void guest_close(struct guest *g)
{
    free(g);
}

void guest_advance(struct guest *g, uint64_t now_ms, struct outbox *out)
{
    g->now_ms = now_ms;
    g->wake_ms = UINT64_MAX;
    request_work(g, out);
    guest_talk(g, out);
}

static void take_unit(struct guest *g, const struct public_result *result, struct outbox *out)
{
    struct guest_run *run = &g->run;
    if (!may_seal(g)) {
        run->missed++;
        return;
    }
    add_result(g, &(struct public_opening){g->key->id, run->round, draw(g, FOR_SALT), run->unit, *result});
    run->sealed_rounds = run->round + 1;
    run->missed = 0;
    guest_persist(g, out);
}

void guest_work_done(struct guest *g, const struct public_work_result *result, uint64_t now_ms, struct outbox *out)
{
    struct guest_run *run = &g->run;
    const bool is_absurd = !result->err && result->result.loss > PUBLIC_LOSS_MAX;
    struct public_work_result done = *result;
    if (is_absurd) done.err = CORE_ERR_NON_FINITE;
    if (public_request_ends(&run->inputs, &done, now_ms)) {
        run->has_inputs = !done.err;
    } else if (public_request_ends(&run->model, &done, now_ms)) {
        run->has_model = !done.err;
        if (!done.err) run->model_round = run->fetched_round;
        if (!done.err) guest_persist(g, out);
    } else if (public_request_ends(&run->train, &done, now_ms)) {
        if (!done.err) run->unit_ms = now_ms - run->train_ms + 1;
        if (!done.err) take_unit(g, &done.result, out);
        if (done.err == CORE_ERR_NON_FINITE) run->train.retry_ms = UINT64_MAX;  // it would be so again in this round
    } else {
        return;
    }
    run->err = done.err == CORE_ERR_INTERRUPTED ? CORE_ERR_OK : done.err;
    snprintf(run->why, sizeof run->why, "%s", run->err ? done.why : "");
    guest_advance(g, now_ms, out);
}

void guest_set_resting(struct guest *g, bool is_resting, uint64_t now_ms, struct outbox *out)
{
    if (g->is_resting == is_resting) return;
    g->is_resting = is_resting;
    guest_advance(g, now_ms, out);
}

void guest_tick(struct guest *g, uint64_t now_ms, struct outbox *out)
{
    if (now_ms >= g->wake_ms) guest_advance(g, now_ms, out);
}

uint64_t guest_next_ms(const struct guest *g)
{
    return g->wake_ms;
}

// ---- reports ----

static enum guest_activity activity_of(const struct guest *g, const struct public_manifest *head)
{
    const struct guest_run *run = &g->run;
    if ((uint32_t)__builtin_popcount(g->linked) < public_witnesses(&g->stewards)) return GUEST_SEEKS_STEWARDS;
    if (!run->has_spec || !run->has_round) return GUEST_WAITS_FOR_RUN;
    if (run->standing == PUBLIC_EXCLUDED) return GUEST_IS_EXCLUDED;
    if (head && head->stage == PUBLIC_FINISHED) return GUEST_RUN_HAS_ENDED;
    if (head && !head->units) return GUEST_WAITS_FOR_ROUND;
    if (run->sealed_rounds > run->round && !guest_is_open(g, run->round)) return GUEST_HAS_SEALED;
    if (g->is_resting) return GUEST_RESTS;
    if (!head) return GUEST_WAITS_FOR_ROUND;
    if (!run->has_inputs) return GUEST_FETCHES_INPUTS;
    if (!has_head_model(run)) return GUEST_FETCHES_MODEL;
    return may_seal(g) ? GUEST_TRAINS : GUEST_WAITS_FOR_ROUND;
}

struct guest_status guest_status(const struct guest *g)
{
    const struct guest_run *run = &g->run;
    const struct public_manifest *head = head_of(g);
    return (struct guest_status){.activity = activity_of(g, head),
                                 .delay = guest_delay(g),
                                 .mirrors = guest_mirrors(g),
                                 .linked = (uint32_t)__builtin_popcount(g->linked),
                                 .run = run->id,
                                 .spec = run->has_spec ? &run->spec : NULL,
                                 .head = head,
                                 .standing = run->standing,
                                 .outcome = run->outcome,
                                 .outcome_round = run->outcome_round,
                                 .credit = run->credit,
                                 .missed = run->missed,
                                 .err = run->err,
                                 .why = run->why};
}

static bool manifest_at(void *context, uint64_t round, struct public_manifest *out)
{
    const struct public_manifest *m = guest_manifest_at(context, round);
    if (m) *out = *m;
    return m != NULL;
}

struct public_history guest_history(struct guest *g)
{
    return (struct public_history){manifest_at, g};
}
