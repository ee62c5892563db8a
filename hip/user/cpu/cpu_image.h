// Loader for a kernel's CPU image. It needs no file and no dynamic linker. The image's code is as trustworthy as its
// sender, and may crash or never return: load it only into a process that has nothing to lose. An image runs one block
// at a time, so one thread uses it.
#ifndef HIP_USER_CPU_CPU_IMAGE_H
#define HIP_USER_CPU_CPU_IMAGE_H

#include "hip/user/formats/buffers.h"

enum { KERNEL_CPU_STACKS = KERNEL_BLOCK_MAX * (64 << 10) };  // bytes, as in device/fibers.inc

// A traced image with this section reports every access to an argument, and its threads may run in any order.
#define KERNEL_TRACES_ALL_SECTION ".mycel.traces_all"
#define KERNEL_DYNAMIC_SECTION    ".mycel.dynamic"  // has the size of `extern __shared__` (dynamic_memory.h)
// A traced image counts its *steps* in this section. A step is an instruction of LLVM, and takes about 0.3 ns. Searches
// for races are limited by steps and not by a clock, so that they find the same in every run.
#define KERNEL_STEPS_SECTION ".mycel.steps"
enum { KERNEL_STEPS_PER_MS = 3000000 };

#define KERNEL_CPU_IS_FINAL UINT64_MAX

struct kernel_cpu {
    uint8_t *memory, *stacks;
    bool has_own_stacks;
    size_t size;
    uint8_t *variables;  // around all that its code may write
    size_t variables_size;
    const volatile uint64_t *steps;  // since it was opened; always 0 unless it is traced
    uint64_t next_look_ms;  // for an interim image's final one (interim.h); KERNEL_CPU_IS_FINAL once it is that
    void (*entry)(const struct kernel_call *call, uint32_t count, void *stacks, uint32_t reverse);
};

// A traced image calls it before each access to memory (race_detector.h); or NULL.
extern _Thread_local void (*kernel_cpu_tracer)(const uint8_t *at, uint64_t size, uint32_t writes);
// A program's image calls it to add a number to a float or a double (hip/arrays/cores/running_sums.h).
extern _Thread_local void (*kernel_cpu_adder)(void *element, double x, uint32_t size, uint32_t block);

// The targets that this CPU runs, as a mask; MYCEL_ISA sets a limit.
uint32_t kernel_cpu_targets(void);

struct slice kernel_cpu_section(struct slice code, const char *name);  // its bytes in the image; empty: there is none
void kernel_cpu_set_dynamic_size(struct slice code, uint32_t bytes);   // in place, if the image has that section

// MALFORMED, NO_MEMORY, REFUSED: the system allows no executable memory.
CORE_MUST_USE enum core_err kernel_cpu_open(struct kernel_cpu *k, struct slice code);
// The same with stacks of KERNEL_CPU_STACKS bytes, which all images of a thread may share.
CORE_MUST_USE enum core_err kernel_cpu_open_on(struct kernel_cpu *k, struct slice code, uint8_t *stacks);
uint32_t kernel_cpu_block(const uint8_t *stacks);  // the last one that began on them
// Runs `count` blocks from call->first_block on. `reverse`: blocks and their threads or warps, the last one first.
void kernel_cpu_run(const struct kernel_cpu *k, const struct kernel_call *call, uint32_t count, bool reverse);
void kernel_cpu_close(struct kernel_cpu *k);

// Whether the address lies in the image's variables or its threads' stacks. `frame` is that of the image's caller.
static inline bool kernel_cpu_owns(const struct kernel_cpu *k, const void *frame, uintptr_t at)
{
    enum { STACK_USED_MAX = 1 << 20 };
    return at - (uintptr_t)k->memory < k->size || at - (uintptr_t)k->stacks < KERNEL_CPU_STACKS ||
           (uintptr_t)frame - at < STACK_USED_MAX;
}

#endif
