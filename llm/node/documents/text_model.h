// A model that reads texts for a search in documents, which this peer opens while documents need it. Loop's thread.
#ifndef LLM_NODE_DOCUMENTS_TEXT_MODEL_H
#define LLM_NODE_DOCUMENTS_TEXT_MODEL_H

#include <jansson.h>

#include "llm/node/inference/inference.h"
#include "llm/node/inference/read_requests.h"
#include "llm/search/passages.h"

struct text_model {
    struct inference *room;
    void (*told)(void *context);  // there are results; any thread
    void *context;
    struct runner *runner;  // NULL: closed
    struct core_hash model;
    struct model_use use;
};

// Opens the model, or another one than before. No request may be under way. NO_MEMORY.
CORE_MUST_USE enum core_err text_model_open(struct text_model *m, const struct core_hash *model);
void text_model_close(struct text_model *m);
enum runner_state text_model_state(const struct text_model *m);
// A passage's text for a model (llm/search/passages.h) as JSON. NULL: no memory.
json_t *text_model_passage(const uint8_t text[PASSAGE_SUBJECT], size_t size);

#endif
