// The warning of a kernel whose launches must stay on one device or core while others idle. It names the cause, the
// line and a remedy, once. It is due when such launches have taken two seconds, and a quarter of the time since the
// first of them.
#ifndef HIP_ARRAYS_QUEUE_STAYING_H
#define HIP_ARRAYS_QUEUE_STAYING_H

#include "hip/arrays/queue/queue.h"

#define STAYING_DUE_NS UINT64_C(2000000000)

// Tells what only a program's runtime knows, before it submits such a launch. Only a kernel's first call counts.
// `refusal`: why its atomics' old values can't be replayed (hip/toolkit/host_lists.h); or NULL. `line` 0: unknown.
void staying_note_source(struct mycel_code *code, const char *refusal, uint32_t line);

// ---- on the queue's thread ----
bool staying_is_due(const struct array_operation *op, uint64_t took_ns);  // counts that time of such a launch
// `reason`: the cause and the remedy, if they lie with the mesh; NULL: they lie in the kernel.
void staying_warn(struct mycel_queue *q, const struct array_operation *op, const char *reason);

#endif
