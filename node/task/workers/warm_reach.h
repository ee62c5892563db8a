// A worker's reach (runs/task/reach.h), which stands before its program's words:
//
//   mycel:reach   {"folders": ["/data", "/results:rw"], "network": true, "env": {"A": "b"}, "gpu_folders": 1}   WORDS
//
// The fields are those of a task's request (node/task/reach_order.h). `gpu_folders`: so many of the worker's stored
// folders, the last ones, are only for a lender whose programs have a GPU. `spared` names the folders that some lenders
// needn't fetch, since their workers find the same files installed: {"0123abcd": 5} means the first and the third, for
// the lender whose id begins with these digits. Loop's thread.
#ifndef NODE_TASK_WORKERS_WARM_REACH_H
#define NODE_TASK_WORKERS_WARM_REACH_H

#include "node/task/reach_order.h"

#define WARM_REACH_WORD "mycel:reach"

struct warm_reach {
    struct reach_order order;
    struct slice program;  // the words behind it, in the bytes that were read
    uint32_t gpu_folders;
    uint64_t spared;  // for this peer: a bit for each stored folder
};

// Reads untrusted words, each followed by a zero byte; without the first word the reach is empty. `key` is this
// peer's. Returns what is wrong; NULL: nothing.
const char *warm_reach_read(struct warm_reach *out, struct slice words, const struct core_key *key);

#endif
