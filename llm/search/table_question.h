// Count or sum over a table, as a question asks for it: "How many orders are from Leeds?", "What is the total rent?".
// It is computed only if each word of the question is understood: as the name of a column or of the file, as the whole
// content of a cell, or as a filler (wording.h). The answer says what was computed. Pure; any thread.
#ifndef LLM_SEARCH_TABLE_QUESTION_H
#define LLM_SEARCH_TABLE_QUESTION_H

#include <stdio.h>

#include "llm/search/wording.h"

struct table_question {
    struct wording words, cased;  // in lower case, without the operation; as it was typed
    bool sums;                    // else it counts
    bool names_rows;              // it has a word such as "rows"
};

// Lines that have tabs between their cells.
struct text_table {
    const char *file;
    struct slice lines;
    struct slice next;  // a line without cells directly below them; empty: none
    bool goes_on;       // more rows follow behind other text
};

// The worse outcome is the lower one.
enum table_outcome {
    TABLE_UNNAMED,   // it can't be computed, and the question names nothing of the table
    TABLE_DECLINED,  // it can't be computed
    TABLE_COMPUTED,
};

// False: it asks for no count, sum or average.
bool table_question_read(struct table_question *q, const char *question);
// Takes the next table off a text, in which a form feed separates documents. False: there is none.
bool text_table_next(struct slice *text, struct text_table *t);
// Writes the answer, or else the reason.
enum table_outcome table_question_answer(const struct table_question *q, const struct text_table *t, FILE *out);

#endif
