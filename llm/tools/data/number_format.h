// Number formats of spreadsheets: the text that a cell shows for its number, such as "12,50 €" or "3. Mai 2024".
// Formats are those of ECMA-376, part 1, 18.8.31. Pure.
#ifndef LLM_TOOLS_DATA_NUMBER_FORMAT_H
#define LLM_TOOLS_DATA_NUMBER_FORMAT_H

#include <stdbool.h>

#include "llm/tools/data/format_parts.h"
#include "tools/text/text_buffer.h"

// The code of a format that files name by number only; NULL: none.
const char *number_format_code(unsigned id);
// `since_1904`: the file counts days from 1904 on, as old Macs do. `region`: of the program that saved it; NULL: it
// follows from the format, if it does. A format's own language goes first for the names of months and days.
void number_format(const char *code, double value, bool since_1904, const struct region *region, char out[NUMBER_TEXT]);
// Rewrites a cell's text as the format shows it. False if it hides the text.
bool number_format_text(const char *code, struct text_buffer *text);

#endif
