// Reach of a launch: the bytes of each pointer argument that a range of blocks may read and write. The compiler turns
// the kernel's indices, and the conditions around its accesses, into a program (reach_program.h), which the bundle
// carries. Running it on sets of intervals, with the launch's numbers, gives the ranges. They may be too wide, and are
// never too narrow: an index that is loaded from memory reaches all of its array. Pure; any thread.
//
//   program   any number of nodes, each: u8 operation | u8 bits of its value | u16 a | u16 b | u64 number
//
// `a` and `b` are earlier nodes. The first node is REACH_ANY.
#ifndef HIP_USER_REACH_H
#define HIP_USER_REACH_H

#include "hip/user/buffers.h"

enum { KERNEL_RANGES_MAX = 48, REACH_NODES_MAX = 2048, REACH_NODE_SIZE = 14, REACH_SET_MAX = 4 };

struct kernel_interval {
    int64_t low, high;  // both belong to it
};

// Bytes from an argument's address, ascending and apart. More than fit are joined where they are closest.
struct kernel_ranges {
    uint32_t count;
    struct kernel_interval of[KERNEL_RANGES_MAX + 1];
};

// It is too large for a stack, and needs no initial value.
struct kernel_reach {
    struct kernel_ranges read[KERNEL_PARAMETERS_MAX], written[KERNEL_PARAMETERS_MAX];  // an atomic does both
    struct reach_set {
        uint32_t count, bits;
        struct kernel_interval of[REACH_SET_MAX + 1];
    } values[REACH_NODES_MAX];  // of the program's nodes, while it runs
};

// For `blocks` blocks from call->first_block on; `call` has the launch's numbers and grid (kernel_call_of). The bundle
// is untrusted; without a valid program, each argument reaches everything.
void kernel_reach_find(struct kernel_reach *reach, const struct kernel_bundle *b, const struct kernel_call *call,
                       uint32_t blocks);

struct kernel_range {
    uint64_t begin, end;
};

// The part of an interval that lies in an array of `size` bytes, if the argument points `offset` bytes into that.
struct kernel_range kernel_range_within(struct kernel_interval i, uint64_t offset, uint64_t size);
// Widens `hull`, which may be empty, to all of these that lies in an array of `size` bytes.
struct kernel_range kernel_ranges_hull(struct kernel_range hull, const struct kernel_ranges *r, uint64_t size);

// Operations from REACH_UDIV on see their operands without a sign. The numbers are part of the bundle's format.
// clang-format off
enum reach_operation {
    REACH_ANY, REACH_CONSTANT,
    REACH_INPUT,                // `number` is an enum reach_input
    REACH_READ, REACH_WRITE,    // b bytes at offset a of the parameters in the mask `number`
    REACH_EITHER,
    REACH_WHEN,                 // a, unless b is empty
    REACH_BEYOND,               // empty if a lies within b
    REACH_ONWARDS,              // a, and all that steps of b reach from there without a signed overflow
    REACH_ADD, REACH_SUB, REACH_MUL, REACH_SHL, REACH_ASHR, REACH_SDIV, REACH_SREM, REACH_SMIN, REACH_SMAX,
    REACH_RESIZE,               // extends a's sign, or cuts its high bits
    REACH_EQ, REACH_NE, REACH_SLT, REACH_SLE, REACH_SGT, REACH_SGE,  // those of a that compare so with one of b
    REACH_UDIV, REACH_UREM, REACH_LSHR, REACH_AND, REACH_OR, REACH_XOR, REACH_UMIN, REACH_UMAX, REACH_ZEXT,
    REACH_ULT, REACH_ULE, REACH_UGT, REACH_UGE,
    REACH_OPERATIONS,
};
// clang-format on

enum reach_input {  // below these: a parameter's bits
    REACH_OVER = KERNEL_PARAMETERS_MAX,
    REACH_BLOCK,                   // x, y and z, as in the next two
    REACH_GRID = REACH_BLOCK + 3,  // blocks
    REACH_AXES = REACH_GRID + 3,   // threads
    REACH_THREAD = REACH_AXES + 3,
    REACH_INPUTS,
};

#endif
