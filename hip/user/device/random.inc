// The device's half of cuRAND and hipRAND: XORWOW (Marsaglia, 2003), Philox4x32-10 (Salmon and others, 2011), and
// cuRAND's MRG32k3a (L'Ecuyer, 1999). The two libraries seed XORWOW with other constants, and round uniform numbers in
// another way; each keeps its sequences.
// Normal numbers differ from theirs in the last bits, as our logarithm and sine do.
#pragma once
#pragma clang system_header

#include "mycel_sdk.h"

// Programs name the states by their tags, so these are no templates. The functions choose by their inner types.
#define MYCEL_STATE(name, algorithm, of_hip, ...) \
    struct name {                                 \
        using mycel_state = name;                 \
        using mycel_is_##algorithm = int;         \
        enum { mycel_is_hip = of_hip };           \
        unsigned __VA_ARGS__;                     \
        int has_normal, has_normal_double;        \
        float normal;                             \
        double normal_double;                     \
    };                                            \
    using name##_t = name;
#define MYCEL_STATES(name, is_hip)                                                      \
    MYCEL_STATE(name##StateXORWOW, xorwow, is_hip, d, v[5])                             \
    MYCEL_STATE(name##StatePhilox4_32_10, philox, is_hip, counter[4], output[4], key[2], used) \
    using name##State = name##StateXORWOW;                                              \
    using name##State_t = name##StateXORWOW;
MYCEL_STATES(curand, false)
MYCEL_STATES(hiprand, true)
MYCEL_STATE(curandStateMRG32k3a, mrg, false, s1[3], s2[3])

#ifdef MYCEL_WHOLE

#define MYCEL_FOR(algorithm) template <class State, typename State::mycel_is_##algorithm = 0> MYCEL_INLINE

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

template <class Polynomial> MYCEL_INLINE Polynomial mycel_power(Polynomial step, uint64_t count)
{
    Polynomial power = {{1}};
    for (; count; count >>= 1, step = mycel_product(step, step))
        if (count & 1) power = mycel_product(power, step);
    return power;
}

MYCEL_INLINE void mycel_apply(mycel_polynomial power, unsigned (&v)[5])
{
    unsigned sum[5] = {};
#pragma nounroll
    for (int bit = 0; bit < 160; bit++) {
        const unsigned adds = -mycel_times_x(power);
        mycel_xorwow_step(sum);
        for (int k = 0; k < 5; k++) sum[k] ^= v[k] & adds;
    }
    for (int k = 0; k < 5; k++) v[k] = sum[k];
}

MYCEL_INLINE void mycel_xorwow_jump(unsigned (&v)[5], mycel_polynomial step, uint64_t count)
{
    if (count) mycel_apply(mycel_power(step, count), v);
}

MYCEL_FOR(xorwow) void skipahead(uint64_t count, State *s)
{
    mycel_xorwow_jump(s->v, {{2}}, count);
    s->d += 362437 * (unsigned)count;
}
MYCEL_FOR(xorwow) void skipahead_sequence(uint64_t count, State *s)
{
    mycel_xorwow_jump(s->v, {{0x26294934, 0x77bbc248, 0x1a87dad0, 0x930052d4, 0x947e6dd2}}, count);  // x^(2^67)
}
MYCEL_FOR(xorwow) void mycel_seed(uint64_t seed, State *s)
{
    constexpr bool is_hip = State::mycel_is_hip;
    const unsigned low = seed, high = seed >> 32;
    const unsigned a = is_hip ? 1228688033u * (low ^ 0x2c7f967f) : 1099087573u * (low ^ 0xaad26b49);
    const unsigned b = is_hip ? 2073658381u * (high ^ 0xa03697cb) : 2591861531u * (high ^ 0xf7dcefdd);
    *s = {6615241 + a + b, {123456789 + a, 362436069 ^ a, 521288629 + b, 88675123 ^ b, 5783321 + a}};
}
MYCEL_FOR(xorwow) unsigned mycel_draw(State *s)
{
    return mycel_xorwow_step(s->v), s->v[4] + (s->d += 362437);
}

// ---- Philox. The low half of its counter is the place in a sequence, and the high half the sequence ----

MYCEL_FOR(philox) void mycel_philox_move(State *s, uint64_t by, uint64_t sequences)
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

MYCEL_FOR(philox) void skipahead(uint64_t count, State *s)
{
    const unsigned used = s->used + count % 4;
    s->used = used % 4;
    mycel_philox_move(s, count / 4 + used / 4, 0);
}
MYCEL_FOR(philox) void skipahead_sequence(uint64_t count, State *s)
{
    mycel_philox_move(s, 0, count);
}
MYCEL_FOR(philox) void mycel_seed(uint64_t seed, State *s)
{
    *s = {{}, {}, {(unsigned)seed, (unsigned)(seed >> 32)}};
}
MYCEL_FOR(philox) unsigned mycel_draw(State *s)
{
    const unsigned a = s->output[0], b = s->output[1], c = s->output[2], d = s->output[3], used = s->used;
    if ((s->used = (used + 1) % 4) == 0) mycel_philox_move(s, 1, 0);
    return used < 2 ? used ? b : a : used == 2 ? c : d;
}

// ---- MRG32k3a. Each of its two components has three numbers, and jumps by a polynomial, too ----

// Its numbers follow s[n + 3] = a2 s[n + 2] + a1 s[n + 1] - a0 s[n], modulo 2^32 - gap.
template <uint64_t gap, uint64_t a0, uint64_t a1, uint64_t a2> struct mycel_component {
    unsigned of[3];  // the coefficients of 1, x and x^2
    static constexpr uint64_t modulus = 0x100000000 - gap;

    static __device__ uint64_t reduce(uint64_t x)
    {
        for (int fold = 0; fold < 2; fold++) x = (x >> 32) * gap + (unsigned)x;
        return x < modulus ? x : x - modulus;
    }
    static __device__ unsigned step(unsigned (&s)[3])
    {
        const unsigned next = reduce(a0 * (modulus - s[0]) + a1 * s[1] + a2 * s[2]);
        s[0] = s[1];
        s[1] = s[2];
        return s[2] = next;
    }
    friend __device__ mycel_component mycel_product(mycel_component a, mycel_component b)
    {
        mycel_component sum = {};
        for (int k = 2; k >= 0; k--) {
            const uint64_t top = sum.of[2], by = b.of[k];
            const uint64_t shifted[] = {a0 * (modulus - top), sum.of[0] + a1 * top, sum.of[1] + a2 * top};
            for (int i = 0; i < 3; i++) sum.of[i] = reduce(shifted[i] + reduce(by * a.of[i]));
        }
        return sum;
    }
    friend __device__ void mycel_apply(mycel_component power, unsigned (&s)[3])
    {
        uint64_t sums[3] = {};
        for (int k = 0; k < 3; k++, step(s))
            for (int i = 0; i < 3; i++) sums[i] += reduce((uint64_t)power.of[k] * s[i]);
        for (int i = 0; i < 3; i++) s[i] = reduce(sums[i]);
    }
};
using mycel_mrg_first = mycel_component<209, 810728, 1403580, 0>;
using mycel_mrg_second = mycel_component<22853, 1370589, 0, 527612>;

MYCEL_FOR(mrg) void skipahead(uint64_t count, State *s)
{
    mycel_apply(mycel_power(mycel_mrg_first{{0, 1}}, count), s->s1);
    mycel_apply(mycel_power(mycel_mrg_second{{0, 1}}, count), s->s2);
}
// By x^(2^76).
MYCEL_FOR(mrg) void skipahead_subsequence(uint64_t count, State *s)
{
    mycel_apply(mycel_power(mycel_mrg_first{{82758667, 1871391091, 4127413238}}, count), s->s1);
    mycel_apply(mycel_power(mycel_mrg_second{{1511326704, 3759209742, 1610795712}}, count), s->s2);
}
// By x^(2^127).
MYCEL_FOR(mrg) void skipahead_sequence(uint64_t count, State *s)
{
    mycel_apply(mycel_power(mycel_mrg_first{{2427906178, 3580155704, 949770784}}, count), s->s1);
    mycel_apply(mycel_power(mycel_mrg_second{{1464411153, 277697599, 1610723613}}, count), s->s2);
}
// The seed 0 gives L'Ecuyer's first state.
MYCEL_FOR(mrg) void mycel_seed(uint64_t seed, State *s)
{
    const uint64_t low = seed ? (unsigned)seed ^ 0x55555555 : 1, high = seed ? seed >> 32 ^ 0xaaaaaaaa : 1;
    *s = {};
    for (int k = 0; k < 3; k++) {
        s->s1[k] = mycel_mrg_first::reduce(12345 * (k == 1 ? high : low));
        s->s2[k] = mycel_mrg_second::reduce(12345 * (k == 1 ? low : high));
    }
}
// From 1 to the first modulus.
MYCEL_FOR(mrg) unsigned mycel_mrg_step(State *s)
{
    const unsigned first = mycel_mrg_first::step(s->s1), second = mycel_mrg_second::step(s->s2);
    return first > second ? first - second : first - second + (unsigned)mycel_mrg_first::modulus;
}
MYCEL_FOR(mrg) unsigned mycel_draw(State *s) { return mycel_mrg_step(s) * 1.000000048662; }

// The other generators have only one kind of sequences.
MYCEL_FOR(xorwow) void skipahead_subsequence(uint64_t count, State *s) { skipahead_sequence(count, s); }
MYCEL_FOR(philox) void skipahead_subsequence(uint64_t count, State *s) { skipahead_sequence(count, s); }

// ---- distributions. Uniform numbers are above 0, and may be 1 ----

#define MYCEL_DRAWS template <class State, bool is_hip = State::mycel_is_hip> MYCEL_INLINE

template <class State> constexpr bool mycel_is_mrg = __is_same(typename State::mycel_state, curandStateMRG32k3a);

// MRG32k3a makes it of one step.
MYCEL_DRAWS double mycel_uniform_of_two(State *s, bool joins)
{
    if constexpr (mycel_is_mrg<State>) return mycel_mrg_step(s) * 0x1.000000d10000bp-32;
    const uint64_t low = mycel_draw(s), high = mycel_draw(s);
    return (joins ? low | high >> 11 << 32 : low ^ high << 21) * 0x1p-53 + (is_hip ? 0x1p-53 : 0x1p-54);
}
MYCEL_DRAWS float mycel_uniform(State *s)
{
    if constexpr (mycel_is_mrg<State>) return mycel_uniform_of_two(s, false);
    return mycel_draw(s) * 0x1p-32f + (is_hip ? 0x1p-32f : 0x1p-33f);
}
MYCEL_DRAWS double mycel_uniform_double(State *s)
{
    if (__is_same(typename State::mycel_state, curandStatePhilox4_32_10)) return mycel_draw(s) * 0x1p-32 + 0x1p-32;
    return mycel_uniform_of_two(s, is_hip);
}

// By Box and Muller.
MYCEL_DRAWS float2 mycel_normal2(State *s)
{
    const float size = sqrtf(-2 * logf(mycel_uniform(s))), angle = 6.2831855f * mycel_uniform(s);
    return {size * sinf(angle), size * cosf(angle)};
}
MYCEL_DRAWS double2 mycel_normal2_double(State *s)
{
    const double size = sqrt(-2 * log(mycel_uniform_of_two(s, false))), turns = 2 * mycel_uniform_of_two(s, false);
    return {size * sinpi(turns), size * cospi(turns)};
}

#define MYCEL_NORMAL(Real, suffix)                                        \
    MYCEL_DRAWS Real mycel_normal##suffix(State *s)                       \
    {                                                                     \
        if (!(s->has_normal##suffix ^= 1)) return s->normal##suffix;      \
        const auto both = mycel_normal2##suffix(s);                       \
        return s->normal##suffix = both.y, both.x;                        \
    }
MYCEL_NORMAL(float, )
MYCEL_NORMAL(double, _double)

#define MYCEL_DISTRIBUTIONS(name)                                                                                   \
    MYCEL_DRAWS void name##_init(uint64_t seed, uint64_t sequence, uint64_t offset, State *place)                   \
    {                                                                                                               \
        typename State::mycel_state s;                                                                              \
        mycel_seed(seed, &s);                                                                                       \
        skipahead_subsequence(sequence, &s);                                                                        \
        skipahead(offset, &s);                                                                                      \
        static_cast<decltype(s) &>(*place) = s;                                                                     \
    }                                                                                                               \
    MYCEL_DRAWS unsigned name(State *s) { return mycel_draw(s); }                                                   \
    MYCEL_DRAWS float name##_uniform(State *s) { return mycel_uniform(s); }                                         \
    MYCEL_DRAWS double name##_uniform_double(State *s) { return mycel_uniform_double(s); }                          \
    MYCEL_DRAWS float name##_normal(State *s) { return mycel_normal(s); }                                           \
    MYCEL_DRAWS double name##_normal_double(State *s) { return mycel_normal_double(s); }                            \
    MYCEL_DRAWS float2 name##_normal2(State *s) { return mycel_normal2(s); }                                        \
    MYCEL_DRAWS double2 name##_normal2_double(State *s) { return mycel_normal2_double(s); }                         \
    MYCEL_DRAWS float name##_log_normal(State *s, float mean, float deviation)                                      \
    {                                                                                                               \
        return expf(mean + deviation * mycel_normal(s));                                                            \
    }                                                                                                               \
    MYCEL_DRAWS double name##_log_normal_double(State *s, double mean, double deviation)                            \
    {                                                                                                               \
        return exp(mean + deviation * mycel_normal_double(s));                                                      \
    }                                                                                                               \
    MYCEL_DRAWS uint4 name##4(State *s) { return {name(s), name(s), name(s), name(s)}; }                            \
    MYCEL_DRAWS float4 name##_uniform4(State *s)                                                                    \
    {                                                                                                               \
        return {mycel_uniform(s), mycel_uniform(s), mycel_uniform(s), mycel_uniform(s)};                            \
    }                                                                                                               \
    MYCEL_DRAWS double2 name##_uniform2_double(State *s)                                                            \
    {                                                                                                               \
        return {mycel_uniform_of_two(s, is_hip), mycel_uniform_of_two(s, is_hip)};                                  \
    }                                                                                                               \
    MYCEL_DRAWS float4 name##_normal4(State *s)                                                                     \
    {                                                                                                               \
        const float2 first = mycel_normal2(s), second = mycel_normal2(s);                                           \
        return {first.x, first.y, second.x, second.y};                                                              \
    }
MYCEL_DISTRIBUTIONS(curand)
MYCEL_DISTRIBUTIONS(hiprand)
#endif

#ifdef MYCEL_EXTRA_NAMES
#include <mycel_extra/random.h>
#endif
