// Thread pool for fork-join jobs: the language model's kernels, and users' launches (hip/arrays/cores/cores.h). The
// caller is thread 0, and the others are its helpers. A thread that waits spins for a while and then sleeps, so an idle
// pool costs nothing. One caller at a time.
//
//   pool_run     every thread runs the job once, so the job may have barriers
//   pool_offer   the helpers that arrive before pool_await run it, so one that wakes late delays nothing
//
// Invariants
//   1. A helper runs a job only while the gate counts it, and a job has ended once the gate is closed and empty.
//   2. A job wakes fewer than twice as many threads as it asks for.
#ifndef CORE_POOL_H
#define CORE_POOL_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/error.h"

enum { POOL_THREADS_MAX = 4095 };

struct pool;

typedef void pool_job(void *context, uint32_t thread);

struct pool_options {
    uint32_t threads;  // with the caller
    uint32_t spin_ns;  // before a thread sleeps
    bool is_lazy;      // helpers start only in pool_grow
    pool_job *begin;   // each helper's first call; may be NULL
    void *context;
    // Starts a thread, or returns false. NULL: one with the default attributes.
    bool (*start)(pthread_t *thread, void (*function)(void *context), void *context);
};

// NO_MEMORY, also if a helper can't start. USAGE: too many threads.
CORE_MUST_USE enum core_err pool_open(struct pool_options options, struct pool **out);
void pool_close(struct pool *p);
// Starts helpers until there are so many threads. Returns the number of threads, which may be lower or higher.
uint32_t pool_grow(struct pool *p, uint32_t threads);

// Runs job(context, i) on every thread i, and returns when all have returned.
void pool_run(struct pool *p, pool_job *job, void *context);
void pool_barrier(struct pool *p);  // within such a job: waits until every thread has called it

// Returns at once. Each of the threads 1 .. width - 1 calls the job any number of times, until pool_await.
void pool_offer(struct pool *p, uint32_t width, pool_job *job, void *context);
// Ends the offer. False: helpers are still in the job after `limit_ms`, which is below 1000; call it again.
bool pool_await(struct pool *p, uint32_t limit_ms);

void pool_pause(void);  // one turn of a loop that spins

#endif
