#include "arrays/places.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/check.h"

static struct kernel_range whole(const struct mycel_array *a)
{
    return (struct kernel_range){0, a->memory.size};
}

bool array_places_select(struct array_places *p, uint32_t gpu)
{
    char why[LAUNCHER_WHY_SIZE];
    if (p->lost >> gpu & 1) return false;
    if (array_gpu_select(&p->gpus[gpu], why)) return true;
    snprintf(p->why, sizeof p->why, "%s %s", p->gpus[gpu].name, why);
    p->lost |= 1u << gpu;
    for (struct array_record *r = p->records; r; r = r->next) {
        const bool changed = mirror_change(&r->mirror, whole(r->array), ~(1u << gpu), 0);
        check(changed);
        r->copies[gpu] = (struct array_gpu_copy){0};
    }
    return false;
}

const struct array_gpu_copy *array_places_allocate(struct array_places *p, uint32_t gpu, struct mycel_array *a)
{
    if (!a->record) {
        struct array_record *r = calloc(1, sizeof *r);
        if (!r || !mirror_open(&r->mirror, a->memory.size, 1u << PLACE_HOME)) return free(r), NULL;
        r->array = array_hold(a);
        if ((r->next = p->records)) r->next->previous = r;
        p->records = a->record = r;
    }
    struct array_gpu_copy *copy = &a->record->copies[gpu];
    return copy->bytes || array_gpu_allocate(&p->gpus[gpu], a, copy) ? copy : NULL;
}

struct mirror_segment array_places_first(const struct mycel_array *a, struct kernel_range r)
{
    return a->record ? mirror_first(&a->record->mirror, r) : (struct mirror_segment){r.end, 1u << PLACE_HOME};
}

static int change(struct array_places *p, struct mycel_array *a, struct kernel_range r, uint32_t kept, uint32_t place)
{
    if (!a->record || mirror_change(&a->record->mirror, r, kept, 1u << place)) return MYCEL_OK;
    snprintf(p->why, sizeof p->why, "out of memory");
    return MYCEL_NO_MEMORY;
}

int array_places_note_write(struct array_places *p, uint32_t place, struct mycel_array *a, struct kernel_range r)
{
    return change(p, a, r, 0, place);
}

// Between the home and a GPU. False: that has failed.
static bool move(struct array_places *p, uint32_t gpu, bool to_gpu, const struct mycel_array *a, struct kernel_range r)
{
    struct gpu_session *session = &p->gpus[gpu].session;
    if (!array_places_select(p, gpu)) return false;
    uint8_t *home = a->memory.bytes + r.begin, *copy = a->record->copies[gpu].bytes + r.begin;
    p->moved += r.end - r.begin;
    if (to_gpu)
        gpu_session_upload(session, copy, home, r.end - r.begin);
    else
        GPU_CALL(session, download, home, copy, r.end - r.begin, session->streams[0]);
    return (to_gpu ? !session->error : gpu_session_wait(session)) || array_places_select(p, gpu);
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
            err = move(p, place, true, a, piece) ? change(p, a, piece, UINT32_MAX, place) : MYCEL_FAULT;
        } else if (s.places) {
            if (move(p, (uint32_t)__builtin_ctz(s.places), false, a, piece))
                err = change(p, a, piece, UINT32_MAX, PLACE_HOME);
        } else {
            snprintf(p->why, sizeof p->why, "an array's bytes were lost when %s failed; write them again",
                     p->gpus[__builtin_ctz(p->lost)].name);
            err = MYCEL_FAULT;
        }
    }
    return err;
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
        if (r->copies[gpu].bytes && array_places_select(p, gpu))
            gpu_session_free(&p->gpus[gpu].session, r->copies[gpu].block);
    *(r->previous ? &r->previous->next : &p->records) = r->next;
    if (r->next) r->next->previous = r->previous;
    mirror_close(&r->mirror);
    free(r);
    a->record = NULL;
    array_release(a);
}

void array_places_close(struct array_places *p)
{
    while (p->records) array_places_forget(p, p->records->array);
    for (uint32_t gpu = 0; gpu < p->count; gpu++) array_gpu_close(&p->gpus[gpu]);
}
