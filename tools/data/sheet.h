// Rows of a spreadsheet, from any format: finds the columns of questions and answers, or of speakers and messages, in
// the first rows, and writes conversations; other sheets become a text, a line for each row. Keeps only the first rows
// in memory. One thread.
#ifndef TOOLS_DATA_SHEET_H
#define TOOLS_DATA_SHEET_H

#include "tools/data/columns.h"
#include "tools/data/left_out.h"
#include "tools/data/talk.h"

enum { SHEET_KEPT = 64 /* rows that are looked at */, SHEET_NAME = 64, SHEET_COLUMNS = 1 << 14 };

// Totals for all sheets of all files.
struct sheet_totals {
    uint64_t broken;               // rows with a question and no answer, or the other way round
    char first[160];               // description of the first of them
    uint64_t chosen;               // sheets that had the chosen columns
    char missing[COLUMNS_WHY];     // why the first other sheet hadn't
    char guessed[COLUMNS_WHY];     // the columns of the first sheet where they were guessed
    struct columns_named columns;  // of the first sheet
};

struct sheet {
    struct talks *talks;
    const struct columns_choice *choice;
    struct sheet_totals *totals;
    char name[SHEET_NAME];
    bool decided, table;  // the columns are known; there are some
    struct columns columns;
    unsigned unused;  // columns
    int left;         // first column that has cells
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
    uint8_t *bytes;
    size_t size, capacity;
    uint8_t *lines;  // of a text that aren't written yet
    size_t lines_size, lines_room;
    // Texts of cells that are merged with those below them.
    struct sheet_merged {
        uint64_t until;  // last row
        uint8_t *text;
        size_t size;
    } merged[COLUMNS_LOOKED_AT];
};

void sheet_open(struct sheet *s, struct talks *talks, const struct columns_choice *choice, struct sheet_totals *totals,
                struct slice name);
// A cell of the current row, from left to right. `until`: last row of the cells that it is merged with, or 0.
void sheet_cell(struct sheet *s, int column, struct slice text, uint64_t until);
// Ends the row of that number, from 1. Returns the bytes that it has beyond its own cells' texts: those of merged cells
// above, and tabs for empty ones.
uint64_t sheet_row(struct sheet *s, uint64_t number);
// Forgets the cells of the current row, a hidden one. False: it had none.
bool sheet_row_drop(struct sheet *s);
// Returns the number of columns that were left out beside questions and answers.
unsigned sheet_close(struct sheet *s);

#endif
