// The extra names of the kernels' language. whole.inc includes this file.
//
// The files of this folder are read only with MYCEL_EXTRA_NAMES, which `mycel cc` defines for a file that doesn't compile
// without them (tools/cc/source.c). Files of one program may differ in that, so the macro must never change the layout of
// a type without changing its name for the linker.
#pragma once
#pragma GCC system_header

#include "math_names.h"

#include <type_traits>

#include "intrinsics.h"
#include "roundings.h"
#include "groups.h"
