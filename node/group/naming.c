// The group behind a name: finding it among the peer's jobs, or making it.
#include <string.h>

#include "node/clock.h"
#include "node/group/groups.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { DESCRIPTION_ROOM = 4096 };

// ---- finding ----

static bool is_same(struct slice a, struct slice b)
{
    return a.size == b.size && (!a.size || memcmp(a.data, b.data, a.size) == 0);
}

const struct job *naming_find(const struct groups *all, struct slice name, struct slice hosts)
{
    const struct job *job, *found = NULL;
    for (uint32_t i = 0; (job = peer_job_at(all->parts->protocol->peer, i, &group_kind)); i++) {
        if (!is_same(group_spec_of(job)->name, name) || !is_same(group_spec_of(job)->hosts, hosts)) continue;
        if (job_status(job).state != RUN_RUNNING || job_given_up(job) || job->stuck) continue;
        if (!found || group_spec_older(group_spec_of(job), &job->run, group_spec_of(found), &found->run)) found = job;
    }
    return found;
}

// ---- making ----

enum core_err naming_make(struct groups *all, const struct frame_group_open *asks, struct slice hosts,
                          struct core_hash *run)
{
    struct protocol *p = all->parts->protocol;
    uint8_t bytes[DESCRIPTION_ROOM];
    struct group_spec spec = {.name = asks->name,
                              .ranks = asks->ranks,
                              .least = asks->min_ranks,
                              .timeout_ms = asks->timeout_ms,
                              .hosts = hosts,
                              .created_ms = peer_job_time(p->peer, &group_kind, node_wall_ms())};
    // A closed group has `ranks`, so it can't begin without its maker anyway.
    spec.deciders[0] = all->parts->self->key.id;
    spec.decider_count = hosts.size ? 1 : peer_deciders(p->peer, spec.deciders, GROUP_DECIDERS_MAX);
    enum core_err err = CORE_ERR_EXISTS;
    for (; err == CORE_ERR_EXISTS; spec.created_ms++) {
        struct writer w = writer_over(bytes, sizeof bytes);
        group_spec_encode(&w, &spec, &all->parts->self->key, run);
        if (w.overflowed) return CORE_ERR_TOO_LARGE;
        err = peer_run_start(p->peer, (struct slice){bytes, w.size}, all->parts->rt->now_ms, &p->out);
    }
    if (!err)
        event_emit(&all->parts->rt->events, "group.made", EV_HASH("group", run), EV_U64("ranks", spec.ranks),
                   EV_U64("deciders", spec.decider_count));
    return err;
}
