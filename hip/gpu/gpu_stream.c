#include "hip/gpu/gpu_stream.h"

#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "hip/gpu/driver.h"

enum {
    STREAM_APART = 1,   // apart from the default stream: CU_STREAM_NON_BLOCKING, hipStreamNonBlocking
    EVENT_SLEEPS = 1,   // a waiting thread sleeps: CU_EVENT_BLOCKING_SYNC, hipEventBlockingSync
    EVENT_UNTIMED = 2,  // CU_EVENT_DISABLE_TIMING, hipEventDisableTiming
    NOT_READY = 600,    // CUDA_ERROR_NOT_READY, hipErrorNotReady
    THIS_THREAD = 1,    // CU_STREAM_CAPTURE_MODE_THREAD_LOCAL, hipStreamCaptureModeThreadLocal: others may allocate
};

enum { PAUSE_PART = 256, PAUSE_MOST_US = 10000 };  // a polling wait sleeps for this part of its time so far

// Bytes of the staging buffer.
enum {
    STAGE_LEAST = 64 << 10,
    STAGE_MOST = 64 << 20,
    STAGE_PART = 8 << 20,
    STAGE_LINE = 64,
};

// For all work but launches, which would spoil a capture.
static struct gpu_device *device_of(const struct gpu_stream *s)
{
    check(s->device && !s->is_capturing);
    return s->device;
}

bool gpu_stream_open(struct gpu_stream *s, struct gpu_device *d)
{
    check(!s->handle);
    *s = (struct gpu_stream){.device = d};
    if (DEVICE_CALL(d, stream_open, &s->handle, STREAM_APART)) s->handle = NULL;
    return !d->error;
}

struct gpu_stream gpu_stream_default(struct gpu_device *d)
{
    return (struct gpu_stream){.device = d};
}

static void close_stage(struct gpu_stream *s)
{
    if (s->stage.at) (void)DRIVER_CALL(s->device->driver, host_free, s->stage.at);
    s->stage = (struct gpu_stage){.least = s->stage.least};
}

void gpu_stream_close(struct gpu_stream *s)
{
    if (s->handle && !device_of(s)->error) {
        close_stage(s);
        DEVICE_CALL(s->device, stream_close, s->handle);
    }
    *s = (struct gpu_stream){0};
}

static uint64_t now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

// Waking a thread takes several times as long as a short launch. Later it sleeps outside the driver, so that the exit
// can end the wait for an endless kernel (driver_lifetime.h).
static void poll_stream(struct gpu_stream *s)
{
    const uint64_t began_us = now_us();
    int answer;
    while ((answer = DRIVER_CALL(s->device->driver, stream_query, s->handle)) == NOT_READY) {
        const uint64_t waited_us = now_us() - began_us, pause_us = MIN(waited_us / PAUSE_PART, PAUSE_MOST_US);
        if (waited_us > s->poll_us) nanosleep(&(struct timespec){.tv_nsec = (long)pause_us * 1000}, NULL);
    }
    if (answer) gpu_device_fail(s->device, answer);
}

bool gpu_stream_wait(struct gpu_stream *s)
{
    struct gpu_device *d = device_of(s);
    if (s->poll_us && !d->error)
        poll_stream(s);
    else
        DEVICE_CALL(d, stream_wait, s->handle);
    if (d->error) return false;
    s->stage.used = 0;
    return true;
}

// ---- copies ----

// Empties the staging buffer, and enlarges it for an upload of `size` bytes, as far as the system pins that many.
static void make_room(struct gpu_stream *s, size_t size)
{
    size_t wanted = STAGE_LEAST;
    while (wanted < MAX(size, s->stage.least) && wanted < STAGE_MOST) wanted *= 2;
    if (!gpu_stream_wait(s) || wanted <= s->stage.size) return;
    close_stage(s);
    void *at = NULL;
    int error = DRIVER_CALL(s->device->driver, host_alloc, &at, wanted, 0);
    while (error && wanted > STAGE_LEAST) {
        wanted /= 2;
        error = DRIVER_CALL(s->device->driver, host_alloc, &at, wanted, 0);
    }
    if (error) {
        gpu_device_fail(s->device, error);
        return;
    }
    s->stage.at = at;
    s->stage.size = wanted;
}

// For a copy from memory that isn't pinned, a driver pins the pages each time. With AMD's driver, that takes a thousand
// times as long for a mapped file, as weights are, and large models hang
// (github.com/ROCm/legacy-rocm-build/issues/6358, 6606). So the bytes go through the staging buffer. Each part is
// queued as soon as it is filled, so that the GPU reads one part while the next is copied.
void gpu_stream_upload(struct gpu_stream *s, void *to, const void *from, size_t size)
{
    struct gpu_device *d = device_of(s);
    struct gpu_stage *stage = &s->stage;
    check(s->handle || d->error);
    if (size > stage->size && stage->size < STAGE_MOST) make_room(s, size);
    for (size_t done = 0; done < size;) {
        if (stage->used >= stage->size) make_room(s, size);
        if (d->error) return;
        const size_t room = MIN(stage->size - stage->used, STAGE_PART);
        const size_t part = MIN(size - done, room);
        char *at = stage->at + stage->used;
        if (s->copier.copy)
            s->copier.copy(s->copier.context, at, (const char *)from + done, part);
        else
            memcpy(at, (const char *)from + done, part);
        gpu_stream_upload_pinned(s, (char *)to + done, at, part);
        stage->used += roundup(part, STAGE_LINE);
        done += part;
    }
}

void gpu_stream_upload_pinned(struct gpu_stream *s, void *to, const void *from, size_t size)
{
    struct gpu_device *d = device_of(s);
    s->queued++;
    DEVICE_CALL(d, upload, to, from, size, s->handle);
}

void gpu_stream_download(struct gpu_stream *s, void *to, const void *from, size_t size)
{
    struct gpu_device *d = device_of(s);
    s->queued++;
    DEVICE_CALL(d, download, to, from, size, s->handle);
}

void gpu_stream_copy(struct gpu_stream *s, void *to, const void *from, size_t size)
{
    struct gpu_device *d = device_of(s);
    s->queued++;
    DEVICE_CALL(d, copy, to, from, size, s->handle);
}

void gpu_stream_fill(struct gpu_stream *s, void *to, uint8_t byte, size_t size)
{
    struct gpu_device *d = device_of(s);
    s->queued++;
    DEVICE_CALL(d, set, to, byte, size, s->handle);
}

// ---- events ----

struct gpu_event *gpu_event_open(struct gpu_device *d, enum gpu_event_use use)
{
    static const unsigned flags[] = {[GPU_EVENT_AWAITED] = EVENT_SLEEPS, [GPU_EVENT_FOLLOWED] = EVENT_UNTIMED};
    void *event = NULL;
    return DEVICE_CALL(d, event_open, &event, flags[use]) ? NULL : event;
}

void gpu_event_close(struct gpu_device *d, struct gpu_event *e)
{
    if (e) DEVICE_CALL(d, event_close, e);
}

void gpu_event_record(struct gpu_stream *s, struct gpu_event *e)
{
    struct gpu_device *d = device_of(s);
    DEVICE_CALL(d, event_record, e, s->handle);
}

void gpu_event_wait(struct gpu_device *d, struct gpu_event *e)
{
    DEVICE_CALL(d, event_wait, e);
}

void gpu_stream_follow(struct gpu_stream *s, struct gpu_event *e)
{
    struct gpu_device *d = device_of(s);
    DEVICE_CALL(d, stream_follow, s->handle, e, 0);
}

float gpu_event_elapsed_ms(struct gpu_device *d, struct gpu_event *from, struct gpu_event *to)
{
    float ms = 0;
    if (DEVICE_CALL(d, event_ms, &ms, from, to)) return 0;
    return MAX(ms, 0);  // ROCm's events may be out of order
}

// ---- graphs ----

bool gpu_stream_begin_capture(struct gpu_stream *s)
{
    struct gpu_device *d = device_of(s);
    check(d->has_graphs);
    s->is_capturing = !d->error && !DRIVER_CALL(d->driver, capture_begin, s->handle, THIS_THREAD);
    return s->is_capturing;
}

void gpu_stream_end_capture(struct gpu_stream *s, struct gpu_graph *out)
{
    check(s->is_capturing);
    const struct gpu_driver *driver = s->device->driver;
    const bool lacks_launches = gpu_device_take_error(s->device);
    s->is_capturing = false;
    *out = (struct gpu_graph){0};
    if (DRIVER_CALL(driver, capture_end, s->handle, &out->description)) out->description = NULL;
    if (lacks_launches || !out->description) return;
    if (DRIVER_CALL(driver, graph_ready, &out->executable, out->description, 0)) out->executable = NULL;
}

void gpu_graph_launch(struct gpu_stream *s, const struct gpu_graph *g)
{
    struct gpu_device *d = device_of(s);
    check(g->executable);
    DEVICE_CALL(d, graph_launch, g->executable, s->handle);
}

// A graph that the driver fails to free harms no other work.
void gpu_graph_close(struct gpu_device *d, struct gpu_graph *g)
{
    if (g->executable && !d->error) (void)DRIVER_CALL(d->driver, graph_ready_close, g->executable);
    if (g->description && !d->error) (void)DRIVER_CALL(d->driver, graph_close, g->description);
    *g = (struct gpu_graph){0};
}
