// For a copy from other memory, a driver locks the pages each
// time. With AMD's driver, that takes a thousand times as long for a mapped file, as weights are, and large models hang
// (github.com/ROCm/legacy-rocm-build/issues/6358, 6606).
//
// Each stream has one staging buffer, which is filled from the beginning to the end. Each part is queued as soon as it
// is filled, so that the GPU reads one part while the next is copied; at the end of the buffer, it waits for the
// stream.
#include "hip/gpu/gpu_upload.h"

#include <string.h>

enum {
    STAGE_LEAST = 64 << 10,
    STAGE_MOST = 64 << 20,
    STAGE_PART = 8 << 20,
    STAGE_LINE = 64,
};

void gpu_stage_close(struct gpu_stage *s, const struct driver *d)
{
    if (s->at) (void)DRIVER_CALL(d, host_free, s->at);
    *s = (struct gpu_stage){.least = s->least};
}

// Makes room for more bytes, for all of `size` if that many may be locked; the driver's error.
static int make_room(struct gpu_stage *s, const struct driver *d, void *stream, size_t size)
{
    size_t wanted = STAGE_LEAST;
    while ((wanted < size || wanted < s->least) && wanted < STAGE_MOST) wanted *= 2;
    int error = DRIVER_CALL(d, stream_wait, stream);
    s->used = 0;
    if (error || wanted <= s->size) return error;
    gpu_stage_close(s, d);
    void *at = NULL;
    do error = DRIVER_CALL(d, host_alloc, &at, wanted, 0);  // where little may be locked, little does
    while (error && (wanted /= 2) >= STAGE_LEAST);
    if (!error) s->at = at, s->size = wanted;
    return error;
}

int gpu_stage_upload(struct gpu_stage *s, const struct driver *d, void *stream, void *to, const void *from, size_t size)
{
    int error = 0;
    for (size_t done = 0; done < size && !error;) {
        if (s->used >= s->size || (!done && size > s->size && s->size < STAGE_MOST))
            error = make_room(s, d, stream, size);
        if (error) break;
        size_t part = size - done < STAGE_PART ? size - done : STAGE_PART;
        if (part > s->size - s->used) part = s->size - s->used;
        char *at = s->at + s->used;
        memcpy(at, (const char *)from + done, part);
        error = DRIVER_CALL(d, upload, (char *)to + done, at, part, stream);
        s->used += (part + STAGE_LINE - 1) / STAGE_LINE * STAGE_LINE;
        done += part;
    }
    return error;
}
