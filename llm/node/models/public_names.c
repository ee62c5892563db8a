#include "llm/node/models/public_names.h"

#include "llm/node/models/run_names.h"
#include "llm/node/models/runs.h"
#include "runs/train/public/steward.h"

static struct fitting find_fitting(const struct runs *runs, const char *text, const struct job **found)
{
    struct fitting f = {0};
    const struct job *job;
    for (uint32_t i = 0; runs->public_runs && (job = peer_job_at(runs->protocol->peer, i, &public_kind)); i++) {
        const char *name = steward_status(job).spec->training.name;
        const enum fit fit = text ? name_fit(text, job->run.bytes, CORE_HASH_SIZE, name) : FIT_BEGINS;
        if (name_fits(&f, fit, text, job->run.bytes, CORE_HASH_SIZE, name)) *found = job;
    }
    return f;
}

bool public_run_fits(struct runs *runs, const char *text)
{
    const struct job *job;
    return find_fitting(runs, text, &job).count && !run_fits(runs, text);
}

const struct job *public_run_named(struct runs *runs, struct session *s, const char *text)
{
    const struct job *job = NULL;
    struct fitting f = find_fitting(runs, text, &job);
    if (f.count == 1) return job;
    if (f.count)
        session_fail(s, CORE_ERR_USAGE, "give its id", "%u public runs fit '%s': %s", f.count, text ? text : "",
                     digits_listed(&f.list));
    else
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel runs` lists them", "run '%s' not found", text ? text : "");
    return NULL;
}
