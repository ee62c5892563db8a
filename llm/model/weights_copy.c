#include "llm/model/weights_copy.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/views.h"

enum {
    LINE = 64,                    // bytes that a matrix begins at a multiple of, unless it goes on where another ends
    MATRICES = PROJECTIONS + 14,  // of a layer
    TABLES = 4,                   // of embedding and output head
};

static uint64_t bytes_of(const struct hip_weight *w)
{
    return w->data ? (uint64_t)w->rows * hip_weight_row_size(w->type, w->columns) : 0;
}

static uint64_t room_of(const struct hip_weight *w)
{
    return w->data ? (bytes_of(w) + LINE - 1) / LINE * LINE + LINE : 0;
}

static void matrices_of(struct layer_weights *l, struct hip_weight *out[MATRICES])
{
    struct hip_weight *const all[MATRICES] = {&l->q,
                                              &l->k,
                                              &l->v,
                                              &l->out,
                                              &l->gate,
                                              &l->up,
                                              &l->down,
                                              &l->shared_gate,
                                              &l->shared_up,
                                              &l->shared_down,
                                              &l->input_gate,
                                              &l->input_out,
                                              &l->attention_lanes.down,
                                              &l->attention_lanes.up,
                                              &l->attention_lanes.give,
                                              &l->feed_lanes.down,
                                              &l->feed_lanes.up,
                                              &l->feed_lanes.give,
                                              &l->last_lanes.down,
                                              &l->last_lanes.up,
                                              &l->last_lanes.give};
    memcpy(out, all, sizeof all);
}

// The head last: where it is the embedding it isn't among them.
static uint32_t tables_of(struct model_weights *w, struct hip_weight *out[TABLES])
{
    struct hip_weight *const all[TABLES] = {&w->embedding, &w->inputs, &w->inputs_of, &w->head};
    memcpy(out, all, sizeof all);
    return w->head.data == w->embedding.data ? TABLES - 1 : TABLES;
}

uint64_t weights_copy_size(const struct model_weights *weights, struct model_part part)
{
    struct model_weights all = *weights;
    struct hip_weight *tables[TABLES];
    uint64_t size = 0;
    for (uint32_t i = 0, count = tables_of(&all, tables); part.ends && i < count; i++) size += room_of(tables[i]);
    for (uint32_t i = part.from; i < part.end; i++) {
        struct hip_weight *matrices[MATRICES];
        matrices_of(&weights->layers[i], matrices);
        for (int p = 0; p < MATRICES; p++) size += room_of(matrices[p]);
    }
    return size;
}

struct copying {
    struct hip_stream *stream;
    char *begin;
    uint64_t used;
    const char *end;  // of the last one where it came from
};

// What goes on where another ends does so in the copy, and nothing else does: gradients are summed by that
// (llm/model/linear.c).
static void copy(struct copying *c, struct hip_weight *w)
{
    if (!w->data) return;
    if (w->data != c->end) c->used = (c->used + LINE - 1) / LINE * LINE + (c->end ? LINE : 0);
    c->end = (const char *)w->data + bytes_of(w);
    hip_upload(c->stream, c->begin + c->used, w->data, bytes_of(w));
    w->data = c->begin + c->used;
    c->used += bytes_of(w);
}

void weights_copy_to(struct model_weights *weights, struct model_part part, void *to, struct hip_stream *stream)
{
    struct copying c = {.stream = stream, .begin = to};
    struct hip_weight *tables[TABLES];
    const uint32_t count = tables_of(weights, tables);
    for (uint32_t i = 0; part.ends && i < count; i++) copy(&c, tables[i]);
    if (part.ends && count < TABLES) weights->head = weights->embedding;
    for (uint32_t i = part.from; i < part.end; i++) {
        struct hip_weight *matrices[MATRICES];
        matrices_of(&weights->layers[i], matrices);
        for (int p = 0; p < MATRICES; p++) copy(&c, matrices[p]);
    }
}

// Missing matrices are NULL, so that none is read from host memory by mistake.
static void forget_others(struct model_weights *weights, uint32_t layers, struct model_part part)
{
    if (!part.ends)
        weights->embedding.data = weights->head.data = weights->inputs.data = weights->inputs_of.data = NULL;
    for (uint32_t i = 0; i < layers; i++) {
        struct hip_weight *matrices[MATRICES];
        if (i >= part.from && i < part.end) continue;
        matrices_of(&weights->layers[i], matrices);
        for (int p = 0; p < MATRICES; p++) matrices[p]->data = NULL;
    }
}

static enum core_err copy_part(struct weights_copy *c, uint32_t layers, struct model_part part,
                               struct hip_stream *stream)
{
    if (hip_stream_on_host(stream)) return CORE_ERR_OK;
    enum core_err err = hip_alloc(c->device, weights_copy_size(&c->weights, part), &c->memory);
    if (err) return err;
    weights_copy_to(&c->weights, part, c->memory, stream);
    forget_others(&c->weights, layers, part);
    return hip_stream_wait(stream);
}

enum core_err weights_copy_open(struct weights_copy *c, struct hip_device *device, const struct model_weights *from,
                                const struct model_config *config, struct model_part part)
{
    *c = (struct weights_copy){.weights = *from, .device = device};
    struct hip_stream *stream = NULL;
    c->weights.layers = malloc(config->layers * sizeof *c->weights.layers);
    enum core_err err = c->weights.layers ? hip_stream_open(device, &stream) : CORE_ERR_NO_MEMORY;
    if (!err) {
        memcpy(c->weights.layers, from->layers, config->layers * sizeof *c->weights.layers);
        err = copy_part(c, config->layers, part, stream);
    }
    hip_stream_close(stream);
    if (err) weights_copy_close(c);
    return err;
}

enum core_err weights_copy_taught(struct weights_copy *c, struct hip_device *device, const float *params,
                                  const struct model_config *config)
{
    struct model_views views;
    enum core_err err = model_views_open(&views, config, NULL);
    if (err) return err;
    model_views_point(&views, config, params);
    err = weights_copy_open(c, device, &views.weights, config, config_whole(config));
    model_views_close(&views);
    return err;
}

void weights_copy_close(struct weights_copy *c)
{
    if (c->memory) hip_free(c->device, c->memory);
    free(c->weights.layers);
    *c = (struct weights_copy){0};
}
