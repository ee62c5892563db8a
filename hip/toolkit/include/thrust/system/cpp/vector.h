// Adds a part of our back end to Thrust (thrust/detail/config/device_system.h).
#pragma once
#pragma GCC system_header
#include_next <thrust/system/cpp/vector.h>
#if defined(MYCEL_THRUST) && !defined(MYCEL_THRUST_VECTOR)  // the toolkit's folder has a second copy of this file
#define MYCEL_THRUST_VECTOR
THRUST_NAMESPACE_BEGIN
namespace system { namespace cuda {
template <class T, class A = allocator<T>> using vector = thrust::detail::vector_base<T, A>;
template <class T, class A = universal_allocator<T>> using universal_vector = thrust::detail::vector_base<T, A>;
template <class T> using universal_host_pinned_vector = vector<T, universal_host_pinned_allocator<T>>;
}}
THRUST_NAMESPACE_END
#endif
