// A step's shards on one GPU. Shards and shared arrays are uploaded once, and stay until the peer drops them or the GPU
// is full. A round runs as many shards side by side as fit the window, each on its stream; all add to the same totals.
//
//   work   marks | the INLINE inputs, and each inout | gap, total, gap, total .. gap
//          | for each stream: gap, out, gap, out .. gap
//
// A GPU has no guard pages. So gaps hold a pattern, which is checked, and the first shards of each kernel are probed on
// the CPU, which finds a kernel that reads its neighbours' rows.
#include <stdlib.h>
#include <string.h>

#include "hip/gpu/gpu_upload.h"
#include "hip/launcher/gpu_arrays.h"
#include "hip/launcher/step_engine.h"

enum {
    STREAMS_MAX = 32,
    STREAMS_BYTES = 256 << 20,  // of all streams' `out`, unless one stream needs more
    GAP = 1024,
    PATTERN = 0x5a,
    ALIGNMENT = 256,
    STREAM_APART = 1,
    PROBES = 3,  // so that one has neighbours on both sides
};

// Buffers between gaps.
struct region {
    uint64_t ends[KERNEL_PARAMETERS_MAX];  // by argument; 0: it has none
    uint64_t size;
};

static struct {
    const struct driver *driver;
    int error;  // the first one
    void *streams[STREAMS_MAX];
    struct gpu_stage stage;  // of the first stream
    uint8_t *work, *copy;    // on the device; a region on the host
    uint64_t work_size, copy_size, round;
    // ---- of a call ----
    struct region totals, outs;
    uint8_t *totals_at;
    uint32_t stream_count;
    uint64_t addresses[KERNEL_PARAMETERS_MAX];
    const uint8_t *given[KERNEL_PARAMETERS_MAX];  // each inout, in `work`
} gpu;

// Calls the driver, unless a call has failed.
#define CALL(function, ...) (gpu.error = gpu.error ? gpu.error : gpu.driver->function(__VA_ARGS__))

static bool fail(struct step_call *c, const char *what)
{
    char text[32];
    return launcher_fail(c->l, "%s: %s", what, driver_error(gpu.driver, gpu.error, text));
}

// ---- the device's memory ----

void step_gpu_forget(struct step_memory *m)
{
    if (m->on_gpu) CALL(free, m->on_gpu);
    if (m->module) CALL(module_close, m->module);
    m->on_gpu = m->module = NULL;
}

// Zeroed memory, for which other shards may have to go.
static void *allocate(uint64_t size)
{
    void *memory = NULL;
    while (!gpu.error && CALL(alloc, &memory, size)) {
        struct step_memory *spare = step_memory_spare(gpu.round);
        if (!spare) return NULL;
        gpu.error = 0;
        step_gpu_forget(spare);
    }
    CALL(set, memory, 0, size, gpu.streams[0]);
    return memory;
}

static void upload(void *to, const void *from, uint64_t size)
{
    if (!gpu.error) gpu.error = gpu_stage_upload(&gpu.stage, gpu.driver, gpu.streams[0], to, from, size);
}

// Returns the address of its copy. Zeros follow it, since an argument may be longer than its bytes.
static uint64_t keep_on_gpu(struct step_call *c, struct step_memory *m)
{
    m->used = gpu.round;
    if (m->on_gpu) return (uintptr_t)m->on_gpu;
    m->on_gpu = allocate(m->size + ALIGNMENT);
    upload(m->on_gpu, m->data, m->size);
    c->uploaded += m->size;
    return (uintptr_t)m->on_gpu;
}

static uint64_t aligned(uint64_t size)
{
    return (size + ALIGNMENT - 1) / ALIGNMENT * ALIGNMENT;
}

static struct region lay_out(const struct launcher_step *s, bool outs)
{
    struct region r = {.size = GAP};
    for (uint32_t i = 0; i < s->launch.count; i++) {
        const struct kernel_argument *a = &s->launch.arguments[i];
        if (outs ? !kernel_is_saved(a) : !kernel_is_total(a)) continue;
        r.ends[i] = r.size + kernel_buffer_size(&s->launch, i, launcher_step_blocks_most(s));
        r.size = aligned(r.ends[i] + GAP);
    }
    return r;
}

// A __constant__ may be much longer than its bytes.
static bool is_in_work(const struct step_call *c, uint32_t argument)
{
    const struct kernel_argument *a = &c->step.launch.arguments[argument];
    const struct step_memory *m = c->wholes[argument];
    const bool stays = c->step.split >> argument & 1 || (m && m->size + ALIGNMENT >= a->value);
    return a->kind == KERNEL_INOUT || (a->kind == KERNEL_INPUT && !stays);
}

static bool reserve_work(uint64_t size, uint64_t copy_size)
{
    if (size > gpu.work_size) {
        if (gpu.work) CALL(free, gpu.work);
        gpu.work = allocate(gpu.work_size = size);
    }
    if (copy_size > gpu.copy_size) {
        free(gpu.copy);
        gpu.copy = malloc(gpu.copy_size = copy_size);
    }
    return gpu.copy && !gpu.error;
}

static bool fill_work(struct step_call *c)
{
    const struct kernel_launch *l = &c->step.launch;
    gpu.totals = lay_out(&c->step, false);
    gpu.outs = lay_out(&c->step, true);
    const uint64_t streams = STREAMS_BYTES / gpu.outs.size;
    gpu.stream_count = !streams ? 1 : streams < STREAMS_MAX ? (uint32_t)streams : STREAMS_MAX;
    if (gpu.stream_count > c->count) gpu.stream_count = c->count;
    for (uint32_t s = 0; s < gpu.stream_count; s++)
        if (!gpu.streams[s]) CALL(stream_open, &gpu.streams[s], STREAM_APART);
    uint64_t size = GPU_ARRAY_MARKS + gpu.totals.size + gpu.stream_count * gpu.outs.size;
    for (uint32_t i = 0; i < l->count; i++) size += is_in_work(c, i) ? aligned(l->arguments[i].value) : 0;
    if (!reserve_work(size, gpu.totals.size > gpu.outs.size ? gpu.totals.size : gpu.outs.size)) return false;
    gpu.totals_at = gpu.work + GPU_ARRAY_MARKS;
    for (uint32_t i = 0; i < l->count; i++) {
        gpu.given[i] = l->arguments[i].kind == KERNEL_INOUT ? gpu.totals_at : NULL;
        if (!is_in_work(c, i)) continue;
        gpu.addresses[i] = (uintptr_t)gpu.totals_at;
        upload(gpu.totals_at, c->buffers[i], l->arguments[i].value);
        gpu.totals_at += aligned(l->arguments[i].value);
    }
    memset(gpu.copy, PATTERN, gpu.totals.size);
    for (uint32_t i = 0; i < l->count; i++) {
        if (!gpu.totals.ends[i]) continue;
        const uint64_t bytes = kernel_buffer_size(l, i, 0), begin = gpu.totals.ends[i] - bytes;
        memcpy(gpu.copy + begin, c->buffers[i], bytes);
        gpu.addresses[i] = (uintptr_t)gpu.totals_at + begin;
    }
    upload(gpu.totals_at, gpu.copy, gpu.totals.size);
    if (c->step.output_count)
        CALL(set, gpu.totals_at + gpu.totals.size, PATTERN, gpu.stream_count * gpu.outs.size, gpu.streams[0]);
    return !gpu.error;
}

// ---- running ----

static uint8_t *outs_of(uint32_t stream)
{
    return gpu.totals_at + gpu.totals.size + stream * gpu.outs.size;
}

static struct gpu_buffers buffers_of(const struct step_call *c, uint32_t stream)
{
    struct gpu_buffers b = {.driver = gpu.driver,
                            .error = &gpu.error,
                            .function = c->bundle->function,
                            .stream = gpu.streams[0],
                            .launch = &c->step.launch,
                            .memory = outs_of(stream),
                            .marks = gpu.work,
                            .size = gpu.outs.size,
                            .ends = gpu.outs.ends};
    for (uint32_t i = 0; i < c->step.launch.count; i++) {
        b.given[i] = gpu.given[i];
        b.on_host[i] = gpu.given[i] ? c->buffers[i] : NULL;
    }
    return b;
}

// Uploads what the shard lacks, and returns the call for its first block.
static struct kernel_call begin_shard(struct step_call *c, uint32_t stream)
{
    const struct launcher_step *s = &c->step;
    const struct step_shard *shard = &c->shards[c->ran + stream];
    for (uint32_t i = 0; i < s->launch.count; i++) {
        struct step_memory *whole = is_in_work(c, i) ? NULL : c->wholes[i];
        const uint64_t size = kernel_buffer_size(&s->launch, i, launcher_step_blocks(s, shard->number));
        if (whole) gpu.addresses[i] = keep_on_gpu(c, whole) + (whole->size > size ? whole->size - size : 0);
        if (s->split >> i & 1)
            gpu.addresses[i] = keep_on_gpu(c, shard->rows[i]) - launcher_step_offset(s, i, shard->number);
        if (!gpu.outs.ends[i]) continue;
        uint8_t *at = outs_of(stream) + gpu.outs.ends[i] - size;
        gpu.addresses[i] = (uintptr_t)at;
        if (s->launch.arguments[i].kind == KERNEL_OUT) CALL(set, at, 0, size, gpu.streams[0]);
    }
    return kernel_call_of(&s->launch, launcher_step_first_block(s, shard->number), gpu.addresses);
}

static void launch(struct step_call *c, uint32_t stream, struct kernel_call *call, uint32_t blocks)
{
    const struct kernel_launch *l = &c->step.launch;
    void *parameters[] = {call};
    CALL(launch, c->bundle->function, blocks, 1, 1, l->block_x, kernel_launch_threads(l) / l->block_x, 1, 0,
         gpu.streams[stream], parameters, NULL);
    call->first_block += blocks;
}

static void fill_constants(struct step_call *c, struct kernel_call call)
{
    bool has_constants = false;
    for (uint32_t i = 0; i < c->step.launch.count; i++) has_constants |= c->l->bundle.signature.parameters[i].symbol;
    call.blocks = 0;
    if (has_constants) launch(c, 0, &call, 1);
}

static void run_round(struct step_call *c, struct kernel_call *calls, uint32_t count)
{
    struct launcher_window *w = &c->bundle->window;
    for (bool more = true; more && !gpu.error;) {  // several shards fit the window, so they take one pass
        const uint64_t began_us = launcher_now_us();
        const uint32_t window = w->blocks ? w->blocks : 1;
        uint32_t launched = 0;
        for (uint32_t s = 0; s < count; s++) {
            const uint32_t left =
                launcher_step_first_block(&c->step, c->shards[c->ran + s].number + 1) - calls[s].first_block;
            more = left > window;
            launch(c, s, &calls[s], more ? window : left);
            launched += more ? window : left;
        }
        for (uint32_t s = 0; s < count; s++) CALL(stream_wait, gpu.streams[s]);
        launcher_window_update(w, launched, launcher_now_us() - began_us);
        c->took_us += launcher_now_us() - began_us;
        if (more) launcher_answer_alive(c->l);
    }
}

static bool is_gap(const uint8_t *at)
{
    return at[0] == PATTERN && memcmp(at, at + 1, GAP - 1) == 0;
}

// Waits for the region to arrive in `gpu.copy`.
static bool check_region(struct step_call *c, const struct region *r)
{
    if (CALL(stream_wait, gpu.streams[0])) return fail(c, "the kernel failed on the GPU");
    if (!is_gap(gpu.copy)) return launcher_fail(c->l, "the kernel accessed memory outside its buffers");
    for (uint32_t i = 0; i < c->step.launch.count; i++)
        if (r->ends[i] && !is_gap(gpu.copy + r->ends[i]))
            return launcher_fail(c->l, "the kernel accessed memory outside its buffers: past the end of '%s'",
                                 c->step.launch.arguments[i].name);
    return true;
}

static bool save_outs(struct step_call *c, const struct step_shard *shard)
{
    const struct launcher_step *s = &c->step;
    for (uint32_t i = 0; i < s->launch.count; i++) {
        const uint64_t size = kernel_buffer_size(&s->launch, i, launcher_step_blocks(s, shard->number));
        if (s->launch.arguments[i].kind != KERNEL_OUT) continue;
        if (!step_out_save(c, shard, i, gpu.copy + gpu.outs.ends[i] - size)) return false;
    }
    return step_changes_save(c, shard);
}

static enum step_end run_shards(struct step_call *c)
{
    struct kernel_call calls[STREAMS_MAX];
    uint32_t count = c->bundle->window.blocks / launcher_step_blocks_most(&c->step);
    if (count > c->count - c->ran) count = c->count - c->ran;
    count = !count ? 1 : count < gpu.stream_count ? count : gpu.stream_count;
    gpu.round++;
    for (uint32_t s = 0; s < count; s++) {
        if (c->step.split && c->bundle->probes < PROBES) {
            c->bundle->probes++;
            step_cpu_probe(c, &c->shards[c->ran + s]);
        }
        calls[s] = begin_shard(c, s);
        if (!gpu.error || !s) continue;
        gpu.error = 0;  // the GPU is full with the shards so far; any other error comes again
        count = s;
    }
    if (!c->ran) fill_constants(c, calls[0]);
    if (CALL(stream_wait, gpu.streams[0])) return fail(c, "can't take the kernel's inputs"), STEP_REFUSED;
    if (!c->ran) launcher_answer_alive(c->l);
    run_round(c, calls, count);
    if (gpu.error) return fail(c, "the kernel failed on the GPU"), STEP_FAULTED;
    for (uint32_t s = 0; s < count && c->step.output_count; s++) {
        const struct gpu_buffers buffers = buffers_of(c, s);
        gpu_buffers_fetch(&buffers, c->l, gpu.copy);
        if (!check_region(c, &gpu.outs)) return STEP_FAULTED;
        if (!save_outs(c, &c->shards[c->ran + s])) return STEP_REFUSED;
    }
    c->ran += count;
    return STEP_RAN;
}

enum step_end step_gpu_run(struct step_call *c, const char *device, const char *pci)
{
    const enum kernel_vendor vendor = device[0] == 'a' ? KERNEL_AMD : KERNEL_NVIDIA;
    const struct kernel_launch *l = &c->step.launch;
    struct step_memory *bundle = c->bundle;
    if (!gpu.driver && !(gpu.driver = launcher_gpu_attach(c->l, vendor, pci))) return STEP_REFUSED;
    if (!bundle->function && !(bundle->function = launcher_gpu_load(c->l, vendor, &bundle->module)))
        return STEP_REFUSED;
    gpu.round++;
    if (!fill_work(c)) return fail(c, "has too little memory for the kernel's buffers"), STEP_REFUSED;
    for (uint32_t s = 0; s < gpu.stream_count; s++) {
        const struct gpu_buffers buffers = buffers_of(c, s);
        gpu_arrays_reset(&buffers);
    }
    const uint64_t end_us = launcher_now_us() + LAUNCHER_STEP_MS * UINT64_C(1000);
    do {
        const enum step_end end = run_shards(c);
        if (end != STEP_RAN) return end;
    } while (c->ran < c->count && launcher_now_us() < end_us);
    CALL(download, gpu.copy, gpu.totals_at, gpu.totals.size, gpu.streams[0]);
    if (!check_region(c, &gpu.totals)) return STEP_FAULTED;
    for (uint32_t i = 0; i < l->count; i++) {
        const uint64_t size = kernel_buffer_size(l, i, 0);
        if (gpu.totals.ends[i]) memcpy(c->buffers[i], gpu.copy + gpu.totals.ends[i] - size, size);
    }
    return STEP_RAN;
}
