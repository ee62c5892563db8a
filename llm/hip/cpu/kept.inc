// KV cache with 16 or 8 bits (llm/hip/kept.h): keys and values are rounded on insertion, and unpacked for each tile of
// queries.
#include "llm/hip/kept.h"

#define KEPT_FUNCTION INLINE
#include "llm/hip/kept_round.h"

// Rounds up to 32 elements and stores them `step` apart.
static void kept_round(enum hip_kept type, const float *x, size_t count, void *out, size_t step, uint16_t *scale)
{
    if (type == HIP_KEPT_F16) {
        for (size_t i = 0; i < count; i++) ((uint16_t *)out)[i * step] = kept_half(x[i]);
        return;
    }
    float most = 0;
    for (size_t i = 0; i < count; i++) {
        const float size = kept_number(kept_bits(x[i]) & 0x7fffffff);
        most = size > most ? size : most;
    }
    *scale = kept_half(most / 127.0f);
    const float s = kept_float(*scale);
    for (size_t i = 0; i < count; i++) ((int8_t *)out)[i * step] = kept_byte(x[i], s);
}

INLINE uint8_t *kept_chunk(const struct hip_attend *a, size_t position, size_t kv, size_t size)
{
    return (uint8_t *)(a->chunks[position / HIP_CHUNK] + a->at) + kv * size;
}

static void kept_remember(const struct hip_attend *a, enum hip_kept type, size_t row, size_t kv)
{
    const struct hip_kept_head at = hip_kept_head(type, a->head_dim);
    const size_t dim = a->head_dim, blocks = (dim + HIP_KEPT_BLOCK - 1) / HIP_KEPT_BLOCK,
                 each = type == HIP_KEPT_F16 ? 2 : 1;
    const size_t inside = (a->first + row) % HIP_CHUNK, panel = inside / HIP_PANEL, in_panel = inside % HIP_PANEL;
    const float *k = a->k + row * a->ld + kv * dim, *v = a->v + row * a->ld + kv * dim;
    uint8_t *chunk = kept_chunk(a, a->first + row, kv, at.size);
    uint16_t *key_scales = (uint16_t *)(void *)(chunk + at.key_scales) + panel * blocks * HIP_PANEL + in_panel;
    uint16_t *value_scales = (uint16_t *)(void *)(chunk + at.value_scales) + inside;
    for (size_t d = 0; d < dim; d += HIP_KEPT_BLOCK) {
        const size_t count = dim - d < HIP_KEPT_BLOCK ? dim - d : HIP_KEPT_BLOCK, block = d / HIP_KEPT_BLOCK;
        kept_round(type, k + d, count, chunk + ((panel * dim + d) * HIP_PANEL + in_panel) * each, HIP_PANEL,
                   key_scales + block * HIP_PANEL);
        kept_round(type, v + d, count, chunk + at.values + (inside * dim + d) * each, 1,
                   value_scales + block * HIP_CHUNK);
    }
}

// Converts W numbers to binary32, exactly.
#if W == 16
INLINE vf kept_load_halves(const uint16_t *p)
{
    return _mm512_cvtph_ps(_mm256_loadu_si256((const __m256i *)(const void *)p));
}
INLINE vf kept_load_bytes(const int8_t *p)
{
    return _mm512_cvtepi32_ps(_mm512_cvtepi8_epi32(_mm_loadu_si128((const __m128i *)(const void *)p)));
}
#elif W == 8
INLINE vf kept_load_halves(const uint16_t *p)
{
    return _mm256_cvtph_ps(_mm_loadu_si128((const __m128i *)(const void *)p));
}
INLINE vf kept_load_bytes(const int8_t *p)
{
    return _mm256_cvtepi32_ps(_mm256_cvtepi8_epi32(_mm_loadl_epi64((const __m128i *)(const void *)p)));
}
#elif W == 4
INLINE vf kept_load_halves(const uint16_t *p)
{
    return vcvt_f32_f16(vreinterpret_f16_u16(vld1_u16(p)));
}
INLINE vf kept_load_bytes(const int8_t *p)
{
    int8_t all[8] = {0};
    memcpy(all, p, 4);
    return vcvtq_f32_s32(vmovl_s16(vget_low_s16(vmovl_s8(vld1_s8(all)))));
}
#else
INLINE vf kept_load_halves(const uint16_t *p)
{
    return kept_float(*p);
}
INLINE vf kept_load_bytes(const int8_t *p)
{
    return (float)*p;
}
#endif

// Unpacks the keys of the panel that begins at `position`, [element][position].
static void kept_keys(const struct hip_attend *a, enum hip_kept type, size_t position, size_t kv, float *restrict out)
{
    const struct hip_kept_head at = hip_kept_head(type, a->head_dim);
    const size_t dim = a->head_dim, blocks = (dim + HIP_KEPT_BLOCK - 1) / HIP_KEPT_BLOCK;
    const size_t panel = position % HIP_CHUNK / HIP_PANEL;
    const uint8_t *chunk = kept_chunk(a, position, kv, at.size);
    if (type == HIP_KEPT_F16) {
        const uint16_t *halves = (const uint16_t *)(const void *)chunk + panel * dim * HIP_PANEL;
        for (size_t i = 0; i < dim * HIP_PANEL; i += W) v_store(out + i, kept_load_halves(halves + i));
        return;
    }
    const int8_t *keys = (const int8_t *)chunk + panel * dim * HIP_PANEL;
    const uint16_t *scales = (const uint16_t *)(const void *)(chunk + at.key_scales) + panel * blocks * HIP_PANEL;
    vf s[HIP_PANEL / W];
    for (size_t d = 0; d < dim; d++, keys += HIP_PANEL, out += HIP_PANEL) {
        for (size_t i = 0; d % HIP_KEPT_BLOCK == 0 && i < HIP_PANEL / W; i++)
            s[i] = kept_load_halves(scales + d + i * W);
        for (size_t i = 0; i < HIP_PANEL / W; i++) v_store(out + i * W, v_mul(s[i], kept_load_bytes(keys + i * W)));
    }
}

// Unpacks `columns` elements from `d` on of `count` positions' values, [position][TILE_COLUMNS]. They share a scale.
static void kept_values(const struct hip_attend *a, enum hip_kept type, size_t position, size_t count, size_t kv,
                        size_t d, size_t columns, float *restrict out)
{
    const struct hip_kept_head at = hip_kept_head(type, a->head_dim);
    const size_t dim = a->head_dim;
    const uint8_t *chunk = kept_chunk(a, position, kv, at.size), *values = chunk + at.values;
    const uint16_t *scales = (const uint16_t *)(const void *)(chunk + at.value_scales) + d / HIP_KEPT_BLOCK * HIP_CHUNK;
    float s[HIP_CHUNK];
    for (size_t p = 0; type == HIP_KEPT_Q8 && p < count; p += W) v_store(s + p, kept_load_halves(scales + p));
    for (size_t p = 0; p < count; p++, out += TILE_COLUMNS) {
        const uint16_t *halves = (const uint16_t *)(const void *)values + p * dim + d;
        const int8_t *bytes = (const int8_t *)values + p * dim + d;
        if (columns < TILE_COLUMNS) {
            for (size_t i = 0; i < columns; i++)
                out[i] = type == HIP_KEPT_F16 ? kept_float(halves[i]) : s[p] * (float)bytes[i];
            continue;
        }
        for (size_t i = 0; i < TILE_COLUMNS; i += W)
            v_store(out + i, type == HIP_KEPT_F16 ? kept_load_halves(halves + i)
                                                  : v_mul(v_set(s[p]), kept_load_bytes(bytes + i)));
    }
}
