// The device's half of cuRAND and hipRAND: XORWOW (Marsaglia, 2003) and Philox4x32-10 (Salmon and others, 2011). The
// two libraries seed XORWOW with other constants, and round uniform numbers in another way; each keeps its sequences.
// Normal numbers differ from theirs in the last bits, as our logarithm and sine do.
#pragma once
#pragma clang system_header

#include "mycel_sdk.h"

template <bool is_hip> struct mycel_xorwow {
    unsigned d, v[5];
    int has_normal, has_normal_double;
    float normal;
    double normal_double;
};
template <bool is_hip> struct mycel_philox {
    unsigned counter[4], output[4], key[2], used;
    int has_normal, has_normal_double;
    float normal;
    double normal_double;
};

#ifdef MYCEL_WHOLE

// ---- XORWOW. Its 160 bits step by a linear map, so n steps are the polynomial x^n, modulo the map's own ----

struct mycel_polynomial {
    unsigned of[5];
};

MYCEL_INLINE void mycel_xorwow_step(unsigned (&v)[5])
{
    const unsigned t = v[0] ^ v[0] >> 2;
    v[0] = v[1], v[1] = v[2], v[2] = v[3], v[3] = v[4], v[4] ^= v[4] << 4 ^ t ^ t << 1;
}

// Returns the highest coefficient, and shifts it out.
MYCEL_INLINE unsigned mycel_times_x(mycel_polynomial &p)
{
    const unsigned highest = p.of[4] >> 31;
    for (int k = 4; k >= 0; k--) p.of[k] = p.of[k] << 1 | (k ? p.of[k - 1] >> 31 : 0);
    return highest;
}

MYCEL_INLINE mycel_polynomial mycel_product(mycel_polynomial a, mycel_polynomial b)
{
    const mycel_polynomial x_to_160 = {{0x00060001, 0x08610030, 0x00062121, 0x0f3c0035, 0x00000f0e}};
    mycel_polynomial sum = {};
#pragma nounroll
    for (int bit = 0; bit < 160; bit++) {
        const unsigned carries = -mycel_times_x(sum), adds = -mycel_times_x(b);
        for (int k = 0; k < 5; k++) sum.of[k] ^= (x_to_160.of[k] & carries) ^ (a.of[k] & adds);
    }
    return sum;
}

MYCEL_INLINE void mycel_xorwow_jump(unsigned (&v)[5], mycel_polynomial step, uint64_t count)
{
    mycel_polynomial power = {{1}};
    unsigned sum[5] = {};
    if (!count) return;
    for (; count; count >>= 1, step = mycel_product(step, step))
        if (count & 1) power = mycel_product(power, step);
#pragma nounroll
    for (int bit = 0; bit < 160; bit++) {
        const unsigned adds = -mycel_times_x(power);
        mycel_xorwow_step(sum);
        for (int k = 0; k < 5; k++) sum[k] ^= v[k] & adds;
    }
    for (int k = 0; k < 5; k++) v[k] = sum[k];
}

template <bool is_hip> MYCEL_INLINE void skipahead(uint64_t count, mycel_xorwow<is_hip> *s)
{
    mycel_xorwow_jump(s->v, {{2}}, count);
    s->d += 362437 * (unsigned)count;
}
template <bool is_hip> MYCEL_INLINE void skipahead_sequence(uint64_t count, mycel_xorwow<is_hip> *s)
{
    mycel_xorwow_jump(s->v, {{0x26294934, 0x77bbc248, 0x1a87dad0, 0x930052d4, 0x947e6dd2}}, count);  // x^(2^67)
}
template <bool is_hip> MYCEL_INLINE void mycel_seed(uint64_t seed, mycel_xorwow<is_hip> *s)
{
    const unsigned low = seed, high = seed >> 32;
    const unsigned a = is_hip ? 1228688033u * (low ^ 0x2c7f967f) : 1099087573u * (low ^ 0xaad26b49);
    const unsigned b = is_hip ? 2073658381u * (high ^ 0xa03697cb) : 2591861531u * (high ^ 0xf7dcefdd);
    *s = {6615241 + a + b, {123456789 + a, 362436069 ^ a, 521288629 + b, 88675123 ^ b, 5783321 + a}};
}
template <bool is_hip> MYCEL_INLINE unsigned mycel_draw(mycel_xorwow<is_hip> *s)
{
    return mycel_xorwow_step(s->v), s->v[4] + (s->d += 362437);
}

// ---- Philox. The low half of its counter is the place in a sequence, and the high half the sequence ----

template <bool is_hip> MYCEL_INLINE void mycel_philox_move(mycel_philox<is_hip> *s, uint64_t by, uint64_t sequences)
{
    const uint64_t low = ((uint64_t)s->counter[1] << 32 | s->counter[0]) + by;
    const uint64_t high = ((uint64_t)s->counter[3] << 32 | s->counter[2]) + sequences + (low < by);
    unsigned c0 = s->counter[0] = low, c1 = s->counter[1] = low >> 32;
    unsigned c2 = s->counter[2] = high, c3 = s->counter[3] = high >> 32, k0 = s->key[0], k1 = s->key[1];
    for (int round = 0; round < 10; round++, k0 += 0x9e3779b9, k1 += 0xbb67ae85) {
        const uint64_t p0 = 0xd2511f53ul * c0, p1 = 0xcd9e8d57ul * c2;
        c0 = p1 >> 32 ^ c1 ^ k0, c1 = p1;
        c2 = p0 >> 32 ^ c3 ^ k1, c3 = p0;
    }
    s->output[0] = c0, s->output[1] = c1, s->output[2] = c2, s->output[3] = c3;
}

template <bool is_hip> MYCEL_INLINE void skipahead(uint64_t count, mycel_philox<is_hip> *s)
{
    const unsigned used = s->used + count % 4;
    s->used = used % 4;
    mycel_philox_move(s, count / 4 + used / 4, 0);
}
template <bool is_hip> MYCEL_INLINE void skipahead_sequence(uint64_t count, mycel_philox<is_hip> *s)
{
    mycel_philox_move(s, 0, count);
}
template <bool is_hip> MYCEL_INLINE void mycel_seed(uint64_t seed, mycel_philox<is_hip> *s)
{
    *s = {{}, {}, {(unsigned)seed, (unsigned)(seed >> 32)}};
}
template <bool is_hip> MYCEL_INLINE unsigned mycel_draw(mycel_philox<is_hip> *s)
{
    const unsigned a = s->output[0], b = s->output[1], c = s->output[2], d = s->output[3], used = s->used;
    if ((s->used = (used + 1) % 4) == 0) mycel_philox_move(s, 1, 0);
    return used < 2 ? used ? b : a : used == 2 ? c : d;
}

// ---- distributions. Uniform numbers are above 0, and may be 1 ----

#define MYCEL_DRAWS template <template <bool> class State, bool is_hip> MYCEL_INLINE

MYCEL_DRAWS float mycel_uniform(State<is_hip> *s) { return mycel_draw(s) * 0x1p-32f + (is_hip ? 0x1p-32f : 0x1p-33f); }
MYCEL_DRAWS double mycel_uniform_of_two(State<is_hip> *s, bool joins)
{
    const uint64_t low = mycel_draw(s), high = mycel_draw(s);
    return (joins ? low | high >> 11 << 32 : low ^ high << 21) * 0x1p-53 + (is_hip ? 0x1p-53 : 0x1p-54);
}
MYCEL_DRAWS double mycel_uniform_double(State<is_hip> *s)
{
    if (__is_same(State<is_hip>, mycel_philox<false>)) return mycel_draw(s) * 0x1p-32 + 0x1p-32;
    return mycel_uniform_of_two(s, is_hip);
}

// By Box and Muller.
MYCEL_DRAWS float2 mycel_normal2(State<is_hip> *s)
{
    const float size = sqrtf(-2 * logf(mycel_uniform(s))), angle = 6.2831855f * mycel_uniform(s);
    return {size * sinf(angle), size * cosf(angle)};
}
MYCEL_DRAWS double2 mycel_normal2_double(State<is_hip> *s)
{
    const double size = sqrt(-2 * log(mycel_uniform_of_two(s, false))), turns = 2 * mycel_uniform_of_two(s, false);
    return {size * sinpi(turns), size * cospi(turns)};
}

#define MYCEL_NORMAL(Real, suffix)                                        \
    MYCEL_DRAWS Real mycel_normal##suffix(State<is_hip> *s)               \
    {                                                                     \
        if (!(s->has_normal##suffix ^= 1)) return s->normal##suffix;      \
        const auto both = mycel_normal2##suffix(s);                       \
        return s->normal##suffix = both.y, both.x;                        \
    }
MYCEL_NORMAL(float, )
MYCEL_NORMAL(double, _double)

#define MYCEL_DISTRIBUTIONS(name)                                                                                   \
    MYCEL_DRAWS void name##_init(uint64_t seed, uint64_t sequence, uint64_t offset, State<is_hip> *place)           \
    {                                                                                                               \
        State<is_hip> s;                                                                                            \
        mycel_seed(seed, &s), skipahead_sequence(sequence, &s), skipahead(offset, &s), *place = s;                  \
    }                                                                                                               \
    MYCEL_DRAWS unsigned name(State<is_hip> *s) { return mycel_draw(s); }                                           \
    MYCEL_DRAWS float name##_uniform(State<is_hip> *s) { return mycel_uniform(s); }                                 \
    MYCEL_DRAWS double name##_uniform_double(State<is_hip> *s) { return mycel_uniform_double(s); }                  \
    MYCEL_DRAWS float name##_normal(State<is_hip> *s) { return mycel_normal(s); }                                   \
    MYCEL_DRAWS double name##_normal_double(State<is_hip> *s) { return mycel_normal_double(s); }                    \
    MYCEL_DRAWS float2 name##_normal2(State<is_hip> *s) { return mycel_normal2(s); }                                \
    MYCEL_DRAWS double2 name##_normal2_double(State<is_hip> *s) { return mycel_normal2_double(s); }                 \
    MYCEL_DRAWS float name##_log_normal(State<is_hip> *s, float mean, float deviation)                              \
    {                                                                                                               \
        return expf(mean + deviation * mycel_normal(s));                                                            \
    }                                                                                                               \
    MYCEL_DRAWS double name##_log_normal_double(State<is_hip> *s, double mean, double deviation)                    \
    {                                                                                                               \
        return exp(mean + deviation * mycel_normal_double(s));                                                      \
    }                                                                                                               \
    MYCEL_DRAWS uint4 name##4(State<is_hip> *s) { return {name(s), name(s), name(s), name(s)}; }                    \
    MYCEL_DRAWS float4 name##_uniform4(State<is_hip> *s)                                                            \
    {                                                                                                               \
        return {mycel_uniform(s), mycel_uniform(s), mycel_uniform(s), mycel_uniform(s)};                            \
    }                                                                                                               \
    MYCEL_DRAWS double2 name##_uniform2_double(State<is_hip> *s)                                                    \
    {                                                                                                               \
        return {mycel_uniform_of_two(s, is_hip), mycel_uniform_of_two(s, is_hip)};                                  \
    }                                                                                                               \
    MYCEL_DRAWS float4 name##_normal4(State<is_hip> *s)                                                             \
    {                                                                                                               \
        const float2 first = mycel_normal2(s), second = mycel_normal2(s);                                           \
        return {first.x, first.y, second.x, second.y};                                                              \
    }
MYCEL_DISTRIBUTIONS(curand)
MYCEL_DISTRIBUTIONS(hiprand)
#define skipahead_subsequence skipahead_sequence
#endif

#define MYCEL_STATES(name, is_hip)                            \
    using name##State = mycel_xorwow<is_hip>;                 \
    using name##State_t = name##State;                        \
    using name##StateXORWOW = name##State;                    \
    using name##StateXORWOW_t = name##State;                  \
    using name##StatePhilox4_32_10 = mycel_philox<is_hip>;    \
    using name##StatePhilox4_32_10_t = mycel_philox<is_hip>;
MYCEL_STATES(curand, false)
MYCEL_STATES(hiprand, true)

#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/random.h>
#endif
