#include "mesh/store/places.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

void places_close(struct places *p)
{
    free(p->items);
    free(p->slots);
    free(p->files);
    *p = (struct places){0};
}

// A hash is as good as random: its first bytes choose the slot.
static uint32_t first_slot(const struct places *p, const struct core_hash *hash)
{
    uint32_t n;
    memcpy(&n, hash->bytes, sizeof n);
    return n & (p->slot_count - 1);
}

static void enter(struct places *p, uint32_t item)
{
    uint32_t i = first_slot(p, &p->items[item].hash);
    while (p->slots[i]) i = (i + 1) & (p->slot_count - 1);
    p->slots[i] = item + 1;
}

static void enter_all(struct places *p)
{
    if (p->slot_count) memset(p->slots, 0, p->slot_count * sizeof *p->slots);
    for (uint32_t i = 0; i < p->count; i++) enter(p, i);
}

static enum core_err reserve(struct places *p, uint32_t more)
{
    if (p->file_count == p->file_room) {
        uint32_t room = p->file_room ? 2 * p->file_room : 16;
        struct place_file *files = realloc(p->files, room * sizeof *files);
        if (!files) return CORE_ERR_NO_MEMORY;
        p->files = files;
        p->file_room = room;
    }
    if (more > p->capacity - p->count) {
        uint32_t room = 2 * p->capacity > p->count + more ? 2 * p->capacity : p->count + more;
        struct place *items = realloc(p->items, room * sizeof *items);
        if (!items) return CORE_ERR_NO_MEMORY;
        p->items = items;
        p->capacity = room;
    }
    uint32_t slots = p->slot_count ? p->slot_count : 64;
    while (slots / 2 < p->count + more) slots *= 2;
    if (slots == p->slot_count) return CORE_ERR_OK;
    uint32_t *grown = calloc(slots, sizeof *grown);
    if (!grown) return CORE_ERR_NO_MEMORY;
    free(p->slots);
    p->slots = grown;
    p->slot_count = slots;
    enter_all(p);
    return CORE_ERR_OK;
}

// A file full of zeros must not make a chain of all its chunks.
static bool in_file(const struct places *p, const struct core_hash *hash, uint32_t file)
{
    for (uint32_t i = first_slot(p, hash); p->slots[i]; i = (i + 1) & (p->slot_count - 1)) {
        const struct place *at = &p->items[p->slots[i] - 1];
        if (at->file == file && hash_equal(&at->hash, hash)) return true;
    }
    return false;
}

enum core_err places_add(struct places *p, const struct object_index *index, bool checked)
{
    check(!places_file(p, &index->root));
    enum core_err err = reserve(p, index->chunk_count);
    if (err) return err;
    uint64_t offset = 0;
    for (uint32_t i = 0; i < index->chunk_count; i++) {
        const uint32_t size = object_chunk_size(index, i);
        const struct place new = {index->chunks[i], offset, size, p->file_count};
        offset += size;
        if (in_file(p, &new.hash, new.file)) continue;
        p->items[p->count] = new;
        enter(p, p->count++);
    }
    p->files[p->file_count++] = (struct place_file){.root = index->root, .checked = checked};
    return CORE_ERR_OK;
}

void places_remove(struct places *p, const struct core_hash *root)
{
    const struct place_file *f = places_file(p, root);
    if (!f) return;
    const uint32_t gone = (uint32_t)(f - p->files), last = p->file_count - 1;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < p->count; i++) {
        if (p->items[i].file == gone) continue;
        p->items[kept] = p->items[i];
        if (p->items[kept].file == last) p->items[kept].file = gone;
        kept++;
    }
    p->files[gone] = p->files[last];
    p->file_count = last;
    p->count = kept;
    enter_all(p);
}

struct place *places_find(const struct places *p, const struct core_hash *hash, const struct core_hash *except)
{
    if (!p->slot_count) return NULL;
    for (uint32_t i = first_slot(p, hash); p->slots[i]; i = (i + 1) & (p->slot_count - 1)) {
        struct place *at = &p->items[p->slots[i] - 1];
        if (!at->size || !hash_equal(&at->hash, hash)) continue;
        if (!except || !hash_equal(&p->files[at->file].root, except)) return at;
    }
    return NULL;
}

struct place_file *places_file(const struct places *p, const struct core_hash *root)
{
    for (uint32_t i = 0; i < p->file_count; i++)
        if (hash_equal(&p->files[i].root, root)) return &p->files[i];
    return NULL;
}
