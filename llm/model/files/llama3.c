#include "llm/model/files/llama3.h"

#include <math.h>

#include "core/bytes.h"

static double factor_of(const struct model_config *c, const struct rope_scaling *s, uint32_t pair)
{
    const double frequency = pow((double)c->rope_base, -2.0 * pair / c->head_width);
    const double waves = s->context * frequency / (2 * M_PI);  // in the context that the model began with
    if (waves > (double)s->high) return 1;
    if (waves < (double)s->low) return (double)s->factor;
    const double kept = (waves - (double)s->low) / (double)(s->high - s->low);
    return 1 / ((1 - kept) / (double)s->factor + kept);
}

void llama3_factors(const struct model_config *config, const struct rope_scaling *scaling, float *factors)
{
    for (uint32_t i = 0; i < config->head_width / 2; i++) factors[i] = (float)factor_of(config, scaling, i);
}

bool llama3_is_known(const struct rope_scaling *s)
{
    return s->factor >= 1 && s->low == 1 && s->high == 4 && s->context == 8192;
}

bool llama3_recognise(const uint8_t *factors, const struct model_config *config, struct rope_scaling *out)
{
    struct rope_scaling s = {.factor = 1, .low = 1, .high = 4, .context = 8192};
    const uint32_t count = config->head_width / 2;
    struct reader r = reader_over(factors, 4 * (size_t)count);
    for (uint32_t i = 0; i < count; i++) {
        const float factor = read_f32(&r);
        if (factor > s.factor) s.factor = factor;
    }
    r.at = 0;
    for (uint32_t i = 0; i < count; i++) {
        const double wanted = factor_of(config, &s, i);
        if (!(fabs((double)read_f32(&r) - wanted) < 1e-3 * wanted)) return false;
    }
    *out = s.factor > 1 ? s : (struct rope_scaling){0};
    return true;
}
