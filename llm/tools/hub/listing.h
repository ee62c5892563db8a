// Selection of a repository's files that make up a usable model. The list is untrusted: any content leads to a choice
// or an error. Pure.
#ifndef LLM_TOOLS_HUB_LISTING_H
#define LLM_TOOLS_HUB_LISTING_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "llm/tools/hub/name.h"

#define HUB_POOLING "1_Pooling/config.json"  // of sentence-transformers; in a folder only this and GGUF files count

enum { HUB_FILES = 256, HUB_PATH_SIZE = 200, HUB_HASH_SIZE = 65, HUB_WHY_SIZE = 400 };

struct hub_file {
    char path[HUB_PATH_SIZE];
    char hash[HUB_HASH_SIZE];  // SHA-256 of a large file, git's hash of a small one
    bool large;
    uint64_t size;
};

struct hub_choice {
    struct hub_file files[HUB_FILES];
    uint32_t count;
    uint64_t bytes;
    bool folder;  // safetensors with their config files; else one GGUF file, or its parts in order
};

// `tree`: the file list from the hub's API. `memory`: memory limit for a model, which decides between GGUF files if
// `type` is "". False with `why`.
bool hub_choose(const json_t *tree, const char *type, uint64_t memory, struct hub_choice *out, char why[HUB_WHY_SIZE]);

#endif
