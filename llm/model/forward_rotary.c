// Rotary positions of llm/model/forward.h: their tables, and the launches that apply them.
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "llm/hip/math.h"
#include "llm/model/forward.h"

static uint32_t pairs_of(const struct model_config *config, bool window)
{
    const uint32_t whole = window ? 0 : config->form.whole_width;
    return (whole ? whole : config_turned(config)) / 2;
}

// Of layers without a window; those of the others lie behind them.
static uint64_t one_table(const struct model_config *config)
{
    return (uint64_t)config->context * pairs_of(config, false);
}

uint64_t forward_state_weights(const struct model_config *config)
{
    return one_table(config) + (config->form.window_rope ? (uint64_t)config->context * pairs_of(config, true) : 0);
}

uint64_t forward_table_elements(const struct model_config *config)
{
    return forward_state_weights(config) + 2 * (uint64_t)config->form.state_width;
}

// The pair, of `width` / 2, that turns so often within the old context.
static float pair_that_turns(float times, float width, float log_base, uint32_t context)
{
    return width * hip_math_log((float)context / (times * 6.283185307f)) / (2.0f * log_base);
}

static float yarn(const struct model_config *c, uint32_t pair, float frequency, float log_base)
{
    const struct rope_scaling *s = &c->rope_scaling;
    const float width = (float)config_turned(c);
    float from = pair_that_turns(s->high, width, log_base, s->context);
    float to = pair_that_turns(s->low, width, log_base, s->context);
    if (c->form.rope == ROPE_YARN) from = floorf(from), to = ceilf(to);
    from = from > 0 ? from : 0;
    to = to < width - 1 ? to : width - 1;
    const float along = ((float)pair - from) / (to > from ? to - from : 0.001f);
    const float divided = along < 0 ? 0 : along > 1 ? 1 : along;
    return divided * (frequency / s->factor) + (1.0f - divided) * frequency;
}

// Llama 3.1's rule (struct rope_scaling).
static float scaled(const struct rope_scaling *s, float frequency)
{
    const float waves = (float)s->context * frequency / 6.283185307f;  // of the whole old context
    if (waves < s->low) return frequency / s->factor;
    if (waves > s->high) return frequency;
    const float smooth = (waves - s->low) / (s->high - s->low);
    return (1.0f - smooth) * (frequency / s->factor) + smooth * frequency;
}

static float frequency_of(const struct model_config *c, uint32_t pair, float frequency, float log_base,
                          const struct hip_weight *factors)
{
    float each[HIP_MAX_HEAD_DIM / 2];
    if (c->form.rope == ROPE_LLAMA3) return scaled(&c->rope_scaling, frequency);
    if (c->form.rope != ROPE_FACTORS) return yarn(c, pair, frequency, log_base);
    check(factors && factors->columns == config_turned(c) / 2 && factors->columns <= HIP_MAX_HEAD_DIM / 2);
    hip_weight_unpack(factors->type, factors->data, 0, factors->columns, each);
    return frequency / each[pair];
}

static void fill_tables(const struct model_config *config, bool window, const struct hip_weight *factors,
                        float *cosines, float *sines)
{
    const uint32_t half = pairs_of(config, window), width = 2 * half;
    const uint32_t turned = !window && config->form.whole_turned ? config->form.whole_turned / 2 : half;
    const uint32_t divisor = window ? 0 : config->form.rope_divisor;
    const bool scales = !window && config->rope_scaling.factor > 0;
    const float magnitude = scales && config->form.rope_magnitude > 0 ? config->form.rope_magnitude : 1;
    float log_base = hip_math_log(window ? (float)config->form.window_rope : config->rope_base);
    for (uint32_t j = 0; j < half; j++) {
        float frequency = hip_math_exp(-((float)(2 * j) / (float)width) * log_base);
        if (scales) frequency = frequency_of(config, j, frequency, log_base, factors);
        if (divisor) frequency = frequency / (float)divisor;
        if (j >= turned) frequency = 0;
        for (uint32_t position = 0; position < config->context; position++) {
            float angle = (float)position * frequency;
            cosines[(size_t)position * half + j] = magnitude * hip_math_cos(angle);
            sines[(size_t)position * half + j] = magnitude * hip_math_sin(angle);
        }
    }
}

enum core_err forward_tables(struct hip_stream *stream, const struct model_config *config,
                             const struct hip_weight *factors, float *cosines, float *sines)
{
    size_t count = forward_table_elements(config);
    float *tables = malloc(2 * count * sizeof *tables);
    if (!tables) return CORE_ERR_NO_MEMORY;
    fill_tables(config, false, factors, tables, tables + count);
    const uint32_t state = config->form.state_width;
    float *weights = tables + forward_state_weights(config);
    for (uint32_t i = 0; i < state; i++) {
        weights[i] = 1.0f / (float)state;
        weights[state + i] = 1.0f / sqrtf((float)state);
    }
    memset(weights + count, 0, 2 * state * sizeof *weights);  // not used with the sines
    if (config->form.window_rope)
        fill_tables(config, true, NULL, tables + one_table(config), tables + count + one_table(config));
    hip_upload(stream, cosines, tables, count * sizeof *tables);
    hip_upload(stream, sines, tables + count, count * sizeof *tables);
    enum core_err err = hip_stream_wait(stream);
    free(tables);
    return err;
}

void forward_rotate(const struct forward *pass, uint32_t layer, float *qkv, bool inverse)
{
    const struct model_config *c = pass->config;
    const struct model_layer form = config_layer(c, layer);
    const uint64_t table = form.window && c->form.window_rope ? one_table(c) : 0;
    if (!form.rotated) return;
    struct hip_rotate a = {.x = qkv,
                           .ld = config_qkv_width(c),
                           .cosines = pass->cosines + table,
                           .sines = pass->sines + table,
                           .heads = c->heads + (form.keys_of == layer ? form.kv_heads : 0),
                           .head_dim = form.head_width,
                           .inverse = inverse,
                           .turned = c->form.turned};
    if (forward_positions(pass)) {
        a.rows = forward_rows(pass);
        a.positions = forward_positions(pass);
        hip_rotate(pass->stream, &a);
        return;
    }
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++) {
        a.rows = s->sequences * s->rows;
        a.context = s->rows;
        a.first = s->first;
        hip_rotate(pass->stream, &a);
        a.x += a.rows * a.ld;
    }
}
