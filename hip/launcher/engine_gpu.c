// Engine for one GPU. Each part needs totals of its own, and one part may be too small to fill the GPU. So several run
// side by side, each on a stream with its own buffers; a large part takes several launches.
//
//   device memory   marks | the inputs | for each stream: gap, buffer, gap, buffer .. gap
//
// All of it is zeroed first, so the kernel's buffers never show what another program left. A GPU has no guard pages:
// the gaps hold a pattern, which is checked after each part.
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#include "hip/gpu/gpu_upload.h"
#include "hip/launcher/gpu_arrays.h"

enum {
    STREAMS_MAX = 32,
    STREAMS_BYTES = 256 << 20,  // of all streams' buffers, unless one stream needs more
    GAP = 1024,
    PATTERN = 0x5a,
    ALIGNMENT = 256,
    PAGE = 2 << 20,  // drivers allocate whole ones
    WINDOW_US = 100000,
    WINDOW_SHORT_US = 15000,  // a frame of a screen
    WINDOW_MOST = 1 << 21,    // blocks; AMD's grids have fewer than 2^32 threads
    STREAM_APART = 1,
    DEVICE_SLEEPS = 4,  // a waiting thread leaves its core to others
    UNAVAILABLE = 46,   // CUDA_ERROR_DEVICE_UNAVAILABLE: another process has a GPU in exclusive mode
    UNAVAILABLE_MS = 15000,
    AGAIN_MS = 100,
};

struct gpu_engine {
    struct driver driver;
    int error;  // the first one
    void *function, *streams[STREAMS_MAX];
    uint32_t stream_count;
    uint8_t *memory;                         // on the device
    uint64_t starts[KERNEL_PARAMETERS_MAX];  // of an input or inout, as it is given, in `memory`
    uint64_t places[KERNEL_PARAMETERS_MAX];  // the end of a result's buffer in a stream's bytes
    uint64_t input_bytes, stream_bytes;
    uint8_t *neutral, *copy;  // a stream's bytes on the host: with neutral totals, and after a part
    struct launcher_window window;
};

void launcher_window_update(struct launcher_window *w, uint32_t blocks, uint64_t took_us)
{
    if (!w->shortest_us || took_us < w->shortest_us) w->shortest_us = took_us + 1;
    // If one block takes longer than the aim, more of them still cost nothing until the GPU is full.
    const uint64_t usual_us = w->short_launches ? WINDOW_SHORT_US : WINDOW_US;
    const uint64_t aim_us = w->shortest_us * 3 / 2 > usual_us ? w->shortest_us * 3 / 2 : usual_us;
    uint64_t next = took_us > aim_us ? blocks * aim_us / took_us : (uint64_t)blocks * (4 * took_us < aim_us ? 4 : 2);
    if (took_us <= aim_us && next < w->blocks) next = w->blocks;  // it was a batch's small rest
    w->blocks = next < WINDOW_MOST ? (uint32_t)next : WINDOW_MOST;
}

// Calls the driver, unless a call has failed.
#define CALL(e, function, ...) ((e)->error = (e)->error ? (e)->error : (e)->driver.function(__VA_ARGS__))

static bool fail(struct launcher *l, const char *what)
{
    const struct gpu_engine *e = l->engine;
    char text[32];
    return launcher_fail(l, "%s: %s", what, driver_error(&e->driver, e->error, text));
}

// ---- running ----

// Bytes of an argument in a stream's memory.
static uint64_t size_in_stream(const struct launcher_plan *plan, uint32_t argument, uint32_t blocks)
{
    const bool given = plan->launch.arguments[argument].kind <= KERNEL_INPUT;
    return given ? 0 : kernel_buffer_size(&plan->launch, argument, blocks);
}

static uint8_t *stream_memory(const struct gpu_engine *e, uint32_t stream)
{
    return e->memory + e->input_bytes + stream * e->stream_bytes;
}

// Resets the stream's buffers, and returns the call for the part's first block.
static struct kernel_call begin_part(struct launcher *l, uint32_t stream, uint32_t part)
{
    struct gpu_engine *e = l->engine;
    uint64_t addresses[KERNEL_PARAMETERS_MAX] = {0};
    for (uint32_t i = 0; i < l->plan.launch.count; i++) {
        const enum kernel_kind kind = l->plan.launch.arguments[i].kind;
        const uint64_t size = size_in_stream(&l->plan, i, launcher_blocks(&l->plan, part));
        uint8_t *at = kind == KERNEL_INPUT ? e->memory + e->starts[i] : stream_memory(e, stream) + e->places[i] - size;
        addresses[i] = (uintptr_t)at;
        if (kind == KERNEL_OUT)
            CALL(e, set, at, 0, size, e->streams[stream]);
        else if (kernel_is_total(&l->plan.launch.arguments[i]))
            CALL(e, upload, at, e->neutral + e->places[i] - size, size, e->streams[stream]);
    }
    return kernel_call_of(&l->plan.launch, launcher_first_block(&l->plan, part), addresses);
}

static void launch(struct launcher *l, uint32_t stream, struct kernel_call *call, uint32_t blocks)
{
    struct gpu_engine *e = l->engine;
    void *parameters[] = {call};
    const uint32_t x = l->plan.launch.block_x, rows = kernel_launch_threads(&l->plan.launch) / x;
    CALL(e, launch, e->function, blocks, 1, 1, x, rows, 1, 0, e->streams[stream], parameters, NULL);
    call->first_block += blocks;
}

static bool is_gap(const uint8_t *at)
{
    return at[0] == PATTERN && memcmp(at, at + 1, GAP - 1) == 0;
}

static struct gpu_buffers buffers_of(struct launcher *l, uint32_t stream)
{
    struct gpu_engine *e = l->engine;
    struct gpu_buffers b = {.driver = &e->driver,
                            .error = &e->error,
                            .function = e->function,
                            .stream = e->streams[stream],
                            .launch = &l->plan.launch,
                            .memory = stream_memory(e, stream),
                            .marks = e->memory,
                            .size = e->stream_bytes,
                            .ends = e->places};
    for (uint32_t i = 0; i < l->plan.launch.count; i++) {
        b.given[i] = l->inputs[i] ? e->memory + e->starts[i] : NULL;
        b.on_host[i] = l->inputs[i];
    }
    return b;
}

static bool end_part(struct launcher *l, uint32_t stream, uint32_t part, uint64_t took_us)
{
    struct gpu_engine *e = l->engine;
    void *buffers[KERNEL_PARAMETERS_MAX] = {0};
    const struct gpu_buffers on_gpu = buffers_of(l, stream);
    gpu_buffers_fetch(&on_gpu, l, e->copy);
    if (CALL(e, stream_wait, e->streams[stream])) return fail(l, "the kernel failed on the GPU");
    if (!is_gap(e->copy)) return launcher_fail(l, "the kernel accessed memory outside its buffers");
    for (uint32_t i = 0; i < l->plan.launch.count; i++) {
        const uint64_t size = size_in_stream(&l->plan, i, launcher_blocks(&l->plan, part));
        if (!size) continue;
        buffers[i] = e->copy + e->places[i] - size;
        if (!is_gap(e->copy + e->places[i]))
            return launcher_fail(l, "the kernel accessed memory outside its buffers: past the end of '%s'",
                                 l->plan.launch.arguments[i].name);
    }
    return launcher_answer_part(l, part, took_us, buffers);
}

static uint32_t run(struct launcher *l, uint32_t part, uint32_t most)
{
    struct gpu_engine *e = l->engine;
    struct kernel_call calls[STREAMS_MAX];
    const uint64_t began_us = launcher_now_us();
    uint32_t count = e->window.blocks / launcher_blocks_most(&l->plan);
    if (count > most) count = most;
    count = !count ? 1 : count < e->stream_count ? count : e->stream_count;
    for (uint32_t s = 0; s < count; s++) calls[s] = begin_part(l, s, part + s);
    for (bool more = true; more && !e->error;) {  // several parts fit the window, so they take one round
        const uint64_t round_us = launcher_now_us();
        const uint32_t window = e->window.blocks ? e->window.blocks : 1;
        uint32_t launched = 0;
        for (uint32_t s = 0; s < count; s++) {
            const uint32_t left = launcher_first_block(&l->plan, part + s + 1) - calls[s].first_block;
            more = left > window;
            launch(l, s, &calls[s], more ? window : left);
            launched += more ? window : left;
        }
        for (uint32_t s = 0; s < count; s++) CALL(e, stream_wait, e->streams[s]);
        launcher_window_update(&e->window, launched, launcher_now_us() - round_us);
        if (more) launcher_answer_alive(l);
    }
    const uint64_t took_us = (launcher_now_us() - began_us) / count;
    for (uint32_t s = 0; s < count; s++)
        if (!end_part(l, s, part + s, took_us)) return 0;
    return count;
}

// ---- opening ----

// A peer may be measuring a GPU in exclusive mode, and closes it afterwards.
static int hold_context(const struct driver *d, void **context, int device)
{
    int error = d->context_hold(context, device);
    for (int waited_ms = 0; error == UNAVAILABLE && waited_ms < UNAVAILABLE_MS; waited_ms += AGAIN_MS) {
        nanosleep(&(struct timespec){.tv_nsec = AGAIN_MS * 1000000L}, NULL);
        error = d->context_hold(context, device);
    }
    return error;
}

// The sandbox may hide other GPUs, so only the address tells which one is meant.
static bool select_device(struct launcher *l, const char *pci)
{
    struct gpu_engine *e = l->engine;
    int count = 0, device = 0;
    char address[16] = "";
    void *context = NULL;
    CALL(e, count, &count);
    for (int i = 0; i < count && strcasecmp(address, pci) != 0 && !CALL(e, get, &device, i); i++)
        CALL(e, pci, address, sizeof address, device);
    if (!e->error && strcasecmp(address, pci) != 0) return launcher_fail(l, "isn't visible in the sandbox");
    if (e->driver.amd) {
        if (!CALL(e, device_set, device)) (void)e->driver.device_flags(DEVICE_SLEEPS);
    } else {
        (void)e->driver.context_flags(device, DEVICE_SLEEPS);
        if (!e->error) e->error = hold_context(&e->driver, &context, device);
        if (e->error == UNAVAILABLE) return launcher_fail(l, "is in exclusive mode, and another process has it");
        CALL(e, context_set, context);
    }
    return !e->error || fail(l, "can't be opened");
}

// The driver gets a copy: AMD's mustn't lie in a mapped file (gpu_device.c), and NVIDIA's must end with a zero byte.
void *launcher_gpu_load(struct launcher *l, enum kernel_vendor vendor, void **module)
{
    struct gpu_engine *e = l->engine;
    for (uint32_t i = 0; i < KERNEL_TARGETS; i++) {
        const uint32_t row = vendor == KERNEL_NVIDIA ? i : KERNEL_TARGETS - 1 - i;  // the best first
        const struct kernel_image *image = kernel_bundle_image(&l->bundle, kernel_targets_of(vendor) & 1u << row);
        uint8_t *copy = image ? kernel_memory_map((image->code.size + PAGE) / PAGE * PAGE, false) : NULL;
        if (!copy) continue;
        memcpy(copy, image->code.data, image->code.size);
        e->error = 0;
        if (!CALL(e, module_open, module, copy) && !CALL(e, function, &e->function, *module, KERNEL_ENTRY))
            return e->function;
    }
    if (e->error)
        fail(l, "takes none of the kernel's images");
    else
        launcher_fail(l, "got no image; run the kernel again");
    return NULL;
}

static uint64_t round_up(uint64_t size, uint64_t unit)
{
    return (size + unit - 1) / unit * unit;
}

static void lay_out(struct launcher *l)
{
    struct gpu_engine *e = l->engine;
    e->input_bytes = GPU_ARRAY_MARKS;
    e->stream_bytes = GAP;
    for (uint32_t i = 0; i < l->plan.launch.count; i++) {
        const struct kernel_argument *a = &l->plan.launch.arguments[i];
        const uint64_t size = size_in_stream(&l->plan, i, launcher_blocks_most(&l->plan));
        e->starts[i] = e->input_bytes;
        e->places[i] = e->stream_bytes + size;
        if (kernel_is_sent(a)) e->input_bytes += round_up(a->value, ALIGNMENT);
        if (size) e->stream_bytes += round_up(size + GAP, ALIGNMENT);
    }
    const uint64_t streams = STREAMS_BYTES / e->stream_bytes;
    e->stream_count = !streams ? 1 : streams < STREAMS_MAX ? (uint32_t)streams : STREAMS_MAX;
}

static bool fill_memory(struct launcher *l)
{
    struct gpu_engine *e = l->engine;
    const uint64_t size = round_up(e->input_bytes + e->stream_count * e->stream_bytes, PAGE);
    void *memory = NULL;
    struct gpu_stage stage = {0};
    e->neutral = malloc(e->stream_bytes);
    e->copy = malloc(e->stream_bytes);
    if (!e->neutral || !e->copy) return launcher_fail(l, "lends too little memory for a part's buffers");
    if (CALL(e, alloc, &memory, size)) return fail(l, "has too little memory for the kernel's buffers");
    e->memory = memory;
    for (uint32_t s = 0; s < e->stream_count; s++)
        if (!e->streams[s]) CALL(e, stream_open, &e->streams[s], STREAM_APART);
    CALL(e, set, e->memory, 0, size, e->streams[0]);
    CALL(e, set, stream_memory(e, 0), PATTERN, e->stream_count * e->stream_bytes, e->streams[0]);
    for (uint32_t i = 0; i < l->plan.launch.count; i++) {
        const struct kernel_argument *a = &l->plan.launch.arguments[i];
        const uint64_t total = kernel_is_total(a) ? size_in_stream(&l->plan, i, 0) : 0;
        if (total) kernel_buffer_reset(&l->plan.launch, i, 0, e->neutral + e->places[i] - total);
        if (kernel_is_sent(a) && !e->error)
            e->error =
                gpu_stage_upload(&stage, &e->driver, e->streams[0], e->memory + e->starts[i], l->inputs[i], a->value);
    }
    CALL(e, stream_wait, e->streams[0]);
    for (uint32_t s = 0; s < e->stream_count; s++) {
        const struct gpu_buffers buffers = buffers_of(l, s);
        gpu_arrays_reset(&buffers);
    }
    if (e->error) return fail(l, "can't take the kernel's inputs");
    gpu_stage_close(&stage, &e->driver);
    return true;
}

// Copies the __constant__ arguments to their variables (hip/user/buffers.h).
static bool fill_symbols(struct launcher *l)
{
    struct gpu_engine *e = l->engine;
    const struct kernel_signature *s = &l->bundle.signature;
    if (!s->count || !s->parameters[s->count - 1].symbol) return true;
    struct kernel_call call = begin_part(l, 0, 0);
    call.blocks = 0;
    launch(l, 0, &call, 1);
    return !CALL(e, stream_wait, e->streams[0]) || fail(l, "can't take the kernel's constants");
}

static bool bind(struct launcher *l)
{
    struct gpu_engine *e = l->engine;
    if (e->memory) CALL(e, free, e->memory);
    free(e->neutral);
    free(e->copy);
    lay_out(l);
    return fill_memory(l) && fill_symbols(l);
}

uint64_t launcher_gpu_memory(const struct launcher_plan *plan)
{
    // Room for either driver with its compiler, and for the staging buffer. It isn't measured on hardware.
    const uint64_t driver = UINT64_C(2) << 30;
    uint64_t bytes = driver + launcher_changes_most(&plan->launch);
    for (uint32_t i = 0; i < plan->launch.count; i++) {
        bytes +=
            (kernel_is_array(&plan->launch.arguments[i]) ? 1 : 2) * size_in_stream(plan, i, launcher_blocks_most(plan));
        if (kernel_is_sent(&plan->launch.arguments[i])) bytes += plan->launch.arguments[i].value;
    }
    return bytes;
}

const struct driver *launcher_gpu_attach(struct launcher *l, enum kernel_vendor vendor, const char *pci)
{
    static struct gpu_engine e;
    l->engine = &e;
    if (!driver_open(vendor == KERNEL_AMD, &e.driver, l->why, sizeof l->why))
        return select_device(l, pci) ? &e.driver : NULL;
    if (!l->why[0]) launcher_fail(l, "isn't found by its driver in the sandbox");
    return NULL;
}

bool launcher_gpu_open(struct launcher *l, enum kernel_vendor vendor, const char *pci, bool short_launches)
{
    void *module;
    if (!launcher_gpu_attach(l, vendor, pci)) return false;
    ((struct gpu_engine *)l->engine)->window.short_launches = short_launches;
    l->bind = bind;
    l->run = run;
    return launcher_gpu_load(l, vendor, &module);
}
