// The launches of attention with a KV cache (kernels/attend.h).
#include "core/check.h"
#include "llm/hip/gpu/gpu.h"

void gpu_plan_attend(struct llm_stream *s, const struct hip_attend *a, enum hip_kept type)
{
    check(a->rows && a->head_dim <= HIP_MAX_HEAD_DIM && a->kv_heads && a->heads % a->kv_heads == 0);
    // With `places`, grids and arguments stay the same until the longest text needs another chunk.
    const uint32_t chunks = gpu_blocks(a->places ? a->longest : a->first + a->rows, HIP_CHUNK);
    const uint32_t width = a->heads * a->head_dim;
    const uint32_t tiles = a->rows * gpu_blocks(a->heads / a->kv_heads, GPU_ATTEND_QUERIES);
    struct gpu_attend g = {.of = *a, .type = type, .head = hip_kept_head(type, a->head_dim), .partial = a->y};
    g.of.longest = 0;
    g.pitch = (size_t)chunks * HIP_CHUNK;
    const size_t scores = (size_t)a->rows * a->heads * g.pitch;
    const size_t partial = chunks > 1 ? (size_t)chunks * a->rows * width : 0;
    const size_t floats = scores + partial + partial % 2;  // places are aligned to 8
    g.scores = gpu_scratch(s, floats * sizeof(float) + a->rows * sizeof *a->places);
    if (!g.scores) return;
    if (partial) g.partial = g.scores + scores;
    if (!a->places) {
        struct gpu_attend_places p = {(struct hip_place *)(void *)(g.scores + floats), a->chunks, a->rows, a->first};
        gpu_run(s, GPU_attend_places, gpu_blocks(a->rows, GPU_BLOCK), 1, 1, &p);
        g.of.places = p.places;
    }
    gpu_run(s, GPU_attend_keep, gpu_blocks((size_t)a->rows * a->kv_heads * a->head_dim, GPU_BLOCK), 1, 1, &g);
    gpu_run(s, GPU_attend_scores, tiles, gpu_blocks(g.pitch, GPU_BLOCK), a->kv_heads, &g);
    gpu_run(s, GPU_attend_softmax, a->rows * a->heads, 1, 1, &g);
    const uint32_t parts = gpu_blocks(a->head_dim, GPU_BLOCK), part = gpu_blocks(a->head_dim, parts);
    gpu_run(s, GPU_attend_values, gpu_blocks(tiles, GPU_BLOCK / part) * parts, a->kv_heads, chunks, &g);
    if (!partial) return;
    struct gpu_chunks c = {.partial = g.partial, .c = a->y, .ldc = width, .m = a->rows, .n = width, .chunks = chunks};
    gpu_run(s, GPU_chunks, gpu_blocks((size_t)a->rows * width, GPU_BLOCK), 1, 1, &c);
}
