// Part table: the texts that placeholders stand for, a row for each part. It follows the files in a task's list of
// inputs (inputs.h). A task over files alone, or over a range of numbers, has none. Pure; any thread.
//
//   u32 columns | u32 rows | u32 the column of the parts' files, from 1; 0: none | u32 columns that name a part
//   the columns' names | rows: u32 the part's number for {#}, its cells
//
// Names and cells end with a zero byte. A column without a name has an empty one.
#ifndef NODE_TASK_PART_TABLE_H
#define NODE_TASK_PART_TABLE_H

#include "core/bytes.h"
#include "core/error.h"

enum { PART_COLUMNS_MAX = 256 };

struct part_table {
    uint8_t *bytes;  // NULL: there is no table
    size_t size;
    uint32_t columns, rows, file_column, naming_columns;
    uint32_t *row_at;  // offset of each row in `bytes`
};

// The values of one part. They point into its table.
struct part_row {
    uint32_t number;  // its place among the parts that the user gave, from 1
    uint32_t columns, file_column;
    const char *names[PART_COLUMNS_MAX], *cells[PART_COLUMNS_MAX];
};

// Copies untrusted bytes; free the table also after an error. MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err part_table_read(struct slice bytes, struct part_table *table);
void part_table_free(struct part_table *table);
// Gets a part's row. `own_name` is the path of its file as the program sees it, or its number: the only cell of a part
// that isn't in the table. NULL: the table's own cell stays.
void part_table_row(const struct part_table *table, uint32_t part, const char *own_name, struct part_row *row);
// Writes the name under which people see a part of the table, cut to `size`: its first cells, with spaces between.
void part_table_name(const struct part_table *table, uint32_t part, char *out, size_t size);

#endif
