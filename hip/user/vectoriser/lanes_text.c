#include "hip/user/vectoriser/lanes_text.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"

struct lanes_value *lanes_value_of(const struct lanes_code *c, const struct flow_instruction *i)
{
    return &c->values[i - c->flow.code];
}

bool lanes_is_follower(const struct lanes_code *c, const struct flow_block *b)
{
    return b->follows && c->blocks[b->same->place].follower == b;
}

bool lanes_has_all_threads(const struct lanes_code *c, const struct flow_block *b)
{
    return !uniformity_lanes_of(c->whole.order[b->place])->place && !uniformity_lanes_of(b)->place;
}

uint32_t lanes_units(const struct lanes_code *c)
{
    return c->threads / c->span * ((c->span + c->width - 1) / c->width);
}

uint32_t lanes_in_unit(const struct lanes_code *c)
{
    return c->span < c->width ? c->span : c->width;
}

const char *lanes_complete(struct lanes_code *c)
{
    return c->span < c->width ? ir_format(c->m, "%u", (1u << c->span) - 1) : "-1";
}

// ---- instructions ----

const char *lanes_emit(struct lanes_code *c, const char *format, ...)
{
    va_list list;
    fprintf(c->body, "%%t%u = ", c->names);
    va_start(list, format);
    vfprintf(c->body, format, list);
    va_end(list);
    fputc('\n', c->body);
    return ir_format(c->m, "%%t%u", c->names++);
}

const char *lanes_wide(struct lanes_code *c, const char *type)
{
    return ir_format(c->m, "<%u x %s>", c->width, type);
}

const char *lanes_padded(const char *type)
{
    static const char *const types[] = {"i8", "i16", "i32", "i64", "i128"};
    const unsigned long bits = *type == 'i' ? strtoul(type + 1, NULL, 10) : 0;
    for (size_t k = 0; bits && k < sizeof types / sizeof *types; k++)
        if (bits <= 8ul << k) return types[k];
    return type;
}

const char *lanes_slot(struct lanes_code *c, const char *type)
{
    const char *name = ir_format(c->m, "%%s%u", c->names++);
    fprintf(c->slots, "%s = alloca %s%s\n", name, type, strchr("<[", *type) ? ", align 64" : "");
    return name;
}

const char *lanes_lasting_slot(struct lanes_code *c, uint32_t count, const char *index)
{
    const char *name = ir_format(c->m, "@mycel.ending%u", c->names++);
    c->declarations =
        ir_format(c->m, "%s%s = internal global [%u x i64] zeroinitializer\n", c->declarations, name, count);
    return lanes_emit(c, "getelementptr i64, ptr %s, %s", name, index);
}

void lanes_store(struct lanes_code *c, const char *address, const char *type, const char *value)
{
    fprintf(c->body, "store %s %s, ptr %s, align 1, !noalias " LANES_LAUNCH_SCOPE "\n", type, value, address);
}

const char *lanes_load(struct lanes_code *c, const char *address, const char *type)
{
    return lanes_emit(c, "load %s, ptr %s, align 1", type, address);
}

const char *lanes_choose(struct lanes_code *c, const char *mask, const char *type, const char *yes, const char *no)
{
    return lanes_emit(c, "select <%u x i1> %s, %s %s, %s %s", c->width, mask, type, yes, type, no);
}

const char *lanes_bits_of(struct lanes_code *c, const char *truths)
{
    truths = lanes_emit(c, "freeze <%u x i1> %s", c->width, truths);
    return lanes_emit(c, "bitcast <%u x i1> %s to %s", c->width, truths, c->bits);
}

// Without mask registers, Clang would build the vector bit by bit, and pack it into bytes between blocks. But it keeps
// a comparison next to its uses, and a lane's sign is what masked instructions read.
const char *lanes_mask_of(struct lanes_code *c, const char *bits, const char *type)
{
    if (c->has_masks || strcmp(bits, "-1") == 0)
        return lanes_emit(c, "bitcast %s %s to <%u x i1>", c->bits, bits, c->width);
    const bool is_long = ir_among(type, "i64 double ptr");
    const char *lane = is_long ? "i64" : "i32", *wide = lanes_wide(c, lane);
    if (strcmp(lane, c->bits) != 0) bits = lanes_emit(c, "zext %s %s to %s", c->bits, bits, lane);
    const char *top = lanes_splat(c, lane, is_long ? "63" : "31");
    const char *shifts = lanes_emit(c, "add %s %s, %s", wide, top, lanes_numbers(c, lane, -1));
    const char *signs = lanes_emit(c, "shl %s %s, %s", wide, lanes_splat(c, lane, bits), shifts);
    return lanes_emit(c, "icmp slt %s %s, zeroinitializer", wide, signs);
}

const char *lanes_mask(struct lanes_code *c, const char *type)
{
    return c->masks[ir_among(type, "i64 double ptr")];
}

const char *lanes_splat(struct lanes_code *c, const char *type, const char *value)
{
    const char *wide = lanes_wide(c, type),
               *one = lanes_emit(c, "insertelement %s poison, %s %s, i32 0", wide, type, value);
    return lanes_emit(c, "shufflevector %s %s, %s poison, <%u x i32> zeroinitializer", wide, one, wide, c->width);
}

const char *lanes_pick(struct lanes_code *c, const char *type, const char *a, const char *b, const uint32_t *picks,
                       uint32_t count)
{
    const char *text = "";
    for (uint32_t k = 0; k < count; k++) text = ir_format(c->m, "%s%si32 %u", text, k ? ", " : "", picks[k]);
    return lanes_emit(c, "shufflevector %s %s, %s %s, <%u x i32> <%s>", type, a, type, b, count, text);
}

const char *lanes_numbers(struct lanes_code *c, const char *type, int64_t stride)
{
    const char *text = "";
    for (uint32_t lane = 0; lane < c->width; lane++)
        text = ir_format(c->m, "%s%s%s %" PRId64, text, lane ? ", " : "<", type, stride * lane);
    return ir_format(c->m, "%s>", text);
}

const char *lanes_step(struct lanes_code *c, const char *type, const char *value, int64_t stride, const char *lane)
{
    if (!stride) return value;
    const char *offset = lanes_emit(c, "mul i64 %s, %" PRId64, lane, stride);
    if (strcmp(type, "ptr") == 0) return lanes_emit(c, "getelementptr i8, ptr %s, i64 %s", value, offset);
    if (strcmp(type, "i64") != 0)
        offset =
            lanes_emit(c, "%s i64 %s to %s", ir_size(c->m, lanes_padded(type)) > 8 ? "sext" : "trunc", offset, type);
    return lanes_emit(c, "add %s %s, %s", type, value, offset);
}

const char *lanes_suffix(struct lanes_code *c, const char *type)
{
    return ir_format(c->m, "v%u%s", c->width, *type == 'f' ? "f32" : *type == 'd' ? "f64" : *type == 'p' ? "p0" : type);
}

const char *lanes_call(struct lanes_code *c, const char *type, const char *name, const char *arguments)
{
    if (!ir_find(c->declarations, name) && ir_function(c->m, "declare ", name) < 0) {
        const char *types = "";
        char **items;
        for (uint32_t k = 0, count = ir_split(c->m, arguments, &items); k < count; k++)
            types = ir_format(c->m, "%s%s%.*s", types, k ? ", " : "", (int)ir_span(items[k], " "), items[k]);
        c->declarations = ir_format(c->m, "%sdeclare %s %s(%s)\n", c->declarations, type, name, types);
    }
    if (strcmp(type, "void") != 0) return lanes_emit(c, "call %s %s(%s)", type, name, arguments);
    fprintf(c->body, "call void %s(%s), !noalias " LANES_LAUNCH_SCOPE "\n", name, arguments);
    return NULL;
}

const char *lanes_extreme(struct lanes_code *c, const char *which, const char *type, const char *a, const char *b)
{
    const char *suffix = *type == '<' ? lanes_suffix(c, ir_inner(c->m, type, 0)) : type;
    return lanes_call(c, type, ir_format(c->m, "@llvm.%s.%s", which, suffix),
                      ir_format(c->m, "%s %s, %s %s", type, a, type, b));
}

// In 64 bits, a lane's number is ready for addresses, and no instruction waits for the rest of its register.
static const char *count_zeros(struct lanes_code *c, const char *bits, bool leading)
{
    return lanes_call(c, "i64", leading ? "@llvm.ctlz.i64" : "@llvm.cttz.i64",
                      ir_format(c->m, "i64 %s, i1 true", bits));
}

const char *lanes_outermost(struct lanes_code *c, bool last)
{
    const char *idle = count_zeros(c, lanes_emit(c, "zext %s %s to i64", c->bits, c->lanes), last);
    return last ? lanes_emit(c, "xor i64 %s, 63", idle) : idle;
}

void lanes_require(struct lanes_code *c, const char *condition, int cause)
{
    const uint32_t label = c->names++;
    fprintf(c->body, "br i1 %s, label %%done%u, label %%trap%u" LANES_LIKELY "\ntrap%u:\n", condition, label, label,
            label);
    if (cause) fprintf(c->body, "store volatile i8 0, ptr inttoptr (i64 %d to ptr)\n", cause);
    (void)lanes_call(c, "void", "@llvm.trap", "");
    fprintf(c->body, "unreachable\ndone%u:\n", label);
}

struct lanes_loop lanes_begin_loop(struct lanes_code *c, uint32_t label, bool counts)
{
    struct lanes_loop l = {.label = label, .slot = lanes_slot(c, "i64")};
    const char *all = lanes_emit(c, "zext %s %s to i64", c->bits, c->lanes);
    if (counts) l.end = lanes_emit(c, "add nuw nsw i64 %s, 1", lanes_outermost(c, true));
    lanes_store(c, l.slot, "i64", counts ? count_zeros(c, all, false) : all);
    fprintf(c->body, "br label %%each%u\neach%u:\n", label, label);
    l.state = lanes_load(c, l.slot, "i64");
    l.lane = counts ? l.state : count_zeros(c, l.state, false);
    return l;
}

void lanes_end_loop(struct lanes_code *c, struct lanes_loop l)
{
    const char *next = lanes_emit(c, "add i64 %s, %d", l.state, l.end ? 1 : -1);
    if (!l.end) next = lanes_emit(c, "and i64 %s, %s", l.state, next);
    lanes_store(c, l.slot, "i64", next);
    const char *more = lanes_emit(c, "icmp ne i64 %s, %s", next, l.end ? l.end : "0");
    fprintf(c->body, "br i1 %s, label %%each%u, label %%done%u%s\ndone%u:\n", more, l.label, l.label,
            l.is_rare ? ", !llvm.loop " LANES_RARE_LOOP : "", l.label);
}

// ---- variables ----

struct lanes_variable *lanes_variable(struct lanes_code *c, const char *type)
{
    struct lanes_variable *v = &c->variables[c->variable_count];
    *v = (struct lanes_variable){.name = ir_format(c->m, "%%v%u", c->variable_count++), .type = type};
    return v;
}

bool lanes_is_per_unit(const struct lanes_variable *v)
{
    return v->crosses && !v->is_common;
}

const char *lanes_address(struct lanes_code *c, struct lanes_variable *v)
{
    check(c->unit);
    if (v->local) return v->local;
    if (!v->stretch) v->stretch = c->stretch;
    v->crosses |= v->stretch != c->stretch;
    return lanes_is_per_unit(v) ? lanes_emit(c, "getelementptr %s, ptr %s, i32 %s", v->type, v->name, c->unit)
                                : v->name;
}

const char *lanes_get(struct lanes_code *c, struct lanes_variable *v)
{
    return lanes_load(c, lanes_address(c, v), v->type);
}

void lanes_set(struct lanes_code *c, struct lanes_variable *v, const char *value)
{
    lanes_store(c, lanes_address(c, v), v->type, value);
    c->is_busy |= lanes_is_per_unit(v) && !c->is_filtered;
    if (c->loop) v->loop = c->loop;
    if (!v->first_set) v->first_set = c->stretch;
    if (v->last_set < c->stretch) v->last_set = c->stretch;
}

void lanes_blend(struct lanes_code *c, struct lanes_variable *v, const char *value, const char *bits)
{
    if (v->has_truths) {
        const char *old = lanes_get(c, v), *changes = lanes_emit(c, "xor %s %s, %s", c->bits, old, value);
        changes = lanes_emit(c, "and %s %s, %s", c->bits, changes, bits);
        lanes_set(c, v, lanes_emit(c, "xor %s %s, %s", c->bits, old, changes));
        return;
    }
    const char *type = ir_inner(c->m, v->type, 0);
    const char *mask = bits == c->lanes ? lanes_mask(c, type) : lanes_mask_of(c, bits, type);
    lanes_set(c, v, lanes_choose(c, mask, v->type, value, lanes_get(c, v)));
}

void lanes_add_bits(struct lanes_code *c, struct lanes_variable *v, const char *bits)
{
    lanes_set(c, v, lanes_emit(c, "or %s %s, %s", c->bits, lanes_get(c, v), bits));
}

// A unit that has left a loop with a barrier skips its blocks while others go on, and needs its values afterwards.
void lanes_forget(struct lanes_code *c, struct lanes_variable *v)
{
    if (v && !lanes_is_per_unit(v))
        lanes_set(c, v, v->has_truths ? "0" : "poison");  // one bit of poison would spoil all
}
