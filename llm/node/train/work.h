// Executes a run's work requests (EFFECT_WORK, runs/train/work.h). The loop starts the work; a device's thread or a
// worker runs it, and the loop gets the result. Loop's thread.
#ifndef LLM_NODE_TRAIN_WORK_H
#define LLM_NODE_TRAIN_WORK_H

#include "runs/train/work.h"
#include "llm/node/models/held_out.h"
#include "node/parts.h"

struct protocol;

// Starts the work of one EFFECT_WORK; its result is passed to work_done.
void work_start(struct work_parts *p, uint32_t kind, struct slice payload);
// Passes the result of finished work to the protocol, and performs the effects.
void work_done(struct protocol *p, const struct work_result *result);

// ---- one file each ----
void work_train_start(struct work_parts *p, struct local_run *run, const struct work_train *w);
void work_train_hurry(struct local_run *run, const struct work_hurry *w);
// Time for a step on this peer at present. False: fewer than two steps were taken, so it is a lower limit.
bool work_train_pace(const struct local_run *run, double *step_s);
// Progress of this peer's steps in a round, as in docs/reference/json.md; NULL: it takes none at present.
json_t *work_train_steps_json(const struct local_run *run);
void work_reduce_start(struct work_parts *p, const struct local_run *run, const struct work_reduce *w);
void work_apply_start(struct work_parts *p, struct local_run *run, const struct work_apply *w);
void work_measure_start(struct work_parts *p, struct local_run *run, const struct work_measure *w);
void work_fetch_start(struct work_parts *p, struct local_run *run, const struct work_fetch *w);
// Computes the n-gram baselines of the loss, once for each run that began here.
void work_baselines(struct work_parts *p, struct local_run *run);
// Writes the pending inner state, and the update (taken over; may be NULL), on the I/O thread.
void work_keep_inner(struct work_parts *p, struct local_run *run, int8_t *update);
// The inner state is written, and an outer step was waiting for it.
void work_apply_kept(struct work_parts *p, struct local_run *run, enum core_err err);

#endif
