// Reads a table of messages, or of questions and answers: comma-separated values (RFC 4180), also with semicolons or
// tabs. One line at a time. One thread.
#ifndef LLM_TOOLS_DATA_TABLE_H
#define LLM_TOOLS_DATA_TABLE_H

#include "llm/tools/data/document.h"

enum { TABLE_WHY = COLUMNS_WHY };

struct data_table {
    uint8_t delimiter;
    bool unquoted;                // its writer quotes no cells: marks around one are the text's own
    bool counts_tabs;             // a line with a tab for each of the header's may be split at all of them
    bool is_bare;                 // the present record is
    struct sheet *sheet;          // reads the cells if no column has a meaning; NULL: some have
    struct first_records *first;  // takes the records instead, while the columns are sought; or NULL
    struct columns columns;
    uint64_t skip;  // lines up to the header's end
    // The current record, which continues while a quoted cell is open.
    bool open;
    uint64_t line, began;
    size_t looked;  // bytes already checked for quotation marks
    struct text_buffer record;
    // Results of the last call: number of unusable records, and the line and the error of the first one.
    uint64_t broken, broken_line;
    char why[TABLE_WHY];
};

enum table_kind { TABLE_NONE, TABLE_UNKNOWN /* but it has cells */, TABLE_KNOWN };

// Finds the separator and the columns in `head`, a file's beginning. `named`: the file's name suggests a table; else it
// must begin with a header, or with lines of tab-separated cells. `why` isn't empty if the user has to choose columns.
enum table_kind data_table_open(struct data_table *t, struct slice head, bool named, const struct document *d,
                                char why[TABLE_WHY]);
void data_table_line(struct data_table *t, struct slice line, struct talks *talks);
// Ends the table. False if a quoted cell, which began in line `began`, isn't closed.
bool data_table_end(struct data_table *t, struct talks *talks);
void data_table_close(struct data_table *t);

#endif
