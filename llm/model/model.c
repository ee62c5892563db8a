#include "llm/model/model.h"

#include <stdlib.h>

#include "core/check.h"
#include "llm/model/backward.h"
#include "llm/model/data.h"

// --- Memory: one allocation, carved twice: once to measure, once in earnest ---

// Sequences of a pass: all, or the largest number within `pass_rows` (at least one period) whose rows are whole
// chunks.
static uint32_t sequences_of_pass(const struct model_config *c, uint32_t pass_rows)
{
    uint32_t period = 1;
    while ((uint64_t)period * c->context % HIP_CHUNK != 0) period++;
    uint32_t rows = period * c->context, periods = pass_rows / rows;
    uint32_t sequences = period * (periods ? periods : 1);
    bool whole = sequences >= c->batch || (uint64_t)c->batch * c->context <= pass_rows;
    return whole ? c->batch : sequences;
}

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

// All but the layers' activations.
static void take_shared(struct workspace *w, struct model *m)
{
    const struct model_config *c = &m->config;
    const bool adapter = c->adapter.rank > 0;
    const uint64_t rows = (uint64_t)m->sequences * c->context, all = (uint64_t)c->batch * c->context;
    if (c->family == FAMILY_BYTES || rows < m->head_rows) m->head_rows = (uint32_t)rows;
    m->tokens = workspace_take(w, all);
    m->targets = workspace_take(w, all);
    m->losses = workspace_take(w, all);
    m->squares = workspace_take(w, 1);
    if (c->family != FAMILY_BYTES) m->target_rows = workspace_take(w, rows);
    if (c->family != FAMILY_BYTES) row_tree_take(&m->tree, w, c);
    if (!adapter) m->embedding_grad = workspace_take(w, all * c->width);
    m->cosines = workspace_take(w, forward_table_elements(c));
    m->sines = workspace_take(w, forward_table_elements(c));
    if (!adapter && c->biases) m->ones = workspace_take(w, rows);
    m->head.x = workspace_take(w, rows * c->width);
    m->head.rstd = workspace_take(w, rows);
    if (m->int8 && !adapter)
        m->operands = int8_operands_take(w, c, (uint32_t)rows, m->head_rows);
    else
        m->head.normed = workspace_take(w, (uint64_t)m->head_rows * c->width);
    m->head.logits = workspace_take(w, (uint64_t)m->head_rows * c->vocab);
    m->dx = workspace_take(w, rows * c->width);
    if (c->form.cap > 0) m->head.uncapped = workspace_take(w, (uint64_t)m->head_rows * c->vocab);
    m->dnarrow = workspace_take(w, rows * larger(c->width, config_queries(c)));
    m->dwide = workspace_take(w, rows * larger(larger(config_qkv_width(c), model_widest(c)), c->width));
    m->dlow = workspace_take(w, rows * c->adapter.rank);
    m->common = workspace_take_common(w, c, m->sequences, m->keeps);
}

static struct model planned(const struct model_config *config, struct model_plan plan)
{
    return (struct model){.config = *config,
                          .sequences = sequences_of_pass(config, plan.pass_rows),
                          .keeps = plan.keeps,
                          .int8 = plan.int8,
                          .head_rows = (uint32_t)larger(plan.pass_rows / 8, MODEL_HEAD_ROWS)};
}

static uint64_t device_memory(struct model m)
{
    struct workspace shared = {.int8 = m.int8}, layer = shared;
    take_shared(&shared, &m);
    (void)workspace_take_layer(&layer, &m.config, m.sequences, m.keeps, &m.common);
    return shared.used + layer.used * m.config.layers;
}

uint64_t model_memory(const struct model_config *config, struct model_plan plan)
{
    return device_memory(planned(config, plan)) + (config->adapter.rank ? model_views_memory(config) : 0);
}

static enum core_err fill_ones(const struct model *m)
{
    const size_t count = (size_t)m->sequences * m->config.context;
    float *ones = m->ones ? malloc(count * sizeof *ones) : NULL;
    if (!m->ones || !ones) return m->ones ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
    for (size_t i = 0; i < count; i++) ones[i] = 1;
    hip_upload(m->stream, m->ones, ones, count * sizeof *ones);
    const enum core_err err = hip_stream_wait(m->stream);
    free(ones);
    return err;
}

static enum core_err take_memory(struct model *m)
{
    const struct model_config *c = &m->config;
    m->layers = calloc(c->layers, sizeof *m->layers);
    m->host_tokens = calloc(2 * ((size_t)c->batch + m->sequences) * c->context, sizeof *m->host_tokens);
    if (!m->layers || !m->host_tokens) return CORE_ERR_NO_MEMORY;
    const uint64_t size = device_memory(*m);
    check(m->sequences >= row_tree_windows(c) || c->family == FAMILY_BYTES);
    enum core_err err = c->family == FAMILY_BYTES ? CORE_ERR_OK : row_tree_open(&m->tree, c);
    if (!err) err = hip_alloc(m->device, size, &m->memory);
    if (err) return err;
    struct workspace w = {m->memory, 0, m->int8};
    take_shared(&w, m);
    for (uint32_t i = 0; i < c->layers; i++)
        m->layers[i] = workspace_take_layer(&w, c, m->sequences, m->keeps, &m->common);
    check(w.used == size);
    err = fill_ones(m);
    return err ? err : forward_tables(m->stream, c, &m->views.weights.rope_factors, m->cosines, m->sines);
}

enum core_err model_open(struct model *model, struct hip_device *device, struct hip_stream *stream,
                         const struct model_config *config, const struct model_weights *frozen, struct model_plan plan)
{
    check(!frozen == !config->adapter.rank && (config->family != FAMILY_BYTES || plan.keeps == KEEPS_ALL));
    *model = planned(config, plan);
    model->device = device;
    model->stream = stream;
    enum core_err err = model_views_open(&model->views, config, frozen);
    if (!err) err = model_views_bring(&model->views, config, device, stream, true);
    if (!err) err = take_memory(model);
    if (err) model_close(model);
    return err;
}

void model_close(struct model *model)
{
    if (model->memory) hip_free(model->device, model->memory);
    model_views_close(&model->views);
    row_tree_close(&model->tree);
    free(model->host_tokens);
    free(model->layers);
    *model = (struct model){0};
}

// --- A step ---

static void upload_tokens(struct model *m, const uint8_t *tokens, uint32_t sequences)
{
    uint32_t context = m->config.context;
    size_t rows = (size_t)sequences * context;
    int32_t *inputs = m->host_tokens, *targets = m->host_tokens + rows;
    m->learned = 0;
    for (uint32_t s = 0; s < sequences; s++) {
        const size_t window = (size_t)s * (context + 1);
        for (uint32_t t = 0; t < context; t++) {
            const uint32_t next = data_token(&m->config, tokens, window + t + 1);
            inputs[(size_t)s * context + t] = (int32_t)(data_token(&m->config, tokens, window + t) & DATA_ID);
            targets[(size_t)s * context + t] = next & DATA_ONLY_READ ? -1 : (int32_t)(next & DATA_ID);
            m->learned += !(next & DATA_ONLY_READ);
        }
    }
    hip_upload(m->stream, m->tokens, inputs, rows * sizeof *inputs);
    hip_upload(m->stream, m->targets, targets, rows * sizeof *targets);
}

// The host's list of a pass's rows that have a target, followed by these targets.
static int32_t *listed_rows(const struct model *m)
{
    return m->host_tokens + 2 * (size_t)m->config.batch * m->config.context;
}

static int32_t *listed_targets(const struct model *m)
{
    return listed_rows(m) + (size_t)m->sequences * m->config.context;
}

// From the gradients of `count` logits' rows to back->dx from row `first` on. A head of a model that exists joins those
// of MODEL_HEAD_ROWS rows at a time.
static void pass_head_back(const struct model *m, const struct backward *back, struct head_activations head,
                           uint32_t first, uint32_t count)
{
    const struct model_config *c = &m->config;
    const uint32_t most = c->family != FAMILY_BYTES && back->params ? MODEL_HEAD_ROWS : count;
    for (uint32_t end = first + count, rows; first < end; first += rows) {
        rows = end - first < most ? end - first : most;
        backward_head(back, &head, rows, back->accumulate || first > 0, back->dx + (size_t)first * c->width);
        head.x += (size_t)rows * c->width;
        head.rstd += rows;
        if (head.normed) head.normed += (size_t)rows * c->width;
        head.logits += (size_t)rows * c->vocab;
    }
}

// With s = 1 / (1 + exp(-2 logit / cap)), a capped logit grows by 4 s (1 - s) times what it would.
static void cap_back(const struct model *m, const struct head_activations *head, uint32_t rows)
{
    const float towards[] = {2 / m->config.form.cap, -1};
    const uint32_t vocab = m->config.vocab;
    const size_t count = (size_t)rows * vocab;
    for (int i = 0; i < 2; i++) {
        hip_scale(m->stream, &(struct hip_scale){head->uncapped, count, towards[i]});
        hip_gate(m->stream, &(struct hip_gate){.gates = head->uncapped,
                                               .ldg = vocab,
                                               .stride = vocab,
                                               .y = head->logits,
                                               .rows = rows,
                                               .heads = 1,
                                               .width = vocab});
    }
    hip_scale(m->stream, &(struct hip_scale){head->logits, count, 4});
}

// What a step computes.
struct step {
    const float *params;
    float *grads;      // NULL: only the losses
    float divergence;  // weight of the divergence from the frozen model; 0: the gradient is the losses'
    // The head computes only so many m->target_rows, since the others would add only zeros to any gradient; 0: all.
    uint32_t listed;
    bool accumulate;  // an earlier pass has written the gradient
};

// From head->x to the losses of `count` rows from row `at` of the step on; `scale` above 0: their gradient times
// `scale` replaces the logits.
static void head_losses(const struct model *m, const struct forward *pass, const struct head_activations *head,
                        size_t at, uint32_t count, float scale)
{
    forward_head(pass, head, count);
    hip_cross_entropy(m->stream, &(struct hip_cross_entropy){.logits = head->logits,
                                                             .targets = m->targets + at,
                                                             .losses = m->losses + at,
                                                             .dlogits = scale > 0 ? head->logits : NULL,
                                                             .rows = count,
                                                             .vocab = m->config.vocab,
                                                             .scale = scale});
}

// From `rows` rows of `x` to the losses from row `at` of the step on, and with `back` to back->dx: as many rows at a
// time as have room for their logits.
//
// The divergence's gradient is the difference between both models' gradients of the loss, in which the target cancels.
// The frozen model's rows lie in back->dx until their gradients replace them, and its logits take half of the room.
static void pass_head(const struct model *m, const struct forward *pass, float *x, uint32_t rows, size_t at,
                      const struct backward *back, float divergence)
{
    const uint32_t width = m->config.width, most = m->head_rows / (divergence > 0 ? 2 : 1);
    const float scale = !back ? 0 : (divergence > 0 ? divergence : 1) / (float)(m->learned ? m->learned : 1);
    for (uint32_t first = 0, count; first < rows; first += count) {
        count = rows - first < most ? rows - first : most;
        struct head_activations head = m->head, frozen = m->head;
        head.x = x + (size_t)first * width;
        if (back && divergence > 0) {
            frozen.x = back->dx + (size_t)first * width;
            frozen.logits += (size_t)most * m->config.vocab;
            head_losses(m, pass, &frozen, at + first, count, scale);
        }
        head_losses(m, pass, &head, at + first, count, scale);
        if (divergence > 0)
            hip_axpy(m->stream, &(struct hip_axpy){frozen.logits, head.logits, (size_t)count * m->config.vocab, -1});
        if (back && head.uncapped) cap_back(m, &head, count);
        if (back) pass_head_back(m, back, head, first, count);
    }
}

// pass_head for m->target_rows alone. They are gathered in m->dwide; their gradients, and before these the frozen
// model's rows, in m->head.x.
static void pass_head_sparse(const struct model *m, const struct backward *back, const struct step *step)
{
    const uint32_t rows = forward_rows(back->pass), width = m->config.width, count = step->listed;
    struct backward gathered = *back;
    gathered.dx = m->head.x;
    hip_embed(m->stream, &(struct hip_embed){m->target_rows, m->head.x, m->dwide, count, width, rows});
    if (step->divergence > 0)
        hip_embed(m->stream, &(struct hip_embed){m->target_rows, back->dx, gathered.dx, count, width, rows});
    pass_head(m, back->pass, m->dwide, count, 0, step->grads ? &gathered : NULL, step->divergence);
    if (!step->grads) return;
    hip_zero(m->stream, back->dx, (size_t)rows * width * sizeof *back->dx);
    hip_embed_grad(m->stream, &(struct hip_embed_grad){m->target_rows, gathered.dx, back->dx, count, width, rows});
}

// The layers of `pass` without its adapter, into m->dx.
static enum core_err pass_frozen(const struct model *m, struct forward pass, size_t at)
{
    struct forward_span span = pass.spans[0];
    span.adapter = NULL;
    pass.spans = &span;
    forward_embed(&pass, m->tokens + at);
    return forward_layers(&pass, 0, m->config.layers, m->dx);
}

static enum core_err pass_run(const struct model *m, const struct forward *pass, size_t at, const struct step *step)
{
    const struct backward back = {.pass = pass,
                                  .params = m->config.adapter.rank ? NULL : step->params,
                                  .grads = step->grads,
                                  .accumulate = step->accumulate,
                                  .keeps = m->keeps,
                                  .dx = m->dx,
                                  .dnarrow = m->dnarrow,
                                  .dwide = m->dwide,
                                  .dlow = m->dlow,
                                  .ones = m->ones};
    enum core_err err = step->divergence > 0 ? pass_frozen(m, *pass, at) : CORE_ERR_OK;
    if (err) return err;
    forward_embed(pass, m->tokens + at);
    err = forward_layers(pass, 0, m->config.layers, m->head.x);
    if (err) return err;
    if (step->listed)
        pass_head_sparse(m, &back, step);
    else
        pass_head(m, pass, m->head.x, forward_rows(pass), at, step->grads ? &back : NULL, step->divergence);
    if (!step->grads) return CORE_ERR_OK;
    return backward_layers(&back, m->embedding_grad ? m->embedding_grad + at * m->config.width : NULL);
}

// The embedding's gradient as a table, when all passes are done, or after each pass of packed windows.
static void embedding_backward(const struct model *m, uint32_t rows, const struct step *step)
{
    float *grads = step->grads;
    const struct model_config *c = &m->config;
    // The tied head's gradient lies there already; without one the table's starts from nothing.
    if (!c->tied && !step->accumulate) hip_zero(m->stream, grads, (size_t)c->vocab * c->width * sizeof *grads);
    hip_embed_grad(m->stream, &(struct hip_embed_grad){.tokens = m->tokens,
                                                       .dy = m->embedding_grad,
                                                       .dtable = grads,
                                                       .rows = rows,
                                                       .width = c->width,
                                                       .vocab = c->vocab});
}

static struct forward pass_over(const struct model *m, const struct forward_span *span)
{
    return (struct forward){.config = &m->config,
                            .stream = m->stream,
                            .weights = &m->views.weights,
                            .cosines = m->cosines,
                            .sines = m->sines,
                            .layers = m->layers,
                            .spans = span,
                            .span_count = 1,
                            .int8 = m->operands.matrices ? &m->operands : NULL};
}

// Rows of a window up to the last one with a target, at least 1. Later rows add only zeros to any gradient.
static uint32_t rows_needed(const struct model_config *c, const uint8_t *window)
{
    uint32_t rows = c->context;
    while (rows > 1 && data_token(c, window, rows) & DATA_ONLY_READ) rows--;
    return rows;
}

// A pass whose head computes only the listed rows, and from `at` on in m->tokens. `losses` receives those of the listed
// rows, one after another.
static enum core_err run_sparse_pass(const struct model *m, const struct forward *pass, size_t at,
                                     const struct step *step, float *losses)
{
    hip_upload(m->stream, m->target_rows, listed_rows(m), step->listed * sizeof *m->target_rows);
    hip_upload(m->stream, m->targets, listed_targets(m), step->listed * sizeof *m->targets);
    const enum core_err err = pass_run(m, pass, at, step);
    if (err) return err;
    if (step->grads && m->embedding_grad) embedding_backward(m, forward_rows(pass), step);
    hip_download(m->stream, losses, m->losses, step->listed * sizeof *losses);
    return hip_stream_wait(m->stream);
}

// Moves the first `count` of `size` losses to their ascending `places`; the others become 0.
static void spread_losses(float *losses, uint32_t size, const int32_t *places, uint32_t count)
{
    for (uint32_t at = size; at-- > 0;) losses[at] = count && places[count - 1] == (int32_t)at ? losses[--count] : 0;
}

// The gradient of a step without any target.
static enum core_err zero_gradient(const struct model *m, const struct step *step)
{
    if (step->grads) hip_zero(m->stream, step->grads, tensors_elements(&m->config) * sizeof *step->grads);
    return hip_stream_wait(m->stream);
}

// Lists the tree's nodes that have a target; returns their number.
static uint32_t list_nodes(const struct model *m, const uint8_t *windows)
{
    const uint32_t context = m->config.context;
    uint32_t count = 0;
    for (uint32_t node = 0; node < m->tree.node_count; node++) {
        if (m->tree.places[node] < 0) continue;
        const uint32_t place = (uint32_t)m->tree.places[node];
        listed_rows(m)[count] = (int32_t)node;
        listed_targets(m)[count++] = (int32_t)(data_token(&m->config, windows, place + place / context + 1) & DATA_ID);
    }
    return count;
}

static uint32_t count_packed_targets(const struct model_config *c, const uint8_t *window)
{
    uint32_t count = 0;
    for (struct data_row row = {0}; data_row_next(window, c->context + 1, &row);)
        for (uint32_t i = row.from + 1; i < row.end; i++) count += !(data_token(c, window, i) & DATA_ONLY_READ);
    return count;
}

static enum core_err run_packed(struct model *m, struct step step, const uint8_t *tokens, uint32_t sequences,
                                float *losses)
{
    const struct model_config *c = &m->config;
    const size_t window = ((size_t)c->context + 1) * sizeof(uint32_t);
    struct forward_span span = {.sequences = 1, .adapter = c->adapter.rank ? step.params : NULL};
    struct forward pass = pass_over(m, &span);
    pass.tree = &m->tree;
    if (pass.int8) int8_round_matrices(&pass, step.grads);
    m->learned = 0;
    for (uint32_t i = 0; i < sequences; i++) m->learned += count_packed_targets(c, tokens + i * window);
    for (uint32_t first = 0, count; first < sequences; first += count) {
        float *own = losses + (size_t)first * c->context;
        count = sequences - first < row_tree_windows(c) ? sequences - first : row_tree_windows(c);
        row_tree_make(&m->tree, c, tokens + first * window, count);
        span.rows = m->tree.node_count;
        step.listed = list_nodes(m, tokens + first * window);
        if (step.listed) {
            row_tree_upload(&m->tree, m->stream);
            hip_upload(m->stream, m->tokens, m->tree.tokens, span.rows * sizeof *m->tokens);
            const enum core_err err = run_sparse_pass(m, &pass, 0, &step, own);
            if (err) return err;
            step.accumulate = true;
        }
        for (uint32_t i = 0; i < step.listed; i++) listed_rows(m)[i] = m->tree.places[listed_rows(m)[i]];
        spread_losses(own, count * c->context, listed_rows(m), step.listed);
    }
    return m->learned ? CORE_ERR_OK : zero_gradient(m, &step);
}

// For an adapter, after upload_tokens. A pass without targets would add only zeros to the gradient.
static enum core_err run_sparse(struct model *m, struct step step, const uint8_t *tokens, uint32_t sequences,
                                float *losses)
{
    const uint32_t context = m->config.context;
    const int32_t *targets = m->host_tokens + (size_t)sequences * context;
    struct forward_span span = {.rows = sequences == 1 ? rows_needed(&m->config, tokens) : context,
                                .adapter = step.params};
    const struct forward pass = pass_over(m, &span);
    for (uint32_t first = 0; first < sequences; first += span.sequences) {
        const size_t at = (size_t)first * context;
        span.sequences = sequences - first < m->sequences ? sequences - first : m->sequences;
        step.listed = 0;
        for (uint32_t row = 0; row < span.sequences * context; row++) {
            if (targets[at + row] < 0) continue;
            listed_rows(m)[step.listed] = (int32_t)row;
            listed_targets(m)[step.listed++] = targets[at + row];
        }
        const enum core_err err = step.listed ? run_sparse_pass(m, &pass, at, &step, losses + at) : CORE_ERR_OK;
        if (err) return err;
        step.accumulate |= step.listed > 0;
        spread_losses(losses + at, span.sequences * context, listed_rows(m), step.listed);
    }
    return CORE_ERR_OK;
}

static enum core_err run(struct model *m, struct step step, const uint8_t *tokens, uint32_t sequences, float *losses)
{
    const struct model_config *c = &m->config;
    const uint32_t rows = sequences * c->context;
    struct forward_span span = {.rows = c->context, .adapter = c->adapter.rank ? step.params : NULL};
    const struct forward pass = pass_over(m, &span);
    check(sequences <= c->batch);
    m->learned = 0;
    m->has_squares = false;
    if (!sequences) return zero_gradient(m, &step);
    if (!c->adapter.rank) model_views_point(&m->views, c, step.params);
    if (data_token(c, tokens, 0) & DATA_WINDOW) return run_packed(m, step, tokens, sequences, losses);
    upload_tokens(m, tokens, sequences);
    if (c->adapter.rank && m->learned > 0 && m->learned < rows) return run_sparse(m, step, tokens, sequences, losses);
    hip_stream_record(m->stream);
    if (pass.int8) int8_round_matrices(&pass, step.grads);
    for (uint32_t first = 0; first < sequences; first += m->sequences) {
        const uint32_t left = sequences - first;
        span.sequences = left < m->sequences ? left : m->sequences;
        step.accumulate = first > 0;
        const enum core_err err = pass_run(m, &pass, (size_t)first * c->context, &step);
        if (err) return err;
    }
    step.accumulate = false;
    if (step.grads && m->embedding_grad) embedding_backward(m, rows, &step);
    if (step.grads) {
        hip_sum_squares(m->stream, &(struct hip_sum_squares){step.grads, m->squares, tensors_elements(c)});
        hip_download(m->stream, &m->host_squares, m->squares, sizeof m->host_squares);
        m->has_squares = true;
    }
    hip_download(m->stream, losses, m->losses, rows * sizeof *losses);
    return hip_stream_wait(m->stream);
}

enum core_err model_losses(struct model *model, const float *params, const uint8_t *tokens, uint32_t sequences,
                           float *losses)
{
    return run(model, (struct step){.params = params}, tokens, sequences, losses);
}

enum core_err model_gradient(struct model *model, const float *params, const uint8_t *tokens, uint32_t sequences,
                             float *grads, float *losses)
{
    return run(model, (struct step){.params = params, .grads = grads}, tokens, sequences, losses);
}

enum core_err model_divergence_gradient(struct model *model, const float *params, const uint8_t *tokens,
                                        uint32_t sequences, float weight, float *grads, float *losses)
{
    check(model->config.adapter.rank && weight > 0 && model->head_rows >= 2);
    return run(model, (struct step){.params = params, .grads = grads, .divergence = weight}, tokens, sequences, losses);
}

enum core_err model_observe(struct model *model, const uint8_t *window, forward_observer *observe, void *context)
{
    const struct forward_span span = {.sequences = 1, .rows = rows_needed(&model->config, window)};
    struct forward pass = pass_over(model, &span);
    check(model->config.adapter.rank);
    pass.observe = observe;
    pass.observe_context = context;
    upload_tokens(model, window, 1);
    const enum core_err err = pass_frozen(model, pass, 0);
    return err ? err : hip_stream_wait(model->stream);
}
