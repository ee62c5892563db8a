// Lifetime of the vendors' drivers in a process. A driver's first call registers an exit handler that ends it, and
// no driver works in a forked child. NVIDIA's 595.45 answers each call with error 4 after that handler, and crashes in
// a child even if it has found no card. Any thread.
//
// Exit handlers run in this order:
//   1. those that were registered after driver_open, which may use the drivers
//   2. ours, which refuses further calls of DRIVER_CALL, and waits up to a second for those that are under way
//   3. the drivers' own
//   4. older handlers, and destructors of older globals
#ifndef HIP_GPU_DRIVER_LIFETIME_H
#define HIP_GPU_DRIVER_LIFETIME_H

#include <stdbool.h>

enum { DRIVER_ENDED = 4 };  // CUDA_ERROR_DEINITIALIZED, hipErrorDeinitialized

// Calls a function of a struct driver, on a thread that may still run while another one exits.
#define DRIVER_CALL(d, function, ...) driver_call_end(driver_call_begin() ? (d)->function(__VA_ARGS__) : DRIVER_ENDED)
bool driver_call_begin(void);
int driver_call_end(int error);

void driver_lifetime_begin(bool amd);  // after its initialisation, also one that has failed
bool driver_is_inherited(bool amd);    // this process is a fork of the one that has initialised it
bool driver_has_ended(void);

#endif
