// Evacuation of a queue's GPUs at the process's exit. The drivers shut down before older exit handlers and destructors
// run (hip/gpu/driver_lifetime.h), and those may still use arrays. So the queue's thread fetches the bytes that only
// a GPU has, and runs all later operations on the cores.
//
//   NOT_DUE -> DUE        the exit handler asks for it, and waits
//   DUE -> UNDER_WAY      evacuation_run, between two operations
//   UNDER_WAY -> DONE     the same
//
// The handler gives up if an operation runs for another 3 seconds, since it may never end. The GPUs' bytes are then
// lost, and an operation that needs them fails.
#ifndef HIP_ARRAYS_QUEUE_EVACUATION_H
#define HIP_ARRAYS_QUEUE_EVACUATION_H

#include <stdbool.h>

struct mycel_queue;

enum evacuation_state { EVACUATION_NOT_DUE, EVACUATION_DUE, EVACUATION_UNDER_WAY, EVACUATION_DONE };

struct evacuation {
    _Atomic enum evacuation_state state;
    struct mycel_queue *next;  // of the registered ones
};

// These two ignore a queue without GPUs. A registered queue's thread runs.
void evacuation_register(struct mycel_queue *q);
void evacuation_unregister(struct mycel_queue *q);

bool evacuation_is_due(const struct mycel_queue *q);
void evacuation_run(struct mycel_queue *q);  // on its thread, with nothing in flight

#endif
