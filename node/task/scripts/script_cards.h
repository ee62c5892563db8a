// Cards for started scripts. PyTorch brings its own kernels, so a script also gets foreign cards (hip/foreign_cards.h).
// A set of cards has the bit i - 1 for the device i of node/compute/devices.h. Loop's thread.
#ifndef NODE_TASK_SCRIPTS_SCRIPT_CARDS_H
#define NODE_TASK_SCRIPTS_SCRIPT_CARDS_H

#include "node/compute/gpu_refusal.h"
#include "node/task/tasks.h"

uint64_t script_cards_lent(const struct tasks *all);  // to new work; without spare ones (devices_spare_gpus)
// Writes why some or all GPUs aren't lent, as the rest of a sentence that begins with the member's name; or else "".
void script_cards_explain(const struct tasks *all, char why[TASK_WHY_SIZE]);
// The best of these cards: those that mycel can open, or else the foreign ones with the most memory. It leaves out
// spare ones.
uint64_t script_cards_best(const struct tasks *all, uint64_t cards);
uint64_t script_cards_with(const struct tasks *all, enum gpu_refusal refusal);  // those with exactly this one
uint64_t script_cards_kept(const struct tasks *all);  // those that new work doesn't get, but running work keeps

#endif
