// A kernel's signature and needs, from the unoptimised module that Clang makes of the source with MYCEL_PROBE and debug
// information. It also refuses what would differ between devices and can't be refused by the header. Pure; any thread.
#ifndef HIP_USER_SIGNATURE_H
#define HIP_USER_SIGNATURE_H

#include "hip/user/bundle.h"

struct kernel_needs {
    bool barriers, shuffles;
    bool lockstep;       // it has shared memory and volatile stores, so it may expect a warp's threads to keep step
    bool pairs;          // it passes structs of floats to functions; the driver sets it
    uint8_t clang;       // the compiler's major version
    char symbols[2048];  // "MYCEL_SYMBOL(name, parameter) " for each __constant__ that is an argument
};

// Fills all of `s` but its block and defaults. `name`: the kernel's, whose address is mycel_chosen.
// USAGE, with `why`.
CORE_MUST_USE enum core_err kernel_signature_read(struct kernel_signature *s, struct kernel_needs *needs,
                                                  struct slice module, const char *file, const char *name,
                                                  char why[KERNEL_WHY_SIZE]);
// Takes the defaults that are plain numbers from the kernel's declaration, as Clang prints it.
void kernel_signature_defaults(struct kernel_signature *s, const char *printed);

#endif
