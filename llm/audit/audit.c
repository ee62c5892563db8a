/* A stranger's check of a mycel record: who taught a language model, on which data, and is the work what they say?
 *
 *     cc -O2 audit.c -o audit && ./audit RECORD
 *
 * A mesh of people trains a model without anybody in charge. `mycel record export` writes what they signed into a
 * folder, the record. This program checks that folder without trusting the mesh, the record's author or mycel: it was
 * written from mycel's documents alone, shares no line with it, and needs nothing but a C compiler. It is meant to be
 * read from top to bottom, in an afternoon:
 *
 *      1  Failures        one way to say that something is wrong, and where
 *      2  Hashes          SHA-256, SHA-512 and BLAKE2b
 *      3  Signatures      Ed25519
 *      4  Files           bounded reading of bytes that somebody else wrote
 *      5  People          the mesh's charter, and who belongs to it
 *      6  The log         every entry, in order, under one root
 *      7  The run         what members sign: description, commits, manifests
 *      8  Audits          how members check each other
 *      9  The decisions   each has its quorum, and follows from those before; the council's, too
 *     10  Arithmetic      sums and products that give the same bits on every machine
 *     11  The model       its parameters, and the file of a frozen one
 *     12  A step          losses and gradients
 *     13  A part          a trainer's work in a round, computed again
 *     14  Receipts        who gave an answer
 *     15  The story       what is proven, and what is only claimed
 *     16  Public runs     strangers train, and stewards count only unanimous results
 *     17  The program     its arguments, and the order of the checks
 *
 * Its exit status is 0 if all is right, 6 if something is wrong, and 2 if it can't tell. In docs/specs,
 * record-check.md has the rules, record-format.md, run-format.md and wire-format.md the bytes, replay.md and
 * numerics.md the arithmetic, and public-runs.md all of chapter 16. Integers in files are little-endian, unless a
 * comment says otherwise.
 */

/* A product and a sum are rounded one after the other, unless we say otherwise (10). */
#ifdef __clang__
#pragma STDC FP_CONTRACT OFF
#elif defined __GNUC__
#pragma GCC optimize("O3", "fp-contract=off")
#endif

#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- 1  Failures ----------------------------------------------------------------------------------------------------
 *
 * Every byte of a record is somebody's claim. The first one that doesn't hold ends the program, with a sentence that
 * names the file or the height. `place` is what is being read at that moment.
 */

enum { EXIT_WHOLE = 0, EXIT_UNABLE = 2, EXIT_WRONG = 6 };

static char place[200];

static void at(const char *format, ...)
{
    va_list values;
    va_start(values, format);
    vsnprintf(place, sizeof place, format, values);
    va_end(values);
}

/* The record is wrong: somebody changed it, or it never was what it claims. */
static void wrong(const char *format, ...)
{
    va_list values;
    va_start(values, format);
    fflush(stdout);
    fprintf(stderr, "WRONG: %s: ", place);
    vfprintf(stderr, format, values);
    fprintf(stderr, "\n");
    va_end(values);
    exit(EXIT_WRONG);
}

/* The record may be right, but this program can't tell. */
static void unable(const char *format, ...)
{
    va_list values;
    va_start(values, format);
    fflush(stdout);
    fprintf(stderr, "Can't check %s: ", place);
    vfprintf(stderr, format, values);
    fprintf(stderr, "\n");
    va_end(values);
    exit(EXIT_UNABLE);
}

/* Zeros. Callers multiply sizes of a record as 64 bits, since in a browser a size_t has 32. */
static void *allocate(uint64_t size)
{
    void *memory = size > SIZE_MAX / 2 ? 0 : calloc(1, size ? (size_t)size : 1);
    if (!memory) unable("there are no %llu bytes of memory for it", (unsigned long long)size);
    return memory;
}

/* Makes room for one more in an array that has `count` elements, and that only this function allocates. */
static void *grow(void *array, size_t count, size_t size)
{
    if (count & (count - 1)) return array;
    array = count < SIZE_MAX / 4 / size ? realloc(array, (2 * count + 1) * size) : 0;
    if (!array) unable("out of memory for it");
    return array;
}

static void sort(void *array, size_t count, size_t size, int (*compare)(const void *, const void *))
{
    if (count) qsort(array, count, size, compare);
}

/* ---- 2  Hashes ------------------------------------------------------------------------------------------------------
 *
 * A hash stands for bytes: nobody can find two texts with the same one. The log uses SHA-256 and signatures need
 * SHA-512 (FIPS 180-4); everything else in a mesh is BLAKE2b-256 (RFC 7693). All three begin with the same eight
 * numbers, the first 64 bits of the fractions of the square roots of the first primes. `mix` has those of 80 cube
 * roots; SHA-256 takes the upper halves of both.
 */

static const uint64_t start[8] = {
    0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b, 0xa54ff53a5f1d36f1,
    0x510e527fade682d1, 0x9b05688c2b3e6c1f, 0x1f83d9abfb41bd6b, 0x5be0cd19137e2179,
};

static const uint64_t mix[80] = {
    0x428a2f98d728ae22, 0x7137449123ef65cd, 0xb5c0fbcfec4d3b2f, 0xe9b5dba58189dbbc, 0x3956c25bf348b538,
    0x59f111f1b605d019, 0x923f82a4af194f9b, 0xab1c5ed5da6d8118, 0xd807aa98a3030242, 0x12835b0145706fbe,
    0x243185be4ee4b28c, 0x550c7dc3d5ffb4e2, 0x72be5d74f27b896f, 0x80deb1fe3b1696b1, 0x9bdc06a725c71235,
    0xc19bf174cf692694, 0xe49b69c19ef14ad2, 0xefbe4786384f25e3, 0x0fc19dc68b8cd5b5, 0x240ca1cc77ac9c65,
    0x2de92c6f592b0275, 0x4a7484aa6ea6e483, 0x5cb0a9dcbd41fbd4, 0x76f988da831153b5, 0x983e5152ee66dfab,
    0xa831c66d2db43210, 0xb00327c898fb213f, 0xbf597fc7beef0ee4, 0xc6e00bf33da88fc2, 0xd5a79147930aa725,
    0x06ca6351e003826f, 0x142929670a0e6e70, 0x27b70a8546d22ffc, 0x2e1b21385c26c926, 0x4d2c6dfc5ac42aed,
    0x53380d139d95b3df, 0x650a73548baf63de, 0x766a0abb3c77b2a8, 0x81c2c92e47edaee6, 0x92722c851482353b,
    0xa2bfe8a14cf10364, 0xa81a664bbc423001, 0xc24b8b70d0f89791, 0xc76c51a30654be30, 0xd192e819d6ef5218,
    0xd69906245565a910, 0xf40e35855771202a, 0x106aa07032bbd1b8, 0x19a4c116b8d2d0c8, 0x1e376c085141ab53,
    0x2748774cdf8eeb99, 0x34b0bcb5e19b48a8, 0x391c0cb3c5c95a63, 0x4ed8aa4ae3418acb, 0x5b9cca4f7763e373,
    0x682e6ff3d6b2b8a3, 0x748f82ee5defb2fc, 0x78a5636f43172f60, 0x84c87814a1f0ab72, 0x8cc702081a6439ec,
    0x90befffa23631e28, 0xa4506cebde82bde9, 0xbef9a3f7b2c67915, 0xc67178f2e372532b, 0xca273eceea26619c,
    0xd186b8c721c0c207, 0xeada7dd6cde0eb1e, 0xf57d4f7fee6ed178, 0x06f067aa72176fba, 0x0a637dc5a2c898a6,
    0x113f9804bef90dae, 0x1b710b35131c471b, 0x28db77f523047d84, 0x32caab7b40c72493, 0x3c9ebe0a15c9bebc,
    0x431d67c49c100d4c, 0x4cc5d4becb3e42b6, 0x597f299cfc657e2a, 0x5fcb6fab3ad6faec, 0x6c44198c4a475817,
};

static uint64_t read_little(const uint8_t *bytes, int size)
{
    uint64_t value = 0;
    while (size--) value = value << 8 | bytes[size];
    return value;
}

static uint64_t read_big(const uint8_t *bytes, int size)
{
    uint64_t value = 0;
    for (int i = 0; i < size; i++) value = value << 8 | bytes[i];
    return value;
}

static void write_little(uint8_t *bytes, uint64_t value, int size)
{
    for (int i = 0; i < size; i++, value >>= 8) bytes[i] = (uint8_t)value;
}

static void write_big(uint8_t *bytes, uint64_t value, int size)
{
    while (size--) bytes[size] = (uint8_t)value, value >>= 8;
}

static uint32_t turn32(uint32_t x, int by)
{
    return x >> by | x << (32 - by);
}
static uint64_t turn64(uint64_t x, int by)
{
    return x >> by | x << (64 - by);
}

struct sha256 {
    uint32_t state[8];
    uint64_t size; /* of all bytes so far */
    uint8_t block[64];
};

static void sha256_start(struct sha256 *hash)
{
    for (int i = 0; i < 8; i++) hash->state[i] = (uint32_t)(start[i] >> 32);
    hash->size = 0;
}

static void sha256_block(struct sha256 *hash, const uint8_t *block)
{
    uint32_t w[64], s[8];
    for (int i = 0; i < 16; i++) w[i] = (uint32_t)read_big(block + 4 * i, 4);
    for (int i = 16; i < 64; i++) {
        uint32_t a = w[i - 15], b = w[i - 2];
        w[i] =
            w[i - 16] + w[i - 7] + (turn32(a, 7) ^ turn32(a, 18) ^ a >> 3) + (turn32(b, 17) ^ turn32(b, 19) ^ b >> 10);
    }
    memcpy(s, hash->state, sizeof s);
    for (int i = 0; i < 64; i++) {
        uint32_t choice = (s[4] & s[5]) ^ (~s[4] & s[6]), majority = (s[0] & s[1]) ^ (s[0] & s[2]) ^ (s[1] & s[2]);
        uint32_t first =
            s[7] + (turn32(s[4], 6) ^ turn32(s[4], 11) ^ turn32(s[4], 25)) + choice + (uint32_t)(mix[i] >> 32) + w[i];
        uint32_t second = (turn32(s[0], 2) ^ turn32(s[0], 13) ^ turn32(s[0], 22)) + majority;
        memmove(s + 1, s, 7 * sizeof *s);
        s[4] += first;
        s[0] = first + second;
    }
    for (int i = 0; i < 8; i++) hash->state[i] += s[i];
}

static void sha256_add(struct sha256 *hash, const void *data, size_t size)
{
    const uint8_t *bytes = data;
    while (size) {
        size_t used = hash->size % 64, part = 64 - used < size ? 64 - used : size;
        hash->size += part;
        if (part == 64) {
            sha256_block(hash, bytes);
        } else {
            memcpy(hash->block + used, bytes, part);
            if (used + part == 64) sha256_block(hash, hash->block);
        }
        bytes += part, size -= part;
    }
}

static void sha256_end(struct sha256 *hash, uint8_t result[32])
{
    static const uint8_t padding[64] = {0x80};
    uint8_t bits[8];
    write_big(bits, hash->size * 8, 8);
    sha256_add(hash, padding, 1 + (119 - hash->size % 64) % 64);
    sha256_add(hash, bits, 8);
    for (int i = 0; i < 8; i++) write_big(result + 4 * i, hash->state[i], 4);
}

/* SHA-512 works like SHA-256, with words of 64 bits. Only signatures need it, and they sign short texts. */
static void sha512_block(uint64_t state[8], const uint8_t *block)
{
    uint64_t w[80], s[8];
    for (int i = 0; i < 16; i++) w[i] = read_big(block + 8 * i, 8);
    for (int i = 16; i < 80; i++) {
        uint64_t a = w[i - 15], b = w[i - 2];
        w[i] = w[i - 16] + w[i - 7] + (turn64(a, 1) ^ turn64(a, 8) ^ a >> 7) + (turn64(b, 19) ^ turn64(b, 61) ^ b >> 6);
    }
    memcpy(s, state, sizeof s);
    for (int i = 0; i < 80; i++) {
        uint64_t choice = (s[4] & s[5]) ^ (~s[4] & s[6]), majority = (s[0] & s[1]) ^ (s[0] & s[2]) ^ (s[1] & s[2]);
        uint64_t first = s[7] + (turn64(s[4], 14) ^ turn64(s[4], 18) ^ turn64(s[4], 41)) + choice + mix[i] + w[i];
        uint64_t second = (turn64(s[0], 28) ^ turn64(s[0], 34) ^ turn64(s[0], 39)) + majority;
        memmove(s + 1, s, 7 * sizeof *s);
        s[4] += first;
        s[0] = first + second;
    }
    for (int i = 0; i < 8; i++) state[i] += s[i];
}

static void sha512(uint8_t result[64], const uint8_t *bytes, size_t size)
{
    uint64_t state[8];
    uint8_t last[256] = {0};
    size_t whole = size - size % 128, rest = size % 128, end = rest < 112 ? 128 : 256;
    memcpy(state, start, sizeof state);
    for (size_t i = 0; i < whole; i += 128) sha512_block(state, bytes + i);
    if (rest) memcpy(last, bytes + whole, rest);
    last[rest] = 0x80;
    write_big(last + end - 8, (uint64_t)size * 8, 8);
    for (size_t i = 0; i < end; i += 128) sha512_block(state, last + i);
    for (int i = 0; i < 8; i++) write_big(result + 8 * i, state[i], 8);
}

struct blake {
    uint64_t state[8], size;
    uint8_t block[128];
};

static void blake_start(struct blake *hash)
{
    memcpy(hash->state, start, sizeof start);
    hash->state[0] ^= 0x01010020; /* a result of 32 bytes, no key */
    hash->size = 0;
}

static void blake_block(struct blake *hash, const uint8_t *block, int last)
{
    static const uint8_t order[10][16] = {
        {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15}, {14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3},
        {11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4}, {7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8},
        {9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13}, {2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9},
        {12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11}, {13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10},
        {6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5}, {10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0},
    };
    /* four columns of a 4 by 4 square, then its four diagonals */
    static const uint8_t line[8][4] = {{0, 4, 8, 12},  {1, 5, 9, 13},  {2, 6, 10, 14}, {3, 7, 11, 15},
                                       {0, 5, 10, 15}, {1, 6, 11, 12}, {2, 7, 8, 13},  {3, 4, 9, 14}};
    uint64_t v[16], m[16];
    for (int i = 0; i < 16; i++) m[i] = read_little(block + 8 * i, 8);
    memcpy(v, hash->state, sizeof hash->state);
    memcpy(v + 8, start, sizeof start);
    v[12] ^= hash->size;
    if (last) v[14] = ~v[14];
    for (int round = 0; round < 12; round++)
        for (int i = 0; i < 8; i++) {
            const uint8_t *take = order[round % 10] + 2 * i;
            uint64_t *a = v + line[i][0], *b = v + line[i][1], *c = v + line[i][2], *d = v + line[i][3];
            *a += *b + m[take[0]], *d = turn64(*d ^ *a, 32), *c += *d, *b = turn64(*b ^ *c, 24);
            *a += *b + m[take[1]], *d = turn64(*d ^ *a, 16), *c += *d, *b = turn64(*b ^ *c, 63);
        }
    for (int i = 0; i < 8; i++) hash->state[i] ^= v[i] ^ v[i + 8];
}

static void blake_add(struct blake *hash, const void *data, size_t size)
{
    const uint8_t *bytes = data;
    while (size) {
        size_t used = hash->size % 128; /* a full block waits: it may be the last one, which is treated otherwise */
        if (!used && hash->size) blake_block(hash, hash->block, 0);
        size_t part = 128 - used < size ? 128 - used : size;
        memcpy(hash->block + used, bytes, part);
        hash->size += part, bytes += part, size -= part;
    }
}

static void blake_end(struct blake *hash, uint8_t result[32])
{
    size_t used = hash->size % 128;
    if (used || !hash->size) memset(hash->block + used, 0, 128 - used);
    blake_block(hash, hash->block, 1);
    for (int i = 0; i < 4; i++) write_little(result + 8 * i, hash->state[i], 8);
}

static void blake(uint8_t result[32], const void *bytes, size_t size)
{
    struct blake hash;
    blake_start(&hash);
    blake_add(&hash, bytes, size);
    blake_end(&hash, result);
}

/* ---- 3  Signatures --------------------------------------------------------------------------------------------------
 *
 * Ed25519 (RFC 8032): a signature (R, s) of a message by the key A holds if s B = R + h A, where B is a fixed point of
 * a curve, and h is the SHA-512 of R, A and the message. Only somebody who knows a, with A = a B, can find such an s.
 *
 * Coordinates are numbers modulo p = 2^255 - 19. One has ten limbs, in turn of 26 and 25 bits, so that a product of two
 * limbs, and a sum of ten of them times 38, fit into 64 bits.
 */

struct number {
    uint64_t limb[10];
};

static int limb_bits(int i)
{
    return i % 2 ? 25 : 26;
}

/* Carries what is too much for a limb into the next one. The last one's carry counts 2^255, which is 19 modulo p. */
static void number_carry(struct number *x)
{
    uint64_t carry = 0;
    for (int i = 0; i < 10; i++) {
        x->limb[i] += carry;
        carry = x->limb[i] >> limb_bits(i);
        x->limb[i] &= ((uint64_t)1 << limb_bits(i)) - 1;
    }
    x->limb[0] += 19 * carry;
    x->limb[1] += x->limb[0] >> 26;
    x->limb[0] &= ((uint64_t)1 << 26) - 1;
}

static struct number number_add(struct number a, struct number b)
{
    for (int i = 0; i < 10; i++) a.limb[i] += b.limb[i];
    number_carry(&a);
    return a;
}

/* a - b + 4 p: no limb of that is below 0 */
static struct number number_subtract(struct number a, struct number b)
{
    for (int i = 0; i < 10; i++) a.limb[i] += ((uint64_t)4 << limb_bits(i)) - (i ? 4 : 76) - b.limb[i];
    number_carry(&a);
    return a;
}

static struct number number_multiply(struct number a, struct number b)
{
    struct number product;
    for (int k = 0; k < 10; k++) {
        uint64_t low = 0, high = 0;
        for (int i = 0; i <= k; i++) low += a.limb[i] * b.limb[k - i] << (i & (k - i) & 1);
        for (int i = k + 1; i < 10; i++) high += a.limb[i] * b.limb[k + 10 - i] << (i & (k + 10 - i) & 1);
        product.limb[k] = low + 19 * high;
    }
    number_carry(&product);
    return product;
}

static struct number number_small(uint32_t value)
{
    struct number x = {{value}};
    return x;
}

static struct number number_read(const uint8_t bytes[32])
{
    struct number x;
    for (int i = 0, bit = 0; i < 10; bit += limb_bits(i++))
        x.limb[i] = read_little(bytes + bit / 8, i == 9 ? 4 : 5) >> bit % 8 & (((uint64_t)1 << limb_bits(i)) - 1);
    return x;
}

/* The one number below p that stands for x. */
static void number_write(uint8_t bytes[32], struct number x)
{
    number_carry(&x);
    number_carry(&x);
    uint64_t carry = 19; /* x + 19 reaches 2^255 exactly if x isn't below p */
    for (int i = 0; i < 10; i++) carry = (x.limb[i] + carry) >> limb_bits(i);
    x.limb[0] += 19 * carry;
    memset(bytes, 0, 32);
    carry = 0;
    for (int i = 0, bit = 0; i < 10; bit += limb_bits(i++)) {
        uint64_t limb = x.limb[i] + carry;
        carry = limb >> limb_bits(i);
        limb = (limb & (((uint64_t)1 << limb_bits(i)) - 1)) << bit % 8;
        for (int j = bit / 8; limb; j++, limb >>= 8) bytes[j] |= (uint8_t)limb;
    }
}

static int number_equal(struct number a, struct number b)
{
    uint8_t first[32], second[32];
    number_write(first, a);
    number_write(second, b);
    return !memcmp(first, second, 32);
}

/* x to the power of (2^255 - 19 - less) / 2^shift: with (2, 0) 1 / x, with (5, 3) nearly a square root */
static struct number number_power(struct number x, int less, int shift)
{
    struct number result = number_small(1);
    for (int bit = 254; bit >= shift; bit--) {
        int low = 256 - 19 - less; /* the exponent's lowest byte; all other bits are set */
        result = number_multiply(result, result);
        if (bit > 7 || low >> bit & 1) result = number_multiply(result, x);
    }
    return result;
}

/* A point of -x^2 + y^2 = 1 + d x^2 y^2, as x = X / Z, y = Y / Z and T = X Y / Z: adding needs no division. */
struct point {
    struct number x, y, z, t;
};

static struct {
    struct number d, root; /* d = -121665 / 121666; root^2 = -1 */
    struct point base;     /* B: y = 4 / 5, and x is even */
} curve;

/* Adds any two points, equal ones, too. */
static struct point point_add(const struct point *p, const struct point *q)
{
    struct number a = number_multiply(number_subtract(p->y, p->x), number_subtract(q->y, q->x));
    struct number b = number_multiply(number_add(p->y, p->x), number_add(q->y, q->x));
    struct number c = number_multiply(number_multiply(p->t, q->t), number_add(curve.d, curve.d));
    struct number d = number_multiply(p->z, number_add(q->z, q->z));
    struct number e = number_subtract(b, a), f = number_subtract(d, c), g = number_add(d, c), h = number_add(b, a);
    struct point sum = {number_multiply(e, f), number_multiply(g, h), number_multiply(f, g), number_multiply(e, h)};
    return sum;
}

/* The 32 bytes are y and, in the last bit, whether x is odd. False if no point has that y, or y isn't below p. */
static int point_read(struct point *point, const uint8_t bytes[32])
{
    uint8_t again[32];
    struct number y = number_read(bytes), one = number_small(1), square = number_multiply(y, y);
    struct number u = number_subtract(square, one), v = number_add(number_multiply(curve.d, square), one);
    struct number v3 = number_multiply(number_multiply(v, v), v), v7 = number_multiply(number_multiply(v3, v3), v);
    /* x^2 = u / v, so x is u v^3 (u v^7)^((p - 5) / 8), or that times the root of -1 */
    struct number x = number_multiply(number_multiply(u, v3), number_power(number_multiply(u, v7), 5, 3));
    struct number check = number_multiply(v, number_multiply(x, x));
    if (!number_equal(check, u)) {
        x = number_multiply(x, curve.root);
        if (!number_equal(number_multiply(v, number_multiply(x, x)), u)) return 0;
    }
    number_write(again, y);
    if (memcmp(again, bytes, 31) || again[31] != (bytes[31] & 127)) return 0;
    number_write(again, x);
    if ((again[0] & 1) != bytes[31] >> 7) x = number_subtract(number_small(0), x);
    point->x = x, point->y = y, point->z = one, point->t = number_multiply(x, y);
    return 1;
}

static void point_write(uint8_t bytes[32], const struct point *point)
{
    uint8_t x[32];
    struct number inverse = number_power(point->z, 2, 0);
    number_write(x, number_multiply(point->x, inverse));
    number_write(bytes, number_multiply(point->y, inverse));
    bytes[31] |= (uint8_t)(x[0] << 7);
}

static void curve_start(void)
{
    uint8_t base[32];
    struct number two = number_small(2);
    curve.d = number_subtract(number_small(0),
                              number_multiply(number_small(121665), number_power(number_small(121666), 2, 0)));
    /* 2 isn't a square, so 2^((p - 1) / 4) is a root of -1; (p - 1) / 4 is 2 ((p - 5) / 8) + 1 */
    curve.root = number_power(two, 5, 3);
    curve.root = number_multiply(number_multiply(curve.root, curve.root), two);
    number_write(base, number_multiply(number_small(4), number_power(number_small(5), 2, 0)));
    point_read(&curve.base, base);
}

/* The order of B, 2^252 + 27742317777372353535851937790883648493, is where its multiples begin again. */
static const uint64_t order[4] = {0x5812631a5cf5d3ed, 0x14def9dea2f79cd6, 0, 0x1000000000000000};

static int below_order(const uint64_t x[4])
{
    for (int i = 3; i >= 0; i--)
        if (x[i] != order[i]) return x[i] < order[i];
    return 0;
}

/* The remainder of 64 bytes by that order: long division, bit by bit. */
static void reduce(uint64_t x[4], const uint8_t bytes[64])
{
    memset(x, 0, 32);
    for (int bit = 511; bit >= 0; bit--) {
        for (int i = 3; i > 0; i--) x[i] = x[i] << 1 | x[i - 1] >> 63;
        x[0] = x[0] << 1 | (bytes[bit / 8] >> bit % 8 & 1);
        if (below_order(x)) continue;
        for (int i = 0, borrow = 0; i < 4; i++) {
            uint64_t old = x[i];
            x[i] = old - order[i] - (uint64_t)borrow;
            borrow = borrow ? old <= order[i] : old < order[i];
        }
    }
}

static int signature_holds(const uint8_t key[32], const uint8_t signature[64], const uint8_t *message, size_t size)
{
    uint8_t bytes[1024], digest[64], result[32];
    uint64_t s[4], h[4];
    struct point minus_key, both, sum = {number_small(0), number_small(1), number_small(1), number_small(0)};
    if (size > sizeof bytes - 64) return 0;
    for (int i = 0; i < 4; i++) s[i] = read_little(signature + 32 + 8 * i, 8);
    if (!below_order(s) || !point_read(&minus_key, key)) return 0;
    minus_key.x = number_subtract(number_small(0), minus_key.x);
    minus_key.t = number_subtract(number_small(0), minus_key.t);

    /* A key whose eightfold is nothing would sign everything. */
    both = point_add(&minus_key, &minus_key);
    both = point_add(&both, &both);
    both = point_add(&both, &both);
    if (number_equal(both.x, number_small(0))) return 0;

    memcpy(bytes, signature, 32);
    memcpy(bytes + 32, key, 32);
    memcpy(bytes + 64, message, size);
    sha512(digest, bytes, 64 + size);
    reduce(h, digest);

    /* R = s B - h A, by doubling and adding for both at once */
    both = point_add(&curve.base, &minus_key);
    for (int bit = 252; bit >= 0; bit--) {
        int in_s = s[bit / 64] >> bit % 64 & 1, in_h = h[bit / 64] >> bit % 64 & 1;
        sum = point_add(&sum, &sum);
        if (in_s || in_h) sum = point_add(&sum, in_s && in_h ? &both : in_s ? &curve.base : &minus_key);
    }
    point_write(result, &sum);
    return !memcmp(result, signature, 32);
}

/* In a mesh each kind of statement has a domain, a name that is hashed before it, so that no signature can be shown for
 * something else: what is signed is the BLAKE2b-256 of the domain's length, the domain and the statement. */
static int signed_in(const char *domain, const uint8_t key[32], const uint8_t signature[64], const void *bytes,
                     size_t size)
{
    uint8_t digest[32], length = (uint8_t)strlen(domain);
    struct blake hash;
    blake_start(&hash);
    blake_add(&hash, &length, 1);
    blake_add(&hash, domain, length);
    blake_add(&hash, bytes, size);
    blake_end(&hash, digest);
    return signature_holds(key, signature, digest, 32);
}

/* ---- 4  Files -------------------------------------------------------------------------------------------------------
 *
 * `struct bytes` is what is left to read of a text that somebody else wrote. Reading past its end is an error of the
 * text, never of this program.
 */

struct bytes {
    const uint8_t *at;
    size_t left;
};

static const uint8_t *take(struct bytes *from, size_t size)
{
    const uint8_t *taken = from->at;
    if (size > from->left) wrong("it is truncated");
    from->at += size, from->left -= size;
    return taken;
}

static uint64_t take_number(struct bytes *from, int size)
{
    return read_little(take(from, (size_t)size), size);
}

/* A slice is its size in 4 bytes, then so many bytes. */
static struct bytes take_slice(struct bytes *from)
{
    struct bytes slice = {0, (size_t)take_number(from, 4)};
    slice.at = take(from, slice.left);
    return slice;
}

static void take_hash(struct bytes *from, uint8_t hash[32])
{
    memcpy(hash, take(from, 32), 32);
}

static void take_end(const struct bytes *from)
{
    if (from->left) wrong("it has %zu trailing bytes", from->left);
}

/* Fractions are IEEE 754, on disk as in memory. */
static double take_double(struct bytes *from)
{
    uint64_t bits = take_number(from, 8);
    double value;
    memcpy(&value, &bits, 8);
    if (!(value - value == 0)) wrong("a number in it isn't finite");
    return value;
}

static float take_float(struct bytes *from)
{
    uint32_t bits = (uint32_t)take_number(from, 4);
    float value;
    memcpy(&value, &bits, 4);
    if (!(value - value == 0)) wrong("a number in it isn't finite");
    return value;
}

/* Texts to print live in a ring of buffers, so that a sentence can have several. */
static char *next_text(void)
{
    static char ring[16][520];
    static int next;
    return ring[next++ % 16];
}

static const char *hex(const uint8_t *bytes, int size)
{
    char *text = next_text();
    for (int i = 0; i < size; i++) sprintf(text + 2 * i, "%02x", bytes[i]);
    return text;
}

/* Somebody else's text, for a terminal: whole UTF-8 letters, but no control characters, and none that turn the
 * direction of writing, by which a name could pretend to be another. */
static const char *plain(struct bytes from)
{
    char *text = next_text(), *end = text;
    for (size_t i = 0, size; i < from.left && end < text + 512; i += size) {
        const uint8_t *at = from.at + i;
        uint32_t letter = *at;
        size = letter < 0x80 ? 1 : letter >> 5 == 6 ? 2 : letter >> 4 == 14 ? 3 : letter >> 3 == 30 ? 4 : 0;
        if (size > 1) letter &= 0x7fu >> size;
        for (size_t j = 1; j < size; j++) {
            if (i + j >= from.left || at[j] >> 6 != 2) {
                size = 0;
                break;
            }
            letter = letter << 6 | (at[j] & 63);
        }
        int fine = size && letter >= 32 && !(letter >= 0x7f && letter < 0xa0) &&
                   !(letter >= 0x200b && letter < 0x2010) && !(letter >= 0x2028 && letter < 0x2030) &&
                   !(letter >= 0x2060 && letter < 0x2070);
        if (!size) size = 1;
        if (fine)
            memcpy(end, at, size), end += size;
        else
            *end++ = '?';
    }
    *end = 0;
    return text;
}

/* Milliseconds since 1970 as a date in UTC, by the calendar that repeats every 400 years, or 146097 days. */
static const char *date(uint64_t ms)
{
    char *text = next_text();
    uint64_t minutes = ms / 60000, day = minutes / 1440 + 719468, era = day / 146097;
    unsigned of_era = (unsigned)(day % 146097);
    unsigned year = (of_era - of_era / 1460 + of_era / 36524 - of_era / 146096) / 365;
    unsigned of_year = of_era - (365 * year + year / 4 - year / 100), month = (5 * of_year + 2) / 153; /* from March */
    sprintf(text, "%llu-%02u-%02u at %02u:%02u UTC", (unsigned long long)(year + era * 400 + (month > 9)),
            month > 9 ? month - 9 : month + 3, of_year - (153 * month + 2) / 5 + 1, (unsigned)(minutes / 60 % 24),
            (unsigned)(minutes % 60));
    return text;
}

static const char *record; /* the folder, or 0 for files beside it */
static int is_public;      /* the record is a public run's (16) */

static FILE *file_find(const char *name)
{
    char path[4096];
    if (snprintf(path, sizeof path, "%s%s%s", record ? record : "", record ? "/" : "", name) >= (int)sizeof path)
        return 0;
    return fopen(path, "rb");
}

static FILE *file_open(const char *name)
{
    FILE *file = file_find(name);
    at("%s", name);
    if (!file && !record) unable("there is no such file");
    if (!file) wrong("it is missing");
    return file;
}

/* A whole file in memory, if it isn't larger than any honest one. */
static struct bytes file_read(const char *name, size_t limit)
{
    FILE *file = file_open(name);
    size_t size = 0, room = 4096;
    uint8_t *bytes = allocate(room);
    for (size_t part; (part = fread(bytes + size, 1, room - size, file)) > 0;) {
        size += part;
        if (size > limit) wrong("it has more than %zu bytes", limit);
        if (size < room) continue;
        bytes = realloc(bytes, room *= 2);
        if (!bytes) unable("out of memory for it");
    }
    fclose(file);
    struct bytes all = {bytes, size};
    return all;
}

/* The root of a tree over hashes, as in RFC 9162: neighbours are joined, again and again; one that is left over waits.
 * The log joins by SHA-256, and objects by BLAKE2b. `hashes` is used up. */
static void tree_root(uint8_t (*hashes)[32], size_t count, int in_log, uint8_t root[32])
{
    for (; count > 1; count = (count + 1) / 2)
        for (size_t i = 0; i < count; i += 2) {
            struct sha256 sha;
            struct blake blake;
            if (i + 1 == count) {
                memmove(hashes[i / 2], hashes[i], 32);
            } else if (in_log) {
                sha256_start(&sha);
                sha256_add(&sha, "\1", 1);
                sha256_add(&sha, hashes[i], 64);
                sha256_end(&sha, hashes[i / 2]);
            } else {
                blake_start(&blake);
                blake_add(&blake, "\1", 1);
                blake_add(&blake, hashes[i], 64);
                blake_end(&blake, hashes[i / 2]);
            }
        }
    if (count)
        memmove(root, hashes[0], 32);
    else
        blake(root, 0, 0);
}

/* An object (a text, parameters, an update) is a list of parts, and its name is the root of a tree over them. Each part
 * is itself a tree over chunks of a megabyte. The index beside the object has the sizes and the chunks' hashes, so that
 * we can say which chunk is wrong. */
enum { CHUNK = 1 << 20 };

/* The hashes of an index's parts, which the caller frees, and how many they are */
static uint8_t (*part_hashes(struct bytes index, size_t *parts))[32]
{
    uint8_t root[32];
    if (take_number(&index, 1) != 1) unable("its version isn't 1");
    *parts = (size_t)take_number(&index, 4);
    if (*parts > index.left / 8) wrong("it is truncated");
    uint8_t(*hashes)[32] = allocate(32 * *parts);
    for (size_t i = 0; i < *parts; i++) {
        uint8_t size[8];
        struct blake hash;
        memcpy(size, take(&index, 8), 8);
        uint64_t chunks = read_little(size, 8) / CHUNK + (read_little(size, 8) % CHUNK > 0);
        if (chunks > index.left / 32) wrong("it is truncated");
        uint8_t(*chunk)[32] = allocate(32 * (size_t)chunks);
        memcpy(chunk, take(&index, 32 * (size_t)chunks), 32 * (size_t)chunks);
        tree_root(chunk, (size_t)chunks, 0, root);
        free(chunk);
        blake_start(&hash);
        blake_add(&hash, "\2", 1);
        blake_add(&hash, size, 8);
        blake_add(&hash, root, 32);
        blake_end(&hash, hashes[i]);
    }
    take_end(&index);
    return hashes;
}

static void check_object(const char *path, const char *name)
{
    char file_name[100];
    static uint8_t chunk[CHUNK];
    uint8_t root[32];
    size_t parts;
    snprintf(file_name, sizeof file_name, "%s.index", path);
    struct bytes all = file_read(file_name, 1 << 20), index = all;
    uint8_t(*hashes)[32] = part_hashes(index, &parts);
    tree_root(hashes, parts, 0, root);
    free(hashes);
    if (strcmp(hex(root, 32), name)) wrong("it is the index of another object, %s", hex(root, 4));

    FILE *file = file_open(path);
    index = all;
    take(&index, 5);
    for (size_t i = 0; i < parts; i++)
        for (uint64_t left = take_number(&index, 8), size; left; left -= size) {
            struct blake hash;
            size = left < CHUNK ? left : CHUNK;
            if (fread(chunk, 1, (size_t)size, file) != size) wrong("it is truncated");
            blake_start(&hash);
            blake_add(&hash, "\0", 1);
            blake_add(&hash, chunk, (size_t)size);
            blake_end(&hash, root);
            if (memcmp(root, take(&index, 32), 32))
                wrong("hash mismatch in part %zu", i);
        }
    if (fgetc(file) != EOF) wrong("it has trailing bytes");
    fclose(file);
    free((void *)all.at);
}

/* The objects of this record, by name, and whether something in the log names them, too. */
static struct object {
    char name[65];
    int named;
} * objects;
static size_t object_count;

static int compare_objects(const void *a, const void *b)
{
    return strcmp(((const struct object *)a)->name, ((const struct object *)b)->name);
}

static struct object *find_object(const uint8_t hash[32])
{
    struct object key;
    strcpy(key.name, hex(hash, 32));
    return object_count ? bsearch(&key, objects, object_count, sizeof key, compare_objects) : 0;
}

static void name_object(const uint8_t hash[32])
{
    struct object *object = find_object(hash);
    if (object) object->named = 1;
}

/* SHA256SUMS lists all files with their SHA-256. Anybody can write such a list, so it proves nothing: it finds
 * accidents, and names the file. A public run's may go on in the files sums/N. */
static char **sums; /* their lines */
static size_t sum_count;

static int is_object_file(const char *name)
{
    return !strncmp(name, "objects/", 8) && strspn(name + 8, "0123456789abcdef") == 64 &&
           (!name[72] || !strcmp(name + 72, ".index"));
}

static int is_sums_file(const char *name)
{
    return is_public && !strncmp(name, "sums/", 5) && name[5] && !name[5 + strspn(name + 5, "0123456789")];
}

static int is_other_file(const char *name)
{
    static const char *const names[2][12] = {
        {"checkpoint", "checkpoint.vkey", "charter", "members", "certificates", "council"},
        {"checkpoint", "checkpoint.vkey", "charter", "members", "replacements", "latest", "latest.index", "model.gguf",
         "index.html", "outer", "outer.index"},
    };
    for (const char *const *known = names[is_public]; *known; known++)
        if (!strcmp(name, *known)) return 1;
    if (is_public && !strncmp(name, "tile/certificates/", 18))
        name += 18;
    else if (strncmp(name, "tile/", 5))
        return 0;
    return strspn(name, "tileenrsxp/.0123456789") == strlen(name) && !strstr(name, "..");
}

static void read_sums(FILE *list, const char *list_name)
{
    char line[300];
    for (int count = 1; fgets(line, sizeof line, list); count++) {
        char *name = line + 66, *end = strchr(line, '\n');
        at("line %d of %s", count, list_name);
        if (strlen(line) < 68 || !end || strspn(line, "0123456789abcdef") != 64 || memcmp(line + 64, "  ", 2))
            wrong("expected a hash and a file name");
        *end = 0;
        if (!is_object_file(name) && !is_other_file(name) && (!is_sums_file(name) || is_sums_file(list_name)))
            wrong("a record has no file of that name");
        sums = grow(sums, sum_count, sizeof *sums);
        sums[sum_count++] = strcpy(allocate(strlen(line) + 1), line);
    }
    fclose(list);
}

static int compare_sums(const void *a, const void *b)
{
    return strcmp(*(char *const *)a + 66, *(char *const *)b + 66);
}

static void check_listed_once(void)
{
    sort(sums, sum_count, sizeof *sums, compare_sums);
    for (size_t i = 1; i < sum_count; i++) {
        at("%s", sums[i] + 66);
        if (!compare_sums(sums + i - 1, sums + i)) wrong("it is listed twice");
    }
}

static int is_listed(const char *name)
{
    for (size_t i = 0; i < sum_count; i++)
        if (!strcmp(sums[i] + 66, name)) return 1;
    return 0;
}

static void check_files(void)
{
    static uint8_t part[1 << 16];
    FILE *list = file_find("SHA256SUMS");
    at("%s", record ? record : "this folder");
    if (!list) unable("it isn't a record, or one whose export didn't finish: it has no SHA256SUMS");
    read_sums(list, "SHA256SUMS");
    if (is_public) {
        check_listed_once();
        for (size_t i = 0, count = sum_count; i < count; i++)
            if (is_sums_file(sums[i] + 66)) read_sums(file_open(sums[i] + 66), sums[i] + 66);
        check_listed_once();
    }
    for (size_t i = 0; i < sum_count; i++) {
        const char *name = sums[i] + 66;
        uint8_t digest[32];
        struct sha256 hash;
        FILE *file = file_open(name);
        sha256_start(&hash);
        for (size_t size; (size = fread(part, 1, sizeof part, file)) > 0;) sha256_add(&hash, part, size);
        fclose(file);
        sha256_end(&hash, digest);
        if (memcmp(hex(digest, 32), sums[i], 64)) wrong("checksum mismatch: its SHA-256 differs from SHA256SUMS");
        if (!is_object_file(name) || name[72]) continue;
        objects = grow(objects, object_count, sizeof *objects);
        strcpy(objects[object_count].name, name + 8);
        objects[object_count++].named = 0;
    }
    sort(objects, object_count, sizeof *objects, compare_objects);
}

static void check_objects(void)
{
    for (size_t i = 0; i < object_count; i++) {
        char path[80];
        snprintf(path, sizeof path, "objects/%s", objects[i].name);
        check_object(path, objects[i].name);
        if (!objects[i].named) wrong("nothing in the log names it");
    }
}

/* ---- 5  People ------------------------------------------------------------------------------------------------------
 *
 * A person is an Ed25519 key, its id. The mesh's charter names its founders, and the hash of the charter is the mesh's
 * id: compare it with what you know from elsewhere. A founder certifies members, and sponsors, who may certify members,
 * too. In a cluster a founder also certifies enrolment keys, which certify members and are none themselves.
 */

static struct {
    uint8_t id[32], founder[16][32];
    int founders, cluster;
    const char *name;
} mesh;

struct person {
    uint8_t id[32];
    const char *name;
    uint64_t rounds, first, last, tokens, audits; /* what the person did in the run */
    uint64_t unconfirmed; /* the first round with its update that no voter confirmed (8); 0: none */
};

static struct person *people;
static size_t person_count;

static int compare_people(const void *a, const void *b)
{
    return memcmp(((const struct person *)a)->id, ((const struct person *)b)->id, 32);
}

static struct person *find_person(const uint8_t id[32])
{
    struct person key;
    memcpy(key.id, id, 32);
    return person_count ? bsearch(&key, people, person_count, sizeof key, compare_people) : 0;
}

static int is_founder(const uint8_t id[32])
{
    for (int i = 0; i < mesh.founders; i++)
        if (!memcmp(mesh.founder[i], id, 32)) return 1;
    return 0;
}

/* A text of its own for somebody's name, which the ring would forget. */
static const char *keep_text(struct bytes from)
{
    const char *text = plain(from);
    return strcpy(allocate(strlen(text) + 1), text);
}

static void read_charter(void)
{
    struct bytes charter = file_read("charter", 4096), name;
    const uint8_t *body = charter.at;
    uint64_t version = take_number(&charter, 1);
    if (version != 1 && version != 2) unable("its version isn't 1, 2 or 3");
    mesh.cluster = version == 2;
    take(&charter, 1 + 1 + 2 + 8 + 16); /* fault model, admission, protocol, time, a random number */
    name.left = (size_t)take_number(&charter, 1);
    name.at = take(&charter, name.left);
    mesh.name = keep_text(name);
    mesh.founders = (int)take_number(&charter, 1);
    if (mesh.founders < 1 || mesh.founders > 16) wrong("it names %d founders", mesh.founders);
    for (int i = 0; i < mesh.founders; i++) take_hash(&charter, mesh.founder[i]);
    size_t size = (size_t)(charter.at - body);
    for (int i = 0; i < mesh.founders; i++)
        if (!signed_in("mycel charter v1", mesh.founder[i], take(&charter, 64), body, size))
            wrong("founder %s didn't sign it", hex(mesh.founder[i], 4));
    take_end(&charter);
    blake(mesh.id, body, size);
}

enum { MEMBER = 1, SPONSOR = 2, FOUNDER = 4, ENROLMENT = 8, EPHEMERAL = 16, STEWARD = 32 };

struct terms {
    const uint8_t *id;
    uint64_t roles, issued, expires;
};

/* Checks that somebody with the terms `own` could give a certificate with the terms `given`. */
static void check_issuer(const char *name, const struct terms *own, const struct terms *given)
{
    if (!(own->roles & (SPONSOR | ENROLMENT))) wrong("%s let somebody in, and isn't a sponsor", name);
    if (!(own->roles & ENROLMENT)) return;
    if (!memcmp(own->id, given->id, 32)) wrong("%s made itself a member", name);
    if (own->roles & EPHEMERAL & ~given->roles) wrong("%s admits only ephemeral members", name);
    if (given->expires != own->expires || given->issued < own->issued) wrong("%s gave dates that it can't give", name);
}

/* Checks a certificate, and that its issuer could give it; returns whom it is for. The issuer's own certificate stands
 * inside of those that it gives. `outer` is 0, or the terms of the one around this. */
static struct person read_certificate(struct bytes from, const struct terms *outer)
{
    struct person person = {{0}, 0, 0, 0, 0, 0, 0};
    const uint8_t *body = from.at;
    uint8_t issuer[32];
    struct bytes name;
    if (take_number(&from, 1) != 1) unable("a certificate's version isn't 1");
    if (memcmp(take(&from, 32), mesh.id, 32)) wrong("a certificate is of another mesh");
    take_hash(&from, person.id);
    name.left = (size_t)take_number(&from, 1);
    name.at = take(&from, name.left);
    person.name = keep_text(name);
    uint64_t roles = take_number(&from, 4), issued = take_number(&from, 8), expires = take_number(&from, 8);
    take_hash(&from, issuer);
    size_t size = (size_t)(from.at - body);
    if (!signed_in("mycel certificate v1", issuer, take(&from, 64), body, size))
        wrong("the certificate of %s isn't signed by its issuer", person.name);
    struct bytes above = take_slice(&from);
    take_end(&from);
    if (is_public) {
        if (roles != (MEMBER | STEWARD) || expires || above.left || memcmp(issuer, person.id, 32))
            wrong("the certificate of %s isn't a steward's own", person.name);
        return person;
    }

    struct terms terms = {person.id, roles, issued, expires};
    uint64_t role = mesh.cluster ? roles & ~(uint64_t)EPHEMERAL : roles;
    int known = mesh.cluster && (role == MEMBER || (outer && role == ENROLMENT));
    if (!known && (!(roles & MEMBER) || roles >> 3)) wrong("the certificate of %s has unknown roles", person.name);
    if (roles & FOUNDER && !is_founder(person.id)) wrong("%s isn't one of the founders", person.name);
    if (expires && expires <= (outer ? outer->issued : issued)) wrong("the certificate of %s had expired", person.name);
    if (outer) check_issuer(person.name, &terms, outer);
    if (is_founder(issuer)) {
        if (above.left) wrong("the certificate of %s has more above it than a founder", person.name);
    } else {
        if (outer || role != MEMBER) wrong("no founder gave %s these roles", person.name);
        struct person by = read_certificate(above, &terms);
        if (memcmp(by.id, issuer, 32)) wrong("the certificate of %s has another sponsor's above it", person.name);
        free((void *)by.name);
    }
    return person;
}

static void read_people(void)
{
    struct bytes members = file_read("members", 16 << 20);
    size_t room = 0;
    while (members.left) {
        struct person person = read_certificate(take_slice(&members), 0);
        if (person_count && memcmp(people[person_count - 1].id, person.id, 32) >= 0) wrong("its ids don't ascend");
        if (person_count == room) {
            people = realloc(people, (room = 2 * room + 16) * sizeof *people);
            if (!people) unable("out of memory for it");
        }
        people[person_count++] = person;
    }
}

/* ---- 6  The log -----------------------------------------------------------------------------------------------------
 *
 * The run's decisions are entries of a transparency log: entry 0 describes the run, entry h is what was decided at
 * height h. The member that exported the record signed one hash over all of them, in the `checkpoint`:
 *
 *     mycel/2276d3ff..                         the log's name: the run's id
 *     27                                       its size
 *     H3q0Q6N9Sk3pO5Lduy835KM3beYePuCnBGs0..   its root
 *
 *     — mycel/2276d3ff.. //eYbZymSBeESl0j..    the signer's key in short, and the signature
 *
 * Entries come in bundles of 256, and so do hashes: a tile of level 0 has those of 256 entries, one of level 1 the
 * roots of 256 such tiles, and so on. We read the entries once, one after the other, and need a tile of each level in
 * memory, however long the log is.
 */

enum { LEVELS = 8 };

static struct {
    char name[80];
    uint64_t size, next; /* entries in all; the one that is read next */
    uint8_t root[32];
    uint8_t tile[LEVELS][257][32];
    int filled[LEVELS];
    FILE *bundle;
    uint8_t entry[65535];
} history;

/* Exactly `size` bytes from base64, with no other way to write them. */
static void read_base64(const char *text, size_t length, uint8_t *bytes, size_t size)
{
    static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    uint32_t bits = 0;
    size_t made = 0;
    if (length != (size + 2) / 3 * 4) wrong("a number of %zu bytes is written with %zu letters", size, length);
    for (size_t i = 0; i < length; i++) {
        const char *digit = text[i] ? strchr(digits, text[i]) : 0;
        int padding = i >= (size * 8 + 5) / 6;
        if (padding ? text[i] != '=' : !digit) wrong("invalid base64 character");
        bits = bits << 6 | (padding ? 0 : (uint32_t)(digit - digits));
        if (i % 4 != 3) continue;
        for (int j = 2; j >= 0; j--, made++)
            if (made < size)
                bytes[made] = (uint8_t)(bits >> 8 * j);
            else if (bits >> 8 * j & 255)
                wrong("its last bits aren't 0");
    }
}

/* One line, without its end; `bytes` then begins behind it. */
static const char *take_line(struct bytes *bytes)
{
    char *line = next_text();
    size_t size = 0;
    while (size < bytes->left && bytes->at[size] != '\n') size++;
    if (size == bytes->left || size > 500 || memchr(bytes->at, 0, size)) wrong("it isn't a text of short lines");
    memcpy(line, take(bytes, size), size);
    line[size] = 0;
    take(bytes, 1);
    return line;
}

static uint64_t read_decimal(const char *text)
{
    uint64_t value = 0;
    const char *at = text;
    for (; *at >= '0' && *at <= '9' && value < UINT64_MAX / 100; at++) value = value * 10 + (uint64_t)(*at - '0');
    if (*at || at == text || (*text == '0' && at > text + 1)) wrong("\"%s\" isn't a number", text);
    return value;
}

/* A witness is a server outside of the mesh. It remembers the last checkpoint that it has cosigned for a log, and cosigns
 * only one that continues that. So nobody gets its cosignature on two histories. Its key is NAME+HASH+KEY, too, and its
 * line has the key's short hash, the time, and a signature over the time and the checkpoint's three lines. */
enum { WITNESSES = 64 };
static const char *witnesses[WITNESSES];
static int witness_count;

static void check_witness(const char *verifier, struct bytes text, struct bytes lines)
{
    uint8_t key[33], digest[32], cosignature[76];
    char message[400];
    struct sha256 hash;
    const char *short_key = strchr(verifier, '+');
    size_t length = short_key ? (size_t)(short_key - verifier) : 0;
    at("the witness's key");
    if (!length || length > 200 || strlen(short_key) != 54 || short_key[9] != '+' ||
        strspn(short_key + 10, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/") != 44)
        unable("it isn't NAME+HASH+KEY");
    read_base64(short_key + 10, 44, key, 33);
    if (key[0] != 4) unable("it isn't one for cosignatures by Ed25519");
    sha256_start(&hash);
    sha256_add(&hash, verifier, length);
    sha256_add(&hash, "\n", 1);
    sha256_add(&hash, key, 33);
    sha256_end(&hash, digest);
    if (memcmp(hex(digest, 4), short_key + 1, 8)) unable("its short hash isn't that of its key");

    struct bytes name = {(const uint8_t *)verifier, length};
    at("checkpoint");
    do { /* the witness may have other keys, too */
        if (!lines.left) wrong("the witness %s hasn't cosigned it", plain(name));
        const char *line = take_line(&lines) + 4;
        memset(cosignature, ~digest[0], sizeof cosignature);
        if (strlen(line) == length + 105 && !memcmp(line, verifier, length) && line[length] == ' ')
            read_base64(line + length + 1, 104, cosignature, 76);
    } while (memcmp(cosignature, digest, 4));
    uint64_t seconds = read_big(cosignature + 4, 8);
    size_t size = (size_t)sprintf(message, "cosignature/v1\ntime %llu\n", (unsigned long long)seconds);
    memcpy(message + size, text.at, text.left);
    if (seconds >> 63 || !signature_holds(key + 1, cosignature + 12, (const uint8_t *)message, size + text.left))
        wrong("the cosignature of %s is invalid for it", plain(name));
    printf("The witness %s cosigned this checkpoint on %s.\n", plain(name),
           seconds >> 48 ? "a day beyond the calendar" : date(1000 * seconds));
}

static void read_checkpoint(void)
{
    uint8_t key[33], digest[32], signature[68];
    struct sha256 hash;
    struct bytes verifier = file_read("checkpoint.vkey", 4096);
    const char *line = take_line(&verifier), *short_key = strchr(line, '+');
    if (!short_key || strlen(short_key) < 10 || short_key[9] != '+') wrong("it isn't NAME+HASH+KEY");
    take_end(&verifier);
    read_base64(short_key + 10, strlen(short_key + 10), key, 33);
    if (key[0] != 1) wrong("its key isn't one of Ed25519");
    size_t length = (size_t)(short_key - line);
    if (length != 70 || memcmp(line, "mycel/", 6)) wrong("its name isn't that of a run");
    memcpy(history.name, line, length);
    sha256_start(&hash);
    sha256_add(&hash, line, length);
    sha256_add(&hash, "\n", 1);
    sha256_add(&hash, key, 33);
    sha256_end(&hash, digest);
    if (memcmp(hex(digest, 4), short_key + 1, 8)) wrong("its short hash isn't that of its key");

    struct bytes note = file_read("checkpoint", 16384);
    const uint8_t *text = note.at;
    if (strcmp(take_line(&note), history.name)) wrong("it is of another log than checkpoint.vkey");
    history.size = read_decimal(take_line(&note));
    if (history.size < 1 || history.size >> 40)
        wrong("it says that the log has %llu entries", (unsigned long long)history.size);
    line = take_line(&note);
    read_base64(line, strlen(line), history.root, 32);
    size_t size = (size_t)(note.at - text);
    if (*take_line(&note)) wrong("there is no empty line below the root");
    struct bytes body = {text, size}, lines = note;
    do { /* lines with other names are of witnesses */
        if (!note.left) wrong("nobody signed it by the log's name");
        line = take_line(&note);
        if (strncmp(line, "\xe2\x80\x94 ", 4)) wrong("it has a line that isn't a signature");
    } while (strncmp(line + 4, history.name, 70) || line[74] != ' ');
    read_base64(line + 75, strlen(line + 75), signature, 68);
    while (note.left)
        if (strncmp(take_line(&note), "\xe2\x80\x94 ", 4)) wrong("it has a line that isn't a signature");
    if (memcmp(signature, digest, 4) || !signature_holds(key + 1, signature + 4, text, size))
        wrong("its signature isn't by the key of checkpoint.vkey");
    struct person *signer = find_person(key + 1);
    if (!signer) wrong("who signed it isn't among the members");
    printf("%s signed the log of %llu entries.\n", signer->name, (unsigned long long)history.size);
    for (int i = 0; i < witness_count; i++) check_witness(witnesses[i], body, lines);
}

/* The path of a tile or bundle: 1234067 is x001/x234/067, and a partial one is 067.p/WIDTH. */
static const char *tile_name(const char *level, uint64_t number, int width)
{
    char *name = next_text(), *end = name + sprintf(name, "tile/%s/", level);
    uint64_t unit = 1;
    while (number / unit >= 1000) unit *= 1000;
    for (; unit > 1; unit /= 1000) end += sprintf(end, "x%03u/", (unsigned)(number / unit % 1000));
    end += sprintf(end, "%03u", (unsigned)(number % 1000));
    if (width < 256) sprintf(end, ".p/%d", width);
    return name;
}

/* Compares a tile with the hashes that we computed. */
static void check_tile(int level, uint64_t number)
{
    char digit[2] = {(char)('0' + level), 0};
    size_t size = 32 * (size_t)history.filled[level];
    struct bytes tile = file_read(tile_name(digit, number, history.filled[level]), 8192);
    if (tile.left != size || memcmp(tile.at, history.tile[level], size))
        wrong("its hashes aren't those of the entries");
    free((void *)tile.at);
}

/* The next entry. It stands in `history.entry` until the one after it is read. */
static struct bytes next_entry(void)
{
    uint8_t size[2], leaf[32];
    struct sha256 hash;
    uint64_t number = history.next / 256, width = history.size - 256 * number;
    const char *name = tile_name("entries", number, width < 256 ? (int)width : 256);
    if (history.next % 256 == 0) history.bundle = file_open(name);
    at("%s, entry %llu", name, (unsigned long long)history.next);
    if (fread(size, 1, 2, history.bundle) != 2) wrong("it is truncated");
    struct bytes entry = {history.entry, (size_t)read_big(size, 2)};
    if (fread(history.entry, 1, entry.left, history.bundle) != entry.left) wrong("it is truncated");

    sha256_start(&hash);
    sha256_add(&hash, "\0", 1);
    sha256_add(&hash, entry.at, entry.left);
    sha256_end(&hash, leaf);
    history.next++;
    if (history.next % 256 == 0 || history.next == history.size) {
        if (fgetc(history.bundle) != EOF) wrong("it has trailing bytes");
        fclose(history.bundle);
    }
    for (int level = 0; level < LEVELS; level++) {
        memcpy(history.tile[level][history.filled[level]++], leaf, 32);
        if (history.filled[level] < 256) break;
        check_tile(level, (history.next - 1) >> 8 * (level + 1));
        tree_root(history.tile[level], 256, 1, leaf);
        history.filled[level] = 0;
    }
    at("height %llu", (unsigned long long)history.next - 1);
    return entry;
}

/* After the last entry: the partial tiles, and the root over everything. The root of a partial tile is the last hash of
 * the tile above it, which the tile's file doesn't have. */
static void check_root(void)
{
    uint8_t root[32];
    int below = 0;
    for (int level = 0; level < LEVELS; level++) {
        if (history.filled[level]) check_tile(level, history.size >> 8 * (level + 1));
        if (below) memcpy(history.tile[level][history.filled[level]++], root, 32);
        if (!history.filled[level]) continue;
        tree_root(history.tile[level], (size_t)history.filled[level], 1, root);
        below = 1;
    }
    at("checkpoint");
    if (memcmp(root, history.root, 32)) wrong("its root isn't that of the entries");
}

/* ---- 7  The run -----------------------------------------------------------------------------------------------------
 *
 * A run goes on in rounds. In each, every trainer starts from the same parameters, takes some steps on passages that
 * the slot and the round pick for it, and signs a commit: how much it read, its loss, and the hash of its update. Then
 * the members decide twice, each time by the signatures of more than half of them:
 *
 *     a cut        which commits count
 *     a manifest   the parameters that follow from their sum, and who takes part in the next round
 *
 * The description, which the run's maker signed, stands for a first manifest.
 */

enum { MEMBERS = 64, SUMS = 1, FRESH = 2, SILENT = 4 };

struct member {
    uint8_t id[32];
    int slot, flags;  /* flags: it sums for others, it is fresh, it has no vote */
    uint64_t windows; /* that it reads in a step */
    uint8_t host[32];
    int64_t place[3]; /* distances are round trips, in microseconds */
};

/* The run's description. What isn't in it is 0. */
static struct {
    uint8_t id[32], maker[32];
    uint8_t dataset[32], params[32], base[32]; /* objects: the text, the first parameters, a frozen model's file */
    uint8_t outer[32], rules[32];              /* hashes: of what the sums carry on, and of the arithmetic's rules */
    uint64_t made, seed, elements, rounds;
    uint64_t time, ramp;   /* ms to train in, instead of rounds; steps that are smaller at a round's begin */
    uint64_t byzantine;    /* 1: members may lie, so a quorum is larger */
    uint64_t audit_rate;   /* of 10,000 rounds, a member audits in so many */
    uint64_t by_voters;    /* 1: the voters judge audits, and wrong work makes the record wrong */
    uint64_t first_audits; /* 1: each trainer's first summed part is audited */
    uint64_t most_windows; /* a faster member reads more passages, up to so many; 0: all read the same */
    uint64_t learned;      /* 1: passages are chosen by what is learned in them */
    uint64_t fewer_steps;  /* 1: a trainer may stop before its last step */
    uint64_t vote_online;  /* 1: members that are away have no vote */
    uint64_t most_steps;   /* rounds get more steps on slow lines, up to about so many; 0: all have the same */
    /* Retention: the text's last `general` passages have general questions, and every `period`-th step reads them.
     * The adapter ignores the main `directions` of its inputs in the first `sampled` of them. */
    uint64_t general, period, weight, sampled, directions;
    uint64_t packed;                /* 1: the text may be a list of passages with several rows each */
    uint64_t epochs, epoch_windows; /* each of the text's passages is read so many times; 0: they are drawn */
    uint64_t positions;             /* passages of all epochs, or a script's steps */
    uint64_t step_rows;             /* of a user's script, whose work is only signed; 0: mycel's own trainer */
    uint64_t updates;               /* 1: updates may be sparse, and audits cover the bytes that a trainer sends */
    uint64_t tags;                  /* a bit for each field that it has */
    uint64_t blank;                 /* 1: the base model's file has a tokenizer, and no weights */
    float muon_factor, muon_beta;   /* Muon trains the layers' matrices, at so many times the rate; 0: AdamW does */
    /* The text is a list of `count` data shards. A round reads `width` of them, and moves on by stride / 2^16. */
    struct {
        uint64_t count, width, stride, bytes;
    } shards;
    uint8_t parent[32]; /* the run that has made the first parameters, .. */
    uint64_t parent_round; /* .. and its round */
    int has_base, private_data;
    struct bytes model, settings, members, exponents, name, claims, deadline; /* of `text` */
    uint8_t text[65535];
} run;

/* In a run with epochs, positions number the passages of all epochs. This is a set of them. */
enum { RANGES = 256 };
struct ranges {
    int count;
    uint64_t from[RANGES], end[RANGES];
};

struct manifest {
    uint8_t bytes[65535], hash[32], before[32], cut[32], params[32], outer[32];
    size_t size;
    uint64_t height, round, attempt, tokens, measured, duration;
    uint64_t steps_done, send_time, step_time; /* of all rounds so far; ms to send, and microseconds for a step */
    double loss, held_out;
    int state, count, version;
    int sparse; /* the next round's updates are (13) */
    struct member member[MEMBERS];
    size_t exponents; /* where they begin in `bytes` */
    struct ranges unread;
};

enum { RUNNING = 1, PAUSED = 2, DONE = 3, CANCELLED = 4 };

static void read_script(struct bytes from)
{
    take(&from, 4); /* its rows */
    run.step_rows = take_number(&from, 4);
    run.epoch_windows = take_number(&from, 4);
    run.positions = take_number(&from, 4);
    if (!run.step_rows || !run.epoch_windows || !run.positions) wrong("its script takes no steps");
    if (run.model.at || run.audit_rate || run.most_windows) wrong("it has a script beside mycel's own trainer");
    run.epochs = (run.positions - 1) / run.epoch_windows + 1;
    take(&from, 1 + 32 + 4); /* the order of rows, how members start it, its buffers */
    uint64_t tensors = take_number(&from, 4);
    if (tensors > 1024) wrong("its script has too many tensors");
    take(&from, 4 * (size_t)tensors);
    run.model = from; /* begins with the model's name */
}

enum { SHARD_LIMIT = 32 << 20 };

static void read_shards_field(struct bytes *field)
{
    static const uint64_t excluded_tags = 1 << 20 | 1 << 24 | 1 << 27 | (uint64_t)3 << 30;
    run.shards.count = take_number(field, 4);
    run.shards.width = take_number(field, 4);
    run.shards.stride = take_number(field, 4);
    run.shards.bytes = take_number(field, 8);
    if (run.shards.count > 1 << 20 || run.shards.bytes > run.shards.count * SHARD_LIMIT) wrong("its data is too large");
    if (run.shards.width > 64 || run.shards.width > run.shards.count) wrong("its rounds read too many shards");
    if (!run.shards.stride || run.shards.stride > run.shards.width << 16) wrong("its stride is out of range");
    if (run.tags & excluded_tags) wrong("it has a field that a run with shards can't have");
}

/* Reads the fields, and returns how many bytes of `run.text` are signed. */
static size_t read_training(struct bytes entry)
{
    if (entry.left < 64) wrong("it is truncated");
    size_t size = entry.left - 64;
    memcpy(run.text, entry.at, entry.left);
    struct bytes from = {run.text, size};
    int last = -1;
    at("the run's description");
    if (take_number(&from, 1) != 3) unable("its version isn't 3: the run had members with mycel 0.1");
    take(&from, 1); /* the level of its rules */
    if (take_number(&from, 2) != 1) unable("this job isn't training; 'mycel record verify' checks a kernel");
    take_hash(&from, run.maker);
    run.made = take_number(&from, 8);
    while (from.left) {
        int tag = (int)take_number(&from, 2);
        struct bytes field = take_slice(&from);
        if (tag <= last) wrong("its fields don't ascend");
        last = tag;
        if (tag < 64) run.tags |= (uint64_t)1 << tag;
        switch (tag) {
        case 1: run.model = field; continue;
        case 2: run.settings = field; continue;
        case 3: run.seed = take_number(&field, 8); break;
        case 4: take_hash(&field, run.dataset); break;
        case 5: take_hash(&field, run.params); break;
        case 6: take_hash(&field, run.outer); break;
        case 7: take_hash(&field, run.rules); break;
        case 8: run.elements = take_number(&field, 8); break;
        case 9: run.rounds = take_number(&field, 8); break;
        case 13: run.byzantine = take_number(&field, 8); break;
        case 14: run.members = field; continue;
        case 15: run.exponents = field; continue;
        case 16: run.time = take_number(&field, 8); break;
        case 17:
            take_hash(&field, run.parent);
            run.parent_round = take_number(&field, 8) & INT64_MAX;
            break;
        case 18: run.ramp = take_number(&field, 8); break;
        case 19: take_hash(&field, run.base), run.has_base = 1; break;
        case 20: run.private_data = 1; continue;
        case 22: run.audit_rate = take_number(&field, 8); break;
        case 23: run.most_windows = take_number(&field, 8); break;
        case 24: run.learned = take_number(&field, 8); break;
        case 25: run.fewer_steps = take_number(&field, 8); break;
        case 26: run.vote_online = take_number(&field, 8); break;
        case 27:
            run.general = take_number(&field, 4), run.period = take_number(&field, 4);
            run.weight = take_number(&field, 4), run.sampled = take_number(&field, 4);
            run.directions = take_number(&field, 4);
            if (!run.general || run.period < 2 || run.sampled > run.general || run.sampled > 64 ||
                run.directions > 256 || !run.sampled != !run.directions)
                wrong("its retention is out of range");
            break;
        case 28:
            run.most_steps = take_number(&field, 8);
            if (!run.most_steps || run.most_steps > 100000) wrong("its limit for a round's steps is out of range");
            break;
        case 30: run.packed = take_number(&field, 8); break;
        case 31:
            run.epochs = take_number(&field, 4), run.epoch_windows = take_number(&field, 4);
            if (!run.epochs || !run.epoch_windows || run.epochs * run.epoch_windows >> 32)
                wrong("its epochs are out of range");
            run.positions = run.epochs * run.epoch_windows;
            break;
        case 32: read_script(field); continue;
        case 33:
            run.updates = take_number(&field, 8);
            if (run.updates != 1 || !run.most_steps) unable("its updates follow unknown rules");
            break;
        case 34:
            if (take_number(&field, 4) != 2) unable("its script follows unknown rules");
            take_number(&field, 4); /* the steps between visits */
            break;
        case 35:
            run.by_voters = take_number(&field, 8);
            if (run.by_voters != 1 || !run.audit_rate) unable("its audits follow unknown rules");
            break;
        case 36:
            run.first_audits = take_number(&field, 8);
            if (run.first_audits != 1 || !run.by_voters) unable("its audits follow unknown rules");
            break;
        case 37:
            run.muon_factor = take_float(&field);
            run.muon_beta = take_float(&field);
            if (run.muon_factor <= 0 || run.muon_factor > 1000 || run.muon_beta <= 0 || run.muon_beta >= 1)
                wrong("its settings of Muon are out of range");
            break;
        case 38:
            run.blank = take_number(&field, 8);
            if (run.blank != 1) unable("its base model follows unknown rules");
            if (!run.has_base) wrong("its blank model is missing");
            break;
        case 39: read_shards_field(&field); break;
        case 10: run.deadline = field; continue;
        case 11:
        case 12:
        case 21: continue;
        case 0x8001: run.name = field; continue;
        case 0x8003: run.claims = field; continue;
        default:
            if (tag < 0x8000) unable("unknown field %d; use the checker of the mycel version that made the record", tag);
            continue;
        }
        if (field.left) wrong("its field %d has %zu bytes too many", tag, field.left);
    }
    if (!run.model.at || !run.settings.at || !run.members.at || !run.exponents.at)
        wrong("it lacks a model, settings or members");
    return size;
}

static void read_description(struct bytes entry)
{
    size_t size = read_training(entry);
    blake(run.id, run.text, size);
    if (strcmp(hex(run.id, 32), history.name + 6)) wrong("it isn't the run that the log is named after");
    if (!signed_in("mycel job v3", run.maker, run.text + size, run.text, size)) wrong("its maker didn't sign it");
    if (!find_person(run.maker)) wrong("its maker isn't in the file of members");
    name_object(run.dataset);
    name_object(run.base);
}

/* Where a manifest's fields begin, for the two places that treat it as bytes. */
enum { HEIGHT = 34, BEFORE = 54, LOSS = 190, MEASURED = 198, STATE = 214, FIRST_MEMBER = 216, MEMBER_SIZE = 89 };

static int manifest_version(void)
{
    if (run.updates) return 6;
    return run.most_steps ? 5 : run.most_windows ? 4 : 3;
}

static void read_manifest(struct manifest *manifest, struct bytes from)
{
    memcpy(manifest->bytes, from.at, manifest->size = from.left);
    from.at = manifest->bytes;
    blake(manifest->hash, from.at, from.left);
    manifest->version = (int)take_number(&from, 1) - (run.epochs ? 16 : 0);
    if (manifest->version != manifest_version()) wrong("it is a manifest of version %d", manifest->version);
    take(&from, 1);
    if (memcmp(take(&from, 32), run.id, 32)) wrong("it is of another run");
    manifest->height = take_number(&from, 8);
    manifest->round = take_number(&from, 8);
    manifest->attempt = take_number(&from, 4);
    take_hash(&from, manifest->before);
    take_hash(&from, manifest->cut);
    take_hash(&from, manifest->params);
    take_hash(&from, manifest->outer);
    manifest->tokens = take_number(&from, 8);
    manifest->loss = take_double(&from);
    manifest->measured = take_number(&from, 8);
    manifest->held_out = take_double(&from);
    manifest->state = (int)take_number(&from, 1);
    if (manifest->state < RUNNING || manifest->state > CANCELLED) wrong("its state is %d", manifest->state);

    manifest->count = (int)take_number(&from, 1);
    if (manifest->count < 1 || manifest->count > MEMBERS) wrong("it has %d members", manifest->count);
    for (int i = 0; i < manifest->count; i++) {
        struct member *member = manifest->member + i;
        take_hash(&from, member->id);
        take_hash(&from, member->host);
        take(&from, 8); /* its site */
        for (int axis = 0; axis < 3; axis++) member->place[axis] = (int32_t)take_number(&from, 4);
        member->slot = (int)take_number(&from, 1);
        take(&from, 2 + 1); /* its line's speed; for how long it has been absent */
        member->flags = (int)take_number(&from, 1);
        if (member->slot >= MEMBERS || (i && member->slot <= member[-1].slot)) wrong("its members' slots don't ascend");
        for (int j = 0; j < i; j++)
            if (!memcmp(manifest->member[j].id, member->id, 32)) wrong("a member occurs twice");
        if (!find_person(member->id)) wrong("its member %s isn't in the file of members", hex(member->id, 4));
    }
    struct bytes exponents = take_slice(&from);
    manifest->exponents = (size_t)(exponents.at - manifest->bytes);
    if (exponents.left != run.exponents.left) wrong("it has %zu tensors", exponents.left);
    manifest->duration = take_number(&from, 8);
    take(&from, 8); /* who measured the held-out loss */
    for (int i = 0; i < manifest->count; i++)
        manifest->member[i].windows = manifest_version() > 3 ? take_number(&from, 2) : 0;
    if (run.most_steps) {
        manifest->steps_done = take_number(&from, 8);
        manifest->send_time = take_number(&from, 4), manifest->step_time = take_number(&from, 4);
    }
    manifest->sparse = run.updates && take_number(&from, 1);
    struct ranges *unread = &manifest->unread;
    unread->count = run.epochs ? (int)take_number(&from, 2) : 0;
    if (unread->count > RANGES) wrong("it has %d ranges of unread passages", unread->count);
    for (int i = 0; i < unread->count; i++)
        unread->from[i] = take_number(&from, 4), unread->end[i] = take_number(&from, 4);
    take_end(&from);
    name_object(manifest->params);
}

/* No entry has the manifest of round 0: it says what the description says, and zeros. */
static void make_first_manifest(struct manifest *first)
{
    static uint8_t bytes[65535];
    uint8_t *end = bytes + FIRST_MEMBER - 1;
    bytes[0] = (uint8_t)manifest_version(), bytes[1] = 2;
    memcpy(bytes + 2, run.id, 32);
    memcpy(bytes + 118, run.params, 32);
    memcpy(bytes + 150, run.outer, 32);
    bytes[STATE] = RUNNING;
    if (run.members.left < 1 || run.members.left > MEMBERS * MEMBER_SIZE + 1 || run.exponents.left > 4096)
        wrong("it has too many members or tensors");
    memcpy(end, run.members.at, run.members.left), end += run.members.left;
    write_little(end, run.exponents.left, 4), end += 4;
    memcpy(end, run.exponents.at, run.exponents.left), end += run.exponents.left;
    end += 8 + 8 + (manifest_version() > 3 ? 2 * run.members.at[0] : 0) + (run.most_steps ? 16 : 0);
    end += run.updates;
    if (run.epochs) { /* one range, with all positions */
        bytes[0] += 16;
        write_little(end, 1, 2);
        write_little(end + 6, run.positions, 4);
        end += 10;
    }
    struct bytes all = {bytes, (size_t)(end - bytes)};
    read_manifest(first, all);
}

/* Who may decide */
struct voters {
    uint8_t id[MEMBERS][32];
    int count, byzantine; /* byzantine: a third of them may lie, and so more have to agree */
};

/* A decision's certificate: a bit for each voter, and the signatures of those that agreed. Each signed a vote, 114
 * bytes that say for which job, height and value; the certificate leaves them out, since they follow from where it
 * stands. */
static void check_certificate(struct bytes certificate, const struct voters *voters, const uint8_t job[32],
                              uint64_t height, struct bytes value)
{
    uint8_t vote[114] = {1, 2};
    int signers = 0;
    if (take_number(&certificate, 1) != 1) unable("its certificate's version isn't 1");
    if (take_number(&certificate, 1) != 2) wrong("its certificate isn't one of a decision");
    memcpy(vote + 2, job, 32);
    write_little(vote + 34, height, 8);
    memcpy(vote + 42, take(&certificate, 4), 4);
    memset(vote + 46, 255, 4);
    blake(vote + 50, value.at, value.left);
    uint64_t bits = take_number(&certificate, 8);
    for (int i = 0; i < voters->count; i++) {
        if (!(bits >> i & 1)) continue;
        memcpy(vote + 82, voters->id[i], 32);
        if (!signed_in("mycel vote v1", voters->id[i], take(&certificate, 64), vote, 114))
            wrong("%s didn't vote for what was decided", find_person(voters->id[i])->name);
        signers++;
    }
    take_end(&certificate);
    if (voters->count < 64 && bits >> voters->count) wrong("its certificate has more signers than there are voters");
    if (signers < 1 + (voters->byzantine ? 2 * voters->count / 3 : voters->count / 2))
        wrong("only %d of %d members voted for it", signers, voters->count);
}

/* A trainer's signed word about its part of a round. Without tokens it is an audit: what another member's part gave
 * when the author computed it again. */
struct commit {
    uint8_t trainer[32], root[32], secret[32], trace[32];
    uint64_t tokens, weight, attempt;
    double loss;
    int slot, speed;
    int unit, late; /* an audit: whose part, and how many rounds late */
    /* An update travels in shards. A sparse one adds a residual, and leaves the next. The digest covers all their hashes,
     * and an audit has that of the other's part, or zeros if it didn't get the residual. */
    int shards;
    uint8_t added[32], left[32], digest[32];
};

static struct commit read_commit(struct bytes from, const struct manifest *manifest)
{
    struct commit commit;
    struct bytes all = from;
    memset(&commit, 0, sizeof commit);
    if (take_number(&from, 1) != 3) unable("a commit's version isn't 3");
    if (memcmp(take(&from, 32), run.id, 32) || take_number(&from, 8) != manifest->round)
        wrong("a commit in it is of another run or round");
    commit.attempt = take_number(&from, 4);
    take_hash(&from, commit.trainer);
    commit.slot = (int)take_number(&from, 1);
    commit.tokens = take_number(&from, 8);
    commit.weight = take_number(&from, 8);
    commit.speed = (int)take_number(&from, 2);
    take(&from, 20);
    commit.loss = take_double(&from);
    take(&from, 1);
    take_hash(&from, commit.secret);
    take_hash(&from, commit.trace);
    take_hash(&from, commit.root);
    if (take_number(&from, 1) != 2) wrong("nobody had acknowledged a commit in it");
    size_t shards = (size_t)take_number(&from, 1);
    if (shards < 1 || shards > 16) wrong("a commit in it has %zu shards", shards);
    const uint8_t *shard = take(&from, 32 * shards);
    if (!commit.tokens) commit.unit = shard[0], commit.late = shard[1];
    commit.shards = (int)shards - 2 * manifest->sparse;
    if (commit.shards < 1) wrong("a commit in it has no shards");
    if (manifest->sparse) {
        memcpy(commit.added, shard + 32 * (shards - 2), 32);
        memcpy(commit.left, shard + 32 * (shards - 1), 32);
        name_object(commit.added);
    }
    if (run.updates && commit.tokens) blake(commit.digest, shard, 32 * shards);
    if (run.updates && !commit.tokens) memcpy(commit.digest, shard, 32);
    memset(commit.digest, 0, 2);
    const uint8_t *signature = take(&from, 64);
    take_end(&from);
    if (!(commit.loss >= -1e9 && commit.loss <= 1e9)) wrong("a commit in it has an absurd loss");

    const struct member *member = 0;
    for (int i = 0; i < manifest->count; i++)
        if (manifest->member[i].slot == commit.slot) member = manifest->member + i;
    if (!member || memcmp(member->id, commit.trainer, 32)) wrong("slot %d isn't its trainer's", commit.slot);
    if (!signed_in("mycel commit v1", commit.trainer, signature, all.at, all.left - 64))
        wrong("%s didn't sign the commit in it", find_person(commit.trainer)->name);
    name_object(commit.root);
    return commit;
}

/* The model, and how it is trained. What the fields mean is a matter of chapters 11 to 13. */
static struct {
    int version, layers, width, heads, inner, vocab, context, batch, tied;
    float rope_base, epsilon;
    int family, key_heads, head; /* heads of keys and values; a head's width */
    float stretch, low, high;
    int stretch_context, biases, head_norms, rank;
    float alpha;
    int targets, first_frozen;
} model;

static struct {
    int steps, warmup, bits, keeps_state;
    float rate, last_part, decay, beta1, beta2, epsilon, clip;
    struct bytes outer; /* the outer step's, which isn't a trainer's work */
} settings;

static const char INT8_RULES[] = "80da0562cf76646c19ec16404ceca4a785b32119a7677e65c45d1dafe1b02576";

static int take_count(struct bytes *from, uint64_t most)
{
    uint64_t count = take_number(from, 4);
    if (count < 1 || count > most) wrong("a size in it is %llu", (unsigned long long)count);
    return (int)count;
}

static void read_model(void)
{
    struct bytes from = run.model;
    at("the model in the run's description");
    model.version = (int)take_number(&from, 1);
    if (model.version < 1 || model.version > 3) unable("its version is %d", model.version);
    take_slice(&from);
    model.layers = take_count(&from, 128);
    model.width = take_count(&from, 32768);
    model.heads = take_count(&from, 256);
    model.inner = take_count(&from, 131072);
    model.vocab = take_count(&from, 524288);
    model.context = take_count(&from, 4096);
    model.batch = take_count(&from, 4096);
    model.tied = (int)take_number(&from, 1);
    model.rope_base = take_float(&from);
    model.epsilon = take_float(&from);
    model.key_heads = model.heads;
    model.head = model.width / model.heads;
    if (model.version > 1) {
        model.family = (int)take_number(&from, 4); /* 1: LLaMA, whose files have rows in another order */
        model.key_heads = take_count(&from, 256);
        model.head = take_count(&from, 512);
        model.stretch = take_float(&from), model.low = take_float(&from), model.high = take_float(&from);
        model.stretch_context = (int)take_number(&from, 4);
        model.biases = (int)take_number(&from, 1);
        model.head_norms = (int)take_number(&from, 1);
        model.rank = (int)take_number(&from, 4);
        model.alpha = take_float(&from);
        model.targets = (int)take_number(&from, 4);
        model.first_frozen = (int)take_number(&from, 1);
    }
    if (model.version < 3) take_end(&from); /* a model of version 3 has options, which we can't compute */
    if (model.heads % model.key_heads || model.head < 2 || model.head % 2 || model.rank < 0 || model.rank > 1024)
        wrong("its heads don't fit");

    from = run.settings;
    if (take_number(&from, 1) != 1) unable("its settings have another version than 1");
    settings.steps = take_count(&from, 100000);
    settings.warmup = (int)take_number(&from, 4);
    settings.rate = take_float(&from);
    settings.last_part = take_float(&from);
    settings.decay = take_float(&from);
    settings.beta1 = take_float(&from);
    settings.beta2 = take_float(&from);
    settings.epsilon = take_float(&from);
    settings.clip = take_float(&from);
    settings.keeps_state = (int)take_number(&from, 1);
    settings.bits = (int)take_number(&from, 1);
    if (settings.bits < 2 || settings.bits > 8) wrong("its updates have %d bits", settings.bits);
    settings.outer = from;
    take(&from, 4 + 4 + 4);
    take_end(&from);
    if (model.rank && (run.blank || run.muon_factor > 0)) wrong("it has an adapter, and is blank or trained by Muon");
    if (run.muon_factor > 0 && (settings.keeps_state || strcmp(hex(run.rules, 32), INT8_RULES)))
        wrong("Muon needs the profile repro-int8, and trainers without a state");
}

/* ---- 8  Audits ------------------------------------------------------------------------------------------------------
 *
 * Members check each other: now and then one computes another's part of the last round again, in place of training. A
 * secret that it can't choose, and the last cut, say when, and whose part; so nobody can spare a friend. If the results
 * differ, all members compute that part again, and the claim of a quorum is right. docs/specs/record-check.md, section 6, has
 * these rules. A set of slots is a number with a bit for each.
 */

/* What somebody says a part gave: its loss, the root of its update, and the hash of its trace; then, as a second
 * claim, the digest of what had to be sent. */
enum { OF_STEPS = 8 + 32 + 32, OF_SHARDS = 32 };
struct claim {
    uint8_t bytes[OF_STEPS + OF_SHARDS];
};

static int is_zero(const uint8_t hash[32])
{
    static const uint8_t zeros[32];
    return !memcmp(hash, zeros, 32);
}

struct round {
    uint64_t number, members, able, first, from, trained, settled; /* sets of slots, but for the number */
    uint64_t entrance, confirmed, doubted; /* units that newcomers draw from; that a voter confirmed; wrong or disputed */
    uint8_t id[MEMBERS][32], cut[32];
    struct claim claim[MEMBERS];
    int late[MEMBERS], known;
};

struct unit {
    uint64_t round;
    int slot;
};

static struct {
    struct round round[6];
    uint8_t last[MEMBERS][32]; /* whose commit was the last one of a slot */
    uint64_t admitted;         /* slots whose member in `last` has passed an audit */
    int waived;                /* newcomers needn't audit in the rest of this round */
    uint64_t heard, accusers;  /* of the last cut that wasn't a judgement: its auditors; those not judged yet */
    uint64_t accused;          /* who has accused anybody in this round */
    struct unit units[MEMBERS];
    struct claim claims[MEMBERS];
    int open; /* a unit is being judged */
    struct unit unit;
    uint64_t jury, voters; /* who is heard about it; who of them counts for .. */
    int quorum;            /* .. this quorum */
    uint64_t said;         /* who claimed something about it, and what */
    struct claim claim[MEMBERS];
    uint64_t wrong_from;        /* the first round whose parameters hold wrong work; 0: none */
    uint8_t found[MEMBERS][32]; /* who has to leave after the round in progress */
    int found_count;
    uint8_t withholder[32]; /* whose residual a quorum didn't get in that round; zeros: nobody's */
    int convicted_withholder; /* that one was wrong, too */
    uint64_t checked;         /* slots whose member in `last` has had a part confirmed or judged */
    uint64_t owed;            /* the last round's parts whose trainers weren't checked when this round began */
    enum { OVER, BESIDE, ALONE } stage; /* of their audits: done, beside the training, or in place of it */
} court;

static struct round *find_round(uint64_t number)
{
    struct round *round = court.round + number % 6;
    return round->known && round->number == number ? round : 0;
}

static int count_slots(uint64_t set)
{
    int count = 0;
    for (; set; set &= set - 1) count++;
    return count;
}

static int is_found(const uint8_t id[32])
{
    for (int i = 0; i < court.found_count; i++)
        if (!memcmp(court.found[i], id, 32)) return 1;
    return 0;
}

static int is_convicted(const uint8_t id[32])
{
    return is_found(id) && (court.convicted_withholder || memcmp(id, court.withholder, 32));
}

static void note_wrong_work(uint64_t round)
{
    if (round && (!court.wrong_from || round < court.wrong_from)) court.wrong_from = round;
}

/* Notes a round's unconfirmed units with their trainers: all, or only those of convicted members. */
static void note_unconfirmed(const struct round *round, int all)
{
    for (int slot = 0; round && slot < MEMBERS; slot++) {
        if (!((round->trained & ~round->confirmed) >> slot & 1) || !(all || is_convicted(round->id[slot]))) continue;
        struct person *person = find_person(round->id[slot]);
        if (!person->unconfirmed || round->number + 1 < person->unconfirmed) person->unconfirmed = round->number + 1;
    }
}

/* Members that have to audit before they may train */
static uint64_t newcomers(const struct round *round)
{
    uint64_t known = 0;
    for (int slot = 0; slot < MEMBERS; slot++)
        if (!memcmp(court.last[slot], round->id[slot], 32)) known |= (uint64_t)1 << slot;
    return round->members & ~(run.by_voters ? known & court.admitted : known);
}

/* Whether one of these members can audit one of these parts, which mustn't be its own */
static int can_audit(uint64_t members, uint64_t parts)
{
    return members && parts && count_slots(members | parts) > 1;
}

/* The parts that are still owed their first audit */
static uint64_t still_owed(const struct round *now)
{
    uint64_t parts = court.owed & ~court.checked;
    for (int slot = 0; slot < MEMBERS; slot++)
        if (parts >> slot & 1 && is_convicted(find_round(now->number - 1)->id[slot])) parts &= ~((uint64_t)1 << slot);
    return parts;
}

static void begin_round(const struct manifest *manifest)
{
    struct round *before = manifest->round ? find_round(manifest->round - 1) : 0;
    struct round *round = court.round + manifest->round % 6;
    for (int i = 0; i < 6; i++)
        for (int slot = 0; slot < MEMBERS; slot++)
            if (is_convicted(court.round[i].id[slot])) court.round[i].trained &= ~((uint64_t)1 << slot);
    if (manifest->round >= 5) note_unconfirmed(find_round(manifest->round - 5), 1);
    memset(round, 0, sizeof *round);
    round->known = 1, round->number = manifest->round;
    memcpy(round->cut, manifest->cut, 32);
    for (int i = 0; i < manifest->count; i++) {
        const struct member *member = manifest->member + i;
        uint64_t slot = (uint64_t)1 << member->slot;
        memcpy(round->id[member->slot], member->id, 32);
        round->members |= slot;
        if (!(member->flags & FRESH)) round->able |= slot;
        if (!(member->flags & SILENT) && before) round->entrance |= before->trained & slot;
    }
    round->first = newcomers(round);
    if (before) round->from = before->trained;
    court.owed = run.first_audits ? round->from & ~court.checked : 0;
    court.stage = can_audit(round->members, court.owed) ? BESIDE : OVER;
    court.found_count = court.open = court.waived = court.convicted_withholder = 0;
    court.accusers = court.accused = 0;
    memset(court.withholder, 0, 32);
}

/* H(name, a zero, bytes): hashes for one purpose each */
static void named_hash(uint8_t result[32], const char *name, const uint8_t *bytes, size_t size)
{
    struct blake hash;
    blake_start(&hash);
    blake_add(&hash, name, strlen(name) + 1);
    blake_add(&hash, bytes, size);
    blake_end(&hash, result);
}

/* Whose part the member in slot `own` has to audit with a chance of `rate` in 10,000; -1: nobody's */
static int draw(const uint8_t secret[32], const struct round *round, uint64_t from, int own, uint64_t rate)
{
    uint8_t bytes[64], drawn[32];
    uint64_t others = from & ~((uint64_t)1 << own);
    memcpy(bytes, secret, 32);
    memcpy(bytes + 32, round->cut, 32);
    named_hash(drawn, "mycel audit draw", bytes, 64);
    if (!others || read_little(drawn, 8) % 10000 >= rate) return -1;
    for (uint64_t skip = read_little(drawn + 8, 8) % (uint64_t)count_slots(others); skip; skip--) others &= others - 1;
    int slot = 0;
    while (!(others >> slot & 1)) slot++;
    return slot;
}

static struct claim commit_claim(const struct commit *commit)
{
    struct claim claim;
    memcpy(claim.bytes, &commit->loss, 8);
    memcpy(claim.bytes + 8, commit->root, 32);
    if (commit->tokens)
        memcpy(claim.bytes + 40, commit->trace, 32);
    else
        blake(claim.bytes + 40, commit->trace, 32);
    memcpy(claim.bytes + OF_STEPS, commit->digest, OF_SHARDS);
    return claim;
}

static int same_claim(const struct claim *a, const struct claim *b)
{
    return !memcmp(a, b, sizeof *a);
}

/* An audit of a unit from before may come late, up to four rounds, if it was due then and says that the trainer is
 * wrong. */
static int may_be_late(const struct commit *commit, const struct claim *claim, uint64_t now)
{
    static const uint8_t zeros[32];
    uint64_t late = (uint64_t)commit->late, due = now - late;
    if (late < 1 || late > 4 || late >= now || commit->attempt || due / 1024 != now / 1024) return 0;
    const struct round *then = find_round(due), *unit = find_round(due - 1);
    uint8_t secret[32];
    if (!then || !unit || !(then->able >> commit->slot & 1) || memcmp(then->id[commit->slot], commit->trainer, 32))
        return 0;
    for (uint64_t k = due; k < now; k++) {
        const struct round *between = find_round(k);
        if (between && between->settled >> commit->slot & 1 && k - (uint64_t)between->late[commit->slot] == due)
            return 0;
    }
    memcpy(secret, commit->secret, 32);
    for (uint64_t i = 0; i < late; i++) named_hash(secret, "mycel audit secret", secret, 32);
    return memcmp(secret, zeros, 32) && draw(secret, then, then->from, commit->slot, run.audit_rate) == commit->unit &&
           unit->trained >> commit->unit & 1 && !same_claim(unit->claim + commit->unit, claim);
}

static void expel(const uint8_t id[32])
{
    if (!is_found(id) && court.found_count < MEMBERS) memcpy(court.found[court.found_count++], id, 32);
}

/* Those of `slots` whose claim has the same `size` bytes from `first` on as that of `slot` */
static uint64_t agreeing(uint64_t slots, int slot, size_t first, size_t size)
{
    for (int i = 0; i < MEMBERS; i++)
        if (memcmp(court.claim[i].bytes + first, court.claim[slot].bytes + first, size)) slots &= ~((uint64_t)1 << i);
    return slots;
}

static int prevails(uint64_t slots)
{
    return count_slots(slots & court.voters) >= court.quorum && count_slots(slots) >= 2;
}

/* Those of `slots` whose claim prevails in these bytes, and expels the others; 0: no claim does. */
static uint64_t find_right(const struct round *now, uint64_t slots, size_t first, size_t size)
{
    for (int slot = 0; slot < MEMBERS; slot++) {
        uint64_t right = agreeing(slots, slot, first, size);
        if (!prevails(right)) continue;
        for (int i = 0; i < MEMBERS; i++) {
            const uint8_t *id = (i == court.unit.slot ? find_round(court.unit.round) : now)->id[i];
            if (!((slots & ~right) >> i & 1) || is_convicted(id)) continue;
            printf("In round %llu a quorum computed slot %d again, and %s was wrong.\n",
                   (unsigned long long)court.unit.round + 1, court.unit.slot, find_person(id)->name);
            if (!memcmp(id, court.withholder, 32)) court.convicted_withholder = 1;
            expel(id);
        }
        return right;
    }
    return 0;
}

/* Those of `heard` that audited this unit */
static uint64_t auditors(uint64_t heard, const struct unit *units, const struct unit *unit)
{
    for (int slot = 0; slot < MEMBERS; slot++)
        if (heard >> slot & 1 && (units[slot].round != unit->round || units[slot].slot != unit->slot))
            heard &= ~((uint64_t)1 << slot);
    return heard;
}

static uint64_t convicted_slots(const struct round *now)
{
    uint64_t slots = 0;
    for (int slot = 0; slot < MEMBERS; slot++)
        if (now->members >> slot & 1 && is_convicted(now->id[slot])) slots |= (uint64_t)1 << slot;
    return slots;
}

/* Chooses who judges a unit: the present members, or without tag 35 those of the unit's round. */
static void choose_jury(const struct manifest *manifest, const struct unit *unit)
{
    const struct round *then = find_round(unit->round);
    int all = run.by_voters ? 0 : count_slots(then->members);
    court.jury = (uint64_t)1 << unit->slot;
    court.voters = 0;
    for (const struct member *member = manifest->member; member < manifest->member + manifest->count; member++) {
        int is_trainer = !memcmp(member->id, then->id[unit->slot], 32), votes = !(member->flags & SILENT);
        uint64_t seat = (uint64_t)1 << (is_trainer ? unit->slot : member->slot);
        if (run.by_voters) all += votes;
        if (run.by_voters ? !is_trainer && member->slot == unit->slot : memcmp(member->id, then->id[member->slot], 32))
            continue;
        court.jury |= seat;
        if (votes) court.voters |= seat;
    }
    if (!run.by_voters) court.voters = court.jury;
    court.quorum = 1 + (run.byzantine ? 2 * all / 3 : all / 2);
}

/* A unit is wrong or disputed. */
static void doubt(struct round *round, uint64_t unit)
{
    round->doubted |= unit;
    round->confirmed &= ~unit;
    note_wrong_work(round->number + 1);
}

/* Adds what these audits say of the judged unit; a member's first word counts. The judgement ends if both claims
 * prevail, or if this is its own cut. */
static void judge(const struct round *now, uint64_t heard, const struct unit *units, const struct claim *claims)
{
    struct round *then = find_round(court.unit.round);
    const uint8_t *trainer = then->id[court.unit.slot];
    uint64_t bit = (uint64_t)1 << court.unit.slot, served = 0; /* those that got the residual */
    heard = auditors(heard, units, &court.unit) & court.jury & ~bit;
    for (int slot = 0; slot < MEMBERS; slot++) {
        uint8_t *digest = court.claim[slot].bytes + OF_STEPS;
        if (heard >> slot & 1) {
            if (!(court.said >> slot & 1)) court.claim[slot] = claims[slot];
            if (is_zero(digest)) memcpy(digest, claims[slot].bytes + OF_STEPS, OF_SHARDS);
            court.said |= (uint64_t)1 << slot;
        }
        if (!run.updates || !is_zero(digest)) served |= court.said & (uint64_t)1 << slot;
    }
    uint64_t steps = find_right(now, court.said, 0, OF_STEPS), shards = find_right(now, served, OF_STEPS, OF_SHARDS);
    int is_wrong = (steps && !(steps & bit)) || (shards && !(shards & bit));
    if (is_wrong) doubt(then, bit);
    court.open = !court.open && !(steps && shards);
    if (court.open) return;

    if (then->number + 1 == now->number) court.checked |= bit;
    uint64_t confirming = agreeing(served, court.unit.slot, OF_STEPS, OF_SHARDS), dissenting = 0;
    int is_withheld = !shards && !is_wrong && served != court.said && prevails(court.said & ~confirming);
    if (is_withheld && is_zero(court.withholder)) {
        printf("A quorum didn't get the residual that %s added in round %llu.\n", find_person(trainer)->name,
               (unsigned long long)court.unit.round + 1);
        court.convicted_withholder = is_found(trainer);
        memcpy(court.withholder, trainer, 32);
        expel(trainer);
    }
    court.admitted |= steps & auditors(court.heard, court.units, &court.unit);
    if (!steps) dissenting |= court.said & ~agreeing(court.said, court.unit.slot, 0, OF_STEPS);
    if (!shards) dissenting |= served & ~confirming;
    if (!is_wrong && dissenting & ~convicted_slots(now)) {
        printf("In round %llu slot %d is disputed.\n", (unsigned long long)then->number + 1, court.unit.slot);
        doubt(then, bit);
    } else if (steps & shards & bit) {
        then->confirmed |= bit;
    }
}

/* Begins to judge the unit of the first accuser that hasn't had its turn. */
static void open_case(const struct manifest *manifest, const struct round *now)
{
    int accuser = 0;
    while (!(court.accusers >> accuser & 1)) accuser++;
    court.unit = court.units[accuser];
    court.accusers &= ~auditors(court.heard, court.units, &court.unit);
    choose_jury(manifest, &court.unit);
    court.said = (uint64_t)1 << court.unit.slot;
    court.claim[court.unit.slot] = find_round(court.unit.round)->claim[court.unit.slot];
    judge(now, court.heard, court.units, court.claims);
}

/* Sorts the audits of a cut that isn't a judgement into confirmations and accusations. */
static void hear_auditors(const struct manifest *manifest, struct round *now)
{
    uint64_t owed = still_owed(now), first = 0; /* `first`: the auditors of owed parts */
    court.accusers = 0;
    for (int slot = 0; slot < MEMBERS; slot++) {
        uint64_t bit = (uint64_t)1 << slot;
        if (!(court.heard & bit)) continue;
        const struct unit *unit = court.units + slot;
        struct round *then = find_round(unit->round);
        choose_jury(manifest, unit);
        if (!memcmp(then->claim[unit->slot].bytes, court.claims[slot].bytes, OF_STEPS)) court.admitted |= bit;
        int is_last = unit->round + 1 == now->number;
        if (is_last && owed >> unit->slot & 1) first |= bit;
        if (!same_claim(then->claim + unit->slot, court.claims + slot)) {
            court.accusers |= court.jury & bit;
            continue;
        }
        if (is_last) court.checked |= (uint64_t)1 << unit->slot;
        if (court.voters & bit) then->confirmed |= (uint64_t)1 << unit->slot & ~then->doubted;
    }
    if (run.by_voters) court.accusers &= ~court.accused | first;
    court.accused |= court.accusers;
    if (!run.by_voters && court.accusers) open_case(manifest, now);
    for (int slot = 0; slot < MEMBERS; slot++) {
        if (!(court.heard >> slot & 1) || (!run.by_voters && court.accusers >> slot & 1)) continue;
        now->settled |= (uint64_t)1 << slot;
        now->late[slot] = (int)(manifest->round - 1 - court.units[slot].round);
    }
}

/* The nearest of these parts below a slot, in a ring; -1: there is none, or one of `others` is nearer to it. */
static int find_nearest(uint64_t parts, int slot, uint64_t others)
{
    for (int at = (slot + MEMBERS - 1) % MEMBERS; at != slot; at = (at + MEMBERS - 1) % MEMBERS) {
        if (parts >> at & 1) return at;
        if (others >> at & 1) break;
    }
    return -1;
}

/* Whose part of the last round a commit has to audit, outside of a judgement; -1: nobody's */
static int find_due(const struct round *now, const struct commit *commit)
{
    uint64_t bit = (uint64_t)1 << commit->slot;
    int is_newcomer = (now->first & bit) > 0;
    int audits_again = is_newcomer && run.by_voters && !court.waived;
    uint64_t able = now->able & ~now->first;
    int first = !commit->attempt && able & bit ? find_nearest(court.owed, commit->slot, able) : -1;
    if (court.stage == ALONE) first = find_nearest(still_owed(now), commit->slot, 0);
    if (first >= 0 && !audits_again) return first;
    if (!now->number || (commit->attempt && !audits_again)) return -1;
    if (!is_newcomer) return draw(commit->secret, now, now->from, commit->slot, now->able & bit ? run.audit_rate : 0);
    return draw(commit->secret, now, run.by_voters && now->entrance & ~bit ? now->entrance : now->from, commit->slot,
                10000);
}

/* With tag 35: the other accusations' turns, and what the cut means for newcomers and for the convicted. */
static void finish_hearing(const struct manifest *manifest, struct round *now, uint64_t slots, uint64_t heard,
                           int was_open)
{
    while (!court.open && (court.accusers &= ~convicted_slots(now))) open_case(manifest, now);
    court.admitted &= ~convicted_slots(now);
    if (court.stage != OVER) {
        uint64_t owed = still_owed(now);
        int all_try = court.stage == BESIDE && !now->trained && owed;
        court.stage = court.open || all_try || can_audit((now->trained | heard) & court.admitted, owed) ? ALONE : OVER;
    }
    if (was_open || court.open || court.stage == ALONE || now->trained & convicted_slots(now)) now->trained = 0;
    if (!now->number) court.admitted |= now->trained;
    if (!now->trained) now->first = newcomers(now);
    if (!now->trained && slots && !was_open && !(slots & ~now->first)) court.waived = 1;
    for (uint64_t back = 1; back <= 5 && back <= now->number; back++) note_unconfirmed(find_round(now->number - back), 0);
    for (int i = 0; i < court.found_count; i++)
        if (is_convicted(court.found[i])) note_wrong_work(find_person(court.found[i])->unconfirmed);
}

/* Hears a cut's audits; true if its updates count. */
static int hear_cut(const struct manifest *manifest, const struct commit *commits, int count)
{
    struct round *now = find_round(manifest->round);
    struct unit units[MEMBERS] = {{0, 0}};
    struct claim claims[MEMBERS];
    uint64_t heard = 0, slots = 0;
    int was_open = court.open;
    now->trained = 0;
    for (int i = 0; i < count; i++) {
        const struct commit *commit = commits + i;
        int slot = commit->slot, due = was_open ? -1 : find_due(now, commit), in_time;
        uint64_t bit = (uint64_t)1 << slot;
        slots |= bit;
        claims[slot] = commit_claim(commit);
        units[slot].slot = commit->unit, units[slot].round = manifest->round - 1 - (uint64_t)commit->late;
        if (commit->tokens) {
            int had_to_audit = court.stage == ALONE || (now->first & bit && (was_open || due >= 0));
            if (run.by_voters && (is_convicted(commit->trainer) || had_to_audit))
                wrong("it has an update of a convicted member, or of one that had to audit");
            now->trained |= bit;
            now->claim[slot] = claims[slot];
        } else if (!is_zero(commit->trace)) {
            if (was_open)
                in_time = units[slot].slot == court.unit.slot && units[slot].round == court.unit.round;
            else if (due < 0)
                in_time = may_be_late(commit, claims + slot, manifest->round);
            else
                in_time = due == commit->unit && !commit->late;
            if (in_time) heard |= bit;
        }
        if (memcmp(court.last[slot], commit->trainer, 32)) {
            court.admitted &= ~bit;
            court.checked &= ~bit;
        }
        memcpy(court.last[slot], commit->trainer, 32);
    }
    if (was_open) {
        judge(now, heard, units, claims);
    } else {
        court.heard = heard;
        memcpy(court.units, units, sizeof units);
        memcpy(court.claims, claims, sizeof claims);
        hear_auditors(manifest, now);
    }
    if (run.by_voters) finish_hearing(manifest, now, slots, heard, was_open);
    if (was_open || court.open) now->trained = 0;
    return now->trained != 0;
}

/* ---- 9  The decisions -----------------------------------------------------------------------------------------------
 *
 * Now the log is read from its second entry to its last one. Each decision has to carry the signatures of a quorum, and
 * to follow from those before it.
 */

static struct manifest now; /* the last one */

static struct {
    int decided, summed, count; /* is there one; do its updates count; its commits */
    uint64_t attempt, collecting, slots;
    uint8_t hash[32];
    struct commit commit[MEMBERS];
} cut;

/* How many windows the member in a slot reads in a step of this round */
static uint64_t windows_of(int slot)
{
    for (int i = 0; i < now.count; i++)
        if (now.member[i].slot == slot && now.member[i].windows) return now.member[i].windows;
    return (uint64_t)model.batch;
}

/* A sparse update adds no residual, or the one that its trainer left one or two rounds before. Every 32nd round begins
 * without, and a trainer that has once withheld its residual adds none. */
static struct {
    struct commit last[MEMBERS];
    uint64_t round[MEMBERS];
    uint8_t withholders[MEMBERS][32];
    int withholder_count;
    int8_t *computed; /* the one that the last replayed part left (13) */
} residuals;

static void check_residual(const struct commit *commit)
{
    const struct commit *last = residuals.last + commit->slot;
    uint64_t age = now.round - residuals.round[commit->slot];
    int allowed = age <= 2 && age <= now.round % 32 && residuals.withholder_count < MEMBERS;
    for (int i = 0; i < residuals.withholder_count; i++)
        if (!memcmp(residuals.withholders[i], commit->trainer, 32)) allowed = 0;
    if (is_zero(commit->added)) return;
    if (!allowed || memcmp(last->trainer, commit->trainer, 32) || memcmp(last->left, commit->added, 32))
        wrong("a commit in it adds another residual than its trainer's last one");
}

/* When a round closes */
static void note_residuals(void)
{
    int is_new = !is_zero(court.withholder) && residuals.withholder_count < MEMBERS;
    for (int i = 0; i < residuals.withholder_count; i++)
        if (!memcmp(residuals.withholders[i], court.withholder, 32)) is_new = 0;
    if (is_new) memcpy(residuals.withholders[residuals.withholder_count++], court.withholder, 32);
    if (!now.sparse) memset(residuals.last, 0, sizeof residuals.last);
    for (const struct commit *commit = cut.commit; commit < cut.commit + cut.count; commit++) {
        if (!commit->tokens) continue;
        residuals.last[commit->slot] = *commit;
        residuals.round[commit->slot] = now.round;
    }
}

static void read_cut(struct bytes entry, uint64_t height)
{
    struct bytes from = entry;
    uint64_t slots = 0;
    if (take_number(&from, 1) != 2) unable("its version isn't 2");
    take(&from, 1);
    if (memcmp(take(&from, 32), run.id, 32)) wrong("it is of another run");
    if (take_number(&from, 8) != height || take_number(&from, 8) != now.round)
        wrong("it is a cut for another height or round");
    uint64_t attempt = take_number(&from, 4);
    if (attempt != (cut.decided ? cut.attempt + 1 : 0)) wrong("it is attempt %u of its round", (unsigned)attempt);
    if (memcmp(take(&from, 32), now.hash, 32)) wrong("it doesn't follow from the manifest before");
    cut.count = (int)take_number(&from, 1);
    if (cut.count > MEMBERS) wrong("it has %d commits", cut.count);
    for (int i = 0; i < cut.count; i++) {
        struct commit *commit = cut.commit + i;
        *commit = read_commit(take_slice(&from), &now);
        if (commit->attempt != cut.collecting) wrong("a commit in it is for another attempt");
        if (i && commit->slot <= commit[-1].slot) wrong("its commits' slots don't ascend");
        uint64_t weight = run.step_rows ? run.step_rows : windows_of(commit->slot) * (uint64_t)model.context;
        if ((run.most_windows || run.epochs) && commit->weight != weight)
            wrong("a commit in it weighs more or less than its trainer was given");
        check_residual(commit);
        slots |= (uint64_t)1 << commit->slot;
    }
    take_end(&from);
    if (cut.summed && slots & ~cut.slots) wrong("it repeats a cut, with somebody else's commit");
    blake(cut.hash, entry.at, entry.left);
    cut.summed = run.audit_rate ? hear_cut(&now, cut.commit, cut.count) : cut.count > 0;
    cut.decided = 1, cut.attempt = attempt, cut.slots = slots;
    if (!cut.summed) cut.collecting = attempt + 1;
}

static int compare_numbers(const void *a, const void *b)
{
    uint64_t first = *(const uint64_t *)a, second = *(const uint64_t *)b;
    return (first > second) - (first < second);
}

/* In a run with a time limit the number of rounds is an estimate from those so far. */
static uint64_t expected_rounds(const struct manifest *from)
{
    if (!run.time || !from->round || !from->duration) return run.rounds;
    double estimate = (double)from->round * ((double)run.time / (double)from->duration) + 0.5;
    uint64_t rounds = estimate < 16777216 ? (uint64_t)estimate : 16777216;
    if (run.fewer_steps && from->duration < run.time - run.time / 20 && rounds <= from->round) return from->round + 1;
    return rounds > from->round ? rounds : from->round;
}

/* The steps of a round: the run's before it and in all, its own, and those of them that are smaller at its begin */
struct steps {
    uint64_t before, total, count, ramp;
};

/* In some runs a round has so many steps that they take four times as long as its sending; in newer ones 19
 * times, as far as that leaves 16 rounds. */
static struct steps steps_after(const struct manifest *from)
{
    uint64_t usual = (uint64_t)settings.steps, wanted = usual, planned = run.rounds * usual;
    struct steps steps = {from->round * usual, expected_rounds(from) * usual, usual, run.ramp};
    if (run.epochs) { /* the clock counts what all members together have read */
        uint64_t unread = 0, windows = 0;
        for (int i = 0; i < from->unread.count; i++) unread += from->unread.end[i] - from->unread.from[i];
        for (int i = 0; i < from->count; i++)
            windows += from->member[i].windows ? from->member[i].windows : (uint64_t)model.batch;
        steps.before = (run.epochs * run.epoch_windows - unread) / windows;
        steps.total = steps.before + (unread + windows - 1) / windows;
    }
    if (!run.most_steps) return steps;
    if (from->step_time) wanted = (4000 * from->send_time + from->step_time - 1) / from->step_time;
    if (from->step_time && run.updates) {
        uint64_t more = (19000 * from->send_time + from->step_time - 1) / from->step_time;
        if (more > planned / 16) more = planned / 16;
        if (more > wanted || from->sparse) wanted = more;
    }
    if (wanted > run.most_steps) wanted = run.most_steps;
    if (wanted < usual) wanted = usual;
    uint64_t left = planned > from->steps_done ? planned - from->steps_done : 0;
    if (run.time && from->round && from->duration) {
        uint64_t time = run.time > from->duration ? run.time - from->duration : 0;
        double rounds = (double)from->steps_done * ((double)time / (double)from->duration) / (double)wanted + 0.5;
        left = wanted * (rounds < 1 ? time > run.time / 20 : rounds < 16777216 ? (uint64_t)rounds : 16777216);
    }
    if (run.epochs)
        left = steps.total - steps.before;
    else
        steps.before = from->steps_done, steps.total = from->steps_done + left;
    uint64_t rounds = wanted == usual || left < wanted ? (left + wanted - 1) / wanted : left / wanted;
    if (rounds) steps.count = (left + rounds - 1) / rounds;
    steps.ramp = steps.count < 10 ? steps.count * 4 / 5 : 8;
    return steps;
}

/* How long a trainer says that its steps took, in 128ths of a millisecond */
static uint64_t time_of(const struct commit *commit)
{
    return (uint64_t)(128 + (commit->speed >> 4 & (run.most_steps ? 120 : 127))) << (commit->speed >> 11);
}

/* The bytes of an update that weighs 1, or of a sum of updates that weigh so much together */
static uint64_t bytes_of(uint64_t weight)
{
    uint64_t bits = (uint64_t)settings.bits;
    while ((uint64_t)1 << (bits - (uint64_t)settings.bits) < weight) bits++;
    return run.elements / 8 * (bits > 16 ? 24 : bits);
}

/* What the cut's updates weigh together, in the smallest whole numbers, each at most 63 */
static uint64_t weight_of_cut(void)
{
    uint64_t factor = 0, largest = 0, total = 0;
    for (int i = 0; i < cut.count; i++) {
        uint64_t other = cut.commit[i].tokens ? windows_of(cut.commit[i].slot) : 0;
        if (other > largest) largest = other;
        for (uint64_t rest; other; factor = other, other = rest) rest = factor % other;
    }
    for (int i = 0; i < cut.count; i++) {
        if (!cut.commit[i].tokens) continue;
        uint64_t weight = windows_of(cut.commit[i].slot) / factor, most = largest / factor;
        if (most > 63) weight = (126 * weight + most) / (2 * most);
        total += weight ? weight : 1;
    }
    return total;
}

/* The longest round trip between two members' hosts, in ms */
static uint64_t longest_round_trip(void)
{
    int64_t ms = 0;
    for (const struct member *a = now.member; a < now.member + now.count; a++)
        for (const struct member *b = now.member; b < a; b++) {
            int64_t x = (a->place[0] - b->place[0]) / 1000, y = (a->place[1] - b->place[1]) / 1000,
                    z = (a->place[2] - b->place[2]) / 1000;
            while (ms < 1000 && ms * ms < x * x + y * y + z * z && memcmp(a->host, b->host, 32)) ms++;
        }
    return (uint64_t)ms;
}

/* Both times follow from what the commits say: a step's is the median, and sending is one update on the slowest line,
 * then the sum to everybody on the lines of those that sum. If that takes long, updates become sparse and go to all. */
static void check_times(const struct manifest *next)
{
    uint64_t times[MEMBERS], slowest = 0, summing = 0, send = 0, members = (uint64_t)cut.count;
    uint64_t steps = steps_after(&now).count;
    size_t count = 0;
    for (const struct commit *commit = cut.commit; commit < cut.commit + cut.count; commit++) {
        int power = commit->speed & 15;
        uint64_t rate = power ? (uint64_t)(64 + 8 * (commit->speed >> 4 & 7)) << (power - 1) : 0; /* bytes a ms */
        if (commit->tokens) times[count++] = time_of(commit);
        if (rate && (!slowest || rate < slowest)) slowest = rate;
        for (int i = 0; i < now.count; i++)
            if (now.member[i].slot == commit->slot && now.member[i].flags & SUMS) summing += rate;
    }
    if (!count) wrong("it closes a round without updates");
    qsort(times, count, sizeof *times, compare_numbers);
    uint64_t step = times[(count - 1) / 2] * 1000 / 128 / steps;
    if (members > 1 && slowest && run.byzantine) send = members * bytes_of(1) / slowest;
    if (members > 1 && slowest && !run.byzantine)
        send = bytes_of(1) / slowest + (members - 1) * bytes_of(weight_of_cut()) / (summing ? summing : members * slowest);
    int is_thin = (now.sparse ? 16000 : 4000) * send > (uint64_t)settings.steps * next->step_time;
    if (next->sparse != (run.updates && now.count <= 8 && is_thin)) wrong("its updates don't suit the bandwidth");
    if (next->sparse && slowest) send = (members - 1) * ((run.elements / 64 * 52 + 7) / 8) / slowest;
    if (run.updates) send += 4 * longest_round_trip();
    if (next->steps_done != now.steps_done + steps) wrong("its steps aren't the sum of its rounds' steps");
    if (next->send_time != (send < UINT32_MAX ? send : UINT32_MAX) ||
        next->step_time != (step < 1 ? 1 : step < UINT32_MAX ? step : UINT32_MAX))
        wrong("its times for sending and for a step aren't those that the commits give");
}

/* In some runs a faster member gets more windows in the next round, so that all are done at about the same time. Its
 * pace is the time that it took for one, in 128ths of a millisecond. */
static void check_windows(const struct manifest *next)
{
    uint64_t pace[MEMBERS] = {0}, sorted[MEMBERS], steps = run.fewer_steps ? steps_after(&now).count : 1;
    int paces = 0, in_cut[MEMBERS] = {0};
    for (int i = 0; i < cut.count; i++) {
        const struct commit *commit = cut.commit + i;
        in_cut[commit->slot] = 1;
        if (!commit->tokens) continue;
        pace[commit->slot] = sorted[paces++] = time_of(commit) / windows_of(commit->slot) + 1;
    }
    if (!paces) return;
    qsort(sorted, (size_t)paces, sizeof *sorted, compare_numbers);
    uint64_t length = sorted[(paces - 1) / 2] * (uint64_t)model.batch, slowest = sorted[paces - 1] / steps;
    if (slowest > length) length = slowest < 2 * length ? slowest : 2 * length;
    for (int i = 0; i < next->count; i++) {
        const struct member *member = next->member + i;
        int slot = member->slot, was_here = 0;
        for (int j = 0; j < now.count; j++) was_here |= now.member[j].slot == slot;
        uint64_t before = windows_of(slot), windows = before, least = (before + 1) / 2;
        if (pace[slot]) {
            windows = (4 * length + pace[slot]) / (4 * pace[slot]);
            if (windows < least) windows = least;
            if (windows > 2 * before) windows = 2 * before;
            if ((windows > before ? windows - before : before - windows) <= before / 8) windows = before;
        } else if (!in_cut[slot]) {
            windows = least;
        }
        if (windows > run.most_windows) windows = run.most_windows;
        if (member->windows != (was_here ? windows : 0))
            wrong("%s gets %llu windows, and its speed gives %llu", find_person(member->id)->name,
                  (unsigned long long)member->windows, (unsigned long long)windows);
    }
}

/* Epochs: a round deals the first unread positions to its members, by the windows that each reads in a step. */
struct deal {
    uint64_t unread, windows;                   /* positions; windows of all members in a step */
    uint64_t each[MEMBERS], begin[MEMBERS + 1]; /* of each member: its windows; its first among the unread positions */
};

static struct deal deal_positions(const struct manifest *from)
{
    struct deal deal = {0};
    uint64_t steps = steps_after(from).count;
    int settled = 0;
    for (int i = 0; i < from->unread.count; i++) deal.unread += from->unread.end[i] - from->unread.from[i];
    for (int i = 0; i < from->count; i++) {
        deal.windows += deal.each[i] = from->member[i].windows ? from->member[i].windows : (uint64_t)model.batch;
        settled |= !(from->member[i].flags & FRESH);
    }
    int without_fresh = settled && deal.unread < steps * deal.windows;
    for (int i = 0; i < from->count; i++)
        deal.begin[i + 1] = deal.begin[i] + (without_fresh && from->member[i].flags & FRESH ? 0 : deal.each[i]);
    uint64_t windows = deal.begin[from->count], dealt = deal.unread < steps * windows ? deal.unread : steps * windows;
    for (int i = 1; i <= from->count; i++) deal.begin[i] = dealt * deal.begin[i] / windows;
    return deal;
}

/* Adds the positions of `all` from its `first` to before its `last` one. A full set loses its first range. */
static void add_positions(struct ranges *to, const struct ranges *all, uint64_t first, uint64_t last)
{
    uint64_t before = 0;
    for (int i = 0; i < all->count; before += all->end[i] - all->from[i], i++) {
        uint64_t after = before + all->end[i] - all->from[i];
        uint64_t low = first > before ? first : before, high = last < after ? last : after;
        if (low >= high) continue;
        if (!to->count || to->end[to->count - 1] != all->from[i] + low - before) {
            if (to->count == RANGES) {
                memmove(to->from, to->from + 1, (size_t)--to->count * sizeof *to->from);
                memmove(to->end, to->end + 1, (size_t)to->count * sizeof *to->end);
            }
            to->from[to->count++] = all->from[i] + low - before;
        }
        to->end[to->count - 1] = all->from[i] + high - before;
    }
}

/* What the cut's updates haven't read of their shares stays unread. */
static void check_unread(const struct manifest *next)
{
    struct deal deal = deal_positions(&now);
    struct ranges left = {0};
    for (int i = 0; i < now.count; i++) {
        uint64_t read = 0;
        for (int j = 0; j < cut.count; j++)
            if (cut.commit[j].slot == now.member[i].slot) read = cut.commit[j].tokens / cut.commit[j].weight;
        add_positions(&left, &now.unread, deal.begin[i] + read * deal.each[i], deal.begin[i + 1]);
    }
    add_positions(&left, &now.unread, deal.begin[now.count], deal.unread);
    size_t size = (size_t)left.count * sizeof *left.from;
    if (left.count != next->unread.count || memcmp(left.from, next->unread.from, size) ||
        memcmp(left.end, next->unread.end, size))
        wrong("it leaves other passages unread than its cut does");
}

/* A script's steps are taken once: the unread ones become fewer by just those of the cut. Who got which isn't checked. */
static void check_script_steps(const struct manifest *next)
{
    uint64_t unread = 0;
    for (int i = 0; i < next->unread.count; i++) {
        int was_unread = 0;
        for (int j = 0; j < now.unread.count; j++)
            was_unread |= now.unread.from[j] <= next->unread.from[i] && next->unread.end[i] <= now.unread.end[j];
        if (!was_unread) wrong("it deals steps again that were taken");
        unread += next->unread.end[i] - next->unread.from[i];
    }
    if (next->steps_done != run.positions - unread || next->tokens != next->steps_done * run.step_rows)
        wrong("it leaves other steps unread than its cut does");
}

/* A manifest that closes a round: what it says of the cut has to be so, and its members sit where they sat. */
static void close_round(const struct manifest *next)
{
    double sum = 0, tokens = 0, loss = 0;
    uint64_t trained = now.tokens;
    if (!cut.summed) wrong("it closes a round without updates");
    if (memcmp(next->cut, cut.hash, 32) || next->attempt != cut.attempt) wrong("it follows from another cut");
    for (int i = 0; i < cut.count; i++) {
        const struct commit *commit = cut.commit + i;
        sum = sum + commit->loss * (double)commit->tokens;
        tokens = tokens + (double)commit->tokens;
        trained += commit->tokens;
    }
    if (tokens > 0) loss = sum / tokens;
    if (next->tokens != trained) wrong("its tokens aren't the sum of those in the cut");
    if (memcmp(&next->loss, &loss, 8)) wrong("its loss isn't the mean of those in the cut");
    if (next->duration < now.duration) wrong("it says that time ran backwards");
    for (int i = 0; i < next->count; i++) {
        const struct member *member = next->member + i;
        if (is_found(member->id)) wrong("%s was wrong, and is still a member", find_person(member->id)->name);
        for (int j = 0; j < now.count; j++)
            if (!memcmp(now.member[j].id, member->id, 32) != (now.member[j].slot == member->slot))
                wrong("%s sits in another's slot", find_person(member->id)->name);
    }
    note_residuals();
    if (run.step_rows) {
        check_script_steps(next);
        return;
    }
    if (run.most_windows) check_windows(next);
    if (run.epochs) check_unread(next);
    if (run.most_steps) check_times(next);
}

/* A manifest of the same round may only change the run's state, and say what the held-out loss is. */
static void check_same_round(const struct manifest *next)
{
    static uint8_t bytes[2][65535];
    const struct manifest *both[2] = {&now, next};
    if (cut.summed && !(run.vote_online && next->state == now.state)) wrong("it comes between a cut and its sum");
    if (next->size != now.size) wrong("it changes more than the run's state");
    for (int i = 0; i < 2; i++) {
        size_t who_measured = now.exponents + run.exponents.left + 8;
        memcpy(bytes[i], both[i]->bytes, now.size);
        memset(bytes[i] + HEIGHT, 0, 8);
        memset(bytes[i] + BEFORE, 0, 32);
        memset(bytes[i] + MEASURED, 0, 17); /* when, the held-out loss, and the state */
        memset(bytes[i] + who_measured, 0, 8);
        for (int j = 0; j < now.count && run.vote_online; j++)
            bytes[i][FIRST_MEMBER + MEMBER_SIZE * j + MEMBER_SIZE - 1] &= (uint8_t)~SILENT;
    }
    if (memcmp(bytes[0], bytes[1], now.size)) wrong("it changes more than the run's state");
}

/* What a person did counts once its round is closed. */
static void count_work(void)
{
    for (int i = 0; i < cut.count; i++) {
        const struct commit *commit = cut.commit + i;
        struct person *person = find_person(commit->trainer);
        if (!commit->tokens && run.step_rows) continue; /* an empty update */
        if (!commit->tokens) {
            person->audits++;
            continue;
        }
        if (!person->rounds++) person->first = now.round + 1;
        person->last = now.round + 1;
        person->tokens += commit->tokens;
    }
}

/* The part that is to be computed again: that of `slot` in round `from.round` + 1 */
static struct part {
    int found;
    struct manifest from;
    struct commit commit;
} part;

/* The parts of the wanted slot that lead to the wanted part's residual, if the record has the parameters of all */
static struct part earlier[32 + 1];
static int earlier_count;

static unsigned long long wanted_round, wanted_slot; /* 0: the newest part whose parameters are in the record */

static void note_earlier_part(const struct commit *commit)
{
    int begins = is_zero(commit->added) || find_object(commit->added);
    if (begins) earlier_count = 0;
    if (now.round + 1 == wanted_round) return;
    if (!find_object(now.params) || !(begins || earlier_count)) {
        earlier_count = 0;
        return;
    }
    earlier[earlier_count].from = now; /* check_residual keeps a chain within 32 rounds */
    earlier[earlier_count++].commit = *commit;
}

static void choose_part(void)
{
    for (int i = 0; i < cut.count && now.round < wanted_round; i++)
        if (cut.commit[i].tokens && (unsigned)cut.commit[i].slot == wanted_slot) note_earlier_part(cut.commit + i);
    if (wanted_round ? wanted_round != now.round + 1 : !find_object(now.params)) return;
    for (int i = 0; i < cut.count; i++)
        if (cut.commit[i].tokens && (!wanted_round || (unsigned)cut.commit[i].slot == wanted_slot)) {
            part.found = 1, part.from = now, part.commit = cut.commit[i];
            return;
        }
}

static void check_decisions(void)
{
    static struct manifest next;
    static uint8_t certificate[14 + 64 * MEMBERS];
    FILE *certificates = file_open("certificates");
    if (!run.step_rows) read_model();
    at("the run's description");
    make_first_manifest(&now);
    begin_round(&now);
    while (history.next < history.size) {
        uint64_t height = history.next;
        uint8_t size[4];
        struct bytes entry = next_entry(), signatures = {certificate, 0};
        if (fread(size, 1, 4, certificates) == 4) signatures.left = (size_t)read_little(size, 4);
        if (signatures.left > sizeof certificate ||
            fread(certificate, 1, signatures.left, certificates) != signatures.left)
            wrong("its certificate is too large, or ends too early");
        if (now.state > PAUSED) wrong("something was decided after the run's end");
        struct voters voters = {{{0}}, 0, (int)run.byzantine};
        for (int i = 0; i < now.count; i++)
            if (!(now.member[i].flags & SILENT)) memcpy(voters.id[voters.count++], now.member[i].id, 32);
        check_certificate(signatures, &voters, run.id, height, entry);
        if (entry.left < 2 || entry.at[1] < 1 || entry.at[1] > 2) wrong("it is neither a cut nor a manifest");
        if (entry.at[1] == 1) {
            read_cut(entry, height);
            continue;
        }
        read_manifest(&next, entry);
        if (next.height != height) wrong("it is a manifest for another height");
        if (memcmp(next.before, now.hash, 32)) wrong("it doesn't follow from the manifest before");
        int silent = 0;
        for (int i = 0; i < next.count; i++) silent += (next.member[i].flags & SILENT) > 0;
        if (silent == next.count || (silent && !run.vote_online)) wrong("members lost their vote");
        if (next.round == now.round) {
            check_same_round(&next);
            now = next;
        } else {
            if (next.round != now.round + 1) wrong("it is for another round");
            close_round(&next);
            count_work();
            choose_part();
            now = next;
            memset(&cut, 0, sizeof cut);
            begin_round(&now);
        }
        if (now.state == DONE && court.stage != OVER) wrong("it ends the run before each trainer was audited");
    }
    if (fgetc(certificates) != EOF) at("certificates"), wrong("it has trailing bytes");
    fclose(certificates);
    check_root();
}

/* -- The council: what all members of the mesh decided about this run --
 *
 * If they started or ended it, the record has those decisions, too: who has a seat, each proposal when it opened, and
 * its votes when it closed. */

enum { PROPOSALS = 256, START = 1, END = 2, CHANGE = 8 };

static struct proposal {
    uint64_t height;
    struct voters voters; /* with a seat when it opened */
    const char *author;
    int act, yes, closed;
} * proposals;
static int proposal_count;

/* A signed message of a member to all: who it is by, and what it says */
static struct bytes read_statement(struct bytes from, const uint8_t job[32], uint64_t place_of_it, int sort,
                                   struct person **author)
{
    struct bytes all = from;
    if (take_number(&from, 1) != 1) unable("a statement's version isn't 1");
    if (memcmp(take(&from, 32), job, 32)) wrong("a statement in it is for another council");
    *author = find_person(take(&from, 32));
    if (!*author) wrong("a statement in it is by a stranger");
    if (take_number(&from, 8) != place_of_it || take_number(&from, 2) != (uint64_t)sort)
        wrong("a statement in it isn't about that");
    struct bytes body = take_slice(&from);
    if (!signed_in("mycel job word v1", (*author)->id, take(&from, 64), all.at, all.left - 64))
        wrong("%s didn't sign a statement in it", (*author)->name);
    take_end(&from);
    return body;
}

/* Whether a description starts this run: it is the run's, or that of a successor, whose start is filled in later. */
static int starts_this_run(struct bytes description, int act)
{
    uint8_t id[32];
    if (description.left < 64) wrong("it proposes a description that ends too early");
    blake(id, description.at, description.left - 64);
    return act == START ? !memcmp(id, run.id, 32)
                        : description.left > 44 && !memcmp(description.at + 4, run.text + 4, 40);
}

static void open_proposal(struct bytes from, const uint8_t council[32], uint64_t height, const struct voters *voters)
{
    struct proposal *proposal = proposals + proposal_count;
    struct person *author;
    if (proposal_count == PROPOSALS) wrong("it has more than %d proposals", PROPOSALS);
    take(&from, 8);
    struct bytes body = read_statement(take_slice(&from), council, 0, 1, &author);
    take_end(&from);
    proposal->act = (int)take_number(&body, 1);
    take(&body, 8 + 8);
    int about = 0;
    if (proposal->act == END || proposal->act == CHANGE) about = !memcmp(take(&body, 32), run.id, 32);
    if (proposal->act == START || proposal->act == CHANGE) about |= starts_this_run(take_slice(&body), proposal->act);
    if (!about) wrong("a proposal in it isn't about this run");
    take_end(&body);
    proposal->height = height, proposal->voters = *voters, proposal->author = author->name;
    proposal_count++;
}

static void close_proposal(struct bytes from, const uint8_t council[32])
{
    struct proposal *proposal = 0;
    uint64_t height = take_number(&from, 8);
    for (int i = 0; i < proposal_count; i++)
        if (proposals[i].height == height && !proposals[i].closed) proposal = proposals + i;
    if (!proposal) wrong("it closes a proposal that isn't open");
    take(&from, 1); /* whether its time was over */
    const uint8_t *last = 0;
    for (int votes = (int)take_number(&from, 1); votes; votes--) {
        struct person *author;
        struct bytes body = read_statement(take_slice(&from), council, height, 2, &author);
        int seat = 0;
        while (seat < proposal->voters.count && memcmp(proposal->voters.id[seat], author->id, 32)) seat++;
        if (seat == proposal->voters.count || (last && memcmp(last, author->id, 32) >= 0))
            wrong("%s voted twice, or has no seat", author->name);
        last = author->id;
        proposal->yes += take_number(&body, 1) == 1;
        take(&body, 8);
        take_end(&body);
    }
    take_end(&from);
    if (2 * proposal->yes <= proposal->voters.count)
        wrong("only %d of %d voted for it", proposal->yes, proposal->voters.count);
    proposal->closed = 1;
}

static void check_council(void)
{
    FILE *file = file_find("council");
    uint8_t id[32];
    uint64_t last = 0;
    struct voters voters = {{{0}}, mesh.founders, 0};
    if (!file) return;
    fclose(file);
    struct bytes all = file_read("council", 16 << 20), from = take_slice(&all);
    proposals = allocate(PROPOSALS * sizeof *proposals);
    if (from.left < 64) wrong("it is truncated");
    blake(id, from.at, from.left - 64);
    from.left -= 64;
    if (take_number(&from, 1) != 3) unable("its version isn't 3");
    take(&from, 1);
    if (take_number(&from, 2) != 5) wrong("it isn't a council's");
    take(&from, 32 + 8);
    while (from.left) {
        int tag = (int)take_number(&from, 2);
        struct bytes field = take_slice(&from);
        if (tag == 1 && (field.left != 32 || memcmp(field.at, mesh.id, 32))) wrong("it is of another mesh");
        if (tag == 2) voters.byzantine = (int)take_number(&field, 8);
        if (tag == 4 && (field.left != 32 * (size_t)mesh.founders || memcmp(field.at, mesh.founder, field.left)))
            wrong("it names other founders");
    }
    memcpy(voters.id, mesh.founder, 32 * (size_t)mesh.founders);
    while (all.left) {
        struct bytes value = take_slice(&all), certificate = take_slice(&all), rest = value;
        if (take_number(&rest, 1) != 1) unable("a decision's version isn't 1");
        int kind = (int)take_number(&rest, 1);
        uint64_t height = take_number(&rest, 8);
        at("the council's decision %llu", (unsigned long long)height);
        if (height <= last) wrong("it doesn't come after the one before");
        last = height;
        for (int i = 0; i < voters.count; i++)
            if (!find_person(voters.id[i])) wrong("its voter %s isn't in the file of members", hex(voters.id[i], 4));
        check_certificate(certificate, &voters, id, height, value);
        if (kind == 1) {
            voters.count = (int)take_number(&rest, 1);
            if (voters.count < 1 || voters.count > MEMBERS) wrong("it gives %d seats", voters.count);
            for (int i = 0; i < voters.count; i++) {
                take_hash(&rest, voters.id[i]);
                if (i && memcmp(voters.id[i - 1], voters.id[i], 32) >= 0) wrong("its seats don't ascend");
            }
            take_end(&rest);
        } else if (kind == 2) {
            open_proposal(rest, id, height, &voters);
        } else if (kind == 3) {
            close_proposal(rest, id);
        } else {
            wrong("it is of an unknown kind");
        }
    }
}

/* ---- 10  Arithmetic -------------------------------------------------------------------------------------------------
 *
 * From here on the program does a trainer's work again. That proves something only if it comes to the same bits, so
 * every operation rounds exactly once, in an order that docs/specs/numerics.md fixes. The pragmas at the top of this file
 * keep the compiler from joining a product and a sum; where they belong together we say so, with `fuse`: a * b + c,
 * rounded once.
 *
 * A processor may lack that operation, and then a library's answer can be wrong in the last bit. Two floats' product is
 * exact in a double, and so the only danger is that the sum is rounded twice: to a double that lies exactly between two
 * floats, then to the wrong one of them. `fuse_exactly` mends that: if the double isn't exact, its last bit is made
 * odd, towards the true value, and so it never lies between.
 */

static float float_of(uint32_t bits)
{
    float value;
    memcpy(&value, &bits, 4);
    return value;
}

static int32_t bits_of(float value)
{
    int32_t bits;
    memcpy(&bits, &value, 4);
    return bits;
}

static float fuse_exactly(double product, double c)
{
    double sum = product + c, part = sum - product, lost = (product - (sum - part)) + (c - part);
    uint64_t bits;
    memcpy(&bits, &sum, 8);
    if (lost != 0 && lost - lost == 0 && !(bits & 1)) bits = (lost > 0) == (sum > 0) ? bits + 1 : bits - 1;
    memcpy(&sum, &bits, 8);
    return (float)sum;
}

/* Whether the bits of a double lie between two floats, or so near to 0 that floats become sparse */
static int32_t in_doubt(uint64_t bits)
{
    int32_t low = (int32_t)(bits & 0x1fffffff), high = (int32_t)(bits >> 32 & 0x7fffffff);
    return (low == 0x10000000) | ((high < 0x38200000) & (high != 0));
}

static float fuse(float a, float b, float c)
{
#ifdef __FP_FAST_FMAF
    return __builtin_fmaf(a, b, c);
#else
    double product = (double)a * b, sum = product + c;
    uint64_t bits;
    memcpy(&bits, &sum, 8);
    return in_doubt(bits) ? fuse_exactly(product, c) : (float)sum;
#endif
}

/* The same for some neighbours at once, sum_j = a_j * b_j + sum_j, where `step` is 0 if all a_j are one number. Most of
 * a replay's time passes here, so it is written for a compiler that can compute several at a time. */
enum { LANES = 32 };

static inline void fuse_lanes(float *sum, const float *a, int step, const float *b, int lanes)
{
#ifdef __FP_FAST_FMAF
    for (int j = 0; j < lanes; j++) sum[j] = __builtin_fmaf(a[j * step], b[j], sum[j]);
#else
    double exact[LANES];
    uint64_t bits[LANES];
    float rounded[LANES];
    int32_t doubt = 0;
    for (int j = 0; j < lanes; j++) exact[j] = (double)a[j * step] * b[j] + sum[j];
    memcpy(bits, exact, (size_t)lanes * 8);
    for (int j = 0; j < lanes; j++) doubt |= in_doubt(bits[j]), rounded[j] = (float)exact[j];
    for (int j = 0; j < lanes && doubt; j++) rounded[j] = fuse_exactly((double)a[j * step] * b[j], sum[j]);
    memcpy(sum, rounded, (size_t)lanes * 4);
#endif
}

/* The square root, digit by digit: the largest integer whose square isn't above the number, then rounded. */
static float root(float x)
{
    int32_t bits = bits_of(x), exponent = 0;
    if (!(x > 0) || x - x != 0) return x == 0 || x > 0 ? x : float_of(0x7fc00000);
    if (bits < 0x00800000) bits = bits_of(x * 16777216.0f), exponent = -24;
    exponent += (bits >> 23) - 127;
    uint64_t rest = (uint64_t)((bits & 0x7fffff) | 0x800000) << (exponent & 1 ? 26 : 25), result = 0;
    for (uint64_t digit = 1 << 24; digit; digit >>= 1) /* 25 digits: the last one is for rounding */
        if ((result + digit) * (result + digit) <= rest) result += digit;
    result = (result >> 1) + (result & 1);
    exponent = (exponent - (exponent & 1)) / 2 + 127;
    return float_of(((uint32_t)exponent << 23) + (uint32_t)(result - 0x800000));
}

static float exponential(float x)
{
    if (x != x) return x;
    x = x > -104 ? x : -104;
    x = x < 89 ? x : 89;
    float t = fuse(x, float_of(0x3fb8aa3b), float_of(0x4b400000)), n = t - float_of(0x4b400000);
    float r = fuse(n, float_of(0x395e8083), fuse(n, float_of(0xbf318000), x)), p = float_of(0x39506967);
    static const uint32_t series[] = {0x3ab743ce, 0x3c088908, 0x3d2aa9c1, 0x3e2aaaaa, 0x3f000000};
    for (int i = 0; i < 5; i++) p = fuse(p, r, float_of(series[i]));
    p = fuse(p, r * r, r) + 1;
    int32_t k = bits_of(t) - 0x4b400000, half = k >= 0 ? k / 2 : -((1 - k) / 2);
    return p * float_of((uint32_t)(half + 127) << 23) * float_of((uint32_t)(k - half + 127) << 23);
}

static float logarithm(float x)
{
    static const uint32_t series[] = {0xbdebd1b8, 0x3def251a, 0xbdfe5d4f, 0x3e11e9bf,
                                      0xbe2aae50, 0x3e4cceac, 0xbe7ffffc, 0x3eaaaaaa};
    int32_t e = 0;
    if (x == 0) return float_of(0xff800000);
    if (!(x > 0) || x - x != 0) return x < 0 ? float_of(0x7fc00000) : x;
    if (bits_of(x) < 0x00800000) x *= float_of(0x4c000000), e = -25;
    int32_t above = bits_of(x) - 0x3f3504f3, s = above >= 0 ? above >> 23 : -((-above + 0x7fffff) >> 23);
    e += s;
    float f = float_of((uint32_t)(bits_of(x) - s * 0x800000)) - 1, z = f * f, p = float_of(0x3d9021bb);
    for (int i = 0; i < 8; i++) p = fuse(p, f, float_of(series[i]));
    float y = fuse((float)e, float_of(0xb95e8083), f * z * p);
    return fuse((float)e, float_of(0x3f318000), f + fuse(z, -0.5f, y));
}

/* The sine of x + quarters * 90 degrees */
static float sine(float x, int quarters)
{
    float t = fuse(x, float_of(0x3f22f983), float_of(0x4b400000)), n = t - float_of(0x4b400000);
    int q = (int)(((uint32_t)bits_of(t) + (uint32_t)quarters) & 3); /* t's lowest bits are n's */
    float r = fuse(n, float_of(0xa7c234c4), fuse(n, float_of(0xb3a22168), fuse(n, float_of(0xbfc90fda), x)));
    float z = r * r, y;
    if (q & 1) {
        y = fuse(fuse(float_of(0x37ccf5ce), z, float_of(0xbab6061a)), z, float_of(0x3d2aaaa5));
        y = fuse(y * z, z, fuse(z, -0.5f, 1));
    } else {
        y = fuse(fuse(float_of(0xb94ca1f9), z, float_of(0x3c08839e)), z, float_of(0xbe2aaaa3));
        y = fuse(y * z, r, r);
    }
    return q & 2 ? -y : y;
}

static float sigmoid(float x)
{
    return 1 / (1 + exponential(-x));
}

/* The nearest integer, ties to even, for |x| below 2^22: there a float has no room for a fraction. */
static float nearest(float x)
{
    volatile float large = x + 12582912.0f;
    return large - 12582912.0f;
}

/* The sum of a row's numbers, or of its products with another row: 32 partial sums, then halves upon halves. */
static float row_sum(const float *x, const float *y, int size)
{
    float part[32] = {0};
    int i = 0;
    for (; y && i + 32 <= size; i += 32) fuse_lanes(part, x + i, 1, y + i, 32);
    for (; i < size; i++) part[i % 32] = y ? fuse(x[i], y[i], part[i % 32]) : part[i % 32] + x[i];
    for (int half = 16; half; half /= 2)
        for (i = 0; i < half; i++) part[i] += part[i + half];
    return part[0];
}

/* A matrix, or its transpose, where it lies: number k of row i is at[i * row + k * step]. */
struct view {
    const float *at;
    size_t row, step;
};

enum { SUMMED = 512 };              /* products are summed in chunks of so many */
enum { CHAINED = 0 };               /* This stands for a chunk's size where a sum has no chunks. */
enum reach { ALL, UP_TO, FROM_ON }; /* for row i: every k, those up to i, or those from i on */

static inline void sum_chunk(float *sum, const float *a, size_t step, const float *panel, int count, int lanes)
{
    for (int k = 0; k < count; k++) fuse_lanes(sum, a + (size_t)k * step, 0, panel + (size_t)k * LANES, lanes);
}

/* Every product of matrices: out_ij = sum over k of a_ik * b_jk. The sum has chunks of k, each from +0 on, which are
 * then added one after another, with `add` to what is in `out`. The order of i and j is free: we take some columns j of
 * b at a time, side by side. A chained sum is one chunk, which with `add` begins with what is in `out`; adding +0 at
 * its end turns -0 into +0. */
static void multiply(float *out, size_t out_row, int rows, int columns, struct view a, struct view b, int size,
                     int chunk, enum reach reach, int add)
{
    float *panel = allocate((uint64_t)size * LANES * sizeof *panel);
    for (int j = 0; j < columns; j += LANES) {
        int width = columns - j < LANES ? columns - j : LANES;
        for (size_t k = 0; k < (size_t)size; k++)
            for (int l = 0; l < width; l++) panel[k * LANES + (size_t)l] = b.at[(size_t)(j + l) * b.row + k * b.step];
        for (int i = 0; i < rows; i++) {
            float *result = out + (size_t)i * out_row + j;
            int k = reach == FROM_ON ? i : 0, to = reach == UP_TO ? i + 1 : size;
            for (int first = !add; k < to; first = 0) {
                float sum[LANES] = {0};
                int end = chunk != CHAINED && k - k % chunk + chunk < to ? k - k % chunk + chunk : to;
                if (chunk == CHAINED) {
                    if (add) memcpy(sum, result, (size_t)width * sizeof *sum);
                    memset(result, 0, (size_t)width * sizeof *result);
                    first = 0;
                }
                const float *from = a.at + (size_t)i * a.row + (size_t)k * a.step;
                if (width > 8)
                    sum_chunk(sum, from, a.step, panel + (size_t)k * LANES, end - k, LANES);
                else
                    sum_chunk(sum, from, a.step, panel + (size_t)k * LANES, end - k, 8);
                for (int l = 0; l < width; l++) result[l] = first ? sum[l] : result[l] + sum[l];
                k = end;
            }
        }
    }
    free(panel);
}

/* Products of whole numbers, for frozen matrices that the model's file holds so (profile lesson-q8). Both sides have
 * blocks of 32 numbers with a scale each; a block's sum is exact, and joins the others by one rounding. */
struct whole_block {
    float scale, least; /* a weight is scale * number + least */
    int16_t numbers[32];
};

struct whole {
    int rows, blocks, has_least; /* blocks in a row */
    struct whole_block *block;
};

static struct {
    int rows, room;
    int16_t *numbers; /* block by block, and in it row by row */
    float *scales;    /* the same */
    float *sums;      /* the same: a block's scale times the sum of its numbers */
    uint64_t size;
} coarse;

static float block_scale(const float *x, size_t step, int count, float limit, float *factor)
{
    float most = 0;
    for (int i = 0; i < count; i++) {
        float magnitude = float_of((uint32_t)bits_of(x[(size_t)i * step]) & 0x7fffffff);
        if (magnitude - magnitude != 0) unable("a number became infinite");
        if (magnitude > most) most = magnitude;
    }
    *factor = most < 0x1p-100f ? 0 : limit / most;
    return most < 0x1p-100f ? 0 : most / limit;
}

/* Rounds rows of numbers to whole ones from -limit to limit. */
static void make_coarse(const float *x, size_t row, int rows, int columns, float limit)
{
    int blocks = (columns + 31) / 32, room = (rows + LANES - 1) / LANES * LANES;
    uint64_t size = (uint64_t)room * (uint64_t)blocks;
    if (size > coarse.size) {
        free(coarse.numbers), free(coarse.scales), free(coarse.sums);
        coarse.numbers = allocate(size * 32 * sizeof *coarse.numbers);
        coarse.scales = allocate(size * sizeof *coarse.scales);
        coarse.sums = allocate(size * sizeof *coarse.sums);
        coarse.size = size;
    }
    coarse.rows = rows, coarse.room = room;
    for (int block = 0; block < blocks; block++)
        for (int i = 0; i < rows; i++) {
            size_t at = (size_t)block * (size_t)room + (size_t)i;
            int count = columns - 32 * block < 32 ? columns - 32 * block : 32;
            const float *from = x + (size_t)i * row + 32 * block;
            float factor;
            coarse.scales[at] = block_scale(from, 1, count, limit, &factor);
            int32_t sum = 0;
            for (int k = 0; k < 32; k++)
                sum += coarse.numbers[at * 32 + (size_t)k] = k < count ? (int16_t)nearest(from[k] * factor) : 0;
            coarse.sums[at] = coarse.scales[at] * (float)sum;
        }
}

/* Multiplies the rounded rows with a matrix, and frees that. */
static void multiply_whole(float *out, size_t out_row, struct whole matrix, int chunk, int add)
{
    size_t room = (size_t)coarse.room;
    float *sum = allocate(3 * room * sizeof *sum), *exact = sum + room, *scale = exact + room;
    for (int o = 0; o < matrix.rows; o++)
        for (int block = 0, first = !add; block < matrix.blocks; first = 0) {
            int end = block + chunk < matrix.blocks ? block + chunk : matrix.blocks;
            memset(sum, 0, room * sizeof *sum);
            for (; block < end; block++) {
                const struct whole_block w = matrix.block[(size_t)o * (size_t)matrix.blocks + (size_t)block];
                const int16_t *x = coarse.numbers + (size_t)block * room * 32;
                for (size_t i = 0; i < room; i++, x += 32) {
                    int32_t total = 0;
                    for (int k = 0; k < 32; k++) total += x[k] * w.numbers[k];
                    exact[i] = (float)total;
                    scale[i] = w.scale * coarse.scales[(size_t)block * room + i];
                }
                for (size_t i = 0; i < room; i += LANES) fuse_lanes(sum + i, scale + i, 1, exact + i, LANES);
                for (size_t i = 0; i < room && matrix.has_least; i += LANES)
                    fuse_lanes(sum + i, &w.least, 0, coarse.sums + (size_t)block * room + i, LANES);
            }
            for (int i = 0; i < coarse.rows; i++) {
                float *result = out + (size_t)i * out_row + o;
                *result = first ? sum[i] : *result + sum[i];
            }
        }
    free(sum), free(matrix.block);
}

/* In the profile repro-int8 both sides of a product are rounded to whole numbers, in blocks of 128 along the sum. A
 * band holds one such block of several neighbouring lines, which are rounded side by side. */
enum { BLOCK = 128, SPREAD = 32 };

struct band {
    float scale[LANES];
    int16_t numbers[LANES][BLOCK];
};

/* A Hadamard transform spreads each number over 32, so that a single large one doesn't make the others coarse. */
static void spread(float (*x)[LANES], int count)
{
    for (int h = 1; h < SPREAD; h *= 2)
        for (int i = 0; i < count; i++) {
            if (i & h) continue;
            float sum[LANES], difference[LANES];
            for (int l = 0; l < LANES; l++) {
                sum[l] = x[i][l] + x[i + h][l];
                difference[l] = x[i][l] - x[i + h][l];
            }
            memcpy(x[i], sum, sizeof sum);
            memcpy(x[i + h], difference, sizeof difference);
        }
}

/* Magnitudes have the order of their bits, and there a NaN is above all others. */
static int32_t larger_magnitude(int32_t most, float x)
{
    int32_t magnitude = bits_of(x) & 0x7fffffff;
    return magnitude > most ? magnitude : most;
}

/* Rounds the first `count` numbers of the first `lines` lines of `from`; zeros fill the rest of the band. On the right
 * side of a product the sums of pairs stay within 127, too. */
static void round_band(struct band *band, struct view from, int lines, int count, int is_right)
{
    float x[BLOCK][LANES], factor[LANES];
    int32_t most[LANES] = {0};
    int reached = (count + SPREAD - 1) / SPREAD * SPREAD;
    if (lines < LANES || count < BLOCK) {
        memset(x, 0, (size_t)reached * sizeof *x);
        memset(band, 0, sizeof *band);
    }
    for (int k = 0; k < count; k++)
        for (int l = 0; l < lines; l++) x[k][l] = from.at[(size_t)l * from.row + (size_t)k * from.step];
    spread(x, reached);
    for (int k = 0; k < reached; k++)
        for (int l = 0; l < LANES; l++) most[l] = larger_magnitude(most[l], x[k][l]);
    for (int k = 0; k < reached && is_right; k += 2)
        for (int l = 0; l < LANES; l++) most[l] = larger_magnitude(most[l], x[k][l] + x[k + 1][l]);
    for (int l = 0; l < LANES; l++) {
        float m = float_of((uint32_t)most[l]);
        if (!(m < 0x1p100f)) unable("a number became infinite");
        factor[l] = m < 0x1p-100f ? 0 : 127 / m;
        band->scale[l] = m < 0x1p-100f ? 0 : float_of((uint32_t)bits_of(m * float_of(0x3ab671d7)) & ~3u);
    }
    /* This rounds as `nearest` does, and the sum's lowest bits are the whole number. */
    for (int k = 0; k < reached; k++)
        for (int l = 0; l < LANES; l++) x[k][l] = x[k][l] * factor[l] + 12582912.0f;
    for (int l = 0; l < lines; l++)
        for (int k = 0; k < reached; k++) band->numbers[l][k] = (int16_t)(bits_of(x[k][l]) - 0x4b400000);
}

/* Adds the products of one left line's block with all lines of a right band. Their sums are exact in any order, so a
 * compiler can compute many terms at a time. Behind `count` there are only zeros. */
static inline void add_block(float *result, const int16_t *left, float scale, const struct band *right, int count)
{
    int32_t exact[LANES];
    float scaled[LANES];
    for (int l = 0; l < LANES; l++) {
        int32_t total = 0;
        for (int k = 0; k < count; k++) total += left[k] * right->numbers[l][k];
        exact[l] = total;
    }
    for (int l = 0; l < LANES; l++) scaled[l] = (float)exact[l] * scale;
    fuse_lanes(result, scaled, 1, right->scale, LANES);
}

/* Rounds all blocks of a matrix's lines from number `first` on, as many lines as a band holds. */
static void round_lines(struct band *bands, struct view matrix, int first, int lines, int size, int is_right)
{
    for (int k = 0; k < size; k += BLOCK) {
        struct view from = matrix;
        from.at += (size_t)first * matrix.row + (size_t)k * matrix.step;
        round_band(bands++, from, lines - first < LANES ? lines - first : LANES, size - k < BLOCK ? size - k : BLOCK,
                   is_right);
    }
}

/* This is `multiply` for the profile repro-int8. Block after block joins the sum by one rounding, without chunks. */
static void multiply_rounded(float *out, size_t out_row, int rows, int columns, struct view a, struct view b, int size,
                             int add)
{
    size_t blocks = ((size_t)size + BLOCK - 1) / BLOCK;
    struct band *right = allocate(((uint64_t)(rows + LANES - 1) / LANES + 1) * blocks * sizeof *right);
    struct band *left = right + blocks;
    for (int i = 0; i < rows; i += LANES) round_lines(left + (size_t)(i / LANES) * blocks, a, i, rows, size, 0);
    for (int j = 0; j < columns; j += LANES) {
        size_t bytes = (size_t)(columns - j < LANES ? columns - j : LANES) * sizeof *out;
        round_lines(right, b, j, columns, size, 1);
        for (int i = 0; i < rows; i++) {
            const struct band *band = left + (size_t)(i / LANES) * blocks;
            float sum[LANES] = {0}, *result = out + (size_t)i * out_row + j;
            if (add) memcpy(sum, result, bytes);
            for (size_t k = 0; k < blocks; k++)
                if ((size_t)size - k * BLOCK > SPREAD)
                    add_block(sum, band[k].numbers[i % LANES], band[k].scale[i % LANES], right + k, BLOCK);
                else
                    add_block(sum, band[k].numbers[i % LANES], band[k].scale[i % LANES], right + k, SPREAD);
            memcpy(result, sum, bytes);
        }
    }
    free(right);
}

/* ---- 11  The model --------------------------------------------------------------------------------------------------
 *
 * The parameters are one long list of numbers, cut into tensors. A new model is trained whole. Of an existing one,
 * whose weights lie in a file and stay as they are, an adapter is trained: beside a matrix W two thin ones, A and B, so
 * that it computes W x + B (A x) times a factor.
 */

struct tensor {
    size_t at; /* in the parameters */
    int rows, columns;
    int by_muon;
};

static struct {
    size_t size; /* numbers, with a gap behind each tensor up to the next multiple of 64 */
    float *now, *before, *gradient, *mean, *square;
    struct tensor *tensor;
    int tensors;
} trained;

static size_t add_tensor(int rows, int columns)
{
    if ((size_t)trained.tensors >= run.exponents.left) wrong("it has fewer tensors than its model");
    struct tensor tensor = {trained.size, rows, columns, 0};
    uint64_t end = trained.size + ((uint64_t)rows * (uint64_t)columns + 63) / 64 * 64;
    if (end > run.elements) wrong("it has fewer parameters than its model");
    trained.tensor[trained.tensors++] = tensor;
    trained.size = (size_t)end;
    return tensor.at;
}

/* A matrix of the model: trained itself, or frozen, with or without an adapter. */
struct matrix {
    int out, in;
    float *weight, *gradient; /* [out][in]; the gradient only if it is trained */
    const uint8_t *whole;     /* in place of `weight`: its whole numbers in the file, .. */
    int type, paired;         /* .. their type, and whether its rows lie in pairs there */
    int is_rounded;           /* Its products follow the profile repro-int8. */
    float *a, *a_gradient, *b, *b_gradient;
    float *thin; /* x A^T of the last forward pass, [rows][rank] */
};

struct norm {
    float *weight, *gradient;
};

/* Matrices that read the same rows: q, k and v, or gate and up. Trained whole, they are one. */
struct group {
    struct matrix matrix[3];
    int count;
    int directions;      /* of the input, which the adapter ignores */
    float *basis, *sums; /* [directions][in]: these, and what they are made from */
};

static struct layer {
    struct norm attention_norm, feed_norm;
    struct group attention, attention_out, feed, feed_out;
} * layers;

static struct matrix embedding, head;
static struct norm final_norm;

/* -- The file of a frozen model: GGUF -- */

static struct {
    struct bytes all, tensors;
    uint64_t count;
    size_t data;
} file;

static void skip_value(struct bytes *from, uint64_t type)
{
    static const uint8_t size[13] = {1, 1, 2, 2, 4, 4, 4, 1, 0, 0, 8, 8, 8};
    if (type > 12) wrong("a key in it has the type %u", (unsigned)type);
    if (type == 8) {
        take(from, (size_t)take_number(from, 8));
    } else if (type == 9) {
        uint64_t of = take_number(from, 4), count = take_number(from, 8);
        if (of == 9 || of > 12) wrong("a list in it holds the type %u", (unsigned)of);
        if (of != 8 && count > from->left) wrong("it is truncated");
        if (of != 8)
            take(from, (size_t)count * size[of]);
        else
            while (count--) skip_value(from, of);
    } else {
        take(from, size[type]);
    }
}

static struct bytes take_text(struct bytes *from)
{
    struct bytes text = {0, (size_t)take_number(from, 8)};
    text.at = take(from, text.left);
    return text;
}

static int is_text(struct bytes text, const char *name)
{
    return text.left == strlen(name) && !memcmp(text.at, name, text.left);
}

static void open_model_file(struct bytes all)
{
    struct bytes from = file.all = all;
    size_t alignment = 32;
    at("the base model's file");
    if (memcmp(take(&from, 4), "GGUF", 4)) wrong("it isn't a GGUF file");
    uint64_t version = take_number(&from, 4);
    if (version != 2 && version != 3) unable("its version is %u", (unsigned)version);
    file.count = take_number(&from, 8);
    for (uint64_t keys = take_number(&from, 8); keys; keys--) {
        struct bytes name = take_text(&from);
        uint64_t type = take_number(&from, 4);
        if (is_text(name, "general.alignment") && type == 4)
            alignment = (size_t)read_little(from.left < 4 ? take(&from, 4) : from.at, 4);
        skip_value(&from, type);
    }
    file.tensors = from;
    for (uint64_t i = 0; i < file.count; i++) {
        take_text(&from);
        for (uint64_t dimensions = take_number(&from, 4); dimensions; dimensions--) take(&from, 8);
        take(&from, 4 + 8);
    }
    if (alignment < 1 || alignment > 1 << 20) wrong("its alignment is %zu", alignment);
    file.data = ((size_t)(from.at - all.at) + alignment - 1) / alignment * alignment;
}

enum { F32 = 0, F16 = 1, Q4_0 = 2, Q4_1 = 3, Q5_0 = 6, Q5_1 = 7, Q8_0 = 8, Q4_K = 12, Q5_K = 13, Q6_K = 14, BF16 = 30 };

/* So many numbers of a type lie together, in so many bytes. */
static const struct {
    size_t numbers, bytes;
} packing[BF16 + 1] = {
    [F32] = {1, 4},    [F16] = {1, 2},    [BF16] = {1, 2},     [Q4_0] = {32, 18},   [Q4_1] = {32, 20},   [Q5_0] = {32, 22},
    [Q5_1] = {32, 24}, [Q8_0] = {32, 34}, [Q4_K] = {256, 144}, [Q5_K] = {256, 176}, [Q6_K] = {256, 210},
};

static const uint8_t *end_of_floats; /* where the last matrix of the type F32 ended, if its rows are in order */

/* Where the tensor of that name begins, and its type */
static const uint8_t *find_weights(const char *name, int rows, int columns, int *type)
{
    struct bytes from = file.tensors;
    at("%s in the base model's file", name);
    for (uint64_t i = 0; i < file.count; i++) {
        struct bytes found = take_text(&from);
        uint64_t size[4] = {1, 1, 1, 1}, dimensions = take_number(&from, 4);
        if (dimensions > 4) wrong("a tensor has %u dimensions", (unsigned)dimensions);
        for (uint64_t j = 0; j < dimensions; j++) size[j] = take_number(&from, 8);
        *type = (int)take_number(&from, 4);
        uint64_t offset = take_number(&from, 8), bytes = (uint64_t)rows * (uint64_t)columns;
        if (!is_text(found, name)) continue;
        if (size[0] != (uint64_t)columns || size[1] != (uint64_t)rows || size[2] != 1 || size[3] != 1)
            wrong("it has another size");
        if (*type < 0 || *type > BF16 || !packing[*type].numbers)
            unable("this program doesn't know weights of the type %d", *type);
        if ((size_t)columns % packing[*type].numbers) wrong("its rows don't fit its type");
        bytes = bytes / packing[*type].numbers * packing[*type].bytes;
        if (file.data > file.all.left || offset > file.all.left - file.data ||
            bytes > file.all.left - file.data - offset)
            wrong("it lies behind the file's end");
        return file.all.at + file.data + offset;
    }
    wrong("it is missing");
    return 0;
}

/* A number of 16 bits: 5 for the exponent, 10 for the fraction */
static float half(uint32_t bits)
{
    uint32_t sign = (bits & 0x8000) << 16, exponent = bits >> 10 & 31, fraction = bits & 1023;
    if (exponent == 31) unable("a weight isn't finite");
    float value = exponent ? float_of((exponent + 112) << 23 | fraction << 13) : (float)fraction * 0x1p-24f;
    return sign ? -value : value;
}

static int has_least(int type)
{
    return type == Q4_1 || type == Q5_1 || type == Q4_K || type == Q5_K;
}

/* Q4_K and Q5_K: eight blocks share two scales, of which each block has its multiples in 6 bits. */
static void read_k_block(struct whole_block *block, const uint8_t *bytes, int type, int run)
{
    const uint8_t *p = bytes + 4, *low = bytes + (type == Q5_K ? 48 : 16) + 32 * (run / 2);
    int scale = run < 4 ? p[run] & 63 : (p[run + 4] & 15) + 16 * (p[run - 4] >> 6);
    int least = run < 4 ? p[run + 4] & 63 : (p[run + 4] >> 4) + 16 * (p[run] >> 6);
    block->scale = half((uint32_t)read_little(bytes, 2)) * (float)scale;
    block->least = -(half((uint32_t)read_little(bytes + 2, 2)) * (float)least);
    for (int i = 0; i < 32; i++) block->numbers[i] = low[i] >> 4 * (run % 2) & 15;
    for (int i = 0; i < 32 && type == Q5_K; i++) block->numbers[i] += 16 * (bytes[16 + i] >> run & 1);
}

/* Block number `at` of a matrix of whole numbers */
static void read_block(struct whole_block *block, const uint8_t *weights, int type, size_t at)
{
    const uint8_t *bytes = weights + 32 * at / packing[type].numbers * packing[type].bytes;
    int run = (int)(at % 8);
    block->least = 0;
    if (type == Q4_K || type == Q5_K) {
        read_k_block(block, bytes, type, run);
    } else if (type == Q6_K) { /* eight blocks share a scale, and each 16 numbers have a multiple of it */
        const uint8_t *low = bytes + 64 * (run / 4) + 32 * (run % 2), *high = bytes + 128 + 32 * (run / 4);
        block->scale = half((uint32_t)read_little(bytes + 208, 2));
        for (int i = 0; i < 32; i++) {
            int number = (low[i] >> 4 * (run % 4 / 2) & 15) + 16 * (high[i] >> 2 * (run % 4) & 3) - 32;
            block->numbers[i] = (int16_t)(number * (int8_t)bytes[192 + 2 * run + i / 16]);
        }
    } else if (type == Q8_0) {
        block->scale = half((uint32_t)read_little(bytes, 2));
        for (int i = 0; i < 32; i++) block->numbers[i] = (int8_t)bytes[2 + i];
    } else { /* the last 16 bytes have two numbers each, and the four before them may have a fifth bit for all */
        const uint8_t *low = bytes + packing[type].bytes - 16;
        uint64_t fifth = type == Q5_0 || type == Q5_1 ? read_little(low - 4, 4) : 0;
        int middle = type == Q4_0 ? 8 : type == Q5_0 ? 16 : 0;
        block->scale = half((uint32_t)read_little(bytes, 2));
        if (has_least(type)) block->least = half((uint32_t)read_little(bytes + 2, 2));
        for (int i = 0; i < 32; i++)
            block->numbers[i] = (int16_t)((low[i % 16] >> 4 * (i / 16) & 15) + 16 * (int)(fifth >> i & 1) - middle);
    }
}

static void unpack_row(float *out, const uint8_t *weights, int type, int row, int columns)
{
    size_t first = (size_t)row * (size_t)columns;
    for (int i = 0; i < columns && packing[type].numbers > 1; i += 32) {
        struct whole_block block;
        read_block(&block, weights, type, (first + (size_t)i) / 32);
        for (int k = 0; k < 32; k++) out[i + k] = block.scale * (float)block.numbers[k];
        for (int k = 0; k < 32 && has_least(type); k++) out[i + k] += block.least;
    }
    for (int i = 0; i < columns && packing[type].numbers == 1; i++) {
        uint32_t bits = (uint32_t)read_little(weights + packing[type].bytes * (first + (size_t)i), type == F32 ? 4 : 2);
        out[i] = type == F16 ? half(bits) : float_of(type == BF16 ? bits << 16 : bits);
    }
}

/* In files of this family the rows of q and k lie in pairs: of each head the first half's rows are the even ones. */
static int file_row(int row, int paired)
{
    int half = model.head / 2, in_head = row % model.head;
    if (!paired) return row;
    return row - in_head + (in_head < half ? 2 * in_head : 2 * (in_head - half) + 1);
}

static struct whole make_whole(int rows, int columns)
{
    struct whole whole = {rows, (columns + 31) / 32, 0, 0};
    whole.block = allocate((uint64_t)rows * (uint64_t)whole.blocks * sizeof *whole.block);
    return whole;
}

/* A frozen matrix stays in its file, and is unpacked for each product; the caller frees its blocks. */
static struct whole whole_forward(const struct matrix *matrix)
{
    struct whole whole = make_whole(matrix->out, matrix->in);
    struct whole_block *block = whole.block;
    whole.has_least = has_least(matrix->type);
    for (int row = 0; row < matrix->out; row++)
        for (size_t i = 0, blocks = (size_t)whole.blocks; i < blocks; i++)
            read_block(block++, matrix->whole, matrix->type, (size_t)file_row(row, matrix->paired) * blocks + i);
    return whole;
}

/* The same for the way back: its columns become rows, and are rounded anew, 32 numbers at a time. */
static struct whole whole_backward(const struct matrix *matrix)
{
    struct whole whole = make_whole(matrix->in, matrix->out);
    size_t in = (size_t)matrix->in, step = in + 8; /* rows that lie a power of two apart would crowd the cache */
    float *band = allocate(32 * step * sizeof *band);
    for (int row = 0; row < matrix->out; row += 32) {
        int count = matrix->out - row < 32 ? matrix->out - row : 32;
        for (int i = 0; i < count; i++)
            unpack_row(band + (size_t)i * step, matrix->whole, matrix->type, file_row(row + i, matrix->paired), matrix->in);
        for (size_t k = 0; k < in; k++) {
            struct whole_block *block = whole.block + k * (size_t)whole.blocks + (size_t)row / 32;
            float factor;
            block->scale = block_scale(band + k, step, count, 63, &factor);
            for (int i = 0; i < count; i++) block->numbers[i] = (int16_t)nearest(band[(size_t)i * step + k] * factor);
        }
    }
    free(band);
    return whole;
}

static enum { REPRO_FP32, LESSON_Q8, REPRO_INT8 } profile;

static struct matrix frozen_matrix(const char *name, int out, int in, int paired)
{
    int type;
    const uint8_t *weights = find_weights(name, out, in, &type);
    struct matrix matrix;
    memset(&matrix, 0, sizeof matrix);
    matrix.out = out, matrix.in = in;
    if (type == F32 && !paired && weights == end_of_floats)
        unable("it and its neighbour in the file count as one matrix, which this program doesn't do");
    end_of_floats = type == F32 && !paired ? weights + 4 * (size_t)out * (size_t)in : 0;
    if (packing[type].numbers > 1 && profile == LESSON_Q8) {
        matrix.whole = weights, matrix.type = type, matrix.paired = paired;
        return matrix;
    }
    matrix.is_rounded = profile == REPRO_INT8 && type != F32;
    matrix.weight = allocate((uint64_t)out * (uint64_t)in * sizeof *matrix.weight);
    for (int row = 0; row < out; row++)
        unpack_row(matrix.weight + (size_t)row * (size_t)in, weights, type, file_row(row, paired), in);
    return matrix;
}

static struct norm frozen_norm(const char *name)
{
    int type;
    const uint8_t *weights = find_weights(name, 1, model.width, &type);
    struct norm norm = {allocate((size_t)model.width * sizeof(float)), 0};
    unpack_row(norm.weight, weights, type, 0, model.width);
    return norm;
}

/* -- Putting it together -- */

static struct matrix trained_matrix(int out, int in)
{
    struct matrix matrix;
    memset(&matrix, 0, sizeof matrix);
    matrix.out = out, matrix.in = in;
    matrix.is_rounded = profile == REPRO_INT8;
    size_t at = add_tensor(out, in);
    matrix.weight = trained.now + at, matrix.gradient = trained.gradient + at;
    return matrix;
}

static struct matrix layer_matrix(int out, int in)
{
    struct matrix matrix = trained_matrix(out, in);
    trained.tensor[trained.tensors - 1].by_muon = run.muon_factor > 0;
    return matrix;
}

static struct norm trained_norm(void)
{
    size_t at = add_tensor(1, model.width);
    struct norm norm = {trained.now + at, trained.gradient + at};
    return norm;
}

/* First factors that aren't trained come from random numbers that everybody can draw. */
static void draw_first_factor(float *a, int layer, int projection, int in);

/* The matrix of layer `layer` that the adapter knows as number `projection`: q, k, v, out, gate, up, down */
static void add_frozen(struct group *group, int layer, int projection, int out, int in)
{
    static const char *const names[] = {"attn_q", "attn_k", "attn_v", "attn_output", "ffn_gate", "ffn_up", "ffn_down"};
    char name[64];
    snprintf(name, sizeof name, "blk.%d.%s.weight", layer, names[projection]);
    if (!group->count) end_of_floats = 0;
    struct matrix matrix = frozen_matrix(name, out, in, model.family == 1 && projection < 2);
    if (model.targets >> projection & 1) {
        if (model.first_frozen) {
            matrix.a = allocate((size_t)model.rank * (size_t)in * sizeof *matrix.a);
            draw_first_factor(matrix.a, layer, projection, in);
        } else {
            size_t at = add_tensor(model.rank, in);
            matrix.a = trained.now + at, matrix.a_gradient = trained.gradient + at;
        }
        size_t at = add_tensor(out, model.rank);
        matrix.b = trained.now + at, matrix.b_gradient = trained.gradient + at;
    }
    group->matrix[group->count++] = matrix;
}

/* `stored` is how many parameters the record has: the description can't ask for more memory than they need. */
static void build_model(struct bytes base, uint64_t stored)
{
    int queries = model.heads * model.head, keys = model.key_heads * model.head, width = model.width,
        inner = model.inner;
    if (run.elements < stored || run.elements - stored > 64 * (uint64_t)run.exponents.left)
        wrong("it has %llu parameters, and the round's have %llu", (unsigned long long)run.elements,
              (unsigned long long)stored);
    trained.tensor = allocate(run.exponents.left * sizeof *trained.tensor);
    float **all[] = {&trained.now, &trained.before, &trained.gradient, &trained.mean, &trained.square};
    for (int i = 0; i < 5; i++) *all[i] = allocate(run.elements * sizeof(float));
    int frozen = run.has_base && model.rank; /* without an adapter the file's numbers are where the first round began */
    layers = allocate((size_t)model.layers * sizeof *layers);
    if (frozen) {
        open_model_file(base);
        embedding = frozen_matrix("token_embd.weight", model.vocab, width, 0);
        final_norm = frozen_norm("output_norm.weight");
        head = model.tied ? embedding : frozen_matrix("output.weight", model.vocab, width, 0);
    } else {
        embedding = trained_matrix(model.vocab, width);
    }
    for (int i = 0; i < model.layers; i++) {
        struct layer *layer = layers + i;
        char name[2][64];
        if (frozen) {
            snprintf(name[0], 64, "blk.%d.attn_norm.weight", i);
            snprintf(name[1], 64, "blk.%d.ffn_norm.weight", i);
            layer->attention_norm = frozen_norm(name[0]);
            layer->feed_norm = frozen_norm(name[1]);
            add_frozen(&layer->attention, i, 0, queries, width);
            add_frozen(&layer->attention, i, 1, keys, width);
            add_frozen(&layer->attention, i, 2, keys, width);
            add_frozen(&layer->attention_out, i, 3, width, queries);
            add_frozen(&layer->feed, i, 4, inner, width);
            add_frozen(&layer->feed, i, 5, inner, width);
            add_frozen(&layer->feed_out, i, 6, width, inner);
            continue;
        }
        layer->attention.count = layer->attention_out.count = layer->feed.count = layer->feed_out.count = 1;
        layer->attention_norm = trained_norm();
        layer->attention.matrix[0] = layer_matrix(queries + 2 * keys, width);
        layer->attention_out.matrix[0] = layer_matrix(width, queries);
        layer->feed_norm = trained_norm();
        layer->feed.matrix[0] = layer_matrix(2 * inner, width);
        layer->feed_out.matrix[0] = layer_matrix(width, inner);
    }
    if (!frozen) {
        final_norm = trained_norm();
        head = model.tied ? embedding : trained_matrix(model.vocab, width);
    }
    at("the run's description");
    if (trained.size != run.elements || (size_t)trained.tensors != run.exponents.left)
        wrong("its parameters aren't its model's");
}

/* ---- 12  A step of training -----------------------------------------------------------------------------------------
 *
 * A transformer reads rows of tokens and says for each which one comes next. Forward, it computes how wrong it is: the
 * loss. Backward, it finds for each parameter how the loss changes with it: the gradient. d_x is the gradient of x.
 *
 * Layers keep nothing between the two passes but their input; the rest is computed again, which takes a third longer
 * and little memory.
 */

static struct {
    int rows, row; /* tokens of a step; width of a row of q, k and v */
    float *inputs; /* of each layer, [layers + 1][rows][width] */
    float *normed, *qkv, *mixed, *middle, *feed_normed, *gate_up, *gated; /* of one layer */
    float *d, *d_qkv, *d_mixed, *d_normed, *d_gate_up, *d_gated;
    float *weights, *d_weights; /* of attention, one window and head: [context][context] */
    float *log_sums;            /* Fused attention keeps one for each window, head and position of a layer. */
    float *cosines, *sines, *logits;
    int *token, *target; /* target: -1 where nothing is learned */
    int untaught;        /* 1: the adapter is left out */
    int observed;        /* so many rows of each input are added to its group's sums */
    /* Packed rows: the tokens form a tree, and each attends to those on the way to it. Else `parent` is 0. */
    int *parent, *position; /* parent: -1 for a first token */
    int *path_end, paths;   /* each packed row's last token */
} work;

static void start_work(int batch)
{
    int head_half = model.head / 2;
    uint64_t context = (uint64_t)model.context, rows = (uint64_t)batch * context, width = (uint64_t)model.width;
    uint64_t inner = (uint64_t)model.inner, mixed = (uint64_t)(model.heads * model.head);
    uint64_t row = mixed + 2 * (uint64_t)(model.key_heads * model.head), thin = rows * (uint64_t)model.rank;
    struct {
        float **buffer;
        uint64_t size;
    } all[] = {
        {&work.inputs, rows * width * ((uint64_t)model.layers + 1)},
        {&work.normed, rows * width},
        {&work.qkv, rows * row},
        {&work.mixed, rows * mixed},
        {&work.middle, rows * width},
        {&work.feed_normed, rows * width},
        {&work.gate_up, 2 * rows * inner},
        {&work.gated, rows * inner},
        {&work.d, rows * width},
        {&work.d_qkv, rows * row},
        {&work.d_mixed, rows * mixed},
        {&work.d_normed, rows * width},
        {&work.d_gate_up, 2 * rows * inner},
        {&work.d_gated, rows * inner},
        {&work.weights, context * context},
        {&work.d_weights, context * context},
        {&work.log_sums, rows * (uint64_t)model.heads},
        {&work.cosines, context * (uint64_t)head_half},
        {&work.sines, context * (uint64_t)head_half},
        {&work.logits, rows * (uint64_t)model.vocab},
    };
    double needed = 4 * (double)thin * count_slots((uint64_t)model.targets & 127) * model.layers;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) needed += 4 * (double)all[i].size;
    if (needed > 16e9) unable("it takes %.0f GB of memory", needed / 1e9);
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) *all[i].buffer = allocate(all[i].size * sizeof(float));
    work.token = allocate(rows * sizeof(int)), work.target = allocate(rows * sizeof(int));
    work.rows = (int)rows, work.row = (int)row;
    for (int i = 0; i < model.layers; i++) {
        struct group *groups[] = {&layers[i].attention, &layers[i].attention_out, &layers[i].feed, &layers[i].feed_out};
        for (int j = 0; j < 4; j++)
            for (int k = 0; k < groups[j]->count; k++)
                if (groups[j]->matrix[k].b) groups[j]->matrix[k].thin = allocate(thin * sizeof(float));
    }

    float base = logarithm(model.rope_base);
    for (int t = 0; t < model.context; t++)
        for (int j = 0; j < head_half; j++) {
            float frequency = exponential(-((float)(2 * j) / (float)model.head * base));
            if (model.stretch > 0) {
                float turns = (float)model.stretch_context * frequency / float_of(0x40c90fdb);
                float part = (turns - model.low) / (model.high - model.low), slow = frequency / model.stretch;
                if (turns < model.low)
                    frequency = slow;
                else if (!(turns > model.high))
                    frequency = (1 - part) * slow + part * frequency;
            }
            work.cosines[t * head_half + j] = sine((float)t * frequency, 1);
            work.sines[t * head_half + j] = sine((float)t * frequency, 0);
        }
}

/* -- Directions that an adapter ignores -- */

static void normalise(const float *x, int size, float *out)
{
    float factor = 1 / root(row_sum(x, x, size) / (float)size + 1e-12f);
    for (int j = 0; j < size; j++) out[j] = x[j] * factor;
}

/* How far each row of x reaches along each of a group's first `count` directions; the caller frees it. */
static float *along(const struct group *group, int count, const float *x, int rows)
{
    size_t in = (size_t)group->matrix->in;
    float *reach = allocate((uint64_t)rows * (uint64_t)count * sizeof *reach);
    struct view input = {x, in, 1}, basis = {group->basis, in, 1};
    multiply(reach, (size_t)count, rows, count, input, basis, (int)in, SUMMED, ALL, 0);
    return reach;
}

static void remove_directions(const struct group *group, int count, float *x, int rows)
{
    size_t in = (size_t)group->matrix->in;
    float *reach = along(group, count, x, rows);
    struct view factors = {reach, (size_t)count, 1}, basis = {group->basis, 1, in};
    for (size_t j = 0; j < (size_t)rows * (size_t)count; j++) reach[j] *= -1 / (float)in;
    multiply(x, in, rows, (int)in, factors, basis, count, SUMMED, ALL, 1);
    free(reach);
}

/* Rows that reach far along a direction pull it towards them. */
static void observe(struct group *group, const float *x)
{
    size_t in = (size_t)group->matrix->in, rows = (size_t)work.observed;
    float *normed = allocate(rows * in * sizeof *normed);
    for (size_t i = 0; i < rows; i++) normalise(x + i * in, (int)in, normed + i * in);
    float *reach = along(group, group->directions, normed, (int)rows);
    struct view turned = {reach, 1, (size_t)group->directions}, input = {normed, 1, in};
    multiply(group->sums, in, group->directions, (int)in, turned, input, (int)rows, SUMMED, ALL, 1);
    free(reach), free(normed);
}

/* Each direction becomes its sum, at right angles to those before it. */
static void orthogonalise(struct group *group)
{
    int in = group->matrix->in;
    for (int j = 0; j < group->directions; j++) {
        float *direction = group->basis + (size_t)j * (size_t)in;
        memcpy(direction, group->sums + (size_t)j * (size_t)in, (size_t)in * sizeof *direction);
        for (int pass = 0; pass < (j ? 2 : 1); pass++) {
            if (j) remove_directions(group, j, direction, 1);
            normalise(direction, in, direction);
        }
    }
}

static void start_directions(struct group *group)
{
    size_t in = (size_t)group->matrix->in, count = in / 8 < run.directions ? in / 8 : (size_t)run.directions;
    if (!group->matrix[0].b && !group->matrix[1].b && !group->matrix[2].b) return;
    group->directions = (int)count;
    group->basis = allocate(count * in * sizeof(float)), group->sums = allocate(count * in * sizeof(float));
    for (size_t i = 0; i < in && count; i++) group->basis[i % count * in + i] = 1;
}

static void project_factors(struct group *group)
{
    for (int i = 0; i < group->count && group->directions; i++)
        if (group->matrix[i].b) remove_directions(group, group->directions, group->matrix[i].a, model.rank);
}

static void project_gradients(struct group *group)
{
    for (int i = 0; i < group->count && group->directions; i++)
        if (group->matrix[i].b) remove_directions(group, group->directions, group->matrix[i].a_gradient, model.rank);
}

static void each_group(void (*change)(struct group *))
{
    for (struct layer *layer = layers; layer < layers + model.layers; layer++)
        change(&layer->attention), change(&layer->attention_out), change(&layer->feed), change(&layer->feed_out);
}

/* -- A layer -- */

static void multiply_forward(struct group *group, const float *x, float *out, int out_row, int add)
{
    int rows = work.rows, rank = model.rank;
    if (work.observed && group->directions) observe(group, x);
    for (int i = 0; i < group->count; out += group->matrix[i++].out) {
        struct matrix *matrix = group->matrix + i;
        struct view input = {x, (size_t)matrix->in, 1}, weight = {matrix->weight, (size_t)matrix->in, 1};
        if (matrix->whole) {
            make_coarse(x, (size_t)matrix->in, rows, matrix->in, 63);
            multiply_whole(out, (size_t)out_row, whole_forward(matrix), matrix->in / 32, add);
        } else if (matrix->is_rounded) {
            multiply_rounded(out, (size_t)out_row, rows, matrix->out, input, weight, matrix->in, add);
        } else {
            multiply(out, (size_t)out_row, rows, matrix->out, input, weight, matrix->in, SUMMED, ALL, add);
        }
        if (!matrix->b || work.untaught) continue;
        struct view a = {matrix->a, (size_t)matrix->in, 1}, b = {matrix->b, (size_t)rank, 1},
                    thin = {matrix->thin, (size_t)rank, 1};
        multiply(matrix->thin, (size_t)rank, rows, rank, input, a, matrix->in, SUMMED, ALL, 0);
        for (size_t j = 0; j < (size_t)rows * (size_t)rank; j++) matrix->thin[j] *= model.alpha / (float)rank;
        multiply(out, (size_t)out_row, rows, matrix->out, thin, b, rank, SUMMED, ALL, 1);
    }
}

/* From the gradient of a group's output: those of its matrices, and that of its input x. */
static void multiply_backward(struct group *group, const float *x, const float *d_out, int out_row, float *d_x,
                              int chunk)
{
    int rows = work.rows, rank = model.rank;
    const float *d = d_out;
    for (int i = 0; i < group->count; d += group->matrix[i++].out) {
        struct matrix *matrix = group->matrix + i;
        size_t in = (size_t)matrix->in;
        struct view gradient = {d, (size_t)out_row, 1}, weight = {matrix->weight, 1, in};
        if (matrix->whole) {
            make_coarse(d, (size_t)out_row, rows, matrix->out, 127);
            multiply_whole(d_x, in, whole_backward(matrix), SUMMED / 32, i > 0);
        } else if (matrix->is_rounded) {
            multiply_rounded(d_x, in, rows, matrix->in, gradient, weight, matrix->out, i > 0);
        } else {
            multiply(d_x, in, rows, matrix->in, gradient, weight, matrix->out, SUMMED, ALL, i > 0);
        }
        if (!matrix->gradient) continue;
        struct view turned = {d, 1, (size_t)out_row}, input = {x, 1, in};
        if (matrix->is_rounded)
            multiply_rounded(matrix->gradient, in, matrix->out, matrix->in, turned, input, rows, 1);
        else
            multiply(matrix->gradient, in, matrix->out, matrix->in, turned, input, rows, chunk, ALL, 1);
    }
    d = d_out;
    for (int i = 0; i < group->count; d += group->matrix[i++].out) {
        struct matrix *matrix = group->matrix + i;
        if (!matrix->b) continue;
        size_t in = (size_t)matrix->in, thin_row = (size_t)rank;
        float *d_thin = allocate((uint64_t)rows * thin_row * sizeof *d_thin);
        struct view gradient = {d, (size_t)out_row, 1}, turned = {d, 1, (size_t)out_row}, input = {x, 1, in};
        struct view thin = {matrix->thin, 1, thin_row}, a = {matrix->a, 1, in}, b = {matrix->b, 1, thin_row};
        struct view down = {d_thin, thin_row, 1}, down_turned = {d_thin, 1, thin_row};
        multiply(matrix->b_gradient, thin_row, matrix->out, rank, turned, thin, rows, SUMMED, ALL, 1);
        multiply(d_thin, thin_row, rows, rank, gradient, b, matrix->out, SUMMED, ALL, 0);
        for (size_t j = 0; j < (size_t)rows * thin_row; j++) d_thin[j] *= model.alpha / (float)rank;
        if (matrix->a_gradient)
            multiply(matrix->a_gradient, in, rank, matrix->in, down_turned, input, rows, SUMMED, ALL, 1);
        multiply(d_x, in, rows, matrix->in, down, a, rank, SUMMED, ALL, 1);
        free(d_thin);
    }
}

/* Each row is divided by its mean size, and each column gets its weight. */
static float norm_factor(const float *x)
{
    return 1 / root(row_sum(x, x, model.width) / (float)model.width + model.epsilon);
}

static void norm_forward(const struct norm *norm, const float *x, float *out)
{
    for (int i = 0; i < work.rows; i++, x += model.width, out += model.width) {
        float factor = norm_factor(x);
        for (int j = 0; j < model.width; j++) out[j] = x[j] * factor * norm->weight[j];
    }
}

/* Puts the gradient of x into d_x, or adds it to what is there. */
static void norm_backward(const struct norm *norm, const float *x, const float *d_out, float *d_x, int add, int chunk)
{
    int width = model.width, room = (width + LANES - 1) / LANES * LANES;
    float *buffer = allocate(4 * (size_t)room * sizeof *buffer);
    float *t = buffer, *scaled = t + room, *sum = scaled + room, *d = sum + room;
    for (int i = 0; i < work.rows; i++) {
        const float *row = x + (size_t)i * (size_t)width, *d_row = d_out + (size_t)i * (size_t)width;
        float *result = d_x + (size_t)i * (size_t)width, factor = norm_factor(row);
        for (int j = 0; j < width; j++) t[j] = d_row[j] * norm->weight[j];
        float pull = factor * factor * factor * (row_sum(t, row, width) / (float)width);
        if (norm->gradient) {
            if (i % chunk == 0) memset(sum, 0, (size_t)room * sizeof *sum);
            for (int j = 0; j < width; j++) scaled[j] = row[j] * factor, d[j] = d_row[j];
            for (int j = 0; j < room; j += LANES) fuse_lanes(sum + j, d + j, 1, scaled + j, LANES);
            if ((i + 1) % chunk == 0 || i + 1 == work.rows)
                for (int j = 0; j < width; j++) norm->gradient[j] += sum[j];
        }
        for (int j = 0; j < width; j++) {
            float gradient = fuse(row[j], -pull, t[j] * factor);
            result[j] = add ? result[j] + gradient : gradient;
        }
    }
    free(buffer);
}

/* Turns the queries and keys by an angle that grows with the position; `way` is -1 to turn gradients back. */
static void rotate(float *qkv, float way)
{
    int half = model.head / 2;
    for (int i = 0; i < work.rows; i++)
        for (int h = 0; h < model.heads + model.key_heads; h++)
            for (int j = 0; j < half; j++) {
                float *a = qkv + (size_t)i * (size_t)work.row + h * model.head + j, *b = a + half, first = *a,
                      second = *b;
                int position = work.parent ? work.position[i] : i % model.context;
                float c = work.cosines[position * half + j], s = way * work.sines[position * half + j];
                *a = fuse(first, c, -(second * s));
                *b = fuse(second, c, first * s);
            }
}

/* Where head `h` of a window has its queries, keys and values */
struct head {
    size_t window, q, k, v, mixed, log_sums;
};

static struct head find_head(int window, int h)
{
    size_t first = (size_t)window * (size_t)model.context * (size_t)work.row,
           shared = (size_t)(h / (model.heads / model.key_heads));
    size_t size = (size_t)model.head, heads = (size_t)model.heads, keys = (size_t)model.key_heads;
    struct head head = {first,
                        first + (size_t)h * size,
                        first + (heads + shared) * size,
                        first + (heads + keys + shared) * size,
                        ((size_t)window * (size_t)model.context * heads + (size_t)h) * size,
                        ((size_t)window * heads + (size_t)h) * (size_t)model.context};
    return head;
}

/* The profile repro-int8 computes the same attention in an order that needs less memory on a GPU. */
static int is_fused(void)
{
    return profile == REPRO_INT8 && model.head <= 128 && !work.parent;
}

/* How much each position looks at each one before it: these weights are above 0, and their sum is 1. Fused attention
 * divides by their sum only later: forward it gets that in `sums`, and on the way back it subtracts the logarithm. */
static void find_weights_of_attention(struct head at_head, float *sums)
{
    int context = model.context, fused = is_fused();
    struct view q = {work.qkv + at_head.q, (size_t)work.row, 1}, k = {work.qkv + at_head.k, (size_t)work.row, 1};
    float scale = 1 / root((float)model.head), *log_sums = work.log_sums + at_head.log_sums;
    multiply(work.weights, (size_t)context, context, context, q, k, model.head, SUMMED, ALL, 0);
    for (int i = 0; i < context; i++) {
        float *row = work.weights + (size_t)i * (size_t)context, most = row[0] * scale;
        for (int j = 0; j <= i; j++) row[j] *= scale, most = row[j] > most ? row[j] : most;
        float less = fused && !sums ? log_sums[i] : most;
        for (int j = 0; j <= i; j++) row[j] = exponential(row[j] - less);
        if (!fused) {
            float sum = row_sum(row, 0, i + 1);
            for (int j = 0; j <= i; j++) row[j] /= sum;
        } else if (sums) {
            sums[i] = row_sum(row, 0, i + 1);
            log_sums[i] = most + logarithm(sums[i]);
        }
    }
}

static void attention_forward(void)
{
    size_t context = (size_t)model.context, mixed_row = (size_t)(model.heads * model.head);
    int fused = is_fused(), chunk = fused ? CHAINED : SUMMED;
    float *sums = allocate(context * sizeof *sums);
    for (int window = 0; window < work.rows / model.context; window++)
        for (int h = 0; h < model.heads; h++) {
            struct head at_head = find_head(window, h);
            struct view weights = {work.weights, context, 1}, v = {work.qkv + at_head.v, 1, (size_t)work.row};
            float *mixed = work.mixed + at_head.mixed;
            find_weights_of_attention(at_head, sums);
            multiply(mixed, mixed_row, model.context, model.head, weights, v, model.context, chunk, UP_TO, 0);
            for (size_t i = 0; i < context && fused; i++, mixed += mixed_row)
                for (int j = 0; j < model.head; j++) mixed[j] /= sums[i];
        }
    free(sums);
}

static void attention_backward(void)
{
    int context = model.context, size = model.head, share = model.heads / model.key_heads;
    int fused = is_fused(), chunk = fused ? CHAINED : SUMMED;
    size_t row = (size_t)work.row, mixed_row = (size_t)(model.heads * size);
    float scale = 1 / root((float)size);
    for (int window = 0; window < work.rows / context; window++)
        for (int h = 0; h < model.heads; h++) {
            struct head at_head = find_head(window, h);
            struct view weights = {work.weights, 1, (size_t)context},
                        d_mixed = {work.d_mixed + at_head.mixed, mixed_row, 1};
            struct view d_columns = {d_mixed.at, 1, mixed_row}, v = {work.qkv + at_head.v, row, 1};
            find_weights_of_attention(at_head, 0);
            multiply(work.d_qkv + at_head.v, row, context, size, weights, d_columns, context, chunk, FROM_ON,
                     h % share > 0);
            multiply(work.d_weights, (size_t)context, context, context, d_mixed, v, size, SUMMED, ALL, 0);
            for (int i = 0; i < context; i++) {
                const float *p = work.weights + (size_t)i * (size_t)context;
                size_t at = at_head.mixed + (size_t)i * mixed_row;
                float *d = work.d_weights + (size_t)i * (size_t)context;
                float mean = fused ? row_sum(work.d_mixed + at, work.mixed + at, size) : row_sum(p, d, i + 1);
                for (int j = 0; j <= i; j++) d[j] = p[j] * (d[j] - mean) * scale;
            }
            struct view d = {work.d_weights, (size_t)context, 1}, d_turned = {work.d_weights, 1, (size_t)context};
            struct view k = {work.qkv + at_head.k, 1, row}, q = {work.qkv + at_head.q, 1, row};
            multiply(work.d_qkv + at_head.q, row, context, size, d, k, context, chunk, UP_TO, 0);
            multiply(work.d_qkv + at_head.k, row, context, size, d_turned, q, context, chunk, FROM_ON, h % share > 0);
        }
}

/* Attention for packed rows: each path is a passage of its own, whose gradients are added to its tokens'. A token's
 * result belongs to the first path that has it. */
static void attend_paths(int back)
{
    float *qkv = work.qkv, *mixed = work.mixed, *d_qkv = work.d_qkv, *d_mixed = work.d_mixed;
    size_t row = (size_t)work.row, mixed_row = (size_t)(model.heads * model.head);
    int rows = work.rows, context = model.context;
    work.qkv = allocate((size_t)context * (2 * row + mixed_row) * sizeof *qkv);
    work.d_qkv = work.qkv + (size_t)context * row, work.mixed = work.d_mixed = work.d_qkv + (size_t)context * row;
    if (back) memset(d_qkv, 0, (size_t)rows * row * sizeof *d_qkv);
    for (int p = 0, owned = 0; p < work.paths; owned = work.path_end[p++] + 1) {
        work.rows = model.context = work.position[work.path_end[p]] + 1;
        for (int i = work.path_end[p]; i >= 0; i = work.parent[i]) {
            size_t t = (size_t)work.position[i];
            memcpy(work.qkv + t * row, qkv + (size_t)i * row, row * sizeof *qkv);
            for (size_t j = 0; j < mixed_row && back; j++)
                work.d_mixed[t * mixed_row + j] = i >= owned ? d_mixed[(size_t)i * mixed_row + j] : 0;
        }
        back ? attention_backward() : attention_forward();
        for (int i = work.path_end[p]; i >= 0; i = work.parent[i]) {
            size_t t = (size_t)work.position[i];
            for (size_t j = 0; j < row && back; j++) d_qkv[(size_t)i * row + j] += work.d_qkv[t * row + j];
            if (!back && i >= owned)
                memcpy(mixed + (size_t)i * mixed_row, work.mixed + t * mixed_row, mixed_row * sizeof *mixed);
        }
    }
    free(work.qkv);
    work.qkv = qkv, work.mixed = mixed, work.d_qkv = d_qkv, work.d_mixed = d_mixed;
    work.rows = rows, model.context = context;
}

static void layer_forward(struct layer *layer, const float *x, float *out)
{
    int inner = model.inner;
    size_t size = (size_t)work.rows * (size_t)model.width * sizeof *x;
    norm_forward(&layer->attention_norm, x, work.normed);
    multiply_forward(&layer->attention, work.normed, work.qkv, work.row, 0);
    rotate(work.qkv, 1);
    work.parent ? attend_paths(0) : attention_forward();
    memcpy(work.middle, x, size);
    multiply_forward(&layer->attention_out, work.mixed, work.middle, model.width, 1);

    norm_forward(&layer->feed_norm, work.middle, work.feed_normed);
    multiply_forward(&layer->feed, work.feed_normed, work.gate_up, 2 * inner, 0);
    for (int i = 0; i < work.rows; i++)
        for (int j = 0; j < inner; j++) {
            const float *gate = work.gate_up + (size_t)i * 2 * (size_t)inner + j;
            work.gated[(size_t)i * (size_t)inner + (size_t)j] = *gate * sigmoid(*gate) * gate[inner];
        }
    if (!out) return; /* the way back needs what is above, but not the output */
    memcpy(out, work.middle, size);
    multiply_forward(&layer->feed_out, work.gated, out, model.width, 1);
}

/* From the gradient of the layer's output, in work.d, to that of its input, in the same place */
static void layer_backward(struct layer *layer, const float *x)
{
    int inner = model.inner;
    layer_forward(layer, x, 0);
    multiply_backward(&layer->feed_out, work.gated, work.d, model.width, work.d_gated, SUMMED);
    for (int i = 0; i < work.rows; i++)
        for (int j = 0; j < inner; j++) {
            size_t at = (size_t)i * 2 * (size_t)inner + (size_t)j;
            float g = work.gate_up[at], u = work.gate_up[at + (size_t)inner], s = sigmoid(g);
            float d = work.d_gated[(size_t)i * (size_t)inner + (size_t)j];
            work.d_gate_up[at + (size_t)inner] = d * (g * s);
            work.d_gate_up[at] = d * u * (s * fuse(g, 1 - s, 1));
        }
    multiply_backward(&layer->feed, work.feed_normed, work.d_gate_up, 2 * inner, work.d_normed, SUMMED);
    norm_backward(&layer->feed_norm, work.middle, work.d_normed, work.d, 1, SUMMED);

    multiply_backward(&layer->attention_out, work.mixed, work.d, model.width, work.d_mixed, SUMMED);
    work.parent ? attend_paths(1) : attention_backward();
    rotate(work.d_qkv, -1);
    multiply_backward(&layer->attention, work.normed, work.d_qkv, work.row, work.d_normed, SUMMED);
    norm_backward(&layer->attention_norm, x, work.d_normed, work.d, 1, SUMMED);
}

/* A row's loss is how unlikely the model found the token that came; `logits` becomes its gradient. */
static float row_loss(float *logits, int target, float scale)
{
    float most = logits[0], right = target < 0 ? 0 : logits[target];
    for (int j = 0; j < model.vocab; j++) most = logits[j] > most ? logits[j] : most;
    if (target < 0) {
        memset(logits, 0, (size_t)model.vocab * sizeof *logits);
        return 0;
    }
    for (int j = 0; j < model.vocab; j++) logits[j] = exponential(logits[j] - most);
    float sum = row_sum(logits, 0, model.vocab);
    for (int j = 0; j < model.vocab; j++) logits[j] = (logits[j] / sum - (j == target)) * scale;
    return logarithm(sum) - (right - most);
}

/* Leaves each layer's input in work.inputs, and returns the last one's output. */
static const float *read_tokens(void)
{
    int width = model.width;
    size_t size = (size_t)work.rows * (size_t)width;
    for (int i = 0; i < work.rows; i++) {
        float *row = work.inputs + (size_t)i * (size_t)width;
        if (embedding.whole)
            unpack_row(row, embedding.whole, embedding.type, work.token[i], width);
        else
            memcpy(row, embedding.weight + (size_t)work.token[i] * (size_t)width, (size_t)width * sizeof *row);
    }
    for (int i = 0; i < model.layers; i++)
        layer_forward(layers + i, work.inputs + size * (size_t)i, work.inputs + size * (size_t)(i + 1));
    return work.inputs + size * (size_t)model.layers;
}

/* Returns the sum of the rows' losses; `logits` receives their gradients times `scale`. */
static double find_losses(float *logits, float scale)
{
    struct group last = {{head}, 1, 0, 0, 0};
    double loss = 0;
    norm_forward(&final_norm, read_tokens(), work.normed);
    multiply_forward(&last, work.normed, logits, model.vocab, 0);
    for (int i = 0; i < work.rows; i++)
        loss += (double)row_loss(logits + (size_t)i * (size_t)model.vocab, work.target[i], scale);
    return loss;
}

/* From work.d, the gradient of the last layer's output, to the embedding's */
static void layers_backward(void)
{
    size_t width = (size_t)model.width, size = (size_t)work.rows * width;
    for (int i = model.layers - 1; i >= 0; i--) layer_backward(layers + i, work.inputs + size * (size_t)i);
    for (size_t i = 0; i < (size_t)work.rows && embedding.gradient; i++)
        for (size_t j = 0; j < width; j++) embedding.gradient[(size_t)work.token[i] * width + j] += work.d[i * width + j];
}

/* Computes the gradients of one step's tokens, and returns their mean loss. In `general` passages the gradient says
 * how the model differs from the untaught one. */
static double find_gradients(int general)
{
    int width = model.width, learned = 0, chunk = model.version == 1 ? SUMMED : 256;
    size_t size = (size_t)work.rows * (size_t)width, logits = general ? (size_t)work.rows * (size_t)model.vocab : 0;
    struct group last = {{head}, 1, 0, 0, 0};
    memset(trained.gradient, 0, trained.size * sizeof *trained.gradient);
    for (int i = 0; i < work.rows; i++) learned += work.target[i] >= 0;
    float scale = (general ? (float)run.weight : 1) / (float)(learned ? learned : 1);
    float *untaught = allocate(logits * sizeof *untaught);
    work.untaught = 1;
    if (general) find_losses(untaught, scale);
    work.untaught = 0;
    double loss = find_losses(work.logits, scale);
    for (size_t i = 0; i < logits; i++) work.logits[i] -= untaught[i];
    free(untaught);

    const float *stream = work.inputs + size * (size_t)model.layers;
    multiply_backward(&last, work.normed, work.logits, model.vocab, work.d_normed, chunk);
    norm_backward(&final_norm, stream, work.d_normed, work.d, 0, chunk);
    layers_backward();
    return learned ? loss / learned : loss;
}

/* Adds the gradients of one tree of packed rows, and its losses to `loss`. The head reads only rows with a target. */
static double add_tree_gradients(double loss, float scale)
{
    size_t width = (size_t)model.width, size = width * sizeof(float);
    int rows = work.rows, count = 0;
    struct group last = {{head}, 1, 0, 0, 0};
    const float *stream = read_tokens();
    float *x = allocate(2 * (size_t)rows * size), *d_x = x + (size_t)rows * width;
    for (int i = 0; i < rows; i++)
        if (work.target[i] >= 0) memcpy(x + (size_t)count++ * width, stream + (size_t)i * width, size);
    work.rows = count;
    norm_forward(&final_norm, x, work.normed);
    multiply_forward(&last, work.normed, work.logits, model.vocab, 0);
    for (int i = 0, k = 0; i < rows; i++)
        if (work.target[i] >= 0)
            loss += (double)row_loss(work.logits + (size_t)k++ * (size_t)model.vocab, work.target[i], scale);
    multiply_backward(&last, work.normed, work.logits, model.vocab, work.d_normed, 256);
    norm_backward(&final_norm, x, work.d_normed, d_x, 0, 256);
    work.rows = rows;
    memset(work.d, 0, (size_t)rows * size);
    for (int i = 0, k = 0; i < rows; i++)
        if (work.target[i] >= 0) memcpy(work.d + (size_t)i * width, d_x + (size_t)k++ * width, size);
    free(x);
    layers_backward();
    return loss;
}

/* ---- 13  A trainer's part of a round --------------------------------------------------------------------------------
 *
 * Everything that went into it is in the record: the parameters that the round began with, the text, and the rules by
 * which slot and round pick passages. So its update has to come out again, to the bit.
 */

/* How many bytes an object has, by its index */
static uint64_t object_size(const uint8_t hash[32])
{
    char name[100];
    snprintf(name, sizeof name, "objects/%s.index", hex(hash, 32));
    struct bytes all = file_read(name, 1 << 20), index = all;
    uint64_t total = 0;
    take(&index, 5);
    while (index.left) {
        uint64_t size = take_number(&index, 8);
        take(&index, 32 * (size_t)((size + CHUNK - 1) / CHUNK));
        total += size;
    }
    free((void *)all.at);
    return total;
}

/* Part `number` of an object, whose bytes were checked before. It needs no more memory than the file has bytes. */
static struct bytes read_part(const uint8_t hash[32], int number)
{
    char name[100];
    snprintf(name, sizeof name, "objects/%s.index", hex(hash, 32));
    struct bytes all = file_read(name, 1 << 20), index = all;
    take(&index, 1);
    uint64_t parts = take_number(&index, 4), skip = 0, size = 0;
    if ((uint64_t)number >= parts) wrong("it has no part %d", number);
    for (int i = 0; i <= number; i++) {
        skip += size;
        size = take_number(&index, 8);
        take(&index, 32 * (size_t)((size + CHUNK - 1) / CHUNK));
    }
    free((void *)all.at);
    *strrchr(name, '.') = 0;
    FILE *file = file_open(name);
    uint8_t *bytes = allocate(size);
    for (; skip; skip -= skip < 1 << 30 ? skip : 1 << 30)
        fseek(file, (long)(skip < 1 << 30 ? skip : 1 << 30), SEEK_CUR);
    if (fread(bytes, 1, (size_t)size, file) != size) wrong("it is truncated");
    fclose(file);
    struct bytes part = {bytes, (size_t)size};
    return part;
}

/* Random numbers that everybody can draw: Philox4x32-10 */
static void philox(uint64_t key, uint64_t low, uint64_t high, uint32_t result[4])
{
    uint32_t c[4] = {(uint32_t)low, (uint32_t)(low >> 32), (uint32_t)high, (uint32_t)(high >> 32)};
    uint32_t k[2] = {(uint32_t)key, (uint32_t)(key >> 32)};
    for (int i = 0; i < 10; i++, k[0] += 0x9e3779b9, k[1] += 0xbb67ae85) {
        uint64_t a = (uint64_t)0xd2511f53 * c[0], b = (uint64_t)0xcd9e8d57 * c[2];
        c[0] = (uint32_t)(b >> 32) ^ c[1] ^ k[0], c[1] = (uint32_t)b;
        c[2] = (uint32_t)(a >> 32) ^ c[3] ^ k[1], c[3] = (uint32_t)a;
    }
    memcpy(result, c, sizeof c);
}

static void draw_first_factor(float *a, int layer, int projection, int in)
{
    uint64_t which = ((uint64_t)1 << 56) + (uint64_t)layer * 7 + (uint64_t)projection;
    for (size_t i = 0; i < (size_t)model.rank * (size_t)in; i++) {
        uint32_t w[4];
        philox(1, i, which, w);
        float u = (float)((w[0] >> 8) + 1) * 0x1p-24f,
              angle = ((float)(w[1] >> 8) + 0.5f) * 0x1p-24f * float_of(0x40c90fdb);
        a[i] = root(-2 * logarithm(u)) * sine(angle, 1) / root((float)in);
    }
}

/* floor(a * b / 2^64) */
static uint64_t share(uint64_t a, uint64_t b)
{
    uint64_t low = (a & 0xffffffff) * (b & 0xffffffff), left = (a >> 32) * (b & 0xffffffff),
             right = (a & 0xffffffff) * (b >> 32);
    uint64_t middle = (low >> 32) + (left & 0xffffffff) + (right & 0xffffffff);
    return (a >> 32) * (b >> 32) + (left >> 32) + (right >> 32) + (middle >> 32);
}

static struct {
    struct bytes bytes;
    uint64_t size, learned; /* tokens; those that the model learns, the first one aside */
    int packed;
    uint64_t begin[4096]; /* of a step's passages, unless the run has retention */
} data;

/* A token; its highest bit says that it is only read, not learned. */
static uint32_t text_token(uint64_t at)
{
    return model.version == 1 ? data.bytes.at[at] : (uint32_t)read_little(data.bytes.at + 4 * at, 4);
}

static const uint32_t ONLY_READ = (uint32_t)1 << 31;
/* Marks in a packed text: on the first token of a row, and of a passage */
static const uint32_t ROW = (uint32_t)1 << 30, PASSAGE = (uint32_t)1 << 29;

/* Passage `i` of a step is the one that begins at that token. */
static void take_window(int i, uint64_t begin)
{
    for (uint64_t t = 0; t < (uint64_t)model.context; t++) {
        uint32_t input = text_token(begin + t) & ~ONLY_READ, target = text_token(begin + t + 1);
        int at_row = i * model.context + (int)t;
        if (input >= (uint32_t)model.vocab || (target & ~ONLY_READ) >= (uint32_t)model.vocab)
            wrong("the text has unknown tokens");
        work.token[at_row] = (int)input;
        work.target[at_row] = target & ONLY_READ ? -1 : (int)target;
    }
}

/* Adds a token to the tree, unless that has it in the same place, and neither has a target. Returns its number. */
static int add_token(int parent, uint32_t token, uint32_t target)
{
    int id = (int)(token & (PASSAGE - 1)), wanted = target & ONLY_READ ? -1 : (int)(target & (PASSAGE - 1));
    if (id >= model.vocab || wanted >= model.vocab) wrong("the text has unknown tokens");
    for (int i = parent + 1; i < work.rows && wanted < 0; i++)
        if (work.parent[i] == parent && work.token[i] == id && work.target[i] < 0) return i;
    work.token[work.rows] = id, work.target[work.rows] = wanted;
    work.parent[work.rows] = parent, work.position[work.rows] = parent < 0 ? 0 : work.position[parent] + 1;
    return work.rows++;
}

/* A packed passage has an opening, then rows. Each row is added behind the opening, up to its last target. */
static void add_rows(uint64_t begin)
{
    uint64_t end = begin + (uint64_t)model.context + 1, opening = begin;
    while (opening < end && !(text_token(opening) & ROW)) opening++;
    for (uint64_t from = opening, next; from < end; from = next) {
        uint64_t last = from;
        int parent = -1;
        for (next = from + 1; next < end && !(text_token(next) & ROW); next++)
            if (!(text_token(next) & ONLY_READ)) last = next;
        if (last == from) continue;
        for (uint64_t t = begin; t < opening; t++) parent = add_token(parent, text_token(t), ONLY_READ);
        for (uint64_t t = from; t < last; t++) parent = add_token(parent, text_token(t), text_token(t + 1));
        work.path_end[work.paths++] = parent;
    }
}

/* As find_gradients, for `count` packed passages. Those of up to 512 tokens together form a tree. */
static double find_packed_gradients(int count)
{
    int together = model.context < 512 ? 512 / model.context : 1, learned = 0;
    double loss = 0;
    memset(trained.gradient, 0, trained.size * sizeof *trained.gradient);
    for (int counted = 0; counted < 2; counted++)
        for (int first = 0; first < count; first += together) {
            work.rows = work.paths = 0;
            for (int i = first; i < first + together && i < count; i++) add_rows(data.begin[i]);
            for (int i = 0; i < work.rows && !counted; i++) learned += work.target[i] >= 0;
            if (counted && work.rows) loss = add_tree_gradients(loss, 1 / (float)learned);
        }
    return learned ? loss / learned : loss;
}

/* The gradients of the `count` passages of data.begin, which may be none. Returns their mean loss. */
static double read_windows(int count)
{
    if (data.packed || !count) return find_packed_gradients(count);
    work.rows = count * model.context;
    for (int i = 0; i < count; i++) take_window(i, data.begin[i]);
    return find_gradients(0);
}

/* Each epoch has the `count` passages or shards in another order: a Feistel network, repeated until its result is the
 * number of one. */
static uint64_t shuffled(uint64_t position, uint64_t count)
{
    uint64_t epoch = position / count, number = position % count;
    int bits = 1;
    while ((uint64_t)1 << 2 * bits < count) bits++;
    uint64_t mask = ((uint64_t)1 << bits) - 1;
    do {
        for (uint64_t k = 0; k < 4; k++) {
            uint32_t w[4];
            philox(run.seed, number & mask, ((uint64_t)6 << 56) + (epoch << 8) + k, w);
            number = (number & mask) << bits | (number >> bits ^ (w[0] & mask));
        }
    } while (number >= count);
    return number;
}

/* The passages that a step reads of its trainer's share of an epoch; returns their number. */
static int dealt_windows(int step, int slot)
{
    struct deal deal = deal_positions(&part.from);
    struct ranges positions = {0};
    uint64_t context = (uint64_t)model.context, last = data.size - context - 1;
    int count = 0, i = 0;
    while (part.from.member[i].slot != slot) i++;
    uint64_t first = deal.begin[i] + (uint64_t)step * deal.each[i], end = first + deal.each[i];
    add_positions(&positions, &part.from.unread, first, end < deal.begin[i + 1] ? end : deal.begin[i + 1]);
    for (int r = 0; r < positions.count; r++)
        for (uint64_t position = positions.from[r]; position < positions.end[r]; position++) {
            uint64_t begin = shuffled(position, run.epoch_windows) * (context + (uint64_t)data.packed);
            data.begin[count++] = begin < last ? begin : last;
        }
    return count;
}

/* Draws the `count` passages that a step reads in other runs. */
static int pick_windows(uint64_t round, int step, int slot, int count)
{
    uint64_t context = (uint64_t)model.context;
    for (int i = 0; i < count; i++) {
        uint32_t w[4];
        philox(run.seed, (round << 32) + (uint64_t)step, ((uint64_t)2 << 56) + ((uint64_t)slot << 16) + (uint64_t)i, w);
        uint64_t r = (uint64_t)w[1] << 32 | w[0], begin = share(r, data.size - context);
        if (data.packed) {
            begin = share(r, data.size / (context + 1)) * (context + 1);
        } else if (run.learned && data.learned) {
            uint64_t skip = share(r, data.learned), at = 1, back = 1 + ((uint64_t)w[2] * context >> 32);
            for (;; at++)
                if (!(text_token(at) & ONLY_READ) && !skip--) break;
            begin = at < back ? 0 : at - back;
            if (begin > data.size - context - 1) begin = data.size - context - 1;
        }
        data.begin[i] = begin;
    }
    return count;
}

/* With retention the text is a list of passages, which are read in order. Returns 1 if these are general ones. */
static int next_windows(uint64_t step, int slot)
{
    uint64_t size = (uint64_t)model.context + 1, own = data.size / size - run.general;
    uint64_t batch = (uint64_t)(work.rows / model.context), place = (uint64_t)slot * 2654435769u & 0xffffffff;
    int general = step % run.period == run.period - 1;
    uint64_t count = general ? run.general : own, before = general ? step / run.period : step - step / run.period;
    for (uint64_t i = 0; i < batch; i++)
        take_window((int)i, ((general ? own : 0) + ((place * count >> 32) + before * batch + i) % count) * size);
    return general;
}

/* The untaught model reads the first general passages one by one, and the directions follow what it computes. */
static void find_directions(void)
{
    uint64_t size = (uint64_t)model.context + 1, windows = data.size / size;
    int rows = work.rows;
    if (!run.has_base || !model.rank || (run.directions && model.first_frozen)) wrong("its model has no retention");
    if (data.bytes.left % (4 * size) || windows <= run.general) wrong("the text isn't a list of passages");
    each_group(start_directions);
    work.rows = model.context, work.untaught = 1;
    for (uint64_t i = 0; i < run.sampled; i++) {
        take_window(0, (windows - run.general + i) * size);
        for (work.observed = model.context; work.observed > 1 && work.target[work.observed - 1] < 0;) work.observed--;
        read_tokens();
        if (i % 4 == 3 || i + 1 == run.sampled) each_group(orthogonalise);
    }
    work.rows = rows, work.untaught = work.observed = 0;
}

/* How far step `step` of this round goes: slowly at the run's begin, then along half a cosine. */
static float learning_rate(struct steps round, int step)
{
    uint64_t total = round.total, n = round.before + (uint64_t)step, warmup = (uint64_t)settings.warmup;
    float last = settings.rate * settings.last_part, rate = last;
    if (n < warmup) {
        rate = settings.rate * ((float)(n + 1) / (float)warmup);
    } else if (n < total) {
        float angle = float_of(0x40490fdb) * ((float)(n - warmup) / (float)(total - warmup));
        rate = last + (settings.rate - last) * (0.5f * (1 + sine(angle, 1)));
    } else if (total <= warmup) {
        rate = settings.rate;
    }
    if (round.ramp >= 2) {
        double part_of = (double)(step + 1) / (double)round.ramp, twice = 2 * (double)round.count;
        rate *= (float)((part_of < 1 ? part_of : 1) * (twice / (twice - ((double)round.ramp - 1))));
    }
    return rate;
}

/* The sum of squares of each 4096 numbers, then the sums of each 4096 of these, until one is left */
static float sum_of_squares(const float *x, size_t size)
{
    size_t count = 0;
    float *sums = allocate((size / 4096 + 1) * sizeof *sums);
    for (size_t i = 0; i < size; i += 4096)
        sums[count++] = row_sum(x + i, x + i, size - i < 4096 ? (int)(size - i) : 4096);
    while (count > 1) {
        size_t next = 0;
        for (size_t i = 0; i < count; i += 4096)
            sums[next++] = row_sum(sums + i, 0, count - i < 4096 ? (int)(count - i) : 4096);
        count = next;
    }
    float sum = sums[0];
    free(sums);
    return sum;
}

static double power_of(double square, uint64_t exponent)
{
    double power = 1;
    for (; exponent; exponent /= 2, square = square * square)
        if (exponent & 1) power = power * square;
    return power;
}

static float rest_of_power(float beta, int exponent)
{
    return (float)(1 / (1 - power_of((double)beta, (uint64_t)exponent)));
}

static void scale_into(float *out, const float *x, size_t size, float factor)
{
    for (size_t i = 0; i < size; i++) out[i] = x[i] * factor;
}

/* Five rounds of Newton and Schulz bring all singular values of x near 1. A is the smaller of x x^T and x^T x. */
static void level_matrix(float *x, int rows, int columns)
{
    int side = rows <= columns ? rows : columns, length = rows + columns - side;
    size_t size = (size_t)rows * (size_t)columns, square = (size_t)side * (size_t)side;
    float *old = allocate((size + 2 * square) * sizeof *old), *a = old + size, *b = a + square;
    struct view x_rows = {old, (size_t)columns, 1}, x_columns = {old, 1, (size_t)columns};
    struct view a_rows = {a, (size_t)side, 1}, a_columns = {a, 1, (size_t)side};
    struct view b_rows = {b, (size_t)side, 1}, b_columns = {b, 1, (size_t)side};
    struct view lines = rows <= columns ? x_rows : x_columns;
    for (int i = 0; i < 5; i++) {
        memcpy(old, x, size * sizeof *x);
        multiply_rounded(a, (size_t)side, side, side, lines, lines, length, 0);
        scale_into(b, a, square, -3.35f);
        multiply_rounded(b, (size_t)side, side, side, a_rows, a_columns, side, 1);
        scale_into(x, old, size, 3.4445f);
        if (rows <= columns)
            multiply_rounded(x, (size_t)columns, rows, columns, b_rows, x_columns, side, 1);
        else
            multiply_rounded(x, (size_t)columns, rows, columns, x_rows, b_columns, side, 1);
    }
    free(old);
}

/* Muon: a matrix goes against its momentum, equally far in each of its directions. The gradient is used up. */
static void take_muon_step(const struct tensor *tensor, float rate, float shrink)
{
    size_t size = (size_t)tensor->rows * (size_t)tensor->columns;
    float *x = trained.gradient + tensor->at, *mean = trained.mean + tensor->at, *weight = trained.now + tensor->at;
    for (size_t j = 0; j < size; j++) {
        mean[j] = fuse(shrink, x[j], mean[j] * run.muon_beta);
        x[j] = fuse(run.muon_beta / shrink, mean[j], x[j]);
    }
    float squares = sum_of_squares(x, size);
    if (squares - squares != 0) unable("its gradients became infinite");
    scale_into(weight, weight, size, 1 - rate * settings.decay);
    if (squares < 0x1p-100f) return;
    scale_into(x, x, size, 1.194f / root(squares));
    level_matrix(x, tensor->rows, tensor->columns);
    float gain = 0.1675f * root((float)(tensor->rows > tensor->columns ? tensor->rows : tensor->columns));
    for (size_t j = 0; j < size; j++) weight[j] = fuse(-(rate * gain), x[j], weight[j]);
}

/* AdamW: each parameter goes against its mean gradient, by steps of about one size. Returns the gradient's norm. */
static float take_step(float rate, int step)
{
    float norm = root(sum_of_squares(trained.gradient, trained.size));
    float shrink = settings.clip > 0 && norm > settings.clip ? settings.clip / norm : 1;
    float mean_part = rest_of_power(settings.beta1, step + 1), square_part = rest_of_power(settings.beta2, step + 1);
    if (norm - norm != 0) unable("its gradients became infinite");
    for (int i = 0; i < trained.tensors; i++) {
        const struct tensor *tensor = trained.tensor + i;
        if (tensor->by_muon) {
            take_muon_step(tensor, rate * run.muon_factor, shrink);
            continue;
        }
        float keep = tensor->rows > 1 ? 1 - rate * settings.decay : 1;
        for (size_t j = tensor->at; j < tensor->at + (size_t)tensor->rows * (size_t)tensor->columns; j++) {
            float g = trained.gradient[j] * shrink;
            trained.mean[j] = fuse(1 - settings.beta1, g, settings.beta1 * trained.mean[j]);
            trained.square[j] = fuse(1 - settings.beta2, g * g, settings.beta2 * trained.square[j]);
            float u = trained.mean[j] * mean_part / (root(trained.square[j] * square_part) + settings.epsilon);
            trained.now[j] = fuse(-rate, u, trained.now[j] * keep);
        }
    }
    return norm;
}

static void part_hash(const uint8_t *bytes, size_t size, uint8_t root_hash[32])
{
    size_t chunks = (size + CHUNK - 1) / CHUNK;
    uint8_t(*hashes)[32] = allocate(32 * chunks), length[8], root_of_chunks[32];
    struct blake hash;
    for (size_t i = 0; i < chunks; i++) {
        blake_start(&hash);
        blake_add(&hash, "\0", 1);
        blake_add(&hash, bytes + i * CHUNK, size - i * CHUNK < CHUNK ? size - i * CHUNK : CHUNK);
        blake_end(&hash, hashes[i]);
    }
    tree_root(hashes, chunks, 0, root_of_chunks);
    free(hashes);
    write_little(length, size, 8);
    blake_start(&hash);
    blake_add(&hash, "\2", 1);
    blake_add(&hash, length, 8);
    blake_add(&hash, root_of_chunks, 32);
    blake_end(&hash, root_hash);
}

/* A sparse update sends 52 bits for 64 numbers: the sign of the largest of each four, and one size for all of these. If
 * four are all zero, it lists the six largest of the block instead. What is sent is subtracted from the numbers. */
static uint64_t sparse_word(int8_t *block)
{
    static const int sizes[16] = {0, 1, 2, 3, 4, 5, 6, 8, 11, 16, 23, 32, 45, 64, 91, 127};
    int listed = 0, count = 0, sum = 0, level = 0;
    uint64_t chosen = 0, word = 0, entry = 0;
    for (int i = 0; i < 64; i += 4) listed |= !(block[i] | block[i + 1] | block[i + 2] | block[i + 3]);
    int among = listed ? 64 : 4;
    for (int k = 0; k < (listed ? 6 : 16); k++) {
        int first = listed ? 0 : 4 * k, largest = 0, where = 0;
        for (int i = first; i < first + among; i++) {
            if (chosen >> i & 1 || abs(block[i]) <= largest) continue;
            largest = abs(block[i]);
            where = i;
        }
        if (largest) {
            entry = (uint64_t)(where - first + among * (block[where] < 0));
            chosen |= (uint64_t)1 << where;
            sum += largest;
            count++;
        }
        word |= entry << k * (listed ? 7 : 3);
    }
    while (level < 15 && 7 * count * sizes[level] < 8 * sum) level++;
    for (int i = 0; i < 64; i++)
        if (chosen >> i & 1) block[i] = (int8_t)(block[i] < 0 ? block[i] + sizes[level] : block[i] - sizes[level]);
    return (word << 4 | (uint64_t)level) << (listed ? 4 : 0);
}

static void shard_hash(int8_t *numbers, size_t count, uint8_t hash[32])
{
    uint8_t *bytes = allocate(count);
    size_t bit = 0;
    for (size_t i = 0; i < count; i += part.from.sparse ? 64 : 1) {
        uint64_t word = part.from.sparse ? sparse_word(numbers + i) : (uint8_t)numbers[i];
        for (int k = 0; k < (part.from.sparse ? 52 : settings.bits); k++, bit++)
            bytes[bit / 8] |= (uint8_t)((word >> k & 1) << bit % 8);
    }
    blake(hash, bytes, (bit + 7) / 8);
    free(bytes);
}

static int within_8_bits(int number)
{
    if (number > 127) return 127;
    return number < -127 ? -127 : number;
}

/* A residual: the numbers that a sparse update left unsent, their tensors' exponents, the run and the round */
static size_t residual_size(void)
{
    return trained.size + (size_t)trained.tensors + 32 + 8;
}

static void residual_root(const void *residual, uint8_t root_hash[32])
{
    uint8_t hash[1][32];
    part_hash(residual, residual_size(), hash[0]);
    tree_root(hash, 1, 0, root_hash);
}

/* Adds the residual that the commit names, in this round's units. False: neither the record nor `last` is that one. */
static int add_residual(int8_t *numbers, const int8_t *last)
{
    struct bytes stored = {0, 0};
    uint8_t root_hash[32] = {0};
    if (find_object(part.commit.added)) stored = read_part(part.commit.added, 0);
    const int8_t *residual = stored.left == residual_size() ? (const int8_t *)stored.at : last;
    if (residual) residual_root(residual, root_hash);
    int is_here = residual && !memcmp(root_hash, part.commit.added, 32);
    for (size_t i = 0; is_here && i < (size_t)trained.tensors; i++) {
        const struct tensor *tensor = trained.tensor + i;
        int shift = residual[trained.size + i] - numbers[trained.size + i], factor = abs(shift) < 8 ? 1 << abs(shift) : 256;
        for (size_t j = tensor->at; j < tensor->at + (size_t)tensor->rows * (size_t)tensor->columns; j++)
            numbers[j] = (int8_t)within_8_bits(numbers[j] + within_8_bits(shift < 0 ? residual[j] / factor : residual[j] * factor));
    }
    free((void *)stored.at);
    return is_here;
}

/* Did the trainer send what its update gives? `numbers` become its next residual. */
static void check_shards(const char *name, int8_t *numbers, const int8_t *last)
{
    const struct commit *commit = &part.commit;
    uint8_t hashes[18][32], digest[32], *end = (uint8_t *)numbers + trained.size + trained.tensors;
    size_t shards = (size_t)commit->shards, blocks = trained.size / 64;
    memcpy(numbers + trained.size, part.from.bytes + part.from.exponents, (size_t)trained.tensors);
    memcpy(end, run.id, 32);
    write_little(end + 32, part.from.round, 8);
    if (!is_zero(commit->added) && !add_residual(numbers, last)) {
        printf("The bytes that it sent are unchecked: the record lacks its residual.\n");
        return;
    }
    for (size_t i = 0; i < shards; i++)
        shard_hash(numbers + blocks * i / shards * 64, (blocks * (i + 1) / shards - blocks * i / shards) * 64, hashes[i]);
    memcpy(hashes[shards], commit->added, 32);
    residual_root(numbers, hashes[shards + 1]);
    blake(digest, hashes, 32 * (shards + 2 * (size_t)part.from.sparse));
    at("round %llu, slot %d", (unsigned long long)part.from.round + 1, commit->slot);
    if (memcmp(digest + 2, commit->digest + 2, 30)) wrong("%s sent other bytes than its update gives", name);
    printf("It sent what that update gives.\n");
}

/* What changed: for each parameter a whole number of the tensor's unit, a power of two; and each tensor's hash. */
static int8_t *make_update(uint8_t (*hashes)[32])
{
    float limit = part.from.sparse ? 127 : (float)((1 << (settings.bits - 1)) - 1);
    int8_t *numbers = allocate(residual_size());
    for (int i = 0; i < trained.tensors; i++) {
        const struct tensor *tensor = trained.tensor + i;
        size_t size = (size_t)tensor->rows * (size_t)tensor->columns;
        int exponent = (int8_t)part.from.bytes[part.from.exponents + (size_t)i];
        if (exponent < -60 || exponent > 20) wrong("a tensor's scale is 2^%d", exponent);
        float unit = float_of((uint32_t)(127 - exponent) << 23);
        int8_t *update = numbers + tensor->at;
        for (size_t j = 0; j < size; j++) {
            float change = (trained.before[tensor->at + j] - trained.now[tensor->at + j]) * unit;
            if (!(change > -limit)) change = -limit;
            if (!(change < limit)) change = limit;
            update[j] = (int8_t)nearest(change);
        }
        part_hash((const uint8_t *)update, size, hashes[i]);
    }
    return numbers;
}

static void check_update(const char *name)
{
    uint8_t root_hash[32], (*hashes)[32] = allocate(32 * (size_t)trained.tensors);
    int8_t *numbers = make_update(hashes);
    const uint8_t *committed = part.commit.root;
    if (find_object(committed)) { /* the record has what the trainer sent: we can say where it differs */
        char file_name[100];
        size_t parts;
        snprintf(file_name, sizeof file_name, "objects/%s.index", hex(committed, 32));
        uint8_t(*theirs)[32] = part_hashes(file_read(file_name, 1 << 20), &parts);
        at("round %llu, slot %d", (unsigned long long)part.from.round + 1, part.commit.slot);
        for (size_t i = 0; i < parts && i < (size_t)trained.tensors; i++)
            if (memcmp(theirs[i], hashes[i], 32))
                wrong("%s's update isn't what this work gives, from tensor %zu on", name, i);
        free(theirs);
    }
    tree_root(hashes, (size_t)trained.tensors, 0, root_hash);
    if (memcmp(root_hash, committed, 32)) wrong("%s's update isn't what this work gives", name);
    free(hashes);
    printf("The same bits: its update has the hash %s.\n", hex(root_hash, 8));
    if (run.updates) check_shards(name, numbers, residuals.computed);
    free(residuals.computed);
    residuals.computed = numbers;
}

static void load_parameters(void)
{
    for (int i = 0; i < trained.tensors; i++) {
        const struct tensor *tensor = trained.tensor + i;
        struct bytes all = read_part(part.from.params, i), numbers = all;
        size_t size = (size_t)tensor->rows * (size_t)tensor->columns;
        if (numbers.left != 4 * size) wrong("its part %d has %zu bytes", i, numbers.left);
        for (size_t j = 0; j < size; j++) trained.now[tensor->at + j] = take_float(&numbers);
        free((void *)all.at);
    }
    memcpy(trained.before, trained.now, trained.size * sizeof *trained.now);
}

/* The roots of the data's shards, 32 bytes each; 0 if the record has no such list */
static const uint8_t *shard_roots;

/* Reads that list, which names further objects. */
static void read_shard_list(void)
{
    char path[80];
    if (!run.shards.count || !find_object(run.dataset)) return;
    snprintf(path, sizeof path, "objects/%s", hex(run.dataset, 32));
    check_object(path, path + 8);
    struct bytes list = read_part(run.dataset, 0);
    at("the list of the data's shards");
    if (memcmp(take(&list, 16), "mycel shards v1", 16) || take_number(&list, 8) != run.shards.bytes)
        wrong("it doesn't begin as the description says");
    shard_roots = take(&list, 32 * (size_t)run.shards.count);
    take_end(&list);
    for (uint64_t i = 0; i < run.shards.count; i++) name_object(shard_roots + 32 * i);
}

/* The root of shard number `i` of those that a round reads */
static const uint8_t *round_shard(uint64_t round, uint64_t i)
{
    return shard_roots + 32 * shuffled(((round * run.shards.stride >> 16) + i) & 0xffffffff, run.shards.count);
}

/* A round's text is its shards, one after the other. */
static struct bytes join_shards(uint64_t round)
{
    uint8_t *text = 0;
    size_t joined = 0;
    for (uint64_t i = 0; i < run.shards.width; i++) {
        const uint8_t *hash = round_shard(round, i);
        at("round %llu", (unsigned long long)round + 1);
        if (!find_object(hash)) unable("the record lacks a shard of its text");
        uint64_t size = object_size(hash);
        at("objects/%s", hex(hash, 32));
        if (size > SHARD_LIMIT || size % 4) wrong("it has %llu bytes, which no shard has", (unsigned long long)size);
        struct bytes shard = read_part(hash, 0);
        if (shard.left != size) wrong("it is a shard of several parts");
        text = realloc(text, joined + shard.left + 1);
        if (!text) unable("out of memory for it");
        memcpy(text + joined, shard.at, shard.left);
        joined += shard.left;
        free((void *)shard.at);
    }
    return (struct bytes){text, joined};
}

/* Loads the text of a round. Without shards, all rounds have the same. */
static void load_text(uint64_t round, int windows)
{
    uint64_t context = (uint64_t)model.context, rows = (uint64_t)windows * context;
    if (data.bytes.at && !run.shards.count) return;
    free((void *)data.bytes.at);
    data.bytes = run.shards.count ? join_shards(round) : read_part(run.dataset, 0);
    data.size = data.bytes.left / (model.version == 1 ? 1 : 4);
    if (data.size < context + 1) wrong("the text is shorter than a passage");
    for (uint64_t i = 1; i < data.size && run.learned; i++) data.learned += !(text_token(i) & ONLY_READ);
    data.packed = run.packed && !run.general && text_token(0) & PASSAGE;
    uint64_t all = data.packed ? data.size / (context + 1) : (data.size + context - 2) / context;
    if (run.epochs && run.epoch_windows != all) wrong("the text has another number of passages");
    if (!data.packed) return;
    work.parent = allocate(3 * rows * sizeof(int));
    work.position = work.parent + rows, work.path_end = work.position + rows;
}

static int windows_in(const struct part *one)
{
    int windows = 0;
    for (int i = 0; i < one->from.count; i++)
        if (one->from.member[i].slot == one->commit.slot) windows = (int)one->from.member[i].windows;
    if (windows > 4096) wrong("%s got %d windows", find_person(one->commit.trainer)->name, windows);
    return windows ? windows : model.batch;
}

/* Takes the part's steps from `trained.now` on. Returns their mean loss, and the hash of their trace in `digest`. */
static double train_part(const char *name, struct steps round, uint64_t steps, int windows, uint8_t digest[32])
{
    const struct commit *commit = &part.commit;
    struct blake trace;
    uint8_t bytes[8];
    double losses = 0;
    memset(trained.mean, 0, trained.size * sizeof *trained.mean);
    memset(trained.square, 0, trained.size * sizeof *trained.square);
    work.rows = windows * model.context;

    printf("\nComputing again what %s did in round %llu, slot %d: %llu steps of %d tokens.\n", name,
           (unsigned long long)part.from.round + 1, commit->slot, (unsigned long long)steps, work.rows);
    at("round %llu, slot %d", (unsigned long long)part.from.round + 1, commit->slot);
    if (run.general) find_directions();
    each_group(project_factors);
    blake_start(&trace);
    for (int step = 0; step < (int)steps; step++) {
        uint64_t bits, number = round.before + (uint64_t)step;
        double loss = run.general  ? find_gradients(next_windows(number, commit->slot))
                      : run.epochs ? read_windows(dealt_windows(step, commit->slot))
                                   : read_windows(pick_windows(part.from.round, step, commit->slot, windows));
        each_group(project_gradients);
        float norm = take_step(learning_rate(round, step), step);
        each_group(project_factors);
        printf("  step %d: loss %.4f, gradient %.4f\n", step + 1, loss, (double)norm);
        fflush(stdout);
        losses += loss;
        memcpy(&bits, &loss, 8);
        write_little(bytes, bits, 8);
        blake_add(&trace, bytes, 8);
        if (step + 1 < (int)steps) continue;
        write_little(bytes, (uint32_t)bits_of(norm), 4);
        blake_add(&trace, bytes, 4);
    }
    blake_end(&trace, digest);
    blake(digest, digest, 32); /* the commit hides it, so that an audit can't copy it */
    return losses / (double)steps;
}

static void replay_part(void)
{
    const struct commit *commit = &part.commit;
    const char *name = find_person(commit->trainer)->name;
    const struct steps round = steps_after(&part.from);
    uint8_t digest[32];
    int windows = windows_in(&part);

    at("round %llu, slot %d", (unsigned long long)part.from.round + 1, commit->slot);
    uint64_t weight = (uint64_t)windows * (uint64_t)model.context, steps = commit->tokens / weight;
    if (commit->weight != weight || commit->tokens % weight || steps > round.count)
        wrong("%s says that it read %llu tokens", name, (unsigned long long)commit->tokens);
    load_parameters();
    double losses = train_part(name, round, steps, windows, digest);
    if (losses != commit->loss) wrong("%s says that its loss was %.9g, and it is %.9g", name, commit->loss, losses);
    if (run.audit_rate && memcmp(digest, commit->trace, 32)) wrong("the steps' losses aren't those that %s saw", name);
    check_update(name);
}

static void check_replayable(const char *name)
{
    static const char repro[] = "393f0996bb2ee6516652b759ec32493a4a67f50be1643d9abf70f2c58361a0d1";
    static const char lesson[] = "2ec03f4e98a83b42b9926229b9ae3e269ec8f4076fd3b06d5192a4b251653ccd";
    if (!strcmp(hex(run.rules, 32), repro))
        profile = REPRO_FP32;
    else if (!strcmp(hex(run.rules, 32), lesson))
        profile = LESSON_Q8;
    else if (!strcmp(hex(run.rules, 32), INT8_RULES))
        profile = REPRO_INT8;
    else
        unable("the run's arithmetic has other rules");
    if (run.private_data) unable("its text never left %s's machine", name);
    if (model.version > 2) unable("its model has parts that this program lacks");
    if (model.biases || model.head_norms) unable("this program doesn't know biases and norms of heads (Qwen)");
    if (settings.keeps_state) unable("its trainers keep a state of their own, which nobody else has");
}

static void replay(void)
{
    struct bytes base = {0, 0};
    int windows = 0;

    at("round %llu, slot %d", (unsigned long long)part.from.round + 1, part.commit.slot);
    check_replayable(find_person(part.commit.trainer)->name);
    int lacks_model = run.has_base && model.rank && !find_object(run.base);
    if (!find_object(part.from.params) || !find_object(run.dataset) || lacks_model) {
        at("round %llu", (unsigned long long)part.from.round + 1);
        unable("the record lacks its parameters, text or model");
    }
    earlier[earlier_count] = part;
    for (int i = 0; i <= earlier_count; i++)
        if (windows_in(earlier + i) > windows) windows = windows_in(earlier + i);
    if (run.has_base && model.rank) base = read_part(run.base, 0);
    uint64_t stored = object_size(part.from.params) / 4;
    at("the run's description");
    build_model(base, stored);
    start_work(windows);
    for (int i = 0; i <= earlier_count; i++) {
        part = earlier[i];
        load_text(part.from.round, windows);
        replay_part();
    }
}

/* ---- 14  Receipts ---------------------------------------------------------------------------------------------------
 *
 * A peer that answers by a model signs a receipt: which model, and hashes of the request and the answer. It is JSON,
 * which can be written in many ways. So what is signed is one way to write it: without spaces, keys in order, numbers
 * and letters as docs/specs/receipts.md says.
 */

struct text {
    char *at;
    size_t size, room;
};

static void text_add(struct text *text, const void *bytes, size_t size)
{
    if (text->size + size + 1 > text->room) {
        text->at = realloc(text->at, text->room = 2 * (text->size + size) + 64);
        if (!text->at) unable("out of memory for it");
    }
    if (size) memcpy(text->at + text->size, bytes, size);
    text->at[text->size += size] = 0;
}

struct field {
    struct text key, value;
};

enum { FIELDS = 256, DEPTH = 16 };

static int next_letter(struct bytes *json)
{
    while (json->left && strchr(" \t\r\n", *json->at) && *json->at) take(json, 1);
    if (!json->left) wrong("it is truncated");
    return *json->at;
}

static void expect(struct bytes *json, char letter)
{
    if (next_letter(json) != letter) wrong("invalid JSON: expected '%c'", letter);
    take(json, 1);
}

static uint32_t read_unit(struct bytes *json)
{
    char digits[5] = {0};
    memcpy(digits, take(json, 4), 4);
    if (strspn(digits, "0123456789abcdefABCDEF") != 4) wrong("invalid JSON: a Unicode escape needs four hex digits");
    return (uint32_t)strtoul(digits, 0, 16);
}

/* A text between quotes, as the bytes that it means */
static struct text read_string(struct bytes *json)
{
    static const char names[] = "\"\\/bfnrt", meant[] = "\"\\/\b\f\n\r\t";
    struct text text = {0, 0, 0};
    text_add(&text, "", 0);
    expect(json, '"');
    for (const uint8_t *letter; *(letter = take(json, 1)) != '"';) {
        if (*letter < 32) wrong("invalid JSON: a string has a control character");
        if (*letter != '\\') {
            text_add(&text, letter, 1);
            continue;
        }
        letter = take(json, 1);
        const char *name = *letter ? strchr(names, *letter) : 0;
        if (name) {
            text_add(&text, meant + (name - names), 1);
            continue;
        }
        if (*letter != 'u') wrong("invalid JSON: a string has an unknown escape");
        uint32_t unit = read_unit(json), size = 1;
        if (unit >> 10 == 0x36) { /* the first of two units for one letter */
            if (memcmp(take(json, 2), "\\u", 2)) wrong("invalid JSON: unpaired surrogate");
            unit = 0x10000 + ((unit & 1023) << 10) + (read_unit(json) & 1023);
        }
        uint8_t utf8[4] = {(uint8_t)unit};
        if (unit >= 0x80) size = unit < 0x800 ? 2 : unit < 0x10000 ? 3 : 4;
        for (uint32_t i = size; size > 1 && i--; unit >>= 6) utf8[i] = (uint8_t)(0x80 | (unit & 63));
        if (size > 1) utf8[0] = (uint8_t)(utf8[0] & (0x7f >> size)) | (uint8_t)(0xf00 >> size);
        text_add(&text, utf8, size);
    }
    return text;
}

static void write_string(struct text *out, const struct text *text)
{
    text_add(out, "\"", 1);
    for (size_t i = 0; i < text->size; i++) {
        static const char from[] = "\"\\\b\f\n\r\t", to[] = "\"\\bfnrt";
        char letter = text->at[i], escape[8];
        const char *special = letter ? strchr(from, letter) : 0;
        if (special)
            snprintf(escape, sizeof escape, "\\%c", to[special - from]);
        else if ((uint8_t)letter < 32)
            snprintf(escape, sizeof escape, "\\u%04X", (unsigned)letter);
        else
            snprintf(escape, sizeof escape, "%c", letter);
        text_add(out, escape, strlen(escape));
    }
    text_add(out, "\"", 1);
}

static void write_value(struct text *out, struct bytes *json, int depth);

static int compare_fields(const void *a, const void *b)
{
    const struct text *first = &((const struct field *)a)->key, *second = &((const struct field *)b)->key;
    int order = memcmp(first->at, second->at, first->size < second->size ? first->size : second->size);
    return order ? order : (first->size > second->size) - (first->size < second->size);
}

/* An object's fields, in order of their keys, each value in the one way to write it */
static int read_fields(struct field *fields, struct bytes *json, int depth)
{
    int count = 0;
    expect(json, '{');
    while (next_letter(json) != '}') {
        if (count == FIELDS) wrong("an object in it has more than %d fields", FIELDS);
        if (count) expect(json, ',');
        struct field field = {read_string(json), {0, 0, 0}};
        if (strlen(field.key.at) != field.key.size) wrong("a key in it has a zero byte");
        expect(json, ':');
        write_value(&field.value, json, depth + 1);
        fields[count++] = field;
    }
    take(json, 1);
    if (count) qsort(fields, (size_t)count, sizeof *fields, compare_fields);
    for (int i = 1; i < count; i++)
        if (!compare_fields(fields + i - 1, fields + i)) wrong("invalid JSON: duplicate key");
    return count;
}

static void write_fields(struct text *out, struct field *fields, int count, const char *but)
{
    const char *between = "{";
    for (int i = 0; i < count; i++) {
        if (but && !strcmp(fields[i].key.at, but)) continue;
        text_add(out, between, 1);
        write_string(out, &fields[i].key);
        text_add(out, ":", 1);
        text_add(out, fields[i].value.at, fields[i].value.size);
        between = ",";
    }
    text_add(out, *between == '{' ? "{}" : "}", *between == '{' ? 2 : 1);
}

static void write_number(struct text *out, struct bytes *json)
{
    char number[64], written[64];
    size_t size = 0, digits;
    while (size < json->left && size < 63 && json->at[size] && strchr("+-.0123456789eE", json->at[size])) size++;
    memcpy(number, take(json, size), size);
    number[size] = 0;
    digits = strspn(number + (*number == '-'), "0123456789");
    if (!digits || size == 63) wrong("invalid JSON: unexpected character");
    if (!strpbrk(number, ".eE")) {
        text_add(out, number, size);
        return;
    }
    snprintf(written, sizeof written, "%.17g", strtod(number, 0));
    char *exponent = strchr(written, 'e');
    if (!exponent) {
        if (!strchr(written, '.')) strcat(written, ".0");
    } else { /* e+05 is written e5 */
        char *to = exponent + 1, *from = to;
        if (*from == '-') to++;
        from++;
        while (*from == '0' && from[1]) from++;
        memmove(to, from, strlen(from) + 1);
    }
    text_add(out, written, strlen(written));
}

static void write_value(struct text *out, struct bytes *json, int depth)
{
    static const char *const words[] = {"true", "false", "null"};
    int letter = next_letter(json);
    if (depth > DEPTH) wrong("its JSON is nested more than %d levels deep", DEPTH);
    if (letter == '{') {
        struct field *fields = allocate(FIELDS * sizeof *fields);
        int count = read_fields(fields, json, depth);
        write_fields(out, fields, count, 0);
        for (int i = 0; i < count; i++) free(fields[i].key.at), free(fields[i].value.at);
        free(fields);
    } else if (letter == '[') {
        for (int first = 1; first || *take(json, 0) != ']'; first = 0) {
            expect(json, first ? '[' : ',');
            text_add(out, first ? "[" : ",", 1);
            if (first && next_letter(json) == ']') break;
            write_value(out, json, depth + 1);
            next_letter(json);
        }
        expect(json, ']');
        text_add(out, "]", 1);
    } else if (letter == '"') {
        struct text text = read_string(json);
        write_string(out, &text);
        free(text.at);
    } else {
        for (int i = 0; i < 3; i++)
            if (json->left >= strlen(words[i]) && !memcmp(json->at, words[i], strlen(words[i]))) {
                text_add(out, take(json, strlen(words[i])), strlen(words[i]));
                return;
            }
        write_number(out, json);
    }
}

/* The value of a field, without quotes; a missing one is empty. */
static struct bytes find_field(const struct field *fields, int count, const char *key)
{
    struct bytes value = {(const uint8_t *)"", 0};
    for (int i = 0; i < count; i++)
        if (!strcmp(fields[i].key.at, key)) {
            int quoted = *fields[i].value.at == '"';
            value.at = (const uint8_t *)fields[i].value.at + quoted,
            value.left = fields[i].value.size - 2 * (size_t)quoted;
        }
    return value;
}

static void read_hex(uint8_t *bytes, size_t size, struct bytes text, const char *what)
{
    if (text.left != 2 * size) wrong("its %s hasn't %zu digits", what, 2 * size);
    for (size_t i = 0; i < size; i++) {
        char digits[3] = {(char)text.at[2 * i], (char)text.at[2 * i + 1], 0};
        if (strspn(digits, "0123456789abcdef") != 2) wrong("its %s isn't written in hex", what);
        bytes[i] = (uint8_t)strtoul(digits, 0, 16);
    }
}

static void check_receipt(const char *name, const char *request_name)
{
    static struct field fields[FIELDS], part_fields[FIELDS];
    uint8_t key[32], signature[64], salt_and_hash[48], hash[32], expected[32];
    struct text text = {0, 0, 0};
    char domain[] = "mycel receipt v1";
    struct bytes json = file_read(name, 1 << 20);
    int count = read_fields(fields, &json, 0);
    struct bytes inner = find_field(fields, count, "receipt");
    if (inner.left && *inner.at == '{') count = read_fields(fields, &inner, 0); /* as `serve receipt` prints it */

    struct bytes version = find_field(fields, count, "receipt"), parts = find_field(fields, count, "parts");
    if (version.left != 1 || *version.at < '1' || *version.at > '5') unable("its version isn't 1 to 5");
    domain[15] = (char)*version.at;
    if (!parts.left) wrong("it names nobody who answered");
    expect(&parts, '[');
    int part_count = read_fields(part_fields, &parts, 0);
    read_hex(key, 32, find_field(part_fields, part_count, "id"), "id");
    read_hex(signature, 64, find_field(fields, count, "signature"), "signature");
    write_fields(&text, fields, count, "signature");
    if (!signed_in(domain, key, signature, text.at, text.size)) wrong("%s didn't sign it", hex(key, 4));

    printf("Proven, by a signature:\n  %s (%s) answered with the model %s, ",
           plain(find_field(part_fields, part_count, "peer")), hex(key, 4), plain(find_field(fields, count, "model")));
    printf("whose file has the hash %.16s, at %s.\n", plain(find_field(fields, count, "object")),
           plain(find_field(fields, count, "time")));
    if (request_name) {
        struct text request = {0, 0, 0};
        json = file_read(request_name, 64 << 20);
        write_value(&request, &json, 0);
        read_hex(salt_and_hash, 16, find_field(fields, count, "salt"), "salt");
        read_hex(expected, 32, find_field(fields, count, "request"), "request");
        blake(salt_and_hash + 16, request.at, request.size);
        blake(hash, salt_and_hash, 48);
        if (memcmp(hash, expected, 32)) wrong("it isn't the request that was answered");
        printf("  It was an answer to %s.\n", request_name);
    }
    printf("\nNot checked:\n  That the model gives this answer: 'mycel serve verify' computes it again.\n"
           "  Whose key that is: the file `members` of a record of the same mesh says so.\n");
}

/* ---- 15  What it all says -------------------------------------------------------------------------------------------
 *
 * A signature proves that somebody said something, and a replay that the work was done. All else is a claim, and has to
 * be called one.
 */

static const char *plural(uint64_t count, const char *one)
{
    char *text = next_text();
    sprintf(text, "%llu %s%s", (unsigned long long)count, one, count == 1 ? "" : "s");
    return text;
}

static void tell_claims(void)
{
    static const char *const about[] = {"they are from", "their licence is", "they were brought by"};
    struct bytes claims = run.claims;
    printf("\nOnly claimed:\n");
    for (int i = 0; i < 3 && claims.left; i++) {
        struct bytes claim = take_slice(&claims);
        if (claim.left) printf("  Of the data: %s %s.\n", about[i], plain(claim));
    }
    if (now.measured)
        printf("  The loss on text held out is %.4f after round %llu.\n", now.held_out,
               (unsigned long long)now.measured);
    printf("  The hashes say which bytes were read, not where they come from or who may use them.\n"
           "  A quorum that lies together could have agreed on false parameters%s.\n"
           "  Compare the ids of mesh and run with what you know from elsewhere.\n",
           witness_count ? "" : ", or sign another history later");
}

static void tell_origin(void)
{
    if (run.shards.count)
        printf("  That text is a list of %s with %s.\n", plural(run.shards.count, "shard"),
               plural(run.shards.bytes, "byte"));
    if (run.tags >> 17 & 1)
        printf("  It begins with the parameters %s. The record of the run %s should have them after round %llu.\n",
               hex(run.params, 8), hex(run.parent, 4), (unsigned long long)run.parent_round);
}

static void tell_story(void)
{
    static const char *const ends[] = {"", "The run goes on.", "The run is paused.", "The run is done.",
                                       "The run was cancelled."};
    struct bytes model_field = run.model;
    if (!run.step_rows) take(&model_field, 1);
    printf("\nProven, by signatures:\n");
    printf("  %s of the mesh %s (%s) started the run %s (%s) on %s.\n", find_person(run.maker)->name, mesh.name,
           hex(mesh.id, 4), run.name.left ? plain(run.name) : "without a name", hex(run.id, 4), date(run.made));
    printf("  It teaches the model %s on ", plain(take_slice(&model_field)));
    if (run.step_rows)
        printf("the rows of a script.\n");
    else if (run.private_data)
        printf("texts that never left their owners' machines.\n");
    else
        printf("the text with the hash %s.\n", hex(run.dataset, 8));
    tell_origin();
    for (size_t i = 0; i < person_count; i++) {
        const struct person *person = people + i;
        if (!person->rounds && !person->audits) continue;
        printf("  %-15s trained in %s (%llu to %llu), on %s, and checked others %s.\n", person->name,
               plural(person->rounds, "round"), (unsigned long long)person->first, (unsigned long long)person->last,
               plural(person->tokens, run.step_rows ? "row" : "token"), plural(person->audits, "time"));
    }
    for (int i = 0; i < proposal_count; i++)
        if (proposals[i].closed)
            printf("  %s proposed to %s, and %d of %d members voted for it.\n", proposals[i].author,
                   proposals[i].act == START ? "start it"
                   : proposals[i].act == END ? "end it"
                                             : "change it",
                   proposals[i].yes, proposals[i].voters.count);
    printf("  A quorum agreed on each of %s, up to round %llu", plural(history.size - 1, "decision"),
           (unsigned long long)now.round);
    if (!run.most_steps) printf(" of %llu", (unsigned long long)run.rounds);
    printf(". %s\n", ends[now.state]);
    printf("  The parameters have the hash %s.\n", hex(now.params, 8));
    tell_claims();
}

/* ---- 16  Public runs ------------------------------------------------------------------------------------------------
 *
 * A public mesh has 4 to 16 stewards, who decide, and any number of guests, whom nobody trusts. Many guests train the
 * same unit (a slot's part of a round), and a unit counts only if all its copies agree. Round r has four heights:
 *
 *     4r + 1   the manifest   the model to start from, and how many units there are
 *     4r + 2   seals          each guest commits to a unit and its result, and shows neither
 *     4r + 3   openings       the guests show them
 *     4r + 4   the cut        the updates that the stewards hold, and the results of their own training
 *
 * The last three are each a quorum's signed reports. The next manifest follows from them by 20 rules, whose numbers
 * stand in the comments here. It names a step, the rounded sum of the counted units, from which we compute its model.
 * If stewards find a counted unit wrong, the run goes back to before it, and the rounds since are void.
 *
 * Runs of mycel 2.0 have version 1 of these rules. Version 2 adds vouches (the stewards know a guest's owner), supports
 * (the guests on whose word a unit is in the model), and a plan that follows the guests that are ready.
 */

enum { STEWARDS = 16, REPLACEMENTS = 96, UNITS = 64, VERDICTS = 16, VOUCHES = 64, SUPPORTS = 1 << 18 };
enum { RESULT = 32 + 8, VERDICT = 8 + 1 + RESULT, OPENING = 32 + 8 + 32 + 1 + RESULT }; /* sizes in bytes */
enum { SEALS = 1, OPENINGS, CUT };
enum { TRAINING, SETTLING, FINISHED };
enum { COMPLETE, STOPPED, DIVERGED };
enum { ON_TRIAL, COUNTED, EXCLUDED };
enum { CONFIRMED = 1, DIFFERS, DISPUTED, UNCONFIRMED, NO_PLACE };
enum { SEALED, CONFIRMING, CONTESTING, REMOVED };
enum { HONEST = 1, BACK, STOP, REPLACE, ROUNDS, DEADLINE, VOUCH };
enum { DISPUTE, CHALLENGE, CHECK };

#define NONE UINT64_MAX /* no round */

struct roster {
    uint8_t id[STEWARDS][32];
    int count;
};

/* Manifest r. What it says of units and of the step is about round r - 1. */
struct public_round {
    uint64_t time, serial, honest, delivered, guests, wrong, back, counted, disputed, trained, units_trained;
    uint64_t rounds, deadline, ready, vouched, warm_up, unchecked;
    int stage, ending, units, is_vouched_only;
    uint8_t hash[32], step[32];
    uint8_t *results;        /* of the counted units */
    const uint8_t *model;    /* the hashes of parameters and momentum, then the exponents */
    int is_void, is_target;  /* the run went back to this round or before it; to just this one */
    uint64_t below;          /* the last round before it that wasn't void then */
    size_t cancelled[UNITS]; /* a unit's payments are cancelled up to this number */
    float *saved;            /* a target's model, until the run has gone back */
};

/* The next five begin with a guest's id, by which they are sorted and found. */
struct guest {
    uint8_t id[32];
    char name[64];
    uint64_t block, noted, punctual, excluded, credit; /* noted: the outcome's round; excluded: a time */
    int standing, outcome;
    size_t neighbours; /* its block's number in rule 16 */
};

/* A guest's seal in a steward's list. The first one becomes the guest's entry in the round. */
struct entry {
    uint8_t id[32], commitment[32];
    char name[64];
    uint8_t signature[64], result[RESULT], rank[32];
    uint64_t block;
    int list, is_trial, is_open, unit;
};

struct guest_claim {
    uint8_t id[32], commitment[32], result[RESULT];
    uint64_t round, credit;
    int kind, unit, is_late; /* is_late: this round has opened a sealed one */
};

struct payment {
    uint8_t id[32];
    char name[64];
    uint64_t round, amount;
    int unit;
};

struct vouch {
    uint8_t id[32];
    uint64_t owner; /* 0: the guest has been excluded since */
};

struct support {
    uint64_t round;
    int unit;
    uint8_t id[32];
};

/* A unit that the stewards have to train themselves */
struct open_case {
    uint64_t round;
    int unit, kind, kept[3]; /* kept: its old claims of each kind, in rule 14 */
};

struct report {
    const uint8_t *steward, *list, *verdicts;
    uint64_t held, time, waiting;
    int verdict_count;
    struct bytes motion;
};

static struct {
    struct roster roster[REPLACEMENTS + 1], stewards; /* all that the mesh had; the last manifest's */
    int rosters, roster_now, quorum, enough;          /* enough: so many stewards include an honest one */
    uint64_t copies, tokens;                          /* of a unit */
    struct bytes certificates;
    const uint8_t *tile; /* where the certificates begin */
    int has_objects, version;

    struct public_round *round;
    uint64_t r; /* the round in progress */
    struct report report[STEWARDS];
    uint8_t seals_hash[32], verdict[VERDICTS][VERDICT];
    int verdict_count;

    struct entry *entry;
    struct guest *guest;
    struct guest_claim *claim;
    struct open_case *open;
    struct payment *payment;
    struct support *support;
    struct vouch vouch[VOUCHES];
    size_t entries, guests, claims, cases, payments, supports, vouches;
} commons;

static int wants_whole_round;

static int order_of(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static int compare_ids(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

static void *find(const void *key, void *array, size_t count, size_t size, int (*compare)(const void *, const void *))
{
    return count ? bsearch(key, array, count, size, compare) : 0;
}

/* -- The stewards -- */

static int has_public_charter(void)
{
    FILE *charter = file_find("charter");
    int version = charter ? fgetc(charter) : 0;
    if (charter) fclose(charter);
    return version == 3;
}

static void add_number(struct text *text, uint64_t value, int size)
{
    uint8_t bytes[8];
    write_little(bytes, value, size);
    text_add(text, bytes, (size_t)size);
}

static void add_name(struct text *text, const char *name)
{
    add_number(text, strlen(name), 1);
    text_add(text, name, strlen(name));
}

/* Whether the text is signed; it is freed. */
static int signed_text(const char *domain, const uint8_t key[32], const uint8_t signature[64], struct text *text)
{
    int holds = signed_in(domain, key, signature, text->at, text->size);
    free(text->at);
    return holds;
}

static void take_name(struct bytes *from, char name[64])
{
    size_t size = (size_t)take_number(from, 1);
    memset(name, 0, 64);
    if (size < 64) memcpy(name, take(from, size), size);
    if (!size || strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-") != size)
        wrong("it has an invalid name");
}

static int seat_of(const struct roster *roster, const uint8_t id[32])
{
    for (int i = 0; i < roster->count; i++)
        if (!memcmp(roster->id[i], id, 32)) return i;
    return -1;
}

static struct roster take_roster(struct bytes *from)
{
    struct roster roster = {{{0}}, (int)take_number(from, 1)};
    if (roster.count < 4 || roster.count > STEWARDS) wrong("it names %d stewards", roster.count);
    for (int i = 0; i < roster.count; i++) {
        take_hash(from, roster.id[i]);
        if (i && memcmp(roster.id[i - 1], roster.id[i], 32) >= 0) wrong("its stewards' ids don't ascend");
    }
    return roster;
}

/* False if the first key is no steward, or the second is one. */
static int replace_steward(struct roster *roster, const uint8_t leaves[32], const uint8_t joins[32])
{
    int seat = seat_of(roster, leaves);
    if (seat < 0 || seat_of(roster, joins) >= 0) return 0;
    memcpy(roster->id[seat], joins, 32);
    sort(roster->id, (size_t)roster->count, 32, compare_ids);
    return 1;
}

/* A steward's name and addresses, which its card and the charter have alike */
static struct bytes take_card_details(struct bytes *from)
{
    struct bytes details = *from, addresses;
    char name[64];
    take_name(from, name);
    addresses.left = (size_t)take_number(from, 1);
    addresses.at = take(from, addresses.left);
    uint64_t count = take_number(&addresses, 1);
    if (count < 1 || count > 4) wrong("%s has %d addresses", name, (int)count);
    while (count--) take(&addresses, (size_t)take_number(&addresses, 1));
    take_end(&addresses);
    details.left -= from->left;
    return details;
}

/* Checks a card, and makes its steward one of the people. */
static void check_card(const uint8_t id[32], struct bytes details, const uint8_t signature[64])
{
    struct text card = {0, 0, 0};
    struct bytes name = {details.at + 1, details.at[0]};
    add_number(&card, 1, 1);
    text_add(&card, id, 32);
    add_name(&card, mesh.name);
    text_add(&card, details.at, details.left);
    if (!signed_text("mycel card v1", id, signature, &card)) wrong("%s didn't sign its card", plain(name));
    if (!find_person(id)) {
        people = grow(people, person_count, sizeof *people);
        memcpy(memset(people + person_count++, 0, sizeof *people), id, 32);
        sort(people, person_count, sizeof *people, compare_people);
    }
    find_person(id)->name = keep_text(name);
}

static void read_public_charter(void)
{
    static const uint8_t head[5 + 8 + 16] = {3, 2, 3, 1}; /* version, fault model, admission, protocol, zeros */
    static char name[64];
    struct bytes charter = file_read("charter", 8192), details[STEWARDS];
    const uint8_t *body = charter.at;
    if (memcmp(take(&charter, sizeof head), head, sizeof head)) wrong("it doesn't begin as a public mesh's does");
    take_name(&charter, name);
    mesh.name = name;
    struct roster *founders = commons.roster + commons.rosters++;
    *founders = take_roster(&charter);
    for (int i = 0; i < founders->count; i++) details[i] = take_card_details(&charter);
    blake(mesh.id, body, (size_t)(charter.at - body));
    for (int i = 0; i < founders->count; i++) check_card(founders->id[i], details[i], take(&charter, 64));
    take_end(&charter);
    commons.quorum = 1 + 2 * founders->count / 3;
    commons.enough = 1 + (founders->count - 1) / 3;
}

static void read_replacement(struct bytes from)
{
    const struct roster *before = commons.roster + commons.rosters - 1;
    const uint8_t *body = from.at;
    char name[64];
    at("replacement %d", commons.rosters);
    if (take_number(&from, 1) != 1) unable("its version isn't 1");
    if (commons.rosters > REPLACEMENTS || take_number(&from, 4) != (uint64_t)commons.rosters)
        wrong("it has another serial, or is one too many");
    const uint8_t *leaves = take(&from, 32);
    struct bytes card = take_slice(&from);
    if (take_number(&card, 1) != 1) unable("its card's version isn't 1");
    const uint8_t *joins = take(&card, 32);
    take_name(&card, name);
    if (strcmp(name, mesh.name)) wrong("its card is for another mesh");
    struct bytes details = take_card_details(&card);
    check_card(joins, details, take(&card, 64));
    take_end(&card);

    size_t size = (size_t)(from.at - body);
    uint64_t signers = take_number(&from, 2);
    if (signers >> before->count || count_slots(signers) != commons.quorum) wrong("its signers aren't a quorum");
    for (int i = 0; i < before->count; i++) {
        struct text text = {0, 0, 0};
        if (!(signers >> i & 1)) continue;
        text_add(&text, mesh.id, 32);
        text_add(&text, body, size);
        if (!signed_text("mycel replacement v1", before->id[i], take(&from, 64), &text))
            wrong("%s didn't sign it", find_person(before->id[i])->name);
    }
    take_end(&from);
    commons.roster[commons.rosters] = *before;
    if (!replace_steward(commons.roster + commons.rosters++, leaves, joins))
        wrong("it replaces no steward by a new one");
}

/* The stewards have their names from their cards. The file `members` only says who may have signed the checkpoint. */
static void read_stewards(void)
{
    read_public_charter();
    for (struct bytes all = file_read("replacements", 1 << 20); all.left; at("replacements"))
        read_replacement(take_slice(&all));
    struct person *stewards = people;
    size_t count = person_count;
    people = 0;
    person_count = 0;
    read_people();
    for (size_t i = 0; i < person_count; i++)
        if (!find(people + i, stewards, count, sizeof *people, compare_people))
            wrong("%s never was a steward", people[i].name);
    read_checkpoint();
    people = stewards;
    person_count = count;
}

/* The run's stewards have to be the mesh's, as they were then or later. */
static void check_roster(void)
{
    while (memcmp(commons.roster + commons.roster_now, &commons.stewards, sizeof commons.stewards))
        if (++commons.roster_now == commons.rosters) wrong("its stewards aren't those of the charter or a replacement");
}

/* -- The description -- */

static uint64_t number_within(struct bytes field, uint64_t least, uint64_t most)
{
    uint64_t number = take_number(&field, 8);
    take_end(&field);
    if (number < least || number > most) wrong("a number in it is %llu", (unsigned long long)number);
    return number;
}

/* Makes what manifest 0 has to say. */
static void begin_public_run(uint64_t honest, uint64_t deadline)
{
    uint8_t *first = allocate(64 + run.exponents.left);
    memcpy(first, run.params, 32);
    memcpy(first + 32, run.outer, 32);
    memcpy(first + 64, run.exponents.at, run.exponents.left);
    commons.round = grow(0, 0, sizeof *commons.round);
    *commons.round = (struct public_round){
        .time = run.made, .honest = honest, .wrong = NONE, .back = NONE, .units = 1, .model = first, .below = NONE,
        .rounds = run.rounds, .deadline = deadline, .warm_up = 1};
}

static void read_public_description(struct bytes entry)
{
    static const uint64_t excluded_tags = 1 << 16 | 1 << 20 | 1 << 23 | 1 << 25 | 1 << 28 | (uint64_t)7 << 31;
    struct bytes from = entry, field[9];
    at("the run's description");
    if (take_number(&from, 1) != 3) unable("its version isn't 3");
    take(&from, 1); /* the level of its rules */
    if (take_number(&from, 2) != 7) wrong("it isn't a public run's, though the mesh is public");
    const uint8_t *maker_and_time = take(&from, 32 + 8);
    for (uint64_t tag = 1; tag <= 8; tag++) {
        if (take_number(&from, 2) != tag) wrong("it lacks its field %d", (int)tag);
        field[tag] = take_slice(&from);
    }
    commons.version = from.left > 64 && read_little(from.at, 2) == 9 ? 2 : 1;
    if (commons.version == 2) {
        take(&from, 2);
        if (take_slice(&from).left != 32) wrong("its field 9 is no hash");
    }
    if (from.left > 64) unable("it has unknown fields; use the checker of the mycel version that made the record");
    const uint8_t *signature = take(&from, 64);
    blake(run.id, entry.at, entry.left - 64);
    if (strcmp(hex(run.id, 32), history.name + 6)) wrong("it isn't the run that the log is named after");

    size_t size = read_training(field[1]);
    if (memcmp(run.text + 4, maker_and_time, 32 + 8)) wrong("its training has another maker or time");
    if (!signed_in("mycel job v3", run.maker, signature, entry.at, entry.left - 64) ||
        !signed_in("mycel job v3", run.maker, run.text + size, run.text, size))
        wrong("its maker didn't sign it");
    if (run.tags & excluded_tags) wrong("its training has a field that a public run can't have");
    read_model();
    at("the run's description");
    if (settings.keeps_state) wrong("its trainers keep a state");
    if (run.rounds < 1 || run.rounds > 1 << 24 || run.exponents.left < 1 || run.exponents.left > 4096)
        wrong("its rounds or tensors are out of range");
    for (size_t i = 0; i < run.exponents.left; i++)
        if ((int8_t)run.exponents.at[i] < -60 || (int8_t)run.exponents.at[i] > 20) wrong("a scale is out of range");
    if (field[2].left != 32 || memcmp(field[2].at, mesh.id, 32)) wrong("it is of another mesh");
    commons.stewards = take_roster(field + 3);
    take_end(field + 3);
    check_roster();
    commons.copies = number_within(field[5], commons.version == 1, 4096);
    commons.tokens = (uint64_t)model.batch * (uint64_t)model.context * (uint64_t)settings.steps;
    number_within(field[6], 100, 86400000);
    number_within(field[7], 100, 86400000);
    take(field + 8, 32);
    take_end(field + 8);
    begin_public_run(number_within(field[4], 0, 4096), number_within(run.deadline, 100, 86400000));
}

/* -- Reports and their lists -- */

/* A unit's number and its result: the root of its update, and its loss */
static int take_unit(struct bytes *from)
{
    int unit = (int)take_number(from, 1);
    take(from, 32);
    double loss = take_double(from);
    if (unit >= UNITS || loss < 0 || loss > 1e9) wrong("a unit or its loss is out of range");
    return unit;
}

static int compare_verdicts(const void *a, const void *b)
{
    int by_round = order_of(read_little(a, 8), read_little(b, 8));
    return by_round ? by_round : ((const uint8_t *)a)[8] - ((const uint8_t *)b)[8];
}

static size_t take_vouches(struct bytes *from, struct vouch all[VOUCHES])
{
    size_t count = (size_t)take_number(from, 1);
    if (count > VOUCHES) wrong("a motion in it has too many vouches");
    for (size_t i = 0; i < count; i++) {
        take_hash(from, all[i].id);
        all[i].owner = take_number(from, 8);
        if (i && compare_ids(all + i - 1, all + i) >= 0) wrong("a motion's vouches don't ascend");
    }
    return count;
}

static struct bytes take_motion(struct bytes *from)
{
    static const uint64_t least[VOUCH + 1] = {[ROUNDS] = 1, [DEADLINE] = 100};
    static const uint64_t most[VOUCH + 1] = {[HONEST] = 4096, [BACK] = NONE, [ROUNDS] = 1 << 24, [DEADLINE] = 86400000};
    struct bytes motion = *from;
    struct vouch vouches[VOUCHES];
    uint64_t kind = take_number(from, 1);
    if (kind > (commons.version == 1 ? REPLACE : VOUCH)) wrong("a report in it has an unknown motion");
    if (kind) take(from, 8); /* its serial */
    if (most[kind]) number_within((struct bytes){take(from, 8), 8}, least[kind], most[kind]);
    if (kind == REPLACE) take(from, 32 + 32);
    if (kind == VOUCH) take_vouches(from, vouches);
    motion.left -= from->left;
    return motion;
}

/* All of a report but its signature, which the caller checks */
static struct report read_report(struct bytes from, int phase)
{
    struct report report;
    if (take_number(&from, 1) != (uint64_t)commons.version) wrong("a report in it has another version than its run");
    if (memcmp(take(&from, 32), run.id, 32)) wrong("a report in it is of another run");
    report.steward = take(&from, 32);
    if (take_number(&from, 8) != 4 * commons.r + 1 + (uint64_t)phase) wrong("a report in it is for another height");
    report.list = take(&from, 32);
    if (is_zero(report.list) != (phase == CUT)) wrong("a report in it lacks its list, or has one in a cut");
    report.held = take_number(&from, 8);
    report.time = take_number(&from, 8);
    report.motion = take_motion(&from);
    report.verdict_count = (int)take_number(&from, 1);
    report.verdicts = from.at;
    if (report.verdict_count > VERDICTS) wrong("a report in it has too many verdicts");
    for (int i = 0; i < report.verdict_count; i++) {
        const uint8_t *verdict = take(&from, 8);
        take_unit(&from);
        if (i && compare_verdicts(verdict - VERDICT, verdict) >= 0) wrong("a report's verdicts don't ascend");
    }
    report.waiting = commons.version == 2 ? take_number(&from, 4) : 0;
    take(&from, 64);
    take_end(&from);
    return report;
}

static void read_reports(struct bytes from, int phase)
{
    if (take_number(&from, 1) != 1) unable("its version isn't 1");
    if (take_number(&from, 1) != (uint64_t)phase) wrong("it is of another phase");
    if (take_number(&from, 1) != (uint64_t)commons.quorum) wrong("it hasn't exactly a quorum of reports");
    for (int i = 0, last = -1; i < commons.quorum; i++) {
        struct bytes all = take_slice(&from);
        const uint8_t *steward = (commons.report[i] = read_report(all, phase)).steward;
        if (seat_of(&commons.stewards, steward) <= last) wrong("its reports aren't by stewards in ascending order");
        last = seat_of(&commons.stewards, steward);
        if (!signed_in("mycel report v1", steward, all.at + all.left - 64, all.at, all.left - 64))
            wrong("%s didn't sign its report", find_person(steward)->name);
    }
    take_end(&from);
}

static void need_object(const uint8_t hash[32])
{
    if (!find_object(hash)) {
        at("objects/%s", hex(hash, 32));
        wrong("it is missing");
    }
    name_object(hash);
}

/* An object of one part, which the caller frees */
static struct bytes read_object(const uint8_t hash[32], size_t limit)
{
    char path[80];
    uint8_t found[32];
    need_object(hash);
    snprintf(path, sizeof path, "objects/%s", hex(hash, 32));
    struct bytes all = file_read(path, limit);
    part_hash(all.at, all.left, found);
    if (memcmp(found, hash, 32)) wrong("hash mismatch");
    return all;
}

static uint64_t take_list_head(struct bytes *list, int phase)
{
    if (take_number(list, 1) != 1) unable("its version isn't 1");
    if (take_number(list, 1) != (uint64_t)phase) wrong("it is a list of another phase");
    uint64_t count = take_number(list, 4);
    if (count > (phase == SEALS ? 8192 : 24576)) wrong("it is too long");
    return count;
}

static void read_seals(struct bytes list, int number)
{
    for (uint64_t i = 0, count = take_list_head(&list, SEALS); i < count; i++) {
        commons.entry = grow(commons.entry, commons.entries, sizeof *commons.entry);
        struct entry *seal = memset(commons.entry + commons.entries++, 0, sizeof *seal);
        take_hash(&list, seal->id);
        take_hash(&list, seal->commitment);
        take_name(&list, seal->name);
        memcpy(seal->signature, take(&list, 64), 64);
        seal->block = take_number(&list, 8);
        seal->list = number;
        if (i && compare_ids(seal - 1, seal) >= 0) wrong("its guests don't ascend");
    }
    take_end(&list);
}

static int compare_seals(const void *a, const void *b)
{
    return compare_ids(a, b) ? compare_ids(a, b) : ((const struct entry *)a)->list - ((const struct entry *)b)->list;
}

/* Most lists have the same seals, and each signature is checked once. */
static void check_seals(void)
{
    sort(commons.entry, commons.entries, sizeof *commons.entry, compare_seals);
    for (size_t i = 0; i < commons.entries; i++) {
        const struct entry *seal = commons.entry + i;
        struct text text = {0, 0, 0};
        if (i && !memcmp(seal - 1, seal, offsetof(struct entry, result))) continue;
        text_add(&text, run.id, 32);
        add_number(&text, commons.r, 8);
        text_add(&text, seal->id, 32);
        text_add(&text, seal->commitment, 32);
        add_name(&text, seal->name);
        if (!signed_text("mycel seal v1", seal->id, seal->signature, &text))
            wrong("the guest %s didn't sign its seal", hex(seal->id, 4));
    }
}

/* -- The rules of a round -- */

static struct guest *find_guest(const uint8_t id[32])
{
    return find(id, commons.guest, commons.guests, sizeof *commons.guest, compare_ids);
}

static struct vouch *find_vouch(const uint8_t id[32])
{
    return find(id, commons.vouch, commons.vouches, sizeof *commons.vouch, compare_ids);
}

/* 0 if the guest isn't vouched */
static uint64_t owner_of(const uint8_t id[32])
{
    return find_vouch(id) ? find_vouch(id)->owner : 0;
}

static int compare_claims(const void *a, const void *b)
{
    const struct guest_claim *first = a, *second = b;
    return compare_ids(a, b) ? compare_ids(a, b) : order_of(first->round, second->round);
}

static int compare_cases(const void *a, const void *b)
{
    const struct open_case *first = a, *second = b;
    return first->round != second->round ? order_of(first->round, second->round) : first->unit - second->unit;
}

static struct open_case *find_case(uint64_t round, int unit)
{
    struct open_case key = {round, unit, 0, {0}};
    return find(&key, commons.open, commons.cases, sizeof key, compare_cases);
}

static void add_case(uint64_t round, int unit, int kind)
{
    commons.open = grow(commons.open, commons.cases, sizeof *commons.open);
    commons.open[commons.cases++] = (struct open_case){round, unit, kind, {0}};
    sort(commons.open, commons.cases, sizeof *commons.open, compare_cases);
}

static void add_claim(const struct entry *entry, int kind, uint64_t credit)
{
    struct guest_claim claim = {{0}, {0}, {0}, commons.r, credit, kind, entry->unit, 0};
    memcpy(claim.id, entry->id, 32);
    memcpy(claim.commitment, entry->commitment, 32);
    memcpy(claim.result, entry->result, RESULT);
    commons.claim = grow(commons.claim, commons.claims, sizeof claim);
    commons.claim[commons.claims++] = claim;
}

/* The result with which a round counted a unit, or 0 */
static const uint8_t *counted_result(uint64_t round, int unit)
{
    const struct public_round *next = commons.round + round + 1;
    uint64_t bit = (uint64_t)1 << unit;
    return next->counted & bit ? next->results + RESULT * count_slots(next->counted & (bit - 1)) : 0;
}

static int contradicts(uint64_t round, int unit, const uint8_t *result)
{
    return counted_result(round, unit) && memcmp(counted_result(round, unit), result, RESULT);
}

static void note(struct guest *guest, int outcome, uint64_t round)
{
    if (guest && guest->standing != EXCLUDED && guest->noted <= round) {
        guest->outcome = outcome;
        guest->noted = round;
    }
}

static void pay(struct guest *guest, uint64_t round, int unit, uint64_t amount)
{
    struct payment payment = {{0}, {0}, round, amount, unit};
    if (!guest) return;
    note(guest, CONFIRMED, round);
    guest->credit += amount;
    memcpy(payment.id, guest->id, 32);
    memcpy(payment.name, guest->name, 64);
    commons.payment = grow(commons.payment, commons.payments, sizeof payment);
    commons.payment[commons.payments++] = payment;
}

static void exclude(struct guest *guest, uint64_t round)
{
    if (!guest || guest->standing == EXCLUDED) return;
    guest->standing = EXCLUDED;
    guest->excluded = commons.round[commons.r + 1].time;
    guest->outcome = DIFFERS;
    guest->noted = round;
    if (find_vouch(guest->id)) find_vouch(guest->id)->owner = 0;
}

/* 1: each guest's seals, which are sorted, become one entry at most. */
static void make_entries(void)
{
    struct entry *all = commons.entry;
    size_t count = commons.round[commons.r].units ? commons.entries : 0;
    commons.entries = 0;
    for (size_t first = 0, end = 0; first < count; first = end) {
        struct entry entry = all[first];
        const struct guest *guest = find_guest(entry.id);
        int alike = 0;
        while (end < count && !compare_ids(all + end, &entry)) end++;
        for (size_t i = first; i < end && alike < commons.enough; i++) {
            entry.block = all[i].block;
            alike = 0;
            for (size_t j = first; j < end; j++) alike += all[j].block == entry.block;
        }
        entry.is_trial = !guest || guest->standing == ON_TRIAL;
        if (!entry.is_trial) entry.block = guest->block;
        if (entry.is_trial ? alike >= commons.enough : guest->standing == COUNTED) all[commons.entries++] = entry;
    }
}

/* 2 */
static void read_openings(struct bytes list)
{
    struct guest_claim key = {0}, last = {0};
    for (uint64_t i = 0, count = take_list_head(&list, OPENINGS); i < count; i++, last = key) {
        uint8_t bytes[32 + OPENING], commitment[32];
        const uint8_t *opening = list.at;
        take_hash(&list, key.id);
        key.round = take_number(&list, 8);
        take(&list, 32);
        int unit = take_unit(&list);
        if (i && compare_claims(&last, &key) >= 0) wrong("its openings don't ascend");
        memcpy(bytes, run.id, 32);
        memcpy(bytes + 32, opening, OPENING);
        named_hash(commitment, "mycel commitment v1", bytes, sizeof bytes);

        struct entry *entry = find(key.id, commons.entry, commons.entries, sizeof *entry, compare_ids);
        struct guest_claim *claim = find(&key, commons.claim, commons.claims, sizeof key, compare_claims);
        if (key.round == commons.r && entry && !memcmp(entry->commitment, commitment, 32) &&
            unit < commons.round[commons.r].units) {
            entry->is_open = 1;
            entry->unit = unit;
            memcpy(entry->result, list.at - RESULT, RESULT);
        } else if (claim && claim->kind == SEALED && !memcmp(claim->commitment, commitment, 32)) {
            claim->is_late = 1;
            claim->unit = unit;
            memcpy(claim->result, list.at - RESULT, RESULT);
        }
    }
    take_end(&list);
}

/* 5 */
static void add_trials(void)
{
    size_t count = commons.guests;
    for (size_t i = 0; i < commons.entries; i++) {
        const struct entry *entry = commons.entry + i;
        if (!entry->is_trial || !entry->is_open) continue;
        struct guest *guest = find_guest(entry->id);
        if (!guest) {
            commons.guest = grow(commons.guest, count, sizeof *guest);
            guest = memset(commons.guest + count++, 0, sizeof *guest);
            memcpy(guest->id, entry->id, 32);
        }
        guest->block = entry->block;
        memcpy(guest->name, entry->name, 64);
    }
    sort(commons.guest, commons.guests = count, sizeof *commons.guest, compare_ids);
}

/* 6: the verdicts that enough reports have, ascending; returns their number. */
static size_t find_verdicts(uint8_t (*found)[VERDICT])
{
    size_t count = 0;
    const struct report *end = commons.report + commons.quorum;
    for (const struct report *report = commons.report; report < end; report++)
        for (int i = 0; i < report->verdict_count; i++) {
            const uint8_t *verdict = report->verdicts + VERDICT * i;
            int alike = 0;
            for (const struct report *other = commons.report; other < end; other++)
                for (int j = 0; j < other->verdict_count; j++)
                    alike += !memcmp(other->verdicts + VERDICT * j, verdict, VERDICT);
            if (alike < commons.enough || find(verdict, found, count, VERDICT, compare_verdicts)) continue;
            memcpy(found[count++], verdict, VERDICT);
            sort(found, count, VERDICT, compare_verdicts);
        }
    return count;
}

/* 3, 7 and 8; `own` is the stewards' result for unit 0, or 0. */
static void count_units(struct public_round *next, const uint8_t *own)
{
    const struct entry *first[UNITS] = {0};
    uint64_t agreed = 0, first_owner[UNITS] = {0};
    for (size_t i = 0; i < commons.entries; i++) {
        const struct entry *entry = commons.entry + i;
        if (!entry->is_open || entry->is_trial || !entry->unit) continue;
        if (!first[entry->unit]) first[entry->unit] = entry;
        if (memcmp(first[entry->unit]->result, entry->result, RESULT)) next->disputed |= (uint64_t)1 << entry->unit;
        uint64_t owner = owner_of(entry->id);
        if (!first_owner[entry->unit]) first_owner[entry->unit] = owner;
        int has_two_owners = owner && owner != first_owner[entry->unit];
        if (has_two_owners || (first[entry->unit]->block != entry->block && !next[-1].is_vouched_only))
            agreed |= (uint64_t)1 << entry->unit;
    }
    if (own && is_zero(own)) next->ending = DIVERGED;
    next->counted = own && !is_zero(own);
    for (int unit = 1; unit < UNITS; unit++) {
        int holders = 0;
        for (int i = 0; i < commons.quorum; i++) holders += commons.report[i].held >> unit & 1;
        if (next->disputed >> unit & 1)
            add_case(commons.r, unit, DISPUTE);
        else if (agreed >> unit & 1 && holders >= commons.enough)
            next->counted |= (uint64_t)1 << unit;
    }
    next->results = allocate(RESULT * (uint64_t)count_slots(next->counted));
    for (int unit = 0, count = 0; unit < UNITS; unit++)
        if (next->counted >> unit & 1)
            memcpy(next->results + RESULT * count++, unit ? first[unit]->result : own, RESULT);
}

static int is_compared(const struct entry *entry)
{
    return entry->is_open && counted_result(commons.r, entry->unit) && !(entry->is_trial && entry->unit);
}

/* 9, and the sealed claims of 10 */
static void judge_entries(const struct public_round *next)
{
    uint64_t equal[UNITS] = {0}, r = commons.r;
    for (size_t i = 0; i < commons.entries; i++) {
        const struct entry *entry = commons.entry + i;
        equal[entry->unit] += is_compared(entry) && !contradicts(r, entry->unit, entry->result);
    }
    for (size_t i = 0; i < commons.entries; i++) {
        const struct entry *entry = commons.entry + i;
        struct guest *guest = find_guest(entry->id);
        if (!entry->is_open) {
            if (!entry->is_trial && next->counted > 1) add_claim(entry, SEALED, 0);
            continue;
        }
        guest->punctual = r;
        if (is_compared(entry) && !contradicts(r, entry->unit, entry->result)) {
            pay(guest, r, entry->unit, commons.tokens / equal[entry->unit]);
            if (entry->unit) add_claim(entry, CONFIRMING, commons.tokens / equal[entry->unit]);
        } else if (is_compared(entry)) {
            note(guest, DIFFERS, r);
            if (!entry->is_trial) exclude(guest, r);
        } else if (!entry->is_trial && next->disputed >> entry->unit & 1) {
            note(guest, DISPUTED, r);
            add_claim(entry, CONTESTING, 0);
        } else {
            note(guest, UNCONFIRMED, r);
        }
    }
    sort(commons.claim, commons.claims, sizeof *commons.claim, compare_claims);
}

/* 10. The entries ascend by guest, and all other supports are of earlier rounds. */
static void add_supports(const struct public_round *next)
{
    for (int unit = 1; unit < UNITS; unit++)
        for (size_t i = 0; i < commons.entries && next->counted >> unit & 1; i++) {
            const struct entry *entry = commons.entry + i;
            struct support support = {commons.r, unit, {0}};
            if (entry->unit != unit || !is_compared(entry)) continue;
            if (next[-1].is_vouched_only && !owner_of(entry->id)) continue;
            memcpy(support.id, entry->id, 32);
            commons.support = grow(commons.support, commons.supports, sizeof support);
            commons.support[commons.supports++] = support;
        }
}

/* 11, in another order, which gives the same */
static void judge_late_openings(void)
{
    for (size_t i = 0; i < commons.claims; i++) {
        struct guest_claim *claim = commons.claim + i;
        if (!claim->is_late) continue;
        int contests = claim->unit && contradicts(claim->round, claim->unit, claim->result);
        note(find_guest(claim->id), contests ? DISPUTED : UNCONFIRMED, claim->round);
        claim->is_late = 0;
        claim->kind = contests ? CONTESTING : REMOVED;
        if (contests && !find_case(claim->round, claim->unit)) add_case(claim->round, claim->unit, CHALLENGE);
    }
}

/* 12: a single steward's result can challenge a recent unit. */
static void challenge_by_report(const struct report *report)
{
    for (int i = 0; i < report->verdict_count; i++) {
        const uint8_t *own = report->verdicts + VERDICT * i;
        uint64_t round = read_little(own, 8);
        if (round >= commons.r || round + 4 < commons.r) continue;
        if (!contradicts(round, own[8], own + 9) || commons.round[round].is_void) continue;
        if (!find_case(round, own[8])) add_case(round, own[8], CHALLENGE);
        return;
    }
}

static void judge_supports(uint64_t round, int unit, int overturns)
{
    size_t kept = 0;
    for (size_t i = 0; i < commons.supports; i++) {
        const struct support support = commons.support[i];
        if (support.round != round || support.unit != unit)
            commons.support[kept++] = support;
        else if (overturns)
            exclude(find_guest(support.id), round);
    }
    commons.supports = kept;
}

/* 12: the stewards have trained a unit of an earlier round again. */
static void apply_verdict(struct public_round *next, const uint8_t *verdict)
{
    uint64_t round = read_little(verdict, 8), right = 0;
    const uint8_t *result = verdict + 9;
    int unit = verdict[8], overturns = contradicts(round, unit, result);
    int taints = overturns && !commons.round[round].is_void;
    struct open_case *open = find_case(round, unit);
    if (!taints && !open) return;
    memcpy(commons.verdict[commons.verdict_count++], verdict, VERDICT);
    if (overturns) commons.round[round].cancelled[unit] = commons.payments;
    for (int counted = 0; counted < 2; counted++)
        for (size_t i = 0; i < commons.claims; i++) {
            struct guest_claim *claim = commons.claim + i;
            if (claim->round != round || claim->unit != unit) continue;
            if (claim->kind == SEALED || claim->kind == REMOVED) continue;
            int differs = memcmp(claim->result, result, RESULT) != 0, is_paid = !differs && claim->kind == CONTESTING;
            if (!counted) {
                right += (uint64_t)is_paid;
                continue;
            }
            struct guest *guest = find_guest(claim->id);
            if (differs && guest) guest->credit -= claim->credit < guest->credit ? claim->credit : guest->credit;
            if (differs) exclude(guest, round);
            if (is_paid) pay(guest, round, unit, commons.tokens / right);
            claim->kind = REMOVED;
        }
    judge_supports(round, unit, overturns);
    uint64_t *lowered = open ? &next->back : &next->wrong;
    if (taints && round < *lowered) *lowered = round;
    if (open) memmove(open, open + 1, (size_t)(commons.open + --commons.cases - open) * sizeof *open);
}

/* 13: a guest that has lost its vouch in this run doesn't get it back. */
static void replace_vouches(struct bytes motion)
{
    struct vouch voted[VOUCHES];
    size_t count = take_vouches(&motion, voted);
    for (size_t i = 0; i < count; i++)
        if (find_vouch(voted[i].id) && !owner_of(voted[i].id)) voted[i].owner = 0;
    memcpy(commons.vouch, voted, count * sizeof *voted);
    commons.vouches = count;
}

static void apply_motion(struct public_round *next)
{
    for (int i = 0; i < commons.quorum; i++) {
        struct bytes motion = commons.report[i].motion;
        int alike = 0;
        for (int j = 0; j < commons.quorum; j++)
            alike += commons.report[j].motion.left == motion.left &&
                     !memcmp(commons.report[j].motion.at, motion.at, motion.left);
        uint64_t kind = take_number(&motion, 1), serial = kind ? take_number(&motion, 8) : 0;
        if (alike < commons.enough || serial <= next->serial) continue;
        uint64_t number = kind == STOP || kind == VOUCH ? 0 : read_little(motion.at, 8);
        next->serial = serial;
        if (kind == HONEST) next->honest = number;
        if (kind == ROUNDS) next->rounds = number;
        if (kind == DEADLINE) next->deadline = number;
        if (kind == VOUCH) replace_vouches(motion);
        if (kind == STOP && next[-1].stage == TRAINING) next->ending = STOPPED;
        if (kind == BACK && number <= commons.r && !commons.round[number].is_void && number < next->back)
            next->back = number;
        if (kind == REPLACE) replace_steward(&commons.stewards, motion.at, motion.at + 32);
        return;
    }
}

/* 14: each unit before the round `end` keeps its first `most` supports that aren't excluded, or becomes a check. */
static void sift_supports(uint64_t end, size_t most)
{
    const struct support *all = commons.support;
    size_t kept = 0;
    for (size_t i = 0; i < commons.supports && all[i].round < end;) {
        const struct support first = all[i];
        size_t before = kept;
        for (; i < commons.supports && all[i].round == first.round && all[i].unit == first.unit; i++) {
            const struct guest *guest = find_guest(all[i].id);
            if (kept - before < most && !(guest && guest->standing == EXCLUDED)) commons.support[kept++] = all[i];
        }
        if (kept > before) continue;
        if (!find_case(first.round, first.unit)) add_case(first.round, first.unit, CHECK);
        find_case(first.round, first.unit)->kind = CHECK;
    }
    commons.supports = kept;
}

static void prune_supports(const struct public_round *next)
{
    sift_supports(next->back, SIZE_MAX);
    for (size_t most = 16; most && commons.supports > SUPPORTS; most /= 2) sift_supports(NONE, most);
    if (commons.supports <= SUPPORTS) return;
    memmove(commons.support, commons.support + commons.supports - SUPPORTS, SUPPORTS * sizeof *commons.support);
    commons.supports = SUPPORTS;
}

static void remove_old(const struct public_round *next)
{
    size_t kept = 0;
    for (size_t i = 0; i < commons.cases; i++) {
        struct open_case *open = commons.open + i;
        memset(open->kept, 0, sizeof open->kept);
        if (open->kind == CHECK && open->round >= next->back) continue;
        if (open->kind != DISPUTE || open->round + 4 > commons.r) commons.open[kept++] = *open;
    }
    commons.cases = kept;
    kept = 0;
    for (size_t i = 0; i < commons.claims; i++) {
        struct guest_claim claim = commons.claim[i];
        struct open_case *open = find_case(claim.round, claim.unit);
        int is_old = claim.round + 4 <= commons.r;
        if (claim.kind == REMOVED || (claim.kind == SEALED && (is_old || claim.round >= next->back))) continue;
        if (!is_old || (open && open->kept[claim.kind]++ < 16)) commons.claim[kept++] = claim;
    }
    commons.claims = kept;
}

static int compare_blocks(const void *a, const void *b)
{
    return order_of(((const struct guest *)a)->block, ((const struct guest *)b)->block);
}

static int compare_ranks(const void *a, const void *b)
{
    const struct entry *first = a, *second = b;
    int by_vouch = !owner_of(first->id) - !owner_of(second->id);
    return by_vouch ? by_vouch : memcmp(first->rank, second->rank, 32);
}

/* 15 to 17. A block has four places, and an excluded guest takes them all. A vouched guest needs none. */
static void give_places(struct public_round *next)
{
    uint64_t *taken = allocate(commons.guests * sizeof *taken);
    sort(commons.guest, commons.guests, sizeof *commons.guest, compare_blocks);
    for (size_t i = 0; i < commons.guests; i++) {
        struct guest *guest = commons.guest + i;
        if (guest->standing == COUNTED ? next[-1].units && commons.r >= guest->punctual + 3
                                       : next->time - guest->excluded >= 86400000)
            guest->standing = ON_TRIAL;
        guest->neighbours = i && guest[-1].block == guest->block ? guest[-1].neighbours : i;
        taken[guest->neighbours] += guest->standing == EXCLUDED ? 4 : guest->standing == COUNTED;
        next->guests += guest->standing == COUNTED;
    }
    sort(commons.guest, commons.guests, sizeof *commons.guest, compare_ids);
    for (size_t i = 0; i < commons.entries; i++) {
        uint8_t bytes[64];
        memcpy(bytes, commons.seals_hash, 32);
        memcpy(bytes + 32, commons.entry[i].id, 32);
        blake(commons.entry[i].rank, bytes, 64);
    }
    sort(commons.entry, commons.entries, sizeof *commons.entry, compare_ranks);
    for (size_t i = 0; i < commons.entries; i++) {
        struct guest *guest = find_guest(commons.entry[i].id);
        if (!commons.entry[i].is_open) continue;
        if (commons.entry[i].is_trial && guest->standing == ON_TRIAL && guest->outcome == CONFIRMED) {
            if (next->guests < 4096 && (taken[guest->neighbours] < 4 || owner_of(guest->id))) {
                guest->standing = COUNTED;
                next->guests++;
                taken[guest->neighbours]++;
            } else {
                guest->outcome = NO_PLACE;
            }
        }
        next->delivered += guest->standing == COUNTED;
    }
    free(taken);
}

static int compare_worth(const void *a, const void *b)
{
    static const int rank[] = {[COUNTED] = 0, [EXCLUDED] = 1, [ON_TRIAL] = 2};
    const struct guest *first = a, *second = b;
    if (first->standing != second->standing) return rank[first->standing] - rank[second->standing];
    return first->punctual != second->punctual ? order_of(second->punctual, first->punctual) : compare_ids(a, b);
}

/* 18 */
static void forget_guests(void)
{
    if (commons.guests <= 16384) return;
    sort(commons.guest, commons.guests, sizeof *commons.guest, compare_worth);
    sort(commons.guest, commons.guests = 16384, sizeof *commons.guest, compare_ids);
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* 20 in version 1: a large run warms up with one unit, for a fixed number of rounds. */
static uint64_t units_by_rounds(const struct public_round *next)
{
    uint64_t planned = smaller(next->honest / commons.copies, UNITS);
    for (uint64_t ago = 0; ago <= planned / 16; ago++)
        if (ago == commons.r + 1 || (next - ago)->back != NONE) return 1;
    return smaller(next->delivered, next->honest) / commons.copies;
}

/* 20: during the warm-up, each guest that is linked but has no seal may be an honest one that still downloads. */
static void count_ready(struct public_round *next, int awaits_owners)
{
    const struct public_round *last = next - 1;
    uint64_t counts[STEWARDS];
    if (next->back != NONE || !last->units) {
        next->warm_up = 1;
        return;
    }
    for (int i = 0; i < commons.quorum; i++) counts[i] = commons.report[i].waiting;
    sort(counts, (size_t)commons.quorum, sizeof *counts, compare_numbers);
    uint64_t waiting = smaller(counts[commons.quorum / 2], next->honest);
    int awaits_guests = !next->delivered || awaits_owners || 16 * waiting > next->honest;
    if (last->warm_up && last->warm_up < 32 && awaits_guests) next->warm_up = last->warm_up + 1;
    next->ready = next->warm_up ? 0 : smaller(next->delivered, next->honest);
}

/* How many different numbers other than 0 there are; it sorts them. */
static uint64_t count_owners(uint64_t *owners, size_t size)
{
    uint64_t count = 0;
    sort(owners, size, sizeof *owners, compare_numbers);
    for (size_t i = 0; i < size; i++) count += owners[i] != (i ? owners[i - 1] : 0);
    return count;
}

/* 20: the owners whose guests have delivered. A fast minority of them would have the units to itself. */
static uint64_t count_vouched(int *is_minority)
{
    uint64_t all[VOUCHES], present[VOUCHES];
    size_t delivered = 0;
    for (size_t i = 0; i < commons.vouches; i++) all[i] = commons.vouch[i].owner;
    for (size_t i = 0; i < commons.entries; i++) {
        const struct guest *guest = commons.entry[i].is_open ? find_guest(commons.entry[i].id) : 0;
        if (guest && guest->standing == COUNTED && owner_of(guest->id)) present[delivered++] = owner_of(guest->id);
    }
    uint64_t count = count_owners(present, delivered), owners = count_owners(all, commons.vouches);
    *is_minority = owners && 2 * count <= owners;
    return count;
}

/* 20: false keys own a unit that all ready guests miss. The run expects fewer than 0.01 of those. */
static uint64_t units_by_chance(const struct public_round *next)
{
    uint64_t units = 1;
    for (; units < UNITS; units++) {
        double missed = power_of(1 - 1 / (double)(units + 1), next->ready);
        if (!((double)next->rounds * ((double)units * missed) < 0.01)) break;
    }
    return units;
}

static void plan_units(struct public_round *next, int is_held_back)
{
    uint64_t units;
    if (commons.version == 1) {
        units = units_by_rounds(next);
    } else {
        int is_minority;
        uint64_t vouched = count_vouched(&is_minority);
        count_ready(next, is_minority);
        if (next->back == NONE && !(next->warm_up && is_minority)) next->vouched = vouched;
        units = commons.copies ? next->ready / commons.copies : units_by_chance(next);
    }
    next->units = units && !is_held_back ? (int)smaller(units, UNITS) : 1;
    int by_vouches = 1 + (int)(next->vouched + 2) / 3;
    next->is_vouched_only = !is_held_back && next->vouched >= 2 && by_vouches > next->units;
    if (next->is_vouched_only) next->units = by_vouches;
}

/* 19 and 20, but for the hashes of a new model */
static void plan_round(struct public_round *next)
{
    size_t challenges = 0, unsettled = commons.cases + (size_t)next[-1].is_vouched_only;
    next->below = commons.r;
    if (next->back != NONE) {
        struct public_round *target = commons.round + next->back;
        next->model = target->model;
        next->trained = target->trained;
        next->units_trained = target->units_trained;
        target->is_target = 1;
        for (; next->below != NONE && next->below >= next->back; next->below = commons.round[next->below].below)
            commons.round[next->below].is_void = 1;
        if (next->wrong >= next->back) next->wrong = NONE;
        if (next->ending == DIVERGED) next->ending = COMPLETE;
    } else if (next->counted) {
        next->trained++;
        next->units_trained += (uint64_t)count_slots(next->counted);
    }
    for (size_t i = 0; i < commons.cases; i++) {
        challenges += commons.open[i].kind != DISPUTE;
        if (commons.open[i].kind == CHECK && !next->unchecked) next->unchecked = commons.open[i].round + 1; /* 17 */
    }
    for (size_t i = 0; i < commons.claims; i++) unsettled += commons.claim[i].kind == SEALED;
    if (next->ending != COMPLETE || next->trained >= next->rounds) {
        next->stage = unsettled ? SETTLING : FINISHED;
        next->vouched = next[-1].vouched;
        return;
    }
    plan_units(next, challenges >= 64);
}

/* Derives the next manifest from the entries and the cut's reports, and begins its round. */
static void close_public_round(void)
{
    uint8_t verdicts[STEWARDS * VERDICTS][VERDICT], first_unit[VERDICT] = {0};
    uint64_t times[STEWARDS];
    commons.round = grow(commons.round, (size_t)commons.r + 1, sizeof *commons.round);
    struct public_round *last = commons.round + commons.r, *next = last + 1;
    *next = (struct public_round){.serial = last->serial, .honest = last->honest, .wrong = last->wrong, .back = NONE,
                                  .trained = last->trained, .units_trained = last->units_trained,
                                  .ending = last->ending, .model = last->model, .rounds = last->rounds,
                                  .deadline = last->deadline};
    for (int i = 0; i < commons.quorum; i++) times[i] = commons.report[i].time;
    sort(times, (size_t)commons.quorum, sizeof *times, compare_numbers);
    next->time = times[commons.quorum / 2] > last->time ? times[commons.quorum / 2] : last->time; /* 4 */
    add_trials();
    size_t count = find_verdicts(verdicts);
    write_little(first_unit, commons.r, 8);
    const uint8_t *own = find(first_unit, verdicts, count, VERDICT, compare_verdicts);
    count_units(next, own && last->units ? own + 9 : 0);
    judge_entries(next);
    if (commons.version == 2) add_supports(next);
    judge_late_openings();
    for (int i = 0; i < commons.quorum && commons.version == 2 && last->stage != FINISHED; i++)
        challenge_by_report(commons.report + i);
    commons.verdict_count = 0;
    for (size_t i = 0; i < count && commons.verdict_count < VERDICTS; i++)
        if (read_little(verdicts[i], 8) < commons.r) apply_verdict(next, verdicts[i]);
    apply_motion(next);
    prune_supports(next);
    remove_old(next);
    give_places(next);
    forget_guests();
    plan_round(next);
    commons.entries = 0;
    commons.r++;
}

/* -- Manifests -- */

static void add_vouches_and_supports(struct text *state)
{
    add_number(state, commons.vouches, 1);
    for (size_t i = 0; i < commons.vouches; i++) {
        text_add(state, commons.vouch[i].id, 32);
        add_number(state, commons.vouch[i].owner, 8);
    }
    add_number(state, commons.supports, 4);
    for (size_t i = 0; i < commons.supports; i++) {
        add_number(state, commons.support[i].round, 4);
        add_number(state, (uint64_t)commons.support[i].unit, 1);
        text_add(state, commons.support[i].id, 32);
    }
}

static void state_root(uint8_t root_hash[32])
{
    struct text state = {0, 0, 0};
    add_number(&state, (uint64_t)commons.version, 1);
    add_number(&state, commons.guests, 4);
    add_number(&state, commons.claims, 4);
    add_number(&state, commons.cases, 4);
    for (size_t i = 0; i < commons.guests; i++) {
        const struct guest *guest = commons.guest + i;
        text_add(&state, guest->id, 32);
        add_number(&state, guest->block, 8);
        add_name(&state, guest->name);
        add_number(&state, (uint64_t)guest->standing, 1);
        add_number(&state, (uint64_t)guest->outcome, 1);
        add_number(&state, guest->noted, 8);
        add_number(&state, guest->punctual, 8);
        add_number(&state, guest->excluded, 8);
        add_number(&state, guest->credit, 8);
    }
    for (size_t i = 0; i < commons.claims; i++) {
        const struct guest_claim *claim = commons.claim + i;
        text_add(&state, claim->id, 32);
        add_number(&state, claim->round, 8);
        add_number(&state, (uint64_t)claim->kind, 1);
        if (claim->kind == SEALED) {
            text_add(&state, claim->commitment, 32);
            continue;
        }
        add_number(&state, (uint64_t)claim->unit, 1);
        text_add(&state, claim->result, RESULT);
        add_number(&state, claim->credit, 8);
    }
    for (size_t i = 0; i < commons.cases; i++) {
        add_number(&state, commons.open[i].round, 8);
        add_number(&state, (uint64_t)commons.open[i].unit, 1);
        add_number(&state, (uint64_t)commons.open[i].kind, 1);
    }
    if (commons.version == 2) add_vouches_and_supports(&state);
    part_hash((const uint8_t *)state.at, state.size, root_hash);
    free(state.at);
}

static void expect_bytes(struct bytes *from, const void *bytes, size_t size, const char *field)
{
    if (size && memcmp(take(from, size), bytes, size)) wrong("the rules give another manifest, in its %s", field);
}

static void expect_number(struct bytes *from, uint64_t number, int size, const char *field)
{
    uint8_t bytes[8];
    write_little(bytes, number, size);
    expect_bytes(from, bytes, (size_t)size, field);
}

static void expect_plan(struct bytes *from, const struct public_round *derived)
{
    expect_number(from, derived->rounds, 4, "rounds");
    expect_number(from, derived->deadline, 4, "deadline");
    expect_number(from, derived->ready, 4, "ready guests");
    expect_number(from, derived->vouched, 4, "vouched owners");
    expect_number(from, (uint64_t)derived->is_vouched_only, 1, "need for vouched guests");
    expect_number(from, derived->warm_up, 4, "warm-up");
    expect_number(from, derived->unchecked, 8, "unchecked round");
}

/* A manifest has to say what the rules gave. Only a step, its model and the held-out loss are new to us. */
static void check_public_manifest(struct bytes from)
{
    static const uint8_t zeros[32];
    struct public_round *derived = commons.round + commons.r;
    int has_step = derived->counted && derived->back == NONE;
    uint8_t state[32] = {0};
    blake(derived->hash, from.at, from.left);
    expect_number(&from, (uint64_t)commons.version, 1, "version");
    expect_number(&from, 0, 1, "kind");
    expect_bytes(&from, run.id, 32, "run");
    expect_number(&from, commons.r, 8, "round");
    expect_bytes(&from, commons.r ? derived[-1].hash : zeros, 32, "previous manifest");
    expect_number(&from, derived->time, 8, "time");
    expect_number(&from, (uint64_t)derived->stage, 1, "stage");
    expect_number(&from, (uint64_t)derived->ending, 1, "ending");
    expect_number(&from, (uint64_t)commons.stewards.count, 1, "stewards");
    expect_bytes(&from, commons.stewards.id, 32 * (size_t)commons.stewards.count, "stewards");
    check_roster();
    expect_number(&from, derived->serial, 8, "last motion");
    expect_number(&from, derived->honest, 4, "honest guests");
    expect_number(&from, derived->delivered, 4, "delivered results");
    expect_number(&from, derived->guests, 4, "counted guests");
    expect_number(&from, commons.cases, 4, "open cases");
    expect_number(&from, (uint64_t)derived->units, 1, "units");
    expect_number(&from, derived->wrong, 8, "wrong round");
    expect_number(&from, derived->back, 8, "round to go back to");
    expect_number(&from, derived->counted, 8, "counted units");
    expect_number(&from, derived->disputed, 8, "disputed units");
    expect_bytes(&from, derived->results, RESULT * (size_t)count_slots(derived->counted), "results");
    expect_number(&from, (uint64_t)commons.verdict_count, 1, "verdicts");
    expect_bytes(&from, commons.verdict, VERDICT * (size_t)commons.verdict_count, "verdicts");
    take_hash(&from, derived->step);
    if (is_zero(derived->step) == has_step) wrong("the rules give another manifest, in its step");
    expect_number(&from, derived->trained, 4, "trained rounds");
    expect_number(&from, derived->units_trained, 8, "trained units");

    uint8_t *named = allocate(64 + run.exponents.left);
    memcpy(named, take(&from, 64), 64);
    expect_number(&from, run.exponents.left, 4, "tensors");
    memcpy(named + 64, take(&from, run.exponents.left), run.exponents.left);
    if (!has_step && memcmp(named, derived->model, 64 + run.exponents.left))
        wrong("the rules give another manifest, in its model");
    derived->model = named;
    if (!has_step) expect_number(&from, 0, 8, "held-out loss");
    double held_out = has_step ? take_double(&from) : 0;
    if (held_out != 0 || derived->back != NONE) {
        now.held_out = held_out;
        now.measured = held_out != 0 ? commons.r : 0;
    }
    if (commons.r) state_root(state);
    expect_bytes(&from, state, 32, "state of the guests");
    if (commons.version == 2) expect_plan(&from, derived);
    take_end(&from);
    name_object(derived->step);
}

/* The next entry, if the last manifest's stewards have certified it. Their certificates lie in tiles, like entries. */
static struct bytes next_decision(const struct roster *stewards)
{
    uint64_t height = history.next, width = history.size - height / 256 * 256;
    const char *name = tile_name("certificates", height / 256, width < 256 ? (int)width : 256);
    struct voters voters = {{{0}}, stewards->count, 1};
    if (height % 256 == 0) commons.tile = (commons.certificates = file_read(name, 1 << 20)).at;
    at("%s", name);
    struct bytes certificate = take_slice(&commons.certificates);
    if (!height && certificate.left) wrong("it has a certificate for the description");
    if (height % 256 == 255 || height + 1 == history.size) take_end(&commons.certificates);
    struct bytes entry = next_entry();
    memcpy(voters.id, stewards->id, sizeof stewards->id);
    if (height) check_certificate(certificate, &voters, run.id, height, entry);
    if (height % 256 == 255) free((void *)commons.tile);
    return entry;
}

static void check_public_decisions(void)
{
    at("checkpoint");
    if (history.size % 4 != 2) wrong("the log doesn't end with a manifest");
    read_public_description(next_decision(&commons.stewards));
    check_public_manifest(next_decision(&commons.stewards));
    while (history.next < history.size) {
        const struct roster voters = commons.stewards;
        for (int phase = SEALS; phase <= CUT; phase++) {
            struct bytes value = next_decision(&voters);
            read_reports(value, phase);
            for (int i = 0; i < commons.quorum && phase != CUT; i++) {
                struct bytes list = read_object(commons.report[i].list, 3 << 20);
                phase == SEALS ? read_seals(list, i) : read_openings(list);
                free((void *)list.at);
            }
            at("height %llu", (unsigned long long)history.next - 1);
            if (phase != SEALS) continue;
            blake(commons.seals_hash, value.at, value.left);
            check_seals();
            make_entries();
        }
        close_public_round();
        check_public_manifest(next_decision(&voters));
    }
    check_root();
}

/* -- Steps: from the first model to the last -- */

/* The model of the manifest that we have reached */
static struct {
    size_t *size, count; /* of each tensor; of all */
    float *numbers;      /* the parameters without gaps, then their momentum */
    float rate, momentum;
} outer;

static void vector_hash(const float *numbers, uint8_t root_hash[32])
{
    uint8_t(*hashes)[32] = allocate(32 * run.exponents.left);
    for (size_t i = 0; i < run.exponents.left; numbers += outer.size[i++]) {
        uint8_t *bytes = allocate(4 * outer.size[i]);
        for (size_t j = 0; j < outer.size[i]; j++) write_little(bytes + 4 * j, (uint32_t)bits_of(numbers[j]), 4);
        part_hash(bytes, 4 * outer.size[i], hashes[i]);
        free(bytes);
    }
    tree_root(hashes, run.exponents.left, 0, root_hash);
    free(hashes);
}

static int is_model(const uint8_t *named)
{
    uint8_t hashes[64];
    vector_hash(outer.numbers, hashes);
    outer.momentum > 0 ? vector_hash(outer.numbers + outer.count, hashes + 32) : blake(hashes + 32, 0, 0);
    return !memcmp(hashes, named, 64);
}

static float *copy_model(void)
{
    return memcpy(allocate(2 * outer.count * sizeof(float)), outer.numbers, 2 * outer.count * sizeof(float));
}

static void load_first_model(void)
{
    float *next = outer.numbers = allocate(2 * object_size(run.params));
    outer.size = allocate(run.exponents.left * sizeof *outer.size);
    for (size_t i = 0; i < run.exponents.left; outer.count += outer.size[i++]) {
        struct bytes all = read_part(run.params, (int)i), numbers = all;
        for (outer.size[i] = all.left / 4; numbers.left;) *next++ = take_float(&numbers);
        free((void *)all.at);
    }
    at("the run's description");
    take(&settings.outer, 4);
    outer.rate = take_float(&settings.outer);
    outer.momentum = take_float(&settings.outer);
    if (!is_model(commons.round->model)) wrong("its first model has other tensors, or a momentum");
}

/* Applies the step of `next` to the model before it, and compares the exponents that follow. */
static void apply_step(struct bytes step, const struct public_round *next)
{
    const struct public_round *last = next - 1;
    int units = count_slots(next->counted), limit = (1 << (settings.bits - 1)) - 1;
    float warm = (float)(((double)last->trained + 1) / ((double)last->trained + 7));
    float momentum = outer.momentum < warm ? outer.momentum : warm, *number = outer.numbers;
    if (take_number(&step, 1) != 1) unable("its version isn't 1");
    if (take_number(&step, 1) != (uint64_t)units || take_number(&step, 4) != run.exponents.left)
        wrong("it is a step of other units or tensors");
    const uint8_t *scales = take(&step, 2 * run.exponents.left);
    for (size_t i = 0; i < run.exponents.left; i++) {
        int shift = scales[2 * i], peak = scales[2 * i + 1], exponent = (int8_t)last->model[64 + i], change = -7;
        const int8_t *element = (const int8_t *)take(&step, outer.size[i]);
        double unit = (double)float_of((uint32_t)(127 + exponent) << 23);
        if (shift > 6 || peak > limit) wrong("a tensor's scale in it is out of range");
        for (size_t j = 0; j < outer.size[i]; j++, number++) {
            int sum = element[j] * (1 << shift);
            if (element[j] == -128 || abs(sum) > units * limit + (1 << shift) / 2) wrong("it has an impossible sum");
            float mean = (float)((double)sum / (double)(units + 1) * unit), way = mean;
            if (momentum > 0) {
                number[outer.count] = fuse(momentum, number[outer.count], mean);
                way = fuse(momentum, number[outer.count], mean);
            }
            *number = fuse(-outer.rate, way, *number);
        }
        while (2 * peak << 7 > limit << (change + 7)) change++;
        exponent += peak ? change : -1;
        if (exponent < -60) exponent = -60;
        if ((int8_t)next->model[64 + i] != (exponent < 20 ? exponent : 20))
            wrong("it gives tensor %zu another scale than its manifest does", i);
    }
    take_end(&step);
}

/* Checks each manifest's model, and returns the one that the round `wanted` starts from, or 0. */
static float *check_steps(uint64_t wanted)
{
    float *kept = 0;
    int copies = 0;
    load_first_model();
    for (uint64_t r = 0; r < commons.r; r++) {
        struct public_round *next = commons.round + r + 1;
        if (r == wanted) kept = copy_model();
        at("round %llu", (unsigned long long)r + 1);
        copies += commons.round[r].is_target;
        if (copies > 64) unable("the run goes back to more models than this program keeps at a time");
        if (commons.round[r].is_target) commons.round[r].saved = copy_model();
        if (next->back != NONE) { /* the target is void now, so nothing goes back to it again */
            free(outer.numbers);
            copies--;
            outer.numbers = commons.round[next->back].saved;
        } else if (next->counted) {
            struct bytes step = read_object(next->step, 6 + 2 * run.exponents.left + outer.count);
            at("the step of round %llu", (unsigned long long)r + 1);
            apply_step(step, next);
            free((void *)step.at);
            if (!is_model(next->model)) wrong("it leads to another model than its manifest names");
        }
    }
    char name[65];
    check_object("latest", strcpy(name, hex(commons.round[commons.r].model, 32)));
    if (is_listed("outer") || is_listed("outer.index"))
        check_object("outer", strcpy(name, hex(commons.round[commons.r].model + 32, 32)));
    return kept;
}

/* -- Units, computed again -- */

/* Compares a step with the one that these sums of its units give. `peaks` has each tensor's largest magnitudes. */
static void check_sum(const struct public_round *next, const int16_t *sums, uint64_t (*peaks)[UNITS])
{
    size_t tensors = run.exponents.left, units = (size_t)count_slots(next->counted);
    uint8_t *step = allocate(6 + 2 * tensors + outer.count), *element = step + 6 + 2 * tensors, root_hash[32];
    step[0] = 1;
    step[1] = (uint8_t)units;
    write_little(step + 2, tensors, 4);
    for (size_t i = 0; i < tensors; i++) {
        const int16_t *sum = sums + trained.tensor[i].at;
        int shift = 0;
        for (size_t j = 0; j < outer.size[i]; j++)
            while (abs(sum[j]) > 127 << shift) shift++;
        for (size_t j = 0; j < outer.size[i]; j++)
            *element++ = (uint8_t)(int)nearest((float)sum[j] / (float)(1 << shift));
        sort(peaks[i], units, sizeof **peaks, compare_numbers);
        step[6 + 2 * i] = (uint8_t)shift;
        step[7 + 2 * i] = (uint8_t)peaks[i][units / 2];
    }
    part_hash(step, (size_t)(element - step), root_hash);
    at("the step of round %llu", (unsigned long long)part.from.round + 1);
    if (memcmp(root_hash, next->step, 32)) wrong("it isn't the sum of its units");
    printf("The round's step is the sum of its units.\n");
    free(step);
}

/* Trains a unit from the parameters `start`. Returns its update, or 0 if it was counted with another result. */
static int8_t *replay_unit(uint64_t r, int unit, const float *start)
{
    uint64_t steps = (uint64_t)settings.steps, bits;
    struct steps clock = {commons.round[r].trained * steps, commons.round[r].rounds * steps, steps, run.ramp};
    uint8_t result[RESULT], (*hashes)[32] = allocate(32 * run.exponents.left);
    for (int i = 0; i < trained.tensors; start += outer.size[i++]) {
        const struct tensor *tensor = trained.tensor + i;
        if (outer.size[i] != (size_t)tensor->rows * (size_t)tensor->columns) wrong("its parameters aren't its model's");
        memcpy(trained.now + tensor->at, start, outer.size[i] * sizeof *start);
    }
    memcpy(trained.before, trained.now, trained.size * sizeof *trained.now);
    memcpy(part.from.bytes, commons.round[r].model + 64, run.exponents.left);
    part.from.round = r;
    part.commit.slot = unit;
    double loss = train_part(unit ? "the guests" : "the stewards", clock, steps, model.batch, result);
    int8_t *update = make_update(hashes);
    tree_root(hashes, run.exponents.left, 0, result);
    free(hashes);
    memcpy(&bits, &loss, 8);
    write_little(result + 32, bits, 8);
    if (!contradicts(r, unit, result)) {
        printf("The same bits: its update has the hash %s.\n", hex(result, 8));
        return update;
    }
    free(update);
    return 0;
}

static void replay_units(uint64_t r, uint64_t units, const float *start)
{
    const struct public_round *next = commons.round + r + 1;
    struct bytes base = {0, 0};
    int right = 0;
    at("round %llu", (unsigned long long)r + 1);
    check_replayable("a guest");
    if (run.has_base && model.rank) base = read_part(run.base, 0);
    at("the run's description");
    build_model(base, outer.count);
    start_work(model.batch);
    load_text(r, model.batch);
    int16_t *sums = allocate(trained.size * sizeof *sums);
    uint64_t(*peaks)[UNITS] = allocate(run.exponents.left * sizeof *peaks);
    for (int unit = 0; unit < UNITS; unit++) {
        if (!(units >> unit & 1)) continue;
        int8_t *update = replay_unit(r, unit, start);
        if (!update && !commons.round[r].is_void) wrong("the counted result isn't what this work gives");
        if (!update) {
            printf("Other bits: the counted result was wrong. The round is void, so the model doesn't hold it.\n");
            continue;
        }
        for (int i = 0; i < trained.tensors; i++)
            for (size_t j = trained.tensor[i].at; j < trained.tensor[i].at + outer.size[i]; j++) {
                sums[j] = (int16_t)(sums[j] + update[j]);
                if ((uint64_t)abs(update[j]) > peaks[i][right]) peaks[i][right] = (uint64_t)abs(update[j]);
            }
        free(update);
        right++;
    }
    if (right == count_slots(next->counted) && next->back == NONE) check_sum(next, sums, peaks);
}

/* -- What it says -- */

static int compare_payments(const void *a, const void *b)
{
    const struct payment *first = a, *second = b;
    return compare_ids(a, b) ? compare_ids(a, b) : order_of(first->round, second->round);
}

static void tell_credit(void)
{
    struct payment *all = commons.payment;
    size_t count = 0;
    for (size_t i = 0; i < commons.payments; i++)
        if (i >= commons.round[all[i].round].cancelled[all[i].unit]) all[count++] = all[i];
    sort(all, count, sizeof *all, compare_payments);
    for (size_t first = 0, end = 0; first < count; first = end) {
        uint64_t credit = 0;
        for (; end < count && !compare_ids(all + first, all + end); end++) credit += all[end].amount;
        printf("  %-15s (%s) trained in %s (%llu to %llu), and has credit for %s.\n", all[end - 1].name,
               hex(all[first].id, 4), plural(end - first, "round"), (unsigned long long)all[first].round + 1,
               (unsigned long long)all[end - 1].round + 1, plural(credit, "token"));
    }
}

static void tell_public_story(void)
{
    static const char *const ends[] = {"is done", "was stopped", "diverged"};
    const struct public_round *last = commons.round + commons.r;
    const struct person *maker = find_person(run.maker);
    struct bytes model_field = run.model;
    uint64_t void_rounds = 0;
    take(&model_field, 1);
    printf("\nProven, by signatures:\n");
    printf("  %s of the public mesh %s (%s) started the run %s (%s) on %s.\n", maker ? maker->name : hex(run.maker, 4),
           mesh.name, hex(mesh.id, 4), run.name.left ? plain(run.name) : "without a name", hex(run.id, 4),
           date(run.made));
    printf("  It teaches the model %s on the text with the hash %s.\n", plain(take_slice(&model_field)),
           hex(run.dataset, 8));
    tell_origin();
    printf("  Its stewards are");
    for (int i = 0; i < commons.stewards.count; i++)
        printf(" %s (%s)%s", find_person(commons.stewards.id[i])->name, hex(commons.stewards.id[i], 4),
               i + 1 < commons.stewards.count ? "," : ".\n");
    if (commons.vouches) printf("  They have vouched for %s.\n", plural(commons.vouches, "guest"));
    tell_credit();
    for (uint64_t r = 0; r < commons.r; r++) void_rounds += (uint64_t)commons.round[r].is_void;
    printf("  A quorum agreed on each of %s, and each manifest follows from the reports.\n",
           plural(history.size - 1, "decision"));
    printf("  Of %s, %llu became void, and the model has trained %llu of %llu. ", plural(commons.r, "round"),
           (unsigned long long)void_rounds, (unsigned long long)last->trained, (unsigned long long)last->rounds);
    printf("The run %s%s.\n", last->stage == TRAINING ? "goes on" : ends[last->ending],
           last->stage == SETTLING ? ", but its last rounds can still become void" : "");
    printf("  The parameters have the hash %s.%s\n", hex(last->model, 8),
           commons.has_objects ? " The steps lead to them, and the file `latest` holds them." : "");
    tell_claims();
    printf("  Guests choose their own names, and only the stewards saw their addresses.\n");
    if (is_listed("model.gguf")) printf("  That model.gguf holds these parameters: 'mycel record verify' checks it.\n");
}

/* The round to replay, from 0: the wanted one, or the newest that the model holds. NONE: it counted no such unit. */
static uint64_t choose_units(uint64_t *units)
{
    uint64_t r = wanted_round ? wanted_round - 1 : commons.round[commons.r].below;
    while (!wanted_round && r != NONE && !commons.round[r + 1].counted) r = commons.round[r].below;
    *units = r < commons.r ? commons.round[r + 1].counted : 0;
    while (!wanted_round && *units & (*units - 1)) *units &= *units - 1;
    if (wanted_round && !wants_whole_round) *units &= wanted_slot < UNITS ? (uint64_t)1 << wanted_slot : 0;
    return *units ? r : NONE;
}

static void check_public_run(void)
{
    read_stewards();
    check_public_decisions();
    commons.has_objects = find_object(run.params) || is_listed("latest") || is_listed("model.gguf");
    if (commons.has_objects) {
        need_object(run.params);
        need_object(run.dataset);
    }
    if (commons.has_objects && run.has_base) need_object(run.base);
    read_shard_list();
    for (uint64_t r = 0; r < commons.r && commons.has_objects; r++)
        for (uint64_t i = 0; i < run.shards.width && commons.round[r + 1].counted; i++) need_object(round_shard(r, i));
    check_objects();
    uint64_t units, r = choose_units(&units), wrong_round = commons.round[commons.r].wrong;
    uint64_t unchecked = commons.round[commons.r].unchecked;
    int is_result = wrong_round == NONE && !unchecked;
    FILE *exported = file_find("model.gguf");
    if (exported) fclose(exported);
    if (exported && !is_listed("model.gguf") && is_result) {
        at("model.gguf");
        wrong("it isn't listed");
    }
    const float *start = commons.has_objects ? check_steps(r) : 0;
    tell_public_story();
    if (start && (wanted_round || is_result)) replay_units(r, units, start);
    at("the model");
    if (wrong_round != NONE) wrong("it holds wrong work from round %llu on", (unsigned long long)wrong_round + 1);
    if (unchecked) wrong("a unit of round %llu rests on excluded guests alone", (unsigned long long)unchecked);
    at("any work");
    if (!commons.has_objects)
        unable("the record has no parameters to start from; it may be exported with --no-objects");
    if (!start) unable(wanted_round ? "the run counted no such unit" : "the model holds no unit yet");
}

/* ---- 17  The program ------------------------------------------------------------------------------------------------
 *
 * It first checks its own arithmetic. The charter's version then says which kind of record it reads.
 */

/* Does the compiler keep the rules of arithmetic? `volatile` hides the numbers from it until the program runs. */
static void check_compiler(void)
{
    volatile float a = 1 + 0x1p-12f, b = -(1 + 0x1p-11f), one = 1 + 0x1p-23f, less = 0x1p-24f - 0x1p-47f,
                   tiny = 0x1p-126f;
    at("this program's arithmetic");
    if (a * a + b != 0) wrong("the compiler joins a product and a sum; build it with -ffp-contract=off");
    if (fuse(a, a, b) != 0x1p-24f) wrong("its fma rounds the product");
    if (fuse(one, less, one) != one) wrong("its fma rounds the sum twice");
    if (tiny * 0.5f == 0) wrong("small numbers become 0; build it without -ffast-math");
    if (root(2) != 0x1.6a09e6p+0f || exponential(1) != 0x1.5bf0a8p+1f)
        wrong("the compiler changes it; build it without -ffast-math");
}

#ifndef AUDIT_WITHOUT_MAIN
int main(int count, char **words)
{
    for (; count > 2 && witness_count < WITNESSES && !strcmp(words[1], "--witness"); count -= 2, words += 2)
        witnesses[witness_count++] = words[2];
    const char *end = count > 1 ? strrchr(words[1], '.') : 0;
    char more;
    check_compiler();
    curve_start();
    if (count > 1 && count < 4 && !witness_count && end && !strcmp(end, ".json")) {
        check_receipt(words[1], words[2]);
        return EXIT_WHOLE;
    }
    if (count > 1) {
        record = words[1];
        is_public = has_public_charter();
    }
    if (count == 3 && is_public && sscanf(words[2], "%llu%c", &wanted_round, &more) == 1 && wanted_round)
        wants_whole_round = 1;
    else if (count == 3 && (sscanf(words[2], "%llu/%llu%c", &wanted_round, &wanted_slot, &more) != 2 || !wanted_round))
        count = 0;
    if (count < 2 || count > 3) {
        fprintf(stderr,
                "usage: audit [--witness KEY].. RECORD [ROUND/SLOT]\n"
                "       audit RECEIPT.json [REQUEST.json]\n\n"
                "Checks a record that 'mycel record export' wrote, then computes a trainer's part of a round again:\n"
                "the newest that can be, or that of ROUND and SLOT. Each witness must have cosigned the record.\n"
                "In a public run SLOT is a unit, and ROUND alone computes all its units and their step again.\n"
                "Or checks who signed the receipt of an answer.\n");
        return EXIT_UNABLE;
    }
    check_files();
    if (is_public) {
        check_public_run();
        return EXIT_WHOLE;
    }
    read_charter();
    read_people();
    read_checkpoint();
    read_description(next_entry());
    check_decisions();
    check_council();
    read_shard_list();
    check_objects();
    tell_story();
    at("the model");
    if (run.by_voters && court.wrong_from && !wanted_round)
        wrong("it holds wrong work from round %llu on", (unsigned long long)court.wrong_from);
    at("any work");
    if (run.step_rows) unable("a script's units are signed, not checked");
    if (!part.found && wanted_round) unable("nobody trained in slot %llu of round %llu", wanted_slot, wanted_round);
    if (!part.found) unable("the record has no parameters to start from; it may be exported with --no-objects");
    replay();
    return EXIT_WHOLE;
}
#endif
