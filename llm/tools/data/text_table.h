// The current row of a table in a text document: puts each cell into its column, and repeats the text of merged cells
// for each of their rows. A zeroed one is empty. One thread.
#ifndef LLM_TOOLS_DATA_TEXT_TABLE_H
#define LLM_TOOLS_DATA_TEXT_TABLE_H

#include "llm/tools/data/columns.h"
#include "tools/text/text_buffer.h"

enum { TEXT_TABLE_COLUMNS = 256 /* further cells join the last one */ };

struct text_cell_span {
    unsigned columns, rows;  // `rows` 0: until a cell doesn't continue it
    bool continues;          // the cell above
};

struct text_table {
    uint64_t row;  // from 0
    struct text_buffer text;
    unsigned count, column;  // of cells so far; the next free one
    bool own;                // the row has text that it doesn't repeat
    struct text_cell {
        unsigned column, columns;
        size_t at, size;
    } cells[TEXT_TABLE_COLUMNS];
    struct text_merged {
        struct text_buffer text;
        unsigned columns;
        uint64_t until;  // the row behind it
    } merged[TEXT_TABLE_COLUMNS];
    unsigned merged_end;  // behind the last column that had one
    // Columns that the file declares, and those among them that are too narrow for a text.
    unsigned declared;
    bool narrow[TEXT_TABLE_COLUMNS];
    // The columns of the row with the most cells.
    unsigned fullest[TEXT_TABLE_COLUMNS], fullest_count;
};

// *spare: bytes that may still be repeated. Without them a merged cell has its text in its first row only.
void text_table_cell(struct text_table *t, struct slice text, struct text_cell_span span, uint64_t *spare);
// Ends the row, and returns its cells by column, valid until the next call. None if it has no text of its own.
struct columns_row text_table_row(struct text_table *t, struct slice cells[TEXT_TABLE_COLUMNS], uint64_t *spare);
void text_table_close(struct text_table *t);

#endif
