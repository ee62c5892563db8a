// Caches of arrays whose accesses aren't proven. The rights of pages follow the states of chunks, and an access that
// they forbid is a trap. Chunks count back from the array's guard page, so that each is whole pages.
//
//   state     rights   a trap               when the array has changed
//   OWN       all
//   EDGE      all                           others' bytes in it are fetched before the run
//   ABSENT    none     asks for it: COMING
//   COMING    none     waits: IDLE
//   IDLE      none     USED                 ABSENT
//   USED      read     keeps a twin         is asked for at once: COMING
//   TWINNED   all                           (the run's end sends its changes: USED)
//
// So a loop that reads the same chunks each time has asked for them before it needs them, and gives up the others.
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "hip/arrays/holder/holding_parts.h"
#include "core/check.h"

enum {
    CHUNKS_USUAL = 8192,    // of an array, while they are smaller than ..
    CHUNK_SHIFT_MOST = 20,  // .. the most bytes that are asked for at once
    SCATTERED_LEAST = 256,  // traps of a run that continue no row, and ..
    SCATTERED_PART = 16,    // .. their part of all chunks, after which the rest is fetched at once
    CACHED_MOST = 24000,    // chunks; each may be a mapping, and a process has at most 65,530
};

enum chunk_state { CHUNK_OWN, CHUNK_EDGE, CHUNK_ABSENT, CHUNK_COMING, CHUNK_IDLE, CHUNK_USED, CHUNK_TWINNED };

struct trap_cache {
    struct trap_cache *next;  // that is armed
    struct held_array *array;
    uint64_t version, lead;  // the latter: bytes of the first chunk in front of the array
    uint32_t shift, count, granule, missing_edges, twins;
    uint32_t scattered;  // such traps
    bool is_armed, is_outdated;
    struct trap_chunk {
        uint8_t state;
        uint16_t ahead;  // chunks to ask for at a trap here, if that continues a row of them
        uint8_t *twin;
    } of[];
};

struct trap_request {
    struct trap_cache *cache;
    uint32_t first, count, transfers;
    uint8_t *pages;  // that are filled, and then moved into their place; NULL: it is an edge
    size_t size;
};

// ---- chunks ----

static struct kernel_range range_of(const struct trap_cache *c, uint32_t first, uint32_t count)
{
    return (struct kernel_range){first ? ((uint64_t)first << c->shift) - c->lead : 0,
                                 MIN(((uint64_t)(first + count) << c->shift) - c->lead, c->array->array->memory.size)};
}

static uint32_t chunk_at(const struct trap_cache *c, uint64_t offset)
{
    return (uint32_t)((offset + c->lead) >> c->shift);
}

static uint8_t *page_of(const struct trap_cache *c, uint32_t chunk)
{
    const struct array_memory *m = &c->array->array->memory;
    return chunk ? m->end - ((uint64_t)(c->count - chunk) << c->shift) : m->pages;
}

static bool protect(struct array_holding *h, const struct trap_cache *c, uint32_t chunk, int rights)
{
    return !mprotect(page_of(c, chunk), (size_t)(page_of(c, chunk + 1) - page_of(c, chunk)), rights) ||
           holding_fail(h, "it is out of memory, or of mappings");
}

static void set_state(struct array_holding *h, struct trap_cache *c, uint32_t chunk, enum chunk_state state)
{
    const int change = (state > CHUNK_ABSENT) - (c->of[chunk].state > CHUNK_ABSENT);
    h->cached += (uint64_t)change << c->shift;
    h->cached_chunks += (uint32_t)change;
    c->of[chunk].state = (uint8_t)state;
}

// Gives all chunks whose states are in the mask new pages of zeros, and makes them ABSENT.
static void clear_chunks(struct array_holding *h, struct trap_cache *c, uint32_t states, bool opens)
{
    for (uint32_t first = 0, end; first < c->count; first = end + 1) {
        for (end = first; end < c->count && states >> c->of[end].state & 1; end++) set_state(h, c, end, CHUNK_ABSENT);
        if (end == first || !holding_note_write(h, c->array, range_of(c, first, end - first))) continue;
        if (!array_memory_renew(&c->array->array->memory, page_of(c, first), page_of(c, end), opens))
            (void)holding_fail(h, HOLDING_NO_MEMORY);
    }
}

static void free_twin(struct array_holding *h, struct trap_cache *c, uint32_t chunk)
{
    if (!c->of[chunk].twin) return;
    free(c->of[chunk].twin);
    c->of[chunk].twin = NULL;
    c->twins--;
    h->twinned -= UINT64_C(1) << c->shift;
}

static bool make_twin(struct array_holding *h, struct trap_cache *c, uint32_t chunk)
{
    const struct kernel_range r = range_of(c, chunk, 1);
    if (!(c->of[chunk].twin = malloc(r.end - r.begin))) return holding_fail(h, HOLDING_NO_MEMORY);
    memcpy(c->of[chunk].twin, c->array->array->memory.bytes + r.begin, r.end - r.begin);
    c->twins++;
    h->twinned += UINT64_C(1) << c->shift;
    return true;
}

// ---- caches ----

uint32_t holding_chunk_shift(const struct held_array *a)
{
    const uint64_t padded = (uint64_t)(a->array->memory.end - a->array->memory.bytes);
    uint32_t shift = (uint32_t)__builtin_ctz((unsigned)getpagesize());
    while (shift < CHUNK_SHIFT_MOST && padded >> shift > CHUNKS_USUAL) shift++;
    return shift;
}

static bool open_cache(struct array_holding *h, struct held_array *a)
{
    const struct array_memory *m = &a->array->memory;
    const uint64_t padded = (uint64_t)(m->end - m->bytes);
    const uint32_t shift = holding_chunk_shift(a);
    const uint64_t count = (padded + (UINT64_C(1) << shift) - 1) >> shift;
    holding_release(h, a);
    struct trap_cache *c = a->cache = calloc(1, sizeof *c + (count + 1) * sizeof *c->of);
    if (!c) return holding_fail(h, HOLDING_NO_MEMORY);
    *c = (struct trap_cache){.array = a, .lead = (count << shift) - padded, .shift = shift, .count = (uint32_t)count};
    c->is_outdated = true;
    check(!a->has_copies);  // invariant 5
    for (uint32_t k = 0; k < count; k++) {
        const struct kernel_range r = range_of(c, k, 1);
        const uint64_t own = span_size_below(&a->own, r.end) - span_size_below(&a->own, r.begin);
        const enum chunk_state if_shared = own ? CHUNK_EDGE : CHUNK_ABSENT;
        c->of[k].state = own == r.end - r.begin ? CHUNK_OWN : if_shared;
    }
    clear_chunks(h, c, 1 << CHUNK_ABSENT, false);
    return true;
}

void holding_drop_cache(struct array_holding *h, struct held_array *a)
{
    struct trap_cache *c = a->cache, **at = &h->armed;
    if (!c) return;
    while (*at && *at != c) at = &(*at)->next;
    if (*at) *at = c->next;
    for (uint32_t k = 0; c->twins && k < c->count; k++) free_twin(h, c, k);
    clear_chunks(h, c, UINT32_MAX << CHUNK_ABSENT, true);
    free(c);
    a->cache = NULL;
}

bool holding_is_armed(const struct held_array *a)
{
    return a->cache && a->cache->is_armed;
}

static bool has_room(const struct array_holding *h, uint64_t bytes)
{
    return h->cached + h->twinned + bytes <= h->room && h->cached_chunks < CACHED_MOST;
}

void holding_free_room(struct array_holding *h, uint64_t bytes)
{
    if (has_room(h, bytes)) return;
    for (uint32_t number = 0; number < h->array_room; number++)
        if (h->arrays[number] && !holding_is_armed(h->arrays[number])) holding_drop_cache(h, h->arrays[number]);
}

void holding_set_room(struct array_holding *h, uint64_t bytes)
{
    h->room = MIN(bytes, ARRAY_BYTES_MAX);
    holding_free_room(h, 0);
}

// A GPU gets its chunks only when all have come, so none of them may go meanwhile.
static enum array_trap_answer make_room(struct array_holding *h, uint64_t bytes)
{
    holding_free_room(h, bytes);
    if (has_room(h, bytes)) return TRAP_REPEAT;
    h->has_evicted = true;
    const bool would_thrash = 2 * h->twinned > h->room / 4 * 3;
    for (struct trap_cache *c = h->armed; c && !h->devices && !would_thrash; c = c->next)
        clear_chunks(h, c, 1 << CHUNK_IDLE | 1 << CHUNK_USED, false);
    if (has_room(h, bytes)) return TRAP_REPEAT;
    h->is_full = !h->requests || would_thrash || h->devices;
    return h->is_full ? TRAP_STRAY : TRAP_WAIT;
}

// ---- requests ----

void holding_drop_request(struct trap_request *r)
{
    if (--r->transfers) return;
    if (r->pages) munmap(r->pages, r->size);
    free(r);
}

static void ask_owners(struct array_holding *h, struct trap_cache *c, uint32_t first, uint32_t count)
{
    const struct kernel_range range = range_of(c, first, count);
    const struct kernel_span span = span_solid(range.begin, range.end);
    const bool is_edge = c->of[first].state == CHUNK_EDGE;
    const size_t size = (size_t)(page_of(c, first + count) - page_of(c, first));
    struct trap_request *r = malloc(sizeof *r);
    void *pages = is_edge || !r ? NULL : mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (!r || pages == MAP_FAILED) {
        free(r);
        (void)holding_fail(h, HOLDING_NO_MEMORY);
        return;
    }
    *r = (struct trap_request){c, first, count, 1, pages, size};
    h->requests++;
    c->missing_edges += is_edge;
    for (uint32_t k = first; k < first + count && !is_edge; k++) set_state(h, c, k, CHUNK_COMING);
    for (uint32_t place = 0; place < h->shares.count; place++) {
        const struct kernel_span part = holding_part(h, c->array, place);
        struct neighbour *n = &h->neighbours[place];
        if (place == h->place || !span_common_size(&span, &part)) continue;
        struct held_transfer *t = holding_add_transfer(h, &n->asked, c->array, span, place);
        if (t) {
            t->request = r;
            r->transfers++;
        }
        holding_tell(h, n->rank,
                     (struct array_message){MESSAGE_WANT, .want = {h->round, c->array->array->number, range}});
    }
    holding_drop_request(r);
}

static void end_request(struct array_holding *h, struct trap_request *r)
{
    struct trap_cache *c = r->cache;
    h->requests--;
    if (!r->pages) {
        c->missing_edges--;
        if (c->granule) (void)make_twin(h, c, r->first);
        return;
    }
    check(c->of[r->first].state == CHUNK_COMING);  // invariant 6
    array_memory_mark(&c->array->array->memory, page_of(c, r->first), r->size, r->pages);
    if (mprotect(r->pages, r->size, PROT_NONE) ||
        mremap(r->pages, r->size, r->size, MREMAP_MAYMOVE | MREMAP_FIXED, page_of(c, r->first)) == MAP_FAILED) {
        (void)holding_fail(h, HOLDING_NO_MEMORY);
        return;
    }
    r->pages = NULL;
    for (uint32_t k = r->first; k < r->first + r->count; k++) set_state(h, c, k, CHUNK_IDLE);
}

void holding_take_answer(struct array_holding *h, struct neighbour *n, const struct array_message *message)
{
    struct held_transfer *t = n->asked.first;
    struct trap_request *r = t->request;
    const uint64_t size = MIN(t->size - t->done, ARRAY_BLOCK);
    uintptr_t to = (uintptr_t)t->array->array->memory.bytes;
    if (message->answer.size != size || (message->bytes.size && message->bytes.size != size)) {
        (void)holding_blame(h, n->rank, 0);
        return;
    }
    if (r->pages) to += (uintptr_t)r->pages - (uintptr_t)page_of(r->cache, r->first);
    if (!holding_unpack(h, t->array, &t->walk, size, message->bytes.size ? message->bytes.data : NULL, (uint8_t *)to))
        return;
    holding_count_bytes(h, t->array, size);
    if ((t->done += size) < t->size) return;
    if (r->transfers == 1) end_request(h, r);
    holding_drop_transfer(&n->asked);
}

// ---- a run ----

bool holding_arm(struct array_holding *h, struct held_array *a)
{
    if (!a->cache && !open_cache(h, a)) return false;
    struct trap_cache *c = a->cache;
    c->is_outdated |= c->version != a->version;
    c->version = a->version;
    c->granule = a->granule;
    c->is_armed = true;
    c->scattered = 0;
    c->next = h->armed;
    h->armed = c;
    return true;
}

static void refresh_cache(struct array_holding *h, struct trap_cache *c)
{
    const uint32_t most = 1u << (CHUNK_SHIFT_MOST - c->shift);
    for (uint32_t k = 0; k < c->count; k++) c->of[k].ahead = c->of[k].state == CHUNK_USED;
    clear_chunks(h, c, 1 << CHUNK_IDLE | 1 << CHUNK_USED, false);
    for (uint32_t first = 0, end; first < c->count; first = MAX(end, first + 1)) {
        for (end = first; end < c->count && end - first < most && c->of[end].ahead; end++) c->of[end].ahead = 0;
        if (end > first && has_room(h, (uint64_t)(end - first) << c->shift)) ask_owners(h, c, first, end - first);
        if (c->of[first].state == CHUNK_EDGE) ask_owners(h, c, first, 1);
    }
}

void holding_prefetch(struct array_holding *h)
{
    const bool computes = h->piece_count > 0 || h->is_working;
    for (struct trap_cache *c = h->armed; c && computes; c = c->next) {
        if (c->is_outdated) refresh_cache(h, c);
        for (uint32_t k = 0; c->granule && !c->is_outdated && k < c->count; k++)
            if (c->of[k].state == CHUNK_EDGE) (void)make_twin(h, c, k);
        c->is_outdated = false;
    }
}

bool holding_has_edges(const struct array_holding *h)
{
    for (const struct trap_cache *c = h->armed; c; c = c->next)
        if (c->missing_edges) return false;
    return true;
}

static void patch_owners(struct array_holding *h, struct trap_cache *c, uint32_t chunk)
{
    const struct kernel_range range = range_of(c, chunk, 1);
    const struct kernel_span span = span_solid(range.begin, range.end);
    for (uint32_t place = 0; place < h->shares.count && !h->failure; place++) {
        const struct kernel_span part = holding_part(h, c->array, place);
        if (place == h->place || !span_common_size(&span, &part)) continue;
        struct held_transfer *t = holding_add_transfer(h, &h->neighbours[place].patches, c->array, span, place);
        if (!t || !(t->twin = malloc(t->size))) {
            (void)holding_fail(h, HOLDING_NO_MEMORY);
            return;
        }
        h->patches++;
        t->granule = c->granule;
        t->is_contested = true;
        struct span_walk w = t->walk;
        uint8_t *to = t->twin;
        for (struct kernel_range r; (r = span_walk_next(&w, UINT64_MAX)).end; to += r.end - r.begin)
            memcpy(to, c->of[chunk].twin + (r.begin - range.begin), r.end - r.begin);
    }
}

bool holding_disarm(struct array_holding *h)
{
    bool is_written = false;
    for (struct trap_cache *c; (c = h->armed); c->is_armed = false) {
        h->armed = c->next;
        is_written |= c->granule;
        for (uint32_t k = 0; c->twins && k < c->count; k++) {
            if (c->of[k].twin && c->granule) patch_owners(h, c, k);
            free_twin(h, c, k);
            if (c->of[k].state == CHUNK_TWINNED && protect(h, c, k, PROT_READ)) set_state(h, c, k, CHUNK_USED);
        }
    }
    return is_written;
}

// ---- traps ----

// Unless it doesn't fit, with a twin of each chunk that may be written.
static void fetch_rest(struct array_holding *h, struct trap_cache *c)
{
    const uint32_t most = 1u << (CHUNK_SHIFT_MOST - c->shift);
    uint64_t absent = 0;
    for (uint32_t k = 0; k < c->count; k++) absent += c->of[k].state == CHUNK_ABSENT;
    if (h->cached_chunks + absent > CACHED_MOST || !has_room(h, (c->granule ? 2 * absent : absent) << c->shift)) return;
    for (uint32_t first = 0, end; first < c->count; first = MAX(end, first + 1)) {
        for (end = first; end < c->count && end - first < most && c->of[end].state == CHUNK_ABSENT;) end++;
        if (end > first) ask_owners(h, c, first, end - first);
    }
}

static enum array_trap_answer fetch_chunk(struct array_holding *h, struct trap_cache *c, uint32_t chunk)
{
    const enum array_trap_answer answer = make_room(h, UINT64_C(1) << c->shift);
    const uint32_t most = MIN(c->of[chunk].ahead, 1u << (CHUNK_SHIFT_MOST - c->shift));
    uint32_t count = 1;
    if (answer != TRAP_REPEAT) return answer;
    while (count < most && c->of[chunk + count].state == CHUNK_ABSENT && has_room(h, (count + UINT64_C(1)) << c->shift))
        count++;
    c->of[chunk].ahead = 0;
    c->of[chunk + count].ahead = (uint16_t)(2 * count);
    ask_owners(h, c, chunk, count);
    if (!most && ++c->scattered == MAX(SCATTERED_LEAST, c->count / SCATTERED_PART)) fetch_rest(h, c);
    return TRAP_WAIT;
}

// Two threads that read may trap at once. The second one then makes a twin in vain.
static enum array_trap_answer trap_chunk(struct array_holding *h, struct trap_cache *c, uint32_t chunk)
{
    const uint8_t *state = &c->of[chunk].state;
    if (h->failure || h->is_halted) return TRAP_STRAY;
    if (*state == CHUNK_ABSENT) return fetch_chunk(h, c, chunk);
    if (*state == CHUNK_COMING) return TRAP_WAIT;
    if (*state == CHUNK_IDLE) {
        if (protect(h, c, chunk, PROT_READ)) set_state(h, c, chunk, CHUNK_USED);
    } else if (*state == CHUNK_USED) {
        // The chunk mustn't make way for its own twin, or it could be fetched for ever.
        set_state(h, c, chunk, CHUNK_TWINNED);
        const enum array_trap_answer answer = make_room(h, UINT64_C(1) << c->shift);
        set_state(h, c, chunk, CHUNK_USED);
        if (answer != TRAP_REPEAT) return answer;
        if (make_twin(h, c, chunk) && protect(h, c, chunk, PROT_READ | PROT_WRITE))
            set_state(h, c, chunk, CHUNK_TWINNED);
    }
    return h->failure ? TRAP_STRAY : TRAP_REPEAT;
}

enum array_trap_answer array_holding_trap(struct array_holding *h, uintptr_t address)
{
    for (struct trap_cache *c = h->armed; c; c = c->next) {
        const struct array_memory *m = &c->array->array->memory;
        if (address < (uintptr_t)m->pages || address >= (uintptr_t)m->end) continue;
        return trap_chunk(h, c, c->count - 1 - (uint32_t)(((uintptr_t)m->end - 1 - address) >> c->shift));
    }
    return TRAP_STRAY;
}

// The private copy of a tally has no number.
static struct trap_cache *find_cache(const struct array_holding *h, const struct mycel_array *a)
{
    return a->number ? h->arrays[a->number]->cache : NULL;
}

bool array_holding_allows(const struct array_holding *h, const struct mycel_array *a, uint64_t offset, bool writes)
{
    const struct trap_cache *c = find_cache(h, a);
    const enum chunk_state state = c ? c->of[chunk_at(c, offset)].state : CHUNK_OWN;
    return state <= CHUNK_EDGE || state == CHUNK_TWINNED || (state == CHUNK_USED && !writes);
}

enum array_trap_answer array_holding_obtain(struct array_holding *h, const struct mycel_array *a,
                                            struct kernel_range *r)
{
    struct trap_cache *c = find_cache(h, a);
    const uint32_t last = c ? chunk_at(c, r->end - 1) : 0;
    if (!c || !c->is_armed) return TRAP_REPEAT;
    for (uint32_t k = chunk_at(c, r->begin); k <= last; k++) {
        if (c->of[k].state < CHUNK_ABSENT || c->of[k].state > CHUNK_IDLE) continue;
        r->begin = MAX(r->begin, range_of(c, k, 1).begin);
        c->of[k].ahead = (uint16_t)MIN(last + 1 - k, UINT16_MAX);
        const enum array_trap_answer answer = trap_chunk(h, c, k);
        if (answer != TRAP_REPEAT) return answer;
    }
    return TRAP_REPEAT;
}

bool array_holding_publish(struct array_holding *h, const struct mycel_array *a, struct kernel_range r)
{
    struct trap_cache *c = find_cache(h, a);
    if (!c || !c->is_armed) return true;
    for (uint32_t k = chunk_at(c, r.begin); k <= chunk_at(c, r.end - 1); k++) {
        const struct kernel_range all = range_of(c, k, 1);
        if (c->of[k].state == CHUNK_USED && trap_chunk(h, c, k) != TRAP_REPEAT) return false;
        if (c->of[k].state == CHUNK_TWINNED &&
            !holding_fetch(h, c->array, (struct kernel_range){MAX(all.begin, r.begin), MIN(all.end, r.end)}))
            return false;
    }
    return true;
}
