// Cooperative groups of any threads of a warp, and the functions that take every kind of group.
#pragma once
#pragma GCC system_header

namespace cooperative_groups {

// Ranks follow the order of the lanes.
struct coalesced_group {
    unsigned mycel_lanes, mycel_rank, mycel_tiles;  // the last two within the parent
    __device__ unsigned mycel_mask() const { return mycel_lanes; }
    __device__ unsigned size() const { return __popc(mycel_lanes); }
    __device__ unsigned num_threads() const { return size(); }
    __device__ unsigned thread_rank() const { return __popc(mycel_lanes & __lanemask_lt()); }
    __device__ unsigned meta_group_rank() const { return mycel_rank; }
    __device__ unsigned meta_group_size() const { return mycel_tiles; }
    __device__ void sync() const { __syncwarp(mycel_lanes); }
    template <class T> __device__ T shfl(T x, unsigned rank) const
    {
        return __shfl_sync(mycel_lanes, x, mycel_find_bit(mycel_lanes, rank % size()));
    }
    template <class T> __device__ T shfl_up(T x, unsigned by) const { return shfl(x, thread_rank() - (by <= thread_rank() ? by : 0)); }
    template <class T> __device__ T shfl_down(T x, unsigned by) const
    {
        return shfl(x, thread_rank() + (by < size() - thread_rank() ? by : 0));
    }
    __device__ int any(int yes) const { return __any_sync(mycel_lanes, yes); }
    __device__ int all(int yes) const { return __all_sync(mycel_lanes, yes); }
    __device__ unsigned ballot(int yes) const { return mycel_ranks_of(__ballot_sync(mycel_lanes, yes)); }
    template <class T> __device__ unsigned match_any(T x) const { return mycel_ranks_of(__match_any_sync(mycel_lanes, x)); }
    template <class T> __device__ unsigned match_all(T x, int &are_equal) const
    {
        return mycel_ranks_of(__match_all_sync(mycel_lanes, x, &are_equal));
    }
    __device__ operator thread_group() const { return {size(), false, mycel_lanes}; }

    // Turns a bit for each lane into a bit for each rank.
    __device__ unsigned mycel_ranks_of(unsigned lanes) const
    {
        unsigned ranks = 0;
        for (unsigned lane = 0; lane < 32; lane++) ranks |= (lanes >> lane & 1) << __popc(mycel_lanes & ((1u << lane) - 1));
        return ranks;
    }
};

MYCEL_SPARE coalesced_group coalesced_threads() { return {__activemask(), 0, 1}; }
MYCEL_SPARE thread_block_tile<1> this_thread() { return tiled_partition<1>(this_thread_block()); }

template <class Group, class Label> MYCEL_INLINE coalesced_group labeled_partition(const Group &parent, Label label)
{
    const unsigned lanes = __match_any_sync(parent.mycel_mask(), label), leader = lanes & -lanes;
    const unsigned leaders = __ballot_sync(parent.mycel_mask(), leader == __lanemask_eq());
    return {lanes, (unsigned)__popc(leaders & (leader - 1)), (unsigned)__popc(leaders)};
}
template <class Group> MYCEL_INLINE coalesced_group binary_partition(const Group &parent, bool yes)
{
    const unsigned ayes = __ballot_sync(parent.mycel_mask(), yes), noes = __ballot_sync(parent.mycel_mask(), !yes);
    const bool is_split = ayes && noes;
    return {yes ? ayes : noes, is_split && yes, 1u + is_split};
}
MYCEL_INLINE coalesced_group tiled_partition(const coalesced_group &parent, unsigned count)
{
    mycel_require_own_warp(count <= 32 && __popc(count) == 1);
    const unsigned tile = parent.thread_rank() / count, last = min(tile * count + count, parent.size()) - 1;
    const unsigned from = ~0u << mycel_find_bit(parent.mycel_lanes, tile * count), upto = ~0u >> (31 - mycel_find_bit(parent.mycel_lanes, last));
    return {parent.mycel_lanes & from & upto, tile, (parent.size() + count - 1) / count};
}
MYCEL_INLINE thread_group tiled_partition(const thread_group &parent, unsigned count)
{
    if (parent.mycel_lanes) return tiled_partition(coalesced_group{parent.mycel_lanes}, count);
    return tiled_partition(this_thread_block(), count);
}

template <class T, class F = plus<T>> MYCEL_INLINE T inclusive_scan(const coalesced_group &group, T value, F combine = {})
{
    for (unsigned by = 1; by < 32; by *= 2) {
        const T before = group.shfl_up(value, by);
        if (group.thread_rank() >= by) value = combine(value, before);
    }
    return value;
}
template <class T, class F = plus<T>> MYCEL_INLINE T exclusive_scan(const coalesced_group &group, T value, F combine = {})
{
    const T before = group.shfl_up(inclusive_scan(group, value, combine), 1);
    return group.thread_rank() ? before : T{};
}
template <class T, class F> MYCEL_INLINE auto reduce(const coalesced_group &group, T value, F combine)
{
    const auto first = (decltype(combine(value, value)))value;
    return group.shfl(inclusive_scan(group, first, combine), group.size() - 1);
}

template <class Group> MYCEL_INLINE auto thread_rank(const Group &group) { return group.thread_rank(); }
template <class Group> MYCEL_INLINE auto group_size(const Group &group) { return group.size(); }
template <class Group, class F, class... A> MYCEL_INLINE void invoke_one(const Group &group, F &&function, A &&...all)
{
    if (group.thread_rank() == 0) function((A &&)all...);
}
template <class Group, class F, class... A> MYCEL_INLINE auto invoke_one_broadcast(const Group &group, F &&function, A &&...all)
{
    std::decay_t<decltype(function((A &&)all...))> result{};
    if (group.thread_rank() == 0) result = function((A &&)all...);
    return group.shfl(result, 0);
}

// The threads copy at once, as on GPUs before sm_80, so a wait is the group's barrier.
template <class Group> MYCEL_INLINE void memcpy_async(const Group &group, void *to, const void *from, size_t bytes)
{
    for (size_t k = group.thread_rank(); k < bytes; k += group.size()) ((char *)to)[k] = ((const char *)from)[k];
}
template <class Group, class T> MYCEL_INLINE void memcpy_async(const Group &group, T *to, size_t room, const T *from, size_t count)
{
    for (size_t k = group.thread_rank(); k < min(room, count); k += group.size()) to[k] = from[k];
}
template <class Group> MYCEL_INLINE void wait(const Group &group) { group.sync(); }
template <unsigned stages, class Group> MYCEL_INLINE void wait_prior(const Group &group) { group.sync(); }

}
