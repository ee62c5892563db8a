// Membership rules of a run: its next members are the present ones, without those that asked to leave or lied, and
// newcomers that asked to enter. A peer proposes and judges by the same rules, so that no proposer adds or removes
// members alone. Pure.
#ifndef RUNS_MEMBERSHIP_H
#define RUNS_MEMBERSHIP_H

#include "runs/job.h"

struct membership {
    struct run_member *members;  // capacity RUN_MEMBERS_MAX, ascending by slot
    uint32_t count;
};

// Updates `next`, the members that stay, by the requests and lies that this peer has heard of. `head`: the present
// members. A newcomer gets a slot that none of those had, while there are fewer than `places` members.
void membership_grant(const struct job *j, const struct membership *head, struct membership *next, uint32_t places);
// Is `proposed` equal to `expected`, except for removed members and for newcomers on unused slots?
bool membership_follows(const struct membership *head, const struct membership *expected,
                        const struct membership *proposed);
// Does this peer know a request or a lie that justifies each difference? Other peers may know more.
bool membership_known(const struct job *j, const struct membership *expected, const struct membership *proposed);

#endif
