// Documents of an answer in its receipt (receipt.h), so that the answer can be given again without a search:
//
//   {"root", "cutting", "encoder", "way", "passages": [{"number", "hash"}], "private"}
//
// `root`: hash of all texts that were searched, in their order. `encoder`: its file's hash, or null if words alone were
// compared. `way`: "answer" and "near" as in docs/reference/json.md, "quote" if a model wrote. A passage's hash covers
// its title and its text; its number is its place by that `cutting` of llm/search/passages.h, which mycel 1.0 leaves
// out. `private`: no other member has all of these texts. Pure.
#ifndef LLM_NODE_SERVE_SEARCH_DOCUMENT_RECEIPT_H
#define LLM_NODE_SERVE_SEARCH_DOCUMENT_RECEIPT_H

#include <jansson.h>
#include <stdbool.h>

#include "llm/search/passages.h"

struct documents_found;

// `json`: of document_search_json; its first `count` passages were used. The hashes have no salt yet.
json_t *document_receipt_make(const struct documents_found *found, const json_t *json, size_t count, bool quoted);
// Only that passage was used, as the answer.
void document_receipt_choose(json_t *documents, size_t which);
// The rules by which its texts were cut; 0: those of a newer program.
enum passage_cutting document_receipt_cutting(const json_t *receipt);
// Replaces what a search found in these texts by the receipt's passages. False: it names other texts.
bool document_receipt_find(const json_t *receipt, struct documents_found *found);
// Did a model write the receipt's answer?
bool document_receipt_quotes(const json_t *receipt);

#endif
