// Plain twin of the block decoders (gossip/reduce/float_blocks.h), written from the format in float_pack.h, one number
// at a time.
#ifndef TESTS_FLOAT_TWIN_H
#define TESTS_FLOAT_TWIN_H

#include <string.h>

#include "core/check.h"
#include "core/cpu.h"
#include "gossip/reduce/float_blocks.h"

static const uint8_t *twin_plane(const uint8_t *in, uint8_t plane[256])
{
    const int mode = *in++, bits = mode - 32;
    memset(plane, 0, 256);
    for (int pair = 0; pair < mode && mode < 32; pair++, in += 2) plane[in[0]] = in[1];
    if (mode < 32) return in;
    if (!memchr("\1\2\3\4\6\10", bits, 6)) return NULL;
    for (int size = 8, done = 0; size; size /= 2) {
        if (!(bits & size)) continue;
        for (int place = 0; place < 256; place++) {
            const int bit = place / 32 * size;
            plane[place] |= (uint8_t)((in[bit / 8 * 32 + place % 32] >> bit % 8) % (1 << size) << done);
        }
        in += (size_t)32 * size;
        done += size;
    }
    for (int place = 0; place < 256 && bits < 8; place++)
        if (plane[place] == (1 << bits) - 1) plane[place] = *in++;
    return in;
}

static uint32_t twin_reversed(uint8_t byte)
{
    uint32_t reversed = 0;
    for (int bit = 0; bit < 8; bit++) reversed = reversed << 1 | (byte >> bit & 1);
    return reversed;
}

static uint32_t twin_scaled(uint32_t bits, uint32_t zigzag, uint32_t divisor)
{
    float value;
    memcpy(&value, &bits, sizeof value);
    value *= 1.0f / (float)divisor;
    memcpy(&bits, &value, sizeof bits);
    return zigzag % 2 ? bits - (zigzag + 1) / 2 : bits + zigzag / 2;
}

static uint64_t twin_double(uint64_t top, uint64_t tail)
{
    uint64_t exponent = (tail % 8 * 256 + (top >> 23) % 256 + 896) % 2048;
    if (exponent == 0 || exponent == 896) exponent = 896 - exponent;
    return top >> 31 << 63 | exponent << 52 | top % (1 << 23) << 29 | tail >> 3;
}

static size_t twin_block(const uint8_t *packed, uint32_t width, uint32_t divisor, uint8_t *floats)
{
    const uint8_t flags = packed[0], *in = packed + 2;
    const bool is_scaled = flags & 4;
    uint8_t planes[9][256] = {{0}};
    memset(floats, 0, (size_t)256 * width);
    if (!flags) return 1;
    if (flags > 7 || flags % 2 == 0 || (is_scaled && width == 2)) return 0;
    for (uint32_t k = 0; k < width + is_scaled && in; k++) in = twin_plane(in, planes[k]);
    for (size_t i = 0; i < 256; i++) {
        const size_t at = width == 2 ? i % 128 * 2 + i / 128 : i % 64 * 4 + i / 64;
        const uint32_t exponent = flags & 2 && !planes[0][at] ? 0 : (uint8_t)(packed[1] - planes[0][at]);
        uint64_t bits = planes[1][at] % 2u << 15 | exponent << 7 | planes[1][at] / 2u, tail = 0;
        if (width > 2) bits = bits << 16 | twin_reversed(planes[2][at]) << 8;
        if (is_scaled)
            bits = twin_scaled((uint32_t)bits, planes[3][at] + 256u * planes[4][at], divisor);
        else
            bits |= twin_reversed(planes[3][at]);
        for (int k = 4; k < 8; k++) tail = tail << 8 | twin_reversed(planes[k + is_scaled][at]);
        if (width == 8) bits = twin_double(bits, tail);
        memcpy(floats + i * width, &bits, width);
    }
    return in ? (size_t)(in - packed) : 0;
}

static const struct float_block_coder *widest_coder(void)
{
#ifdef __x86_64__
    if (cpu_has_avx2()) return &float_blocks_avx2;
#endif
    return &float_blocks_baseline;
}

// Each decoder reads any FLOAT_BLOCK_ROOM bytes as the twin does. Returns as they do.
static size_t check_decoders(const uint8_t *packed, uint32_t width, uint32_t divisor, uint8_t *floats)
{
    const struct float_block_coder *coders[] = {&float_blocks_baseline, widest_coder()};
    const size_t used = twin_block(packed, width, divisor, floats);
    for (int i = 0; i < 2; i++) {
        uint8_t theirs[8 * FLOAT_BLOCK];
        check(coders[i]->unpack(packed, width, divisor, theirs) == used);
        check(!used || memcmp(theirs, floats, (size_t)width * FLOAT_BLOCK) == 0);
    }
    return used;
}

// The encoders write the same bytes for a block, which give it back. Returns its flags.
static uint8_t check_encoders(const uint8_t *floats, uint32_t width, uint32_t divisor)
{
    uint8_t packed[2][FLOAT_BLOCK_ROOM] = {{0}}, restored[8 * FLOAT_BLOCK];
    bool has_gap;
    const size_t bytes = float_blocks_baseline.pack(floats, width, divisor, packed[0], &has_gap);
    check(widest_coder()->pack(floats, width, divisor, packed[1], &has_gap) == bytes);
    check(memcmp(packed[0], packed[1], bytes) == 0);
    check(check_decoders(packed[0], width, divisor, restored) == bytes);
    check(memcmp(restored, floats, (size_t)width * FLOAT_BLOCK) == 0);
    return packed[0][0];
}

#endif
