// Search in the documents that came with a request to `chat` or `generate`, or that belong to its model, and the two
// ways to use what it finds: hand out the passages, or quote them to the model in the user's turn. The first is the
// default: the document's own words can't be got wrong by a small model. answer_way.h has more ways. Loop's thread.
#ifndef LLM_NODE_SERVE_SEARCH_DOCUMENT_SEARCH_H
#define LLM_NODE_SERVE_SEARCH_DOCUMENT_SEARCH_H

#include <jansson.h>
#include <stdbool.h>

#include "llm/search/follow_up.h"

struct documents_found;
struct serving;
struct session;

enum { DOCUMENT_SEARCH_QUOTED = 2 };  // passages that a small model can read

// Continues the verb with the result, in the form of docs/reference/json.md ("search"), which it owns.
typedef void (*document_search_next)(struct serving *all, struct session *s, json_t *found);

// The questions that the last one may follow up, in `out`, as follow_up_join takes them; NULL: it follows up none.
// `messages`: {"role", "content"}.
const char *document_search_before(const json_t *messages, char out[FOLLOW_UP_BEFORE]);
// True: the request has documents, and `next` is called later, unless the session fails or ends before.
bool document_search_start(struct serving *all, struct session *s, const char *question, document_search_next next);
// The result as JSON, with the passages' texts.
json_t *document_search_json(const struct documents_found *found);
// Forgets passages that don't clearly answer the question.
void document_search_be_certain(json_t *found);
// What a model that learned from the texts makes of passages near the question (passage_choice.h): the passage that it
// says, too, answers it. Otherwise they stay, unless only words were compared: then the model may know better.
void document_search_choose(json_t *found, size_t which);
// The question of a passage, or the heading of prose, or else the document's name.
const char *document_search_title(const json_t *source);
// The passage that answers the question, or the nearest ones with their titles: text to be freed; NULL: there is none.
char *document_search_answer(const json_t *found);
// The passages as citations (llm/api/reply.h): all, or those that passage_readers_quote quotes. A new list.
json_t *document_search_citations(const json_t *found, bool quoted);
// Removes the passages' texts, which the program has itself. Takes the reference and returns it; accepts NULL.
json_t *document_search_told(json_t *found);

#endif
