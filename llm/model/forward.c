#include "llm/model/forward.h"

#include <math.h>

#include "core/check.h"
#include "llm/model/experts.h"
#include "llm/model/inputs.h"
#include "llm/model/int8_linear.h"
#include "llm/model/hyper_connections.h"
#include "llm/model/shared_kv.h"
#include "llm/model/linear.h"
#include "llm/model/matrices.h"
#include "llm/model/places.h"
#include "llm/model/row_tree.h"

uint32_t forward_rows(const struct forward *pass)
{
    uint32_t rows = 0;
    for (uint32_t i = 0; i < pass->span_count; i++) rows += pass->spans[i].sequences * pass->spans[i].rows;
    return rows;
}

const int32_t *forward_positions(const struct forward *pass)
{
    return pass->tree ? pass->tree->device_positions : pass->places ? places_positions(pass) : NULL;
}

// --- The parts of a layer ---

static void norm(const struct forward *pass, const float *x, const struct hip_weight *weight,
                 const struct hip_weight *bias, uint32_t rows, float *y, float *rstd)
{
    const uint32_t width = pass->config->width;
    const float eps = pass->config->norm_epsilon;
    if (pass->config->form.means)
        hip_layer_norm(pass->stream, &(struct hip_layer_norm){x, weight->data, bias->data, y, rstd, rows, width, eps});
    else
        hip_norm(pass->stream, &(struct hip_norm){x, weight->data, y, rstd, rows, width, eps});
}

// Where the model has one.
static void add_bias(const struct forward *pass, const struct hip_weight *bias, float *x, size_t ld, uint32_t width)
{
    if (!bias->data) return;
    hip_bias(pass->stream, &(struct hip_bias){x, ld, bias->data, forward_rows(pass), width});
}

float forward_attention_scale(const struct model_config *config)
{
    return 1.0f /
           sqrtf((float)(config->form.attention_width ? config->form.attention_width : config_head_width(config)));
}

float *forward_lse(const struct forward *pass, uint32_t layer)
{
    const bool fits = !pass->tree && config_layer(pass->config, layer).head_width <= HIP_FUSED_HEAD_DIM;
    return fits ? pass->layers[layer].lse : NULL;
}

// For `sequences` of `rows` rows each, from row `row` of the pass on.
static struct hip_attention attention_of(const struct forward *pass, uint32_t layer, size_t row, uint32_t sequences,
                                         uint32_t rows)
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct model_layer form = config_layer(c, layer);
    const size_t ld = config_qkv_width(c), queries = (size_t)c->heads * form.head_width;
    const float *q = l->turned + row * ld;
    return (struct hip_attention){.q = q,
                                  .k = q + queries,
                                  .v = q + queries + (size_t)form.kv_heads * form.head_width,
                                  .ldq = ld,
                                  .ldk = ld,
                                  .probs = l->probs,
                                  .y = l->attended + row * queries,
                                  .batch = sequences,
                                  .context = rows,
                                  .heads = c->heads,
                                  .kv_heads = form.kv_heads,
                                  .head_dim = form.head_width,
                                  .scale = forward_attention_scale(c),
                                  .sinks = c->form.reads ? NULL : pass->weights->layers[layer].sinks.data,
                                  .window = c->form.reads ? 0 : form.window,
                                  .lse = forward_lse(pass, layer)};
}

static enum core_err attend_spans(const struct forward *pass, uint32_t layer)
{
    const struct model_config *c = pass->config;
    size_t row = 0;
    enum core_err err = CORE_ERR_OK;
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count && !err; s++) {
        const struct hip_attention args = attention_of(pass, layer, row, s->sequences, s->rows);
        check(s->cache || !c->form.reads);
        if (!s->cache)
            hip_attention(pass->stream, &args);
        else if (c->form.reads)
            err = kv_cache_attend_all(s->cache, layer, s->first, &args);
        else
            err = kv_cache_attend(s->cache, config_layer(c, layer).keys_of, s->first, &args);
        row += (size_t)s->sequences * s->rows;
    }
    return err;
}

static enum core_err attention(const struct forward *pass, uint32_t layer)
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct model_layer form = config_layer(c, layer);
    const uint32_t head = form.head_width, rows = forward_rows(pass);
    const size_t queries = (size_t)c->heads * head;
    if (pass->places) {
        const struct hip_attention args = attention_of(pass, layer, 0, 1, rows);
        places_attend(pass, form.keys_of, &args);
    } else if (pass->tree) {
        const struct hip_attention args = attention_of(pass, layer, 0, 1, rows);
        row_tree_attend(pass->tree, pass->stream, &args);
    } else {
        const enum core_err err = attend_spans(pass, layer);
        if (err) return err;
    }
    if (c->form.gated)
        hip_gate(pass->stream, &(struct hip_gate){.gates = l->mixed + head,
                                                  .ldg = 2 * queries,
                                                  .stride = 2 * (size_t)head,
                                                  .y = l->attended,
                                                  .rows = rows,
                                                  .heads = c->heads,
                                                  .width = head});
    return CORE_ERR_OK;
}

// Else of the stream or of what joins it.
static bool norms_what_enters(const struct model_config *c)
{
    return c->form.norms == NORMS_BEFORE || c->form.norms == NORMS_AROUND;
}

void forward_attention_in(const struct forward *pass, uint32_t layer)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    if (pass->config->form.lanes) {
        hyper_connections_mix(pass, layer, &w->attention_lanes, l->attention_in);
        return;
    }
    if (!norms_what_enters(pass->config)) {
        hip_copy(pass->stream, l->attention_in, l->x, (size_t)forward_rows(pass) * pass->config->width * sizeof(float));
        return;
    }
    norm(pass, l->x, &w->attention_norm, &w->attention_norm_bias, forward_rows(pass), l->attention_in,
         l->attention_rstd);
}

void forward_feed_in(const struct forward *pass, uint32_t layer)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    if (pass->config->form.lanes) {
        hyper_connections_mix(pass, layer, &w->feed_lanes, l->feed_in);
        return;
    }
    if (!norms_what_enters(pass->config)) {
        hip_copy(pass->stream, l->feed_in, l->middle, (size_t)forward_rows(pass) * pass->config->width * sizeof(float));
        return;
    }
    norm(pass, l->middle, &w->feed_norm, &w->feed_norm_bias, forward_rows(pass), l->feed_in, l->feed_rstd);
}

void forward_gated(const struct forward *pass, uint32_t layer)
{
    if (!pass->int8) forward_activate(pass, layer, forward_rows(pass), config_layer(pass->config, layer).inner);
}

void forward_activate(const struct forward *pass, uint32_t layer, uint32_t rows, uint32_t inner)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct model_form *form = &pass->config->form;
    const size_t ld = model_gate_up_ld(pass->config);
    if (!form->plain && form->activation == ACTIVATION_SILU)
        hip_swiglu(pass->stream, &(struct hip_swiglu){l->gate_up, l->gate_up + inner, ld, l->gated, rows, inner});
    else
        hip_activate(pass->stream, &(struct hip_activate){.x = l->gate_up,
                                                          .up = form->plain ? NULL : l->gate_up + inner,
                                                          .ld = ld,
                                                          .y = l->gated,
                                                          .rows = rows,
                                                          .width = inner,
                                                          .gelu = form->activation == ACTIVATION_GELU,
                                                          .clamped = form->activation == ACTIVATION_CLAMPED});
}

void forward_turned(const struct forward *pass, uint32_t layer)
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const struct model_layer form = config_layer(c, layer);
    const uint32_t head = form.head_width, heads[] = {c->heads, form.kv_heads};
    const size_t ld = config_qkv_width(c);
    const bool wide = c->form.wide_norms, borrows = form.keys_of != layer;
    if (c->head_norms || wide) {
        if (l->turned != l->qkv) hip_copy(pass->stream, l->turned, l->qkv, forward_rows(pass) * ld * sizeof(float));
        for (int i = 0; i < (borrows ? 1 : 2); i++)
            hip_head_norm(pass->stream, &(struct hip_head_norm){.x = l->turned + (i ? (size_t)c->heads * head : 0),
                                                                .ld = ld,
                                                                .weight = i ? w->k_norm.data : w->q_norm.data,
                                                                .rows = forward_rows(pass),
                                                                .heads = wide ? 1 : heads[i],
                                                                .head_dim = wide ? heads[i] * head : head,
                                                                .eps = c->norm_epsilon});
    }
    if (c->form.normed_values && !borrows)
        hip_head_norm(pass->stream, &(struct hip_head_norm){.x = l->turned + (size_t)(c->heads + form.kv_heads) * head,
                                                            .ld = ld,
                                                            .weight = pass->weights->ones.data,
                                                            .rows = forward_rows(pass),
                                                            .heads = form.kv_heads,
                                                            .head_dim = head,
                                                            .eps = c->norm_epsilon});
    forward_rotate(pass, layer, l->turned, false);
    shared_kv_forward(pass, layer);
}

// Of each head its queries, then its gates, which stay there.
static void gated_queries(const struct forward *pass, uint32_t layer, uint32_t ld)
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct hip_weight *w = &pass->weights->layers[layer].q;
    const uint32_t rows = forward_rows(pass), head = config_head_width(c);
    linear_product(pass->stream, w, rows, l->attention_in, NULL, l->mixed, w->rows);
    hip_pick(pass->stream, &(struct hip_pick){.x = l->mixed,
                                              .ldx = w->rows,
                                              .stride = 2 * (size_t)head,
                                              .y = l->qkv,
                                              .ldy = ld,
                                              .rows = rows,
                                              .heads = c->heads,
                                              .width = head});
}

static void queries_keys_values(const struct forward *pass, uint32_t layer)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct model_layer form = config_layer(pass->config, layer);
    const uint32_t ld = config_qkv_width(pass->config), keys = form.kv_heads * form.head_width;
    const bool gated = pass->config->form.gated;
    const enum projection end = matrices_end(pass->config, layer);
    if (gated) gated_queries(pass, layer, ld);
    linear_forward(pass,
                   &(struct linear){.layer = layer,
                                    .from = gated ? PROJECTION_K : PROJECTION_Q,
                                    .end = end,
                                    .x = l->attention_in,
                                    .y = l->qkv + (gated ? pass->config->heads * config_head_width(pass->config) : 0),
                                    .ldy = ld});
    add_bias(pass, &pass->weights->layers[layer].q_bias, l->qkv, ld, ld);  // those of keys and values lie behind it
    float *first = l->qkv + (size_t)pass->config->heads * form.head_width;
    if (end == PROJECTION_V) shared_kv_copy(pass, first, ld, first + keys, ld, keys);
    forward_turned(pass, layer);
}

// --- A pass ---

// Learned positions, which are added to the tokens' rows.
static void add_positions(const struct forward *pass, float *y)
{
    const size_t width = pass->config->width;
    const float *table = pass->weights->positions.data;
    if (forward_positions(pass)) {
        const uint32_t rows = forward_rows(pass);
        float *found = pass->layers[0].attention_in;
        hip_embed(pass->stream, &(struct hip_embed){forward_positions(pass), table, found, rows, pass->config->width,
                                                    pass->config->context});
        hip_axpy(pass->stream, &(struct hip_axpy){found, y, rows * width, 1});
        return;
    }
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++)
        for (uint32_t i = 0; i < s->sequences; i++, y += s->rows * width)
            hip_axpy(pass->stream, &(struct hip_axpy){table + s->first * width, y, s->rows * width, 1});
}

static void add_kind(const struct forward *pass, float *given, size_t from, size_t to, uint32_t kind)
{
    const uint32_t width = pass->config->width;
    const float *table = pass->weights->kinds.data;
    if (from < to)
        hip_bias(pass->stream, &(struct hip_bias){given + from * width, width, table + (size_t)kind * width,
                                                  (uint32_t)(to - from), width});
}

// Rows are of the first kind, but for those of a second text behind another.
static void add_kinds(const struct forward *pass, float *given)
{
    size_t done = 0, row = 0;
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++) {
        const size_t end = row + (size_t)s->sequences * s->rows;
        if (s->second) {
            add_kind(pass, given, done, row + s->second, 0);
            add_kind(pass, given, row + s->second, end, 1);
            done = end;
        }
        row = end;
    }
    add_kind(pass, given, done, row, 0);
}

// Of a model that only reads.
static void norm_embedding(const struct forward *pass, float *y)
{
    const struct model_weights *w = pass->weights;
    const uint32_t rows = forward_rows(pass), width = pass->config->width;
    float *given = pass->layers[0].given;
    hip_copy(pass->stream, given, y, (size_t)rows * width * sizeof *given);
    add_kinds(pass, given);
    norm(pass, given, &w->first_norm, &w->first_norm_bias, rows, y, NULL);
}

void forward_look_up(const struct forward *pass, const struct hip_weight *table, const int32_t *tokens, float *y)
{
    const uint32_t rows = forward_rows(pass);
    if (table->type == HIP_WEIGHT_F32)
        hip_embed(pass->stream, &(struct hip_embed){.tokens = tokens,
                                                    .table = table->data,
                                                    .y = y,
                                                    .rows = rows,
                                                    .width = table->columns,
                                                    .vocab = table->rows});
    else
        hip_frozen_embed(pass->stream,
                         &(struct hip_frozen_embed){.tokens = tokens, .table = *table, .y = y, .rows = rows});
}

void forward_embed(const struct forward *pass, const int32_t *tokens)
{
    const struct hip_weight *table = &pass->weights->embedding;
    const uint32_t rows = forward_rows(pass);
    float *y = pass->layers[0].x;
    forward_look_up(pass, table, tokens, y);
    if (pass->config->form.positions) add_positions(pass, y);
    if (pass->config->form.reads) norm_embedding(pass, y);
    if (pass->config->form.scaled_embedding)
        hip_scale(pass->stream, &(struct hip_scale){y, (size_t)rows * table->columns, sqrtf((float)table->columns)});
    if (pass->config->form.inputs) inputs_embed(pass, tokens);
    if (pass->config->form.lanes) hyper_connections_begin(pass, y);
}

void forward_join(const struct forward *pass, uint32_t layer, const struct hip_weight *weight, const float *stream,
                  float *out)
{
    const uint32_t rows = forward_rows(pass), width = pass->config->width;
    float *given = pass->layers[layer].given;
    hip_head_norm(pass->stream, &(struct hip_head_norm){.x = given,
                                                        .ld = width,
                                                        .weight = weight->data,
                                                        .rows = rows,
                                                        .heads = 1,
                                                        .head_dim = width,
                                                        .eps = pass->config->norm_epsilon});
    if (out != stream) hip_copy(pass->stream, out, stream, (size_t)rows * width * sizeof *out);
    hip_axpy(pass->stream, &(struct hip_axpy){given, out, (size_t)rows * width, 1});
}

// out = norm(stream + x W), W being matrix `p`, the last one of a block.
static void norm_joined(const struct forward *pass, uint32_t layer, enum projection p, const float *x,
                        const float *stream, float *out)
{
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t width = pass->config->width;
    const bool attended = p == PROJECTION_OUT;
    float *given = pass->layers[layer].given;
    linear_forward(pass, &(struct linear){
                             .layer = layer, .from = p, .end = p + 1, .x = x, .add = stream, .y = given, .ldy = width});
    add_bias(pass, attended ? &w->out_bias : &w->down_bias, given, width, width);
    norm(pass, given, attended ? &w->attention_norm : &w->feed_norm,
         attended ? &w->attention_norm_bias : &w->feed_norm_bias, forward_rows(pass), out, NULL);
}

void forward_gate_up(const struct forward *pass, uint32_t layer)
{
    const struct layer_activations *l = &pass->layers[layer];
    const uint32_t ld = model_gate_up_ld(pass->config);
    linear_forward(pass, &(struct linear){.layer = layer,
                                          .from = pass->config->form.plain ? PROJECTION_UP : PROJECTION_GATE,
                                          .end = PROJECTION_UP + 1,
                                          .x = l->feed_in,
                                          .y = l->gate_up,
                                          .ldy = ld});
    add_bias(pass, &pass->weights->layers[layer].up_bias, l->gate_up, ld, config_layer(pass->config, layer).inner);
}

static void attention_out(const struct forward *pass, uint32_t layer)
{
    const struct layer_activations *l = &pass->layers[layer];
    const bool after = pass->config->form.norms != NORMS_BEFORE, lanes = pass->config->form.lanes;
    if (pass->config->form.norms == NORMS_JOINED) {
        norm_joined(pass, layer, PROJECTION_OUT, l->attended, l->x, l->middle);
        return;
    }
    linear_forward(pass, &(struct linear){.layer = layer,
                                          .from = PROJECTION_OUT,
                                          .end = PROJECTION_OUT + 1,
                                          .x = l->attended,
                                          .add = after || lanes ? NULL : l->x,
                                          .y = after || lanes ? l->given : l->middle,
                                          .ldy = pass->config->width});
    if (lanes) hyper_connections_join(pass, layer, l->given);
    if (lanes) return;
    if (after) forward_join(pass, layer, &pass->weights->layers[layer].attention_after, l->x, l->middle);
    add_bias(pass, &pass->weights->layers[layer].out_bias, l->middle, pass->config->width, pass->config->width);
}

// Gate and up projections. A layer's `middle` may be its own x, which isn't needed any more when `middle` is written.
static enum core_err layer_begin(const struct forward *pass, uint32_t layer)
{
    forward_attention_in(pass, layer);
    if (config_layer(pass->config, layer).attends) {
        queries_keys_values(pass, layer);
        const enum core_err err = attention(pass, layer);
        if (err) return err;
    } else {
        recurrence_forward(pass, layer);
    }
    attention_out(pass, layer);
    forward_feed_in(pass, layer);
    if (!config_layer(pass->config, layer).experts) forward_gate_up(pass, layer);
    return CORE_ERR_OK;
}

static void feed_down(const struct forward *pass, uint32_t layer, float *out)
{
    const struct layer_activations *l = &pass->layers[layer];
    const bool after = pass->config->form.norms != NORMS_BEFORE, lanes = pass->config->form.lanes;
    forward_gated(pass, layer);
    if (pass->config->form.norms == NORMS_JOINED) {
        norm_joined(pass, layer, PROJECTION_DOWN, l->gated, l->middle, out);
        return;
    }
    linear_forward(pass, &(struct linear){.layer = layer,
                                          .from = PROJECTION_DOWN,
                                          .end = PROJECTION_DOWN + 1,
                                          .x = l->gated,
                                          .add = after || lanes ? NULL : l->middle,
                                          .y = after || lanes ? l->given : out,
                                          .ldy = pass->config->width});
    if (lanes) hyper_connections_join(pass, layer, l->given);
    if (lanes && layer + 1 == pass->config->layers)
        hyper_connections_mix(pass, layer, &pass->weights->layers[layer].last_lanes, out);
    if (lanes) return;
    if (after) forward_join(pass, layer, &pass->weights->layers[layer].feed_after, l->middle, out);
    add_bias(pass, &pass->weights->layers[layer].down_bias, out, pass->config->width, pass->config->width);
}

enum core_err forward_layers(const struct forward *pass, uint32_t from, uint32_t end, float *out)
{
    check(from < end && end <= pass->config->layers);
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++) {
        check(s->rows > 0 && (pass->tree || s->first + s->rows <= pass->config->context));
        check(s->cache ? s->sequences == 1 : s->sequences > 0 && s->first == 0);
    }
    for (uint32_t layer = from; layer < end; layer++) {
        float *next = layer + 1 < end ? pass->layers[layer + 1].x : out;
        enum core_err err = layer_begin(pass, layer);
        if (!err && pass->config->form.normed_apart)
            err = experts_forward_apart(pass, layer, next);
        else if (!err && config_layer(pass->config, layer).experts)
            err = experts_forward(pass, layer, next);
        else if (!err)
            feed_down(pass, layer, next);
        if (err) return err;
        if (pass->layers[layer].fed)
            hip_copy(pass->stream, pass->layers[layer].fed, next,
                     (size_t)forward_rows(pass) * pass->config->width * sizeof *next);
        if (pass->config->form.inputs) inputs_join(pass, layer, next);
        const float scale = pass->weights->layers[layer].scaled;
        if (scale != 0)
            hip_scale(pass->stream, &(struct hip_scale){next, (size_t)forward_rows(pass) * pass->config->width, scale});
    }
    return CORE_ERR_OK;
}

void forward_layer_again(const struct forward *pass, uint32_t layer)
{
    enum core_err err = layer_begin(pass, layer);
    check(!err);  // only a cache has errors
}

void forward_head(const struct forward *pass, const struct head_activations *head, uint32_t rows)
{
    const struct hip_weight *w = &pass->weights->head;
    if (pass->config->form.reads || pass->config->form.lanes)
        hip_copy(pass->stream, head->normed, head->x, (size_t)rows * pass->config->width * sizeof(float));
    else
        norm(pass, head->x, &pass->weights->final_norm, &pass->weights->final_norm_bias, rows, head->normed,
             head->rstd);
    if (!head->logits) return;
    if (pass->int8)
        int8_head_forward(pass, head, rows);
    else
        linear_product(pass->stream, w, rows, head->normed, NULL, head->logits, w->rows);
    if (head->uncapped)
        hip_copy(pass->stream, head->uncapped, head->logits, (size_t)rows * w->rows * sizeof *head->logits);
    if (pass->config->form.cap > 0)
        hip_cap(pass->stream, &(struct hip_cap){head->logits, (size_t)rows * w->rows, pass->config->form.cap});
}
