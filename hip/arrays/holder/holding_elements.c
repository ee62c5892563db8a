// The element cache: others' bytes of the watched arrays, in lines with a bit for each byte. No page traps here. The
// kernel reports each access instead, whose bytes are then copied to their address. These pages are scratch memory,
// and are freed whenever they have become many.
//
//   a byte   absent -touch-> wanted -pick-> asked -PICKED-> valid -touch-> used, and perhaps written
//
// A small launch's used bytes are its *footprint*. The holder learns it, and asks for it when that launch comes again.
//
// A slice may go on by chunks. All accesses then wait until the written lines have moved into those:
//
//   the cache   OPEN -touch-> LEAVING -pick-> MOVING -pick-> closed
//
// Single elements come through the traced image, which the search for races already needs. A page's trap can't tell
// which bytes of a page are missing, nor let thousands of threads wait at once. A learned footprint is thus only a
// hint, since every access is checked. The price is one core, and a call for each access.
//
// Invariants
//   1. A line has the current value of each valid byte, but for the last write, which the next call takes from memory.
//   2. A byte is valid before it is written, and a written line stays until the cache is closed, or it has moved.
//   3. Lines are evicted only while none is wanted or asked.
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/holder/holding_parts.h"
#include "core/check.h"

enum {
    LINE = 32,
    LINES_LEAST = 256,
    LINES_MOST = 1 << 15,
    SLOTS = 2 * LINES_MOST,
    PAGES_LEAST = 16,
    PAGES_MOST = 256,
    TAGS = 1 << 10,
    WAITS_ALONE = 16,   // of a thread, after which it reads ahead ..
    AHEAD_MOST = 4096,  // .. by up to so many bytes
    FOOTPRINTS = 1024,
    LEARNED_MOST = 1 << 16,  // lines of all footprints
};

struct line_part {
    uint64_t offset;  // of the line
    uint32_t array, mask;
};

struct element_line {
    struct line_part used;
    uint32_t asked, valid, written;  // the first includes the wanted and the valid bytes
    uint32_t wish;                   // 1 more than its index in `wanted`; 0: it isn't there
    uint8_t now[LINE], old[LINE];
};

struct footprint {
    uint64_t key;
    uint32_t count;
    struct line_part *parts;
};

struct element_range {
    struct held_array *array;  // NULL: it is empty, or all its bytes are this holder's
    struct kernel_range bytes;
};

struct element_cache {
    struct held_array **watched;  // by address
    uint32_t watched_count;
    uint32_t count, room, written_count, wanted_count;  // lines
    uint32_t pages, page_room;
    enum { CACHE_OPEN, CACHE_LEAVING, CACHE_MOVING } state;
    bool is_costly;    // as of the last batch
    bool has_strayed;  // a write has hit a margin, whose page must stay until it is checked
    bool is_crowded;   // an access waits for an eviction
    struct element_range last_write;
    struct element_costs costs;
    uint64_t key;
    uint32_t learned, footprint_count;
    struct footprint footprints[FOOTPRINTS];
    uintptr_t page_tags[TAGS], chunk_tags[TAGS];  // the last ones that were touched, by their hash
    uint16_t slots[SLOTS];                        // an open hash table: 1 more than a line's index
    struct line_part wanted[LINES_MOST];
    struct element_line lines[LINES_MOST];
};

// ---- lines ----

static uint32_t hash_of(uint64_t number)
{
    return (uint32_t)(number * UINT64_C(0x9e3779b97f4a7c15) >> 48);
}

static uint16_t *slot_of(struct element_cache *c, uint32_t array, uint64_t offset)
{
    for (uint32_t k = hash_of(offset / LINE + ((uint64_t)array << 41));; k++) {
        uint16_t *slot = &c->slots[k % SLOTS];
        if (!*slot || (c->lines[*slot - 1].used.offset == offset && c->lines[*slot - 1].used.array == array))
            return slot;
    }
}

// NULL: there is none.
static struct element_line *find_line(struct element_cache *c, const struct held_array *a, uint64_t offset)
{
    const uint16_t slot = *slot_of(c, a->array->number, offset);
    return slot ? &c->lines[slot - 1] : NULL;
}

static uint64_t first_line(struct kernel_range r)
{
    return r.begin / LINE * LINE;
}

// The bits of those bytes of a range that lie in the line, which it must meet.
static uint32_t mask_of(struct kernel_range r, uint64_t line)
{
    return (uint32_t)((UINT64_C(1) << MIN(r.end - line, LINE)) - (UINT64_C(1) << (MAX(r.begin, line) - line)));
}

// The same without this holder's own bytes.
static uint32_t remote_mask(struct element_range r, uint64_t line)
{
    const struct kernel_span own = span_clip(r.array->own, (struct kernel_range){line, line + LINE});
    uint32_t mask = mask_of(r.bytes, line);
    for (struct kernel_range run = {0}; (run = span_run_from(&own, run.end)).end;) mask &= ~mask_of(run, line);
    return mask;
}

// Removes the first row of set bits from a mask that has some, and returns it.
static struct kernel_range take_bits(uint32_t *mask)
{
    const uint32_t first = (uint32_t)__builtin_ctz(*mask);
    const struct kernel_range r = {first, first + (uint32_t)__builtin_ctzll(~((uint64_t)*mask >> first))};
    *mask &= ~mask_of(r, 0);
    return r;
}

static void copy_masked(uint8_t *to, const uint8_t *from, uint32_t mask)
{
    while (mask) {
        const struct kernel_range r = take_bits(&mask);
        memcpy(to + r.begin, from + r.begin, r.end - r.begin);
    }
}

// Also sorts lines, which begin with such a part.
static int by_line(const void *a, const void *b)
{
    const struct line_part *x = a, *y = b;
    if (x->array != y->array) return x->array < y->array ? -1 : 1;
    return (x->offset > y->offset) - (x->offset < y->offset);
}

static void evict_unwritten(struct element_cache *c)
{
    const uint32_t count = c->count;
    memset(c->slots, 0, sizeof c->slots);
    c->count = 0;
    for (const struct element_line *line = c->lines; line < c->lines + count; line++) {
        check(line->asked == line->valid);  // invariant 3
        if (!line->written) continue;
        c->lines[c->count] = *line;
        *slot_of(c, line->used.array, line->used.offset) = (uint16_t)(c->count + 1);
        c->count++;
    }
    c->is_crowded = false;
}

// ---- fetching ----

static void want_part(struct element_cache *c, struct line_part part)
{
    if (!part.mask) return;
    uint16_t *slot = slot_of(c, part.array, part.offset);
    if (!*slot) {
        check(c->count < c->room);
        c->lines[c->count] = (struct element_line){.used = {part.offset, part.array, 0}};
        *slot = (uint16_t)++c->count;
    }
    struct element_line *line = &c->lines[*slot - 1];
    if (!(part.mask &= ~line->asked)) return;
    line->asked |= part.mask;
    if (!line->wish) {
        c->wanted[c->wanted_count] = part;
        line->wish = ++c->wanted_count;
    }
    c->wanted[line->wish - 1].mask |= part.mask;
}

static void want_range(struct element_cache *c, struct element_range r)
{
    for (uint64_t at = first_line(r.bytes); r.array && at < r.bytes.end; at += LINE)
        want_part(c, (struct line_part){at, r.array->array->number, remote_mask(r, at)});
}

// Ranges that adjoin are asked for as one.
static void pick_wanted(struct array_holding *h)
{
    struct element_cache *c = h->elements;
    struct element_message m = {.type = MESSAGE_PICK};
    struct element_range last = {0};
    if (c->is_crowded && !c->wanted_count && !h->requests) evict_unwritten(c);
    qsort(c->wanted, c->wanted_count, sizeof *c->wanted, by_line);
    for (struct line_part *part = c->wanted; part < c->wanted + c->wanted_count; part++) {
        struct held_array *a = h->arrays[part->array];
        c->lines[*slot_of(c, part->array, part->offset) - 1].wish = 0;
        c->costs.bytes += (uint32_t)__builtin_popcount(part->mask);
        while (part->mask) {
            const struct kernel_range bits = take_bits(&part->mask);
            if (last.array != a || last.bytes.end != part->offset + bits.begin) {
                holding_add_elements(h, &m, last.array, last.bytes, NULL, NULL);
                last = (struct element_range){a, {.begin = part->offset + bits.begin}};
            }
            last.bytes.end = part->offset + bits.end;
        }
    }
    holding_add_elements(h, &m, last.array, last.bytes, NULL, NULL);
    holding_send_elements(h, &m);
    c->costs.round_trips += c->wanted_count > 0;
    c->wanted_count = 0;
    c->is_costly = holding_should_leave_elements(h, c->costs, false);
}

void holding_keep_elements(struct array_holding *h, const struct held_array *a, struct kernel_range r,
                           const uint8_t *bytes)
{
    for (uint64_t at = first_line(r); at < r.end; at += LINE) {
        struct element_line *line = find_line(h->elements, a, at);
        const uint64_t begin = MAX(r.begin, at);
        const uint32_t mask = mask_of(r, at);
        check(line && (line->asked & ~line->valid & mask) == mask);
        if (bytes) memcpy(line->old + (begin - at), bytes + (begin - r.begin), MIN(r.end, at + LINE) - begin);
        copy_masked(line->now, line->old, mask);
        line->valid |= mask;
    }
}

// ---- accesses ----

// An access to a margin counts as remote, since a cache may have closed that page. It then has no bytes.
static struct element_range locate(const struct element_cache *c, const uint8_t *pointer, uint64_t size)
{
    const uintptr_t at = (uintptr_t)pointer, end = at + MIN(size, ARRAY_BYTES_MAX);
    uint32_t low = 0;
    for (uint32_t high = c->watched_count; pointer && low < high;) {
        const uint32_t middle = (low + high) / 2;
        if ((uintptr_t)c->watched[middle]->array->memory.end <= at)
            low = middle + 1;
        else
            high = middle;
    }
    struct held_array *a = pointer && low < c->watched_count ? c->watched[low] : NULL;
    if (!a || end <= (uintptr_t)a->array->memory.pages) return (struct element_range){0};
    const uint64_t first = (uintptr_t)a->array->memory.bytes, all = a->array->memory.size, granule = MAX(a->granule, 1);
    const struct kernel_range r = {MIN(MAX(at, first) - first, all), MIN(MAX(end, first) - first, all)};
    if (span_size_below(&a->own, r.end) - span_size_below(&a->own, r.begin) == size) return (struct element_range){0};
    if (r.begin == r.end) return (struct element_range){.array = a};
    return (struct element_range){a, {r.begin & -granule, MIN((r.end + granule - 1) & -granule, all)}};
}

bool array_holding_lacks(const struct array_holding *h, const struct element_access *access)
{
    return locate(h->elements, access->read, access->size).array ||
           locate(h->elements, access->written, access->size).array;
}

static uint64_t count_lines(struct element_range r)
{
    return howmany(r.bytes.end - first_line(r.bytes), LINE);
}

static bool is_valid(struct element_cache *c, struct element_range r)
{
    for (uint64_t at = first_line(r.bytes); r.array && at < r.bytes.end; at += LINE) {
        const struct element_line *line = find_line(c, r.array, at);
        if (remote_mask(r, at) & ~(line ? line->valid : 0)) return false;
    }
    return true;
}

// A thread that walks through an array by itself would take a round trip for each element.
static void read_ahead(struct element_cache *c, struct element_range r, uint32_t waits)
{
    if (!r.array || !r.bytes.begin || waits <= WAITS_ALONE || is_valid(c, r)) return;
    if (!is_valid(c, (struct element_range){r.array, {r.bytes.begin - 1, r.bytes.begin}})) return;
    const uint64_t more = waits - WAITS_ALONE;
    r.bytes.end = MIN(r.bytes.end + MIN(LINE * more * more, AHEAD_MOST), r.array->array->memory.size);
    if (c->count + count_lines(r) <= c->room)
        want_range(c, r);
    else
        c->is_crowded = true;
}

// True: the table didn't have it. A table may forget tags, so counts by this are too high rather than too low.
static bool add_tag(uintptr_t tags[TAGS], uintptr_t tag)
{
    uintptr_t *known = &tags[hash_of(tag) / (SLOTS / TAGS)];
    const bool is_new = *known != tag;
    *known = tag;
    return is_new;
}

static void place_range(struct array_holding *h, struct element_range r, bool writes)
{
    struct element_cache *c = h->elements;
    if (!r.array) return;
    const uint32_t shift = holding_chunk_shift(r.array);
    holding_drop_cache(h, r.array);
    r.array->has_copies = true;
    for (uint64_t at = first_line(r.bytes); at < r.bytes.end; at += LINE) {
        struct element_line *line = find_line(c, r.array, at);
        uint8_t *bytes = r.array->array->memory.bytes + at;
        const uint32_t mask = remote_mask(r, at);
        if (!mask) continue;
        check(line && (line->valid & mask) == mask);  // invariant 2
        copy_masked(bytes, line->now, mask);
        line->used.mask |= mask;
        c->written_count += writes && !line->written;
        if (writes) line->written |= mask;
        c->pages += add_tag(c->page_tags, (uintptr_t)bytes / ARRAY_PAGE);
        c->costs.chunk_bytes += (uint64_t)add_tag(c->chunk_tags, (uintptr_t)bytes >> shift) << shift;
    }
}

// Invariant 1.
static void take_last_write(struct element_cache *c)
{
    const struct element_range r = c->last_write;
    for (uint64_t at = first_line(r.bytes); r.array && at < r.bytes.end; at += LINE) {
        struct element_line *line = find_line(c, r.array, at);
        if (line) copy_masked(line->now, r.array->array->memory.bytes + at, remote_mask(r, at));
    }
    c->last_write.array = NULL;
}

static void free_pages(struct array_holding *h)
{
    struct element_cache *c = h->elements;
    check(!c->last_write.array);
    for (uint32_t k = 0; k < c->watched_count; k++)
        if (c->watched[k]->has_copies) holding_release(h, c->watched[k]);
    memset(c->page_tags, 0, sizeof c->page_tags);
    c->pages = 0;
}

enum array_trap_answer array_holding_touch(struct array_holding *h, const struct element_access *access)
{
    struct element_cache *c = h->elements;
    const struct element_range read = locate(c, access->read, access->size);
    const struct element_range written = locate(c, access->written, access->size);
    const uint64_t lines = count_lines(read) + count_lines(written);
    take_last_write(c);
    if (h->failure || h->is_halted) return TRAP_STRAY;
    if (c->state != CACHE_OPEN) return h->is_full ? TRAP_STRAY : TRAP_WAIT;
    if (is_valid(c, read) && is_valid(c, written)) {
        if (c->pages >= c->page_room && access->is_trial) return TRAP_STRAY;
        if (c->pages >= c->page_room) free_pages(h);
        place_range(h, read, false);
        place_range(h, written, true);
        c->last_write = written;
        c->has_strayed |= written.array && written.bytes.end - written.bytes.begin < access->size;
        return h->failure ? TRAP_STRAY : TRAP_REPEAT;
    }
    const bool is_full = c->written_count + lines > c->room - c->room / 4;
    const bool may_leave = !access->is_trial && !c->has_strayed;
    if (may_leave && (is_full ? holding_should_leave_elements(h, c->costs, true) : c->is_costly)) {
        c->state = CACHE_LEAVING;
        return TRAP_WAIT;
    }
    if (is_full) {
        h->is_full = !access->is_trial;
        return TRAP_STRAY;
    }
    c->is_crowded |= c->count + lines > c->room;
    if (c->is_crowded) return TRAP_WAIT;
    want_range(c, read);
    want_range(c, written);
    read_ahead(c, read, access->is_trial ? 0 : access->waits);
    read_ahead(c, written, access->is_trial ? 0 : access->waits);
    return TRAP_WAIT;
}

void array_holding_undo(struct array_holding *h)
{
    struct element_cache *c = h->elements;
    for (struct element_line *line = c->lines; line < c->lines + c->count; line++) {
        memcpy(line->now, line->old, LINE);
        line->written = 0;
    }
    c->written_count = 0;
    c->last_write.array = NULL;
    (void)holding_take_element_costs(h);
}

struct element_costs holding_take_element_costs(struct array_holding *h)
{
    const struct element_costs costs = h->elements->costs;
    h->elements->costs = (struct element_costs){0};
    h->elements->is_costly = false;
    memset(h->elements->chunk_tags, 0, sizeof h->elements->chunk_tags);
    return costs;
}

// ---- going on by chunks ----

// Repeats the line's writes as a thread would. False: a chunk isn't there.
static bool move_line(struct array_holding *h, struct element_line *line)
{
    const struct mycel_array *a = h->arrays[line->used.array]->array;
    for (; line->written; line->written &= line->written - 1) {
        const uint64_t at = line->used.offset + (uint32_t)__builtin_ctz(line->written);
        while (!array_holding_allows(h, a, at, true))
            if (array_holding_trap(h, (uintptr_t)(a->memory.bytes + at)) != TRAP_REPEAT) return false;
        a->memory.bytes[at] = line->now[at % LINE];
    }
    h->elements->written_count--;
    return true;
}

void array_holding_pick(struct array_holding *h)
{
    struct element_cache *c = h->elements;
    if (c->state == CACHE_OPEN) pick_wanted(h);
    if (c->state == CACHE_OPEN || h->requests) return;
    if (c->state == CACHE_LEAVING) {
        c->state = CACHE_MOVING;
        free_pages(h);
        holding_use_chunks(h);
        holding_prefetch(h);
    } else if (c->written_count) {
        for (struct element_line *line = c->lines; line < c->lines + c->count; line++)
            if (line->written && !move_line(h, line) && h->has_evicted) break;
    } else {
        (void)holding_take_element_costs(h);
        holding_close_elements(h);
    }
}

// ---- footprints ----

static void forget_footprint(struct element_cache *c, struct footprint *f)
{
    c->learned -= f->count;
    free(f->parts);
    *f = c->footprints[--c->footprint_count];
}

// Arrays and layouts may have changed since. That costs only bytes, since each access is checked all the same.
static void prefetch_footprint(struct array_holding *h, const struct footprint *f)
{
    struct element_cache *c = h->elements;
    for (uint32_t k = 0; k < MIN(f->count, c->room / 2); k++) {
        struct line_part part = f->parts[k];
        struct held_array *a = holding_array(h, part.array);
        if (!a || !a->is_watched || part.offset >= a->array->memory.size) continue;
        part.mask &= remote_mask((struct element_range){a, {0, a->array->memory.size}}, part.offset);
        want_part(c, part);
    }
    pick_wanted(h);
}

// Without room, others go by chance: a loop would miss each time if the oldest went.
static void learn_footprint(struct element_cache *c, uint64_t round)
{
    struct footprint f = {.key = c->key, .parts = c->count ? malloc(c->count * sizeof *f.parts) : NULL};
    if (!f.parts) return;
    for (const struct element_line *line = c->lines; line < c->lines + c->count; line++)
        if (line->used.mask) f.parts[f.count++] = line->used;
    while (c->footprint_count && (c->footprint_count == FOOTPRINTS || c->learned + f.count > LEARNED_MOST))
        forget_footprint(c, &c->footprints[hash_of(round) % c->footprint_count]);
    c->footprints[c->footprint_count++] = f;
    c->learned += f.count;
}

// ---- opening and closing ----

static int by_address(const void *a, const void *b)
{
    const uintptr_t x = (uintptr_t)(*(struct held_array *const *)a)->array->memory.pages;
    const uintptr_t y = (uintptr_t)(*(struct held_array *const *)b)->array->memory.pages;
    return (x > y) - (x < y);
}

void holding_open_elements(struct array_holding *h, uint64_t key)
{
    if (!h->elements) h->elements = calloc(1, sizeof *h->elements);
    struct element_cache *c = h->elements;
    if (!c || !(c->watched = (struct held_array **)calloc(h->array_count + 1, sizeof(void *)))) {
        (void)holding_fail(h, HOLDING_NO_MEMORY);
        return;
    }
    for (uint32_t number = 0; number < h->array_room; number++) {
        struct held_array *a = h->arrays[number];
        if (a && a->is_watched && a->array->memory.size) c->watched[c->watched_count++] = a;
    }
    qsort((void *)c->watched, c->watched_count, sizeof(void *), by_address);
    c->room = (uint32_t)MIN(MAX(h->room / 2 / sizeof *c->lines, LINES_LEAST), LINES_MOST);
    c->page_room = (uint32_t)MIN(MAX(h->room / 4 / ARRAY_PAGE, PAGES_LEAST), PAGES_MOST);
    holding_free_room(h, c->room * sizeof *c->lines + (uint64_t)c->page_room * ARRAY_PAGE);
    c->key = key;
    for (struct footprint *f = c->footprints; f < c->footprints + c->footprint_count; f++) {
        if (f->key != key) continue;
        prefetch_footprint(h, f);
        forget_footprint(c, f);
        break;
    }
}

static void store_changes(struct array_holding *h)
{
    struct element_cache *c = h->elements;
    struct element_message m = {.type = MESSAGE_STORE};
    qsort(c->lines, c->count, sizeof *c->lines, by_line);
    for (struct element_line *line = c->lines; line < c->lines + c->count; line++) {
        const struct held_array *a = h->arrays[line->used.array];
        while (line->written && a->granule) {
            const struct kernel_range bits = take_bits(&line->written);
            const struct kernel_range r = {line->used.offset + bits.begin, line->used.offset + bits.end};
            const uint8_t *now = line->now + bits.begin, *old = line->old + bits.begin;
            if (memcmp(now, old, r.end - r.begin) != 0) holding_add_elements(h, &m, a, r, now, old);
        }
    }
    holding_send_elements(h, &m);
}

void holding_close_elements(struct array_holding *h)
{
    struct element_cache *c = h->elements;
    check(!h->requests);
    take_last_write(c);
    free_pages(h);
    if (c->key) learn_footprint(c, h->round);
    if (c->written_count) store_changes(h);
    if (c->count) memset(c->slots, 0, sizeof c->slots);
    free((void *)c->watched);
    c->watched = NULL;
    c->watched_count = c->count = c->written_count = c->wanted_count = 0;
    c->is_crowded = c->has_strayed = false;
    c->state = CACHE_OPEN;
}

void holding_free_elements(struct array_holding *h)
{
    struct element_cache *c = h->elements;
    if (!c) return;
    for (uint32_t k = 0; k < c->footprint_count; k++) free(c->footprints[k].parts);
    free((void *)c->watched);
    free(c);
}
