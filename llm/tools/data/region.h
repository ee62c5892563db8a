// Regional settings of spreadsheet programs: notation of numbers and dates. A file has this nowhere: it follows from
// the language in which the program saved it, or from the number format. Pure.
#ifndef LLM_TOOLS_DATA_REGION_H
#define LLM_TOOLS_DATA_REGION_H

#include <stdint.h>

#include "core/bytes.h"

struct region {
    uint8_t lcid;        // low ten bits of Microsoft's language number
    const char *sheets;  // Excel's word for "worksheets", which it writes into its files
    const char *point;   // decimal separator, and that of thousands
    const char *thousands;
    const char *date;    // format of a short date
    const char *months;  // names, separated by spaces
    const char *short_months;
    const char *days;  // from Sunday on
    const char *short_days;
    const char *tag;        // of the language (BCP 47)
    const char *long_date;  // formats of the system's long date and time
    const char *time;
    const char *months_alone;  // where they have another form without a day; or NULL
};

// Without a known language: numbers as the format has them, and dates as ISO 8601, since 01/02 could be two days.
const struct region *region_unknown(void);
// NULL: another language.
const struct region *region_of_lcid(unsigned lcid);
// `tag`: "de" or "de-AT".
const struct region *region_of_tag(const char *tag);
const struct region *region_of_sheets(struct slice word);
// The n-th of a row of names, from 0.
struct slice region_name(const char *names, unsigned n);

#endif
