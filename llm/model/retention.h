// Retention: rules by which an adapter learns a short text while the model keeps its other answers. Pure; any thread.
//
// The training part is a sequence of whole windows: first the lesson's, then general ones, which have the untaught
// model's answers to general questions (llm/model/text/lesson_windows.h). Three rules apply:
//   1. Each trainer reads windows in order, from an offset that follows from its slot, so no answer is left out.
//   2. Every `period`-th step reads general windows. Its gradient is that of the Kullback-Leibler divergence from the
//      untaught model, which is 0 while both agree (llm/model/model.h).
//   3. The adapter's first factors stay orthogonal to the main directions of their inputs in general windows
//      (llm/model/subspace.h), so the adapter adds little to a general answer.
// docs/specs/replay.md has the arithmetic, docs/models.md the reasons.
#ifndef LLM_MODEL_RETENTION_H
#define LLM_MODEL_RETENTION_H

#include "llm/model/data.h"

enum { RETENTION_SAMPLED_MAX = 64, RETENTION_DIRECTIONS_MAX = 256, RETENTION_WEIGHT_MAX = 1000 };

struct retention {
    uint32_t general;     // windows at the end of the training part; 0: no retention, the other fields are 0 then
    uint32_t period;      // at least 2
    uint32_t weight;      // factor of the divergence
    uint32_t sampled;     // number of first general windows in which the directions are found
    uint32_t directions;  // of each input, at most an eighth of its width; 0: rule 3 doesn't apply
};

// Are the numbers within their limits, and is it a model that they apply to? Not for `general` 0.
bool retention_sound(const struct retention *r, const struct model_config *config);
// Is the training part made of whole windows, with at least one before the general ones?
bool retention_fits(const struct retention *r, const struct dataset *data, const struct model_config *config);

// The first general window, followed by the others. `data` fits.
const uint8_t *retention_general(const struct retention *r, const struct dataset *data,
                                 const struct model_config *config);
// The batch of the run's step number `step`, as data_batch gives it. Returns whether its windows are general ones.
bool retention_batch(const struct retention *r, const struct dataset *data, const struct model_config *config,
                     uint64_t step, uint32_t slot, uint8_t *tokens);

#endif
