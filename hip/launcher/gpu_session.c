#include "hip/launcher/gpu_session.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>
#include <time.h>

#include "hip/user/formats/box.h"

enum {
    PAGE = 2 << 20,
    SPARE_MOST = 64 << 20,  // bytes
    GRANULE_LEAST = 4096,
    GRANULES_MOST = 8192,  // of a GPU; each costs four calls of the driver
    WINDOW_US = 100000,
    WINDOW_SHORT_US = 15000,  // a frame of a screen
    WINDOW_MOST = 1 << 21,    // blocks; AMD's grids have fewer than 2^32 threads
    AXIS_MOST = 65535,        // blocks of a launch along y and z
    STREAM_APART = 1,
    DEVICE_SLEEPS = 4,  // a waiting thread leaves its core to others
    OUT_OF_MEMORY = 2,  // of both drivers
    UNAVAILABLE = 46,   // CUDA_ERROR_DEVICE_UNAVAILABLE: another process has a GPU in exclusive mode
    UNAVAILABLE_MS = 15000,
    AGAIN_MS = 100,
};

static bool refuse(char why[LAUNCHER_WHY_SIZE], const char *text)
{
    snprintf(why, LAUNCHER_WHY_SIZE, "%s", text);
    return false;
}

bool gpu_session_fail(const struct gpu_session *g, const char *what, char why[LAUNCHER_WHY_SIZE])
{
    char text[32];
    snprintf(why, LAUNCHER_WHY_SIZE, "%s: %s", what,
             driver_error(&g->driver, g->error ? g->error : OUT_OF_MEMORY, text));
    return false;
}

// ---- opening ----

// A peer may be measuring a GPU in exclusive mode, and closes it afterwards.
static int hold_context(const struct driver *d, void **context, int device)
{
    int error = DRIVER_CALL(d, context_hold, context, device);
    for (int waited_ms = 0; error == UNAVAILABLE && waited_ms < UNAVAILABLE_MS; waited_ms += AGAIN_MS) {
        nanosleep(&(struct timespec){.tv_nsec = AGAIN_MS * 1000000L}, NULL);
        error = DRIVER_CALL(d, context_hold, context, device);
    }
    return error;
}

static uint32_t count_units(const struct driver *d, int device)
{
    int units = 0;
    const int attribute = d->amd ? DRIVER_UNITS_AMD : DRIVER_UNITS_NVIDIA;
    return !DRIVER_CALL(d, attribute, &units, attribute, device) && units > 0 ? (uint32_t)units : 1;
}

// The sandbox may hide other GPUs, so only the id (hip_facts_id) tells which one is meant.
bool gpu_session_open(struct gpu_session *g, const char *device, const char *pci, char why[LAUNCHER_WHY_SIZE])
{
    const bool amd = strncmp(device, "amd", strlen("amd")) == 0;
    int count = 0, number = 0;
    char address[HIP_ID_SIZE] = "";
    why[0] = 0;
    if (driver_open(amd, &g->driver, why, LAUNCHER_WHY_SIZE))
        return !why[0] && refuse(why, "isn't found by its driver in the sandbox");
    GPU_CALL(g, count, &count);
    for (int i = 0; i < count && strcasecmp(address, pci) != 0 && !GPU_CALL(g, get, &number, i); i++)
        g->error = driver_find_id(&g->driver, number, address);
    if (!g->error && strcasecmp(address, pci) != 0) return refuse(why, "isn't visible in the sandbox");
    if (amd) {
        if (!GPU_CALL(g, device_set, number)) (void)DRIVER_CALL(&g->driver, device_flags, DEVICE_SLEEPS);
    } else {
        (void)DRIVER_CALL(&g->driver, context_flags, number, DEVICE_SLEEPS);
        if (!g->error) g->error = hold_context(&g->driver, &g->context, number);
        if (g->error == UNAVAILABLE) return refuse(why, "is in exclusive mode, and another process has it");
        GPU_CALL(g, context_set, g->context);
    }
    g->vendor = amd ? KERNEL_AMD : KERNEL_NVIDIA;
    g->number = number;
    g->units = count_units(&g->driver, number);
    g->short_launches = strstr(device, LAUNCHER_SHORT);
    return !GPU_CALL(g, stream_open, g->streams, STREAM_APART) || gpu_session_fail(g, "can't be opened", why);
}

bool gpu_session_select(struct gpu_session *g)
{
    return !(g->vendor == KERNEL_AMD ? GPU_CALL(g, device_set, g->number) : GPU_CALL(g, context_set, g->context));
}

void gpu_module_close(struct gpu_session *g, struct gpu_module *m)
{
    if (m->module) GPU_CALL(g, module_close, m->module);
    kernel_memory_unmap((void *)(uintptr_t)m->image.data, m->image.size);
    *m = (struct gpu_module){0};
}

// The driver gets a copy: AMD's mustn't lie in a mapped file (gpu_device.c), and NVIDIA's must end with a zero byte.
bool gpu_module_open(struct gpu_session *g, struct gpu_module *m, const struct kernel_bundle *b,
                     char why[LAUNCHER_WHY_SIZE])
{
    const struct kernel_signature *s = &b->signature;
    for (uint32_t i = 0; i < KERNEL_TARGETS; i++) {
        const uint32_t row = g->vendor == KERNEL_NVIDIA ? i : KERNEL_TARGETS - 1 - i;  // the best first
        const struct kernel_image *image = kernel_bundle_image(b, kernel_targets_of(g->vendor) & 1u << row);
        const size_t size = image ? (image->code.size + PAGE) / PAGE * PAGE : 0;
        uint8_t *copy = image ? kernel_memory_map(size, false) : NULL;
        if (!copy) continue;
        g->error = 0;
        gpu_module_close(g, m);
        *m = (struct gpu_module){.image = {memcpy(copy, image->code.data, image->code.size), size},
                                 .block_x = s->block_x,
                                 .rows = s->block_y * (s->block_z ? s->block_z : 1),
                                 .takes_boxes = image->takes_boxes,
                                 .tabled = b->tabled,
                                 .window = {.blocks = g->units, .step = g->units, .short_launches = g->short_launches}};
        if (!GPU_CALL(g, module_open, &m->module, copy) &&
            !GPU_CALL(g, function, &m->function, m->module, KERNEL_ENTRY))
            return true;
    }
    return g->error ? gpu_session_fail(g, "takes none of the kernel's images", why)
                    : refuse(why, "got no image; run the kernel again");
}

void gpu_module_step_by_waves(struct gpu_session *g, struct gpu_module *m)
{
    int blocks = 0;
    if (DRIVER_CALL(&g->driver, occupancy, &blocks, m->function, (int)(m->block_x * m->rows), 0) || blocks < 1) return;
    m->window.blocks = m->window.step = g->units * (uint32_t)blocks;
}

// ---- memory ----

static void free_spare(struct gpu_session *g, struct gpu_block *spare)
{
    if (spare->at) GPU_CALL(g, free, spare->at);
    *spare = (struct gpu_block){0};
}

struct gpu_block gpu_session_allocate(struct gpu_session *g, uint64_t size)
{
    void *at = NULL;
    for (struct gpu_block *spare = g->spares; spare < g->spares + GPU_SPARES && !at; spare++)
        if (spare->size == size) at = spare->at, *spare = (struct gpu_block){0};
    for (int attempt = 0; attempt < 2 && !at && GPU_CALL(g, alloc, &at, size) == OUT_OF_MEMORY; attempt++) {
        g->error = 0;
        at = NULL;
        for (uint32_t k = 0; k < GPU_SPARES; k++) free_spare(g, &g->spares[k]);
    }
    if (at) GPU_CALL(g, set, at, 0, size, g->streams[0]);
    return (struct gpu_block){g->error ? NULL : at, size};
}

// A driver waits for the GPU when it frees memory, and a loop of steps asks for the same sizes again and again.
void gpu_session_free(struct gpu_session *g, struct gpu_block block)
{
    if (!block.at || block.size > SPARE_MOST) {
        free_spare(g, &block);
        return;
    }
    uint32_t place = 0;
    while (place + 1 < GPU_SPARES && g->spares[place].at) place++;
    free_spare(g, &g->spares[place]);
    memmove(g->spares + 1, g->spares, place * sizeof *g->spares);
    g->spares[0] = block;
}

void gpu_session_close(struct gpu_session *g)
{
    if (g->vendor && gpu_session_select(g) && gpu_session_wait(g)) {
        for (uint32_t k = 0; k < GPU_SPARES; k++) free_spare(g, &g->spares[k]);
        gpu_stage_close(&g->stage, &g->driver);
        for (uint32_t k = 0; k < GPU_STREAMS && g->streams[k]; k++) GPU_CALL(g, stream_close, g->streams[k]);
    }
    if (g->context) (void)DRIVER_CALL(&g->driver, context_release, g->number);
    driver_close(&g->driver);
    *g = (struct gpu_session){0};
}

void gpu_session_upload(struct gpu_session *g, void *to, const void *from, uint64_t size)
{
    if (!g->error) g->error = gpu_stage_upload(&g->stage, &g->driver, g->streams[0], to, from, size);
}

bool gpu_session_wait(struct gpu_session *g)
{
    return !GPU_CALL(g, stream_wait, g->streams[0]);
}

uint64_t gpu_session_memory_left(struct gpu_session *g)
{
    size_t left = 0, total;
    GPU_CALL(g, memory_left, &left, &total);
    for (uint32_t k = 0; k < GPU_SPARES; k++) left += g->spares[k].size;
    return left;
}

// ---- reserved addresses ----

static struct driver_memory_kind memory_kind(const struct gpu_session *g)
{
    return (struct driver_memory_kind){.type = DRIVER_PINNED, .location = DRIVER_ON_DEVICE, .device = g->number};
}

void gpu_session_find_granule(struct gpu_session *g)
{
    const struct driver_memory_kind kind = memory_kind(g);
    size_t size = 0, total = 0;
    g->can_map = g->driver.has_mapping && !DRIVER_CALL(&g->driver, granularity, &size, &kind, DRIVER_RECOMMENDED) &&
                 size && !DRIVER_CALL(&g->driver, memory, &total, g->number);
    while (g->can_map && (size < GRANULE_LEAST || size < total / GRANULES_MOST)) size *= 2;
    g->granule = size;
}

static bool has_worked(struct gpu_session *g, int error)
{
    if (error && error != OUT_OF_MEMORY) g->can_map = false;
    return !error;
}

struct gpu_block gpu_session_reserve(struct gpu_session *g, uint64_t granules)
{
    void *at = NULL;
    const bool is_reserved =
        !g->error && has_worked(g, DRIVER_CALL(&g->driver, reserve, &at, granules * g->granule, 0, NULL, 0));
    return (struct gpu_block){is_reserved ? at : NULL, granules * g->granule};
}

void gpu_session_unreserve(struct gpu_session *g, struct gpu_block block)
{
    GPU_CALL(g, unreserve, block.at, block.size);
}

// All mappings have one size, and each is unmapped alone, because ROCm fails otherwise
// (github.com/ROCm/rocm-systems/issues/2516, github.com/ROCm/ROCR-Runtime/issues/285).
bool gpu_session_map(struct gpu_session *g, uint8_t *granule)
{
    const struct driver_memory_kind kind = memory_kind(g);
    const struct driver_access access = {DRIVER_ON_DEVICE, g->number, DRIVER_READ_WRITE};
    void *handle;
    for (uint32_t k = 0; k < GPU_SPARES; k++) free_spare(g, &g->spares[k]);
    if (g->error || !has_worked(g, DRIVER_CALL(&g->driver, create, &handle, g->granule, &kind, 0))) return false;
    const bool is_mapped = has_worked(g, DRIVER_CALL(&g->driver, map, granule, g->granule, 0, handle, 0));
    const bool is_usable = is_mapped && has_worked(g, DRIVER_CALL(&g->driver, permit, granule, g->granule, &access, 1));
    GPU_CALL(g, release, handle);  // a mapping keeps its memory
    if (is_mapped && !is_usable) GPU_CALL(g, unmap, granule, g->granule);
    return is_usable && !GPU_CALL(g, set, granule, 0, g->granule, g->streams[0]);
}

void gpu_session_unmap(struct gpu_session *g, uint8_t *granule)
{
    if (gpu_session_wait(g)) GPU_CALL(g, unmap, granule, g->granule);
}

// ---- launches ----

uint64_t launcher_now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

void launcher_window_update(struct launcher_window *w, uint32_t blocks, uint64_t took_us)
{
    const uint32_t step = MAX(w->step, 1);
    // A kernel's blocks may take longer than in its earlier launches.
    if (blocks <= step || !w->shortest_us || took_us < w->shortest_us) w->shortest_us = took_us + 1;
    // If one step takes longer than the aim, more of them still cost nothing until the GPU is full.
    const uint64_t usual_us = w->short_launches ? WINDOW_SHORT_US : WINDOW_US;
    const uint64_t aim_us = w->shortest_us * 3 / 2 > usual_us ? w->shortest_us * 3 / 2 : usual_us;
    uint64_t next = took_us > aim_us ? blocks * aim_us / took_us : (uint64_t)blocks * (4 * took_us < aim_us ? 4 : 2);
    if (took_us <= aim_us && next < w->blocks) next = w->blocks;  // it was a batch's small rest
    w->blocks = MAX((uint32_t)MIN(next, WINDOW_MOST) / step, 1) * step;
}

// Finds the largest box at the beginning of `count` blocks from `first` on, and turns a range's call into the box's.
static void cut_box(const struct gpu_module *m, struct kernel_call *call, uint32_t first, uint32_t count,
                    uint32_t box[3])
{
    const struct kernel_box cut = kernel_box_cut(call->grid, first, count);
    const uint32_t *origin = cut.begin;
    for (uint32_t axis = 0; axis < 3; axis++) box[axis] = cut.end[axis] - origin[axis];
    uint64_t *parts = &call->values[KERNEL_VALUE_PARTS];
    if (m->tabled) *parts += (uint64_t)((origin[0] - call->first_block) * (uint32_t)*parts) << 32;
    call->first_block = origin[0];
    call->values[KERNEL_VALUE_ORIGIN] = origin[1] | (uint64_t)origin[2] << 32;
}

void gpu_module_launch(struct gpu_session *g, const struct gpu_module *m, uint32_t stream, struct kernel_call call,
                       uint32_t blocks)
{
    if (!g->streams[stream]) GPU_CALL(g, stream_open, &g->streams[stream], STREAM_APART);
    const bool has_boxes = m->takes_boxes && call.blocks && call.grid[1] <= AXIS_MOST && call.grid[2] <= AXIS_MOST;
    for (uint32_t done = 0; done < blocks;) {
        struct kernel_call part = call;
        uint32_t box[3] = {blocks, 1, 1};
        if (has_boxes) cut_box(m, &part, call.first_block + done, blocks - done, box);
        GPU_CALL(g, launch, m->function, box[0], box[1], box[2], m->block_x, m->rows, 1, 0, g->streams[stream],
                 (void *[]){&part}, NULL);
        done += box[0] * box[1] * box[2];
    }
}

void gpu_module_fill(struct gpu_session *g, const struct gpu_module *m, const struct kernel_signature *s,
                     struct kernel_call call)
{
    call.blocks = 0;
    if (s->count && s->parameters[s->count - 1].symbol) gpu_module_launch(g, m, 0, call, 1);
}

bool gpu_module_run_slice(struct gpu_session *g, struct gpu_module *m, struct kernel_call *calls, const uint32_t *ends,
                          uint32_t count)
{
    const uint64_t began_us = launcher_now_us();
    const uint32_t window = m->window.blocks ? m->window.blocks : 1;
    uint32_t launched = 0;
    bool more = false;
    for (uint32_t s = 0; s < count; s++) {
        const uint32_t left = ends[s] - calls[s].first_block, blocks = left < window ? left : window;
        if (blocks) gpu_module_launch(g, m, s, calls[s], blocks);
        calls[s].first_block += blocks;
        launched += blocks;
        more |= blocks < left;
    }
    for (uint32_t s = 0; s < count; s++) GPU_CALL(g, stream_wait, g->streams[s]);
    launcher_window_update(&m->window, launched, launcher_now_us() - began_us);
    return more && !g->error;
}
