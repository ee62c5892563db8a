// Attention and its gradient against the rule, bit by bit.
#include "unit/llm/hip/naive.h"

struct shape {
    uint32_t batch, context, heads, kv_heads, head_dim;
    int fused;  // q, k, v in one matrix
    int sinks;  // heads have them
    uint32_t window;
};

static const struct shape shapes[] = {
    {1, 1, 1, 1, 2, 0, 0, 0},    {2, 5, 2, 2, 8, 1, 1, 0},    {1, 64, 4, 4, 32, 1, 0, 0},  {2, 33, 4, 2, 16, 1, 1, 0},
    {1, 30, 6, 1, 48, 0, 0, 0},  {1, 70, 2, 1, 80, 0, 0, 0},  {1, 530, 1, 1, 6, 0, 1, 0},  {1, 1030, 2, 1, 4, 1, 0, 0},
    {1, 132, 2, 2, 8, 1, 0, 0},  {1, 580, 2, 1, 8, 1, 0, 0},  {1, 21, 2, 1, 512, 1, 0, 0}, {2, 45, 4, 2, 8, 1, 1, 9},
    {1, 600, 2, 1, 8, 0, 0, 70}, {1, 33, 2, 2, 16, 1, 0, 64},
};

struct run {
    struct shape s;
    size_t rows, ldq, ldk, ldy, np;
    float *q, *k, *v, *dq, *dk, *dv, *dy, *y, *probs, *sinks;
};

static struct run run_open(const struct shape *s)
{
    struct run r = {.s = *s, .rows = (size_t)s->batch * s->context, .ldy = (size_t)s->heads * s->head_dim};
    size_t kw = (size_t)s->kv_heads * s->head_dim;
    r.ldq = s->fused ? r.ldy + 2 * kw : r.ldy + 1;
    r.ldk = s->fused ? r.ldq : kw + 3;
    r.np = (size_t)s->batch * s->heads * s->context * s->context;
    r.q = naive_random(r.rows * r.ldq, 2, 1);
    r.dq = naive_random(r.rows * r.ldq, 2, 9);
    r.k = s->fused ? r.q + r.ldy : naive_random(r.rows * r.ldk, 2, 2);
    r.v = s->fused ? r.k + kw : naive_random(r.rows * r.ldk, 2, 3);
    r.dk = s->fused ? r.dq + r.ldy : naive_random(r.rows * r.ldk, 2, 10);
    r.dv = s->fused ? r.dk + kw : naive_random(r.rows * r.ldk, 2, 11);
    r.dy = naive_random(r.rows * r.ldy, 1, 4);
    r.y = naive_random(r.rows * r.ldy, 1, 5);
    r.probs = naive_random(r.np, 1, 6);
    r.sinks = s->sinks ? naive_random(s->heads, 4, 7) : NULL;
    return r;
}

static void run_close(struct run *r)
{
    if (!r->s.fused) free(r->k), free(r->v), free(r->dk), free(r->dv);
    free(r->q), free(r->dq), free(r->dy), free(r->y), free(r->probs), free(r->sinks);
}

static void naive_forward(struct run *r, float scale, size_t b, size_t h)
{
    const struct shape *s = &r->s;
    size_t t = s->context, d = s->head_dim, kv = h / (s->heads / s->kv_heads);
    struct naive_matrix q = {r->q + b * t * r->ldq + h * d, r->ldq, 1};
    struct naive_matrix kt = {r->k + b * t * r->ldk + kv * d, 1, r->ldk},
                        v = {r->v + b * t * r->ldk + kv * d, r->ldk, 1};
    float *p = r->probs + (b * s->heads + h) * t * t, *y = r->y + b * t * r->ldy + h * d;
    for (size_t i = 0; i < t; i++) {
        float *row = p + i * t;
        const size_t first = s->window && i >= s->window ? i + 1 - s->window : 0;
        for (size_t j = first; j <= i; j++) row[j] = scale * naive_contract(q, i, kt, j, 0, d, NULL);
        float m = naive_max(row + first, i + 1 - first);
        if (r->sinks && r->sinks[h] > m) m = r->sinks[h];
        for (size_t j = first; j <= i; j++) row[j] = hip_math_exp(row[j] - m);
        float z = naive_row(row + first, NULL, i + 1 - first);
        if (r->sinks) z = z + hip_math_exp(r->sinks[h] - m);
        for (size_t j = 0; j < t; j++) row[j] = j >= first && j <= i ? row[j] / z : 0.0f;
        for (size_t e = 0; e < d; e++)
            y[i * r->ldy + e] = naive_contract((struct naive_matrix){p, t, 1}, i, v, e, 0, i + 1, NULL);
    }
}

static void naive_backward(struct run *r, float scale, size_t b, size_t h)
{
    const struct shape *s = &r->s;
    size_t t = s->context, d = s->head_dim, group = s->heads / s->kv_heads, kv = h / group;
    size_t q_at = b * t * r->ldq + h * d, k_at = b * t * r->ldk + kv * d;
    struct naive_matrix dy = {r->dy + b * t * r->ldy + h * d, r->ldy, 1}, vt = {r->v + k_at, 1, r->ldk};
    struct naive_matrix q = {r->q + q_at, r->ldq, 1}, k = {r->k + k_at, r->ldk, 1};
    float *p = r->probs + (b * s->heads + h) * t * t;
    struct naive_matrix pt = {p, 1, t}, pm = {p, t, 1};
    float *g = malloc(t * sizeof *g);
    assert_non_null(g);
    for (size_t j = 0; j < t; j++) {
        for (size_t e = 0; e < d; e++) {
            float *out = r->dv + k_at + j * r->ldk + e;
            *out = naive_contract(pt, j, dy, e, j, t, h % group ? out : NULL);
        }
    }
    for (size_t i = 0; i < t; i++) {
        for (size_t j = 0; j <= i; j++) g[j] = naive_contract(dy, i, vt, j, 0, d, NULL);
        float sum = naive_row(p + i * t, g, i + 1);
        for (size_t j = 0; j <= i; j++) p[i * t + j] = (p[i * t + j] * (g[j] - sum)) * scale;
        for (size_t e = 0; e < d; e++) r->dq[q_at + i * r->ldq + e] = naive_contract(pm, i, k, e, 0, i + 1, NULL);
    }
    for (size_t j = 0; j < t; j++) {
        for (size_t e = 0; e < d; e++) {
            float *out = r->dk + k_at + j * r->ldk + e;
            *out = naive_contract(pt, j, q, e, j, t, h % group ? out : NULL);
        }
    }
    free(g);
}

static void one_shape(struct hip_stream *stream, const struct shape *s)
{
    struct run r = run_open(s), e = run_open(s);
    float scale = 1.0f / sqrtf((float)s->head_dim);
    for (size_t b = 0; b < s->batch; b++) {
        for (size_t h = 0; h < s->heads; h++) naive_forward(&e, scale, b, h);
    }
    struct hip_attention a = {r.q,        r.k,      r.v,         r.ldq,       r.ldk, r.probs, r.y,       s->batch,
                              s->context, s->heads, s->kv_heads, s->head_dim, scale, r.sinks, s->window, NULL};
    hip_attention(stream, &a);
    naive_same("probs", e.probs, r.probs, r.np);
    naive_same("y", e.y, r.y, r.rows * r.ldy);
    for (size_t b = 0; b < s->batch; b++) {
        for (size_t h = 0; h < s->heads; h++) naive_backward(&e, scale, b, h);
    }
    struct hip_attention_grad g = {r.dy,        r.q,   r.k,   r.v,      r.probs,    r.dq,     r.dk,
                                   r.dv,        r.ldq, r.ldk, s->batch, s->context, s->heads, s->kv_heads,
                                   s->head_dim, scale, NULL,  r.sinks,  s->window,  NULL};
    hip_attention_grad(stream, &g);
    naive_same("ds", e.probs, r.probs, r.np);
    naive_same("dq", e.dq, r.dq, r.rows * r.ldq);
    if (!s->fused) {
        naive_same("dk", e.dk, r.dk, r.rows * r.ldk);
        naive_same("dv", e.dv, r.dv, r.rows * r.ldk);
    }
    run_close(&r);
    run_close(&e);
}

static void all_shapes(struct hip_stream *stream)
{
    for (size_t i = 0; i < sizeof shapes / sizeof *shapes; i++) one_shape(stream, shapes + i);
}

static void attention_equals_the_rule(void **state)
{
    on_every_device(all_shapes);
}

// ---- fused attention ----

static const struct shape fused_shapes[] = {
    {1, 1, 1, 1, 2, 0, 0, 0},    {2, 5, 2, 2, 8, 1, 1, 0},    {1, 64, 2, 2, 32, 1, 0, 0}, {2, 33, 4, 2, 18, 0, 1, 0},
    {1, 131, 2, 1, 64, 1, 0, 0}, {1, 70, 3, 1, 128, 1, 1, 0}, {1, 67, 1, 1, 90, 0, 0, 9}, {1, 200, 2, 1, 8, 1, 1, 70},
};

// A head's rows, and the keys that one of its queries sees.
struct fused_query {
    const float *q, *k, *v, *dy;
    float *y, *dq, *dk, *dv;
    size_t first, end;
};

static struct fused_query fused_query_of(const struct run *r, size_t head, size_t i)
{
    const struct shape *s = &r->s;
    const size_t row = head / s->heads * s->context;
    const size_t q = (row + i) * r->ldq + head % s->heads * s->head_dim;
    const size_t y = (row + i) * r->ldy + head % s->heads * s->head_dim;
    const size_t k = row * r->ldk + head % s->heads / (s->heads / s->kv_heads) * s->head_dim;
    const size_t first = s->window && i >= s->window ? i + 1 - s->window : 0;
    return (struct fused_query){r->q + q,  r->k + k,  r->v + k,  r->dy + y, r->y + y,
                                r->dq + q, r->dk + k, r->dv + k, first,     i + 1};
}

static float naive_chain(const float *a, const float *b, size_t step, size_t from, size_t end)
{
    float sum = 0;
    for (size_t k = from; k < end; k++) sum = fmaf(a[k], b[k * step], sum);
    return sum;
}

// Both passes for one query; returns its lse. dk and dv go on from what they have.
static float naive_fused(const struct run *r, const struct fused_query *x, float scale, const float *sink)
{
    const size_t dim = r->s.head_dim;
    float s[256];
    float e[256];
    for (size_t j = x->first; j < x->end; j++) s[j] = naive_chain(x->q, x->k + j * r->ldk, 1, 0, dim) * scale;
    const float most = naive_max(s + x->first, x->end - x->first);
    const float m = sink && *sink > most ? *sink : most;
    for (size_t j = x->first; j < x->end; j++) e[j] = hip_math_exp(s[j] - m);
    float z = naive_row(e + x->first, NULL, x->end - x->first);
    if (sink) z = z + hip_math_exp(*sink - m);
    for (size_t d = 0; d < dim; d++) x->y[d] = (naive_chain(e, x->v + d, r->ldk, x->first, x->end) + 0.0f) / z;
    const float lse = m + hip_math_log(z);
    const float sum = naive_row(x->dy, x->y, dim);
    for (size_t j = x->first; j < x->end; j++) {
        const float p = hip_math_exp(s[j] - lse);
        e[j] = (p * (naive_chain(x->dy, x->v + j * r->ldk, 1, 0, dim) - sum)) * scale;
        for (size_t d = 0; d < dim; d++) {
            x->dk[j * r->ldk + d] = fmaf(e[j], x->q[d], x->dk[j * r->ldk + d]);
            x->dv[j * r->ldk + d] = fmaf(p, x->dy[d], x->dv[j * r->ldk + d]);
        }
    }
    for (size_t d = 0; d < dim; d++) x->dq[d] = naive_chain(e, x->k + d, r->ldk, x->first, x->end) + 0.0f;
    return lse;
}

// Begins the chains of dk and dv, or with `end` adds their last + 0.
static void naive_fused_edge(const struct run *r, bool end)
{
    const size_t width = (size_t)r->s.kv_heads * r->s.head_dim;
    for (size_t i = 0; i < r->rows * width; i++) {
        const size_t at = i / width * r->ldk + i % width;
        r->dk[at] = end ? r->dk[at] + 0.0f : 0.0f;
        r->dv[at] = end ? r->dv[at] + 0.0f : 0.0f;
    }
}

static void one_fused_shape(struct hip_stream *stream, const struct shape *s, float scale)
{
    struct run r = run_open(s);
    struct run e = run_open(s);
    naive_fused_edge(&e, false);
    for (size_t i = 0; i < r.rows * s->heads; i++) {
        const struct fused_query x = fused_query_of(&e, i / s->context, i % s->context);
        e.probs[i] = naive_fused(&e, &x, scale, e.sinks ? e.sinks + i / s->context % s->heads : NULL);
    }
    naive_fused_edge(&e, true);
    hip_attention(stream,
                  &(struct hip_attention){r.q, r.k, r.v, r.ldq, r.ldk, NULL, r.y, s->batch, s->context, s->heads,
                                          s->kv_heads, s->head_dim, scale, r.sinks, s->window, r.probs});
    naive_same("lse", e.probs, r.probs, r.np);
    naive_same("y", e.y, r.y, r.rows * r.ldy);
    hip_attention_grad(stream, &(struct hip_attention_grad){r.dy,     r.q,        r.k,      r.v,         NULL,
                                                            r.dq,     r.dk,       r.dv,     r.ldq,       r.ldk,
                                                            s->batch, s->context, s->heads, s->kv_heads, s->head_dim,
                                                            scale,    r.y,        r.sinks,  s->window,   r.probs});
    naive_same("dq", e.dq, r.dq, r.rows * r.ldq);
    if (!s->fused) {
        naive_same("dk", e.dk, r.dk, r.rows * r.ldk);
        naive_same("dv", e.dv, r.dv, r.rows * r.ldk);
    }
    run_close(&r);
    run_close(&e);
}

static void all_fused_shapes(struct hip_stream *stream)
{
    for (size_t i = 0; i < sizeof fused_shapes / sizeof *fused_shapes; i++)
        one_fused_shape(stream, fused_shapes + i, 1.0f / sqrtf((float)fused_shapes[i].head_dim));
    one_fused_shape(stream, fused_shapes + 3, 30);  // many weights underflow, which makes zeros of both signs
}

static void fused_attention_equals_the_rule(void **state)
{
    on_every_device(all_fused_shapes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(attention_equals_the_rule),
                                       cmocka_unit_test(fused_attention_equals_the_rule)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
