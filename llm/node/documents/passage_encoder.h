// Encoder of passages and questions: an embedding model that this peer opens while documents need it. Loop's thread.
#ifndef LLM_NODE_DOCUMENTS_PASSAGE_ENCODER_H
#define LLM_NODE_DOCUMENTS_PASSAGE_ENCODER_H

#include "llm/node/documents/text_model.h"
#include "llm/search/encoder_profile.h"

struct runtime;

struct passage_encoder {
    struct text_model model;  // its hash is zero while it is closed
    enum encoder_kind kind;
    uint64_t retry_ms;  // when a model that couldn't be loaded is opened again ..
    uint64_t wait_ms;   // .. this long after the last time; 0: it hasn't failed
};

// NO_MEMORY. IN_USE: it has another model, whose embeddings can't be compared with this one's.
CORE_MUST_USE enum core_err passage_encoder_open(struct passage_encoder *e, const struct core_hash *model);
void passage_encoder_close(struct passage_encoder *e);  // no request may be under way
// Opens a model again that couldn't be loaded, at growing intervals: a part of its file may have been missing. Call it
// once a second.
void passage_encoder_retry(struct passage_encoder *e, struct runtime *rt);
enum runner_state passage_encoder_state(const struct passage_encoder *e);
uint32_t passage_encoder_width(const struct passage_encoder *e);  // of a READY one
// Takes the reference to a list of texts. NULL: no memory.
struct read_request *passage_encoder_ask(struct passage_encoder *e, json_t *texts);

#endif
