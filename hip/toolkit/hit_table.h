// Reader of a recorder's table of hits (hip/user/device/hit_cells.inc). Members of a mesh have summed it, so it is
// untrusted. Pure; any thread.
#ifndef HIP_TOOLKIT_HIT_TABLE_H
#define HIP_TOOLKIT_HIT_TABLE_H

#include <stddef.h>
#include <stdint.h>

#include "core/error.h"
#include "hip/user/device/hit_cells.inc"

struct hit_record {
    uint32_t block, barriers, serial;
    uint16_t thread, site;
    uint64_t inputs[MYCEL_HIT_INPUTS];
};

static inline uint64_t hit_table_words(uint32_t third)
{
    return (1 + (uint64_t)MYCEL_HIT_COPIES * third) * MYCEL_HIT_WORDS;
}

// The records that a large table almost surely gives back. At 0.82 of its cells it almost never does.
static inline uint64_t hit_table_capacity(uint32_t third)
{
    return (uint64_t)MYCEL_HIT_COPIES * third * 3 / 4;
}

// Takes all `table[0]` records out of the table, whose cells are undefined afterwards. They are sorted as one core
// makes them: by block, barriers passed, thread, and the thread's own count. The caller frees them.
// TOO_LARGE: the table has too many, or some share all their cells. MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err hit_table_read(uint64_t *table, uint64_t shape, struct hit_record **records);

#endif
