#include "hip/launcher/gpu_session.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <time.h>

#include "hip/user/formats/box.h"

enum {
    WINDOW_US = 100000,
    WINDOW_SHORT_US = 15000,  // a frame of a screen
    WINDOW_MOST = 1 << 21,    // blocks; AMD's grids have fewer than 2^32 threads
    AXIS_MOST = 65535,        // blocks of a launch along y and z
    DYNAMIC_ALIGNMENT = 16,   // of dynamic shared memory, which follows the fixed
};

static bool refuse(char why[LAUNCHER_WHY_SIZE], const char *text)
{
    snprintf(why, LAUNCHER_WHY_SIZE, "%s", text);
    return false;
}

bool gpu_session_fail(const struct gpu_session *g, const char *what, char why[LAUNCHER_WHY_SIZE])
{
    char text[GPU_ERROR_NAME_SIZE];
    const int error = g->device.error ? g->device.error : GPU_ERROR_NO_MEMORY;
    snprintf(why, LAUNCHER_WHY_SIZE, "%s: %s", what, gpu_error_name(&g->device, error, text));
    return false;
}

// ---- opening ----

static bool explain_refusal(const struct gpu_refusal *refusal, char why[LAUNCHER_WHY_SIZE])
{
    if (refusal->cause == GPU_NO_DRIVER)
        return refuse(why, refusal->text[0] ? refusal->text : "isn't found by its driver in the sandbox");
    if (refusal->cause == GPU_NOT_SHOWN) return refuse(why, "isn't visible in the sandbox");
    if (refusal->error == GPU_ERROR_UNAVAILABLE) return refuse(why, "is in exclusive mode, and another process has it");
    snprintf(why, LAUNCHER_WHY_SIZE, "can't be opened: %s", refusal->text);
    return false;
}

bool gpu_session_open(struct gpu_session *g, const char *device, const char *pci, char why[LAUNCHER_WHY_SIZE])
{
    const char *colon = strchr(device, ':');
    const struct gpu_request request = {.amd = strncmp(device, "amd", strlen("amd")) == 0,
                                        .index = colon ? (uint32_t)strtoul(colon + 1, NULL, 10) : 0,
                                        .id = pci,
                                        .waits = true};
    struct gpu_refusal refusal;
    why[0] = 0;
    if (gpu_device_open(&g->device, request, &refusal)) return explain_refusal(&refusal, why);
    g->pool = (struct gpu_pool){.stream = g->streams};
    g->units = MAX(g->device.facts.units, 1);
    g->short_launches = strstr(device, LAUNCHER_SHORT);
    return gpu_stream_open(g->streams, &g->device) || gpu_session_fail(g, "can't be opened", why);
}

void gpu_session_close(struct gpu_session *g)
{
    if (gpu_device_is_open(&g->device) && gpu_device_select(&g->device) && gpu_stream_wait(g->streams)) {
        gpu_pool_free_spares(&g->pool);
        for (uint32_t k = 0; k < GPU_STREAMS; k++) gpu_stream_close(&g->streams[k]);
    }
    gpu_device_close(&g->device);
    *g = (struct gpu_session){0};
}

// ---- images ----

void launcher_image_close(struct launcher_image *m)
{
    gpu_module_close(&m->module);
    *m = (struct launcher_image){0};
}

// False: the device has the driver's error.
static bool load_image(struct gpu_session *g, struct launcher_image *m, const struct kernel_bundle *b,
                       const struct kernel_image *image)
{
    const struct kernel_signature *s = &b->signature;
    (void)gpu_device_take_error(&g->device);  // the refusal of the last image
    launcher_image_close(m);
    *m = (struct launcher_image){.block_x = s->block_x,
                                 .rows = s->block_y * (s->block_z ? s->block_z : 1),
                                 .takes_boxes = image->takes_boxes,
                                 .tabled = b->tabled,
                                 .dynamic_bytes = b->dynamic_bytes,
                                 .window = {.blocks = g->units, .step = g->units, .short_launches = g->short_launches}};
    if (gpu_module_open(&m->module, &g->device, image->code)) m->function = gpu_module_find(&m->module, KERNEL_ENTRY);
    return m->function;
}

uint32_t launcher_image_shared_bytes(struct gpu_session *g, const struct launcher_image *m)
{
    const uint32_t fixed = gpu_function_shared_bytes(&g->device, m->function);
    if (g->device.error) return 0;
    return m->dynamic_bytes ? roundup(fixed, DYNAMIC_ALIGNMENT) + m->dynamic_bytes : fixed;
}

// False: the image is closed.
static bool reserve_dynamic_memory(struct gpu_session *g, struct launcher_image *m, char why[LAUNCHER_WHY_SIZE])
{
    const uint32_t needed = launcher_image_shared_bytes(g, m), limit = gpu_shared_limit(&g->device);
    if (needed <= limit) gpu_function_allow_dynamic(&g->device, m->function, m->dynamic_bytes);
    if (needed <= limit && !g->device.error) return true;
    snprintf(why, LAUNCHER_WHY_SIZE, "has %u KiB of shared memory for a block, and the kernel needs %u", limit >> 10,
             howmany(needed, 1024));
    if (g->device.error) (void)gpu_session_fail(g, "refuses the kernel's shared memory", why);
    launcher_image_close(m);
    return false;
}

bool launcher_image_open(struct gpu_session *g, struct launcher_image *m, const struct kernel_bundle *b,
                         char why[LAUNCHER_WHY_SIZE])
{
    uint32_t targets = kernel_targets_of(g->device.amd ? KERNEL_AMD : KERNEL_NVIDIA);
    if (g->device.facts.capability) targets = kernel_targets_up_to(g->device.facts.capability);
    for (uint32_t best; (best = kernel_targets_best(targets)); targets &= ~best) {
        const struct kernel_image *image = kernel_bundle_image(b, best);
        if (image && load_image(g, m, b, image)) return !m->dynamic_bytes || reserve_dynamic_memory(g, m, why);
    }
    return g->device.error ? gpu_session_fail(g, "takes none of the kernel's images", why)
                           : refuse(why, "got no image; run the kernel again");
}

void launcher_image_step_by_waves(struct gpu_session *g, struct launcher_image *m)
{
    const uint32_t blocks = gpu_function_occupancy(&g->device, m->function, m->block_x * m->rows, m->dynamic_bytes);
    if (blocks) m->window.blocks = m->window.step = g->units * blocks;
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
static void cut_box(const struct launcher_image *m, struct kernel_call *call, uint32_t first, uint32_t count,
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

static struct gpu_stream *use_stream(struct gpu_session *g, uint32_t stream)
{
    if (!g->streams[stream].handle) (void)gpu_stream_open(&g->streams[stream], &g->device);
    return &g->streams[stream];
}

void launcher_image_launch(struct gpu_session *g, const struct launcher_image *m, uint32_t stream,
                           struct kernel_call call, uint32_t blocks)
{
    const uint32_t block[3] = {m->block_x, m->rows, 1};
    const bool has_boxes = m->takes_boxes && call.blocks && call.grid[1] <= AXIS_MOST && call.grid[2] <= AXIS_MOST;
    for (uint32_t done = 0; done < blocks;) {
        struct kernel_call part = call;
        uint32_t box[3] = {blocks, 1, 1};
        if (has_boxes) cut_box(m, &part, call.first_block + done, blocks - done, box);
        gpu_function_launch(use_stream(g, stream), m->function, box, block, m->dynamic_bytes, &part);
        done += box[0] * box[1] * box[2];
    }
}

void launcher_image_fill(struct gpu_session *g, const struct launcher_image *m, const struct kernel_signature *s,
                         struct kernel_call call)
{
    call.blocks = 0;
    if (s->count && s->parameters[s->count - 1].symbol) launcher_image_launch(g, m, 0, call, 1);
}

// ---- slices ----

static void record_event(struct gpu_session *g, uint32_t stream, struct gpu_event **event)
{
    if (!*event) *event = gpu_event_open(&g->device, GPU_EVENT_AWAITED);
    gpu_event_record(use_stream(g, stream), *event);
}

bool launcher_slice_queue(struct gpu_session *g, const struct launcher_image *m, struct launcher_slice *slice,
                          struct kernel_call *calls, const uint32_t *ends, uint32_t count)
{
    const uint64_t began_us = launcher_now_us();
    bool more = false;
    slice->calls = slice->blocks = 0;
    for (uint32_t k = 0; k < count; k++) {
        const uint32_t left = ends[k] - calls[k].first_block, blocks = MIN(left, MAX(m->window.blocks, 1));
        if (!blocks) continue;
        if (!slice->calls) record_event(g, 1 + k, &slice->began);
        launcher_image_launch(g, m, 1 + k, calls[k], blocks);
        record_event(g, 1 + k, &slice->ended[k]);
        calls[k].first_block += blocks;
        slice->calls |= 1u << k;
        slice->blocks += blocks;
        more |= blocks < left;
    }
    slice->queueing_us = launcher_now_us() - began_us;
    return more;
}

// The host may come late, so the events tell the time. ROCm's are wrong now and then, so it is at least the host's.
uint64_t launcher_slice_await(struct gpu_session *g, const struct launcher_slice *slice)
{
    const uint64_t began_us = launcher_now_us();
    uint64_t took_us = 0;
    for (uint32_t k = 0; k < GPU_SLICE_CALLS; k++) {
        if (!(slice->calls >> k & 1)) continue;
        gpu_event_wait(&g->device, slice->ended[k]);
        const uint64_t event_us = (uint64_t)(1000 * gpu_event_elapsed_ms(&g->device, slice->began, slice->ended[k]));
        took_us = MAX(took_us, event_us);
    }
    const uint64_t host_us = slice->queueing_us + launcher_now_us() - began_us;
    return MAX(took_us, host_us);
}
