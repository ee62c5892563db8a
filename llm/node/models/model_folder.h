// Converts a model folder of Hugging Face's libraries (config.json, *.safetensors, tokenizer.json), or a GGUF file in
// several parts, into one GGUF file. Needs no daemon: the command line calls it, so that the folder is read with the
// caller's rights.
#ifndef LLM_NODE_MODELS_MODEL_FOLDER_H
#define LLM_NODE_MODELS_MODEL_FOLDER_H

#include "node/node.h"

// Writes to `out` from its present position on. The same folder gives the same bytes.
CORE_MUST_USE enum core_err node_model_folder(const char *path, int out, struct node_failure *why);
// The same for parts called NAME-00001-of-00003.gguf and so on; `path` is any of them.
CORE_MUST_USE enum core_err node_model_parts(const char *path, int out, struct node_failure *why);
bool node_model_in_parts(const char *path);

// Changes to a GGUF file; NULL: no change.
struct model_change {
    const char *template;  // chat template, if its own is missing or unknown: one of chat_names
    const char *weights;   // type of the weights in its matrices: f32, bf16, f16 or q8_0
};
CORE_MUST_USE enum core_err node_model_change(int in, const struct model_change *to, int out, struct node_failure *why);
// Merges the LoRA adapter in PEFT's folder `path` into the GGUF file `base`.
CORE_MUST_USE enum core_err node_model_adapt(const char *path, int base, int out, struct node_failure *why);
// Does a GGUF file have fused tensors that no family here supports? They are written separately
// (llm/model/files/unfuse.h).
bool node_model_joined(int file);
CORE_MUST_USE enum core_err node_model_apart(int in, int out, struct node_failure *why);
// Does the model answer, and have most of its weights 16 bits or more? With fewer bits it answers several times as
// fast.
bool node_model_wide(int file);

#endif
