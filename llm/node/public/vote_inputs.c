#include "llm/node/public/vote_inputs.h"

#include <stdio.h>
#include <string.h>

#include "llm/node/public/work.h"
#include "node/control/control_server.h"
#include "node/runtime.h"

enum { TOLD_MS = 5000 };

static void ended(struct public_task *t, enum core_err err)
{
    t->run->vote = err ? VOTE_FAILED : VOTE_PREPARED;
    t->run->vote_err = err;
    (void)snprintf(t->run->vote_why, sizeof t->run->vote_why, "%s",
                   t->result.why[0] ? t->result.why : core_error_text(err));
}

static void start(struct public_run *run)
{
    struct public_task *t = public_task_new(run, &(struct public_work){.kind = PUBLIC_WORK_INPUTS});
    if (!t) return;
    run->vote = VOTE_PREPARING;
    t->ended = ended;
    public_task_line_up(t, public_inputs_start);
}

static void tell_progress(const struct public_run *run, struct session *s)
{
    char cause[PUBLIC_WHY_SIZE] = "fetching the run's data before this steward votes";
    const uint64_t now_ms = run->all->parts->rt->now_ms;
    const struct public_task *t = run->tasks;
    if (now_ms < s->started_ms + TOLD_MS || now_ms < s->told_ms + TOLD_MS) return;
    if (t && t->end)
        (void)snprintf(cause + strlen(cause), sizeof cause - strlen(cause), ": shard %llu of %llu",
                       (unsigned long long)t->position, (unsigned long long)t->end);
    session_wait(s, "", cause, "after Ctrl-C the download goes on, and you vote again");
}

bool vote_inputs_prepare(void *own, struct session *s, struct slice description, bool is_first)
{
    static struct public_spec spec;
    struct core_hash id;
    struct public_run *run = public_spec_decode(description, &spec, &id) ? NULL : public_runs_get(own, &id, &spec);
    if (!run) {
        session_fail(s, CORE_ERR_IN_USE, "vote again in a moment", "this steward can't prepare the run now");
        return false;
    }
    if (run->vote == VOTE_UNPREPARED || (run->vote == VOTE_FAILED && is_first)) start(run);
    if (run->vote == VOTE_FAILED)
        session_fail(s, run->vote_err, "vote again when that is mended, or vote no",
                     "this steward can't do the run's work, and hasn't voted: %s", run->vote_why);
    if (run->vote == VOTE_PREPARING) tell_progress(run, s);
    return run->vote == VOTE_PREPARED;
}
