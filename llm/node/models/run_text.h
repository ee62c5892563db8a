// Training text of runs, mapped from a file: so it uses only free memory, however large it is. Runs with the same text
// share it. Any thread; opening takes as long as reading the text.
#ifndef LLM_NODE_MODELS_RUN_TEXT_H
#define LLM_NODE_MODELS_RUN_TEXT_H

#include "core/error.h"
#include "core/hash.h"
#include "llm/model/config.h"
#include "llm/model/data.h"

struct shared_store;

// Copy this struct by run_text_hold, and release each copy by run_text_release.
struct run_text {
    struct text_held *held;  // NULL: `data` is stored elsewhere, and isn't freed
    struct dataset data;
    struct core_hash own_root;  // for a text that stays on this peer: the commitment in its trainer's commits
    enum { RUN_TEXT_ABSENT, RUN_TEXT_LOADING, RUN_TEXT_READY } state;
};

struct run_text run_text_hold(const struct run_text *text);  // adds a reference; for an opened text
void run_text_release(struct run_text *text);                // leaves it empty; accepts an empty one

// Opens a dataset of the store for this model: an object with two parts. NOT_FOUND: a part is missing.
CORE_MUST_USE enum core_err run_text_open(struct shared_store *s, const struct core_hash *root,
                                          const struct model_config *config, struct run_text *out);
// The same for an open file that no other process can write to: so many bytes for training, then the held-out part. The
// caller closes the file.
CORE_MUST_USE enum core_err run_text_of_file(int fd, const uint64_t sizes[2], const struct model_config *config,
                                             struct run_text *out);

#endif
