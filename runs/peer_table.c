// The peer's table of jobs, and its limits. Every peer holds every unfinished job of the mesh, so the limits count by
// maker: one member's jobs leave room for another's.
//
//   a maker      has at most jobs_max unfinished jobs, runs_max of them of the kinds that queue
//   strangers    makers that aren't members, since anybody can invent a key: together they have an eighth of that
//   all          from 2 * jobs_max unfinished jobs on, only makers with fewer than PEER_JOBS_ASSURED get more; at
//                4 * jobs_max nobody does
//   results      a job that only keeps its results isn't unfinished. A maker has at most PEER_KEEPING_TIMES * jobs_max
//                of those; from twice as many of all makers on, only makers with fewer than PEER_JOBS_ASSURED get more
//   reserved     a kind with `has_place` (the council) counts for none of these, nor does a job in this peer's custody
//
// Jobs on this peer's disk are restored whatever the limits say. peer_forget.c takes jobs out of the table.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/peer_parts.h"

// ---- lookup ----

static uint32_t index_of(const struct core_hash *run)
{
    return (uint32_t)(run->bytes[0] | run->bytes[1] << 8) % PEER_INDEX;
}

struct job *peer_find(const struct peer *p, const struct core_hash *run)
{
    struct job *indexed = p->index[index_of(run)];
    if (indexed && hash_equal(&indexed->run, run)) return indexed;
    for (uint32_t i = 0; i < p->job_count; i++)
        if (p->jobs[i]->run.bytes[0] == run->bytes[0] && hash_equal(&p->jobs[i]->run, run)) return p->jobs[i];
    return NULL;
}

const struct job *peer_job_find(const struct peer *p, const struct core_hash *run, const struct job_kind *kind)
{
    const struct job *j = peer_find(p, run);
    return j && (!kind || j->kind == kind) ? j : NULL;
}

const struct job *peer_job_at(const struct peer *p, uint32_t index, const struct job_kind *kind)
{
    uint32_t first = 0;
    for (uint32_t to = kind ? p->job_count : 0; first < to;) {
        const uint32_t middle = first + (to - first) / 2;
        if (p->jobs[middle]->kind->number < kind->number)
            first = middle + 1;
        else
            to = middle;
    }
    const struct job *j = index < p->job_count - first ? p->jobs[first + index] : NULL;
    return j && (!kind || j->kind == kind) ? j : NULL;
}

// ---- changes ----

// The order is the same on every peer, and after a restart.
static bool goes_before(const struct job *a, const struct job *b)
{
    if (a->kind->number != b->kind->number) return a->kind->number < b->kind->number;
    const uint64_t x = a->origin.created_ms, y = b->origin.created_ms;
    return x != y ? x < y : hash_compare(&a->run, &b->run) < 0;
}

static bool grow_list(void *list, uint32_t capacity)
{
    void *grown = realloc(*(void **)list, capacity * sizeof(void *));
    if (grown) *(void **)list = grown;
    return grown != NULL;
}

enum core_err peer_job_insert(struct peer *p, struct job *j)
{
    if (p->job_count == p->job_capacity) {
        const uint32_t capacity = p->job_capacity ? 2 * p->job_capacity : 16;
        if (!grow_list(&p->jobs, capacity) || !grow_list(&p->active, capacity) || !grow_list(&p->turns, capacity)) {
            job_close(j);
            return CORE_ERR_NO_MEMORY;
        }
        p->job_capacity = capacity;
    }
    uint32_t at = p->job_count++;
    for (; at > 0 && goes_before(j, p->jobs[at - 1]); at--) p->jobs[at] = p->jobs[at - 1];
    p->jobs[at] = p->index[index_of(&j->run)] = j;
    return CORE_ERR_OK;
}

void peer_job_remove(struct peer *p, const struct job *j)
{
    uint32_t at = 0;
    check(p->step_outbox.count == 0);
    while (p->jobs[at] != j) at++;
    if (p->index[index_of(&j->run)] == j) p->index[index_of(&j->run)] = NULL;
    job_close(p->jobs[at]);
    memmove(&p->jobs[at], &p->jobs[at + 1], (--p->job_count - at) * sizeof(void *));
}

// ---- limits ----

bool peer_is_stranger(const struct peer *p, const struct core_id *id)
{
    struct gossip_member m;
    return !gossip_member_find(p->gossip, id, &m) || (!m.self && m.state == GOSSIP_LEFT);
}

bool peer_has_custody(const struct job *j)
{
    return j->kind->for_maker && job_status(j).in_custody;
}

struct peer_share peer_share_of(const struct peer *p, const struct core_id *maker)
{
    const bool stranger = peer_is_stranger(p, maker);
    struct peer_share s = {.most = stranger ? (p->jobs_max + 7) / 8 : p->jobs_max};
    if (s.most < p->runs_max) s.most = p->runs_max;
    for (uint32_t i = 0; i < p->job_count; i++) {
        const struct job *j = p->jobs[i];
        if (j->kind->has_place || peer_has_custody(j)) continue;
        const bool goes_on = !job_ended(j) && !job_abandoned(j);
        const bool keeps = goes_on && j->kind->concurrent && job_status(j).only_keeps, open = goes_on && !keeps;
        s.all += open;
        s.all_keeping += keeps;
        if (stranger ? !peer_is_stranger(p, &j->origin.maker) : !id_equal(&j->origin.maker, maker)) continue;
        s.open += open;
        s.keeping += keeps;
        s.ended += !goes_on;
        s.queued += open && !j->kind->concurrent;
    }
    return s;
}

static enum core_err refuse(const struct peer *p, enum peer_limit limit, uint32_t most)
{
    if (p->options.refused) p->options.refused(p->options.context, limit, most);
    return CORE_ERR_LIMIT;
}

static enum core_err find_room(const struct peer *p, const struct job *j)
{
    const struct peer_share s = peer_share_of(p, &j->origin.maker);
    if (!j->kind->concurrent && s.queued >= p->runs_max) return refuse(p, PEER_LIMIT_RUNS, p->runs_max);
    if (s.open >= s.most || s.ended >= s.most + PEER_ENDED_SLACK) return refuse(p, PEER_LIMIT_MAKER, s.most);
    if (s.all >= 4 * p->jobs_max) return refuse(p, PEER_LIMIT_ALL, 4 * p->jobs_max);
    if (s.all >= 2 * p->jobs_max && s.open >= PEER_JOBS_ASSURED) return refuse(p, PEER_LIMIT_ALL, 2 * p->jobs_max);
    const uint32_t keeps_most = PEER_KEEPING_TIMES * s.most, all_keep_most = 2 * PEER_KEEPING_TIMES * p->jobs_max;
    if (s.keeping >= keeps_most) return refuse(p, PEER_LIMIT_KEEPING, keeps_most);
    if (s.all_keeping >= all_keep_most && s.keeping >= PEER_JOBS_ASSURED)
        return refuse(p, PEER_LIMIT_KEEPING, all_keep_most);
    return CORE_ERR_OK;
}

// `j` has only its kind, run, description and origin.
static enum core_err admit(const struct peer *p, const struct job *j, enum chain_origin how)
{
    if (peer_find(p, &j->run) || peer_resting_find(p, &j->run)) return CORE_ERR_EXISTS;
    if (tombstones_has(&p->tombstones, &j->run)) return CORE_ERR_EXPIRED;
    if (how == CHAIN_RESTORED) return CORE_ERR_OK;
    if (j->kind->has_place) return j->kind->has_place(p, j->description) ? CORE_ERR_OK : CORE_ERR_LIMIT;
    return tombstones_cover(&p->tombstones, &j->origin) ? CORE_ERR_EXPIRED : find_room(p, j);
}

enum core_err peer_job_add(struct peer *p, struct slice bytes, enum chain_origin how, uint64_t now_ms, struct job **out)
{
    struct job new = {.description = bytes};
    enum core_err err = peer_description_read(p, bytes, &new.kind, &new.run);
    if (!err) err = job_origin_read(new.kind, bytes, &new.origin);
    if (!err) err = admit(p, &new, how);
    if (!err) err = job_open(out, new.kind, &p->shared, &new.run, bytes, now_ms);
    return err ? err : peer_job_insert(p, *out);
}
