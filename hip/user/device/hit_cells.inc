// Hit table: the total in which a recorder (hit_recorder.h) leaves its records. C and C++.
//
// It is an invertible Bloom lookup table (Goodrich and Mitzenmacher, 2011) without deletions. Each record is added to
// one cell in each third of the table. So tables are merged as any sums of integers are, in any order, and have the
// same bits on every device. A cell that has one record gives it away, and it is then subtracted from its other two.
//
//   table   the number of records | 3 unused words | 3 x `third` cells
//   cell    the sums of its records' four words
//   record  block << 32 | thread << 22 | 1; barriers passed << 32 | the thread's earlier records << 12 | site; 2 inputs
//   shape   salt << 32 | `third`
#ifndef HIP_USER_DEVICE_HIT_CELLS_INC
#define HIP_USER_DEVICE_HIT_CELLS_INC

enum {
    MYCEL_HIT_WORDS = 4,  // of a record, a cell, and the table's head
    MYCEL_HIT_INPUTS = 2,
    MYCEL_HIT_COPIES = 3,
    MYCEL_HIT_COUNT_BITS = 22,  // a table is read only if it has fewer records than cells, so no count overflows
    MYCEL_HIT_SITE_BITS = 12,
    MYCEL_HIT_SERIAL_BITS = 20,
};

#ifndef MYCEL_INLINE
#define MYCEL_HIT_FUNCTION static inline
#else
#define MYCEL_HIT_FUNCTION MYCEL_INLINE
#endif

MYCEL_HIT_FUNCTION uint64_t mycel_hit_mix(uint64_t x)  // the finaliser of SplitMix64
{
    x = (x ^ x >> 30) * 0xbf58476d1ce4e5b9ul;
    x = (x ^ x >> 27) * 0x94d049bb133111ebul;
    return x ^ x >> 31;
}

// The first word of the cell that has this copy of a record.
MYCEL_HIT_FUNCTION uint64_t mycel_hit_cell(uint64_t shape, uint64_t place, uint64_t order, unsigned copy)
{
    const uint64_t third = (unsigned)shape;
    const uint64_t hash = mycel_hit_mix(mycel_hit_mix(place + (shape >> 32) * 4 + copy) ^ order);
    return (1 + copy * third + ((hash >> 32) * third >> 32)) * MYCEL_HIT_WORDS;
}

#endif
