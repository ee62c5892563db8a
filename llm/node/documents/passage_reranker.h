// Reranker of passages: a cross-encoder reads the question together with each of the best ones, and orders them anew.
// Loop's thread.
#ifndef LLM_NODE_DOCUMENTS_PASSAGE_RERANKER_H
#define LLM_NODE_DOCUMENTS_PASSAGE_RERANKER_H

#include "llm/node/documents/text_model.h"
#include "llm/node/documents/text_set.h"
#include "llm/search/ranking.h"

// FAILED also if the model is no cross-encoder.
enum runner_state passage_reranker_state(const struct text_model *m);
// NULL: no memory. A passage is read with its file's name if the question has a word of that.
struct read_request *passage_reranker_ask(struct text_model *m, const char *question, const struct ranking *r,
                                          const struct text_set *t);
// False: it hasn't ended. After an error the ranking stays as it is.
bool passage_reranker_take(struct text_model *m, struct read_request *asked, struct ranking *r);

#endif
