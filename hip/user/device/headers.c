#include "hip/user/device/headers.h"

#include <ctype.h>
#include <string.h>

// The condition makes the build know that this file depends on them.
// clang-format off
#if __has_include("hip/user/device/runtime.inc") && \
    __has_include("hip/user/device/math.inc") && \
    __has_include("hip/user/device/entry.inc") && \
    __has_include("hip/user/device/fibers.inc") && \
    __has_include("hip/user/device/bits.inc") && \
    __has_include("hip/user/device/constants.inc") && \
    __has_include("hip/user/device/prelude.inc") && \
    __has_include("hip/user/device/vectors.inc") && \
    __has_include("hip/user/device/functions.inc") && \
    __has_include("hip/user/device/intrinsics.inc") && \
    __has_include("hip/user/device/standard.inc") && \
    __has_include("hip/user/device/warps.inc") && \
    __has_include("hip/user/device/whole.inc") && \
    __has_include("hip/user/device/atomics.inc") && \
    __has_include("hip/user/device/operations.inc") && \
    __has_include("hip/user/device/link.inc") && \
    __has_include("hip/user/device/hit_cells.inc") && __has_include("hip/user/device/tracing.inc") && \
    __has_include("hip/user/device/sums.inc") && \
    __has_include("hip/user/device/native.inc") && __has_include("hip/user/device/native_link.inc") && \
    __has_include("hip/user/device/wide_division.inc") && \
    __has_include("hip/user/device/address_table.h") && \
    __has_include("hip/user/device/api.inc") && \
    __has_include("hip/user/device/api_tables.inc") && \
    __has_include("hip/user/device/api_memory.inc") && \
    __has_include("hip/user/device/api_launches.inc") && \
    __has_include("hip/user/device/api_cuda.inc") && \
    __has_include("hip/user/device/api_hip.inc") && \
    __has_include("hip/user/device/floats.inc") && \
    __has_include("hip/user/device/sdk.inc") && \
    __has_include("hip/user/device/half.inc") && \
    __has_include("hip/user/device/half_bits.inc") && \
    __has_include("hip/user/device/half_link.inc") && \
    __has_include("hip/user/device/complex.inc") && \
    __has_include("hip/user/device/collectives.inc") && \
    __has_include("hip/user/device/random.inc") && \
    __has_include("hip/user/device/host_calls.h") && \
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
EMBED(kernel_text_fibers, "hip/user/device/fibers.inc");
EMBED(kernel_text_bits, "hip/user/device/bits.inc");
EMBED(kernel_text_constants, "hip/user/device/constants.inc");
EMBED(kernel_text_prelude, "hip/user/device/prelude.inc");
EMBED(kernel_text_vectors, "hip/user/device/vectors.inc");
EMBED(kernel_text_functions, "hip/user/device/functions.inc");
EMBED(kernel_text_intrinsics, "hip/user/device/intrinsics.inc");
EMBED(kernel_text_standard, "hip/user/device/standard.inc");
EMBED(kernel_text_warps, "hip/user/device/warps.inc");
EMBED(kernel_text_whole, "hip/user/device/whole.inc");
EMBED(kernel_text_atomics, "hip/user/device/atomics.inc");
EMBED(kernel_text_operations, "hip/user/device/operations.inc");
EMBED(kernel_text_link, "hip/user/device/link.inc");
EMBED(kernel_text_native, "hip/user/device/native.inc");
EMBED(kernel_text_native_link, "hip/user/device/native_link.inc");
EMBED(kernel_text_tracing, "hip/user/device/tracing.inc");
EMBED(kernel_text_hit_cells, "hip/user/device/hit_cells.inc");
EMBED(kernel_text_sums, "hip/user/device/sums.inc");
EMBED(kernel_text_wide_division, "hip/user/device/wide_division.inc");
EMBED(kernel_text_address_table, "hip/user/device/address_table.h");
EMBED(kernel_text_api, "hip/user/device/api.inc");
EMBED(kernel_text_api_tables, "hip/user/device/api_tables.inc");
EMBED(kernel_text_api_memory, "hip/user/device/api_memory.inc");
EMBED(kernel_text_api_launches, "hip/user/device/api_launches.inc");
EMBED(kernel_text_api_cuda, "hip/user/device/api_cuda.inc");
EMBED(kernel_text_api_hip, "hip/user/device/api_hip.inc");
EMBED(kernel_text_floats, "hip/user/device/floats.inc");
EMBED(kernel_text_sdk, "hip/user/device/sdk.inc");
EMBED(kernel_text_half, "hip/user/device/half.inc");
EMBED(kernel_text_half_bits, "hip/user/device/half_bits.inc");
EMBED(kernel_text_half_link, "hip/user/device/half_link.inc");
EMBED(kernel_text_complex, "hip/user/device/complex.inc");
EMBED(kernel_text_collectives, "hip/user/device/collectives.inc");
EMBED(kernel_text_random, "hip/user/device/random.inc");
EMBED(kernel_text_host_calls, "hip/user/device/host_calls.h");
EMBED(kernel_text_polynomial, "hip/polynomial.h");

// The prelude has what the usual headers declare. These only say which dialect the source has, and hide a real SDK
// that -I may name. Other headers of the system are missing, and so empty.
static const char cuda[] = "#pragma once\n#undef __HIPCC__\n#undef __HIP__\n#define __CUDACC__ 1\n";
static const char hip[] = "#define __HIPCC__ 1\n#define __HIP__ 1\n";
static const char assertions[] = "#ifdef NDEBUG\n#define assert(...) ((void)0)\n#endif\n";
static const char cuda_constants[] =
    "#define CUDART_INF_F INFINITY\n#define CUDART_NAN_F NAN\n#define CUDART_INF HUGE_VAL\n"
    "#define CUDART_PI M_PI\n#define CUDART_PI_F 3.141592654f\n"
    "#ifdef MYCEL_EXTRA_NAMES\n#include <mycel_extra/constants.h>\n#endif\n";

// For `mycel cc`, the driver names the dialect. It finds HIP's by MYCEL_INCLUDES_HIP.
static const char whole_cuda[] =
    "#pragma once\n#include <mycel_api_cuda.h>\n"
    "#ifndef MYCEL_PROGRAM\n#undef __HIPCC__\n#undef __HIP__\n#define __CUDACC__ 1\n#endif\n";
static const char whole_hip[] = "#include <mycel_api_hip.h>\n#define MYCEL_INCLUDES_HIP\n"
                                "#ifndef MYCEL_PROGRAM\n#define __HIPCC__ 1\n#define __HIP__ 1\n#endif\n";
static const char small_floats[] = "#ifdef __cplusplus\n#include <mycel_half.h>\n#endif\n";
static const char complex_numbers[] = "#include <mycel_complex.h>\n";
static const char algorithms[] = "#include <mycel_collectives.h>\n"
                                 "#ifdef MYCEL_PROGRAM\n#include <mycel_cub_device.h>\n#endif\n";
// Programs compare the runtime's errors with the driver's name for none.
static const char driver[] =
    "#include <cuda_runtime.h>\n"
    "#if defined(MYCEL_PROGRAM) && !defined(CUDA_SUCCESS)\n#define CUDA_SUCCESS cudaSuccess\n#endif\n";
static const char random_numbers[] = "#include <mycel_random.h>\n", collectives[] = "#include <mycel_collectives.h>\n";
// OpenMP in the host's code on a system without its runtime, or in a file whose directives are ignored. A program that
// divides work by the thread's number may count on more threads. Other functions, such as locks, are libgomp's.
static const char one_thread[] = "#pragma once\n#include <stdio.h>\n#include <time.h>\n"
                                 "static inline int omp_get_thread_num(void) {\n    static int said;\n"
                                 "    if (!said) said = fputs(\"mycel: this program was built without OpenMP's \"\n"
                                 "        \"runtime, so only thread 0 of each team runs\\n\", stderr) | 1;\n"
                                 "    return 0;\n}\n"
                                 "static inline int omp_get_num_threads(void) { return 1; }\n"
                                 "static inline int omp_get_num_procs(void) { return 1; }\n"
                                 "#ifndef MYCEL_LIMITS_TEAMS\n"
                                 "static inline int omp_get_max_threads(void) { return 1; }\n"
                                 "static inline void omp_set_num_threads(int most) { (void)most; }\n#endif\n"
                                 "static inline double omp_get_wtime(void) {\n"
                                 "    struct timespec now;\n    clock_gettime(CLOCK_MONOTONIC, &now);\n    return "
                                 "now.tv_sec + 1e-9 * now.tv_nsec;\n}\n"
                                 "#ifdef MYCEL_HAS_LIBGOMP\n#include_next <omp.h>\n#endif\n";

const struct kernel_header kernel_headers[] = {
    {"", "mycel_runtime.h", kernel_text_runtime},
    {"", "mycel_constants.h", kernel_text_constants},
    {"", "mycel_math.h", kernel_text_math},
    {"", "mycel_operations.h", kernel_text_operations},
    {"", "mycel_tracing.h", kernel_text_tracing},
    {"", "mycel_link.h", kernel_text_link},
    {"", "mycel_native.h", kernel_text_native},
    {"", "mycel_native_link.h", kernel_text_native_link},
    {"", "mycel_hit_cells.h", kernel_text_hit_cells},
    {"", "mycel_half_link.h", kernel_text_half_link},
    {"", "mycel_half_bits.h", kernel_text_half_bits},
    {"", "mycel_address_table.h", kernel_text_address_table},
    {"", "mycel_sums.h", kernel_text_sums},
    {"", "mycel_wide_division.h", kernel_text_wide_division},
    {"", "mycel_entry.h", kernel_text_entry},
    {"", "mycel_fibers.h", kernel_text_fibers},
    {"", "mycel_bits.h", kernel_text_bits},
    // KERNEL_MODULE_HEADERS end here.
    {"", "mycel_prelude.h", kernel_text_prelude},
    {"", "mycel_vectors.h", kernel_text_vectors},
    {"", "mycel_functions.h", kernel_text_functions},
    {"", "mycel_intrinsics.h", kernel_text_intrinsics},
    {"", "mycel_standard.h", kernel_text_standard},
    {"", "mycel_warps.h", kernel_text_warps},
    {"", "mycel_polynomial.h", kernel_text_polynomial},
    {"", "mycel_whole.h", kernel_text_whole},
    {"", "mycel_atomics.h", kernel_text_atomics},
    {"", "mycel_api.h", kernel_text_api},
    {"", "mycel_api_tables.h", kernel_text_api_tables},
    {"", "mycel_api_memory.h", kernel_text_api_memory},
    {"", "mycel_api_launches.h", kernel_text_api_launches},
    {"", "mycel_api_cuda.h", kernel_text_api_cuda},
    {"", "mycel_api_hip.h", kernel_text_api_hip},
    {"", "mycel_floats.h", kernel_text_floats},
    {"", "mycel_sdk.h", kernel_text_sdk},
    {"", "mycel_half.h", kernel_text_half},
    {"", "mycel_complex.h", kernel_text_complex},
    {"", "mycel_collectives.h", kernel_text_collectives},
    {"", "mycel_random.h", kernel_text_random},
    {"", "mycel_host_calls.h", kernel_text_host_calls},
    {"stubs/", "cuda.h", cuda},
    {"stubs/", "cuda_runtime.h", cuda},
    {"stubs/", "hip/hip_runtime.h", hip},
    {"stubs/", "assert.h", assertions},
    {"stubs/", "cassert", assertions},
    {"stubs/", "cuda_runtime_api.h", ""},
    {"stubs/", "device_launch_parameters.h", ""},
    {"stubs/", "device_functions.h", ""},
    {"stubs/", "vector_types.h", ""},
    {"stubs/", "vector_functions.h", ""},
    {"stubs/", "cooperative_groups.h", ""},
    {"stubs/", "stdint.h", ""},
    {"stubs/", "stddef.h", ""},
    {"stubs/", "limits.h", ""},
    {"stubs/", "float.h", ""},
    {"stubs/", "math.h", ""},
    {"stubs/", "cstdint", ""},
    {"stubs/", "cmath", ""},
    {"stubs/", "math_constants.h", cuda_constants},
    {"sdk/", "cuda.h", driver},
    {"sdk/", "builtin_types.h", whole_cuda},
    {"sdk/", "channel_descriptor.h", whole_cuda},
    {"sdk/", "cuda_texture_types.h", whole_cuda},
    {"sdk/", "device_atomic_functions.h", whole_cuda},
    {"sdk/", "device_types.h", whole_cuda},
    {"sdk/", "host_defines.h", whole_cuda},
    {"sdk/", "math_functions.h", whole_cuda},
    {"sdk/", "sm_20_atomic_functions.h", whole_cuda},
    {"sdk/", "sm_60_atomic_functions.h", whole_cuda},
    {"sdk/", "texture_fetch_functions.h", whole_cuda},
    {"sdk/", "texture_types.h", whole_cuda},
    {"sdk/", "cuda_runtime.h", whole_cuda},
    {"sdk/", "cuda_runtime_api.h", whole_cuda},
    {"sdk/", "cuda_profiler_api.h", whole_cuda},
    {"sdk/", "driver_types.h", whole_cuda},
    {"sdk/", "vector_types.h", whole_cuda},
    {"sdk/", "vector_functions.h", whole_cuda},
    {"sdk/", "device_launch_parameters.h", ""},
    {"sdk/", "device_functions.h", ""},
    {"sdk/", "math_constants.h", cuda_constants},
    {"sdk/", "cooperative_groups.h", ""},
    {"sdk/", "cooperative_groups/reduce.h", ""},
    {"sdk/", "cooperative_groups/scan.h", ""},
    {"sdk/", "hip/hip_runtime.h", whole_hip},
    {"sdk/", "hip/hip_runtime_api.h", "#include <mycel_api_hip.h>\n"},
    {"sdk/", "hip/hip_vector_types.h", whole_hip},
    {"sdk/", "hip/hip_cooperative_groups.h", ""},
    {"sdk/", "cuda_fp16.h", small_floats},
    {"sdk/", "cuda_bf16.h", small_floats},
    {"sdk/", "hip/hip_fp16.h", small_floats},
    {"sdk/", "hip/hip_bf16.h", small_floats},
    {"sdk/", "hip/hip_bfloat16.h", small_floats},
    {"sdk/", "cuComplex.h", complex_numbers},
    {"sdk/", "hip/hip_complex.h", complex_numbers},
    {"sdk/", "curand_kernel.h", random_numbers},
    {"sdk/", "hiprand_kernel.h", random_numbers},
    {"sdk/", "hiprand/hiprand_kernel.h", random_numbers},
    {"sdk/", "cub/cub.cuh", algorithms},
    {"sdk/", "cub/util_allocator.cuh", algorithms},
    {"sdk/", "cub/device/device_histogram.cuh", algorithms},
    {"sdk/", "cub/device/device_radix_sort.cuh", algorithms},
    {"sdk/", "cub/device/device_reduce.cuh", algorithms},
    {"sdk/", "cub/device/device_scan.cuh", algorithms},
    {"sdk/", "cub/device/device_select.cuh", algorithms},
    {"sdk/", "cub/block/block_reduce.cuh", collectives},
    {"sdk/", "cub/block/block_scan.cuh", collectives},
    {"sdk/", "cub/block/block_load.cuh", collectives},
    {"sdk/", "cub/block/block_store.cuh", collectives},
    {"sdk/", "cub/warp/warp_reduce.cuh", collectives},
    {"sdk/", "cub/warp/warp_scan.cuh", collectives},
    {"sdk/", "hipcub/hipcub.hpp", algorithms},
    {"sdk/", "hipcub/block/block_reduce.hpp", collectives},
    {"sdk/", "hipcub/block/block_scan.hpp", collectives},
    {"sdk/", "hipcub/block/block_load.hpp", collectives},
    {"sdk/", "hipcub/block/block_store.hpp", collectives},
    {"sdk/", "hipcub/warp/warp_reduce.hpp", collectives},
    {"sdk/", "hipcub/warp/warp_scan.hpp", collectives},
    {"serial/", "omp.h", one_thread},
    {NULL, NULL, NULL},
};

static bool is_in_identifier(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

bool kernel_headers_mention(const char *identifier)
{
    const size_t size = strlen(identifier);
    for (const struct kernel_header *h = kernel_headers; h->name; h++) {
        for (const char *at = h->text; (at = strstr(at, identifier)); at += size) {
            const bool begins_word = at == h->text || !is_in_identifier(at[-1]);
            if (begins_word && !is_in_identifier(at[size])) return true;
        }
    }
    return false;
}
