// Kernels of our back end for Thrust. Each is a functor that gets a thread's number. A thread works on RUN elements
// in a row, so the order of all operations depends only on the number of elements, and floats have fixed bits.
#pragma once
#pragma GCC system_header
#include <thrust/detail/function.h>

#include <limits>

namespace mycel_thrust {
enum : long { RUN = 32, THREADS = 128 };

#ifdef MYCEL_WHOLE
template <class F> __global__ void thrust_algorithm(F work, long threads)
{
    const long thread = (long)blockIdx.x * THREADS + threadIdx.x;
    if (thread < threads) work(thread);
}
template <class F> void launch(long threads, F work)
{
    if (threads > 0) thrust_algorithm<<<(unsigned)((threads + THREADS - 1) / THREADS), THREADS>>>(work, threads);
}
#else
template <class F> void launch(long, F)
{
    static_assert(!sizeof(F), "this call of Thrust needs a kernel: build the file as CUDA or HIP, as with -x cu");
}
#endif

__host__ __device__ inline long runs(long n) { return (n + RUN - 1) / RUN; }
__host__ __device__ inline long least(long a, long b) { return a < b ? a : b; }

// It gives a functor plain references in place of Thrust's.
template <class F, class Result> using plain = THRUST_NS_QUALIFIER::detail::wrapped_function<F, Result>;

template <class In, class F> struct visit {
    In first;
    plain<F, void> f;
    __device__ void operator()(long i) { f(*(first + i)); }
};

template <class In, class Out> struct assign {
    In from;
    Out to;
    __device__ void operator()(long i) { *(to + i) = THRUST_NS_QUALIFIER::raw_reference_cast(*(from + i)); }
};

template <class In, class T, class F> struct fold_run {
    In first;
    long n;
    T *sums;
    plain<F, T> f;
    __device__ void operator()(long run)
    {
        T sum = THRUST_NS_QUALIFIER::raw_reference_cast(*(first + run * RUN));
        for (long i = run * RUN + 1; i < least(n, run * RUN + RUN); i++) sum = f(sum, *(first + i));
        new (sums + run) T(sum);
    }
};

// `carries` has the sum in front of each run; of the first one only if `has_seed`. The output may be the input.
template <class In, class Out, class T, class F, bool is_exclusive> struct scan_run {
    In first;
    Out result;
    long n;
    const T *carries;
    bool has_seed;
    plain<F, T> f;
    __device__ void operator()(long run)
    {
        long i = run * RUN;
        const bool has_carry = run || has_seed;
        T sum = has_carry ? carries[run] : element(i);
        if (!has_carry) *(result + i++) = sum;
        for (; i < least(n, run * RUN + RUN); i++) {
            const T next = f(sum, *(first + i));
            *(result + i) = is_exclusive ? sum : next;
            sum = next;
        }
    }
    __device__ T element(long i) { return THRUST_NS_QUALIFIER::raw_reference_cast(*(first + i)); }
};

template <class T, class Less> struct sort_run {
    T *all;
    long n;
    plain<Less, bool> less;
    __device__ void operator()(long run)
    {
        for (long i = run * RUN + 1, k; i < least(n, run * RUN + RUN); i++) {
            T moved = all[i];
            for (k = i; k > run * RUN && less(moved, all[k - 1]); k--) all[k] = all[k - 1];
            all[k] = moved;
        }
    }
};

// The order of a radix sort: a NaN lies beyond the infinity of its sign, and both zeros are equal.
template <class T, bool descends> struct by_bits {
    typedef typename std::conditional<sizeof(T) == 4, int, long long>::type Rank;
    static __device__ Rank rank_of(T key)
    {
        Rank bits;
        __builtin_memcpy(&bits, &key, sizeof bits);
        return bits < 0 ? std::numeric_limits<Rank>::min() - bits : bits;
    }
    __device__ bool operator()(T a, T b) const { return descends ? rank_of(b) < rank_of(a) : rank_of(a) < rank_of(b); }
};

// The number of elements of `a` among the first `count` of the stable merge of `a` and `b`.
template <class A, class B, class Less> __device__ long find_split(long count, A a, long a_count, B b, long b_count, Less &less)
{
    long i = count > b_count ? count - b_count : 0;
    for (long end = least(count, a_count); i < end;) {
        const long middle = (i + end) / 2;
        if (less(*(b + (count - 1 - middle)), *(a + middle)))
            end = middle;
        else
            i = middle + 1;
    }
    return i;
}

// Writes `length` elements of that merge from `begin` on. If `less` doesn't order the inputs, the next piece may not
// begin where this one ends, which would lose elements. Such a *tear* sets `is_torn`, unless that is null.
template <class A, class B, class Out, class Less>
__device__ void merge_piece(long begin, long length, A a, long a_count, B b, long b_count, Out result, Less &less, bool *is_torn)
{
    const long end = least(a_count + b_count, begin + length);
    long i = mycel_thrust::find_split(begin, a, a_count, b, b_count, less);
    for (long at = begin; at < end; at++) {
        if (i == a_count || (at - i < b_count && less(*(b + (at - i)), *(a + i))))
            *(result + at) = THRUST_NS_QUALIFIER::raw_reference_cast(*(b + (at - i)));
        else
            *(result + at) = THRUST_NS_QUALIFIER::raw_reference_cast(*(a + i++));
    }
    if (is_torn && i != mycel_thrust::find_split(end, a, a_count, b, b_count, less)) *is_torn = true;
}

template <class A, class B, class Out, class Less, bool is_serial> struct merge_ranges {
    A a;
    B b;
    Out result;
    long a_count, b_count;
    bool *tears;
    plain<Less, bool> less;
    __device__ void operator()(long piece)
    {
        merge_piece(piece * RUN, is_serial ? a_count + b_count : RUN, a, a_count, b, b_count, result, less, tears + piece);
    }
};

// Merges each pair of sorted rows of `width` elements. With `is_serial` a thread has a whole pair, which can't tear.
template <class T, class Less, bool may_tear, bool is_serial> struct merge_rows {
    T *from, *to;
    long n, width;
    bool *tears;
    plain<Less, bool> less;
    __device__ void operator()(long piece)
    {
        const long length = is_serial ? 2 * width : RUN;
        const long pair = piece * length & -(2 * width), middle = least(n, pair + width), end = least(n, middle + width);
        merge_piece(piece * length - pair, length, from + pair, middle - pair, from + middle, end - middle, to + pair, less,
                    may_tear ? tears + piece : nullptr);
    }
};

template <class K, class V> struct entry {
    K key;
    V value;
};
template <class Less> struct by_key {
    plain<Less, bool> less;
    template <class E> __device__ bool operator()(const E &a, const E &b) const { return less(a.key, b.key); }
};
template <class Keys, class Values, class E, bool packs> struct move_entry {
    Keys keys;
    Values values;
    E *entries;
    __device__ void operator()(long i)
    {
        if (packs)
            entries[i].key = *(keys + i), entries[i].value = *(values + i);
        else
            *(keys + i) = entries[i].key, *(values + i) = entries[i].value;
    }
};

// One thread runs the sequential algorithm.
template <class Algorithm, class A, class B, class Out, class Less> struct combine_sets {
    A a, a_end;
    B b, b_end;
    Out result;
    Less less;
    long *count;
    __device__ void operator()(long) { *count = Algorithm::run(a, a_end, b, b_end, result, less) - result; }
};
}
