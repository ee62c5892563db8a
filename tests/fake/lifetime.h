// Lifetime of the fake driver, as that of the real ones (hip/gpu/driver_lifetime.h). It ends in an exit handler that
// each `init` registers, and it doesn't work in a forked child. Such a call gets a line on standard error. NVIDIA's
// side then returns an error. AMD's real driver checks neither, so that side aborts.
#ifndef TESTS_FAKE_LIFETIME_H
#define TESTS_FAKE_LIFETIME_H

#include <stdbool.h>

void lifetime_begin(void);
int lifetime_check(const char *call, bool amd);  // the driver's error. It needs no lock

#endif
