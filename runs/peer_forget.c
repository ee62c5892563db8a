// Forgetting: a job leaves the table for good, and a tombstone (runs/tombstones.h) keeps members from bringing it back.
//
//   unfinished --decision--> ended ---------------------------------------> spare --peer_forget--> forgotten
//       |--too many voters say RUN_FORGOTTEN for a quorum--> abandoned ------^ ^
//       |--stuck for STUCK_MS, or without its maker, while the table is crowded-|
//
// That is the course of short-lived kinds (job_kind.ended_most). A training run rests instead (peer_rest.c); it is
// spare only if other members have left too many. The driver asks for the spare jobs (peer_jobs_spare), makes their
// tombstones durable, calls peer_forget, and then deletes their journals.
//
// A member that was away may have missed the end of a job that the others have forgotten. They answer its heads and
// votes with RUN_FORGOTTEN, which says that the sender will never vote in the job. Only the job's voters count, and a
// task's maker, so no other member can make this peer give a job up. An abandoned training run stays until its user
// removes it.
//
// Invariants
//   1. A forgotten job is never added again, also after a restart.
//   2. An unfinished job is spare only if it can't be decided any more, or lacks a quorum or its maker and takes
//      others' room. It doesn't lack a member that runs another release.
//   3. Once the spare jobs are forgotten, the table and the tombstones are bounded, whatever members send. Only
//      this peer's own jobs in custody (runs/task/custody.c) stay beyond that, until their results are fetched.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/peer_parts.h"

enum { STUCK_MS = 60000 };

// ---- tombstones ----

bool peer_tombstone_of(const struct peer *p, const struct core_hash *run, struct tombstone *out)
{
    const struct job *j = peer_find(p, run);
    const struct peer_resting *resting = peer_resting_find(p, run);
    if (!j && !resting) return false;
    *out = (struct tombstone){.run = *run, .origin = j ? j->origin : resting->origin};
    return true;
}

void peer_forget(struct peer *p, const struct tombstone *t)
{
    const struct job *j = peer_find(p, &t->run);
    if (j) peer_job_remove(p, j);
    peer_resting_remove(p, &t->run);
    tombstones_add(&p->tombstones, t, p->options.unix_ms + p->now_ms);
}

struct tombstones *peer_tombstones(struct peer *p)
{
    return &p->tombstones;
}

static void pass_own(const struct job_origin *own, const struct job_origin *job, uint64_t *ms)
{
    if (job->kind == own->kind && id_equal(&job->maker, &own->maker) && job->created_ms >= *ms)
        *ms = job->created_ms + 1;
}

// Later than all of its jobs, since other members may have forgotten more of them.
uint64_t peer_job_time(const struct peer *p, const struct job_kind *kind, uint64_t unix_ms)
{
    const struct job_origin own = {.maker = p->key.id, .kind = kind->number, .created_ms = unix_ms};
    if (!tombstones_cover(&p->tombstones, &own)) return unix_ms;
    uint64_t ms = tombstones_after(&p->tombstones, &own);
    for (uint32_t i = 0; i < p->job_count; i++) pass_own(&own, &p->jobs[i]->origin, &ms);
    for (uint32_t i = 0; i < p->resting_count; i++) pass_own(&own, &p->resting[i].run.origin, &ms);
    return ms;
}

// ---- spare jobs ----

struct spares {
    struct peer *peer;
    struct tombstone *rows;
    uint32_t count, max;
};

static void add_spare(struct spares *s, const struct core_hash *run)
{
    if (s->count < s->max) s->count += peer_tombstone_of(s->peer, run, &s->rows[s->count]);
}

static int last_ended_first(const void *a, const void *b)
{
    const struct job *x = *(struct job *const *)a, *y = *(struct job *const *)b;
    if (x->ended_ms != y->ended_ms) return x->ended_ms > y->ended_ms ? -1 : 1;
    if (x->origin.created_ms != y->origin.created_ms) return x->origin.created_ms > y->origin.created_ms ? -1 : 1;
    return hash_compare(&x->run, &y->run);
}

// `ended` has room for all jobs.
static void add_ended(struct spares *s, const struct job_kind *kind, struct job **ended, uint64_t now_ms)
{
    const struct peer *p = s->peer;
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->job_count; i++) {
        struct job *j = p->jobs[i];
        if (j->kind != kind || !job_ended(j) || peer_has_custody(j)) continue;
        if (!j->ended_ms) j->ended_ms = now_ms;
        ended[count++] = j;
    }
    qsort(ended, count, sizeof(void *), last_ended_first);
    for (uint32_t i = count; i-- > kind->ended_kept;) {
        const struct job *j = ended[i];
        const bool due = i >= kind->ended_most || now_ms >= j->ended_ms + kind->ended_ms;
        if (due && (!kind->settled || kind->settled(j->own))) add_spare(s, &j->run);
    }
}

static bool waits_for_upgrade(const struct job *j)
{
    const struct core_id *member;
    for (uint32_t i = 0; (member = chain_member_at(j->chain, i)); i++)
        if (job_has_other_release(j, member)) return true;
    return job_has_other_release(j, &j->origin.maker);
}

// Its voters may be gone for good, or only cut off from this peer: so it stays as long as there is room. So does a task
// whose maker the mesh has forgotten, since only its maker ends it.
static bool is_in_the_way(const struct peer *p, const struct job *j, uint64_t now_ms)
{
    struct gossip_member maker;
    const bool orphan = now_ms >= p->opened_ms + STUCK_MS && !gossip_member_find(p->gossip, &j->origin.maker, &maker);
    if (!orphan && !chain_broken(j->chain) && (!j->stuck || now_ms < j->stuck_since_ms + STUCK_MS)) return false;
    if (waits_for_upgrade(j)) return false;
    const struct peer_share s = peer_share_of(p, &j->origin.maker);
    if (job_status(j).only_keeps) return 4 * s.all_keeping > 3 * 2 * PEER_KEEPING_TIMES * p->jobs_max;
    return 4 * s.open > 3 * s.most || 4 * s.all > 3 * 2 * p->jobs_max;
}

static void add_unfinished(struct spares *s, uint64_t now_ms)
{
    const struct peer *p = s->peer;
    uint32_t stuck = 0;
    for (uint32_t i = 0; i < p->job_count; i++) {
        const struct job *j = p->jobs[i];
        if (!j->kind->ended_most || job_ended(j) || peer_has_custody(j)) continue;
        if (job_abandoned(j)) {
            add_spare(s, &j->run);
        } else if (stuck <= p->jobs_max / 32 && is_in_the_way(p, j, now_ms)) {  // a few: then there may be room again
            add_spare(s, &j->run);
            stuck++;
        }
    }
}

static int by_maker_and_age(const void *a, const void *b)
{
    const struct peer_resting *x = a, *y = b;
    const int order = memcmp(x->origin.maker.bytes, y->origin.maker.bytes, CORE_ID_SIZE);
    if (order) return order;
    if (x->origin.created_ms != y->origin.created_ms) return x->origin.created_ms < y->origin.created_ms ? -1 : 1;
    return hash_compare(&x->run, &y->run);
}

// Other members' resting runs beyond the limit: the oldest of the maker with the most. Strangers count as one maker.
static void add_resting(struct spares *s)
{
    const struct peer *p = s->peer;
    const uint32_t most = PEER_RESTING_TIMES * p->jobs_max;
    struct peer_resting *list = p->resting_count > most ? malloc(p->resting_count * sizeof *list) : NULL;
    uint32_t count = 0, first = 0, longest = 0;
    if (!list) return;
    for (uint32_t i = 0; i < p->resting_count; i++) {
        list[count] = p->resting[i].run;
        if (peer_is_stranger(p, &list[count].origin.maker)) list[count].origin.maker = (struct core_id){0};
        count += !id_equal(&list[count].origin.maker, &p->key.id);
    }
    qsort(list, count, sizeof *list, by_maker_and_age);
    for (uint32_t from = 0, to = 0; from < count; from = to) {
        while (to < count && id_equal(&list[to].origin.maker, &list[from].origin.maker)) to++;
        if (to - from <= longest) continue;
        first = from;
        longest = to - from;
    }
    for (uint32_t i = 0; i + most < count && 2 * i < longest; i++)
        if (!peer_find(p, &list[first + i].run)) add_spare(s, &list[first + i].run);
    free(list);
}

uint32_t peer_jobs_spare(struct peer *p, uint64_t now_ms, struct tombstone *spare, uint32_t max)
{
    struct spares s = {.peer = p, .rows = spare, .max = max};
    struct job **ended = malloc((p->job_count + 1) * sizeof(void *));
    check(p->started);
    for (uint32_t i = 0; i < p->options.kind_count && ended; i++)
        if (p->options.kinds[i]->ended_most) add_ended(&s, p->options.kinds[i], ended, now_ms);
    free(ended);
    add_unfinished(&s, now_ms);
    add_resting(&s);
    return s.count;
}

// ---- members that have missed the end ----

void peer_forgotten_tell(struct peer *p, const struct core_id *to, const struct core_hash *run)
{
    outbox_send(&p->step_outbox, to, &(struct message){.type = MESSAGE_RUN_FORGOTTEN, .run_forgotten.run = *run});
}

void peer_forgotten_heard(struct job *j, const struct core_id *from)
{
    const struct core_id *member;
    uint32_t voters = 0;
    if (j->kind->for_maker && id_equal(from, &j->origin.maker)) j->abandoned_height = chain_height(j->chain);
    if (j->kind->has_place || job_ended(j) || !chain_votes(j->chain, from)) return;
    if (j->forgotten_height != chain_height(j->chain)) j->forgotten_by = 0;
    j->forgotten_height = chain_height(j->chain);
    for (; (member = chain_member_at(j->chain, voters)) && chain_votes(j->chain, member); voters++)
        j->forgotten_by |= (uint64_t)id_equal(member, from) << voters;
    if (voters - (uint32_t)__builtin_popcountll(j->forgotten_by) < chain_quorum(j->chain))
        j->abandoned_height = j->forgotten_height;
}
