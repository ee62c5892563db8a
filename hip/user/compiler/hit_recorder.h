// Recorder of a program's kernel that appends hits to lists, as in `list[atomicAdd(n, 1)] = seed`, or sets a flag by a
// swap. It is a second kernel whose result doesn't depend on the order of its threads, so any devices may share it.
//
// The recorder is the kernel without the atomics and stores of its lists and flags. In their place it leaves records
// in a total (device/hit_cells.inc), and takes an atomic's word as it was before the launch for the old value. The
// program's runtime replays the records in the order of one core, and checks on the way that each thread has branched
// as it would have there (hip/toolkit/host_lists.c). The steps:
//
//   hit_recorder.c   lets Clang make one optimised function of the kernel's module, and a new module of that
//   hit_analysis.h   proves the form, with hit_loops.h, or refuses the kernel
//   hit_sites.h      writes the recorder's function, and the replay (hit_program.h)
//
// Blocks; any thread.
#ifndef HIP_USER_COMPILER_HIT_RECORDER_H
#define HIP_USER_COMPILER_HIT_RECORDER_H

#include "hip/user/compiler/compile.h"

// For a compiled request of a program with atomics. The caller frees the image of hit_program.h, which has the recorder
// or a refusal. IO, NO_MEMORY.
CORE_MUST_USE enum core_err hit_recorder_make(struct kernel_request *r, const struct kernel_signature *s,
                                              struct slice *image);

#endif
