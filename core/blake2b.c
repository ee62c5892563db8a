#include "core/blake2b.h"

#include <stdbool.h>
#include <string.h>

enum { BLOCK = 128, WORDS = 8, ROUNDS = 12 };

static const uint64_t start[WORDS] = {0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b, 0xa54ff53a5f1d36f1,
                                      0x510e527fade682d1, 0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179};

static const uint8_t order[10][16] = {
    {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, {14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3},
    {11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4}, {7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8},
    {9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13}, {2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9},
    {12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11}, {13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10},
    {6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5}, {10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0}};

static uint64_t rotate(uint64_t x, int by)
{
    return x >> by | x << (64 - by);
}

__attribute__((always_inline)) static inline void mix(uint64_t v[16], int a, int b, int c, int d, uint64_t x,
                                                      uint64_t y)
{
    v[a] += v[b] + x;
    v[d] = rotate(v[d] ^ v[a], 32);
    v[c] += v[d];
    v[b] = rotate(v[b] ^ v[c], 24);
    v[a] += v[b] + y;
    v[d] = rotate(v[d] ^ v[a], 16);
    v[c] += v[d];
    v[b] = rotate(v[b] ^ v[c], 63);
}

static void compress(uint64_t h[WORDS], const uint8_t *block, uint64_t counted, bool last)
{
    uint64_t v[16], m[16];
    _Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "a block's words are read as they lie");
    memcpy(m, block, sizeof m);
    memcpy(v, h, WORDS * sizeof *h);
    memcpy(v + WORDS, start, sizeof start);
    v[12] ^= counted;
    if (last) v[14] = ~v[14];
        // Unrolled, the words stay in registers.
#pragma GCC unroll 12
    for (int round = 0; round < ROUNDS; round++) {
        const uint8_t *s = order[round % 10];
#pragma GCC unroll 4
        for (int i = 0; i < 4; i++) mix(v, i, 4 + i, 8 + i, 12 + i, m[s[2 * i]], m[s[2 * i + 1]]);
#pragma GCC unroll 4
        for (int i = 0; i < 4; i++)
            mix(v, i, 4 + (i + 1) % 4, 8 + (i + 2) % 4, 12 + (i + 3) % 4, m[s[8 + 2 * i]], m[s[9 + 2 * i]]);
    }
    for (int i = 0; i < WORDS; i++) h[i] ^= v[i] ^ v[i + WORDS];
}

struct blake2b blake2b_begin(void)
{
    struct blake2b s = {0};
    memcpy(s.words, start, sizeof start);
    s.words[0] ^= 0x01010000 ^ 32;
    return s;
}

// A full block waits, since the last one is marked.
void blake2b_add(struct blake2b *s, const void *data, size_t size)
{
    for (const uint8_t *p = data; size;) {
        if (s->used == BLOCK) compress(s->words, s->block, s->counted, false);
        s->used %= BLOCK;
        const size_t now = size < BLOCK - s->used ? size : BLOCK - s->used;
        memcpy(s->block + s->used, p, now);
        s->used += now, s->counted += now, p += now, size -= now;
    }
}

void blake2b_end(struct blake2b *s, uint8_t out[32])
{
    memset(s->block + s->used, 0, BLOCK - s->used);
    compress(s->words, s->block, s->counted, true);
    for (int i = 0; i < 32; i++) out[i] = (uint8_t)(s->words[i / 8] >> (8 * (i % 8)));
}

void blake2b_256(uint8_t out[32], const void *data, size_t size)
{
    struct blake2b s = blake2b_begin();
    blake2b_add(&s, data, size);
    blake2b_end(&s, out);
}
