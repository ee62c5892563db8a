// Runs that the council decided to begin, to end, or to continue with other settings, and tasks that it ends. A run's
// settings determine its id, and replays and audits read them there, so they never change. Instead the run ends, and
// another one continues from its last state.
#include "node/council/council.h"
#include "node/driver.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "node/voted_runs.h"

void council_run_join(const struct council_part *c, const struct core_hash *run, struct slice description)
{
    struct peer *peer = c->protocol->peer;
    if (peer_job_find(peer, run, NULL) || peer_resting_find(peer, run) || tombstones_has(peer_tombstones(peer), run))
        return;
    if (peer_run_join(peer, description, c->rt->now_ms, &c->protocol->out)) return;  // tried again in a second
    protocol_perform(c->protocol);
}

void council_run_start(const struct council_part *c, struct slice description)
{
    const struct voted_runs *voted = c->parts->voted_runs;
    struct core_hash run;
    json_t *name = voted ? voted->identify(description, &run) : NULL;
    if (!name) return;
    json_decref(name);
    council_run_join(c, &run, description);
}

static bool goes_on(const struct peer *peer, const struct core_hash *run)
{
    const struct job *job = peer_job_find(peer, run, NULL);
    return job && job->kind != &council_kind && !job_ended(job) && !job_given_up(job);
}

void council_run_end(const struct council_part *c, const struct core_hash *run)
{
    drivers_cancel_inner(c->parts->drivers, run);
    if (!goes_on(c->protocol->peer, run)) return;
    if (peer_run_command(c->protocol->peer, run, RUN_CANCEL, c->rt->now_ms, &c->protocol->out)) return;
    protocol_perform(c->protocol);
}

bool council_ends(const struct council_part *c, const struct core_hash *run)
{
    const struct job *now = council_now(c);
    return now && council_has_ended(now, run);
}

// ---- other settings ----

static bool has_begun(const struct council_part *c, const struct core_hash *proposal)
{
    for (uint32_t i = 0; i < c->begun_count && i < COUNCIL_BEGUN_MAX; i++)
        if (hash_equal(&c->begun[i], proposal)) return true;
    return false;
}

void council_run_change(struct council_part *c, const struct council_item *item)
{
    council_run_end(c, &item->what.object);
    const struct voted_runs *voted = c->parts->voted_runs;
    if (!voted || !id_equal(&item->author, &c->self->key.id) || has_begun(c, &item->id)) return;
    const enum core_err err = voted->resume(c->runs, &item->what.object, item->what.description);
    if (!err || err == CORE_ERR_EXISTS || err == CORE_ERR_MALFORMED)
        c->begun[c->begun_count++ % COUNCIL_BEGUN_MAX] = item->id;
}
