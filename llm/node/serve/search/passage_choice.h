// Choice among the passages near a question, by a model that has learned from them: it answers on its own, and if the
// first passage says the same, that one is the answer, in the document's words. Loop's thread.
#ifndef LLM_NODE_SERVE_SEARCH_PASSAGE_CHOICE_H
#define LLM_NODE_SERVE_SEARCH_PASSAGE_CHOICE_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

struct serving;

// `which`: the passage's place in "sources"; or the model doesn't say the first, or was too slow; or the peer is
// stopping.
#define PASSAGE_CHOICE_NONE    SIZE_MAX
#define PASSAGE_CHOICE_STOPPED (SIZE_MAX - 1)
typedef void (*passage_choice_ended)(void *context, size_t which);

struct passage_choice;

// Leaves the passages in `found` (of document_search_json, with their texts) that may answer the question, for the API
// and for `chat` and `generate`. `taught`: the model, if it has learned from the documents; else NULL. `certain`: only
// a clear answer counts. Not NULL: the model chooses first, and `ended` is called once, later, for
// document_search_choose.
struct passage_choice *passage_choice_narrow(struct serving *all, const char *taught, const char *question,
                                             bool certain, json_t *found, passage_choice_ended ended, void *context);
void passage_choice_cancel(struct passage_choice *c);  // `ended` isn't called
void passage_choices_second(struct serving *all);
void passage_choices_stop(struct serving *all);

#endif
