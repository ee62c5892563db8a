#include "llm/model/retention.h"

#include <string.h>

bool retention_sound(const struct retention *r, const struct model_config *config)
{
    const bool projects = r->directions > 0;
    return config->adapter.rank > 0 && config->context >= 2 && r->general > 0 && r->period >= 2 && r->weight >= 1 &&
           r->weight <= RETENTION_WEIGHT_MAX && r->directions <= RETENTION_DIRECTIONS_MAX &&
           r->sampled <= RETENTION_SAMPLED_MAX && r->sampled <= r->general && projects == (r->sampled > 0) &&
           !(projects && config->adapter.first_frozen);
}

static uint64_t window_size(const struct model_config *config)
{
    return ((uint64_t)config->context + 1) * data_token_size(config);
}

bool retention_fits(const struct retention *r, const struct dataset *data, const struct model_config *config)
{
    const uint64_t windows = data->train_size / window_size(config);
    return data->train_size % window_size(config) == 0 && windows > r->general && windows <= UINT32_MAX;
}

const uint8_t *retention_general(const struct retention *r, const struct dataset *data,
                                 const struct model_config *config)
{
    return data->train + data->train_size - r->general * window_size(config);
}

bool retention_batch(const struct retention *r, const struct dataset *data, const struct model_config *config,
                     uint64_t step, uint32_t slot, uint8_t *tokens)
{
    // Multiples of the golden ratio spread any number of slots evenly.
    const uint64_t size = window_size(config), place = (uint32_t)(slot * UINT32_C(2654435769));
    const bool general = step % r->period == r->period - 1;
    const uint8_t *first = general ? retention_general(r, data, config) : data->train;
    const uint64_t count = general ? r->general : data->train_size / size - r->general;
    const uint64_t before = general ? step / r->period : step - step / r->period;  // steps of this kind
    for (uint32_t i = 0; i < config->batch; i++) {
        const uint64_t window = ((place * count >> 32) + before % count * config->batch + i) % count;
        memcpy(tokens + i * size, first + window * size, size);
    }
    return general;
}
