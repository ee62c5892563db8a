// Flags for the first element of each row of equal ones, for thrust::unique. Thrust's own give a kernel a pointer in
// front of the range, which belongs to no array.
#pragma once
#pragma GCC system_header
#include <thrust/detail/config.h>
#ifndef MYCEL_THRUST
#include_next <thrust/detail/range/head_flags.h>
#else
#include <thrust/detail/function.h>
#include <thrust/iterator/counting_iterator.h>
#include <thrust/iterator/transform_iterator.h>

THRUST_NAMESPACE_BEGIN
namespace detail {
template <class In, class Equal> struct head_flags {
    struct is_head {
        typedef bool result_type;
        In first;
        wrapped_function<Equal, bool> equal;
        __host__ __device__ bool operator()(long i) const { return !i || !equal(*(first + (i - 1)), *(first + i)); }
    };
    typedef transform_iterator<is_head, counting_iterator<long>, bool, bool> iterator;
    iterator flags;
    long count;
    __host__ __device__ head_flags(In first, In last, Equal equal)
        : flags(counting_iterator<long>(0), is_head{first, {equal}}), count(last - first) {}
    __host__ __device__ iterator begin() const { return flags; }
    __host__ __device__ iterator end() const { return flags + count; }
};
}
THRUST_NAMESPACE_END
#endif
