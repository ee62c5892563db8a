#include "node/control/durable_answer.h"

#include <stdlib.h>

#include "node/runtime.h"

enum { FULL_MS = 3000 };  // the command may have freed space itself, which the peer notices within a second

struct durable_state {
    struct keeper *keeper;
    uint64_t after;  // the session ends once so many bytes of the keeper's records are durable
    uint64_t full_ms;
    json_t *answer;
};

static void durable_tick(struct session *s, uint64_t now_ms)
{
    struct durable_state *d = s->state;
    const struct keeper *k = d->keeper;
    if (k->durable_bytes >= d->after) {
        json_t *answer = d->answer;
        d->answer = NULL;
        session_end(s, 0, answer);
        return;
    }
    if (!k->rt->disk.full || !d->full_ms) d->full_ms = now_ms;
    if (now_ms >= d->full_ms + FULL_MS)
        session_fail(s, k->rt->disk.err,
                     runtime_disk_is_at_fault(k->rt) ? "free some space; then it takes effect by itself"
                                                     : "end some commands; then it takes effect by itself",
                     "%s can't store this change: %s",
                     runtime_disk_is_at_fault(k->rt) ? "the disk with the home" : "the peer",
                     core_error_text(k->rt->disk.err));
}

static void durable_closed(struct session *s)
{
    struct durable_state *d = s->state;
    json_decref(d->answer);
    free(d);
}

void answer_when_durable(struct keeper *k, struct session *s, json_t *answer)
{
    struct durable_state *d = malloc(sizeof *d);
    if (!d) {
        json_decref(answer);
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "out of memory for the answer");
        return;
    }
    *d = (struct durable_state){.keeper = k, .after = k->queued_bytes, .answer = answer};
    s->state = d;
    s->hooks = (struct session_hooks){.tick = durable_tick, .closed = durable_closed};
}
