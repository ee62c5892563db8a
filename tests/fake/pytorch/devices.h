// The GPUs and their contexts. They are those of the fake driver (tests/fake/fake.h) that CUDA_VISIBLE_DEVICES leaves.
#ifndef TESTS_FAKE_PYTORCH_DEVICES_H
#define TESTS_FAKE_PYTORCH_DEVICES_H

#include <cstddef>

// Returns this thread's current GPU, which has a context from now on.
int device_use_current();
size_t device_memory_bytes();

#endif
