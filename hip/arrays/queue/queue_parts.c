// Parts of a launch that its caller divides (queue.h), as a program's runtime does for lists of hits. Each is an
// operation of the queue. It keeps the launch's grid, which therefore isn't widened.
#include "hip/arrays/gpus/devices.h"
#include "hip/arrays/queue/queue.h"
#include "client/explain.h"
#include "core/check.h"

int queue_call_part(struct mycel_queue *q, const struct mycel_call *call, struct queue_part part)
{
    struct array_operation *op;
    char why[KERNEL_WHY_SIZE];
    int err = queue_check(q);
    if (err) return err;
    if ((err = array_launch_new(call, &op, why))) return explain((enum mycel_error)err, "%s", why);
    check(part.blocks && part.first_block + (uint64_t)part.blocks <= op->blocks);
    if (part.keeps_order) op->flags |= ARRAY_CORES_ONLY;
    op->launch = part.launch;
    op->first_block = op->part.first_block = part.first_block;
    op->blocks = op->part.blocks = part.blocks;
    op->is_part = true;
    op->is_later_part = part.is_later;
    op->keeps_order = part.keeps_order;
    if (part.keeps_order) op->tallies = 0;
    err = queue_run_launch(q, op);
    // Beside GPUs, that returns as soon as a launch without totals is in flight.
    return !err && q->devices ? mycel_queue_wait(q) : err;
}
