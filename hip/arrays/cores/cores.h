// Scheduler that runs a range of blocks on this machine's cores, by a thread pool (core/pool.h), and survives their
// faults. The calling thread is core 0. Each core begins with the same share of every job, so that its data stay in its
// caches and on its memory node (placement.h). Then it takes what others have left, from the ends of their shares.
//
// A job gets as many cores as its expected time pays for. A short one wakes none, unless it is part of a loop.
//
// Invariants
//   1. Unless a job ends early, each of its blocks runs once.
//   2. A thread jumps out of a signal's handler only while it is in a job's `run`. Other faults go to the handler that
//      the process had before (signals.h).
#ifndef HIP_ARRAYS_CORES_CORES_H
#define HIP_ARRAYS_CORES_CORES_H

#include "hip/arrays/cores/threads.h"

enum { ARRAY_CORES_MAX = 1024 };

struct array_cores;

struct array_job {
    // `run` may be left at any instruction, so it takes no lock and no memory. `begin` may: it precedes a core's first
    // `run`, and may be NULL. False: no memory.
    bool (*begin)(void *context, uint32_t core);
    void (*run)(void *context, uint32_t core, uint32_t first, uint32_t count);
    // Gets the address of a fault that the pool's trap has declined; may be NULL. True: the access is repeated once.
    bool (*forgive)(void *context, uintptr_t address);
    void *context;
    uint32_t first, count;
    bool is_serial;          // one call of `run`, on core 0
    uint64_t expected_ns;    // of one core; 0: unknown
    uint32_t widest;         // the most cores that it may get; 0: all
    uint32_t last_width;     // of the last job over these data, or 0. It gets the same if that is about right
    uint64_t help_until_ns;  // unless 0, helpers leave the rest to core 0 once array_clock_ns has passed it
    // ---- answers ----
    enum array_job_end { JOB_RAN, JOB_FAULTED, JOB_LEFT, JOB_INTERRUPTED, JOB_NO_MEMORY } end;
    uint32_t width;   // cores that it was shared among
    double block_ns;  // of core 0, without its waits for the others; 0: it ran no block
    int signal;       // of a fault, as the next two
    uintptr_t address;
    uint32_t core;
};

// Gets the address of a fault in `run`, and may wait. True: the access may be repeated.
typedef bool array_trap(void *context, uintptr_t address);

// For all cores that this thread may use, or MYCEL_CORES of them. Helpers start when a job needs them. `trap` may be
// NULL. NULL: no memory.
struct array_cores *array_cores_open(array_trap *trap, void *context);
uint32_t array_cores_count(const struct array_cores *all);
void array_cores_close(struct array_cores *all);
// Before the first job: plans the cores' memory nodes, with the caller's present one for core 0. It binds only helpers.
void array_cores_place(struct array_cores *all);
const struct array_placement *array_cores_placement(const struct array_cores *all);
// Takes the signals of faults back if other code has set handlers since a pool was opened. It costs five system calls.
void array_cores_claim_signals(void);

// One thread of threads.h at a time.
void array_cores_run(struct array_cores *all, struct array_job *job);
void array_cores_release_thread(void);         // a borrowed one, after its jobs, which nobody may interrupt
_Noreturn void array_cores_leave(void);        // from within `run`: the job ends as LEFT
_Noreturn void array_cores_lack_memory(void);  // the same, as NO_MEMORY
// From within `run`: between these two it isn't left, so it may take locks and memory.
void array_cores_pause(void);
void array_cores_go_on(void);
// Ends the running job, and all further ones until array_cores_resume. Any thread; safe in a signal's handler.
void array_cores_interrupt(struct array_cores *all);
void array_cores_resume(struct array_cores *all);
bool array_cores_are_interrupted(const struct array_cores *all);
// The blocks of all jobs so far, with those that GPUs have run beside them. Any thread.
uint64_t array_cores_ended_blocks(const struct array_cores *all);
void array_cores_count_gpu_blocks(struct array_cores *all, uint32_t blocks);
void array_cores_reset_ended_blocks(struct array_cores *all, uint64_t blocks);  // to an earlier count, between jobs

#endif
