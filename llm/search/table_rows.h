// Rows of a table inside a text: lines whose cells are separated by tabs, as from a spreadsheet or a document's table.
// Pure; any thread.
#ifndef LLM_SEARCH_TABLE_ROWS_H
#define LLM_SEARCH_TABLE_ROWS_H

#include <stdbool.h>

#include "core/bytes.h"

// Does a tab stand between two cells of this line?
bool table_row_begins(struct slice line);
// Are these the names of a table's columns? `next`: the line behind them.
bool table_row_names(struct slice line, struct slice next);
// May this line have such names? It has more cells than `header`, an earlier such line or empty, and they are words.
bool table_row_heads(struct slice line, struct slice header);
struct slice table_row_first(struct slice line);  // its first cell
// Writes "name: column cell; column cell" into `room` bytes at most, cut between two characters. `names`: line with the
// columns' names, or empty. Returns the size.
size_t table_row_write(struct slice names, struct slice row, uint8_t *out, size_t room);
// Room for any such text.
size_t table_row_size(struct slice names, struct slice row);

#endif
