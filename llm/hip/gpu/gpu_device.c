// A GPU as a device: the vendor's driver (driver.h) and the image of our kernels. Driver calls only queue work; a
// stream stores its first error until the next wait.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/hip/gpu/gpu.h"

enum {
    UNITS_UNKNOWN = 64,  // AMD's driver has no stable number for this attribute: a middling one
    STREAM_APART = 1,    // apart from the default stream: CU_STREAM_NON_BLOCKING, hipStreamNonBlocking
    EVENT_SLEEPS = 1,    // a waiting thread sleeps: CU_EVENT_BLOCKING_SYNC, hipEventBlockingSync
};

// NVIDIA's errors after which, says its manual, a process gets nothing more from any of its devices.
static const int final_errors[] = {226, 700, 702, 710, 714, 715, 716, 717, 718, 719, 721, 810, 911};

#define KERNEL_NAME(name, args) "mycel_" #name,
static const char *const function_names[GPU_KERNEL_COUNT] = {GPU_KERNELS(KERNEL_NAME)};

static struct gpu_device *gpu_of(const struct hip_stream *s)
{
    return (struct gpu_device *)s->device;
}

static int make_current(struct gpu_device *d)
{
    return gpu_context_select(&d->gpu);
}

// Stores the error of `what` as a text, and returns it as one of our codes.
static enum core_err said(struct gpu_device *d, const char *what, int error)
{
    char text[32];
    if (error) {
        bool final = false;
        for (size_t i = 0; i < sizeof final_errors / sizeof *final_errors; i++)
            final = final || (!d->gpu.driver.amd && error == final_errors[i]);
        snprintf(d->why, sizeof d->why, "%s%s%s%s: %s: %s%s", d->gpu.facts.name, d->gpu.facts.pci[0] ? " (" : "",
                 d->gpu.facts.pci, d->gpu.facts.pci[0] ? ")" : "", what, driver_error(&d->gpu.driver, error, text),
                 final ? " (the driver asks for a new process)" : "");
    }
    return gpu_context_error(error);
}

// Errors after a stream's first one only repeat it.
static void note(struct gpu_stream *s, const char *what, int error)
{
    if (error && !s->err) s->err = said(gpu_of(&s->stream), what, error);
}

// Launches what the stream has held back. Every other use of the driver's stream comes after this.
static void catch_up(struct gpu_stream *s)
{
    const char *what = "";
    if (!s->recording) return;
    note(s, "selecting the device", make_current(gpu_of(&s->stream)));
    const int error = gpu_record_end(s, &what);
    note(s, what, error);
}

// ---- opening ----

static void gpu_close(struct hip_device *device)
{
    struct gpu_device *d = (struct gpu_device *)device;
    if (d->blas && !make_current(d)) blas_close(d->blas);
    gpu_context_close(&d->gpu);
    free(d);
}

static bool functions_find(void *device, const struct gpu_image *image)
{
    struct gpu_device *d = device;
    for (uint32_t i = 0; i < GPU_KERNEL_COUNT; i++) {
        d->functions[i] = NULL;
        if (i == GPU_tiles_matrix && !image->matrix_units) continue;
        if (d->gpu.driver.function(&d->functions[i], d->gpu.module, function_names[i])) return false;
    }
    return true;
}

static const struct hip_backend gpu_backend;

enum core_err gpu_device_open(bool amd, uint32_t index, struct hip_device **out, char *why, size_t why_size)
{
    struct gpu_device *d = calloc(1, sizeof *d);
    if (!d) return CORE_ERR_NO_MEMORY;
    const struct gpu_image_check has_kernels = {functions_find, d};
    const enum core_err err = gpu_context_open(&d->gpu, amd, index, &has_kernels, why, why_size);
    if (err) {
        free(d);
        return err;
    }
    d->device.ops = &gpu_backend;
    d->units = d->gpu.facts.units ? d->gpu.facts.units : UNITS_UNKNOWN;
    *out = &d->device;
    return CORE_ERR_OK;
}

static void gpu_facts(const struct hip_device *device, struct hip_facts *out)
{
    *out = ((const struct gpu_device *)device)->gpu.facts;
}

static void gpu_why(const struct hip_device *device, char *out, size_t size)
{
    snprintf(out, size, "%s", ((const struct gpu_device *)device)->why);
}

// ---- memory ----

static enum core_err gpu_alloc(struct hip_device *device, size_t size, void **out)
{
    struct gpu_device *d = (struct gpu_device *)device;
    *out = NULL;
    int error = make_current(d);
    if (!error) error = d->gpu.driver.alloc(out, size ? size : 1);
    if (!error && size) error = d->gpu.driver.set(*out, 0, size, NULL);
    if (!error) error = d->gpu.driver.stream_wait(NULL);  // zeroed before any stream looks
    if (error && *out) {
        (void)d->gpu.driver.free(*out);
        *out = NULL;
    }
    return said(d, "allocating memory", error);
}

static void gpu_free(struct hip_device *device, void *address)
{
    struct gpu_device *d = (struct gpu_device *)device;
    if (address && !make_current(d)) (void)d->gpu.driver.free(address);
}

void *gpu_scratch(struct gpu_stream *s, size_t size)
{
    struct gpu_device *d = gpu_of(&s->stream);
    if (size <= s->scratch_size) return s->scratch;
    catch_up(s);
    if (s->err) return NULL;
    s->rounded.x = NULL;
    int error = make_current(d);
    if (!error) error = d->gpu.driver.stream_wait(s->handle);  // launches that use the old one
    if (!error && s->scratch) error = d->gpu.driver.free(s->scratch);
    s->scratch = NULL;
    s->scratch_size = 0;
    if (!error) error = d->gpu.driver.alloc(&s->scratch, size);
    note(s, "allocating scratch memory", error);
    if (error) {
        s->scratch = NULL;
        return NULL;
    }
    s->scratch_size = size;
    return s->scratch;
}

// ---- streams ----

static enum core_err gpu_stream_open(struct hip_device *device, struct hip_stream **out)
{
    struct gpu_device *d = (struct gpu_device *)device;
    struct gpu_stream *s = calloc(1, sizeof *s);
    *out = NULL;
    if (!s) return CORE_ERR_NO_MEMORY;
    int error = make_current(d);
    if (!error) error = d->gpu.driver.stream_open(&s->handle, STREAM_APART);
    if (error) {
        free(s);
        return said(d, "opening a stream", error);
    }
    *out = &s->stream;
    return CORE_ERR_OK;
}

static void gpu_stream_close(struct hip_stream *stream)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    struct gpu_device *d = gpu_of(stream);
    (void)make_current(d);
    (void)d->gpu.driver.stream_wait(s->handle);
    if (s->scratch) (void)d->gpu.driver.free(s->scratch);
    gpu_graphs_close(s);
    gpu_stage_close(&s->stage, &d->gpu.driver);
    (void)d->gpu.driver.stream_close(s->handle);
    free(s);
}

static enum core_err gpu_stream_wait(struct hip_stream *stream)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    struct gpu_device *d = gpu_of(stream);
    catch_up(s);
    int error = make_current(d);
    if (!error) error = d->gpu.driver.stream_wait(s->handle);
    note(s, "waiting for kernels", error);
    s->recorded = false;
    enum core_err err = s->err;
    s->err = CORE_ERR_OK;
    s->rounded.x = NULL;  // the waiting code may then write to the rows
    s->stage.used = 0;
    return err;
}

static bool ready(struct gpu_stream *s, size_t size)
{
    if (s->err || !size) return false;
    catch_up(s);
    note(s, "selecting the device", make_current(gpu_of(&s->stream)));
    return !s->err;
}

static void gpu_upload(struct hip_stream *stream, void *device, const void *host, size_t size)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    s->written++;
    if (ready(s, size))
        note(s, "upload", gpu_stage_upload(&s->stage, &gpu_of(stream)->gpu.driver, s->handle, device, host, size));
}

static void gpu_download(struct hip_stream *stream, void *host, const void *device, size_t size)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    if (ready(s, size)) note(s, "download", gpu_of(stream)->gpu.driver.download(host, device, size, s->handle));
}

// While the stream records, a kernel copies whole words, or zeroes them. False: that is left to the driver.
static bool moved(struct gpu_stream *s, void *to, const void *from, size_t size)
{
    struct gpu_move m = {to, from, size / sizeof *m.to};
    if (!s->recording || ((uintptr_t)to | (uintptr_t)from | size) % sizeof *m.to) return false;
    gpu_run(s, GPU_move, gpu_blocks(m.count, GPU_BLOCK), 1, 1, &m);
    return true;
}

static void gpu_copy(struct hip_stream *stream, void *to, const void *from, size_t size)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    s->written++;
    if (!moved(s, to, from, size) && ready(s, size))
        note(s, "copy", gpu_of(stream)->gpu.driver.copy(to, from, size, s->handle));
}

static void gpu_zero(struct hip_stream *stream, void *device, size_t size)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    s->written++;
    if (!moved(s, device, NULL, size) && ready(s, size))
        note(s, "zeroing", gpu_of(stream)->gpu.driver.set(device, 0, size, s->handle));
}

int gpu_launch_now(struct gpu_stream *s, enum gpu_kernel kernel, const uint32_t grid[3], void *args, const char **what)
{
    struct gpu_device *d = gpu_of(&s->stream);
    void *list[] = {args};
    *what = function_names[kernel];
    return d->gpu.driver.launch(d->functions[kernel], grid[0], grid[1], grid[2], GPU_BLOCK, 1, 1, 0, s->handle, list,
                                NULL);
}

void gpu_run(struct gpu_stream *s, enum gpu_kernel kernel, uint32_t gx, uint32_t gy, uint32_t gz, void *args)
{
    const uint32_t grid[3] = {gx, gy, gz};
    const char *what;
    if (!gx || !gy || !gz || (s->recording && gpu_record_launch(s, kernel, grid, args)) || !ready(s, 1)) return;
    const int error = gpu_launch_now(s, kernel, grid, args, &what);
    note(s, what, error);
}

static void gpu_launch(struct hip_stream *stream, enum hip_kernel k, const void *args)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    s->written++;
    if (stream->profile == HIP_PROFILE_FAST_BF16 && gpu_plan_fast(s, k, args)) return;
    const bool rounds = stream->profile == HIP_PROFILE_ANSWER_Q8 || stream->profile == HIP_PROFILE_LESSON_Q8;
    if (rounds && gpu_plan_answer(s, k, args)) return;
    gpu_plan(s, k, args);
}

struct blas *gpu_blas(struct gpu_stream *s)
{
    struct gpu_device *d = gpu_of(&s->stream);
    catch_up(s);
    if (d->blas_sought || !ready(s, 1)) return d->blas;
    d->blas_sought = true;
    if (blas_open(d->gpu.driver.amd, &d->blas)) d->blas = NULL;  // then the products are fp32's
    return d->blas;
}

// ---- events ----

struct gpu_event {
    struct hip_event event;
    void *handle;
};

static enum core_err gpu_event_open(struct hip_device *device, struct hip_event **out)
{
    struct gpu_device *d = (struct gpu_device *)device;
    struct gpu_event *e = calloc(1, sizeof *e);
    *out = NULL;
    if (!e) return CORE_ERR_NO_MEMORY;
    int error = make_current(d);
    if (!error) error = d->gpu.driver.event_open(&e->handle, EVENT_SLEEPS);
    if (error) {
        free(e);
        return said(d, "opening an event", error);
    }
    *out = &e->event;
    return CORE_ERR_OK;
}

static void gpu_event_close(struct hip_event *event)
{
    struct gpu_device *d = (struct gpu_device *)event->device;
    if (!make_current(d)) (void)d->gpu.driver.event_close(((struct gpu_event *)event)->handle);
    free(event);
}

static void gpu_event_record(struct hip_event *event, struct hip_stream *stream)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    if (ready(s, 1))
        note(s, "event", gpu_of(stream)->gpu.driver.event_record(((struct gpu_event *)event)->handle, s->handle));
}

static void gpu_event_wait(struct hip_event *event)
{
    struct gpu_device *d = (struct gpu_device *)event->device;
    if (!make_current(d)) (void)d->gpu.driver.event_wait(((struct gpu_event *)event)->handle);
}

static double gpu_event_seconds(const struct hip_event *from, const struct hip_event *to)
{
    struct gpu_device *d = (struct gpu_device *)from->device;
    const struct gpu_event *a = (const struct gpu_event *)from, *b = (const struct gpu_event *)to;
    float ms = 0;
    if (make_current(d) || d->gpu.driver.event_ms(&ms, a->handle, b->handle)) return 0;
    return ms > 0 ? (double)ms * 1e-3 : 0;  // ROCm's events may be out of order
}

static const struct hip_backend gpu_backend = {
    .close = gpu_close,
    .facts = gpu_facts,
    .why = gpu_why,
    .alloc = gpu_alloc,
    .free = gpu_free,
    .stream_open = gpu_stream_open,
    .stream_close = gpu_stream_close,
    .stream_wait = gpu_stream_wait,
    .upload = gpu_upload,
    .download = gpu_download,
    .copy = gpu_copy,
    .zero = gpu_zero,
    .event_open = gpu_event_open,
    .event_close = gpu_event_close,
    .event_record = gpu_event_record,
    .event_wait = gpu_event_wait,
    .event_seconds = gpu_event_seconds,
    .launch = gpu_launch,
    .record = gpu_record_begin,
    .experts = gpu_plan_experts,
};
