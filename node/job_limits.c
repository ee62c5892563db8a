#include "node/job_limits.h"

#include <stdio.h>

#include "node/runtime.h"

static const struct {
    const char *what, *remedy;
} limits[] = {
    [PEER_LIMIT_RUNS] = {"unfinished training runs of one member", "wait for them, or cancel some (`mycel runs`)"},
    [PEER_LIMIT_MAKER] = {"unfinished runs, tasks and groups of one member",
                          "close some groups, or cancel some tasks (`mycel task ls`) or runs (`mycel runs`)"},
    [PEER_LIMIT_ALL] = {"unfinished runs, tasks and groups in the mesh",
                        "close some groups, or cancel some tasks (`mycel task ls`) or runs (`mycel runs`)"},
    [PEER_LIMIT_KEEPING] = {"finished tasks whose results nobody has fetched",
                            "fetch some by `mycel task get`, or drop them by `mycel task cancel --delete`"},
};

void job_limits_refused(struct protocol *p, enum peer_limit limit, uint32_t most)
{
    p->refusal.limit = limit;
    p->refusal.most = most;
    runtime_refused(p->rt, most, limits[limit].what, limits[limit].remedy);
}

const char *job_limits_cause(const struct protocol *p, char cause[JOB_LIMITS_TEXT])
{
    snprintf(cause, JOB_LIMITS_TEXT, "too many jobs: at most %u %s", p->refusal.most, limits[p->refusal.limit].what);
    return limits[p->refusal.limit].remedy;
}

json_t *job_limits_json(const struct protocol *p)
{
    const struct job *job;
    uint32_t held = 0, unfinished = 0;
    for (; (job = peer_job_at(p->peer, held, NULL)); held++)
        unfinished += !job_ended(job) && !job_status(job).only_keeps;
    return json_pack("{s:i, s:i, s:i, s:[]}", "unfinished", (int)unfinished, "ended", (int)(held - unfinished), "limit",
                     JOBS_MAX, "limited_by");
}
