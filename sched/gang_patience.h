// The patience of a placed job (gang.h): its leader decides whether to wait for a silent host, and asks spare hosts
// whether they are free. A spare is a candidate that wasn't chosen. Pure; one thread.
//
//   a spare is asked   LEAVE --the job grows, or may restart and misses a host--> WAIT --neither, or REFUSED--> LEAVE
//
// Invariants
//   1. A job stops waiting early only if it may restart, and the hosts that answer and the free spares suffice for it.
//   2. A spare holds nothing for the job.
#ifndef SCHED_GANG_PATIENCE_H
#define SCHED_GANG_PATIENCE_H

#include "sched/gang.h"

// A host is missed after so long. That leaves a second for asking the spares before a mute link would close.
enum { GANG_MISSED_MS = 2000 };

struct gang_policy {
    bool may_restart;  // it has a restart left
    bool grows;        // it wants further hosts
};

// Sets `is_patient` and the spares' `want`. Call it after each round of gang_leader_next.
void gang_patience_review(struct gang_leader *l, struct gang_policy policy, uint64_t now_ms);
bool gang_is_free_spare(const struct gang_candidate *c, uint64_t now_ms);
// Appends a candidate to a PLACED job. False: it has GANG_CANDIDATES_MAX.
bool gang_add_spare(struct gang_leader *l);

#endif
