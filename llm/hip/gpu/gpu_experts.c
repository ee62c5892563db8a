// The launches of experts that the device chooses (kernels/experts.h). None of them depends on the choice, which stays
// in scratch memory, so the host needn't wait for it.
#include "core/check.h"
#include "llm/hip/cpu/answer.h"
#include "llm/hip/gpu/gpu.h"

enum {
    ROWS_MAX = 64,     // of a pass; with more, an expert has enough rows for the products of many rows
    GRID_MAX = 65535,  // largest y of a grid
    LINE = 256,        // bytes
};

// Scratch memory. Its rows are pairs of a row and an expert.
struct room {
    uint32_t *which, *groups;
    float *factors, *gate_up, *gated, *given, *unpacked;
    struct gpu_answer_block *rounded;
    size_t size;
};

struct work {
    struct llm_stream *s;
    const struct hip_experts *a;
    struct room room;
    uint32_t pairs;
    const float *rounded;  // the rows that room.rounded has
};

static bool by_integers(const struct llm_stream *s, const struct hip_weight *w)
{
    return gpu_answer_most(s) && answer_takes(w->type);
}

static bool unpacks(const struct llm_stream *s, const struct hip_experts *a)
{
    return !by_integers(s, &a->gate) || !by_integers(s, &a->down) || (a->up.data && !by_integers(s, &a->up));
}

static void *take(struct room *r, char *base, size_t count, size_t each)
{
    const size_t at = r->size;
    r->size += (count * each + LINE - 1) / LINE * LINE;
    return base ? base + at : NULL;
}

// `base` NULL: only its size.
static struct room room_at(char *base, const struct work *w)
{
    const size_t pairs = w->pairs, width = w->a->gate.columns, inner = w->a->down.columns;
    struct room r = {0};
    r.which = take(&r, base, pairs, sizeof *r.which);
    r.groups = take(&r, base, pairs * GPU_ANSWER_ROWS, sizeof *r.groups);
    r.factors = take(&r, base, pairs, sizeof(float));
    r.gate_up = take(&r, base, pairs * 2 * inner, sizeof(float));
    r.gated = take(&r, base, pairs * inner, sizeof(float));
    r.given = take(&r, base, pairs * width, sizeof(float));
    r.rounded = take(&r, base, pairs * gpu_blocks(width > inner ? width : inner, GPU_ANSWER_BLOCK), sizeof *r.rounded);
    r.unpacked =
        take(&r, base, unpacks(w->s, w->a) ? width * (w->a->gate.rows / w->a->routing.experts) : 0, sizeof(float));
    return r;
}

// One pair after another: its expert's matrix is unpacked, and multiplied as a plain one.
static void product_unpacked(const struct work *w, const struct hip_frozen *f, uint32_t repeats)
{
    const uint32_t in = f->weight.columns, out = f->weight.rows;
    struct gpu_unpack u = {.weight = f->weight, .row_size = hip_weight_row_size(f->weight.type, in)};
    u.block = hip_weight_block(f->weight.type);
    u.block_size = hip_weight_block_size(f->weight.type);
    u.y = w->room.unpacked;
    struct hip_gemm g = {.m = 1, .n = out, .k = in, .transpose_b = true, .b = u.y, .lda = in, .ldb = in, .ldc = f->ldy};
    for (size_t pair = 0; pair < w->pairs; pair++) {
        u.expert = w->room.which + pair;
        gpu_run(w->s, GPU_unpack, gpu_blocks(in, GPU_BLOCK), out, 1, &u);
        g.a = f->x + pair / repeats * in;
        g.c = f->y + pair * f->ldy;
        gpu_frozen_exact.product(w->s, &g, NULL);
    }
}

static void product_integers(struct work *w, const struct hip_frozen *f, uint32_t repeats)
{
    const uint32_t in = f->weight.columns;
    struct gpu_answer_quantise q = {f->x, w->room.rounded, in, w->pairs / repeats, in, gpu_answer_most(w->s)};
    if (w->rounded != f->x) gpu_answer_round(w->s, &q);
    w->rounded = f->x;
    struct gpu_answer a = {.weight = f->weight, .x = q.y, .y = f->y, .ldy = f->ldy, .rows = w->pairs};
    a.row_size = hip_weight_row_size(f->weight.type, in);
    a.experts = w->room.which;
    a.groups = w->a->rows > 1 ? w->room.groups : NULL;
    a.repeats = repeats;
    gpu_answer_few(w->s, &a);
}

// y = x W^T for each pair, with the matrix of its expert. `repeats` pairs share a row of x.
static void product(struct work *w, const struct hip_weight *all, const float *x, uint32_t repeats, float *y,
                    size_t ldy)
{
    struct hip_frozen f = {.weight = *all, .x = x, .y = y, .ldy = ldy};
    check(!all->pairs);
    f.weight.rows /= w->a->routing.experts;
    if (by_integers(w->s, all))
        product_integers(w, &f, repeats);
    else
        product_unpacked(w, &f, repeats);
}

static void add_biases(const struct work *w, const float *biases, float *x, size_t ld, uint32_t width)
{
    struct gpu_experts_bias b = {.x = x, .biases = biases, .which = w->room.which, .ld = ld, .width = width};
    if (biases) gpu_run(w->s, GPU_experts_bias, gpu_blocks(width, GPU_BLOCK), w->pairs, 1, &b);
}

static bool pays(const struct llm_stream *s, const struct hip_experts *a)
{
    const uint32_t experts = a->routing.experts;
    if (a->rows > ROWS_MAX || experts > GPU_EXPERTS_MAX || a->rows * a->routing.used > GRID_MAX) return false;
    if (!unpacks(s, a)) return true;
    // The host would have each expert unpacked once.
    return a->rows * a->routing.used <= experts && a->gate.columns <= GRID_MAX && a->gate.rows / experts <= GRID_MAX;
}

// Integer products of experts exist only in the kernels for few rows. Without them the host chooses the experts.
static bool has_kernels(struct llm_stream *s, const struct hip_weight *w)
{
    return !w->data || !by_integers(s, w) || gpu_few_rows_usable(s, w->type);
}

bool gpu_plan_experts(struct hip_stream *stream, const struct hip_experts *a)
{
    struct llm_stream *s = (struct llm_stream *)stream;
    const uint32_t used = a->routing.used, width = a->gate.columns, inner = a->down.columns;
    check(used && used <= a->routing.experts && a->gate.rows == (a->up.data ? 1 : 2) * inner * a->routing.experts);
    if (!pays(s, a) || !has_kernels(s, &a->gate) || !has_kernels(s, &a->up) || !has_kernels(s, &a->down)) return false;
    s->written++;
    struct work w = {.s = s, .a = a, .pairs = a->rows * used};
    char *scratch = gpu_scratch(s, room_at(NULL, &w).size);
    if (!scratch) return true;  // the stream has the error
    const struct room r = w.room = room_at(scratch, &w);
    gpu_run(s, GPU_experts_choose, a->rows, 1, 1, &(struct gpu_experts_choose){a->routing, r.which, r.factors});
    if (a->rows > 1)
        gpu_run(s, GPU_experts_group, gpu_blocks(w.pairs, GPU_BLOCK), 1, 1,
                &(struct gpu_experts_group){r.which, r.groups, w.pairs});
    struct hip_activate gates = {.x = r.gate_up, .ld = 2 * (size_t)inner, .y = r.gated, .rows = w.pairs};
    gates.up = r.gate_up + inner;
    gates.width = inner;
    gates.gelu = a->gelu;
    gates.clamped = a->clamped;
    product(&w, &a->gate, a->x, used, r.gate_up, gates.ld);
    if (a->up.data) product(&w, &a->up, a->x, used, r.gate_up + inner, gates.ld);
    add_biases(&w, a->gate_biases, r.gate_up, gates.ld, inner);
    add_biases(&w, a->up_biases, r.gate_up + inner, gates.ld, inner);
    gpu_plan(s, HIP_KERNEL_ACTIVATE, &gates);
    product(&w, &a->down, r.gated, 1, r.given, width);
    add_biases(&w, a->down_biases, r.given, width, width);
    gpu_run(s, GPU_experts_sum, gpu_blocks(width, GPU_BLOCK), a->rows, 1,
            &(struct gpu_experts_sum){r.given, r.factors, a->y, used, width});
    return true;
}
