// Import of a LoRA adapter's folder, as PEFT and `model export --as peft` write it: finds its base model, and merges
// the two into one GGUF file. One thread.
#ifndef LLM_TOOLS_SERVE_ADAPTER_FOLDER_H
#define LLM_TOOLS_SERVE_ADAPTER_FOLDER_H

#include "tools/cli/call.h"

bool adapter_folder_is(const char *path);
// The base is --base, or the model that the folder names: one of this peer, else the hub's. Returns the exit status.
int adapter_folder_merge(struct call *call, const char *path, int *file);

#endif
