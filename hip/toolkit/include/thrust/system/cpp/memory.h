// Adds a part of our back end to Thrust (thrust/detail/config/device_system.h).
#pragma once
#pragma GCC system_header
#include_next <thrust/system/cpp/memory.h>
#if defined(MYCEL_THRUST) && !defined(MYCEL_THRUST_MEMORY)  // the toolkit's folder has a second copy of this file
#define MYCEL_THRUST_MEMORY
THRUST_NAMESPACE_BEGIN
namespace system { namespace cuda {
template <class T> using allocator = thrust::mr::stateless_resource_allocator<T, memory_resource>;
template <class T> using universal_allocator = thrust::mr::stateless_resource_allocator<T, universal_memory_resource>;
template <class T>
using universal_host_pinned_allocator =
    thrust::mr::stateless_resource_allocator<T, universal_host_pinned_memory_resource>;
}}
THRUST_NAMESPACE_END
#endif
