// Rows of any table, and records of JSON: writes them as conversations, and notes which of their columns are read and
// which left out. One thread.
#ifndef LLM_TOOLS_DATA_ROWS_H
#define LLM_TOOLS_DATA_ROWS_H

#include "llm/tools/data/columns.h"
#include "llm/tools/data/talk.h"
#include "tools/text/text_buffer.h"

// Totals for all tables of all files.
struct row_totals {
    uint64_t broken;               // rows of sheets with a question and no answer, or the other way round
    char first[160];               // description of the first of them
    uint64_t chosen;               // tables with known columns, and records with the chosen fields
    char missing[COLUMNS_WHY];     // why those of this file's first other one aren't
    char taken[COLUMNS_WHY];       // the first columns that were guessed, or that aren't plain by their names
    char unused[COLUMNS_WHY];      // names of the columns that are left out
    bool outdated;                 // as in struct columns
    struct columns_named columns;  // of the first table
};

// Notes a table's first rows, with the results of columns_find.
void rows_note(struct row_totals *t, const struct columns_row *rows, size_t count, size_t header,
               const struct columns *c, bool found);
void rows_note_unused(struct row_totals *t, struct slice name);
// Whether the row marks its answer as bad.
bool row_is_bad(const struct columns *c, struct columns_row row);
// False with the reason if the row has a question without an answer, or the other way round. `exact`: its cells keep
// the white space around them.
bool row_write(const struct columns *c, struct columns_row row, bool exact, struct talks *talks, char why[COLUMNS_WHY]);

#endif
