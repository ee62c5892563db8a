// Inventory of a source's kernels, with what its host code says about launching them. It is for proposals only: it
// follows names back to constants, and guesses where that fails. Blocks; any thread.
#ifndef HIP_USER_COMPILER_INVENTORY_H
#define HIP_USER_COMPILER_INVENTORY_H

#include "hip/user/compiler/compile.h"

enum { KERNEL_INVENTORY_MAX = 256 };

struct kernel_entry {
    char name[KERNEL_WHY_SIZE];  // for --name, with a template's arguments
    char file[KERNEL_WHY_SIZE];
    uint32_t line;
    uint32_t block[3];  // of its first launch that has constants; or 0
    bool is_launched, has_dynamic_memory;
    uint32_t grid_axes, block_axes;  // the last of blockIdx and of threadIdx that it reads, from 1
};

struct kernel_inventory {
    uint32_t count;
    struct kernel_entry entries[KERNEL_INVENTORY_MAX];
};

// Takes the request's source, options and name, which is NULL for all kernels. Errors as of kernel_compile.
CORE_MUST_USE enum core_err kernel_inventory_read(struct kernel_inventory *v, struct kernel_request *r);

#endif
