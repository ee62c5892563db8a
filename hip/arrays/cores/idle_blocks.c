#include "hip/arrays/cores/idle_blocks.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { BLOCKS_LEAST = 256 };  // of a launch; fewer idle ones take less time than a proof

static uint32_t count_busy(struct kernel_reach *reach, const struct kernel_bundle *b, const struct kernel_call *call)
{
    const struct kernel_stride_loop loop = kernel_reach_stride_loop(reach, b, call);
    const bool has_one_axis = call->grid[loop.axis] == call->blocks;
    return loop.is_elastic && loop.blocks && has_one_axis ? MIN(loop.blocks, call->blocks) : call->blocks;
}

uint32_t idle_blocks_leave_out(struct kernel_reach **reach, const struct array_operation *op,
                               const struct kernel_launch *launch, struct array_blocks blocks)
{
    static const uint64_t nowhere[KERNEL_PARAMETERS_MAX];
    const struct kernel_bundle *bundle = &op->code->bundle;
    struct array_busy_blocks *last = &op->code->busy;
    if (blocks.count < BLOCKS_LEAST || blocks.length) return blocks.count;
    if (!last->is_read)
        *last = (struct array_busy_blocks){
            .is_read = true, .has_loop = kernel_reach_has_stride_loop(bundle), .numbers = kernel_reach_numbers(bundle)};
    if (!last->has_loop || (!*reach && !(*reach = malloc(sizeof **reach)))) return blocks.count;
    struct kernel_call call = kernel_call_of(launch, 0, nowhere);
    for (uint32_t i = 0; i < KERNEL_PARAMETERS_MAX; i++)
        if (!(last->numbers >> i & 1)) call.values[i] = 0;
    if (memcmp(&call, &last->call, sizeof call) != 0) {
        last->call = call;
        last->count = count_busy(*reach, bundle, &call);
    }
    return MIN(blocks.count, MAX(last->count, blocks.first + 1) - blocks.first);
}
