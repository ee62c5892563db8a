// Streams, events and simulated time. Work is computed when it is queued, and only fake_keep_busy makes a stream late.
// No stream waits for the default stream by itself, since PyTorch makes all of them with cudaStreamNonBlocking.
#ifndef TESTS_FAKE_PYTORCH_STREAMS_H
#define TESTS_FAKE_PYTORCH_STREAMS_H

#include "tests/fake/pytorch/order.h"
#include "tests/fake/pytorch/runtime.h"

constexpr int ALL_DEVICES = -1;

// A null handle means the default stream of `device`, or of the thread's current GPU.
Stream &stream_find(cudaStream_t handle, int device);
Stream &stream_find(cudaStream_t handle);

// These sleep without the lock until the GPU has reached the point, or the end of all its streams.
void stream_await(Lock &lock, Clock point);
void stream_await_device(Lock &lock, int device);

#endif
