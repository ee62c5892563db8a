// NVTX's ranges and marks for C++. They do nothing.
#pragma once
#pragma clang system_header
#include <nvToolsExt.h>

namespace nvtx3 {
// Takes the arguments of any attribute.
struct mycel_attribute {
    template <class... A> constexpr mycel_attribute(const A &...) {}
};
using rgb = mycel_attribute;
using argb = mycel_attribute;
using color = mycel_attribute;
using category = mycel_attribute;
using message = mycel_attribute;
using payload = mycel_attribute;
using event_attributes = mycel_attribute;
using range_handle = mycel_attribute;
template <class Domain = void> struct scoped_range_in {
    template <class... A> explicit scoped_range_in(const A &...) {}
    ~scoped_range_in() {}
};
template <class Domain = void> using unique_range_in = scoped_range_in<Domain>;
using scoped_range = scoped_range_in<>;
using unique_range = scoped_range_in<>;
template <class... A> inline void mark(const A &...) {}
template <class Domain = void, class... A> inline void mark_in(const A &...) {}
template <class... A> inline range_handle start_range(const A &...) { return {}; }
inline void end_range(range_handle) {}
}

#define NVTX3_FUNC_RANGE()
#define NVTX3_FUNC_RANGE_IN(domain)
