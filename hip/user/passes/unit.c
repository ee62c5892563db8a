#include "hip/user/passes/unit.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/analysis/signature.h"
#include "hip/user/formats/buffers.h"
#include "hip/user/formats/printed.h"
#include "hip/user/ir/layouts.h"

enum { WORD = 8, VARIABLE_ALIGNMENT = 16, CONSTANTS = 0, FIRST_BYTES_MAX = 1 << 30 };

struct variable {
    const char *global, *type, *value;
    uint32_t array;
    uint64_t offset, size;
};

struct parameter {
    enum unit_source source;
    uint32_t index;
    uint64_t offset, size;
};

struct unit {
    struct ir m;
    const struct unit_origin *origin;
    FILE *to;
    bool is_hip;
    struct variable *variables;
    uint32_t variable_count, array_count;
    uint64_t constant_bytes;
    // ---- of the kernel that is being written ----
    struct kernel_signature signature;
    struct parameter parameters[KERNEL_PARAMETERS_MAX];
    struct module_kernel kernel;
    bool is_full;  // it needs more parameters than a launch has
    char *module;
};

static void put(struct unit *u, uint64_t number, size_t size)
{
    for (size_t k = 0; k < size; k++) fputc((int)(number >> 8 * k & 255), u->to);
}

static void put_slice(struct unit *u, const void *data, size_t size)
{
    put(u, size, 4);
    if (size) fwrite(data, 1, size, u->to);
}

static void put_text(struct unit *u, const char *text)
{
    put_slice(u, text, strlen(text) + 1);
}

// As the host's pass registers it.
static void put_mangled(struct unit *u, const char *global)
{
    put_text(u, ir_decoded(&u->m, global));
}

static uint64_t round_up(uint64_t size, uint64_t alignment)
{
    return (size + alignment - 1) / alignment * alignment;
}

// ---- types and constants ----

static const char *resolved(struct ir *m, const char *type)
{
    const char *definition = *type == '%' ? ir_definition(m, type) : NULL;
    return definition ? definition + strlen("type ") : type;
}

static bool is_struct(const char *type)
{
    return type[*type == '<'] == '{';
}

// The offset of a struct's next field, behind one that ends at `end`.
static uint64_t field_offset(struct ir *m, const char *outer, uint64_t end, const char *field)
{
    return *outer == '<' ? end : round_up(end, ir_size(m, ir_format(m, "{ i8, %s }", field)) - ir_size(m, field));
}

static void write_number(struct ir *m, const char *type, const char *text, uint8_t *to)
{
    const uint64_t size = ir_size(m, type);
    uint64_t bits = strtoull(text, NULL, ir_starts(text, "0x") ? 16 : 10);  // LLVM writes a float's bits as a double's
    double real = strtod(text, NULL);
    if (size > WORD || (!isdigit((unsigned char)*text) && *text != '-'))
        ir_fail(m, "its first value has an address, or more than 64 bits: copy it from the host");
    if (ir_starts(text, "0x")) memcpy(&real, &bits, sizeof real);
    if (strcmp(type, "double") == 0) memcpy(&bits, &real, sizeof real);
    if (strcmp(type, "float") == 0) memcpy(&bits, &(float){(float)real}, sizeof(float));
    memcpy(to, &bits, size);
}

static bool is_zero(const char *value)
{
    return ir_among(value, "zeroinitializer undef poison null");
}

static void write_constant(struct ir *m, const char *type, const char *value, uint8_t *to)
{
    char **items;
    type = resolved(m, type);
    if (is_zero(value)) return;
    if (ir_starts(value, "c\"")) {
        (void)ir_decode(value, (char *)to);
    } else if (!strchr("[{<", *value)) {
        write_number(m, type, value, to);
    } else {
        uint64_t end = 0;
        for (uint32_t k = 0, count = ir_split(m, value + 1 + ir_starts(value, "<{"), &items); k < count; k++) {
            const char *rest = items[k], *inner = ir_word(m, &rest);
            const uint64_t offset = is_struct(type) ? field_offset(m, type, end, inner) : end;
            write_constant(m, inner, rest, to + offset);
            end = offset + ir_size(m, inner);
        }
    }
}

// Marks the bytes of a value of this type at which a pointer begins.
static void find_pointers(struct ir *m, const char *type, bool *begins)
{
    char **fields;
    type = resolved(m, type);
    if (strcmp(type, "ptr") == 0) *begins = true;
    if (*type == '[' && strtoull(type + 1, NULL, 10)) {
        const uint64_t size = ir_size(m, ir_inner(m, type, 0));
        find_pointers(m, ir_inner(m, type, 0), begins);
        for (uint64_t at = size, end = ir_size(m, type); at < end; at++) begins[at] = begins[at - size];
    }
    uint64_t end = 0;
    for (uint32_t k = 0, count = is_struct(type) ? ir_split(m, ir_behind(type, "{"), &fields) : 0; k < count; k++) {
        const uint64_t offset = field_offset(m, type, end, fields[k]);
        find_pointers(m, fields[k], begins + offset);
        end = offset + ir_size(m, fields[k]);
    }
}

// ---- variables ----

// What neither the host nor a kernel can change stays in the kernels' images.
static void find_variables(struct unit *u)
{
    struct ir *m = &u->m;
    u->variables = ir_allocate(m, m->count, sizeof *u->variables);
    u->array_count = 1;
    for (uint32_t k = 0; k < m->count; k++) {
        const char *line = m->lines[k];
        if (*line != '@' || ir_starts(line, "@llvm.") || ir_starts(line, "@__hip_")) continue;
        if (ir_starts(line, "@__clang_gpu_used_external")) continue;
        struct variable v = {.global = ir_name(m, line)};
        const char *definition = ir_definition(m, v.global), *head = module_global_head(m, definition);
        if (!ir_find(head, "externally_initialized") && !ir_find(head, "addrspace(1) global")) continue;
        v.type = module_global_type(m, definition, &v.value);
        if (!*v.value) continue;
        v.size = ir_size(m, v.type);
        v.array = ir_find(head, "addrspace(4)") ? CONSTANTS : u->array_count++;
        if (v.array == CONSTANTS) v.offset = round_up(u->constant_bytes, VARIABLE_ALIGNMENT);
        if (v.array == CONSTANTS) u->constant_bytes = v.offset + v.size;
        u->variables[u->variable_count++] = v;
    }
}

static void write_first_value(struct unit *u, const struct variable *v, uint8_t *to)
{
    struct ir *m = &u->m;
    jmp_buf outer;
    memcpy(outer, m->failure, sizeof outer);
    const bool failed = setjmp(m->failure);
    if (!failed) write_constant(m, v->type, v->value, to);
    memcpy(m->failure, outer, sizeof outer);
    if (failed)
        ir_fail(m, "%s: error: %s: %s", u->origin->file, ir_identifier(m, v->global), ir_format(m, "%s", m->why));
}

static void write_array(struct unit *u, uint32_t array)
{
    const struct variable *const end = u->variables + u->variable_count;
    uint64_t size = 0, given = 0;
    bool prints = false;
    for (const struct variable *v = u->variables; v < end; v++) {
        if (v->array != array) continue;
        size = v->offset + v->size;
        if (!is_zero(v->value)) given = size;
        prints |= strcmp(ir_identifier(&u->m, v->global), KERNEL_PRINTED_NAME) == 0;
    }
    if (given > FIRST_BYTES_MAX) ir_fail(&u->m, "%s: error: a variable's first value has over 1 GiB", u->origin->file);
    uint8_t *first = ir_allocate(&u->m, given, 1);
    for (const struct variable *v = u->variables; v < end; v++)
        if (v->array == array && !is_zero(v->value)) write_first_value(u, v, first + v->offset);
    put(u, size, 8);
    put(u, prints, 1);
    put_slice(u, first, given);
}

// ---- kernels ----

static void copy_name(char to[KERNEL_NAME_SIZE], const char *name, const char *otherwise)
{
    int size = 0;
    while (size < KERNEL_NAME_SIZE - 8 && (isalnum((unsigned char)name[size]) || name[size] == '_')) size++;
    snprintf(to, KERNEL_NAME_SIZE, "%.*s", size ? size : KERNEL_NAME_SIZE - 8, size ? name : otherwise);
}

// Faults are reported by these names.
static uint32_t add_parameter(struct unit *u, const char *name, struct parameter parameter)
{
    struct kernel_signature *s = &u->signature;
    u->is_full |= s->count == KERNEL_PARAMETERS_MAX;
    if (u->is_full) return 0;
    struct kernel_parameter *p = &s->parameters[s->count];
    *p = (struct kernel_parameter){.pointer = parameter.source != UNIT_NUMBER};
    copy_name(p->name, name, "unnamed");
    for (uint32_t i = 0; i < s->count; i++)
        if (strcmp(s->parameters[i].name, p->name) == 0) snprintf(p->name + strlen(p->name), 4, "_%u", s->count % 100);
    u->parameters[s->count] = parameter;
    return s->count++;
}

static void add_piece(struct unit *u, const char *name, struct parameter p)
{
    const uint32_t parameter = add_parameter(u, name, p);
    if (u->is_full) return;
    u->kernel.pieces[u->kernel.piece_count++] = (struct module_piece){
        p.source == UNIT_POINTER ? MODULE_POINTER : MODULE_NUMBER, p.index, parameter, p.offset, p.size, 0};
}

// Each pointer becomes a parameter, and so do the words between them unless the arguments are packed. False: a packed
// argument has more pointers than `room`, and so gets no parameter.
static bool add_argument(struct unit *u, const struct module_argument *a, uint32_t index, bool is_packed, uint32_t room)
{
    bool *begins = ir_allocate(&u->m, a->size + 1, 1);
    uint32_t pointers = 0;
    find_pointers(&u->m, a->type, begins);
    for (uint64_t at = 0; at < a->size; at++) pointers += begins[at];
    if (is_packed && pointers > room) return false;
    // Clang gives a struct that is passed by its address only a number.
    const char *whole = isdigit((unsigned char)*a->name) ? ir_format(&u->m, "argument%u", index + 1) : a->name;
    for (uint64_t at = 0, size; at < a->size && !u->is_full; at += size) {
        const char *name = a->size > WORD ? ir_format(&u->m, "%s_byte%llu", whole, (unsigned long long)at) : whole;
        size = begins[at] ? WORD : 1;
        while (size < WORD && at + size < a->size && !begins[at + size]) size++;
        if (begins[at] || !is_packed)
            add_piece(u, name, (struct parameter){begins[at] ? UNIT_POINTER : UNIT_NUMBER, index, at, size});
    }
    return true;
}

// NULL: it stays in the kernels' images.
static const struct variable *variable_of(const struct unit *u, const struct module_variable *reached)
{
    for (const struct variable *v = u->variables; v < u->variables + u->variable_count; v++)
        if (strcmp(v->global, reached->global) == 0) return v;
    return NULL;
}

// Appends the texture references that the kernel reaches (hip/toolkit/include/mycel_texture_fetch.h). Returns the
// count.
static uint32_t add_references(struct unit *u, struct module_argument **all, uint32_t count)
{
    struct module_argument *more = ir_allocate(&u->m, count + u->variable_count, sizeof *more);
    if (count) memcpy(more, *all, count * sizeof *more);
    for (struct module_variable *reached = u->kernel.variables; reached; reached = reached->next) {
        const struct variable *v = variable_of(u, reached);
        if (!v || !ir_starts(v->type, "%\"struct.mycel_textures::texture")) continue;
        reached->argument = count;
        reached->copied_size = v->size;
        more[count++] = (struct module_argument){ir_identifier(&u->m, v->global), v->type, v->size, true};
    }
    *all = more;
    return count;
}

static uint64_t argument_word(const struct unit *u, const struct module_argument *all, uint32_t index)
{
    for (const struct module_variable *v = u->kernel.variables; v; v = v->next)
        if (v->copied_size && v->argument == index)
            return UNIT_REFERENCE + (uint64_t)(variable_of(u, v) - u->variables);
    return all[index].size;
}

static void add_variables(struct unit *u)
{
    for (struct module_variable *reached = u->kernel.variables; reached; reached = reached->next) {
        const struct variable *v = variable_of(u, reached);
        if (!v) continue;
        reached->place = MODULE_LIFTED;
        if (reached->copied_size) {  // the slot of its pointer is free
            for (uint32_t i = 0; i < u->signature.count; i++)
                if (u->parameters[i].source == UNIT_POINTER && u->parameters[i].index == reached->argument)
                    reached->parameter = i;
            continue;
        }
        uint32_t i = 0;
        while (i < u->signature.count && (u->parameters[i].source != UNIT_ARRAY || u->parameters[i].index != v->array))
            i++;
        if (i == u->signature.count)
            i = add_parameter(u, v->array == CONSTANTS ? "__constant__" : ir_identifier(&u->m, v->global),
                              (struct parameter){.source = UNIT_ARRAY, .index = v->array});
        reached->parameter = i;
        reached->offset = v->offset;
    }
}

// False: it needs too many parameters. Only variables may take more than `most`.
static bool add_parameters(struct unit *u, const struct module_argument *all, uint32_t count, bool is_packed,
                           uint32_t most)
{
    struct module_kernel *k = &u->kernel;
    u->signature.count = k->piece_count = 0;
    u->is_full = false;
    add_variables(u);
    const uint32_t variables = u->signature.count;
    u->signature.count = 0;
    if (is_packed) (void)add_parameter(u, "arguments", (struct parameter){.source = UNIT_PACKED});
    uint64_t from = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct module_piece bytes = {MODULE_BYTES, i, 0, 0, all[i].size, from};
        const bool is_pointer = strcmp(all[i].type, "ptr") == 0;
        const uint32_t taken = u->signature.count + variables;
        if (is_packed && !is_pointer) k->pieces[k->piece_count++] = bytes;
        const bool is_left_out = !add_argument(u, &all[i], i, is_packed, taken < most ? most - taken : 0);
        from += round_up(all[i].size, UNIT_PACKED_ALIGNMENT);
        if (is_left_out && is_pointer) k->pieces[k->piece_count++] = bytes;
    }
    add_variables(u);
    return !u->is_full && (is_packed || u->signature.count <= most);
}

static void put_module(struct unit *u)
{
    size_t size = 0;
    FILE *unit = u->to;
    if (!(u->to = open_memstream(&u->module, &size))) u->to = unit, ir_fail(&u->m, "out of memory");
    jmp_buf outer;
    memcpy(outer, u->m.failure, sizeof outer);
    const bool failed = setjmp(u->m.failure);
    if (!failed) module_write(&u->m, &u->kernel, u->to);
    memcpy(u->m.failure, outer, sizeof outer);
    const bool is_short = fclose(u->to);
    u->to = unit;
    if (!failed && !is_short) put_text(u, u->module);
    if (!failed && !is_short && u->origin->note_module) u->origin->note_module(u->origin->context, u->module);
    free(u->module);
    if (failed || is_short)
        ir_fail(&u->m, "%s: %s", u->origin->file, failed ? ir_format(&u->m, "%s", u->m.why) : "out of memory");
}

static unsigned native_bits_of(struct ir *m, uint32_t line)
{
    const char *group = ir_next_name(m->lines[line], '#');
    const char *start = ir_format(m, "attributes %s ", group ? ir_name(m, group) : "");
    for (uint32_t k = m->count; group && k--;) {
        const char *bits =
            ir_starts(m->lines[k], start) ? ir_behind(m->lines[k], "\"" UNIT_NATIVE_ATTRIBUTE "\"=") : NULL;
        if (bits) return (unsigned)strtoul(bits + 1, NULL, 10);
    }
    return 0;
}

static void write_kernel(struct unit *u, uint32_t line)
{
    struct ir *m = &u->m;
    struct kernel_needs needs = {0};
    struct kernel_probe p = {.m = m,
                             .file = u->origin->file,
                             .signature = &u->signature,
                             .needs = &needs,
                             .is_whole = true,
                             .is_program = true};
    struct module_argument *all;
    const char *place = ir_behind(m->lines[line], "!dbg ");
    const char *node = place ? ir_definition(m, ir_name(m, place)) : NULL;
    kernel_signature_visit(&p, line);
    uint32_t count = module_arguments(m, line, &all);
    copy_name(u->signature.name, kernel_node_field(m, node, "name"), "unnamed");
    u->kernel = (struct module_kernel){.line = line,
                                       .signature = &u->signature,
                                       .lockstep = needs.lockstep,
                                       .expects_waves = u->is_hip,
                                       .native = native_bits_of(m, line),
                                       .lists_parameters = true,
                                       .indirect_call = p.indirect_call,
                                       .variables = p.variables};
    count = add_references(u, &all, count);
    u->kernel.pieces = ir_allocate(m, count + KERNEL_PARAMETERS_MAX, sizeof *u->kernel.pieces);
    const uint32_t most = p.asserts ? KERNEL_VALUE_TABLE : KERNEL_PARAMETERS_MAX;
    if (!add_parameters(u, all, count, false, most) && !add_parameters(u, all, count, true, most) &&
        !add_parameters(u, all, count, false, KERNEL_PARAMETERS_MAX))
        kernel_signature_refuse(&p, m->lines[line], "a kernel uses at most 31 __device__ variables");
    u->kernel.numbers_asserts = p.asserts && u->signature.count <= most;
    put_mangled(u, ir_next_name(m->lines[line], '@'));
    put_text(u, u->signature.name);
    put_module(u);
    put(u, p.shared_bytes, 4);
    put(u, p.has_dynamic_memory, 1);
    put(u, count, 4);
    for (uint32_t i = 0; i < count; i++) put(u, argument_word(u, all, i), 4);
    put(u, u->signature.count, 4);
    for (const struct parameter *at = u->parameters; at < u->parameters + u->signature.count; at++)
        put(u, at->source, 1), put(u, at->index, 4), put(u, at->offset, 4), put(u, at->size, 4);
}

static bool write_or_fail(struct unit *u, struct slice whole)
{
    struct ir *m = &u->m;
    if (setjmp(m->failure)) return false;
    module_open(m, whole);
    for (uint32_t k = 0; k < m->count; k++)
        u->is_hip |= ir_starts(m->lines[k], "attributes ") && ir_find(m->lines[k], "\"" UNIT_HIP_ATTRIBUTE "\"");
    find_variables(u);
    put(u, UNIT_MAGIC, 4);
    put(u, 0, 4);
    put_text(u, u->origin->program);
    put_text(u, u->origin->compiler);
    put(u, u->array_count, 4);
    for (uint32_t array = 0; array < u->array_count; array++) write_array(u, array);
    put(u, u->variable_count, 4);
    for (const struct variable *v = u->variables; v < u->variables + u->variable_count; v++)
        put_mangled(u, v->global), put(u, v->array, 4), put(u, v->offset, 8), put(u, v->size, 8);
    uint32_t kernels = 0;
    for (uint32_t k = 0; k < m->count; k++) kernels += module_is_kernel(m->lines[k]);
    put(u, kernels, 4);
    for (uint32_t k = 0; k < m->count; k++)
        if (module_is_kernel(m->lines[k])) write_kernel(u, k);
    return true;
}

enum core_err unit_write(struct slice whole, const struct unit_origin *origin, struct slice *unit,
                         char why[KERNEL_WHY_SIZE])
{
    char *bytes = NULL;
    size_t size = 0;
    struct unit *u = calloc(1, sizeof *u);
    if (u) u->origin = origin, u->to = open_memstream(&bytes, &size);
    enum core_err err = !u || !u->to ? CORE_ERR_NO_MEMORY : write_or_fail(u, whole) ? CORE_ERR_OK : CORE_ERR_USAGE;
    if (u && u->to && fclose(u->to) && !err) err = CORE_ERR_NO_MEMORY;
    snprintf(why, KERNEL_WHY_SIZE, "%s", err == CORE_ERR_USAGE ? u->m.why : core_error_text(err));
    if (u) ir_close(&u->m);
    free(u);
    if (err) {
        free(bytes);
        return err;
    }
    struct writer w = writer_over(bytes + 4, 4);
    write_u32(&w, (uint32_t)size - 8);
    *unit = (struct slice){(const uint8_t *)bytes, size};
    return CORE_ERR_OK;
}
