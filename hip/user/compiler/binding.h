// Binding: the words of a command line, and the files that they name, become a launch. Pure; any thread. In order:
//
//   kernel_grid_read, compiling, kernel_launch_bind_grid, kernel_argument_take or kernel_list_read for each of `files`,
//   kernel_launch_settle
//
// Each returns USAGE, with `why`.
#ifndef HIP_USER_COMPILER_BINDING_H
#define HIP_USER_COMPILER_BINDING_H

#include "hip/user/analysis/usage.h"

struct kernel_grid {
    uint32_t block[3];
    uint64_t over;     // 0: it wasn't given
    uint32_t axes[3];  // as a launch's
};

// Reads texts such as "1e9" or "1920x1080": `over` counts threads, `blocks` blocks, `block` a block's threads. Each may
// be NULL.
CORE_MUST_USE enum core_err kernel_grid_read(struct kernel_grid *g, const char *over, const char *blocks,
                                             const char *block, char why[KERNEL_WHY_SIZE]);

// Binds words such as "n=1000", "table=@t.npy" and "sums=sum:12". `files[i]` gets the name of argument i's file, within
// its word, or its list of numbers if it is `listed`, or NULL. The block is the signature's.
CORE_MUST_USE enum core_err kernel_launch_bind_grid(struct kernel_launch *l, const struct kernel_signature *s,
                                                    const struct kernel_grid *g, const char *const *words, size_t count,
                                                    const char *files[KERNEL_PARAMETERS_MAX],
                                                    char why[KERNEL_WHY_SIZE]);
// The same for a grid of one dimension.
CORE_MUST_USE enum core_err kernel_launch_bind(struct kernel_launch *l, const struct kernel_signature *s, uint64_t over,
                                               const char *const *words, size_t count,
                                               const char *files[KERNEL_PARAMETERS_MAX], char why[KERNEL_WHY_SIZE]);

// Checks a file against the argument's type. `data` gets the end of `file`, without the header of a .npy. The
// argument's size is that, filled up with zeros to a multiple of `alignment` (usage.h): it ends at a guard page, and so
// begins where its size says. A __constant__ is filled up to its own size. Without an error, `why` is a warning or "".
CORE_MUST_USE enum core_err kernel_argument_take(struct kernel_launch *l, const struct kernel_signature *s,
                                                 uint32_t argument, const char *path, uint32_t alignment,
                                                 struct slice file, struct slice *data, char why[KERNEL_WHY_SIZE]);
// Writes a `listed` argument's numbers to its zeroed bytes, unless `memory` is NULL. False: they don't fit; binding has
// checked that.
bool kernel_list_read(const struct kernel_signature *s, uint32_t argument, const char *list, uint8_t *memory);

// Refuses what the kernel's usage of an argument forbids, and chooses the kind of each `out`: KERNEL_OUT if each block
// keeps to its own elements or the grid can't be cut, else KERNEL_SCATTERED.
CORE_MUST_USE enum core_err kernel_launch_settle(struct kernel_launch *l, const struct kernel_usage *u,
                                                 char why[KERNEL_WHY_SIZE]);

// A word for the parameter that suits its usage, such as "y=inout:@y.npy".
void kernel_argument_proposal(const struct kernel_signature *s, const struct kernel_usage *u, uint32_t argument,
                              char *text, size_t size);

#endif
