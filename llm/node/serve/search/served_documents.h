// Documents that belong to models. Whoever may ask a served model gets answers from the texts of `serve NAME --with
// TEXT`, and only this peer's owner from those that a run learned from (llm/node/documents/run_documents.h). Named
// texts are found by name for each question, so that a changed text counts at once, and a removed one no longer. Loop's
// thread.
#ifndef LLM_NODE_SERVE_SEARCH_SERVED_DOCUMENTS_H
#define LLM_NODE_SERVE_SEARCH_SERVED_DOCUMENTS_H

#include <jansson.h>
#include <stdbool.h>

struct model_choice;
struct served;
struct serving;
struct session;

// Reads the names of a `serve` request. False: the session has failed.
bool served_documents_read(const struct serving *all, struct session *s, const json_t **names);
// Finds a model or a run by name, also as MODEL:RUN. False: there is none.
bool served_documents_model(const struct serving *all, const char *name, struct model_choice *out);
// The texts that still exist, as sources of documents_ask: a new list, which may be empty.
json_t *served_documents_sources(const struct serving *all, const struct served *s);
// The documents that belong to a model, or to a run, for this peer's owner: such a list. `model` may be NULL. `taught`:
// a run learned from some of them.
json_t *served_documents_for_owner(const struct serving *all, const char *model, bool *taught);

#endif
