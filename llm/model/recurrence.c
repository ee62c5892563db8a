#include "llm/model/recurrence.h"

#include "core/check.h"
#include "llm/model/forward.h"
#include "llm/model/linear.h"

static uint32_t count_of(const struct model_config *config, struct model_part part)
{
    return part.end - part.from - config_attending(config, part.from, part.end);
}

// Stored inputs of a row for a layer.
static uint64_t brought_by(const struct model_config *config)
{
    return config_state_mixed(config) + 2 * (uint64_t)config->form.state_heads;
}

// Memory for one layer: its three states, and the stored inputs of rows.
static uint64_t layer_elements(const struct model_config *config)
{
    return 3 * config_state_elements(config) + RECURRENCE_ROWS * brought_by(config);
}

uint64_t recurrence_memory(const struct model_config *config, uint32_t layers)
{
    return sizeof(float) * layer_elements(config) * count_of(config, (struct model_part){.end = layers});
}

enum core_err recurrence_open(struct recurrence *r, struct hip_device *device, const struct forward *by,
                              struct model_part part)
{
    const struct model_config *config = by->config;
    const uint32_t layers = count_of(config, part);
    void *memory;
    *r = (struct recurrence){.by = by,
                             .first_layer = part.from,
                             .every = config->form.attend_every,
                             .each = config_state_elements(config),
                             .layers = layers};
    r->elements = r->each * layers;
    if (!r->elements) return CORE_ERR_OK;
    enum core_err err = hip_alloc(device, sizeof *r->now * layer_elements(config) * layers, &memory);
    if (err) return err;
    r->now = r->memory = memory;
    r->kept = r->now + r->elements;
    r->before = r->kept + r->elements;
    r->brought = r->before + r->elements;
    return CORE_ERR_OK;
}

void recurrence_close(struct recurrence *r, struct hip_device *device)
{
    if (r->memory) hip_free(device, r->memory);
    *r = (struct recurrence){0};
}

static void copy(struct recurrence *r, float *to, const float *from)
{
    if (r->now) hip_copy(r->by->stream, to, from, r->elements * sizeof *to);
}

// Each layer is copied when its next rows come (note).
static void begin_again(struct recurrence *r, uint32_t tokens)
{
    r->holds = true;
    r->before_at = tokens;
    r->rows = r->noted = 0;
}

void recurrence_mark(struct recurrence *r, uint32_t tokens)
{
    if (!r->every) return;
    begin_again(r, tokens);
    r->goes_on = true;
}

void recurrence_go_on(struct recurrence *r, uint32_t tokens, uint32_t rows, bool guessed)
{
    if (!r->every) return;
    check(!guessed || rows <= RECURRENCE_ROWS);
    const bool joins = r->goes_on && rows == 1 && r->rows < RECURRENCE_ROWS;
    const bool again = joins || guessed || (rows > 1 && rows < RECURRENCE_SPAN);
    if (!joins) r->goes_on = false;
    if (again && !joins) begin_again(r, tokens);
    r->span = again ? rows : 0;
    r->rows += r->span;
    if (guessed || rows < RECURRENCE_SPAN) return;
    if (tokens) copy(r, r->kept, r->now);
    r->kept_at = tokens;
}

uint32_t recurrence_copy(struct recurrence *r, const struct recurrence *from, uint32_t read, uint32_t tokens)
{
    if (!r->every) return read < tokens ? read : tokens;
    const bool all = read <= tokens, some = from->kept_at && from->kept_at <= tokens;
    if (all || some) copy(r, r->now, all ? from->now : from->kept);
    return all ? read : some ? from->kept_at : 0;
}

float *recurrence_of(const struct recurrence *r, uint32_t layer)
{
    const uint32_t first = r->first_layer;
    check(layer >= first && (layer + 1) % r->every);
    return r->now + (layer - first - (layer / r->every - first / r->every)) * r->each;
}

// --- A pass ---

static void norm_heads(const struct forward *pass, float *x, uint32_t heads, const float *weight, size_t ld, float eps)
{
    hip_head_norm(pass->stream, &(struct hip_head_norm){.x = x,
                                                        .ld = ld,
                                                        .weight = weight,
                                                        .rows = forward_rows(pass),
                                                        .heads = heads,
                                                        .head_dim = pass->config->form.state_width,
                                                        .eps = eps});
}

// Queries and keys have a length of 1 each, queries also divided by the root of their width: norms with such weights.
static void norm_keys(const struct forward *pass, float *x, size_t ld)
{
    const struct model_form *f = &pass->config->form;
    const float *weights = pass->cosines + forward_state_weights(pass->config), eps = 1e-6f / (float)f->state_width;
    norm_heads(pass, x, f->state_keys, weights, ld, eps);
    norm_heads(pass, x + (size_t)f->state_keys * f->state_width, f->state_keys, weights + f->state_width, ld, eps);
}

static void remember(const struct forward *pass, uint32_t layer, const float *mixed, float *convolved)
{
    const struct model_form *f = &pass->config->form;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const size_t ld = config_state_mixed(pass->config), keys = (size_t)f->state_keys * f->state_width;
    const size_t heads = f->state_heads, matrices = heads * f->state_width * f->state_width;
    size_t row = 0;
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++, row += s[-1].rows) {
        check(s->past && s->sequences == 1);
        float *past = recurrence_of(s->past, layer) + matrices;
        hip_convolve(pass->stream, &(struct hip_convolve){.x = mixed + row * ld,
                                                          .weight = w->convolution.data,
                                                          .before = past,
                                                          .y = convolved + row * ld,
                                                          .rows = s->rows,
                                                          .columns = (uint32_t)ld,
                                                          .width = f->state_past});
    }
    norm_keys(pass, convolved, ld);
    row = 0;
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++, row += s[-1].rows) {
        const float *q = convolved + row * ld, *rates = l->rates + row * heads;
        hip_delta(pass->stream, &(struct hip_delta){.q = q,
                                                    .k = q + keys,
                                                    .v = q + 2 * keys,
                                                    .ld = ld,
                                                    .writes = rates,
                                                    .forgets = rates + forward_rows(pass) * heads,
                                                    .bias = w->forget_bias.data,
                                                    .decay = w->decays.data,
                                                    .state = recurrence_of(s->past, layer),
                                                    .y = l->attended + row * heads * f->state_width,
                                                    .rows = s->rows,
                                                    .heads = f->state_heads,
                                                    .key_heads = f->state_keys,
                                                    .dim = f->state_width,
                                                    .beside = f->state_beside});
    }
}

// Stored inputs of row `row` for a layer: first the convolution inputs of all rows, then their write rates, then their
// forget rates.
struct brought {
    float *mixed, *writes, *forgets;
};
static uint32_t index_of(const struct recurrence *r, uint32_t layer)
{
    return (uint32_t)((size_t)(recurrence_of(r, layer) - r->now) / r->each);
}

static struct brought brought_at(const struct recurrence *r, uint32_t layer, uint32_t row)
{
    const struct model_config *c = r->by->config;
    const size_t heads = c->form.state_heads;
    float *mixed = r->brought + index_of(r, layer) * RECURRENCE_ROWS * brought_by(c);
    float *writes = mixed + (size_t)RECURRENCE_ROWS * config_state_mixed(c);
    return (struct brought){mixed + (size_t)row * config_state_mixed(c), writes + row * heads,
                            writes + (RECURRENCE_ROWS + row) * heads};
}

static void note(const struct forward *pass, uint32_t layer)
{
    const struct layer_activations *l = &pass->layers[layer];
    const size_t ld = config_state_mixed(pass->config), heads = pass->config->form.state_heads;
    const float *forgets = l->rates + forward_rows(pass) * heads;
    size_t row = 0;
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++, row += s[-1].rows) {
        struct recurrence *r = s->past;
        if (!r->span) continue;
        if (r->noted == index_of(r, layer))
            hip_copy(pass->stream, r->before + r->noted++ * r->each, recurrence_of(r, layer), r->each * sizeof(float));
        const struct brought to = brought_at(r, layer, r->rows - r->span);
        hip_copy(pass->stream, to.mixed, l->mixed + row * ld, s->rows * ld * sizeof(float));
        hip_copy(pass->stream, to.writes, l->rates + row * heads, s->rows * heads * sizeof(float));
        hip_copy(pass->stream, to.forgets, forgets + row * heads, s->rows * heads * sizeof(float));
    }
}

// Resets `now` to `before`, and replays the first `rows` rows after it.
static void take_in_again(struct recurrence *r, uint32_t rows)
{
    float *now = r->now;
    if (r->noted < r->layers) {  // a pass broke off, or none has come
        check(!rows);
        if (r->noted) hip_copy(r->by->stream, now, r->before, r->noted * r->each * sizeof *now);
        r->noted = 0;
        return;
    }
    r->now = r->before;
    r->before = now;
    r->holds = r->goes_on = false;
    const size_t heads = r->by->config->form.state_heads;
    const struct forward_span span = {.sequences = 1, .rows = rows, .first = r->before_at, .past = r};
    struct forward pass = *r->by;
    pass.spans = &span;
    pass.span_count = 1;
    uint32_t left = rows ? r->layers : 0;
    for (uint32_t layer = r->first_layer; left; layer++) {
        if ((layer + 1) % r->every == 0) continue;
        const struct brought from = brought_at(r, layer, 0);
        const struct layer_activations *l = &pass.layers[layer];
        hip_copy(pass.stream, l->rates, from.writes, rows * heads * sizeof(float));
        hip_copy(pass.stream, l->rates + rows * heads, from.forgets, rows * heads * sizeof(float));
        remember(&pass, layer, from.mixed, l->convolved);
        left--;
    }
}

uint32_t recurrence_back(struct recurrence *r, uint32_t tokens)
{
    if (!r->every) return tokens;
    if (r->kept_at > tokens) r->kept_at = 0;
    r->holds &= tokens >= r->before_at && tokens <= r->before_at + r->rows;
    if (r->holds) {
        r->rows = tokens - r->before_at;
        take_in_again(r, r->rows);
        return tokens;
    }
    if (r->kept_at)
        copy(r, r->now, r->kept);
    else if (r->now)
        hip_zero(r->by->stream, r->now, r->elements * sizeof *r->now);
    return r->kept_at;
}

// Write and forget rates, [rows, heads] each.
static void rates(const struct forward *pass, uint32_t layer)
{
    const struct model_form *f = &pass->config->form;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass), heads = f->state_heads, each = heads / f->state_keys;
    if (w->forgets.data) {
        linear_product(pass->stream, &w->writes, rows, l->attention_in, NULL, l->rates, heads);
        linear_product(pass->stream, &w->forgets, rows, l->attention_in, NULL, l->rates + (size_t)rows * heads, heads);
        return;
    }
    linear_product(pass->stream, &w->writes, rows, l->attention_in, NULL, l->convolved, 2 * heads);
    for (uint32_t i = 0; i < 2; i++)
        hip_pick(pass->stream, &(struct hip_pick){.x = l->convolved + i * each,
                                                  .ldx = 2 * (size_t)heads,
                                                  .stride = 2 * (size_t)each,
                                                  .y = l->rates + (size_t)i * rows * heads,
                                                  .ldy = heads,
                                                  .rows = rows,
                                                  .heads = f->state_keys,
                                                  .width = each});
}

void recurrence_forward(const struct forward *pass, uint32_t layer)
{
    const struct model_form *f = &pass->config->form;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass), heads = f->state_heads, width = heads * f->state_width;
    linear_product(pass->stream, &w->q, rows, l->attention_in, NULL, l->mixed, w->q.rows);
    linear_product(pass->stream, &w->k, rows, l->attention_in, NULL, l->gates, w->k.rows);
    rates(pass, layer);
    note(pass, layer);
    remember(pass, layer, l->mixed, l->convolved);
    norm_heads(pass, l->attended, heads, w->state_norm.data, width, pass->config->norm_epsilon);
    hip_gate(pass->stream, &(struct hip_gate){.gates = l->gates,
                                              .ldg = width,
                                              .stride = f->state_width,
                                              .y = l->attended,
                                              .rows = rows,
                                              .heads = heads,
                                              .width = f->state_width,
                                              .silu = true});
}
