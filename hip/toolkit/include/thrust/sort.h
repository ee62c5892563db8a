// Programs count on the headers that NVIDIA's back end includes with this one.
#pragma once
#pragma GCC system_header
#include_next <thrust/sort.h>
#ifdef MYCEL_THRUST
#include <thrust/execution_policy.h>
#include <thrust/extrema.h>
#include <thrust/sequence.h>
#endif
