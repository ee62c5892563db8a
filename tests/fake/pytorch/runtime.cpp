// The runtime's mutex, its errors, and its refusal of kernels.
#include "tests/fake/pytorch/runtime.h"

#include <pthread.h>

#include <cstdio>
#include <cstdlib>

static std::mutex mutex;
static thread_local cudaError_t last_error;

Lock::Lock() : unique_lock(::mutex) {}

// A DataLoader forks its workers while other threads use the GPU.
__attribute__((constructor)) static void guard_forks()
{
    pthread_atfork([] { mutex.lock(); }, [] { mutex.unlock(); }, [] { mutex.unlock(); });
}

cudaError_t runtime_fail(cudaError_t error)
{
    last_error = error;
    return error;
}

EXPORT cudaError_t cudaPeekAtLastError()
{
    return last_error;
}

EXPORT cudaError_t cudaGetLastError()
{
    const cudaError_t error = last_error;
    last_error = cudaSuccess;
    return error;
}

// It aborts, since a caller could ignore an error and go on with numbers that nobody has computed.
EXPORT cudaError_t cudaLaunchKernel()
{
    fputs("fake GPU: a real kernel was launched, which can't run here; see fake_cuda/operators.py\n", stderr);
    abort();
}

#define ALSO_LAUNCHES(name) EXPORT cudaError_t name() __attribute__((alias("cudaLaunchKernel")))
ALSO_LAUNCHES(__cudaLaunchKernel);
ALSO_LAUNCHES(cudaLaunchKernelExC);
ALSO_LAUNCHES(cudaLaunchCooperativeKernel);
ALSO_LAUNCHES(cuLaunchKernel);
ALSO_LAUNCHES(cuLaunchKernelEx);
