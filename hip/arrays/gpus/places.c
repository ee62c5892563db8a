#include "hip/arrays/gpus/places.h"

#include <stdio.h>
#include <stdlib.h>

#include "client/profiler.h"
#include "core/check.h"
#include "hip/gpu/driver_lifetime.h"

static struct kernel_range whole(const struct mycel_array *a)
{
    return (struct kernel_range){0, a->memory.size};
}

static int change(struct array_places *p, struct mycel_array *a, struct kernel_range r, place_set kept, place_set added)
{
    pthread_mutex_lock(&p->mirrors);
    const bool has_changed = !a->record || mirror_change(&a->record->mirror, r, kept, added);
    pthread_mutex_unlock(&p->mirrors);
    if (!has_changed) snprintf(p->why, sizeof p->why, "out of memory");
    return has_changed ? MYCEL_OK : MYCEL_NO_MEMORY;
}

static void lose_gpu(struct array_places *p, uint32_t gpu)
{
    p->lost |= place_bit(gpu);
    for (struct array_record *r = p->records; r; r = r->next) {
        const int err = change(p, r->array, whole(r->array), ~place_bit(gpu), 0);
        check(!err);
        array_gpu_free(&p->gpus[gpu], &r->copies[gpu]);
    }
}

bool array_places_select(struct array_places *p, uint32_t gpu)
{
    char why[LAUNCHER_WHY_SIZE];
    if (p->lost >> gpu & 1) return false;
    if (array_gpu_select(&p->gpus[gpu], why)) return true;
    snprintf(p->why, sizeof p->why, "%s %s", p->gpus[gpu].name, why);
    lose_gpu(p, gpu);
    return false;
}

static void set_record(struct array_places *p, struct mycel_array *a, struct array_record *r)
{
    pthread_mutex_lock(&p->mirrors);
    a->record = r;
    pthread_mutex_unlock(&p->mirrors);
}

bool array_places_record(struct array_places *p, struct mycel_array *a, bool is_blank)
{
    if (a->record) return true;
    struct array_record *r = calloc(1, sizeof *r + p->count * sizeof *r->copies);
    if (!r || !mirror_open(&r->mirror, a->memory.size, place_bit(PLACE_HOME) | (place_set)is_blank << PLACE_BLANK)) {
        free(r);
        return false;
    }
    r->array = array_hold(a);
    if ((r->next = p->records)) r->next->previous = r;
    p->records = r;
    set_record(p, a, r);
    return true;
}

bool array_places_unify(struct array_places *p, struct mycel_array *a)
{
    if (!array_places_record(p, a, false)) return false;
    if (!array_gpu_unify(p->gpus, a, a->record->copies)) {
        array_places_forget(p, a);
        return false;
    }
    a->record->is_wanted = true;
    p->wanted += array_gpu_whole_size(a);
    return true;
}

bool array_places_is_unified(const struct array_places *p, const struct mycel_array *a)
{
    return p->count && a->record && a->record->copies->is_unified;
}

struct mirror_segment array_places_first(const struct mycel_array *a, struct kernel_range r)
{
    return a->record ? mirror_first(&a->record->mirror, r) : (struct mirror_segment){r.end, place_bit(PLACE_HOME)};
}

bool array_places_are_home(struct array_places *p, const struct mycel_array *a, struct kernel_range r, bool alone)
{
    const place_set asked = alone ? PLACES_ALL : place_bit(PLACE_HOME);
    pthread_mutex_lock(&p->mirrors);
    while (r.begin < r.end) {
        const struct mirror_segment s = array_places_first(a, r);
        if ((s.places & asked) != place_bit(PLACE_HOME)) break;
        r.begin = s.end;
    }
    pthread_mutex_unlock(&p->mirrors);
    return r.begin >= r.end;
}

int array_places_note_write(struct array_places *p, uint32_t place, struct mycel_array *a, struct kernel_range r)
{
    return change(p, a, r, 0, place_bit(place));
}

// Between the home and a GPU. False: that has failed.
static bool move(struct array_places *p, uint32_t gpu, bool to_gpu, const struct mycel_array *a, struct kernel_range r)
{
    struct gpu_session *session = &p->gpus[gpu].session;
    if (!array_places_select(p, gpu)) return false;
    if (array_places_is_unified(p, a))
        return to_gpu || gpu_stream_wait(session->streams) || array_places_select(p, gpu);
    uint8_t *home = a->memory.bytes + r.begin, *copy = a->record->copies[gpu].bytes + r.begin;
    p->moved += r.end - r.begin;
    mycel_profiler_add_traffic(PROFILER_BUS, r.end - r.begin, 0);
    if (to_gpu)
        gpu_stream_upload(session->streams, copy, home, r.end - r.begin);
    else
        gpu_stream_download(session->streams, home, copy, r.end - r.begin);
    return (to_gpu ? !session->device.error : gpu_stream_wait(session->streams)) || array_places_select(p, gpu);
}

static bool is_plain(const struct array_gpu_copy *copy)
{
    return !copy->turns && !copy->is_unified;
}

static bool can_copy_directly(struct array_places *p, uint32_t to, uint32_t from, const struct mycel_array *a)
{
    if (to == PLACE_HOME || !is_plain(&a->record->copies[to]) || !is_plain(&a->record->copies[from])) return false;
    struct array_gpu *g = &p->gpus[to];
    if (!(g->tried_links >> from & 1) && gpu_device_select(&g->session.device) &&
        gpu_link(g->session.streams, p->gpus[from].session.streams))
        g->links |= place_bit(from);
    g->tried_links |= place_bit(from);
    return g->links >> from & 1;
}

// It waits for both, since the source may change or be freed afterwards. False: one of them has failed.
static bool move_directly(struct array_places *p, uint32_t to, uint32_t from, const struct mycel_array *a,
                          struct kernel_range r)
{
    struct gpu_stream *source = p->gpus[from].session.streams, *stream = p->gpus[to].session.streams;
    if (!gpu_device_select(source->device) || !gpu_stream_wait(source) || !gpu_device_select(stream->device))
        return false;
    p->moved += r.end - r.begin;
    mycel_profiler_add_traffic(PROFILER_BUS, r.end - r.begin, 0);
    gpu_stream_copy(stream, a->record->copies[to].bytes + r.begin, a->record->copies[from].bytes + r.begin,
                    r.end - r.begin);
    return gpu_stream_wait(stream);
}

int array_places_bring(struct array_places *p, uint32_t place, struct mycel_array *a, struct kernel_range r)
{
    int err = MYCEL_OK;
    while (r.begin < r.end && !err) {
        const struct mirror_segment s = array_places_first(a, r);
        const struct kernel_range piece = {r.begin, s.end};
        if (s.places >> place & 1) {
            r.begin = s.end;
        } else if (s.places >> PLACE_HOME & 1) {
            const bool has_arrived = s.places >> PLACE_BLANK & 1 || move(p, place, true, a, piece);
            err = has_arrived ? change(p, a, piece, PLACES_ALL, place_bit(place)) : MYCEL_FAULT;
        } else if (s.places) {
            const uint32_t from = place_first(s.places);
            if (can_copy_directly(p, place, from, a) && move_directly(p, place, from, a, piece))
                err = change(p, a, piece, PLACES_ALL, place_bit(place));
            else if (move(p, from, false, a, piece))
                err = change(p, a, piece, PLACES_ALL, place_bit(PLACE_HOME));
        } else if (driver_has_ended()) {
            snprintf(p->why, sizeof p->why, "an array's bytes were lost when the GPU's driver shut down at exit");
            err = MYCEL_FAULT;
        } else {
            snprintf(p->why, sizeof p->why, "an array's bytes were lost when %s failed; write them again",
                     p->gpus[place_first(p->lost)].name);
            err = MYCEL_FAULT;
        }
    }
    return err;
}

int array_places_withdraw(struct array_places *p, uint32_t gpu, struct mycel_array *a, struct kernel_range r)
{
    int err = MYCEL_OK;
    for (struct kernel_range left = r; left.begin < left.end && !err;) {
        const struct mirror_segment s = array_places_first(a, left);
        if (s.places == place_bit(gpu))
            err = array_places_bring(p, PLACE_HOME, a, (struct kernel_range){left.begin, s.end});
        left.begin = s.end;
    }
    return err ? err : change(p, a, r, ~place_bit(gpu), 0);
}

uint64_t array_places_bytes(const struct array_places *p, uint32_t place)
{
    uint64_t bytes = 0;
    for (const struct array_record *r = p->records; r; r = r->next)
        for (uint32_t k = 0; k < r->mirror.count; k++)
            if (r->mirror.of[k].places >> place & 1) bytes += r->mirror.of[k].end - (k ? r->mirror.of[k - 1].end : 0);
    return bytes;
}

void array_places_forget(struct array_places *p, struct mycel_array *a)
{
    struct array_record *r = a->record;
    if (!r) return;
    for (uint32_t gpu = 0; gpu < p->count; gpu++)
        if (r->copies[gpu].bytes && array_places_select(p, gpu)) array_gpu_free(&p->gpus[gpu], &r->copies[gpu]);
    set_record(p, a, NULL);
    if (r->is_wanted) p->wanted -= array_gpu_whole_size(a);
    *(r->previous ? &r->previous->next : &p->records) = r->next;
    if (r->next) r->next->previous = r->previous;
    mirror_close(&r->mirror);
    free(r);
    array_release(a);
}

void array_places_leave_gpus(struct array_places *p, uint64_t budget)
{
    for (const struct array_record *r = p->records; r; r = r->next) {
        const struct kernel_range all = whole(r->array);
        const uint64_t cost = array_places_is_unified(p, r->array) ? 0 : all.end;
        if (cost > budget || array_places_are_home(p, r->array, all, false)) continue;
        if (!array_places_bring(p, PLACE_HOME, r->array, all)) budget -= cost;
    }
    for (uint32_t gpu = 0; gpu < p->count; gpu++) {
        gpu_device_fail(&p->gpus[gpu].session.device, GPU_ERROR_ENDED);  // its memory goes with the process
        lose_gpu(p, gpu);
    }
}

void array_places_close(struct array_places *p)
{
    while (p->records) array_places_forget(p, p->records->array);
    for (uint32_t gpu = 0; gpu < p->count; gpu++) array_gpu_close(&p->gpus[gpu]);
}
