// Address table: what a program's kernel needs on a GPU beside its arguments. It lies in the GPU's memory, at the
// address of KERNEL_VALUE_TABLE, and has a row for each array that the launch reaches. Two kinds of kernels read it:
//
//   one that follows or stores pointers   knows its arrays by the program's addresses, as on the cores, and asks the
//                                         table for the distance to their copies (translation.h)
//   one with running sums                 finds the exact total behind each element (device/sums.inc)
//
// In front of it lie its *zones*, which spare most searches for a row. Each has 64 bits for 32 GiB of addresses: the
// shift of the only array there, 0 without one, or KERNEL_ZONE_IS_MIXED. Runtimes up to 2.0 write none, so a kernel
// reads them only if it was compiled with the macro MYCEL_ZONES.
//
// Rows have the addresses that the kernel knows. They ascend, and don't overlap. This is C and C++.
#ifndef HIP_USER_DEVICE_ADDRESS_TABLE_H
#define HIP_USER_DEVICE_ADDRESS_TABLE_H

enum {
    KERNEL_SUM_LOCKS = 1 << 14,  // of 32 bits
    KERNEL_SUM_FLOAT_SCALE = 16,
    KERNEL_SUM_DOUBLE_SCALE = 40,
    KERNEL_SUM_PAIR_SIZE = 16,
    KERNEL_SUM_HAS_PAIRS = 1,  // a bit in a row's `sums`
    KERNEL_ZONES = 1 << 13,
    KERNEL_ZONE_BITS = 35,
    KERNEL_ZONE_IS_MIXED = 1,
};

// A program's own runtime writes these, while the installed mycel compiles its kernels. So the layout must stay.
struct kernel_table_row {
    unsigned long low, high;  // a pointer from `low` up to `high` belongs to the array
    union {
        unsigned long shift;  // from there to the copy
        unsigned long pairs;  // with KERNEL_SUM_HAS_PAIRS: as `sums`, for its elements' pairs, which lie side by side
    };
    unsigned long begin, end;  // of the array's bytes
    unsigned long sums;        // the entry of its byte k lies at sums + k * scale; 0: it has none
};

// Its rows follow.
struct kernel_table {
    unsigned long assertion;  // its low half gets the number of a failed assert
    unsigned long row_count;
    unsigned long locks, scale;
    unsigned long stamp;  // of the launch. An entry with another one is empty
    // Block b has the (b mod shared_blocks)-th set of entries for its shared memory.
    unsigned long shared_sums, shared_bytes, shared_blocks;
};

#endif
