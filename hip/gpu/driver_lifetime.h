// Lifetime of the vendors' drivers in a process. A driver's first call registers an exit handler that ends it, and
// no driver works in a forked child. NVIDIA's 595.45 answers each call with error 4 after that handler, and crashes in
// a child even if it has found no card. Any thread.
//
// Exit handlers run in this order:
//   1. those that were registered after the first listing or opening of a device, which may use the drivers
//   2. ours, which refuses further calls, and waits up to a second for those that are under way
//   3. the drivers' own
//   4. older handlers, and destructors of older globals
#ifndef HIP_GPU_DRIVER_LIFETIME_H
#define HIP_GPU_DRIVER_LIFETIME_H

#include <stdbool.h>

// ---- for driver.h: around each call, and after the initialisation, also one that has failed ----
bool driver_call_begin(void);
int driver_call_end(int error);
void driver_lifetime_begin(bool amd, bool shows_devices);

bool driver_has_shown_devices(bool amd);  // to this process
bool driver_is_inherited(bool amd);       // this process is a fork of the one that has initialised it
bool driver_has_ended(void);
bool driver_is_out_of_reach(bool amd);  // it has shown devices, but it is inherited or has ended

#endif
