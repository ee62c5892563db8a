// Block coder of float_pack.h in the compiler's vectors. The including file defines `bytes_vector`, of 16 or 32 bytes,
// and for it lane_bits (a bit for each true lane), lane_sum, lane_max and reverse_bits.
#include <string.h>

#define ALWAYS_INLINE static inline __attribute__((always_inline))
#define UNROLLED      _Pragma("GCC unroll 16")

typedef uint16_t halves_vector __attribute__((vector_size(sizeof(bytes_vector)), aligned(1)));
typedef uint32_t words_vector __attribute__((vector_size(sizeof(bytes_vector)), aligned(1)));
typedef float floats_vector __attribute__((vector_size(sizeof(bytes_vector)), aligned(1)));

enum {
    LANES = sizeof(bytes_vector),
    PLANE_VECTORS = FLOAT_BLOCK / LANES,
    WORD_VECTORS = 4 * PLANE_VECTORS,  // of a block of 32-bit words
    ROW_BYTES = FLOAT_BLOCK / 8,       // a bit of each place
    ROW_VECTORS = ROW_BYTES / LANES,
    MODE_CODES = 32,  // a plane's first byte, plus the bits of a code
    ESCAPE_GROUP = 64,
    GAP_BYTES = 128,
    PREFETCH_BYTES = 2048,
    BIAS_DIFFERENCE = 1023 - 127,
};
enum { BLOCK_USED = 1, BLOCK_HAS_ZEROS = 2, BLOCK_SCALED = 4 };

union plane {
    _Alignas(LANES) uint8_t at[FLOAT_BLOCK];
    bytes_vector vectors[PLANE_VECTORS];
};

union block_words {
    _Alignas(LANES) uint32_t at[FLOAT_BLOCK];
    words_vector vectors[WORD_VECTORS];
};

ALWAYS_INLINE bytes_vector lanes_larger(bytes_vector a, bytes_vector b)
{
    const bytes_vector is_first = (bytes_vector)(a > b);
    return (a & is_first) | (b & ~is_first);
}

ALWAYS_INLINE bool has_bits(bytes_vector v)
{
    return lane_bits((bytes_vector)(v != 0)) != 0;
}

// ---- planes ----

// The number of bytes that a code of so many bits can't hold.
ALWAYS_INLINE uint32_t count_escapes(const union plane *p, uint32_t bits)
{
    bytes_vector counts = {0};
    UNROLLED
    for (size_t i = 0; i < PLANE_VECTORS; i++) counts -= (bytes_vector)(p->vectors[i] >= (uint8_t)((1 << bits) - 1));
    return lane_sum(counts);
}

// A bit for each of these among the ESCAPE_GROUP places from `first` on.
ALWAYS_INLINE uint64_t find_escapes(const union plane *p, size_t first, uint32_t bits)
{
    uint64_t found = 0;
    UNROLLED
    for (size_t i = 0; i < ESCAPE_GROUP / LANES; i++)
        found |= lane_bits((bytes_vector)(p->vectors[first / LANES + i] >= (uint8_t)((1 << bits) - 1))) << i * LANES;
    return found;
}

// The place of a field of `size` bits in a code of `bits`, and among the packed vectors.
struct code_field {
    uint32_t in_code, in_byte;  // shifts
    size_t vector;
    uint8_t mask;  // 0: the code has no such field
};

ALWAYS_INLINE struct code_field code_field_of(uint32_t bits, uint32_t size, size_t vector)
{
    const uint32_t before = bits & ~(2 * size - 1), first_bit = (uint32_t)(vector / ROW_VECTORS) * size;
    if (!(bits & size)) return (struct code_field){0};
    return (struct code_field){.in_code = before,
                               .in_byte = first_bit % 8,
                               .vector = (size_t)(before + first_bit / 8) * ROW_VECTORS + vector % ROW_VECTORS,
                               .mask = (uint8_t)((1 << size) - 1)};
}

ALWAYS_INLINE uint8_t *write_codes(const union plane *restrict p, uint32_t bits, uint8_t *restrict out)
{
    bytes_vector packed[PLANE_VECTORS] = {0};
    *out++ = (uint8_t)(MODE_CODES + bits);
    UNROLLED
    for (size_t i = 0; i < PLANE_VECTORS; i++) {
        const bytes_vector code = p->vectors[i] | (bytes_vector)(p->vectors[i] >= (uint8_t)((1 << bits) - 1));
        UNROLLED
        for (uint32_t power = 0; power < 3; power++) {
            const struct code_field f = code_field_of(bits, 1u << power, i);
            const bytes_vector field = (bytes_vector)((halves_vector)code >> f.in_code) & f.mask;
            packed[f.vector] |= (bytes_vector)((halves_vector)field << f.in_byte);
        }
    }
    memcpy(out, packed, (size_t)bits * ROW_BYTES);
    out += (size_t)bits * ROW_BYTES;
    for (size_t first = 0; first < FLOAT_BLOCK; first += ESCAPE_GROUP)
        for (uint64_t left = find_escapes(p, first, bits); left; left &= left - 1)
            *out++ = p->at[first + (size_t)__builtin_ctzll(left)];
    return out;
}

ALWAYS_INLINE const uint8_t *read_codes(union plane *restrict p, uint32_t bits, const uint8_t *restrict in)
{
    UNROLLED
    for (size_t i = 0; i < PLANE_VECTORS; i++) {
        bytes_vector code = {0};
        UNROLLED
        for (uint32_t power = 0; power < 3; power++) {
            const struct code_field f = code_field_of(bits, 1u << power, i);
            const bytes_vector field = (bytes_vector)(((const halves_vector *)in)[f.vector] >> f.in_byte) & f.mask;
            code |= (bytes_vector)((halves_vector)field << f.in_code);
        }
        p->vectors[i] = code;
    }
    in += (size_t)bits * ROW_BYTES;
    for (size_t first = 0; first < FLOAT_BLOCK; first += ESCAPE_GROUP)
        for (uint64_t left = find_escapes(p, first, bits); left; left &= left - 1)
            p->at[first + (size_t)__builtin_ctzll(left)] = *in++;
    return in;
}

ALWAYS_INLINE uint8_t *write_pairs(const union plane *p, uint32_t count, uint8_t *out)
{
    *out++ = (uint8_t)count;
    for (size_t first = 0; count && first < FLOAT_BLOCK; first += ESCAPE_GROUP)
        for (uint64_t left = find_escapes(p, first, 1); left; left &= left - 1) {
            const size_t place = first + (size_t)__builtin_ctzll(left);
            *out++ = (uint8_t)place;
            *out++ = p->at[place];
        }
    return out;
}

// An escape counts as 1.25 bytes, since it takes far more time than a code.
ALWAYS_INLINE uint32_t cost_of_codes(const union plane *p, uint32_t bits)
{
    return bits * ROW_BYTES + count_escapes(p, bits) * 5 / 4;
}

static uint8_t *write_plane(const union plane *restrict p, uint8_t *restrict out)
{
    uint32_t best = 8, least_cost = FLOAT_BLOCK - ROW_BYTES / 2;
    const bool looks_random = count_escapes(p, 6) > FLOAT_BLOCK / 2;
    if (!looks_random) {
        const uint32_t used = count_escapes(p, 1);
        if (used < MODE_CODES) return write_pairs(p, used, out);
        UNROLLED
        for (uint32_t bits = 1; bits <= 6; bits++) {
            if (bits == 5) continue;
            const uint32_t cost = cost_of_codes(p, bits);
            best = cost < least_cost ? bits : best;
            least_cost = cost < least_cost ? cost : least_cost;
        }
    }
    switch (best) {
    case 1: return write_codes(p, 1, out);
    case 2: return write_codes(p, 2, out);
    case 3: return write_codes(p, 3, out);
    case 4: return write_codes(p, 4, out);
    case 6: return write_codes(p, 6, out);
    default: *out++ = MODE_CODES + 8;
    }
    memcpy(out, p, sizeof *p);
    return out + sizeof *p;
}

// NULL: it is malformed.
static const uint8_t *read_plane(union plane *restrict p, const uint8_t *restrict in)
{
    const uint8_t mode = *in++;
    switch (mode) {
    case MODE_CODES + 1: return read_codes(p, 1, in);
    case MODE_CODES + 2: return read_codes(p, 2, in);
    case MODE_CODES + 3: return read_codes(p, 3, in);
    case MODE_CODES + 4: return read_codes(p, 4, in);
    case MODE_CODES + 6: return read_codes(p, 6, in);
    case MODE_CODES + 8: memcpy(p, in, sizeof *p); return in + sizeof *p;
    default: break;
    }
    if (mode >= MODE_CODES) return NULL;
    memset(p, 0, sizeof *p);
    for (size_t i = 0; i < mode; i++, in += 2) p->at[in[0]] = in[1];
    return in;
}

// ---- floats as planes. No byte leaves its lane of 32 bits, so vectors of any length give the same order ----

struct vector_pair {
    halves_vector low, high;
};

// Each of these two is its own inverse.
ALWAYS_INLINE struct vector_pair transpose_bytes(halves_vector a, halves_vector b)
{
    return (struct vector_pair){(a & 0xff) | b << 8, a >> 8 | (b & 0xff00)};
}

ALWAYS_INLINE struct vector_pair transpose_halves(halves_vector first, halves_vector second)
{
    const words_vector a = (words_vector)first, b = (words_vector)second;
    return (struct vector_pair){(halves_vector)((a & 0xffff) | b << 16), (halves_vector)(a >> 16 | (b & 0xffff0000))};
}

// Writes the vector `i` of two planes. The sign moves below the digits, so that the exponent fills a byte.
ALWAYS_INLINE void split_pair(halves_vector a, halves_vector b, bool has_sign, union plane *planes, size_t i)
{
    const struct vector_pair bytes =
        has_sign ? transpose_bytes(a << 1 | a >> 15, b << 1 | b >> 15) : transpose_bytes(a, b);
    planes[0].vectors[i] = (bytes_vector)bytes.high;
    planes[1].vectors[i] = (bytes_vector)bytes.low;
}

ALWAYS_INLINE struct vector_pair join_pair(const union plane *planes, size_t i, bool has_sign)
{
    const struct vector_pair v =
        transpose_bytes((halves_vector)planes[1].vectors[i], (halves_vector)planes[0].vectors[i]);
    return has_sign ? (struct vector_pair){v.low >> 1 | v.low << 15, v.high >> 1 | v.high << 15} : v;
}

ALWAYS_INLINE void split_words(const halves_vector *restrict in, bool has_sign, union plane *restrict planes)
{
    for (size_t i = 0, quarter = PLANE_VECTORS; i < quarter; i++) {
        const struct vector_pair even = transpose_halves(in[i], in[i + 2 * quarter]);
        const struct vector_pair odd = transpose_halves(in[i + quarter], in[i + 3 * quarter]);
        split_pair(even.high, odd.high, has_sign, planes, i);
        split_pair(even.low, odd.low, false, planes + 2, i);
    }
}

ALWAYS_INLINE void join_words(const union plane *restrict planes, bool has_sign, halves_vector *restrict out)
{
    for (size_t i = 0, quarter = PLANE_VECTORS; i < quarter; i++) {
        const struct vector_pair upper = join_pair(planes, i, has_sign), lower = join_pair(planes + 2, i, false);
        const struct vector_pair even = transpose_halves(lower.low, upper.low);
        const struct vector_pair odd = transpose_halves(lower.high, upper.high);
        out[i] = even.low;
        out[i + quarter] = odd.low;
        out[i + 2 * quarter] = even.high;
        out[i + 3 * quarter] = odd.high;
    }
}

ALWAYS_INLINE void reverse_plane(union plane *p)
{
    UNROLLED
    for (size_t i = 0; i < PLANE_VECTORS; i++) p->vectors[i] = reverse_bits(p->vectors[i]);
}

// ---- exponents ----

// Replaces the exponents by their codes, and returns the base.
ALWAYS_INLINE uint8_t encode_exponents(union plane *p, uint8_t *flags)
{
    bytes_vector largest = {0};
    for (size_t i = 0; i < PLANE_VECTORS; i++) largest = lanes_larger(largest, p->vectors[i]);
    uint8_t base = lane_max(largest), keeps_zeros = 0;
    if (base < UINT8_MAX && count_escapes(p, 1) < FLOAT_BLOCK - FLOAT_BLOCK / 16) {
        *flags |= BLOCK_HAS_ZEROS;
        keeps_zeros = UINT8_MAX;
        base++;
    }
    for (size_t i = 0; i < PLANE_VECTORS; i++)
        p->vectors[i] = (base - p->vectors[i]) & ~((bytes_vector)(p->vectors[i] == 0) & keeps_zeros);
    return base;
}

ALWAYS_INLINE void decode_exponents(union plane *p, uint8_t base, uint8_t flags)
{
    const uint8_t keeps_zeros = flags & BLOCK_HAS_ZEROS ? UINT8_MAX : 0;
    for (size_t i = 0; i < PLANE_VECTORS; i++)
        p->vectors[i] = (base - p->vectors[i]) & ~((bytes_vector)(p->vectors[i] == 0) & keeps_zeros);
}

// ---- scaled floats ----

struct scaled_floats {
    words_vector upper, distance;
};

ALWAYS_INLINE struct scaled_floats scale_up(words_vector bits, float divisor)
{
    const words_vector upper = ((words_vector)((floats_vector)bits * divisor) + 0x80) & 0xffffff00;
    const words_vector distance = bits - (words_vector)((floats_vector)upper * (1.0f / divisor));
    return (struct scaled_floats){upper, distance << 1 ^ -(distance >> 31)};
}

// In a sample, many more floats have a short distance than a last byte of zero.
static bool looks_divided(const words_vector *in, uint32_t divisor)
{
    bytes_vector near = {0}, short_already = {0};
    for (size_t row = 0; row < WORD_VECTORS; row += (size_t)4 * ROW_VECTORS)
        for (size_t i = row; i < row + ROW_VECTORS; i++) {
            near -= (bytes_vector)(scale_up(in[i], (float)divisor).distance < 8);
            short_already -= (bytes_vector)((in[i] & 0xff) == 0);
        }
    return lane_sum(near) > lane_sum(short_already) + FLOAT_BLOCK / 6;
}

// False: a distance is too long, or a float isn't finite; processors differ in the products of NaN.
static bool scale_block_up(const words_vector *in, uint32_t divisor, union block_words *out, union plane *far)
{
    words_vector unfit = {0};
    memset(far, 0, sizeof *far);
    for (size_t i = 0; i < WORD_VECTORS; i++) {
        const struct scaled_floats s = scale_up(in[i], (float)divisor);
        unfit |= s.distance >> 16 | (words_vector)((s.upper & 0x7f800000) == 0x7f800000);
        out->vectors[i] = s.upper | (s.distance & 0xff);
        far->vectors[i % PLANE_VECTORS] |= (bytes_vector)(s.distance >> 8 << (uint32_t)(i / PLANE_VECTORS * 8));
    }
    return !has_bits((bytes_vector)unfit);
}

static void scale_block_down(words_vector *words, uint32_t divisor, const union plane *far)
{
    const float factor = 1.0f / (float)divisor;
    for (size_t i = 0; i < WORD_VECTORS; i++) {
        const words_vector upper = (words_vector)far->vectors[i % PLANE_VECTORS] >> (uint32_t)(i / PLANE_VECTORS * 8);
        const words_vector distance = (words[i] & 0xff) | (upper & 0xff) << 8;
        words[i] = (words_vector)((floats_vector)(words[i] & 0xffffff00) * factor) + (distance >> 1 ^ -(distance & 1));
    }
}

// ---- doubles ----

ALWAYS_INLINE uint32_t swap_zero_exponent(uint32_t exponent)
{
    return exponent == 0 || exponent == BIAS_DIFFERENCE ? exponent ^ BIAS_DIFFERENCE : exponent;
}

static void cut_doubles(const uint8_t *restrict in, uint32_t *restrict floats, uint32_t *restrict tails)
{
    for (size_t i = 0; i < FLOAT_BLOCK; i++) {
        uint32_t low, high;
        memcpy(&low, in + 8 * i, sizeof low);
        memcpy(&high, in + 8 * i + 4, sizeof high);
        const uint32_t exponent = swap_zero_exponent(high >> 20 & 0x7ff) - BIAS_DIFFERENCE;
        floats[i] = (high & 0x80000000) | (exponent & 0xff) << 23 | (high & 0xfffff) << 3 | low >> 29;
        tails[i] = low << 3 | (exponent >> 8 & 7);
    }
}

static void restore_doubles(const uint32_t *restrict floats, const uint32_t *restrict tails, uint8_t *restrict out)
{
    for (size_t i = 0; i < FLOAT_BLOCK; i++) {
        const uint32_t exponent = (((floats[i] >> 23 & 0xff) | tails[i] << 8) + BIAS_DIFFERENCE) & 0x7ff;
        const uint32_t low = floats[i] << 29 | tails[i] >> 3;
        const uint32_t high =
            (floats[i] & 0x80000000) | swap_zero_exponent(exponent) << 20 | (floats[i] >> 3 & 0xfffff);
        memcpy(out + 8 * i, &low, sizeof low);
        memcpy(out + 8 * i + 4, &high, sizeof high);
    }
}

// ---- blocks ----

// The processor's own prefetching ends with each page.
ALWAYS_INLINE void prefetch_ahead(const uint8_t *from, size_t bytes)
{
    for (size_t at = 0; at < bytes; at += 64) __builtin_prefetch(from + PREFETCH_BYTES + at);
}

ALWAYS_INLINE size_t count_gap_bytes(const uint8_t *floats, size_t bytes)
{
    size_t gaps = 0;
    for (size_t at = 0; at < bytes; at += GAP_BYTES) {
        bytes_vector any = {0};
        for (size_t i = 0; i < GAP_BYTES / LANES; i++) any |= ((const bytes_vector *)(floats + at))[i];
        gaps += !has_bits(any);
    }
    return gaps * GAP_BYTES;
}

ALWAYS_INLINE bool is_reversed(uint32_t plane, bool is_scaled)
{
    return plane == 2 || plane > (is_scaled ? 4 : 2);
}

// Cuts floats of 4 or 8 bytes into planes. True: they are scaled.
static bool split_wide_block(const void *floats, uint32_t width, uint32_t divisor, union plane *planes)
{
    union block_words tops, tails, scaled;
    if (width == 8) {
        cut_doubles(floats, tops.at, tails.at);
        floats = &tops;
    }
    const bool fills_digits = divisor & (divisor - 1);
    const bool is_scaled =
        fills_digits && looks_divided(floats, divisor) && scale_block_up(floats, divisor, &scaled, &planes[4]);
    split_words(is_scaled ? &scaled : floats, true, planes);
    if (width == 8) split_words((const halves_vector *)&tails, false, planes + 4 + is_scaled);
    return is_scaled;
}

static void join_wide_block(const union plane *planes, uint32_t width, uint32_t divisor, bool is_scaled, void *floats)
{
    union block_words tops, tails;
    void *words = width == 8 ? &tops : floats;
    join_words(planes, true, words);
    if (is_scaled) scale_block_down(words, divisor, &planes[4]);
    if (width != 8) return;
    join_words(planes + 4 + is_scaled, false, (halves_vector *)&tails);
    restore_doubles(tops.at, tails.at, floats);
}

static size_t pack_block(const uint8_t *floats, uint32_t width, uint32_t divisor, uint8_t *packed, bool *has_gap)
{
    const halves_vector *halves = (const halves_vector *)floats;
    const size_t bytes = (size_t)FLOAT_BLOCK * width, gap_bytes = count_gap_bytes(floats, bytes);
    union plane planes[9];
    bool is_scaled = false;
    *has_gap = gap_bytes > 0;
    packed[0] = 0;
    if (gap_bytes == bytes) return 1;
    if (width > 2)
        is_scaled = split_wide_block(floats, width, divisor, planes);
    else
        for (size_t i = 0; i < PLANE_VECTORS; i++) split_pair(halves[i], halves[i + PLANE_VECTORS], true, planes, i);
    packed[0] = is_scaled ? BLOCK_USED | BLOCK_SCALED : BLOCK_USED;
    packed[1] = encode_exponents(&planes[0], &packed[0]);
    uint8_t *out = packed + 2;
    for (uint32_t k = 0; k < width + is_scaled; k++) {
        prefetch_ahead(floats + (size_t)k * FLOAT_BLOCK, FLOAT_BLOCK);
        prefetch_ahead(out, FLOAT_BLOCK);
        if (is_reversed(k, is_scaled)) reverse_plane(&planes[k]);
        out = write_plane(&planes[k], out);
    }
    return (size_t)(out - packed);
}

static size_t unpack_block(const uint8_t *packed, uint32_t width, uint32_t divisor, uint8_t *floats)
{
    const uint8_t flags = packed[0], *in = packed + 2;
    const bool is_scaled = flags & BLOCK_SCALED;
    union plane planes[9];
    if (!flags) {
        memset(floats, 0, (size_t)FLOAT_BLOCK * width);
        return 1;
    }
    if ((flags & ~(BLOCK_HAS_ZEROS | BLOCK_SCALED)) != BLOCK_USED || (is_scaled && width == 2)) return 0;
    for (uint32_t k = 0; k < width + is_scaled; k++) {
        prefetch_ahead(floats + (size_t)k * FLOAT_BLOCK, FLOAT_BLOCK);
        prefetch_ahead(in, FLOAT_BLOCK);
        in = read_plane(&planes[k], in);
        if (!in) return 0;
        if (is_reversed(k, is_scaled)) reverse_plane(&planes[k]);
    }
    decode_exponents(&planes[0], packed[1], flags);
    if (width > 2) join_wide_block(planes, width, divisor, is_scaled, floats);
    for (size_t i = 0; width == 2 && i < PLANE_VECTORS; i++) {
        const struct vector_pair halves = join_pair(planes, i, true);
        ((halves_vector *)floats)[i] = halves.low;
        ((halves_vector *)floats)[i + PLANE_VECTORS] = halves.high;
    }
    return (size_t)(in - packed);
}
