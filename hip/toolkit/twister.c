#include "hip/toolkit/twister.h"

enum { MIDDLE = 397 };

void twister_seed(struct twister *t, uint32_t seed)
{
    t->oldest = 0;
    t->words[0] = seed;
    for (uint32_t i = 1; i < TWISTER_WORDS; i++)
        t->words[i] = 1812433253 * (t->words[i - 1] ^ t->words[i - 1] >> 30) + i;
}

uint32_t twister_draw(struct twister *t)
{
    const uint32_t i = t->oldest, next = (i + 1) % TWISTER_WORDS;
    const uint32_t joined = (t->words[i] & 0x80000000) | (t->words[next] & 0x7fffffff);
    uint32_t x = t->words[i] = t->words[(i + MIDDLE) % TWISTER_WORDS] ^ joined >> 1 ^ (joined & 1 ? 0x9908b0df : 0);
    t->oldest = next;
    x ^= x >> 11;
    x ^= x << 7 & 0x9d2c5680;
    x ^= x << 15 & 0xefc60000;
    return x ^ x >> 18;
}
