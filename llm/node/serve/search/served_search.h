// Searches in the documents of served models for the API: its thread asks, the loop searches
// (llm/node/documents/documents.h), and the API goes on with the passages. For an answer that is repeated, those that
// its receipt names are looked up in the texts here, and nothing is searched.
#ifndef LLM_NODE_SERVE_SEARCH_SERVED_SEARCH_H
#define LLM_NODE_SERVE_SEARCH_SERVED_SEARCH_H

struct api_question;
struct serving;

// For api_search.find, on the API's thread.
void served_search_find(void *serving, const struct api_question *q);
// Keeps the texts of served models in memory, and has new ones encoded, so that no question waits for that. Call it
// once a second. Loop's thread.
void served_search_second(struct serving *all);

#endif
