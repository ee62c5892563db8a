#include "hip/user/headers.h"

#include <stddef.h>

// The condition makes the build know that this file depends on them.
// clang-format off
#if __has_include("hip/user/device/runtime.inc") && \
    __has_include("hip/user/device/math.inc") && \
    __has_include("hip/user/device/entry.inc") && \
    __has_include("hip/user/device/constants.inc") && \
    __has_include("hip/user/device/prelude.inc") && \
    __has_include("hip/user/device/vectors.inc") && \
    __has_include("hip/user/device/functions.inc") && \
    __has_include("hip/user/device/intrinsics.inc") && \
    __has_include("hip/user/device/standard.inc") && \
    __has_include("hip/user/device/warps.inc") && \
    __has_include("hip/polynomial.h")
#define EMBED(name, file)                                                                                           \
    __asm__(".pushsection .rodata\n.globl " #name "\n.hidden " #name "\n" #name ": .incbin \"" file "\"\n.byte 0\n" \
            ".popsection");                                                                                         \
    extern const char(name)[] __attribute__((visibility("hidden")))
#endif
// clang-format on
EMBED(kernel_text_runtime, "hip/user/device/runtime.inc");
EMBED(kernel_text_math, "hip/user/device/math.inc");
EMBED(kernel_text_entry, "hip/user/device/entry.inc");
EMBED(kernel_text_constants, "hip/user/device/constants.inc");
EMBED(kernel_text_prelude, "hip/user/device/prelude.inc");
EMBED(kernel_text_vectors, "hip/user/device/vectors.inc");
EMBED(kernel_text_functions, "hip/user/device/functions.inc");
EMBED(kernel_text_intrinsics, "hip/user/device/intrinsics.inc");
EMBED(kernel_text_standard, "hip/user/device/standard.inc");
EMBED(kernel_text_warps, "hip/user/device/warps.inc");
EMBED(kernel_text_polynomial, "hip/polynomial.h");

// The prelude has what the usual headers declare. These only say which dialect the source has, and hide a real SDK
// that -I may name. Other headers of the system are missing, and so empty.
static const char cuda[] = "#pragma once\n#undef __HIPCC__\n#define __CUDACC__ 1\n";
static const char hip[] = "#define __HIPCC__ 1\n";
static const char assertions[] = "#ifdef NDEBUG\n#define assert(...) ((void)0)\n#endif\n";

const struct kernel_header kernel_headers[] = {
    {"mycel_runtime.h", kernel_text_runtime},
    {"mycel_math.h", kernel_text_math},
    {"mycel_entry.h", kernel_text_entry},
    {"mycel_constants.h", kernel_text_constants},
    {"mycel_prelude.h", kernel_text_prelude},
    {"mycel_vectors.h", kernel_text_vectors},
    {"mycel_functions.h", kernel_text_functions},
    {"mycel_intrinsics.h", kernel_text_intrinsics},
    {"mycel_standard.h", kernel_text_standard},
    {"mycel_warps.h", kernel_text_warps},
    {"mycel_polynomial.h", kernel_text_polynomial},
    {"cuda.h", cuda},
    {"cuda_runtime.h", cuda},
    {"hip/hip_runtime.h", hip},
    {"assert.h", assertions},
    {"cassert", assertions},
    {"cuda_runtime_api.h", ""},
    {"device_launch_parameters.h", ""},
    {"device_functions.h", ""},
    {"vector_types.h", ""},
    {"vector_functions.h", ""},
    {"cooperative_groups.h", ""},
    {"stdint.h", ""},
    {"stddef.h", ""},
    {"limits.h", ""},
    {"float.h", ""},
    {"math.h", ""},
    {"cstdint", ""},
    {"cmath", ""},
    {"math_constants.h", "#define CUDART_INF_F INFINITY\n#define CUDART_NAN_F NAN\n#define CUDART_INF HUGE_VAL\n"
                         "#define CUDART_PI M_PI\n#define CUDART_PI_F 3.141592654f\n"},
    {NULL, NULL},
};
