// The recorder keeps the thread's instructions, but for those that change a deferred array. Each of these, each
// dependent instruction and each guard becomes steps of the replay. Operands that the replay can't compute are inputs
// of a record. A *site* is the steps of one record: it ends with its block, at a barrier, or when its inputs are full.
//
// The recorder mustn't make numbers of its arrays' addresses, which differ between devices. So each pointer into a
// deferred array has a *shadow*: a number that is computed beside it, as hit_program.h has addresses.
#include "hip/user/passes/hit_sites.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/device/hit_cells.inc"

#define RECORD_OPERANDS "ptr %%mycel.table, i64 %%mycel.shape, ptr %%mycel.counts, i32 %u"

enum {
    UNROLLED_COPY_MAX = 256,  // bytes; a longer copy is recorded in a loop
    POLLS_MAX = 4000,         // of a thread; after 4,096 it would give way to the others (device/fibers.inc)
};

struct writing {
    const struct hit_analysis *a;
    struct ir *m;
    struct hit_program *p;
    FILE *to;
    const struct flow_block *block;
    uint16_t *registers;  // of dependent values, by instruction; 0: it has none yet
    uint32_t names;
    bool has_site;
    const char *inputs[MYCEL_HIT_INPUTS];
    uint32_t input_count;
};

// ---- text ----

void hit_write_line(FILE *to, const char *line)
{
    if (isdigit((unsigned char)*line)) fputs("mycel.v", to);
    for (size_t size; *line && *line != ';'; line += size) {
        size = ir_token_size(line);
        if (*line == '%' && isdigit((unsigned char)line[1]))
            fprintf(to, "%%mycel.v%.*s", (int)size - 1, line + 1);
        else if (*line != '#')
            fwrite(line, 1, size, to);
    }
    fputc('\n', to);
}

#define WRITE(w, ...) hit_write_line((w)->to, ir_format((w)->m, __VA_ARGS__))

// Writes an instruction, and returns the name of its value.
static const char *compute(struct writing *w, const char *instruction)
{
    WRITE(w, "  %%mycel.t%u = %s", w->names, instruction);
    return ir_format(w->m, "%%mycel.t%u", w->names++);
}

#define COMPUTE(w, ...) compute(w, ir_format((w)->m, __VA_ARGS__))

static const char *name_of(const struct writing *w, const struct flow_instruction *i)
{
    return ir_name(w->m, ir_next_name(w->m->lines[i->line], '%'));
}

static struct flow_operand value_of(const struct writing *w, const struct flow_instruction *i)
{
    return (struct flow_operand){i->type, name_of(w, i), &w->a->flow.code[i - w->a->flow.code], NULL};
}

// The line of its label; that of the function's head if it has none.
static uint32_t first_line_of(const struct writing *w, const struct flow_block *b)
{
    uint32_t line = b->code->line;
    while (w->m->lines[line][0] == ' ') line--;
    return line;
}

static const char *label_of(const struct writing *w, const struct flow_block *b)
{
    const uint32_t line = first_line_of(w, b);
    const char *text = line == w->a->flow.first_line ? "0:" : w->m->lines[line];
    return ir_format(w->m, "%.*s", (int)ir_span(text, ":"), text);
}

static uint32_t bits_of(const struct writing *w, const char *type)
{
    if (ir_among(type, "ptr double")) return 64;
    if (ir_among(type, "float")) return 32;
    const unsigned long bits = *type == 'i' ? strtoul(type + 1, NULL, 10) : 0;
    if (!bits || bits > 64) ir_fail(w->m, "a hit has a value of the type %.40s", type);
    return (uint32_t)bits;
}

// ---- shadows ----

static bool has_shadow(const struct writing *w, const struct flow_instruction *i)
{
    return w->a->values[i - w->a->flow.code].parameters & w->p->deferred;
}

static uint64_t address_of(uint32_t parameter, int64_t offset)
{
    return ((uint64_t)(parameter + 1) << HIT_PARAMETER_SHIFT) + (uint64_t)offset;
}

static const char *shadow_of(const struct writing *w, const struct flow_operand *o)
{
    if (o->made && has_shadow(w, o->made)) return ir_format(w->m, "%%mycel.at%u", o->made->line);
    if (!ir_among(o->text, "null undef poison")) ir_fail(w->m, "a hit has an address");
    return "0";
}

static const char *compute_offset(struct writing *w, const struct flow_instruction *i)
{
    const struct hit_offset offset = hit_offset_of(w->m, i);
    const char *sum = COMPUTE(w, "add i64 %s, %" PRId64, shadow_of(w, i->operands), offset.constant);
    for (uint32_t k = 1; k < i->count; k++) {
        const struct flow_operand *o = &i->operands[k];
        if (!offset.scales[k]) continue;
        const char *index = bits_of(w, o->type) < 64 ? COMPUTE(w, "sext %s %s to i64", o->type, o->text) : o->text;
        sum = COMPUTE(w, "add i64 %s, %s", sum, COMPUTE(w, "mul i64 %s, %" PRId64, index, offset.scales[k]));
    }
    return sum;
}

static void write_shadow(struct writing *w, const struct flow_instruction *i)
{
    const struct flow_operand *o = i->operands;
    const char *value = "phi i64";
    if (flow_is(i, "phi")) {
        for (uint32_t k = 0; k < i->count; k++)
            value = ir_format(w->m, "%s%s [ %s, %%%s ]", value, k ? "," : "", shadow_of(w, &o[k]),
                              label_of(w, o[k].source));
    } else if (flow_is(i, "select")) {
        value = ir_format(w->m, "select i1 %s, i64 %s, i64 %s", o->text, shadow_of(w, &o[1]), shadow_of(w, &o[2]));
    } else if (flow_is(i, "call")) {
        value = ir_format(w->m, "add i64 0, %" PRIu64, address_of((uint32_t)strtoul(o->text, NULL, 10), 0));
    } else {
        value = ir_format(w->m, "add i64 0, %s", flow_is(i, "getelementptr") ? compute_offset(w, i) : shadow_of(w, o));
    }
    WRITE(w, "  %%mycel.at%u = %s", i->line, value);
}

// ---- steps and sites ----

static uint16_t new_register(struct writing *w)
{
    if (w->p->register_count == HIT_STEPS_MAX) ir_fail(w->m, "its threads compute with the old value");
    return (uint16_t)w->p->register_count++;
}

static void append_step(struct writing *w, struct hit_step step)
{
    if (w->p->step_count == HIT_STEPS_MAX) ir_fail(w->m, "its threads compute with the old value");
    if (!step.bits) step.bits = 64;
    w->p->steps[w->p->step_count++] = step;
}

static uint32_t new_site(struct writing *w)
{
    if (w->p->site_count == HIT_SITES_MAX) ir_fail(w->m, "its hits take more than %d kinds of records", HIT_SITES_MAX);
    return w->p->site_count++;
}

static void begin_site(struct writing *w)
{
    if (w->has_site) return;
    (void)new_site(w);
    append_step(w, (struct hit_step){HIT_SITE, .number = w->a->blocks[w->block->place].arms});
    w->has_site = true;
    w->input_count = 0;
}

static void end_site(struct writing *w)
{
    if (!w->has_site) return;
    while (w->input_count < MYCEL_HIT_INPUTS) w->inputs[w->input_count++] = "0";
    WRITE(w, "  call void @mycel_link_record(" RECORD_OPERANDS ", i64 %s, i64 %s)", w->p->site_count - 1, w->inputs[0],
          w->inputs[1]);
    w->has_site = false;
}

// Returns the register of its value: a new one, unless the step names it.
static uint16_t add_step(struct writing *w, struct hit_step step)
{
    begin_site(w);
    if (!step.to) step.to = new_register(w);
    append_step(w, step);
    return step.to;
}

static uint16_t add_constant(struct writing *w, uint64_t number, uint32_t bits)
{
    return add_step(w, (struct hit_step){HIT_CONSTANT, (uint8_t)bits, .number = number});
}

static uint16_t add_binary(struct writing *w, enum hit_operation operation, uint16_t a, uint16_t b)
{
    return add_step(w, (struct hit_step){(uint8_t)operation, .a = a, .b = b});
}

// An undefined value is frozen, since all copies of a record must agree.
static uint16_t add_input(struct writing *w, const char *type, const char *value)
{
    const uint32_t bits = bits_of(w, type);
    value = COMPUTE(w, "freeze %s %s", type, value);
    if (*type != 'i') value = COMPUTE(w, "bitcast %s %s to i%u", type, value, bits);
    if (bits < 64) value = COMPUTE(w, "zext i%u %s to i64", bits, value);
    if (w->input_count == MYCEL_HIT_INPUTS) end_site(w);
    begin_site(w);
    w->inputs[w->input_count] = value;
    return add_step(w, (struct hit_step){HIT_INPUT, .number = w->input_count++});
}

static uint16_t register_of(struct writing *w, const struct flow_instruction *dependent)
{
    uint16_t *known = &w->registers[dependent - w->a->flow.code];
    if (!*known) *known = new_register(w);
    return *known;
}

// The recorder's value of it, also if it is dependent.
static uint16_t record_operand(struct writing *w, const struct flow_operand *o)
{
    uint32_t parameter;
    int64_t number;
    if (flow_constant(o, &number)) return add_constant(w, (uint64_t)number, bits_of(w, o->type));
    if (!ir_among(o->type, "ptr")) return add_input(w, o->type, o->text);
    const char *shadow = shadow_of(w, o);
    if (hit_find_fixed_address(w->m, o, &parameter, &number)) return add_constant(w, address_of(parameter, number), 64);
    return add_input(w, "i64", shadow);
}

static uint16_t take_operand(struct writing *w, const struct flow_operand *o)
{
    return hit_value_of(w->a, o).atomics ? register_of(w, o->made) : record_operand(w, o);
}

// ---- dependent values ----

static uint16_t extend_sign(struct writing *w, const struct flow_operand *o)
{
    const uint16_t value = take_operand(w, o);
    return add_step(w, (struct hit_step){HIT_EXTEND, .a = value, .number = bits_of(w, o->type)});
}

static uint16_t replay_address(struct writing *w, const struct flow_instruction *i)
{
    const struct hit_offset offset = hit_offset_of(w->m, i);
    uint16_t sum = take_operand(w, i->operands);
    if (offset.constant) sum = add_binary(w, HIT_ADD, sum, add_constant(w, (uint64_t)offset.constant, 64));
    for (uint32_t k = 1; k < i->count; k++) {
        if (!offset.scales[k]) continue;
        const uint16_t index = extend_sign(w, &i->operands[k]);
        const uint16_t scaled = add_binary(w, HIT_MUL, index, add_constant(w, (uint64_t)offset.scales[k], 64));
        sum = add_binary(w, HIT_ADD, sum, scaled);
    }
    return sum;
}

static enum hit_operation find_binary_operation(const struct writing *w, const struct flow_instruction *i)
{
    static const char *const names[] = {"add",  "sub", "mul", "udiv", "sdiv", "urem", "srem", "shl",  "lshr",
                                        "ashr", "and", "or",  "xor",  "umin", "umax", "smin", "smax", "eq",
                                        "ne",   "ult", "ule", "ugt",  "uge",  "slt",  "sle",  "sgt",  "sge"};
    _Static_assert(sizeof names / sizeof *names == HIT_OPERATIONS - HIT_ADD, "each operation has its name");
    const char *name = flow_is(i, "icmp") ? i->detail : i->op;
    if (flow_is(i, "call")) name = ir_intrinsic(w->m, i->detail);
    for (uint32_t k = 0; k < HIT_OPERATIONS - HIT_ADD; k++)
        if (strcmp(names[k], name) == 0) return HIT_ADD + k;
    if (flow_calls(i, "@mycel_link_shuffle")) ir_fail(w->m, "its threads pass the old value on to each other");
    ir_fail(w->m, "its threads compute with the old value");
}

static void replay_value(struct writing *w, const struct flow_instruction *i)
{
    const struct flow_operand *o = i->operands;
    struct hit_step step = {.operation = HIT_MOVE};
    if (flow_is(i, "getelementptr")) {
        step.a = replay_address(w, i);
    } else if (flow_is(i, "sext")) {
        step.a = extend_sign(w, o);
    } else if (flow_is(i, "zext trunc freeze bitcast")) {
        step.a = take_operand(w, o);
    } else {
        step.operation = (uint8_t)(flow_is(i, "select") ? HIT_SELECT : find_binary_operation(w, i));
        step.a = take_operand(w, &o[0]);
        step.b = take_operand(w, &o[1]);
        if (flow_is(i, "select")) step.c = take_operand(w, &o[2]);
    }
    step.bits = (uint8_t)bits_of(w, flow_is(i, "icmp") ? o->type : i->type);
    step.to = register_of(w, i);
    (void)add_step(w, step);
}

static bool is_dependent(const struct writing *w, const struct flow_instruction *i)
{
    return w->a->values[i - w->a->flow.code].atomics;
}

// A further phi tells the replay from where the thread has come. All phis of a block change at once.
static void replay_phis(struct writing *w, const struct flow_instruction *end)
{
    const struct flow_instruction *first = w->block->code;
    const char *phi = "phi i32";
    uint16_t *next = ir_allocate(w->m, w->block->size, sizeof *next), source = 0;
    for (const struct flow_operand *o = first->operands; o < first->operands + first->count; o++)
        phi = ir_format(w->m, "%s%s [ %u, %%%s ]", phi, o == first->operands ? "" : ",", o->source->place,
                        label_of(w, o->source));
    for (const struct flow_instruction *i = first; i < end; i++) {
        if (!is_dependent(w, i)) continue;
        if (!source) source = add_input(w, "i32", compute(w, phi));
        const struct flow_operand own = value_of(w, i);
        uint16_t value = record_operand(w, &own);
        for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
            if (!hit_value_of(w->a, o).atomics) continue;
            const uint16_t is_taken = add_binary(w, HIT_EQ, source, add_constant(w, o->source->place, 64));
            value = add_step(w, (struct hit_step){HIT_SELECT, .a = is_taken, .b = register_of(w, o->made), .c = value});
        }
        next[i - first] = value;
    }
    for (const struct flow_instruction *i = first; i < end; i++)
        if (is_dependent(w, i))
            (void)add_step(w, (struct hit_step){HIT_MOVE, .to = register_of(w, i), .a = next[i - first]});
}

static void replay_guard(struct writing *w, const struct flow_instruction *i)
{
    const uint64_t *skips = w->a->blocks[w->block->place].skips;
    if (!flow_is(i, "br")) ir_fail(w->m, "the old value chooses among the cases of a switch");
    struct hit_step step = {HIT_GUARD, .a = take_operand(w, i->operands), .number = skips[1]};
    step.b = record_operand(w, i->operands);
    step.c = add_constant(w, skips[0], 64);
    (void)add_step(w, step);
}

// ---- changes of deferred arrays ----

// The thread goes on as if it were the first to get here, which any thread may be on a GPU.
static void defer_atomic(struct writing *w, const struct flow_instruction *i)
{
    const struct flow_operand *o = i->operands;
    struct hit_step step = {HIT_ATOMIC, (uint8_t)bits_of(w, i->type), .number = strtoull(o[1].text, NULL, 10)};
    step.a = take_operand(w, &o[0]);
    step.b = take_operand(w, &o[2]);
    step.c = take_operand(w, &o[3]);
    step.to = register_of(w, i);
    (void)add_step(w, step);
    if (is_dependent(w, i))
        WRITE(w, "  %s = load %s, ptr %s, align %u", name_of(w, i), i->type, o->text, step.bits / 8u);
}

static void add_store(struct writing *w, uint16_t address, uint16_t value, uint16_t size)
{
    (void)add_step(w, (struct hit_step){HIT_STORE, .a = address, .b = value, .c = size});
}

static void defer_store(struct writing *w, const struct flow_instruction *i)
{
    const uint32_t bits = bits_of(w, i->operands->type);
    if (ir_among(i->operands->type, "ptr")) ir_fail(w->m, "a hit has an address");
    const uint16_t value = take_operand(w, i->operands), address = take_operand(w, &i->operands[1]);
    add_store(w, address, value, add_constant(w, (bits + 7) / 8, 64));
}

static void defer_short_copy(struct writing *w, const struct flow_instruction *i, uint64_t size)
{
    const struct flow_operand *from = &i->operands[1];
    const bool fills = !ir_among(from->type, "ptr");
    const uint16_t address = take_operand(w, i->operands);
    uint16_t value = 0;
    if (fills) {
        const uint16_t byte = take_operand(w, from);
        value = add_binary(w, HIT_MUL, byte, add_constant(w, UINT64_MAX / 255, 64));
    }
    // Words of 4 bytes let the vectoriser keep most arrays of a thread side by side (lanes_arrays.h).
    for (uint64_t at = 0, piece; at < size; at += piece) {
        piece = size - at < 4 ? 1 : 4;
        const char *type = piece == 4 ? "i32" : "i8";
        if (!fills) {
            const char *place = COMPUTE(w, "getelementptr i8, ptr %s, i64 %" PRIu64, from->text, at);
            value = add_input(w, type, COMPUTE(w, "load %s, ptr %s, align 1", type, place));
        }
        const uint16_t to = add_binary(w, HIT_ADD, address, add_constant(w, at, 64));
        add_store(w, to, value, add_constant(w, piece, 64));
    }
}

static void defer_copy(struct writing *w, const struct flow_instruction *i)
{
    const struct flow_operand *from = &i->operands[1], *length = &i->operands[2];
    const bool fills = !ir_among(from->type, "ptr");
    int64_t size;
    if (flow_constant(length, &size) && (uint64_t)size <= UNROLLED_COPY_MAX) {
        defer_short_copy(w, i, (uint64_t)size);
        return;
    }
    if (hit_value_of(w->a, from).atomics) ir_fail(w->m, "its threads compute with the old value");
    const uint16_t address = take_operand(w, i->operands);
    end_site(w);
    const uint16_t place = add_step(w, (struct hit_step){HIT_INPUT, .number = 0});
    const uint16_t value = add_step(w, (struct hit_step){HIT_INPUT, .number = 1});
    const uint16_t offset = add_binary(w, HIT_LSHR, place, add_constant(w, 4, 64));
    const uint16_t bytes = add_binary(w, HIT_AND, place, add_constant(w, 15, 64));
    add_store(w, add_binary(w, HIT_ADD, address, offset), value, bytes);
    const char *fill = fills ? COMPUTE(w, "zext i8 %s to i64", from->text) : "0", *count = length->text;
    if (bits_of(w, length->type) < 64) count = COMPUTE(w, "zext %s %s to i64", length->type, count);
    WRITE(w, "  call void @mycel_link_record_bytes(" RECORD_OPERANDS ", ptr %s, i64 %s, i64 %s)", w->p->site_count - 1,
          fills ? "null" : from->text, fill, count);
    w->has_site = false;
}

// ---- kernels that may wait: a thread that has polled too often leaves its loops, and stops the replay ----

static const char *has_polled_enough(struct writing *w)
{
    return COMPUTE(w, "icmp uge i64 %s, %d", compute(w, "load i64, ptr %mycel.polls, align 8"), POLLS_MAX);
}

static void count_poll(struct writing *w, const struct flow_instruction *i)
{
    const bool is_volatile_load = flow_is(i, "load") && ir_among("volatile", i->flags);
    if (!is_volatile_load && !hit_is_atomic(i) && !flow_calls(i, "@mycel_link_fence")) return;
    const char *polls = compute(w, "load i64, ptr %mycel.polls, align 8");
    WRITE(w, "  store i64 %s, ptr %%mycel.polls, align 8", COMPUTE(w, "add i64 %s, 1", polls));
}

static void write_counting_branch(struct writing *w, const struct flow_instruction *i)
{
    struct flow_block *const *after = w->block->after;
    const bool leaves_if_true = w->a->blocks[w->block->place].leaves_if_true;
    const char *is_over = has_polled_enough(w);
    const char *condition = COMPUTE(w, "select i1 %s, i1 %d, i1 %s", is_over, leaves_if_true, i->operands->text);
    WRITE(w, "  br i1 %s, label %%%s, label %%%s", condition, label_of(w, after[1]), label_of(w, after[0]));
}

// A copy of one byte leaves one record, and a copy of none leaves none.
static void stop_if_waiting(struct writing *w)
{
    const char *size = COMPUTE(w, "zext i1 %s to i64", has_polled_enough(w));
    append_step(w, (struct hit_step){.operation = HIT_SITE});
    append_step(w, (struct hit_step){.operation = HIT_STOP});
    WRITE(w, "  call void @mycel_link_record_bytes(" RECORD_OPERANDS ", ptr null, i64 0, i64 %s)", new_site(w), size);
}

// ---- the function ----

// Thread-by-thread code lets an index pass an array's end as far as the array is aligned, and vector code mustn't fault
// where the kernel itself wouldn't.
static void write_alloca(struct writing *w, const struct flow_instruction *i)
{
    const char *aligned = ir_behind(w->m->lines[i->line], ", align ");
    const uint64_t element = *i->detail == '[' ? ir_size(w->m, ir_inner(w->m, i->detail, 0)) : 0;
    if (!aligned || !element || i->count) {
        hit_write_line(w->to, w->m->lines[i->line]);
        return;
    }
    const uint64_t alignment = strtoull(aligned, NULL, 10);
    const uint64_t size = (ir_size(w->m, i->detail) + alignment - 1) / alignment * alignment;
    WRITE(w, "  %s = alloca [%" PRIu64 " x %s], align %" PRIu64, name_of(w, i), (size + element - 1) / element,
          ir_inner(w->m, i->detail, 0), alignment);
}

// A struct's padding and unused fields would otherwise put bytes into the records that differ between devices.
static void clear_copied_memory(struct writing *w)
{
    const struct flow *f = &w->a->flow;
    for (const struct flow_instruction *i = f->code; i < f->code + f->code_size; i++) {
        if (!hit_is_copy(i) || !hit_is_deferred(w->a, i)) continue;
        const struct flow_instruction *from = flow_base(&i->operands[1])->made;
        if (from && flow_is(from, "alloca") && from->block == f->order[0])
            WRITE(w, "  call void @llvm.memset.p0.i64(ptr %s, i8 0, i64 %" PRIu64 ", i1 false)", name_of(w, from),
                  ir_size(w->m, from->detail));
    }
}

static void write_end(struct writing *w)
{
    (void)add_step(w, (struct hit_step){.operation = HIT_END});
    WRITE(w, "  call void @mycel_link_record_end(" RECORD_OPERANDS ")", w->p->site_count - 1);
    w->has_site = false;
}

// Nothing changes a deferred array while the recorder runs, so a poll needn't be volatile.
static void write_kept(struct writing *w, const struct flow_instruction *i)
{
    const char *line = w->m->lines[i->line], *word = flow_is(i, "load") ? ir_find(line, " volatile") : NULL;
    if (word && hit_value_of(w->a, i->operands).parameters & w->p->deferred)
        WRITE(w, "%.*s%s", (int)(word - line), line, word + strlen(" volatile"));
    else
        hit_write_line(w->to, line);
}

static void write_call(struct writing *w, const struct flow_instruction *i)
{
    if (ir_among(i->detail, HIT_POINTER " " HIT_NUMBER)) {
        WRITE(w, "  %s = bitcast %s %%p%s to %s", name_of(w, i), i->type, i->operands->text, i->type);
    } else if (flow_calls(i, HIT_PRINTS)) {
        (void)add_step(w, (struct hit_step){.operation = HIT_STOP});
    } else if (flow_calls(i, "@mycel_link_barrier")) {
        end_site(w);
        write_kept(w, i);
        const char *passed = compute(w, "load i32, ptr %mycel.barriers, align 4");
        WRITE(w, "  store i32 %s, ptr %%mycel.barriers, align 4", COMPUTE(w, "add i32 %s, 1", passed));
    } else if (!flow_calls(i, "@mycel_link_fence")) {
        write_kept(w, i);
    }
}

static void write_instruction(struct writing *w, const struct flow_instruction *i)
{
    if (w->a->may_wait) count_poll(w, i);
    if (hit_is_deferred(w->a, i)) {
        if (hit_is_atomic(i)) defer_atomic(w, i);
        if (hit_is_copy(i)) defer_copy(w, i);
        if (flow_is(i, "store")) defer_store(w, i);
        return;
    }
    if (i == &w->block->code[w->block->size - 1]) {
        if (i->count && hit_value_of(w->a, i->operands).atomics) replay_guard(w, i);
        end_site(w);
        if (flow_is(i, "ret") && w->a->marks_end) write_end(w);
        if (flow_is(i, "ret") && w->a->may_wait) stop_if_waiting(w);
    }
    if (flow_is(i, "br") && w->a->may_wait && w->a->blocks[w->block->place].counts_loop)
        write_counting_branch(w, i);
    else if (flow_is(i, "call"))
        write_call(w, i);
    else if (flow_is(i, "alloca"))
        write_alloca(w, i);
    else
        write_kept(w, i);
    if (has_shadow(w, i)) write_shadow(w, i);
    if (is_dependent(w, i) && !flow_is(i, "phi br")) replay_value(w, i);
    if (flow_is(i, "phi") && !flow_is(i + 1, "phi")) replay_phis(w, i + 1);
}

static void begin_thread(struct writing *w)
{
    fputs("  %mycel.barriers = getelementptr i32, ptr %mycel.counts, i64 1\n"
          "  store i32 0, ptr %mycel.counts, align 4\n"
          "  store i32 0, ptr %mycel.barriers, align 4\n"
          "  store i64 0, ptr %mycel.polls, align 8\n",
          w->to);
    clear_copied_memory(w);
}

static void write_block(struct writing *w, const struct flow_block *b)
{
    const struct flow_instruction *next = b->code;
    bool has_begun = b->place > 0;
    w->block = b;
    WRITE(w, "%s:", label_of(w, b));
    if (!has_begun) fputs("  %mycel.counts = alloca [2 x i32], align 4\n  %mycel.polls = alloca i64, align 8\n", w->to);
    for (uint32_t line = first_line_of(w, b) + 1; w->m->lines[line][0] == ' '; line++) {
        const char *text = w->m->lines[line], *callee = ir_next_name(text, '@');
        if (!has_begun && !ir_find(text, " = alloca ")) {
            begin_thread(w);
            has_begun = true;
        }
        if (next < b->code + b->size && next->line == line)
            write_instruction(w, next++);
        else if (!callee || !ir_starts(callee, "@llvm.lifetime."))  // AMD's allocas get casts, which it doesn't take
            hit_write_line(w->to, text);
    }
}

// The order of the blocks is that of the control flow, from which marks.h takes the loops and the shuffles' places.
void hit_sites_write(const struct hit_analysis *a, FILE *to)
{
    struct writing w = {.a = a, .m = a->m, .p = a->program, .to = to};
    w.registers = ir_allocate(a->m, a->flow.code_size, sizeof *w.registers);
    w.p->register_count = 1;  // 0 stands for none
    for (uint32_t at = 0; at < a->flow.block_count; at++) write_block(&w, a->flow.order[at]);
}
