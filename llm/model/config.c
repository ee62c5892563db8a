#include "llm/model/config.h"

#include <math.h>
#include <string.h>

#include "core/check.h"
#include "core/defaults.h"
#include "llm/model/config_fields.h"

// The presets 135m and 360m have the shapes of SmolLM2, and 1b that of TinyLlama.
#define OF_TOKENS                                                                                         \
    .family = FAMILY_LLAMA, .head_width = 64, .vocab = 49152, .context = 1024, .batch = 16, .tied = true, \
    .rope_base = 10000, .norm_epsilon = 1e-5f

const struct model_config *config_preset(const char *name)
{
    static const struct model_config presets[] = {
        {.name = "small",
         .layers = 4,
         .width = 128,
         .heads = 4,
         .inner = 344,
         .vocab = CONFIG_VOCAB,
         .context = 64,
         .batch = 12,
         .tied = true,
         .rope_base = 10000,
         .norm_epsilon = 1e-5f},
        {.name = "baby",
         .layers = 6,
         .width = 384,
         .heads = 6,
         .inner = 1024,
         .vocab = CONFIG_VOCAB,
         .context = 256,
         .batch = 64,
         .tied = true,
         .rope_base = 10000,
         .norm_epsilon = 1e-5f},
        {.name = "135m", .layers = 30, .width = 576, .heads = 9, .kv_heads = 3, .inner = 1536, OF_TOKENS},
        {.name = "360m", .layers = 32, .width = 960, .heads = 15, .kv_heads = 5, .inner = 2560, OF_TOKENS},
        {.name = "1b", .layers = 22, .width = 2048, .heads = 32, .kv_heads = 4, .inner = 5632, OF_TOKENS},
    };
    for (size_t i = 0; i < sizeof presets / sizeof presets[0]; i++)
        if (strcmp(presets[i].name, name) == 0) return &presets[i];
    return NULL;
}

struct hyper_parameters hyper_defaults(void)
{
    return (struct hyper_parameters){
        .inner_steps = DEFAULT_STEPS,
        .warmup_steps = 100,
        .inner_rate = (float)DEFAULT_RATE,
        .final_fraction = 0.1f,
        .weight_decay = 0.1f,
        .beta1 = 0.9f,
        .beta2 = 0.95f,
        .epsilon = 1e-8f,
        .clip = 1,
        .carry_state = true,
        .bits = 8,
        .residual_decay = 0.95f,
        .outer_rate = 1,
        .outer_momentum = 0,
    };
}

struct hyper_parameters hyper_of_adapter(void)
{
    struct hyper_parameters hyper = hyper_defaults();
    hyper.warmup_steps = 10;
    hyper.weight_decay = 0;
    hyper.carry_state = false;
    hyper.residual_decay = 0;
    hyper_outer_carries(&hyper);
    return hyper;
}

struct hyper_parameters hyper_of_muon(const struct model_config *config)
{
    struct hyper_parameters hyper = hyper_defaults();
    hyper.carry_state = false;
    hyper.residual_decay = 0;
    hyper.warmup_steps = 20;
    hyper.inner_rate = 0.012f * sqrtf(fminf(1, 128.0f / (float)config->width));
    hyper.final_fraction = 0.02f;
    hyper.muon_factor = 0.6f;
    hyper.muon_beta = 0.8f;
    hyper_outer_of_muon(&hyper, 1);
    return hyper;
}

// Trainers' orthogonal updates partly cancel in their mean. A rate of 1.3 is already unstable.
void hyper_outer_of_muon(struct hyper_parameters *hyper, uint32_t trainers)
{
    static const float steps[][2] = {{0.5f, 0.7f}, {0.65f, 0.65f}, {0.8f, 0.6f}, {0.95f, 0.55f}};
    const int doublings = (trainers >= 2) + (trainers >= 4) + (trainers >= 8);
    hyper->outer_rate = steps[doublings][0];
    hyper->outer_momentum = steps[doublings][1];
}

void hyper_outer_carries(struct hyper_parameters *hyper)
{
    hyper->outer_momentum = 0.35f;  // beta1 to the power of a round's steps
    hyper->outer_rate = 0.65f;
}

bool config_same_form(const struct model_config *a, const struct model_config *b)
{
    const struct fields form = fields_of_form();
    for (const struct field *f = form.first; f < form.first + form.count; f++)
        if (field_get(a, f) != field_get(b, f)) return false;
    return true;
}

uint32_t config_targets(const struct model_config *config)
{
    if (config->form.experts) return (1 << PROJECTION_GATE) - 1;
    return config->form.plain ? PROJECTIONS_ALL & ~(1 << PROJECTION_GATE) : PROJECTIONS_ALL;
}

// Whether the vector of all parameters has a place for each of its tensors.
static bool learns_whole(struct model_config c)
{
    c.form.rotate_every = 0;
    if (c.form.rope != ROPE_FACTORS) c.form.rope = ROPE_LLAMA3, c.form.rope_magnitude = 0;
    return form_is_plain(&c);
}

bool config_learns(const struct model_config *config, bool whole, char *why)
{
    const struct model_form *f = &config->form;
    if (f->reads) return config_refuse(why, "embedding and reranking models can't be trained") == CORE_ERR_OK;
    if (f->attend_every || f->gated || (f->shared && !f->routes_apart && !f->normed_apart))
        return config_refuse(why, "models with recurrent layers can answer, but not be trained") == CORE_ERR_OK;
    if (whole && !learns_whole(*config))
        return config_refuse(why, "for models of this architecture, only adapters can be trained") == CORE_ERR_OK;
    if (config->adapter.targets & ~config_targets(config))
        return config_refuse(why, f->experts ? "in models with experts, only q, k, v and o can be trained"
                                             : "its layers have no gate") == CORE_ERR_OK;
    return true;
}

static bool has_window(const struct model_form *f, uint32_t layer)
{
    return f->window && (!f->window_every || (layer + 1) % f->window_every);
}

uint32_t config_lender(const struct model_config *config, bool whole)
{
    uint32_t layer = config->layers > config->form.borrow ? config->layers - config->form.borrow : 0;
    while (layer > 0 && has_window(&config->form, --layer) == whole) {}
    return layer;
}

struct model_layer config_layer(const struct model_config *config, uint32_t layer)
{
    const struct model_form *f = &config->form;
    const bool window = has_window(f, layer), whole = !window, borrows = layer >= config->layers - f->borrow;
    const bool attends = !f->attend_every || (layer + 1) % f->attend_every == 0;
    const bool dense = layer < f->dense;
    return (struct model_layer){.attends = attends,
                                .experts = f->experts && !dense,
                                .inner = dense                        ? f->dense_inner
                                         : borrows && f->borrow_inner ? f->borrow_inner
                                                                      : config->inner,
                                .rotated = !f->positions && !(f->rotate_every && (layer + 1) % f->rotate_every == 0),
                                .window = window ? f->window : 0,
                                .head_width = whole && f->whole_width ? f->whole_width : config_head_width(config),
                                .kv_heads = whole && f->whole_keys ? f->whole_keys : config_kv_heads(config),
                                .keys_of = borrows ? config_lender(config, whole) : layer};
}

struct model_part config_whole(const struct model_config *config)
{
    return (struct model_part){0, config->layers, true};
}

uint32_t config_kv_heads(const struct model_config *config)
{
    return config->kv_heads ? config->kv_heads : config->heads;
}

uint32_t config_head_width(const struct model_config *config)
{
    return config->head_width ? config->head_width : config->width / config->heads;
}

uint32_t config_qkv_width(const struct model_config *config)
{
    const struct model_form *f = &config->form;
    const uint32_t keys = config_kv_heads(config), width = config_head_width(config);
    const uint32_t all = (config->heads + 2 * keys) * width;
    const uint32_t whole =
        (config->heads + 2 * (f->whole_keys ? f->whole_keys : keys)) * (f->whole_width ? f->whole_width : width);
    return whole > all ? whole : all;
}

uint32_t config_queries(const struct model_config *config)
{
    const uint32_t width = config_head_width(config), whole = config->form.whole_width;
    return config->heads * (whole > width ? whole : width);
}

uint32_t config_row(const struct model_config *config, uint32_t layer)
{
    const struct model_form *f = &config->form;
    uint32_t row = config->width + (config->layers - layer) * f->inputs;
    if (layer < config->layers) row += f->lanes * config->width;
    for (int whole = 0; whole < 2 && f->borrow && layer < config->layers; whole++) {
        const uint32_t lender = config_lender(config, whole);
        const struct model_layer l = config_layer(config, lender);
        if (lender < layer) row += 2 * l.kv_heads * l.head_width;
    }
    return row;
}

uint32_t config_turned(const struct model_config *config)
{
    return config->form.turned ? config->form.turned : config_head_width(config);
}

uint32_t config_attending(const struct model_config *config, uint32_t from, uint32_t end)
{
    const uint32_t every = config->form.attend_every;
    return every ? end / every - from / every : end - from;
}

uint32_t config_state_mixed(const struct model_config *config)
{
    return (2 * config->form.state_keys + config->form.state_heads) * config->form.state_width;
}

uint64_t config_state_elements(const struct model_config *config)
{
    const struct model_form *f = &config->form;
    if (!f->attend_every) return 0;
    return (uint64_t)f->state_heads * f->state_width * f->state_width +
           (uint64_t)(f->state_past - 1) * config_state_mixed(config);
}

double config_read_part(const struct model_config *config, uint64_t parameters)
{
    const struct model_form *f = &config->form;
    const double expert = 3.0 * config->width * config->inner, layers = (double)config->layers - f->dense;
    double passed = layers * expert * ((double)f->experts - f->experts_used);
    passed += (double)f->inputs * config->layers * config->vocab;
    return passed < (double)parameters ? 1 - passed / (double)parameters : 1;
}

void config_projection(const struct model_config *config, enum projection which, uint32_t *rows, uint32_t *columns)
{
    const uint32_t queries = config->heads * config_head_width(config);
    const uint32_t keys = config_kv_heads(config) * config_head_width(config);
    const uint32_t shapes[PROJECTIONS][2] = {
        [PROJECTION_Q] = {queries, config->width},
        [PROJECTION_K] = {keys, config->width},
        [PROJECTION_V] = {keys, config->width},
        [PROJECTION_OUT] = {config->width, queries},
        [PROJECTION_GATE] = {config->inner, config->width},
        [PROJECTION_UP] = {config->inner, config->width},
        [PROJECTION_DOWN] = {config->width, config->inner},
    };
    check(which < PROJECTIONS);
    *rows = shapes[which][0];
    *columns = shapes[which][1];
}
