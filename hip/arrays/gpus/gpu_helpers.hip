// Helper kernels of gpu_helpers.c. The build compiles them for NVIDIA's GPUs (build/gpu.zig, python/wheel_builder.py).
// They store no less than 32 bits at once, so their PTX needs no masks (hip/user/passes/ptx_stores.h).
#include "hip/arrays/gpus/gpu_helper_args.h"
#include "hip/user/device/address_table.h"

// Only the rounding of running sums is used, which takes no lock.
#define MYCEL_INLINE              static inline __attribute__((device, always_inline, unused))
#define MYCEL_FETCH(op, at, x)    ((void)(at), (x))
#define MYCEL_TRY_LOCK(lock)      ((void)(lock), true)
#define MYCEL_UNLOCK(lock)        ((void)(lock))
#define MYCEL_ANY_LANE(condition) (condition)
#include "hip/user/device/sums.inc"

#define HELPER extern "C" __attribute__((global)) void
#define GLOBAL __attribute__((address_space(1)))

// Block b compares gap b with its pattern, and sets mark b if they differ.
HELPER mycel_check_gaps(const array_check_args args)
{
    const unsigned block = __nvvm_read_ptx_sreg_ctaid_x(), thread = __nvvm_read_ptx_sreg_tid_x();
    const uint64_t begin = (uintptr_t)args.gaps[block].at, end = begin + args.gaps[block].size;
    const uint64_t pattern = args.gaps[block].pattern;
    // The first and the last eight bytes may lie in no whole word.
    uint64_t changed = (*(const GLOBAL uint8_t *)(begin + thread % 8) ^ pattern) |
                       (*(const GLOBAL uint8_t *)(end - 1 - thread % 8) ^ pattern);
    for (uint64_t word = (begin + 7) / 8 + thread; word < end / 8; word += ARRAY_CHECKING_THREADS)
        changed |= *(const GLOBAL uint64_t *)(8 * word) ^ pattern * 0x0101010101010101;
    if (changed) args.marks[block] = 1;
}

// Sets the magnitude of the sum, and returns whether that is negative.
MYCEL_INLINE bool subtract_terms(const array_exact_sum *sum, uint64_t *words)
{
    bool borrow = false, carry = true;
#pragma unroll
    for (int k = 0; k < ARRAY_SUM_WORDS; k++) {
        const uint64_t plus = sum->positive[k], minus = sum->negative[k];
        words[k] = plus - minus - borrow;
        borrow = plus < minus || plus - minus < borrow;
    }
#pragma nounroll
    for (int k = 0; k < ARRAY_SUM_WORDS && borrow; k++) {
        words[k] = ~words[k] + carry;
        carry = carry && !words[k];
    }
    return borrow;
}

MYCEL_INLINE double round_sum(const array_exact_sum *sum, bool is_float)
{
    using format = mycel_sum_format<double>;
    static_assert(format::WORDS == ARRAY_SUM_WORDS && !format::LOWEST);
    uint64_t words[ARRAY_SUM_WORDS];
    if (sum->flags == ARRAY_SUM_INFINITY) return __builtin_inf();
    if (sum->flags) return sum->flags == ARRAY_SUM_MINUS_INFINITY ? -__builtin_inf() : __builtin_nan("");
    const bool is_negative = subtract_terms(sum, words);
    const double nearest = mycel_round_words<format>(words, is_negative);
    uint64_t bits = __builtin_bit_cast(uint64_t, nearest);
    if (!is_float) return nearest;
    // A double halfway between two floats would round a second time, so the rest of the sum moves it off that point.
    if ((bits & 0x1fffffff) == 0x10000000) {
        const bool is_rest_negative = mycel_add_to_words<format>(words, is_negative, -nearest);
        if (mycel_round_words<format>(words, false) != 0) bits += is_rest_negative == is_negative ? 1 : -1;
    }
    return (float)__builtin_bit_cast(double, bits);
}

// Thread k rounds sum k and adds it to element k, with the bits of array_total_apply.
HELPER mycel_merge_sums(const array_merge_args args)
{
    const unsigned k = __nvvm_read_ptx_sreg_ctaid_x() * ARRAY_MERGING_THREADS + __nvvm_read_ptx_sreg_tid_x();
    const bool is_float = args.size == sizeof(float);
    if (k >= args.count) return;
    const double sum = round_sum(&args.sums[k], is_float);
    if (sum == 0) return;  // an element of -0 stays
    if (is_float)
        ((float *)args.elements)[k] = (float)(((float *)args.elements)[k] + sum);
    else
        ((double *)args.elements)[k] += sum;
}
