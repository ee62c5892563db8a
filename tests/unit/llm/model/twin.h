// A tiny model that exists, and its naive twin in double precision, which has every part of the architectures at once:
// shared key heads, scaled positions, biases, norms of heads, packed weights in pairs; and what other families have.
#ifndef TESTS_UNIT_LLM_MODEL_TWIN_H
#define TESTS_UNIT_LLM_MODEL_TWIN_H

#include <math.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "llm/model/data.h"
#include "llm/model/weights.h"

enum {
    WIDTH = 32,
    HEADS = 4,
    KV = 2,
    HEAD = 16,
    INNER = 64,
    VOCAB = 40,
    CONTEXT = 12,
    LAYERS = 2,
    MORE_LAYERS = 3,
    RANK = 3,
    BATCH = 3
};
enum { QUERIES = HEADS * HEAD, KEYS = KV * HEAD, QKV = QUERIES + 2 * KEYS };

static const struct model_config config = {.name = "frozen",
                                           .layers = LAYERS,
                                           .width = WIDTH,
                                           .heads = HEADS,
                                           .inner = INNER,
                                           .vocab = VOCAB,
                                           .context = CONTEXT,
                                           .batch = BATCH,
                                           .tied = true,
                                           .rope_base = 100,
                                           .norm_epsilon = 1e-5f,
                                           .family = FAMILY_QWEN3,
                                           .kv_heads = KV,
                                           .head_width = HEAD,
                                           .rope_scaling = {4, 1, 4, 24},
                                           .biases = true,
                                           .head_norms = true,
                                           .adapter = {RANK, 6, PROJECTIONS_ALL, false}};

// Everything that other families have besides: norms behind the parts, too, GELU, windows with rotations of their own,
// scaled embeddings, and a layer without positions.
static inline struct model_config with_more(void)
{
    struct model_config c = config;
    c.form = (struct model_form){.activation = ACTIVATION_GELU,
                                 .norms = NORMS_AROUND,
                                 .rotate_every = 3,
                                 .window = CONTEXT,
                                 .window_every = 2,
                                 .window_rope = 50,
                                 .scaled_embedding = true,
                                 .attention_width = 24,
                                 .rope = ROPE_YARN,
                                 .rope_magnitude = 1.25f};
    c.layers = MORE_LAYERS;
    return c;
}

// --- Frozen weights ---

struct frozen {
    struct model_weights weights;
    struct layer_weights layers[MORE_LAYERS];
    void *data[MORE_LAYERS * 16 + 2];
    uint32_t count;
    uint32_t random;
};

static uint32_t next_random(struct frozen *f)
{
    f->random = f->random * 1664525 + 1013904223;
    return f->random >> 8;
}

// A matrix of any numbers in blocks of 32: an f16 scale near 2^-9 at each block's start, noise behind it.
static struct hip_weight packed(struct frozen *f, enum hip_weight_type type, uint32_t rows, uint32_t columns,
                                uint32_t pairs)
{
    const uint32_t unit = hip_weight_block_size(type);
    const size_t size = rows * hip_weight_row_size(type, columns);
    uint8_t *bytes = malloc(size);
    for (size_t i = 0; i < size; i++) bytes[i] = (uint8_t)next_random(f);
    for (size_t at = 0; at < size; at += unit) {
        const uint16_t scale = (uint16_t)(0x1900 + next_random(f) % 512), least = 0x9c00;  // -2^-8
        if (unit <= 2) {  // f16 and bf16: the value itself, within 2^-4
            const uint16_t value = type == HIP_WEIGHT_F16 ? 0x2a00 : 0x3d80;
            memcpy(bytes + at, &(uint16_t){(uint16_t)((next_random(f) & 0x8000) | (value - next_random(f) % 512))}, 2);
            continue;
        }
        memcpy(bytes + at, &scale, sizeof scale);
        if (type == HIP_WEIGHT_Q4_1) memcpy(bytes + at + 2, &least, sizeof least);
    }
    f->data[f->count++] = bytes;
    return (struct hip_weight){bytes, type, rows, columns, pairs};
}

static struct hip_weight vector(struct frozen *f, uint32_t columns, float middle)
{
    float *numbers = malloc(columns * sizeof *numbers);
    for (uint32_t i = 0; i < columns; i++) numbers[i] = middle + (float)(next_random(f) % 1000) / 2000;
    f->data[f->count++] = numbers;
    return (struct hip_weight){numbers, HIP_WEIGHT_F32, 1, columns, 0};
}

static void frozen_open(struct frozen *f)
{
    *f = (struct frozen){.random = 5};
    for (struct layer_weights *l = f->layers; l < f->layers + MORE_LAYERS; l++) {
        l->attention_norm = vector(f, WIDTH, 0.8f);
        l->q = packed(f, HIP_WEIGHT_Q8_0, QUERIES, WIDTH, HEADS);
        l->k = packed(f, HIP_WEIGHT_Q4_1, KEYS, WIDTH, KV);
        l->v = packed(f, HIP_WEIGHT_BF16, KEYS, WIDTH, 0);
        l->q_bias = vector(f, QUERIES, -0.2f);
        l->k_bias = vector(f, KEYS, -0.2f);
        l->v_bias = vector(f, KEYS, -0.2f);
        l->q_norm = vector(f, HEAD, 0.9f);
        l->k_norm = vector(f, HEAD, 0.7f);
        l->out = packed(f, HIP_WEIGHT_F16, WIDTH, QUERIES, 0);
        l->feed_norm = vector(f, WIDTH, 0.8f);
        l->gate = packed(f, HIP_WEIGHT_Q5_0, INNER, WIDTH, 0);
        l->up = packed(f, HIP_WEIGHT_Q4_0, INNER, WIDTH, 0);
        l->down = packed(f, HIP_WEIGHT_Q8_0, WIDTH, INNER, 0);
    }
    f->weights = (struct model_weights){.final_norm = vector(f, WIDTH, 1), .layers = f->layers};
    f->weights.embedding = f->weights.head = packed(f, HIP_WEIGHT_Q8_0, VOCAB, WIDTH, 0);
}

// What with_more() has besides.
static inline void frozen_more(struct frozen *f)
{
    for (struct layer_weights *l = f->layers; l < f->layers + MORE_LAYERS; l++) {
        l->attention_after = vector(f, WIDTH, 0.6f);
        l->feed_after = vector(f, WIDTH, 0.7f);
    }
}

static void frozen_close(struct frozen *f)
{
    for (uint32_t i = 0; i < f->count; i++) free(f->data[i]);
}

// --- The twin ---

static const struct model_config *twin;  // whose it is

// y = W x + alpha / rank * B (A x) + bias.
static void twin_linear(const struct hip_weight *w, const double *adapter, uint32_t layer, enum projection p,
                        const struct hip_weight *bias, const double *x, double *y)
{
    const struct tensors_layer t = tensors_of_layer(twin, layer);
    float row[INNER > QUERIES ? INNER : QUERIES];
    double low[RANK] = {0};
    for (uint32_t r = 0; r < RANK; r++)
        for (uint32_t i = 0; i < w->columns; i++) low[r] += adapter[t.adapter[p].a + r * w->columns + i] * x[i];
    for (uint32_t o = 0; o < w->rows; o++) {
        hip_weight_unpack(w->type, hip_weight_row(w, o), 0, w->columns, row);
        y[o] = bias ? (double)((const float *)bias->data)[o] : 0;
        for (uint32_t i = 0; i < w->columns; i++) y[o] += (double)row[i] * x[i];
        for (uint32_t r = 0; r < RANK; r++) y[o] += 6.0 / RANK * adapter[t.adapter[p].b + o * RANK + r] * low[r];
    }
}

static void twin_norm(const double *x, const struct hip_weight *weight, uint32_t width, double *y)
{
    double squares = 0;
    for (uint32_t i = 0; i < width; i++) squares += x[i] * x[i];
    const double rstd = 1 / sqrt(squares / width + 1e-5);
    for (uint32_t i = 0; i < width; i++) y[i] = x[i] * rstd * (double)((const float *)weight->data)[i];
}

// Hugging Face's rule for Llama 3 (`rope_type: llama3`), in wave lengths.
static double twin_llama3(double frequency)
{
    const double wave = 2 * acos(-1) / frequency;
    if (wave < 24.0 / 4) return frequency;
    if (wave > 24.0 / 1) return frequency / 4;
    const double smooth = (24 / wave - 1) / (4 - 1);
    return (1 - smooth) * frequency / 4 + smooth * frequency;
}

// Its rule for YaRN: pairs from the one that turns four times within the old context to that which turns once.
static double twin_yarn(uint32_t j, double frequency)
{
    const double from = floor(HEAD * log(24 / (4 * 2 * acos(-1))) / (2 * log(100)));
    const double to = ceil(HEAD * log(24 / (1 * 2 * acos(-1))) / (2 * log(100)));
    const double ramp = fmin(1, fmax(0, (j - fmax(0, from)) / (to - fmax(0, from))));
    return ramp * frequency / 4 + (1 - ramp) * frequency;
}

static void twin_turn(double *x, uint32_t heads, const struct hip_weight *weight, uint32_t layer, uint32_t position)
{
    const struct model_form *form = &twin->form;
    const bool window = form->window && (layer + 1) % form->window_every, yarn = form->rope == ROPE_YARN && !window;
    const bool rotated = !form->rotate_every || (layer + 1) % form->rotate_every;
    for (uint32_t h = 0; h < heads; h++, x += HEAD) {
        twin_norm(x, weight, HEAD, x);
        for (uint32_t j = 0; j < HEAD / 2 && rotated; j++) {
            const double plain = pow(window ? 50 : 100, -2.0 * j / HEAD), size = yarn ? 1.25 : 1;
            const double frequency = window ? plain : yarn ? twin_yarn(j, plain) : twin_llama3(plain);
            const double angle = position * frequency, a = x[j], b = x[j + HEAD / 2];
            x[j] = size * (a * cos(angle) - b * sin(angle));
            x[j + HEAD / 2] = size * (b * cos(angle) + a * sin(angle));
        }
    }
}

static void twin_attend(double (*qkv)[QKV], uint32_t t, double *y)
{
    memset(y, 0, QUERIES * sizeof *y);
    for (uint32_t h = 0; h < HEADS; h++) {
        const double *q = qkv[t] + h * HEAD;
        const uint32_t k = QUERIES + h / (HEADS / KV) * HEAD, v = k + KEYS;
        double p[CONTEXT], total = 0;
        for (uint32_t j = 0; j <= t; j++) {
            p[j] = 0;
            for (uint32_t d = 0; d < HEAD; d++) p[j] += q[d] * qkv[j][k + d];
            total += p[j] = exp(p[j] / sqrt(twin->form.attention_width ? 24 : HEAD));
        }
        for (uint32_t j = 0; j <= t; j++)
            for (uint32_t d = 0; d < HEAD; d++) y[h * HEAD + d] += p[j] / total * qkv[j][v + d];
    }
}

// What a part gives joins the stream.
static void twin_join(const struct hip_weight *after, double *given, double *x)
{
    if (twin->form.norms == NORMS_AROUND) twin_norm(given, after, WIDTH, given);
    for (uint32_t i = 0; i < WIDTH; i++) x[i] += given[i];
}

static double twin_gate(double x)
{
    if (twin->form.activation == ACTIVATION_GELU)
        return x / 2 * (1 + tanh(sqrt(2 / acos(-1)) * (x + 0.044715 * x * x * x)));
    return x / (1 + exp(-x));
}

static void twin_layer(const struct layer_weights *l, const double *a, uint32_t layer, double (*x)[WIDTH])
{
    double qkv[CONTEXT][QKV], h[WIDTH], wide[QUERIES], gate[INNER], up[INNER];
    for (uint32_t t = 0; t < CONTEXT; t++) {
        twin_norm(x[t], &l->attention_norm, WIDTH, h);
        twin_linear(&l->q, a, layer, PROJECTION_Q, &l->q_bias, h, qkv[t]);
        twin_linear(&l->k, a, layer, PROJECTION_K, &l->k_bias, h, qkv[t] + QUERIES);
        twin_linear(&l->v, a, layer, PROJECTION_V, &l->v_bias, h, qkv[t] + QUERIES + KEYS);
        twin_turn(qkv[t], HEADS, &l->q_norm, layer, t);
        twin_turn(qkv[t] + QUERIES, KV, &l->k_norm, layer, t);
    }
    for (uint32_t t = 0; t < CONTEXT; t++) {
        twin_attend(qkv, t, wide);
        twin_linear(&l->out, a, layer, PROJECTION_OUT, NULL, wide, h);
        twin_join(&l->attention_after, h, x[t]);
        twin_norm(x[t], &l->feed_norm, WIDTH, h);
        twin_linear(&l->gate, a, layer, PROJECTION_GATE, NULL, h, gate);
        twin_linear(&l->up, a, layer, PROJECTION_UP, NULL, h, up);
        for (uint32_t i = 0; i < INNER; i++) up[i] *= twin_gate(gate[i]);
        twin_linear(&l->down, a, layer, PROJECTION_DOWN, NULL, up, h);
        twin_join(&l->feed_after, h, x[t]);
    }
}

// Logarithms of the next token's probabilities in each row of a window.
static void twin_predict(const struct frozen *f, const double *adapter, const uint32_t *tokens,
                         double out[CONTEXT][VOCAB])
{
    const struct hip_weight *e = &f->weights.embedding;
    double x[CONTEXT][WIDTH], h[WIDTH];
    float row[WIDTH];
    for (uint32_t t = 0; t < CONTEXT; t++) {
        hip_weight_unpack(e->type, hip_weight_row(e, tokens[t] & ~DATA_ONLY_READ), 0, WIDTH, row);
        for (uint32_t i = 0; i < WIDTH; i++) x[t][i] = (double)row[i] * (twin->form.scaled_embedding ? sqrt(WIDTH) : 1);
    }
    for (uint32_t layer = 0; layer < twin->layers; layer++) twin_layer(&f->layers[layer], adapter, layer, x);
    for (uint32_t t = 0; t < CONTEXT; t++) {
        double total = 0;
        twin_norm(x[t], &f->weights.final_norm, WIDTH, h);
        for (uint32_t v = 0; v < VOCAB; v++) {
            hip_weight_unpack(e->type, hip_weight_row(e, v), 0, WIDTH, row);
            out[t][v] = 0;
            for (uint32_t i = 0; i < WIDTH; i++) out[t][v] += (double)row[i] * h[i];
            total += exp(out[t][v]);
        }
        for (uint32_t v = 0; v < VOCAB; v++) out[t][v] -= log(total);
    }
}

// Mean over the trained tokens of their loss, or, with `other`, of the Kullback-Leibler divergence from the model with
// that adapter.
static double twin_mean(const struct frozen *f, const double *adapter, const double *other, const uint32_t *tokens)
{
    double sum = 0, own[CONTEXT][VOCAB], others[CONTEXT][VOCAB];
    uint32_t learned = 0;
    for (uint32_t s = 0; s < BATCH; s++, tokens += CONTEXT + 1) {
        twin_predict(f, adapter, tokens, own);
        if (other) twin_predict(f, other, tokens, others);
        for (uint32_t t = 0; t < CONTEXT; t++) {
            if (tokens[t + 1] & DATA_ONLY_READ) continue;
            if (!other) sum -= own[t][tokens[t + 1]];
            for (uint32_t v = 0; v < VOCAB && other; v++) sum += exp(others[t][v]) * (others[t][v] - own[t][v]);
            learned++;
        }
    }
    return sum / learned;
}

static inline double twin_loss(const struct frozen *f, const double *adapter, const uint32_t *tokens)
{
    return twin_mean(f, adapter, NULL, tokens);
}

#endif
