// Front end for a file that compiles whole: Clang's HIP mode separates host and device, and one kernel becomes a module
// (module.h). Blocks; any thread.
#ifndef HIP_USER_COMPILER_WHOLE_H
#define HIP_USER_COMPILER_WHOLE_H

#include "hip/user/analysis/signature.h"
#include "hip/user/compiler/source.h"

// Both passes of Clang.
#define WHOLE_LANGUAGE \
    "-x hip --offload-arch=gfx900 -nogpuinc -nogpulib -fsigned-char " TOOLCHAIN_LENIENCE " -include mycel_whole.h"

// The device's pass. The second line fixes the bits; the others remove the macros that name the GPU.
#define WHOLE_DEVICE "-w " WHOLE_DEVICE_WITH_WARNINGS
#define WHOLE_DEVICE_WITH_WARNINGS                                                                                     \
    "--cuda-device-only -O0 -Xclang -disable-llvm-passes -Xclang -no-enable-noundef-analysis "                         \
    "-ffp-contract=off -fwrapv -fno-strict-float-cast-overflow -fno-math-errno -fno-threadsafe-statics "               \
    "-fno-discard-value-names -U__AMD__ -U__AMDGCN__ -U__AMDGPU__ -U__gfx900__ -U__GFX9__ -U__amdgcn_processor__ "     \
    "-U__amdgcn_target_id__ -U__AMDGCN_CUMODE__ -U__AMDGCN_WAVEFRONT_SIZE -U__AMDGCN_WAVEFRONT_SIZE__ -U__HAS_FMAF__ " \
    "-U__HAS_LDEXPF__ -U__HAS_FP64__ -UFP_FAST_FMA -UFP_FAST_FMAF -U__HIP__ -U__HIPCC__ -U__HIP_DEVICE_COMPILE__"

// Behind those, for a native kernel. As for nvcc, an int doesn't overflow, which makes indices cheaper.
#define WHOLE_NATIVE "-fno-wrapv"

// Fills `s` but for its block, and `needs`. The caller frees `module`. USAGE, with `log`; IO, NO_MEMORY.
CORE_MUST_USE enum core_err whole_compile(const struct toolchain *t, const struct kernel_source *source,
                                          struct kernel_signature *s, struct kernel_needs *needs, struct slice *module,
                                          char log[KERNEL_LOG_SIZE]);

// The same from the module of a program's kernel, which is followed by a NUL. USAGE.
CORE_MUST_USE enum core_err whole_read_module(struct slice module, struct kernel_signature *s,
                                              struct kernel_needs *needs, char log[KERNEL_LOG_SIZE]);

// Gives a type to each of its pointers that may be a total. Additions of floats are exact if all can go to totals, and
// the caller doesn't ask for `rounds_sums`; otherwise they count as any other atomic.
void whole_settle_atomics(struct kernel_signature *s, struct kernel_usage *u, bool rounds_sums);
// Lets all additions of floats change their elements, as running sums.
void whole_add_in_place(struct kernel_usage *u);

// Writes the text between the runtime and the entry: it declares the module, and defines MYCEL_LAUNCH as its call.
void whole_write_launch(FILE *to, struct slice module, const struct kernel_signature *s);
// The module has no atomics, fences, halves or printf, so Clang needn't parse half of the runtime for it.
bool whole_needs_only_threads(struct slice module);

#endif
