// Memory and GPU of this peer for pipeline stages (stages.h). Loop's thread.
#ifndef LLM_NODE_INFERENCE_STAGE_MEMORY_H
#define LLM_NODE_INFERENCE_STAGE_MEMORY_H

#include "llm/node/inference/stages.h"

// Updates the approximate size of its layers.
void stage_count_memory(struct stage *s);
// Size of so many rows as input of layer `layer`.
size_t stage_rows_size(const struct stage *s, uint32_t rows, uint32_t layer);
// Memory for a model, beside this peer's own models and other members' stages. `stage` already has a part of the model,
// or is NULL.
uint64_t stages_memory(const struct stages *all, const struct stage *stage);

// The same for the GPU that would get the layers: its memory, and the speed of reading it. False: this peer has no GPU.
bool stages_gpu(const struct stages *all, const struct stage *stage, uint64_t *memory, uint64_t *mbytes_per_s);

// True: its layers should move to another device.
bool stage_choose_place(struct stage *s, struct model_device *to);

#endif
