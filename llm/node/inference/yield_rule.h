// Yield rule between answers and training on this peer's processor. Whoever computes an answer there calls it after
// each pass:
//
//   for the owner or a member   trainers pause for a while (node/compute/compute.h)
//   for guests alone            the pass is followed by a pause, while the processor trains
//
// Passes for members run on threads with the lowest priority, so they yield to everything else, too. Any thread.
#ifndef LLM_NODE_INFERENCE_YIELD_RULE_H
#define LLM_NODE_INFERENCE_YIELD_RULE_H

#include <stdbool.h>
#include <stdint.h>

struct devices;
struct model_use;

struct finished_pass {
    struct model_use *use;  // the model that computed; NULL: it isn't counted
    uint64_t took_us;
    bool on_gpu;  // then it yields to nobody
    bool guests;  // it was for guests alone
    // Ends a pause: an owner's request waits, or the model is being closed.
    bool (*hurry)(void *context);
    void *context;
};

void yield_after_pass(struct devices *devices, const struct finished_pass *pass);

#endif
