// A holder maps all of each array, at the caller's address if it can. Only its own pages, and those of its copies,
// take memory.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/holder/holding_parts.h"

enum { NUMBERS_MAX = 1 << 24, PADDING_MAX = 4096 };

// ---- the table ----

bool holding_grow_table(struct array_holding *h, void **table, uint32_t *room, uint64_t number)
{
    if (!number || number >= NUMBERS_MAX) return holding_fail(h, HOLDING_INVALID);
    if (number < *room) return true;
    uint8_t *grown = realloc(*table, 2 * number * sizeof(void *));
    if (!grown) return holding_fail(h, HOLDING_NO_MEMORY);
    memset(grown + *room * sizeof(void *), 0, (2 * number - *room) * sizeof(void *));
    *table = grown;
    *room = 2 * (uint32_t)number;
    return true;
}

struct held_array *holding_array(const struct array_holding *h, uint64_t number)
{
    return number < h->array_room ? h->arrays[number] : NULL;
}

bool holding_forgive(struct array_holding *h, const struct array_message *message)
{
    struct held_array *a = holding_array(h, message->forgive.array);
    if (!a || a->cache || a->array->record) return holding_fail(h, HOLDING_INVALID);
    array_memory_forgive(&a->array->memory, true);
    return true;
}

struct mycel_array *array_holding_near(const struct array_holding *h, uintptr_t address)
{
    for (uint32_t number = 0; number < h->array_room; number++)
        if (h->arrays[number] && array_memory_is_near(&h->arrays[number]->array->memory, address))
            return h->arrays[number]->array;
    return NULL;
}

bool array_holding_admit_all(const struct array_holding *h)
{
    for (uint32_t number = 0; number < h->array_room && h->shares.count == 1; number++)
        if (h->arrays[number]) array_devices_admit(h->devices, h->arrays[number]->array, false);
    return h->shares.count == 1;
}

bool holding_add_array(struct array_holding *h, const struct array_message *message)
{
    const uint64_t number = message->array.array, size = message->array.size, padded = message->array.padded;
    const bool has_sizes = size <= ARRAY_BYTES_MAX && padded - size < PADDING_MAX && (size || !padded);
    if (!has_sizes || holding_array(h, number) || !array_layout_is_valid(&message->array.layout))
        return holding_fail(h, HOLDING_INVALID);
    if (!holding_grow_table(h, (void **)&h->arrays, &h->array_room, number)) return false;
    struct held_array *a = calloc(1, sizeof *a);
    if (!a || !(a->array = array_new(size, padded, message->array.address, MEMORY_SPARSE))) {
        free(a);
        return holding_fail(h, HOLDING_NO_MEMORY);
    }
    a->array->number = (uint32_t)number;
    h->arrays[number] = a;
    h->array_count++;
    holding_set_layout(h, a, &message->array.layout);
    return true;
}

void holding_free_array(struct array_holding *h, struct held_array *a)
{
    if (!a) return;
    if (!h->totals.size) holding_drop_run(h);  // it would keep the array's memory
    holding_drop_cache(h, a);
    if (h->devices) array_devices_forget(h->devices, a->array, NULL);
    h->arrays[a->array->number] = NULL;
    h->array_count--;
    h->owned -= span_size(&a->own);
    array_release(a->array);
    free(a);
}

// ---- pages ----

struct kernel_span holding_part(const struct array_holding *h, const struct held_array *a, uint32_t place)
{
    return array_layout_part(&a->layout, a->array->memory.size, &h->shares, place);
}

void holding_release(struct array_holding *h, struct held_array *a)
{
    const struct array_memory *m = &a->array->memory;
    holding_drop_cache(h, a);
    for (uint64_t at = 0; a->has_copies && at < m->size;) {
        struct kernel_range own = span_run_from(&a->own, at);
        if (!own.end) own = (struct kernel_range){m->size, m->size};
        if (own.begin > at && holding_note_write(h, a, (struct kernel_range){at, own.begin}))
            array_memory_release(m, at, own.begin);
        at = own.end;
    }
    a->has_copies = false;
}

// Huge pages would make a halo as large as they are, so only long runs of its own bytes get them.
void holding_set_layout(struct array_holding *h, struct held_array *a, const struct array_layout *layout)
{
    const struct array_memory *m = &a->array->memory;
    holding_drop_cache(h, a);
    a->has_copies = a->layout.unit;  // the bytes that it has owned
    h->owned -= span_size(&a->own);
    a->layout = *layout;
    a->own = holding_part(h, a, h->place);
    h->owned += span_size(&a->own);
    array_memory_advise(m, 0, m->size, false);
    holding_release(h, a);
    const bool has_long_runs = !a->own.period || a->own.width >= 2 * (uint64_t)ARRAY_HUGE_PAGE;
    for (struct kernel_range r = {0}; has_long_runs && (r = span_run_from(&a->own, r.end)).end;)
        array_memory_advise(m, r.begin, r.end, true);
}

// ---- bytes ----

bool holding_note_write(struct array_holding *h, const struct held_array *a, struct kernel_range r)
{
    return !h->devices || array_devices_note_write(h->devices, a->array, r) || holding_fail(h, HOLDING_NO_MEMORY);
}

bool holding_fetch(struct array_holding *h, const struct held_array *a, struct kernel_range r)
{
    return !h->devices || array_devices_fetch(h->devices, a->array, r) || holding_fail(h, "its GPU has failed");
}

const uint8_t *holding_pack(struct array_holding *h, const struct held_array *a, struct span_walk *w, uint64_t size,
                            uint8_t *room)
{
    for (uint64_t done = 0; done < size;) {
        const struct kernel_range r = span_walk_next(w, size - done);
        if (!r.end || !holding_fetch(h, a, r)) return NULL;
        if (r.end - r.begin == size) return a->array->memory.bytes + r.begin;
        memcpy(room + done, a->array->memory.bytes + r.begin, r.end - r.begin);
        done += r.end - r.begin;
    }
    return room;
}

bool holding_unpack(struct array_holding *h, const struct held_array *a, struct span_walk *w, uint64_t size,
                    const uint8_t *bytes, uint8_t *to)
{
    for (uint64_t done = 0; done < size;) {
        const struct kernel_range r = span_walk_next(w, size - done);
        if (!r.end || !holding_note_write(h, a, r)) return false;
        if (bytes)
            memcpy(to + r.begin, bytes + done, r.end - r.begin);
        else
            memset(to + r.begin, 0, r.end - r.begin);
        done += r.end - r.begin;
    }
    return true;
}
