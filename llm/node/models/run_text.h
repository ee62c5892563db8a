// Training text of runs, mapped from a file: so it uses only free memory, however large it is. Runs with the same text
// share it. Any thread; opening takes as long as reading the text.
#ifndef LLM_NODE_MODELS_RUN_TEXT_H
#define LLM_NODE_MODELS_RUN_TEXT_H

#include "core/error.h"
#include "core/hash.h"
#include "llm/model/config.h"
#include "llm/model/data.h"

struct run_spec;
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

// Opens a run's dataset in the store: an object with two parts. NOT_FOUND: a part is missing; MALFORMED.
CORE_MUST_USE enum core_err run_text_open(struct shared_store *s, const struct run_spec *spec, struct run_text *out);
// Replaces a run's opened text by that which a round trains on: the same, or the round's shards in memory. The run's
// text keeps those of the last call. NOT_FOUND: the store lacks a shard; NO_MEMORY, MALFORMED.
CORE_MUST_USE enum core_err run_text_enter_round(struct shared_store *s, const struct run_spec *spec, uint64_t round,
                                                 struct run_text *text);
// Gets a dataset's list of shards, which the caller frees. NULL: it has none, or isn't in the store.
uint8_t *run_text_read_list(struct shared_store *s, const struct core_hash *dataset, size_t *size);
// As run_text_open, for an open file that no other process can write to: so many bytes for training, then the held-out
// part. The caller closes the file.
CORE_MUST_USE enum core_err run_text_of_file(int fd, const uint64_t sizes[2], const struct model_config *config,
                                             struct run_text *out);

#endif
