// A leader's side of a job that takes turns, for sched/gang.c: its hosts, and their shares of its units
// (sched/gang_turns.h). Pure; one thread.
//
// The job takes as few hosts as have enough free GPUs, or without GPUs as many as it may. Their shares are as equal as
// the candidates' sizes allow, whatever their load. While it waits, it reserves one such set of shares, so smaller jobs
// go on using all other hosts. The work on a reserved host may last for weeks. So a reservation that has gained nothing
// for a while moves on to other hosts. That time doubles with each move, and at last exceeds the duration of the jobs
// in its way.
//
// Invariant: the shares add up to the job's GPUs, or are all 0.
#ifndef SCHED_GANG_SHARES_H
#define SCHED_GANG_SHARES_H

#include "sched/gang.h"

enum { GANG_RESERVATION_MS = 60000 };  // until the first move

// Sets the candidates' `share`. True: these units are free. False: they are to be reserved.
bool gang_shares_plan(struct gang_leader *l, uint64_t now_ms);
// Sets the fields of a request that follow from the candidate's share.
void gang_shares_request(const struct gang_leader *l, uint32_t candidate, struct gang_request *r);

#endif
