// The users of a long life: they make jobs of all kinds and end them soon. Training runs are cancelled, since their
// rounds have a simulation of their own (sim.h).
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/council/council.h"
#include "runs/group/group_job.h"
#include "runs/task/task_job.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/runs.h"
#include "bench/sim/peers/life_world.h"

enum {
    OWN_AT_ONCE = 4,  // unfinished jobs of one user
    VOTERS = 3,
    PARTS = 2,
    CATCH_UP_MS = 5000,
    FLOOD = 4 * LIFE_JOBS_MAX,  // jobs of each sort
};

const struct job_kind *const life_kinds[4] = {&train_kind, &task_kind, &council_kind, &group_kind};

static uint64_t unix_ms(const struct life_peer *n)
{
    return n->unix_ms + life_ms(n->world);
}

uint32_t life_unfinished(const struct life_peer *n, const struct core_id *maker)
{
    const struct job *j;
    uint32_t count = 0;
    for (uint32_t i = 0; (j = peer_job_at(n->peer, i, NULL)); i++)
        count += j->kind != &council_kind && !job_ended(j) && !life_has(&n->world->flood, &j->run) &&
                 (!maker || id_equal(&j->origin.maker, maker));
    return count;
}

// ---- descriptions ----

// The maker and the next peers.
static void choose_voters(const struct life_peer *n, struct core_id ids[VOTERS])
{
    for (uint32_t i = 0; i < VOTERS; i++) ids[i] = n->world->peers[(n->index + i) % LIFE_PEERS].key.id;
}

static void describe_task(struct writer *w, const struct core_key *maker, const struct core_id voters[VOTERS],
                          uint64_t created_ms, struct core_hash *run)
{
    struct task_spec spec = {.created_ms = created_ms,
                             .parts = PARTS,
                             .program = {(const uint8_t *)"true", sizeof "true"},
                             .seconds = 60,
                             .member_count = VOTERS};
    memcpy(spec.members, voters, VOTERS * sizeof *voters);
    task_spec_encode(w, &spec, maker, run);
}

static void describe(const struct life_peer *n, const struct job_kind *kind, struct writer *w, struct core_hash *run)
{
    const uint64_t created_ms = peer_job_time(n->peer, kind, unix_ms(n));
    struct core_id voters[VOTERS];
    choose_voters(n, voters);
    if (kind == &task_kind) {
        describe_task(w, &n->key, voters, created_ms, run);
    } else if (kind == &group_kind) {
        struct group_spec spec = {.created_ms = created_ms, .name = {(const uint8_t *)"g", 1}, .decider_count = VOTERS};
        memcpy(spec.deciders, voters, sizeof voters);
        group_spec_encode(w, &spec, &n->key, run);
    } else {
        struct run_spec spec = {
            .created_ms = created_ms, .rounds = 4, .elements = 256, .tensors = 2, .member_count = VOTERS};
        spec.level = n->world->made % 2;  // both forms of a description
        spec.val_windows = spec.level ? RUN_VAL_WINDOWS : 0;
        *spec_model(&spec) = *config_preset("small");
        spec.hyper = hyper_defaults();
        if (spec.level) spec.hyper.residual_decay = 0;
        for (uint32_t i = 0; i < VOTERS; i++)
            spec.members[i] =
                (struct run_member){.id = voters[i], .slot = i, .weight = 1, .dialable = true, .fresh = true};
        run_spec_encode(w, &spec, &n->key, run);
    }
    check(!w->overflowed);
}

static void later(struct life_peer *n, struct life_work work, uint64_t in_us)
{
    struct life_work *copy = malloc(sizeof *copy);
    check(copy);
    *copy = work;
    const uint32_t life = n->world->sim.peers[n->index].life;
    sim_push(&n->world->sim, (struct sim_event){.kind = LIFE_WORK, .node = n->index, .life = life, .data = copy},
             in_us);
}

static void tell(struct life_peer *n, const struct core_hash *run, const void *result)
{
    peer_work_done(n->peer, run, result, life_ms(n->world), &n->world->out);
    life_perform(n);
}

static void refused(const struct life_peer *n, enum core_err err)
{
    char table[256] = "";
    for (size_t k = 0, used = 0; k < sizeof life_kinds / sizeof(void *); k++) {
        const struct job *j;
        uint32_t all = 0, unfinished = 0, own = 0;
        for (; (j = peer_job_at(n->peer, all, life_kinds[k])); all++) {
            unfinished += !job_ended(j);
            own += id_equal(&j->origin.maker, &n->key.id);
        }
        used += (size_t)snprintf(table + used, sizeof table - used, "; kind %u: %u jobs, %u open, %u own",
                                 life_kinds[k]->number, all, unfinished, own);
        check(used < sizeof table);
    }
    life_fail(n->world, "refused: job %llu, of peer %u: %s%s", (unsigned long long)n->world->made, n->index,
              core_error_text(err), table);
}

void life_make(struct life_peer *n)
{
    struct life *w = n->world;
    const uint32_t drawn = sim_chance(&w->sim, 10);
    const struct job_kind *kind = drawn < 4 ? &group_kind : drawn < 8 ? &task_kind : &train_kind;
    uint8_t bytes[RUN_SPEC_LIMIT];
    struct writer d = writer_over(bytes, sizeof bytes);
    struct core_hash run;
    if (life_unfinished(n, &n->key.id) >= OWN_AT_ONCE) return;
    describe(n, kind, &d, &run);
    const enum core_err err = peer_run_start(n->peer, (struct slice){bytes, d.size}, life_ms(w), &w->out);
    // A crash may lose the ends of many jobs. Until the peer has them again, they can fill its small table.
    if (err == CORE_ERR_LIMIT && life_ms(w) < n->booted_ms + CATCH_UP_MS) return;
    if (err) refused(n, err);
    life_perform(n);
    w->made++;
    (*(kind == &group_kind ? &w->report->groups : kind == &task_kind ? &w->report->tasks : &w->report->runs))++;
    if (kind != &group_kind) return;
    tell(
        n, &run,
        &(struct group_told){.what = GROUP_TOLD_PROGRAMS, .program_count = 1, .programs = {{w->made, GROUP_ANY_RANK}}});
    later(n, (struct life_work){.run = run}, 400000 + sim_chance(&w->sim, 400000));
}

// ---- the council ----

static void describe_council(const struct life *w, uint32_t turn, struct writer *d, struct core_hash *run)
{
    const struct council_spec spec = {
        .turn = turn, .model = LEDGER_TRUSTED, .founder_count = 1, .founders = {w->peers[0].key.id}};
    council_describe(d, &spec, run);
}

static void announce(struct life_peer *n, const struct writer *d)
{
    const enum core_err err =
        peer_cast(n->peer, TOPIC_JOB, (struct slice){d->data, d->size}, life_ms(n->world), &n->world->out);
    check(!err);
    life_perform(n);
}

// Nobody votes, so the proposal closes when its time is over.
void life_propose(struct life_peer *n)
{
    struct life *w = n->world;
    uint8_t bytes[DESCRIPTION_LIMIT];
    struct writer d = writer_over(bytes, sizeof bytes);
    struct core_hash said;
    describe_council(w, 1, &d, &w->council);
    enum core_err err = peer_run_join(n->peer, (struct slice){bytes, d.size}, life_ms(w), &w->out);
    if (!err) announce(n, &d);
    d = writer_over(bytes, sizeof bytes);
    council_proposal_write(
        &d, &(struct council_proposal){
                .act = COUNCIL_END, .lasts_ms = COUNCIL_LASTS_MIN_MS, .made_ms = unix_ms(n), .object = w->council});
    err =
        peer_say(n->peer, &w->council, 0, COUNCIL_PROPOSES, (struct slice){bytes, d.size}, life_ms(w), &w->out, &said);
    if (err) life_fail(w, "council: peer %u can't propose: %s", n->index, core_error_text(err));
    life_perform(n);
    w->report->proposals++;
}

uint32_t life_proposals_closed(const struct life_peer *n)
{
    const struct job *job = peer_job_find(n->peer, &n->world->council, &council_kind);
    const struct council_item *item;
    uint32_t count = 0;
    for (uint32_t i = 0; job && (item = council_at(job, i)); i++) count += item->closed != 0;
    return count;
}

// Tasks whose voters don't exist, in the names of invented makers, and later turns of the council.
void life_flood(struct life_peer *n)
{
    struct life *w = n->world;
    uint8_t bytes[DESCRIPTION_LIMIT];
    struct core_hash run;
    for (uint64_t i = 0; i < FLOOD; i++) {
        const uint64_t seed[4] = {i, w->made, 5, 8};
        const struct core_key invented = sign_key_from_seed((const uint8_t *)seed);
        const struct core_id voters[VOTERS] = {{{1}}, {{2}}, {{3}}};
        struct writer d = writer_over(bytes, sizeof bytes);
        describe_task(&d, &invented, voters, i % 2 ? UINT64_MAX - i : i, &run);
        life_put(&w->flood, &run);
        announce(n, &d);
        d = writer_over(bytes, sizeof bytes);
        describe_council(w, 1000 + (uint32_t)(w->made + i), &d, &run);
        announce(n, &d);
    }
}

// ---- work ----

void life_work_asked(struct life_peer *n, uint32_t kind, struct slice payload)
{
    const struct task_work *work = (const void *)payload.data;
    if (kind != TASK_WORK_LEND && kind != TASK_WORK_PART) return;
    later(n, (struct life_work){work->run, kind, work->part}, 1000 + sim_chance(&n->world->sim, 50000));
}

void life_work_done(struct life_peer *n, const struct life_work *work)
{
    if (work->kind == TASK_WORK_LEND)
        tell(n, &work->run, &(struct task_reply){.what = TASK_LENDS, .slots = 1});
    else if (work->kind == TASK_WORK_PART)
        tell(n, &work->run, &(struct task_reply){.what = TASK_ENDED, .part = work->part, .outcome = TASK_PART_DONE});
    else
        tell(n, &work->run, &(struct group_told){.what = GROUP_TOLD_PROGRAMS});
}

void life_use(struct life_peer *n)
{
    struct life *w = n->world;
    const struct job *j;
    struct tombstone t;
    for (uint32_t i = 0; (j = peer_job_at(n->peer, i, NULL)); i++) {
        struct task_status status = {0};
        if (job_ended(j) || !id_equal(&j->origin.maker, &n->key.id)) continue;
        if (j->kind == &task_kind) task_status(j, &status);
        if (status.counted == PARTS) tell(n, &j->run, &(struct task_reply){.what = TASK_TAKEN});
        if (j->kind == &train_kind && !peer_run_command(n->peer, &j->run, RUN_CANCEL, life_ms(w), &w->out))
            life_perform(n);
    }
    // The user removes own runs after the others had time to see their end, and any that are abandoned.
    for (struct life_folder *f = n->folders, *next; f; f = next) {
        next = f->next;
        j = peer_job_find(n->peer, &f->run, &train_kind);
        const bool own = f->rests && id_equal(&f->resting.origin.maker, &n->key.id) && sim_chance(&w->sim, 20) == 0;
        if ((own || (j && job_abandoned(j))) && peer_tombstone_of(n->peer, &f->run, &t)) life_forget(n, &t);
    }
}
