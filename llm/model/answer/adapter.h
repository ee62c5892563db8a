// LoRA adapter of an answer: the result of a training run. Another module owns its parameters, and counts the holders.
// Any thread.
#ifndef LLM_MODEL_ANSWER_ADAPTER_H
#define LLM_MODEL_ANSWER_ADAPTER_H

#include "core/hash.h"
#include "llm/model/config.h"

struct answer_adapter {
    struct adapter form;    // rank 0: none, the base model
    struct core_hash hash;  // of the parameters; zero for none
    const float *params;    // flat vector (llm/model/tensors.h)
    void *owner;
    void (*hold)(void *owner, bool hold);  // adds or removes a holder; NULL: the parameters outlive all answers
};

// Adds a holder, which must call adapter_release.
static inline struct answer_adapter adapter_hold(const struct answer_adapter *a)
{
    if (a->hold) a->hold(a->owner, true);
    return *a;
}

static inline void adapter_release(struct answer_adapter *a)
{
    if (a->hold) a->hold(a->owner, false);
    *a = (struct answer_adapter){0};
}

#endif
