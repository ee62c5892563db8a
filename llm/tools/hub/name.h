// Names of models on Hugging Face, as accepted in place of a model's name:
//
//   hf:OWNER/NAME          or hf:NAME for the hub's oldest models
//   hf:OWNER/NAME:TYPE     if there are several GGUF files: the one with weights of that type
//
// Pure.
#ifndef LLM_TOOLS_HUB_NAME_H
#define LLM_TOOLS_HUB_NAME_H

#include <stdbool.h>

enum { HUB_REPO_SIZE = 200, HUB_TYPE_SIZE = 24, HUB_SHORT_SIZE = 64 };

struct hub_name {
    char repo[HUB_REPO_SIZE];  // OWNER/NAME
    char type[HUB_TYPE_SIZE];  // in capitals; "": the default
};

// Whether the word names a model on the hub. hub_name_read checks its form.
bool hub_name_is(const char *word);
bool hub_name_read(const char *word, struct hub_name *out);
// The model's name on this peer: NAME in lower case, without "-gguf"; if it is too long, with fewer words.
void hub_name_short(const char *repo, char out[HUB_SHORT_SIZE]);

#endif
