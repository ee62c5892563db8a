// Pulls a model from Hugging Face for a client of Ollama: another process of this program fetches and serves it, like
// the owner's command `mycel serve hf:OWNER/NAME`. Its output is converted into lines for the client.
//
//   pull_begin -> pull_take, after `told` was called -> .. -> the last lines; pull_drop at any time: the download
//   stops, and continues from there the next time
#ifndef LLM_NODE_SERVE_HTTP_PULL_H
#define LLM_NODE_SERVE_HTTP_PULL_H

#include <stdbool.h>

#include "llm/api/out.h"
#include "core/error.h"

enum { PULL_NAME_SIZE = 256, PULL_WHY_SIZE = 400 };

struct pull;

struct pull_end {
    char name[64];            // name under which the model is served; "": it isn't, ..
    char why[PULL_WHY_SIZE];  // .. for this reason
};

// Converts "hf.co/OWNER/NAME:TYPE", as Ollama's clients write it, to "hf:OWNER/NAME:TYPE". False: the name has another
// form.
bool pull_word(const char *name, char out[PULL_NAME_SIZE]);

// `home`: path of the peer's home. `told` mustn't block.
CORE_MUST_USE enum core_err pull_begin(struct pull **out, const char *home, const char *word,
                                       void (*told)(void *context), void *context);
// Appends new lines to `out`. True: it has ended, and `end` has the result.
bool pull_take(struct pull *p, struct text *out, struct pull_end *end);
void pull_drop(struct pull *p);  // accepts NULL

#endif
