// All kernels of one instruction set. Included by kernels_*.c, which define CPU_KERNELS, the table's name.
#include "core/check.h"
#include "llm/hip/cpu/cpu.h"
#include "hip/math/fma.h"
#include "llm/hip/math.h"
#include "llm/hip/cpu/vector.inc"
// The order matters: each stands on those before it.
#include "llm/hip/cpu/tile.inc"
#include "llm/hip/cpu/gemm.inc"
#include "llm/hip/cpu/frozen.inc"
#include "llm/hip/cpu/rows.inc"
#include "llm/hip/cpu/int8.inc"
#include "llm/hip/cpu/attention.inc"
#include "llm/hip/cpu/kept.inc"
#include "llm/hip/cpu/attend.inc"
#include "llm/hip/cpu/attention_unkept.inc"
#include "llm/hip/cpu/attention_fused.inc"
#include "llm/hip/cpu/recurrence.inc"
#include "llm/hip/cpu/elements.inc"
#include "llm/hip/cpu/likelihood.inc"

#define CPU_KERNEL_ENTRY(NAME, name) [HIP_KERNEL_##NAME] = kernel_##name,
cpu_kernel *const CPU_KERNELS[HIP_KERNEL_COUNT] = {HIP_KERNELS(CPU_KERNEL_ENTRY)};
