// GPU stream: a queue of copies, launches and events, which a device (gpu_device.h) runs in their order. A function
// only queues its work, unless it is a wait. Errors, ownership and threads are as in gpu_device.h. A kernel's fault
// becomes the device's error at a later call, at the latest at the next wait.
//
//   closed --gpu_stream_open--> open --gpu_stream_begin_capture--> capturing --gpu_stream_end_capture--> open
//   open --gpu_stream_close--> closed
//
// Invariants
//   1. A capturing stream takes only launches (gpu_module.h). They go to its graph, and don't run.
//   2. Uploads from ordinary memory pass through a pinned staging buffer. Its used bytes stay as they are until a wait.
#ifndef HIP_GPU_GPU_STREAM_H
#define HIP_GPU_GPU_STREAM_H

#include "hip/gpu/gpu_device.h"

// Starts zeroed, which is closed.
struct gpu_stream {
    struct gpu_device *device;  // NULL: it is closed
    void *handle;               // the driver's
    bool is_capturing;
    uint64_t queued;   // copies and fills so far
    uint32_t poll_us;  // for which a wait keeps its core before it sleeps; the owner may set it
    struct gpu_stage {
        char *at;
        size_t size, used;  // used: by uploads since the last wait
        size_t least;       // bytes that it takes, so that small uploads seldom wait; the owner may set it
    } stage;
    struct gpu_copier {  // fills the staging buffer in place of memcpy, if the owner sets it
        void (*copy)(void *context, void *to, const void *from, size_t size);
        void *context;
    } copier;
};

// It runs beside the device's other streams. False: the device has an error. The stream may be used all the same, since
// nothing happens on such a device, but not after that error is taken.
bool gpu_stream_open(struct gpu_stream *s, struct gpu_device *d);
// The driver's default stream, which every device has. It takes no uploads, and needs no closing.
struct gpu_stream gpu_stream_default(struct gpu_device *d);
// Call it after a wait. It takes a closed stream, too.
void gpu_stream_close(struct gpu_stream *s);
// Sleeps until all queued work is done. False: the device has an error.
bool gpu_stream_wait(struct gpu_stream *s);

// ---- copies ----

// The host's bytes may change once this returns. It waits for the stream if the staging buffer is full.
void gpu_stream_upload(struct gpu_stream *s, void *to, const void *from, size_t size);
// The GPU reads these pinned bytes itself (gpu_memory.h), so they must stay as they are until a wait.
void gpu_stream_upload_pinned(struct gpu_stream *s, void *to, const void *from, size_t size);
// The bytes have arrived after the next wait. The driver may wait at once, unless `to` is pinned (gpu_memory.h).
void gpu_stream_download(struct gpu_stream *s, void *to, const void *from, size_t size);
// Within the device, or from plain or pooled memory of one that it is linked with (gpu_memory.h).
void gpu_stream_copy(struct gpu_stream *s, void *to, const void *from, size_t size);
void gpu_stream_fill(struct gpu_stream *s, void *to, uint8_t byte, size_t size);

// ---- events: points in a stream, with their times on the GPU's clock ----

struct gpu_event;

enum gpu_event_use {
    GPU_EVENT_TIMED,
    GPU_EVENT_AWAITED,   // only this may be given to gpu_event_wait
    GPU_EVENT_FOLLOWED,  // only for gpu_stream_follow. It has no time, and so costs the GPU least
};

struct gpu_event *gpu_event_open(struct gpu_device *d, enum gpu_event_use use);  // NULL: the device has an error
void gpu_event_close(struct gpu_device *d, struct gpu_event *e);                 // takes NULL
void gpu_event_record(struct gpu_stream *s, struct gpu_event *e);
void gpu_event_wait(struct gpu_device *d, struct gpu_event *e);
// The stream's later work waits for the event, as it was last recorded. The host doesn't wait.
void gpu_stream_follow(struct gpu_stream *s, struct gpu_event *e);
// The time between two events that the GPU has passed. It is never negative, and 0 after an error.
float gpu_event_elapsed_ms(struct gpu_device *d, struct gpu_event *from, struct gpu_event *to);

// ---- graphs: captured launches with their arguments, which one call queues again ----

// Starts zeroed.
struct gpu_graph {
    void *description;
    void *executable;  // NULL: it can't be launched
};

// For a device with `has_graphs`. False: the driver refuses, and the stream doesn't capture.
bool gpu_stream_begin_capture(struct gpu_stream *s);
// A failure since the beginning is no error of the device, since nothing has run. The graph then has no executable.
// The caller closes it in any case.
void gpu_stream_end_capture(struct gpu_stream *s, struct gpu_graph *out);
void gpu_graph_launch(struct gpu_stream *s, const struct gpu_graph *g);
void gpu_graph_close(struct gpu_device *d, struct gpu_graph *g);  // while it doesn't run

#endif
