#include "gossip/reduce/aggregate_text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"

enum { DIMENSIONS_MAX = 32 };

struct printer {
    const struct aggregate_text_options *o;
    struct aggregate_text *out;
    size_t room;
    bool failed;
};

static bool has_ended(const struct printer *p)
{
    return p->failed || p->out->cut;
}

static void put(struct printer *p, const char *text)
{
    struct aggregate_text *out = p->out;
    const size_t size = strlen(text);
    out->cut |= p->o->limit && out->size >= p->o->limit;
    if (has_ended(p)) return;
    if (out->size + size >= p->room) {
        char *grown = realloc(out->text, p->room = 2 * (out->size + size) + 64);
        p->failed = !grown;
        if (!grown) return;
        out->text = grown;
    }
    memcpy(out->text + out->size, text, size + 1);
    out->size += size;
}

// Characters that could steer a terminal are escaped; bytes that aren't UTF-8 become U+FFFD.
static void put_string(struct printer *p, struct slice text)
{
    put(p, "\"");
    for (size_t at = 0, size; at < text.size; at += size) {
        const uint8_t *c = text.data + at;
        const size_t wanted = *c < 0xc0 ? 1 : *c < 0xe0 ? 2 : *c < 0xf0 ? 3 : 4;
        uint32_t code = wanted == 1 ? *c : *c & 0x7fU >> wanted;
        char one[16] = "";
        for (size = 1; size < wanted && at + size < text.size && (c[size] & 0xc0) == 0x80; size++)
            code = code << 6 | (c[size] & 0x3f);
        const bool whole = size == wanted && size < 4 && (size > 1 || *c < 0x80) && code >> 11 != 0xd800 >> 11;
        if (*c == '"' || *c == '\\')
            snprintf(one, sizeof one, "\\%c", *c);
        else if (text_is_plain((const char *)c, size))
            memcpy(one, c, size);
        else
            snprintf(one, sizeof one, "\\u%04x", whole ? code : 0xfffd);
        put(p, one);
    }
    put(p, "\"");
}

static void put_number(struct printer *p, struct aggregate_field *f)
{
    char text[EXACT_TEXT_SIZE];
    if (f->op == AGGREGATE_MEAN)
        exact_double_text(exact_read_mean(&f->numbers, f->parts), text);
    else
        exact_read_text(&f->numbers, text);
    put(p, text);
}

static void put_ranking(struct printer *p, struct aggregate_field *f)
{
    put(p, "[");
    for (uint32_t i = 0; i < f->count && !has_ended(p); i++) {
        char number[24];
        put(p, i ? ", {\"value\": " : "{\"value\": ");
        put_number(p, f);
        put(p, ", \"part\": ");
        const uint32_t part = aggregate_read_count(&f->numbers);
        const char *name = p->o->name ? p->o->name(p->o->context, part) : NULL;
        snprintf(number, sizeof number, "%llu", (unsigned long long)p->o->first + part);
        if (name)
            put_string(p, (struct slice){(const uint8_t *)name, strlen(name)});
        else
            put(p, number);
        put(p, "}");
    }
    put(p, "]");
}

// Gets the number of elements in a sublist of each inner depth; returns how many such depths there are. A list whose
// key doesn't fit its length is flat.
static uint32_t find_strides(const struct aggregate_field *f, uint64_t strides[DIMENSIONS_MAX])
{
    uint64_t sizes[DIMENSIONS_MAX] = {0}, all = 1;
    uint32_t count = 1;
    for (size_t i = 0; i < f->key.size && !f->named; i++) {
        if (f->key.data[i] == ',' && count < DIMENSIONS_MAX)
            count++;
        else
            sizes[count - 1] = (10 * sizes[count - 1] + (uint8_t)(f->key.data[i] - '0')) & UINT32_MAX;
    }
    for (uint32_t i = count; i-- > 0 && all <= f->length;) strides[count - 1 - i] = all *= sizes[i];
    return all && all == f->length ? count - 1 : 0;
}

static void put_list(struct printer *p, struct aggregate_field *f)
{
    uint64_t strides[DIMENSIONS_MAX] = {0};
    const uint32_t depth = find_strides(f, strides);
    put(p, "[");
    for (uint32_t i = 0; i < f->length && !has_ended(p); i++) {
        if (i) put(p, ", ");
        for (uint32_t d = 0; d < depth && strides[d] && i % strides[d] == 0; d++) put(p, "[");
        put_number(p, f);
        for (uint32_t d = 0; d < depth && strides[d] && (i + 1) % strides[d] == 0; d++) put(p, "]");
    }
    put(p, "]");
}

static void put_field(struct printer *p, struct aggregate_field *f)
{
    if (aggregate_is_ranking(f->op))
        put_ranking(p, f);
    else if (f->form == AGGREGATE_LIST)
        put_list(p, f);
    else
        put_number(p, f);
}

// ---- shapes ----

struct fields {
    struct aggregate_reader reader;
    struct aggregate_field next;
    bool has_next;
};

static bool are_rivals(const struct aggregate_field *a, const struct aggregate_field *b)
{
    if (!a->named || !b->named) return a->named == b->named;
    return a->key.size == b->key.size && memcmp(a->key.data, b->key.data, a->key.size) == 0;
}

// Reads the fields of the next key, or all without a name, and returns the one that counts. `others` gets the number of
// parts in the rest, and `first` the first of those.
static struct aggregate_field read_winner(struct fields *all, uint32_t *others, uint32_t *first)
{
    struct aggregate_field best = all->next;
    *others = 0;
    *first = UINT32_MAX;
    while ((all->has_next = aggregate_read_field(&all->reader, &all->next)) && are_rivals(&best, &all->next)) {
        const struct aggregate_field *f = &all->next;
        const bool wins = f->parts != best.parts ? f->parts > best.parts : f->first < best.first;
        const struct aggregate_field *loser = wins ? &best : f;
        *others += loser->parts;
        if (loser->first < *first) *first = loser->first;
        if (wins) best = *f;
    }
    return best;
}

static void put_object(struct printer *p, struct fields *all)
{
    put(p, "{");
    for (const char *comma = ""; all->has_next && !has_ended(p); comma = ", ") {
        uint32_t others, first;
        struct aggregate_field f = read_winner(all, &others, &first);
        if (others && !p->out->odd.parts) {
            p->out->odd.parts = others;
            p->out->odd.first = first;
            p->out->odd.key = f.key;
        }
        put(p, comma);
        put_string(p, f.key);
        put(p, ": ");
        put_field(p, &f);
    }
    put(p, "}");
}

enum core_err aggregate_text_make(struct slice bytes, const struct aggregate_text_options *o,
                                  struct aggregate_text *out)
{
    struct printer p = {.o = o, .out = out};
    struct fields all = {.reader = aggregate_read(bytes)};
    *out = (struct aggregate_text){.too_large = all.reader.too_large};
    if (aggregate_read_field(&all.reader, &all.next) && !all.next.named) {
        uint32_t others, first;
        struct aggregate_field f = read_winner(&all, &others, &first);
        out->parts = f.parts;
        out->shape = aggregate_shape(&f);
        out->from_array = f.from_array;
        if (f.form == AGGREGATE_OBJECT)
            put_object(&p, &all);
        else
            put_field(&p, &f);
    } else {
        put(&p, "null");
    }
    if (!p.failed) return CORE_ERR_OK;
    free(out->text);
    *out = (struct aggregate_text){0};
    return CORE_ERR_NO_MEMORY;
}

const char *aggregate_shape_text(uint64_t shape, char text[AGGREGATE_SHAPE_TEXT])
{
    const uint32_t length = (uint32_t)shape >> 2;
    if ((shape & 3) != AGGREGATE_LIST) return (shape & 3) == AGGREGATE_OBJECT ? "an object" : "a number";
    snprintf(text, AGGREGATE_SHAPE_TEXT, "%s of %u number%s", shape >> 32 ? "an array" : "a list", length,
             length == 1 ? "" : "s");
    return text;
}
