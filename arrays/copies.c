#include "arrays/copies.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "core/check.h"

enum { NUMBERS_MAX = 1 << 24, UNUSED_UPDATES = 2, AHEAD_BYTES = 1 << 20 };

static const char invalid[] = "it got an invalid letter", no_memory[] = "it is out of memory";

static bool fail(struct array_copies *c, const char *why)
{
    if (!c->failure) c->failure = why;
    return false;
}

// ---- chunks ----

struct pages {
    uint8_t *begin;
    size_t size;
};

static struct pages pages_of(const struct array_copy *a, uint32_t first, uint32_t count)
{
    const struct array_memory *m = &a->array->memory;
    uint8_t *begin = first ? m->end - ((uint64_t)(a->chunks.count - first) << a->chunks.shift) : m->pages;
    return (struct pages){begin,
                          (size_t)(m->end - ((uint64_t)(a->chunks.count - first - count) << a->chunks.shift) - begin)};
}

static bool protect(struct array_copies *c, const struct array_copy *a, uint32_t first, uint32_t count, int rights)
{
    const struct pages p = pages_of(a, first, count);
    return !mprotect(p.begin, p.size, rights) || fail(c, "it is out of memory, or of mappings");
}

static int rights_of(enum array_chunk_state state)
{
    return state == CHUNK_OWN || state == CHUNK_TWINNED ? PROT_READ | PROT_WRITE
           : state == CHUNK_SHARED                      ? PROT_READ
                                                        : PROT_NONE;
}

static void set_state(struct array_copies *c, struct array_copy *a, uint32_t first, uint32_t count,
                      enum array_chunk_state state)
{
    for (uint32_t k = first; k < first + count; k++) {
        const struct array_range r = array_chunks_range(&a->chunks, k, 1);
        if (a->of[k].state == CHUNK_ABSENT) c->bytes += r.end - r.begin;
        if (state == CHUNK_ABSENT) c->bytes -= r.end - r.begin;
        a->of[k].state = (uint8_t)state;
        a->of[k].is_wanted = false;
        a->of[k].updates = 0;
    }
    (void)protect(c, a, first, count, rights_of(state));
}

static uint32_t count_absent(const struct array_copy *a, uint32_t first, uint32_t count)
{
    uint32_t absent = 0;
    for (uint32_t k = first; k < first + count; k++) absent += a->of[k].state == CHUNK_ABSENT;
    return absent;
}

// Gives those chunks that lack them these rights, or with `undoes` their own again.
static bool lend_rights(struct array_copies *c, const struct array_copy *a, struct array_range r, int rights,
                        bool undoes)
{
    for (uint32_t k = array_chunk_at(&a->chunks, r.begin); k <= array_chunk_at(&a->chunks, r.end - 1); k++) {
        const int own = rights_of(a->of[k].state);
        if (a->of[k].state == CHUNK_ABSENT) return fail(c, invalid);
        if ((own & rights) != rights && !protect(c, a, k, 1, undoes ? own : rights)) return false;
    }
    return true;
}

// ---- a GPU's copies ----

static bool outdate_gpu(struct array_copies *c, const struct array_copy *a, struct array_range r)
{
    return !c->devices || array_devices_note_write(c->devices, a->array, (struct kernel_range){r.begin, r.end}) ||
           fail(c, no_memory);
}

static bool fetch_from_gpu(struct array_copies *c, const struct array_copy *a, struct array_range r)
{
    return array_devices_fetch(c->devices, a->array, (struct kernel_range){r.begin, r.end}) ||
           fail(c, "its GPU has failed");
}

// ---- arrays and kernels ----

static bool make_room(struct array_copies *c, void **table, uint32_t *room, size_t each, uint32_t number)
{
    if (!number || number >= NUMBERS_MAX) return fail(c, invalid);
    if (number < *room) return true;
    uint8_t *grown = realloc(*table, 2 * (size_t)number * each);
    if (!grown) return fail(c, no_memory);
    memset(grown + *room * each, 0, (2 * number - *room) * each);
    *table = grown;
    *room = 2 * number;
    return true;
}

static struct array_copy *copy_of(const struct array_copies *c, uint32_t number)
{
    return number < c->array_room && c->arrays[number].array ? &c->arrays[number] : NULL;
}

static struct mycel_array *array_named(void *context, uint32_t number)
{
    const struct array_copy *a = copy_of(context, number);
    return a ? a->array : NULL;
}

static struct mycel_code *code_named(void *context, uint32_t number)
{
    const struct array_copies *c = context;
    return number < c->code_room ? c->codes[number] : NULL;
}

static bool add_array(struct array_copies *c, const struct array_letter *l)
{
    struct reader r = reader_over(l->bytes.data, l->bytes.size);
    struct array_copy a = {0};
    const uint64_t padded = read_u64(&r);
    if (!reader_finished(&r) || copy_of(c, l->number) || !array_chunks_cut(&a.chunks, l->at, padded, l->state) ||
        UINT64_C(1) << a.chunks.shift < (uint64_t)getpagesize())
        return fail(c, invalid);
    if (!make_room(c, (void **)&c->arrays, &c->array_room, sizeof *c->arrays, l->number)) return false;
    a.of = calloc(a.chunks.count + 1, sizeof *a.of);
    a.array = a.of ? array_new(l->at, padded, l->count, false) : NULL;
    if (!a.array) return free(a.of), fail(c, no_memory);
    a.array->number = l->number;
    c->arrays[l->number] = a;
    return true;
}

static void free_array(struct array_copies *c, struct array_copy *a)
{
    for (uint32_t k = 0; k < a->chunks.count; k++) {
        const struct array_range r = array_chunks_range(&a->chunks, k, 1);
        if (a->of[k].state != CHUNK_ABSENT) c->bytes -= r.end - r.begin;
        free(a->of[k].twin);
    }
    if (c->devices && a->array) array_devices_forget(c->devices, a->array, NULL);
    array_release(a->array);
    free(a->of);
    *a = (struct array_copy){0};
}

static bool add_code(struct array_copies *c, const struct array_letter *l)
{
    if (code_named(c, l->number)) return fail(c, invalid);
    if (!make_room(c, (void **)&c->codes, &c->code_room, sizeof(struct mycel_code *), l->number)) return false;
    return !array_code_new(l->bytes, &c->codes[l->number]) || fail(c, "it can't read the kernel");
}

static void free_code(struct array_copies *c, uint32_t number)
{
    if (c->devices) array_devices_forget(c->devices, NULL, c->codes[number]);
    array_code_release(c->codes[number]);
    c->codes[number] = NULL;
}

static void free_all(struct array_copies *c)
{
    for (uint32_t number = 0; number < c->array_room; number++) free_array(c, &c->arrays[number]);
    for (uint32_t number = 0; number < c->code_room; number++) free_code(c, number);
    free(c->arrays);
    free((void *)c->codes);
    c->arrays = NULL;
    c->codes = NULL;
    c->array_room = c->code_room = 0;
}

void array_copies_free(struct array_copies *c)
{
    array_operation_free(c->run);
    free_all(c);
    array_stream_free(&c->out);
    *c = (struct array_copies){0};
}

// ---- letters about chunks ----

// During a run they are filled elsewhere, and then moved into their place.
static bool place_chunks(struct array_copies *c, struct array_copy *a, const struct array_letter *l)
{
    const uint32_t first = (uint32_t)l->at, count = (uint32_t)l->count;
    const struct array_range r = array_chunks_range(&a->chunks, first, count);
    const struct pages p = pages_of(a, first, count);
    if ((l->bytes.size && l->bytes.size != r.end - r.begin) || count_absent(a, first, count) != count ||
        l->state != (c->run ? CHUNK_IDLE : CHUNK_OWN))
        return fail(c, invalid);
    uint8_t *to = c->run ? mmap(NULL, p.size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0) : p.begin;
    if (to == MAP_FAILED) return fail(c, no_memory);
    if (!c->run && !protect(c, a, first, count, PROT_READ | PROT_WRITE)) return false;
    array_memory_mark(&a->array->memory, p.begin, p.size, to);
    if (l->bytes.size) memcpy(to + (a->array->memory.bytes + r.begin - p.begin), l->bytes.data, l->bytes.size);
    if (c->run && (mprotect(to, p.size, PROT_NONE) ||
                   mremap(to, p.size, p.size, MREMAP_MAYMOVE | MREMAP_FIXED, p.begin) == MAP_FAILED))
        return munmap(to, p.size), fail(c, no_memory);
    set_state(c, a, first, count, (enum array_chunk_state)l->state);
    if (!c->run && l->bytes.size) array_memory_join_pages(p.begin, p.size);
    if (c->run) a->of[first + count].ahead = (uint16_t)MIN(2 * count, MAX(AHEAD_BYTES >> a->chunks.shift, 1));
    return true;
}

static bool change_state(struct array_copies *c, struct array_copy *a, const struct array_letter *l)
{
    const uint32_t first = (uint32_t)l->at, count = (uint32_t)l->count;
    const struct pages p = pages_of(a, first, count);
    if (l->state > CHUNK_OWN || count_absent(a, first, count)) return fail(c, invalid);
    set_state(c, a, first, count, (enum array_chunk_state)l->state);
    if (l->state == CHUNK_ABSENT && !outdate_gpu(c, a, array_chunks_range(&a->chunks, first, count))) return false;
    return l->state == CHUNK_OWN || !madvise(p.begin, p.size, MADV_DONTNEED) || fail(c, no_memory);
}

static bool apply_diff(struct array_copies *c, struct array_copy *a, const struct array_letter *l)
{
    struct chunk_copy *chunk = &a->of[l->at];
    const struct array_range r = array_chunks_range(&a->chunks, (uint32_t)l->at, 1);
    if (chunk->state < CHUNK_IDLE || !array_diff_is_valid(l->bytes, r.end - r.begin)) return fail(c, invalid);
    if (!protect(c, a, (uint32_t)l->at, 1, PROT_READ | PROT_WRITE)) return false;
    array_diff_apply(l->bytes, a->array->memory.bytes + r.begin);
    const struct array_range changed = array_diff_span(l->bytes, r.end - r.begin);
    if (!outdate_gpu(c, a, (struct array_range){r.begin + changed.begin, r.begin + changed.end})) return false;
    if (chunk->updates < UNUSED_UPDATES) chunk->updates += !chunk->updates || chunk->updated_run != c->runs;
    chunk->updated_run = c->runs;
    chunk->state = CHUNK_IDLE;
    a->needs_look |= chunk->updates == UNUSED_UPDATES;
    return protect(c, a, (uint32_t)l->at, 1, PROT_NONE);
}

// A twin is sent in place of its chunk, which the kernel may be writing.
static bool send_bytes(struct array_copies *c, struct array_copy *a, const struct array_letter *l)
{
    const struct array_range r = {l->at, l->at + l->count};
    const uint32_t first = array_chunk_at(&a->chunks, r.begin), last = array_chunk_at(&a->chunks, r.end - 1);
    const uint8_t *bytes = a->array->memory.bytes + r.begin;
    uint8_t *joined = NULL;
    for (uint32_t k = first, end; k <= last; k = end + 1) {
        for (end = k; end <= last && a->of[end].state == CHUNK_OWN;) end++;
        if (end > k && c->devices && !fetch_from_gpu(c, a, array_chunks_range(&a->chunks, k, end - k))) return false;
        if (end > k && l->state) set_state(c, a, k, end - k, CHUNK_SHARED);
    }
    if (!lend_rights(c, a, r, PROT_READ, false)) return false;
    for (uint32_t k = first; k <= last && !joined; k++)
        if (a->of[k].twin && !(joined = malloc(l->count))) return fail(c, no_memory);
    for (uint32_t k = first; k <= last && joined; k++) {
        const struct array_range one = array_chunks_range(&a->chunks, k, 1);
        const uint64_t begin = MAX(one.begin, r.begin), end = MIN(one.end, r.end);
        memcpy(joined + (begin - r.begin),
               a->of[k].twin ? a->of[k].twin + (begin - one.begin) : bytes + (begin - r.begin), end - begin);
    }
    array_stream_put(&c->out, (struct array_letter){LETTER_DATA, .count = l->count,
                                                    .bytes = array_unless_zeros(joined ? joined : bytes, l->count)});
    free(joined);
    return lend_rights(c, a, r, PROT_READ, true);
}

static bool write_range(struct array_copies *c, const struct array_copy *a, const struct array_letter *l)
{
    const struct array_range r = {l->at, l->at + l->count};
    if (l->bytes.size != l->count) return fail(c, invalid);
    if (!lend_rights(c, a, r, PROT_READ | PROT_WRITE, false)) return false;
    memcpy(a->array->memory.bytes + r.begin, l->bytes.data, l->count);
    return outdate_gpu(c, a, r) && lend_rights(c, a, r, PROT_READ | PROT_WRITE, true);
}

// ---- runs ----

static bool begin_run(struct array_copies *c, const struct array_letter *l)
{
    struct array_operation *op = array_run_read(l->bytes, (struct array_names){array_named, code_named, c});
    if (!op || l->state > RUN_BORDERS_FIRST || !l->count || l->at > op->blocks || l->count > op->blocks - l->at)
        return array_operation_free(op), fail(c, invalid);
    c->run = op;
    c->first = (uint32_t)l->at;
    c->count = (uint32_t)l->count;
    c->company = (enum array_company)l->state;
    c->runs++;
    for (uint32_t number = 0; number < c->array_room && op->flags & MYCEL_CALL_STORED_POINTERS; number++) {
        const struct mycel_array *a = c->arrays[number].array;
        if (a && a->address != (uintptr_t)a->memory.bytes)
            return fail(c, "it can't put the arrays at the addresses that stored pointers have");
    }
    return true;
}

enum array_trap_answer array_copies_trap(struct array_copies *c, uintptr_t address)
{
    struct array_copy *a = c->arrays;
    while (a < c->arrays + c->array_room &&
           (!a->array || address < (uintptr_t)a->array->memory.pages || address >= (uintptr_t)a->array->memory.end))
        a++;
    if (a == c->arrays + c->array_room || !c->company || c->has_sent_borders || c->failure) return TRAP_STRAY;
    const uint32_t k =
        a->chunks.count - 1 - (uint32_t)(((uintptr_t)a->array->memory.end - 1 - address) >> a->chunks.shift);
    const struct array_range r = array_chunks_range(&a->chunks, k, 1);
    struct chunk_copy *chunk = &a->of[k];
    if (chunk->state == CHUNK_ABSENT && !chunk->is_wanted) {
        array_stream_put(&c->out, (struct array_letter){LETTER_WANT, .number = a->array->number, .at = k,
                                                        .count = MAX(chunk->ahead, 1)});
        chunk->is_wanted = true;
        chunk->ahead = 0;
    }
    if (chunk->state == CHUNK_ABSENT) return TRAP_WAIT;
    // Two threads that read may trap at once. The second one then makes a twin in vain.
    if (chunk->state == CHUNK_SHARED) {
        if (!(chunk->twin = malloc(r.end - r.begin))) return fail(c, no_memory), TRAP_STRAY;
        memcpy(chunk->twin, a->array->memory.bytes + r.begin, r.end - r.begin);
        a->needs_look = true;
    }
    if (chunk->state == CHUNK_SHARED || chunk->state == CHUNK_IDLE)
        set_state(c, a, k, 1, chunk->state == CHUNK_IDLE ? CHUNK_SHARED : CHUNK_TWINNED);
    return c->failure ? TRAP_STRAY : TRAP_REPEAT;
}

enum array_trap_answer array_copies_obtain(struct array_copies *c, const struct mycel_array *a, struct kernel_range *r)
{
    struct array_copy *copy = copy_of(c, a->number);
    const uint32_t last = array_chunk_at(&copy->chunks, r->end - 1);
    for (uint32_t k = array_chunk_at(&copy->chunks, r->begin); k <= last; k++) {
        struct chunk_copy *chunk = &copy->of[k];
        if (chunk->state != CHUNK_ABSENT && chunk->state != CHUNK_IDLE) continue;
        r->begin = MAX(r->begin, array_chunks_range(&copy->chunks, k, 1).begin);
        chunk->ahead = (uint16_t)MIN(last + 1 - k, MAX(AHEAD_BYTES >> copy->chunks.shift, 1));
        const enum array_trap_answer answer = array_copies_trap(c, (uintptr_t)a->memory.bytes + r->begin);
        if (answer != TRAP_REPEAT) return answer;
    }
    return TRAP_REPEAT;
}

bool array_copies_publish(struct array_copies *c, struct mycel_array *a, struct kernel_range r)
{
    const struct array_copy *copy = copy_of(c, a->number);
    for (uint32_t k = array_chunk_at(&copy->chunks, r.begin); k <= array_chunk_at(&copy->chunks, r.end - 1); k++) {
        const struct array_range all = array_chunks_range(&copy->chunks, k, 1);
        const struct array_range written = {MAX(all.begin, r.begin), MIN(all.end, r.end)};
        if (copy->of[k].state == CHUNK_OWN) continue;
        const bool is_writable = copy->of[k].state == CHUNK_TWINNED ||
                                 array_copies_trap(c, (uintptr_t)a->memory.bytes + written.begin) == TRAP_REPEAT;
        if (!is_writable || !fetch_from_gpu(c, copy, written)) return false;
    }
    return true;
}

enum array_chunk_state array_copies_state(const struct array_copies *c, const struct mycel_array *a, uint64_t offset)
{
    const struct array_copy *copy = copy_of(c, a->number);
    check(copy && offset < a->memory.size);
    return (enum array_chunk_state)copy->of[array_chunk_at(&copy->chunks, offset)].state;
}

static void report_chunks(struct array_copies *c, struct array_copy *a)
{
    uint8_t *diff = malloc(array_diff_most(MIN(a->chunks.size, UINT64_C(1) << a->chunks.shift)));
    a->needs_look = false;
    if (!diff) (void)fail(c, no_memory);
    for (uint32_t k = 0; diff && k < a->chunks.count; k++) {
        struct chunk_copy *chunk = &a->of[k];
        struct array_letter l = {LETTER_UNUSED, .number = a->array->number, .at = k};
        if (chunk->state == CHUNK_IDLE && chunk->updates == UNUSED_UPDATES) array_stream_put(&c->out, l);
        if (chunk->state != CHUNK_TWINNED) continue;
        const struct array_range r = array_chunks_range(&a->chunks, k, 1);
        l.type = LETTER_DIFF;
        l.bytes =
            (struct slice){diff, array_diff_find(diff, a->array->memory.bytes + r.begin, chunk->twin, r.end - r.begin)};
        if (l.bytes.size) array_stream_put(&c->out, l);
        free(chunk->twin);
        chunk->twin = NULL;
        set_state(c, a, k, 1, CHUNK_SHARED);
    }
    free(diff);
}

static void report_arrays(struct array_copies *c)
{
    for (uint32_t number = 0; number < c->array_room; number++)
        if (c->arrays[number].needs_look) report_chunks(c, &c->arrays[number]);
}

bool array_copies_allow(const struct array_copies *c, const struct mycel_array *a, struct kernel_range r, bool writes)
{
    const struct array_copy *copy = copy_of(c, a->number);
    if (r.begin == r.end) return true;
    for (uint32_t k = array_chunk_at(&copy->chunks, r.begin); k <= array_chunk_at(&copy->chunks, r.end - 1); k++)
        if (writes ? copy->of[k].state != CHUNK_OWN : rights_of(copy->of[k].state) == PROT_NONE) return false;
    return true;
}

void array_copies_send_borders(struct array_copies *c)
{
    check(c->company == RUN_BORDERS_FIRST && !c->has_sent_borders);
    report_arrays(c);
    if (!c->failure) array_stream_put(&c->out, (struct array_letter){.type = LETTER_BORDERS});
    c->has_sent_borders = true;
}

void array_copies_end_run(struct array_copies *c, uint64_t took_ns, struct slice totals, const char *fault)
{
    check(c->run);
    if (c->company && !fault) report_arrays(c);
    if (fault) totals = (struct slice){(const uint8_t *)fault, strlen(fault)};
    if (!c->failure)
        array_stream_put(&c->out,
                         (struct array_letter){fault ? LETTER_FAULT : LETTER_DONE, .at = took_ns, .bytes = totals});
    array_operation_free(c->run);
    c->run = NULL;
    c->company = RUN_ALONE;
    c->has_sent_borders = false;
}

// ---- all letters ----

static bool take_about_array(struct array_copies *c, const struct array_letter *l)
{
    struct array_copy *a = copy_of(c, l->number);
    const bool counts_bytes = l->type == LETTER_READ || l->type == LETTER_WRITE;
    const uint64_t has = !a ? 0 : counts_bytes ? a->chunks.size : a->chunks.count;
    const uint64_t count = l->type == LETTER_DIFF ? 1 : l->count;
    if (a && l->type == LETTER_FREE) return free_array(c, a), true;
    if (!count || l->at >= has || count > has - l->at) return fail(c, invalid);
    switch (l->type) {
    case LETTER_CHUNKS: return place_chunks(c, a, l);
    case LETTER_STATE: return change_state(c, a, l);
    case LETTER_WRITE: return write_range(c, a, l);
    case LETTER_READ: return count <= ARRAY_LETTER_MAX ? send_bytes(c, a, l) : fail(c, invalid);
    case LETTER_DIFF: return apply_diff(c, a, l);
    default: return fail(c, invalid);
    }
}

void array_copies_take(struct array_copies *c, const struct array_letter *l)
{
    const bool is_echoed = l->type == LETTER_PING || l->type == LETTER_MARK || l->type == LETTER_RESET;
    check(!c->has_sent_borders);
    if (c->run && l->type != LETTER_CHUNKS && l->type != LETTER_READ) (void)fail(c, invalid);
    if (c->failure) return;
    if (l->type == LETTER_RESET) free_all(c);
    if (is_echoed) {
        array_stream_put(&c->out, (struct array_letter){.type = l->type});
    } else if (l->type == LETTER_UNLOAD && code_named(c, l->number)) {
        free_code(c, l->number);
    } else {
        (void)(l->type == LETTER_ARRAY  ? add_array
               : l->type == LETTER_CODE ? add_code
               : l->type == LETTER_RUN  ? begin_run
                                        : take_about_array)(c, l);
    }
    if (c->out.has_failed) (void)fail(c, no_memory);
}
