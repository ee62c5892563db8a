// Clang's HIP mode needs a GPU as its target, and we name AMD's. Its module differs from a CPU's only in address
// spaces, which module_open removes and module_place adds again.
#include "hip/user/ir/module.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/ir/dynamic_memory.h"
#include "hip/user/ir/module_entry.h"

static const char dynamic_memory[] = DYNAMIC_MEMORY;
static const char linkages[] = "internal private linkonce linkonce_odr weak weak_odr available_externally external "
                               "hidden protected dso_local amdgpu_kernel";
static const char loose_rounding[] = "contract reassoc fast arcp afn nnan ninf nsz";
static const char native_flags[] = "contract nsw afn";

// ---- text ----

// An intrinsic's name has the address space of each pointer, as in @llvm.memcpy.p0.p4.i64.
static void remove_spaces_of_intrinsic(char *name, size_t size)
{
    for (char *at = name; at + 2 < name + size; at++)
        if (at[0] == '.' && at[1] == 'p' && at[2] >= '1' && at[2] <= '5') at[2] = '0';
}

// Shortens a line in place. A definition keeps its own address space.
static void remove_spaces(char *line)
{
    char *to = line;
    for (const char *at = line; *at;) {
        const size_t size = ir_token_size(at);
        if (ir_starts(at, ", addrspace(")) {
            at = ir_behind(at, ")");
        } else if (ir_starts(at, "ptr addrspace(")) {
            at = ir_behind(at, ")");
            to = mempcpy(to, "ptr", strlen("ptr"));
        } else if (ir_starts(at, "addrspacecast ")) {
            at += size;
            to = mempcpy(to, "bitcast", strlen("bitcast"));
        } else {
            memmove(to, at, size);
            if (ir_starts(to, "@llvm.")) remove_spaces_of_intrinsic(to, size);
            at += size;
            to += size;
        }
    }
    *to = 0;
}

void module_open(struct ir *m, struct slice whole)
{
    ir_open(m, whole);
    for (uint32_t k = 0; k < m->count; k++)
        if (m->lines[k][0] != '!' && ir_has_word(m->lines[k], "addrspace addrspacecast")) remove_spaces(m->lines[k]);
    ir_index(m);
}

bool module_is_kernel(const char *line)
{
    return ir_starts(line, "define ") && ir_find(line, "amdgpu_kernel");
}

// The last name of a parameter, without a suffix such as ".coerce". Others are types.
static const char *name_of_parameter(struct ir *m, const char *parameter)
{
    const char *last = NULL;
    for (const char *at = parameter; (at = ir_next_name(at, '%')); at += ir_token_size(at)) last = at;
    const char *name = last ? ir_decoded(m, last) : "";
    return ir_format(m, "%.*s", (int)ir_span(name, "."), name);
}

uint32_t module_arguments(struct ir *m, uint32_t line, struct module_argument **all)
{
    const char *name = ir_next_name(m->lines[line], '@');
    char **items;
    const uint32_t count = ir_split(m, name + ir_token_size(name) + 1, &items);
    *all = ir_allocate(m, count, sizeof **all);
    for (uint32_t i = 0; i < count; i++) {
        struct module_argument *a = &(*all)[i];
        const char *by_address = ir_behind(items[i], "byref("), *rest = by_address ? by_address : items[i];
        a->is_struct = by_address;
        a->type = ir_word(m, &rest);
        a->size = ir_size(m, a->type);
        a->name = name_of_parameter(m, items[i]);
    }
    return count;
}

const char *module_global_head(struct ir *m, const char *definition)
{
    const char *end = definition;
    while (*end && !ir_among(ir_word(m, &end), "global constant")) continue;
    return ir_format(m, "%.*s", (int)(end - definition), definition);
}

const char *module_global_type(struct ir *m, const char *definition, const char **value)
{
    const bool is_external = ir_starts(definition, "external ");
    definition += strlen(module_global_head(m, definition));
    const char *type = ir_word(m, &definition);
    *value = is_external ? "" : ir_format(m, "%.*s", (int)ir_span(definition, ","), definition);
    return type;
}

bool module_is_launch_state(struct ir *m, const char *name)
{
    return ir_among(ir_identifier(m, name),
                    "mycel_this mycel_this_block mycel_this_unit mycel_this_x mycel_this_y mycel_this_z "
                    "mycel_this_width");
}

// ---- extracting ----

struct extraction {
    struct ir *m;
    const struct module_kernel *kernel;
    FILE *to;
    bool *is_reached;  // by line
    uint32_t *reached, reached_count;
    bool lifts;            // each function gets the addresses of the lifted variables
    uint32_t names;        // of values and loops that were added
    const char *prologue;  // of the function that is being written
    const char *loops, *assertions;
};

static const struct module_variable *variable_named(const struct extraction *x, const char *name)
{
    const struct module_variable *v = x->kernel->variables;
    while (v && strcmp(v->global, name) != 0) v = v->next;
    return v;
}

static void reach(struct extraction *x, uint32_t line)
{
    if (!x->is_reached[line]) x->reached[x->reached_count++] = line;
    x->is_reached[line] = true;
}

static const char *add_to_prologue(struct extraction *x, const char *instruction)
{
    x->prologue = ir_format(x->m, "%s  %%mycel.%u = %s\n", x->prologue, x->names, instruction);
    return ir_format(x->m, "%%mycel.%u", x->names++);
}

// What stands for a global, which is then reached.
static const char *rename_global(struct extraction *x, const char *name)
{
    struct ir *m = x->m;
    const struct module_variable *v = variable_named(x, name);
    if (v && v->place == MODULE_LIFTED) {
        if (!x->prologue) ir_fail(m, "error: a constant holds the address of the variable %s", ir_identifier(m, name));
        const char *slot = ir_format(m, "getelementptr ptr, ptr %%mycel.variables, i32 %u", v->parameter);
        const char *base = add_to_prologue(x, ir_format(m, "load ptr, ptr %s, align 8", add_to_prologue(x, slot)));
        return add_to_prologue(x, ir_format(m, "getelementptr inbounds i8, ptr %s, i64 %" PRIu64, base, v->offset));
    }
    const int line = ir_line_of(m, name);
    if (line < 0) ir_fail(m, "error: %s isn't defined", ir_identifier(m, name));
    const char *definition = ir_definition(m, name);
    if (definition && ir_starts(definition, "external ") && ir_find(definition, "addrspace(3)")) return dynamic_memory;
    reach(x, (uint32_t)line);
    return v && v->place == MODULE_SYMBOL ? ir_format(m, "@mycel_symbol_%u", v->parameter) : name;
}

size_t module_expression_head(const char *text)
{
    if (!ir_starts(text, "getelementptr ") && !ir_starts(text, "bitcast ") && !ir_starts(text, "ptrtoint ")) return 0;
    const size_t size = strspn(text, "abcdefghijklmnopqrstuvwxyz ");
    return text[size] == '(' && text[size - 1] == ' ' ? size : 0;
}

// Renames the globals in a text. A constant expression that then has a register becomes an instruction.
static const char *rename_globals(struct extraction *x, const char *text)
{
    struct ir *m = x->m;
    const char *done = "", *at = text;
    if (!ir_next_name(text, '@')) return text;
    while (*at) {
        const size_t head = x->lifts ? module_expression_head(at) : 0;
        const char *instead;
        size_t size;
        if (head) {
            size = head + 2 + ir_span(at + head + 1, "");
            const uint32_t names_before = x->names;
            const char *inner = rename_globals(x, ir_format(m, "%.*s", (int)(size - head - 2), at + head + 1));
            const bool has_register = x->names > names_before;
            instead = has_register ? add_to_prologue(x, ir_format(m, "%.*s%s", (int)head, at, inner))
                                   : ir_format(m, "%.*s(%s)", (int)head, at, inner);
        } else if (*at == '@') {
            size = ir_token_size(at);
            instead = rename_global(x, ir_name(m, at));
            const bool passes_variables = x->lifts && at[size] == '(' && ir_function(m, "define ", instead) >= 0;
            size += passes_variables;
            if (passes_variables)
                instead = ir_format(m, "%s(ptr %%mycel.variables%s", instead, at[size] == ')' ? "" : ", ");
        } else {
            at += ir_token_size(at);
            continue;
        }
        done = ir_format(m, "%s%.*s%s", done, (int)(at - text), text, instead);
        text = at += size;
    }
    return ir_format(m, "%s%s", done, text);
}

// Of a loop's metadata, only `#pragma unroll` stays.
static const char *loop_hints(struct extraction *x, const char *line)
{
    struct ir *m = x->m;
    const char *loop = ir_behind(line, "!llvm.loop "), *hints = "";
    const char *node = loop ? ir_definition(m, ir_name(m, loop)) : NULL;
    char **items;
    for (uint32_t k = 1, count = node ? ir_split(m, ir_behind(node, "{"), &items) : 0; k < count; k++) {
        const char *hint = ir_definition(m, items[k]);
        if (hint && ir_starts(hint, "!{!\"llvm.loop.unroll.") && !ir_string_has(ir_behind(hint, "{"), "followup"))
            hints = ir_format(m, "%s, %s", hints, hint);
    }
    if (!*hints) return "";
    x->loops = ir_format(m, "%s!%u = distinct !{!%u%s}\n", x->loops, x->names, x->names, hints);
    return ir_format(m, ", !llvm.loop !%u", x->names++);
}

// Without attributes, metadata, comments, and these flags.
static char *bare_line(struct ir *m, const char *line, const char *flags)
{
    char *bare = ir_allocate(m, strlen(line) + 1, 1), *to = bare;
    for (const char *at = line; *at && *at != ';' && !ir_starts(at, ", !");) {
        if (at[0] == ' ' && at[1] == '#') break;
        const size_t size = ir_token_size(at);
        char next[16] = "";
        if (*at == ' ' && at[1] >= 'a') snprintf(next, sizeof next, "%.*s", (int)ir_token_size(at + 1), at + 1);
        if (ir_among(next, flags)) {
            at += 1 + strlen(next);
        } else {
            to = mempcpy(to, at, size);
            at += size;
        }
    }
    return bare;
}

// A pragma may have set flags to round differently. Only the user's own divisions have `contract` (device/whole.inc).
static const char *settle_rounding(const struct extraction *x, const char *line)
{
    const unsigned native = x->kernel->native;
    line = bare_line(x->m, line, loose_rounding + (native ? strlen("contract ") : 0));
    const char *quotient = native & MODULE_DIVIDES_QUICKLY ? ir_find(line, "contract float") : NULL;
    if (!quotient || !ir_find(line, "fdiv")) return line;
    return ir_format(x->m, "%.*safn %s", (int)(quotient - line), line, quotient);
}

// From the type of its value to the bracket behind its parameters.
static const char *function_head(struct ir *m, const char *line)
{
    const char *start = ir_behind(line, " "), *name = ir_next_name(line, '@'), *open = name + ir_token_size(name);
    if (ir_starts(start, "!dbg ")) start = ir_behind(start + strlen("!dbg "), " ");
    for (const char *rest = start; ir_among(ir_word(m, &rest), linkages);) start = rest;
    return ir_format(m, "%.*s", (int)(open + 2 + ir_span(open + 1, "") - start), start);
}

// Before version 19, Clang writes them as calls.
static bool is_debug_record(const char *line)
{
    const char *callee = ir_behind(line, "call void ");
    return ir_starts(line, "    #dbg_") || (callee && ir_starts(callee, "@llvm.dbg."));
}

static bool is_alloca(const char *line)
{
    return ir_find(line, " = alloca ");
}

// As rename_globals does for a function that is named.
static const char *pass_variables(struct extraction *x, const char *line)
{
    for (const char *at = line; x->lifts && (at = ir_next_name(at, '%'));) {
        at += ir_token_size(at);
        if (*at == '(')
            return ir_format(x->m, "%.*s(ptr %%mycel.variables%s%s", (int)(at - line), line, at[1] == ')' ? "" : ", ",
                             at + 1);
    }
    return line;
}

static const char *string_of(struct ir *m, const struct ir_operand *o)
{
    const char *name = ir_next_name(o->text, '@'), *value = "";
    const char *definition = name ? ir_definition(m, ir_name(m, name)) : NULL;
    if (definition) (void)module_global_type(m, definition, &value);
    return ir_starts(value, "c\"") ? ir_decoded(m, value) : "?";
}

// The texts stay out of the images. The number is their hash, so it needs no table that all files share.
static const char *number_assertion(struct extraction *x, uint32_t line)
{
    struct ir *m = x->m;
    const char *callee = x->kernel->numbers_asserts ? ir_next_name(m->lines[line], '@') : NULL;
    if (!callee || !ir_among(ir_identifier(m, ir_name(m, callee)), MODULE_ASSERT)) return NULL;
    const struct ir_instruction i = ir_instruction(m, line);
    if (!ir_among(i.op, "call") || i.count < 3) return NULL;
    char *text = ir_format(m, "%s:%s: assertion `%s' failed", string_of(m, &i.operands[1]), i.operands[2].text,
                           string_of(m, i.operands));
    uint32_t number = 2166136261u;
    for (char *at = text; *at; at++) {
        if ((unsigned char)*at < ' ') *at = ' ';
        number = (number ^ (unsigned char)*at) * 16777619u;
    }
    number = number >> 1 | 1;
    x->assertions = ir_format(m, "%s" MODULE_ASSERTION "%u %s\n", x->assertions, number, text);
    return ir_format(m, "  call void @mycel_link_assert(i32 %u)", number);
}

static void write_function(struct extraction *x, uint32_t first)
{
    struct ir *m = x->m;
    const uint32_t end = ir_function_end(m, first);
    const char **body = ir_allocate(m, end - first, sizeof *body);
    x->prologue = "";
    for (uint32_t k = first + 1; k < end; k++) {
        const char *line = m->lines[k], *hints = loop_hints(x, line);
        if (is_debug_record(line)) continue;
        const char *assertion = number_assertion(x, k);
        line = assertion ? assertion : pass_variables(x, rename_globals(x, settle_rounding(x, line)));
        body[k - first] = *hints ? ir_format(m, "%s%s", line, hints) : line;
    }
    // A kernel copies each struct that it gets. If it is optimised before it is inlined, and knows that the original
    // stays as it is, then a copy that is only read goes away. It must also be a function when it gets marks (marks.h).
    const char *head = rename_globals(x, function_head(m, m->lines[first]));
    for (const char *at; first == x->kernel->line && (at = ir_find(head, " byref("));) {
        const char *rest = at + strlen(" byref(");
        const uint64_t size = ir_size(m, ir_word(m, &rest));
        head = ir_format(m, "%.*s noalias readonly dereferenceable(%" PRIu64 "%s", (int)(at - head), head, size, rest);
    }
    fprintf(x->to, "define internal %s %sconvergent nounwind {\n", head,
            first == x->kernel->line ? "" : "alwaysinline ");
    // Behind the allocas, which the inliner only takes as fixed at the top of the function.
    for (uint32_t k = 1; k < end - first; k++) {
        if (!body[k]) continue;
        const bool is_at_top = (k == 1 && *body[k] != ' ') || is_alloca(body[k]);
        if (!is_at_top && x->prologue) fputs(x->prologue, x->to), x->prologue = NULL;
        fprintf(x->to, "%s\n", body[k]);
    }
    fputs("}\n", x->to);
    x->prologue = NULL;
}

static void write_global(struct extraction *x, const char *line)
{
    struct ir *m = x->m;
    const char *name = ir_name(m, line), *definition = line + strlen(name) + strlen(" = "), *value;
    const char *type = module_global_type(m, definition, &value), *aligned = ir_behind(definition, ", align ");
    const struct module_variable *v = variable_named(x, name);
    const unsigned long alignment = aligned ? strtoul(aligned, NULL, 10) : 16;
    if (v && v->place == MODULE_SYMBOL)
        fprintf(x->to, "@mycel_symbol_%u = addrspace(1) global %s zeroinitializer", v->parameter, type);
    else if (ir_find(module_global_head(m, definition), "addrspace(3)"))
        fprintf(x->to, "%s = addrspace(3) global %s undef", name, type);
    else
        fprintf(x->to, "%s = addrspace(4) constant %s %s", name, type, rename_globals(x, value));
    fprintf(x->to, ", align %lu\n", alignment);
}

void module_write(struct ir *m, const struct module_kernel *k, FILE *to)
{
    static const char copy[] = "@llvm.memcpy.p0.p0.i64";
    struct extraction x = {.m = m, .kernel = k, .to = to, .loops = "", .assertions = ""};
    x.is_reached = ir_allocate(m, m->count, sizeof *x.is_reached);
    x.reached = ir_allocate(m, m->count, sizeof *x.reached);
    for (const struct module_variable *v = k->variables; v; v = v->next) x.lifts |= v->place == MODULE_LIFTED;
    fprintf(to, MODULE_START "%s\n; lockstep %d\n", k->signature->name, k->lockstep);
    if (k->expects_waves) fputs(MODULE_WAVES "\n", to);
    if (k->native) fprintf(to, MODULE_NATIVE "%u\n", k->native);
    for (uint32_t i = 0; i < k->signature->count && k->lists_parameters; i++)
        fprintf(to, "; parameter %s %s\n", k->signature->parameters[i].name,
                k->signature->parameters[i].pointer ? "pointer" : "u64");
    if (k->indirect_call) fprintf(to, MODULE_INDIRECT "%.*s\n", (int)ir_span(k->indirect_call, "\n"), k->indirect_call);
    for (uint32_t i = 0; i < m->count && !ir_starts(m->lines[i], "define "); i++)
        if (m->lines[i][0] == '%') fprintf(to, "%s\n", m->lines[i]);
    fprintf(to, "declare void %s(ptr, ptr, i64, i1)\n", copy);
    module_entry_write(m, k, x.lifts, to);
    reach(&x, k->line);
    for (uint32_t i = 0; i < x.reached_count; i++) {
        const char *line = m->lines[x.reached[i]];
        if (*line == '@')
            write_global(&x, line);
        else if (ir_starts(line, "define "))
            write_function(&x, x.reached[i]);
        else if (!ir_find(line, copy))
            fprintf(to, "declare %s\n", function_head(m, line));
    }
    fputs(x.loops, to);
    if (*x.assertions) fprintf(to, "declare void @mycel_link_assert(i32)\n%s", x.assertions);
}

// ---- for a target ----

bool module_is(struct slice source)
{
    return source.size > strlen(MODULE_START) && memcmp(source.data, MODULE_START, strlen(MODULE_START)) == 0;
}

// The rest of a comment at the module's top; NULL: it has none that begins so.
static const char *find_comment(const char *module, const char *start)
{
    for (const char *at = module; *at == ';' || *at == '\n'; at += ir_token_size(at))
        if (ir_starts(at, start)) return at + strlen(start);
    return NULL;
}

const char *module_indirect_call(const char *module)
{
    return find_comment(module, MODULE_INDIRECT);
}

unsigned module_native_bits(const char *module)
{
    const char *bits = find_comment(module, MODULE_NATIVE);
    return bits ? (unsigned)strtoul(bits, NULL, 10) : 0;
}

bool module_has_dynamic_memory(struct slice module)
{
    return module.data && ir_find((const char *)module.data, dynamic_memory);
}

bool module_has_shared_memory(struct slice module)
{
    return module_has_dynamic_memory(module) || ir_find((const char *)module.data, "addrspace(3)");
}

bool module_has_meetings(struct slice module)
{
    return ir_has_word((const char *)module.data, "@mycel_link_barrier @mycel_link_shuffle @mycel_link_fence volatile");
}

struct placing {
    enum kernel_vendor vendor;
    uint32_t shared;  // bytes of the array of dynamic memory
    bool has_any_size, is_traced;
    bool meets;        // threads may exchange values through memory
    bool drops_flags;  // those of a native module
};

// NVIDIA's constant memory has only 64 KiB.
static int space_of(const struct placing *p, const char *definition)
{
    const int space = ir_starts(definition, "addrspace(") ? definition[strlen("addrspace(")] - '0' : 0;
    return p->vendor == KERNEL_CPU ? 0 : p->vendor == KERNEL_NVIDIA && space == 4 ? 1 : space;
}

// The entry fills a symbol, and so must find it by its name.
static bool is_symbol(const char *definition)
{
    return ir_starts(definition, "addrspace(1)");
}

// A user's name might be one of the runtime's or of PTX's own, or have letters that PTX doesn't allow. So each function
// and variable that only this module knows is named after its line.
static const char *neutral_name(struct ir *m, const struct placing *p, const char *name)
{
    const int line = ir_line_of(m, name);
    const char *definition = ir_definition(m, name), *value;
    if (p->is_traced && strcmp(name, dynamic_memory) == 0) return ir_format(m, MODULE_TRACED "0.%u", p->shared);
    if (p->shared == MODULE_SIZE_OF_LAUNCH && strcmp(name, dynamic_memory) == 0) return "@mycel_dynamic";
    if (p->is_traced && definition && ir_starts(definition, "addrspace(3)"))
        return ir_format(m, MODULE_TRACED "%d.%" PRIu64, line, ir_size(m, module_global_type(m, definition, &value)));
    const bool is_internal =
        definition ? !is_symbol(definition) : line >= 0 && ir_starts(m->lines[line], "define internal ");
    return is_internal ? ir_format(m, "@user.%d", line) : name;
}

static void write_with_casts(struct ir *m, FILE *to, const struct placing *p, const char *text)
{
    for (const char *at; (at = ir_next_name(text, '@')); text = at + ir_token_size(at)) {
        const char *name = ir_name(m, at), *definition = ir_definition(m, name);
        if (strcmp(name, dynamic_memory) == 0) definition = "addrspace(3)";
        const int space = definition ? space_of(p, definition) : 0;
        fprintf(to, "%.*s", (int)(at - text), text);
        if (space)
            fprintf(to, "addrspacecast (ptr addrspace(%d) %s to ptr)", space, neutral_name(m, p, name));
        else
            fputs(neutral_name(m, p, name), to);
    }
    fprintf(to, "%s\n", text);
}

// The usage analysis knows a CPU's shared memory by its alignment.
static void place_global(struct ir *m, FILE *to, const struct placing *p, const char *line)
{
    const char *name = ir_name(m, line), *definition = line + strlen(name) + strlen(" = "), *value;
    const char *type = module_global_type(m, definition, &value);
    if (p->is_traced && ir_starts(definition, "addrspace(3)")) {
        fprintf(to, "%s = external hidden global [0 x i8], align 64\n", neutral_name(m, p, name));
        return;
    }
    fprintf(to, "%s = %saddrspace(%d) ", neutral_name(m, p, name), is_symbol(definition) ? "" : "internal ",
            space_of(p, definition));
    if (p->vendor == KERNEL_CPU && ir_starts(definition, "addrspace(3)"))
        fprintf(to, "global %s zeroinitializer, align 64\n", type);
    else
        write_with_casts(m, to, p, ir_behind(definition, " "));
}

// `__restrict__` would let the optimiser move an access across the point where another thread's value arrives.
const char *module_drop_restrict(struct ir *m, const char *head)
{
    const char *at = ir_find(head, " noalias");
    if (!at) return head;
    const char *rest = at + strlen(" noalias");
    const bool is_argument_copy = ir_starts(rest, " readonly dereferenceable(");
    return ir_format(m, "%.*s%s", (int)((is_argument_copy ? rest : at) - head), head, module_drop_restrict(m, rest));
}

// The runtime finds a variable's running sums by its address (device/link.inc). Clang links only functions in use.
static void write_address_function(struct ir *m, FILE *to, const struct placing *p, uint32_t line, const char *name)
{
    if (p->vendor == KERNEL_CPU) return;
    fprintf(to, "define ptr @mycel_shared_%u() alwaysinline nounwind {\n  ret ptr ", line);
    write_with_casts(m, to, p, name);
    fputs("}\n", to);
}

static void place(struct ir *m, FILE *to, const void *context)
{
    const struct placing *p = context;
    ir_index(m);
    for (uint32_t k = 0; k < m->count; k++) {
        const char *line = m->lines[k], *slot = p->vendor == KERNEL_AMD ? ir_find(line, " = alloca ") : NULL;
        if (p->drops_flags && ir_has_word(line, native_flags)) line = bare_line(m, line, native_flags);
        if (*line == '@') {
            place_global(m, to, p, line);
            if (ir_find(line, "addrspace(3) global")) write_address_function(m, to, p, k, ir_name(m, line));
        } else if (slot) {
            fprintf(to, "  %%mycel.private.%u%s, addrspace(5)\n", k, slot);
            uint32_t first = k;
            while (is_alloca(m->lines[first - 1])) first--;
            // The casts follow all allocas, which the inliner only takes as fixed at the top of the function.
            for (uint32_t i = first; i <= k && !is_alloca(m->lines[k + 1]); i++)
                fprintf(to, "%.*s = addrspacecast ptr addrspace(5) %%mycel.private.%u to ptr\n",
                        (int)(ir_find(m->lines[i], " = alloca ") - m->lines[i]), m->lines[i], i);
        } else {
            write_with_casts(m, to, p, p->meets && ir_starts(line, "define ") ? module_drop_restrict(m, line) : line);
        }
    }
    const char *array = ir_format(m, "addrspace(3) global [%u x i8] undef", p->shared ? p->shared : 1);
    if (p->shared == MODULE_SIZE_OF_LAUNCH)
        fprintf(to, "%s = external addrspace(3) global [0 x i8], align 16\n", neutral_name(m, p, dynamic_memory));
    else
        place_global(m, to, p, ir_format(m, "%s = %s, align 16", dynamic_memory, array));
    write_address_function(m, to, p, 0, dynamic_memory);
    if (p->has_any_size && !p->is_traced) dynamic_memory_define_size(to);
}

enum core_err module_place(struct slice module, enum kernel_vendor vendor, uint32_t shared, bool is_traced,
                           struct slice *text)
{
    const bool has_any_size = vendor == KERNEL_CPU && module_has_dynamic_memory(module);
    const bool meets = module_has_meetings(module);
    const bool drops_flags = vendor == KERNEL_CPU && module_native_bits((const char *)module.data);
    if (vendor == KERNEL_CPU) shared = has_any_size ? KERNEL_SHARED_MAX : 0;
    const struct placing p = {vendor, shared, has_any_size, is_traced, meets, drops_flags};
    return ir_rewrite(module, place, &p, text);
}
