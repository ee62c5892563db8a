// Splits a table's record into cells, quoted (RFC 4180) or not. Programs that separate cells by tabs often don't quote:
// in such files, a quotation mark that isn't closed at the end of a cell is an ordinary character. Pure.
#ifndef TOOLS_TEXT_CELLS_H
#define TOOLS_TEXT_CELLS_H

#include "tools/text/text_buffer.h"

enum cells {
    CELLS_WHOLE,
    CELLS_OPEN,  // a quoted cell continues in the next line
    CELLS_WRONG  // the quotation mark that opened a cell in an earlier line is an ordinary character, because none
                 // closes the cell
};

// Checks the record after each new line. At first, *at is 0 and `open` false; then pass the results of the last call.
enum cells cells_look(struct slice record, uint8_t delimiter, bool open, size_t *at);
// Does a quoted cell of a whole record hold the delimiter?
bool cells_hide_delimiter(struct slice record, uint8_t delimiter);
// The record's next cell, in place without its quotation marks; false at its end.
bool cells_next(struct slice *record, uint8_t delimiter, struct slice *cell);

#endif
