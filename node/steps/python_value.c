// Values and totals of Python's steps (python.h). They make the aggregates that a reduced task makes of the same
// numbers (node/task/total/part_value.c), so both give the same bits.
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "node/steps/python.h"

enum { FIELD_HEAD = 14, NUMBER_MOST = EXACT_SINGLE_MAX + 5 };

// ---- values ----

struct block {
    enum python_block shape;
    bool named;
    uint32_t count;
    struct slice key;
    uint8_t type;
    const uint8_t *types;  // NULL: all have `type`
    struct reader numbers;
};

struct conversion {
    enum aggregate_op op;
    uint32_t best, place;
    struct writer out;
};

static struct slice read_view(struct reader *r, uint64_t size)
{
    r->failed |= size > r->size - r->at;
    if (r->failed) return (struct slice){0};
    r->at += size;
    return (struct slice){r->data + r->at - size, size};
}

static bool read_block(struct reader *r, struct block *b)
{
    b->shape = read_u8(r);
    b->named = read_u8(r);
    b->count = read_u32(r);
    b->key = read_view(r, read_u32(r));
    b->type = read_u8(r);
    b->types = b->type == 'm' ? read_view(r, b->count).data : NULL;
    const struct slice numbers = read_view(r, (uint64_t)b->count * 8);
    b->numbers = reader_over(numbers.data, numbers.size);
    r->failed |= b->shape < PYTHON_NUMBER || b->shape > PYTHON_KEYS || b->count > AGGREGATE_NUMBERS_MAX;
    return !r->failed;
}

static bool put_number(struct conversion *c, struct block *b, uint32_t index)
{
    const uint8_t type = b->types ? b->types[index] : b->type;
    const uint64_t bits = read_u64(&b->numbers);
    double real;
    memcpy(&real, &bits, sizeof real);
    if (type == 'd' ? !isfinite(real) : type != 'q' && type != 'Q') return false;
    const struct exact x = type == 'd'   ? exact_of_double(real)
                           : type == 'q' ? exact_of_integer((int64_t)bits)
                                         : exact_of_integer(bits);
    exact_write(&c->out, &x);
    if (aggregate_is_ranking(c->op)) aggregate_write_count(&c->out, c->place);
    return true;
}

// In a ranking every number of a list competes.
static struct aggregate_field field_of(const struct conversion *c, enum python_block shape, bool named,
                                       struct slice key, uint32_t count)
{
    struct aggregate_field f = {.named = named,
                                .key = key,
                                .form = shape < PYTHON_LIST ? (enum aggregate_form)shape : AGGREGATE_LIST,
                                .op = c->op,
                                .length = count,
                                .from_array = shape == PYTHON_ARRAY,
                                .parts = 1,
                                .first = c->place,
                                .count = count};
    if (aggregate_is_ranking(c->op) && shape != PYTHON_OBJECT) {
        f.form = AGGREGATE_NUMBER;
        f.length = c->best;
        f.key.size *= named;
    }
    return f;
}

static void begin_field(struct conversion *c, enum python_block shape, bool named, struct slice key, uint32_t count)
{
    const struct aggregate_field f = field_of(c, shape, named, key, count);
    aggregate_write_field(&c->out, &f);
}

static bool put_block(struct conversion *c, struct block *b)
{
    struct slice keys = b->key;
    if (b->shape != PYTHON_KEYS) begin_field(c, b->shape, b->named, b->key, b->count);
    for (uint32_t i = 0; i < b->count; i++) {
        if (b->shape == PYTHON_KEYS) {
            const uint8_t *end = keys.size ? memchr(keys.data, 0, keys.size) : NULL;
            if (!end) return false;
            const size_t size = (size_t)(end - keys.data);
            begin_field(c, PYTHON_NUMBER, true, (struct slice){keys.data, size}, 1);
            keys = (struct slice){end + 1, keys.size - size - 1};
        }
        if (!put_number(c, b, i)) return false;
    }
    return true;
}

// Each block becomes an aggregate of its own; the first one counts the value as a part.
static enum core_err add_block(struct aggregate *sum, struct conversion *c, struct block *b, bool first)
{
    const bool is_list = b->shape == PYTHON_LIST || b->shape == PYTHON_ARRAY;
    if (is_list && b->type == 'd' && c->op <= AGGREGATE_MEAN) {  // the large ones aren't encoded first
        const struct aggregate_field f = field_of(c, b->shape, b->named, b->key, b->count);
        const enum core_err err = aggregate_add_doubles(sum, &f, b->numbers.data);
        sum->parts += first;
        return err == CORE_ERR_NON_FINITE ? CORE_ERR_MALFORMED : err;
    }
    const uint32_t fields = b->shape == PYTHON_KEYS ? b->count : 1;
    const size_t size = (2 + 2 * (size_t)fields) * AGGREGATE_HEAD_MAX + b->key.size + (size_t)b->count * NUMBER_MOST;
    uint8_t *bytes = malloc(size);
    uint32_t parts;
    if (!bytes) return CORE_ERR_NO_MEMORY;
    c->out = writer_over(bytes, size);
    aggregate_write_head(&c->out, first, fields);
    const bool valid = put_block(c, b) && aggregate_valid((struct slice){bytes, c->out.size}, &parts);
    check(!c->out.overflowed);
    const enum core_err err = valid ? aggregate_add(sum, (struct slice){bytes, c->out.size}) : CORE_ERR_MALFORMED;
    free(bytes);
    return err;
}

enum core_err python_values_add(struct aggregate *sum, struct slice values, enum aggregate_op op, uint32_t best)
{
    struct reader r = reader_over(values.data, values.size);
    struct conversion c = {.op = op, .best = best};
    enum core_err err = CORE_ERR_OK;
    while (r.at < r.size && !err) {
        struct block b;
        c.place = read_u32(&r);
        const uint32_t blocks = read_u32(&r);
        if (!blocks) return CORE_ERR_MALFORMED;
        for (uint32_t i = 0; i < blocks && !err; i++)
            err = read_block(&r, &b) ? add_block(sum, &c, &b, !i) : CORE_ERR_MALFORMED;
    }
    return err;
}

// ---- totals ----

static void skip_place(struct aggregate_field *f)
{
    if (aggregate_is_ranking(f->op)) (void)aggregate_read_count(&f->numbers);
}

static uint8_t type_of(struct aggregate_field f)
{
    uint32_t floats = 0, integers = 0;
    if (f.op == AGGREGATE_MEAN) return 'd';
    for (uint32_t i = 0; i < f.count; i++, skip_place(&f)) {
        struct reader number = f.numbers;
        const bool is_float = exact_read_single(&f.numbers).is_float;  // that also holds for a long one
        floats += is_float;
        integers += !is_float && fabs(exact_read_double(&number)) < 0x1p63;
    }
    return floats == f.count ? 'd' : integers == f.count ? 'q' : 't';
}

static void write_numbers(struct writer *w, struct aggregate_field f, uint8_t type)
{
    for (uint32_t i = 0; i < f.count; i++, skip_place(&f)) {
        uint64_t bits;
        if (type == 'd') {
            const double x =
                f.op == AGGREGATE_MEAN ? exact_read_mean(&f.numbers, f.parts) : exact_read_double(&f.numbers);
            memcpy(&bits, &x, sizeof bits);
        } else {
            bits = exact_read_wrapped(&f.numbers);
        }
        write_u64(w, bits);
    }
}

static void write_texts(struct writer *w, struct aggregate_field f)
{
    const size_t before = w->size;
    write_u32(w, 0);
    for (uint32_t i = 0; i < f.count; i++, skip_place(&f)) {
        char text[EXACT_TEXT_SIZE];
        exact_read_text(&f.numbers, text);
        if (i) write_u8(w, ',');
        write_bytes(w, text, strlen(text));
    }
    struct writer size = writer_over(w->data + before, 4);
    write_u32(&size, (uint32_t)(w->size - before - 4));
}

static void write_field(struct writer *w, struct aggregate_field *f, uint8_t type)
{
    write_u8(w, f->form == AGGREGATE_LIST && f->from_array ? PYTHON_ARRAY : (uint8_t)f->form);
    write_u8(w, f->named);
    write_u32(w, f->count);
    write_u32(w, (uint32_t)f->key.size);
    write_u32(w, f->first);
    if (f->key.size) write_bytes(w, f->key.data, f->key.size);
    write_u8(w, type);
    if (type == 't')
        write_texts(w, *f);
    else
        write_numbers(w, *f, type);
    for (uint32_t i = 0; aggregate_is_ranking(f->op) && i < f->count; i++) {
        exact_skip(&f->numbers, true);
        write_u32(w, aggregate_read_count(&f->numbers));
    }
}

enum core_err python_total_make(struct slice aggregate, struct slice *total)
{
    struct aggregate_reader r = aggregate_read(aggregate);
    struct writer w = {0};
    if (r.too_large) return CORE_ERR_TOO_LARGE;
    for (struct aggregate_field f; aggregate_read_field(&r, &f);) {
        const uint8_t type = type_of(f);
        const size_t most = FIELD_HEAD + f.key.size + 5 + (size_t)f.count * (4 + (type == 't' ? EXACT_TEXT_SIZE : 8));
        if (w.capacity - w.size < most) {
            uint8_t *grown = realloc(w.data, w.capacity = 2 * w.size + most);
            if (!grown) {
                free(w.data);
                return CORE_ERR_NO_MEMORY;
            }
            w.data = grown;
        }
        write_field(&w, &f, type);
        check(!w.overflowed);
    }
    *total = (struct slice){w.data, w.size};
    return CORE_ERR_OK;
}
