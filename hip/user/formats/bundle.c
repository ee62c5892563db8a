#include "hip/user/formats/bundle.h"

#include <stdlib.h>
#include <string.h>

#include "core/check.h"

enum { BUNDLE_VERSION = 1, IS_VECTORISED = 1, TAKES_BOXES = 2 };
static const char bundle_magic[4] = {'M', 'Y', 'C', 'K'};
static const char more_target[] = "more", reach_target[] = "reach", dynamic_target[] = "dynamic";

const struct kernel_type_facts kernel_types[KERNEL_TYPES] = {
    [KERNEL_OTHER] = {"", "a struct", "", 0},       [KERNEL_I8] = {"i8", "int8_t", "i1", 1},
    [KERNEL_I16] = {"i16", "int16_t", "i2", 2},     [KERNEL_I32] = {"i32", "int", "i4", 4},
    [KERNEL_I64] = {"i64", "int64_t", "i8", 8},     [KERNEL_U8] = {"u8", "uint8_t", "u1", 1},
    [KERNEL_U16] = {"u16", "uint16_t", "u2", 2},    [KERNEL_U32] = {"u32", "unsigned", "u4", 4},
    [KERNEL_U64] = {"u64", "uint64_t", "u8", 8},    [KERNEL_F32] = {"f32", "float", "f4", 4},
    [KERNEL_F64] = {"f64", "double", "f8", 8},      [KERNEL_BOOL] = {"bool", "bool", "b1", 1},
    [KERNEL_FSUM_TYPE] = {"", "mycel_fsum", "", 0}, [KERNEL_HITS_TYPE] = {"", "mycel_hits", "", 0},
};

// AMD's are those of mycel's own kernels (build/gpu.zig). Clang writes the same code for sm_86 and sm_89 as for sm_80,
// and a driver compiles it for its own card.
const struct kernel_target kernel_targets[KERNEL_TARGETS] = {
    {"x86-64", KERNEL_CPU, 0},          {"avx2", KERNEL_CPU, 0},
    {"avx512", KERNEL_CPU, 0},          {"neon", KERNEL_CPU, 0},
    {"sm_75", KERNEL_NVIDIA, 75},       {"gfx9-4-generic", KERNEL_AMD, 0},
    {"gfx10-3-generic", KERNEL_AMD, 0}, {"gfx11-generic", KERNEL_AMD, 0},
    {"gfx12-generic", KERNEL_AMD, 0},   {"gfx90a", KERNEL_AMD, 0},
    {"gfx942", KERNEL_AMD, 0},          {"gfx1030", KERNEL_AMD, 0},
    {"gfx1031", KERNEL_AMD, 0},         {"gfx1032", KERNEL_AMD, 0},
    {"gfx1034", KERNEL_AMD, 0},         {"gfx1035", KERNEL_AMD, 0},
    {"gfx1100", KERNEL_AMD, 0},         {"gfx1101", KERNEL_AMD, 0},
    {"gfx1102", KERNEL_AMD, 0},         {"gfx1103", KERNEL_AMD, 0},
    {"gfx1150", KERNEL_AMD, 0},         {"gfx1151", KERNEL_AMD, 0},
    {"gfx1201", KERNEL_AMD, 0},         {"sm_61", KERNEL_NVIDIA, 61},
    {"sm_80", KERNEL_NVIDIA, 80},       {"sm_90", KERNEL_NVIDIA, 90},
};

int kernel_target_find(const char *name)
{
    for (int i = 0; i < KERNEL_TARGETS; i++)
        if (strcmp(kernel_targets[i].name, name) == 0) return i;
    return -1;
}

uint32_t kernel_targets_of(enum kernel_vendor vendor)
{
    uint32_t mask = 0;
    for (int i = 0; i < KERNEL_TARGETS; i++) mask |= (uint32_t)(kernel_targets[i].vendor == vendor) << i;
    return mask;
}

uint32_t kernel_targets_up_to(uint32_t capability)
{
    uint32_t mask = 0;
    for (int i = 0; i < KERNEL_TARGETS; i++) mask |= (uint32_t)(kernel_targets[i].capability <= capability) << i;
    return mask & kernel_targets_of(KERNEL_NVIDIA);
}

uint32_t kernel_targets_best(uint32_t targets)
{
    int best = -1;
    for (int i = 0; i < KERNEL_TARGETS; i++)
        if (targets >> i & 1 && (best < 0 || kernel_targets[i].capability >= kernel_targets[best].capability)) best = i;
    return best < 0 ? 0 : UINT32_C(1) << best;
}

void kernel_name_write(struct writer *w, const char *name)
{
    write_u8(w, (uint8_t)strlen(name));
    write_bytes(w, name, strlen(name));
}

void kernel_name_read(struct reader *r, char name[KERNEL_NAME_SIZE])
{
    const size_t size = read_u8(r);
    memset(name, 0, KERNEL_NAME_SIZE);
    if (size < KERNEL_NAME_SIZE) read_bytes(r, name, size);
    r->failed |= !size || strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-") != size;
}

static void read_signature(struct reader *r, struct kernel_signature *s)
{
    kernel_name_read(r, s->name);
    s->block_x = read_u16(r);
    s->block_y = read_u16(r);
    s->wide_index = read_u8(r);
    s->count = read_u8(r);
    r->failed |= s->block_x * s->block_y - 1 >= KERNEL_BLOCK_MAX || s->count > KERNEL_PARAMETERS_MAX;
    for (uint32_t i = 0; i < s->count && !r->failed; i++) {
        struct kernel_parameter *p = &s->parameters[i];
        kernel_name_read(r, p->name);
        p->type = read_u8(r);
        p->pointer = read_u8(r);
        p->constant = read_u8(r);
        p->has_default = read_u8(r);
        p->default_bits = read_u64(r);
        r->failed |= p->type >= KERNEL_TYPES || (p->has_default && (p->pointer || !kernel_types[p->type].size));
    }
}

static bool has_more(const struct kernel_signature *s)
{
    bool more = s->block_z > 1 || s->rows;
    for (const struct kernel_parameter *p = s->parameters; p < s->parameters + s->count; p++)
        more |= p->symbol || p->size;
    return more;
}

static bool has_sound_fields(const struct kernel_signature *s, const struct kernel_parameter *p)
{
    uint64_t end = 0;
    if (p->size > KERNEL_RECORD_MAX || p->first_field + p->field_count > s->field_count) return false;
    for (uint32_t k = 0; k < p->field_count; k++) {
        const struct kernel_field *f = &s->fields[p->first_field + k];
        if (f->offset < end) return false;
        end = f->offset + (uint64_t)f->count * kernel_types[f->type].size;
    }
    return end <= p->size;
}

static bool read_more(struct slice bytes, struct kernel_signature *s)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    s->block_z = read_u16(&r);
    s->rows = read_u8(&r);
    s->field_count = read_u16(&r);
    r.failed |= s->field_count > KERNEL_FIELDS_MAX || s->block_x * s->block_y * s->block_z > KERNEL_BLOCK_MAX;
    for (struct kernel_field *f = s->fields; !r.failed && f < s->fields + s->field_count; f++) {
        kernel_name_read(&r, f->name);
        f->offset = read_u32(&r);
        f->count = read_u32(&r);
        f->type = read_u8(&r);
        f->loose = read_u8(&r);
        r.failed |= f->type >= KERNEL_TYPES || !kernel_types[f->type].size || !f->count;
    }
    for (struct kernel_parameter *p = s->parameters; !r.failed && p < s->parameters + s->count; p++) {
        p->symbol = read_u8(&r);
        p->length = read_u32(&r);
        p->size = read_u32(&r);
        if (!p->size) continue;
        kernel_name_read(&r, p->record);
        p->first_field = read_u16(&r);
        p->field_count = read_u16(&r);
        r.failed |= p->type != KERNEL_OTHER || !has_sound_fields(s, p);
    }
    return reader_finished(&r) && has_more(s);
}

static void write_more(struct writer *image, const struct kernel_signature *s)
{
    uint8_t bytes[sizeof *s];
    struct writer w = writer_over(bytes, sizeof bytes);
    write_u16(&w, (uint16_t)s->block_z);
    write_u8(&w, s->rows);
    write_u16(&w, (uint16_t)s->field_count);
    for (const struct kernel_field *f = s->fields; f < s->fields + s->field_count; f++) {
        kernel_name_write(&w, f->name);
        write_u32(&w, f->offset);
        write_u32(&w, f->count);
        write_bytes(&w, (uint8_t[]){(uint8_t)f->type, f->loose}, 2);
    }
    for (const struct kernel_parameter *p = s->parameters; p < s->parameters + s->count; p++) {
        write_u8(&w, p->symbol);
        write_u32(&w, p->length);
        write_u32(&w, p->size);
        if (!p->size) continue;
        kernel_name_write(&w, p->record);
        write_u16(&w, (uint16_t)p->first_field);
        write_u16(&w, (uint16_t)p->field_count);
    }
    check(!w.overflowed);
    kernel_name_write(image, more_target);
    write_u8(image, 0);
    write_slice(image, (struct slice){bytes, w.size});
}

// Takes the last image off the list if it has this target, and returns its code.
static struct slice take_last(struct kernel_bundle *b, const char *target)
{
    const bool is_last = b->image_count && strcmp(b->images[b->image_count - 1].target, target) == 0;
    return is_last ? b->images[--b->image_count].code : (struct slice){0};
}

enum core_err kernel_bundle_read(struct kernel_bundle *b, struct slice bytes)
{
    struct reader r = reader_over(bytes.data, bytes.size);
    char magic[sizeof bundle_magic];
    *b = (struct kernel_bundle){0};
    read_bytes(&r, magic, sizeof magic);
    const uint8_t version = read_u8(&r);
    if (r.failed || memcmp(magic, bundle_magic, sizeof magic) != 0) return CORE_ERR_MALFORMED;
    if (version != BUNDLE_VERSION) return CORE_ERR_UNKNOWN_VERSION;
    read_signature(&r, &b->signature);
    b->source = read_slice(&r, KERNEL_SOURCE_MAX);
    b->image_count = read_u8(&r);
    r.failed |= b->image_count > KERNEL_IMAGES_MAX;
    for (uint32_t i = 0; i < b->image_count && !r.failed; i++) {
        struct kernel_image *image = &b->images[i];
        kernel_name_read(&r, image->target);
        const uint8_t flags = read_u8(&r);
        image->vectorised = flags & IS_VECTORISED;
        image->takes_boxes = flags & TAKES_BOXES;
        image->code = read_slice(&r, KERNEL_IMAGE_MAX);
        const int row = kernel_target_find(image->target);
        const bool text = row >= 0 && kernel_targets[row].vendor == KERNEL_NVIDIA;
        r.failed |= !image->code.size || (text && image->code.data[image->code.size - 1]);
    }
    if (!reader_finished(&r)) return CORE_ERR_MALFORMED;
    const struct slice more = take_last(b, more_target), reach = take_last(b, reach_target);
    const struct slice dynamic = take_last(b, dynamic_target);
    r = reader_over(dynamic.data, dynamic.size);
    if (dynamic.size) b->dynamic_bytes = read_u32(&r);
    if (!reader_finished(&r) || b->dynamic_bytes > KERNEL_SHARED_MAX) return CORE_ERR_MALFORMED;
    r = reader_over(reach.data, reach.size);
    if (reach.size > sizeof b->tabled) {
        b->tabled = read_u32(&r);
        b->reach = (struct slice){reach.data + r.at, reach.size - r.at};
    }
    return !more.size || read_more(more, &b->signature) ? CORE_ERR_OK : CORE_ERR_MALFORMED;
}

enum core_err kernel_bundle_write(const struct kernel_bundle *b, struct slice *bytes)
{
    const struct kernel_signature *s = &b->signature;
    size_t size = sizeof *b + b->source.size + b->reach.size;
    for (uint32_t i = 0; i < b->image_count; i++) size += b->images[i].code.size;
    uint8_t *memory = malloc(size);
    if (!memory) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(memory, size);
    write_bytes(&w, bundle_magic, sizeof bundle_magic);
    write_u8(&w, BUNDLE_VERSION);
    kernel_name_write(&w, s->name);
    write_u16(&w, (uint16_t)s->block_x);
    write_u16(&w, (uint16_t)s->block_y);
    write_u8(&w, s->wide_index);
    write_u8(&w, (uint8_t)s->count);
    for (const struct kernel_parameter *p = s->parameters; p < s->parameters + s->count; p++) {
        kernel_name_write(&w, p->name);
        write_bytes(&w, (uint8_t[]){(uint8_t)p->type, p->pointer, p->constant, p->has_default}, 4);
        write_u64(&w, p->default_bits);
    }
    write_slice(&w, b->source);
    write_u8(&w, (uint8_t)(b->image_count + !!b->dynamic_bytes + !!b->reach.size + has_more(s)));
    for (const struct kernel_image *image = b->images; image < b->images + b->image_count; image++) {
        kernel_name_write(&w, image->target);
        write_u8(&w, (image->vectorised ? IS_VECTORISED : 0) | (image->takes_boxes ? TAKES_BOXES : 0));
        write_slice(&w, image->code);
    }
    if (b->dynamic_bytes) {
        kernel_name_write(&w, dynamic_target);
        write_u8(&w, 0);
        write_u32(&w, sizeof b->dynamic_bytes);
        write_u32(&w, b->dynamic_bytes);
    }
    if (b->reach.size) {
        kernel_name_write(&w, reach_target);
        write_u8(&w, 0);
        write_u32(&w, (uint32_t)(sizeof b->tabled + b->reach.size));
        write_u32(&w, b->tabled);
        write_bytes(&w, b->reach.data, b->reach.size);
    }
    if (has_more(s)) write_more(&w, s);
    check(!w.overflowed);
    *bytes = (struct slice){memory, w.size};
    return CORE_ERR_OK;
}

struct slice kernel_bundle_named(const struct kernel_bundle *b, const char *target)
{
    for (uint32_t i = 0; i < b->image_count; i++)
        if (strcmp(b->images[i].target, target) == 0) return b->images[i].code;
    return (struct slice){0};
}

const struct kernel_image *kernel_bundle_image(const struct kernel_bundle *b, uint32_t targets)
{
    for (int row = KERNEL_TARGETS; row-- > 0;)
        for (uint32_t i = 0; i < b->image_count && targets >> row & 1; i++)
            if (strcmp(b->images[i].target, kernel_targets[row].name) == 0) return &b->images[i];
    return NULL;
}
