#include "gossip/reduce/aggregate.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/hash.h"

enum { VERSION = 1 };

static const char *const op_names[] = {
    [AGGREGATE_SUM] = "sum", [AGGREGATE_MEAN] = "mean", [AGGREGATE_MIN] = "min",
    [AGGREGATE_MAX] = "max", [AGGREGATE_TOP] = "top",   [AGGREGATE_BOTTOM] = "bottom"};

bool aggregate_op_parse(const char *text, enum aggregate_op *op, uint32_t *best)
{
    const size_t size = strcspn(text, ":");
    for (*op = AGGREGATE_SUM; *op <= AGGREGATE_BOTTOM; (*op)++) {
        if (strlen(op_names[*op]) != size || memcmp(op_names[*op], text, size) != 0) continue;
        *best = 0;
        if (!aggregate_is_ranking(*op)) return !text[size];
        const char *at = text + size + (text[size] == ':');
        for (; *at >= '0' && *at <= '9' && *best <= AGGREGATE_BEST_MAX; at++)
            *best = 10 * *best + (uint32_t)(*at - '0');
        return !*at && *best >= 1 && *best <= AGGREGATE_BEST_MAX;
    }
    return false;
}

void aggregate_op_text(enum aggregate_op op, uint32_t best, char text[24])
{
    if (aggregate_is_ranking(op))
        snprintf(text, 24, "%s:%u", op_names[op], best);
    else
        snprintf(text, 24, "%s", op_names[op]);
}

// ---- bytes ----

void aggregate_write_count(struct writer *w, uint32_t number)
{
    for (; number >= 0x80; number >>= 7) write_u8(w, (uint8_t)(number | 0x80));
    write_u8(w, (uint8_t)number);
}

uint32_t aggregate_read_count(struct reader *r)
{
    uint64_t number = 0;
    for (int shift = 0; shift < 35; shift += 7) {
        const uint8_t byte = read_u8(r);
        number |= (uint64_t)(byte & 0x7f) << shift;
        if (byte < 0x80 && number <= UINT32_MAX) return (uint32_t)number;
    }
    r->failed = true;
    return 0;
}

static void write_head(struct writer *w, bool too_large, uint32_t parts, uint32_t fields)
{
    write_u8(w, VERSION);
    write_u8(w, too_large);
    aggregate_write_count(w, parts);
    aggregate_write_count(w, fields);
}

void aggregate_write_head(struct writer *w, uint32_t parts, uint32_t fields)
{
    write_head(w, false, parts, fields);
}

static void write_identity(struct writer *w, const struct aggregate_field *f)
{
    write_u8(w, f->named);
    aggregate_write_count(w, (uint32_t)f->key.size);
    if (f->key.size) write_bytes(w, f->key.data, f->key.size);
    write_u8(w, (uint8_t)f->form);
    write_u8(w, (uint8_t)f->op);
    aggregate_write_count(w, f->length);
}

void aggregate_write_field(struct writer *w, const struct aggregate_field *f)
{
    write_identity(w, f);
    write_u8(w, f->from_array);
    aggregate_write_count(w, f->parts);
    aggregate_write_count(w, f->first);
    if (aggregate_is_ranking(f->op)) aggregate_write_count(w, f->count);
}

struct aggregate_reader aggregate_read(struct slice bytes)
{
    struct aggregate_reader r = {.in = reader_over(bytes.data, bytes.size)};
    const uint8_t version = read_u8(&r.in);
    r.too_large = read_u8(&r.in);
    r.parts = aggregate_read_count(&r.in);
    r.fields_left = aggregate_read_count(&r.in);
    r.in.failed |= version != VERSION;
    return r;
}

static bool head_is_sound(const struct aggregate_field *f)
{
    if (f->op < AGGREGATE_SUM || f->op > AGGREGATE_BOTTOM || !f->parts || f->count > AGGREGATE_NUMBERS_MAX)
        return false;
    if (f->form == AGGREGATE_OBJECT) return !f->named && !f->key.size && !f->length && !f->count;
    if (aggregate_is_ranking(f->op)) return f->form == AGGREGATE_NUMBER && f->length && f->length <= AGGREGATE_BEST_MAX;
    return f->form == AGGREGATE_LIST || (f->form == AGGREGATE_NUMBER && f->length == 1);
}

bool aggregate_read_field(struct aggregate_reader *r, struct aggregate_field *f)
{
    struct reader *in = &r->in;
    if (in->failed || !r->fields_left) return false;
    r->fields_left--;
    f->named = read_u8(in);
    const uint32_t size = aggregate_read_count(in);
    in->failed |= size > AGGREGATE_KEY_MAX || size > in->size - in->at;
    if (in->failed) return false;
    f->key = (struct slice){in->data + in->at, size};
    in->at += size;
    f->form = read_u8(in);
    f->op = read_u8(in);
    f->length = aggregate_read_count(in);
    f->from_array = read_u8(in);
    f->parts = aggregate_read_count(in);
    f->first = aggregate_read_count(in);
    f->count = aggregate_is_ranking(f->op) ? aggregate_read_count(in) : f->length;
    in->failed |= !head_is_sound(f);
    f->numbers = *in;
    if (!aggregate_is_ranking(f->op)) exact_skip_many(in, f->count, f->op > AGGREGATE_MEAN);
    for (uint32_t i = 0; aggregate_is_ranking(f->op) && i < f->count && !in->failed; i++) {
        exact_skip(in, true);
        (void)aggregate_read_count(in);
    }
    return !in->failed;
}

bool aggregate_valid(struct slice bytes, uint32_t *parts)
{
    struct aggregate_reader r = aggregate_read(bytes);
    struct aggregate_field f;
    while (aggregate_read_field(&r, &f)) continue;
    *parts = r.parts;
    return reader_finished(&r.in);
}

static uint64_t hash_identity(const struct aggregate_field *f)
{
    uint8_t bytes[AGGREGATE_HEAD_MAX + AGGREGATE_KEY_MAX];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_identity(&w, f);
    const struct core_hash hash = hash_bytes(bytes, w.size);
    struct reader r = reader_over(hash.bytes, sizeof hash.bytes);
    return read_u64(&r);
}

uint64_t aggregate_shape(const struct aggregate_field *f)
{
    const uint64_t list = f->form == AGGREGATE_LIST ? (uint64_t)f->length << 2 : 0;
    return (f->key.size ? hash_identity(f) << 32 : 0) | list | f->form;
}

// ---- merging ----

struct ranked {
    struct exact number;  // for bottom: as it is, not negated
    uint32_t part;
};

struct aggregate_sum {
    struct aggregate_field head;  // its key is malloc'd; `count` is that of `numbers` or `ranked`
    struct exact *numbers;
    struct ranked *ranked;
    uint32_t room;  // of `ranked`
};

void aggregate_open(struct aggregate *a, uint64_t salt)
{
    *a = (struct aggregate){0};
    key_map_open(&a->places, salt);
}

void aggregate_clear(struct aggregate *a)
{
    const uint64_t salt = a->places.salt;
    for (struct aggregate_sum *s = a->sums; a->count && s < a->sums + a->count; s++) {
        for (uint32_t i = 0; s->numbers && i < s->head.count; i++) exact_free(&s->numbers[i]);
        free(s->numbers);
        free(s->ranked);
        free((void *)(uintptr_t)s->head.key.data);
    }
    free(a->sums);
    key_map_close(&a->places);
    aggregate_open(a, salt);
}

static int compare_identities(const struct aggregate_field *a, const struct aggregate_field *b)
{
    const size_t common = a->key.size < b->key.size ? a->key.size : b->key.size;
    const int keys = common ? memcmp(a->key.data, b->key.data, common) : 0;
    if (a->named != b->named) return a->named - b->named;
    if (keys) return keys;
    if (a->key.size != b->key.size) return a->key.size < b->key.size ? -1 : 1;
    if (a->form != b->form) return a->form < b->form ? -1 : 1;
    if (a->op != b->op) return a->op < b->op ? -1 : 1;
    return a->length < b->length ? -1 : a->length > b->length;
}

static void give_up(struct aggregate *a)
{
    const uint32_t parts = a->parts;
    aggregate_clear(a);
    a->parts = parts;
    a->too_large = true;
}

// Finds or makes the field's sum. NULL: there is no memory, or the aggregate has become too large.
static struct aggregate_sum *sum_for(struct aggregate *a, const struct aggregate_field *f)
{
    uint64_t key = hash_identity(f);
    for (const uint32_t *place; (place = key_map_find(&a->places, key)); key++)
        if (compare_identities(&a->sums[*place].head, f) == 0) return &a->sums[*place];
    a->numbers += f->length;
    a->key_bytes += f->key.size;
    // One field has no name.
    if (a->count > AGGREGATE_KEYS_MAX || a->numbers > AGGREGATE_NUMBERS_MAX || a->key_bytes > AGGREGATE_KEY_BYTES) {
        give_up(a);
        return NULL;
    }
    if (a->count == a->room) {
        struct aggregate_sum *grown = realloc(a->sums, (2 * (size_t)a->room + 4) * sizeof *grown);
        if (!grown) return NULL;
        a->sums = grown;
        a->room = 2 * a->room + 4;
    }
    const bool ranks = aggregate_is_ranking(f->op);
    uint8_t *name = malloc(f->key.size + 1);
    struct aggregate_sum *s = &a->sums[a->count++];
    *s = (struct aggregate_sum){.head = *f, .numbers = ranks ? NULL : calloc(f->length + 1, sizeof *s->numbers)};
    s->head.key.data = name;
    s->head.parts = 0;
    s->head.count = ranks ? 0 : f->length;
    if (!name || (!ranks && !s->numbers) || !key_map_put(&a->places, key, a->count - 1)) return NULL;
    if (f->key.size) memcpy(name, f->key.data, f->key.size);
    return s;
}

// 3 and 3.0 tie, so the part decides between them.
static int compare_ranked(const struct ranked *a, const struct ranked *b, int direction)
{
    struct exact x = a->number, y = b->number;
    x.is_float = y.is_float = false;
    const int order = exact_compare(&x, &y);
    if (order) return order * direction;
    return a->part != b->part ? (a->part < b->part ? -1 : 1) : a->number.is_float - b->number.is_float;
}

// clang-format off
static int largest_first(const void *a, const void *b) { return compare_ranked(a, b, -1); }
static int smallest_first(const void *a, const void *b) { return compare_ranked(a, b, 1); }
// clang-format on

static void keep_best(struct aggregate_sum *s)
{
    if (!s->head.count) return;
    qsort(s->ranked, s->head.count, sizeof *s->ranked, s->head.op == AGGREGATE_TOP ? largest_first : smallest_first);
    if (s->head.count > s->head.length) s->head.count = s->head.length;
}

static enum core_err add_ranked(struct aggregate_sum *s, struct aggregate_field *f)
{
    for (uint32_t i = 0; i < f->count; i++) {
        if (s->head.count >= 2 * s->head.length) keep_best(s);
        if (s->head.count == s->room) {
            struct ranked *grown = realloc(s->ranked, (2 * (size_t)s->room + 1) * sizeof *grown);
            if (!grown) return CORE_ERR_NO_MEMORY;
            s->ranked = grown;
            s->room = 2 * s->room + 1;
        }
        s->ranked[s->head.count].number = exact_read_single(&f->numbers);
        s->ranked[s->head.count++].part = aggregate_read_count(&f->numbers);
    }
    return CORE_ERR_OK;
}

static void count_field(struct aggregate_sum *s, const struct aggregate_field *f)
{
    s->head.parts = s->head.parts > UINT32_MAX - f->parts ? UINT32_MAX : s->head.parts + f->parts;
    s->head.from_array |= f->from_array;
    if (f->first < s->head.first) s->head.first = f->first;
}

static enum core_err add_field(struct aggregate_sum *s, struct aggregate_field *f)
{
    enum core_err err = aggregate_is_ranking(f->op) ? add_ranked(s, f) : CORE_ERR_OK;
    if (f->op <= AGGREGATE_MEAN) err = exact_add(s->numbers, f->length, &f->numbers);
    for (uint32_t i = 0; (f->op == AGGREGATE_MIN || f->op == AGGREGATE_MAX) && i < f->length; i++) {
        const struct exact x = exact_read_single(&f->numbers);
        const int order = exact_compare(&x, &s->numbers[i]);
        if (!s->head.parts || (f->op == AGGREGATE_MAX ? order > 0 : order < 0)) s->numbers[i] = x;
    }
    count_field(s, f);
    return err;
}

enum core_err aggregate_add_doubles(struct aggregate *a, const struct aggregate_field *f, const uint8_t *doubles)
{
    const bool is_sum = f->op <= AGGREGATE_MEAN && f->form == AGGREGATE_LIST && f->count == f->length;
    if (!is_sum || !head_is_sound(f) || f->key.size > AGGREGATE_KEY_MAX) return CORE_ERR_MALFORMED;
    struct aggregate_sum *s = a->too_large ? NULL : sum_for(a, f);
    if (a->too_large) return CORE_ERR_OK;
    const enum core_err err = s ? exact_add_doubles(s->numbers, f->length, doubles) : CORE_ERR_NO_MEMORY;
    if (err)
        aggregate_clear(a);
    else
        count_field(s, f);
    return err;
}

enum core_err aggregate_add(struct aggregate *a, struct slice bytes)
{
    struct aggregate_reader r = aggregate_read(bytes);
    struct aggregate_field f;
    a->parts += r.parts;
    if (r.too_large) give_up(a);
    while (!a->too_large && aggregate_read_field(&r, &f)) {
        struct aggregate_sum *s = sum_for(a, &f);
        if (a->too_large || (s && !add_field(s, &f))) continue;
        aggregate_clear(a);
        return CORE_ERR_NO_MEMORY;
    }
    check(!r.in.failed);
    return CORE_ERR_OK;
}

static int by_identity(const void *a, const void *b)
{
    return compare_identities(&((const struct aggregate_sum *)a)->head, &((const struct aggregate_sum *)b)->head);
}

enum core_err aggregate_take(struct aggregate *a, struct slice *bytes)
{
    size_t size = AGGREGATE_HEAD_MAX;
    if (a->count) qsort(a->sums, a->count, sizeof *a->sums, by_identity);
    for (uint32_t k = 0; k < a->count; k++) {
        struct aggregate_sum *s = &a->sums[k];
        if (!s->numbers) keep_best(s);
        size += AGGREGATE_HEAD_MAX + s->head.key.size;
        for (uint32_t i = 0; i < s->head.count; i++)
            size += s->numbers ? exact_size_most(&s->numbers[i]) : EXACT_SINGLE_MAX + 5;
    }
    uint8_t *memory = malloc(size);
    struct writer w = writer_over(memory, memory ? size : 0);
    if (memory) write_head(&w, a->too_large, a->parts, a->count);
    for (uint32_t k = 0; k < a->count && memory; k++) {
        const struct aggregate_sum *s = &a->sums[k];
        aggregate_write_field(&w, &s->head);
        for (uint32_t i = 0; i < s->head.count; i++) {
            exact_write(&w, s->numbers ? &s->numbers[i] : &s->ranked[i].number);
            if (!s->numbers) aggregate_write_count(&w, s->ranked[i].part);
        }
    }
    check(!w.overflowed);
    aggregate_clear(a);
    *bytes = (struct slice){memory, w.size};
    return memory ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}
