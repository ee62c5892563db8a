// Holders of this peer's cards, as texts for the work that waits for them. Loop's thread.
#ifndef NODE_TASK_CARD_HOLDERS_H
#define NODE_TASK_CARD_HOLDERS_H

#include "node/task/tasks.h"

// Members recognise such texts by their beginnings.
#define CARD_HOLDER_START  "has given its GPU "
#define GPU_SHORTAGE_START "has too few free GPUs"
#define GPU_SHARED_START   "runs task "  // its id's first digits follow, and then a warning

// Names the work that has held one of `gpus` (as task_part.gpus) longest, apart from `ignored`, which may be NULL.
// `why` continues a sentence that begins with this member's name. False, and it is unchanged: no work holds any.
bool card_holder_name(const struct tasks *all, uint64_t gpus, const struct task *ignored, char why[TASK_WHY_SIZE]);
// The following texts continue such a sentence, too. They tell other programs from other peers only if this peer shows
// its load.
// A warning for work that starts on `gpus`. False, and `why` is unchanged: none of them is contended.
bool card_holder_warn(const struct tasks *all, uint64_t gpus, char why[TASK_WHY_SIZE]);
// The reason why work with --gpu-memory waits for some of `gpus`.
void card_holder_explain_shortage(const struct tasks *all, uint64_t gpus, uint64_t memory_bytes,
                                  char why[TASK_WHY_SIZE]);
// The reason why a job that takes only free GPUs gets too few of these.
void card_holder_explain_wait(const struct tasks *all, uint64_t gpus, char why[TASK_WHY_SIZE]);

#endif
