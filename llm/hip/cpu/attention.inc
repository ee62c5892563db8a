// Causal attention, one (sequence, key head) after another; threads split these pairs. Row tiles never cross a multiple
// of 512, so that the triangle at the diagonal lies in one chunk of the contraction.

// Scratch of one pair: the packed transpose of its keys or values, then rows of score gradients.
#define ATTENTION_PANELS ((size_t)(HIP_MAX_CONTEXT + TILE_COLUMNS) * HIP_MAX_HEAD_DIM)
_Static_assert(ATTENTION_PANELS + (size_t)TILE_ROWS * HIP_MAX_CONTEXT <= CPU_SCRATCH,
               "attention fits a thread's scratch");

struct rows_of {
    size_t from, count;
};

// Tile number i of those that cover `context` rows; count 0 past the last.
INLINE struct rows_of attention_rows(size_t context, size_t i)
{
    const size_t per_chunk = (HIP_CHUNK + TILE_ROWS - 1) / TILE_ROWS;
    size_t chunk = i / per_chunk * HIP_CHUNK, length = context > chunk ? context - chunk : 0;
    if (length > HIP_CHUNK) length = HIP_CHUNK;
    size_t tiles = (length + TILE_ROWS - 1) / TILE_ROWS, at = i % per_chunk;
    if (at >= tiles) return (struct rows_of){0, 0};
    size_t from = length * at / tiles;
    return (struct rows_of){chunk + from, length * (at + 1) / tiles - from};
}

#define ATTENTION_TILES(context) (((context) + HIP_CHUNK - 1) / HIP_CHUNK * ((HIP_CHUNK + TILE_ROWS - 1) / TILE_ROWS))

// Packs x [context, head_dim at ld] as the right side of a product with its transpose.
static void attention_pack(float *panels, const float *x, size_t ld, size_t context, size_t head_dim)
{
    for (size_t j = 0; j < context; j += TILE_COLUMNS)
        gemm_pack_b(panels + j * head_dim, x + j * ld, 1, ld, head_dim, context - j);
}

// c[rows, visible columns] = rows of a times the packed transpose.
static void attention_scores(struct rows_of rows, const float *a, size_t lda, const float *panels, size_t head_dim,
                             float *c, size_t ldc)
{
    size_t visible = rows.from + rows.count;
    for (size_t j = 0; j < visible; j += TILE_COLUMNS) {
        struct tile t = {.a = a + rows.from * lda, .row_step = lda, .b = panels + j * head_dim, .b_step = TILE_COLUMNS};
        t.depth = head_dim;
        t.c = c + j;
        t.ldc = ldc;
        t.columns = visible - j < TILE_COLUMNS ? visible - j : TILE_COLUMNS;
        tile_rows(rows.count, &t);
    }
}

// y[rows, :] = contract_{j <= i}(p_ij, x_jd); p begins with the first of these rows.
static void attention_lower(struct rows_of rows, const float *p, size_t context, const float *x, size_t ldx,
                            size_t head_dim, float *y, size_t ldy)
{
    for (size_t d = 0; d < head_dim; d += TILE_COLUMNS) {
        struct tile t = {.row_step = context, .b_step = ldx, .c = y + rows.from * ldy + d, .ldc = ldy};
        t.columns = head_dim - d < TILE_COLUMNS ? head_dim - d : TILE_COLUMNS;
        for (size_t k = 0; k <= rows.from; k += HIP_CHUNK) {
            bool last = rows.from - k < HIP_CHUNK;
            t.a = p + k;
            t.b = x + k * ldx + d;
            t.add = k ? t.c : NULL;
            t.depth = last ? rows.from - k + 1 : HIP_CHUNK;
            if (last)
                tile_lower(rows.count, &t);
            else
                tile_rows_open(rows.count, &t);
        }
    }
}

// y[rows, :] = contract_{i >= j}(p_ij, x_id), j the row; started from y where `accumulate`.
static void attention_upper(struct rows_of rows, const float *p, size_t context, const float *x, size_t ldx,
                            size_t head_dim, float *y, size_t ldy, bool accumulate)
{
    for (size_t d = 0; d < head_dim; d += TILE_COLUMNS) {
        struct tile t = {.k_step = context, .b_step = ldx, .c = y + rows.from * ldy + d, .ldc = ldy};
        t.columns = head_dim - d < TILE_COLUMNS ? head_dim - d : TILE_COLUMNS;
        size_t end = (rows.from / HIP_CHUNK + 1) * HIP_CHUNK;
        if (end > context) end = context;
        t.a = p + rows.from * context + rows.from;
        t.b = x + rows.from * ldx + d;
        t.add = accumulate ? t.c : NULL;
        t.depth = end - rows.from - rows.count;
        tile_upper(rows.count, &t);
        t.add = t.c;
        for (size_t k = end; k < context; k += HIP_CHUNK) {
            t.a = p + k * context + rows.from;
            t.b = x + k * ldx + d;
            t.depth = context - k < HIP_CHUNK ? context - k : HIP_CHUNK;
            tile_packed_open(rows.count, &t);
        }
    }
}

// Maximum of scale * x[j]. Full vectors have their own loop, as in the functions below.
static float row_scaled_max(const float *x, size_t count, float scale)
{
    const vf by = v_set(scale);
    vf m[4];
    size_t j = 0;
    m[0] = m[1] = m[2] = m[3] = v_set(x[0] * scale);
    for (; j + 4 * W <= count; j += 4 * W)
        for (size_t v = 0; v < 4; v++) m[v] = v_max(m[v], v_mul(v_load(x + j + v * W), by));
    for (; j < count; j += W) m[0] = v_max_n(m[0], v_mul(v_load_n(x + j, left(count, j)), by), left(count, j));
    return v_largest(v_max(v_max(m[0], m[1]), v_max(m[2], m[3])));
}

// x = exp(scale * x - m); returns the sum by row-reduce.
static float row_scaled_exp(float *x, size_t count, float scale, float m)
{
    const vf by = v_set(scale), most = v_set(m);
    vf p[V_PARTIALS];
    partials_clear(p);
    size_t j = 0;
    for (; j + 32 <= count; j += 32)
        for (size_t v = 0; v < V_PARTIALS; v++) {
            const vf e = v_exp(v_sub(v_mul(v_load(x + j + v * W), by), most));
            v_store(x + j + v * W, e);
            p[v] = v_add(p[v], e);
        }
    for (size_t v = 0; j < count; j += W, v++) {
        const size_t n = left(count, j);
        const vf e = v_exp(v_sub(v_mul(v_load_n(x + j, n), by), most));
        v_store_n(x + j, e, n);
        p[v] = v_add_n(p[v], e, n);
    }
    return v_tree(p);
}

static void row_divide(float *x, size_t count, float by)
{
    const vf z = v_set(by);
    size_t j = 0;
    for (; j + W <= count; j += W) v_store(x + j, v_div(v_load(x + j), z));
    if (j < count) v_store_n(x + j, v_div(v_load_n(x + j, left(count, j)), z), left(count, j));
}

// Replaces a row of scores by their exponentials. Returns the sum. `sink`: struct hip_attend's, or NULL.
static float attention_exponentials(float *s, size_t visible, float scale, const float *sink)
{
    const float most = row_scaled_max(s, visible, scale), m = sink && *sink > most ? *sink : most;
    const float z = row_scaled_exp(s, visible, scale, m);
    return sink ? z + hip_math_exp(*sink - m) : z;
}

// Softmax parameters, the same for all rows of a head.
struct softmax_of {
    size_t context, window;
    float scale;
    const float *sink;
};

// Softmax of row `row`, in place; +0 after its own position and before its window.
static void attention_softmax(const struct softmax_of *of, size_t row, float *s)
{
    const size_t end = row + 1, hidden = of->window && of->window < end ? end - of->window : 0;
    memset(s, 0, hidden * sizeof *s);
    row_divide(s + hidden, end - hidden, attention_exponentials(s + hidden, end - hidden, of->scale, of->sink));
    memset(s + end, 0, (of->context - end) * sizeof *s);
}

static void attention_unkept(const struct hip_attention *a, const struct cpu_worker *w);
static void attention_grad_unkept(const struct hip_attention_grad *a, const struct cpu_worker *w);
static void attention_fused(const struct hip_attention *a, const struct cpu_worker *w);
static void attention_grad_fused(const struct hip_attention_grad *a, const struct cpu_worker *w);

static void kernel_attention(const void *args, const struct cpu_worker *w)
{
    const struct hip_attention *a = args;
    check(a->context <= HIP_MAX_CONTEXT && a->head_dim <= HIP_MAX_HEAD_DIM && a->kv_heads &&
          a->heads % a->kv_heads == 0);
    if (a->lse || !a->probs) {
        (a->lse ? attention_fused : attention_unkept)(a, w);
        return;
    }
    const size_t context = a->context, dim = a->head_dim, group = a->heads / a->kv_heads, ldy = (size_t)a->heads * dim;
    struct cpu_range part = cpu_part(w, (size_t)a->batch * a->kv_heads, 1);
    for (size_t pair = part.from; pair < part.to; pair++) {
        size_t row = pair / a->kv_heads * context, kv = pair % a->kv_heads;
        const float *k = a->k + row * a->ldk + kv * dim, *v = a->v + row * a->ldk + kv * dim;
        attention_pack(w->scratch, k, a->ldk, context, dim);
        for (size_t h = kv * group; h < (kv + 1) * group; h++) {
            const struct softmax_of of = {context, a->window, a->scale, a->sinks ? a->sinks + h : NULL};
            const float *q = a->q + row * a->ldq + h * dim;
            float *probs = a->probs + (pair / a->kv_heads * a->heads + h) * context * context,
                  *y = a->y + row * ldy + h * dim;
            for (size_t i = 0; i < ATTENTION_TILES(context); i++) {
                struct rows_of rows = attention_rows(context, i);
                if (!rows.count) continue;
                attention_scores(rows, q, a->ldq, w->scratch, dim, probs + rows.from * context, context);
                for (size_t r = rows.from; r < rows.from + rows.count; r++)
                    attention_softmax(&of, r, probs + r * context);
                attention_lower(rows, probs + rows.from * context, context, v, a->ldk, dim, y, ldy);
            }
        }
    }
}

// Row-reduce of the products of two rows.
INLINE float row_dot(const float *a, const float *b, size_t count)
{
    vf partial[V_PARTIALS];
    partials_clear(partial);
    for (size_t j = 0; j < count; j += 32) {
        for (size_t v = 0; v < V_PARTIALS; v++) {
            size_t at = j + v * W;
            if (at >= count) break;
            size_t n = left(count, at);
            partial[v] = v_fma_n(v_load_n(a + at, n), v_load_n(b + at, n), partial[v], n);
        }
    }
    return v_tree(partial);
}

// Gradient of a row's softmax: ds overwrites p; g is the gradient of p.
static void attention_softmax_grad(float *p, const float *g, size_t visible, float scale)
{
    vf r = v_set(row_dot(p, g, visible));
    for (size_t j = 0; j < visible; j += W) {
        size_t n = left(visible, j);
        vf d = v_mul(v_load_n(p + j, n), v_sub(v_load_n(g + j, n), r));
        v_store_n(p + j, v_mul(d, v_set(scale)), n);
    }
}

static void kernel_attention_grad(const void *args, const struct cpu_worker *w)
{
    const struct hip_attention_grad *a = args;
    check(a->context <= HIP_MAX_CONTEXT && a->head_dim <= HIP_MAX_HEAD_DIM && a->kv_heads &&
          a->heads % a->kv_heads == 0);
    if (a->lse || !a->probs) {
        (a->lse ? attention_grad_fused : attention_grad_unkept)(a, w);
        return;
    }
    const size_t context = a->context, dim = a->head_dim, group = a->heads / a->kv_heads, ldy = (size_t)a->heads * dim;
    struct cpu_range part = cpu_part(w, (size_t)a->batch * a->kv_heads, 1);
    float *g = w->scratch + ATTENTION_PANELS;
    for (size_t pair = part.from; pair < part.to; pair++) {
        size_t row = pair / a->kv_heads * context, kv = pair % a->kv_heads;
        size_t k_at = row * a->ldk + kv * dim;
        attention_pack(w->scratch, a->v + k_at, a->ldk, context, dim);
        for (size_t h = kv * group; h < (kv + 1) * group; h++) {
            size_t q_at = row * a->ldq + h * dim;
            const float *dy = a->dy + row * ldy + h * dim;
            float *probs = a->probs + (pair / a->kv_heads * a->heads + h) * context * context;
            bool later = h > kv * group;
            for (size_t i = 0; i < ATTENTION_TILES(context); i++) {
                struct rows_of rows = attention_rows(context, i);
                if (rows.count) attention_upper(rows, probs, context, dy, ldy, dim, a->dv + k_at, a->ldk, later);
            }
            for (size_t i = 0; i < ATTENTION_TILES(context); i++) {
                struct rows_of rows = attention_rows(context, i);
                if (!rows.count) continue;
                attention_scores(rows, dy, ldy, w->scratch, dim, g, context);
                for (size_t r = 0; r < rows.count; r++) {
                    size_t at = rows.from + r;
                    attention_softmax_grad(probs + at * context, g + r * context, at + 1, a->scale);
                }
                attention_lower(rows, probs + rows.from * context, context, a->k + k_at, a->ldk, dim, a->dq + q_at,
                                a->ldq);
            }
            for (size_t i = 0; i < ATTENTION_TILES(context); i++) {
                struct rows_of rows = attention_rows(context, i);
                if (rows.count)
                    attention_upper(rows, probs, context, a->q + q_at, a->ldq, dim, a->dk + k_at, a->ldk, later);
            }
        }
    }
}
