// Row-wise kernels (embedding, norm, softmax, loss): 32 threads per row, one for each partial of the row reduction, and
// eight rows per block.
#ifndef LLM_HIP_GPU_KERNELS_ROWS_H
#define LLM_HIP_GPU_KERNELS_ROWS_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/target.h"

#define ROWS_A_BLOCK   (GPU_BLOCK / HIP_PARTIALS)
#define ROWS_IN_FLIGHT 16

struct row_place {
    size_t row;
    uint32_t lane;
    float *partials;  // the 32 partials of this row
};

#define ROW_PLACE(name)              \
    GPU_SHARED float all[GPU_BLOCK]; \
    const struct row_place name = row_place_of(all)

GPU_DEVICE struct row_place row_place_of(float *all)
{
    const uint32_t t = gpu_thread();
    return {(size_t)gpu_block_x() * ROWS_A_BLOCK + t / HIP_PARTIALS, t % HIP_PARTIALS,
            all + t / HIP_PARTIALS * HIP_PARTIALS};
}

// Tree reduction over the 32 threads' values. All threads of the block must call it.
GPU_DEVICE float row_sum(const row_place &p, float mine)
{
    p.partials[p.lane] = mine;
    gpu_barrier();
    for (uint32_t h = HIP_PARTIALS / 2; h; h /= 2) {
        if (p.lane < h) p.partials[p.lane] = p.partials[p.lane] + p.partials[p.lane + h];
        gpu_barrier();
    }
    const float s = p.partials[0];
    gpu_barrier();
    return s;
}

GPU_DEVICE float row_max(const row_place &p, float mine)
{
    p.partials[p.lane] = mine;
    gpu_barrier();
    float m = p.partials[0];
    for (uint32_t i = 1; i < HIP_PARTIALS; i++) m = p.partials[i] > m ? p.partials[i] : m;
    gpu_barrier();
    return m;
}

GPU_KERNEL void mycel_embed(hip_embed e)
{
    const size_t at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = at / e.width, j = at % e.width;
    if (row < e.rows) e.y[at] = e.table[(size_t)e.tokens[row] * e.width + j];
}

// Each row of the table has its own thread blocks. They check whether the row is among the tokens, and if so add the
// gradients in the tokens' order.
GPU_KERNEL void mycel_embed_grad(hip_embed_grad e)
{
    GPU_SHARED uint32_t any;
    const int32_t token = (int32_t)gpu_block_x();
    const uint32_t j = gpu_block_y() * GPU_BLOCK + gpu_thread();
    if (gpu_thread() == 0) any = 0;
    gpu_barrier();
    for (size_t i = gpu_thread(); i < e.rows; i += GPU_BLOCK)
        if (e.tokens[i] == token) any = 1;
    gpu_barrier();
    if (!any || j >= e.width) return;
    float *to = e.dtable + (size_t)token * e.width + j;
    float sum = *to;
    for (size_t i = 0; i < e.rows; i++)
        if (e.tokens[i] == token) sum = sum + e.dy[i * e.width + j];
    *to = sum;
}

GPU_KERNEL void mycel_bias(hip_bias a)
{
    const size_t at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = at / a.width, j = at % a.width;
    if (row < a.rows) a.x[row * a.ld + j] = a.x[row * a.ld + j] + a.bias[j];
}

GPU_DEVICE size_t norm_row(size_t row, uint32_t heads, size_t ld, uint32_t width)
{
    return row / heads * ld + row % heads * width;
}

GPU_KERNEL void mycel_norm(gpu_norm a)
{
    ROW_PLACE(p);
    const bool inside = p.row < a.rows;
    const size_t at = norm_row(p.row, a.heads, a.ld, a.width);
    const float *x = a.x + at;
    float s = 0.0f;
    for (uint32_t j = p.lane; inside && j < a.width; j += HIP_PARTIALS) s = gpu_fma(x[j], x[j], s);
    s = row_sum(p, s);
    if (!inside) return;
    const float rstd = 1.0f / gpu_sqrt(s / (float)a.width + a.eps);
    if (a.rstd && p.lane == 0) a.rstd[p.row] = rstd;
    for (uint32_t j = p.lane; a.y && j < a.width; j += HIP_PARTIALS) a.y[at + j] = (x[j] * rstd) * a.weight[j];
}

GPU_KERNEL void mycel_norm_grad(gpu_norm_grad a)
{
    ROW_PLACE(p);
    const bool inside = p.row < a.rows;
    const size_t at = norm_row(p.row, a.heads, a.ld, a.width);
    const float *dy = a.dy + at, *x = a.x + at;
    float s = 0.0f, sum = 0.0f, mean = 0.0f, level = 0.0f;
    if (a.means) {
        for (uint32_t j = p.lane; inside && j < a.width; j += HIP_PARTIALS) sum = sum + x[j];
        mean = row_sum(p, sum) / (float)a.width;
        sum = 0.0f;
        for (uint32_t j = p.lane; inside && j < a.width; j += HIP_PARTIALS) sum = sum + dy[j] * a.weight[j];
        level = row_sum(p, sum) / (float)a.width;
    }
    for (uint32_t j = p.lane; inside && j < a.width; j += HIP_PARTIALS)
        s = gpu_fma(dy[j] * a.weight[j], x[j] - mean, s);
    s = row_sum(p, s);
    if (!inside) return;
    const float rstd = a.rstd[p.row];
    const float minus_c = -(((rstd * rstd) * rstd) * (s / (float)a.width));
    for (uint32_t j = p.lane; j < a.width; j += HIP_PARTIALS) {
        const float t = dy[j] * a.weight[j];
        const float y = gpu_fma(x[j] - mean, minus_c, (t - level) * rstd);
        a.dx[at + j] = a.add ? a.add[at + j] + y : y;
    }
}

// One chunk of the weight's gradient, one thread per column.
GPU_KERNEL void mycel_norm_weight(gpu_norm_weight a)
{
    const uint32_t j = gpu_block_x() * GPU_BLOCK + gpu_thread(), chunk = gpu_block_y();
    if (j >= a.width) return;
    const size_t each = (size_t)HIP_CHUNK * a.heads, all = (size_t)a.rows * a.heads;
    const size_t from = chunk * each, to = from + each < all ? from + each : all;
    float acc = 0.0f;
    size_t i = from;
    // The sum has a fixed order, but its loads needn't wait for each other.
    for (; a.heads == 1 && i + ROWS_IN_FLIGHT <= to; i += ROWS_IN_FLIGHT) {
        float dy[ROWS_IN_FLIGHT];
        float x[ROWS_IN_FLIGHT];
#pragma unroll
        for (uint32_t r = 0; r < ROWS_IN_FLIGHT; r++) {
            dy[r] = a.dy[(i + r) * a.ld + j];
            x[r] = a.x[(i + r) * a.ld + j] * a.rstd[i + r];
        }
#pragma unroll
        for (uint32_t r = 0; r < ROWS_IN_FLIGHT; r++) acc = gpu_fma(dy[r], x[r], acc);
    }
    for (; i < to; i++) {
        const size_t at = norm_row(i, a.heads, a.ld, a.width) + j;
        acc = gpu_fma(a.dy[at], a.x[at] * a.rstd[i], acc);
    }
    a.partial[(size_t)chunk * a.width + j] = acc;
}

GPU_KERNEL void mycel_chunks(gpu_chunks a)
{
    const size_t each = (size_t)a.m * a.n, i = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread();
    if (i >= each) return;
    const size_t at = i / a.n * a.ldc + i % a.n;
    float sum = a.add ? a.add[at] + a.partial[i] : a.partial[i];
    for (uint32_t chunk = 1; chunk < a.chunks; chunk++) sum = sum + a.partial[chunk * each + i];
    a.c[at] = sum;
}

GPU_KERNEL void mycel_rotate(hip_rotate a)
{
    const size_t half = (a.turned ? a.turned : a.head_dim) / 2, each = a.heads * half;
    const size_t at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = at / each;
    if (row >= a.rows) return;
    const size_t head = at % each / half, j = at % half;
    const size_t position = a.positions ? (size_t)a.positions[row] : a.first + row % a.context;
    float *x = a.x + row * a.ld + head * a.head_dim + j;
    const float c = a.cosines[position * half + j], sine = a.sines[position * half + j], s = a.inverse ? -sine : sine;
    const float p = x[0], q = x[half];
    x[0] = gpu_fma(p, c, -(q * s));
    x[half] = gpu_fma(q, c, p * s);
}

GPU_KERNEL void mycel_swiglu(hip_swiglu a)
{
    const size_t at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = at / a.width, j = at % a.width;
    if (row >= a.rows) return;
    const float g = a.gate[row * a.ld + j];
    a.y[at] = (g * gpu_sigmoid(g)) * a.up[row * a.ld + j];
}

GPU_KERNEL void mycel_swiglu_grad(hip_swiglu_grad a)
{
    const size_t at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = at / a.width, j = at % a.width;
    if (row >= a.rows) return;
    const size_t place = row * a.ld + j;
    const float g = a.gate[place], u = a.up ? a.up[place] : 1.0f, d = a.dy[at];
    if (a.clamped) {
        const float most = HIP_CLAMP_MOST, x = most < g ? most : g, z = x * HIP_CLAMP_SLOPE, s = gpu_sigmoid(z);
        const float below = most < u ? most : u, open = (-most > below ? -most : below) + 1.0f;
        a.dup[place] = (d * (x * s)) * (u <= most && u >= -most ? 1.0f : 0.0f);
        a.dgate[place] = ((d * open) * (s * gpu_fma(z, 1.0f - s, 1.0f))) * (g <= most ? 1.0f : 0.0f);
        return;
    }
    const float s = gpu_sigmoid(a.gelu ? g * gpu_fma(g * g, HIP_GELU_CUBE, HIP_GELU_ONE) : g);
    const float slope = a.gelu ? g * gpu_fma(g * g, HIP_GELU_SLOPE, HIP_GELU_ONE) : g;
    if (a.up) a.dup[place] = d * (g * s);
    a.dgate[place] = (d * u) * (s * gpu_fma(slope, 1.0f - s, 1.0f));
}

GPU_KERNEL void mycel_layer_norm(hip_layer_norm a)
{
    ROW_PLACE(p);
    const size_t at = p.row * a.width;
    const bool there = p.row < a.rows;
    float sum = 0, squares = 0;
    for (uint32_t j = p.lane; there && j < a.width; j += HIP_PARTIALS) sum = sum + a.x[at + j];
    const float mean = row_sum(p, sum) / (float)a.width;
    for (uint32_t j = p.lane; there && j < a.width; j += HIP_PARTIALS) {
        const float d = a.x[at + j] - mean;
        squares = gpu_fma(d, d, squares);
    }
    const float rstd = 1.0f / gpu_sqrt(row_sum(p, squares) / (float)a.width + a.eps);
    if (there && a.rstd && p.lane == 0) a.rstd[p.row] = rstd;
    for (uint32_t j = p.lane; there && j < a.width; j += HIP_PARTIALS)
        a.y[at + j] = gpu_fma((a.x[at + j] - mean) * rstd, a.weight[j], a.bias[j]);
}

GPU_KERNEL void mycel_activate(hip_activate a)
{
    const size_t at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = at / a.width, j = at % a.width;
    if (row >= a.rows) return;
    float x = a.x[row * a.ld + j], up = a.up ? a.up[row * a.ld + j] : 0.0f;
    if (a.clamped) {
        x = HIP_CLAMP_MOST < x ? HIP_CLAMP_MOST : x;
        up = HIP_CLAMP_MOST < up ? HIP_CLAMP_MOST : up;
        up = (-HIP_CLAMP_MOST > up ? -HIP_CLAMP_MOST : up) + 1.0f;
    }
    const float z = a.gelu ? x * gpu_fma(x * x, HIP_GELU_CUBE, HIP_GELU_ONE) : a.clamped ? x * HIP_CLAMP_SLOPE : x;
    const float y = x * gpu_sigmoid(z);
    a.y[at] = a.up ? y * up : y;
}

GPU_KERNEL void mycel_scatter(hip_scatter a)
{
    const size_t at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), row = at / a.width, j = at % a.width;
    if (row >= a.rows) return;
    float *y = a.y + (size_t)a.to[row] * a.width + j;
    *y = gpu_fma(a.factors[row], a.x[at], *y);
}

GPU_KERNEL void mycel_cross_entropy(hip_cross_entropy a)
{
    ROW_PLACE(p);
    const bool inside = p.row < a.rows;
    const int32_t target = inside ? a.targets[p.row] : -1;
    const bool counted = target >= 0;
    const float *x = a.logits + p.row * a.vocab;
    float m = counted ? x[0] : 0.0f;
    for (uint32_t j = p.lane; counted && j < a.vocab; j += HIP_PARTIALS) m = x[j] > m ? x[j] : m;
    m = row_max(p, m);
    const float hit = counted ? x[target] : 0.0f;
    float z = 0.0f;
    for (uint32_t j = p.lane; counted && j < a.vocab; j += HIP_PARTIALS) z = z + gpu_exp(x[j] - m);
    z = row_sum(p, z);
    if (!inside) return;
    if (p.lane == 0) a.losses[p.row] = counted ? gpu_log(z) - (hit - m) : 0.0f;
    if (!a.dlogits) return;
    float *d = a.dlogits + p.row * a.vocab;
    for (uint32_t j = p.lane; j < a.vocab; j += HIP_PARTIALS) {
        const float part = counted ? gpu_exp(x[j] - m) / z : 0.0f;
        d[j] = !counted ? 0.0f : ((int32_t)j == target ? part - 1.0f : part) * a.scale;
    }
}

// ---- softmax of attention: layer l has the strides l / inner, l % inner ----

GPU_DEVICE size_t softmax_row(size_t row, uint32_t context, uint32_t inner, size_t outer, size_t layer)
{
    const size_t l = row / context;
    return (l / inner * outer + l % inner * layer + row % context) * context;
}

GPU_KERNEL void mycel_softmax(gpu_softmax a)
{
    ROW_PLACE(p);
    const bool inside = p.row < a.rows;
    const uint32_t end = inside ? (uint32_t)(p.row % a.context) + 1 : 0;
    const uint32_t hidden = a.window && a.window < end ? end - a.window : 0, visible = end - hidden;
    float *s = a.scores + (inside ? softmax_row(p.row, a.context, a.inner, a.outer, a.layer) : 0);
    for (uint32_t j = p.lane; j < hidden; j += HIP_PARTIALS) s[j] = 0.0f;
    s += hidden;
    float m = inside ? s[0] * a.scale : 0.0f;
    for (uint32_t j = p.lane; j < visible; j += HIP_PARTIALS) {
        const float t = s[j] * a.scale;
        m = t > m ? t : m;
    }
    m = row_max(p, m);
    const float sink = inside && a.sinks ? a.sinks[p.row / a.context % a.inner * a.group] : m;
    m = sink > m ? sink : m;
    float z = 0.0f;
    for (uint32_t j = p.lane; j < visible; j += HIP_PARTIALS) z = z + gpu_exp(s[j] * a.scale - m);
    z = row_sum(p, z);
    if (a.sinks) z = z + gpu_exp(sink - m);
    for (uint32_t j = p.lane; inside && j < a.context - hidden; j += HIP_PARTIALS)
        s[j] = j < visible ? gpu_exp(s[j] * a.scale - m) / z : 0.0f;
}

GPU_KERNEL void mycel_softmax_grad(gpu_softmax_grad a)
{
    ROW_PLACE(p);
    const bool inside = p.row < a.rows;
    const uint32_t visible = inside ? (uint32_t)(p.row % a.context) + 1 : 0;
    float *probs = a.probs + (inside ? softmax_row(p.row, a.context, a.inner, a.outer, a.layer) : 0);
    const float *g = a.g + p.row * a.context;
    float r = 0.0f;
    for (uint32_t j = p.lane; j < visible; j += HIP_PARTIALS) r = gpu_fma(probs[j], g[j], r);
    r = row_sum(p, r);
    for (uint32_t j = p.lane; j < visible; j += HIP_PARTIALS) probs[j] = (probs[j] * (g[j] - r)) * a.scale;
}

// ---- whole tensors ----

GPU_KERNEL void mycel_reduce(gpu_reduce a)
{
    ROW_PLACE(p);
    const size_t from = p.row * HIP_TENSOR_ROW;
    const size_t to = from + HIP_TENSOR_ROW < a.count ? from + HIP_TENSOR_ROW : a.count;
    float s = 0.0f;
#pragma unroll 8
    for (size_t i = from + p.lane; i < to; i += HIP_PARTIALS) s = a.squares ? gpu_fma(a.x[i], a.x[i], s) : s + a.x[i];
    s = row_sum(p, s);
    if (from < a.count && p.lane == 0) a.out[p.row] = s;
}

#endif
