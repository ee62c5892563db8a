// Causal attention without stored probabilities: the backward pass recomputes them, for the queries of one chunk at a
// time. So memory grows with the context, not with its square, and results are bit-identical to attention.inc.

// Scratch after a pair's packed keys and values: a chunk's probabilities, then rows of score gradients.
#define UNKEPT_PROBS (2 * ATTENTION_PANELS)
#define UNKEPT_GRADS (UNKEPT_PROBS + (size_t)HIP_CHUNK * HIP_MAX_CONTEXT)
_Static_assert(UNKEPT_GRADS + (size_t)TILE_ROWS * HIP_MAX_CONTEXT <= CPU_SCRATCH, "it fits a thread's scratch");

static void attention_unkept(const struct hip_attention *a, const struct cpu_worker *w)
{
    const size_t context = a->context, dim = a->head_dim, group = a->heads / a->kv_heads, ldy = (size_t)a->heads * dim;
    const struct cpu_range part = cpu_part(w, (size_t)a->batch * a->heads, 1);
    float *probs = w->scratch + UNKEPT_PROBS;
    size_t packed = SIZE_MAX;
    for (size_t i = part.from; i < part.to; i++) {
        const size_t row = i / a->heads * context, h = i % a->heads, kv = h / group;
        const struct softmax_of of = {context, a->window, a->scale, a->sinks ? a->sinks + h : NULL};
        const float *q = a->q + row * a->ldq + h * dim, *k = a->k + row * a->ldk + kv * dim;
        if (packed != i / group) attention_pack(w->scratch, k, a->ldk, context, dim);
        packed = i / group;
        for (size_t tile = 0; tile < ATTENTION_TILES(context); tile++) {
            const struct rows_of rows = attention_rows(context, tile);
            if (!rows.count) continue;
            attention_scores(rows, q, a->ldq, w->scratch, dim, probs, context);
            for (size_t r = 0; r < rows.count; r++) attention_softmax(&of, rows.from + r, probs + r * context);
            attention_lower(rows, probs, context, a->v + row * a->ldk + kv * dim, a->ldk, dim,
                            a->y + row * ldy + h * dim, ldy);
        }
    }
}

// One head's queries of a chunk, [from, end).
struct unkept_chunk {
    size_t from, end, context, dim;
    float *probs;  // [end - from, context]
    struct softmax_of of;
};

// Adds the chunk's queries to y[rows, :] = contract_{i >= j}(p_ij, x_id); started from y where `accumulate`.
static void unkept_upper(const struct unkept_chunk *c, struct rows_of rows, const float *x, size_t ldx, float *y,
                         size_t ldy, bool accumulate)
{
    for (size_t d = 0; d < c->dim; d += TILE_COLUMNS) {
        struct tile t = {.k_step = c->context, .b_step = ldx, .c = y + rows.from * ldy + d, .ldc = ldy};
        t.columns = c->dim - d < TILE_COLUMNS ? c->dim - d : TILE_COLUMNS;
        if (rows.from >= c->from) {
            t.a = c->probs + (rows.from - c->from) * c->context + rows.from;
            t.b = x + rows.from * ldx + d;
            t.add = accumulate ? t.c : NULL;
            t.depth = c->end - rows.from - rows.count;
            tile_upper(rows.count, &t);
        } else {
            t.a = c->probs + rows.from;
            t.b = x + c->from * ldx + d;
            t.add = t.c;
            t.depth = c->end - c->from;
            tile_packed_open(rows.count, &t);
        }
    }
}

// For all keys that are visible to the chunk.
static void unkept_uppers(const struct unkept_chunk *c, const float *x, size_t ldx, float *y, size_t ldy,
                          bool accumulate)
{
    for (size_t i = 0; i < ATTENTION_TILES(c->end); i++) {
        const struct rows_of rows = attention_rows(c->end, i);
        if (rows.count) unkept_upper(c, rows, x, ldx, y, ldy, accumulate);
    }
}

// The chunk of one head: `q`, `k` and `dy` are offsets of its sequence's first row.
static void unkept_head(const struct hip_attention_grad *a, const struct unkept_chunk *c, size_t q, size_t k, size_t dy,
                        bool later, float *scratch)
{
    const size_t ldy = (size_t)a->heads * c->dim, context = c->context;
    const float *keys = scratch, *values = scratch + ATTENTION_PANELS;
    float *g = scratch + UNKEPT_GRADS;
    for (size_t i = 0; i < ATTENTION_TILES(c->end); i++) {
        const struct rows_of rows = attention_rows(c->end, i);
        if (!rows.count || rows.from < c->from) continue;
        float *p = c->probs + (rows.from - c->from) * context;
        attention_scores(rows, a->q + q, a->ldq, keys, c->dim, p, context);
        for (size_t r = 0; r < rows.count; r++) attention_softmax(&c->of, rows.from + r, p + r * context);
    }
    unkept_uppers(c, a->dy + dy, ldy, a->dv + k, a->ldk, later);
    for (size_t i = 0; i < ATTENTION_TILES(c->end); i++) {
        const struct rows_of rows = attention_rows(c->end, i);
        if (!rows.count || rows.from < c->from) continue;
        float *p = c->probs + (rows.from - c->from) * context;
        attention_scores(rows, a->dy + dy, ldy, values, c->dim, g, context);
        for (size_t r = 0; r < rows.count; r++)
            attention_softmax_grad(p + r * context, g + r * context, rows.from + r + 1, a->scale);
        attention_lower(rows, p, context, a->k + k, a->ldk, c->dim, a->dq + q, a->ldq);
    }
    unkept_uppers(c, a->q + q, a->ldq, a->dk + k, a->ldk, later);
}

static void attention_grad_unkept(const struct hip_attention_grad *a, const struct cpu_worker *w)
{
    const size_t context = a->context, dim = a->head_dim, group = a->heads / a->kv_heads;
    const struct cpu_range part = cpu_part(w, (size_t)a->batch * a->kv_heads, 1);
    for (size_t pair = part.from; pair < part.to; pair++) {
        const size_t row = pair / a->kv_heads * context, kv = pair % a->kv_heads, k = row * a->ldk + kv * dim;
        attention_pack(w->scratch, a->k + k, a->ldk, context, dim);
        attention_pack(w->scratch + ATTENTION_PANELS, a->v + k, a->ldk, context, dim);
        for (size_t h = kv * group; h < (kv + 1) * group; h++) {
            for (size_t from = 0; from < context; from += HIP_CHUNK) {
                const struct unkept_chunk c = {.from = from,
                                               .end = context - from < HIP_CHUNK ? context : from + HIP_CHUNK,
                                               .context = context,
                                               .dim = dim,
                                               .probs = w->scratch + UNKEPT_PROBS,
                                               .of = {context, a->window, a->scale, a->sinks ? a->sinks + h : NULL}};
                unkept_head(a, &c, row * a->ldq + h * dim, k, (row * a->heads + h) * dim, h > kv * group, w->scratch);
            }
        }
    }
}
