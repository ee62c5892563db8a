// Invariant checkers of the simulator: observe the decisions, messages, results and disks of all peers, and report
// violations of the invariants of runs/train/run.c. They compute the expected values from these observations, never
// from the peers' state.
#ifndef BENCH_SIM_PEERS_WATCH_H
#define BENCH_SIM_PEERS_WATCH_H

#include "bench/sim/peers/world.h"

struct watch *watch_open(struct world *w);
void watch_close(struct watch *watch);

// After each step: checks that each new decision on this peer is certified, and equal on all peers.
void watch_decisions(struct watch *watch, struct node *n);
// An honest peer has stopped at two decisions for one height. Liars may have shown it the second one, which no honest
// peer decided.
void watch_broken(struct watch *watch);
// A peer refuses what an honest one sent: has a liar split the run between them? Their last decisions may
// not be durable yet.
void watch_refused(struct watch *watch, const struct node *a, const struct node *b);
void watch_forget(struct watch *watch, const struct node *n);  // it crashed: checks all its decisions again
// Before a message is sent: checks its votes and commits.
void watch_send(struct watch *watch, struct node *n, const struct message *m);
void watch_heard(struct watch *watch, const struct node *n, const struct message *m);  // before the peer processes it
void watch_unheard(struct watch *watch, const struct node *n);  // it has lost all received messages
// Whether the nodes in the set `who` can return to node `n` all its votes from a journal record, or can tell it that
// their height is decided.
bool watch_told(const struct watch *watch, const struct node *n, struct slice record, uint64_t who);
// The same for a decision in its journal: votes lead to it again, except if one member decided alone.
bool watch_known(const struct watch *watch, struct slice record, uint64_t who);
// Whether the record is for a height at which one member decided alone.
bool watch_alone(const struct watch *watch, struct slice record);
// Whether enough members are up for the next decision.
bool watch_quorum_there(const struct watch *watch);
// Whether the present voters lack a quorum of honest members, so that the run may wait for a liar's vote for ever.
bool watch_liars_decide(const struct watch *watch);
// Whether the member that decided alone has left permanently.
bool watch_gone_alone(const struct watch *watch);
uint64_t watch_height(const struct watch *watch);

#endif
