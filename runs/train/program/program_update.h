// Updates of programs, and their outer step. All that the step needs is in the sum of the updates:
//
//   part      an update has                                   so the weighted sum has
//   slots     1 at its trainer's slot                         each trainer's weight, which follows its steps
//   donor     1 if it has the buffers                         that trainer's weight
//   steps     their number, at most 127                       the mean length of the units
//   stretch   PROGRAM_DIGITS elements for each tensor         the mean factor by which trainers widened its scale
//   buffers   their bytes, in the donor's update alone        these bytes times the donor's weight
//   tensors   the change, in 8 bits                           the mean change
//
// An empty update is all zero, and counts for nothing. The run's parameters have the same layout, with a number for
// each byte of the buffers, and zeros before them. Each part and each tensor begins at a multiple of TENSORS_ALIGN.
//
// The manifest's scales follow the last round's mean change, as in other runs. But no peer knows a program's optimizer
// or rate, so the next change may be of any size. A trainer whose tensor exceeds the scale stretches it, and nothing
// saturates. The sum converts all updates to the widest scale (program_sum.h), so the step is their mean. Under the
// rules of 1.5 it is the mean of the quantised tensors times the mean scale, which is true only for equal scales.
// Rounding is dithered, so changes below the scale count on average.
//
// The mean of n trainers moves only an nth as far as one trainer with all their rows. Nesterov's momentum makes up for
// that: it follows the effective number of trainers, and a single trainer has none. Short rounds get less, since it
// would swing together with the optimizer's own. Pure; any thread.
#ifndef RUNS_TRAIN_PROGRAM_PROGRAM_UPDATE_H
#define RUNS_TRAIN_PROGRAM_PROGRAM_UPDATE_H

#include "runs/train/work.h"

enum {
    PROGRAM_DONOR_AT = RUN_MEMBERS_MAX,
    PROGRAM_STEPS_AT,
    PROGRAM_STRETCH_AT = 2 * RUN_MEMBERS_MAX,
    PROGRAM_DIGITS = 20,  // digit k counts 16^k / 8 times the scale
};

// Offsets in elements.
struct program_layout {
    uint64_t buffers, tensors, elements;
};
struct program_layout program_layout(const struct run_program *p);
uint64_t program_aligned(uint64_t count);  // with its padding

// A *state* is the program's form of the parameters: its tensors as fp32 without gaps, then the bytes of its buffers.
uint64_t program_state_bytes(const struct run_program *p);
void program_state_write(const struct run_program *p, const float *params, void *state);
// `params` is zeroed. False: a parameter isn't finite.
bool program_state_read(const struct run_program *p, const void *state, float *params);

// Makes the update of a state that holds the change in place of the parameters. The program may write to it meanwhile.
// False: the change isn't finite or is absurdly large, and the update is empty.
bool program_quantise(const struct run_program *p, const struct work_train *work, uint32_t steps, const void *state,
                      int8_t *update);
// The factor by which an update, or its residual, has widened a tensor's scale.
double program_stretch(const struct run_spec *spec, const int8_t *update, uint32_t tensor);
// The same from a shard's untrusted prefix.
double program_prefix_stretch(const int64_t *prefix, size_t tensor);

// An outer step in progress. The caller sets the first two fields, zeroes the rest, and sets `prefix` for each shard.
struct program_outer {
    const struct run_spec *spec;
    const int8_t *exponents;                                                  // of the round's manifest
    uint64_t done;                                                            // elements so far
    int64_t head[PROGRAM_STRETCH_AT + PROGRAM_DIGITS * PROGRAM_TENSORS_MAX];  // the sums before the buffers
    int64_t prefix[2 * PROGRAM_TENSORS_MAX];
    int64_t largest[PROGRAM_TENSORS_MAX];
};
// Applies the next `count` sums, a multiple of TENSORS_ALIGN, to the whole vectors. Errors as outer_apply_range's.
CORE_MUST_USE enum core_err program_outer_apply(struct program_outer *o, const int64_t *sums, uint64_t count,
                                                float *params, float *momentum);
// The next round's scales, once all sums are applied.
void program_outer_exponents(const struct program_outer *o, int8_t *next);

#endif
