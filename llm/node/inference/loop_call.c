#include "llm/node/inference/loop_call.h"

#include <stdlib.h>

#include "node/runtime.h"

struct loop_job {
    struct worker_job job;  // first
    void (*call)(void *context);
    void *context;
};

static void done(struct worker_job *job)
{
    const struct loop_job j = *(struct loop_job *)job;
    free(job);
    j.call(j.context);
}

void loop_call(struct runtime *rt, void (*call)(void *context), void *context)
{
    struct loop_job *j = calloc(1, sizeof *j);
    if (!j) return;
    *j = (struct loop_job){.job = {.name = "answer", .done = done}, .call = call, .context = context};
    inbox_post(&rt->inbox, &j->job);
}
