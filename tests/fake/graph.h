// Graphs of the fake driver (DRIVER_CALLS_GRAPHS of hip/gpu/driver.h). While a thread captures a stream, launches on
// that stream don't run, and calls that wait or allocate are refused and spoil the capture, as with the real drivers.
// So are copies, which those would capture: mycel's graphs have only kernels. A driver older than version 11040 lacks
// these calls. A graph's kernels count as the call "launch" when it is launched, and as "capture" when they are
// captured.
#ifndef TESTS_FAKE_GRAPH_H
#define TESTS_FAKE_GRAPH_H

#include "tests/fake/own_kernel.h"

// The error for this thread's call `name` because of a capture, or 0.
int graph_refuses(const char *name);
// Whether this thread captures the stream; and a launch on it.
bool graph_captures(const void *stream);
int graph_add(void *kernel, const unsigned grid[3], unsigned dynamic_bytes, const void *args);

// Of driver.c: counts a call, and returns the error that it is to have.
int driver_call(const char *name);

#endif
