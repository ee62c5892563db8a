// Experts that the device chooses (struct hip_experts). A pair is a row with one of its experts; pairs are ordered by
// row, then by expert.
#ifndef LLM_HIP_GPU_KERNELS_EXPERTS_H
#define LLM_HIP_GPU_KERNELS_EXPERTS_H

#include "llm/hip/gpu/gpu_args.h"
#include "llm/hip/gpu/kernels/target.h"

// What expert `e` is ranked by. A search for the largest takes a NaN as soon as all before it are taken, so it ranks as
// the least of these.
GPU_DEVICE float experts_key(const float *scores, uint32_t e)
{
    if (scores[e] == scores[e]) return scores[e];
    float least = __builtin_inff();
    for (uint32_t i = 0; i < e; i++) least = scores[i] < least ? scores[i] : least;
    return least;
}

// A thread block per row, a thread per expert: it is taken if few enough others come before it.
GPU_KERNEL void mycel_experts_choose(gpu_experts_choose a)
{
    GPU_SHARED float scores[GPU_EXPERTS_MAX], keys[GPU_EXPERTS_MAX], weights[GPU_EXPERTS_MAX], most;
    GPU_SHARED uint32_t taken[GPU_EXPERTS_MAX];
    const hip_routing &r = a.by;
    const uint32_t t = gpu_thread(), row = gpu_block_x();
    const float *routes = r.routes + row * r.ld;
    for (uint32_t e = t; e < r.experts; e += GPU_BLOCK) {
        const float score = r.apart ? gpu_sigmoid(routes[e]) : routes[e];
        scores[e] = r.biases ? score + r.biases[e] : score;
    }
    gpu_barrier();
    for (uint32_t e = t; e < r.experts; e += GPU_BLOCK) keys[e] = experts_key(scores, e);
    gpu_barrier();
    for (uint32_t e = t; e < r.experts; e += GPU_BLOCK) {
        uint32_t before = 0;
        for (uint32_t i = 0; i < r.experts; i++) before += keys[i] > keys[e] || (keys[i] == keys[e] && i < e);
        taken[e] = before < r.used;
        if (!before) most = routes[e];
    }
    gpu_barrier();
    for (uint32_t e = t; e < r.experts; e += GPU_BLOCK) {
        if (!taken[e]) continue;
        uint32_t k = 0;
        for (uint32_t i = 0; i < e; i++) k += taken[i];
        a.which[row * r.used + k] = e;
        weights[k] = r.apart ? gpu_sigmoid(routes[e]) : gpu_exp(routes[e] - most);
    }
    gpu_barrier();
    for (uint32_t k = t; k < r.used; k += GPU_BLOCK) {
        float sum = 0.0f;
        for (uint32_t i = 0; i < r.used; i++) sum = sum + weights[i];
        const float weight = r.apart ? weights[k] / (sum + 1e-20f) * r.scale : weights[k] / sum;
        a.factors[row * r.used + k] = r.scales ? weight * r.scales[a.which[row * r.used + k]] : weight;
    }
    if (t || !r.shared_rows) return;
    r.shared_rows[row] = (int32_t)row;
    r.shared_factors[row] = r.shared_whole ? 1.0f : gpu_sigmoid(routes[r.experts]);
}

// A thread per pair. Every GPU_ANSWER_ROWS-th pair of an expert leads a group: itself and the next ones.
GPU_KERNEL void mycel_experts_group(gpu_experts_group a)
{
    const uint32_t pair = gpu_block_x() * GPU_BLOCK + gpu_thread();
    if (pair >= a.pairs) return;
    const uint32_t expert = a.which[pair];
    uint32_t before = 0, count = 0, *group = a.groups + pair * GPU_ANSWER_ROWS;
    for (uint32_t i = 0; i < pair; i++) before += a.which[i] == expert;
    for (uint32_t i = pair; before % GPU_ANSWER_ROWS == 0 && i < a.pairs && count < GPU_ANSWER_ROWS; i++)
        if (a.which[i] == expert) group[count++] = i;
    while (count < GPU_ANSWER_ROWS) group[count++] = GPU_NO_ROW;
}

GPU_KERNEL void mycel_experts_bias(gpu_experts_bias a)
{
    const uint32_t j = gpu_block_x() * GPU_BLOCK + gpu_thread(), pair = gpu_block_y();
    if (j < a.width) a.x[pair * a.ld + j] = a.x[pair * a.ld + j] + a.biases[(size_t)a.which[pair] * a.width + j];
}

GPU_KERNEL void mycel_experts_sum(gpu_experts_sum a)
{
    const uint32_t j = gpu_block_x() * GPU_BLOCK + gpu_thread();
    const size_t row = gpu_block_y();
    if (j >= a.width) return;
    float y = a.y[row * a.width + j];
    for (size_t pair = row * a.used; pair < (row + 1) * a.used; pair++)
        y = gpu_fma(a.factors[pair], a.x[pair * a.width + j], y);
    a.y[row * a.width + j] = y;
}

#endif
