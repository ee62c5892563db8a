// Settings of retention (llm/model/retention.h) for a lesson, and which runs get it. The others learn the general
// answers like the lesson's own.
#ifndef LLM_NODE_TRAIN_LESSON_LESSON_RETENTION_H
#define LLM_NODE_TRAIN_LESSON_LESSON_RETENTION_H

#include "llm/jobs/train/model_spec.h"

// Can this run have retention, if its text is a lesson? A run that continues
// another one has that one's retention in `spec`: without it, the projection would remove what was learned. Pure.
bool lesson_retention_possible(const struct run_spec *spec);
// For a training part that ends with `general` general windows, at least one. Pure.
struct retention lesson_retention_of(const struct model_config *config, uint32_t general);
// Settings that the user has chosen.
struct lesson_given {
    bool rate, outer;
};
// When the data is known: drops a retention that doesn't fit it, and a subspace without room; else raises the
// description's level and sets the rates that weren't given. `budget`: this peer's bytes for training. Pure.
void lesson_retention_settle(struct run_spec *spec, const struct dataset *data, struct lesson_given given,
                             uint64_t budget);

#endif
