#include "sched/steps/letter.h"

#include <stdlib.h>
#include <string.h>

enum { RANGE_SIZE = 8 };

// ---- memory ----

struct letter_refs {
    uint32_t count;
    void *memory;
};

bool letter_bytes_adopt(struct letter_bytes *to, void *memory, size_t size)
{
    struct letter_refs *refs = memory ? malloc(sizeof *refs) : NULL;
    *to = (struct letter_bytes){0};
    if (!refs) {
        free(memory);
        return false;
    }
    *refs = (struct letter_refs){1, memory};
    *to = (struct letter_bytes){{memory, size}, refs};
    return true;
}

bool letter_bytes_keep(struct letter_bytes *to, struct letter_bytes from)
{
    *to = from.view.size ? from : (struct letter_bytes){0};
    if (to->refs) to->refs->count++;
    if (to->refs || !from.view.size) return true;
    void *copy = malloc(from.view.size);
    if (copy) memcpy(copy, from.view.data, from.view.size);
    return letter_bytes_adopt(to, copy, from.view.size);
}

void letter_bytes_drop(struct letter_bytes *b)
{
    if (b->refs && --b->refs->count == 0) {
        free(b->refs->memory);
        free(b->refs);
    }
    *b = (struct letter_bytes){0};
}

void letter_put(struct letter_draft *d, const void *data, size_t size)
{
    if (d->failed || !size) return;
    if (size > d->room - d->size) {
        const size_t needed = d->size + size + 256, room = needed > 2 * d->room ? needed : 2 * d->room;
        uint8_t *grown = realloc(d->data, room);
        d->failed = !grown;
        if (!grown) return;
        d->data = grown;
        d->room = room;
    }
    memcpy(d->data + d->size, data, size);
    d->size += size;
}

void letter_put_number(struct letter_draft *d, uint64_t number, size_t size)
{
    uint8_t bytes[8];
    for (size_t i = 0; i < sizeof bytes; i++) bytes[i] = (uint8_t)(number >> 8 * i);
    letter_put(d, bytes, size);
}

void letter_put_slice(struct letter_draft *d, struct slice s)
{
    letter_put_number(d, s.size, 4);
    letter_put(d, s.data, s.size);
}

size_t letter_open_slice(struct letter_draft *d)
{
    letter_put_number(d, 0, 4);
    return d->size;
}

static void replace_u32(struct letter_draft *d, size_t at, uint32_t number)
{
    struct writer w = writer_over(d->data + at, 4);
    write_u32(&w, number);
}

void letter_close_slice(struct letter_draft *d, size_t start)
{
    if (!d->failed) replace_u32(d, start - 4, (uint32_t)(d->size - start));
}

void letter_put_shard(struct letter_draft *d, size_t start, uint32_t shard)
{
    if (!d->failed && d->size > start) {
        struct reader last = reader_over(d->data + d->size - RANGE_SIZE, RANGE_SIZE);
        const uint32_t first = read_u32(&last), count = read_u32(&last);
        if (first + count == shard) {
            replace_u32(d, d->size - 4, count + 1);
            return;
        }
    }
    letter_put_number(d, (uint64_t)1 << 32 | shard, RANGE_SIZE);
}

struct letter_draft letter_begin(enum letter_kind kind)
{
    struct letter_draft d = {0};
    letter_put_number(&d, kind, 1);
    (void)letter_open_slice(&d);  // closed when it is sent
    return d;
}

void letter_draft_free(struct letter_draft *d)
{
    free(d->data);
    *d = (struct letter_draft){0};
}

// ---- ranges ----

struct letter_shards letter_shards_of(struct slice ranges)
{
    return (struct letter_shards){.in = reader_over(ranges.data, ranges.size)};
}

bool letter_next_shard(struct letter_shards *it, uint32_t *shard)
{
    if (!it->left) {
        if (it->in.at == it->in.size) return false;
        it->next = read_u32(&it->in);
        it->left = read_u32(&it->in);
    }
    it->left--;
    *shard = it->next++;
    return true;
}

uint32_t letter_count_shards(struct slice ranges, uint32_t shards)
{
    uint64_t sum = 0;
    if (ranges.size % RANGE_SIZE) return UINT32_MAX;
    for (struct reader r = reader_over(ranges.data, ranges.size); r.at < r.size;) {
        const uint64_t first = read_u32(&r), count = read_u32(&r);
        sum += count;
        if (!count || first + count > shards || sum > shards) return UINT32_MAX;
    }
    return (uint32_t)sum;
}

bool letter_claim(uint32_t *states, struct slice ranges, uint32_t from, uint32_t to)
{
    uint32_t shard, claimed = 0;
    bool sound = true;
    for (struct letter_shards it = letter_shards_of(ranges); sound && letter_next_shard(&it, &shard);) {
        sound = states[shard] == from;
        if (sound) states[shard] = to;
        claimed += sound;
    }
    if (sound) return true;
    for (struct letter_shards it = letter_shards_of(ranges); claimed && letter_next_shard(&it, &shard); claimed--)
        states[shard] = from;
    return false;
}

// ---- letters ----

bool letter_read(struct letter_bytes bytes, struct letter *l)
{
    struct reader r = reader_over(bytes.view.data, bytes.view.size);
    l->kind = read_u8(&r);
    l->head = read_slice(&r, LETTER_BYTES_MAX);
    if (r.failed) return false;
    l->tail = (struct letter_bytes){{r.data + r.at, r.size - r.at}, bytes.refs};
    return true;
}

void letter_put_brief(struct letter_draft *d, const struct letter_brief *b)
{
    letter_put_number(d, b->serial, 8);
    letter_put_number(d, b->step, 8);
    letter_put_number(d, b->shards, 4);
    letter_put_number(d, b->flags, 1);
    letter_put_number(d, b->silence_ms, 4);
    letter_put(d, &b->source, sizeof b->source);
    letter_put_number(d, b->pass, 8);
    letter_put_number(d, b->input_count, 1);
    for (uint32_t i = 0; i < b->input_count; i++) {
        letter_put_number(d, b->inputs[i], 4);
        letter_put_number(d, b->shared[i], 1);
    }
    letter_put_number(d, b->output_count, 1);
    for (uint32_t i = 0; i < b->output_count; i++) letter_put_number(d, b->outputs[i], 4);
}

bool letter_read_brief(struct slice bytes, struct letter_brief *b)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    b->serial = read_u64(&r);
    b->step = read_u64(&r);
    b->shards = read_u32(&r);
    b->flags = read_u8(&r);
    b->silence_ms = read_u32(&r);
    read_bytes(&r, &b->source, sizeof b->source);
    b->pass = read_u64(&r);
    b->input_count = read_u8(&r);
    if (b->input_count > STEPS_COLLECTIONS_MAX) return false;
    for (uint32_t i = 0; i < b->input_count; i++) {
        b->inputs[i] = read_u32(&r);
        b->shared[i] = read_u8(&r);
        r.failed |= !b->inputs[i];
    }
    b->output_count = read_u8(&r);
    if (b->output_count > STEPS_COLLECTIONS_MAX) return false;
    for (uint32_t i = 0; i < b->output_count; i++) {
        b->outputs[i] = read_u32(&r);
        r.failed |= !b->outputs[i];
    }
    if (b->flags & LETTER_FETCH && (b->flags != LETTER_FETCH || b->output_count != 1 || b->input_count)) return false;
    return reader_finished(&r) && b->shards >= 1 && b->shards <= STEPS_SHARDS_MAX;
}

void letter_put_node(struct letter_draft *d, const struct letter_node *n)
{
    letter_put(d, &n->id, sizeof n->id);
    letter_put_number(d, n->tag, 8);
    letter_put_number(d, n->pass, 8);
    letter_put_number(d, n->patience_ms, 4);
    letter_put_slice(d, n->ranges);
}

bool letter_read_node(struct reader *r, struct letter_node *n)
{
    read_bytes(r, &n->id, sizeof n->id);
    n->tag = read_u64(r);
    n->pass = read_u64(r);
    n->patience_ms = read_u32(r);
    n->ranges = read_slice(r, LETTER_BYTES_MAX);
    n->below = read_u32(r);
    return !r->failed && n->below <= r->size - r->at;
}

struct letter_draft letter_of_answer(const struct letter_answer *a)
{
    struct letter_draft d = letter_begin(LETTER_ANSWER);
    letter_put_number(&d, a->serial, 8);
    letter_put_number(&d, a->outcome, 1);
    letter_put_number(&d, a->collection, 4);
    letter_put_slice(&d, a->ranges);
    letter_put_slice(&d, a->rows);
    letter_put_slice(&d, a->times);
    return d;
}

bool letter_read_answer(const struct letter *l, struct letter_answer *a)
{
    struct reader r = reader_over(l->head.data, l->head.size);
    a->serial = read_u64(&r);
    a->outcome = read_u8(&r);
    a->collection = read_u32(&r);
    a->ranges = read_slice(&r, LETTER_BYTES_MAX);
    a->rows = read_slice(&r, LETTER_BYTES_MAX);
    a->times = read_slice(&r, LETTER_BYTES_MAX);
    a->tail = l->tail;
    const bool is_holders = a->outcome <= STEPS_FULL || a->outcome == STEPS_MISSING || a->outcome == STEPS_SILENT;
    const size_t tail_most = a->outcome == STEPS_OK ? STEPS_BYTES_MAX : STEPS_DETAIL_MAX;
    return reader_finished(&r) && is_holders && a->tail.view.size <= tail_most && a->times.size % LETTER_TIME_SIZE == 0;
}

bool letter_read_holding(struct reader *r, struct letter_holding *h)
{
    if (r->failed || r->at == r->size) return false;
    h->collection = read_u32(r);
    h->all = read_u8(r);
    h->ranges = read_slice(r, LETTER_BYTES_MAX);
    r->failed |= letter_count_shards(h->ranges, STEPS_SHARDS_MAX) == UINT32_MAX;
    return !r->failed;
}

// ---- authenticators: BLAKE2b has no length extension, so the secret may simply come first ----

static uint64_t first_word(struct hash_state *state)
{
    const struct core_hash hash = hash_end(state);
    struct reader r = reader_over(hash.bytes, sizeof hash.bytes);
    return read_u64(&r);
}

struct core_hash letter_order_hash(struct slice brief, struct slice work)
{
    const struct core_hash first = hash_bytes(brief.data, brief.size);
    struct hash_state state;
    hash_begin(&state);
    hash_add(&state, &first, sizeof first);
    if (work.size) hash_add(&state, work.data, work.size);
    return hash_end(&state);
}

uint64_t letter_tag(const struct core_hash *secret, const struct core_hash *order, const struct core_id *parent,
                    struct slice ranges)
{
    struct hash_state state;
    hash_begin(&state);
    hash_add(&state, secret, sizeof *secret);
    hash_add(&state, "T", 1);
    hash_add(&state, order, sizeof *order);
    hash_add(&state, parent, sizeof *parent);
    if (ranges.size) hash_add(&state, ranges.data, ranges.size);
    return first_word(&state);
}

uint64_t letter_pass(const struct core_hash *secret, const struct core_id *asker)
{
    struct hash_state state;
    hash_begin(&state);
    hash_add(&state, secret, sizeof *secret);
    hash_add(&state, "P", 1);
    hash_add(&state, asker, sizeof *asker);
    return first_word(&state);
}
