#include "hip/user/formats/changes.h"

#include <string.h>

enum { TILE = TILE_GRANULES, TILE_BYTES_MAX = 8 * TILE };

uint32_t kernel_array_granule(const struct kernel_argument *a)
{
    return a->type == KERNEL_OTHER ? a->granule : kernel_types[a->type].size;
}

uint64_t kernel_array_length(const struct kernel_launch *l, uint32_t argument)
{
    const struct kernel_argument *a = &l->arguments[argument];
    return a->kind == KERNEL_SCATTERED ? l->over * a->value * kernel_element_size(a) : a->value - a->padding;
}

static uint64_t tiles_of(const struct kernel_launch *l, uint32_t argument)
{
    return tiles_count(kernel_array_length(l, argument), kernel_array_granule(&l->arguments[argument]));
}

uint64_t kernel_changes_most(const struct kernel_launch *l)
{
    uint64_t size = 0;
    for (uint32_t i = 0; i < l->count; i++)
        if (kernel_is_array(&l->arguments[i])) size += kernel_array_length(l, i) + TILE_HEAD * tiles_of(l, i);
    return size;
}

void kernel_array_place(const struct kernel_launch *l, const struct kernel_signature *s, uint32_t argument,
                        uint64_t offset, char text[2 * KERNEL_NAME_SIZE + 32])
{
    const struct kernel_argument *a = &l->arguments[argument];
    const struct kernel_record r = kernel_record_of(s, argument);
    const struct kernel_field *f = r.size ? kernel_record_field(&r, offset % r.size) : NULL;
    snprintf(text, 2 * KERNEL_NAME_SIZE + 32, "%s[%llu]%s%s", a->name,
             (unsigned long long)(offset / (r.size ? r.size : kernel_element_size(a))), f ? "." : "", f ? f->name : "");
}

// The bits of `count` granules from `first` on.
static uint64_t granule_bits(uint64_t first, uint64_t count)
{
    return (count < TILE ? (UINT64_C(1) << count) - 1 : UINT64_MAX) << first;
}

// ---- finding them ----

// Some bytes of a tile, as they are and as they were. `offset`: theirs in the array.
struct piece {
    uint8_t *now, *before;
    uint64_t offset;
    uint32_t size, granule;
};

// Inlined for each size, so that the comparisons are those of integers.
static inline __attribute__((always_inline)) uint64_t differing(const struct piece *p, uint32_t granule)
{
    uint8_t differs[TILE] = {0};
    uint64_t mask = 0;
    const uint8_t *now = p->now, *before = p->before;
    for (size_t k = 0, count = p->size / granule; k < count; k++) {
        uint64_t a = 0, b = 0;
        memcpy(&a, now + k * granule, granule);
        memcpy(&b, before + k * granule, granule);
        differs[k] = a != b;
    }
    for (int k = 0; k < TILE; k += 8) {  // the product gathers the low bits of eight bytes in its highest byte
        uint64_t eight;
        memcpy(&eight, differs + k, 8);
        mask |= eight * UINT64_C(0x0102040810204080) >> 56 << k;
    }
    return mask;
}

static uint64_t changed_numbers(const struct piece *p, enum kernel_type type)
{
    kernel_nans_make_canonical(type, p->now, p->size);
    kernel_nans_make_canonical(type, p->before, p->size);
    return p->granule == 1   ? differing(p, 1)
           : p->granule == 2 ? differing(p, 2)
           : p->granule == 4 ? differing(p, 4)
                             : differing(p, 8);
}

static uint64_t changed_fields(const struct piece *p, const struct kernel_record *r)
{
    uint64_t mask = 0;
    for (uint32_t at = 0, size; at < p->size; at += size) {
        const struct kernel_field *f = kernel_record_field(r, (p->offset + at) % r->size);
        size = f && kernel_types[f->type].size > p->granule ? kernel_types[f->type].size : p->granule;
        if (!f || at + size > p->size) continue;
        kernel_nans_make_canonical(f->type, p->now + at, size);
        kernel_nans_make_canonical(f->type, p->before + at, size);
        if (memcmp(p->now + at, p->before + at, size) != 0) mask |= granule_bits(at / p->granule, size / p->granule);
    }
    return mask;
}

void kernel_changes_find(struct writer *w, const struct kernel_launch *l, const struct kernel_signature *s,
                         uint32_t argument, uint8_t *array, const uint8_t *given, uint64_t begin, uint64_t end)
{
    static const uint8_t zeros[TILE_BYTES_MAX];
    const struct kernel_argument *a = &l->arguments[argument];
    const struct kernel_record r = kernel_record_of(s, argument);
    const uint64_t granule = kernel_array_granule(a), tile = TILE * granule, length = kernel_array_length(l, argument);
    _Alignas(8) uint8_t before[TILE_BYTES_MAX], packed[TILE_BYTES_MAX];
    if (end > length) end = length;
    for (uint64_t at = begin, next; at < end; at = next) {
        next = (at | (tile - 1)) + 1 < end ? (at | (tile - 1)) + 1 : end;
        const struct piece p = {array + at, before, at, (uint32_t)(next - at), (uint32_t)granule};
        if (memcmp(p.now, given ? given + at : zeros, p.size) == 0) continue;
        memcpy(before, given ? given + at : zeros, p.size);
        const uint64_t mask = a->type == KERNEL_OTHER ? changed_fields(&p, &r) : changed_numbers(&p, a->type);
        if (!mask) continue;
        write_u8(w, (uint8_t)argument);
        write_u32(w, (uint32_t)(at / tile));
        write_u64(w, mask << at % tile / granule);
        size_t size = 0;
        for (uint64_t rest = ~mask ? mask : 0; rest; rest &= rest - 1, size += granule)
            tile_copy_granule(packed + size, p.now + (uint64_t)__builtin_ctzll(rest) * granule, p.granule);
        write_bytes(w, size ? packed : p.now, size ? size : tile);
    }
}

// ---- merging them ----

enum core_err kernel_merge_open(struct kernel_merge *m, const struct kernel_launch *l, const struct kernel_signature *s,
                                void *const *given)
{
    *m = (struct kernel_merge){.launch = l, .signature = s};
    for (uint32_t i = 0; i < l->count; i++) {
        struct tiled_array *a = &m->arrays[i];
        if (!kernel_is_array(&l->arguments[i])) continue;
        *a = (struct tiled_array){.length = kernel_array_length(l, i),
                                  .granule = kernel_array_granule(&l->arguments[i])};
        a->bytes = kernel_memory_map(a->length, true);
        a->tiles = kernel_memory_map(tiles_of(l, i) * sizeof *a->tiles, true);
        if (!a->bytes || !a->tiles) {
            kernel_merge_close(m);
            return CORE_ERR_NO_MEMORY;
        }
        if (l->arguments[i].kind != KERNEL_INOUT) continue;
        kernel_memory_populate(a->bytes, a->length);
        memcpy(a->bytes, given[i], a->length);
    }
    return CORE_ERR_OK;
}

void kernel_merge_close(struct kernel_merge *m)
{
    for (const struct tiled_array *a = m->arrays; a < m->arrays + KERNEL_PARAMETERS_MAX; a++) {
        if (a->bytes) kernel_memory_unmap(a->bytes, a->length);
        if (a->tiles) kernel_memory_unmap(a->tiles, tiles_count(a->length, a->granule) * sizeof *a->tiles);
    }
    *m = (struct kernel_merge){0};
}

enum core_err kernel_merge_add(struct kernel_merge *m, struct slice changes, uint32_t first, uint32_t count,
                               char why[KERNEL_WHY_SIZE])
{
    struct tiles_conflict c;
    char place[2 * KERNEL_NAME_SIZE + 32];
    const enum core_err err = tiles_merge(m->arrays, KERNEL_PARAMETERS_MAX, changes, first, count, &c);
    snprintf(why, KERNEL_WHY_SIZE, "a part returned invalid changes");
    if (err != CORE_ERR_VERIFY_FAILED) return err;
    kernel_array_place(m->launch, m->signature, c.argument, c.offset, place);
    snprintf(why, KERNEL_WHY_SIZE, "a race: %s give %s different values", c.blocks, place);
    return err;
}

struct slice kernel_merge_finish(struct kernel_merge *m, uint32_t argument)
{
    return (struct slice){m->arrays[argument].bytes, m->arrays[argument].length};
}
