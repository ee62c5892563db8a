// Adds a part of our back end to Thrust (thrust/detail/config/device_system.h).
#pragma once
#pragma GCC system_header
#include_next <thrust/system/cpp/detail/for_each.h>
#ifdef MYCEL_THRUST
#include <mycel_thrust/algorithms.h>
#endif
