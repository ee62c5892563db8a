// Readers of passages: other members that compute a served model's layers can read what it is asked, so only permitted
// ones do (pipeline_request_permits). Passages get into a question only here, for the API and for `chat` and
// `generate`. Loop's thread.
#ifndef LLM_NODE_SERVE_SEARCH_PASSAGE_READERS_H
#define LLM_NODE_SERVE_SEARCH_PASSAGE_READERS_H

#include <jansson.h>
#include <stdbool.h>

#include "core/hash.h"

struct served;
struct serving;

// The served model of that file if others compute some of its layers; NULL: this peer alone reads questions to it.
const struct served *passage_readers_find(const struct serving *all, const struct core_hash *base);
// {"names", "named"}: the members, and whether they were named.
json_t *passage_readers_json(const struct serving *all, const struct served *spread);
// Puts the passages of a search's result (NULL: none) before the question. False: there is none. Else `quoted` is to be
// freed; NULL without memory.
bool passage_readers_quote(const json_t *found, const char *question, char **quoted);
// The messages without answers that stand in documents, and their questions: for another machine's model. A new list.
json_t *passage_readers_messages(const json_t *messages);

#endif
