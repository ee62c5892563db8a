// Rows of a spreadsheet, from any format: finds the columns of questions and answers, or of speakers and messages, in
// the first rows, and writes conversations; other sheets become a text, a line for each row. Keeps only the first rows
// in memory. One thread.
#ifndef LLM_TOOLS_DATA_SHEET_H
#define LLM_TOOLS_DATA_SHEET_H

#include "llm/tools/data/left_out.h"
#include "llm/tools/data/rows.h"

enum { SHEET_KEPT = 64 /* rows that are looked at */, SHEET_NAME = 64, SHEET_COLUMNS = 1 << 14 };

struct sheet {
    struct talks *talks;
    const struct columns_choice *choice;
    struct row_totals *totals;
    char name[SHEET_NAME];
    bool plain;           // its caller found no columns
    bool decided, table;  // the columns are known; there are some
    struct columns columns;
    int left;  // first column that has cells
    // Rows that aren't written yet, the current one last.
    struct sheet_row {
        uint64_t number;
        size_t first;  // cell
        size_t count;
    } rows[SHEET_KEPT];
    size_t row_count;
    struct sheet_cell {
        int column;
        size_t at, size;
    } * cells;
    size_t cell_count, cell_room;
    struct text_buffer bytes, lines;  // of the cells; of a text that aren't written yet
    // Texts of cells that are merged with those below them.
    struct sheet_merged {
        uint64_t until;  // last row
        struct text_buffer text;
    } merged[COLUMNS_LOOKED_AT];
};

void sheet_open(struct sheet *s, struct talks *talks, const struct columns_choice *choice, struct row_totals *totals,
                struct slice name);
// A cell of the current row, from left to right. `until`: last row of the cells that it is merged with, or 0.
void sheet_cell(struct sheet *s, int column, struct slice text, uint64_t until);
// Ends the row of that number, from 1. Returns the bytes that it has beyond its own cells' texts: those of merged cells
// above, and tabs for empty ones.
uint64_t sheet_row(struct sheet *s, uint64_t number);
// Forgets the cells of the current row, a hidden one. False: it had none.
bool sheet_row_drop(struct sheet *s);
void sheet_close(struct sheet *s);

#endif
