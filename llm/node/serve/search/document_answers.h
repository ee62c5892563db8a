// Answers that this peer gave from documents, so that it recognises them when a client sends them again: keyed hashes
// of the latest ones, in memory alone. They can't be read out of it. One thread.
#ifndef LLM_NODE_SERVE_SEARCH_DOCUMENT_ANSWERS_H
#define LLM_NODE_SERVE_SEARCH_DOCUMENT_ANSWERS_H

#include <stdbool.h>

#include "core/bytes.h"

enum { DOCUMENT_ANSWERS = 4096, DOCUMENT_ANSWER_HASH = 16 };

struct document_answers {
    uint8_t key[32];  // random, once there is an answer
    uint8_t items[DOCUMENT_ANSWERS][DOCUMENT_ANSWER_HASH];
    uint32_t count, next;
};

void document_answers_add(struct document_answers *d, struct slice text);
// `answers`: a struct document_answers. Spaces around the text don't matter.
bool document_answers_has(const void *answers, struct slice text);

#endif
