// The fake CUDA runtime: the functions of libcudart that PyTorch calls, over the host's memory. Any thread.
//
// Invariants:
// 1. One mutex guards all state. Exported functions take it, and the functions of these headers expect it.
// 2. No thread sleeps while it holds the mutex, so a wait blocks only its own thread.
// 3. State is never destroyed, since PyTorch calls the runtime from its own static destructors.
#ifndef TESTS_FAKE_PYTORCH_RUNTIME_H
#define TESTS_FAKE_PYTORCH_RUNTIME_H

#include <driver_types.h>

#include <mutex>

#define EXPORT extern "C" __attribute__((visibility("default")))

struct Lock : std::unique_lock<std::mutex> {
    Lock();
};

// Keeps the error for this thread's cudaGetLastError, and returns it.
cudaError_t runtime_fail(cudaError_t error);

#endif
