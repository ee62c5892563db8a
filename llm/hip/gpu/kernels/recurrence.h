// Recurrence kernels (gated delta rule): one thread per column, which processes all rows in order.
#ifndef LLM_HIP_GPU_KERNELS_RECURRENCE_H
#define LLM_HIP_GPU_KERNELS_RECURRENCE_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/target.h"

GPU_KERNEL void mycel_pick(hip_pick a)
{
    const size_t each = (size_t)a.heads * a.width, at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread();
    const size_t row = at / each, h = at % each / a.width, j = at % a.width;
    if (row < a.rows) a.y[row * a.ldy + at % each] = a.x[row * a.ldx + h * a.stride + j];
}

GPU_KERNEL void mycel_gate(hip_gate a)
{
    const size_t each = (size_t)a.heads * a.width, at = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread();
    const size_t row = at / each, h = at % each / a.width, j = at % a.width;
    if (row >= a.rows) return;
    const float g = a.gates[row * a.ldg + h * a.stride + j], s = gpu_sigmoid(g);
    a.y[at] = a.y[at] * (a.silu ? g * s : s);
}

GPU_KERNEL void mycel_convolve(hip_convolve a)
{
    const size_t c = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), past = a.width - 1;
    if (c >= a.columns) return;
    for (size_t i = 0; i < a.rows; i++) {
        float sum = 0.0f;
        for (size_t k = 0; k < a.width; k++) {
            const float x = i + k < past ? a.before[(i + k) * a.columns + c] : a.x[(i + k - past) * a.columns + c];
            sum = gpu_fma(a.weight[c * a.width + k], x, sum);
        }
        a.y[i * a.columns + c] = sum * gpu_sigmoid(sum);
    }
    for (size_t k = 0; k < past; k++) {
        const size_t i = a.rows + k;
        a.before[k * a.columns + c] = i < past ? a.before[i * a.columns + c] : a.x[(i - past) * a.columns + c];
    }
}

GPU_KERNEL void mycel_delta(hip_delta a)
{
    const size_t c = (size_t)gpu_block_x() * GPU_BLOCK + gpu_thread(), dim = a.dim, h = c / dim;
    if (h >= a.heads) return;
    const size_t key = (a.beside ? h / (a.heads / a.key_heads) : h % a.key_heads) * dim;
    float *state = a.state + h * dim * dim + c % dim;
    for (size_t i = 0; i < a.rows; i++) {
        const float *q = a.q + i * a.ld + key, *k = a.k + i * a.ld + key;
        const size_t at = i * a.heads + h;
        const float x = a.forgets[at] + a.bias[h];
        const float kept = gpu_exp(a.decay[h] * (x > 20.0f ? x : gpu_log(1.0f + gpu_exp(x))));
        float known = 0.0f, y = 0.0f;
        for (size_t d = 0; d < dim; d++) known = gpu_fma(state[d * dim] * kept, k[d], known);
        const float change = (a.v[i * a.ld + c] - known) * (1.0f / (1.0f + gpu_exp(-a.writes[at])));
        for (size_t d = 0; d < dim; d++) {
            const float s = gpu_fma(k[d], change, state[d * dim] * kept);
            state[d * dim] = s;
            y = gpu_fma(s, q[d], y);
        }
        a.y[i * a.heads * dim + c] = y;
    }
}

#endif
