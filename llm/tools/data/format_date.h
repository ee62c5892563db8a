// Dates and times of spreadsheets, which are numbers of days, as a format's section shows them. Pure.
#ifndef LLM_TOOLS_DATA_FORMAT_DATE_H
#define LLM_TOOLS_DATA_FORMAT_DATE_H

#include "llm/tools/data/format_parts.h"

// False if the number is no day between 1582 and 9999. `program`: the region of the program that saved the file.
bool format_date(struct formatted *o, const struct format_section *s, double value, bool since_1904,
                 const struct region *program);
// The number of "2024-05-01", "2024-05-01T18:00:00" or "18:00:00" (ISO 8601); false for another text.
bool format_date_number(const char *text, bool since_1904, double *value);

#endif
