// The host's side of copies (devices.h). A GPU reaches unified memory and pinned pages itself. Other bytes pass through
// its staging buffer, which one core fills far more slowly than the bus empties it.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/gpus/devices_parts.h"
#include "hip/gpu/driver_lifetime.h"

enum { CORE_BYTES_PER_NS = 5 };

// For a caller's thread. It leaves a failure to the thread that runs operations, which may be amid a launch.
static bool select_only_gpu(struct array_devices *d)
{
    char why[LAUNCHER_WHY_SIZE];
    const uint32_t gpu = d->spread.plan.holders[0];
    return d->is_one_gpu && !(d->places.lost >> gpu & 1) && array_gpu_select(&d->places.gpus[gpu], why);
}

static bool select_gpu_that_runs_all(struct array_devices *d)
{
    return d->places.count == 1 && !d->order.with_cores && select_only_gpu(d);
}

const struct gpu_device *array_devices_only_gpu(struct array_devices *d)
{
    pthread_mutex_lock(&d->lock);
    const bool runs_all = select_gpu_that_runs_all(d);
    pthread_mutex_unlock(&d->lock);
    return runs_all ? &d->places.gpus->session.device : NULL;
}

bool array_devices_unify(struct array_devices *d, struct mycel_array *a)
{
    struct array_places *p = &d->places;
    pthread_mutex_lock(&d->lock);
    const bool is_unified = select_gpu_that_runs_all(d) && p->wanted + a->memory.size <= array_devices_memory(d) &&
                            array_places_unify(p, a);
    pthread_mutex_unlock(&d->lock);
    return is_unified;
}

bool array_devices_have_spread(struct array_devices *d, const struct mycel_array *a)
{
    struct kernel_range left = {0, a->memory.size};
    pthread_mutex_lock(&d->lock);
    const place_set near = place_bit(d->spread.plan.holders[0]) | place_bit(PLACE_HOME);
    while (left.begin < left.end && array_places_first(a, left).places & near)
        left.begin = array_places_first(a, left).end;
    pthread_mutex_unlock(&d->lock);
    return left.begin < left.end;
}

// ---- pinned pages ----

struct array_pin {
    struct array_pin *next;
    void *pages;
    size_t size;
    uint32_t gpu;
};

bool array_devices_pin(struct array_devices *d, void *pages, size_t size)
{
    struct array_pin *pin = malloc(sizeof *pin);
    pthread_mutex_lock(&d->lock);
    const uint32_t gpu = d->spread.plan.holders[0];
    const bool is_pinned = pin && select_only_gpu(d) && gpu_pin(&d->places.gpus[gpu].session.device, pages, size);
    if (is_pinned) {
        *pin = (struct array_pin){d->pins, pages, size, gpu};
        d->pins = pin;
    }
    pthread_mutex_unlock(&d->lock);
    if (!is_pinned) free(pin);
    return is_pinned;
}

// After the drivers' end, a launch that the exit has given up may still have the lock.
void array_devices_unpin(struct array_devices *d, void *pages)
{
    if (driver_has_ended()) return;
    pthread_mutex_lock(&d->lock);
    struct array_pin **at = &d->pins;
    while ((*at)->pages != pages) at = &(*at)->next;
    struct array_pin *pin = *at;
    struct gpu_session *session = &d->places.gpus[pin->gpu].session;
    if (gpu_device_select(&session->device)) array_gpu_join_streams(&d->places.gpus[pin->gpu]);
    if (gpu_stream_wait(session->streams)) gpu_unpin(&session->device, pages);
    *at = pin->next;
    pthread_mutex_unlock(&d->lock);
    free(pin);
}

bool devices_is_pinned(const struct array_devices *d, const struct array_operation *op, uint32_t gpu)
{
    for (const struct array_pin *pin = d->pins; pin; pin = pin->next) {
        const uintptr_t offset = (uintptr_t)op->data - (uintptr_t)pin->pages;
        if (offset < pin->size) return pin->gpu == gpu && op->size <= pin->size - offset;
    }
    return false;
}

// ---- other bytes ----

struct staging {
    uint8_t *to;
    const uint8_t *from;
    size_t size;
};

static void stage_pieces(void *context, uint32_t core, uint32_t first, uint32_t count)
{
    const struct staging *s = context;
    const size_t begin = (size_t)first * ARRAY_PIECE;
    (void)core;
    memcpy(s->to + begin, s->from + begin, MIN((size_t)count * ARRAY_PIECE, s->size - begin));
}

static void stage_on_cores(void *cores, void *to, const void *from, size_t size)
{
    struct array_job job = {.run = stage_pieces,
                            .context = &(struct staging){to, from, size},
                            .count = (uint32_t)howmany(size, ARRAY_PIECE),
                            .expected_ns = size / CORE_BYTES_PER_NS + 1};
    array_cores_run(cores, &job);
    if (job.end != JOB_RAN) memcpy(to, from, size);
}

int devices_upload(struct array_devices *d, uint32_t gpu, struct mycel_array *a, struct kernel_range r)
{
    struct gpu_stream *stream = d->places.gpus[gpu].session.streams;
    if (r.end - r.begin > ARRAY_PIECE)
        stream->copier = (struct gpu_copier){stage_on_cores, array_engine_cores(d->order.engine)};
    const int err = array_places_bring(&d->places, gpu, a, r);
    stream->copier = (struct gpu_copier){0};
    return err;
}
