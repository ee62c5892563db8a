// Vote handover before a peer stops or sleeps, so that runs go on without it (runs/train/voters.h). It also
// announces to these runs whether the peer runs on battery, and its uptime. A handover takes VOTE_HANDOVER_LIMIT_MS at
// most. Loop's thread.
#ifndef NODE_VOTE_HANDOVER_H
#define NODE_VOTE_HANDOVER_H

#include "node/protocol.h"
#include "node/runtime.h"
#include "node/sleep_bus.h"

enum { VOTE_HANDOVER_LIMIT_MS = 4000 };  // less than logind's time limit of 5 s

struct vote_handover {
    struct runtime *rt;
    struct protocol *protocol;
    struct sleep_bus *bus;  // NULL: there are no notices that the machine will sleep
    const char *root;       // root of the machine's files (sched/rest.h)
    struct job_availability announced;
    uint64_t since_ms, look_ms;
    bool copied;  // this home is a copy, and the others haven't answered yet what it had lost
};

// Returns the peer's first announcement. Call it before the protocol opens.
struct job_availability vote_handover_open(struct vote_handover *g, struct runtime *rt, struct protocol *protocol);
void vote_handover_close(struct vote_handover *g);
// Call it in each turn of the loop: changes NODE_GOING to NODE_STOPPING, and lets the machine sleep.
void vote_handover_tick(struct vote_handover *g);
bool vote_handover_waits(const struct vote_handover *g);  // it should be called again soon

#endif
