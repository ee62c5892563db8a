// The launches of products with frozen integer matrices, in profiles answer-q8 and lesson-q8.
//
// Weights, keys and values stay on the GPU; keys and values have the type of `serve --cache`. A pass copies tokens
// and their positions to the GPU, and logits back. Its bits are the processor's. This is how a token is written:
//   - Products read a matrix 16 bytes at a time, as it lies in the file: Q4_K and Q5_K directly, other types through
//     shared memory, which AMD's code reads at unaligned addresses; Linux's driver allows that. Adjacent matrices
//     that read the same rows are one product. Rows are quantised to 8 bits once for all matrices that read them;
//     behind an RMSNorm, by the norm's kernel.
//   - Attention takes four kernels for each layer, five above 512 tokens. Each is one launch for all texts of the
//     pass.
//   - Experts are chosen on the GPU, and up to four rows share one reading of an expert. In a pass of more than 64
//     rows the host sorts the rows by expert instead, and waits for the GPU in each layer.
//   - A pass is one graph: one call launches all its kernels, and the host waits once. Kernels read positions and the
//     addresses of caches from the GPU's memory, so a graph serves for 512 tokens, and for any texts of the same
//     number. A pass becomes a graph when it comes for the second time; the latest 16 kinds of passes are kept. If
//     the driver has no graphs (NVIDIA's before CUDA 11.4) or can't make one, the same kernels are launched one by
//     one. So they are on AMD's cards until `hw --test` has passed, since their graphs have replayed stale data. Of a
//     spread model, each peer's layers are a graph, and the cache is `f32`.
//
// Known to cost speed: matrices that `answer-q8` doesn't cover (docs/specs/numerics.md) are unpacked for each pass,
// and for such experts the host chooses once the rows take more experts than there are. Adapters and recurrent layers
// have launches for each text. Tokens are drawn on the host.
#include "core/check.h"
#include "llm/hip/cpu/answer.h"
#include "llm/hip/gpu/gpu.h"

_Static_assert((int)GPU_ANSWER_BLOCK == (int)ANSWER_BLOCK, "one rule");

int32_t gpu_answer_most(const struct llm_stream *s)
{
    if (s->stream.profile == HIP_PROFILE_LESSON_Q8) return LESSON_MOST;
    return s->stream.profile == HIP_PROFILE_ANSWER_Q8 ? ANSWER_MOST : 0;
}

void gpu_answer_round(struct llm_stream *s, struct gpu_answer_quantise *a)
{
    gpu_run(s, GPU_answer_quantise, gpu_blocks((size_t)a->rows * gpu_blocks(a->columns, GPU_ANSWER_BLOCK), GPU_BLOCK),
            1, 1, a);
}

void gpu_answer_few(struct llm_stream *s, struct gpu_answer *a)
{
    static const enum gpu_kernel kernels[2][2] = {{GPU_answer_rows, GPU_answer_row},
                                                  {GPU_answer_pairs_rows, GPU_answer_pairs_row}};
    const struct hip_weight *w = &a->weight;
    const bool pairs = (w->type == HIP_WEIGHT_Q4_K || w->type == HIP_WEIGHT_Q5_K) && (uintptr_t)w->data % 16 == 0;
    const bool one = a->experts ? !a->groups : a->rows == 1;
    a->part_size = w->columns ? (uint32_t)(a->row_size * GPU_ANSWER_PART * GPU_ANSWER_BLOCK / w->columns) : 0;
    gpu_run(s, kernels[pairs][one], gpu_blocks(w->rows, GPU_ANSWER_OUT),
            a->experts ? a->rows : gpu_blocks(a->rows, GPU_ANSWER_ROWS), 1, a);
}

// In an answer, what a norm gives goes into a product: it is quantised on the way.
static bool norm_and_round(struct llm_stream *s, const struct hip_norm *n)
{
    const bool aligned = ((uintptr_t)n->x | (uintptr_t)n->y | (uintptr_t)n->weight) % 16 == 0;
    if (s->stream.profile != HIP_PROFILE_ANSWER_Q8 || n->width % GPU_ANSWER_BLOCK || !aligned) return false;
    struct gpu_answer_norm a = {.of = *n, .most = ANSWER_MOST};
    a.y = gpu_scratch(s, (size_t)n->rows * (n->width / GPU_ANSWER_BLOCK) * sizeof *a.y);
    if (a.y) gpu_run(s, GPU_answer_norm, n->rows, 1, 1, &a);
    s->rounded = (struct gpu_rounded){s->err ? NULL : n->y, n->width, n->rows, n->width, a.most, s->written};
    return true;
}

// Whether scratch memory still has these rows quantised: only products with them were queued since.
static bool is_rounded(const struct llm_stream *s, const struct hip_frozen *f, int32_t most)
{
    const struct gpu_rounded *r = &s->rounded;
    return r->written + 1 == s->written && r->x == f->x && r->ldx == f->ldx && r->rows == f->rows &&
           r->columns == f->weight.columns && r->most == most;
}

static struct gpu_answer_block *round_rows(struct llm_stream *s, const struct hip_frozen *f)
{
    const size_t count = (size_t)f->rows * (f->weight.columns / GPU_ANSWER_BLOCK);
    const int32_t most = gpu_answer_most(s);
    struct gpu_answer_block *x = gpu_scratch(s, count * sizeof *x);
    if (!x) return NULL;
    if (!is_rounded(s, f, most)) {
        struct gpu_answer_quantise a = {f->x, x, f->ldx, f->rows, f->weight.columns, most};
        gpu_answer_round(s, &a);
    }
    s->rounded = (struct gpu_rounded){s->err ? NULL : f->x, f->ldx, f->rows, f->weight.columns, most, s->written};
    return x;
}

bool gpu_plan_answer(struct llm_stream *s, enum hip_kernel k, const void *args)
{
    const struct hip_frozen *f = args;
    if (k == HIP_KERNEL_NORM) return norm_and_round(s, args);
    if (k != HIP_KERNEL_FROZEN || !answer_takes(f->weight.type)) return false;
    if (f->back) {
        if (s->stream.profile == HIP_PROFILE_LESSON_Q8) gpu_tiles_backward(s, f);
        return s->stream.profile == HIP_PROFILE_LESSON_Q8;
    }
    check(f->weight.columns % GPU_ANSWER_BLOCK == 0 && (uintptr_t)f->weight.data % 2 == 0);
    struct gpu_answer a = {.weight = f->weight, .add = f->add, .y = f->y, .ldy = f->ldy, .rows = f->rows};
    a.x = round_rows(s, f);
    a.row_size = hip_weight_row_size(f->weight.type, f->weight.columns);
    if (!a.x) return true;  // out of memory: the stream has the error
    if (f->rows > 2 * GPU_ANSWER_ROWS || !gpu_few_rows_usable(s, f->weight.type))
        gpu_tiles_forward(s, f, a.x);
    else
        gpu_answer_few(s, &a);
    return true;
}
