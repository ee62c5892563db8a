#include "hip/user/formats/results.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "hip/user/formats/printed.h"
#include "hip/user/formats/records.h"
#include "gossip/reduce/aggregate.h"

enum { FSUM_FLAGS = 3, NPY_START = 10, NPY_HEAD_UNIT = 128 };

// The heads of an argument's fields; returns their number.
static uint32_t fields_of(const struct kernel_argument *a, struct aggregate_field f[2])
{
    const uint32_t n = (uint32_t)a->value;
    f[0] = f[1] = (struct aggregate_field){.named = true,
                                           .key = {(const uint8_t *)a->name, strlen(a->name)},
                                           .form = AGGREGATE_LIST,
                                           .op = AGGREGATE_SUM,
                                           .length = n};
    if (a->kind == KERNEL_MIN) f[0].op = AGGREGATE_MIN;
    if (a->kind == KERNEL_MAX) f[0].op = AGGREGATE_MAX;
    if (a->kind == KERNEL_FSUM) {
        f[1].op = AGGREGATE_MAX;
        f[1].length = FSUM_FLAGS * n;
    } else if (a->kind == KERNEL_HITS) {
        f[0].form = f[1].form = AGGREGATE_NUMBER;
        f[0].length = 1;
        f[1].op = AGGREGATE_BOTTOM;
    }
    return !kernel_is_total(a) ? 0 : a->kind >= KERNEL_FSUM ? 2 : 1;
}

// ---- totals as an aggregate ----

static void write_integer(struct writer *w, __int128 number)
{
    const struct exact x = exact_of_integer(number);
    exact_write(w, &x);
}

// Extends the low bytes of a total to 64 bits.
static uint64_t extend(const struct kernel_argument *a, uint64_t bits)
{
    return a->type == KERNEL_I32 ? (uint64_t)(int32_t)bits : a->type == KERNEL_U32 ? (uint32_t)bits : bits;
}

static __int128 integer_at(const struct kernel_argument *a, const void *buffer, size_t index)
{
    uint64_t bits = 0;
    memcpy(&bits, (const uint8_t *)buffer + index * kernel_element_size(a), kernel_element_size(a));
    return a->type <= KERNEL_I64 ? (__int128)(int64_t)extend(a, bits) : bits;
}

static void write_fsum(struct writer *w, const uint64_t *sum)
{
    uint64_t words[EXACT_WORDS];
    bool borrow = false;
    for (int i = 0; i < EXACT_WORDS; i++) {
        const bool first = __builtin_sub_overflow(sum[i], sum[EXACT_WORDS + i], &words[i]);
        borrow = __builtin_sub_overflow(words[i], borrow, &words[i]) || first;
    }
    exact_write_words(w, words, true);
}

static void write_total(struct writer *w, const struct kernel_argument *a, const void *buffer, uint32_t part,
                        uint32_t parts)
{
    const uint64_t *words = a->kind == KERNEL_FSUM || a->kind == KERNEL_HITS ? buffer : NULL;
    struct aggregate_field f[2];
    const uint32_t fields = fields_of(a, f);
    for (uint32_t k = 0; k < fields; k++) {
        const uint64_t hits = a->kind == KERNEL_HITS ? words[0] : 0;
        f[k].parts = parts;
        f[k].first = part;
        f[k].count = f[k].op == AGGREGATE_BOTTOM && hits < f[k].length ? (uint32_t)hits : f[k].length;
        aggregate_write_field(w, &f[k]);
        for (size_t i = 0; i < f[k].count; i++) {
            if (a->kind == KERNEL_HITS)
                write_integer(w, k ? words[2 + i] : hits);
            else if (a->kind != KERNEL_FSUM)
                write_integer(w, integer_at(a, buffer, i));
            else if (k)
                write_integer(w, words[(i / FSUM_FLAGS + 1) * KERNEL_FSUM_WORDS - 1] >> i % FSUM_FLAGS & 1);
            else
                write_fsum(w, words + i * KERNEL_FSUM_WORDS);
            if (f[k].op == AGGREGATE_BOTTOM) aggregate_write_count(w, part);
        }
    }
}

enum core_err kernel_totals_write(const struct kernel_launch *l, void *const *buffers, uint32_t part, uint32_t parts,
                                  struct slice *bytes)
{
    size_t size = 2 * (size_t)AGGREGATE_HEAD_MAX;
    uint32_t fields = 1;
    for (const struct kernel_argument *a = l->arguments; a < l->arguments + l->count; a++) {
        struct aggregate_field f[2];
        const uint32_t count = fields_of(a, f);
        const size_t each = a->kind == KERNEL_FSUM ? EXACT_SIZE_MAX + 4 * FSUM_FLAGS : EXACT_SINGLE_MAX + 5;
        fields += count;
        if (count) size += 2 * (size_t)(2 * AGGREGATE_HEAD_MAX + KERNEL_NAME_SIZE) + a->value * each;
    }
    uint8_t *memory = malloc(size);
    if (!memory) return CORE_ERR_NO_MEMORY;
    struct writer w = writer_over(memory, size);
    aggregate_write_head(&w, parts, fields);
    aggregate_write_field(
        &w, &(struct aggregate_field){.form = AGGREGATE_OBJECT, .op = AGGREGATE_SUM, .parts = parts, .first = part});
    for (uint32_t i = 0; i < l->count; i++) write_total(&w, &l->arguments[i], buffers[i], part, parts);
    check(!w.overflowed);
    *bytes = (struct slice){memory, w.size};
    return CORE_ERR_OK;
}

// Finds each argument's fields. False: the bytes are malformed, or have other fields than these.
static bool find_fields(const struct kernel_launch *l, struct slice bytes, struct aggregate_field (*found)[2])
{
    struct aggregate_reader r = aggregate_read(bytes);
    struct aggregate_field f, wanted[2];
    uint32_t missing = 0;
    memset(found, 0, l->count * sizeof *found);
    for (uint32_t i = 0; i < l->count; i++) missing += fields_of(&l->arguments[i], wanted);
    if (r.too_large || r.fields_left != missing + 1) return false;
    bool marked = false;
    while (aggregate_read_field(&r, &f)) {
        marked |= f.form == AGGREGATE_OBJECT && f.op == AGGREGATE_SUM;
        for (uint32_t i = 0; i < l->count; i++) {
            for (uint32_t k = fields_of(&l->arguments[i], wanted); k-- > 0;) {
                const struct aggregate_field *w = &wanted[k];
                if (!f.named || f.op != w->op || f.form != w->form || f.length != w->length || f.count > f.length ||
                    f.key.size != w->key.size || memcmp(f.key.data, w->key.data, f.key.size) != 0 || found[i][k].named)
                    continue;
                found[i][k] = f;
                missing--;
            }
        }
    }
    return marked && !missing && reader_finished(&r.in);
}

// ---- results ----

static uint64_t read_fsum(struct aggregate_field f[2], enum kernel_type type)
{
    double sum = type == KERNEL_F32 ? exact_read_float(&f[0].numbers) : exact_read_double(&f[0].numbers);
    const bool up = exact_read_wrapped(&f[1].numbers), down = exact_read_wrapped(&f[1].numbers);
    uint64_t bits;
    if (exact_read_wrapped(&f[1].numbers) || (up && down)) return UINT64_C(0x7ff8) << 48;
    if (up || down) sum = up ? INFINITY : -INFINITY;
    memcpy(&bits, &sum, sizeof bits);
    return bits;
}

enum core_err kernel_results_read(struct kernel_results *r, const struct kernel_launch *l, struct slice bytes)
{
    struct aggregate_field found[KERNEL_PARAMETERS_MAX][2];
    *r = (struct kernel_results){0};
    if (!find_fields(l, bytes, found)) return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < l->count; i++) {
        const enum kernel_kind kind = l->arguments[i].kind;
        struct kernel_result *result = &r->of[i];
        struct aggregate_field *f = &found[i][kind == KERNEL_HITS];
        if (!f->named) continue;
        if (kind == KERNEL_HITS) result->hits = exact_read_wrapped(&found[i][0].numbers);
        result->count = f->count;
        result->values = calloc(f->count + 1, sizeof *result->values);
        if (!result->values) {
            kernel_results_free(r);
            return CORE_ERR_NO_MEMORY;
        }
        for (uint32_t k = 0; k < f->count; k++) {
            result->values[k] = kind == KERNEL_FSUM ? read_fsum(f, l->arguments[i].type)
                                                    : extend(&l->arguments[i], exact_read_wrapped(&f->numbers));
            if (kind == KERNEL_HITS) (void)aggregate_read_count(&f->numbers);
        }
    }
    return CORE_ERR_OK;
}

void kernel_results_free(struct kernel_results *r)
{
    for (int i = 0; i < KERNEL_PARAMETERS_MAX; i++) free(r->of[i].values);
    *r = (struct kernel_results){0};
}

// The order of printf's records differs between devices.
static bool is_result(const struct kernel_argument *a)
{
    return a->kind > KERNEL_INPUT && strcmp(a->name, KERNEL_PRINTED_NAME) != 0;
}

struct slice kernel_result_head(const struct kernel_argument *a, uint64_t hits, uint64_t size,
                                uint8_t head[KERNEL_RESULT_HEAD])
{
    struct writer w = writer_over(head, KERNEL_RESULT_HEAD);
    kernel_name_write(&w, a->name);
    write_u8(&w, (uint8_t)(a->kind == KERNEL_SCATTERED ? KERNEL_OUT : a->kind));
    write_u8(&w, (uint8_t)a->type);
    write_u64(&w, hits);
    write_u64(&w, size);
    return (struct slice){head, w.size};
}

struct core_hash kernel_results_hash(const struct kernel_results *r, const struct kernel_launch *l)
{
    struct hash_state state;
    hash_begin(&state);
    for (uint32_t i = 0; i < l->count; i++) {
        const struct kernel_argument *a = &l->arguments[i];
        const struct kernel_result *result = &r->of[i];
        const struct slice data =
            kernel_is_saved(a) ? result->out : (struct slice){(uint8_t *)result->values, 8 * (size_t)result->count};
        uint8_t bytes[KERNEL_RESULT_HEAD];
        if (!is_result(a)) continue;
        const struct slice head = kernel_result_head(a, result->hits, data.size, bytes);
        hash_add(&state, head.data, head.size);
        if (data.size) hash_add(&state, data.data, data.size);
    }
    return hash_end(&state);
}

static void print_values(FILE *to, const struct kernel_argument *a, const struct kernel_result *r, uint32_t most,
                         bool json)
{
    for (uint32_t k = 0; k < r->count && k < most; k++) {
        char text[EXACT_TEXT_SIZE];
        double real;
        memcpy(&real, &r->values[k], sizeof real);
        if (a->kind != KERNEL_FSUM && a->type <= KERNEL_I64)
            snprintf(text, sizeof text, "%" PRId64, (int64_t)r->values[k]);
        else if (a->kind != KERNEL_FSUM)
            snprintf(text, sizeof text, "%" PRIu64, r->values[k]);
        else if (isnan(real))
            snprintf(text, sizeof text, json ? "null" : "nan");
        else if (isinf(real) && !json)
            snprintf(text, sizeof text, real < 0 ? "-inf" : "inf");
        else
            exact_double_text(real, text);
        fprintf(to, "%s%s", !k ? "" : json ? "," : " ", text);
    }
    if (r->count > most) fprintf(to, " .. (%u more)", r->count - most);
}

// Of an `out` or array; a launch that was read has no shapes, and all is one row.
static void print_shape(FILE *to, const struct kernel_launch *l, const struct kernel_argument *a, const char *between)
{
    for (uint32_t k = 0; k < a->rank; k++) fprintf(to, "%s%" PRIu64, k ? between : "", a->shape[k]);
    if (!a->rank && a->kind > KERNEL_SCATTERED)
        fprintf(to, "%" PRIu64, (a->value - a->padding) / kernel_element_size(a));
    if (!a->rank && a->kind <= KERNEL_SCATTERED) fprintf(to, "%" PRIu64, l->over * a->value);
}

static const char *saved_type(const struct kernel_argument *a)
{
    return a->as_records || a->type == KERNEL_OTHER ? "record" : kernel_types[a->type].name;
}

void kernel_results_text(FILE *to, const struct kernel_results *r, const struct kernel_launch *l, uint32_t most,
                         const char *between)
{
    const char *lead = "";
    for (uint32_t i = 0; i < l->count; i++) {
        const struct kernel_argument *a = &l->arguments[i];
        const struct kernel_result *result = &r->of[i];
        if (!is_result(a) || (kernel_is_saved(a) && !result->out.data)) continue;
        fprintf(to, "%s%s = ", lead, a->name);
        lead = between;
        if (kernel_is_saved(a)) {
            print_shape(to, l, a, " x ");
            fprintf(to, " %s%s%s", saved_type(a), result->file ? " in " : "", result->file ? result->file : "");
        }
        if (a->kind == KERNEL_HITS)
            fprintf(to, "%" PRIu64 " hit%s%s", result->hits, result->hits == 1 ? "" : "s", result->count ? ": " : "");
        print_values(to, a, result, most, false);
    }
}

static void print_file_name(FILE *to, const char *file)
{
    fputs(",\"file\":\"", to);
    for (const unsigned char *at = (const unsigned char *)file; *at; at++)
        fprintf(to, *at < ' ' || *at == '"' || *at == '\\' ? "\\u%04x" : "%c", *at);
    fputc('"', to);
}

void kernel_results_json(FILE *to, const struct kernel_results *r, const struct kernel_launch *l)
{
    const char *lead = "";
    fputc('{', to);
    for (uint32_t i = 0; i < l->count; i++) {
        const struct kernel_argument *a = &l->arguments[i];
        if (!is_result(a)) continue;
        fprintf(to, "%s\"%s\":", lead, a->name);
        lead = ",";
        if (kernel_is_saved(a)) {
            fprintf(to, "{\"type\":\"%s\",\"shape\":[", saved_type(a));
            print_shape(to, l, a, ",");
            fputc(']', to);
            if (r->of[i].file) print_file_name(to, r->of[i].file);
            fputc('}', to);
            continue;
        }
        if (a->kind == KERNEL_HITS) fprintf(to, "{\"count\":%" PRIu64 ",\"values\":", r->of[i].hits);
        fputc('[', to);
        print_values(to, a, &r->of[i], UINT32_MAX, true);
        fputs(a->kind == KERNEL_HITS ? "]}" : "]", to);
    }
    fputc('}', to);
}

enum core_err kernel_out_head(const struct kernel_launch *l, const struct kernel_signature *s, uint32_t argument,
                              const char *description, struct slice *head)
{
    const struct kernel_argument *a = &l->arguments[argument];
    const struct kernel_record r = kernel_record_of(s, argument);
    char *text = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&text, &size);
    if (!to) return CORE_ERR_NO_MEMORY;
    fwrite("\x93NUMPY\1\0\0\0{'descr': ", 1, NPY_START + strlen("{'descr': "), to);
    if (kernel_record_is_half(&r) && (a->as_records ? !description && r.size == 2 : a->type == KERNEL_U16))
        fputs("'<f2'", to);
    else if (!a->as_records)
        fprintf(to, "'<%s'", kernel_types[a->type].numpy);
    else if (description)
        fputs(description, to);
    else
        kernel_record_describe(to, &r);
    fputs(", 'fortran_order': False, 'shape': (", to);
    print_shape(to, l, a, ", ");
    fputs(a->rank > 1 ? "), }" : ",), }", to);
    // NumPy pads with spaces alone.
    fprintf(to, "%*s\t\n", (int)(-(size_t)(ftell(to) + 2) % NPY_HEAD_UNIT), "");
    if (fclose(to)) {
        free(text);
        return CORE_ERR_NO_MEMORY;
    }
    struct writer w = writer_over((uint8_t *)text + NPY_START - 2, 2);
    write_u16(&w, (uint16_t)(size - NPY_START));
    *head = (struct slice){(const uint8_t *)text, size};
    return CORE_ERR_OK;
}

bool kernel_out_is_head(struct slice file)
{
    if (file.size < NPY_START || memcmp(file.data, "\x93NUMPY\1", 7) != 0) return false;
    const size_t size = NPY_START + (size_t)(file.data[NPY_START - 2] | file.data[NPY_START - 1] << 8);
    return size <= file.size && memcmp(file.data + size - 2, "\t\n", 2) == 0;
}
