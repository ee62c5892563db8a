// A GPU as a device: the vendor's driver (driver.h) and the image of our kernels. Driver calls only queue work; a
// stream stores its first error until the next wait.
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "core/check.h"
#include "hip/gpu/gpu.h"
#include "hip/gpu/gpu_system.h"

enum {
    ATTRIBUTE_UNITS = 16,   // CU_DEVICE_ATTRIBUTE_MULTIPROCESSOR_COUNT
    ATTRIBUTE_SHARES = 18,  // CU_DEVICE_ATTRIBUTE_INTEGRATED
    ATTRIBUTE_MODE = 20,    // CU_DEVICE_ATTRIBUTE_COMPUTE_MODE
    ATTRIBUTE_MAJOR = 75,   // CU_DEVICE_ATTRIBUTE_COMPUTE_CAPABILITY_MAJOR
    ATTRIBUTE_MINOR = 76,   // CU_DEVICE_ATTRIBUTE_COMPUTE_CAPABILITY_MINOR
    MODE_EXCLUSIVE = 3,     // CU_COMPUTEMODE_EXCLUSIVE_PROCESS
    UNITS_UNKNOWN = 64,     // AMD's driver has no stable number for this attribute: a middling one
    STREAM_APART = 1,       // apart from the default stream: CU_STREAM_NON_BLOCKING, hipStreamNonBlocking
    // Waiting threads sleep; by default, both drivers keep a core busy with polling.
    DEVICE_SLEEPS = 4,    // CU_CTX_SCHED_BLOCKING_SYNC, hipDeviceScheduleBlockingSync
    EVENT_SLEEPS = 1,     // CU_EVENT_BLOCKING_SYNC, hipEventBlockingSync
    OUT_OF_MEMORY = 2,    // CUDA_ERROR_OUT_OF_MEMORY, hipErrorOutOfMemory
    OWN_PART = 8,         // a card shows at most so much less than it has
    OLDEST_CDNA = 90010,  // gfx90a
    FIRST_RDNA = 100100,  // of which gfx1030 is the first that we have kernels for
    OLDEST_RDNA = 100300,
    OLDEST_CAPABILITY = 61,  // NVIDIA's sm_61
};

// NVIDIA's errors after which, says its manual, a process gets nothing more from any of its devices.
static const int final_errors[] = {226, 700, 702, 710, 714, 715, 716, 717, 718, 719, 721, 810, 911};

enum { NVIDIA_OLDEST = 10000 };  // CUDA 10.0 brought PTX 6.3

#define KERNEL_NAME(name, args) "mycel_" #name,
static const char *const function_names[GPU_KERNEL_COUNT] = {GPU_KERNELS(KERNEL_NAME)};

static struct gpu_device *gpu_of(const struct hip_stream *s)
{
    return (struct gpu_device *)s->device;
}

static enum core_err error_of(int error)
{
    if (!error) return CORE_ERR_OK;
    return error == OUT_OF_MEMORY ? CORE_ERR_NO_MEMORY : CORE_ERR_IO;
}

// Makes this the calling thread's current device.
static int make_current(struct gpu_device *d)
{
    return d->driver.amd ? d->driver.device_set(d->number) : d->driver.context_set(d->context);
}

// Stores the error of `what` as a text, and returns it as one of our codes.
static enum core_err said(struct gpu_device *d, const char *what, int error)
{
    char text[32];
    if (error) {
        bool final = false;
        for (size_t i = 0; i < sizeof final_errors / sizeof *final_errors; i++)
            final = final || (!d->driver.amd && error == final_errors[i]);
        snprintf(d->why, sizeof d->why, "%s%s%s%s: %s: %s%s", d->facts.name, d->facts.pci[0] ? " (" : "", d->facts.pci,
                 d->facts.pci[0] ? ")" : "", what, driver_error(&d->driver, error, text),
                 final ? " (the driver asks for a new process)" : "");
    }
    return error_of(error);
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

static void image_drop(struct gpu_device *d)
{
    if (d->image) munmap(d->image, d->image_size);
    d->image = NULL;
}

static void gpu_close(struct hip_device *device)
{
    struct gpu_device *d = (struct gpu_device *)device;
    if (d->blas && !make_current(d)) blas_close(d->blas);
    if (d->module) (void)d->driver.module_close(d->module);
    image_drop(d);
    if (d->context) (void)d->driver.context_release(d->number);
    driver_close(&d->driver);
    free(d);
}

static bool functions_find(struct gpu_device *d, const struct gpu_image *image)
{
    for (uint32_t i = 0; i < GPU_KERNEL_COUNT; i++) {
        d->functions[i] = NULL;
        if (i == GPU_tiles_matrix && !image->matrix_units) continue;
        if (d->driver.function(&d->functions[i], d->module, function_names[i])) return false;
    }
    return true;
}

// NVIDIA's compute capability, 70 for 7.0; 0: unknown, or AMD's.
static int capability_of(const struct gpu_device *d)
{
    int major, minor;
    const bool known = !d->driver.amd && !d->driver.attribute(&major, ATTRIBUTE_MAJOR, d->number) &&
                       !d->driver.attribute(&minor, ATTRIBUTE_MINOR, d->number);
    return known ? 10 * major + minor : 0;
}

// Why none of our images runs there. `refused` has the driver's error for each.
static void explain_refusal(const struct gpu_device *d, const char *refused, char *why, size_t why_size)
{
    char processor[16];
    const uint32_t version = d->driver.amd ? gpu_system_processor(d->facts.pci, processor) : 0;
    const int capability = capability_of(d);
    if (capability && capability < OLDEST_CAPABILITY)
        snprintf(why, why_size, "%s (sm_%d) is older than the cards that mycel has kernels for: sm_%d and newer ones",
                 d->facts.name, capability, OLDEST_CAPABILITY);
    else if (version && (version < OLDEST_CDNA || (version >= FIRST_RDNA && version < OLDEST_RDNA)))
        snprintf(why, why_size,
                 "%s (%s) is older than the cards that mycel has kernels for: gfx90a, gfx942, gfx1030 "
                 "and newer ones",
                 d->facts.name, processor);
    else
        snprintf(why, why_size, "none of our kernels runs on %s with driver %s (%s): try a newer driver", d->facts.name,
                 d->facts.driver, refused);
}

// AMD's driver looks up in which file an image lies, and ROCm 6.0 to 6.3 don't find one in a folder with a space in its
// name (github.com/ROCm/clr/issues/110): so it gets a copy, in a mapping of its own since it reads no farther than one.
static int image_open(struct gpu_device *d, const struct gpu_image *image)
{
    if (!d->driver.amd) return d->driver.module_open(&d->module, image->bytes);
    void *copy = mmap(NULL, image->size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (copy == MAP_FAILED) return OUT_OF_MEMORY;
    memcpy(copy, image->bytes, image->size);
    d->image = copy;
    d->image_size = image->size;
    return d->driver.module_open(&d->module, copy);
}

// Loads the first image that the driver accepts: tries all of the vendor's, the newest first. `why` gets the driver's
// errors.
static enum core_err image_load(struct gpu_device *d, char *why, size_t why_size)
{
    char refused[160] = "", text[32];
    size_t at = 0;
    for (uint32_t i = gpu_image_count; i-- > 0;) {
        const struct gpu_image *image = gpu_images + i;
        if (image->amd != d->driver.amd) continue;
        const int error = image_open(d, image);
        if (!error && functions_find(d, image)) {
            snprintf(d->facts.isa, sizeof d->facts.isa, "%s", image->target);
            memcpy(&d->facts.image_hash, hash_bytes(image->bytes, image->size).bytes, sizeof d->facts.image_hash);
            return CORE_ERR_OK;
        }
        if (!error) (void)d->driver.module_close(d->module);
        d->module = NULL;
        image_drop(d);
        const int more = snprintf(refused + at, sizeof refused - at, "%s%s %s", at ? ", " : "", image->target,
                                  error ? driver_error(&d->driver, error, text) : "lacks a kernel");
        at = at + (size_t)more < sizeof refused ? at + (size_t)more : sizeof refused - 1;
    }
    if (why) explain_refusal(d, refused, why, why_size);
    return CORE_ERR_UNSUPPORTED;
}

// Whether its memory is the machine's: an integrated GPU, or one that shares the memory.
static bool shares_memory(struct gpu_device *d)
{
    uint64_t own;
    int shares = 0;
    if (!d->driver.amd) return !d->driver.attribute(&shares, ATTRIBUTE_SHARES, d->number) && shares;
    return gpu_system_memory(d->facts.pci, &own) && d->facts.memory_bytes > own + own / OWN_PART;
}

static void facts_fill(struct gpu_device *d, uint32_t index)
{
    size_t memory = 0;
    int units = 0, mode = 0;
    if (d->driver.name(d->facts.name, sizeof d->facts.name, d->number)) snprintf(d->facts.name, 64, "GPU %u", index);
    if (!d->driver.memory(&memory, d->number)) d->facts.memory_bytes = memory;
    if (d->driver.pci(d->facts.pci, sizeof d->facts.pci, d->number)) d->facts.pci[0] = 0;
    for (char *c = d->facts.pci; *c; c++)
        *c = (char)tolower((unsigned char)*c);  // NVIDIA's are in capitals, Linux' not
    d->facts.shares_memory = shares_memory(d);
    d->facts.exclusive =
        !d->driver.amd && !d->driver.attribute(&mode, ATTRIBUTE_MODE, d->number) && mode == MODE_EXCLUSIVE;
    if (d->driver.version(&d->version)) d->version = 0;
    if (d->version) snprintf(d->facts.driver, sizeof d->facts.driver, "%d", d->version);
    if (!d->driver.amd && !d->driver.attribute(&units, ATTRIBUTE_UNITS, d->number) && units > 0)
        d->facts.units = (uint32_t)units;
    d->units = d->facts.units ? d->facts.units : UNITS_UNKNOWN;
}

static const struct hip_backend gpu_backend;

enum core_err gpu_device_open(bool amd, uint32_t index, struct hip_device **out, char *why, size_t why_size)
{
    const char *vendor = amd ? "AMD" : "NVIDIA";
    struct gpu_device *d = calloc(1, sizeof *d);
    if (!d) return CORE_ERR_NO_MEMORY;
    d->device.ops = &gpu_backend;
    enum core_err err = driver_open(amd, &d->driver, why, why_size);
    if (err) {
        if (err == CORE_ERR_NOT_FOUND && why) snprintf(why, why_size, "no %s GPU with a driver found", vendor);
        free(d);
        return err;
    }
    int count = 0, error = d->driver.count(&count);
    if (!error && index >= (uint32_t)count) {
        if (why)
            snprintf(why, why_size, "%s's driver shows %d devices, counted from 0: there is no %u", vendor, count,
                     index);
        gpu_close(&d->device);
        return CORE_ERR_NOT_FOUND;
    }
    if (!error) error = d->driver.get(&d->number, (int)index);
    if (!error && !amd) {
        (void)d->driver.context_flags(d->number, DEVICE_SLEEPS);  // refused where it is in use, with the same flags
        error = d->driver.context_hold(&d->context, d->number);
    }
    if (!error) error = make_current(d);
    if (!error && amd) (void)d->driver.device_flags(DEVICE_SLEEPS);
    if (error) {
        char text[32];
        if (why)
            snprintf(why, why_size,
                     "cannot open %s device %u: %s; check whether another program holds it, or it has failed", vendor,
                     index, driver_error(&d->driver, error, text));
        gpu_close(&d->device);
        return error_of(error);
    }
    facts_fill(d, index);
    err = !amd && d->version && d->version < NVIDIA_OLDEST ? CORE_ERR_UNSUPPORTED : CORE_ERR_OK;
    if (err && why)
        snprintf(why, why_size,
                 "%s's driver is too old: version %d, and %d is the first that takes our kernels; "
                 "install a newer one",
                 vendor, d->version, NVIDIA_OLDEST);
    if (!err) err = image_load(d, why, why_size);
    if (err) {
        gpu_close(&d->device);
        return err;
    }
    *out = &d->device;
    return CORE_ERR_OK;
}

enum core_err gpu_device_count(bool amd, uint32_t *out, char *why, size_t why_size)
{
    struct driver d;
    int count = 0;
    *out = 0;
    const enum core_err err = driver_open(amd, &d, why, why_size);
    if (err) return err;
    if (d.count(&count) || count < 0) count = 0;
    driver_close(&d);
    *out = count > HIP_MAX_DEVICES ? HIP_MAX_DEVICES : (uint32_t)count;
    return CORE_ERR_OK;
}

static void gpu_facts(const struct hip_device *device, struct hip_facts *out)
{
    *out = ((const struct gpu_device *)device)->facts;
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
    if (!error) error = d->driver.alloc(out, size ? size : 1);
    if (!error && size) error = d->driver.set(*out, 0, size, NULL);
    if (!error) error = d->driver.stream_wait(NULL);  // zeroed before any stream looks
    if (error && *out) {
        (void)d->driver.free(*out);
        *out = NULL;
    }
    return said(d, "allocating memory", error);
}

static void gpu_free(struct hip_device *device, void *address)
{
    struct gpu_device *d = (struct gpu_device *)device;
    if (address && !make_current(d)) (void)d->driver.free(address);
}

void *gpu_scratch(struct gpu_stream *s, size_t size)
{
    struct gpu_device *d = gpu_of(&s->stream);
    if (size <= s->scratch_size) return s->scratch;
    catch_up(s);
    if (s->err) return NULL;
    s->rounded.x = NULL;
    int error = make_current(d);
    if (!error) error = d->driver.stream_wait(s->handle);  // launches that use the old one
    if (!error && s->scratch) error = d->driver.free(s->scratch);
    s->scratch = NULL;
    s->scratch_size = 0;
    if (!error) error = d->driver.alloc(&s->scratch, size);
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
    if (!error) error = d->driver.stream_open(&s->handle, STREAM_APART);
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
    (void)d->driver.stream_wait(s->handle);
    if (s->scratch) (void)d->driver.free(s->scratch);
    gpu_graphs_close(s);
    gpu_stage_close(&s->stage, &d->driver);
    (void)d->driver.stream_close(s->handle);
    free(s);
}

static enum core_err gpu_stream_wait(struct hip_stream *stream)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    struct gpu_device *d = gpu_of(stream);
    catch_up(s);
    int error = make_current(d);
    if (!error) error = d->driver.stream_wait(s->handle);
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
        note(s, "upload", gpu_stage_upload(&s->stage, &gpu_of(stream)->driver, s->handle, device, host, size));
}

static void gpu_download(struct hip_stream *stream, void *host, const void *device, size_t size)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    if (ready(s, size)) note(s, "download", gpu_of(stream)->driver.download(host, device, size, s->handle));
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
        note(s, "copy", gpu_of(stream)->driver.copy(to, from, size, s->handle));
}

static void gpu_zero(struct hip_stream *stream, void *device, size_t size)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    s->written++;
    if (!moved(s, device, NULL, size) && ready(s, size))
        note(s, "zeroing", gpu_of(stream)->driver.set(device, 0, size, s->handle));
}

int gpu_launch_now(struct gpu_stream *s, enum gpu_kernel kernel, const uint32_t grid[3], void *args, const char **what)
{
    struct gpu_device *d = gpu_of(&s->stream);
    void *list[] = {args};
    *what = function_names[kernel];
    return d->driver.launch(d->functions[kernel], grid[0], grid[1], grid[2], GPU_BLOCK, 1, 1, 0, s->handle, list, NULL);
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
    if (blas_open(d->driver.amd, &d->blas)) d->blas = NULL;  // then the products are fp32's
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
    if (!error) error = d->driver.event_open(&e->handle, EVENT_SLEEPS);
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
    if (!make_current(d)) (void)d->driver.event_close(((struct gpu_event *)event)->handle);
    free(event);
}

static void gpu_event_record(struct hip_event *event, struct hip_stream *stream)
{
    struct gpu_stream *s = (struct gpu_stream *)stream;
    if (ready(s, 1))
        note(s, "event", gpu_of(stream)->driver.event_record(((struct gpu_event *)event)->handle, s->handle));
}

static void gpu_event_wait(struct hip_event *event)
{
    struct gpu_device *d = (struct gpu_device *)event->device;
    if (!make_current(d)) (void)d->driver.event_wait(((struct gpu_event *)event)->handle);
}

static double gpu_event_seconds(const struct hip_event *from, const struct hip_event *to)
{
    struct gpu_device *d = (struct gpu_device *)from->device;
    const struct gpu_event *a = (const struct gpu_event *)from, *b = (const struct gpu_event *)to;
    float ms = 0;
    if (make_current(d) || d->driver.event_ms(&ms, a->handle, b->handle)) return 0;
    return (double)ms * 1e-3;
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
