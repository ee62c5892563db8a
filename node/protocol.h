// The protocol's pure state machine (runs/peer.h) and its outbox. After passing it an event, call protocol_perform,
// which performs the effects (node/effects.c). Loop's thread.
#ifndef NODE_PROTOCOL_H
#define NODE_PROTOCOL_H

#include <stdbool.h>

#include "core/effect.h"
#include "runs/peer.h"

enum { RUNS_MAX = 64, JOBS_MAX = 512 };  // as in peer_options

struct protocol {
    struct runtime *rt;
    struct peer *peer;
    struct outbox out;
    void (*perform)(void *context);  // a nested call does nothing
    void *context;
    // ---- node/job_limits.c ----
    struct {
        enum peer_limit limit;
        uint32_t most;
    } refusal;  // the last one
};

void protocol_perform(struct protocol *p);

#endif
