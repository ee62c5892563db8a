// Passages of documents in a chat: which requests get them, and the question that quotes them. Pure; any thread.
#ifndef LLM_API_PASSAGES_H
#define LLM_API_PASSAGES_H

#include "llm/api/field.h"

// The newest question of a request that may be answered from documents. Empty: the client expects a certain form, such
// as calls of tools, a schema, several answers or log-probabilities, or asked for none.
struct slice passages_question(const struct request *r);
// Replaces that question, in the form of every template. False: no memory.
bool passages_ask(struct request *r, const char *question);
// Reads `document_search`: "auto", "quote" or "off".
field_reader passages_read_way;

#endif
