// Fused attention (struct hip_attention with `lse`): 32 queries at a time, on copies that are padded with zeros to
// whole register tiles. Hidden keys take part with a weight of +0. That can only change the sign of a zero, which the
// rule's last "+ 0" removes.

enum {
    FUSED_ROWS = W == 16 ? 8 : 4,  // of a register tile, which is TILE_COLUMNS wide
    FUSED_QUERIES = 32,
    FUSED_KEYS = 64,
    FUSED_PITCH = HIP_MAX_CONTEXT + 16,  // of the forward pass's rows of scores
    FUSED_HEAD = HIP_MAX_CONTEXT * HIP_FUSED_HEAD_DIM,  // floats
    FUSED_BLOCK = FUSED_QUERIES * HIP_FUSED_HEAD_DIM,
};

// A thread's scratch. Keys and values are those of one sequence and key head; the others those of the 32 queries.
struct fused_scratch {
    float q[FUSED_BLOCK], dy[FUSED_BLOCK], sums[FUSED_BLOCK];
    float g[FUSED_QUERIES * FUSED_KEYS];
    float scores[FUSED_QUERIES * FUSED_PITCH];
    float k_panels[FUSED_HEAD], v_panels[FUSED_HEAD];
    float rows[FUSED_HEAD];  // the values, or for the gradient the keys
    float dk[FUSED_HEAD], dv[FUSED_HEAD];
};
_Static_assert(sizeof(struct fused_scratch) <= CPU_SCRATCH * sizeof(float), "it fits a thread's scratch");

// The queries [from, to) of a head.
struct fused_block {
    size_t from, to;
    size_t dim, pitch;  // of a head, and of its padded copies
    size_t window;
};

// c[r, :] = sum over k of a[r * a_row + k * a_k] * b[k, :], going on from c unless `fresh`.
INLINE void fused_tile(const float *a, size_t a_row, size_t a_k, const float *b, size_t ldb, size_t depth, float *c,
                       size_t ldc, bool fresh)
{
    vf acc[FUSED_ROWS][TILE_VECTORS];
    for (size_t r = 0; r < FUSED_ROWS; r++)
        for (size_t v = 0; v < TILE_VECTORS; v++) acc[r][v] = fresh ? v_set(0) : v_load(c + r * ldc + v * W);
#pragma clang loop unroll_count(4)
    for (size_t k = 0; k < depth; k++) {
#pragma clang loop unroll(full)
        for (size_t r = 0; r < FUSED_ROWS; r++) {
            const vf x = v_set(a[r * a_row + k * a_k]);
            for (size_t v = 0; v < TILE_VECTORS; v++) acc[r][v] = v_fma(x, v_load(b + k * ldb + v * W), acc[r][v]);
        }
    }
    for (size_t r = 0; r < FUSED_ROWS; r++)
        for (size_t v = 0; v < TILE_VECTORS; v++) v_store(c + r * ldc + v * W, acc[r][v]);
}

// Copies `count` rows of a head, and pads them to `padded` rows at `pitch`.
static void fused_copy(float *to, size_t pitch, size_t padded, const float *from, size_t ld, size_t count, size_t dim)
{
    for (size_t i = 0; i < padded; i++) {
        for (size_t d = 0; d < pitch; d += W)
            v_store(to + i * pitch + d, i < count && d < dim ? v_load_some(from + i * ld + d, dim - d) : v_set(0));
    }
}

// to = (from + 0) / divisors, for `count` rows; without divisors, only the sum.
static void fused_store(float *to, size_t ld, const float *from, const struct fused_block *b, size_t count,
                        const float *divisors)
{
    for (size_t i = 0; i < count; i++) {
        for (size_t d = 0; d < b->dim; d += W) {
            const vf x = v_add(v_load(from + i * b->pitch + d), v_set(0));
            v_store_some(to + i * ld + d, divisors ? v_div(x, v_set(divisors[i])) : x, b->dim - d);
        }
    }
}

INLINE size_t fused_first_visible(const struct fused_block *b, size_t query)
{
    return b->window && b->window <= query ? query + 1 - b->window : 0;
}

// The keys that any of the block's queries sees, from a multiple of FUSED_KEYS on.
INLINE struct cpu_range fused_keys(const struct fused_block *b)
{
    return (struct cpu_range){fused_first_visible(b, b->from) / FUSED_KEYS * FUSED_KEYS, b->to};
}

// c[i, j - keys.from] = dot(a's row i, packed row j), at least for the keys up to query i.
static void fused_scores(const struct fused_block *b, const float *a, const float *panels, struct cpu_range keys,
                         float *c, size_t ldc)
{
    for (size_t j = keys.from; j < keys.to; j += TILE_COLUMNS) {
        for (size_t i = j > b->from ? j - b->from : 0; i < b->to - b->from; i += FUSED_ROWS)
            fused_tile(a + i * HIP_FUSED_HEAD_DIM, HIP_FUSED_HEAD_DIM, 1, panels + j * b->dim, TILE_COLUMNS, b->dim,
                       c + i * ldc + (j - keys.from), ldc, true);
    }
}

// sums[i, :] goes on over the keys j with weights[i, j - keys.from] * x[j, :].
INLINE void fused_sum_keys(const struct fused_block *b, const float *weights, size_t ld, const float *x,
                           struct cpu_range keys, float *sums)
{
    for (size_t d = 0; d < b->pitch; d += TILE_COLUMNS) {
        for (size_t i = 0; i < b->to - b->from; i += FUSED_ROWS) {
            const size_t end = cpu_least(b->from + i + FUSED_ROWS, keys.to);
            if (end <= keys.from) continue;
            fused_tile(weights + i * ld, ld, 1, x + keys.from * b->pitch + d, b->pitch, end - keys.from,
                       sums + i * b->pitch + d, b->pitch, false);
        }
    }
}

// sums[j, :] goes on over the queries i with weights[i, j - keys.from] * x[i, :].
static void fused_sum_queries(const struct fused_block *b, const float *weights, const float *x, struct cpu_range keys,
                              float *sums)
{
    for (size_t j = keys.from; j < keys.to; j += FUSED_ROWS) {
        const size_t i = j > b->from ? j - b->from : 0;
        for (size_t d = 0; d < b->pitch; d += TILE_COLUMNS)
            fused_tile(weights + i * FUSED_KEYS + (j - keys.from), 1, FUSED_KEYS, x + i * HIP_FUSED_HEAD_DIM + d,
                       HIP_FUSED_HEAD_DIM, b->to - b->from - i, sums + j * b->pitch + d, b->pitch, false);
    }
}

// Copies the block's rows of q or dy; `x` is the sequence's first.
static void fused_copy_queries(const struct fused_block *b, const float *x, size_t ld, float *to)
{
    for (size_t i = 0; i < cpu_round_up(b->to - b->from, FUSED_ROWS); i++)
        fused_copy(to + i * HIP_FUSED_HEAD_DIM, b->pitch, 1, x + (b->from + i) * ld, ld, b->from + i < b->to, b->dim);
}

// ---- forward ----

// Replaces a query's scores by their exponentials, and returns their sum. `s` begins at key `first`.
static float fused_softmax(const struct hip_attention *a, const struct fused_block *b, size_t query, float *s,
                           size_t first, const float *sink, float *lse)
{
    const size_t hidden = fused_first_visible(b, query) - first;
    const size_t end = query + 1 - first;
    const float most = row_scaled_max(s + hidden, end - hidden, a->scale);
    const float m = sink && *sink > most ? *sink : most;
    float z = row_scaled_exp(s + hidden, end - hidden, a->scale, m);
    if (sink) z = z + hip_math_exp(*sink - m);
    *lse = m + hip_math_log(z);
    memset(s, 0, hidden * sizeof *s);
    memset(s + end, 0, FUSED_ROWS * sizeof *s);
    return z;
}

// `head` counts the heads of all sequences.
static void fused_block_forward(const struct hip_attention *a, const struct fused_block *b, size_t head,
                                struct fused_scratch *s)
{
    const size_t row = head / a->heads * a->context;
    const size_t h = head % a->heads;
    const size_t ldy = (size_t)a->heads * b->dim;
    const size_t ld = FUSED_PITCH;
    const struct cpu_range keys = fused_keys(b);
    float totals[FUSED_QUERIES];
    fused_copy_queries(b, a->q + row * a->ldq + h * b->dim, a->ldq, s->q);
    fused_scores(b, s->q, s->k_panels, keys, s->scores, ld);
    for (size_t i = 0; i < b->to - b->from; i++)
        totals[i] = fused_softmax(a, b, b->from + i, s->scores + i * ld, keys.from, a->sinks ? a->sinks + h : NULL,
                                  a->lse + head * a->context + b->from + i);
    memset(s->sums, 0, FUSED_QUERIES * b->pitch * sizeof(float));
    for (size_t j = keys.from; j < keys.to; j += FUSED_KEYS)
        fused_sum_keys(b, s->scores + (j - keys.from), ld, s->rows,
                       (struct cpu_range){j, cpu_least(j + FUSED_KEYS, keys.to)}, s->sums);
    fused_store(a->y + (row + b->from) * ldy + h * b->dim, ldy, s->sums, b, b->to - b->from, totals);
}

static void attention_fused(const struct hip_attention *a, const struct cpu_worker *w)
{
    struct fused_scratch *s = (struct fused_scratch *)(void *)w->scratch;
    struct fused_block b = {.dim = a->head_dim, .pitch = cpu_round_up(a->head_dim, TILE_COLUMNS), .window = a->window};
    const struct cpu_range part = cpu_part(w, (size_t)a->batch * a->heads, 1);
    const size_t group = a->heads / a->kv_heads;
    check(a->head_dim <= HIP_FUSED_HEAD_DIM);
    for (size_t head = part.from; head < part.to; head++) {
        const size_t at = head / a->heads * a->context * a->ldk + head % a->heads / group * b.dim;
        if (head == part.from || head % group == 0) {
            attention_pack(s->k_panels, a->k + at, a->ldk, a->context, b.dim);
            fused_copy(s->rows, b.pitch, a->context, a->v + at, a->ldk, a->context, b.dim);
        }
        for (b.from = 0; b.from < a->context; b.from = b.to) {
            b.to = cpu_least(b.from + FUSED_QUERIES, a->context);
            fused_block_forward(a, &b, head, s);
        }
    }
}

// ---- backward ----

// Replaces a query's scores with these keys by their probabilities, and `g` by the scores' gradients.
static void fused_softmax_grad(const struct fused_block *b, size_t query, struct cpu_range keys, float scale,
                               const float row[2], float *p, float *g)
{
    const size_t first = fused_first_visible(b, query);
    const size_t hidden = first > keys.from ? cpu_least(first - keys.from, FUSED_KEYS) : 0;
    const size_t end = query >= keys.from ? cpu_least(query + 1 - keys.from, FUSED_KEYS) : 0;
    for (size_t j = 0; j < end; j += W) {
        const vf e = v_exp(v_sub(v_mul(v_load(p + j), v_set(scale)), v_set(row[0])));
        v_store(p + j, e);
        v_store(g + j, v_mul(v_mul(e, v_sub(v_load(g + j), v_set(row[1]))), v_set(scale)));
    }
    if (!hidden && end == FUSED_KEYS) return;
    memset(p, 0, hidden * sizeof *p);
    memset(g, 0, hidden * sizeof *g);
    memset(p + end, 0, (FUSED_KEYS - end) * sizeof *p);
    memset(g + end, 0, (FUSED_KEYS - end) * sizeof *g);
}

static void fused_block_backward(const struct hip_attention_grad *a, const struct fused_block *b, size_t head,
                                 struct fused_scratch *s)
{
    const size_t row = head / a->heads * a->context;
    const size_t ldy = (size_t)a->heads * b->dim;
    const size_t q = row * a->ldq + head % a->heads * b->dim;
    const size_t y = row * ldy + head % a->heads * b->dim;
    const size_t count = b->to - b->from;
    const struct cpu_range all = fused_keys(b);
    float rows[FUSED_QUERIES][2];  // L and r of the rule
    fused_copy_queries(b, a->q + q, a->ldq, s->q);
    fused_copy_queries(b, a->dy + y, ldy, s->dy);
    for (size_t i = 0; i < count; i++) {
        rows[i][0] = a->lse[head * a->context + b->from + i];
        rows[i][1] = row_dot(s->dy + i * HIP_FUSED_HEAD_DIM, a->y + y + (b->from + i) * ldy, b->dim);
    }
    memset(s->sums, 0, FUSED_QUERIES * b->pitch * sizeof(float));
    for (size_t j = all.from; j < all.to; j += FUSED_KEYS) {
        const struct cpu_range keys = {j, cpu_least(j + FUSED_KEYS, all.to)};
        fused_scores(b, s->q, s->k_panels, keys, s->scores, FUSED_KEYS);
        fused_scores(b, s->dy, s->v_panels, keys, s->g, FUSED_KEYS);
        for (size_t i = 0; i < count; i++)
            fused_softmax_grad(b, b->from + i, keys, a->scale, rows[i], s->scores + i * FUSED_KEYS,
                               s->g + i * FUSED_KEYS);
        fused_sum_queries(b, s->scores, s->dy, keys, s->dv);
        fused_sum_queries(b, s->g, s->q, keys, s->dk);
        fused_sum_keys(b, s->g, FUSED_KEYS, s->rows, keys, s->sums);
    }
    fused_store(a->dq + q + b->from * a->ldq, a->ldq, s->sums, b, count, NULL);
}

static void attention_grad_fused(const struct hip_attention_grad *a, const struct cpu_worker *w)
{
    struct fused_scratch *s = (struct fused_scratch *)(void *)w->scratch;
    struct fused_block b = {.dim = a->head_dim, .pitch = cpu_round_up(a->head_dim, TILE_COLUMNS), .window = a->window};
    const struct cpu_range part = cpu_part(w, (size_t)a->batch * a->kv_heads, 1);
    const size_t group = a->heads / a->kv_heads;
    check(a->head_dim <= HIP_FUSED_HEAD_DIM);
    for (size_t pair = part.from; pair < part.to; pair++) {
        const size_t at = pair / a->kv_heads * a->context * a->ldk + pair % a->kv_heads * b.dim;
        attention_pack(s->k_panels, a->k + at, a->ldk, a->context, b.dim);
        attention_pack(s->v_panels, a->v + at, a->ldk, a->context, b.dim);
        fused_copy(s->rows, b.pitch, a->context, a->k + at, a->ldk, a->context, b.dim);
        memset(s->dk, 0, cpu_round_up(a->context, FUSED_ROWS) * b.pitch * sizeof(float));
        memset(s->dv, 0, cpu_round_up(a->context, FUSED_ROWS) * b.pitch * sizeof(float));
        for (size_t head = pair * group; head < (pair + 1) * group; head++) {
            for (b.from = 0; b.from < a->context; b.from = b.to) {
                b.to = cpu_least(b.from + FUSED_QUERIES, a->context);
                fused_block_backward(a, &b, head, s);
            }
        }
        fused_store(a->dk + at, a->ldk, s->dk, &b, a->context, NULL);
        fused_store(a->dv + at, a->ldk, s->dv, &b, a->context, NULL);
    }
}
