// Compiler of a kernel's reach (reach.h), from the module that usage.h reads. Pure; any thread.
#ifndef HIP_USER_ANALYSIS_REACH_PROGRAM_H
#define HIP_USER_ANALYSIS_REACH_PROGRAM_H

#include "hip/user/analysis/usage.h"
#include "hip/user/formats/reach.h"

struct reach_program {
    uint32_t size;
    uint8_t bytes[REACH_NODES_MAX * REACH_NODE_SIZE];
};

// `block`: its threads along x, y and z. Whatever it can't follow reaches all of its array, so it never fails.
void reach_program_compile(struct reach_program *program, struct slice module, const struct kernel_usage *usage,
                           const uint32_t block[3]);

#endif
