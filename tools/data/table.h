// Reads a table of messages, or of questions and answers: comma-separated values (RFC 4180), also with semicolons or
// tabs. The header determines the columns' meaning. One line at a time. One thread.
#ifndef TOOLS_DATA_TABLE_H
#define TOOLS_DATA_TABLE_H

#include "tools/data/sheet.h"
#include "tools/data/talk.h"

enum { TABLE_WHY = COLUMNS_WHY };

struct data_table {
    uint8_t delimiter;
    struct sheet *sheet;  // reads the cells if no column has a meaning; NULL: some have
    struct columns columns;
    uint64_t skip;  // lines up to the header's end
    // The current record, which continues while a quoted cell is open.
    bool open;
    uint64_t line, began;
    size_t looked;  // bytes already checked for quotation marks
    uint8_t *record;
    size_t size, capacity;
    // Results of the last call: number of unusable records, and the line and the error of the first one.
    uint64_t broken, broken_line;
    char why[TABLE_WHY];
};

// True if `head`, a file's beginning, has a header with columns for speaker and message, or for question and answer.
// False with `why` if two columns could have the same meaning.
bool data_table_begins(struct slice head, struct data_table *t, char why[TABLE_WHY]);
// The same by the user's choice; without one, by the cells' content, and `told` says which columns were taken. False
// with `why` if the chosen columns aren't there.
bool data_table_choose(struct slice head, const struct columns_choice *choice, struct data_table *t,
                       char why[TABLE_WHY], char told[TABLE_WHY]);
// The same for a file whose name doesn't suggest a table, such as Excel's "Unicode Text (*.txt)": it must have
// tab-separated cells from the first line on, or a first line with only such column names.
bool data_table_within(struct slice head, struct data_table *t);
// Whether the header's speakers and messages are names and their values (columns_are_values). Then `t` is reset.
bool data_table_lists_values(struct slice head, struct data_table *t);
// Whether its first lines have the same number of cells, with any column names.
bool data_table_resembled(struct slice head);
// Whether most of its first records have the same number of cells, two or more. Then `t` reads them as rows of that
// sheet.
bool data_table_plain(struct slice head, struct data_table *t, struct sheet *sheet);
// The names of its columns; `t` NULL: of a file that is no table yet, but may be one by the user's choice.
void data_table_name(struct slice head, const struct data_table *t, struct columns_named *out);
void data_table_line(struct data_table *t, struct slice line, struct talks *talks);
// Ends the table. False if a quoted cell, which began in line `began`, isn't closed.
bool data_table_end(struct data_table *t, struct talks *talks);
void data_table_close(struct data_table *t);

#endif
