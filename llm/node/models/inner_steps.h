// Runs a trainer's inner steps (llm/record/inner_steps.h) on this peer's device, at the pace that its owner allows.
#ifndef LLM_NODE_MODELS_INNER_STEPS_H
#define LLM_NODE_MODELS_INNER_STEPS_H

#include "llm/record/inner_steps.h"

struct compute;

// UNKNOWN_VERSION: this program doesn't know the run's numerics profile; errors of the trainer.
CORE_MUST_USE enum core_err inner_steps_take(struct inner_steps *s, struct compute *compute,
                                             struct train_result *result);
// MYCEL_FAULT=step=MS: waits in place of the steps, and draws the update from the round and the slot. INTERRUPTED.
CORE_MUST_USE enum core_err inner_steps_pretend(struct inner_steps *s, uint32_t step_ms, struct train_result *result);
// MYCEL_FAULT=update: changes an element of the fourth tensor by one, like a cheating member or a broken machine.
void inner_steps_spoil(const struct inner_steps *s);

#endif
