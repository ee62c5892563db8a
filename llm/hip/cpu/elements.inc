// Kernels over single elements, and reductions of whole tensors.

static void kernel_adamw(const void *args, const struct cpu_worker *w)
{
    const struct hip_adamw *a = args;
    struct cpu_range part = cpu_part(w, a->count, 16);
    const vf beta1 = v_set(a->beta1), beta2 = v_set(a->beta2), rest1 = v_set(1.0f - a->beta1),
             rest2 = v_set(1.0f - a->beta2);
    const vf correct1 = v_set(a->correct1), correct2 = v_set(a->correct2), eps = v_set(a->eps);
    const vf minus_rate = v_set(-a->rate), keep = v_set(a->keep), scale = v_set(a->grad_scale);
    for (size_t i = part.from; i < part.to; i += W) {
        size_t n = left(part.to, i);
        vf g = v_mul(v_load_n(a->grads + i, n), scale);
        vf m = v_fma(rest1, g, v_mul(beta1, v_load_n(a->m + i, n)));
        vf v = v_fma(rest2, v_mul(g, g), v_mul(beta2, v_load_n(a->v + i, n)));
        v_store_n(a->m + i, m, n);
        v_store_n(a->v + i, v, n);
        vf u = v_div(v_mul(m, correct1), v_add(v_sqrt(v_mul(v, correct2)), eps));
        v_store_n(a->params + i, v_fma(minus_rate, u, v_mul(v_load_n(a->params + i, n), keep)), n);
    }
}

// One row of at most 4096, of x or of its squares.
INLINE float tensor_row(const float *x, size_t count, bool squares)
{
    vf p[V_PARTIALS];
    partials_clear(p);
    for (size_t j = 0; j < count; j += 32) {
        for (size_t v = 0; v < V_PARTIALS; v++) {
            size_t at = j + v * W;
            if (at >= count) break;
            size_t n = left(count, at);
            vf e = v_load_n(x + at, n);
            p[v] = squares ? v_fma_n(e, e, p[v], n) : v_add_n(p[v], e, n);
        }
    }
    return v_tree(p);
}

static void tensor_reduce(const float *x, size_t count, float *out, bool squares, const struct cpu_worker *w)
{
    size_t rows = (count + HIP_TENSOR_ROW - 1) / HIP_TENSOR_ROW;
    check(rows <= CPU_SCRATCH);
    struct cpu_range part = cpu_part(w, rows, 1);
    for (size_t r = part.from; r < part.to; r++) {
        size_t at = r * HIP_TENSOR_ROW, n = count - at < HIP_TENSOR_ROW ? count - at : HIP_TENSOR_ROW;
        w->shared[r] = tensor_row(x + at, n, squares);
    }
    cpu_barrier(w);
    if (w->thread) return;
    while (rows > 1) {  // in place: row r's result is written after its elements were read
        size_t next = (rows + HIP_TENSOR_ROW - 1) / HIP_TENSOR_ROW;
        for (size_t r = 0; r < next; r++) {
            size_t at = r * HIP_TENSOR_ROW, n = rows - at < HIP_TENSOR_ROW ? rows - at : HIP_TENSOR_ROW;
            w->shared[r] = tensor_row(w->shared + at, n, false);
        }
        rows = next;
    }
    *out = count ? w->shared[0] : 0.0f;
}

static void kernel_sum(const void *args, const struct cpu_worker *w)
{
    const struct hip_sum *a = args;
    tensor_reduce(a->x, a->count, a->out, false, w);
}

static void kernel_sum_squares(const void *args, const struct cpu_worker *w)
{
    const struct hip_sum_squares *a = args;
    tensor_reduce(a->x, a->count, a->out, true, w);
}

static void kernel_max_abs(const void *args, const struct cpu_worker *w)
{
    const struct hip_max_abs *a = args;
    struct cpu_range part = cpu_part(w, a->count, 16);
    vf m = v_set(0);
    for (size_t i = part.from; i < part.to; i += W) {
        size_t n = left(part.to, i);
        m = v_max(m, v_abs(v_load_n(a->x + i, n)));
    }
    w->shared[w->thread] = v_largest(m);
    cpu_barrier(w);
    if (w->thread) return;
    float all = w->shared[0];
    for (uint32_t t = 1; t < w->threads; t++) all = w->shared[t] > all ? w->shared[t] : all;
    *a->out = all;
}

static void kernel_count_nonfinite(const void *args, const struct cpu_worker *w)
{
    const struct hip_count_nonfinite *a = args;
    struct cpu_range part = cpu_part(w, a->count, 16);
    uint64_t found = 0, *counts = (uint64_t *)(void *)w->shared;
    for (size_t i = part.from; i < part.to; i++) {
        uint32_t bits;
        memcpy(&bits, a->x + i, sizeof bits);
        found += (bits & 0x7f800000u) == 0x7f800000u;
    }
    counts[w->thread] = found;
    cpu_barrier(w);
    if (w->thread) return;
    for (uint32_t t = 1; t < w->threads; t++) found += counts[t];
    *a->out = found > UINT32_MAX ? UINT32_MAX : (uint32_t)found;
}

static void kernel_scale(const void *args, const struct cpu_worker *w)
{
    const struct hip_scale *a = args;
    struct cpu_range part = cpu_part(w, a->count, 16);
    for (size_t i = part.from; i < part.to; i += W) {
        size_t n = left(part.to, i);
        v_store_n(a->x + i, v_mul(v_load_n(a->x + i, n), v_set(a->factor)), n);
    }
}

static void kernel_cap(const void *args, const struct cpu_worker *w)
{
    const struct hip_cap *a = args;
    struct cpu_range part = cpu_part(w, a->count, 16);
    const vf twice = v_set(2.0f * a->cap), minus = v_set(-a->cap), slope = v_set(2.0f / a->cap);
    for (size_t i = part.from; i < part.to; i += W) {
        size_t n = left(part.to, i);
        v_store_n(a->x + i, v_fma(twice, v_sigmoid(v_mul(v_load_n(a->x + i, n), slope)), minus), n);
    }
}

static void kernel_axpy(const void *args, const struct cpu_worker *w)
{
    const struct hip_axpy *a = args;
    struct cpu_range part = cpu_part(w, a->count, 16);
    for (size_t i = part.from; i < part.to; i += W) {
        size_t n = left(part.to, i);
        v_store_n(a->y + i, v_fma(v_set(a->alpha), v_load_n(a->x + i, n), v_load_n(a->y + i, n)), n);
    }
}

static void kernel_quantise(const void *args, const struct cpu_worker *w)
{
    const struct hip_quantise *a = args;
    check(a->exponent >= -120 && a->exponent <= 120 && a->limit >= 1 && a->limit <= 127);
    struct cpu_range part = cpu_part(w, a->count, 64);
    const vf up = v_set(ldexpf(1.0f, a->exponent)), down = v_set(ldexpf(1.0f, -a->exponent));
    const vf magic = v_set(12582912.0f), limit = v_set((float)a->limit), low = v_set((float)-a->limit);
    for (size_t i = part.from; i < part.to; i += W) {
        size_t n = left(part.to, i);
        vf t = v_add(v_sub(v_load_n(a->before + i, n), v_load_n(a->after + i, n)), v_load_n(a->residual + i, n));
        vf q = v_min(limit, v_max(low, v_mul(t, down)));
        q = v_sub(v_add(q, magic), magic);  // to the nearest even integer
        v_store_i8(a->q + i, q, n);
        v_store_n(a->residual + i, v_mul(v_sub(t, v_mul(q, up)), v_set(a->decay)), n);
    }
}

static void kernel_outer_step(const void *args, const struct cpu_worker *w)
{
    const struct hip_outer_step *a = args;
    check(a->weight > 0 && (a->momentum || a->mu == 0));
    struct cpu_range part = cpu_part(w, a->count, 16);
    const double up = ldexp(1.0, a->exponent), weight = (double)a->weight;
    for (size_t i = part.from; i < part.to; i++) {
        float g = (float)((double)a->sums[i] / weight * up), u = g;
        if (a->momentum) {
            float m = hip_fma(a->mu, a->momentum[i], g);
            a->momentum[i] = m;
            u = hip_fma(a->mu, m, g);
        }
        a->params[i] = hip_fma(-a->rate, u, a->params[i]);
        if (a->aggregate) a->aggregate[i] = g;
    }
}

static void kernel_accumulate(const void *args, const struct cpu_worker *w)
{
    const struct hip_accumulate *a = args;
    struct cpu_range part = cpu_part(w, a->count, 64);
    for (size_t i = part.from; i < part.to; i++) a->sums[i] += (int64_t)a->weight * a->x[i];
}

static void kernel_widen_add(const void *args, const struct cpu_worker *w)
{
    const struct hip_widen_add *a = args;
    check(a->bits == 8 || a->bits == 16 || a->bits == 24 || a->bits == 32 || a->bits == 64);
    struct cpu_range part = cpu_part(w, a->count, 64);
    const size_t size = a->bits / 8;
    for (size_t i = part.from; i < part.to; i++) {
        uint64_t x = 0;
        for (size_t b = 0; b < size; b++) x |= (uint64_t)a->x[i * size + b] << (64 - a->bits + 8 * b);
        a->sums[i] += (int64_t)x >> (64 - a->bits);
    }
}

static void kernel_narrow(const void *args, const struct cpu_worker *w)
{
    const struct hip_narrow *a = args;
    check(a->bits == 8 || a->bits == 16 || a->bits == 24 || a->bits == 32 || a->bits == 64);
    struct cpu_range part = cpu_part(w, a->count, 64);
    const size_t size = a->bits / 8;
    for (size_t i = part.from; i < part.to; i++) {
        for (size_t b = 0; b < size; b++) a->x[i * size + b] = (uint8_t)((uint64_t)a->sums[i] >> (8 * b));
    }
}
