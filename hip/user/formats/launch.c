#include "hip/user/formats/launch.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LAUNCH_VERSION = 1, LAUNCH_VERSION_NEW };

const char *const kernel_kind_names[KERNEL_KINDS] = {"number", "input", "sum", "min",   "max",  "fsum",
                                                     "hits",   "out",   "out", "array", "inout"};

static uint32_t depth_of(uint32_t block_z)
{
    return block_z ? block_z : 1;
}

uint32_t kernel_launch_threads(const struct kernel_launch *l)
{
    return l->block_x * l->block_y * depth_of(l->block_z);
}

uint64_t kernel_launch_blocks_along(const struct kernel_launch *l, uint32_t axis)
{
    const uint32_t block[] = {l->block_x, l->block_y, depth_of(l->block_z)};
    if (l->axes[0]) return (l->axes[axis] - 1) / block[axis] + 1;
    return axis ? 1 : (l->over - 1) / kernel_launch_threads(l) + 1;
}

// It is at most `over`, so it doesn't wrap.
static uint64_t all_blocks(const struct kernel_launch *l)
{
    return kernel_launch_blocks_along(l, 0) * kernel_launch_blocks_along(l, 1) * kernel_launch_blocks_along(l, 2);
}

uint32_t kernel_launch_blocks(const struct kernel_launch *l)
{
    return (uint32_t)all_blocks(l);
}

bool kernel_is_sent(const struct kernel_argument *a)
{
    return a->kind == KERNEL_INPUT || a->kind == KERNEL_INOUT;
}

bool kernel_is_total(const struct kernel_argument *a)
{
    return a->kind >= KERNEL_SUM && a->kind <= KERNEL_HITS;
}

bool kernel_is_array(const struct kernel_argument *a)
{
    return a->kind >= KERNEL_SCATTERED;
}

bool kernel_is_saved(const struct kernel_argument *a)
{
    return a->kind >= KERNEL_OUT;
}

uint32_t kernel_element_size(const struct kernel_argument *a)
{
    return a->type == KERNEL_OTHER ? a->record : kernel_types[a->type].size;
}

bool kernel_launch_has_arrays(const struct kernel_launch *l)
{
    for (uint32_t i = 0; i < l->count; i++)
        if (kernel_is_array(&l->arguments[i])) return true;
    return false;
}

bool kernel_launch_is_new(const struct kernel_launch *l)
{
    bool is_new = l->axes[0] || l->block_z > 1;
    for (const struct kernel_argument *a = l->arguments; a < l->arguments + l->count; a++) {
        const bool is_new_total = kernel_is_total(a) && (kernel_element_size(a) == 4 || a->type == KERNEL_F64);
        is_new |= is_new_total || kernel_is_array(a) || a->adapted;
    }
    return is_new;
}

enum core_err kernel_refuse(char *why, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(why, KERNEL_WHY_SIZE, format, list);
    va_end(list);
    return CORE_ERR_USAGE;
}

// ---- rules, for bound and for received launches ----

bool kernel_kind_takes(enum kernel_kind kind, enum kernel_type type)
{
    const bool is_real = type == KERNEL_F32 || type == KERNEL_F64;
    if (kind == KERNEL_FSUM || type == KERNEL_FSUM_TYPE)
        return kind == KERNEL_FSUM && (is_real || type == KERNEL_FSUM_TYPE);
    if (kind == KERNEL_HITS || type == KERNEL_HITS_TYPE) return kind == KERNEL_HITS && type == KERNEL_HITS_TYPE;
    if (kind == KERNEL_NUMBER || kind == KERNEL_OUT) return kernel_types[type].size;
    return kind == KERNEL_INPUT || kind > KERNEL_OUT || (!is_real && kernel_types[type].size >= 4);
}

static enum core_err check_grid(const struct kernel_launch *l, char *why)
{
    const uint32_t threads = kernel_launch_threads(l);
    uint64_t product;
    const bool has_axes = l->axes[0] || l->axes[1] || l->axes[2];
    const bool wraps = __builtin_mul_overflow((uint64_t)l->axes[0] * l->axes[1], l->axes[2], &product);
    if (l->over && (!has_axes || (!wraps && product == l->over)) && all_blocks(l) <= UINT32_MAX) return CORE_ERR_OK;
    return kernel_refuse(why, "a grid has 1 to 2^32 - 1 blocks: with blocks of %u, that is up to %llu threads", threads,
                         (unsigned long long)threads * UINT32_MAX);
}

static enum core_err check_saved(const struct kernel_launch *l, const struct kernel_argument *a, char *why)
{
    const uint64_t element = kernel_element_size(a), most = kernel_is_array(a) ? KERNEL_ARRAY_MAX : KERNEL_BUFFER_MAX;
    const uint64_t all = (uint64_t)kernel_launch_blocks(l) * kernel_launch_threads(l);
    const bool by_thread = a->kind <= KERNEL_SCATTERED;
    if (a->value > (by_thread ? most / all / element : most))
        return kernel_refuse(why, "%s: more than %s", a->name, kernel_is_array(a) ? "128 GiB" : "1 TiB");
    if (!a->value && a->kind != KERNEL_INOUT)
        return kernel_refuse(why, "%s: %s takes a count from 1 on", a->name, kernel_kind_names[a->kind]);
    return CORE_ERR_OK;
}

enum core_err kernel_launch_check(const struct kernel_launch *l, char why[KERNEL_WHY_SIZE])
{
    uint64_t totals = 0, fsums = 0;
    if (check_grid(l, why)) return CORE_ERR_USAGE;
    for (const struct kernel_argument *a = l->arguments; a < l->arguments + l->count; a++) {
        if (kernel_is_saved(a) && check_saved(l, a, why)) return CORE_ERR_USAGE;
        if (a->kind == KERNEL_NUMBER || kernel_is_saved(a)) continue;
        const uint64_t most = a->kind == KERNEL_INPUT  ? KERNEL_BUFFER_MAX
                              : a->kind == KERNEL_HITS ? KERNEL_HITS_MAX
                              : a->kind == KERNEL_FSUM ? KERNEL_FSUMS_MAX - fsums
                                                       : KERNEL_TOTALS_MAX - totals;
        if (a->value > most || (!a->value && a->kind != KERNEL_INPUT))
            return kernel_refuse(why, "%s: %s takes a count from 1 to %llu", a->name, kernel_kind_names[a->kind],
                                 (unsigned long long)most);
        if (a->kind == KERNEL_FSUM) fsums += a->value;
        if (a->kind >= KERNEL_SUM && a->kind <= KERNEL_MAX) totals += a->value;
    }
    return CORE_ERR_OK;
}

static bool argument_fits(const struct kernel_argument *a, const struct kernel_parameter *p)
{
    if (strcmp(a->name, p->name) != 0) return false;
    if (!p->pointer && (p->symbol || p->type == KERNEL_OTHER))
        return a->kind == KERNEL_INPUT &&
               a->value == (uint64_t)(p->size + kernel_types[p->type].size) * (p->symbol ? p->length : 1);
    if (p->pointer == (a->kind == KERNEL_NUMBER) || (p->constant && a->kind > KERNEL_INPUT)) return false;
    if (p->type != KERNEL_OTHER || !kernel_is_saved(a)) return a->type == p->type;
    return a->type != KERNEL_OTHER || (a->record == p->size && p->field_count);
}

bool kernel_launch_fits(const struct kernel_launch *l, const struct kernel_signature *s)
{
    const bool index_suffices =
        s->wide_index || s->rows || (uint64_t)kernel_launch_blocks(l) * kernel_launch_threads(l) <= UINT64_C(1) << 32;
    bool fits = l->count == s->count && l->block_x == s->block_x && l->block_y == s->block_y &&
                depth_of(l->block_z) == depth_of(s->block_z) && s->rows == (l->axes[0] > 0) && index_suffices;
    for (uint32_t i = 0; i < l->count && fits; i++) fits = argument_fits(&l->arguments[i], &s->parameters[i]);
    return fits;
}

// ---- numbers ----

bool kernel_whole_read(const char *text, uint64_t *number)
{
    char *end;
    if (*text < '0' || *text > '9') return false;
    errno = 0;
    *number = strtoull(text, &end, text[0] == '0' && (text[1] | 32) == 'x' ? 16 : 10);
    if (errno) return false;
    if (!*end) return true;
    long exponent = 0;
    if (*end == '.')
        for (end++; *end >= '0' && *end <= '9'; end++, exponent--)
            if (__builtin_mul_overflow(*number, 10, number) || __builtin_add_overflow(*number, *end - '0', number))
                return false;
    if ((*end | 32) == 'e') {
        const char *digits = end + 1 + (end[1] == '+');
        if (*digits < '0' || *digits > '9' || strlen(digits) > 2) return false;
        exponent += strtol(digits, &end, 10);
    }
    for (; exponent > 0; exponent--)
        if (__builtin_mul_overflow(*number, 10, number)) return false;
    for (; exponent < 0 && *number % 10 == 0; exponent++) *number /= 10;
    return !*end && !exponent;
}

static bool read_real(const char *text, enum kernel_type type, uint64_t *bits)
{
    char *end;
    errno = 0;
    const double wide = strtod(text, &end);
    const float single = strtof(text, &end);
    const bool overflows = type == KERNEL_F32 ? isinf(single) && errno : isinf(wide) && errno;
    *bits = 0;
    if (type == KERNEL_F32)
        memcpy(bits, &single, sizeof single);
    else
        memcpy(bits, &wide, sizeof wide);
    return end != text && !*end && !overflows;
}

bool kernel_number_read(const char *text, enum kernel_type type, uint64_t *bits)
{
    if (type == KERNEL_F32 || type == KERNEL_F64) return read_real(text, type, bits);
    if (type == KERNEL_BOOL) {
        *bits = strcmp(text, "true") == 0 || strcmp(text, "1") == 0;
        return *bits || strcmp(text, "false") == 0 || strcmp(text, "0") == 0;
    }
    const bool negative = *text == '-', is_signed = type <= KERNEL_I64;
    const uint64_t all = UINT64_MAX >> (64 - 8 * kernel_types[type].size);
    if (!kernel_whole_read(text + negative, bits)) return false;
    if (*bits > (is_signed ? all / 2 + negative : negative ? 0 : all)) return false;
    *bits = (negative ? 0 - *bits : *bits) & all;
    return true;
}

// ---- bytes ----

void kernel_launch_write(struct writer *w, const struct kernel_launch *l)
{
    const bool is_new = kernel_launch_is_new(l);
    write_u8(w, is_new ? LAUNCH_VERSION_NEW : LAUNCH_VERSION);
    write_u64(w, l->over);
    write_u16(w, (uint16_t)l->block_x);
    write_u16(w, (uint16_t)l->block_y);
    if (is_new) write_u16(w, (uint16_t)l->block_z);
    for (int axis = 0; axis < 3 && is_new; axis++) write_u32(w, l->axes[axis]);
    write_u8(w, (uint8_t)l->count);
    for (const struct kernel_argument *a = l->arguments; a < l->arguments + l->count; a++) {
        kernel_name_write(w, a->name);
        write_u8(w, (uint8_t)a->kind);
        write_u8(w, (uint8_t)a->type);
        write_u64(w, a->value);
        if (is_new) write_u32(w, a->record);
        if (is_new) write_bytes(w, (uint8_t[]){a->granule, a->padding, a->adapted}, 3);
        if (kernel_is_sent(a)) write_bytes(w, a->object.bytes, CORE_HASH_SIZE);
    }
}

// Whole elements, whose fields lie within the granules' tiles (changes.h).
static bool is_sound_array(const struct kernel_argument *a)
{
    const bool is_sound_record = a->record - 1 < KERNEL_RECORD_MAX && __builtin_popcount(a->granule) == 1 &&
                                 a->granule <= 8 && a->record % a->granule == 0;
    if (a->type == KERNEL_OTHER && !is_sound_record) return false;
    return a->kind == KERNEL_SCATTERED ||
           (a->padding <= a->value && (a->value - a->padding) % kernel_element_size(a) == 0);
}

static void read_argument(struct reader *r, struct kernel_argument *a, bool is_new)
{
    kernel_name_read(r, a->name);
    a->kind = read_u8(r);
    a->type = read_u8(r);
    a->value = read_u64(r);
    if (is_new) {
        a->record = read_u32(r);
        a->granule = read_u8(r);
        a->padding = read_u8(r);
        a->adapted = read_u8(r);
    }
    if (kernel_is_sent(a)) read_bytes(r, a->object.bytes, CORE_HASH_SIZE);
    r->failed |= a->kind >= KERNEL_KINDS || a->type >= KERNEL_TYPES || !kernel_kind_takes(a->kind, a->type) ||
                 (kernel_is_array(a) && !is_sound_array(a));
}

void kernel_launch_read(struct reader *r, struct kernel_launch *l)
{
    char why[KERNEL_WHY_SIZE];
    const uint8_t version = read_u8(r);
    const bool is_new = version == LAUNCH_VERSION_NEW;
    *l = (struct kernel_launch){0};
    r->failed |= version != LAUNCH_VERSION && !is_new;
    l->over = read_u64(r);
    l->block_x = read_u16(r);
    l->block_y = read_u16(r);
    if (is_new) l->block_z = read_u16(r);
    for (int axis = 0; axis < 3 && is_new; axis++) l->axes[axis] = read_u32(r);
    l->count = read_u8(r);
    r->failed |= (uint64_t)l->block_x * l->block_y * depth_of(l->block_z) - 1 >= KERNEL_BLOCK_MAX ||
                 l->count > KERNEL_PARAMETERS_MAX;
    for (uint32_t i = 0; i < l->count && !r->failed; i++) {
        read_argument(r, &l->arguments[i], is_new);
        for (uint32_t k = 0; k < i; k++) r->failed |= strcmp(l->arguments[k].name, l->arguments[i].name) == 0;
    }
    r->failed = r->failed || kernel_launch_check(l, why) || kernel_launch_is_new(l) != is_new;
    if (r->failed) l->count = 0;
}
