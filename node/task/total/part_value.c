#include "node/task/total/part_value.h"

#include <jansson.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/npy.h"
#include "core/sign.h"
#include "core/text.h"

enum {
    NUMBER_MOST = EXACT_SINGLE_MAX + 5,
    TOKEN_MAX = 8 * AGGREGATE_KEY_MAX,  // more than the longest key has, with each byte as an escape
};

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r' || c == '\n';
}

__attribute__((format(printf, 2, 3))) static enum core_err invalid(struct part_value *v, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    vsnprintf(v->why, sizeof v->why, format, args);
    va_end(args);
    text_mend(v->why);
    return CORE_ERR_MALFORMED;
}

// ---- fields ----

// For top and bottom every number of a list competes.
static void begin_field(const struct part_value *v, struct writer *w, struct aggregate_field f)
{
    f.op = v->op;
    f.parts = 1;
    f.first = v->part;
    f.length = f.count;
    if (aggregate_is_ranking(v->op) && f.form != AGGREGATE_OBJECT) {
        f.form = AGGREGATE_NUMBER;
        f.length = v->best;
        f.key.size *= f.named;
    }
    aggregate_write_field(w, &f);
}

static void put_number(const struct part_value *v, struct writer *w, struct exact x)
{
    exact_write(w, &x);
    if (aggregate_is_ranking(v->op)) aggregate_write_count(w, v->part);
}

// Sorts keys and rankings, so that equal values have equal bytes. Takes over the writer's memory.
static enum core_err finish(struct part_value *v, struct writer *w)
{
    check(!w->overflowed);
    struct aggregate_reader r = aggregate_read((struct slice){w->data, w->size});
    struct aggregate_field first;
    struct aggregate sorted;
    uint64_t salt;
    const bool sound = aggregate_read_field(&r, &first);
    check(sound);
    v->shape = aggregate_shape(&first);
    v->bytes = (struct slice){w->data, w->size};
    if (first.form != AGGREGATE_OBJECT && !aggregate_is_ranking(v->op)) return CORE_ERR_OK;
    random_bytes(&salt, sizeof salt);
    aggregate_open(&sorted, salt);
    enum core_err err = aggregate_add(&sorted, v->bytes);
    v->bytes = (struct slice){0};
    free(w->data);
    if (!err && sorted.too_large) err = invalid(v, "the value has too many keys or numbers");
    return err ? err : aggregate_take(&sorted, &v->bytes);
}

// ---- JSON ----
//
// A tree of the whole line would take up to 75 times its size, outside the sandbox. So jansson reads only single keys
// and numbers, and the line is read twice: first to check it against the limits, then to write the value.

struct line {
    struct part_value *value;
    struct slice text;
    size_t at;
    struct writer *out;   // NULL in the first pass, which fills these:
    struct key_map keys;  // by their hashes
    uint64_t numbers, key_bytes;
    uint64_t reserved;  // numbers that the total needs: K for each key of a ranking
};

// The next byte that isn't white space; -1 at the end.
static int peek(struct line *l)
{
    while (l->at < l->text.size && is_blank(l->text.data[l->at])) l->at++;
    return l->at < l->text.size ? l->text.data[l->at] : -1;
}

static bool skip(struct line *l, char sign)
{
    const bool found = peek(l) == sign;
    l->at += found;
    return found;
}

static enum core_err invalid_json(const struct line *l, const char *why)
{
    return invalid(l->value, "invalid JSON in the last line of the output, byte %zu: %.120s", l->at + 1, why);
}

// Reads a string, a number or a word. The caller frees `token`.
static enum core_err read_token(struct line *l, json_t **token)
{
    json_error_t error;
    const size_t left = l->text.size - l->at, size = left < TOKEN_MAX ? left : TOKEN_MAX;
    *token = json_loadb((const char *)l->text.data + l->at, size, JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, &error);
    if (!*token && json_error_code(&error) == json_error_out_of_memory) return CORE_ERR_NO_MEMORY;
    if (size < left && (size_t)error.position >= size) return invalid_json(l, "a key or a number is too long");
    if (!*token) return invalid_json(l, error.text);
    l->at += (size_t)error.position;
    return CORE_ERR_OK;
}

static enum core_err not_numeric(const struct line *l, const char *key)
{
    if (key) return invalid(l->value, "invalid value for the key '%.60s': expected a number or a list of numbers", key);
    return invalid(l->value, "invalid value in the last line of the output: expected a number, a list of numbers, or "
                             "an object of these");
}

static enum core_err read_number(struct line *l, const char *key)
{
    json_t *x;
    if (peek(l) == '[' || peek(l) == '{' || peek(l) == '"') return not_numeric(l, key);
    enum core_err err = read_token(l, &x);
    if (!err && !json_is_number(x)) err = not_numeric(l, key);
    if (!err && l->out)
        put_number(l->value, l->out,
                   json_is_integer(x) ? exact_of_integer(json_integer_value(x)) : exact_of_double(json_real_value(x)));
    json_decref(x);
    if (!err && !l->out && ++l->numbers > AGGREGATE_NUMBERS_MAX)
        return invalid(l->value, "the value has more than %d numbers", AGGREGATE_NUMBERS_MAX);
    return err;
}

// The length of a checked list, whose bracket has been read.
static uint32_t list_length(struct line *l)
{
    uint32_t count = peek(l) != ']';
    for (const uint8_t *at = l->text.data + l->at; *at != ']'; at++) count += *at == ',';
    return count;
}

// Reads a number, or a list of numbers. `key` NULL: it is the whole value.
static enum core_err read_field(struct line *l, const char *key)
{
    const bool list = skip(l, '[');
    if (l->out)
        begin_field(l->value, l->out,
                    (struct aggregate_field){.named = key,
                                             .key = {(const uint8_t *)key, key ? strlen(key) : 0},
                                             .form = list ? AGGREGATE_LIST : AGGREGATE_NUMBER,
                                             .count = list ? list_length(l) : 1});
    if (!list) return read_number(l, key);
    if (skip(l, ']')) return CORE_ERR_OK;
    enum core_err err;
    do err = read_number(l, key);
    while (!err && skip(l, ','));
    return err || skip(l, ']') ? err : invalid_json(l, "']' expected");
}

static enum core_err check_key(struct line *l, const char *key)
{
    const size_t size = strlen(key);
    if (size > AGGREGATE_KEY_MAX)
        return invalid(l->value, "the key '%.40s..' is longer than %d bytes", key, AGGREGATE_KEY_MAX);
    const struct core_hash hash = hash_bytes(key, size);
    uint64_t mark;
    memcpy(&mark, hash.bytes, sizeof mark);
    if (key_map_find(&l->keys, mark)) return invalid_json(l, "duplicate object key");
    l->key_bytes += size;
    l->reserved += l->value->best;
    if (l->keys.count == AGGREGATE_KEYS_MAX || l->reserved > AGGREGATE_NUMBERS_MAX)
        return invalid(l->value, "the value has too many keys or numbers");
    return key_map_put(&l->keys, mark, 0) ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

static enum core_err read_member(struct line *l)
{
    json_t *key;
    if (peek(l) != '"') return invalid_json(l, "a key expected");
    enum core_err err = read_token(l, &key);
    if (!err && !l->out) err = check_key(l, json_string_value(key));
    if (!err && !skip(l, ':')) err = invalid_json(l, "':' expected");
    if (!err) err = read_field(l, json_string_value(key));
    json_decref(key);
    return err;
}

// Its brace has been read.
static enum core_err read_object(struct line *l)
{
    enum core_err err;
    if (l->out) begin_field(l->value, l->out, (struct aggregate_field){.form = AGGREGATE_OBJECT});
    if (skip(l, '}')) return CORE_ERR_OK;
    do err = read_member(l);
    while (!err && skip(l, ','));
    return err || skip(l, '}') ? err : invalid_json(l, "'}' expected");
}

static enum core_err read_line(struct line *l)
{
    l->at = 0;
    const enum core_err err = skip(l, '{') ? read_object(l) : read_field(l, NULL);
    return err || peek(l) < 0 ? err : invalid_json(l, "end of line expected");
}

static enum core_err take_line(struct part_value *v, struct slice text)
{
    struct line l = {.value = v, .text = text};
    uint64_t salt;
    random_bytes(&salt, sizeof salt);
    key_map_open(&l.keys, salt);
    enum core_err err = read_line(&l);
    const uint32_t keys = l.keys.count;
    key_map_close(&l.keys);
    if (err) return err;
    const size_t size = (3 + 2 * (size_t)keys) * AGGREGATE_HEAD_MAX + l.key_bytes + l.numbers * NUMBER_MOST;
    uint8_t *bytes = malloc(size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(bytes, size);
    aggregate_write_head(&w, 1, 1 + keys);
    l.out = &w;
    err = read_line(&l);
    if (!err) return finish(v, &w);
    free(bytes);
    return err;
}

enum core_err part_value_of_output(struct part_value *v, struct slice output)
{
    while (output.size && is_blank(output.data[output.size - 1])) output.size--;
    if (!output.size) return invalid(v, "no value: the program printed nothing, and wrote no result.npy");
    // The output is a mapped file of any size, so no more of it is touched than a line may have, with a byte order
    // mark.
    const size_t tail = output.size < PART_VALUE_LINE_MAX + 4 ? output.size : PART_VALUE_LINE_MAX + 4;
    const uint8_t *end = output.data + output.size, *before = memrchr(end - tail, '\n', tail);
    const uint8_t *line = before ? before + 1 : end - tail;
    line += text_mark((const char *)line, (size_t)(end - line));
    if (end - line > PART_VALUE_LINE_MAX)
        return invalid(v, "the last line of the output is longer than %d MB", PART_VALUE_LINE_MAX >> 20);
    return take_line(v, (struct slice){line, (size_t)(end - line)});
}

// ---- NumPy's format ----

static enum core_err read_npy_head(struct part_value *v, struct reader *r, struct npy *n)
{
    const enum core_err err = npy_read_head(r, n);
    if (err == CORE_ERR_MALFORMED) return invalid(v, "invalid result.npy: expected a file as numpy.save writes it");
    if (err) return invalid(v, "unsupported type in result.npy: expected integers, or floats of up to 64 bits");
    if (n->count > AGGREGATE_NUMBERS_MAX)
        return invalid(v, "result.npy has more than %d numbers", AGGREGATE_NUMBERS_MAX);
    if (r->size - r->at != n->count * n->width) return invalid(v, "invalid result.npy: its size doesn't fit its shape");
    return CORE_ERR_OK;
}

// The place in the file of the element with this index by rows.
static uint64_t place_of(const struct npy *n, uint64_t index)
{
    uint64_t place = 0;
    for (uint32_t d = n->rank; n->by_column && d-- > 0; index /= n->sizes[d])
        place = place * n->sizes[d] + index % n->sizes[d];
    return n->by_column ? place : index;
}

static double float_of(uint64_t bits, uint32_t width)
{
    float single;
    double x;
    memcpy(&single, &(uint32_t){(uint32_t)bits}, sizeof single);
    memcpy(&x, &bits, sizeof x);
    if (width > 2) return width == 4 ? single : x;
    const int field = (int)(bits >> 10 & 31);
    x = field == 31 ? NAN : ldexp((double)((bits & 1023) + (field ? 1024 : 0)), (field ? field : 1) - 25);
    return bits >> 15 ? -x : x;
}

// False: it isn't finite.
static bool read_element(const struct npy *n, const uint8_t *at, struct exact *x)
{
    const int unused = 64 - 8 * (int)n->width;
    uint64_t bits = 0;
    for (uint32_t i = 0; i < n->width; i++) bits = bits << 8 | at[n->big_endian ? i : n->width - 1 - i];
    const double real = n->type == 'f' ? float_of(bits, n->width) : 0;
    if (!isfinite(real)) return false;
    if (n->type == 'i')
        *x = exact_of_integer((int64_t)(bits << unused) >> unused);
    else
        *x = n->type == 'f' ? exact_of_double(real) : exact_of_integer(bits);
    return true;
}

enum core_err part_value_of_npy(struct part_value *v, struct slice file)
{
    struct reader r = reader_over(file.data, file.size);
    struct npy n = {0};
    const enum core_err err = read_npy_head(v, &r, &n);
    if (err) return err;
    const size_t size = 3 * (size_t)AGGREGATE_HEAD_MAX + sizeof n.dimensions + n.count * NUMBER_MOST;
    uint8_t *bytes = malloc(size);
    if (!bytes) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(bytes, size);
    aggregate_write_head(&w, 1, 1);
    begin_field(v, &w,
                (struct aggregate_field){.key = {(const uint8_t *)n.dimensions, strlen(n.dimensions)},
                                         .form = n.rank ? AGGREGATE_LIST : AGGREGATE_NUMBER,
                                         .from_array = true,
                                         .count = (uint32_t)n.count});
    for (uint64_t i = 0; i < n.count; i++) {
        struct exact x;
        if (!read_element(&n, r.data + r.at + place_of(&n, i) * n.width, &x)) {
            free(bytes);
            return invalid(v, "element %llu of result.npy is NaN or infinite", (unsigned long long)i);
        }
        put_number(v, &w, x);
    }
    return finish(v, &w);
}
