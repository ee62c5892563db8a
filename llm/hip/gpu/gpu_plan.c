// GPU launches for each kernel of llm/hip/kernels.h: one, or several with scratch memory between them. The split
// doesn't change results: products and rows keep the order defined in llm/hip/kernels.h.
#include "core/check.h"
#include "llm/hip/gpu/gpu.h"

enum {
    ROWS_A_BLOCK = GPU_BLOCK / HIP_PARTIALS,
    GRID_MAX = 65535,        // largest y and z of a grid
    SCORES_MAX = 256 << 20,  // bytes of score gradients in memory at a time
    LARGEST_SPAN = GPU_BLOCK * GPU_SPAN,
    LINE = 256,                      // bytes
    UNPACKED_ROWS = 16 * HIP_CHUNK,  // rows of a frozen matrix in scratch memory at a time
};

static uint32_t blocks(size_t count, size_t each)
{
    const size_t n = (count + each - 1) / each;
    check(n <= INT32_MAX);
    return (uint32_t)n;
}

// Whether groups of four adjacent elements are aligned, and entirely inside or outside of the operand.
static bool by_fours(const float *p, size_t step, size_t k_step, uint32_t length, uint32_t k)
{
    const bool along_k = k_step == 1;
    return (uintptr_t)p % 16 == 0 && (along_k ? step : k_step) % 4 == 0 && (along_k ? k : length) % 4 == 0 &&
           (along_k || step == 1);
}

static bool strides_by_fours(const struct gpu_product *p)
{
    return (p->a_outer | p->a_inner | p->b_outer | p->b_inner | p->c_outer | p->c_inner) % 4 == 0;
}

// Chooses the kernel: large tiles if they fill the device, else small ones; a slower one for unaligned operands.
static enum gpu_kernel product_kernel(const struct llm_gpu *d, const struct gpu_product *p, uint32_t layers)
{
    const bool fours = by_fours(p->a, p->a_row, p->a_k, p->m, p->k) && by_fours(p->b, p->b_column, p->b_k, p->n, p->k);
    if (!fours || !strides_by_fours(p) || p->n % 4 || p->ldc % 4 || ((uintptr_t)p->c | (uintptr_t)p->add) % 16)
        return GPU_product_any;
    const bool limited = p->limit == GPU_LOWER || p->limit == GPU_UPPER;
    const uint64_t large = (uint64_t)blocks(p->m, 128) * blocks(p->n, 128) * layers;
    return limited || large < 2 * (uint64_t)d->units ? GPU_product_small : GPU_product_large;
}

static void run_product(struct llm_stream *s, struct gpu_product *p, uint32_t layers)
{
    if (!p->m || !p->n) return;
    const enum gpu_kernel kernel = product_kernel((const struct llm_gpu *)s->stream.device, p, layers);
    const uint32_t tile = kernel == GPU_product_large ? 128 : 64;
    for (uint32_t first = 0; first < layers; first += GRID_MAX) {
        const uint32_t now = layers - first < GRID_MAX ? layers - first : GRID_MAX;
        p->first = first;
        gpu_run(s, kernel, blocks(p->n, tile), blocks(p->m, tile), now, p);
    }
}

// Sums the chunks in `partial`: c = add + partial[0] + partial[1] ...
static void add_chunks(struct llm_stream *s, const float *partial, uint32_t k, struct gpu_chunks c)
{
    c.partial = partial;
    c.chunks = blocks(k, HIP_CHUNK);
    gpu_run(s, GPU_chunks, blocks((size_t)c.m * c.n, GPU_BLOCK), 1, 1, &c);
}

static struct gpu_product product_of(const struct hip_gemm *g)
{
    struct gpu_product p = {.a = g->a, .b = g->b, .add = g->add, .c = g->c, .ldc = g->ldc};
    p.m = g->m;
    p.n = g->n;
    p.k = g->k;
    p.a_row = g->transpose_a ? 1 : g->lda;
    p.a_k = g->transpose_a ? g->lda : 1;
    p.b_k = g->transpose_b ? 1 : g->ldb;
    p.b_column = g->transpose_b ? g->ldb : 1;
    p.inner = 1;
    p.a_outer = g->stride_a;
    p.b_outer = g->stride_b;
    p.c_outer = g->stride_c;
    return p;
}

static void product_whole(struct llm_stream *s, const struct hip_gemm *g)
{
    struct gpu_product p = product_of(g);
    run_product(s, &p, g->batch ? g->batch : 1);
}

// Split-K: computes the chunks of k in parallel. For few outputs with a long k, such as the gradients of an adapter's
// factors, which would leave most of the device idle.
static bool is_long(const struct llm_stream *s, const struct hip_gemm *g)
{
    const uint64_t tiles = (uint64_t)blocks(g->m, 64) * blocks(g->n, 64);
    return g->batch <= 1 && tiles && g->k > HIP_CHUNK && tiles < ((const struct llm_gpu *)s->stream.device)->units;
}

static void plan_gemm(struct llm_stream *s, const struct hip_gemm *g)
{
    const size_t each = (size_t)g->m * g->n;
    float *partial = is_long(s, g) ? gpu_scratch(s, blocks(g->k, HIP_CHUNK) * each * sizeof(float)) : NULL;
    if (!partial) {
        product_whole(s, g);
        return;
    }
    struct gpu_product p = product_of(g);
    const uint32_t whole = g->k / HIP_CHUNK;
    p.add = NULL;
    p.c = partial;
    p.ldc = g->n;
    p.k = HIP_CHUNK;
    p.a_outer = HIP_CHUNK * p.a_k;
    p.b_outer = HIP_CHUNK * p.b_k;
    p.c_outer = each;
    run_product(s, &p, whole);
    p.a += whole * p.a_outer;
    p.b += whole * p.b_outer;
    p.c += whole * each;
    p.k = g->k % HIP_CHUNK;
    if (p.k) run_product(s, &p, 1);
    add_chunks(s, partial, g->k, (struct gpu_chunks){.add = g->add, .c = g->c, .ldc = g->ldc, .m = g->m, .n = g->n});
}

// ---- frozen matrices: dequantised to scratch memory, some rows at a time, for the product above ----

// Dequantises rows from `first` on, or the rows `tokens`.
static void unpack(struct llm_stream *s, const struct hip_weight *w, const int32_t *tokens, uint32_t first,
                   uint32_t rows, float *y)
{
    struct gpu_unpack u = {.weight = *w, .row_size = hip_weight_row_size(w->type, w->columns)};
    u.block = hip_weight_block(w->type);
    u.block_size = hip_weight_block_size(w->type);
    for (uint32_t at = 0, now; at < rows; at += now) {
        now = rows - at < GRID_MAX ? rows - at : GRID_MAX;
        u.tokens = tokens ? tokens + at : NULL;
        u.y = y + (size_t)at * w->columns;
        u.first = first + at;
        gpu_run(s, GPU_unpack, blocks(w->columns, GPU_BLOCK), now, 1, &u);
    }
}

// Product with the matrix rows from `first` on. Each row is an output. With `back`, rows are summed instead, in whole
// chunks and in ascending order.
static struct hip_gemm frozen_part(const struct hip_frozen *f, uint32_t first, uint32_t rows, const float *unpacked)
{
    const uint32_t columns = f->weight.columns;
    struct hip_gemm g = {.m = f->rows, .b = unpacked, .lda = f->ldx, .ldb = columns, .ldc = f->ldy};
    g.n = f->back ? columns : rows;
    g.k = f->back ? rows : columns;
    g.transpose_b = !f->back;
    g.a = f->back ? f->x + first : f->x;
    g.c = f->back ? f->y : f->y + first;
    g.add = f->back && first ? f->y : f->add && !f->back ? f->add + first : f->add;
    return g;
}

void gpu_frozen(struct llm_stream *s, const struct hip_frozen *f, const struct gpu_frozen_by *by)
{
    const struct hip_weight *w = &f->weight;
    const uint32_t most = w->rows < UNPACKED_ROWS ? w->rows : UNPACKED_ROWS;
    const struct hip_gemm largest = frozen_part(f, 0, most, NULL);
    const size_t size = ((size_t)most * w->columns * sizeof(float) + LINE - 1) / LINE * LINE;
    char *scratch = gpu_scratch(s, size + by->room(&largest));
    float *unpacked = (float *)(void *)scratch;
    if (!scratch) return;
    for (uint32_t first = 0, rows; first < w->rows; first += rows) {
        rows = w->rows - first < most ? w->rows - first : most;
        unpack(s, w, NULL, first, rows, unpacked);
        const struct hip_gemm g = frozen_part(f, first, rows, unpacked);
        by->product(s, &g, scratch + size);
    }
}

static size_t exact_room(const struct hip_gemm *g)
{
    (void)g;
    return 0;
}

static void exact_product(struct llm_stream *s, const struct hip_gemm *g, void *scratch)
{
    (void)scratch;
    product_whole(s, g);
}

const struct gpu_frozen_by gpu_frozen_exact = {exact_room, exact_product};

// ---- attention: layers are (sequence, key head) pairs; query heads that share a key head come one after another ----

// Location of a head's rows: row size `ld`, and strides of sequences and of layers.
struct place {
    const float *p;
    size_t ld, outer, inner;
};

// The locations for query head h of each group, in the parts shared by hip_attention and hip_attention_grad.
struct places {
    struct place y, q, k, v, probs;  // y: of y or dy
    float *scores;                   // probs.p, writable
    uint32_t context, dim, layers, kv_heads;
    size_t group, square;
};

// `scratch` [batch, kv_heads, context, context] has one head's probabilities if the caller doesn't store them.
static struct places places_of(const struct hip_attention *a, size_t h, float *scratch)
{
    struct places w = {.context = a->context, .dim = a->head_dim, .kv_heads = a->kv_heads};
    const size_t ldy = (size_t)a->heads * w.dim, context = a->context;
    w.layers = a->batch * a->kv_heads;
    w.group = a->heads / a->kv_heads;
    w.square = context * context;
    w.y = (struct place){a->y + h * w.dim, ldy, context * ldy, w.group * w.dim};
    w.q = (struct place){a->q + h * w.dim, a->ldq, context * a->ldq, w.group * w.dim};
    w.k = (struct place){a->k, a->ldk, context * a->ldk, w.dim};
    w.v = (struct place){a->v, a->ldk, context * a->ldk, w.dim};
    w.scores = a->probs ? a->probs + h * w.square : scratch;
    w.probs = (struct place){w.scores, context, a->heads * w.square, w.group * w.square};
    if (!a->probs) w.probs.outer = a->kv_heads * w.square, w.probs.inner = w.square;
    return w;
}

// Product for each layer: c = a b, a b^T (scores and their gradient), or a^T b.
enum attention_product { A_B, A_BT, AT_B };

static void attention_product(struct llm_stream *s, const struct places *w, enum attention_product form, struct place a,
                              struct place b, struct place c, float *out, const float *add)
{
    struct gpu_product p = {.a = a.p, .b = b.p, .c = out, .add = add, .m = w->context, .inner = w->kv_heads};
    p.n = form == A_BT ? w->context : w->dim;
    p.k = form == A_BT ? w->dim : w->context;
    p.limit = form == A_BT ? GPU_SCORES : form == A_B ? GPU_LOWER : GPU_UPPER;
    p.a_row = form == AT_B ? 1 : a.ld;
    p.a_k = form == AT_B ? a.ld : 1;
    p.b_k = form == A_BT ? 1 : b.ld;
    p.b_column = form == A_BT ? b.ld : 1;
    p.ldc = c.ld;
    p.a_outer = a.outer, p.a_inner = a.inner;
    p.b_outer = b.outer, p.b_inner = b.inner;
    p.c_outer = c.outer, p.c_inner = c.inner;
    run_product(s, &p, w->layers);
}

static void check_attention(uint32_t context, uint32_t head_dim, uint32_t heads, uint32_t kv_heads)
{
    check(context <= HIP_MAX_CONTEXT && head_dim <= HIP_MAX_HEAD_DIM && kv_heads && heads % kv_heads == 0);
}

// `sinks`: from the first group's head on, or NULL.
static void attention_probabilities(struct llm_stream *s, const struct places *w, float scale, const float *sinks,
                                    uint32_t window)
{
    attention_product(s, w, A_BT, w->q, w->k, w->probs, w->scores, NULL);
    struct gpu_softmax rows = {.scores = w->scores, .context = w->context, .scale = scale, .inner = w->kv_heads};
    rows.rows = (size_t)w->layers * w->context;
    rows.outer = w->probs.outer / w->context;
    rows.layer = w->probs.inner / w->context;
    rows.group = (uint32_t)w->group;
    rows.sinks = sinks;
    rows.window = window;
    gpu_run(s, GPU_softmax, blocks(rows.rows, ROWS_A_BLOCK), 1, 1, &rows);
}

// Number of sequences whose scores fit scratch memory `copies` times; 0 for an empty batch.
static uint32_t attention_fits(uint32_t context, uint32_t kv_heads, uint32_t copies, size_t *each)
{
    *each = (size_t)context * context * kv_heads * sizeof(float);
    if (!*each) return 0;
    return *each * copies >= SCORES_MAX ? 1 : (uint32_t)(SCORES_MAX / (*each * copies));
}

static void attention_part(struct llm_stream *s, const struct hip_attention *a, float *scratch)
{
    for (size_t h = 0; h < a->heads / a->kv_heads; h++) {
        const struct places w = places_of(a, h, scratch);
        attention_probabilities(s, &w, a->scale, a->sinks ? a->sinks + h : NULL, a->window);
        attention_product(s, &w, A_B, w.probs, w.v, w.y, a->y + h * w.dim, NULL);
    }
}

static void plan_attention(struct llm_stream *s, const struct hip_attention *a)
{
    check_attention(a->context, a->head_dim, a->heads, a->kv_heads);
    if (a->lse) {
        gpu_plan_fused(s, a);
        return;
    }
    size_t each;
    const uint32_t fit = attention_fits(a->context, a->kv_heads, 1, &each);
    if (!fit) return;
    if (a->probs) {
        attention_part(s, a, NULL);
        return;
    }
    struct hip_attention part = *a;
    for (uint32_t from = 0; from < a->batch; from += fit) {
        const size_t row = (size_t)from * a->context;
        part.batch = a->batch - from < fit ? a->batch - from : fit;
        part.q = a->q + row * a->ldq;
        part.k = a->k + row * a->ldk;
        part.v = a->v + row * a->ldk;
        part.y = a->y + row * a->heads * a->head_dim;
        float *scratch = gpu_scratch(s, part.batch * each);
        if (!scratch) return;
        attention_part(s, &part, scratch);
    }
}

struct hip_attention gpu_attention_of(const struct hip_attention_grad *a)
{
    return (struct hip_attention){.q = a->q,
                                  .k = a->k,
                                  .v = a->v,
                                  .ldq = a->ldq,
                                  .ldk = a->ldk,
                                  .probs = a->probs,
                                  .y = (float *)(uintptr_t)a->dy,
                                  .batch = a->batch,
                                  .context = a->context,
                                  .heads = a->heads,
                                  .kv_heads = a->kv_heads,
                                  .head_dim = a->head_dim,
                                  .scale = a->scale,
                                  .window = a->window};
}

// Gradient for the sequences of `a`. Their score gradients `g` fit scratch memory, and so do their probabilities
// `again`, which are recomputed if they weren't stored.
static void attention_grad_part(struct llm_stream *s, const struct hip_attention_grad *a, float *g, float *again)
{
    const struct hip_attention forward = gpu_attention_of(a);
    for (size_t h = 0; h < a->heads / a->kv_heads; h++) {
        const struct places w = places_of(&forward, h, again);
        const struct place scores = {g, a->context, a->kv_heads * w.square, w.square};
        if (!a->probs) attention_probabilities(s, &w, a->scale, a->sinks ? a->sinks + h : NULL, a->window);
        // dv with the probabilities, which ds overwrites; then g = dy V^T and ds from it; dk and dq with ds.
        attention_product(s, &w, AT_B, w.probs, w.y, w.v, a->dv, h ? a->dv : NULL);
        attention_product(s, &w, A_BT, w.y, w.v, scores, g, NULL);
        struct gpu_softmax_grad rows = {.probs = w.scores, .g = g, .context = a->context};
        rows.scale = a->scale;
        rows.rows = (size_t)w.layers * a->context;
        rows.outer = w.probs.outer / a->context;
        rows.layer = w.probs.inner / a->context;
        rows.inner = a->kv_heads;
        gpu_run(s, GPU_softmax_grad, blocks(rows.rows, ROWS_A_BLOCK), 1, 1, &rows);
        attention_product(s, &w, AT_B, w.probs, w.q, w.k, a->dk, h ? a->dk : NULL);
        attention_product(s, &w, A_B, w.probs, w.k, w.q, a->dq + h * w.dim, NULL);
    }
}

static void plan_attention_grad(struct llm_stream *s, const struct hip_attention_grad *a)
{
    check_attention(a->context, a->head_dim, a->heads, a->kv_heads);
    if (a->lse) {
        gpu_plan_fused_grad(s, a);
        return;
    }
    const size_t square = (size_t)a->context * a->context;
    const uint32_t copies = a->probs ? 1 : 2;
    size_t each;
    const uint32_t fit = attention_fits(a->context, a->kv_heads, copies, &each);
    if (!fit) return;
    struct hip_attention_grad part = *a;
    for (uint32_t from = 0; from < a->batch; from += fit) {
        const size_t row = (size_t)from * a->context;
        part.batch = a->batch - from < fit ? a->batch - from : fit;
        part.dy = a->dy + row * a->heads * a->head_dim;
        part.q = a->q + row * a->ldq;
        part.k = a->k + row * a->ldk;
        part.v = a->v + row * a->ldk;
        part.dq = a->dq + row * a->ldq;
        part.dk = a->dk + row * a->ldk;
        part.dv = a->dv + row * a->ldk;
        if (a->probs) part.probs = a->probs + from * a->heads * square;
        float *g = gpu_scratch(s, copies * part.batch * each);
        if (!g) return;
        attention_grad_part(s, &part, g, g + part.batch * each / sizeof *g);
    }
}

// ---- rows and whole tensors ----

static void plan_norm(struct llm_stream *s, const struct hip_norm *a)
{
    struct gpu_norm n = {.x = a->x, .weight = a->weight, .y = a->y, .rstd = a->rstd, .ld = a->width, .rows = a->rows};
    n.heads = 1;
    n.width = a->width;
    n.eps = a->eps;
    gpu_run(s, GPU_norm, blocks(n.rows, ROWS_A_BLOCK), 1, 1, &n);
}

static size_t norm_partials(const struct gpu_norm_weight *w)
{
    return (size_t)blocks(w->rows, HIP_CHUNK) * w->width;
}

// `partial` has room for norm_partials(w).
static void norm_weight(struct llm_stream *s, struct gpu_norm_weight w, float *partial, float *dweight, bool accumulate)
{
    const uint32_t chunks = blocks(w.rows, HIP_CHUNK);
    check(chunks <= GRID_MAX);
    w.partial = partial;
    gpu_run(s, GPU_norm_weight, blocks(w.width, GPU_BLOCK), chunks, 1, &w);
    struct gpu_chunks c = {.add = accumulate ? dweight : NULL, .c = dweight, .ldc = w.width, .m = 1, .n = w.width};
    if (chunks)
        add_chunks(s, partial, w.rows, c);
    else if (!accumulate)
        hip_zero(&s->stream, dweight, w.width * sizeof *dweight);
}

static void plan_norm_grad(struct llm_stream *s, const struct hip_norm_grad *a)
{
    struct gpu_norm_weight w = {.dy = a->dy, .x = a->x, .rstd = a->rstd, .ld = a->width};
    w.rows = a->rows;
    w.heads = 1;
    w.width = a->width;
    float *partial = a->dweight ? gpu_scratch(s, norm_partials(&w) * sizeof(float)) : NULL;
    if (a->dweight && !partial) return;
    if (partial) norm_weight(s, w, partial, a->dweight, a->accumulate);
    struct gpu_norm_grad n = {.dy = a->dy, .x = a->x, .weight = a->weight, .rstd = a->rstd, .add = a->add, .dx = a->dx};
    n.ld = a->width;
    n.rows = a->rows;
    n.heads = 1;
    n.width = a->width;
    n.means = a->means;
    gpu_run(s, GPU_norm_grad, blocks(n.rows, ROWS_A_BLOCK), 1, 1, &n);
}

static struct gpu_norm norm_of_heads(const float *x, size_t ld, const float *weight, uint32_t rows, uint32_t heads,
                                     uint32_t head_dim, float eps)
{
    return (struct gpu_norm){
        .x = x, .weight = weight, .ld = ld, .rows = rows * heads, .heads = heads, .width = head_dim, .eps = eps};
}

static void plan_head_norm(struct llm_stream *s, const struct hip_head_norm *a)
{
    struct gpu_norm n = norm_of_heads(a->x, a->ld, a->weight, a->rows, a->heads, a->head_dim, a->eps);
    n.y = a->x;
    gpu_run(s, GPU_norm, blocks(n.rows, ROWS_A_BLOCK), 1, 1, &n);
}

// Recomputes the heads' rstd first, since they aren't stored.
static void plan_head_norm_grad(struct llm_stream *s, const struct hip_head_norm_grad *a)
{
    struct gpu_norm n = norm_of_heads(a->x, a->ld, a->weight, a->rows, a->heads, a->head_dim, a->eps);
    struct gpu_norm_weight w = {.dy = a->dy, .x = a->x, .ld = a->ld, .rows = a->rows};
    w.heads = a->heads;
    w.width = a->head_dim;
    n.rstd = gpu_scratch(s, (n.rows + norm_partials(&w)) * sizeof(float));
    if (!n.rstd) return;
    gpu_run(s, GPU_norm, blocks(n.rows, ROWS_A_BLOCK), 1, 1, &n);
    w.rstd = n.rstd;
    if (a->dweight) {
        norm_weight(s, w, n.rstd + n.rows, a->dweight, a->accumulate);
        return;
    }
    struct gpu_norm_grad g = {.dy = a->dy, .x = a->x, .weight = a->weight, .rstd = n.rstd, .dx = a->dy, .ld = a->ld};
    g.rows = n.rows;
    g.heads = n.heads;
    g.width = n.width;
    gpu_run(s, GPU_norm_grad, blocks(n.rows, ROWS_A_BLOCK), 1, 1, &g);
}

static void plan_reduce(struct llm_stream *s, const float *x, float *out, size_t count, bool squares)
{
    size_t rows = blocks(count, HIP_TENSOR_ROW);
    // Ping-pong between two halves of scratch memory; the last pass writes the result.
    float *sides[2] = {gpu_scratch(s, (rows + rows) * sizeof(float) + sizeof(float)), NULL};
    if (!sides[0]) return;
    sides[1] = sides[0] + rows;
    if (!count) {
        hip_zero(&s->stream, out, sizeof *out);
        return;
    }
    struct gpu_reduce r = {.x = x, .count = count, .squares = squares};
    for (unsigned turn = 0;; turn ^= 1) {
        rows = blocks(r.count, HIP_TENSOR_ROW);
        r.out = rows == 1 ? out : sides[turn];
        gpu_run(s, GPU_reduce, blocks(rows, ROWS_A_BLOCK), 1, 1, &r);
        if (rows == 1) return;
        r = (struct gpu_reduce){.x = r.out, .count = rows};
    }
}

static void plan_max_abs(struct llm_stream *s, const struct hip_max_abs *a)
{
    size_t rows = blocks(a->count, LARGEST_SPAN);
    float *sides[2] = {gpu_scratch(s, (rows + rows) * sizeof(float) + sizeof(float)), NULL};
    if (!sides[0]) return;
    sides[1] = sides[0] + rows;
    if (!a->count) {
        hip_zero(&s->stream, a->out, sizeof *a->out);
        return;
    }
    struct gpu_max_abs r = {.x = a->x, .count = a->count};
    for (unsigned turn = 0;; turn ^= 1) {
        rows = blocks(r.count, LARGEST_SPAN);
        r.out = rows == 1 ? a->out : sides[turn];
        gpu_run(s, GPU_max_abs, (uint32_t)rows, 1, 1, &r);
        if (rows == 1) return;
        r = (struct gpu_max_abs){.x = r.out, .count = rows};
    }
}

static void plan_count_nonfinite(struct llm_stream *s, const struct hip_count_nonfinite *a)
{
    const uint32_t rows = blocks(a->count, LARGEST_SPAN);
    struct gpu_nonfinite n = {.x = a->x, .out = a->out, .count = a->count};
    n.counts = gpu_scratch(s, (size_t)rows * sizeof(uint64_t) + sizeof(uint64_t));
    if (!n.counts) return;
    gpu_run(s, GPU_nonfinite, rows, 1, 1, &n);
    n.count = rows;
    gpu_run(s, GPU_nonfinite_sum, 1, 1, 1, &n);
}

// Launches a kernel with its arguments from llm/hip/kernels.h.
#define PLAIN(NAME, name, kernel, gx, gy)                       \
    case HIP_KERNEL_##NAME: {                                   \
        struct hip_##name a = *(const struct hip_##name *)args; \
        gpu_run(s, GPU_##kernel, gx, gy, 1, &a);                \
        return;                                                 \
    }

#define ELEMENTS(NAME, name) PLAIN(NAME, name, name, blocks(a.count, GPU_BLOCK), 1)
#define FOURS(NAME, name)    PLAIN(NAME, name, name, blocks(a.count, 4 * GPU_BLOCK), 1)

void gpu_plan(struct llm_stream *s, enum hip_kernel k, const void *args)
{
    switch (k) {
    case HIP_KERNEL_GEMM: plan_gemm(s, args); return;
    case HIP_KERNEL_ATTEND: gpu_plan_attend(s, args, HIP_KEPT_F32); return;
    case HIP_KERNEL_ATTEND_KEPT: {
        const struct hip_attend_kept *a = args;
        gpu_plan_attend(s, &a->of, a->type);
        return;
    }
    case HIP_KERNEL_LIKELIHOOD:
        if (!s->err) s->err = CORE_ERR_UNSUPPORTED;
        return;
    case HIP_KERNEL_FROZEN: gpu_frozen(s, args, &gpu_frozen_exact); return;
    case HIP_KERNEL_INT8_FROZEN: gpu_frozen(s, args, &gpu_frozen_int8); return;
    case HIP_KERNEL_INT8_ROUND: gpu_plan_int8_round(s, args); return;
    case HIP_KERNEL_INT8_GEMM: gpu_plan_int8_gemm(s, args); return;
    case HIP_KERNEL_FROZEN_EMBED: {
        const struct hip_frozen_embed *a = args;
        unpack(s, &a->table, a->tokens, 0, a->rows, a->y);
        return;
    }
    case HIP_KERNEL_NORM: plan_norm(s, args); return;
    case HIP_KERNEL_HEAD_NORM: plan_head_norm(s, args); return;
    case HIP_KERNEL_HEAD_NORM_GRAD: plan_head_norm_grad(s, args); return;
    case HIP_KERNEL_ATTENTION: plan_attention(s, args); return;
    case HIP_KERNEL_ATTENTION_GRAD: plan_attention_grad(s, args); return;
    case HIP_KERNEL_NORM_GRAD: plan_norm_grad(s, args); return;
    case HIP_KERNEL_SUM: {
        const struct hip_sum *a = args;
        plan_reduce(s, a->x, a->out, a->count, false);
        return;
    }
    case HIP_KERNEL_SUM_SQUARES: {
        const struct hip_sum_squares *a = args;
        plan_reduce(s, a->x, a->out, a->count, true);
        return;
    }
    case HIP_KERNEL_MAX_ABS: plan_max_abs(s, args); return;
    case HIP_KERNEL_COUNT_NONFINITE:
        plan_count_nonfinite(s, args);
        return;
        PLAIN(EMBED, embed, embed, blocks((size_t)a.rows * a.width, GPU_BLOCK), 1)
        PLAIN(EMBED_GRAD, embed_grad, embed_grad, a.vocab, blocks(a.width, GPU_BLOCK))
        PLAIN(BIAS, bias, bias, blocks((size_t)a.rows * a.width, GPU_BLOCK), 1)
        PLAIN(ROTATE, rotate, rotate, blocks((size_t)a.rows * a.heads * (a.head_dim / 2), GPU_BLOCK), 1)
        PLAIN(SWIGLU, swiglu, swiglu, blocks((size_t)a.rows * a.width, GPU_BLOCK), 1)
        PLAIN(SWIGLU_GRAD, swiglu_grad, swiglu_grad, blocks((size_t)a.rows * a.width, GPU_BLOCK), 1)
        PLAIN(LAYER_NORM, layer_norm, layer_norm, blocks(a.rows, ROWS_A_BLOCK), 1)
        PLAIN(ACTIVATE, activate, activate, blocks((size_t)a.rows * a.width, GPU_BLOCK), 1)
        PLAIN(SCATTER, scatter, scatter, blocks((size_t)a.rows * a.width, GPU_BLOCK), 1)
        PLAIN(PICK, pick, pick, blocks((size_t)a.rows * a.heads * a.width, GPU_BLOCK), 1)
        PLAIN(GATE, gate, gate, blocks((size_t)a.rows * a.heads * a.width, GPU_BLOCK), 1)
        PLAIN(CONVOLVE, convolve, convolve, blocks(a.columns, GPU_BLOCK), 1)
        PLAIN(DELTA, delta, delta, blocks((size_t)a.heads * a.dim, GPU_BLOCK), 1)
        PLAIN(CROSS_ENTROPY, cross_entropy, cross_entropy, blocks(a.rows, ROWS_A_BLOCK), 1)
        ELEMENTS(ADAMW, adamw)
        ELEMENTS(SCALE, scale)
        ELEMENTS(AXPY, axpy)
        ELEMENTS(CAP, cap)
        FOURS(QUANTISE, quantise)
        FOURS(OUTER_STEP, outer_step)
        FOURS(ACCUMULATE, accumulate)
        FOURS(WIDEN_ADD, widen_add)
        FOURS(NARROW, narrow)
    case HIP_KERNEL_COUNT: break;
    }
}
