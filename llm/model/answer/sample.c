#include "llm/model/answer/sample.h"

#include <math.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/hip/math.h"
#include "llm/model/config.h"

enum { TOKENS_MAX = 1 << 18, BLOCK = 256, LANES = 16 };
enum { BIN_SHIFT = 18, BINS = (0x3f800000 >> BIN_SHIFT) + 1 };  // of likelihoods' bits; the last one is that of 1

// Of the likeliest token. 2^18 tokens of this weight fit 64 bits.
#define WEIGHT_MOST 0x1p44f

enum core_err sampling_check(const struct sampling *s)
{
    const bool good = s->temperature >= 0 && isfinite(s->temperature) && s->top_p > 0 && s->top_p <= 1 &&
                      s->min_p >= 0 && s->min_p <= 1;
    return good ? CORE_ERR_OK : CORE_ERR_USAGE;
}

// Whether all are numbers: the exponent's bits aren't all set. As integers, which compilers take several at a time.
static bool all_finite(const float *logits, uint32_t count)
{
    uint32_t odd = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t bits;
        memcpy(&bits, &logits[i], sizeof bits);
        odd |= ((bits & 0x7f800000u) + 0x00800000u) & 0x80000000u;
    }
    return !odd;
}

enum core_err sample_likeliest(const float *logits, uint32_t count, uint32_t *token)
{
    float most[LANES], best = logits[0];
    uint32_t i = 0;
    if (!all_finite(logits, count)) return CORE_ERR_NON_FINITE;
    for (uint32_t k = 0; k < LANES; k++) most[k] = best;
    for (; i + LANES <= count; i += LANES)
        for (uint32_t k = 0; k < LANES; k++) most[k] = logits[i + k] > most[k] ? logits[i + k] : most[k];
    for (uint32_t k = 0; k < LANES; k++) best = most[k] > best ? most[k] : best;
    for (; i < count; i++) best = logits[i] > best ? logits[i] : best;
    for (*token = 0; logits[*token] != best;) ++*token;
    return CORE_ERR_OK;
}

static int likeliest_first(const void *a, const void *b)
{
    const struct sample_candidate *x = a, *y = b;
    if (x->weight != y->weight) return x->weight < y->weight ? 1 : -1;
    return (x->token > y->token) - (x->token < y->token);
}

// Keeps the first candidates that together have `share` of `total`; returns how many.
static uint32_t keep_share(struct sample_candidate *room, uint32_t count, double share, uint64_t total)
{
    const uint64_t wanted = (uint64_t)(share * (double)total);
    uint64_t sum = 0;
    uint32_t kept = 0;
    qsort(room, count, sizeof *room, likeliest_first);
    while (kept < count && (kept == 0 || sum < wanted)) sum += room[kept++].weight;
    return kept;
}

static uint64_t weight_of(float likelihood)
{
    return (uint64_t)(int64_t)(likelihood * WEIGHT_MOST);
}

// Among all tokens, most of which are passed in blocks.
static uint32_t draw_any(const float *likelihoods, uint32_t count, uint64_t random)
{
    uint64_t blocks[TOKENS_MAX / BLOCK] = {0}, total = 0;
    for (uint32_t i = 0; i < count; i++) blocks[i / BLOCK] += weight_of(likelihoods[i]);
    for (uint32_t b = 0; b <= (count - 1) / BLOCK; b++) total += blocks[b];
    uint64_t point = (uint64_t)(((unsigned __int128)random * total) >> 64);
    uint32_t i = 0;
    for (; point >= blocks[i / BLOCK]; i += BLOCK) point -= blocks[i / BLOCK];
    for (; point >= weight_of(likelihoods[i]); i++) point -= weight_of(likelihoods[i]);
    return i;
}

// At least `most` tokens have this weight or more, and not many more.
static uint64_t weight_of_likeliest(const float *likelihoods, uint32_t count, uint32_t most)
{
    uint32_t times[BINS] = {0}, sum = 0, bits, bin = BINS;
    float least;
    for (uint32_t i = 0; i < count; i++) {
        memcpy(&bits, &likelihoods[i], sizeof bits);
        times[bits >> BIN_SHIFT]++;
    }
    while (sum < most) sum += times[--bin];
    bits = bin << BIN_SHIFT;
    memcpy(&least, &bits, sizeof least);
    return weight_of(least);
}

// The `top_k` likeliest, of these the share, of these those that are likely enough.
static uint32_t keep_likeliest(const struct sampling *s, const float *likelihoods, uint32_t count,
                               struct sample_candidate *room)
{
    const uint64_t floor = weight_of_likeliest(likelihoods, count, s->top_k);
    uint64_t total = 0;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t weight = weight_of(likelihoods[i]);
        if (weight && weight >= floor) room[kept++] = (struct sample_candidate){weight, i};
    }
    qsort(room, kept, sizeof *room, likeliest_first);
    if (kept > s->top_k) kept = s->top_k;
    for (uint32_t i = 0; i < kept; i++) total += room[i].weight;
    if (s->top_p < 1) kept = keep_share(room, kept, (double)s->top_p, total);
    const uint64_t least = (uint64_t)((double)s->min_p * (double)room[0].weight);
    while (room[kept - 1].weight < least) kept--;
    return kept;
}

static uint32_t keep_some(const struct sampling *s, const float *likelihoods, uint32_t count,
                          struct sample_candidate *room)
{
    uint64_t total = 0, most = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t weight = weight_of(likelihoods[i]);
        total += weight;
        most = weight > most ? weight : most;
    }
    // Tokens below this have, all together, less than the share that goes: no need to sort them.
    const uint64_t gone = s->top_p < 1 ? (uint64_t)((1.0 - (double)s->top_p) * (double)total) / count : 0;
    const uint64_t least = (uint64_t)((double)s->min_p * (double)most), floor = gone > least ? gone : least;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t weight = weight_of(likelihoods[i]);
        if (weight && weight >= floor) room[kept++] = (struct sample_candidate){weight, i};
    }
    check(kept > 0);
    return s->top_p < 1 ? keep_share(room, kept, (double)s->top_p, total) : kept;
}

uint32_t sample_draw(const struct sampling *s, const float *likelihoods, uint32_t count, uint64_t random,
                     struct sample_candidate *room)
{
    check(count > 0 && count <= TOKENS_MAX);
    const bool few = s->top_k && s->top_k < count;
    if (!few && s->top_p == 1 && s->min_p == 0) return draw_any(likelihoods, count, random);
    const uint32_t kept = (few ? keep_likeliest : keep_some)(s, likelihoods, count, room);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < kept; i++) sum += room[i].weight;
    uint64_t point = (uint64_t)(((unsigned __int128)random * sum) >> 64);
    for (uint32_t i = 0; i < kept; i++) {
        if (point < room[i].weight) return room[i].token;
        point -= room[i].weight;
    }
    check(false);
    return 0;
}

uint32_t sample_byte(const float *logits, uint32_t count, uint32_t likeliest, float temperature, uint32_t random)
{
    double weights[CONFIG_VOCAB], total = 0;
    check(count <= CONFIG_VOCAB);
    if (!(temperature > 0)) return likeliest;
    for (uint32_t i = 0; i < count; i++) {
        weights[i] = (double)hip_math_exp((logits[i] - logits[likeliest]) / temperature);
        total += weights[i];
    }
    double point = (double)random * 0x1p-32 * total;
    for (uint32_t i = 0; i < count; i++) {
        if (point < weights[i]) return i;
        point -= weights[i];
    }
    return likeliest;
}
