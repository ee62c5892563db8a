#include "hip/arrays/gpus/gpu.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "core/holder_capacity.h"
#include "core/system_root.h"
#include "hip/user/device/address_table.h"
#include "sched/rest.h"

enum { ZONES_SIZE = KERNEL_ZONES * sizeof(uint64_t) };

// By the same rule as for lending it.
static bool drives_display(const struct gpu_device *device)
{
    struct rest_facts facts = {0};
    rest_facts_read(&facts, system_root());
    return device->has_watchdog || rest_draws(&facts, device->facts.pci);
}

bool array_gpu_select(struct array_gpu *g, char why[LAUNCHER_WHY_SIZE])
{
    if (!g->gaps && !(g->gaps = malloc((size_t)2 * ARRAY_GPU_CHECKED * ARRAY_FORGIVEN))) {
        snprintf(why, LAUNCHER_WHY_SIZE, "can't be opened: out of memory");
        return false;
    }
    if (!gpu_device_is_open(&g->session.device)) {
        if (!gpu_session_open(&g->session, g->name, g->pci, why)) return false;
        g->session.short_launches = !g->is_lent;
        g->is_sliced = g->is_lent || drives_display(&g->session.device);
        gpu_pool_find_granule(&g->session.pool);
        g->session.streams->stage.least = ARRAY_GPU_STAGED;
        g->session.streams->poll_us = g->is_lent ? 0 : ARRAY_GPU_POLL_US;
        g->memory = gpu_pool_memory_left(&g->session.pool);
    }
    return gpu_device_select(&g->session.device) || gpu_session_fail(&g->session, "has failed", why);
}

static void free_scratch(struct array_gpu *g)
{
    const uint64_t front = g->zones ? ZONES_SIZE : 0;
    if (g->scratch.at)
        gpu_pool_free(&g->session.pool, (struct gpu_block){g->scratch.at - front, g->scratch.size + front});
    g->scratch = (struct gpu_block){0};
}

void array_gpu_close(struct array_gpu *g)
{
    struct gpu_device *device = &g->session.device;
    if (gpu_device_is_open(device) && gpu_device_select(device)) {
        free_scratch(g);
        array_gpu_free_sums(g);
        array_gpu_close_blas(g);
        gpu_pinned_free(device, g->read_stage);
        gpu_pinned_free(device, g->helpers.marks);
        for (uint32_t k = 0; k <= ARRAY_GPU_NOTES; k++) gpu_event_close(device, g->events[k]);
        for (uint32_t k = 0; k < ARRAY_GPU_EVENTS; k++) gpu_event_close(device, g->overlap.events[k]);
        for (uint32_t k = 0; k < 2; k++) gpu_event_close(device, g->slice_ends[k]);
    }
    gpu_module_close(&g->helpers.module);
    gpu_session_close(&g->session);
    free(g->staged);
    free(g->zones);
    free(g->gaps);
}

bool array_gpu_has_flight(const struct array_gpu *g)
{
    return g->flight.launches.count || g->flight.others.count;
}

// ---- copies: gap, bytes, gap ----

uint64_t array_gpu_gap_size(const struct mycel_array *a)
{
    return a->memory.forgives ? ARRAY_FORGIVEN : ARRAY_GPU_GAP;
}

uint8_t *array_gpu_gap(const struct array_gpu_copy *copy, bool is_behind)
{
    return is_behind ? copy->bytes + copy->array->memory.size : copy->bytes - array_gpu_gap_size(copy->array);
}

void array_gpu_fill_gaps(struct array_gpu *g, const struct array_gpu_copy *copy)
{
    for (int side = 0; side < 2; side++)
        gpu_stream_fill(g->session.streams, array_gpu_gap(copy, side), copy->pattern, array_gpu_gap_size(copy->array));
}

// The copy is aligned as the array is.
static uint64_t offset_of_bytes(const struct mycel_array *a)
{
    return array_gpu_gap_size(a) + a->address % ARRAY_GPU_ALIGNMENT;
}

uint64_t array_gpu_whole_size(const struct mycel_array *a)
{
    return a->memory.size + 2 * array_gpu_gap_size(a) + ARRAY_GPU_ALIGNMENT;
}

struct kernel_range array_gpu_granules(const struct array_gpu *g, const struct mycel_array *a, struct kernel_range r)
{
    const uint64_t offset = offset_of_bytes(a), granule = g->session.pool.granule;
    return (struct kernel_range){(offset + r.begin) / granule, (offset + r.end + granule - 1) / granule};
}

struct kernel_range array_gpu_front_granules(const struct array_gpu *g, const struct mycel_array *a)
{
    return (struct kernel_range){0, array_gpu_granules(g, a, (struct kernel_range){0}).end};
}

struct kernel_range array_gpu_rear_granules(const struct array_gpu *g, const struct mycel_array *a)
{
    return array_gpu_granules(g, a, (struct kernel_range){a->memory.size, a->memory.size + array_gpu_gap_size(a)});
}

struct kernel_range array_gpu_bytes(const struct array_gpu *g, const struct mycel_array *a,
                                    struct kernel_range granules)
{
    const uint64_t offset = offset_of_bytes(a), granule = g->session.pool.granule;
    return (struct kernel_range){MIN(MAX(granules.begin * granule, offset) - offset, a->memory.size),
                                 MIN(MAX(granules.end * granule, offset) - offset, a->memory.size)};
}

static bool use_granules(const struct array_gpu *g, struct array_gpu_copy *copy, struct kernel_range granules)
{
    bool has_all = true;
    for (uint64_t k = granules.begin; k < granules.end; k++) {
        if (copy->turns[k]) copy->turns[k] = g->turn;
        has_all &= copy->turns[k] != 0;
    }
    return has_all;
}

bool array_gpu_use(const struct array_gpu *g, const struct mycel_array *a, struct array_gpu_copy *copy,
                   struct kernel_range r)
{
    copy->turn = g->turn;
    if (!copy->turns) return copy->bytes;
    copy->turns[0] = g->turn;
    (void)use_granules(g, copy, array_gpu_rear_granules(g, a));
    return r.begin == r.end || use_granules(g, copy, array_gpu_granules(g, a, r));
}

static bool fits_beside_unified(const struct array_gpu *g, uint64_t size)
{
    return !g->unified_count || g->held + size <= holder_gpu_room(g->memory);
}

bool array_gpu_map(struct array_gpu *g, struct array_gpu_copy *copy, struct kernel_range granules)
{
    for (uint64_t k = granules.begin; k < granules.end; k++) {
        if (copy->turns[k]) continue;
        if (!fits_beside_unified(g, g->session.pool.granule)) return false;
        if (!g->session.pool.can_map || !gpu_pool_map(&g->session.pool, copy->block.at + k * g->session.pool.granule))
            return false;
        copy->turns[k] = g->turn;
        g->held += g->session.pool.granule;
    }
    return true;
}

void array_gpu_unmap(struct array_gpu *g, struct array_gpu_copy *copy, struct kernel_range granules)
{
    for (uint64_t k = granules.begin; k < granules.end; k++) {
        if (!copy->turns[k]) continue;
        gpu_pool_unmap(&g->session.pool, copy->block.at + k * g->session.pool.granule);
        copy->turns[k] = 0;
        g->held -= g->session.pool.granule;
    }
}

void array_gpu_free(struct array_gpu *g, struct array_gpu_copy *copy)
{
    if (copy->block.at && copy->turns) {
        array_gpu_unmap(g, copy, (struct kernel_range){0, copy->block.size / g->session.pool.granule});
        gpu_pool_unreserve(&g->session.pool, copy->block);
    } else if (copy->is_unified) {
        gpu_memory_free(&g->session.device, copy->block.at);  // on a GPU that has failed, the host keeps it
        g->held -= copy->block.size;
        g->unified_count--;
    } else if (copy->block.at) {
        gpu_pool_free(&g->session.pool, copy->block);
        g->held -= copy->block.size;
    }
    free(copy->turns);
    *copy = (struct array_gpu_copy){0};
}

static bool allocate_sparse(struct array_gpu *g, const struct mycel_array *a, struct array_gpu_copy *copy)
{
    const struct kernel_range rear = array_gpu_rear_granules(g, a);
    if ((copy->turns = calloc(rear.end, sizeof *copy->turns)))
        copy->block = gpu_pool_reserve(&g->session.pool, rear.end);
    return copy->block.at && array_gpu_map(g, copy, array_gpu_front_granules(g, a)) && array_gpu_map(g, copy, rear);
}

static bool allocate_whole(struct array_gpu *g, const struct mycel_array *a, struct array_gpu_copy *copy)
{
    if (!fits_beside_unified(g, array_gpu_whole_size(a))) return false;
    copy->block = gpu_pool_allocate(&g->session.pool, array_gpu_whole_size(a));
    if (copy->block.at) g->held += copy->block.size;
    return copy->block.at;
}

bool array_gpu_allocate(struct array_gpu *g, const struct mycel_array *a, bool is_sparse, struct array_gpu_copy *copy)
{
    if (!(is_sparse ? allocate_sparse(g, a, copy) : allocate_whole(g, a, copy))) {
        array_gpu_free(g, copy);
        return false;
    }
    copy->bytes = copy->block.at + offset_of_bytes(a);
    copy->turn = g->turn;
    copy->array = a;
    copy->pattern = ARRAY_GPU_PATTERN;
    array_gpu_fill_gaps(g, copy);
    return true;
}

bool array_gpu_unify(struct array_gpu *g, struct mycel_array *a, struct array_gpu_copy *copy)
{
    struct array_memory *m = &a->memory;
    m->forgives = true;
    const uint64_t size = array_gpu_whole_size(a), gap = array_gpu_gap_size(a);
    if (g->held + size > holder_gpu_room(g->memory)) return false;
    if (!(m->pages = gpu_unified_allocate(g->session.streams, size))) return false;
    m->bytes = m->pages + gap;
    m->end = m->bytes + m->size + gap;
    a->address = (uintptr_t)m->bytes;
    *copy = (struct array_gpu_copy){{m->pages, size}, m->bytes, g->turn, .array = a, .is_unified = true};
    g->held += size;
    g->unified_count++;
    return true;
}

// ---- what launches need beside them ----

static bool has_scratch(const struct array_gpu *g, struct array_gpu_room room)
{
    return room.scratch <= g->scratch.size && (g->zones || !room.has_zones);
}

bool array_gpu_has_room(const struct array_gpu *g, struct array_gpu_room room)
{
    return has_scratch(g, room) && room.sums <= g->sums.size;
}

void array_gpu_free_sums(struct array_gpu *g)
{
    gpu_pool_free(&g->session.pool, g->sums);
    g->held -= g->sums.size;
    g->sums = (struct gpu_block){0};
}

// Once it has had zones, it keeps them.
static bool reserve_scratch(struct array_gpu *g, struct array_gpu_room room)
{
    const uint64_t size = MAX(room.scratch, g->scratch.size), front = g->zones || room.has_zones ? ZONES_SIZE : 0;
    free_scratch(g);
    free(g->staged);
    free(g->zones);
    g->staged = malloc(2 * size);
    g->zones = front ? calloc(2, front) : NULL;
    g->uploaded = g->staged ? g->staged + size : NULL;
    g->uploaded_size = 0;
    uint8_t *at = g->staged && (g->zones || !front) ? gpu_pool_allocate(&g->session.pool, front + size).at : NULL;
    if (at) g->scratch = (struct gpu_block){at + front, size};
    return at;
}

bool array_gpu_reserve(struct array_gpu *g, struct array_gpu_room room)
{
    if (!has_scratch(g, room) && !reserve_scratch(g, room)) return false;
    if (room.sums <= g->sums.size) return true;
    array_gpu_free_sums(g);
    if (!fits_beside_unified(g, room.sums)) return false;
    const struct gpu_block sums = gpu_pool_allocate(&g->session.pool, room.sums);
    if (sums.at) {
        g->sums = sums;
        g->held += sums.size;
    }
    return sums.at;
}
