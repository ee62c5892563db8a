// Kernels that work row by row: embedding, norm, rotary embedding, SwiGLU, loss.

INLINE void partials_clear(vf *p)
{
    for (int i = 0; i < V_PARTIALS; i++) p[i] = v_set(0);
}

static void kernel_embed(const void *args, const struct cpu_worker *w)
{
    const struct hip_embed *e = args;
    struct cpu_range rows = cpu_part(w, e->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        check(e->tokens[i] >= 0 && (uint32_t)e->tokens[i] < e->vocab);
        memcpy(e->y + i * e->width, e->table + (size_t)e->tokens[i] * e->width, e->width * sizeof(float));
    }
}

static void kernel_embed_grad(const void *args, const struct cpu_worker *w)
{
    const struct hip_embed_grad *e = args;
    struct cpu_range part = cpu_part(w, e->width, 16);
    if (part.from == part.to) return;
    for (size_t i = 0; i < e->rows; i++) {
        check(e->tokens[i] >= 0 && (uint32_t)e->tokens[i] < e->vocab);
        const float *dy = e->dy + i * e->width;
        float *to = e->dtable + (size_t)e->tokens[i] * e->width;
        for (size_t j = part.from; j < part.to; j += W) {
            size_t n = left(part.to, j);
            v_store_n(to + j, v_add(v_load_n(to + j, n), v_load_n(dy + j, n)), n);
        }
    }
}

// Row-reduce of a row, or of its squares.
INLINE float row_total(const float *x, size_t width, bool squares)
{
    vf p[V_PARTIALS];
    partials_clear(p);
    for (size_t j = 0; j < width; j += 32) {
        for (size_t v = 0; v < V_PARTIALS; v++) {
            if (j + v * W >= width) break;
            size_t n = left(width, j + v * W);
            vf e = v_load_n(x + j + v * W, n);
            p[v] = squares ? v_fma_n(e, e, p[v], n) : v_add_n(p[v], e, n);
        }
    }
    return v_tree(p);
}

// One row of the norm; y may be x, or NULL. Returns rstd.
INLINE float norm_row(const float *x, const float *weight, float *y, size_t width, float eps)
{
    vf p[V_PARTIALS];
    partials_clear(p);
    for (size_t j = 0; j < width; j += 32) {
        for (size_t v = 0; v < V_PARTIALS; v++) {
            if (j + v * W >= width) break;
            size_t n = left(width, j + v * W);
            vf e = v_load_n(x + j + v * W, n);
            p[v] = v_fma_n(e, e, p[v], n);
        }
    }
    float rstd = 1.0f / sqrtf(v_tree(p) / (float)width + eps);
    for (size_t j = 0; y && j < width; j += W) {
        size_t n = left(width, j);
        v_store_n(y + j, v_mul(v_mul(v_load_n(x + j, n), v_set(rstd)), v_load_n(weight + j, n)), n);
    }
    return rstd;
}

static void kernel_norm(const void *args, const struct cpu_worker *w)
{
    const struct hip_norm *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++)
        a->rstd[i] = norm_row(a->x + i * a->width, a->weight, a->y ? a->y + i * a->width : NULL, a->width, a->eps);
}

// `add` may be NULL; dx may be dy or add.
INLINE void norm_grad_row(const float *dy, const float *x, const float *weight, float rstd, const float *add, float *dx,
                          size_t width, bool means)
{
    const vf mean = v_set(means ? row_total(x, width, false) / (float)width : 0);
    vf p[V_PARTIALS], all[V_PARTIALS];
    partials_clear(p);
    partials_clear(all);
    for (size_t j = 0; j < width; j += 32) {
        for (size_t v = 0; v < V_PARTIALS; v++) {
            size_t at = j + v * W;
            if (at >= width) break;
            size_t n = left(width, at);
            vf t = v_mul(v_load_n(dy + at, n), v_load_n(weight + at, n));
            p[v] = v_fma_n(t, v_sub(v_load_n(x + at, n), mean), p[v], n);
            if (means) all[v] = v_add_n(all[v], t, n);
        }
    }
    const vf minus_c = v_set(-(((rstd * rstd) * rstd) * (v_tree(p) / (float)width)));
    const vf level = v_set(means ? v_tree(all) / (float)width : 0);
    for (size_t j = 0; j < width; j += W) {
        size_t n = left(width, j);
        vf t = v_mul(v_load_n(dy + j, n), v_load_n(weight + j, n));
        vf y = v_fma(v_sub(v_load_n(x + j, n), mean), minus_c, v_mul(v_sub(t, level), v_set(rstd)));
        if (add) y = v_add(v_load_n(add + j, n), y);
        v_store_n(dx + j, y, n);
    }
}

// Columns [j, j + 4 W) of the weight's gradient, over all rows.
static void norm_grad_weight(const struct hip_norm_grad *a, size_t j, size_t to)
{
    vf sum[4], acc[4];
    for (size_t v = 0; v < 4; v++) {
        size_t at = j + v * W;
        sum[v] = a->accumulate && at < to ? v_load_n(a->dweight + at, left(to, at)) : v_set(0);
    }
    for (size_t i = 0; i < a->rows;) {
        size_t end = a->rows - i < HIP_CHUNK ? a->rows : i + HIP_CHUNK;
        bool first = i == 0 && !a->accumulate;
        for (size_t v = 0; v < 4; v++) acc[v] = v_set(0);
        for (; i < end; i++) {
            for (size_t v = 0; v < 4; v++) {
                size_t at = j + v * W;
                if (at >= to) break;
                vf x = v_mul(v_load_n(a->x + i * a->width + at, left(to, at)), v_set(a->rstd[i]));
                acc[v] = v_fma(v_load_n(a->dy + i * a->width + at, left(to, at)), x, acc[v]);
            }
        }
        for (size_t v = 0; v < 4; v++) sum[v] = first ? acc[v] : v_add(sum[v], acc[v]);
    }
    for (size_t v = 0; v < 4; v++) {
        size_t at = j + v * W;
        if (at < to) v_store_n(a->dweight + at, sum[v], left(to, at));
    }
}

static void kernel_norm_grad(const void *args, const struct cpu_worker *w)
{
    const struct hip_norm_grad *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1), columns = cpu_part(w, a->width, 16);
    for (size_t j = columns.from; a->dweight && j < columns.to; j += 4 * W) norm_grad_weight(a, j, columns.to);
    for (size_t i = rows.from; i < rows.to; i++) {
        const size_t at = i * a->width;
        const float *add = a->add ? a->add + at : NULL;
        if (a->means)
            norm_grad_row(a->dy + at, a->x + at, a->weight, a->rstd[i], add, a->dx + at, a->width, true);
        else
            norm_grad_row(a->dy + at, a->x + at, a->weight, a->rstd[i], add, a->dx + at, a->width, false);
    }
}

static void kernel_head_norm(const void *args, const struct cpu_worker *w)
{
    const struct hip_head_norm *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        for (float *x = a->x + i * a->ld, *end = x + (size_t)a->heads * a->head_dim; x < end; x += a->head_dim)
            (void)norm_row(x, a->weight, x, a->head_dim, a->eps);
    }
}

// Sums in chunks of HIP_CHUNK rows, as norm_grad_weight does.
static void head_norm_grad_weight(const struct hip_head_norm_grad *a, struct cpu_range part)
{
    const size_t dim = a->head_dim;
    float normed[HIP_MAX_HEAD_DIM], sum[HIP_MAX_HEAD_DIM];
    for (size_t i = 0; i < a->rows;) {
        const size_t end = a->rows - i < HIP_CHUNK ? a->rows : i + HIP_CHUNK;
        const bool first = i == 0 && !a->accumulate;
        memset(sum, 0, sizeof sum);
        for (; i < end; i++) {
            for (size_t at = i * a->ld, stop = at + a->heads * dim; at < stop; at += dim) {
                const vf rstd = v_set(norm_row(a->x + at, a->weight, normed, dim, a->eps));
                for (size_t j = part.from; j < part.to; j += W) {
                    const size_t n = left(part.to, j);
                    const vf x = v_mul(v_load_n(a->x + at + j, n), rstd);
                    v_store_n(sum + j, v_fma(v_load_n(a->dy + at + j, n), x, v_load_n(sum + j, n)), n);
                }
            }
        }
        for (size_t j = part.from; j < part.to; j++) a->dweight[j] = first ? sum[j] : a->dweight[j] + sum[j];
    }
}

static void kernel_head_norm_grad(const void *args, const struct cpu_worker *w)
{
    const struct hip_head_norm_grad *a = args;
    if (a->dweight) {
        check(a->head_dim <= HIP_MAX_HEAD_DIM);
        head_norm_grad_weight(a, cpu_part(w, a->head_dim, 16));
        return;
    }
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    const size_t dim = a->head_dim;
    float *normed = w->scratch;
    check(dim <= CPU_SCRATCH);
    for (size_t i = rows.from; i < rows.to; i++) {
        for (size_t at = i * a->ld, end = at + a->heads * dim; at < end; at += dim) {
            const float rstd = norm_row(a->x + at, a->weight, normed, dim, a->eps);
            norm_grad_row(a->dy + at, a->x + at, a->weight, rstd, NULL, a->dy + at, dim, false);
        }
    }
}

static void kernel_bias(const void *args, const struct cpu_worker *w)
{
    const struct hip_bias *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        float *x = a->x + i * a->ld;
        for (size_t j = 0; j < a->width; j += W) {
            size_t n = left(a->width, j);
            v_store_n(x + j, v_add(v_load_n(x + j, n), v_load_n(a->bias + j, n)), n);
        }
    }
}

static void kernel_rotate(const void *args, const struct cpu_worker *w)
{
    const struct hip_rotate *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    const size_t half = (a->turned ? a->turned : a->head_dim) / 2;
    for (size_t i = rows.from; i < rows.to; i++) {
        size_t position = a->positions ? (size_t)a->positions[i] : a->first + i % a->context;
        const float *cosines = a->cosines + position * half, *sines = a->sines + position * half;
        for (size_t h = 0; h < a->heads; h++) {
            float *x = a->x + i * a->ld + h * a->head_dim;
            for (size_t j = 0; j < half; j += W) {
                size_t n = left(half, j);
                vf c = v_load_n(cosines + j, n), s = v_load_n(sines + j, n);
                if (a->inverse) s = v_neg(s);
                vf p = v_load_n(x + j, n), q = v_load_n(x + half + j, n);
                v_store_n(x + j, v_fma(p, c, v_neg(v_mul(q, s))), n);
                v_store_n(x + half + j, v_fma(q, c, v_mul(p, s)), n);
            }
        }
    }
}

INLINE vf v_gated(vf gate, vf up)
{
    return v_mul(v_mul(gate, v_sigmoid(gate)), up);
}

// The gate's gradient, from that of its activation and from the sigmoid s.
INLINE vf v_gate_grad(vf through, vf s, vf slope)
{
    return v_mul(through, v_mul(s, v_fma(slope, v_sub(v_set(1), s), v_set(1))));
}

static void kernel_swiglu(const void *args, const struct cpu_worker *w)
{
    const struct hip_swiglu *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        const float *gate = a->gate + i * a->ld, *up = a->up + i * a->ld;
        float *y = a->y + i * a->width;
        for (size_t j = 0; j < a->width; j += W) {
            size_t n = left(a->width, j);
            v_store_n(y + j, v_gated(v_load_n(gate + j, n), v_load_n(up + j, n)), n);
        }
    }
}

// Step function: 1 for x >= 0, else +0. It saturates because no negative x occurs above -2^-100.
INLINE vf v_reaches(vf x)
{
    return v_max(v_set(0), v_min(v_set(1), v_fma(x, v_set(0x1p100f), v_set(1))));
}

// Gradients for `clamped` of struct hip_activate.
INLINE void clamped_grad(vf d, vf g, vf u, vf *dgate, vf *dup)
{
    const vf most = v_set(HIP_CLAMP_MOST), one = v_set(1), x = v_min(most, g), z = v_mul(x, v_set(HIP_CLAMP_SLOPE));
    const vf open = v_add(v_max(v_set(-HIP_CLAMP_MOST), v_min(most, u)), one), s = v_sigmoid(z);
    *dup = v_mul(v_mul(d, v_mul(x, s)), v_mul(v_reaches(v_sub(most, u)), v_reaches(v_add(u, most))));
    *dgate = v_mul(v_mul(v_mul(d, open), v_mul(s, v_fma(z, v_sub(one, s), one))), v_reaches(v_sub(most, g)));
}

static void kernel_swiglu_grad(const void *args, const struct cpu_worker *w)
{
    const struct hip_swiglu_grad *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    const vf one = v_set(1.0f);
    for (size_t i = rows.from; i < rows.to; i++) {
        const float *gate = a->gate + i * a->ld, *up = a->up ? a->up + i * a->ld : NULL, *dy = a->dy + i * a->width;
        float *dgate = a->dgate + i * a->ld, *dup = up ? a->dup + i * a->ld : NULL;
        for (size_t j = 0; j < a->width; j += W) {
            size_t n = left(a->width, j);
            vf g = v_load_n(gate + j, n), u = up ? v_load_n(up + j, n) : one, d = v_load_n(dy + j, n), through;
            if (a->clamped) {
                clamped_grad(d, g, u, &g, &through);
                v_store_n(dgate + j, g, n);
                v_store_n(dup + j, through, n);
                continue;
            }
            vf z = g, slope = g;  // factor of the gradient of z
            if (a->gelu) {
                const vf square = v_mul(g, g);
                z = v_mul(g, v_fma(square, v_set(HIP_GELU_CUBE), v_set(HIP_GELU_ONE)));
                slope = v_mul(g, v_fma(square, v_set(HIP_GELU_SLOPE), v_set(HIP_GELU_ONE)));
            }
            vf s = v_sigmoid(z);
            if (dup) v_store_n(dup + j, v_mul(d, v_mul(g, s)), n);
            v_store_n(dgate + j, v_gate_grad(v_mul(d, u), s, slope), n);
        }
    }
}

static void kernel_layer_norm(const void *args, const struct cpu_worker *w)
{
    const struct hip_layer_norm *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        const float *x = a->x + i * a->width;
        float *y = a->y + i * a->width;
        const vf mean = v_set(row_total(x, a->width, false) / (float)a->width);
        for (size_t j = 0; j < a->width; j += W) {
            size_t n = left(a->width, j);
            v_store_n(y + j, v_sub(v_load_n(x + j, n), mean), n);
        }
        const float scale = 1.0f / sqrtf(row_total(y, a->width, true) / (float)a->width + a->eps);
        const vf rstd = v_set(scale);
        if (a->rstd) a->rstd[i] = scale;
        for (size_t j = 0; j < a->width; j += W) {
            size_t n = left(a->width, j);
            const vf x_hat = v_mul(v_load_n(y + j, n), rstd);
            v_store_n(y + j, v_fma(x_hat, v_load_n(a->weight + j, n), v_load_n(a->bias + j, n)), n);
        }
    }
}

static void kernel_activate(const void *args, const struct cpu_worker *w)
{
    const struct hip_activate *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        const float *in = a->x + i * a->ld, *up = a->up ? a->up + i * a->ld : NULL;
        float *y = a->y + i * a->width;
        for (size_t j = 0; j < a->width; j += W) {
            size_t n = left(a->width, j);
            vf x = v_load_n(in + j, n), u = up ? v_load_n(up + j, n) : v_set(0);
            if (a->clamped) {
                x = v_min(v_set(HIP_CLAMP_MOST), x);
                u = v_add(v_max(v_set(-HIP_CLAMP_MOST), v_min(v_set(HIP_CLAMP_MOST), u)), v_set(1));
            }
            vf z = a->clamped ? v_mul(x, v_set(HIP_CLAMP_SLOPE)) : x;
            if (a->gelu) z = v_mul(x, v_fma(v_mul(x, x), v_set(HIP_GELU_CUBE), v_set(HIP_GELU_ONE)));
            x = v_mul(x, v_sigmoid(z));
            v_store_n(y + j, up ? v_mul(x, u) : x, n);
        }
    }
}

static void kernel_scatter(const void *args, const struct cpu_worker *w)
{
    const struct hip_scatter *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        const float *x = a->x + i * a->width;
        float *y = a->y + (size_t)a->to[i] * a->width;
        for (size_t j = 0; j < a->width; j += W) {
            size_t n = left(a->width, j);
            v_store_n(y + j, v_fma(v_set(a->factors[i]), v_load_n(x + j, n), v_load_n(y + j, n)), n);
        }
    }
}

// Maximum of x[0 .. count - 1].
INLINE float row_max(const float *x, size_t count)
{
    vf m = v_set(x[0]);
    for (size_t j = 0; j < count; j += W) {
        size_t n = left(count, j);
        m = v_max_n(m, v_load_n(x + j, n), n);
    }
    return v_largest(m);
}

// y = exp(x - m); returns the sum by row-reduce.
INLINE float row_exp(const float *x, float *y, size_t count, float m)
{
    vf p[V_PARTIALS];
    partials_clear(p);
    for (size_t j = 0; j < count; j += 32) {
        for (size_t v = 0; v < V_PARTIALS; v++) {
            size_t at = j + v * W;
            if (at >= count) break;
            size_t n = left(count, at);
            vf e = v_exp(v_sub(v_load_n(x + at, n), v_set(m)));
            v_store_n(y + at, e, n);
            p[v] = v_add_n(p[v], e, n);
        }
    }
    return v_tree(p);
}

static void kernel_cross_entropy(const void *args, const struct cpu_worker *w)
{
    const struct hip_cross_entropy *a = args;
    struct cpu_range rows = cpu_part(w, a->rows, 1);
    for (size_t i = rows.from; i < rows.to; i++) {
        const float *x = a->logits + i * a->vocab;
        float *d = a->dlogits ? a->dlogits + i * a->vocab : NULL;
        int32_t target = a->targets[i];
        if (target < 0) {
            a->losses[i] = 0;
            if (d) memset(d, 0, a->vocab * sizeof *d);
            continue;
        }
        check((uint32_t)target < a->vocab && a->vocab <= CPU_SCRATCH);
        float *e = d ? d : w->scratch;
        float m = row_max(x, a->vocab), hit = x[target];
        float z = row_exp(x, e, a->vocab, m);
        a->losses[i] = hip_math_log(z) - (hit - m);
        if (!d) continue;
        float at_target = (e[target] / z - 1.0f) * a->scale;
        for (size_t j = 0; j < a->vocab; j += W) {
            size_t n = left(a->vocab, j);
            v_store_n(d + j, v_mul(v_div(v_load_n(e + j, n), v_set(z)), v_set(a->scale)), n);
        }
        d[target] = at_target;
    }
}
