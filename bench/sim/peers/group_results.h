// Results of groups that members send each other: some come unasked, and some are false.
#ifndef BENCH_SIM_PEERS_GROUP_RESULTS_H
#define BENCH_SIM_PEERS_GROUP_RESULTS_H

#include "runs/group/group_job.h"
#include "bench/sim/peers/kind.h"

// The result that the node has just made, to some member that hasn't asked for it.
void group_result_send(struct node *n, const struct group_work *work, const struct group_told *told);
// A blob has come from a member: damages a result at times.
void group_result_stored(struct node *n, const struct blob_key *key);
// GROUP_WORK_CHECK.
void group_result_check(struct node *n, const struct group_work *work, struct group_told *told);

#endif
