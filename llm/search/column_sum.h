// Exact sum of a table's cells as people write them: "1,234.50", "-3,5 kg", "$ 12". All cells must have the same unit
// and the same decimal sign. Pure; any thread.
#ifndef LLM_SEARCH_COLUMN_SUM_H
#define LLM_SEARCH_COLUMN_SUM_H

#include <stdbool.h>
#include <stdio.h>

#include "core/bytes.h"

// The sum under one assumption about the decimal sign.
struct column_reading {
    bool failed;
    int64_t sum, last;  // in units of the last decimal place
    unsigned decimals;
};

// Begins as zeros.
struct column_sum {
    struct column_reading readings[2];  // with a decimal point; with a decimal comma
    struct slice before, behind;        // the unit; it points into the first cell
    uint64_t count;                     // cells that aren't empty
};

// Is it a number, with or without a unit?
bool column_sum_is_number(struct slice cell);
// False: the cell is no number, differs in its unit or its decimal sign from those before, or the sum is too large.
bool column_sum_add(struct column_sum *s, struct slice cell);
// Is the last of four or more cells the sum of the others?
bool column_sum_ends_with_total(const struct column_sum *s);
// Writes the sum with its unit; both sums if all cells can be read in both ways, as "1,200".
void column_sum_print(const struct column_sum *s, FILE *out);

#endif
