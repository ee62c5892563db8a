// Worker threads: the loop hands a job to a worker, the worker runs it, and the job comes back to the loop through an
// inbox that wakes it. A job has all the data that it needs, since only the loop may access the loop's state.
//
//   loop thread: worker_submit --> queue (urgent first) --> worker thread: job->run --> inbox --> loop: job->done
//
// A job belongs to the caller until worker_submit, then to the worker, and in `done` to the loop. Neither way has a
// mutex, since a thread of the lowest priority would hold it, and so the loop, for as long as others want the
// processor.
#ifndef NODE_COMPUTE_WORKER_H
#define NODE_COMPUTE_WORKER_H

#include <pthread.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/error.h"

struct worker;

enum job_priority { JOB_URGENT, JOB_NORMAL, JOB_LOW, JOB_PRIORITIES };

struct worker_job {
    struct worker_job *next;
    const char *name;  // "train", for status and events
    enum job_priority priority;
    void (*run)(struct worker_job *job, struct worker *worker);  // runs on the worker's thread
    void (*done)(struct worker_job *job);                        // runs on the loop's thread; frees the job
    _Atomic bool cancelled;                                      // set by the loop; a long `run` checks it
    enum core_err err;                                           // result of `run`
};

// Finished jobs that wait for the loop. `fd` becomes readable when there is one.
struct inbox {
    struct worker_job *_Atomic last;  // each has the one before it as `next`
    int fd;
};

CORE_MUST_USE enum core_err inbox_open(struct inbox *inbox);
// Doesn't free jobs: stop the workers and call inbox_take first.
void inbox_close(struct inbox *inbox);
void inbox_post(struct inbox *inbox, struct worker_job *job);  // any thread
// Calls `done` for every waiting job. Loop's thread.
void inbox_take(struct inbox *inbox);

struct worker {
    pthread_t thread;
    struct worker_job *_Atomic submitted;  // the last one; each has the one before it as `next`
    sem_t wake;                            // a job was submitted, or the thread is to end
    struct worker_job *_Atomic current;
    _Atomic uint32_t load;
    _Atomic bool stopping;
    bool started;
    _Atomic int tid;  // the kernel's number of the thread, once it runs
    // The thread's: sorted jobs, and those that `current` has taken over (worker_take_alike).
    struct worker_job *first[JOB_PRIORITIES], *last[JOB_PRIORITIES], *alike;
    struct inbox *inbox;
    const char *name;
    void (*begin)(struct worker *worker);  // called first on the worker's thread; may be NULL
    void (*end)(struct worker *worker);    // called last on the worker's thread; may be NULL
    void *state;                           // state of the worker, for its jobs
};

// Starts the thread. `name` must live as long as the worker.
CORE_MUST_USE enum core_err worker_start(struct worker *w, const char *name, struct inbox *inbox,
                                         void (*begin)(struct worker *), void (*end)(struct worker *), void *state);
void worker_submit(struct worker *w, struct worker_job *job);
// Call it within `run` if several jobs are cheaper together: takes `job`, and the jobs directly behind it in the queue
// with the same `run`, at most `max` in all. Returns their number. They are finished after this one.
uint32_t worker_take_alike(struct worker *w, struct worker_job *job, struct worker_job **out, uint32_t max);
// Number of waiting and running jobs.
uint32_t worker_load(const struct worker *w);
// Cancels the running and waiting jobs; each still gets `done` through the inbox (cancelled ones with INTERRUPTED).
// Joins the thread.
void worker_stop(struct worker *w);
// Leaves behind a thread whose job hangs in a driver. Only for a process that is about to exit.
void worker_abandon(struct worker *w);

#endif
