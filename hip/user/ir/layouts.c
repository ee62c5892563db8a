#include "hip/user/ir/layouts.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

const char *kernel_node_field(struct ir *m, const char *node, const char *key)
{
    const char *open = node ? ir_behind(node, "(") : NULL;
    char **fields;
    for (uint32_t i = open ? ir_split(m, open, &fields) : 0; i-- > 0;) {
        if (!ir_starts(fields[i], key) || fields[i][strlen(key)] != ':') continue;
        const char *value = fields[i] + strlen(key) + 2;
        return *value == '"' ? ir_decoded(m, value) : value;
    }
    return "";
}

static uint64_t number_of(struct ir *m, const char *node, const char *key)
{
    return strtoull(kernel_node_field(m, node, key), NULL, 10);
}

static const char *linked(struct ir *m, const char *node, const char *key)
{
    const char *name = kernel_node_field(m, node, key);
    return *name == '!' ? ir_definition(m, name) : NULL;
}

static bool has_tag(struct ir *m, const char *node, const char *tags)
{
    const char *tag = kernel_node_field(m, node, "tag");
    return *tag && ir_among(tag + strlen("DW_TAG_"), tags);
}

enum kernel_type kernel_node_type(struct ir *m, const char *node)
{
    const char *encoding = kernel_node_field(m, node, "encoding"), *name = kernel_node_field(m, node, "name");
    const uint64_t bits = number_of(m, node, "size");
    if (strcmp(name, "mycel_fsum") == 0) return KERNEL_FSUM_TYPE;
    if (strcmp(name, "mycel_hits") == 0) return KERNEL_HITS_TYPE;
    if (strcmp(encoding, "DW_ATE_boolean") == 0) return KERNEL_BOOL;
    const char letter = ir_starts(encoding, "DW_ATE_signed")     ? 'i'
                        : ir_starts(encoding, "DW_ATE_unsigned") ? 'u'
                        : ir_starts(encoding, "DW_ATE_float")    ? 'f'
                                                                 : '?';
    for (enum kernel_type type = KERNEL_I8; type <= KERNEL_F64; type++)
        if (kernel_types[type].name[0] == letter && kernel_types[type].size * 8ul == bits) return type;
    return KERNEL_OTHER;
}

// A type without its qualifiers and other names. An array becomes `count` of its elements.
struct bare_type {
    const char *node, *name;
    uint64_t size, count;
};

static struct bare_type strip(struct ir *m, const char *node, bool pointers)
{
    struct bare_type t = {.name = ""};
    uint64_t all = 0;
    for (; has_tag(m, node, "typedef const_type volatile_type restrict_type enumeration_type array_type") ||
           (pointers && has_tag(m, node, "pointer_type"));
         node = linked(m, node, "baseType")) {
        if (has_tag(m, node, "typedef")) t.name = kernel_node_field(m, node, "name");
        if (!all && has_tag(m, node, "array_type")) all = number_of(m, node, "size") / 8;
    }
    if (*kernel_node_field(m, node, "name")) t.name = kernel_node_field(m, node, "name");
    t.node = node;
    t.size = number_of(m, node, "size") / 8;
    t.count = all && t.size ? all / t.size : 1;
    return t;
}

bool kernel_node_is_const(struct ir *m, const char *variable)
{
    const char *node = linked(m, variable, "type");
    while (has_tag(m, node, "typedef volatile_type array_type")) node = linked(m, node, "baseType");
    return has_tag(m, node, "const_type");
}

// ---- fields ----

struct flattening {
    struct ir *m;
    struct kernel_signature *s;
    uint32_t first;   // of the struct's fields
    uint32_t joined;  // fields from here on grow by neighbours of their type: within an array of structs
    bool failed;
};

// Bundles have letters, digits, `_` and `-` in names; a template's arguments are left out.
static void copy_name(char to[KERNEL_NAME_SIZE], const char *name, const char *otherwise)
{
    size_t size = 0;
    while (size < KERNEL_NAME_SIZE - 1 && (isalnum((unsigned char)name[size]) || name[size] == '_')) size++;
    snprintf(to, KERNEL_NAME_SIZE, "%.*s", (int)(size ? size : strlen(otherwise)), size ? name : otherwise);
}

static void add_field(struct flattening *f, struct kernel_field field)
{
    struct kernel_signature *s = f->s;
    struct kernel_field *last = s->field_count > f->first ? &s->fields[s->field_count - 1] : NULL;
    const uint32_t size = kernel_types[field.type].size;
    const uint32_t end = last ? last->offset + last->count * kernel_types[last->type].size : 0;
    const bool alike = last && last->type == field.type && last->loose == field.loose;
    const bool shares_byte = alike && field.loose && field.offset < end;  // bit fields
    if (shares_byte || (alike && field.offset == end && s->field_count > f->joined))
        last->count = (field.offset - last->offset) / size + field.count;
    else if (field.offset < end || s->field_count == KERNEL_FIELDS_MAX)
        f->failed = true;
    else
        s->fields[s->field_count++] = field;
}

static void add_numbers(struct flattening *f, const char *name, uint64_t offset, enum kernel_type type, uint64_t count,
                        bool loose)
{
    struct kernel_field field = {.offset = (uint32_t)offset, .count = (uint32_t)count, .type = type, .loose = loose};
    copy_name(field.name, name, "unnamed");
    if (count) add_field(f, field);
}

static void add_value(struct flattening *f, struct bare_type t, const char *name, uint64_t offset);

static void add_members(struct flattening *f, const char *node, const char *outer, uint64_t start)
{
    struct ir *m = f->m;
    const char *list = linked(m, node, "elements");
    char **items;
    f->failed |= !list;
    for (uint32_t k = 0, count = list ? ir_split(m, ir_behind(list, "{"), &items) : 0; k < count && !f->failed; k++) {
        const char *member = ir_definition(m, items[k]), *flags = kernel_node_field(m, member, "flags");
        if (!has_tag(m, member, "member inheritance") || ir_find(flags, "DIFlagStaticMember")) continue;
        const char *own = kernel_node_field(m, member, "name");
        const char *name = ir_format(m, "%s%s%s", outer, *outer && *own ? "_" : "", own);
        const uint64_t bit = number_of(m, member, "offset"), bits = number_of(m, member, "size");
        if (ir_find(flags, "DIFlagBitField"))
            add_numbers(f, name, start + bit / 8, KERNEL_U8, (bit + bits + 7) / 8 - bit / 8, true);
        else if (bits || has_tag(m, member, "inheritance"))
            add_value(f, strip(m, linked(m, member, "baseType"), false), name, start + bit / 8);
    }
}

static void add_structs(struct flattening *f, struct bare_type t, const char *name, uint64_t offset)
{
    const uint32_t first = f->s->field_count, joined = f->joined;
    if (t.count > 1) f->joined = first;
    add_members(f, t.node, name, offset);
    const uint32_t count = f->s->field_count - first;
    struct kernel_field *one = memcpy(ir_allocate(f->m, count, sizeof *one), f->s->fields + first, count * sizeof *one);
    for (uint64_t k = count; k < t.count * count && !f->failed; k++) {
        one[k % count].offset += (uint32_t)t.size;
        add_field(f, one[k % count]);
    }
    f->joined = joined;
}

static void add_value(struct flattening *f, struct bare_type t, const char *name, uint64_t offset)
{
    const enum kernel_type type = kernel_node_type(f->m, t.node);
    // A union's members are merged in pieces of 32 bits, where its size and place allow that.
    const enum kernel_type piece = (t.size | offset) % 4 ? KERNEL_U8 : KERNEL_U32;
    if (kernel_types[type].size)
        add_numbers(f, name, offset, type, t.count, false);
    else if (has_tag(f->m, t.node, "union_type"))
        add_numbers(f, name, offset, piece, t.count * t.size / kernel_types[piece].size, true);
    else if (type == KERNEL_OTHER && has_tag(f->m, t.node, "structure_type class_type"))
        add_structs(f, t, name, offset);
    else
        f->failed = true;
}

static void read_struct(struct ir *m, struct kernel_signature *s, struct kernel_parameter *p, struct bare_type t)
{
    struct flattening f = {.m = m, .s = s, .first = s->field_count, .joined = KERNEL_FIELDS_MAX};
    if (p->type != KERNEL_OTHER || t.size - 1 >= KERNEL_RECORD_MAX) return;
    p->size = (uint32_t)t.size;
    copy_name(p->record, t.name, "struct");
    t.count = 1;
    add_value(&f, t, "", 0);
    if (f.failed) s->field_count = f.first;
    p->first_field = f.first;
    p->field_count = s->field_count - f.first;
    // Parameters of one type share its fields.
    for (const struct kernel_parameter *other = s->parameters; other < s->parameters + KERNEL_PARAMETERS_MAX; other++) {
        if (other == p || other->field_count != p->field_count || s->field_count == f.first ||
            memcmp(s->fields + other->first_field, s->fields + f.first, p->field_count * sizeof *s->fields) != 0)
            continue;
        p->first_field = other->first_field;
        s->field_count = f.first;
    }
}

void kernel_layout_read(struct ir *m, struct kernel_signature *s, struct kernel_parameter *p, const char *variable)
{
    read_struct(m, s, p, strip(m, linked(m, variable, "type"), true));
}

const char *kernel_layout_add_symbol(struct ir *m, struct kernel_signature *s, const char *variable)
{
    const struct bare_type t = strip(m, linked(m, variable, "type"), false);
    struct kernel_parameter *p = &s->parameters[s->count++];
    const char *name = kernel_node_field(m, variable, "name");
    *p = (struct kernel_parameter){.type = kernel_node_type(m, t.node), .symbol = true, .length = (uint32_t)t.count};
    copy_name(p->name, name, "constant");
    read_struct(m, s, p, t);
    for (const char *scope = variable; (scope = linked(m, scope, "scope")) && ir_find(scope, "!DINamespace");)
        if (*kernel_node_field(m, scope, "name"))
            name = ir_format(m, "%s::%s", kernel_node_field(m, scope, "name"), name);
    return kernel_types[p->type].size || p->field_count ? name : NULL;
}
