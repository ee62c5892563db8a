// Pipeline placement: assigns a model's layers to members. One token goes through all parts in turn, so the best route
// has the least sum of computing times and hops. A model that fits one member stays there, unless it has to be spread.
// Pure.
#ifndef LLM_JOBS_SERVE_PLACEMENT_H
#define LLM_JOBS_SERVE_PLACEMENT_H

#include <stdint.h>

#include "core/error.h"

enum { SERVE_MEMBERS_MAX = 64, SERVE_LAYERS_MAX = 256, SERVE_PARTS_MAX = 32 };

struct serve_part {
    uint32_t peer;
    uint16_t first, count;  // layers
};

struct serve_path {
    uint32_t count;
    struct serve_part parts[SERVE_PARTS_MAX];
};

struct serve_member {
    uint32_t peer;
    uint32_t layers;      // number of layers that fit into its memory
    uint32_t layer_ns;    // time for one token in one layer
    uint32_t other_work;  // its other work for a token, in thousandths of a layer's time
    // A GPU that has room for so many layers; it computes the part if that fits completely. 0: no GPU.
    uint32_t gpu_layers, gpu_layer_ns;
};

struct placement_request {
    const struct serve_member *members;
    uint32_t member_count;
    // Time of a hop between two members, by their index in `members`; the head is `member_count`.
    uint32_t (*hop_ns)(const void *context, uint32_t a, uint32_t b);
    const void *context;
    uint32_t layers;
    uint32_t spread;  // minimum number of members; 0: one
};

// Chooses members by their distance to the head, then orders them for a short route. LIMIT: they lack memory, or are
// too few; NO_MEMORY.
CORE_MUST_USE enum core_err serve_place(const struct placement_request *request, struct serve_path *path);
// Divides the layers among the same members again, so that the slowest part takes the least time. Several answers are
// in the pipeline at once, and each waits for that part. Speeds are measured while other programs work, so nearly
// equal speeds count as equal.
void serve_balance(const struct placement_request *request, struct serve_path *path);

#endif
