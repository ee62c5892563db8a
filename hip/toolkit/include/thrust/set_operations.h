// Our back end uses the sequential set operations, so it must not be read in the middle of their header.
#pragma once
#pragma GCC system_header
#include <thrust/for_each.h>
#include_next <thrust/set_operations.h>
