// Accessors for the fields that a run of programs borrows. The formats name these fields for the built-in trainer.
// Pure; any thread.
#ifndef RUNS_TRAIN_PROGRAM_PROGRAM_FIELDS_H
#define RUNS_TRAIN_PROGRAM_PROGRAM_FIELDS_H

#include "runs/train/commit.h"

// ---- the description ----

// The run's first steps, which the fastest member takes alone.
static inline uint32_t program_solo_steps(const struct run_spec *spec)
{
    return spec->hyper.warmup_steps;
}

// The least steps of a round's fastest member.
static inline uint32_t program_least_steps(const struct run_spec *spec)
{
    return spec->hyper.inner_steps;
}

static inline uint32_t program_least_rounds(const struct run_spec *spec)
{
    return spec->rounds;
}

// ---- manifests ----

// A member's microseconds for a step, as a code of pace_time; 0: unknown.
static inline uint32_t manifest_step_time(const struct manifest *m, uint32_t slot)
{
    return m->windows[slot];
}

static inline void manifest_set_step_time(struct manifest *m, uint32_t slot, uint32_t code)
{
    m->windows[slot] = (uint16_t)code;
}

// The rows of all rounds so far. Here and below, a short step counts as a whole one.
static inline uint64_t manifest_rows(const struct manifest *m)
{
    return m->tokens;
}

// ---- units and their commits ----

static inline void work_result_set_rows(struct work_result *result, uint32_t steps, uint32_t step_rows)
{
    result->train.weight = step_rows;
    result->train.tokens = (uint64_t)steps * step_rows;
}

static inline uint64_t commit_rows(const struct commit *c)
{
    return c->tokens;
}

static inline uint64_t commit_step_rows(const struct commit *c)
{
    return c->weight;
}

// See program_rows_hash.
static inline const struct core_hash *commit_rows_hash(const struct commit *c)
{
    return &c->state_in;
}

static inline void commit_set_rows_hash(struct commit *c, struct core_hash rows)
{
    c->state_in = rows;
}

// The number of the script's revision that took a unit's steps; 0: the first script. The rules of 1.5 don't note it.
static inline uint32_t commit_revision(const struct commit *c)
{
    struct reader r = reader_over(c->state_out.bytes, CORE_HASH_SIZE);
    return read_u32(&r);
}

static inline void work_result_set_revision(struct work_result *result, uint32_t revision)
{
    struct writer w = writer_over(result->train.state_out.bytes, CORE_HASH_SIZE);
    write_u32(&w, revision);
}

#endif
