// Overlap of copies and kernels (gpu_launch.h). Large copies from and to pinned memory have a stream for each
// direction. An operation *claims* the addresses that it uses, on the GPU and on the host. Its stream then follows the
// event behind each operation of another stream whose claims conflict. An event costs a launch some time, so the main
// stream's operations make claims only for a while after such a copy.
//
//   an operation   make room -> begin -> claim .. -> queue its work -> end
//
// Invariants
//   1. Work of the main stream that has made no claims counts as a write of all addresses.
//   2. A wait for the main stream covers the others only after array_gpu_join_streams.
#include "hip/arrays/gpus/gpu_launch.h"

#include "core/check.h"

enum {
    CLAIMING_OPERATIONS = 256,  // of the main stream, behind a copy on another
    CLAIMS_OF_COPY = 3,         // its two sides, and that of invariant 1
};

static void follow_event(struct array_gpu *g, enum array_gpu_stream other, uint32_t number)
{
    struct array_gpu_overlap *o = &g->overlap;
    if (number <= o->followed[o->stream][other]) return;
    gpu_stream_follow(&g->session.streams[o->stream], o->events[number - 1]);
    o->followed[o->stream][other] = number;
}

static void record_event(struct array_gpu *g, enum array_gpu_stream stream)
{
    struct array_gpu_overlap *o = &g->overlap;
    check(o->event_count < ARRAY_GPU_EVENTS);
    struct gpu_event **event = &o->events[o->event_count++];
    if (!*event) *event = gpu_event_open(&g->session.device, GPU_EVENT_FOLLOWED);
    gpu_event_record(&g->session.streams[stream], *event);
    o->last[stream] = o->event_count;
}

void array_gpu_join_streams(struct array_gpu *g)
{
    struct array_gpu_overlap *o = &g->overlap;
    o->has_unclaimed_work = true;
    if (!o->event_count && !o->claim_count) return;
    o->stream = ARRAY_GPU_MAIN;
    follow_event(g, ARRAY_GPU_UPLOADS, o->last[ARRAY_GPU_UPLOADS]);
    follow_event(g, ARRAY_GPU_DOWNLOADS, o->last[ARRAY_GPU_DOWNLOADS]);
    o->claim_count = o->event_count = 0;
    for (int stream = 0; stream < ARRAY_GPU_STREAMS; stream++) {
        o->last[stream] = 0;
        for (int other = 0; other < ARRAY_GPU_STREAMS; other++) o->followed[stream][other] = 0;
    }
}

void array_gpu_note_idle(struct array_gpu *g)
{
    check(!g->overlap.event_count);  // invariant 2
    g->overlap.has_unclaimed_work = false;
    g->overlap.queued = g->session.streams->queued;
}

struct gpu_stream *array_gpu_begin_work(struct array_gpu *g, enum array_gpu_stream wanted)
{
    struct array_gpu_overlap *o = &g->overlap;
    struct gpu_stream *stream = &g->session.streams[wanted];
    if (!stream->handle) (void)gpu_stream_open(stream, &g->session.device);
    o->credit = wanted == ARRAY_GPU_MAIN ? o->credit - (o->credit > 0) : CLAIMING_OPERATIONS;
    const bool is_full = o->event_count + 2 > ARRAY_GPU_EVENTS || o->claim_count + CLAIMS_OF_COPY > ARRAY_GPU_CLAIMS;
    if (!o->credit || is_full) array_gpu_join_streams(g);
    o->stream = wanted;
    if (o->credit && (o->has_unclaimed_work || o->queued != g->session.streams->queued)) {  // invariant 1
        record_event(g, ARRAY_GPU_MAIN);
        o->claims[o->claim_count++] = (struct array_gpu_claim){0, UINTPTR_MAX, o->event_count, ARRAY_GPU_MAIN, true};
        o->has_unclaimed_work = false;
    }
    return stream;
}

void array_gpu_claim(struct array_gpu *g, const void *at, uint64_t size, bool writes)
{
    struct array_gpu_overlap *o = &g->overlap;
    const uintptr_t begin = (uintptr_t)at, end = begin + size;
    if (o->claim_count == ARRAY_GPU_CLAIMS) {
        check(o->stream == ARRAY_GPU_MAIN);
        array_gpu_join_streams(g);
    }
    if (o->has_unclaimed_work) return;
    for (uint32_t k = o->claim_count; k--;) {
        const struct array_gpu_claim *c = &o->claims[k];
        const bool meets = c->begin < end && begin < c->end;
        if (meets && c->stream != o->stream && (writes || c->writes)) follow_event(g, c->stream, c->event);
    }
    // The main stream may upload the bytes that an operation only reads.
    const bool may_write = writes || o->stream == ARRAY_GPU_MAIN;
    o->claims[o->claim_count++] = (struct array_gpu_claim){begin, end, o->event_count + 1, o->stream, may_write};
}

void array_gpu_end_work(struct array_gpu *g)
{
    struct array_gpu_overlap *o = &g->overlap;
    if (!o->has_unclaimed_work) record_event(g, o->stream);
    o->queued = g->session.streams->queued;
}
