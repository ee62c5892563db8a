// CUB's and hipCUB's algorithms over whole arrays, which the host calls. They are kernels of the calling file, in which a
// thread takes a chunk of neighbouring items. The chunks depend only on the number of items, so the bits are fixed, and an
// operator needn't commute. Results pass through the temporary storage where they move, so an output may be the input.
// clang-format off
#pragma once
#pragma clang system_header

// Programs rely on the headers that CUB's own include.
#include <functional>
#include <map>
#include <set>
#include <unordered_map>

namespace cub {

template <class T> struct DoubleBuffer {
    T *d_buffers[2];
    int selector;
    __host__ __device__ DoubleBuffer(T *current = nullptr, T *other = nullptr) : d_buffers{current, other}, selector(0) {}
    __host__ __device__ T *Current() const { return d_buffers[selector]; }
    __host__ __device__ T *Alternate() const { return d_buffers[!selector]; }
};

// It has no cache, since Malloc has slabs. So its settings change nothing.
struct CachingDeviceAllocator {
    template <class... Settings> CachingDeviceAllocator(Settings...) {}
    MYCEL_STATUS DeviceAllocate(void **at, size_t bytes, MYCEL_API(Stream_t) = 0) { return MYCEL_API(Malloc)(at, bytes); }
    MYCEL_STATUS DeviceFree(void *at) { return MYCEL_API(Free)(at); }
    MYCEL_STATUS FreeAllCached() { return (MYCEL_STATUS)0; }
};

namespace mycel_device {
enum { THREADS = 32, CHUNKS_MAX = 4096, SORTED_CHUNKS_MAX = 256, DIGITS = 256 };
template <class Iterator> using item_of = typename std::iterator_traits<Iterator>::value_type;
template <class Op, class A, class B>
using result_of = typename std::decay<decltype(std::declval<Op>()(std::declval<A>(), std::declval<B>()))>::type;

template <class F> __global__ void cub_step(size_t count, F step)
{
    const size_t i = (size_t)blockIdx.x * THREADS + threadIdx.x;
    if (i < count) step(i);
}
template <class F> void for_each(size_t count, F step)
{
    if (count) cub_step<<<(count + THREADS - 1) / THREADS, THREADS>>>(count, step);
}

// An odd size keeps the threads' chunks apart in a cache.
struct chunks {
    size_t items, size, count;
    chunks(size_t items, size_t most = CHUNKS_MAX) : items(items), size(items / most | 63), count((items + size - 1) / size)
    {
        if (count > most) size += 2, count = (items + size - 1) / size;
    }
    __device__ size_t begin(size_t chunk) const { return chunk * size; }
    __device__ size_t end(size_t chunk) const { return chunk + 1 < count ? chunk * size + size : items; }
};

// The caller's temporary storage. A call with null only asks for its size.
struct storage {
    void *at;
    size_t &bytes, used;
    storage(void *at, size_t &bytes) : at(at), bytes(bytes), used(0) {}
    template <class T> T *take(size_t count)
    {
        const size_t offset = used;
        used += (count * sizeof(T) / 256 + 1) * 256;
        return (T *)((uintptr_t)at + offset);
    }
    template <class F> MYCEL_STATUS run(F launches)
    {
        if (!at) return bytes = used ? used : 1, (MYCEL_STATUS)0;
        if (bytes < used) return (MYCEL_STATUS)mycel_host_fail(MYCEL_HOST_VALUE, "CUB's temporary storage is too small");
        return launches(), MYCEL_API(PeekAtLastError)();
    }
};

template <class From, class To> void copy(From from, To to, size_t count)
{
    for_each(count, [=] __device__(size_t i) { auto out = to; out[i] = from[i]; });
}

// Each total becomes that of all items up to the end of its chunk.
template <class T, class Op> void add_up(T *totals, size_t count, Op op)
{
    for_each(count > 1, [=] __device__(size_t) {
        Op combine = op;
        for (size_t k = 1; k < count; k++) totals[k] = combine(totals[k - 1], totals[k]);
    });
}
template <class T, class Load, class Op> void find_totals(T *totals, chunks c, Load load, Op op)
{
    for_each(c.count, [=] __device__(size_t chunk) {
        Op combine = op;
        T total = load(c.begin(chunk));
        for (size_t i = c.begin(chunk) + 1; i < c.end(chunk); i++) total = combine(total, (T)load(i));
        totals[chunk] = total;
    });
    add_up(totals, c.count, op);
}

// `store` gets an item's index, the total in front of it, which the first lacks, and the total with it.
template <class T, class Load, class Op, class Store> void scan(T *totals, size_t count, Load load, Op op, Store store)
{
    const chunks c(count);
    find_totals(totals, c, load, op);
    for_each(c.count, [=] __device__(size_t chunk) {
        Op combine = op;
        T before = totals[chunk ? chunk - 1 : 0];
        for (size_t i = c.begin(chunk); i < c.end(chunk); i++) {
            const T item = load(i), with = i ? (T)combine(before, item) : item;
            store(i, before, with);
            before = with;
        }
    });
}

template <class T, class Load, class Out, class Op>
MYCEL_STATUS reduce(storage s, Load load, Out out, size_t count, Op op, T first, bool uses_first)
{
    T *totals = s.take<T>(CHUNKS_MAX);
    return s.run([&] {
        const chunks c(count);
        find_totals(totals, c, load, op);
        for_each(1, [=] __device__(size_t) {
            Op combine = op;
            Out to = out;
            to[0] = !c.count ? first : uses_first ? (T)combine(first, totals[c.count - 1]) : totals[c.count - 1];
        });
    });
}

template <class In, class Out, class Count, class Test>
MYCEL_STATUS select(storage s, In in, Out out, Count selected, size_t count, Test test)
{
    size_t *totals = s.take<size_t>(CHUNKS_MAX);
    item_of<In> *kept = s.take<item_of<In>>(count);
    return s.run([&] {
        const size_t last = chunks(count).count - 1;
        scan(totals, count, [=] __device__(size_t i) { return (size_t)(bool)test(i); }, Sum(),
             [=] __device__(size_t i, size_t before, size_t with) { if (with > (i ? before : 0)) kept[with - 1] = in[i]; });
        for_each(count + 1, [=] __device__(size_t i) {
            Out to = out;
            Count number = selected;
            const size_t all = count ? totals[last] : 0;
            if (i < all) to[i] = kept[i];
            if (!i) number[0] = all;
        });
    });
}

// A key's bits, in an order that is that of the keys.
template <class Key> __device__ uint64_t bits_of(Key key)
{
    static_assert(std::is_arithmetic<Key>::value && sizeof key <= 8, "a radix sort takes integers, floats and doubles");
    const uint64_t sign = (uint64_t)1 << (8 * sizeof key - 1);
    uint64_t bits = 0;
    if (key != 0) __builtin_memcpy(&bits, &key, sizeof key);
    return std::is_floating_point<Key>::value && bits & sign ? ~bits : std::is_signed<Key>::value ? bits ^ sign : bits;
}

// One stable pass. `places` has a row of DIGITS for each chunk.
template <class Key, class Value>
void sort_by_digit(DoubleBuffer<Key> keys, DoubleBuffer<Value> values, size_t *places, size_t *totals, chunks c, int shift,
                   unsigned mask, unsigned turn)
{
    const Key *from = keys.Current();
    const Value *from_values = values.Current();
    Key *to = keys.Alternate();
    Value *to_values = values.Alternate();
    const auto digit = [=] __device__(size_t i) { return ((bits_of(from[i]) >> shift) ^ turn) & mask; };
    const auto place = [=] __device__(size_t k) -> size_t & { return places[k % c.count * DIGITS + k / c.count]; };
    for_each(c.count, [=] __device__(size_t chunk) {
        for (int d = 0; d < DIGITS; d++) places[chunk * DIGITS + d] = 0;
        for (size_t i = c.begin(chunk); i < c.end(chunk); i++) places[chunk * DIGITS + digit(i)]++;
    });
    scan(totals, c.count * DIGITS, place, Sum(), [=] __device__(size_t k, size_t before, size_t) { place(k) = k ? before : 0; });
    for_each(c.count, [=] __device__(size_t chunk) {
        for (size_t i = c.begin(chunk); i < c.end(chunk); i++) {
            const size_t at = places[chunk * DIGITS + digit(i)]++;
            to[at] = from[i];
            if (from_values) to_values[at] = from_values[i];
        }
    });
}

template <class Key, class Value>
MYCEL_STATUS sort(storage s, const Key *keys, Key *sorted, const Value *values, Value *moved, bool has_values,
                  size_t count, int begin, int end, bool descends)
{
    size_t *places = s.take<size_t>(SORTED_CHUNKS_MAX * DIGITS), *totals = s.take<size_t>(CHUNKS_MAX);
    DoubleBuffer<Key> k;
    DoubleBuffer<Value> v;
    for (int side = 0; side < 2; side++) k.d_buffers[side] = s.take<Key>(count);
    for (int side = 0; side < 2 && has_values; side++) v.d_buffers[side] = s.take<Value>(count);
    const auto move = [=](auto *to, const auto *from) {
        (void)MYCEL_API(MemcpyAsync)(to, from, count * sizeof *to, MYCEL_API(MemcpyDeviceToDevice));
    };
    if (end > 8 * (int)sizeof(Key)) end = 8 * sizeof(Key);
    return s.run([&] {
        move(k.Current(), keys);
        if (has_values) move(v.Current(), values);
        for (int shift = begin; shift < end; shift += 8, k.selector = v.selector ^= 1)
            sort_by_digit(k, v, places, totals, chunks(count, SORTED_CHUNKS_MAX), shift,
                          end - shift < 8 ? (1u << (end - shift)) - 1 : 255, descends ? 255 : 0);
        move(sorted, k.Current());
        if (has_values) move(moved, v.Current());
    });
}
}

// There is one queue, so the stream changes nothing.
#define MYCEL_FIRST void *room, size_t &bytes
#define MYCEL_LAST  MYCEL_API(Stream_t) = 0, bool = false

struct DeviceReduce {
    template <class In, class Out, class Op, class T>
    static MYCEL_STATUS Reduce(MYCEL_FIRST, In in, Out out, size_t count, Op op, T first, MYCEL_LAST)
    {
        return mycel_device::reduce<mycel_device::result_of<Op, T, mycel_device::item_of<In>>>(
            {room, bytes}, [=] __device__(size_t i) { return in[i]; }, out, count, op, first, true);
    }
    template <class In, class Out> static MYCEL_STATUS Sum(MYCEL_FIRST, In in, Out out, size_t count, MYCEL_LAST)
    {
        using Given = mycel_device::item_of<Out>;
        using T = typename std::conditional<std::is_void<Given>::value, mycel_device::item_of<In>, Given>::type;
        return Reduce(room, bytes, in, out, count, [] __host__ __device__(auto a, auto b) { return a + b; }, T{});
    }
#define MYCEL_EXTREME(name, limit)                                                                                    \
    template <class In, class Out> static MYCEL_STATUS name(MYCEL_FIRST, In in, Out out, size_t count, MYCEL_LAST)    \
    {                                                                                                                 \
        using T = mycel_device::item_of<In>;                                                                          \
        return mycel_device::reduce<T>({room, bytes}, [=] __device__(size_t i) { return in[i]; }, out, count,         \
                                       cub::name(), std::numeric_limits<T>::limit(), true);                           \
    }                                                                                                                 \
    template <class In, class Out> static MYCEL_STATUS Arg##name(MYCEL_FIRST, In in, Out out, size_t count, MYCEL_LAST) \
    {                                                                                                                 \
        using T = mycel_device::item_of<Out>;                                                                         \
        return mycel_device::reduce<T>({room, bytes}, [=] __device__(size_t i) { return T(i, in[i]); }, out, count,   \
                                       cub::Arg##name(), T(1, std::numeric_limits<typename T::Value>::limit()), false); \
    }
    MYCEL_EXTREME(Min, max)
    MYCEL_EXTREME(Max, lowest)
};

struct DeviceScan {
    template <class In, class Out, class Op>
    static MYCEL_STATUS InclusiveScan(MYCEL_FIRST, In in, Out out, Op op, size_t count, MYCEL_LAST)
    {
        using T = mycel_device::result_of<Op, mycel_device::item_of<In>, mycel_device::item_of<In>>;
        mycel_device::storage s(room, bytes);
        T *totals = s.take<T>(mycel_device::CHUNKS_MAX);
        return s.run([&] {
            mycel_device::scan(totals, count, [=] __device__(size_t i) { return in[i]; }, op,
                               [=] __device__(size_t i, const T &, const T &with) { Out to = out; to[i] = with; });
        });
    }
    template <class In, class Out, class Op, class First>
    static MYCEL_STATUS ExclusiveScan(MYCEL_FIRST, In in, Out out, Op op, First first, size_t count, MYCEL_LAST)
    {
        using T = typename std::conditional<std::is_arithmetic<First>::value, std::common_type<First, mycel_device::item_of<In>>,
                                            std::decay<First>>::type::type;
        mycel_device::storage s(room, bytes);
        T *totals = s.take<T>(mycel_device::CHUNKS_MAX);
        return s.run([&] {
            mycel_device::scan(totals, count, [=] __device__(size_t i) { Op combine = op; return i ? (T)in[i] : (T)combine((T)first, (T)in[0]); },
                               op, [=] __device__(size_t i, const T &before, const T &) { Out to = out; to[i] = i ? before : (T)first; });
        });
    }
    template <class In, class Out, class = mycel_device::item_of<Out>>
    static MYCEL_STATUS InclusiveSum(MYCEL_FIRST, In in, Out out, size_t count, MYCEL_LAST)
    {
        return InclusiveScan(room, bytes, in, out, [] __host__ __device__(auto a, auto b) { return a + b; }, count);
    }
    template <class In, class Out, class = mycel_device::item_of<Out>>
    static MYCEL_STATUS ExclusiveSum(MYCEL_FIRST, In in, Out out, size_t count, MYCEL_LAST)
    {
        using T = mycel_device::item_of<In>;
        return ExclusiveScan(room, bytes, in, out, cub::Sum(), decltype(T{} + T{}){}, count);
    }
    template <class Items> static MYCEL_STATUS InclusiveSum(MYCEL_FIRST, Items items, size_t count, MYCEL_LAST)
    {
        return InclusiveSum(room, bytes, items, items, count);
    }
    template <class Items> static MYCEL_STATUS ExclusiveSum(MYCEL_FIRST, Items items, size_t count, MYCEL_LAST)
    {
        return ExclusiveSum(room, bytes, items, items, count);
    }
};

struct DeviceSelect {
    template <class In, class Flags, class Out, class Count>
    static MYCEL_STATUS Flagged(MYCEL_FIRST, In in, Flags flags, Out out, Count selected, size_t count, MYCEL_LAST)
    {
        return mycel_device::select({room, bytes}, in, out, selected, count, [=] __device__(size_t i) { return (bool)flags[i]; });
    }
    template <class In, class Out, class Count, class Test>
    static MYCEL_STATUS If(MYCEL_FIRST, In in, Out out, Count selected, size_t count, Test test, MYCEL_LAST)
    {
        return mycel_device::select({room, bytes}, in, out, selected, count,
                                    [=] __device__(size_t i) { Test passes = test; return (bool)passes(in[i]); });
    }
    template <class In, class Out, class Count>
    static MYCEL_STATUS Unique(MYCEL_FIRST, In in, Out out, Count selected, size_t count, MYCEL_LAST)
    {
        return mycel_device::select({room, bytes}, in, out, selected, count,
                                    [=] __device__(size_t i) { return !i || !(in[i] == in[i - 1]); });
    }
};

// A DoubleBuffer gets the result in its other half.
struct DeviceRadixSort {
#define MYCEL_SPAN int begin = 0, int end = 8 * sizeof(Key), MYCEL_LAST
#define MYCEL_SORTS(order, descends)                                                                                  \
    template <class Key, class Value>                                                                                 \
    static MYCEL_STATUS SortPairs##order(MYCEL_FIRST, const Key *keys, Key *sorted, const Value *values, Value *moved, \
                                         size_t count, MYCEL_SPAN)                                                    \
    {                                                                                                                 \
        return mycel_device::sort({room, bytes}, keys, sorted, values, moved, true, count, begin, end, descends);     \
    }                                                                                                                 \
    template <class Key>                                                                                              \
    static MYCEL_STATUS SortKeys##order(MYCEL_FIRST, const Key *keys, Key *sorted, size_t count, MYCEL_SPAN)          \
    {                                                                                                                 \
        return mycel_device::sort<Key, int>({room, bytes}, keys, sorted, 0, 0, false, count, begin, end, descends);   \
    }                                                                                                                 \
    template <class Key, class Value>                                                                                 \
    static MYCEL_STATUS SortPairs##order(MYCEL_FIRST, DoubleBuffer<Key> &keys, DoubleBuffer<Value> &values,           \
                                         size_t count, MYCEL_SPAN)                                                    \
    {                                                                                                                 \
        const MYCEL_STATUS status = SortPairs##order(room, bytes, keys.Current(), keys.Alternate(), values.Current(), \
                                                     values.Alternate(), count, begin, end);                          \
        return keys.selector ^= !!room, values.selector ^= !!room, status;                                            \
    }                                                                                                                 \
    template <class Key> static MYCEL_STATUS SortKeys##order(MYCEL_FIRST, DoubleBuffer<Key> &keys, size_t count, MYCEL_SPAN) \
    {                                                                                                                 \
        const MYCEL_STATUS status = SortKeys##order(room, bytes, keys.Current(), keys.Alternate(), count, begin, end); \
        return keys.selector ^= !!room, status;                                                                       \
    }
    MYCEL_SORTS(, false)
    MYCEL_SORTS(Descending, true)
};

struct DeviceHistogram {
    template <class In, class Counter, class Level>
    static MYCEL_STATUS HistogramEven(MYCEL_FIRST, In in, Counter *bins, int levels, Level low, Level high, size_t count,
                                      MYCEL_LAST)
    {
        using T = typename std::common_type<Level, mycel_device::item_of<In>>::type;
        return mycel_device::storage(room, bytes).run([&] {
            (void)MYCEL_API(MemsetAsync)(bins, 0, (levels - 1) * sizeof *bins);
            mycel_device::for_each(levels > 1 ? count : 0, [=] __device__(size_t i) {
                const T x = in[i], from = low, to = high;
                if (!(x >= from && x < to)) return;
                const int bin = std::is_integral<T>::value ? (int)((uint64_t)(x - from) * (levels - 1) / (uint64_t)(to - from))
                                                           : (int)((x - from) * ((levels - 1) / (to - from)));
                atomicAdd(bins + (bin < levels - 1 ? bin : levels - 2), 1);
            });
        });
    }
};

}
