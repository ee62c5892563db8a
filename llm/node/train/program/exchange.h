// The memory that a peer shares with a training program, and the jobs that fill and read it on the I/O thread. It holds
// a state (runs/train/program/program_update.h), and from `rows_at` on a unit's rows as u32. Loop's thread.
#ifndef LLM_NODE_TRAIN_PROGRAM_EXCHANGE_H
#define LLM_NODE_TRAIN_PROGRAM_EXCHANGE_H

#include "llm/node/models/runs.h"
#include "llm/node/train/update_shards.h"
#include "node/compute/worker.h"
#include "node/parts.h"

struct program_memory {
    uint32_t references;
    uint8_t *bytes;
    size_t size, rows_at;
};

// `file` gets the descriptor for the program, which can't change its size. NULL: no memory.
struct program_memory *program_memory_new(const struct run_spec *spec, int *file);
void program_memory_release(struct program_memory *m);

struct exchange {
    struct worker_job job;
    // ---- set by the caller ----
    struct work_parts *parts;
    struct local_run *run;          // stays until `done` has returned; the worker reads only its description
    struct program_memory *memory;  // as well; NULL for an empty update
    struct work_train work;
    uint32_t steps;  // of an update
    double loss;
    uint32_t revision;                 // of the script that took the steps
    void (*done)(struct exchange *x);  // job.err has the outcome; not called while the peer stops
    // ---- results ----
    uint64_t rows;
    struct work_result result;
    struct update_shards shards;
    // ---- the job's own ----
    struct snapshot *state;
    char state_name[RUN_FILE_NAME];
};

// Both copy the order. False: the job hasn't begun, for lack of memory or of the state.
// Writes the state that the work begins with, and the rows of its share.
bool exchange_state(const struct exchange *order);
// Makes the update, and the result of WORK_TRAIN.
bool exchange_update(const struct exchange *order);

#endif
