// Cards for started scripts. PyTorch brings its own kernels, so a script also gets foreign cards (hip/foreign_cards.h).
// A set of cards has the bit i - 1 for the device i of node/compute/devices.h. Loop's thread.
#ifndef NODE_TASK_SCRIPTS_SCRIPT_CARDS_H
#define NODE_TASK_SCRIPTS_SCRIPT_CARDS_H

#include "node/task/tasks.h"

uint64_t script_cards_lent(const struct tasks *all);
// Writes why some or all GPUs aren't lent, as the rest of a sentence that begins with the member's name; or else "".
void script_cards_explain(const struct tasks *all, char why[TASK_WHY_SIZE]);
// The best of these cards: those that mycel can open, or else the foreign ones with the most memory. That leaves out
// the processor's integrated GPU beside a real card.
uint64_t script_cards_best(const struct tasks *all, uint64_t cards);

#endif
