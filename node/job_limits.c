#include "node/job_limits.h"

#include <stdio.h>

#include "node/control/names.h"
#include "node/doctor/checks_older.h"
#include "node/runtime.h"

static const struct {
    const char *what, *remedy;
} limits[] = {
    [PEER_LIMIT_RUNS] = {"unfinished training runs of one member", "wait for them, or cancel some (`mycel runs`)"},
    [PEER_LIMIT_MAKER] = {"unfinished runs, tasks and groups of one member",
                          "close some groups, or cancel some tasks (`mycel task ls`) or runs (`mycel runs`)"},
    [PEER_LIMIT_ALL] = {"unfinished runs, tasks and groups in the mesh",
                        "close some groups, or cancel some tasks (`mycel task ls`) or runs (`mycel runs`)"},
    [PEER_LIMIT_OLDER] = {"unfinished runs, tasks and groups while members run mycel 1.0 or older",
                          "upgrade these members, or wait until some jobs have ended"},
    [PEER_LIMIT_KEEPING] = {"finished tasks whose results nobody has fetched",
                            "fetch some by `mycel task get`, or drop them by `mycel task cancel`"},
};

void job_limits_refused(struct protocol *p, enum peer_limit limit, uint32_t most)
{
    p->refusal.limit = limit;
    p->refusal.most = most;
    runtime_refused(p->rt, most, limits[limit].what, limits[limit].remedy);
    if (limit == PEER_LIMIT_OLDER) job_limits_older_left_out(p);
}

void job_limits_older_left_out(struct protocol *p)
{
    p->older_full_until_ms = p->rt->now_ms + REFUSALS_SHOWN_MS;
}

const char *job_limits_cause(const struct protocol *p, char cause[JOB_LIMITS_TEXT])
{
    char names[CHECKS_NAMES_TEXT] = "";
    const bool named = p->refusal.limit == PEER_LIMIT_OLDER && checks_names(p->peer, peer_is_older, names);
    snprintf(cause, JOB_LIMITS_TEXT, "too many jobs: at most %u %s%s%s%s", p->refusal.most,
             limits[p->refusal.limit].what, named ? " (" : "", names, named ? ")" : "");
    return limits[p->refusal.limit].remedy;
}

json_t *job_limits_json(const struct protocol *p)
{
    const struct gossip *g = peer_gossip(p->peer);
    const struct job *job;
    json_t *older = json_array();
    uint32_t held = 0, unfinished = 0;
    for (; (job = peer_job_at(p->peer, held, NULL)); held++)
        unfinished += !job_ended(job) && !job_status(job).only_keeps;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        char name[CHECKS_NAME_MAX];
        gossip_member_at(g, i, &m);
        if (peer_is_older(&m)) json_array_append_new(older, json_string(member_name(p->peer, &m.id, name)));
    }
    const int most = json_array_size(older) ? PEER_OLDER_JOBS - 1 : JOBS_MAX;
    return json_pack("{s:i, s:i, s:i, s:o}", "unfinished", (int)unfinished, "ended", (int)(held - unfinished), "limit",
                     most, "limited_by", older);
}

void job_limits_check(const struct protocol *p, struct checks *c)
{
    char names[CHECKS_NAMES_TEXT];
    if (p->rt->now_ms < p->older_full_until_ms && checks_names(p->peer, peer_is_older, names))
        checks_add(c, TROUBLE_JOBS_OLDER, NULL, "names", names, NULL);
}
