// Kernels for recurrent layers, besides products and norms. Threads split the columns, whose sums are independent, and
// each processes all rows of its columns.

static void kernel_pick(const void *args, const struct cpu_worker *w)
{
    const struct hip_pick *a = args;
    const struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++)
        for (size_t h = 0; h < a->heads; h++)
            memcpy(a->y + i * a->ldy + h * a->width, a->x + i * a->ldx + h * a->stride, a->width * sizeof *a->y);
}

static void kernel_gate(const void *args, const struct cpu_worker *w)
{
    const struct hip_gate *a = args;
    const struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        for (size_t h = 0; h < a->heads; h++) {
            const float *gates = a->gates + i * a->ldg + h * a->stride;
            float *y = a->y + (i * a->heads + h) * a->width;
            for (size_t j = 0; j < a->width; j += W) {
                const size_t n = left(a->width, j);
                const vf g = v_load_n(gates + j, n), s = v_sigmoid(g);
                v_store_n(y + j, v_mul(v_load_n(y + j, n), a->silu ? v_mul(g, s) : s), n);
            }
        }
    }
}

// Convolves W columns from `c` on, over all rows, and stores the last rows in `before`.
static void convolve_columns(const struct hip_convolve *a, size_t c)
{
    const size_t n = left(a->columns, c), width = a->width, past = width - 1;
    float weight[HIP_MAX_CONVOLUTION * W] = {0};
    for (size_t j = 0; j < W && j < n; j++)
        for (size_t k = 0; k < width; k++) weight[k * W + j] = a->weight[(c + j) * width + k];
    for (size_t i = 0; i < a->rows; i++) {
        vf sum = v_set(0);
        for (size_t k = 0; k < width; k++) {
            const float *x = i + k < past ? a->before + (i + k) * a->columns : a->x + (i + k - past) * a->columns;
            sum = v_fma(v_load(weight + k * W), v_load_n(x + c, n), sum);
        }
        v_store_n(a->y + i * a->columns + c, v_mul(sum, v_sigmoid(sum)), n);
    }
    for (size_t k = 0; k < past; k++) {
        const size_t i = a->rows + k;
        const float *x = i < past ? a->before + i * a->columns : a->x + (i - past) * a->columns;
        v_store_n(a->before + k * a->columns + c, v_load_n(x + c, n), n);
    }
}

static void kernel_convolve(const void *args, const struct cpu_worker *w)
{
    const struct hip_convolve *a = args;
    const struct cpu_range part = cpu_part(w, a->columns, 16);
    check(a->width && a->width <= HIP_MAX_CONVOLUTION && 16 % W == 0);
    for (size_t c = part.from; c < part.to; c += W) convolve_columns(a, c);
}

enum { DELTA_VECTORS = 4, DELTA_COLUMNS = DELTA_VECTORS * W };

static float delta_forgets(const struct hip_delta *a, size_t at, size_t h)
{
    const float x = a->forgets[at] + a->bias[h];
    return hip_math_exp(a->decay[h] * (x > 20.0f ? x : hip_math_log(1.0f + hip_math_exp(x))));
}

INLINE vf delta_load(const float *x, size_t count, size_t from)
{
    return count - from >= W ? v_load(x + from) : v_load_n(x + from, count - from);
}

INLINE void delta_store(float *x, vf v, size_t count, size_t from)
{
    if (count - from >= W)
        v_store(x + from, v);
    else
        v_store_n(x + from, v, count - from);
}

// Updates columns [from, from + count) of head `h`, at most DELTA_COLUMNS. If `count` is that constant, all sums stay
// in registers.
INLINE void delta_columns(const struct hip_delta *a, size_t h, size_t from, size_t count)
{
    const size_t dim = a->dim, vectors = (count + W - 1) / W;
    const size_t key = (a->beside ? h / (a->heads / a->key_heads) : h % a->key_heads) * dim;
    float *state = a->state + h * dim * dim + from;
    for (size_t i = 0; i < a->rows; i++) {
        const float *q = a->q + i * a->ld + key, *k = a->k + i * a->ld + key, *v = a->v + i * a->ld + h * dim + from;
        const size_t at = i * a->heads + h;
        const vf kept = v_set(delta_forgets(a, at, h)), rate = v_set(1.0f / (1.0f + hip_math_exp(-a->writes[at])));
        vf known[DELTA_VECTORS], y[DELTA_VECTORS];
        for (size_t u = 0; u < DELTA_VECTORS; u++) known[u] = y[u] = v_set(0);
        for (size_t d = 0; d < dim; d++)
            for (size_t u = 0; u < vectors; u++) {
                const vf s = v_mul(delta_load(state + d * dim, count, u * W), kept);
                known[u] = v_fma(s, v_set(k[d]), known[u]);
            }
        for (size_t u = 0; u < vectors; u++) known[u] = v_mul(v_sub(delta_load(v, count, u * W), known[u]), rate);
        for (size_t d = 0; d < dim; d++)
            for (size_t u = 0; u < vectors; u++) {
                const vf s = v_mul(delta_load(state + d * dim, count, u * W), kept),
                         new = v_fma(v_set(k[d]), known[u], s);
                delta_store(state + d * dim, new, count, u * W);
                y[u] = v_fma(new, v_set(q[d]), y[u]);
            }
        for (size_t u = 0; u < vectors; u++) delta_store(a->y + at * dim + from, y[u], count, u * W);
    }
}

static void kernel_delta(const void *args, const struct cpu_worker *w)
{
    const struct hip_delta *a = args;
    const struct cpu_range part = cpu_part(w, (size_t)a->heads * a->dim, 16);
    check(a->dim && a->dim <= HIP_CHUNK && a->key_heads);
    for (size_t c = part.from, end; c < part.to; c = end) {
        const size_t h = c / a->dim;
        end = c + DELTA_COLUMNS < part.to ? c + DELTA_COLUMNS : part.to;
        end = end < (h + 1) * a->dim ? end : (h + 1) * a->dim;
        if (end - c == DELTA_COLUMNS)
            delta_columns(a, h, c - h * a->dim, DELTA_COLUMNS);
        else
            delta_columns(a, h, c - h * a->dim, end - c);
    }
}
