// Entry of a kernel's module (module.h): mycel_link_kernel, which puts the kernel's arguments together from the
// signature's parameters, and calls it. Pure; any thread.
#ifndef HIP_USER_IR_MODULE_ENTRY_H
#define HIP_USER_IR_MODULE_ENTRY_H

#include "hip/user/ir/module.h"

// `lifts`: the kernel also gets the addresses of its lifted variables.
void module_entry_write(struct ir *m, const struct module_kernel *kernel, bool lifts, FILE *to);

#endif
