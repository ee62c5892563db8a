// The steps:
//
//   lanes_returns.h           turns early returns into masks
//   flow.h, lanes_arrays.h    read the thread's function, and interleave its own arrays
//   uniformity.h              proves which values and branches are alike in all lanes; lanes_trends.h guesses more
//   barriers.h                proves that the lanes' order keeps the barriers
//   lanes_stretches.h         divides the function at its barriers; lanes_active.h finds the threads that work in each
//   lanes_regions.h           chooses the code that lanes run one by one, by lanes_costs.h, and where
//                             lanes_exchanges.h or lanes_apart.h allows that
//   lanes_blocks.h            writes it, with lanes_code.h, lanes_strides.h, lanes_memory.h, lanes_prefetch.h,
//                             lanes_division.h, lanes_bounds.h and lanes_scalar.h
//
// The first steps also weigh the layouts, which are the ways to fill units with a block's threads.
#include "hip/user/vectoriser/lanes.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "hip/user/analysis/barriers.h"
#include "hip/user/vectoriser/lanes_arrays.h"
#include "hip/user/vectoriser/lanes_blocks.h"
#include "hip/user/vectoriser/lanes_costs.h"
#include "hip/user/vectoriser/lanes_regions.h"
#include "hip/user/vectoriser/lanes_returns.h"
#include "hip/user/vectoriser/lanes_stretches.h"
#include "hip/user/vectoriser/lanes_trends.h"

enum {
    ACCESSES_MAX =
        100,  // of a thread, for which branches replace masks. With some hundred, Clang took ten times as long
    FRAME_MAX = 2 << 20,  // bytes of a block's variables on the stack; as much as the own arrays of one unit may have
};

static void require_scalar(struct ir *m, const char *type)
{
    if (!ir_among(type, "void float double ptr") && (*type != 'i' || type[1 + strspn(type + 1, "0123456789")]))
        ir_fail(m, "a value of the type %.60s", type);
}

static void require_known_function(struct ir *m, const char *name)
{
    if (*name != '@') ir_fail(m, "a call through a pointer");
    const bool is_collecting = ir_starts(name, LANES_ADD_WORDS) || ir_starts(name, "@_ZL9mycel_hit") ||
                               ir_starts(name, "@_ZL16mycel_add_record");
    const bool known =
        ir_starts(name, "@llvm.")
            ? ir_among(
                  ir_intrinsic(m, name),
                  "abs bitreverse bswap ceil copysign ctlz ctpop cttz fabs floor fma fptosi fptoui fshl fshr is memcpy "
                  "memmove memset rint sadd scmp smax smin sqrt ssub trap trunc uadd ucmp umax umin usub")
            : ir_among(name, "@mycel_thread @mycel_shuffle @mycel_barrier @mycel_sum " LANES_STAY) || is_collecting ||
                  ir_starts(name, "@_ZL11mycel_print");
    if (!known) ir_fail(m, "a call of %.80s", name + 1);
}

static void require_known(struct ir *m, const struct flow_instruction *i)
{
    if (!flow_is(i, "phi alloca getelementptr load store atomicrmw call select freeze br switch ret unreachable "
                    "zext sext trunc bitcast sitofp uitofp fptosi fptoui fpext fptrunc ptrtoint inttoptr "
                    "add sub mul udiv sdiv urem srem shl lshr ashr and or xor fneg fadd fsub fmul fdiv icmp fcmp") ||
        ir_among("atomic", i->flags))
        ir_fail(m, "the instruction %.40s", i->op);
    if (i->count > LANES_OPERANDS_MAX && !flow_is(i, "phi")) ir_fail(m, "more than %d operands", LANES_OPERANDS_MAX);
    require_scalar(m, i->type);
    for (const struct flow_operand *o = i->operands; o < i->operands + i->count; o++) {
        require_scalar(m, o->type);
        if (o->made && flow_is(o->made, "atomicrmw")) ir_fail(m, "an atomic's old value");
    }
    if (flow_is(i, "call")) require_known_function(m, i->detail);
}

// The string of one of the thread's attributes, such as "tune-cpu" with its quotes; NULL: it has none.
static const char *attribute_of(const struct lanes_code *c, const char *key)
{
    const char *group = ir_next_name(c->m->lines[c->flow.first_line], '#');
    const char *start = group ? ir_format(c->m, "attributes %s =", ir_name(c->m, group)) : NULL;
    for (uint32_t line = 0; start && line < c->m->count; line++) {
        const char *value = ir_starts(c->m->lines[line], start) ? ir_behind(c->m->lines[line], key) : NULL;
        if (value) return ir_name(c->m, value + strlen("="));
    }
    return NULL;
}

static uint32_t register_bytes_of(const struct lanes_code *c)
{
    const char *features = attribute_of(c, "\"target-features\"");
    if (ir_string_has(features, "+avx512bw")) return 64;
    return ir_string_has(features, "+avx2") ? 32 : 16;
}

static void read_thread(struct lanes_code *c)
{
    struct flow *f = &c->flow;
    uint32_t accesses = 0;
    flow_read_for_lanes(f, c->m, "@mycel_one_thread");
    f->padded_row = c->span < c->threads ? c->span : 0;
    for (struct flow_instruction *i = f->code; i < f->code + f->code_size; i++) {
        require_known(c->m, i);
        c->has_barriers |= i->block->has_barrier;
        accesses += flow_is(i, "load store");
        for (uint32_t k = 0; k < i->count; k++)
            c->has_shared |= !i->operands[k].made && lanes_object_of(c, &i->operands[k]).size;
        // As a sext, an index keeps its stride if it is negative in idle lanes, and x86 gathers twice as many at once.
        if (flow_is(i, "zext") && ir_among("nneg", i->flags) && ir_among(i->operands[0].type, "i32")) i->op = "sext";
    }
    c->register_bytes = register_bytes_of(c);
    c->has_masks = c->register_bytes == 64;
    c->is_long = accesses > ACCESSES_MAX;
    c->bits = ir_format(c->m, "i%u", c->width);
    c->values = ir_allocate(c->m, f->code_size, sizeof *c->values);
    c->blocks = ir_allocate(c->m, f->block_count, sizeof *c->blocks);
    c->variables =
        ir_allocate(c->m, 2 * (size_t)LANES_FORMS * f->code_size + 2 * (size_t)f->block_count, sizeof *c->variables);
}

static void analyse(struct lanes_code *c)
{
    lanes_interleave_arrays(c);
    uniformity_find(&c->flow, c->width);
    if (!barriers_hold(&c->flow)) ir_fail(c->m, "whether all threads reach each __syncthreads() together");
    lanes_prepare_values(c);
    lanes_prepare_blocks(c);
    lanes_find_trends(c);
    lanes_merge_checks(c);
}

static void plan(struct lanes_code *c, bool abreast)
{
    c->runs_block = ir_function(c->m, "declare ", "@mycel_runs_block") >= 0;
    if (c->runs_block && !lanes_find_stretches(c, abreast)) lanes_forget_stretches(c);
    lanes_find_regions(c);
}

static const char *declared_type(struct lanes_code *c, const struct lanes_variable *v)
{
    return lanes_is_per_unit(v) ? ir_format(c->m, "[%u x %s]", lanes_units(c), v->type) : v->type;
}

static uint64_t size_of(struct lanes_code *c, const char *type)  // of a variable, at most
{
    if (*type == '<') return c->width * size_of(c, ir_inner(c->m, type, 0));
    return ir_size(c->m, lanes_padded(type));
}

// The first writing is only to learn which variables cross.
static void find_crossings(struct lanes_code *c)
{
    uint64_t bytes = 0;
    lanes_write_blocks(c);
    for (const struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++)
        if (lanes_is_per_unit(v)) bytes += lanes_units(c) * size_of(c, v->type);
    (bytes > FRAME_MAX ? lanes_forget_stretches : lanes_share_variables)(c);
    c->declarations = "";
    rewind(c->body);
    rewind(c->slots);
}

static void write_head(struct lanes_code *c)
{
    const struct flow *f = &c->flow;
    const int replaced[] = {
        ir_function(c->m, "declare ", "@mycel_lanes"), ir_function(c->m, "declare ", "@mycel_has_loops"),
        ir_function(c->m, "declare ", "@mycel_runs_block"), ir_function(c->m, "declare ", "@mycel_row_width")};
    bool has_loops = false;
    for (uint32_t at = 0; at < f->block_count; at++) has_loops |= f->order[at]->loop != NULL;
    for (uint32_t line = 0; line < c->m->count; line++) {
        bool is_replaced = line >= f->first_line && line <= f->last_line;
        for (size_t k = 0; k < sizeof replaced / sizeof *replaced; k++) is_replaced |= (int)line == replaced[k];
        if (!is_replaced) fprintf(c->slots, "%s\n", c->m->lines[line]);
    }
    fprintf(c->slots, "define internal zeroext i1 @mycel_has_loops() {\nret i1 %d\n}\n", has_loops);
    fprintf(c->slots, "define internal zeroext i1 @mycel_runs_block() {\nret i1 %d\n}\n", c->runs_block);
    fprintf(c->slots, "define internal i32 @mycel_row_width() {\nret i32 %u\n}\n", c->is_by_rows ? c->width : 0);
    fputs(LANES_LAUNCH_SCOPE " = !{!{!\"launch\", !{!\"mycel\"}}}\n", c->slots);
    fputs(LANES_RARE_LOOP " = distinct !{" LANES_RARE_LOOP ", !{!\"llvm.loop.unroll.disable\"}}\n", c->slots);
    fputs("define internal void @mycel_lanes(i32 %first, i32 %all, i32 %row) nounwind \"no-builtins\" "
          "\"min-legal-vector-width\"=\"512\"",
          c->slots);
    // Without these, a function that is too large to be inlined gets the tuning of any x86, and so no gathers.
    static const char *const keys[] = {"\"target-cpu\"", "\"target-features\"", "\"tune-cpu\"",
                                       "\"prefer-vector-width\""};
    for (size_t k = 0; k < sizeof keys / sizeof *keys; k++)
        if (attribute_of(c, keys[k])) fprintf(c->slots, " %s=%s", keys[k], attribute_of(c, keys[k]));
    fputs(" {\n", c->slots);
}

static void declare_variables(struct lanes_code *c)
{
    for (const struct lanes_variable *v = c->variables; v < c->variables + c->variable_count; v++) {
        if (!v->stretch) continue;
        const char *type = declared_type(c, v);
        fprintf(c->slots, "%s = alloca %s%s\n", v->name, type, strchr("<[", *type) ? ", align 64" : "");
        if (!v->is_mask && !v->has_truths) continue;
        const char *all =
            lanes_is_per_unit(v) ? ir_format(c->m, "<%u x %s>", lanes_units(c), lanes_padded(c->bits)) : type;
        fprintf(c->slots, "store %s zeroinitializer, ptr %s, align 1\n", all, v->name);
    }
}

// One way to fill units with a block's threads.
struct layout {
    uint32_t width;
    bool is_by_rows;     // each row begins a unit, so a warp's threads don't keep step
    bool marks_returns;  // lanes_returns.h
};

struct rewriting {
    struct ir m;
    struct lanes_code code;
    char *body, *text;
    size_t body_size, text_size;
};

static void read_and_analyse(struct rewriting *r, struct slice module, const struct kernel_lanes *how, struct layout l)
{
    struct lanes_code *c = &r->code;
    c->m = &r->m;
    c->width = l.width;
    c->threads = how->threads;
    c->row = how->row;
    c->span = l.is_by_rows && how->row % l.width ? how->row : how->threads;
    c->is_by_rows = l.is_by_rows;
    c->any_block = how->any_block;
    c->declarations = "";
    ir_open(c->m, module);
    if (l.marks_returns && lanes_units(c) > 1) lanes_mark_returns(c);
    ir_index(c->m);
    read_thread(c);
    if (l.is_by_rows && !lanes_exchange_only_at_barriers(c)) ir_fail(c->m, "whether a warp's threads exchange values");
    analyse(c);
}

static bool rewrite_or_fail(struct rewriting *r, struct slice module, const struct kernel_lanes *how, struct layout l)
{
    struct lanes_code *c = &r->code;
    if (setjmp(r->m.failure)) return false;
    if (!c->body || !c->slots) ir_fail(&r->m, "out of memory");
    read_and_analyse(r, module, how, l);
    plan(c, how->abreast);
    if (c->runs_block && lanes_units(c) > 1) find_crossings(c);
    const bool asks_for_width = ir_function(c->m, "declare ", "@mycel_row_width") >= 0;
    if (l.is_by_rows && !c->runs_block && !asks_for_width) ir_fail(c->m, "how to run fibers of this width");
    write_head(c);
    lanes_write_blocks(c);
    declare_variables(c);
    if (fflush(c->body) || fprintf(c->slots, "%.*sret void\n}\n%s", (int)r->body_size, r->body, c->declarations) < 0 ||
        fflush(c->slots))
        ir_fail(c->m, "out of memory");
    return true;
}

static enum core_err rewrite(struct slice module, const struct kernel_lanes *how, struct layout l, struct slice *text,
                             char why[KERNEL_WHY_SIZE])
{
    struct rewriting r = {0};
    r.code.body = open_memstream(&r.body, &r.body_size);
    r.code.slots = open_memstream(&r.text, &r.text_size);
    const bool done = rewrite_or_fail(&r, module, how, l);
    if (r.code.body) fclose(r.code.body);
    if (r.code.slots) fclose(r.code.slots);
    free(r.body);
    ir_close(&r.m);
    if (done) {
        *text = (struct slice){(const uint8_t *)r.text, r.text_size};
        return CORE_ERR_OK;
    }
    free(r.text);
    snprintf(why, KERNEL_WHY_SIZE, "the vectoriser doesn't know %.280s", r.m.why);
    return CORE_ERR_UNSUPPORTED;
}

static double cost_or_fail(struct rewriting *r, struct slice module, const struct kernel_lanes *how, struct layout l)
{
    if (setjmp(r->m.failure)) return INFINITY;
    read_and_analyse(r, module, how, l);
    return lanes_cost_of_units(&r->code);
}

static double cost_of(struct slice module, const struct kernel_lanes *how, struct layout l)
{
    struct rewriting r = {0};
    const double cost = cost_or_fail(&r, module, how, l);
    ir_close(&r.m);
    return cost;
}

// Lanes that lie in two rows of a block gather, and a row's last unit may have idle lanes. Rows of 8, 24 and so on
// have neither in units of 8. Other rows get the cheapest layout, which is `plain` for a kernel that mostly computes.
static struct layout layout_for_rows(struct slice module, const struct kernel_lanes *how, struct layout plain)
{
    if (how->needs_warps || how->row == how->threads || how->row % 16 == 0 || how->row % plain.width == 0) return plain;
    if (how->row % 8 == 0) return (struct layout){.width = 8, .is_by_rows = true};
    struct layout best = plain;
    double least = cost_of(module, how, plain);
    const uint32_t widest = plain.width == 16 && how->row > 16 && how->row < 32 ? 32 : plain.width;
    for (struct layout l = {.width = widest, .is_by_rows = true}; l.width >= 4 && how->row > 2; l.width /= 2) {
        const double cost = cost_of(module, how, l);
        if (cost >= least) continue;
        best = l;
        least = cost;
    }
    return best;
}

double kernel_lanes_cost(struct slice module, struct kernel_lanes how)
{
    return cost_of(module, &how, layout_for_rows(module, &how, (struct layout){.width = how.width}));
}

static bool may_mirror_or_fail(struct rewriting *r, struct slice module, const struct kernel_lanes *how)
{
    struct lanes_code *c = &r->code;
    bool stores_apart = false;
    if (setjmp(r->m.failure)) return false;
    read_and_analyse(r, module, how, (struct layout){.width = 4, .is_by_rows = true});
    for (const struct flow_instruction *i = c->flow.code; i < c->flow.code + c->flow.code_size; i++) {
        const bool is_foreign =
            flow_is(i, "call") && !ir_starts(i->detail, "@llvm.") && !flow_calls(i, "@mycel_thread");
        if (is_foreign || flow_is(i, "atomicrmw")) return false;
        c->block = i->block;
        if (!flow_is(i, "store") || lanes_object_of(c, &i->operands[1]).size) continue;
        stores_apart |= lanes_trend_of_access(c, &i->operands[1], ir_size(c->m, i->operands->type)) > LANES_CONSECUTIVE;
    }
    return stores_apart && !c->is_long;
}

bool kernel_lanes_may_mirror(struct slice module, struct kernel_lanes how)
{
    struct rewriting r = {0};
    const bool may_mirror = may_mirror_or_fail(&r, module, &how);
    ir_close(&r.m);
    return may_mirror;
}

enum core_err kernel_lanes_rewrite(struct slice module, struct kernel_lanes how, struct slice *text,
                                   char why[KERNEL_WHY_SIZE])
{
    const struct layout plain = {.width = how.width}, best = layout_for_rows(module, &how, plain);
    const bool has_barriers = ir_find((const char *)module.data, "@mycel_barrier");
    char why_not[KERNEL_WHY_SIZE];
    // Either improvement may need a proof that fails.
    const struct layout tries[] = {{best.width, best.is_by_rows, has_barriers}, {plain.width, false, has_barriers}};
    for (size_t k = !best.is_by_rows; k < 1u + has_barriers; k++)
        if (!rewrite(module, &how, tries[k], text, why_not)) return CORE_ERR_OK;
    return rewrite(module, &how, plain, text, why);
}
