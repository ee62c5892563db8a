#include "arrays/directory.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "arrays/copies.h"
#include "core/check.h"

enum { LETTER_BYTES = 256 << 10, FETCH_BYTES = 1 << 20 };

// A READ that awaits its DATA.
struct directory_read {
    struct directory_read *next;
    uint64_t size;
    uint8_t *to;  // NULL: it is a fetch of ..
    bool is_zeroed;
    uint32_t number, first, count, holder;
};

// A holder's DIFF, or without bytes its UNUSED.
struct directory_note {
    struct directory_note *next, *next_of_chunk;
    uint32_t number, chunk, holder;
    size_t size;
    uint8_t bytes[];
};

static uint32_t bit(uint32_t holder)
{
    return UINT32_C(1) << holder;
}

static void tell(struct directory *d, uint32_t holders, struct array_letter letter)
{
    for (; holders; holders &= holders - 1) {
        array_stream_put(&d->out[__builtin_ctz(holders)], letter);
        d->has_failed |= d->out[__builtin_ctz(holders)].has_failed;
    }
}

// ---- entries ----

struct directory_entry *directory_entry(const struct directory *d, const struct mycel_array *a)
{
    return a && a->number ? &d->entries[a->number] : NULL;
}

static struct directory_entry *add_entry(struct directory *d, struct mycel_array *a)
{
    uint32_t number = MAX(d->free_from, 1);
    while (number < d->room && d->entries[number].array) number++;
    if (number >= d->room) {
        struct directory_entry *grown = realloc(d->entries, 2 * (size_t)number * sizeof *grown);
        if (!grown) return d->has_failed = true, NULL;
        memset(grown + d->room, 0, (2 * number - d->room) * sizeof *grown);
        d->entries = grown;
        d->room = 2 * number;
    }
    d->free_from = a->number = number;
    d->entries[number].array = array_hold(a);
    return &d->entries[number];
}

static void clean(struct directory *d, struct directory_entry *e)
{
    if (e->is_dirty) d->dirty_bytes -= e->array->memory.size;
    e->is_dirty = e->is_used = false;
}

void directory_undeal(struct directory *d, struct directory_entry *e)
{
    tell(d, e->known, (struct array_letter){LETTER_FREE, .number = e->array->number});
    free(e->of);
    e->of = NULL;
    e->known = e->dealt = 0;
}

void directory_open(struct directory *d, struct mycel_array *a, bool is_open)
{
    struct directory_entry *e = a->number ? directory_entry(d, a) : add_entry(d, a);
    if (!e || e->is_open == is_open) return;
    e->is_open = is_open;
    d->bytes = is_open ? d->bytes + a->memory.size : d->bytes - a->memory.size;
    if (is_open) return;
    clean(d, e);
    directory_undeal(d, e);
}

void directory_remove(struct directory *d, struct mycel_array *a)
{
    struct directory_entry *e = directory_entry(d, a);
    if (!e) return;
    check(!e->is_open && !e->of);
    d->free_from = MIN(d->free_from, a->number);
    *e = (struct directory_entry){0};
    a->number = 0;
    array_release(a);
}

void directory_use(struct directory *d, struct directory_entry *e, bool writes)
{
    check(e->of && e->dealt == e->chunks.count);
    if (writes && !e->is_dirty) d->dirty_bytes += e->array->memory.size;
    e->is_dirty |= writes;
    e->is_used = true;
}

// ---- dealing ----

static uint32_t target_of(const struct directory_entry *e, const struct spread_plan *plan, uint32_t chunk)
{
    const struct array_range r = array_chunks_range(&e->chunks, chunk, 1);
    const double middle = (double)(r.begin + r.end) / 2 / (double)e->chunks.size;
    uint32_t place = 0;
    while (place + 1 < plan->count && middle > plan->ends[place]) place++;
    return plan->holders[place];
}

static bool announce(struct directory *d, struct directory_entry *e, uint32_t holders)
{
    const struct array_memory *m = &e->array->memory;
    const uint64_t padded = (uint64_t)(m->end - m->bytes);
    uint8_t bytes[8];
    struct writer w = writer_over(bytes, sizeof bytes);
    if (!e->of && array_chunks_cut(&e->chunks, m->size, padded, MAX(d->shift, ARRAY_CHUNK_SHIFT_LEAST)))
        e->of = calloc(e->chunks.count + 1, sizeof *e->of);
    if (!e->of) return d->has_failed = true, false;
    write_u64(&w, padded);
    tell(d, holders & ~e->known,
         (struct array_letter){
             LETTER_ARRAY, (uint8_t)e->chunks.shift, e->array->number, m->size, e->array->address, {bytes, w.size}});
    e->known |= holders;
    return true;
}

bool directory_deal(struct directory *d, struct directory_entry *e, const struct spread_plan *plan)
{
    const uint32_t holders = spread_mask(plan);
    if ((!e->of || holders & ~e->known) && !announce(d, e, holders)) return false;
    while (e->dealt < e->chunks.count) {
        const uint32_t first = e->dealt, target = target_of(e, plan, first), had = e->of[first].holders;
        const uint32_t most = MIN(e->chunks.count - first, MAX((uint32_t)LETTER_BYTES >> e->chunks.shift, 1));
        struct array_letter l = {LETTER_STATE, CHUNK_ABSENT, e->array->number, .at = first, .count = 1};
        check(!e->is_dirty);
        if (array_stream_pending(&d->out[target]).size > ARRAY_BACKLOG) return false;
        while (l.count < most && e->of[first + l.count].holders == had &&
               target_of(e, plan, first + (uint32_t)l.count) == target)
            l.count++;
        tell(d, had & ~bit(target), l);
        l.state = CHUNK_OWN;
        if (!(had & bit(target))) {
            const struct array_range r = array_chunks_range(&e->chunks, first, (uint32_t)l.count);
            l.type = LETTER_CHUNKS;
            l.bytes = array_unless_zeros(e->array->memory.bytes + r.begin, e->has_bytes ? r.end - r.begin : 0);
        }
        tell(d, bit(target), l);
        for (; l.count; l.count--) e->of[e->dealt++].holders = bit(target);
    }
    return true;
}

void directory_replan(struct directory *d, const struct spread_plan *plan)
{
    const uint32_t holders = spread_mask(plan);
    for (struct directory_entry *e = d->entries; e < d->entries + d->room; e++) {
        if (!e->of) continue;
        check(!e->is_used);
        e->known &= holders;
        e->dealt = 0;
        for (uint32_t k = 0; k < e->chunks.count; k++) e->of[k].holders &= holders;
        if (e->chunks.shift < d->shift) directory_undeal(d, e);
    }
}

// ---- writing and reading ----

// The end of the bytes from `begin` on whose chunks have the same holders.
static uint64_t end_of_alike(const struct directory_entry *e, struct array_range r)
{
    uint32_t k = array_chunk_at(&e->chunks, r.begin);
    const uint32_t holders = e->of[k].holders;
    uint64_t end = array_chunks_range(&e->chunks, k, 1).end;
    while (end < r.end && end - r.begin < LETTER_BYTES && e->of[++k].holders == holders)
        end = array_chunks_range(&e->chunks, k, 1).end;
    return MIN(end, r.end);
}

void directory_write(struct directory *d, const struct directory_entry *e, uint64_t offset, struct slice bytes)
{
    for (uint64_t at = offset, end; e->of && at < offset + bytes.size; at = end) {
        end = end_of_alike(e, (struct array_range){at, offset + bytes.size});
        tell(d, e->of[array_chunk_at(&e->chunks, at)].holders,
             (struct array_letter){
                 LETTER_WRITE, 0, e->array->number, at, end - at, {bytes.data + (at - offset), end - at}});
    }
}

static void ask(struct directory *d, uint32_t holder, struct array_letter letter, struct directory_read read)
{
    struct directory_read *r = malloc(sizeof *r);
    d->has_failed |= !r;
    if (!r) return;
    *r = read;
    r->size = letter.count;
    *(d->reads[holder].first ? &d->reads[holder].last->next : &d->reads[holder].first) = r;
    d->reads[holder].last = r;
    d->reading++;
    tell(d, bit(holder), letter);
}

static void read_range(struct directory *d, const struct directory_entry *e, struct array_range range,
                       struct directory_read read)
{
    for (uint64_t at = range.begin, end; at < range.end; read.to += end - at, at = end) {
        const uint32_t holders = e->of[array_chunk_at(&e->chunks, at)].holders;
        check(holders);
        end = end_of_alike(e, (struct array_range){at, range.end});
        ask(d, (uint32_t)__builtin_ctz(holders),
            (struct array_letter){LETTER_READ, .number = e->array->number, .at = at, .count = end - at}, read);
    }
}

void directory_read(struct directory *d, const struct directory_entry *e, struct array_range range, uint8_t *to)
{
    if (e->is_dirty)
        read_range(d, e, range, (struct directory_read){.to = to});
    else if (range.end > range.begin)
        memcpy(to, e->array->memory.bytes + range.begin, range.end - range.begin);
}

void directory_checkpoint_begin(struct directory *d)
{
    for (struct directory_entry *e = d->entries; e < d->entries + d->room; e++) {
        const struct array_memory *m = e->is_dirty ? &e->array->memory : NULL;
        if (!m || !m->size) continue;
        if (array_memory_map(&e->next, m->size, (uint64_t)(m->end - m->bytes), 0, true))
            read_range(d, e, (struct array_range){0, m->size},
                       (struct directory_read){.to = e->next.bytes, .is_zeroed = true});
        else
            d->has_failed = true;
    }
}

void directory_checkpoint_end(struct directory *d)
{
    check(!d->reading && !d->has_failed);
    for (struct directory_entry *e = d->entries; e < d->entries + d->room; e++) {
        if (e->next.bytes) array_memory_replace(&e->array->memory, &e->next);
        e->has_bytes |= e->is_dirty;
        clean(d, e);
    }
}

// ---- letters of holders ----

static bool take_data(struct directory *d, uint32_t holder, const struct array_letter *l)
{
    struct directory_read *r = d->reads[holder].first;
    if (!r || l->count != r->size || (l->bytes.size && l->bytes.size != r->size)) return false;
    if (r->to && l->bytes.size) memcpy(r->to, l->bytes.data, r->size);
    if (r->to && !l->bytes.size && !r->is_zeroed) memset(r->to, 0, r->size);
    if (!r->to) {
        tell(d, bit(r->holder),
             (struct array_letter){LETTER_CHUNKS, CHUNK_IDLE, r->number, r->first, r->count, l->bytes});
        d->exchanged += l->bytes.size;
    }
    for (uint32_t k = r->first; k < r->first + r->count; k++) {
        d->entries[r->number].of[k].holders |= bit(r->holder);
        d->entries[r->number].of[k].coming &= ~bit(r->holder);
    }
    d->reads[holder].first = r->next;
    d->reading--;
    free(r);
    return true;
}

// The chunk may be on its way already, ahead of another one.
static void fetch(struct directory *d, struct directory_entry *e, uint32_t holder, const struct array_letter *l)
{
    const uint32_t first = (uint32_t)l->at, source = (uint32_t)__builtin_ctz(e->of[first].holders);
    const uint64_t most = MIN(MIN(l->count, e->chunks.count - first), MAX((uint64_t)FETCH_BYTES >> e->chunks.shift, 1));
    uint32_t count = 0;
    for (struct directory_chunk *c = e->of + first;
         count < most && c->holders & bit(source) && !((c->holders | c->coming) & bit(holder)); c++, count++)
        c->coming |= bit(holder);
    if (!count) return;
    d->has_fetched = true;
    const struct array_range r = array_chunks_range(&e->chunks, first, count);
    ask(d, source, (struct array_letter){LETTER_READ, 1, l->number, .at = r.begin, .count = r.end - r.begin},
        (struct directory_read){.number = l->number, .first = first, .count = count, .holder = holder});
}

static bool add_note(struct directory *d, struct directory_entry *e, uint32_t holder, const struct array_letter *l,
                     struct directory_race *race)
{
    struct directory_chunk *c = &e->of[l->at];
    const struct array_range r = array_chunks_range(&e->chunks, (uint32_t)l->at, 1);
    if (!(c->holders & bit(holder))) return false;
    if (l->type == LETTER_DIFF ? !array_diff_is_valid(l->bytes, r.end - r.begin) : l->bytes.size != 0) return false;
    for (const struct directory_note *n = c->notes; n; n = n->next_of_chunk) {
        uint64_t offset;
        if (n->holder == holder) return false;
        if (array_diffs_clash((struct slice){n->bytes, n->size}, l->bytes, &offset))
            *race = (struct directory_race){e->array, r.begin + offset, {n->holder, holder}};
    }
    struct directory_note *n = malloc(sizeof *n + l->bytes.size);
    d->has_failed |= !n;
    if (!n) return true;
    *n = (struct directory_note){d->notes, c->notes, l->number, (uint32_t)l->at, holder, l->bytes.size};
    if (n->size) memcpy(n->bytes, l->bytes.data, n->size);
    d->notes = c->notes = n;
    return true;
}

bool directory_take(struct directory *d, uint32_t holder, const struct array_letter *l, struct directory_race *race)
{
    if (l->type == LETTER_DATA) return take_data(d, holder, l);
    struct directory_entry *e = l->number < d->room ? &d->entries[l->number] : NULL;
    if (!e || !(e->known & bit(holder)) || e->dealt < e->chunks.count || l->at >= e->chunks.count) return false;
    if (l->type == LETTER_WANT) return fetch(d, e, holder, l), l->count;
    return (l->type == LETTER_UNUSED || (l->type == LETTER_DIFF && e->is_dirty)) && add_note(d, e, holder, l, race);
}

static void free_notes(struct directory *d)
{
    for (struct directory_note *n; (n = d->notes); free(n)) {
        d->entries[n->number].of[n->chunk].notes = NULL;
        d->notes = n->next;
    }
}

void directory_meet(struct directory *d)
{
    check(!d->reading);
    for (int pass = 0; pass < 3; pass++) {
        for (const struct directory_note *n = d->notes; n; n = n->next) {
            struct directory_chunk *c = &d->entries[n->number].of[n->chunk];
            const uint32_t others = c->holders & ~bit(n->holder);
            struct array_letter l = {LETTER_STATE, CHUNK_ABSENT, n->number, .at = n->chunk, .count = 1};
            if (pass == 0 && !n->size && others) {
                c->holders = others;
                tell(d, bit(n->holder), l);
            } else if (pass == 1 && n->size) {
                tell(d, others, (struct array_letter){LETTER_DIFF, 0, n->number, n->chunk, 0, {n->bytes, n->size}});
                d->exchanged += n->size * (uint64_t)__builtin_popcount(others);
            } else if (pass == 2 && !n->size && __builtin_popcount(c->holders) == 1) {
                l.state = CHUNK_OWN;
                tell(d, c->holders, l);
            }
        }
    }
    free_notes(d);
}

// ---- the end ----

void directory_reset(struct directory *d)
{
    free_notes(d);
    for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++)
        for (struct directory_read *r; (r = d->reads[holder].first); free(r)) d->reads[holder].first = r->next;
    d->reading = 0;
    for (struct directory_entry *e = d->entries; e < d->entries + d->room; e++) {
        if (!e->array) continue;
        e->known = 0;
        clean(d, e);
        directory_undeal(d, e);
        array_memory_unmap(&e->next);
    }
    d->has_failed = false;
}

void directory_free(struct directory *d)
{
    directory_reset(d);
    for (struct directory_entry *e = d->entries; e < d->entries + d->room; e++) array_release(e->array);
    for (uint32_t holder = 0; holder < ARRAY_HOLDERS_MAX; holder++) array_stream_free(&d->out[holder]);
    free(d->entries);
}
