#include "hip/user/compiler/binding.h"

#include <stdlib.h>
#include <string.h>

#include "core/defaults.h"
#include "hip/user/formats/formats.h"
#include "hip/user/formats/printed.h"
#include "hip/user/formats/records.h"
#include "gossip/reduce/npy.h"

enum { NUMBER_SIZE = 64 };

// ---- the grid ----

// Returns the number of sizes, which are all at least 1; 0: the text is wrong.
static uint32_t read_sizes(const char *text, uint64_t sizes[3])
{
    sizes[1] = sizes[2] = 1;
    if (kernel_whole_read(text, sizes)) return sizes[0] > 0;
    for (uint32_t count = 0; count < 3; text++) {
        char number[NUMBER_SIZE];
        const size_t size = strcspn(text, "x");
        snprintf(number, sizeof number, "%.*s", (int)size, text);
        if (!kernel_whole_read(number, &sizes[count]) || sizes[count++] - 1 >= UINT32_MAX) return 0;
        text += size;
        if (!*text) return count;
    }
    return 0;
}

enum core_err kernel_grid_read(struct kernel_grid *g, const char *over, const char *blocks, const char *block,
                               char why[KERNEL_WHY_SIZE])
{
    static const uint64_t usual_blocks[3][3] = {{DEFAULT_KERNEL_BLOCK, 1, 1}, {16, 16, 1}, {8, 8, 4}};
    uint64_t sizes[3] = {0, 1, 1}, threads[3];
    const uint32_t rank = over || blocks ? read_sizes(over ? over : blocks, sizes) : 1;
    *g = (struct kernel_grid){.over = 1};
    if (over && blocks) return kernel_refuse(why, "--over counts threads and --grid blocks: give only one of them");
    if (!rank && blocks) return kernel_refuse(why, "--grid takes the number of blocks, such as 4096 or 120x68");
    if (!rank)
        return kernel_refuse(why,
                             "--over takes the number of threads, a whole number such as 1000 or 1e9, or 1920x1080");
    memcpy(threads, usual_blocks[rank - 1], sizeof threads);
    if ((block && !read_sizes(block, threads)) ||
        (threads[0] | threads[1] | threads[2]) >= 2 * (uint64_t)KERNEL_BLOCK_MAX ||
        threads[0] * threads[1] * threads[2] > KERNEL_BLOCK_MAX)
        return kernel_refuse(why, "--block takes 1 to 1024 threads, as 256, 16x16 or 8x8x4");
    bool wraps = false;
    for (int axis = 0; axis < 3; axis++) {
        g->block[axis] = (uint32_t)threads[axis];
        if (blocks) wraps |= __builtin_mul_overflow(sizes[axis], threads[axis], &sizes[axis]);
        wraps |= __builtin_mul_overflow(g->over, sizes[axis], &g->over) || (rank > 1 && sizes[axis] > UINT32_MAX);
        g->axes[axis] = rank > 1 ? (uint32_t)sizes[axis] : 0;
    }
    return wraps ? kernel_refuse(why, "a grid has up to 2^32 - 1 blocks, and threads along an axis") : CORE_ERR_OK;
}

// ---- parameters ----

// A struct by value, or a __constant__: an input whose size is fixed.
static bool is_copied(const struct kernel_parameter *p)
{
    return p->symbol || (!p->pointer && p->type == KERNEL_OTHER);
}

static uint32_t element_of(const struct kernel_parameter *p)
{
    return p->size + kernel_types[p->type].size;
}

static bool parameter_takes(const struct kernel_parameter *p, enum kernel_kind kind)
{
    const bool is_saved_struct = p->type == KERNEL_OTHER && kind == KERNEL_OUT;
    return p->pointer && (is_saved_struct || kernel_kind_takes(kind, p->type)) &&
           (!p->constant || kind == KERNEL_INPUT);
}

static uint32_t numbers_in(const struct kernel_signature *s, uint32_t argument)
{
    const struct kernel_record r = kernel_record_of(s, argument);
    uint32_t count = !r.count;
    for (uint32_t k = 0; k < r.count; k++) count += r.fields[k].count;
    return count;
}

// Says what the parameter takes, after `lead`.
static enum core_err refuse_value(const struct kernel_signature *s, uint32_t argument, const char *lead, char *why)
{
    const struct kernel_parameter *p = &s->parameters[argument];
    const char *type = p->size ? p->record : *kernel_types[p->type].name ? kernel_types[p->type].name : "TYPE";
    const char *totals = parameter_takes(p, KERNEL_SUM)    ? "sum:N, min:N, max:N, "
                         : parameter_takes(p, KERNEL_FSUM) ? "fsum:N, "
                                                           : "";
    char takes[KERNEL_WHY_SIZE] = "@FILE";
    if (is_copied(p) && numbers_in(s, argument) * (p->symbol ? p->length : 1) > 1)
        snprintf(takes, sizeof takes, "@FILE, or %u numbers with commas between them",
                 numbers_in(s, argument) * (p->symbol ? p->length : 1));
    else if (!p->pointer)
        snprintf(takes, sizeof takes, "a number that fits");
    else if (p->type == KERNEL_FSUM_TYPE || p->type == KERNEL_HITS_TYPE)
        snprintf(takes, sizeof takes, "%s:N", p->type == KERNEL_FSUM_TYPE ? "fsum" : "hits");
    else if (!p->constant)
        snprintf(takes, sizeof takes, "%sout:%s:K, array:%s:N, inout:@FILE or @FILE", totals, type, type);
    return kernel_refuse(why, "%s %s: its type is %s%s%s%s, so give it %s", lead, p->name,
                         p->symbol ? "__constant__ " : "", p->pointer && p->constant ? "const " : "",
                         p->size ? p->record : kernel_types[p->type].c, p->pointer ? " *" : "", takes);
}

static bool read_listed(const char **list, enum kernel_type type, uint8_t *memory, uint64_t offset)
{
    char number[NUMBER_SIZE];
    uint64_t bits;
    if (!*list) return false;
    const size_t size = strcspn(*list, ",");
    snprintf(number, sizeof number, "%.*s", (int)size, *list);
    *list = (*list)[size] ? *list + size + 1 : NULL;
    if (size >= sizeof number || !kernel_number_read(number, type, &bits)) return false;
    if (memory) memcpy(memory + offset, &bits, kernel_types[type].size);
    return true;
}

bool kernel_list_read(const struct kernel_signature *s, uint32_t argument, const char *list, uint8_t *memory)
{
    const struct kernel_parameter *p = &s->parameters[argument];
    const struct kernel_record r = kernel_record_of(s, argument);
    const struct kernel_field number = {.count = 1, .type = p->type};
    const struct kernel_field *fields = r.count ? r.fields : &number;
    for (uint64_t element = 0; list && element < (p->symbol ? p->length : 1); element++) {
        for (const struct kernel_field *f = fields; f < fields + (r.count ? r.count : 1); f++) {
            const uint64_t start = element * element_of(p) + f->offset, size = kernel_types[f->type].size;
            for (uint32_t k = 0; k < f->count; k++)
                if (!size || !read_listed(&list, f->type, memory, start + k * size)) return false;
        }
    }
    return !list;
}

// ---- results that are saved ----

static enum kernel_type type_named(const char *name, size_t size)
{
    for (enum kernel_type type = KERNEL_I8; type <= KERNEL_BOOL; type++)
        if (strlen(kernel_types[type].name) == size && memcmp(kernel_types[type].name, name, size) == 0) return type;
    return KERNEL_OTHER;
}

// Makes the parameter's struct the argument's element.
static enum core_err take_struct(struct kernel_argument *a, const struct kernel_record *r, char *why)
{
    a->type = kernel_record_scalar(r);
    a->adapted = true;
    if (a->type != KERNEL_OTHER) return CORE_ERR_OK;
    a->record = r->size;
    a->granule = (uint8_t)kernel_record_granule(r);
    if (a->kind == KERNEL_OUT) a->kind = KERNEL_SCATTERED;  // only changes leave out a struct's padding
    if (r->count && a->granule) return CORE_ERR_OK;
    return kernel_refuse(why, "%s: a struct that is written must have only numbers as members, and not be packed",
                         a->name);
}

static void add_axis(struct kernel_argument *a, uint64_t size)
{
    a->shape[a->rank++] = size;
}

// As NumPy has pictures of floats, so float4 and its kin are a last axis. Other structs are records.
static void shape_element(struct kernel_argument *a, const struct kernel_record *r)
{
    const bool is_vector = a->type != KERNEL_OTHER && r->count <= 4 && strcmp(r->fields->name, "x") == 0 &&
                           r->name[strlen(r->name) - 1] == (char)('0' + r->count);
    a->as_records = !is_vector;
    if (is_vector) add_axis(a, r->count);
}

// `text`: "TYPE:N" or "N". TYPE is the parameter's, the one type of its struct's members, or a record type of NumPy.
static enum core_err bind_saved(struct kernel_launch *l, const struct kernel_signature *s, uint32_t argument,
                                const char *text, char *why)
{
    struct kernel_argument *a = &l->arguments[argument];
    const struct kernel_parameter *p = &s->parameters[argument];
    const struct kernel_record r = kernel_record_of(s, argument);
    const char *colon = strrchr(text, ':');
    const size_t size = colon ? (size_t)(colon - text) : 0;
    const enum kernel_type named = !colon ? p->type
                                   : kernel_record_is_half(&r) && strncmp(text, "f16:", 4) == 0
                                       ? KERNEL_U16
                                       : type_named(text, size);
    const bool described = r.count && strchr("['", *text), is_void = p->type == KERNEL_OTHER && !r.size;
    const bool counts_structs =
        r.size && (!colon || described || (strlen(r.name) == size && !memcmp(r.name, text, size)));
    const bool counts_numbers =
        named != KERNEL_OTHER && (named == p->type || is_void || named == kernel_record_scalar(&r));
    char differs[KERNEL_WHY_SIZE];
    uint64_t count;
    if (!kernel_whole_read(colon ? colon + 1 : text, &count) || (!counts_structs && !counts_numbers))
        return refuse_value(s, argument, "invalid value for", why);
    if (described && !kernel_record_compare(&r, text, differs))
        return kernel_refuse(why, "%s: the record type isn't that of %s: %s", a->name, r.name, differs);
    a->type = named;
    a->adapted = named != p->type;
    if (counts_structs && take_struct(a, &r, why)) return CORE_ERR_USAGE;
    const uint32_t unit = a->kind == KERNEL_ARRAY ? 1 : kernel_element_size(a);
    const uint32_t bytes = counts_structs ? r.size : kernel_element_size(a);
    if (__builtin_mul_overflow(count, bytes / unit, &a->value)) a->value = UINT64_MAX;
    for (int axis = l->axes[2] > 1 ? 2 : 1; a->kind != KERNEL_ARRAY && l->axes[0] && axis >= 0; axis--)
        add_axis(a, l->axes[axis]);
    if (a->kind != KERNEL_ARRAY && !l->axes[0]) add_axis(a, l->over);
    if (a->kind == KERNEL_ARRAY || count > 1) add_axis(a, count);
    if (counts_structs) shape_element(a, &r);
    return CORE_ERR_OK;
}

// ---- words ----

// Those of device/half.inc, whose members are their bits.
static bool is_small_float(const struct kernel_parameter *p)
{
    static const char *const names[] = {"__half",         "__half2",      "__nv_bfloat16",
                                        "__nv_bfloat162", "hip_bfloat16", "mycel_hip_bfloat162"};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        if (p->size && strcmp(p->record, names[i]) == 0) return true;
    return false;
}

// Zeros are their own bits.
static bool names_bits(const char *list)
{
    return strncmp(list, "0x", 2) == 0 || !list[strspn(list, "0.,")];
}

static enum core_err bind_value(struct kernel_launch *l, const struct kernel_signature *s, uint32_t argument,
                                const char *text, const char **file, char *why)
{
    struct kernel_argument *a = &l->arguments[argument];
    const struct kernel_parameter *p = &s->parameters[argument];
    const size_t head = strcspn(text, ":");
    bool good = false;
    if (is_copied(p)) {
        *a = (struct kernel_argument){.kind = KERNEL_INPUT, .type = p->type, .adapted = true, .listed = *text != '@'};
        memcpy(a->name, p->name, sizeof a->name);
        a->value = (uint64_t)element_of(p) * (p->symbol ? p->length : 1);
        *file = text + !a->listed;
        if (a->listed && is_small_float(p) && !names_bits(text))
            return kernel_refuse(why,
                                 "%s: a number isn't converted to %s: give an array of NumPy's float16, or its bits "
                                 "in hex, such as 0x3c00",
                                 p->name, p->record);
        good = a->listed ? kernel_list_read(s, argument, text, NULL) : text[1];
    } else if (!p->pointer) {
        good = kernel_number_read(text, p->type, &a->value);
    } else if (*text == '@') {
        a->kind = KERNEL_INPUT;
        *file = text + 1;
        good = text[1] && parameter_takes(p, a->kind);
    } else if (text[head]) {
        const char *rest = text + head + 1;
        for (a->kind = KERNEL_SUM; a->kind < KERNEL_KINDS; a->kind++)
            if (strlen(kernel_kind_names[a->kind]) == head && !memcmp(kernel_kind_names[a->kind], text, head)) break;
        good = a->kind < KERNEL_KINDS && parameter_takes(p, a->kind);
        if (good && (a->kind == KERNEL_OUT || a->kind == KERNEL_ARRAY)) return bind_saved(l, s, argument, rest, why);
        good = good && (a->kind == KERNEL_INOUT ? *rest == '@' && rest[1] : kernel_whole_read(rest, &a->value));
        if (good && a->kind == KERNEL_INOUT) *file = rest + 1;
    }
    return good ? CORE_ERR_OK : refuse_value(s, argument, "invalid value for", why);
}

static enum core_err refuse_name(const struct kernel_signature *s, const char *word, char *why)
{
    char names[KERNEL_WHY_SIZE] = "none";
    size_t at = 0;
    for (uint32_t i = 0; i < s->count && at < sizeof names; i++)
        at += (size_t)snprintf(names + at, sizeof names - at, "%s%s", i ? ", " : "", s->parameters[i].name);
    return kernel_refuse(why, "unknown argument '%.*s' of kernel %s; it has: %s", (int)strcspn(word, "="), word,
                         s->name, names);
}

enum core_err kernel_launch_bind_grid(struct kernel_launch *l, const struct kernel_signature *s,
                                      const struct kernel_grid *g, const char *const *words, size_t count,
                                      const char *files[KERNEL_PARAMETERS_MAX], char why[KERNEL_WHY_SIZE])
{
    const char *values[KERNEL_PARAMETERS_MAX] = {0};
    *l = (struct kernel_launch){.over = g->over, .block_x = s->block_x, .block_y = s->block_y, .block_z = s->block_z};
    memcpy(l->axes, g->axes, sizeof l->axes);
    memset(files, 0, KERNEL_PARAMETERS_MAX * sizeof *files);
    _Static_assert(KERNEL_PRINTED_WORDS == 1048576, "the next line names it");
    if (kernel_printed_parameter(s) >= 0) values[kernel_printed_parameter(s)] = "array:1048576";
    for (size_t k = 0; k < count; k++) {
        const size_t size = strcspn(words[k], "=");
        uint32_t i = 0;
        if (!words[k][size]) return kernel_refuse(why, "invalid argument '%s': expected NAME=VALUE", words[k]);
        while (i < s->count &&
               (strlen(s->parameters[i].name) != size || memcmp(s->parameters[i].name, words[k], size) != 0))
            i++;
        if (i == s->count) return refuse_name(s, words[k], why);
        if (values[i]) return kernel_refuse(why, "argument %s is given twice", s->parameters[i].name);
        values[i] = words[k] + size + 1;
    }
    for (uint32_t i = 0; i < s->count; i++) {
        const struct kernel_parameter *p = &s->parameters[i];
        struct kernel_argument *a = &l->arguments[i];
        *a = (struct kernel_argument){.type = p->type, .value = p->default_bits};
        memcpy(a->name, p->name, sizeof a->name);
        if (!values[i] && !p->has_default) return refuse_value(s, i, "missing argument", why);
        if (values[i] && bind_value(l, s, i, values[i], &files[i], why)) return CORE_ERR_USAGE;
    }
    l->count = s->count;
    if (kernel_launch_check(l, why)) return CORE_ERR_USAGE;
    if (s->wide_index || s->rows || (uint64_t)kernel_launch_blocks(l) * kernel_launch_threads(l) <= UINT64_C(1) << 32)
        return CORE_ERR_OK;
    return kernel_refuse(why, "more than 2^32 threads, where blockIdx.x * blockDim.x wraps: use mycel_index() in %s",
                         s->name);
}

enum core_err kernel_launch_bind(struct kernel_launch *l, const struct kernel_signature *s, uint64_t over,
                                 const char *const *words, size_t count, const char *files[KERNEL_PARAMETERS_MAX],
                                 char why[KERNEL_WHY_SIZE])
{
    return kernel_launch_bind_grid(l, s, &(struct kernel_grid){.over = over}, words, count, files, why);
}

// ---- files ----

// The array may have such a member's bits in a column, as NumPy's view() makes it, so this is no refusal.
static void warn_of_other_members(const struct kernel_argument *a, const struct kernel_record *r, const char *given,
                                  char *warning)
{
    for (const struct kernel_field *f = r->fields; f < r->fields + r->count; f++) {
        const char *own = kernel_types[f->type].numpy;
        const bool is_alike = (own[0] == 'f') == (given[0] == 'f') && own[1] == given[1];
        if (f->loose || is_alike) continue;
        snprintf(warning, KERNEL_WHY_SIZE,
                 "%s: the array's type is %s, so the member %s of %s gets such bits, and no %s: give records, or the "
                 "array's view('u1') if you mean that",
                 a->name, given, f->name, r->name, kernel_types[f->type].c);
        return;
    }
}

static enum core_err check_numbers(const struct kernel_argument *a, const struct kernel_record *r, const struct npy *n,
                                   uint32_t alignment, char *why)
{
    const char given[] = {n->type, (char)('0' + n->width), 0};
    const struct kernel_type_facts *type = &kernel_types[r->count ? r->fields->type : a->type];
    bool fits = !type->size || strcmp(type->numpy, given) == 0;
    if (kernel_record_is_half(r) && strcmp(given, "f2") == 0) return CORE_ERR_OK;
    // An array of numbers may fill a struct that has such members, and bytes any.
    for (const struct kernel_field *f = r->fields; f < r->fields + r->count; f++)
        fits |= f->loose || strcmp(kernel_types[f->type].numpy, given) == 0 || strcmp(given, "u1") == 0;
    if (!fits)
        return kernel_refuse(why, "%s: the array's type is %s, but the kernel reads %s: save it with astype('%s')",
                             a->name, given, type->c, type->numpy);
    // NumPy's default types, for a struct whose members all have 32 bits.
    if (!type->size && alignment == 4 && n->width == 8 && (n->type == 'f' || n->type == 'i'))
        return kernel_refuse(
            why, "%s: the array's type is %c8, but the kernel reads numbers of 32 bits: save it with astype('%c4')",
            a->name, n->type, n->type);
    if (strcmp(given, "u1") != 0) warn_of_other_members(a, r, given, why);
    return CORE_ERR_OK;
}

// A pointer to numbers takes records whose members all have its type, and a pointer to bytes any.
static bool is_same_record(const struct kernel_argument *a, struct kernel_record r, uint32_t width, const char *text,
                           char *why)
{
    const uint32_t size = kernel_types[a->type].size;
    const struct kernel_field numbers = {.count = size ? width / size : 0, .type = a->type};
    if (size > 1) r = (struct kernel_record){.size = numbers.count * size, .count = 1, .fields = &numbers};
    return !r.count || kernel_record_compare(&r, text, why);
}

// Leaves the reader at the elements. `n` gets their shape, and their width; its type is 0 for records.
static enum core_err read_npy(const struct kernel_argument *a, const struct kernel_record *r, uint32_t alignment,
                              struct reader *in, struct npy *n, char *why)
{
    char text[KERNEL_DESCRIPTION_SIZE], differs[KERNEL_WHY_SIZE];
    const enum core_err err = npy_read_head(in, n);
    const uint64_t size = in->size - in->at;
    const bool is_record = err == CORE_ERR_UNSUPPORTED &&
                           kernel_format_description((struct slice){in->data, in->at}, text) &&
                           (*text == '[' || strstr(text, "<c"));
    if (is_record) n->width = n->count ? (uint32_t)(size / n->count) : r->size + kernel_types[a->type].size;
    if (is_record && !is_same_record(a, *r, n->width, text, differs))
        return kernel_refuse(why, "%s: the array's type isn't %s: %.150s; numpy.dtype(.., align=True) pads as C does",
                             a->name, r->size ? r->name : kernel_types[a->type].c, differs);
    if ((err && !is_record) || size != n->count * n->width)
        return kernel_refuse(why, "%s: invalid .npy file: expected numbers as numpy.save writes them", a->name);
    const bool by_column = n->by_column || (is_record && memmem(in->data, in->at, "order': True", 12));
    if (n->big_endian || (by_column && n->rank > 1))
        return kernel_refuse(why, "%s: the array must be little-endian and in C order", a->name);
    return is_record ? CORE_ERR_OK : check_numbers(a, r, n, alignment, why);
}

// Its result has the file's type and shape.
static enum core_err shape_inout(struct kernel_argument *a, const struct kernel_record *r, const struct npy *n,
                                 uint64_t size, char *why)
{
    const char given[] = {n->type, (char)('0' + n->width), 0};
    enum kernel_type plain = n->type ? KERNEL_I8 : KERNEL_U8;
    while (n->type && plain < KERNEL_BOOL && strcmp(kernel_types[plain].numpy, given) != 0) plain++;
    if (kernel_record_is_half(r) && strcmp(given, "f2") == 0) plain = KERNEL_U16;
    if (r->size && take_struct(a, r, why)) return CORE_ERR_USAGE;
    if (a->type == KERNEL_OTHER && !r->size) a->type = plain, a->adapted = true;  // void *
    const bool is_npy = n->width > 0;
    const bool keeps_shape = is_npy && n->rank - 1 < KERNEL_RANK_MAX && (!n->type || plain == a->type);
    a->as_records = keeps_shape && !n->type;
    for (uint32_t k = 0; keeps_shape && k < n->rank; k++) add_axis(a, n->sizes[k]);
    if (!keeps_shape) add_axis(a, size / (r->size ? r->size : kernel_element_size(a)));
    if (!keeps_shape && r->size) shape_element(a, r);
    if (size > KERNEL_ARRAY_MAX - 16) return kernel_refuse(why, "%s: more than 128 GiB", a->name);
    return CORE_ERR_OK;
}

enum core_err kernel_argument_take(struct kernel_launch *l, const struct kernel_signature *s, uint32_t argument,
                                   const char *path, uint32_t alignment, struct slice file, struct slice *data,
                                   char why[KERNEL_WHY_SIZE])
{
    struct kernel_argument *a = &l->arguments[argument];
    const struct kernel_parameter *p = &s->parameters[argument];
    const struct kernel_record r = kernel_record_of(s, argument);
    const char *type = r.size ? r.name : kernel_types[p->type].c, *format = kernel_format_mistaken(path, file, p->type);
    struct reader in = reader_over(file.data, file.size);
    struct npy n = {0};
    *why = 0;
    if (format)
        return kernel_refuse(why,
                             "%s: '%.100s' is %s, but the kernel reads %s: save one array with numpy.save, or as raw "
                             "bytes in a .bin file",
                             a->name, path, format, type);
    const char *doubtful = kernel_format_doubtful(file, p->type);
    if (doubtful)
        snprintf(why, KERNEL_WHY_SIZE,
                 "%s: '%.100s' is %s, so the kernel gets its characters, not the numbers that they spell", a->name,
                 path, doubtful);
    if (file.size >= 6 && memcmp(file.data, "\x93NUMPY", 6) == 0 && read_npy(a, &r, alignment, &in, &n, why))
        return CORE_ERR_USAGE;
    *data = (struct slice){file.data + in.at, file.size - in.at};
    // A struct that is only read may be the head of a longer one.
    const uint32_t element = a->kind == KERNEL_INPUT && !is_copied(p) ? kernel_types[p->type].size : element_of(p);
    if (data->size > KERNEL_BUFFER_MAX) return kernel_refuse(why, "%s: more than 1 TiB", a->name);
    if (element && data->size % element)
        return kernel_refuse(why, "%s: %zu bytes are no whole number of %s", a->name, data->size, type);
    if (is_copied(p) && (!data->size || data->size > a->value))
        return kernel_refuse(why, "%s has %llu bytes, but '%.100s' has %zu", a->name, (unsigned long long)a->value,
                             path, data->size);
    if (is_copied(p)) return CORE_ERR_OK;
    a->value = alignment ? (data->size + alignment - 1) / alignment * alignment : data->size;
    if (a->kind == KERNEL_INPUT) return CORE_ERR_OK;
    a->padding = (uint8_t)(a->value - data->size);
    return shape_inout(a, &r, &n, data->size, why);
}

// ---- usage ----

static enum core_err check_usage(const struct kernel_launch *l, const struct kernel_usage *u, uint32_t argument,
                                 char *why)
{
    const struct kernel_argument *a = &l->arguments[argument];
    const char *conflict = kernel_usage_conflict(u, l, argument);
    const bool adds_reals = u->changes[argument] & (1u << KERNEL_CHANGE_FLOAT | 1u << KERNEL_CHANGE_DOUBLE);
    const bool sums_reals = a->kind == KERNEL_FSUM && a->type != KERNEL_FSUM_TYPE;
    if (adds_reals && !sums_reals)
        return kernel_refuse(why,
                             "%s: atomicAdd on floats depends on the threads' order, unless it adds to exact sums: "
                             "give a float * or double * as %s=fsum:N",
                             a->name, a->name);
    if (sums_reals && (conflict || u->read >> argument & 1))
        return kernel_refuse(why, "%s: only atomicAdd may touch an fsum, but the kernel %s%s", a->name,
                             conflict ? "changes it by " : "reads it", conflict ? conflict : "");
    if (kernel_is_array(a) && conflict)
        return kernel_refuse(why,
                             "%s: atomics on an array aren't offered, since parts couldn't be merged: for %s give "
                             "sum:N, min:N or max:N",
                             a->name, "atomicAdd, atomicMin or atomicMax");
    return CORE_ERR_OK;
}

enum core_err kernel_launch_settle(struct kernel_launch *l, const struct kernel_usage *u, char why[KERNEL_WHY_SIZE])
{
    bool is_cut = kernel_launch_blocks(l) > 1;
    for (uint32_t i = 0; i < l->count; i++) {
        if (check_usage(l, u, i, why)) return CORE_ERR_USAGE;
        is_cut &= !kernel_usage_conflict(u, l, i);
    }
    for (uint32_t i = 0; i < l->count; i++) {
        struct kernel_argument *a = &l->arguments[i];
        const uint64_t all = (uint64_t)kernel_launch_blocks(l) * kernel_launch_threads(l);
        const bool is_huge = a->kind == KERNEL_OUT && a->value * kernel_element_size(a) * all > KERNEL_ARRAY_MAX;
        if (a->kind == KERNEL_OUT && is_cut && (!is_huge || l->axes[0]) && !kernel_usage_is_own(u, l, i))
            a->kind = KERNEL_SCATTERED;
        if (a->kind != KERNEL_ARRAY || !u->alignments[i]) continue;
        a->padding = (uint8_t)(-a->value % u->alignments[i]);
        a->value += a->padding;
    }
    return kernel_launch_check(l, why);
}

void kernel_argument_proposal(const struct kernel_signature *s, const struct kernel_usage *u, uint32_t argument,
                              char *text, size_t size)
{
    const struct kernel_parameter *p = &s->parameters[argument];
    const uint32_t changes = u->changes[argument];
    const char *total = p->type == KERNEL_HITS_TYPE ? "hits" : kernel_usage_total(u, argument);
    if (!p->pointer && !is_copied(p))
        snprintf(text, size, "%s=%s", p->name, "N");
    else if (total)
        snprintf(text, size, "%s=%s:N", p->name, total);
    else if (changes && !(u->read >> argument & 1))
        snprintf(text, size, "%s=array:%sN", p->name, element_of(p) ? "" : "TYPE:");
    else
        snprintf(text, size, "%s=%s@%s.npy", p->name, changes ? "inout:" : "", p->name);
}
