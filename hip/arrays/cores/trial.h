// Trial before a launch: some of its blocks run traced on the arrays themselves (hip/user/race_detector.h), and all
// their writes are undone. It finds races, and reads in front of an array. The engine's thread.
//
// A program's trial also finds races between a block's threads (hip/user/thread_races.h), and accesses in the margins
// of its arrays. It leaves any fault to the launch itself.
//
// Long threads may use up the time within the first warp. If a program's first trial ends so early, a second one
// *samples* the first block: a few of its threads run far, and the others as little as possible. It only warns.
//
// If a program's blocks may race, its first launch has a further trial, which only warns of that. A launch that has
// passed all these in an earlier process (trial_cache.h) gets one short trial in their place.
#ifndef HIP_ARRAYS_CORES_TRIAL_H
#define HIP_ARRAYS_CORES_TRIAL_H

#include "hip/arrays/cores/stray_reads.h"
#include "hip/user/race_detector.h"

struct array_trial {
    // ---- given; the rest is zero ----
    const struct array_operation *op;
    struct kernel_call call;  // with totals that are thrown away
    uint8_t *stacks;
    struct array_blocks blocks;             // to choose from
    uint64_t budget_ns;                     // of the processor's time
    bool is_frugal;                         // it ends when it has taken a few MiB of memory
    struct stray_reads *reads;              // gets those that it finds
    const struct element_source *elements;  // or NULL
    struct program_trial **memory;          // stays for the next trial, unless this one is frugal; NULL at first
    // ---- found ----
    char warning[KERNEL_WHY_SIZE], block_warning[ARRAY_WHY_SIZE];  // of a race between threads, and between blocks
    // ---- found, if its job ends as LEFT ----
    char race[KERNEL_WHY_SIZE];
    const uint8_t *stray;
    // ---- its own ----
    struct kernel_race_detector detector;
    struct program_trial *program;
    struct kernel_cpu image;
    uint32_t operands[KERNEL_PARAMETERS_MAX];  // by region
    uint32_t start, jump;
    uint32_t finished_blocks;
    bool samples;
    bool only_warns;  // of races between blocks; the program's part then undoes the writes
    uint64_t until_ns, until_thread_ns, until_faults;
};

// ---- trial_program.c ----
// It passes accesses on to the detector of races between blocks if that is open, and otherwise undoes writes itself.
// `tick` as that detector's. False: no memory.
bool trial_program_open(struct array_trial *t, void (*tick)(void *trial));
void trial_program_begin_block(struct array_trial *t, const void *frame);  // the image's stack lies below `frame`
void trial_program_sample_block(struct array_trial *t);                    // in place of running it
void trial_program_end_block(struct array_trial *t);
void trial_program_undo(struct array_trial *t);
void trial_program_close(struct array_trial *t);
void trial_program_free(struct program_trial **memory);

// ---- trial.c ----
// The time that the kernel's present run may spend on a trial; 0: it has none.
uint64_t array_trial_budget(const struct array_operation *op);
// False: the launch must fail, as `job` says.
bool array_trial_run(struct array_trial *t, struct array_cores *cores, struct array_job *job);

#endif
