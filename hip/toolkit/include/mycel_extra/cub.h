// Further parts of CUB and hipCUB for threads, warps and blocks, and their iterators. collectives.inc includes this file.
#pragma once
#pragma GCC system_header

// Programs rely on the headers that CUB's own include.
#include <algorithm>
#include <array>
#include <atomic>
#include <cfloat>
#include <iostream>
#include <memory>
#include <mutex>
#include <vector>

#include <cuda_fp16.h>

#define CUB_PTX_WARP_THREADS           32
#define HIPCUB_DEVICE_WARP_THREADS     32
#define HIPCUB_HOST_WARP_THREADS       32
#define CUB_MAX(a, b)                  ((b) > (a) ? (b) : (a))
#define CUB_MIN(a, b)                  ((b) < (a) ? (b) : (a))
#define CUB_QUOTIENT_CEILING(x, y)     (((x) + (y) - 1) / (y))
#define CUB_ROUND_UP_NEAREST(x, y)     (CUB_QUOTIENT_CEILING(x, y) * (y))
#define CubDebug(call)                 (call)  // a call that fails has printed its cause
#define CubDebugExit(call)             if (call) { exit(1); }

namespace cub {

constexpr BlockLoadAlgorithm BLOCK_LOAD_WARP_TRANSPOSE_TIMESLICED = BLOCK_LOAD_WARP_TRANSPOSE;
constexpr BlockStoreAlgorithm BLOCK_STORE_WARP_TRANSPOSE_TIMESLICED = BLOCK_STORE_WARP_TRANSPOSE;

struct NullType {};
template <int value> struct Int2Type { enum { VALUE = value }; };
template <int value> struct PowerOfTwo { enum { VALUE = (value & (value - 1)) == 0 }; };
template <int value> struct Log2 { enum { VALUE = value > 1 ? 32 - __builtin_clz(value - 1) : 0 }; };
MYCEL_FUNCTOR(Difference, a - b)
MYCEL_FUNCTOR(Division, a / b)
struct Equality { template <class Left, class Right> constexpr bool operator()(const Left &a, const Right &b) const { return a == b; } };
struct Inequality { template <class Left, class Right> constexpr bool operator()(const Left &a, const Right &b) const { return a != b; } };
template <class To> struct CastOp { template <class From> constexpr To operator()(const From &a) const { return (To)a; } };

// ---- warps ----

MYCEL_SPARE unsigned LaneId() { return __lane_id(); }
MYCEL_SPARE unsigned WarpId() { return mycel_thread() / 32; }
MYCEL_SPARE unsigned LaneMaskLt() { return __lanemask_lt(); }
MYCEL_SPARE unsigned LaneMaskGt() { return __lanemask_gt(); }
MYCEL_SPARE unsigned LaneMaskLe() { return ~LaneMaskGt(); }
MYCEL_SPARE unsigned LaneMaskGe() { return ~LaneMaskLt(); }
MYCEL_SPARE void CTA_SYNC() { __syncthreads(); }
MYCEL_SPARE void WARP_SYNC(unsigned mask) { __syncwarp(mask); }
template <int size, class Item> MYCEL_INLINE Item ShuffleIndex(Item item, int rank, unsigned mask) { return __shfl_sync(mask, item, rank, size); }
template <int size, class Item> MYCEL_INLINE Item ShuffleUp(Item item, int by, int first, unsigned mask)
{
    return ShuffleIndex<size>(item, mycel_rank<size>() - (mycel_rank<size>() - by >= first ? by : 0), mask);
}
template <int size, class Item> MYCEL_INLINE Item ShuffleDown(Item item, int by, int last, unsigned mask)
{
    return ShuffleIndex<size>(item, mycel_rank<size>() + (mycel_rank<size>() + by <= last ? by : 0), mask);
}

// ---- arrangements: the place of a thread's item k among those of its group ----

#define MYCEL_PLACE_Blocked     (thread * count + k)
#define MYCEL_PLACE_Striped     (k * threads + thread)
#define MYCEL_PLACE_WarpStriped (thread / 32 * 32 * count + k * 32 + thread % 32)
#define MYCEL_DIRECT(way, ...)                                                                                       \
    template <__VA_ARGS__, int count, class From>                                                                    \
    MYCEL_INLINE void LoadDirect##way(int thread, From from, Item (&items)[count], int valid = INT_MAX)              \
    {                                                                                                                \
        for (int k = 0; k < count; k++)                                                                              \
            if (MYCEL_PLACE_##way < valid) items[k] = from[MYCEL_PLACE_##way];                                       \
    }                                                                                                                \
    template <__VA_ARGS__, class Fill, int count, class From>                                                        \
    MYCEL_INLINE void LoadDirect##way(int thread, From from, Item (&items)[count], int valid, Fill fill)             \
    {                                                                                                                \
        for (int k = 0; k < count; k++) items[k] = MYCEL_PLACE_##way < valid ? (Item)from[MYCEL_PLACE_##way] : (Item)fill; \
    }                                                                                                                \
    template <__VA_ARGS__, int count, class To>                                                                      \
    MYCEL_INLINE void StoreDirect##way(int thread, To to, Item (&items)[count], int valid = INT_MAX)                 \
    {                                                                                                                \
        for (int k = 0; k < count; k++)                                                                              \
            if (MYCEL_PLACE_##way < valid) to[MYCEL_PLACE_##way] = items[k];                                         \
    }
MYCEL_DIRECT(Blocked, class Item)
MYCEL_DIRECT(Striped, int threads, class Item)
MYCEL_DIRECT(WarpStriped, class Item)
template <class From, class Items> MYCEL_INLINE void LoadDirectBlockedVectorized(int thread, From *from, Items &items) { LoadDirectBlocked(thread, from, items); }
template <class To, class Items> MYCEL_INLINE void StoreDirectBlockedVectorized(int thread, To *to, Items &items) { StoreDirectBlocked(thread, to, items); }

// An exchange through shared memory, within a block or a part of a warp.
template <class Item, int threads, int count, bool is_block> struct mycel_exchange {
    using TempStorage = mycel_room<Item, threads * count>;
    TempStorage &room;
    const int thread = is_block ? mycel_thread() : mycel_rank<threads>();
    __device__ mycel_exchange(TempStorage &room) : room(room) {}
#define MYCEL_MOVES(from, to)                                           \
    for (int k = 0; k < count; k++) room[from] = in[k];                 \
    cooperative_groups::thread_group{threads, is_block}.sync();         \
    for (int k = 0; k < count; k++) out[k] = room[to]
#define MYCEL_REARRANGES(from, to, is_possible)                                                     \
    template <class Out> __device__ void from##To##to(const Item (&in)[count], Out (&out)[count])   \
    {                                                                                               \
        static_assert(is_possible || !sizeof(Out), "the block must consist of whole warps");        \
        MYCEL_MOVES(MYCEL_PLACE_##from, MYCEL_PLACE_##to);                                          \
    }                                                                                               \
    __device__ void from##To##to(Item (&items)[count]) { from##To##to(items, items); }
#define MYCEL_SCATTERS(to)                                                                          \
    template <class Out, class Rank> __device__ void ScatterTo##to(const Item (&in)[count], Out (&out)[count], Rank (&ranks)[count]) \
    {                                                                                               \
        MYCEL_MOVES(ranks[k], MYCEL_PLACE_##to);                                                    \
    }                                                                                               \
    template <class Rank> __device__ void ScatterTo##to(Item (&items)[count], Rank (&ranks)[count]) { ScatterTo##to(items, items, ranks); }
    MYCEL_REARRANGES(Blocked, Striped, true) MYCEL_REARRANGES(Blocked, WarpStriped, threads % 32 == 0)
    MYCEL_REARRANGES(Striped, Blocked, true) MYCEL_REARRANGES(WarpStriped, Blocked, threads % 32 == 0)
    MYCEL_SCATTERS(Blocked) MYCEL_SCATTERS(Striped)
};
template <class Item, int width, int count, bool = false, int height = 1, int depth = 1>
using BlockExchange = mycel_exchange<Item, width * height * depth, count, true>;
template <class Item, int count, int size = 32, class = char[size <= 32 && PowerOfTwo<size>::VALUE ? 1 : -1]>
using WarpExchange = mycel_exchange<Item, size, count, false>;

// ---- iterators that compute their items ----

template <class Self, class Item> struct mycel_iterator {
    using value_type = Item;
    using reference = Item;
    using pointer = const Item *;
    using difference_type = ptrdiff_t;
    using iterator_category = std::random_access_iterator_tag;
    ptrdiff_t mycel_at = 0;
    __host__ __device__ Item operator[](ptrdiff_t k) const { return ((const Self *)this)->mycel_item(mycel_at + k); }
    __host__ __device__ Item operator*() const { return (*this)[0]; }
    __host__ __device__ Self &operator+=(ptrdiff_t by)
    {
        mycel_at += by;
        return *(Self *)this;
    }
    __host__ __device__ Self &operator++() { return *this += 1; }
    __host__ __device__ Self operator++(int) { return ++*this + -1; }
    __host__ __device__ Self operator+(ptrdiff_t by) const { return Self(*(const Self *)this) += by; }
};
template <class Item, class Offset = ptrdiff_t> struct CountingInputIterator : mycel_iterator<CountingInputIterator<Item, Offset>, Item> {
    Item first;
    __host__ __device__ CountingInputIterator(Item first) : first(first) {}
    __host__ __device__ Item mycel_item(ptrdiff_t k) const { return first + (Item)k; }
};
template <class Item, class Offset = ptrdiff_t> struct ConstantInputIterator : mycel_iterator<ConstantInputIterator<Item, Offset>, Item> {
    Item item;
    __host__ __device__ ConstantInputIterator(Item item) : item(item) {}
    __host__ __device__ Item mycel_item(ptrdiff_t) const { return item; }
};
template <class Item, class Op, class From, class Offset = ptrdiff_t>
struct TransformInputIterator : mycel_iterator<TransformInputIterator<Item, Op, From, Offset>, Item> {
    From from;
    Op op;
    __host__ __device__ TransformInputIterator(From from, Op op) : from(from), op(op) {}
    __host__ __device__ Item mycel_item(ptrdiff_t k) const { return op(from[k]); }
};

}
