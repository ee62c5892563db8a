// The backend of a GPU (llm/hip/backend.h), on the objects of hip/gpu. Each function selects the device, and takes its
// error before it returns. So a failure belongs to the stream or the call that has met it, and the device goes on. A
// stream keeps its first error until the next wait.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "hip/gpu/gpu_images.h"
#include "hip/gpu/gpu_memory.h"
#include "llm/hip/gpu/gpu.h"

enum { UNITS_UNKNOWN = 64 };  // multiprocessors, if the driver doesn't tell them: a middling number

#define KERNEL_NAME(name, args) "mycel_" #name,
static const char *const function_names[GPU_KERNEL_COUNT] = {GPU_KERNELS(KERNEL_NAME)};

static struct llm_gpu *gpu_of(const struct hip_stream *s)
{
    return (struct llm_gpu *)s->device;
}

// Takes the device's error, keeps it as a text about `what`, and returns it as one of our codes.
static enum core_err take_error(struct llm_gpu *d, const char *what)
{
    char text[GPU_ERROR_NAME_SIZE], address[sizeof d->gpu.facts.pci + sizeof " ()"] = "";
    const int error = gpu_device_take_error(&d->gpu);
    if (!error) return CORE_ERR_OK;
    if (d->gpu.facts.pci[0]) snprintf(address, sizeof address, " (%s)", d->gpu.facts.pci);
    snprintf(d->why, sizeof d->why, "%s%s: %s: %s%s", d->gpu.facts.name, address, what,
             gpu_error_name(&d->gpu, error, text),
             gpu_error_is_final(&d->gpu, error) ? " (the driver asks for a new process)" : "");
    return gpu_error_code(error);
}

// For work that nobody asks about, such as freeing.
static void drop_error(struct llm_gpu *d)
{
    (void)gpu_device_take_error(&d->gpu);
}

// Moves the device's error to the stream. Errors after a stream's first one only repeat it.
static void keep_first_error(struct llm_stream *s, const char *what)
{
    if (s->err)
        drop_error(gpu_of(&s->stream));
    else
        s->err = take_error(gpu_of(&s->stream), what);
}

static void select_for_stream(struct llm_stream *s)
{
    (void)gpu_device_select(s->queue.device);
    keep_first_error(s, "selecting the device");
}

// Every other use of the device's stream comes after this.
static void flush_recorded_launches(struct llm_stream *s)
{
    if (!s->recording) return;
    select_for_stream(s);
    keep_first_error(s, gpu_record_end(s));
}

// ---- opening ----

static void gpu_close(struct hip_device *device)
{
    struct llm_gpu *d = (struct llm_gpu *)device;
    if (gpu_device_select(&d->gpu)) gpu_blas_close(d->blas);
    gpu_module_close(&d->module);
    gpu_device_close(&d->gpu);
    free(d);
}

static uint32_t dynamic_bytes(const struct llm_gpu *d, enum gpu_kernel kernel)
{
    return kernel == GPU_int8_matrix && !d->gpu.amd ? GPU_INT8_DYNAMIC : 0;
}

static bool functions_find(void *device, const struct gpu_image *image)
{
    struct llm_gpu *d = device;
    for (uint32_t i = 0; i < GPU_KERNEL_COUNT; i++) {
        const bool is_in_image = (i != GPU_tiles_matrix && i != GPU_int8_matrix) || image->matrix_units;
        d->functions[i] = is_in_image ? gpu_module_find(&d->module, function_names[i]) : NULL;
    }
    const uint32_t dynamic = dynamic_bytes(d, GPU_int8_matrix);
    if (d->functions[GPU_int8_matrix] && dynamic)
        gpu_function_allow_dynamic(&d->gpu, d->functions[GPU_int8_matrix], dynamic);
    return !d->gpu.error;
}

static const struct hip_backend gpu_backend;

enum core_err gpu_backend_open(bool amd, uint32_t index, struct hip_device **out, char *why, size_t why_size)
{
    struct llm_gpu *d = calloc(1, sizeof *d);
    if (!d) return CORE_ERR_NO_MEMORY;
    const struct gpu_request request = {.amd = amd, .index = index, .waits = true};
    const struct gpu_image_check has_kernels = {functions_find, d};
    const enum core_err err = gpu_images_open(&d->gpu, &d->module, request, &has_kernels, why, why_size);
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
    *out = ((const struct llm_gpu *)device)->gpu.facts;
}

static void gpu_why(const struct hip_device *device, char *out, size_t size)
{
    snprintf(out, size, "%s", ((const struct llm_gpu *)device)->why);
}

// ---- memory ----

// A model has no smaller way, so a full GPU is an error here.
static void *allocate_or_fail(struct gpu_device *gpu, size_t size)
{
    void *address = gpu_memory_allocate(gpu, size);
    if (!address) gpu_device_fail(gpu, GPU_ERROR_NO_MEMORY);
    return address;
}

static void gpu_free(struct hip_device *device, void *address)
{
    struct llm_gpu *d = (struct llm_gpu *)device;
    if (address && gpu_device_select(&d->gpu)) gpu_memory_free(&d->gpu, address);
    drop_error(d);
}

static enum core_err gpu_alloc(struct hip_device *device, size_t size, void **out)
{
    struct llm_gpu *d = (struct llm_gpu *)device;
    struct gpu_stream zeroing = gpu_stream_default(&d->gpu);
    (void)gpu_device_select(&d->gpu);
    *out = allocate_or_fail(&d->gpu, size ? size : 1);
    if (size) gpu_stream_fill(&zeroing, *out, 0, size);
    (void)gpu_stream_wait(&zeroing);  // zeroed before any stream looks
    const enum core_err err = take_error(d, "allocating memory");
    if (err) {
        gpu_free(device, *out);
        *out = NULL;
    }
    return err;
}

void *gpu_scratch(struct llm_stream *s, size_t size)
{
    struct gpu_device *gpu = s->queue.device;
    if (size <= s->scratch_size) return s->scratch;
    flush_recorded_launches(s);
    if (s->err) return NULL;
    s->rounded.x = NULL;
    (void)gpu_device_select(gpu);
    (void)gpu_stream_wait(&s->queue);  // for launches that use the old one
    gpu_memory_free(gpu, s->scratch);
    s->scratch = allocate_or_fail(gpu, size);
    s->scratch_size = s->scratch ? size : 0;
    keep_first_error(s, "allocating scratch memory");
    return s->scratch;
}

// ---- streams ----

static enum core_err open_stream(struct hip_device *device, struct hip_stream **out)
{
    struct llm_gpu *d = (struct llm_gpu *)device;
    struct llm_stream *s = calloc(1, sizeof *s);
    *out = NULL;
    if (!s) return CORE_ERR_NO_MEMORY;
    if (gpu_device_select(&d->gpu) && gpu_stream_open(&s->queue, &d->gpu))
        *out = &s->stream;
    else
        free(s);
    return take_error(d, "opening a stream");
}

// The device outlives a stream that has failed, so each part is freed, whatever became of the one before.
static void close_stream(struct hip_stream *stream)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    struct llm_gpu *d = gpu_of(stream);
    if (gpu_device_select(&d->gpu)) (void)gpu_stream_wait(&s->queue);
    drop_error(d);
    gpu_free(stream->device, s->scratch);
    gpu_graphs_close(s);
    gpu_stream_close(&s->queue);
    drop_error(d);
    free(s);
}

static enum core_err wait_for_stream(struct hip_stream *stream)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    flush_recorded_launches(s);
    if (gpu_device_select(s->queue.device)) (void)gpu_stream_wait(&s->queue);
    keep_first_error(s, "waiting for kernels");
    s->recorded = false;
    const enum core_err err = s->err;
    s->err = CORE_ERR_OK;
    s->rounded.x = NULL;  // the waiting code may then write to the rows
    return err;
}

static bool ready(struct llm_stream *s, size_t size)
{
    if (s->err || !size) return false;
    flush_recorded_launches(s);
    select_for_stream(s);
    return !s->err;
}

static void gpu_upload(struct hip_stream *stream, void *device, const void *host, size_t size)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    s->written++;
    if (!ready(s, size)) return;
    gpu_stream_upload(&s->queue, device, host, size);
    keep_first_error(s, "upload");
}

static void gpu_download(struct hip_stream *stream, void *host, const void *device, size_t size)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    if (!ready(s, size)) return;
    gpu_stream_download(&s->queue, host, device, size);
    keep_first_error(s, "download");
}

// While the stream records, a kernel copies whole words, or zeroes them. False: that is left to the driver.
static bool moved(struct llm_stream *s, void *to, const void *from, size_t size)
{
    struct gpu_move m = {to, from, size / sizeof *m.to};
    if (!s->recording || ((uintptr_t)to | (uintptr_t)from | size) % sizeof *m.to) return false;
    gpu_run(s, GPU_move, gpu_blocks(m.count, GPU_BLOCK), 1, 1, &m);
    return true;
}

static void gpu_copy(struct hip_stream *stream, void *to, const void *from, size_t size)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    s->written++;
    if (moved(s, to, from, size) || !ready(s, size)) return;
    gpu_stream_copy(&s->queue, to, from, size);
    keep_first_error(s, "copy");
}

static void gpu_zero(struct hip_stream *stream, void *device, size_t size)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    s->written++;
    if (moved(s, device, NULL, size) || !ready(s, size)) return;
    gpu_stream_fill(&s->queue, device, 0, size);
    keep_first_error(s, "zeroing");
}

const char *gpu_launch_now(struct llm_stream *s, enum gpu_kernel kernel, const uint32_t grid[3], void *args)
{
    static const uint32_t block[3] = {GPU_BLOCK, 1, 1};
    const struct llm_gpu *d = gpu_of(&s->stream);
    gpu_function_launch(&s->queue, d->functions[kernel], grid, block, dynamic_bytes(d, kernel), args);
    return function_names[kernel];
}

void gpu_run(struct llm_stream *s, enum gpu_kernel kernel, uint32_t gx, uint32_t gy, uint32_t gz, void *args)
{
    const uint32_t grid[3] = {gx, gy, gz};
    if (!gx || !gy || !gz) return;
    const bool is_held_back = s->recording && gpu_record_launch(s, kernel, grid, args);
    if (is_held_back || !ready(s, 1)) return;
    keep_first_error(s, gpu_launch_now(s, kernel, grid, args));
}

static void gpu_launch(struct hip_stream *stream, enum hip_kernel k, const void *args)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    s->written++;
    if (stream->profile == HIP_PROFILE_FAST_BF16 && gpu_plan_fast(s, k, args)) return;
    const bool rounds = stream->profile == HIP_PROFILE_ANSWER_Q8 || stream->profile == HIP_PROFILE_LESSON_Q8;
    if (rounds && gpu_plan_answer(s, k, args)) return;
    gpu_plan(s, k, args);
}

struct gpu_blas *gpu_open_blas(struct llm_stream *s)
{
    struct llm_gpu *d = gpu_of(&s->stream);
    flush_recorded_launches(s);
    if (d->blas_sought || !ready(s, 1)) return d->blas;
    d->blas_sought = true;
    if (gpu_blas_open(&d->gpu, &d->blas)) d->blas = NULL;  // then the products are fp32's
    return d->blas;
}

// ---- events ----

struct llm_event {
    struct hip_event event;
    struct gpu_event *gpu;
};

static struct gpu_event *event_of(const struct hip_event *event)
{
    return ((const struct llm_event *)event)->gpu;
}

static enum core_err open_event(struct hip_device *device, struct hip_event **out)
{
    struct llm_gpu *d = (struct llm_gpu *)device;
    struct llm_event *e = calloc(1, sizeof *e);
    *out = NULL;
    if (!e) return CORE_ERR_NO_MEMORY;
    if (gpu_device_select(&d->gpu)) e->gpu = gpu_event_open(&d->gpu, GPU_EVENT_AWAITED);
    if (e->gpu)
        *out = &e->event;
    else
        free(e);
    return take_error(d, "opening an event");
}

static void close_event(struct hip_event *event)
{
    struct llm_gpu *d = (struct llm_gpu *)event->device;
    if (gpu_device_select(&d->gpu)) gpu_event_close(&d->gpu, event_of(event));
    drop_error(d);
    free(event);
}

static void record_event(struct hip_event *event, struct hip_stream *stream)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    if (!ready(s, 1)) return;
    gpu_event_record(&s->queue, event_of(event));
    keep_first_error(s, "event");
}

static void wait_for_event(struct hip_event *event)
{
    struct llm_gpu *d = (struct llm_gpu *)event->device;
    if (gpu_device_select(&d->gpu)) gpu_event_wait(&d->gpu, event_of(event));
    drop_error(d);
}

static double seconds_between(const struct hip_event *from, const struct hip_event *to)
{
    struct llm_gpu *d = (struct llm_gpu *)from->device;
    (void)gpu_device_select(&d->gpu);
    const float ms = gpu_event_elapsed_ms(&d->gpu, event_of(from), event_of(to));
    drop_error(d);
    return (double)ms * 1e-3;
}

static const struct hip_backend gpu_backend = {
    .close = gpu_close,
    .facts = gpu_facts,
    .why = gpu_why,
    .alloc = gpu_alloc,
    .free = gpu_free,
    .stream_open = open_stream,
    .stream_close = close_stream,
    .stream_wait = wait_for_stream,
    .upload = gpu_upload,
    .download = gpu_download,
    .copy = gpu_copy,
    .zero = gpu_zero,
    .event_open = open_event,
    .event_close = close_event,
    .event_record = record_event,
    .event_wait = wait_for_event,
    .event_seconds = seconds_between,
    .launch = gpu_launch,
    .record = gpu_record_begin,
    .experts = gpu_plan_experts,
};
