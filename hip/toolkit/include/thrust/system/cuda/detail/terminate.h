// The end of a kernel in which Thrust can't go on.
#pragma once
#pragma GCC system_header
#include <thrust/detail/config.h>

THRUST_NAMESPACE_BEGIN
namespace system { namespace cuda { namespace detail {
inline __host__ __device__ void terminate() { __builtin_trap(); }
inline __host__ __device__ void terminate_with_message(const char *) { __builtin_trap(); }
}}}
THRUST_NAMESPACE_END
