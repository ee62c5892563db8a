// Idle blocks of a launch on the cores. A grid that is sized by the device's multiprocessors may be far larger than its
// problem. In an elastic loop (hip/user/analysis/stride_loop.h), the blocks behind the last iteration do nothing, so
// they needn't run. The others see the grid as it was launched. The engine's thread.
#ifndef HIP_ARRAYS_CORES_IDLE_BLOCKS_H
#define HIP_ARRAYS_CORES_IDLE_BLOCKS_H

#include "hip/arrays/cores/engine.h"
#include "hip/user/formats/reach.h"

// Returns how many of these blocks must run, from the first one on; at least one, if there are any. `*reach` is room
// that it allocates at its first proof, and which the caller frees.
uint32_t idle_blocks_leave_out(struct kernel_reach **reach, const struct array_operation *op,
                               const struct kernel_launch *launch, struct array_blocks blocks);

#endif
