// Threads that can run kernels: they have 8 MiB of stack, another stack for the handlers of faults, and the default
// rounding of floats.
#ifndef HIP_ARRAYS_CORES_THREADS_H
#define HIP_ARRAYS_CORES_THREADS_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

// Starts one. It gets no asynchronous signals.
bool array_thread_start(pthread_t *thread, void (*function)(void *context), void *context);

// Whether the calling thread can stand in for one. Only the process's main thread can, which never ends, and only
// while most of its stack is free and it blocks no signal of a fault.
bool array_thread_can_be_borrowed(void);
// Calls the function on that thread, which still gets its signals, and keeps its rounding and flags of floats.
void array_thread_borrow(void (*function)(void *context), void *context);
// The same on any thread, for a function that runs no job of the cores and uses no long double.
void array_thread_borrow_briefly(void (*function)(void *context), void *context);

uint64_t array_clock_ns(void);

#endif
