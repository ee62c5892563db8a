#include "hip/user/launch.h"

#include <errno.h>
#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/formats.h"
#include "jobs/task/npy.h"

enum { LAUNCH_VERSION = 1 };

const char *const kernel_kind_names[KERNEL_KINDS] = {"number", "input", "sum", "min", "max", "fsum", "hits", "out"};

uint32_t kernel_launch_threads(const struct kernel_launch *l)
{
    return l->block_x * l->block_y;
}

uint32_t kernel_launch_blocks(const struct kernel_launch *l)
{
    return (uint32_t)((l->over - 1) / kernel_launch_threads(l) + 1);
}

__attribute__((format(printf, 2, 3))) static enum core_err refuse_launch(char *why, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    vsnprintf(why, KERNEL_WHY_SIZE, format, list);
    va_end(list);
    return CORE_ERR_USAGE;
}

// ---- rules, for bound and for received launches ----

static bool kind_takes(enum kernel_kind kind, enum kernel_type type)
{
    if (kind == KERNEL_FSUM || type == KERNEL_FSUM_TYPE) return kind == KERNEL_FSUM && type == KERNEL_FSUM_TYPE;
    if (kind == KERNEL_HITS || type == KERNEL_HITS_TYPE) return kind == KERNEL_HITS && type == KERNEL_HITS_TYPE;
    if (kind == KERNEL_NUMBER || kind == KERNEL_OUT) return kernel_types[type].size;
    return kind == KERNEL_INPUT || type == KERNEL_I64 || type == KERNEL_U64;
}

static bool parameter_takes(const struct kernel_parameter *p, enum kernel_kind kind)
{
    return kind_takes(kind, p->type) && p->pointer == (kind != KERNEL_NUMBER) && (!p->constant || kind <= KERNEL_INPUT);
}

static enum core_err check_limits(const struct kernel_launch *l, char *why)
{
    const uint32_t threads = kernel_launch_threads(l);
    uint64_t totals = 0, fsums = 0;
    if (!l->over || (l->over - 1) / threads >= UINT32_MAX)
        return refuse_launch(why, "a grid has 1 to 2^32 - 1 blocks: with blocks of %u, that is up to %llu threads",
                             threads, (unsigned long long)threads * UINT32_MAX);
    const uint64_t all = (uint64_t)kernel_launch_blocks(l) * threads;
    for (const struct kernel_argument *a = l->arguments; a < l->arguments + l->count; a++) {
        if (a->kind == KERNEL_NUMBER) continue;
        const uint64_t most = a->kind == KERNEL_INPUT  ? KERNEL_BUFFER_MAX
                              : a->kind == KERNEL_OUT  ? KERNEL_BUFFER_MAX / all / kernel_types[a->type].size
                              : a->kind == KERNEL_HITS ? KERNEL_HITS_MAX
                              : a->kind == KERNEL_FSUM ? KERNEL_FSUMS_MAX - fsums
                                                       : KERNEL_TOTALS_MAX - totals;
        if (a->value > most && a->kind == KERNEL_OUT) return refuse_launch(why, "%s: more than 1 TiB", a->name);
        if (a->value > most || (!a->value && a->kind != KERNEL_INPUT))
            return refuse_launch(why, "%s: %s takes a count from 1 to %llu", a->name, kernel_kind_names[a->kind],
                                 (unsigned long long)most);
        if (a->kind == KERNEL_FSUM) fsums += a->value;
        if (a->kind >= KERNEL_SUM && a->kind <= KERNEL_MAX) totals += a->value;
    }
    return CORE_ERR_OK;
}

static bool index_suffices(const struct kernel_launch *l, const struct kernel_signature *s)
{
    return s->wide_index || (uint64_t)kernel_launch_blocks(l) * kernel_launch_threads(l) <= UINT64_C(1) << 32;
}

bool kernel_launch_fits(const struct kernel_launch *l, const struct kernel_signature *s)
{
    bool fits = l->count == s->count && l->block_x == s->block_x && l->block_y == s->block_y && index_suffices(l, s);
    for (uint32_t i = 0; i < l->count && fits; i++) {
        const struct kernel_argument *a = &l->arguments[i];
        const struct kernel_parameter *p = &s->parameters[i];
        fits = strcmp(a->name, p->name) == 0 && a->type == p->type && parameter_takes(p, a->kind);
    }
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

// ---- binding ----

// Says what the parameter takes, after `lead`.
static enum core_err refuse_value(const struct kernel_parameter *p, const char *lead, char *why)
{
    char takes[128];
    if (!p->pointer)
        snprintf(takes, sizeof takes, "a number that fits");
    else if (parameter_takes(p, KERNEL_FSUM) || parameter_takes(p, KERNEL_HITS))
        snprintf(takes, sizeof takes, "%s:N", p->type == KERNEL_FSUM_TYPE ? "fsum" : "hits");
    else if (parameter_takes(p, KERNEL_OUT))
        snprintf(takes, sizeof takes, "%sout:%s:K or @FILE%s",
                 parameter_takes(p, KERNEL_SUM) ? "sum:N, min:N, max:N, " : "", kernel_types[p->type].name,
                 parameter_takes(p, KERNEL_SUM) ? "" : "; sums need int64_t *, uint64_t * or mycel_fsum *");
    else
        snprintf(takes, sizeof takes, "@FILE");
    return refuse_launch(why, "%s %s: its type is %s%s%s, so give it %s", lead, p->name,
                         p->pointer && p->constant ? "const " : "", kernel_types[p->type].c, p->pointer ? " *" : "",
                         takes);
}

static bool bind_value(struct kernel_argument *a, const struct kernel_parameter *p, const char *text, const char **file)
{
    if (!p->pointer) return kernel_number_read(text, p->type, &a->value);
    if (*text == '@') {
        a->kind = KERNEL_INPUT;
        *file = text + 1;
        return text[1] && parameter_takes(p, a->kind);
    }
    for (a->kind = KERNEL_SUM; a->kind < KERNEL_KINDS; a->kind++) {
        char head[16];
        const bool out = a->kind == KERNEL_OUT;
        const int size = snprintf(head, sizeof head, "%s:%s%s", kernel_kind_names[a->kind],
                                  out ? kernel_types[p->type].name : "", out ? ":" : "");
        if (strncmp(text, head, (size_t)size) == 0)
            return parameter_takes(p, a->kind) && kernel_whole_read(text + size, &a->value);
    }
    return false;
}

static enum core_err refuse_name(const struct kernel_signature *s, const char *word, char *why)
{
    char names[KERNEL_WHY_SIZE] = "none";
    size_t at = 0;
    for (uint32_t i = 0; i < s->count && at < sizeof names; i++)
        at += (size_t)snprintf(names + at, sizeof names - at, "%s%s", i ? ", " : "", s->parameters[i].name);
    return refuse_launch(why, "unknown argument '%.*s' of kernel %s; it has: %s", (int)strcspn(word, "="), word,
                         s->name, names);
}

enum core_err kernel_launch_bind(struct kernel_launch *l, const struct kernel_signature *s, uint64_t over,
                                 const char *const *words, size_t count, const char *files[KERNEL_PARAMETERS_MAX],
                                 char why[KERNEL_WHY_SIZE])
{
    const char *values[KERNEL_PARAMETERS_MAX] = {0};
    *l = (struct kernel_launch){.over = over, .block_x = s->block_x, .block_y = s->block_y, .count = s->count};
    memset(files, 0, KERNEL_PARAMETERS_MAX * sizeof *files);
    for (size_t k = 0; k < count; k++) {
        const size_t size = strcspn(words[k], "=");
        uint32_t i = 0;
        if (!words[k][size]) return refuse_launch(why, "invalid argument '%s': expected NAME=VALUE", words[k]);
        while (i < s->count &&
               (strlen(s->parameters[i].name) != size || memcmp(s->parameters[i].name, words[k], size) != 0))
            i++;
        if (i == s->count) return refuse_name(s, words[k], why);
        if (values[i]) return refuse_launch(why, "argument %s is given twice", s->parameters[i].name);
        values[i] = words[k] + size + 1;
    }
    for (uint32_t i = 0; i < s->count; i++) {
        const struct kernel_parameter *p = &s->parameters[i];
        struct kernel_argument *a = &l->arguments[i];
        *a = (struct kernel_argument){.type = p->type, .value = p->default_bits};
        memcpy(a->name, p->name, sizeof a->name);
        if (!values[i] && !p->has_default) return refuse_value(p, "missing argument", why);
        if (values[i] && !bind_value(a, p, values[i], &files[i])) return refuse_value(p, "invalid value for", why);
    }
    const enum core_err err = check_limits(l, why);
    if (err || index_suffices(l, s)) return err;
    return refuse_launch(why, "more than 2^32 threads, where blockIdx.x * blockDim.x wraps: use mycel_index() in %s",
                         s->name);
}

enum core_err kernel_input_take(struct kernel_argument *a, const char *path, uint32_t alignment, struct slice file,
                                struct slice *data, char why[KERNEL_WHY_SIZE])
{
    const struct kernel_type_facts *type = &kernel_types[a->type];
    struct reader r = reader_over(file.data, file.size);
    const char *format = kernel_format_mistaken(path, file, a->type);
    if (format)
        return refuse_launch(why,
                             "%s: '%.100s' is %s, but the kernel reads %s: save one array with numpy.save, or as raw "
                             "bytes in a .bin file",
                             a->name, path, format, type->c);
    if (file.size >= 6 && memcmp(file.data, "\x93NUMPY", 6) == 0) {
        struct npy n = {0};
        if (npy_read_head(&r, &n) || r.size - r.at != n.count * n.width)
            return refuse_launch(why, "%s: invalid .npy file: expected numbers as numpy.save writes them", a->name);
        if (n.big_endian || (n.by_column && n.rank > 1))
            return refuse_launch(why, "%s: the array must be little-endian and in C order", a->name);
        if (type->size && (n.type != type->numpy[0] || n.width != type->size))
            return refuse_launch(why,
                                 "%s: the array's type is %c%u, but the kernel reads %s: save it with astype('%s')",
                                 a->name, n.type, n.width, type->c, type->numpy);
        // NumPy's default types, for a struct whose members all have 32 bits.
        if (!type->size && alignment == 4 && n.width == 8 && (n.type == 'f' || n.type == 'i'))
            return refuse_launch(
                why, "%s: the array's type is %c8, but the kernel reads numbers of 32 bits: save it with astype('%c4')",
                a->name, n.type, n.type);
    }
    *data = (struct slice){file.data + r.at, file.size - r.at};
    a->value = alignment ? (data->size + alignment - 1) / alignment * alignment : data->size;
    if (data->size > KERNEL_BUFFER_MAX) return refuse_launch(why, "%s: more than 1 TiB", a->name);
    if (type->size && data->size % type->size)
        return refuse_launch(why, "%s: %zu bytes are no whole number of %s", a->name, data->size, type->c);
    return CORE_ERR_OK;
}

// ---- bytes ----

void kernel_launch_write(struct writer *w, const struct kernel_launch *l)
{
    write_u8(w, LAUNCH_VERSION);
    write_u64(w, l->over);
    write_u16(w, (uint16_t)l->block_x);
    write_u16(w, (uint16_t)l->block_y);
    write_u8(w, (uint8_t)l->count);
    for (const struct kernel_argument *a = l->arguments; a < l->arguments + l->count; a++) {
        kernel_name_write(w, a->name);
        write_u8(w, (uint8_t)a->kind);
        write_u8(w, (uint8_t)a->type);
        write_u64(w, a->value);
        if (a->kind == KERNEL_INPUT) write_bytes(w, a->object.bytes, CORE_HASH_SIZE);
    }
}

void kernel_launch_read(struct reader *r, struct kernel_launch *l)
{
    char why[KERNEL_WHY_SIZE];
    *l = (struct kernel_launch){0};
    r->failed |= read_u8(r) != LAUNCH_VERSION;
    l->over = read_u64(r);
    l->block_x = read_u16(r);
    l->block_y = read_u16(r);
    l->count = read_u8(r);
    r->failed |= kernel_launch_threads(l) - 1 >= KERNEL_BLOCK_MAX || l->count > KERNEL_PARAMETERS_MAX;
    for (uint32_t i = 0; i < l->count && !r->failed; i++) {
        struct kernel_argument *a = &l->arguments[i];
        kernel_name_read(r, a->name);
        a->kind = read_u8(r);
        a->type = read_u8(r);
        a->value = read_u64(r);
        if (a->kind == KERNEL_INPUT) read_bytes(r, a->object.bytes, CORE_HASH_SIZE);
        r->failed |= a->kind >= KERNEL_KINDS || a->type >= KERNEL_TYPES || !kind_takes(a->kind, a->type);
        for (uint32_t k = 0; k < i; k++) r->failed |= strcmp(l->arguments[k].name, a->name) == 0;
    }
    r->failed = r->failed || check_limits(l, why);
    if (r->failed) l->count = 0;
}
