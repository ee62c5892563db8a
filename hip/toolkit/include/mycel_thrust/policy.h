// Execution policies of our back end for Thrust, and its access to single values. Thrust includes this before most of
// itself. It finds each function by the policy's namespace, and prefers those that both sides may call.
#pragma once
#pragma GCC system_header
#include <new>
#include <stdexcept>
#include <type_traits>
#ifndef MYCEL_WHOLE
#include <cuda_runtime_api.h>
#endif

#if defined(__CUDA_ARCH__) || defined(__HIP_DEVICE_COMPILE__)
#define MYCEL_THRUST_IN_KERNELS 1
#else
#define MYCEL_THRUST_IN_KERNELS 0
#endif

namespace mycel_thrust {
inline void check(int error)
{
    if (error == MYCEL_HOST_MEMORY) throw std::bad_alloc();
    if (error) throw std::runtime_error("an operation of Thrust failed on the device");
}

inline void copy_bytes(void *to, const void *from, size_t bytes)
{
    check(mycel_host_copy(to, bytes, from, bytes, bytes, 1, MYCEL_HOST_BY_ADDRESS));
}

template <class T> __host__ __device__ T *raw(T *at) { return at; }
template <class P> __host__ __device__ auto raw(P at) -> decltype(at.get()) { return at.get(); }

template <class T> __host__ __device__ typename std::remove_cv<T>::type load(T *at)
{
#if MYCEL_THRUST_IN_KERNELS
    return *at;
#else
    alignas(T) char bytes[sizeof(T)];
    copy_bytes(bytes, at, sizeof bytes);
    return *reinterpret_cast<T *>(bytes);
#endif
}

template <class T, class V> __host__ __device__ void store(T *at, const V &value)
{
#if MYCEL_THRUST_IN_KERNELS
    *at = value;
#else
    const T converted = static_cast<T>(value);
    copy_bytes(at, &converted, sizeof converted);
#endif
}
}

THRUST_NAMESPACE_BEGIN
namespace system { namespace cuda {
struct tag;
template <class> struct execution_policy;
template <> struct execution_policy<tag> : thrust::execution_policy<tag> {
    typedef tag tag_type;
};
struct tag : execution_policy<tag> {};
template <class D> struct execution_policy : thrust::execution_policy<D> {
    typedef tag tag_type;
    __host__ __device__ operator tag() const { return {}; }
};

namespace detail {
// All streams are one queue, and temporary memory always comes from Malloc.
struct par_t : cuda::execution_policy<par_t> {
    __host__ __device__ constexpr par_t() {}
    __host__ __device__ par_t on(mycel_stream *) const { return {}; }
    template <class Allocator> __host__ __device__ par_t operator()(Allocator &&) const { return {}; }
};
}
static constexpr detail::par_t par, par_nosync;

// Policies of copies between the two sides.
struct to_device : thrust::execution_policy<to_device> {};
struct to_host : thrust::execution_policy<to_host> {};
template <class H, class D>
__host__ __device__ to_device select_system(const cpp::detail::execution_policy<H> &, const execution_policy<D> &)
{
    return {};
}
template <class D, class H>
__host__ __device__ to_host select_system(const execution_policy<D> &, const cpp::detail::execution_policy<H> &)
{
    return {};
}

template <class D> __host__ __device__ void *malloc(execution_policy<D> &, size_t bytes)
{
    void *at;
    return mycel_host_allocate(&at, bytes), at;
}
template <class D, class P> __host__ __device__ void free(execution_policy<D> &, P at)
{
    (void)mycel_host_free((void *)mycel_thrust::raw(at));
}

template <class D, class P>
__host__ __device__ auto get_value(execution_policy<D> &, P at) -> decltype(mycel_thrust::load(mycel_thrust::raw(at)))
{
    return mycel_thrust::load(mycel_thrust::raw(at));
}
template <class D, class P, class Q> __host__ __device__ void assign_value(execution_policy<D> &, P to, Q from)
{
    mycel_thrust::store(mycel_thrust::raw(to), mycel_thrust::load(mycel_thrust::raw(from)));
}
// Thrust names the target's side first here.
template <class P, class Q> __host__ __device__ void assign_value(to_host &, P to, Q from)
{
    mycel_thrust::store(mycel_thrust::raw(to), *mycel_thrust::raw(from));
}
template <class P, class Q> __host__ __device__ void assign_value(to_device &, P to, Q from)
{
    *mycel_thrust::raw(to) = mycel_thrust::load(mycel_thrust::raw(from));
}
template <class D, class P, class Q> __host__ __device__ void iter_swap(const execution_policy<D> &, P a, Q b)
{
    const auto first = mycel_thrust::load(mycel_thrust::raw(a));
    mycel_thrust::store(mycel_thrust::raw(a), mycel_thrust::load(mycel_thrust::raw(b)));
    mycel_thrust::store(mycel_thrust::raw(b), first);
}
}}

namespace cuda { using namespace system::cuda; }
namespace hip { using namespace system::cuda; }
THRUST_NAMESPACE_END
