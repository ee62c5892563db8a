// Threads that run the pipelines' tasks (gossip/reduce/pipeline/pipeline.h): adding, packing and copying. They start
// with their first task, and end with the peer's last pipeline. Loop's thread.
#ifndef NODE_GROUP_ADDERS_H
#define NODE_GROUP_ADDERS_H

#include "node/group/pipelines.h"

// Takes a task, and completes it on the loop later. False: the loop should run it.
bool adders_take(struct group_pipeline *q, struct segment_task *task);
// The cores that they can count on, beside those that encrypt.
uint32_t adders_cores(const struct groups *all);
// Waits for the threads. Their remaining tasks come back through the inbox.
void adders_stop(struct groups *all);

#endif
