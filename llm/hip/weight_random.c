#include "llm/hip/weight_random.h"

#include <math.h>
#include <stdbool.h>
#include <string.h>

#include "core/check.h"
#include "core/philox.h"

enum {
    BLOCK_MOST = 256,   // numbers in a block
    PERIOD_LEAST = 31,  // blocks; periods are odd, so that rows differ
    PERIOD = 4096,      // numbers, roughly
};

static bool is_within(enum hip_weight_type type, const void *block, float most)
{
    float numbers[BLOCK_MOST];
    bool large = false;
    hip_weight_unpack(type, block, 0, hip_weight_block(type), numbers);
    for (uint32_t i = 0; i < hip_weight_block(type); i++) {
        if (!(fabsf(numbers[i]) <= most)) return false;
        large = large || fabsf(numbers[i]) >= most / 16;
    }
    return large;
}

void hip_weight_random(enum hip_weight_type type, void *data, size_t size, float most, uint64_t seed)
{
    const size_t each = hip_weight_block_size(type), period = (PERIOD / hip_weight_block(type) | PERIOD_LEAST) * each;
    check(size % each == 0 && hip_weight_block(type) <= BLOCK_MOST);
    struct rng r = rng_from(seed, type);
    uint8_t *bytes = data;
    for (size_t at = 0; at < size && at < period; at += is_within(type, bytes + at, most) ? each : 0) {
        for (size_t i = 0; i < each; i += sizeof(uint32_t))
            memcpy(bytes + at + i, &(uint32_t){rng_u32(&r)}, each - i < sizeof(uint32_t) ? each - i : sizeof(uint32_t));
    }
    for (size_t at = period; at < size; at += period)
        memcpy(bytes + at, bytes, size - at < period ? size - at : period);
}
