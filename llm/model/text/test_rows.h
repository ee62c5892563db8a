// Test rows: the conversations of a file of documents (documents.h) in which an assistant answers a message. A row's
// last answer is the expected one, and the messages before it are its prompt. Input is untrusted. Pure; any thread.
#ifndef LLM_MODEL_TEXT_TEST_ROWS_H
#define LLM_MODEL_TEXT_TEST_ROWS_H

#include "llm/model/text/documents.h"

struct test_row {
    struct reader prompt;  // for documents_next: its messages
    size_t messages;
    struct slice answer;
};

// The next row of an open reader, which then stands behind its document. False at the end, or for invalid bytes
// (r->failed).
bool test_rows_next(struct reader *r, struct test_row *row);
// 0 also for an invalid file.
uint64_t test_rows_count(struct slice file);
// Counts the rows whose prompt an assistant also answers in `data`, another file of documents. White space and system
// messages aren't compared. NO_MEMORY.
CORE_MUST_USE enum core_err test_rows_count_in(struct slice file, struct slice data, uint64_t *count);

// Whether the rows' answers are labels: a few words that are no sentence, each of them the answer to several rows.
bool test_rows_have_labels(struct slice file);

// White space of ASCII, which comparisons of prompts and answers skip.
static inline bool test_rows_is_space(uint8_t c)
{
    return c == ' ' || (c >= '\t' && c <= '\r');
}

#endif
