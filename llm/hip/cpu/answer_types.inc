// Integers, scales and minimums of a frozen matrix's blocks of 32, in the file's format (llm/hip/weight.c has the
// layouts). Included by answer.inc.

INLINE bytes read_bytes(const uint8_t *p)
{
    bytes b;
    memcpy(&b, p, sizeof b);
    return b;
}

INLINE floats read_floats(const float *p)
{
    floats f;
    memcpy(&f, p, sizeof f);
    return f;
}

// Unpacks 16 bytes of 4-bit integers: the low nibbles, then the high ones.
INLINE bytes read_nibbles(const uint8_t *p)
{
#if defined(__AVX2__)
    const __m256i twice = _mm256_broadcastsi128_si256(_mm_loadu_si128((const __m128i *)(const void *)p));
    return (bytes)_mm256_srlv_epi32(twice, _mm256_setr_epi32(0, 0, 0, 0, 4, 4, 4, 4)) & 15;
#else
    bytes b;
    memcpy(&b, p, 16);
    memcpy((char *)&b + 16, p, 16);
    const bytes low = b & 15, high = b >> 4;
    memcpy((char *)&b, &low, 16);
    memcpy((char *)&b + 16, &high, 16);
    return b;
#endif
}

// Expands the 32 bits of four bytes to bytes: 16 for a set bit.
INLINE bytes read_fifth(const uint8_t *p)
{
    const bytes bit = {1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128,
                       1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
    uint32_t word;
    memcpy(&word, p, sizeof word);
    const bytes all = (bytes)((ints){0} + (int32_t)word);
    const bytes spread = __builtin_shufflevector(all, all, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 1, 1, 1, 18, 18, 18,
                                                 18, 18, 18, 18, 18, 19, 19, 19, 19, 19, 19, 19, 19);
    return (bytes)((spread & bit) == bit) & 16;
}

// Looks up codes in a table of 16 values.
INLINE bytes pick_values(bytes which, const int8_t values[16])
{
#if defined(__AVX2__)
    const __m256i all = _mm256_broadcastsi128_si256(_mm_loadu_si128((const __m128i *)(const void *)values));
    return (bytes)_mm256_shuffle_epi8(all, (__m256i)which);
#else
    bytes b;
    for (size_t i = 0; i < sizeof b; i++) b[i] = (uint8_t)values[which[i]];
    return b;
#endif
}

INLINE bytes read_values(const uint8_t *p, const int8_t values[16])
{
    return pick_values(read_nibbles(p), values);
}

// hip_weight_mxfp4 with an offset of 12, so that all are >= 0.
static const int8_t mxfp4_from_0[16] = {12, 13, 14, 15, 16, 18, 20, 24, 12, 11, 10, 9, 8, 6, 4, 0};

INLINE enum kind kind_of(enum hip_weight_type type)
{
    switch (type) {
    case HIP_WEIGHT_Q8_0:
    case HIP_WEIGHT_IQ4_NL:
    case HIP_WEIGHT_IQ4_XS: return LARGE;
    case HIP_WEIGHT_Q3_K:
    case HIP_WEIGHT_Q6_K: return SCALED;
    case HIP_WEIGHT_MXFP4:
    case HIP_WEIGHT_Q5_0:
    case HIP_WEIGHT_Q5_1:
    case HIP_WEIGHT_Q5_K: return MIDDLE;
    default: return SMALL;
    }
}

INLINE bool has_least(enum hip_weight_type type)
{
    return type == HIP_WEIGHT_Q4_1 || type == HIP_WEIGHT_Q5_1 || type == HIP_WEIGHT_Q4_K || type == HIP_WEIGHT_Q5_K;
}

// Offset of a type's stored integers.
INLINE int32_t shift_of(enum hip_weight_type type)
{
    return type == HIP_WEIGHT_Q4_0 ? 8 : type == HIP_WEIGHT_Q5_0 ? 16 : type == HIP_WEIGHT_MXFP4 ? 12 : 0;
}

// Bytes per block in the file.
enum {
    MXFP4 = 17,
    Q4_0 = 18,
    IQ4_NL = 18,
    Q4_1 = 20,
    Q5_0 = 22,
    Q5_1 = 24,
    Q8_0 = 34,
    Q3_K = 110,
    IQ4_XS = 136,
    Q4_K = 144,
    Q5_K = 176,
    Q6_K = 210
};

// The integers of block `b` of a row, in the order of their columns.
INLINE bytes block_bytes(enum hip_weight_type type, const uint8_t *row, size_t b)
{
    const size_t whole = b / 8, part = b % 8;
    switch (type) {
    case HIP_WEIGHT_Q4_0: return read_nibbles(row + b * Q4_0 + 2);
    case HIP_WEIGHT_Q4_1: return read_nibbles(row + b * Q4_1 + 4);
    case HIP_WEIGHT_Q5_0: return read_nibbles(row + b * Q5_0 + 6) | read_fifth(row + b * Q5_0 + 2);
    case HIP_WEIGHT_Q5_1: return read_nibbles(row + b * Q5_1 + 8) | read_fifth(row + b * Q5_1 + 4);
    case HIP_WEIGHT_Q8_0: return read_bytes(row + b * Q8_0 + 2);
    case HIP_WEIGHT_IQ4_NL: return read_values(row + b * IQ4_NL + 2, hip_weight_iq4);
    case HIP_WEIGHT_MXFP4: return read_values(row + b * MXFP4 + 1, mxfp4_from_0);
    case HIP_WEIGHT_IQ4_XS: return read_values(row + whole * IQ4_XS + 8 + 16 * part, hip_weight_iq4);
    case HIP_WEIGHT_Q5_K: {
        const bytes two = read_bytes(row + whole * Q5_K + 48 + 32 * (part / 2));
        const bytes high = read_bytes(row + whole * Q5_K + 16) >> (uint8_t)part & 1;
        return (part % 2 ? two >> 4 : two & 15) | high << 4;
    }
    case HIP_WEIGHT_Q3_K: {
        const bytes low = read_bytes(row + whole * Q3_K + 32 + 32 * (part / 4)) >> (uint8_t)(2 * (part % 4)) & 3;
        return (low | (read_bytes(row + whole * Q3_K) >> (uint8_t)part & 1) << 2) - 4;
    }
    case HIP_WEIGHT_Q4_K: {
        const bytes two = read_bytes(row + whole * Q4_K + 16 + 32 * (part / 2));
        return part % 2 ? two >> 4 : two & 15;
    }
    default: {
        const bytes low = read_bytes(row + whole * Q6_K + 64 * (part / 4) + 32 * (part % 2));
        const bytes high = read_bytes(row + whole * Q6_K + 128 + 32 * (part / 4));
        const uint8_t up = (uint8_t)(2 * (part % 4));
        return ((part % 4 < 2 ? low & 15 : low >> 4) | (high >> up & 3) << 4) - 32;
    }
    }
}

// Whether a block is 16 bytes with the first columns in the low nibbles and the others in the high ones.
INLINE bool has_halves(enum hip_weight_type type)
{
    return type == HIP_WEIGHT_Q4_0 || type == HIP_WEIGHT_Q4_1 || type == HIP_WEIGHT_IQ4_NL ||
           type == HIP_WEIGHT_IQ4_XS || type == HIP_WEIGHT_MXFP4;
}

INLINE const uint8_t *halves_of(enum hip_weight_type type, const uint8_t *row, size_t b)
{
    switch (type) {
    case HIP_WEIGHT_Q4_0: return row + b * Q4_0 + 2;
    case HIP_WEIGHT_Q4_1: return row + b * Q4_1 + 4;
    case HIP_WEIGHT_IQ4_NL: return row + b * IQ4_NL + 2;
    case HIP_WEIGHT_MXFP4: return row + b * MXFP4 + 1;
    default: return row + b / 8 * IQ4_XS + 8 + 16 * (b % 8);
    }
}

// Value of a 4-bit code.
INLINE bytes half_values(enum hip_weight_type type, bytes half)
{
    if (type == HIP_WEIGHT_Q4_0 || type == HIP_WEIGHT_Q4_1) return half;
    return pick_values(half, type == HIP_WEIGHT_MXFP4 ? mxfp4_from_0 : hip_weight_iq4);
}

#define EACH_ROW(F) F(0), F(1), F(2), F(3), F(4), F(5), F(6), F(7)

// Scales and minimums of a superblock's eight parts, for eight rows.
struct whole {
    floats scale, least;
    // One byte each. Q4_K, Q5_K: scales of the first four parts, of the others, then the minimums in the same order.
    // Q3_K, Q6_K: scales of the 16 halves. IQ4_XS: the lower four bits of each scale, and the upper two.
    ints words[4];
};

INLINE bool has_whole(enum hip_weight_type type)
{
    return type == HIP_WEIGHT_Q4_K || type == HIP_WEIGHT_Q5_K || type == HIP_WEIGHT_IQ4_XS || kind_of(type) == SCALED;
}

INLINE int32_t word_at(const uint8_t *p)
{
    int32_t word;
    memcpy(&word, p, sizeof word);
    return word;
}

INLINE ints words_at(const uint8_t *const rows[ANSWER_LANES], size_t at)
{
#define WORD(i) word_at(rows[i] + at)
    return (ints){EACH_ROW(WORD)};
#undef WORD
}

INLINE void read_whole(enum hip_weight_type type, const uint8_t *const rows[ANSWER_LANES], size_t block,
                       struct whole *out)
{
    if (type == HIP_WEIGHT_Q6_K) {
        const size_t at = block * Q6_K + 192;
        out->scale = row_halves(rows, at + 14).second;
        for (size_t i = 0; i < 4; i++) out->words[i] = words_at(rows, at + 4 * i);
    } else if (type == HIP_WEIGHT_Q3_K) {
        const size_t at = block * Q3_K + 96;
        const ints low[2] = {words_at(rows, at), words_at(rows, at + 4)}, high = words_at(rows, at + 8);
        out->scale = row_halves(rows, at + 10).second;
        for (int i = 0; i < 4; i++) {
            const ints four = (low[i % 2] >> 4 * (i / 2) & 0x0f0f0f0f) | (high >> 2 * i & 0x03030303) << 4;
            out->words[i] = (ints)((bytes)four - 32);
        }
    } else if (type == HIP_WEIGHT_IQ4_XS) {
        const size_t at = block * IQ4_XS;
        out->scale = row_halves(rows, at).first;
        out->words[0] = words_at(rows, at + 4);
        out->words[1] = words_at(rows, at) >> 16;
    } else {
        const size_t at = block * (type == HIP_WEIGHT_Q4_K ? Q4_K : Q5_K);
        const ints a = words_at(rows, at + 4), b = words_at(rows, at + 8), c = words_at(rows, at + 12);
        const struct two two = row_halves(rows, at);
        out->scale = two.first;
        out->least = -two.second;
        out->words[0] = a & 0x3f3f3f3f;
        out->words[1] = (c & 0x0f0f0f0f) | (a >> 2 & 0x30303030);
        out->words[2] = b & 0x3f3f3f3f;
        out->words[3] = (c >> 4 & 0x0f0f0f0f) | (b >> 2 & 0x30303030);
    }
}

// Scales and minimums of block `b` of eight rows; `of` is the result of read_whole for its superblock.
INLINE void block_scales(enum hip_weight_type type, const uint8_t *const rows[ANSWER_LANES], size_t b,
                         const struct whole *of, floats *scale, floats *least)
{
    const int part = (int)(b % 8);
    switch (type) {
    case HIP_WEIGHT_Q4_0: *scale = row_halves(rows, b * Q4_0).first; return;
    case HIP_WEIGHT_Q5_0: *scale = row_halves(rows, b * Q5_0).first; return;
    case HIP_WEIGHT_Q8_0: *scale = row_halves(rows, b * Q8_0).first; return;
    case HIP_WEIGHT_IQ4_NL: *scale = row_halves(rows, b * IQ4_NL).first; return;
    case HIP_WEIGHT_Q6_K:
    case HIP_WEIGHT_Q3_K: *scale = of->scale; return;
    case HIP_WEIGHT_Q4_1:
    case HIP_WEIGHT_Q5_1: {
        const struct two two = row_halves(rows, b * (type == HIP_WEIGHT_Q4_1 ? Q4_1 : Q5_1));
        *scale = two.first, *least = two.second;
        return;
    }
    case HIP_WEIGHT_MXFP4: {
#define POWER(i) rows[i][b * MXFP4]
        const ints power = {EACH_ROW(POWER)}, few = power < 2, small = (ints){0} + 0x00200000;
#undef POWER
        *scale = (floats)((few & small << (power & 1)) | (~few & (power - 1) << 23));
        return;
    }
    case HIP_WEIGHT_IQ4_XS: {
        const ints scales = (of->words[0] >> 4 * part & 15) | (of->words[1] >> 2 * part & 3) << 4;
        *scale = of->scale * __builtin_convertvector(scales - 32, floats);
        return;
    }
    default: {
        const int shift = 8 * (part % 4);
        *scale = of->scale * __builtin_convertvector(of->words[part / 4] >> shift & 63, floats);
        *least = of->least * __builtin_convertvector(of->words[2 + part / 4] >> shift & 63, floats);
        return;
    }
    }
}

// Scales of a part's halves, for types that have them: 16 bits each.
INLINE ints half_scales(const struct whole *of, size_t b)
{
    const ints two = of->words[b % 8 / 2] >> 16 * (int)(b % 2);
    return (two << 24 >> 24 & 0xffff) | (two << 16 >> 8 & (int32_t)0xffff0000);
}
