// Running sums on a GPU, with the bits of hip/arrays/cores/running_sums.h: an element always has its exact total,
// rounded. The rest lies in its entry, which the address table finds. A total is two doubles while these are exact, and
// beyond that a magnitude in fixed point, with the sign of its rounded value.
//
// If nothing can read an array or store to it before the launch ends, each element also has a *pair* of doubles, which
// begins as zeros. Terms go there by atomic additions, without a lock, and only what these lose goes to the entry.
// After the launch, a helper adds each pair to its element. The same holds for a variable in shared memory that nothing
// can see before the next barrier (hip/user/analysis/shared_sums.h). Its pairs lie there too, until that barrier.
//
// Invariants
//   1. An entry counts only while it has the stamp, and its element has its rounded total. So a store begins a new sum.
//   2. A thread changes an element and its entry only while it has their lock, and never waits while it has one.
//
// The includer defines MYCEL_INLINE, MYCEL_FETCH, MYCEL_TRY_LOCK, MYCEL_UNLOCK, and MYCEL_ANY_LANE: whether a condition
// holds for one of the threads that run in lockstep.

struct mycel_sum_entry {
    uint64_t stamp;
    double high;       // the total, rounded
    double low;        // the rest; a NaN: the total is in `words`
    uint64_t words[];  // the lowest one first
};

// Bit 0 of the words is worth 2^(LOWEST - 1074). They have room for 2^43 terms.
template <class T> struct mycel_sum_format {
    static constexpr int LOWEST = sizeof(T) == 4 ? 925 : 0, WORDS = sizeof(T) == 4 ? 5 : 34;
    static_assert(sizeof(mycel_sum_entry) + 8 * WORDS <=
                  sizeof(T) * (sizeof(T) == 4 ? KERNEL_SUM_FLOAT_SCALE : KERNEL_SUM_DOUBLE_SCALE));
};

MYCEL_INLINE double mycel_two_sum(double a, double b, double &lost)
{
    const double sum = a + b, of_b = sum - a;
    lost = (a - (sum - of_b)) + (b - of_b);
    return sum;
}

// Adds a finite number to a magnitude. Returns the new sign.
template <class F> MYCEL_INLINE bool mycel_add_to_words(volatile uint64_t *words, bool is_negative, double x)
{
    const uint64_t bits = __builtin_bit_cast(uint64_t, x), size = bits << 1 >> 1, field = size >> 52;
    if (!size) return is_negative;
    uint64_t mantissa = size - ((field - (field > 0)) << 52);
    int place = (int)(field - (field > 0)) - F::LOWEST;
    if (place < 0) mantissa >>= -place, place = 0;  // only zeros leave
    const bool subtracts = bits >> 63 != is_negative;
    uint64_t low = mantissa << place % 64, high = mantissa >> 1 >> (63 - place % 64);
#pragma nounroll
    for (int k = place / 64; k < F::WORDS && (low | high); k++) {
        const uint64_t before = words[k];
        words[k] = subtracts ? before - low : before + low;
        low = high + (subtracts ? before < low : before + low < low);
        high = 0;
    }
    if (!low) return is_negative;
    bool carry = true;  // it has passed zero
#pragma nounroll
    for (int k = 0; k < F::WORDS; k++) {
        const uint64_t word = ~words[k] + carry;
        words[k] = word;
        carry = carry && !word;
    }
    return !is_negative;
}

// The nearest double, or the even one of two.
template <class F> MYCEL_INLINE double mycel_round_words(const volatile uint64_t *words, bool is_negative)
{
    int top = F::WORDS - 1;
#pragma nounroll
    while (top && !words[top]) top--;
    const uint64_t first = words[top], second = top ? words[top - 1] : 0;
    if (!first) return 0;
    const int zeros = __builtin_clzl(first), place = 64 * top + 11 - zeros + F::LOWEST;  // of the mantissa's last bit
    const uint64_t leading = first << zeros | second >> 1 >> (63 - zeros), mantissa = leading >> 11;
    uint64_t rest = second << zeros | (leading & 0x3ff);
#pragma nounroll
    for (int k = 0; k < top - 1; k++) rest |= words[k];
    const bool rounds_up = leading >> 10 & 1 && (rest || mantissa & 1);
    const uint64_t size = place < 0       ? first  // a subnormal number
                          : place >= 2046 ? 0x7fful << 52
                                          : ((uint64_t)place << 52) + mantissa + rounds_up;
    return __builtin_bit_cast(double, size | (uint64_t)is_negative << 63);
}

// With the lock. `x` is a sum of T's. Returns the old value.
template <class T>
MYCEL_INLINE T mycel_add_to_entry(volatile T *at, volatile mycel_sum_entry *e, uint64_t stamp, double x)
{
    using F = mycel_sum_format<T>;
    const T old = *at;
    double high = e->high, low = e->low, lost, beyond;
    const bool goes_on = e->stamp == stamp && (T)high == old && (old != 0 || high != 0);
    if (!goes_on) high = old, low = 0;
    const double sum = mycel_two_sum(high, x, lost), rest = mycel_two_sum(low, lost, beyond);
    if (sum - sum != 0) {  // infinities and NaNs stay as they are in any order
        high = sum, low = 0;
    } else if (beyond == 0) {
        low = 0;
        high = rest == 0 ? sum : mycel_two_sum(sum, rest, low);
    } else {
        const bool has_words = low != low;
        bool is_negative = high < 0;
#pragma nounroll
        for (int k = 0; k < F::WORDS && !has_words; k++) e->words[k] = 0;
#pragma nounroll
        for (int term = has_words ? 2 : 0; term < 3; term++)
            is_negative = mycel_add_to_words<F>(e->words, is_negative, term == 0 ? high : term == 1 ? low : x);
        high = mycel_round_words<F>(e->words, is_negative), low = __builtin_nan("");
    }
    e->stamp = stamp;
    e->high = high;
    e->low = low;
    *at = (T)high;
    return old;
}

// The row of an element's array; null: it lies in no array that has entries.
MYCEL_INLINE const kernel_table_row *mycel_find_summed_row(const kernel_table *table, uint64_t address)
{
    const kernel_table_row *row = (const kernel_table_row *)(table + 1);
#pragma nounroll
    for (uint64_t count = table->row_count; count > 1; count -= count / 2)
        if (row[count / 2].begin <= address) row += count / 2;
    return table->row_count && row->sums && address - row->begin < row->end - row->begin ? row : nullptr;
}

MYCEL_INLINE bool mycel_is_minus_zero(double x) { return __builtin_bit_cast(uint64_t, x) == 1ul << 63; }

// An atomic addition rounds to the nearest double and gives the old value, so its thread knows exactly what is lost.
// Returns whether `x` is now a rest that the entry needs.
template <class T> MYCEL_INLINE bool mycel_add_to_pair(const volatile T *at, double *pair, double &x)
{
    if (!(__builtin_fabs(x) < 0x1p960)) return true;  // a pair stays finite
    const double term = x, sum = mycel_two_sum(MYCEL_FETCH(add, pair, term), term, x);
    if (x != 0) {
        const double lost = x;
        mycel_two_sum(MYCEL_FETCH(add, pair + 1, lost), lost, x);
        return x != 0;
    }
    x = 0;  // a pair of zeros adds nothing, but any term other than -0 turns an element of -0 into +0
    return sum == 0 && !mycel_is_minus_zero(term) && mycel_is_minus_zero(*at);
}

// Adds every step-th pair from the first one on, of the `count` elements at `elements`. No other thread changes these.
template <class T>
MYCEL_INLINE void mycel_add_pairs(const kernel_table *table, T *elements, uint64_t count, uint64_t first, uint64_t step)
{
    const kernel_table_row *row = mycel_find_summed_row(table, (uintptr_t)elements);
#pragma nounroll
    for (uint64_t k = first; k < count; k += step) {
        const uint64_t offset = (uintptr_t)(elements + k) - row->begin;
        const double *pair = (const double *)(row->pairs + offset * (KERNEL_SUM_PAIR_SIZE / sizeof(T)));
        const auto entry = (mycel_sum_entry *)(row->sums - KERNEL_SUM_HAS_PAIRS + offset * table->scale);
#pragma nounroll
        for (int half = 0; half < 2; half++)
            if (pair[half] != 0) mycel_add_to_entry(elements + k, entry, table->stamp, pair[half]);
    }
}

// The helper of hip/user/formats/buffers.h, for one of `threads` threads.
MYCEL_INLINE void mycel_end_sums(const kernel_table *table, uint64_t elements, uint64_t size, uint64_t count,
                                 uint64_t thread, uint64_t threads)
{
    if (size == sizeof(float))
        mycel_add_pairs(table, (float *)elements, count, thread, threads);
    else
        mycel_add_pairs(table, (double *)elements, count, thread, threads);
}

// The addresses of a block's shared memory follow each other. The block's number belongs to its entries' stamp.
MYCEL_INLINE uint64_t mycel_shared_entry(const kernel_table *table, unsigned address, unsigned block)
{
    const uint64_t set = block % (unsigned)table->shared_blocks;
    return table->shared_sums + (set * table->shared_bytes + address % (unsigned)table->shared_bytes) * table->scale;
}

// A pair in shared memory begins as -0 and 0, which tells it from one whose terms cancel. No other thread has either.
template <class T>
MYCEL_INLINE void mycel_end_shared_pair(const kernel_table *table, T *at, unsigned address, unsigned block,
                                        double *pair)
{
    if (mycel_is_minus_zero(pair[0])) return;
    const auto entry = (mycel_sum_entry *)mycel_shared_entry(table, address, block);
#pragma nounroll
    for (int half = 0; half < 2; half++)
        if (!half || pair[half] != 0) mycel_add_to_entry(at, entry, table->stamp + block, pair[half]);
    pair[0] = -0.0;
    pair[1] = 0;
}

// `x` is a sum of T's. `shared_address` counts only if `is_shared`.
template <class T>
MYCEL_INLINE T mycel_add_to_sum(const kernel_table *table, T *at, double x, bool is_shared, unsigned shared_address,
                                unsigned block)
{
    uint64_t stamp = table->stamp, entry;
    double rest = x;
    bool is_due = true;
    if (is_shared) {
        entry = mycel_shared_entry(table, shared_address, block);
        stamp += block;
    } else if (const kernel_table_row *row = mycel_find_summed_row(table, (uintptr_t)at)) {
        const uint64_t offset = (uintptr_t)at - row->begin;
        const uint64_t has_pairs = row->sums & KERNEL_SUM_HAS_PAIRS;
        entry = row->sums - has_pairs + offset * table->scale;
        if (has_pairs)
            is_due = mycel_add_to_pair(at, (double *)(row->pairs + offset * (KERNEL_SUM_PAIR_SIZE / sizeof(T))), rest);
    } else {  // the checks of margins must see it
        const T old = *(volatile T *)at;
        *(volatile T *)at = old + (T)x;
        return old;
    }
    unsigned *lock = (unsigned *)table->locks + (unsigned)entry / 32 % KERNEL_SUM_LOCKS;
    T old = 0;
    // No thread leaves before those in lockstep with it, so none keeps a lock while it waits for them.
    while (MYCEL_ANY_LANE(is_due)) {
        if (!is_due || !MYCEL_TRY_LOCK(lock)) continue;
        old = mycel_add_to_entry(at, (mycel_sum_entry *)entry, stamp, rest);
        MYCEL_UNLOCK(lock);
        is_due = false;
    }
    return old;
}
