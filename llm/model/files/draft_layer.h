// Draft layer of models with multi-token prediction: guesses the token after the next, from the model's hidden state of
// a token and from the following token. It is a model with one layer (llm/model/mtp.h), which shares the larger one's
// embedding and output head unless it has its own. Pure; any thread.
#ifndef LLM_MODEL_FILES_DRAFT_LAYER_H
#define LLM_MODEL_FILES_DRAFT_LAYER_H

#include "llm/model/files/gguf_write.h"
#include "llm/model/files/tensor_names.h"

struct draft_layer {
    struct model_config config;
    struct model_weights weights;
    struct layer_weights layer;
};

// Its tensors, as tensor_names_at lists the model's: the first DRAFT_LAYER_OWN belong to no layer. 0: the family has no
// draft layer.
enum { DRAFT_LAYER_OWN = 4 };
uint32_t draft_layer_count(const struct model_config *config);
struct place draft_layer_at(const struct model_config *config, uint32_t index);

// Writes the additional keys of a file with a draft layer (describe_put).
void draft_layer_describe(const struct model_config *config, struct gguf_writer *out);

// False: the file has none, or not all of it. `weights`: the model's.
bool draft_layer_open(struct draft_layer *next, const struct gguf *file, const struct model_config *config,
                      const struct model_weights *weights);

#endif
