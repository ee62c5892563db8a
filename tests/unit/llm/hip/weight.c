// Packed weights to fp32: half precision by its definition, blocks by hand, and blocks of pseudo-random bytes as the
// Python package `gguf` unpacks them.
#include "llm/hip/weight.h"

#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "unit_test.h"

static void half_precision_is_exact(void **state)
{
    for (uint32_t bits = 0; bits < 1 << 16; bits++) {
        const int exponent = (int)(bits >> 10 & 31), fraction = (int)(bits & 1023);
        const double size = exponent ? ldexp(1024 + fraction, exponent - 25) : ldexp(fraction, -24);
        const float got = hip_weight_from_f16((uint16_t)bits);
        assert_int_equal(signbit(got) != 0, bits >> 15);
        if (exponent < 31)
            assert_true((double)fabsf(got) == size);
        else
            assert_true(fraction ? isnan(got) : isinf(got));
    }
}

// A scale of 0.5, a least value of 3.
static void blocks_by_hand(void **state)
{
    float out[256];
    const uint8_t q8_0[34] = {0x00, 0x38, 1, 0xff, 0x80, 0x7f};
    hip_weight_unpack(HIP_WEIGHT_Q8_0, q8_0, 0, 32, out);
    assert_true(out[0] == 0.5f && out[1] == -0.5f && out[2] == -64 && out[3] == 63.5f && out[31] == 0);
    const uint8_t q4_0[18] = {0x00, 0x38, 0xf0, 0x98};
    hip_weight_unpack(HIP_WEIGHT_Q4_0, q4_0, 0, 32, out);
    assert_true(out[0] == -4 && out[16] == 3.5f && out[1] == 0 && out[17] == 0.5f && out[31] == -4);
    const uint8_t q4_1[20] = {0x00, 0x38, 0x00, 0x42, 0xf1};
    hip_weight_unpack(HIP_WEIGHT_Q4_1, q4_1, 0, 32, out);
    assert_true(out[0] == 3.5f && out[16] == 10.5f && out[1] == 3 && out[31] == 3);
    const uint8_t q5_0[22] = {0x00, 0x38, 0x01, 0x00, 0x02, 0x00, 0x0f, 0xf0};
    hip_weight_unpack(HIP_WEIGHT_Q5_0, q5_0, 0, 32, out);
    assert_true(out[0] == 7.5f && out[16] == -8 && out[1] == -8 && out[17] == 7.5f && out[31] == -8);
    // Sub-blocks 0 and 7: scales 2 and 0x23, least values 1 and 0x31.
    const uint8_t q4_k[144] = {0x00, 0x38, 0x00, 0x42, 2, 0, 0, 0x80, 1, 0, 0, 0xc0, 0, 0, 0, 0x13, 0x0f, [143] = 0xf0};
    hip_weight_unpack(HIP_WEIGHT_Q4_K, q4_k, 0, 256, out);
    assert_true(out[0] == 15 - 3 && out[1] == -3 && out[32] == 0);
    assert_true(out[224] == -3 * 0x31 && out[255] == 0.5f * 0x23 * 15 - 3 * 0x31);
    // The first number is 0x3f - 32 times scale 2, the last 0x10 - 32 times scale -1.
    const uint8_t q6_k[210] = {0x0f, [128] = 0x03, [191] = 0x40, [192] = 2, [207] = 0xff, [208] = 0x00, [209] = 0x38};
    hip_weight_unpack(HIP_WEIGHT_Q6_K, q6_k, 0, 256, out);
    assert_true(out[0] == 31 && out[1] == -32 && out[16] == 0 && out[255] == 8 && out[254] == 16);
}

// gguf-py knows its size alone: fp32 scale times int8, by llama.cpp's rule. Scales of 0.5 and -0.75; the sums behind
// the numbers count for nothing.
static void whole_scales_by_hand(void **state)
{
    static uint8_t bytes[2 * 292];
    static const struct {
        uint32_t at, byte;
    } set[] = {{3, 0x3f}, {4, 1},      {5, 0xff},   {6, 0x80}, {259, 0x7f}, {260, 9},
               {291, 9},  {294, 0x40}, {295, 0xbf}, {296, 4},  {551, 0x80}};
    float out[512];
    for (size_t i = 0; i < sizeof set / sizeof set[0]; i++) bytes[set[i].at] = (uint8_t)set[i].byte;
    hip_weight_unpack(HIP_WEIGHT_Q8_K, bytes, 0, 512, out);
    assert_true(out[0] == 0.5f && out[1] == -0.5f && out[2] == -64 && out[3] == 0 && out[255] == 63.5f);
    assert_true(out[256] == -3 && out[257] == 0 && out[511] == 96);
}

static void fill(enum hip_weight_type type, uint8_t *bytes)
{
    const size_t size = hip_weight_block_size(type), half = type == HIP_WEIGHT_Q6_K   ? 208
                                                            : type == HIP_WEIGHT_Q3_K ? 108
                                                            : type == HIP_WEIGHT_Q2_K ? 80
                                                                                      : 0;
    uint32_t seed = 1;
    for (size_t i = 0; i < 2 * size; i++) {
        seed = seed * 1664525u + 1013904223u;
        bytes[i] = (uint8_t)(seed >> 24);
    }
    const bool least = type == HIP_WEIGHT_Q4_1 || type == HIP_WEIGHT_Q4_K || type == HIP_WEIGHT_Q5_1 ||
                       type == HIP_WEIGHT_Q5_K || type == HIP_WEIGHT_Q2_K;
    const uint32_t halves = type == HIP_WEIGHT_MXFP4 ? 0 : least ? 2 : 1;
    for (uint32_t block = 0; block < 2; block++) {
        if (!halves) bytes[block * size] = (uint8_t)(125 + block);
        for (uint32_t i = 0; i < halves; i++) {
            const uint32_t bits = 0x2e66 + 0x0111 * i + 0x1357 * block;
            bytes[block * size + half + 2 * i] = (uint8_t)bits;
            bytes[block * size + half + 2 * i + 1] = (uint8_t)(bits >> 8);
        }
    }
}

// Two blocks each: some numbers, and the sum of all sizes.
static const struct {
    enum hip_weight_type type;
    uint32_t at[8];
    float value[8];
    double sum;
} foreign[] = {
    {HIP_WEIGHT_Q8_0,
     {0, 1, 15, 16, 31, 31, 32, 49},
     {-12.696899f, -7.5981445f, 8.297974f, -8.197998f, -0.49987793f, -0.49987793f, 341.42773f, 169.2793f},
     4850.9884033203125},
    {HIP_WEIGHT_Q4_0,
     {0, 1, 15, 16, 31, 31, 32, 49},
     {-0.6998291f, -0.39990234f, -0.49987793f, 0.0f, -0.29992676f, -0.29992676f, -2.8691406f, -20.083984f},
     417.4456787109375},
    {HIP_WEIGHT_Q4_1,
     {0, 1, 15, 16, 31, 31, 32, 49},
     {1.3163452f, 1.5162964f, 0.9164429f, 0.11663818f, 0.9164429f, 0.9164429f, 6.2714844f, 34.96289f},
     829.9639892578125},
    {HIP_WEIGHT_Q5_0,
     {0, 1, 15, 16, 31, 31, 32, 49},
     {0.5998535f, -0.19995117f, 0.99975586f, -0.39990234f, -1.4996338f, -1.4996338f, 8.607422f, -11.4765625f},
     670.5806884765625},
    {HIP_WEIGHT_Q4_K,
     {0, 17, 33, 100, 127, 200, 255, 385},
     {13.929932f, 12.730225f, 10.914001f, 15.862793f, 10.26416f, 51.77069f, 35.074768f, 1749.5156f},
     146324.66271972656},
    {HIP_WEIGHT_Q6_K,
     {0, 17, 33, 100, 127, 200, 255, 385},
     {-114.77197f, 201.35083f, -48.388184f, 262.4359f, -186.25452f, 14.996338f, -0.0f, 2189.1543f},
     650326.0457763672},
    {HIP_WEIGHT_Q5_1,
     {0, 1, 15, 16, 31, 31, 32, 49},
     {0.5165405f, 0.41656494f, 0.21661377f, 0.11663818f, 2.2161255f, 2.2161255f, 63.654297f, 92.3457f},
     1658.956787109375},
    {HIP_WEIGHT_Q5_K,
     {0, 17, 33, 100, 127, 200, 255, 385},
     {7.9313965f, 35.52466f, 82.89642f, 3.2658691f, 29.859375f, 51.77069f, 17.878967f, 2055.5742f},
     448696.63134765625},
    {HIP_WEIGHT_Q3_K,
     {0, 17, 33, 100, 127, 200, 255, 385},
     {2.0994873f, -5.098755f, 3.39917f, 0.0f, -1.3996582f, -2.5993652f, 10.797363f, 71.728516f},
     22209.422485351562},
    {HIP_WEIGHT_Q2_K,
     {0, 17, 33, 100, 127, 200, 255, 385},
     {-0.34991455f, 3.6157837f, -0.93310547f, -1.3996582f, -0.93310547f, 0.34991455f, 0.44989014f, 59.921875f},
     8883.882934570312},
    {HIP_WEIGHT_IQ4_NL,
     {0, 1, 15, 16, 31, 31, 32, 49},
     {-10.397461f, -4.8988037f, -6.498413f, 0.099975586f, -3.4991455f, -3.4991455f, -28.691406f, -298.39062f},
     5773.0806884765625},
    {HIP_WEIGHT_IQ4_XS,
     {0, 17, 33, 100, 127, 200, 255, 385},
     {19.595215f, -9.997559f, 111.97266f, 56.486206f, -10.997314f, -194.9524f, 30.392578f, 7456.8965f},
     514989.6901855469},
    {HIP_WEIGHT_MXFP4,
     {0, 1, 15, 16, 31, 31, 32, 49},
     {-1.0f, 0.125f, -0.5f, 0.75f, -0.75f, -0.75f, -2.0f, 0.0f},
     50.0},
};

static void blocks_as_gguf_has_them(void **state)
{
    for (size_t i = 0; i < sizeof foreign / sizeof foreign[0]; i++) {
        uint8_t bytes[512];
        float out[512], second[256];
        const uint32_t block = hip_weight_block(foreign[i].type);
        fill(foreign[i].type, bytes);
        hip_weight_unpack(foreign[i].type, bytes, 0, 2 * block, out);
        double sum = 0;
        for (uint32_t k = 0; k < 2 * block; k++) sum += (double)fabsf(out[k]);
        assert_true(sum == foreign[i].sum);
        for (uint32_t k = 0; k < 8; k++) assert_true(out[foreign[i].at[k]] == foreign[i].value[k]);
        hip_weight_unpack(foreign[i].type, bytes, block, block, second);
        assert_memory_equal(second, out + block, block * sizeof *out);
    }
}

// Blocks whose numbers come out of grids, and others: the bits of all, as FNV-1a joins them, by
// build/tables/grid_tables.py.
static void grids_as_gguf_has_them(void **state)
{
    enum { BLOCKS = 256 };
    static const struct {
        enum hip_weight_type type;
        uint32_t bits;
    } grids[] = {
        {HIP_WEIGHT_IQ2_XXS, 0xc5661cd1}, {HIP_WEIGHT_IQ2_XS, 0x3802f271}, {HIP_WEIGHT_IQ2_S, 0x8c2094c1},
        {HIP_WEIGHT_IQ3_XXS, 0xdf59f885}, {HIP_WEIGHT_IQ3_S, 0xe44dbd55},  {HIP_WEIGHT_IQ1_S, 0xd183a025},
        {HIP_WEIGHT_IQ1_M, 0x067865e5},   {HIP_WEIGHT_TQ1_0, 0x4111fdc5},  {HIP_WEIGHT_TQ2_0, 0xed98bdc5},
        {HIP_WEIGHT_NVFP4, 0xd7999dc5},
    };
    static uint8_t bytes[BLOCKS * 110];
    static float out[BLOCKS * 256];
    for (size_t i = 0; i < sizeof grids / sizeof grids[0]; i++) {
        const uint32_t size = hip_weight_block_size(grids[i].type), numbers = BLOCKS * hip_weight_block(grids[i].type);
        uint32_t seed = 1, seen = 2166136261;
        for (size_t k = 0; k < BLOCKS * size; k++) {
            seed = seed * 1664525u + 1013904223u;
            bytes[k] = (uint8_t)(seed >> 24);
        }
        const bool last =
            grids[i].type == HIP_WEIGHT_IQ1_M || grids[i].type == HIP_WEIGHT_TQ1_0 || grids[i].type == HIP_WEIGHT_TQ2_0;
        for (size_t k = last ? size - 1 : 1; k < BLOCKS * size; k += size) bytes[k] = (bytes[k] & 15) | 0x20;
        hip_weight_unpack(grids[i].type, bytes, 0, numbers, out);
        for (uint32_t k = 0; k < numbers; k++) {
            uint32_t bits;
            memcpy(&bits, &out[k], sizeof bits);
            seen = (seen ^ bits) * 16777619;
        }
        if (seen != grids[i].bits) fail_msg("%s: 0x%08x", hip_weight_name(grids[i].type), seen);
    }
}

// Two heads of six rows whose pairs lie side by side: halves 0 1 2 | 3 4 5 are stored as 0 3 1 4 2 5.
static void rotary_rows_come_in_halves(void **state)
{
    static const float stored[12] = {0, 3, 1, 4, 2, 5, 6, 9, 7, 10, 8, 11};
    struct hip_weight w = {stored, HIP_WEIGHT_F32, 12, 1, 2};
    for (uint32_t row = 0; row < 12; row++) assert_true(*(const float *)hip_weight_row(&w, row) == (float)row);
    w.pairs = 0;
    assert_ptr_equal(hip_weight_row(&w, 5), stored + 5);
    assert_int_equal(hip_weight_row_size(HIP_WEIGHT_Q4_K, 512), 288);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(half_precision_is_exact),    cmocka_unit_test(blocks_by_hand),
        cmocka_unit_test(blocks_as_gguf_has_them),    cmocka_unit_test(grids_as_gguf_has_them),
        cmocka_unit_test(rotary_rows_come_in_halves), cmocka_unit_test(whole_scales_by_hand),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
