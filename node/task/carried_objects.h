// Objects for the small results that reports carry (runs/task/result.h). A client may fetch any result's `object` from
// the store, so this peer puts such results there before it tells a client of them. Loop's thread.
#ifndef NODE_TASK_CARRIED_OBJECTS_H
#define NODE_TASK_CARRIED_OBJECTS_H

#include "node/task/tasks.h"

// The results that are being stored for one client, a batch at a time. It begins as zeros.
struct carried_objects {
    struct carried_batch *batch;  // NULL: none
    bool is_submitted;
    uint64_t announced_at;  // keeper.durable_bytes from which on the store has the last batch
    enum core_err err;
};

struct core_hash carried_object_root(struct slice carried);
// True if this peer keeps the result as an object of task `id`. Otherwise it joins the next batch, if that has room.
bool carried_objects_request(struct carried_objects *c, struct tasks *all, const struct core_hash *id,
                             const struct task_part_result *r);
void carried_objects_submit(struct carried_objects *c);  // call it after the requests
void carried_objects_close(struct carried_objects *c);

#endif
