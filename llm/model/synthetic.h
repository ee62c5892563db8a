// Synthetic language model: Llama's architecture with random quantised matrices, for checks and measurements that have
// no model's file. The same configuration gives the same weights on every machine.
#ifndef LLM_MODEL_SYNTHETIC_H
#define LLM_MODEL_SYNTHETIC_H

#include "llm/model/config.h"
#include "llm/model/weights.h"

struct synthetic_model {
    struct model_weights weights;  // in host memory
    uint8_t *matrices;
    size_t size;  // their bytes
    float *ones;  // for all norms
};

// A layer of Llama 3 8B, `layers` times, with a tied vocabulary of that size.
struct model_config synthetic_llama_8b(uint32_t layers, uint32_t vocab);
// `config` is tied, and of FAMILY_LLAMA or, with experts, of FAMILY_MIXTRAL; `type` is one of Q4_0 to Q8_0 or a
// K-quant. NO_MEMORY.
CORE_MUST_USE enum core_err synthetic_open(struct synthetic_model *m, const struct model_config *config,
                                           enum hip_weight_type type);
void synthetic_close(struct synthetic_model *m);

// The model of bytes whose training steps are measured: 12 layers of 768, and 16 windows of 1,024.
struct model_config synthetic_100m(void);

#endif
