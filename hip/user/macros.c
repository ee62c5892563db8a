#include "hip/user/macros.h"

#include <string.h>

#include "hip/user/bundle.h"

// From `clang -E -dM`: the names of a vendor, a processor or an instruction set.
static const char hidden[] =
    "__CUDA__ __CUDA_ARCH__ __NVPTX__ __PTX__ "
    "__HIP__ __HIPCC__ __HIP_DEVICE_COMPILE__ __AMD__ __AMDGPU__ __AMDGCN__ __AMDGCN_CUMODE__ __AMDGCN_WAVEFRONT_SIZE "
    "__AMDGCN_WAVEFRONT_SIZE__ __amdgcn_processor__ __amdgcn_target_id__ __GFX9__ __GFX10__ __GFX11__ __GFX12__ "
    "__HAS_FMAF__ __HAS_FP64__ __HAS_LDEXPF__ FP_FAST_FMA FP_FAST_FMAF __FP_FAST_FMA __FP_FAST_FMAF "
    "__SSE3__ __SSSE3__ __SSE4_1__ __SSE4_2__ __POPCNT__ __CRC32__ __F16C__ __FMA__ __AVX__ __AVX2__ __AVX512F__ "
    "__AVX512BW__ __AVX512CD__ __AVX512DQ__ __AVX512VL__ "
    "__aarch64__ __AARCH64EL__ __ARM_64BIT_STATE __ARM_ACLE __ARM_ARCH __ARM_ARCH_ISA_A64 __ARM_FP __ARM_NEON "
    "__ARM_NEON_FP __ARM_FEATURE_CLZ __ARM_FEATURE_FMA ";
static const char shown[] = "__x86_64__ __x86_64 __amd64__ __amd64 __MMX__ __SSE__ __SSE2__ ";

void kernel_macros_write(FILE *to)
{
    for (const char *at = hidden; *at; at = strchr(at, ' ') + 1)
        fprintf(to, "#undef %.*s\n", (int)strcspn(at, " "), at);
    for (const char *at = shown; *at; at = strchr(at, ' ') + 1)
        fprintf(to, "#define %.*s 1\n", (int)strcspn(at, " "), at);
    for (int row = 0; row < KERNEL_TARGETS; row++) {
        if (kernel_targets[row].vendor != KERNEL_AMD) continue;
        fputs("#undef __", to);
        for (const char *at = kernel_targets[row].name; *at; at++) fputc(*at == '-' ? '_' : *at, to);
        fputs("__\n", to);
    }
}
