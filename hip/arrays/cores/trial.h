// Trial before a launch: some of its blocks run traced on the arrays themselves, and all their writes are undone. It
// finds races between blocks (hip/user/cpu/race_detector.h) and between a block's threads
// (hip/user/cpu/thread_races.h), and reads in front of an array. Its limits are steps (hip/user/cpu/cpu_image.h), so it
// finds the same in every run. The engine's thread.
//
// A race between threads fails the launch only if it is harmful: it loses a write, or two orders of the traced blocks'
// threads give different bits (hip/user/cpu/ordered_run.h). So does one between blocks if these "may race", as a
// program's do on one machine. Its first launch then has a further trial for them. Other races between blocks always
// fail.
//
// A program's trial also finds accesses in the margins of its arrays. It leaves any fault to the launch itself.
//
// Long threads may use up the steps within the first warp. If a program's first trial ends so early, a second one
// *samples* the first block: a few of its threads run far, and the others as little as possible.
//
// A program's launch that has passed all these in an earlier process (trial_cache.h) gets one short trial instead.
#ifndef HIP_ARRAYS_CORES_TRIAL_H
#define HIP_ARRAYS_CORES_TRIAL_H

#include "hip/arrays/cores/stray_reads.h"
#include "hip/user/cpu/race_detector.h"
#include "hip/user/cpu/thread_races.h"

struct array_trial {
    // ---- given; the rest is zero ----
    const struct array_operation *op;
    struct kernel_call call;  // with totals that are thrown away
    uint8_t *stacks;
    struct array_blocks blocks;             // to choose from
    uint64_t budget;                        // steps
    bool is_frugal;                         // it ends when it has taken a few MiB of memory
    struct stray_reads *reads;              // gets those that it finds
    const struct element_source *elements;  // or NULL
    struct trial_reports **memory;          // stays for the next trial, unless this one is frugal; NULL at first
    // ---- found, if its job ends as LEFT ----
    char race[KERNEL_WHY_SIZE];
    const uint8_t *stray;
    // ---- its own ----
    struct kernel_race_detector detector;
    struct trial_reports *reports;
    struct kernel_cpu image;
    uint32_t operands[KERNEL_PARAMETERS_MAX];  // by region
    uint32_t start, jump;
    uint32_t finished_blocks;
    bool samples;
    bool tolerates_blocks;             // a race between them may be harmless; trial_reports.c then undoes the writes
    uint64_t report_steps;             // the cost of the detector for threads
    uint64_t until_faults, next_look;  // of a frugal trial; the latter is a count of steps
    // ---- the races of its present run that may be harmless ----
    struct thread_race thread_race;
    char thread_place[2 * KERNEL_NAME_SIZE];
    struct kernel_race block_race;  // the first one that loses a write, or else the first one
    bool has_block_race;
    uint32_t racing_turns;    // up to the last one with a race; 0: there is none
    uint32_t harmless_turns;  // in which two orders of the threads have given the same bits
};

// ---- trial_reports.c ----
// It passes accesses on to the detector of races between blocks if that is open, and otherwise undoes writes itself.
// `tick` comes every few reports, and needn't return. False: no memory.
bool trial_reports_open(struct array_trial *t, void (*tick)(void *trial));
void trial_reports_begin_block(struct array_trial *t, const void *frame);  // the image's stack lies below `frame`
void trial_reports_sample_block(struct array_trial *t);                    // in place of running it
void trial_reports_end_block(struct array_trial *t);
void trial_reports_undo(struct array_trial *t);
void trial_reports_close(struct array_trial *t);
void trial_reports_free(struct trial_reports **memory);

// ---- trial.c ----
// The steps that the kernel's present run may spend on a trial; 0: it has none.
uint64_t array_trial_budget(const struct array_operation *op);
// False: the launch must fail, as `job` says.
bool array_trial_run(struct array_trial *t, struct array_cores *cores, struct array_job *job);

#endif
