// Training data of a run, made from the client's upload: an object of the store with a training part and a held-out
// part, mapped from its file. A byte model's parts are the text's bytes. Pretrained models need tokens
// (llm/model/text/corpus.h), which this peer makes once with the model's own tokenizer, so that all peers train on the
// same.
//
// A text that stays with its owner (llm/node/documents/named_texts.h) is in an unnamed file, which is freed with its
// last run: each peer makes the tokens of its own text.
#ifndef LLM_NODE_TRAIN_TRAIN_DATA_H
#define LLM_NODE_TRAIN_TRAIN_DATA_H

#include <jansson.h>
#include <stdatomic.h>

#include "llm/jobs/train/model_spec.h"
#include "llm/model/text/corpus.h"
#include "llm/model/text/lesson_parts.h"
#include "llm/node/models/run_text.h"

struct base_models;
struct shared_store;

// A file whose bytes can be mapped or copied.
struct train_file {
    int fd;                  // -1: none
    bool ours;               // no other process writes to it
    bool plain;              // plain text; false: documents (llm/model/text/documents.h)
    uint64_t held_out_from;  // offset of the held-out part, in the same format; 0: none was given
};

// Takes the bytes from an offset on out of an unnamed file, and closes it if nothing is left. The caller frees them in
// any case. USAGE: it is no such file or offset; TOO_LARGE: they are more than `most`.
CORE_MUST_USE enum core_err train_file_cut(struct train_file *file, int64_t from, uint64_t most, uint8_t **bytes,
                                           size_t *size);

struct train_data {
    // Input.
    const struct home *home;
    struct train_file file;
    uint8_t *bytes[2];  // uploaded parts; with a file of documents, the first one is the held-out part
    size_t size[2];
    uint32_t parts;
    // Names and sizes of the documents' files (run_documents.h), to be searched later; NULL: they aren't.
    json_t *files;
    struct corpus_mix mix;          // conversations to mix in; the documents are malloc'd, and taken over
    bool lesson;                    // a short text gets parts of its own kind (llm/model/text/lesson_parts.h)
    bool retains;                   // a lesson with `mix` gets retention (llm/model/retention.h)
    bool may_shard;                 // a large text becomes shards (llm/model/data_shards.h)
    bool is_dry;                    // nothing is stored, and the dataset's root stays zero
    const _Atomic bool *cancelled;  // may be NULL
    // Result.
    struct lesson_parts lesson_parts;  // `bytes` 0: it is no lesson
    uint64_t epoch_tokens;             // of a lesson, once; with general answers only if they are mixed in
    struct run_text text;
    struct corpus_summary summary;  // statistics of the documents
    struct corpus_lengths lengths;
    bool tested;        // the run has test rows, so its result answers as they are scored, whatever its answers are
    bool labels;        // their answers are labels, or treated so
    bool talks, brief;  // they have a conversation; they are short enough for a lesson
    bool no_text;       // failed: spec->own_text names no usable text of this peer
};

// Without parts and file, the data is already in the store, named by spec->dataset, or it is the text named by
// spec->own_text. With spec->packed, conversations are packed. Stored packed rows are packed again for another context.
// Sets spec->dataset, and the description's fields about the held-out text and retention. TOO_SHORT,
// NO_MEMORY, NO_SPACE, NOT_FOUND, errors of the store and the tokenizer, with details in `why` (CONFIG_WHY_SIZE bytes);
// UNSUPPORTED: it has nothing to train on; INTERRUPTED. It reads the whole text, so call it on threads that may take
// long.
CORE_MUST_USE enum core_err train_data_make(struct train_data *d, struct shared_store *store, struct base_models *bases,
                                            struct run_spec *spec, char *why);
void train_data_free(struct train_data *d);
// May the text be a lesson (llm/model/text/lesson_parts.h)? It is the client's `file`, or the one called `name` (may be
// NULL), if everybody may learn that.
bool train_data_brief(const struct home *home, const char *name, const struct train_file *file);

// ---- train_shards.c, for train_data.c ----
// Cuts the file's training part into shards, and replaces `d->text` by the dataset that lists them. The file is
// unusable afterwards. `has_held_out`: the user has given the held-out part.
CORE_MUST_USE enum core_err train_shards_make(struct train_data *d, struct shared_store *store, struct run_spec *spec,
                                              int fd, bool has_held_out);

// ---- train_tokens.c, for train_data.c ----

// Output buffer for the two parts, one after the other.
struct train_parts {
    int fd;
    const _Atomic bool *cancelled;
    uint64_t sizes[2];
    size_t used;  // used bytes of the buffer
    uint8_t buffer[1 << 18];
};

// Converts documents to tokens, or to plain text for a byte model; the result is still one part.
CORE_MUST_USE enum core_err train_data_tokens(struct train_data *d, struct shared_store *store,
                                              struct base_models *bases, struct run_spec *spec, struct train_parts *out,
                                              char *why);
// Packs the rows of `data`, which is packed, into windows for the model.
CORE_MUST_USE enum core_err train_data_repack(const struct dataset *data, const struct model_config *config,
                                              struct train_parts *out);
CORE_MUST_USE enum core_err train_parts_write(void *parts, uint32_t part, const void *data, size_t size);
CORE_MUST_USE enum core_err train_parts_end(struct train_parts *parts);
// USAGE: the run's texts are longer than the model's context.
CORE_MUST_USE enum core_err train_data_context(struct base_models *bases, const struct run_spec *spec, char *why);

#endif
