// Columns of a table, or fields of a record: which ones hold a question and its answer, or the speaker and the message.
// By the user's choice, by their names, or by the cells' content; the same for CSV, sheets, JSON and Parquet. Pure.
#ifndef LLM_TOOLS_DATA_COLUMNS_H
#define LLM_TOOLS_DATA_COLUMNS_H

#include <stdbool.h>

#include "core/bytes.h"

enum { COLUMNS_WHY = 400, COLUMNS_HEADER_ROWS = 10, COLUMNS_LOOKED_AT = 64, COLUMNS_NAMED = 26, COLUMNS_NAME = 48 };
enum { COLUMNS_CHOICE = 16 };

enum column {
    COLUMN_SPEAKER,
    COLUMN_GROUP,
    COLUMN_DAY,
    COLUMN_SYSTEM,
    COLUMN_MESSAGE,  // from here to COLUMN_MORE: the parts of a question, in their order
    COLUMN_CONTEXT,
    COLUMN_QUESTION,
    COLUMN_INPUT,
    COLUMN_MORE,
    COLUMN_ANSWER,
    COLUMN_LABEL,  // the answer, where no column is called so
    COLUMN_MARK,   // "false" marks the answer as bad
    COLUMNS
};

struct columns {
    int at[COLUMNS];                              // index of each column; -1: none
    int asked[COLUMNS_NAMED], asked_count;        // those that make the question; 0: the rows are messages
    char choices[COLUMNS_NAMED][COLUMNS_CHOICE];  // as `asked`: the name of one of several choices, or ""
    int count;                                    // of the header
    bool plain;                                   // they are called "question" and "answer", or the like
    bool guessed;                                 // by their content
    bool outdated;                                // without `earlier`, the rows would be others
};

struct columns_row {
    const struct slice *cells;
    int count;
};

struct columns_choice {
    const char *question, *answer;  // a name or a letter, of questions several between commas; NULL: none
    bool speaker;                   // the user names a speaker
    bool earlier;                   // only the names and guesses of mycel 1.1
    bool lenient;                   // rows with labels in unknown columns are a text, and not refused
    bool fields;                    // of a record: the first row has their names, the second their values
};

// A table's columns, from which the user can choose.
struct columns_named {
    int count;                                // 0: there is no table
    char names[COLUMNS_NAMED][COLUMNS_NAME];  // in its header; without one, the text in the first row
    char words[COLUMNS_NAMED][COLUMNS_NAME];  // by which --question finds them: the name or the letter
    int question, answer;                     // those that are read; -1: none
};

// Finds the columns in a table's first rows; *header: rows up to the header's end, 0 without one. Whatever it returns,
// `why` isn't empty if the user has to choose, or chose a column that is missing.
bool columns_find(const struct columns_row *rows, size_t count, const struct columns_choice *choice, struct columns *c,
                  size_t *header, char why[COLUMNS_WHY]);
// Whether the header's name of a column is known.
bool columns_known(struct slice name);
bool columns_use(const struct columns *c, int column);
// "A" for 0, "AB" for 27, as spreadsheets call them.
const char *columns_letter(int column, char out[8]);
// Appends "; its columns: A 'id', B 'text'" to `why`.
void columns_list(struct columns_row row, bool fields, char why[COLUMNS_WHY]);
// `c`: the columns that are read; NULL: none, and the header is unknown.
void columns_name(const struct columns_row *rows, size_t count, size_t header, const struct columns *c,
                  struct columns_named *out);

#endif
