// A vendor's real library below the fake driver (MYCEL_FAKE_ABOVE of fake.h). The real one starts, counts the GPUs and
// tells their addresses, above a stand-in for its kernel module (modules/README.md). The fake does the rest.
#ifndef TESTS_FAKE_REAL_LIBRARY_H
#define TESTS_FAKE_REAL_LIBRARY_H

// Sets the number of the fake's devices, and prints it. Returns the driver's error; 0 also without that variable.
int real_library_start(void);
// The PCI bus of a device; -1: there is no real library.
int real_library_bus(int device);

#endif
