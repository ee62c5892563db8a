// Further names that only HIP's runtime has. C and C++.
#pragma once
#pragma GCC system_header

// Programs rely on the headers that HIP's own include.
#include <errno.h>
#include <math.h>
#include <stdbool.h>
#include <stdio.h>
#ifdef __cplusplus
#include <algorithm>
#include <array>
#include <chrono>
#include <climits>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <functional>
#include <iosfwd>
#include <limits>
#include <memory>
#include <string>
#include <thread>
#include <tuple>
#endif

#define HIP_VERSION_PATCH             0
#define hipDeviceMallocDefault        0
#define hipDeviceAttributePciDomainId hipDeviceAttributePciDomainID

MYCEL_CALL(ExtGetLastError)(void) { return hipGetLastError(); }
MYCEL_CALL(ExtMallocWithFlags)(void **at, size_t bytes, unsigned flags)
{
    MYCEL_REQUIRE(flags == hipDeviceMallocDefault);
    return hipMalloc(at, bytes);
}
static inline int hipGetStreamDeviceId(hipStream_t stream) { return 0; }
