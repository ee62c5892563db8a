// Entry of an image, behind the user's source. The driver defines MYCEL_LAUNCH as the call of the user's kernel, and
// MYCEL_FIBERS if its threads wait for each other; MYCEL_MARKS if the module will get marks (marks.h); MYCEL_POLLS if
// they may wait in loops (waiting.h), and then MYCEL_STEADY as 0 or 1 (steady_loops.h).

MYCEL_SOURCE_END

struct mycel_argument {
    uint64_t bits;
    int parameter;
    template <class T> __device__ operator T() const
    {
        if constexpr (__is_empty(T)) {
            return __builtin_bit_cast(T, '\0');
        } else if constexpr (__is_class(T) || __is_union(T)) {  // a struct by value is an input
            return *operator T *();
        } else {
            T value;
            __builtin_memcpy(&value, &bits, sizeof value);
            return value;
        }
    }
    template <class T> __device__ operator T *() const
    {
#ifdef MYCEL_GPU
        return (T *)(__attribute__((address_space(1))) char *)bits;  // global memory, which is faster to reach
#elif defined(MYCEL_USAGE)
        return (T *)mycel_pointer(parameter);
#else
        return (T *)bits;
#endif
    }
};
#if defined(MYCEL_USAGE)
#define MYCEL_ARGUMENT(i) mycel_argument{mycel_number(i), i}
#elif defined(MYCEL_GPU)
// In a launch of several parts, each has its own totals (hip/user/formats/buffers.h).
MYCEL_INLINE uint64_t mycel_of_part(uint64_t value, uint64_t parts, unsigned first_block)
{
    if (!parts) return value;
    const unsigned part = ((mycel_block() - first_block) * (unsigned)parts + (unsigned)(parts >> 32)) / mycel_blocks();
    return ((const __attribute__((address_space(1))) uint64_t *)value)[part];
}
#define MYCEL_ARGUMENT(i)                                                                                            \
    mycel_argument{mycel_of_part(mycel_this.values[i], MYCEL_TABLED >> i & 1 ? mycel_this.values[31] : 0, \
                                 mycel_this.first_block), i}
#else
#define MYCEL_ARGUMENT(i) mycel_argument{mycel_this.values[i], i}
#endif

// The helpers of hip/user/formats/buffers.h. CPUs need no scan, and fill at each call.
#if defined(MYCEL_GPU) && defined(MYCEL_RUNNING_SUMS)
#define MYCEL_SCAN                                                                                               \
    if (!mycel_this.blocks && !mycel_this.over) {                                                                \
        const unsigned blocks = mycel_this.first_block, first = (mycel_block() - blocks) * MYCEL_THREADS;        \
        mycel_end_sums(MYCEL_TABLE, mycel_this.values[0], mycel_this.values[1], mycel_this.values[2],            \
                       first + mycel_thread(), blocks * MYCEL_THREADS);                                          \
        return;                                                                                                  \
    }
#elif defined(MYCEL_GPU)
#define MYCEL_SCAN                                                                                                  \
    if (!mycel_this.blocks && !mycel_this.over) {                                                                   \
        const uint64_t *now = MYCEL_ARGUMENT(0), *before = MYCEL_ARGUMENT(1), words = mycel_this.values[2];         \
        char *marks = MYCEL_ARGUMENT(4);                                                                            \
        const unsigned blocks = mycel_this.first_block, first = (mycel_block() - blocks) * MYCEL_THREADS;           \
        _Pragma("nounroll") for (uint64_t k = first + mycel_thread(); k < words; k += blocks * MYCEL_THREADS)       \
            if (now[k] != (mycel_this.values[1] ? before[k] : 0)) marks[k >> mycel_this.values[3]] = 1;             \
        return;                                                                                                     \
    }
#endif
#ifndef MYCEL_SYMBOLS
#define MYCEL_FILL
#elif defined(MYCEL_USAGE)
extern "C" void mycel_fill(void *variable);  // or the optimiser would take it for zeros
#define MYCEL_SYMBOL(name, i) mycel_fill((void *)&::name);
#define MYCEL_FILL            MYCEL_SYMBOLS
#elif defined(MYCEL_GPU)
#define MYCEL_SYMBOL(name, i)                                                \
    for (unsigned k = mycel_thread(); k < sizeof ::name; k += MYCEL_THREADS) \
        ((char *)&::name)[k] = MYCEL_ARGUMENT(i).operator char *()[k];
#define MYCEL_FILL            \
    if (!mycel_this.blocks) { \
        MYCEL_SYMBOLS return; \
    }
#else
#define MYCEL_SYMBOL(name, i) __builtin_memcpy((void *)&::name, (const void *)mycel_this.values[i], sizeof ::name);
#define MYCEL_FILL            MYCEL_SYMBOLS if (!mycel_this.blocks) return
#endif

#ifdef MYCEL_GPU
#define MYCEL_MARK static inline __attribute__((device, always_inline))
#else
#define MYCEL_MARK static inline __attribute__((always_inline))
#endif
#ifdef MYCEL_MARKS
MYCEL_MARK void mycel_mark_loop() { asm volatile(""); }
#if defined(MYCEL_NVIDIA)
MYCEL_MARK void mycel_mark_step() { mycel_shuffle(0, MYCEL_BALLOT); }
#elif defined(MYCEL_AMD) || defined(MYCEL_LANES)
MYCEL_MARK void mycel_mark_step() { asm volatile(""); }
#else
MYCEL_MARK void mycel_mark_step();
#endif
#if defined(MYCEL_NVIDIA) && defined(MYCEL_PLACES)
// The entry declares the register. Its lowest bit is mycel_exchange's.
MYCEL_MARK void mycel_mark_move(long by)
{
    if (by) asm volatile("add.s32 %%mycel_place, %%mycel_place, %0;" : : "r"(2 * (int)by));
}
MYCEL_MARK void mycel_mark_meet() { mycel_shuffle(0, 0); }
#define MYCEL_PLACE_MARKS mycel_mark_move(0), mycel_mark_meet()
#elif defined(MYCEL_GPU) || defined(MYCEL_LANES)
#define MYCEL_PLACE_MARKS (void)0
#else
MYCEL_MARK void mycel_mark_move(long by);
MYCEL_MARK void mycel_mark_meet();
#define MYCEL_PLACE_MARKS mycel_mark_move(0), mycel_mark_meet()
#endif
#ifdef MYCEL_POLLS
#define MYCEL_POLL_MARKS mycel_mark_poll(nullptr, 0), mycel_mark_progress(), mycel_mark_fence()
#else
#define MYCEL_POLL_MARKS (void)0
#endif
// Clang writes only functions that are used.
#define MYCEL_RUN \
    if (mycel_thread() & 0) mycel_mark_loop(), mycel_mark_step(), MYCEL_PLACE_MARKS, MYCEL_POLL_MARKS; \
    MYCEL_LAUNCH
#else
#define MYCEL_RUN MYCEL_LAUNCH
#endif

#if defined(MYCEL_GPU) && defined(MYCEL_BOXES)
// A box's blocks have their places from the GPU. One branch leads to the divisions of a range, and to a scan, whose
// call has no grid. The kernel can't reach a variable of the entry, so it has its own divisions, which the optimiser
// replaces by what it is told here.
#define MYCEL_BEGIN                                                                        \
    {                                                                                      \
        unsigned x = mycel_launched_x(), y = mycel_launched_y(), z = mycel_launched_z();   \
        if (__builtin_expect(x >= mycel_blocks_x(), 0)) {                                  \
            MYCEL_SCAN;                                                                    \
            const unsigned row = x / mycel_blocks_x();                                     \
            x %= mycel_blocks_x(), y = row % mycel_blocks_y(), z = row / mycel_blocks_y(); \
        }                                                                                  \
        MYCEL_FILL;                                                                        \
        mycel_assume_place(x, y, z + MYCEL_INDEX_Z);                                       \
    }
MYCEL_INLINE void mycel_assume_place(unsigned x, unsigned y, unsigned z)
{
    const unsigned divided_x = mycel_block_x(), divided_y = mycel_block_y(), divided_z = mycel_block_z();
    __builtin_assume(divided_x == x);
    __builtin_assume(divided_y == y);
    __builtin_assume(divided_z == z);
}
#else
#define MYCEL_BEGIN MYCEL_SCAN; MYCEL_FILL
#endif

#ifdef MYCEL_HAS_SHARED_PAIRS  // link.inc
#define MYCEL_BEGIN_PAIRS mycel_begin_shared_pairs()
#else
#define MYCEL_BEGIN_PAIRS
#endif

#if defined(MYCEL_USAGE)
extern "C" void mycel_one_thread() { MYCEL_FILL; MYCEL_RUN; }
#elif defined(MYCEL_AMD)
extern "C" __attribute__((global, amdgpu_flat_work_group_size(MYCEL_THREADS, MYCEL_THREADS))) void
mycel_kernel(const mycel_call mycel_this)
{
    MYCEL_BEGIN;
    MYCEL_BEGIN_PAIRS;
    MYCEL_RUN;
}
#elif defined(MYCEL_NVIDIA)
extern "C" __attribute__((global, launch_bounds(MYCEL_THREADS))) void mycel_kernel(const mycel_call mycel_this)
{
#ifdef MYCEL_NATIVE  // for readers of the PTX, which then may have instructions without fixed bits
    asm volatile("// mycel: native");
#endif
#ifdef MYCEL_PLACES
    asm volatile(".reg .b32 %mycel_place;\nmov.b32 %mycel_place, 0;");
#endif
    MYCEL_BEGIN;
    MYCEL_BEGIN_PAIRS;
    MYCEL_RUN;
}
#else
// ---- CPUs: a block is a number of units, each one thread, or MYCEL_LANES threads in vector registers ----

#if defined(MYCEL_DIVIDES_WIDE) && defined(MYCEL_X86) && !defined(MYCEL_TRACES_THREADS)
#include "mycel_wide_division.h"
#endif

// MYCEL_THREADS and MYCEL_UNITS are the limits of these.
#ifdef MYCEL_ANY_BLOCK  // link.inc
#define MYCEL_USED_THREADS mycel_block_width()
#else
#define MYCEL_USED_THREADS MYCEL_THREADS
#endif
#define MYCEL_USED_UNITS ((MYCEL_USED_THREADS + MYCEL_LANES - 1) / MYCEL_LANES)

// The threads in one of the vectoriser's rows.
#ifdef MYCEL_MIRRORED
#define MYCEL_ROW MYCEL_BLOCK_Y
#else
#define MYCEL_ROW MYCEL_BLOCK_X
#endif

#ifdef MYCEL_LANES
extern "C" void mycel_one_thread() { MYCEL_RUN; }
// The vectoriser makes it of the former. `row` counts only if each row of the block begins a unit.
extern "C" void mycel_lanes(unsigned first_thread, unsigned lanes, unsigned row = 0);
MYCEL_INLINE void mycel_unit(unsigned unit)
{
    __builtin_assume(unit <= (MYCEL_THREADS - 1) / MYCEL_LANES);  // proves most checks of bounds (lanes_bounds.h)
    const bool whole = MYCEL_THREADS % MYCEL_LANES == 0 || unit < MYCEL_USED_THREADS / MYCEL_LANES;
    mycel_lanes(unit * MYCEL_LANES, whole ? ~0u : (1u << MYCEL_USED_THREADS % MYCEL_LANES) - 1);
}
#if MYCEL_BLOCK_ROWS > 1 && MYCEL_ROW % 8 && !defined(MYCEL_FIBERS)
// The vectoriser may let each row of the block begin a unit. It defines this as their width then, and otherwise as 0.
extern "C" __attribute__((const)) unsigned mycel_row_width();
#define MYCEL_MAY_PAD
#endif
#else
#define MYCEL_LANES 1
MYCEL_INLINE void mycel_unit(unsigned) { MYCEL_RUN; }
#endif
enum { MYCEL_UNITS = (MYCEL_THREADS + MYCEL_LANES - 1) / MYCEL_LANES };

#ifndef MYCEL_FIBERS
// A block's units form runs, one for each of its rows if a row begins a unit. Otherwise each unit is a run.
#ifdef MYCEL_MAY_PAD
MYCEL_INLINE unsigned mycel_runs() { return mycel_row_width() ? MYCEL_THREADS / MYCEL_ROW : MYCEL_UNITS; }
MYCEL_INLINE unsigned mycel_run_units() { return mycel_row_width() ? (MYCEL_ROW - 1) / mycel_row_width() + 1 : 1; }
MYCEL_INLINE void mycel_unit_of_run(unsigned run, unsigned unit)
{
    const unsigned width = mycel_row_width(), column = unit * width, rest = MYCEL_ROW - column;
    if (!width) return mycel_unit(run);
    __builtin_assume(run < MYCEL_THREADS / MYCEL_ROW && column < MYCEL_ROW);
    mycel_lanes(run * MYCEL_ROW + column, rest >= width ? ~0u : (1u << MYCEL_ROW % width) - 1, run);
}
#else
MYCEL_INLINE unsigned mycel_run_units() { return MYCEL_ROW % MYCEL_LANES ? 1 : MYCEL_ROW / MYCEL_LANES; }
MYCEL_INLINE unsigned mycel_runs() { return MYCEL_USED_UNITS / mycel_run_units(); }
MYCEL_INLINE void mycel_unit_of_run(unsigned run, unsigned unit) { mycel_unit(run * mycel_run_units() + unit); }
#endif
#endif

#ifdef MYCEL_FIBERS
#include "mycel_fibers.h"
#elif defined(MYCEL_TRACES_THREADS)
MYCEL_INLINE void mycel_run_block(char *stacks, bool reverse)
{
    const unsigned only = ((const mycel_block_turn *)stacks)->only_thread;
#pragma clang loop unroll(disable)
    for (unsigned turn = only ? only - 1 : 0; turn < (only ? only : MYCEL_USED_UNITS); turn++) {
        const unsigned unit = reverse ? MYCEL_USED_UNITS - 1 - turn : turn;
        MYCEL_TRACE(THREAD, unit);
        mycel_unit(mycel_this_unit = unit);
    }
}
#elif defined(MYCEL_MAY_PAD)
MYCEL_INLINE void mycel_run_block(char *, bool reverse)
{
    const unsigned step = reverse ? -1 : 1;
#pragma clang loop unroll(disable)
    for (unsigned run = reverse ? mycel_runs() - 1 : 0; run < mycel_runs(); run += step) {
#pragma clang loop unroll(disable)
        for (unsigned unit = reverse ? mycel_run_units() - 1 : 0; unit < mycel_run_units(); unit += step)
            mycel_unit_of_run(run, unit);
    }
}
#else
MYCEL_INLINE void mycel_run_block(char *, bool reverse)
{
    const unsigned step = reverse ? -1 : 1;
#pragma clang loop unroll(disable)
    for (unsigned unit = reverse ? MYCEL_USED_UNITS - 1 : 0; unit < MYCEL_USED_UNITS; unit += step)
        mycel_unit(mycel_this_unit = unit);
}
#endif

// Number by number, so that each becomes a variable whose address isn't taken. Otherwise any store of the kernel might
// change them, and each unit would read its arguments and compute all that follows from them again.
template <unsigned k = 0> MYCEL_INLINE void mycel_take(const mycel_call *call)
{
    if constexpr (k < sizeof call->values / sizeof *call->values) {
        mycel_this.values[k] = call->values[k];
#if MYCEL_ROWS
        if constexpr (k < sizeof call->sizes / sizeof *call->sizes) mycel_this.sizes[k] = call->sizes[k];
#endif
        mycel_take<k + 1>(call);
    } else {
        mycel_this.first_block = call->first_block, mycel_this.blocks = call->blocks, mycel_this.over = call->over;
    }
}

#if MYCEL_ROWS && MYCEL_LANES > 1 && !defined(MYCEL_FIBERS)
// Without barriers, neighbouring blocks may take turns row by row. Each array is then read in a few long runs, which
// processors foresee, and not in a short one for each row of the block. A block with loops mostly reads data again,
// as in a product of matrices, and so runs alone.
extern "C" bool mycel_has_loops();  // the vectoriser defines it
enum { MYCEL_ABREAST = 1024 };

// A rectangle of blocks within one plane of the grid.
struct mycel_patch {
    unsigned block, x, y, width, height;
};

MYCEL_INLINE void mycel_run_of_block(mycel_patch p, unsigned dx, unsigned dy, unsigned run, char *stacks, bool reverse)
{
    *(volatile unsigned *)stacks = mycel_this_block = p.block + dy * mycel_blocks_x() + dx;
    mycel_this_x = p.x + dx;
    mycel_this_y = p.y + dy;
#pragma clang loop unroll(disable)
    for (unsigned unit = reverse ? mycel_run_units() - 1 : 0; unit < mycel_run_units(); unit += reverse ? -1 : 1)
        mycel_unit_of_run(run, unit);
}

MYCEL_INLINE void mycel_run_abreast(unsigned count, char *stacks, bool reverse)
{
#ifdef MYCEL_MIRRORED  // then the blocks of a column take turns
    constexpr bool is_mirrored = true;
#else
    constexpr bool is_mirrored = false;
#endif
    const auto least = [](unsigned a, unsigned b) { return a < b ? a : b; };
    mycel_patch p;
    for (unsigned k = 0; k < count; k += p.width * p.height) {
        const unsigned left = reverse ? 1 : count - k, block = mycel_this.first_block + (reverse ? count - 1 - k : k);
        const unsigned row = block / mycel_blocks_x(), x = block % mycel_blocks_x();
        p = {block, x, row % mycel_blocks_y(), least(left, mycel_blocks_x() - x), 1};
        if (!is_mirrored) p.width = least(p.width, MYCEL_ABREAST);
        if (is_mirrored && p.width == mycel_blocks_x())
            p.height = least(least(left / p.width, mycel_blocks_y() - p.y), MYCEL_ABREAST);
        mycel_this_z = row / mycel_blocks_y();
#pragma clang loop unroll(disable)
        for (unsigned line = 0; line < (is_mirrored ? p.width : 1); line++) {
#pragma clang loop unroll(disable)
            for (unsigned run = reverse ? mycel_runs() - 1 : 0; run < mycel_runs(); run += reverse ? -1 : 1) {
#pragma clang loop unroll(disable)
                for (unsigned next = 0; next < (is_mirrored ? p.height : p.width); next++)
                    mycel_run_of_block(p, is_mirrored ? line : next, is_mirrored ? next : 0, run, stacks, reverse);
            }
        }
    }
}
#endif

extern "C" void mycel_kernel(const mycel_call *call, unsigned count, char *stacks, unsigned reverse)
{
#ifdef MYCEL_POLLS  // `count` is 1
    mycel_this_turn = (mycel_block_turn *)stacks;
    mycel_this_turn->is_steady = MYCEL_STEADY;
    if (mycel_this_turn->is_waiting)
        return mycel_this_turn->is_waiting = false, mycel_switch(MYCEL_UNITS, mycel_poller);
#endif
#ifdef MYCEL_IS_LOCKING  // link.inc
    mycel_is_locking = ((const mycel_block_turn *)stacks)->locks_atomics;
#endif
#ifdef MYCEL_SUMS_LANES  // link.inc
    mycel_summing_turn = (const mycel_block_turn *)stacks;
#endif
#ifdef MYCEL_MAY_COUNT_TOTALS  // link.inc
    mycel_counts_totals = ((const mycel_block_turn *)stacks)->counts_totals;
#endif
#if defined(MYCEL_TRACES_THREADS) && defined(MYCEL_MAY_SIGNAL)
    ((mycel_block_turn *)stacks)->signals = MYCEL_SIGNALS_READ;
#elif defined(MYCEL_TRACES_THREADS)
    ((mycel_block_turn *)stacks)->signals = MYCEL_SIGNALS_UNREAD;
#endif
#if defined(MYCEL_TRACES_THREADS) && defined(MYCEL_EXPECTS_WAVES)
    ((mycel_block_turn *)stacks)->expects_waves = true;
#endif
#ifdef MYCEL_ANY_BLOCK
    mycel_this_width = call->over / call->blocks;
#endif
    mycel_take(call);
    MYCEL_FILL;
#if MYCEL_ROWS && MYCEL_LANES > 1 && !defined(MYCEL_FIBERS)
    if (!mycel_has_loops()) return mycel_run_abreast(count, stacks, reverse);
#endif
#pragma clang loop unroll(disable)  // or Clang copies the kernel for the first block
    for (unsigned k = 0, x = 0, y = 0, z = 0; k < count; k++) {
        mycel_this_block = mycel_this.first_block + (reverse ? count - 1 - k : k);
        *(volatile unsigned *)stacks = mycel_this_block;  // for the report of a fault
#if MYCEL_ROWS
        // A light block takes little longer than two divisions, so they are only for the first one.
        if (!k || reverse) {
            const unsigned row = mycel_this_block / mycel_blocks_x();
            x = mycel_this_block % mycel_blocks_x(), y = row % mycel_blocks_y(), z = row / mycel_blocks_y();
        } else if (++x == mycel_blocks_x()) {
            x = 0;
            if (++y == mycel_blocks_y()) y = 0, z++;
        }
        mycel_this_x = x, mycel_this_y = y, mycel_this_z = z;
#endif
        mycel_run_block(stacks, reverse);
    }
}
#endif
