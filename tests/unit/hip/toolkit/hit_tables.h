// Writes records into a table of hits, by the layout of hip/user/device/hit_cells.inc.
#ifndef TESTS_UNIT_HIP_TOOLKIT_HIT_TABLES_H
#define TESTS_UNIT_HIP_TOOLKIT_HIT_TABLES_H

#include "hip/toolkit/hit_table.h"

static inline void add_record(uint64_t *table, uint64_t shape, struct hit_record r)
{
    const uint64_t words[] = {(uint64_t)r.block << 32 | (uint64_t)r.thread << 22 | 1,
                              (uint64_t)r.barriers << 32 | r.serial << 12 | r.site, r.inputs[0], r.inputs[1]};
    table[0]++;
    for (unsigned copy = 0; copy < MYCEL_HIT_COPIES; copy++)
        for (unsigned k = 0; k < MYCEL_HIT_WORDS; k++)
            table[mycel_hit_cell(shape, words[0], words[1], copy) + k] += words[k];
}

#endif
