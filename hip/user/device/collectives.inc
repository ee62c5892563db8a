// CUB's and hipCUB's sums and scans of a warp or a block, and its loads and stores. The order of the operations is
// fixed, whatever algorithm is named, and keeps that of the threads: an operator needn't commute.
#pragma once
#pragma clang system_header

#ifdef MYCEL_HOSTED
#include <iterator>
#include <limits>
#include <type_traits>
#endif

namespace cub {

enum BlockReduceAlgorithm { BLOCK_REDUCE_RAKING_COMMUTATIVE_ONLY, BLOCK_REDUCE_RAKING, BLOCK_REDUCE_WARP_REDUCTIONS };
enum BlockScanAlgorithm { BLOCK_SCAN_RAKING, BLOCK_SCAN_RAKING_MEMOIZE, BLOCK_SCAN_WARP_SCANS };
enum BlockLoadAlgorithm {
    BLOCK_LOAD_DIRECT, BLOCK_LOAD_STRIPED, BLOCK_LOAD_VECTORIZE, BLOCK_LOAD_TRANSPOSE, BLOCK_LOAD_WARP_TRANSPOSE
};
enum BlockStoreAlgorithm {
    BLOCK_STORE_DIRECT, BLOCK_STORE_STRIPED, BLOCK_STORE_VECTORIZE, BLOCK_STORE_TRANSPOSE, BLOCK_STORE_WARP_TRANSPOSE
};

template <class Key_, class Value_> struct KeyValuePair {
    using Key = Key_;
    using Value = Value_;
    Key key;
    Value value;
    KeyValuePair() = default;
    __host__ __device__ KeyValuePair(const Key &key, const Value &value) : key(key), value(value) {}
};

#define MYCEL_FUNCTOR(name, value)                                                                    \
    struct name {                                                                                     \
        template <class Item> __host__ __device__ Item operator()(const Item &a, const Item &b) const \
        {                                                                                             \
            return value;                                                                             \
        }                                                                                             \
    };
MYCEL_FUNCTOR(Sum, a + b)
MYCEL_FUNCTOR(Max, b > a ? b : a)
MYCEL_FUNCTOR(Min, b < a ? b : a)
MYCEL_FUNCTOR(ArgMax, b.value > a.value || (b.value == a.value && b.key < a.key) ? b : a)
MYCEL_FUNCTOR(ArgMin, b.value < a.value || (b.value == a.value && b.key < a.key) ? b : a)

// The item of a lane of this warp.
template <class Item> MYCEL_INLINE Item mycel_item_of(Item item, unsigned lane)
{
    int words[(sizeof item + 3) / 4] = {};
    __builtin_memcpy(words, &item, sizeof item);
    for (int &word : words) word = mycel_shuffle(word, lane & 31);
    return __builtin_memcpy(&item, words, sizeof item), item;
}

// Room for shared items whose type may have a constructor.
template <class Item, int count> struct mycel_room {
    alignas(Item) char bytes[count * sizeof(Item)];
    __device__ Item &operator[](int i) { return ((Item *)bytes)[i]; }
};

// ---- warps. A size that is no power of 2 stands for one group in each warp ----

template <int size> MYCEL_INLINE int mycel_rank() { return size & (size - 1) ? __lane_id() : __lane_id() % size; }

template <class Item, int size = 32, int = 0> struct WarpReduce {
    static_assert(size <= 32, "a warp has 32 threads");
    struct TempStorage {};
    __device__ WarpReduce(TempStorage &) {}
    // The first thread gets the result.
    template <class Op> __device__ Item Reduce(Item item, Op op, int valid = size)
    {
        for (int by = 1; by < size; by *= 2) {
            const Item later = mycel_item_of(item, __lane_id() + by);
            if (mycel_rank<size>() + by < (valid < size ? valid : size)) item = op(item, later);
        }
        return item;
    }
    __device__ Item Sum(Item item, int valid = size) { return Reduce(item, cub::Sum(), valid); }
};

template <class Item, int size = 32, int = 0> struct WarpScan {
    static_assert(size <= 32, "a warp has 32 threads");
    struct TempStorage {};
    __device__ WarpScan(TempStorage &) {}
    __device__ Item Broadcast(Item item, unsigned rank)
    {
        return mycel_item_of(item, __lane_id() - mycel_rank<size>() + rank);
    }
    template <class Op> __device__ void InclusiveScan(Item item, Item &out, Op op)
    {
        for (int by = 1; by < size; by *= 2) {
            const Item earlier = mycel_item_of(item, __lane_id() - by);
            if (mycel_rank<size>() >= by) item = op(earlier, item);
        }
        out = item;
    }
    template <class Op> __device__ void InclusiveScan(Item item, Item &out, Op op, Item &all)
    {
        InclusiveScan(item, out, op), all = Broadcast(out, size - 1);
    }
    template <class Op> __device__ void ExclusiveScan(Item item, Item &out, Item first, Op op, Item &all)
    {
        InclusiveScan(item, item, op, all);
        const Item earlier = mycel_item_of(item, __lane_id() - 1);
        out = mycel_rank<size>() ? op(first, earlier) : first;
    }
    template <class Op> __device__ void ExclusiveScan(Item item, Item &out, Item first, Op op)
    {
        ExclusiveScan(item, out, first, op, item);
    }
    __device__ void InclusiveSum(Item item, Item &out) { InclusiveScan(item, out, Sum()); }
    __device__ void InclusiveSum(Item item, Item &out, Item &all) { InclusiveScan(item, out, Sum(), all); }
    __device__ void ExclusiveSum(Item item, Item &out) { ExclusiveScan(item, out, Item{}, Sum()); }
    __device__ void ExclusiveSum(Item item, Item &out, Item &all) { ExclusiveScan(item, out, Item{}, Sum(), all); }
};

// ---- blocks. As in CUB, a barrier must come before the storage is used again ----

#define MYCEL_BLOCK_STORAGE(Name)                                          \
    static constexpr int threads = width * height * depth, warps = (threads + 31) / 32; \
    using TempStorage = mycel_room<Item, warps + 1>;                       \
    TempStorage &room;                                                     \
    static __device__ TempStorage &own()                                   \
    {                                                                      \
        __shared__ TempStorage storage;                                    \
        return storage;                                                    \
    }                                                                      \
    __device__ Name() : room(own()) {}                                     \
    __device__ Name(TempStorage &room) : room(room) {}

template <class Item, int width, BlockReduceAlgorithm = BLOCK_REDUCE_WARP_REDUCTIONS, int height = 1, int depth = 1,
          int = 0>
struct BlockReduce {
    MYCEL_BLOCK_STORAGE(BlockReduce)
    // The first thread gets the result.
    template <class Op> __device__ Item Reduce(Item item, Op op, int valid = threads)
    {
        typename WarpReduce<Item>::TempStorage none;
        const int thread = mycel_thread(), count = valid < threads ? valid : threads;
        item = WarpReduce<Item>(none).Reduce(item, op, count - thread / 32 * 32);
        if (thread % 32 == 0 && thread < threads) room[thread / 32] = item;
        __syncthreads();
        for (int warp = 1; !thread && warp * 32 < count; warp++) item = op(item, room[warp]);
        return item;
    }
    template <int count, class Op> __device__ Item Reduce(const Item (&items)[count], Op op)
    {
        Item own = items[0];
        for (int k = 1; k < count; k++) own = op(own, items[k]);
        return Reduce(own, op);
    }
    __device__ Item Sum(Item item, int valid = threads) { return Reduce(item, cub::Sum(), valid); }
    template <int count> __device__ Item Sum(const Item (&items)[count]) { return Reduce(items, cub::Sum()); }
};

template <class Item, int width, BlockScanAlgorithm = BLOCK_SCAN_RAKING, int height = 1, int depth = 1, int = 0>
struct BlockScan {
    MYCEL_BLOCK_STORAGE(BlockScan)

    // What stands in front of a thread's items. The first thread has nothing there, unless a first value is given.
    struct Front {
        Item item;
        bool exists;
    };
    template <class Op> __device__ Front mycel_front(Item own, Op op, Item &all)
    {
        typename WarpScan<Item>::TempStorage none;
        const int thread = mycel_thread();
        WarpScan<Item>(none).InclusiveScan(own, own, op);
        Front front = {mycel_item_of(own, __lane_id() - 1), thread > 0};
        if ((thread % 32 == 31 || thread == threads - 1) && thread < threads) room[thread / 32] = own;
        __syncthreads();
        all = room[0];
        for (int warp = 1; warp < warps; warp++) {
            if (thread / 32 == warp) front.item = thread % 32 ? op(all, front.item) : all;
            all = op(all, room[warp]);
        }
        return front;
    }

    // `last` is nothing, a place for the block's result, or a function of that, whose value comes first.
    template <class Op> __device__ void mycel_finish(Front &, Op, Item) {}
    template <class Op> __device__ void mycel_finish(Front &, Op, Item all, Item &result) { result = all; }
    template <class Op, class Prefix> __device__ void mycel_finish(Front &front, Op op, Item all, Prefix &prefix)
    {
        if (mycel_thread() < 32) all = prefix(all);
        if (!mycel_thread()) room[warps] = all;
        __syncthreads();
        front = {front.exists ? op(room[warps], front.item) : room[warps], true};
    }

    template <bool inclusive, class Op, class... Last>
    __device__ void mycel_scan(const Item *in, Item *out, int count, const Item *first, Op op, Last &...last)
    {
        Item own = in[0], all;
        for (int k = 1; k < count; k++) own = op(own, in[k]);
        Front front = mycel_front(own, op, all);
        if (first) front = {front.exists ? op(*first, front.item) : *first, true};
        mycel_finish(front, op, all, last...);
        for (int k = 0; k < count; k++) {
            const Item next = front.exists ? op(front.item, in[k]) : in[k];
            out[k] = inclusive ? next : front.item;
            front = {next, true};
        }
    }

#define MYCEL_SCANS(head, given, passed)                                                                            \
    template <head class... Last> __device__ void InclusiveSum(MYCEL_LIST given, Last &...last)                     \
    {                                                                                                               \
        mycel_scan<true>(MYCEL_LIST passed, nullptr, Sum(), last...);                                               \
    }                                                                                                               \
    template <head class... Last> __device__ void ExclusiveSum(MYCEL_LIST given, Last &...last)                     \
    {                                                                                                               \
        const Item zero{};                                                                                          \
        mycel_scan<false>(MYCEL_LIST passed, &zero, Sum(), last...);                                                \
    }                                                                                                               \
    template <head class Op, class... Last> __device__ void InclusiveScan(MYCEL_LIST given, Op op, Last &...last)   \
    {                                                                                                               \
        mycel_scan<true>(MYCEL_LIST passed, nullptr, op, last...);                                                  \
    }                                                                                                               \
    template <head class Op, class... Last, class = decltype((*(Op *)0)(*(Item *)0, *(Item *)0))>                   \
    __device__ void ExclusiveScan(MYCEL_LIST given, Item first, Op op, Last &...last)                               \
    {                                                                                                               \
        mycel_scan<false>(MYCEL_LIST passed, &first, op, last...);                                                  \
    }                                                                                                               \
    template <head class Op, class Prefix, class = decltype((*(Op *)0)(*(Item *)0, *(Item *)0))>                    \
    __device__ void ExclusiveScan(MYCEL_LIST given, Op op, Prefix &prefix)                                          \
    {                                                                                                               \
        mycel_scan<false>(MYCEL_LIST passed, nullptr, op, prefix);                                                  \
    }
#define MYCEL_COUNT int count,
    MYCEL_SCANS(, (Item in, Item &out), (&in, &out, 1))
    MYCEL_SCANS(MYCEL_COUNT, (const Item (&in)[count], Item (&out)[count]), (in, out, count))
};

// A thread has neighbouring items, or with STRIPED those that lie a block apart.
template <int threads, int count, bool striped> MYCEL_INLINE int mycel_place(int k)
{
    return striped ? k * threads + mycel_thread() : mycel_thread() * count + k;
}

template <class Item, int width, int count, BlockLoadAlgorithm how = BLOCK_LOAD_DIRECT, int height = 1, int depth = 1>
struct BlockLoad {
    struct TempStorage {};
    BlockLoad() = default;
    __device__ BlockLoad(TempStorage &) {}
    template <class From> __device__ void Load(From from, Item (&items)[count], int valid = INT_MAX)
    {
        for (int k = 0; k < count; k++) {
            const int at = mycel_place<width * height * depth, count, how == BLOCK_LOAD_STRIPED>(k);
            if (at < valid) items[k] = from[at];
        }
    }
    template <class From, class Fill> __device__ void Load(From from, Item (&items)[count], int valid, Fill fill)
    {
        for (Item &item : items) item = fill;
        Load(from, items, valid);
    }
};

template <class Item, int width, int count, BlockStoreAlgorithm how = BLOCK_STORE_DIRECT, int height = 1, int depth = 1>
struct BlockStore {
    struct TempStorage {};
    BlockStore() = default;
    __device__ BlockStore(TempStorage &) {}
    template <class To> __device__ void Store(To to, const Item (&items)[count], int valid = INT_MAX)
    {
        for (int k = 0; k < count; k++) {
            const int at = mycel_place<width * height * depth, count, how == BLOCK_STORE_STRIPED>(k);
            if (at < valid) to[at] = items[k];
        }
    }
};

}
namespace hipcub = cub;

#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/cub.h>
#endif
