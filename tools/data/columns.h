// Columns of a table: which one holds the questions and which one the answers, or the speakers and the messages. By the
// user's choice, by the header's names, or by the cells' content. Pure.
#ifndef TOOLS_DATA_COLUMNS_H
#define TOOLS_DATA_COLUMNS_H

#include <stdbool.h>

#include "core/bytes.h"

enum { COLUMNS_WHY = 256, COLUMNS_HEADER_ROWS = 10, COLUMNS_LOOKED_AT = 64, COLUMNS_NAMED = 26, COLUMNS_NAME = 48 };

enum column {
    COLUMN_SPEAKER,
    COLUMN_MESSAGE,
    COLUMN_GROUP,
    COLUMN_DAY,
    COLUMN_QUESTION,
    COLUMN_MORE,
    COLUMN_ANSWER,
    COLUMNS
};

struct columns {
    int at[COLUMNS];  // index of each column; -1: none
    int count;        // of the header
};

struct columns_row {
    const struct slice *cells;
    int count;
};

// What the user says: a column's name or its letter; NULL: nothing.
struct columns_choice {
    const char *question, *answer;
};

// A table's columns, from which the user can choose.
struct columns_named {
    int count;                                // 0: there is no table
    char names[COLUMNS_NAMED][COLUMNS_NAME];  // in its header; without one, the text in the first row
    char words[COLUMNS_NAMED][COLUMNS_NAME];  // by which --question finds them: the name or the letter
    int question, answer;                     // those that are read; -1: none
};

// True if the cells name columns for speaker and message, or for question and answer. False with `why` if two of them
// could have the same meaning.
bool columns_of_header(struct columns_row row, struct columns *c, char why[COLUMNS_WHY]);
// Whether a table whose header, the first row, names speakers and messages is a list instead, as "Name | Value" may be.
bool columns_are_values(const struct columns_row *rows, size_t count, const struct columns *c);
// Number of a header's named columns that aren't read with its questions and answers.
unsigned columns_unused(struct columns_row header, const struct columns *c);
// Whether the header's name of a column is known.
bool columns_known(struct slice name);
// Finds the chosen columns in a table's first rows; *header: rows up to the header's end, 0 without one. False with
// `why`.
bool columns_chosen(const struct columns_row *rows, size_t count, const struct columns_choice *choice,
                    struct columns *c, size_t *header, char why[COLUMNS_WHY]);
// The same by content: most cells of a column are questions, and another one's are longer texts. `told` says which.
bool columns_guess(const struct columns_row *rows, size_t count, struct columns *c, size_t *header,
                   char told[COLUMNS_WHY]);
// `header`: rows up to the header's end, or 0. `c`: the columns that are read; NULL: none, and the header is unknown.
void columns_name(const struct columns_row *rows, size_t count, size_t header, const struct columns *c,
                  struct columns_named *out);

#endif
