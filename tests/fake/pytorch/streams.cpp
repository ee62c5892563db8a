#include "tests/fake/pytorch/streams.h"

#include <deque>
#include <thread>

#include "tests/fake/pytorch/devices.h"

// A cudaEvent_t points to this.
struct CUevent_st {
    Clock recorded;
};

static auto &streams = *new std::deque<Stream>;               // They never move: a handle is a stream's address.
static auto &default_streams = *new std::map<int, Stream *>;  // by GPU

static Stream *add_stream(int device, const std::string &name)
{
    streams.push_back({device, name + " of GPU " + std::to_string(device), {}});
    return &streams.back();
}

static bool is_default(cudaStream_t handle)
{
    return !handle || handle == cudaStreamLegacy || handle == cudaStreamPerThread;
}

Stream &stream_find(cudaStream_t handle, int device)
{
    if (!is_default(handle)) return *reinterpret_cast<Stream *>(handle);
    Stream *&stream = default_streams[device];
    if (!stream) stream = add_stream(device, "the default stream");
    return *stream;
}

Stream &stream_find(cudaStream_t handle)
{
    if (is_default(handle)) return stream_find(handle, device_use_current());
    return *reinterpret_cast<Stream *>(handle);
}

void stream_await(Lock &lock, Clock point)
{
    lock.unlock();
    std::this_thread::sleep_until(point.reached_at);
    lock.lock();
    order_close(point);
}

void stream_await_device(Lock &lock, int device)
{
    Clock end;
    for (const Stream &stream : streams)
        if (device == ALL_DEVICES || stream.device == device) end.join(stream.end);
    stream_await(lock, end);
}

// A query that succeeds tells the host as much as a wait.
static cudaError_t query(const Clock &point)
{
    if (point.reached_at > Time::now()) return cudaErrorNotReady;
    order_close(point);
    return cudaSuccess;
}

// The point at which work begins that is queued now.
static Clock &advance_to_now(Stream &stream)
{
    stream.end.reached_at = std::max(stream.end.reached_at, Time::now());
    return stream.end;
}

EXPORT void fake_keep_busy(int device, cudaStream_t stream, long duration_ns)
{
    Lock lock;
    advance_to_now(stream_find(stream, device)).reached_at += std::chrono::nanoseconds(duration_ns);
}

EXPORT cudaError_t cudaDeviceSynchronize()
{
    Lock lock;
    stream_await_device(lock, device_use_current());
    return cudaSuccess;
}

// ---- streams ----

EXPORT cudaError_t cudaDeviceGetStreamPriorityRange(int *least, int *greatest)
{
    *least = 0;
    *greatest = -5;
    return cudaSuccess;
}

EXPORT cudaError_t cudaStreamCreateWithPriority(Stream **stream, unsigned, int)
{
    Lock lock;
    *stream = add_stream(device_use_current(), "stream " + std::to_string(streams.size()));
    return cudaSuccess;
}

// The stream stays, since clocks refer to it.
EXPORT cudaError_t cudaStreamDestroy(cudaStream_t)
{
    return cudaSuccess;
}

EXPORT cudaError_t cudaStreamWaitEvent(cudaStream_t stream, cudaEvent_t event, unsigned)
{
    Lock lock;
    stream_find(stream).end.join(event->recorded);
    return cudaSuccess;
}

EXPORT cudaError_t cudaStreamSynchronize(cudaStream_t stream)
{
    Lock lock;
    stream_await(lock, stream_find(stream).end);
    return cudaSuccess;
}

EXPORT cudaError_t cudaStreamQuery(cudaStream_t stream)
{
    Lock lock;
    return query(stream_find(stream).end);
}

// ---- events ----

EXPORT cudaError_t cudaEventCreateWithFlags(cudaEvent_t *event, unsigned)
{
    Lock lock;
    device_use_current();
    *event = new CUevent_st;
    return cudaSuccess;
}

EXPORT cudaError_t cudaEventDestroy(cudaEvent_t event)
{
    delete event;
    return cudaSuccess;
}

EXPORT cudaError_t cudaEventRecord(cudaEvent_t event, cudaStream_t stream)
{
    Lock lock;
    event->recorded = advance_to_now(stream_find(stream));
    return cudaSuccess;
}

EXPORT cudaError_t cudaEventRecordWithFlags(cudaEvent_t event, cudaStream_t stream, unsigned)
{
    return cudaEventRecord(event, stream);
}

EXPORT cudaError_t cudaEventSynchronize(cudaEvent_t event)
{
    Lock lock;
    stream_await(lock, event->recorded);
    return cudaSuccess;
}

EXPORT cudaError_t cudaEventQuery(cudaEvent_t event)
{
    Lock lock;
    return query(event->recorded);
}

EXPORT cudaError_t cudaEventElapsedTime(float *elapsed_ms, cudaEvent_t start, cudaEvent_t end)
{
    Lock lock;
    const Time::time_point from = start->recorded.reached_at, to = end->recorded.reached_at;
    if (std::max(from, to) > Time::now()) return cudaErrorNotReady;
    *elapsed_ms = std::chrono::duration<float, std::milli>(to - from).count();
    return cudaSuccess;
}

// ---- graphs: no stream ever captures one ----

EXPORT cudaError_t cudaStreamIsCapturing(cudaStream_t, cudaStreamCaptureStatus *status)
{
    *status = cudaStreamCaptureStatusNone;
    return cudaSuccess;
}

// Its further arguments differ between CUDA's versions, and matter only during a capture.
EXPORT cudaError_t cudaStreamGetCaptureInfo(cudaStream_t stream, cudaStreamCaptureStatus *status)
{
    return cudaStreamIsCapturing(stream, status);
}

EXPORT cudaError_t cudaStreamGetCaptureInfo_v2(cudaStream_t stream, cudaStreamCaptureStatus *status)
{
    return cudaStreamIsCapturing(stream, status);
}

EXPORT cudaError_t cudaThreadExchangeStreamCaptureMode(cudaStreamCaptureMode *)
{
    return cudaSuccess;
}
