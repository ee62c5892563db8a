#include "hip/user/formats/records.h"

#include <stdlib.h>
#include <string.h>

enum { DEPTH_MAX = 16 };

static uint32_t field_size(const struct kernel_field *f)
{
    return f->count * kernel_types[f->type].size;
}

struct kernel_record kernel_record_of(const struct kernel_signature *s, uint32_t parameter)
{
    const struct kernel_parameter *p = &s->parameters[parameter];
    return (struct kernel_record){p->record, p->size, p->field_count, s->fields + p->first_field};
}

const struct kernel_field *kernel_record_field(const struct kernel_record *r, uint64_t offset)
{
    for (uint32_t low = 0, high = r->count; low < high;) {
        const uint32_t middle = (low + high) / 2;
        const struct kernel_field *f = &r->fields[middle];
        if (offset < f->offset)
            high = middle;
        else if (offset - f->offset >= field_size(f))
            low = middle + 1;
        else
            return f;
    }
    return NULL;
}

enum kernel_type kernel_record_scalar(const struct kernel_record *r)
{
    uint32_t size = 0;
    for (const struct kernel_field *f = r->fields; f < r->fields + r->count; f++)
        if (f->type == r->fields->type && !f->loose) size += field_size(f);
    return size && size == r->size ? r->fields->type : KERNEL_OTHER;
}

uint32_t kernel_record_granule(const struct kernel_record *r)
{
    uint32_t granule = 8;
    for (const struct kernel_field *f = r->fields; f < r->fields + r->count; f++) {
        const uint32_t size = kernel_types[f->type].size;
        if (f->offset % size || r->size % size) return 0;
        if (size < granule) granule = size;
    }
    return granule;
}

// ---- NumPy's descriptions ----

struct comparison {
    const struct kernel_record *record;
    const char *at;
    uint64_t offset, matched;  // bytes that the description has covered; those of them in fields that aren't loose
    char *why;
};

static bool take(struct comparison *c, char mark)
{
    c->at += strspn(c->at, " ,");
    const bool found = *c->at == mark;
    c->at += found;
    return found;
}

static bool take_quoted(struct comparison *c, char text[KERNEL_NAME_SIZE])
{
    if (!take(c, '\'')) return false;
    const size_t size = strcspn(c->at, "'");
    snprintf(text, KERNEL_NAME_SIZE, "%.*s", (int)size, c->at);
    c->at += size;
    return take(c, '\'');
}

// `letter` S: a byte of a string, which any type of one byte takes.
static bool compare_number(struct comparison *c, const char *name, char letter, uint32_t width)
{
    const struct kernel_field *f = kernel_record_field(c->record, c->offset);
    const struct kernel_type_facts *type = f && !f->loose ? &kernel_types[f->type] : NULL;
    const bool same = !type || (type->size == width && (type->numpy[0] == letter || letter == 'S'));
    if (!same)
        snprintf(c->why, KERNEL_WHY_SIZE, "at byte %u it has '%s' of %c%u, and the struct has %s %s",
                 (unsigned)c->offset, name, letter, width, type->c, f->name);
    c->matched += type ? width : 0;
    c->offset += width;
    return same;
}

static bool compare_plain(struct comparison *c, const char *name)
{
    char type[KERNEL_NAME_SIZE] = "";
    if (!take_quoted(c, type) || !type[0] || !strchr("<|=", type[0]) || !type[1] || !strchr("fiubcSV", type[1]))
        return false;
    const unsigned long size = strtoul(type + 2, NULL, 10);
    if (size - 1 >= KERNEL_RECORD_MAX) return false;
    if (type[1] == 'V') c->offset += size;
    const uint32_t count = type[1] == 'V' ? 0 : type[1] == 'S' ? (uint32_t)size : type[1] == 'c' ? 2 : 1;
    for (uint32_t k = 0; k < count; k++)
        if (!compare_number(c, name, (char)(type[1] == 'c' ? 'f' : type[1]), (uint32_t)size / count)) return false;
    return true;
}

// Equal types don't show that x and y have changed places.
static bool compare_name(const struct comparison *c, const char *name)
{
    for (const struct kernel_field *f = c->record->fields; f < c->record->fields + c->record->count; f++) {
        if (f->loose || f->offset == c->offset || strcmp(f->name, name) != 0) continue;
        snprintf(c->why, KERNEL_WHY_SIZE, "it has '%s' at byte %u, and the struct at byte %u", name,
                 (unsigned)c->offset, f->offset);
        return false;
    }
    return true;
}

static bool compare_type(struct comparison *c, const char *name, uint32_t depth);

// ('name', type) or ('name', type, (2, 3)), behind its first bracket.
static bool compare_field(struct comparison *c, uint32_t depth)
{
    char name[KERNEL_NAME_SIZE];
    if (!take_quoted(c, name) || (!depth && !compare_name(c, name))) return false;
    const char *type = c->at;
    const uint64_t before = c->offset;
    uint64_t count = 1;
    if (!compare_type(c, name, depth + 1) || c->offset == before) return false;
    for (bool shaped = take(c, '('); shaped && !take(c, ')');) {
        char *end;
        const unsigned long size = strtoul(c->at, &end, 10);
        if (size - 1 >= KERNEL_RECORD_MAX || (count *= size) > KERNEL_RECORD_MAX) return false;
        c->at = end;
    }
    const char *end = c->at;
    while (--count) {
        c->at = type;
        if (c->offset > KERNEL_RECORD_MAX || !compare_type(c, name, depth + 1)) return false;
    }
    c->at = end;
    return take(c, ')');
}

static bool compare_type(struct comparison *c, const char *name, uint32_t depth)
{
    if (!take(c, '[')) return compare_plain(c, name);
    while (depth < DEPTH_MAX && take(c, '('))
        if (!compare_field(c, depth)) return false;
    return take(c, ']');
}

size_t kernel_record_compare(const struct kernel_record *r, const char *text, char why[KERNEL_WHY_SIZE])
{
    struct comparison c = {.record = r, .at = text, .why = why};
    uint64_t wanted = 0;
    for (const struct kernel_field *f = r->fields; f < r->fields + r->count; f++)
        wanted += f->loose ? 0 : field_size(f);
    snprintf(why, KERNEL_WHY_SIZE, "it has other members than little-endian numbers");
    if (!compare_type(&c, "", 0)) return 0;
    if (c.offset == r->size && c.matched == wanted) return (size_t)(c.at - text);
    if (c.offset == r->size)
        snprintf(why, KERNEL_WHY_SIZE, "it has padding where the struct has a member");
    else
        snprintf(why, KERNEL_WHY_SIZE, "it has %llu bytes, and the struct %u", (unsigned long long)c.offset, r->size);
    return 0;
}

void kernel_record_describe(FILE *to, const struct kernel_record *r)
{
    uint32_t end = 0;
    fputc('[', to);
    for (const struct kernel_field *f = r->fields; f < r->fields + r->count; f++) {
        bool repeated = false;
        for (const struct kernel_field *other = r->fields; other < f; other++)
            repeated |= strcmp(other->name, f->name) == 0;
        if (f->offset > end) fprintf(to, "('', '|V%u'), ", f->offset - end);
        fprintf(to, "('%s", f->name);
        if (repeated) fprintf(to, "_%u", f->offset);
        fprintf(to, "', '<%s'", kernel_types[f->type].numpy);
        if (f->count > 1) fprintf(to, ", (%u,)", f->count);
        fputs("), ", to);
        end = f->offset + field_size(f);
    }
    if (r->size > end) fprintf(to, "('', '|V%u')", r->size - end);
    fputc(']', to);
}

bool kernel_record_is_half(const struct kernel_record *r)
{
    return r->count && (strcmp(r->name, "__half") == 0 || strcmp(r->name, "__half2") == 0);
}
