// The functions that a whole file's module calls (whole.inc), for one target. Clang links the module to this text, and
// inlines all of them. The driver defines MYCEL_EXACT_SUMS if each float that gets an atomicAdd is bound to an fsum.
// Otherwise it defines MYCEL_RUNNING_SUMS.

#include "mycel_operations.h"

#ifdef MYCEL_GPU
#define MYCEL_ON_DEVICE __attribute__((device))
#else
#define MYCEL_ON_DEVICE
#endif
#define MYCEL_LINK extern "C" inline MYCEL_ON_DEVICE __attribute__((always_inline))

#include "mycel_native_link.h"

#ifdef MYCEL_POLLS  // fibers.inc
static void mycel_mark_poll(const volatile void *at, unsigned size), mycel_mark_progress(), mycel_mark_swap();
static void mycel_mark_atomic(), mycel_mark_fence();
#else
MYCEL_INLINE void mycel_mark_poll(const volatile void *, unsigned) {}
MYCEL_INLINE void mycel_mark_progress() {}
MYCEL_INLINE void mycel_mark_swap() {}
MYCEL_INLINE void mycel_mark_atomic() {}
MYCEL_INLINE void mycel_mark_fence() {}
#endif

// With MYCEL_ANY_BLOCK, a block is one row of at most MYCEL_BLOCK_X threads.
#if !defined(MYCEL_ANY_BLOCK)
MYCEL_INLINE unsigned mycel_block_width() { return MYCEL_BLOCK_X; }
#elif defined(MYCEL_USAGE)
MYCEL_INLINE unsigned mycel_block_width() { return mycel_all(); }  // any number that the optimiser doesn't know
#else
static unsigned mycel_this_width;  // entry.inc sets it for each call
MYCEL_INLINE unsigned mycel_block_width()
{
    __builtin_assume(mycel_this_width <= MYCEL_BLOCK_X);
    return mycel_this_width;
}
#endif

MYCEL_INLINE unsigned mycel_grid_row(unsigned row)
{
#if defined(MYCEL_CUDA_GRID) && defined(MYCEL_LANES)
    __builtin_assume(row < 65535);  // hip/toolkit/host_launch.c refuses more, so an int made of it isn't negative
#endif
    return row;
}

#define MYCEL_ANSWERS(name, x_, y_, z_)                   \
    MYCEL_LINK unsigned mycel_link_##name##x() { return x_; } \
    MYCEL_LINK unsigned mycel_link_##name##y() { return y_; } \
    MYCEL_LINK unsigned mycel_link_##name##z() { return z_; }
MYCEL_ANSWERS(thread_, mycel_x(), mycel_y(), mycel_z())
MYCEL_ANSWERS(size_, mycel_block_width(), MYCEL_BLOCK_Y, MYCEL_BLOCK_Z)
MYCEL_ANSWERS(block_, mycel_block_x(), mycel_grid_row(mycel_block_y()), mycel_grid_row(mycel_block_z()))
MYCEL_ANSWERS(blocks_, mycel_blocks_x(), mycel_blocks_y(), mycel_blocks_z())
MYCEL_LINK unsigned mycel_link_thread() { return mycel_thread(); }
MYCEL_LINK unsigned mycel_link_threads() { return mycel_block_width() * MYCEL_BLOCK_ROWS; }
MYCEL_LINK unsigned mycel_link_block() { return mycel_block_rank(); }
MYCEL_LINK uint64_t mycel_link_number() { return mycel_index(); }
MYCEL_LINK uint64_t mycel_link_over() { return mycel_all(); }
#if defined(MYCEL_PAIRED) && defined(MYCEL_RUNNING_SUMS) && defined(MYCEL_GPU)
#define MYCEL_HAS_SHARED_PAIRS
MYCEL_INLINE void mycel_end_shared_pairs();
MYCEL_LINK void mycel_link_barrier() { mycel_barrier(); mycel_end_shared_pairs(); mycel_barrier(); }
#else
MYCEL_LINK void mycel_link_barrier() { mycel_barrier(); }
#endif
MYCEL_LINK void mycel_link_partners(unsigned mask) { mycel_name_partners(mask); }
MYCEL_LINK void mycel_link_own_warp(int inside) { mycel_require_own_warp(inside); }
MYCEL_LINK int mycel_link_shuffle(int value, unsigned lane) { return mycel_shuffle(value, lane); }

#ifdef MYCEL_GPU
MYCEL_LINK uint64_t mycel_link_clock() { __builtin_trap(); }  // a GPU leaves such a launch to the cores
#else
extern "C" uint64_t mycel_clock();
MYCEL_LINK uint64_t mycel_link_clock()
{
    mycel_mark_poll(nullptr, 0);
    mycel_mark_progress();
    return mycel_clock();
}
#endif

#if defined(MYCEL_NVIDIA)  // KERNEL_VALUE_TABLE of buffers.h
MYCEL_INLINE uint64_t mycel_table() { MYCEL_PARAMETER(uint64_t, 64, "=l", 264); }
#elif defined(MYCEL_AMD)
MYCEL_INLINE uint64_t mycel_table() { return MYCEL_CALL->values[31]; }
#endif

// It stores the number in the address table. A trap would cost a GPU its memory, so there the thread
// or its wave just ends. guards.h knows the address.
#ifdef MYCEL_USAGE
extern "C" void mycel_asserts();
#endif
MYCEL_LINK void mycel_link_assert(unsigned number)
{
#if defined(MYCEL_USAGE)
    mycel_asserts();
#elif defined(MYCEL_NVIDIA)
    *(volatile __attribute__((address_space(1))) unsigned *)mycel_table() = number;
    asm volatile("exit;" : : : "memory");
#elif defined(MYCEL_AMD)
    *(volatile __attribute__((address_space(1))) unsigned *)mycel_table() = number;
    asm volatile("s_endpgm" : : : "memory");
#else
    *(volatile unsigned *)mycel_this.values[31] = number;
    *(volatile char *)1004 = 0;
#endif
    __builtin_trap();
}

#ifndef MYCEL_ONLY_THREADS
#include "mycel_half_link.h"

MYCEL_LINK void mycel_link_add(mycel_fsum *sum, double x) { mycel_add(sum, x); }
MYCEL_LINK void mycel_link_hit(mycel_hits *hits, uint64_t value) { mycel_hit(hits, value); }

// ---- atomics. On a CPU they are plain changes, of an array or a core's copy (hip/arrays/cores/engine_atomics.c) ----

// With MYCEL_LOCKS, the engine may ask for locked instructions instead.
#if defined(MYCEL_LOCKS) && !defined(MYCEL_GPU) && !defined(MYCEL_USAGE) && !defined(MYCEL_TRACES_THREADS)
static bool mycel_is_locking;  // entry.inc sets it for each call
#define MYCEL_IS_LOCKING __builtin_expect(mycel_is_locking, 0)
#ifdef MYCEL_LANES  // the vectoriser would make plain changes of them, and declines a function that it doesn't know
extern "C" uint64_t mycel_locked(volatile void *at, int operation, uint64_t value, uint64_t expected);
template <class T, class Signed> MYCEL_INLINE T mycel_change_locked(T *at, int operation, T value, T expected)
{
    return mycel_locked(at, operation, value, expected);
}
#else
template <class T, class Signed> MYCEL_INLINE T mycel_change_locked(T *at, int operation, T value, T expected)
{
    switch (operation) {
    case MYCEL_ATOMIC_ADD: return __atomic_fetch_add(at, value, __ATOMIC_SEQ_CST);
    case MYCEL_ATOMIC_MIN: return __atomic_fetch_min((Signed *)at, (Signed)value, __ATOMIC_SEQ_CST);
    case MYCEL_ATOMIC_UNSIGNED_MIN: return __atomic_fetch_min(at, value, __ATOMIC_SEQ_CST);
    case MYCEL_ATOMIC_MAX: return __atomic_fetch_max((Signed *)at, (Signed)value, __ATOMIC_SEQ_CST);
    case MYCEL_ATOMIC_UNSIGNED_MAX: return __atomic_fetch_max(at, value, __ATOMIC_SEQ_CST);
    case MYCEL_ATOMIC_AND: return __atomic_fetch_and(at, value, __ATOMIC_SEQ_CST);
    case MYCEL_ATOMIC_OR: return __atomic_fetch_or(at, value, __ATOMIC_SEQ_CST);
    case MYCEL_ATOMIC_XOR: return __atomic_fetch_xor(at, value, __ATOMIC_SEQ_CST);
    case MYCEL_ATOMIC_SWAP: return __atomic_exchange_n(at, value, __ATOMIC_SEQ_CST);
    default: __atomic_compare_exchange_n(at, &expected, value, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);
    }
    return expected;
}
#endif
#endif

#ifdef MYCEL_USAGE
extern "C" {
__attribute__((const)) uint64_t mycel_old_value(void *at);  // stays only where the value is used
// For waiting.h: it stays in its loop.
__attribute__((pure)) uint64_t mycel_polled(uint64_t old, int operation, uint64_t value, uint64_t expected);
void mycel_shows_order(), mycel_fence();
}
#endif

#ifdef MYCEL_TRACES_THREADS
#define MYCEL_ATOMIC volatile
// Marks code that differs from the ordinary image's. With any `asm`, an image gives no results (races.c).
#define MYCEL_ONLY_FOR_TRIALS asm volatile("")
#define MYCEL_MAY_COUNT_TOTALS
static bool mycel_counts_totals;  // entry.inc sets it for each call. In a trial, exact sums would look like races
#else
#define MYCEL_ATOMIC
#endif

template <class T, class Signed> MYCEL_INLINE T mycel_change_by(MYCEL_ATOMIC T *at, int operation, T value, T expected)
{
#ifdef MYCEL_IS_LOCKING
    if (MYCEL_IS_LOCKING) return mycel_change_locked<T, Signed>(at, operation, value, expected);
#endif
#ifdef MYCEL_USAGE
    switch (operation) {
    case MYCEL_ATOMIC_ADD: atomicAdd(at, value); break;
    case MYCEL_ATOMIC_MIN: atomicMin((Signed *)at, value); break;
    case MYCEL_ATOMIC_UNSIGNED_MIN: atomicMin(at, value); break;
    case MYCEL_ATOMIC_MAX: atomicMax((Signed *)at, value); break;
    case MYCEL_ATOMIC_UNSIGNED_MAX: atomicMax(at, value); break;
    case MYCEL_ATOMIC_AND: atomicAnd(at, value); break;
    case MYCEL_ATOMIC_OR: atomicOr(at, value); break;
    default: atomicXor(at, value ^ expected);
    }
    if (operation >= MYCEL_ATOMIC_SWAP) mycel_shows_order();
    return mycel_polled(mycel_old_value(at), operation, value, expected);
#elif defined(MYCEL_GPU) || defined(MYCEL_LANES)
    switch (operation) {
    case MYCEL_ATOMIC_ADD: return MYCEL_FETCH(add, at, value);
    case MYCEL_ATOMIC_MIN: return MYCEL_FETCH(min, (Signed *)at, (Signed)value);
    case MYCEL_ATOMIC_UNSIGNED_MIN: return MYCEL_FETCH(min, at, value);
    case MYCEL_ATOMIC_MAX: return MYCEL_FETCH(max, (Signed *)at, (Signed)value);
    case MYCEL_ATOMIC_UNSIGNED_MAX: return MYCEL_FETCH(max, at, value);
    case MYCEL_ATOMIC_AND: return MYCEL_FETCH(and, at, value);
    case MYCEL_ATOMIC_OR: return MYCEL_FETCH(or, at, value);
    case MYCEL_ATOMIC_XOR: return MYCEL_FETCH(xor, at, value);
    case MYCEL_ATOMIC_SWAP: return __atomic_exchange_n(at, value, __ATOMIC_RELAXED);
    default: __atomic_compare_exchange_n(at, &expected, value, false, __ATOMIC_RELAXED, __ATOMIC_RELAXED);
    }
    return expected;
#else
    MYCEL_TRACE(ATOMIC, 0);
    mycel_mark_atomic();
    mycel_mark_poll(at, operation == MYCEL_ATOMIC_ADD && value ? 0 : sizeof *at);
    const T old = *at;
    switch (operation) {
    case MYCEL_ATOMIC_ADD: *at = old + value; break;
    case MYCEL_ATOMIC_MIN: *at = (Signed)value < (Signed)old ? value : old; break;
    case MYCEL_ATOMIC_UNSIGNED_MIN: *at = value < old ? value : old; break;
    case MYCEL_ATOMIC_MAX: *at = (Signed)value > (Signed)old ? value : old; break;
    case MYCEL_ATOMIC_UNSIGNED_MAX: *at = value > old ? value : old; break;
    case MYCEL_ATOMIC_AND: *at = old & value; break;
    case MYCEL_ATOMIC_OR: *at = old | value; break;
    case MYCEL_ATOMIC_XOR: *at = old ^ value; break;
    default: *at = operation == MYCEL_ATOMIC_SWAP || old == expected ? value : old;
    }
#ifdef MYCEL_POLLS
    if (*at != old) operation >= MYCEL_ATOMIC_SWAP ? mycel_mark_swap() : mycel_mark_progress();
#endif
    return old;
#endif
}
MYCEL_LINK unsigned mycel_link_atomic32(void *at, int operation, unsigned value, unsigned expected)
{
    return mycel_change_by<unsigned, int>((unsigned *)at, operation, value, expected);
}
MYCEL_LINK uint64_t mycel_link_atomic64(void *at, int operation, uint64_t value, uint64_t expected)
{
    return mycel_change_by<uint64_t, int64_t>((uint64_t *)at, operation, value, expected);
}

// ---- records of hits (hit_recorder.h). `counts`: the thread's records, and the barriers that it has passed ----

#include "mycel_hit_cells.h"

// In vector code, lanes call it one by one. Its atomics would otherwise be compiled again for each site and lane.
#ifdef MYCEL_LANES
#define MYCEL_RECORDING             MYCEL_APART
#define MYCEL_ADD_TO_WORD(at, term) (*(at) += (term))
#else
#define MYCEL_RECORDING             MYCEL_INLINE
#define MYCEL_ADD_TO_WORD(at, term) mycel_link_atomic64(at, MYCEL_ATOMIC_ADD, term, 0)
#endif
MYCEL_RECORDING void mycel_add_record(uint64_t *table, uint64_t shape, uint64_t place, uint64_t order, uint64_t first,
                                      uint64_t second)
{
    MYCEL_ADD_TO_WORD(table, 1);
#pragma nounroll
    for (unsigned copy = 0; copy < MYCEL_HIT_COPIES; copy++) {
        uint64_t *cell = table + mycel_hit_cell(shape, place, order, copy);
        MYCEL_ADD_TO_WORD(cell, place);
        MYCEL_ADD_TO_WORD(cell + 1, order);
        MYCEL_ADD_TO_WORD(cell + 2, first);
        MYCEL_ADD_TO_WORD(cell + 3, second);
    }
}

MYCEL_LINK void mycel_link_record(uint64_t *table, uint64_t shape, unsigned *counts, unsigned site, uint64_t first,
                                  uint64_t second)
{
    const uint64_t place = (uint64_t)mycel_block_rank() << 32 | mycel_thread() << MYCEL_HIT_COUNT_BITS | 1;
    const uint64_t order = (uint64_t)counts[1] << 32 | counts[0]++ << MYCEL_HIT_SITE_BITS | site;
    mycel_add_record(table, shape, place, order, first, second);
}

// The inputs of each record are its offset * 16 + its size, and up to 8 bytes. `from` null: all bytes are `fill`.
MYCEL_LINK void mycel_link_record_bytes(uint64_t *table, uint64_t shape, unsigned *counts, unsigned site,
                                        const unsigned char *from, uint64_t fill, uint64_t size)
{
#pragma nounroll
    for (uint64_t offset = 0; offset < size; offset += 8) {
        uint64_t word = 0, taken = 0;
#pragma nounroll
        for (; taken < 8 && offset + taken < size; taken++) word |= (from ? from[offset + taken] : fill) << 8 * taken;
        mycel_link_record(table, shape, counts, site, offset * 16 + taken, word);
    }
}

MYCEL_LINK void mycel_link_record_end(uint64_t *table, uint64_t shape, unsigned *counts, unsigned site)
{
    if (mycel_thread() == mycel_link_threads() - 1) mycel_link_record(table, shape, counts, site, 0, 0);
}

MYCEL_LINK void mycel_link_fence()
{
    MYCEL_TRACE(VOLATILE, 0);
    mycel_mark_poll(nullptr, 0);
    mycel_mark_fence();
#if defined(MYCEL_USAGE)
    mycel_fence();
#elif defined(MYCEL_NVIDIA)
    __nvvm_membar_gl();
#elif defined(MYCEL_AMD)
    __builtin_amdgcn_fence(__ATOMIC_SEQ_CST, "agent");
#elif defined(MYCEL_LANES)
    volatile int step = 0;  // lanes don't run a volatile store one by one (lanes_regions.c)
#elif defined(MYCEL_IS_LOCKING)
    if (MYCEL_IS_LOCKING) __atomic_thread_fence(__ATOMIC_SEQ_CST);
#endif
}

#if defined(MYCEL_RUNNING_SUMS) && defined(MYCEL_GPU)
#define MYCEL_TRY_LOCK(lock) (!MYCEL_FETCH(or, lock, 1u) && (mycel_link_fence(), true))
#define MYCEL_UNLOCK(lock)   (mycel_link_fence(), (void)MYCEL_FETCH(and, lock, 0u))
#ifdef MYCEL_AMD
#define MYCEL_ANY_LANE(condition) __builtin_amdgcn_ballot_w64(condition)
// Clang 19 takes the builtin for a function of the host.
extern "C" MYCEL_ON_DEVICE bool mycel_is_shared(const void *at) asm("llvm.amdgcn.is.shared");
#define MYCEL_IS_SHARED(at)       mycel_is_shared(at)
#else
// From Volta on, a thread that waits lets the others of its warp go on.
#if __CUDA_ARCH__ < 700
#define MYCEL_ANY_LANE(condition) __nvvm_vote_any(condition)
#else
#define MYCEL_ANY_LANE(condition) (condition)
#endif
#define MYCEL_IS_SHARED(at)       __nvvm_isspacep_shared(at)
#endif
#define MYCEL_TABLE ((const kernel_table *)(const __attribute__((address_space(1))) char *)mycel_table())
#include "mycel_address_table.h"
#include "mycel_sums.h"
#define MYCEL_SHARED_ADDRESS(at) ((unsigned)(uintptr_t)(__attribute__((address_space(3))) char *)(at))
#ifdef MYCEL_HAS_SHARED_PAIRS
// MYCEL_PAIRED has X(line, first pair, pairs) for each variable (hip/user/analysis/shared_sums.h).
#define MYCEL_DECLARE(line, first, count) extern "C" MYCEL_ON_DEVICE char *mycel_shared_##line();
MYCEL_PAIRED(MYCEL_DECLARE)
static __attribute__((shared)) double mycel_shared_pairs[MYCEL_PAIRS][2];
static __attribute__((shared)) int mycel_pairs_left;  // that no thread has taken since the last addition

MYCEL_INLINE void mycel_begin_shared_pairs()
{
#pragma nounroll
    for (unsigned k = mycel_thread(); k < MYCEL_PAIRS; k += MYCEL_THREADS) {
        mycel_shared_pairs[k][0] = -0.0;
        mycel_shared_pairs[k][1] = 0;
    }
    mycel_pairs_left = 0;
    mycel_barrier();
}

// As mycel_add_to_pair, for any element in shared memory.
template <class T> MYCEL_INLINE bool mycel_add_to_shared_pair(T *at, double &x)
{
    unsigned pair = MYCEL_PAIRS;
#define MYCEL_FIND(line, first, count)                                                                \
    if (const unsigned offset = MYCEL_SHARED_ADDRESS(at) - MYCEL_SHARED_ADDRESS(mycel_shared_##line()); \
        offset < count * sizeof(T) && offset % sizeof(T) == 0)                                        \
        pair = first + offset / sizeof(T);
    if constexpr (__is_same(T, MYCEL_PAIRED_TYPE)) { MYCEL_PAIRED(MYCEL_FIND) }
    if (pair == MYCEL_PAIRS) return true;
    *(volatile int *)&mycel_pairs_left = MYCEL_PAIRS;
    return mycel_add_to_pair(at, mycel_shared_pairs[pair], x);
}

// Between two barriers. Any of the block's threads may have returned, so the others take the pairs one by one.
MYCEL_INLINE void mycel_end_shared_pairs()
{
#pragma nounroll
    for (int left; *(volatile int *)&mycel_pairs_left > 0 && (left = MYCEL_FETCH(add, &mycel_pairs_left, -1)) > 0;) {
        const unsigned pair = left - 1;
        MYCEL_PAIRED_TYPE *at = nullptr;
#define MYCEL_CHOOSE(line, first, count) \
    if (!first || pair >= first) at = (MYCEL_PAIRED_TYPE *)mycel_shared_##line() + (pair - first);
        MYCEL_PAIRED(MYCEL_CHOOSE)
        mycel_end_shared_pair(MYCEL_TABLE, at, MYCEL_SHARED_ADDRESS(at), mycel_block_rank(), mycel_shared_pairs[pair]);
    }
}
#else
template <class T> MYCEL_INLINE bool mycel_add_to_shared_pair(T *, double &) { return true; }
#endif
#elif defined(MYCEL_RUNNING_SUMS)
extern "C" void mycel_sum(void *at, double x, unsigned size, unsigned block);
extern "C" __attribute__((const)) double mycel_old_sum(void *at);  // where it is used, the vectoriser declines
#ifdef MYCEL_LANES
#define MYCEL_SUMS_LANES
static const mycel_block_turn *mycel_summing_turn;  // entry.inc sets it for each call
// The vectoriser calls it in place of mycel_sum.
extern "C" __attribute__((noinline)) void mycel_lanes_sum(void *const *at, const double *x, unsigned lanes,
                                                          unsigned size, unsigned block)
{
    const mycel_block_turn *turn = mycel_summing_turn;
    if (!turn->add_lanes)
        for (; lanes; lanes &= lanes - 1) mycel_sum(at[__builtin_ctz(lanes)], x[__builtin_ctz(lanes)], size, block);
    if (lanes && !turn->add_lanes(turn->sums, at, x, lanes, size, block)) turn->lack_memory();
}
#endif
#endif

template <class T> MYCEL_INLINE T mycel_add_to(T *at, T x, int line)
{
#if defined(MYCEL_USAGE)
    return mycel_add_real(at, x, line), mycel_old_value(at);
#elif defined(MYCEL_TRACES_THREADS) && defined(MYCEL_EXACT_SUMS)
    volatile T term = x;  // or a trial wouldn't read the memory that only this term needs
    if (mycel_counts_totals) mycel_add_real(at, x, line);
    return 0;
#elif defined(MYCEL_TRACES_THREADS)
    MYCEL_ONLY_FOR_TRIALS;
    MYCEL_TRACE(ATOMIC, 0);
    const T before = *(volatile T *)at;
    *(volatile T *)at = mycel_counts_totals ? before : before + x;  // it also reports the write of mycel_sum
    if (mycel_counts_totals) mycel_sum(at, x, sizeof x, mycel_block_rank());
    return before;
#elif defined(MYCEL_EXACT_SUMS)
    return mycel_add_real(at, x, line), 0;
#elif defined(MYCEL_NATIVE_SUMS)
    return MYCEL_FETCH(add, at, x);
#elif defined(MYCEL_LANES)
    return mycel_sum(at, x, sizeof x, mycel_block_rank()), mycel_old_sum(at);
#elif defined(MYCEL_GPU)
    const bool is_shared = MYCEL_IS_SHARED(at);
    double rest = x;
    if (is_shared && !mycel_add_to_shared_pair(at, rest)) return 0;
    const unsigned shared_address = is_shared ? MYCEL_SHARED_ADDRESS(at) : 0;
    return mycel_add_to_sum(MYCEL_TABLE, at, rest, is_shared, shared_address, mycel_block_rank());
#else
    const T old = *at;
    mycel_sum(at, x, sizeof x, mycel_block_rank());
    return old;
#endif
}
MYCEL_LINK float mycel_link_add_float(float *at, float x, int line) { return mycel_add_to(at, x, line); }
MYCEL_LINK double mycel_link_add_double(double *at, double x, int line) { return mycel_add_to(at, x, line); }

// ---- printf ----

#ifdef MYCEL_USAGE
extern "C" void kernel_prints(void *buffer, const void *format, const void *values);  // any use of them is assumed
MYCEL_LINK void mycel_link_print(void *buffer, const char *format, const uint64_t *values, unsigned, unsigned)
{
    kernel_prints(buffer, format, values);
}
#elif defined(MYCEL_TRACES_THREADS)
// The addresses of the format and of strings differ from run to run.
MYCEL_LINK void mycel_link_print(void *, const char *, const uint64_t *values, unsigned count, unsigned strings)
{
    MYCEL_ONLY_FOR_TRIALS;
    uint64_t digest = (uint64_t)mycel_block_rank() << 32 | mycel_thread();
    for (unsigned k = 0; k < count; k++) digest = mycel_hit_mix(digest) + (strings >> k & 1 ? 0 : values[k]);
    MYCEL_TRACE(PRINT, digest + 1);
}
#else
// Returns its words. `to` null: it only counts them.
MYCEL_INLINE unsigned mycel_copy_text(uint64_t *to, const char *text)
{
    unsigned size = 0;
    for (; text && size < MYCEL_PRINTED_TEXT_MAX && ((const volatile char *)text)[size]; size++)
        if (to) ((char *)to)[size] = text[size];
    if (to) ((char *)to)[size] = 0;
    return size / 8 + 1;
}

// Cores print at the same time, so this atomic is a real one everywhere.
MYCEL_APART void mycel_print(uint64_t *buffer, const char *format, const uint64_t *values, unsigned count,
                             unsigned strings, uint64_t place)
{
    uint64_t words = MYCEL_PRINTED_HEAD + count + mycel_copy_text(nullptr, format);
    for (unsigned k = 0; k < count; k++) words += strings >> k & 1 ? mycel_copy_text(nullptr, (char *)values[k]) : 0;
    const uint64_t first = 1 + __atomic_fetch_add(buffer, words, __ATOMIC_RELAXED);
    if (first + words > MYCEL_PRINTED_BYTES / 8) return;
    uint64_t *to = buffer + first;
    *to++ = words << 32 | count, *to++ = place, *to++ = strings;
    for (unsigned k = 0; k < count; k++) *to++ = values[k];
    to += mycel_copy_text(to, format);
    for (unsigned k = 0; k < count; k++) to += strings >> k & 1 ? mycel_copy_text(to, (char *)values[k]) : 0;
}
MYCEL_LINK void mycel_link_print(void *buffer, const char *format, const uint64_t *values, unsigned count,
                                 unsigned strings)
{
    const uint64_t place = (uint64_t)mycel_block_rank() << 32 | mycel_thread();
    mycel_print((uint64_t *)buffer, format, values, count, strings, place);
}
#endif
#endif
