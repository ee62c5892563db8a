// Widening of grids, for a queue on a mesh. Each block of a grid-stride loop has a stripe of every stride, and so does
// each holder, with halos around each stripe. With a thread for each iteration, a holder has one range. Any thread.
//
//   the queue   WIDENS -a kernel is striped twice within 1,024 operations-> KEEPS
//
// A launch is *striped* if its threads take several strides, and it can't be widened. A loop with both kinds would move
// whole arrays from one to the other, so all launches then keep their grids.
//
// Invariant: a widened launch gives the same bits. Its loop is elastic (hip/user/analysis/stride_loop.h), its atomics
// are totals, and no iteration of a block may access what another iteration of that block writes.
#ifndef HIP_ARRAYS_QUEUE_WIDENING_H
#define HIP_ARRAYS_QUEUE_WIDENING_H

#include "hip/arrays/queue/queue.h"

void queue_widen_grid(struct mycel_queue *q, struct array_operation *op);  // before it is submitted

#endif
