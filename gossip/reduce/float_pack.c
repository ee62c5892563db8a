#include "gossip/reduce/float_pack.h"

#include <string.h>

#include "core/check.h"
#include "core/cpu.h"
#include "gossip/reduce/float_blocks.h"

enum {
    PACKED_HEAD = 12,
    SIZE_STEPS = 64,   // a padded size is a multiple of this part of the tensor ..
    LEAST_STEPS = 24,  // .. and has at least so many, as a dense gradient under bf16 autocast does
    GROWTH_MAX = 7,    // by unpacking: a partial sum of zeros, with a rest in place of its padding
    WIDTH_SAMPLES = 4,
};

static const struct float_block_coder *fastest_coder(void)
{
#ifdef __x86_64__
    if (cpu_has_avx2()) return &float_blocks_avx2;
#endif
    return &float_blocks_baseline;
}

// ---- packing ----

// Packs the first blocks that aren't zero in both ways.
static uint32_t better_width(struct slice floats, uint32_t divisor)
{
    const struct float_block_coder *coder = fastest_coder();
    const size_t step = FLOAT_BLOCK * sizeof(float);
    uint8_t packed[FLOAT_BLOCK_ROOM];
    size_t wide = 0, narrow = 0;
    for (size_t at = 0, samples = 0; at + step <= floats.size && samples < WIDTH_SAMPLES; at += step) {
        bool has_gap;
        const size_t bytes = coder->pack(floats.data + at, 4, divisor, packed, &has_gap);
        if (bytes == 1) continue;
        wide += bytes;
        narrow += coder->pack(floats.data + at, 2, divisor, packed, &has_gap);
        narrow += coder->pack(floats.data + at + step / 2, 2, divisor, packed, &has_gap);
        samples++;
    }
    return narrow < wide ? 2 : 4;
}

struct packed_sizes {
    size_t blocks, block_bytes;
    size_t dense_blocks, dense_bytes;  // those without a run of zeros
    size_t other_bytes;
};

static size_t padded_size(const struct packed_sizes *s, size_t tensor_bytes, size_t least_bytes)
{
    size_t step = (tensor_bytes + SIZE_STEPS - 1) / SIZE_STEPS, bytes = s->block_bytes;
    const size_t least = step * LEAST_STEPS > least_bytes ? step * LEAST_STEPS : least_bytes;
    if (bytes + s->other_bytes <= least) return least;
    if (!s->dense_blocks)
        step = least;
    else if (s->dense_bytes * s->blocks / s->dense_blocks > bytes)
        bytes = s->dense_bytes * s->blocks / s->dense_blocks;
    return (bytes + s->other_bytes + step - 1) / step * step;
}

size_t float_pack(const struct float_packing *how, struct slice floats, struct slice rest, uint8_t *out)
{
    const struct float_block_coder *coder = fastest_coder();
    const size_t plain = floats.size + rest.size, tensor_bytes = floats.size >> how->is_partial_sum;
    check(plain <= UINT32_MAX && how->divisor >= 1 && how->divisor <= UINT16_MAX);
    if (tensor_bytes <= how->least_bytes) return 0;
    const uint32_t width = how->width ? how->width : better_width(floats, how->divisor);
    const size_t step = (size_t)FLOAT_BLOCK * width, odd = floats.size % step;
    struct packed_sizes s = {.blocks = floats.size / step, .other_bytes = PACKED_HEAD + odd + rest.size};
    struct writer w = writer_over(out, plain);
    write_u32(&w, (uint32_t)plain);
    write_u32(&w, (uint32_t)s.blocks);
    write_u16(&w, (uint16_t)width);
    write_u16(&w, (uint16_t)how->divisor);
    for (size_t i = 0; i < s.blocks && !w.overflowed; i++) {
        uint8_t last[FLOAT_BLOCK_ROOM];
        bool has_gap;
        uint8_t *to = plain - w.size < sizeof last ? last : out + w.size;
        const size_t bytes = coder->pack(floats.data + i * step, width, how->divisor, to, &has_gap);
        if (to == last)
            write_bytes(&w, last, bytes);
        else
            w.size += bytes;
        s.block_bytes += bytes;
        s.dense_blocks += !has_gap;
        s.dense_bytes += has_gap ? 0 : bytes;
    }
    write_bytes(&w, floats.data + floats.size - odd, odd);
    if (rest.size) write_bytes(&w, rest.data, rest.size);
    const size_t padded = padded_size(&s, tensor_bytes, how->least_bytes);
    if (w.overflowed || padded >= plain) return 0;
    memset(out + w.size, 0, padded - w.size);
    return padded;
}

// ---- unpacking ----

size_t float_unpacked_size(struct slice packed)
{
    struct reader r = reader_over(packed.data, packed.size);
    const size_t bytes = read_u32(&r);
    return packed.size >= PACKED_HEAD && bytes <= GROWTH_MAX * packed.size ? bytes : 0;
}

bool float_unpack(struct slice packed, uint8_t *out, size_t bytes)
{
    const struct float_block_coder *coder = fastest_coder();
    struct reader r = reader_over(packed.data, packed.size);
    if (packed.size < PACKED_HEAD || read_u32(&r) != bytes) return false;
    const size_t blocks = read_u32(&r);
    const uint32_t width = read_u16(&r), divisor = read_u16(&r);
    const size_t step = (size_t)FLOAT_BLOCK * width;
    const bool has_width = width == 2 || width == 4 || width == 8;
    if (!has_width || !divisor || blocks * step > bytes) return false;
    struct slice left = {packed.data + PACKED_HEAD, packed.size - PACKED_HEAD};
    uint8_t last[2 * FLOAT_BLOCK_ROOM] = {0};
    bool reads_copy = false;
    for (size_t i = 0; i < blocks; i++) {
        // The coder checks no bounds, so it reads the last blocks from a copy with room behind it.
        if (left.size < FLOAT_BLOCK_ROOM && !reads_copy) {
            left.data = memcpy(last, left.data, left.size);
            reads_copy = true;
        }
        const size_t used = coder->unpack(left.data, width, divisor, out + i * step);
        if (!used || used > left.size) return false;
        left = (struct slice){left.data + used, left.size - used};
    }
    if (bytes - blocks * step > left.size) return false;
    memcpy(out + blocks * step, left.data, bytes - blocks * step);
    return true;
}
