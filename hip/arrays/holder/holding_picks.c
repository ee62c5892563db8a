// The messages about single elements (holding_elements.c): a PICK asks their owner for them, and a STORE changes them.
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/common/digest.h"
#include "hip/arrays/holder/holding_parts.h"
#include "core/check.h"

enum { RANGE_MOST = 2 << 10 };  // bytes

// ---- making them ----

void holding_send_elements(struct array_holding *h, struct element_message *m)
{
    if (!m->size) return;
    struct neighbour *n = &h->neighbours[m->place];
    const uint32_t array = m->array->array->number;
    const struct array_message pick = {MESSAGE_PICK, .pick = {h->round, array}, .bytes = {m->bytes, m->size}};
    const struct array_message store = {MESSAGE_STORE, .store = {array, m->array->granule}, .bytes = pick.bytes};
    const bool is_pick = m->type == MESSAGE_PICK;
    if (!array_messages_add(is_pick ? &n->picks : &n->stores, is_pick ? &pick : &store))
        (void)holding_fail(h, HOLDING_NO_MEMORY);
    if (is_pick) holding_tell(h, n->rank, pick);
    h->requests += is_pick;
    m->end = m->picked = m->size = 0;
}

static bool has_byte(const struct kernel_span *span, uint64_t offset)
{
    const struct kernel_range r = span_run_from(span, offset);
    return r.end && r.begin == offset;
}

// Begins another message, unless this one is for the byte's owner.
static void address_owner(struct array_holding *h, struct element_message *m, const struct held_array *a,
                          uint64_t offset)
{
    if (m->array == a && has_byte(&m->part, offset)) return;
    holding_send_elements(h, m);
    m->array = a;
    for (uint32_t tried = 0; tried < h->shares.count; tried++) {
        m->place = (m->place + 1) % h->shares.count;
        m->part = holding_part(h, a, m->place);
        if (has_byte(&m->part, offset)) break;
    }
    check(has_byte(&m->part, offset) && m->place != h->place);
}

// A change counts as work of the holder that has made it, and not of the owner.
static uint64_t digest_if_traced(const struct array_holding *h, const struct held_array *a, struct kernel_range r,
                                 const uint8_t *bytes)
{
    return h->is_traced ? array_digest(bytes, r, a->array->number) : 0;
}

void holding_add_elements(struct array_holding *h, struct element_message *m, const struct held_array *a,
                          struct kernel_range r, const uint8_t *now, const uint8_t *old)
{
    if (now) h->moved_digest += digest_if_traced(h, a, r, now) - digest_if_traced(h, a, r, old);
    for (uint64_t at = r.begin; at < r.end; at = m->end) {
        address_owner(h, m, a, at);
        const uint64_t end = MIN(r.end, span_run_from(&m->part, at).end), size = MIN(end - at, RANGE_MOST);
        const uint64_t needed = 2 * (ARRAY_NUMBER_MAX + (now ? size : 0));
        if (m->size + needed > sizeof m->bytes || m->picked + size > ARRAY_BLOCK) holding_send_elements(h, m);
        struct writer w = writer_over(m->bytes + m->size, needed);
        check(at >= m->end);
        array_number_write(&w, at - m->end);
        array_number_write(&w, size);
        if (now) write_bytes(&w, now + (at - r.begin), size);
        if (now) write_bytes(&w, old + (at - r.begin), size);
        m->size += w.size;
        m->picked += size;
        m->end = at + size;
    }
}

// ---- taking them ----

// Replaces a range by the next one, which must lie within the span. False: there is none, or the reader has failed.
static bool read_next_range(struct reader *r, const struct kernel_span *within, struct kernel_range *range)
{
    if (r->failed || r->at == r->size) return false;
    const uint64_t gap = array_number_read(r), size = array_number_read(r);
    *range = (struct kernel_range){range->end + gap, range->end + gap + size};
    r->failed |= gap > ARRAY_BYTES_MAX || !size || size > RANGE_MOST;
    r->failed |= span_size_below(within, range->end) - span_size_below(within, range->begin) != size;
    return !r->failed;
}

bool holding_answer_pick(struct array_holding *h, const struct neighbour *n, const struct array_message *pick)
{
    uint8_t room[ARRAY_BLOCK];
    struct writer w = writer_over(room, sizeof room);
    struct reader r = reader_over(pick->bytes.data, pick->bytes.size);
    const struct held_array *a = holding_array(h, pick->pick.array);
    if (pick->pick.round > h->round || array_stream_is_full(&h->out)) return false;
    for (struct kernel_range range = {0}; a && read_next_range(&r, &a->own, &range);) {
        r.failed |= range.end - range.begin > sizeof room - w.size;
        if (!holding_fetch(h, a, range)) return false;
        if (!r.failed) write_bytes(&w, a->array->memory.bytes + range.begin, range.end - range.begin);
    }
    if (!a || r.failed) return holding_blame(h, n->rank, 0);
    holding_tell(h, n->rank,
                 (struct array_message){MESSAGE_PICKED, .picked = {w.size}, .bytes = array_unless_zeros(room, w.size)});
    return true;
}

void holding_take_picked(struct array_holding *h, struct neighbour *n, const struct array_message *picked)
{
    const struct array_message *pick = &n->picks.first->message;
    const struct held_array *a = h->arrays[pick->pick.array];
    const struct kernel_span all = span_solid(0, a->array->memory.size);
    struct reader r = reader_over(pick->bytes.data, pick->bytes.size), again = r;
    const uint8_t *bytes = picked->bytes.size ? picked->bytes.data : NULL;
    uint64_t size = 0;
    for (struct kernel_range range = {0}; read_next_range(&r, &all, &range);) size += range.end - range.begin;
    if (picked->picked.size != size || (bytes && picked->bytes.size != size)) {
        (void)holding_blame(h, n->rank, 0);
        return;
    }
    for (struct kernel_range range = {0}; read_next_range(&again, &all, &range);) {
        holding_keep_elements(h, a, range, bytes);
        if (bytes) bytes += range.end - range.begin;
    }
    holding_count_bytes(h, a, size);
    array_messages_drop_first(&n->picks);
    h->requests--;
}

// As for a patch, a granule that has neither its old nor its new value shows a race. False: the holder has halted.
static bool store_range(struct array_holding *h, const struct held_array *a, struct kernel_range range,
                        const uint8_t *now, uint64_t granule)
{
    const uint64_t size = range.end - range.begin, edges = granule | range.begin | range.end;
    const uint8_t *old = now + size;
    uint8_t *has = a->array->memory.bytes + range.begin;
    if (!holding_fetch(h, a, range) || !holding_note_write(h, a, range)) return false;
    granule = edges & -edges;
    h->moved_digest += digest_if_traced(h, a, range, has);
    for (uint64_t at = 0; at < size; at += granule) {
        if (memcmp(now + at, old + at, granule) == 0 || memcmp(now + at, has + at, granule) == 0) continue;
        if (memcmp(has + at, old + at, granule) != 0) return holding_report_race(h, a, range.begin + at);
        memcpy(has + at, now + at, granule);
    }
    h->moved_digest -= digest_if_traced(h, a, range, has);
    return true;
}

bool holding_apply_store(struct array_holding *h, const struct neighbour *n, const struct array_message *store)
{
    const struct held_array *a = holding_patched_array(h, store->store.array, store->store.granule);
    struct reader r = reader_over(store->bytes.data, store->bytes.size);
    for (struct kernel_range range = {0}; a && read_next_range(&r, &a->own, &range);) {
        const uint64_t size = 2 * (range.end - range.begin);
        if (size > r.size - r.at) return holding_blame(h, n->rank, 0);
        if (!store_range(h, a, range, r.data + r.at, store->store.granule)) return false;
        r.at += size;
    }
    return (a && !r.failed) || holding_blame(h, n->rank, 0);
}
