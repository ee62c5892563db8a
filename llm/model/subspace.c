// A direction has the mean square 1, as the RMS norm leaves it, so its squared length is the input's width.
#include "llm/model/subspace.h"

#include <stdlib.h>

#include "core/check.h"
#include "llm/model/linear.h"
#include "llm/model/matrices.h"
#include "llm/model/tensors.h"
#include "llm/model/workspace.h"

// Matrices with the same input share their directions.
enum input { INPUT_ATTENTION, INPUT_ATTENDED, INPUT_FEED, INPUT_GATED, INPUTS };
static const enum input input_of[PROJECTIONS] = {INPUT_ATTENTION, INPUT_ATTENTION, INPUT_ATTENTION, INPUT_ATTENDED,
                                                 INPUT_FEED,      INPUT_FEED,      INPUT_GATED};
enum {
    WIDTH_PART = 8,         // an input of width n has at most n / WIDTH_PART directions
    ITERATION_WINDOWS = 4,  // between two orthogonalisations
};
static const float epsilon = 1e-12f;

struct basis {
    uint32_t count, width;  // count 0: no adapter reads this input
    float *directions;      // [count, width]
    float *sums;            // [count, width], the observations' second moments times the directions
};

struct subspace {
    struct model_config config;
    struct hip_device *device;
    struct hip_stream *stream;
    void *memory, *finding;  // device allocations: what projections need, and what only observations need
    float *products;         // [the larger of context and rank, directions]
    float *normed;           // [context, widest input]
    float *ones;             // [widest input]
    float *rstd;             // [context]
    uint32_t widest;
    struct basis bases[];  // [layers, INPUTS]
};

// Columns of the adapter's first factor for this matrix; 0: it has none.
static uint32_t columns_of(const struct model_config *c, uint32_t layer, enum projection p)
{
    uint32_t rows, columns;
    return c->adapter.targets >> p & 1 && matrices_has(c, layer, p, &rows, &columns) ? columns : 0;
}

// Lays out both allocations; `s` NULL: only measures them.
static void lay_out(struct subspace *s, const struct model_config *c, uint32_t directions, struct workspace *kept,
                    struct workspace *finding)
{
    uint32_t widest = 0;
    for (uint32_t layer = 0; layer < c->layers; layer++) {
        struct basis bases[INPUTS] = {0};
        for (enum projection p = 0; p < PROJECTIONS; p++) {
            struct basis *b = &bases[input_of[p]];
            if (b->width || !(b->width = columns_of(c, layer, p))) continue;
            b->count = b->width / WIDTH_PART < directions ? b->width / WIDTH_PART : directions;
            b->directions = workspace_take(kept, (uint64_t)b->count * b->width);
            b->sums = workspace_take(finding, (uint64_t)b->count * b->width);
            if (b->width > widest) widest = b->width;
        }
        for (int i = 0; i < INPUTS && s; i++) s->bases[layer * INPUTS + i] = bases[i];
    }
    const uint64_t rows = c->context > c->adapter.rank ? c->context : c->adapter.rank;
    float *products = workspace_take(kept, rows * directions);
    float *normed = workspace_take(finding, (uint64_t)c->context * widest);
    float *ones = workspace_take(finding, widest), *rstd = workspace_take(finding, c->context);
    if (!s) return;
    s->products = products;
    s->normed = normed;
    s->ones = ones;
    s->rstd = rstd;
    s->widest = widest;
}

uint64_t subspace_memory(const struct model_config *config, uint32_t directions)
{
    struct workspace kept = {0}, finding = {0};
    if (directions) lay_out(NULL, config, directions, &kept, &finding);
    return kept.used + finding.used;
}

// The first direction j has ones in the columns j, j + count and so on.
static enum core_err fill_first(struct subspace *s, uint32_t directions)
{
    float *host = malloc((size_t)s->widest * directions * sizeof *host);
    if (!host) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < s->widest; i++) host[i] = 1;
    hip_upload(s->stream, s->ones, host, s->widest * sizeof *host);
    enum core_err err = hip_stream_wait(s->stream);
    for (const struct basis *b = s->bases; b < s->bases + s->config.layers * INPUTS && !err; b++) {
        const size_t elements = (size_t)b->count * b->width;
        if (!elements) continue;
        for (uint32_t j = 0; j < b->count; j++)
            for (uint32_t i = 0; i < b->width; i++) host[(size_t)j * b->width + i] = i % b->count == j;
        hip_upload(s->stream, b->directions, host, elements * sizeof *host);
        hip_zero(s->stream, b->sums, elements * sizeof *host);
        err = hip_stream_wait(s->stream);
    }
    free(host);
    return err;
}

static enum core_err open_subspace(struct subspace **out, struct hip_device *device, struct hip_stream *stream,
                                   const struct model_config *config, uint32_t directions)
{
    check(config->adapter.rank && !config->adapter.first_frozen && directions > 0);
    struct workspace kept = {0}, finding = {0};
    struct subspace *s = calloc(1, sizeof *s + (size_t)config->layers * INPUTS * sizeof *s->bases);
    if (!s) return CORE_ERR_NO_MEMORY;
    s->config = *config;
    s->device = device;
    s->stream = stream;
    lay_out(NULL, config, directions, &kept, &finding);
    enum core_err err = hip_alloc(device, kept.used, &s->memory);
    if (!err) err = hip_alloc(device, finding.used, &s->finding);
    if (!err) {
        lay_out(s, config, directions, &(struct workspace){.base = s->memory}, &(struct workspace){.base = s->finding});
        err = fill_first(s, directions);
    }
    if (err)
        subspace_close(s);
    else
        *out = s;
    return err;
}

void subspace_close(struct subspace *s)
{
    if (!s) return;
    if (s->memory) hip_free(s->device, s->memory);
    if (s->finding) hip_free(s->device, s->finding);
    free(s);
}

// The first `count` directions as a matrix.
static struct hip_weight first_of(const struct basis *b, uint32_t count)
{
    return (struct hip_weight){.data = b->directions, .type = HIP_WEIGHT_F32, .rows = count, .columns = b->width};
}

// y = x without its parts along the first `count` directions; y may be x.
static void remove_directions(const struct subspace *s, const struct basis *b, uint32_t count, const float *x,
                              uint32_t rows, float *y)
{
    const struct hip_weight first = first_of(b, count);
    linear_product(s->stream, &first, rows, x, NULL, s->products, count);
    hip_scale(s->stream, &(struct hip_scale){s->products, (size_t)rows * count, -1.0f / (float)b->width});
    linear_product_back(s->stream, &first, rows, s->products, count, x, y);
}

static void normalise(const struct subspace *s, const float *x, uint32_t rows, uint32_t width, float *y)
{
    hip_norm(s->stream, &(struct hip_norm){x, s->ones, y, s->rstd, rows, width, epsilon});
}

// Rows are normalised, since a few of them, such as a window's first, are thousands of times larger than the others.
static void observe(void *subspace, uint32_t layer, enum projection which, const float *x, uint32_t rows)
{
    const struct subspace *s = subspace;
    const struct basis *b = &s->bases[layer * INPUTS + input_of[which]];
    check(s->finding && rows <= s->config.context);
    if (!b->count) return;
    normalise(s, x, rows, b->width, s->normed);
    const struct hip_weight all = first_of(b, b->count);
    linear_product(s->stream, &all, rows, s->normed, NULL, s->products, b->count);
    linear_weight_grad(s->stream, rows, s->products, b->count, b->count, s->normed, b->width, b->sums, true);
}

// Gram-Schmidt, twice for each direction: the first result may consist of rounding errors.
static void orthogonalise(struct subspace *s)
{
    check(s->finding);
    for (const struct basis *b = s->bases; b < s->bases + s->config.layers * INPUTS; b++) {
        if (b->count) normalise(s, b->sums, 1, b->width, b->directions);
        for (uint32_t j = 1; j < b->count; j++) {
            float *direction = b->directions + (size_t)j * b->width;
            for (int pass = 0; pass < 2; pass++) {
                remove_directions(s, b, j, pass ? direction : b->sums + (size_t)j * b->width, 1, s->normed);
                normalise(s, s->normed, 1, b->width, direction);
            }
        }
    }
}

static struct core_hash key_of(struct slice windows, const struct retention *r, enum hip_profile profile)
{
    const uint32_t numbers[] = {r->directions, profile};
    struct hash_state hash;
    hash_begin(&hash);
    hash_add(&hash, numbers, sizeof numbers);
    hash_add(&hash, windows.data, windows.size);
    return hash_end(&hash);
}

enum core_err subspace_find(struct subspace_cache *cache, struct model *model, enum hip_profile profile,
                            const struct retention *r, const struct dataset *data, bool (*goes_on)(void *context),
                            void *context)
{
    const struct model_config *c = &model->config;
    const size_t size = ((size_t)c->context + 1) * data_token_size(c);
    const uint8_t *windows = retention_general(r, data, c);
    const struct core_hash key = key_of((struct slice){windows, r->sampled * size}, r, profile);
    if (cache->subspace && hash_equal(&key, &cache->key)) return CORE_ERR_OK;
    subspace_close(cache->subspace);
    cache->subspace = NULL;
    struct subspace *s;
    enum core_err err = open_subspace(&s, model->device, model->stream, c, r->directions);
    if (err) return err;
    for (uint32_t read = 1; read <= r->sampled && !err; read++, windows += size) {
        err = model_observe(model, windows, observe, s);
        if (!err && (read % ITERATION_WINDOWS == 0 || read == r->sampled)) orthogonalise(s);
        const enum core_err waited = hip_stream_wait(s->stream);
        if (!err) err = waited;
        if (!err && goes_on && !goes_on(context)) err = CORE_ERR_INTERRUPTED;
    }
    if (err) {
        subspace_close(s);
        return err;
    }
    hip_free(s->device, s->finding);
    s->finding = NULL;
    *cache = (struct subspace_cache){s, key};
    return CORE_ERR_OK;
}

void subspace_project(const struct subspace *s, float *vector)
{
    const struct model_config *c = &s->config;
    for (uint32_t layer = 0; layer < c->layers; layer++) {
        const struct tensors_layer t = tensors_of_layer(c, layer);
        for (enum projection p = 0; p < PROJECTIONS; p++) {
            const struct basis *b = &s->bases[layer * INPUTS + input_of[p]];
            if (!b->count || !columns_of(c, layer, p)) continue;
            float *first = vector + t.adapter[p].a;
            remove_directions(s, b, b->count, first, c->adapter.rank, first);
        }
    }
}
