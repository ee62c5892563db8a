// The value of a part in a reduced task, as an aggregate of one part (gossip/reduce/aggregate.h): read from the last
// line of its output, or from its file result.npy. Both are untrusted. Pure; any thread.
#ifndef NODE_TASK_TOTAL_PART_VALUE_H
#define NODE_TASK_TOTAL_PART_VALUE_H

#include "core/hash.h"
#include "gossip/reduce/aggregate.h"

enum {
    PART_VALUE_LINE_MAX = 64 << 20,  // bytes
    PART_VALUE_WHY = 200,
};

struct part_value {
    // ---- given ----
    enum aggregate_op op;
    uint32_t best, part;
    // ---- found ----
    struct slice bytes;  // the caller frees them
    uint64_t shape;
    struct core_hash hash;     // for the caller: of the bytes, or of the input of `mycel hash`
    char why[PART_VALUE_WHY];  // of MALFORMED
};

// MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err part_value_of_output(struct part_value *v, struct slice output);
CORE_MUST_USE enum core_err part_value_of_npy(struct part_value *v, struct slice file);  // the same

#endif
