#include "hip/user/analysis/signature.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/formats/launch.h"
#include "hip/user/ir/ir.h"
#include "hip/user/ir/layouts.h"

enum { PRIVATE_BYTES_MAX = 32 << 10 };
enum visit { UNSEEN, ENTERED, LEFT };

static const char no_variables[] = "variables outside of a block aren't offered: make it const, or an argument";

// ---- debug information ----

static const char *node_name_of(struct ir *m, const char *line)
{
    const char *at = ir_behind(line, "!dbg ");
    return at ? ir_name(m, at) : "!";
}

static const char *node_of(struct ir *m, const char *line)
{
    return ir_definition(m, node_name_of(m, line));
}

// Debug information cuts a path at the working folder.
static bool is_end_of_path(const char *end, const char *path)
{
    const size_t size = strlen(end), whole = strlen(path);
    if (size > whole || strcmp(path + whole - size, end) != 0) return false;
    return size == whole || path[whole - size - 1] == '/';
}

// It can stand in a bundle, and in front of the = of an argument.
static bool is_argument_name(const char *name)
{
    size_t size = 0;
    while (isalnum((unsigned char)name[size]) || name[size] == '_') size++;
    return size && size < KERNEL_NAME_SIZE && !name[size];
}

static const char *place_of(struct kernel_probe *p, const char *node)
{
    struct ir *m = p->m;
    const char *scope =
        *kernel_node_field(m, node, "file") ? node : ir_definition(m, kernel_node_field(m, node, "scope"));
    const char *file = kernel_node_field(m, ir_definition(m, kernel_node_field(m, scope, "file")), "filename");
    const bool is_header = *file && !is_end_of_path(file, p->file);
    return ir_format(m, "%s:%s", is_header ? file : p->file, kernel_node_field(m, node, "line"));
}

__attribute__((noreturn)) static void refuse_at(struct kernel_probe *p, const char *node, const char *what)
{
    ir_fail(p->m, "%s: error: %s", place_of(p, node), what);
}

static void read_parameter(struct kernel_probe *p, const char *variable)
{
    struct ir *m = p->m;
    const unsigned long place = strtoul(kernel_node_field(m, variable, "arg"), NULL, 10);
    const char *name = kernel_node_field(m, variable, "name");
    if (place - 1 >= KERNEL_PARAMETERS_MAX) refuse_at(p, variable, "a kernel has at most 32 parameters");
    if (!is_argument_name(name))
        refuse_at(p, variable, "arguments are bound by name: each parameter needs one of up to 63 ASCII characters");
    struct kernel_parameter *parameter = &p->signature->parameters[place - 1];
    const char *node = ir_definition(m, kernel_node_field(m, variable, "type"));
    for (const char *tag; *(tag = kernel_node_field(m, node, "tag"));
         node = ir_definition(m, kernel_node_field(m, node, "baseType"))) {
        const bool points = strcmp(tag, "DW_TAG_pointer_type") == 0;
        if (ir_among(tag, "DW_TAG_reference_type DW_TAG_rvalue_reference_type") || (points && parameter->pointer))
            refuse_at(p, variable, ir_format(m, "parameter %s must be a number, or a pointer to data", name));
        const bool has_base = *kernel_node_field(m, node, "baseType") == '!';
        if (!has_base && !points && !ir_find(node, "!DIDerivedType")) break;
        parameter->pointer |= points;
        parameter->constant |= parameter->pointer && strcmp(tag, "DW_TAG_const_type") == 0;
    }
    parameter->type = kernel_node_type(m, node);
    kernel_layout_read(m, p->signature, parameter, variable);
    const bool is_unknown = !parameter->pointer && !kernel_types[parameter->type].size && !parameter->field_count;
    const bool is_empty =
        is_unknown && strcmp(kernel_node_field(m, node, "size"), "8") == 0;  // a functor takes no argument
    if (is_empty) *parameter = (struct kernel_parameter){.type = KERNEL_U8, .has_default = true};
    if (is_unknown && !is_empty)
        refuse_at(p, variable,
                  ir_format(m, "parameter %s must be a number, a struct of numbers, or a pointer to data: %s", name,
                            "pass each pointer of a struct as a parameter of its own"));
    snprintf(parameter->name, sizeof parameter->name, "%s", name);
    if (place > p->signature->count) p->signature->count = (uint32_t)place;
}

// ---- what the kernel reaches ----

static void visit_function(struct kernel_probe *p, int line);

static const char *variable_of(struct ir *m, const char *definition)
{
    return ir_definition(m, kernel_node_field(m, node_of(m, definition), "var"));
}

static const char *name_of_variable(struct ir *m, const char *definition)
{
    return kernel_node_field(m, variable_of(m, definition), "name");
}

static bool has_first_values(struct ir *m, const char *definition)
{
    const char *value;
    (void)module_global_type(m, definition, &value);
    return !ir_among(value, "zeroinitializer 0 0.000000e+00 null");
}

// The host fills a variable that has only zeros, or to which its code copies.
static bool is_filled_by_host(struct kernel_probe *p, const char *definition)
{
    return !has_first_values(p->m, definition) || ir_among(name_of_variable(p->m, definition), p->overwritten);
}

// An argument with the name of a parameter is meant for that one.
static bool is_given(const struct kernel_probe *p, const char *name)
{
    if (!p->given) return true;
    for (uint32_t i = 0; i < p->signature->count; i++) {
        const struct kernel_parameter *other = &p->signature->parameters[i];
        if (!other->symbol && strcmp(other->name, name) == 0) return false;
    }
    return ir_among(name, p->given);
}

// Whether a __constant__ becomes an argument. It notes one that the host code would set, but the launch doesn't.
static bool choose_as_argument(struct kernel_probe *p, const char *definition)
{
    const char *name = name_of_variable(p->m, definition);
    if (!is_filled_by_host(p, definition)) return false;
    if (!has_first_values(p->m, definition) || is_given(p, name)) return true;
    char *unset = p->needs->unset;
    const size_t used = strlen(unset);
    if (!ir_among(name, unset)) snprintf(unset + used, sizeof p->needs->unset - used, "%s%s", used ? " " : "", name);
    return false;
}

// Makes a variable an argument. Returns its name in C++.
static const char *add_symbol(struct kernel_probe *p, const char *definition, const char *user)
{
    struct ir *m = p->m;
    struct kernel_signature *s = p->signature;
    if (s->count == KERNEL_PARAMETERS_MAX) refuse_at(p, node_of(m, user), "more than 32 parameters and __constant__s");
    const char *variable = variable_of(m, definition), *whole = kernel_layout_add_symbol(m, s, variable);
    if (!whole) refuse_at(p, variable, "a __constant__ holds numbers, or structs of them: make a pointer a parameter");
    for (uint32_t i = 0; i + 1 < s->count; i++)
        if (strcmp(s->parameters[i].name, s->parameters[s->count - 1].name) == 0)
            refuse_at(p, variable, "arguments are bound by name: rename this __constant__, since another has its name");
    return whole;
}

static void let_entry_fill(struct kernel_probe *p, const char *name, const char *definition)
{
    const size_t used = strlen(p->needs->symbols), room = sizeof p->needs->symbols - used;
    if ((size_t)snprintf(p->needs->symbols + used, room, "MYCEL_SYMBOL(%s, %u) ", name, p->signature->count - 1) >=
        room)
        refuse_at(p, variable_of(p->m, definition), "the names of the __constant__s are too long");
}

static void add_shared(struct kernel_probe *p, uint64_t bytes, bool is_dynamic, const char *user)
{
    p->shared_bytes += bytes;
    p->fixed_bytes += is_dynamic ? 0 : bytes;
    if (p->fixed_bytes > KERNEL_FIXED_SHARED_MAX)
        refuse_at(p, node_of(p->m, user), "more than 48 KiB of fixed shared memory; extern __shared__ offers 96");
    if (p->shared_bytes > KERNEL_SHARED_MAX) refuse_at(p, node_of(p->m, user), "more than 96 KiB of shared memory");
}

static void visit_names(struct kernel_probe *p, const char *text, const char *user);

static void visit_whole_global(struct kernel_probe *p, const char *name, const char *definition, const char *user)
{
    struct ir *m = p->m;
    const char *value, *type = module_global_type(m, definition, &value);
    const char *head = module_global_head(m, definition);
    const bool is_shared = ir_find(head, "addrspace(3)");
    const bool is_first_dynamic = is_shared && !*value && !p->has_dynamic_memory;
    p->has_dynamic_memory |= is_first_dynamic;
    if (is_first_dynamic && !p->dynamic_bytes && !p->is_program)
        refuse_at(p, node_of(m, user), "extern __shared__ needs its size: give --shared BYTES");
    if (is_shared) {
        add_shared(p, *value ? ir_size(m, type) : is_first_dynamic * p->dynamic_bytes, !*value, user);
        return;
    }
    if (!*value)
        refuse_at(
            p, node_of(m, user),
            ir_format(m, "%.80s isn't offered: a kernel uses no variable of another file", ir_identifier(m, name)));
    struct module_variable **last = &p->variables;
    while (*last) last = &(*last)->next;
    *last = ir_allocate(m, 1, sizeof **last);
    **last = (struct module_variable){.global = name,
                                      .definition = definition,
                                      .user = user,
                                      .is_constant = ir_find(head, "addrspace(4)") || ir_among("constant", head)};
    visit_names(p, value, user);
}

static void visit_global(struct kernel_probe *p, const char *name, const char *definition, const char *user)
{
    struct ir *m = p->m;
    const char *type = ir_behind(definition, "global ");
    if (!type || module_is_launch_state(m, name)) return;
    if (ir_find(definition, ", align 4096") && !ir_starts(definition, "external")) {  // the probe's mark
        if (choose_as_argument(p, definition)) let_entry_fill(p, add_symbol(p, definition, user), definition);
        return;
    }
    const bool is_dynamic = strcmp(name, "@mycel_dynamic") == 0;
    if (is_dynamic && ir_starts(definition, "external"))
        refuse_at(p, node_of(m, user), "extern __shared__ needs its size: give --shared BYTES");
    if (!ir_find(definition, "section \"mycel_shared\"")) refuse_at(p, node_of(m, user), no_variables);
    add_shared(p, ir_size(m, ir_word(m, &type)), is_dynamic, user);
}

// Makes arguments of a whole file's variables: a __constant__ is filled, and a __device__ one is a pointer.
static void bind_variables(struct kernel_probe *p)
{
    struct kernel_signature *s = p->signature;
    for (struct module_variable *v = p->variables; v; v = v->next) {
        const char *variable = variable_of(p->m, v->definition);
        const bool is_const = !*kernel_node_field(p->m, variable, "name") || kernel_node_is_const(p->m, variable);
        if (v->is_constant && (is_const || !choose_as_argument(p, v->definition))) continue;
        if (!is_filled_by_host(p, v->definition)) refuse_at(p, node_of(p->m, v->user), no_variables);
        (void)add_symbol(p, v->definition, v->user);
        v->parameter = s->count - 1;
        v->place = v->is_constant ? MODULE_SYMBOL : MODULE_LIFTED;
        struct kernel_parameter *added = &s->parameters[v->parameter];
        if (v->is_constant)
            let_entry_fill(p, ir_format(p->m, "mycel_symbol_%u", v->parameter), v->definition);
        else
            added->pointer = true, added->symbol = false, added->length = 0;
    }
}

static bool is_exact_intrinsic(struct ir *m, const char *name)
{
    return ir_among(ir_intrinsic(m, name),
                    "abs assume bitreverse bswap ceil copysign ctlz ctpop cttz dbg expect fabs floor fma fptosi fptoui "
                    "fshl fshr is lifetime memcpy memmove memset rint sadd smax smin smul sqrt ssub trap trunc uadd "
                    "umax umin umul usub");
}

static void visit_name(struct kernel_probe *p, const char *name, const char *user)
{
    struct ir *m = p->m;
    p->needs->barriers |= ir_among(name, "@mycel_barrier @mycel_link_barrier");
    p->needs->shuffles |= ir_among(name, "@mycel_shuffle @mycel_link_shuffle");
    p->asserts |= ir_among(ir_identifier(m, name), MODULE_ASSERT);
    p->signature->wide_index |= ir_among(ir_identifier(m, name), "mycel_index");
    if (ir_among(name, "@mycel_barrier @mycel_shuffle @mycel_thread") || is_exact_intrinsic(m, name)) return;
    if (p->is_whole && ir_starts(name, "@mycel_link_") && ir_function(m, "declare ", name) >= 0) return;
    const int line = ir_function(m, "define ", name);
    const char *definition = line < 0 ? ir_definition(m, name) : NULL;
    if (line >= 0 && p->visits[line] == ENTERED) refuse_at(p, node_of(m, user), "recursion isn't offered");
    if (definition && p->visits[ir_line_of(m, name)]) return;
    if (definition) p->visits[ir_line_of(m, name)] = LEFT;
    if (line >= 0)
        visit_function(p, line);
    else if (definition)
        (p->is_whole ? visit_whole_global : visit_global)(p, name, definition, user);
    else
        refuse_at(
            p, node_of(m, user),
            ir_format(m, "%.80s isn't offered: a kernel calls no library, and no other file. #include its definition",
                      ir_identifier(m, name)));
}

static void visit_names(struct kernel_probe *p, const char *text, const char *user)
{
    for (const char *at = text; (at = ir_next_name(at, '@')); at += ir_token_size(at))
        visit_name(p, ir_name(p->m, at), user);
}

// In a program the optimiser may find a call's target (compilation.c). Clang names the table of a virtual call.
static void visit_indirection(struct kernel_probe *p, const struct ir_instruction *i, const char *line)
{
    const bool is_indirect = ir_among(i->op, "call") && *i->detail == '%';
    if (is_indirect && !p->is_program) refuse_at(p, node_of(p->m, line), "pointers to functions aren't offered");
    if (is_indirect && !p->indirect_call) p->indirect_call = place_of(p, node_of(p->m, line));
    if (p->is_program && ir_among(i->op, "getelementptr") && ir_starts(i->name, "%vfn") &&
        ir_starts(i->operands[0].text, "%vtable"))
        refuse_at(p, node_of(p->m, line), "virtual functions aren't offered in kernels");
}

// Before the optimiser has run, Clang names a thread's variable by its cast to a general pointer.
static bool is_own_variable(const char *address)
{
    static const char ending[] = ".ascast";
    const size_t size = strlen(address);
    return size >= strlen(ending) && strcmp(address + size - strlen(ending), ending) == 0;
}

static void visit_instruction(struct kernel_probe *p, uint32_t number)
{
    struct ir *m = p->m;
    const char *line = m->lines[number];
    if (ir_has_word(line, "x86_fp80 fp128 half bfloat")) {
        if (ir_find(line, "!dbg")) refuse_at(p, node_of(m, line), "only float and double are offered");
        return;
    }
    const struct ir_instruction i = ir_instruction(m, number);
    p->needs->lockstep |=
        ir_among(i.op, "store") && ir_among("volatile", i.flags) && !ir_starts(i.operands[1].text, "inttoptr");
    p->reads_volatile |=
        ir_among(i.op, "load") && ir_among("volatile", i.flags) && !is_own_variable(i.operands[0].text);
    if (ir_among(i.detail, "asm")) refuse_at(p, node_of(m, line), "assembly isn't offered");
    visit_indirection(p, &i, line);
    if (ir_among(i.op, "cmpxchg atomicrmw"))
        refuse_at(p, node_of(m, line), "the compiler's atomics aren't offered: use atomicAdd and its like");
    if (ir_among(i.op, "alloca") && i.count) refuse_at(p, node_of(m, line), "an array's size must be a constant");
    if (ir_among(i.op, "alloca") && strchr("[%", *i.detail)) p->private_bytes += ir_size(m, i.detail);
    visit_names(p, line, line);
}

static void visit_function(struct kernel_probe *p, int line)
{
    if (p->visits[line]) return;
    p->visits[line] = ENTERED;
    for (uint32_t i = (uint32_t)line + 1, end = ir_function_end(p->m, i); i < end; i++) visit_instruction(p, i);
    p->visits[line] = LEFT;
}

// ---- the kernel ----

// The driver has stored its address.
static int find_kernel(struct ir *m)
{
    const char *chosen = ir_definition(m, "@mycel_chosen"), *name = chosen ? ir_next_name(chosen, '@') : NULL;
    const int line = name ? ir_function(m, "define ", ir_name(m, name)) : -1;
    if (line < 0) ir_fail(m, "this instance of the kernel is declared, but not defined");
    return line;
}

void kernel_signature_refuse(struct kernel_probe *p, const char *line, const char *what)
{
    refuse_at(p, node_of(p->m, line), what);
}

void kernel_signature_visit(struct kernel_probe *p, uint32_t line)
{
    p->visits = ir_allocate(p->m, p->m->count, 1);
    visit_function(p, (int)line);
    p->needs->lockstep &= p->shared_bytes > 0 || (p->is_program && p->reads_volatile);
    if (p->private_bytes > PRIVATE_BYTES_MAX)
        kernel_signature_refuse(p, p->m->lines[line], "a thread has more than 32 KiB of arrays");
}

uint32_t kernel_signature_find(struct kernel_probe *p, const char *name)
{
    struct ir *m = p->m;
    const uint32_t line = (uint32_t)find_kernel(m);
    const char *scope = ir_format(m, "scope: %s,", node_name_of(m, m->lines[line]));
    *p->signature = (struct kernel_signature){0};
    *p->needs = (struct kernel_needs){0};
    snprintf(p->signature->name, sizeof p->signature->name, "%s", name);
    for (uint32_t i = 0; i < m->count; i++) {
        const char *text = m->lines[i];
        if (ir_find(text, scope) && ir_find(text, "!DILocalVariable") && ir_find(text, "arg:")) read_parameter(p, text);
    }
    kernel_signature_visit(p, line);
    bind_variables(p);
    return line;
}

static bool read_or_fail(struct kernel_probe *p, struct slice module, const char *name)
{
    if (setjmp(p->m->failure)) return false;
    ir_open(p->m, module);
    ir_index(p->m);
    (void)kernel_signature_find(p, name);
    return true;
}

enum core_err kernel_signature_read(struct kernel_probe p, struct slice module, const char *name,
                                    char why[KERNEL_WHY_SIZE])
{
    struct ir m = {0};
    p.m = &m;
    const bool read = read_or_fail(&p, module, name);
    snprintf(why, KERNEL_WHY_SIZE, "%s%.280s", ir_starts(m.why, "the type") ? "not offered: " : "", m.why);
    ir_close(&m);
    return read ? CORE_ERR_OK : CORE_ERR_USAGE;
}
