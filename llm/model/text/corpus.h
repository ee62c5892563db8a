// Training corpus from documents: the tokens of all documents in sequence, in a training part and a held-out part. A
// token is a little-endian u32, with DATA_ONLY_READ if it is only context (llm/model/data.h). Pure: the same documents
// and tokenizer give the same bytes. One thread.
#ifndef LLM_MODEL_TEXT_CORPUS_H
#define LLM_MODEL_TEXT_CORPUS_H

#include "llm/model/text/chat.h"

enum { CORPUS_PARTS = 2 };

// Conversations that don't fit a window, up to their last trained token: it is trained without their beginning.
struct corpus_lengths {
    uint32_t window;  // given
    uint64_t rows, longer, longest;
};

struct corpus_sink {
    // Bytes of a part, in order; part 1 comes after part 0.
    enum core_err (*write)(void *context, uint32_t part, const void *data, size_t size);
    void *context;
    enum core_err (*end_document)(void *context);  // called after each document's tokens; may be NULL
    struct corpus_lengths *lengths;                // counts the conversations; may be NULL
};

// Conversations that are mixed into the training part, between its documents, so that they are `percent` of its trained
// tokens; but each at most 64 times. If the text is too short for all of them, it is repeated. That their answers end
// isn't learned.
struct corpus_mix {
    struct slice documents;  // a file as in documents.h; empty: none
    uint32_t percent;        // below 100
    bool text_once;          // the text is never repeated
};

struct corpus_summary {
    uint64_t documents;
    uint64_t mixed;     // conversations that were mixed in, each counted once
    uint64_t left_out;  // conversations with roles that the template doesn't support, or without an end
    // By part: tokens that are trained on, and their bytes. (Nats a token) * tokens / bytes / ln 2 is the loss in bits
    // a byte, comparable between tokenizers.
    uint64_t tokens[CORPUS_PARTS], bytes[CORPUS_PARTS];
};

// `documents` is a file as in documents.h; so is `held_out`, or it is empty. Then a tenth is held out: whole documents,
// selected by their hashes, or the end of the text if there are few. `chat`: NULL if the model has no template; then
// nothing is mixed in. `mix` may be NULL.
// MALFORMED, TOO_SHORT, UNSUPPORTED with `why`; NO_MEMORY, and what the sink returns.
CORE_MUST_USE enum core_err corpus_make(const struct tokenizer *t, const struct chat *chat, struct slice documents,
                                        struct slice held_out, const struct corpus_mix *mix,
                                        const struct corpus_sink *sink, struct corpus_summary *summary, char *why);

// Has a file as in documents.h any conversation?
bool corpus_has_talks(struct slice documents);

// Writes the tokens of all `documents` to part 0; there may be none. Errors as above.
CORE_MUST_USE enum core_err corpus_tokenise(const struct tokenizer *t, const struct chat *chat, struct slice documents,
                                            const struct corpus_sink *sink, char *why);

#endif
