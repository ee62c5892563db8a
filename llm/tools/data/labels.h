// Words for "question" and "answer" in many languages, as headers of tables and labels in texts have them. Pure.
#ifndef LLM_TOOLS_DATA_LABELS_H
#define LLM_TOOLS_DATA_LABELS_H

#include "tools/text/text_buffer.h"

enum label { LABEL_NONE, LABEL_QUESTION, LABEL_ANSWER };

// The meaning of a word in UTF-8, in small or capital letters.
enum label label_of(struct slice word);
// The letter that begins such a word: "Q" and "A", "F" and "A" or "R", .. LABEL_NONE: no label. One letter can be a
// question in one language and an answer in another, so `after` is the question's letter, for an answer.
enum label label_of_letter(struct slice word, struct slice after);
// Compares without regard to case.
bool label_same(struct slice a, struct slice b);
struct slice label_trimmed(struct slice text);

#endif
