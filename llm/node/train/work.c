#include "llm/node/train/work.h"

#include "core/check.h"
#include "llm/node/train/program/channel.h"
#include "node/protocol.h"
#include "node/runtime.h"

void work_start(struct work_parts *p, uint32_t kind, struct slice payload)
{
    runtime_on_loop(p->rt);
    check(payload.data);
    // The outbox aligns payloads to 16 bytes. Each payload is the struct that runs/train/work.h defines for its
    // kind.
    const void *args = payload.data;
    const struct core_hash *id = kind == WORK_REDUCE  ? &((const struct work_reduce *)args)->key.run
                                 : kind == WORK_APPLY ? &((const struct work_apply *)args)->top.run
                                                      : args;
    struct local_run *run = runs_find(p->runs, id);
    if (!run || !run->has_spec) {
        event_emit(&p->rt->events, "problem.work_without_run", EV_HASH("run", id), EV_U64("kind", kind));
        return;
    }
    if (run_is_program(&run->spec) && (kind == WORK_TRAIN || kind == WORK_HURRY)) {
        program_channel_work(p, run, kind, args);
        return;
    }
    switch (kind) {
    case WORK_TRAIN: work_train_start(p, run, args); break;
    case WORK_HURRY: work_train_hurry(run, args); break;
    case WORK_REDUCE: work_reduce_start(p, run, args); break;
    case WORK_APPLY: work_apply_start(p, run, args); break;
    case WORK_MEASURE: work_measure_start(p, run, args); break;
    case WORK_FETCH: work_fetch_start(p, run, args); break;
    case WORK_DROP: runs_drop(p->runs, run, args); break;
    }
}

void work_done(struct protocol *p, const struct work_result *result)
{
    struct runtime *rt = p->rt;
    check(p->peer);
    if (result->err && result->err != CORE_ERR_INTERRUPTED)
        event_emit(&rt->events, "problem.work", EV_U64("kind", result->kind), EV_U64("round", result->round),
                   EV_TEXT("why", core_error_text(result->err)));
    if (result->err == CORE_ERR_NO_SPACE) runtime_disk_failed(rt, result->err, "training state");
    peer_work_done(p->peer, &result->run, result, rt->now_ms, &p->out);
    protocol_perform(p);
}
