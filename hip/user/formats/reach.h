// Reach of a launch: the bytes of each pointer argument that a range of blocks may read and write. The compiler turns
// the kernel's indices, and the conditions around its accesses, into a program (reach_program.h), which the bundle
// carries. Running it on sets of intervals, with the launch's numbers, gives the ranges; strides (reach_strides.h)
// narrow these to spans. Both may be too wide, and are never too narrow: an index that is loaded from memory reaches
// all of its array. Pure; any thread.
//
//   program   any number of nodes, each: u8 operation | u8 bits of its value | u16 a | u16 b | u64 number
//
// `a` and `b` are earlier nodes. The first node is REACH_ANY.
//
// Two reads of no parameter, which releases up to 1.5 ignore, describe a grid-stride loop (stride_loop.h). The high
// half of their `number` has bits of enum reach_note.
#ifndef HIP_USER_FORMATS_REACH_H
#define HIP_USER_FORMATS_REACH_H

#include "hip/user/formats/box.h"
#include "hip/user/formats/buffers.h"
#include "hip/user/formats/reach_piece.h"

enum { KERNEL_RANGES_MAX = 48, REACH_NODES_MAX = 2048, REACH_NODE_SIZE = 14, REACH_SET_MAX = 4 };
enum { REACH_PIECES_MAX = 4096, REACH_ACCESSES_MAX = 1024 };  // what doesn't fit loses its strides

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
        bool is_strided;  // it has only those numbers of its intervals that are in one of its pieces
        uint8_t piece_count;
        uint16_t first_piece;
    } values[REACH_NODES_MAX];  // of the program's nodes, while it runs
    uint32_t piece_count, access_count;
    uint32_t unlisted[2];  // a bit for each parameter of which `accesses` lacks reads; writes
    struct reach_piece pieces[REACH_PIECES_MAX];
    struct reach_access {
        struct reach_piece bytes;
        uint32_t parameters;
        bool writes;
    } accesses[REACH_ACCESSES_MAX];
};

// For `blocks` blocks from call->first_block on; `call` has the launch's numbers and grid (kernel_call_of). The bundle
// is untrusted; without a valid program, each argument reaches everything.
void kernel_reach_find(struct kernel_reach *reach, const struct kernel_bundle *b, const struct kernel_call *call,
                       uint32_t blocks);

// As kernel_reach_find, for a box that isn't empty. It ignores call->first_block.
void kernel_reach_find_box(struct kernel_reach *reach, const struct kernel_bundle *b, const struct kernel_call *call,
                           const struct kernel_box *box);
// The same for the first thread of each of its blocks.
void kernel_reach_find_first_threads(struct kernel_reach *reach, const struct kernel_bundle *b,
                                     const struct kernel_call *call, const struct kernel_box *box);
struct kernel_stride_loop {
    bool exists, is_elastic;
    uint32_t axis;
    uint32_t blocks;  // along it, with which threads have one iteration, or as few as their counter allows; 0: unknown
};

// For a launch with the call's numbers and grid. It overwrites `reach`.
struct kernel_stride_loop kernel_reach_stride_loop(struct kernel_reach *reach, const struct kernel_bundle *b,
                                                   const struct kernel_call *call);
bool kernel_reach_has_stride_loop(const struct kernel_bundle *b);
// Returns a bit for each parameter whose number may change the reach.
uint32_t kernel_reach_numbers(const struct kernel_bundle *b);
// Returns the bitwise or of the sizes of a parameter's stores; one whose size isn't known counts as 1.
uint64_t kernel_reach_write_sizes(const struct kernel_bundle *b, uint32_t parameter);

struct kernel_range {
    uint64_t begin, end;
};

// Strided bytes of an array: those x from `begin` up to `end` for which (x - phase) mod period < width. A solid span
// has all of them, and its last three fields are 0. In any other, phase < period and 0 < width < period.
struct kernel_span {
    uint64_t begin, end, period, phase, width;
};

enum { KERNEL_SPANS_MAX = 64 };

// Returns the number of spans that hold all bytes which the parameter may read, or write, in an array of `size` bytes,
// if it points `offset` bytes into that. None is empty, each begins and ends with one of its bytes, and they ascend by
// `begin`. Only spans with different periods may overlap. Gaps of up to 64 bytes, or an eighth of a run, are filled.
uint32_t kernel_reach_spans(const struct kernel_reach *reach, uint32_t parameter, bool writes, uint64_t offset,
                            uint64_t size, struct kernel_span spans[KERNEL_SPANS_MAX]);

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

enum reach_note {
    REACH_NOTE_AXIS = 3,   // a mask
    REACH_NOTE_RANGE = 4,  // the counter goes from a up to b, which it doesn't reach
    REACH_NOTE_STEP = 8,   // it grows by a
    REACH_NOTE_ELASTIC = 16,
};

enum reach_input {  // below these: a parameter's bits
    REACH_OVER = KERNEL_PARAMETERS_MAX,
    REACH_BLOCK,                   // x, y and z, as in the next two
    REACH_GRID = REACH_BLOCK + 3,  // blocks
    REACH_AXES = REACH_GRID + 3,   // threads
    REACH_THREAD = REACH_AXES + 3,
    REACH_INPUTS,
};

#endif
