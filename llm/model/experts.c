#include "llm/model/experts.h"

#include <math.h>
#include <stdlib.h>

#include "core/check.h"
#include "llm/hip/math.h"
#include "llm/model/linear.h"

// Returns the first of them. `biases` may be NULL.
static uint32_t take_largest(const float *routes, const float *biases, uint32_t experts, uint32_t used, bool *taken)
{
    uint32_t first = 0;
    for (uint32_t k = 0; k < used; k++) {
        uint32_t best = experts;
        float most = 0;
        for (uint32_t e = 0; e < experts; e++) {
            const float route = biases ? routes[e] + biases[e] : routes[e];
            if (!taken[e] && (best == experts || route > most)) best = e, most = route;
        }
        taken[best] = true;
        if (k == 0) first = best;
    }
    return first;
}

void experts_choose(const float *routes, uint32_t experts, uint32_t used, bool *taken, uint32_t *which, float *weights)
{
    const float most = routes[take_largest(routes, NULL, experts, used, taken)];
    float sum = 0;
    for (uint32_t e = 0, k = 0; e < experts; e++) {
        if (!taken[e]) continue;
        taken[e] = false;
        which[k] = e;
        weights[k] = hip_math_exp(routes[e] - most);
        sum = sum + weights[k++];
    }
    for (uint32_t k = 0; k < used; k++) weights[k] = weights[k] / sum;
}

static float share(float route)
{
    return 1.0f / (1.0f + hip_math_exp(-route));
}

void experts_choose_apart(float *routes, const float *biases, float scale, uint32_t experts, uint32_t used, bool *taken,
                          uint32_t *which, float *weights)
{
    float sum = 0;
    for (uint32_t e = 0; e < experts; e++) routes[e] = share(routes[e]);
    take_largest(routes, biases, experts, used, taken);
    for (uint32_t e = 0, k = 0; e < experts; e++) {
        if (!taken[e]) continue;
        taken[e] = false;
        which[k] = e;
        weights[k++] = routes[e];
        sum = sum + routes[e];
    }
    for (uint32_t k = 0; k < used; k++) weights[k] = weights[k] / (sum + 1e-20f) * scale;
}

// Whether the part that all rows share is one of the experts, and has no norms of its own.
static bool joins(const struct model_form *form)
{
    return form->shared && !form->normed_apart;
}

// Who goes where, on the host.
struct plan {
    uint32_t *begin;  // [experts + 1], of each one's rows in `from` and `factors`
    int32_t *from;    // [rows * used]
    float *factors;   // the same
    float *routes;    // [rows, experts], and with a shared feed part one more
    float *biases;    // [experts], biases of `routes_apart`; or factors of the experts' weights
    uint32_t *which;  // [rows * used], the experts of each row
    float *weights;   // the same
    bool *taken;      // [experts]
};

static bool plan_open(struct plan *p, size_t rows, size_t experts, size_t used)
{
    const size_t pairs = rows * (used + 1), words = 2 * experts + 1 + 4 * pairs + rows * (experts + 1);
    uint32_t *at = calloc(words * sizeof *at + experts, 1);
    if (!at) return false;
    p->begin = at;
    p->from = (int32_t *)(at + experts + 1);
    p->factors = (float *)(p->from + pairs);
    p->which = (uint32_t *)(p->factors + pairs);
    p->weights = (float *)(p->which + pairs);
    p->routes = p->weights + pairs;
    p->biases = p->routes + rows * (experts + 1);
    p->taken = (bool *)(p->biases + experts);
    return true;
}

// An expert's rows in their order, one expert after another.
static void sort_rows(struct plan *p, const struct model_form *form, uint32_t rows, uint32_t ld)
{
    const uint32_t experts = form->experts, used = form->experts_used;
    for (uint32_t i = 0; i < rows; i++) {
        float *routes = p->routes + (size_t)i * ld, *weights = p->weights + (size_t)i * used;
        uint32_t *which = p->which + (size_t)i * used;
        if (form->routes_apart)
            experts_choose_apart(routes, p->biases, form->route_scale, experts, used, p->taken, which, weights);
        else
            experts_choose(routes, experts, used, p->taken, which, weights);
        for (uint32_t k = 0; k < used && form->normed_apart; k++) weights[k] = weights[k] * p->biases[which[k]];
    }
    for (uint32_t i = 0; i < rows * used; i++) p->begin[p->which[i]]++;
    for (uint32_t e = 0, sum = 0; e <= experts; e++) {
        const uint32_t count = p->begin[e];
        p->begin[e] = sum;
        sum += count;
    }
    for (uint32_t i = 0; i < rows * used; i++) {
        const uint32_t at = p->begin[p->which[i]]++;
        p->from[at] = (int32_t)(i / used);
        p->factors[at] = p->weights[i];
    }
    // Each has moved to where the next one begins.
    for (uint32_t e = experts; e > 0; e--) p->begin[e] = p->begin[e - 1];
    p->begin[0] = 0;
}

// Behind them all rows once more, each as much as its last route says, or whole.
static void add_shared(struct plan *p, uint32_t rows, uint32_t experts, uint32_t used, bool whole)
{
    for (uint32_t i = 0; i < rows; i++) {
        p->from[rows * used + i] = (int32_t)i;
        p->factors[rows * used + i] = whole ? 1.0f : share(p->routes[(size_t)i * (experts + 1) + experts]);
    }
}

static struct hip_weight one_of(const struct hip_weight *all, uint32_t experts, uint32_t e)
{
    struct hip_weight w = *all;
    w.rows = all->rows / experts;
    if (all->data) w.data = (const char *)all->data + (size_t)e * w.rows * hip_weight_row_size(w.type, w.columns);
    return w;
}

// Row `e` of the biases, where there are any.
static void add_bias(const struct forward *pass, const struct hip_weight *biases, uint32_t e, uint32_t rows, float *x,
                     size_t ld)
{
    const uint32_t width = biases->columns;
    if (!biases->data) return;
    hip_bias(pass->stream, &(struct hip_bias){x, ld, (const float *)biases->data + (size_t)e * width, rows, width});
}

// The matrices of expert `e`; number `experts` is the shared one.
struct expert {
    struct hip_weight gate, up, down;
};

static struct expert expert_of(const struct forward *pass, uint32_t layer, uint32_t e)
{
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t experts = pass->config->form.experts;
    if (e == experts) return (struct expert){w->shared_gate, w->shared_up, w->shared_down};
    return (struct expert){one_of(&w->gate, experts, e), one_of(&w->up, experts, e), one_of(&w->down, experts, e)};
}

// Computes expert `e` on `rows` rows of feed_in, by the list at `at`, and writes to `given`.
static void ask_one(const struct forward *pass, uint32_t layer, uint32_t e, uint32_t at, uint32_t rows)
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const struct expert x = expert_of(pass, layer, e);
    const uint32_t ld = model_gate_up_ld(c), inner = x.down.columns;
    hip_embed(pass->stream,
              &(struct hip_embed){l->routed_from + at, l->feed_in, l->routed, rows, c->width, forward_rows(pass)});
    linear_product(pass->stream, &x.gate, rows, l->routed, NULL, l->gate_up, ld);
    if (x.up.data) linear_product(pass->stream, &x.up, rows, l->routed, NULL, l->gate_up + inner, ld);
    add_bias(pass, &w->gate_bias, e, rows, l->gate_up, ld);
    add_bias(pass, &w->up_bias, e, rows, l->gate_up + inner, ld);
    forward_activate(pass, layer, rows, inner);
    linear_product(pass->stream, &x.down, rows, l->gated, NULL, l->given, c->width);
    add_bias(pass, &w->down_bias, e, rows, l->given, c->width);
}

// The rows' routes, by rows of `seen`. Returns their distance.
static uint32_t route(const struct forward *pass, uint32_t layer, const float *seen)
{
    const struct model_form *form = &pass->config->form;
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass), ld = form->experts + joins(form);
    float *routes = pass->layers[layer].routes;
    linear_product(pass->stream, &w->router, rows, seen, NULL, routes, ld);
    add_bias(pass, &w->router_bias, 0, rows, routes, ld);
    if (joins(form) && w->shared_route.data)
        linear_product(pass->stream, &w->shared_route, rows, seen, NULL, routes + form->experts, ld);
    return ld;
}

// Sorts the rows by their routes, on the host, and tells the device. Call plan_close also after an error.
static enum core_err plan_make(const struct forward *pass, uint32_t layer, uint32_t ld, struct plan *p)
{
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass), experts = c->form.experts, used = c->form.experts_used;
    const uint32_t shared = joins(&c->form), pairs = rows * (used + shared);
    const bool whole = !w->shared_route.data;
    if (!plan_open(p, rows, experts, used)) return CORE_ERR_NO_MEMORY;
    hip_download(pass->stream, p->routes, l->routes, (size_t)rows * ld * sizeof *p->routes);
    const struct hip_weight *biases = c->form.normed_apart ? &w->expert_scales : &w->route_bias;
    if (biases->data) hip_download(pass->stream, p->biases, biases->data, experts * sizeof *p->biases);
    enum core_err err = hip_stream_wait(pass->stream);
    if (err) return err;
    sort_rows(p, &c->form, rows, ld);
    if (shared) add_shared(p, rows, experts, used, whole);
    hip_upload(pass->stream, l->routed_from, p->from, pairs * sizeof *p->from);
    hip_upload(pass->stream, l->route_factors, p->factors, pairs * sizeof *p->factors);
    return CORE_ERR_OK;
}

static void plan_close(struct plan *p)
{
    free(p->begin);
}

// The rows of expert `e`, the shared one among them.
static uint32_t rows_of(const struct plan *p, const struct forward *pass, uint32_t e, uint32_t *at)
{
    const struct model_form *form = &pass->config->form;
    *at = p->begin[e];
    if (e < form->experts) return p->begin[e + 1] - *at;
    return joins(form) ? forward_rows(pass) : 0;
}

// Adds what expert `e` gives for the `rows` rows of the list at `at` to `out`.
static void add_one(const struct forward *pass, uint32_t layer, uint32_t e, uint32_t at, uint32_t rows, float *out)
{
    const struct layer_activations *l = &pass->layers[layer];
    ask_one(pass, layer, e, at, rows);
    hip_scatter(pass->stream, &(struct hip_scatter){l->given, l->routed_from + at, l->route_factors + at, out, rows,
                                                    pass->config->width});
}

// The device chooses and adds the experts, if it takes that on.
static bool add_on_device(const struct forward *pass, uint32_t layer, uint32_t ld, float *out)
{
    const struct model_form *form = &pass->config->form;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const struct hip_experts a = {.routing = {.routes = l->routes,
                                              .ld = ld,
                                              .biases = form->routes_apart ? w->route_bias.data : NULL,
                                              .scales = form->normed_apart ? w->expert_scales.data : NULL,
                                              .shared_rows = joins(form) ? l->routed_from : NULL,
                                              .shared_factors = l->route_factors,
                                              .experts = form->experts,
                                              .used = form->experts_used,
                                              .scale = form->route_scale,
                                              .apart = form->routes_apart,
                                              .shared_whole = !w->shared_route.data},
                                  .gate = w->gate,
                                  .up = w->up,
                                  .down = w->down,
                                  .gate_biases = w->gate_bias.data,
                                  .up_biases = w->up_bias.data,
                                  .down_biases = w->down_bias.data,
                                  .x = l->feed_in,
                                  .y = out,
                                  .rows = forward_rows(pass),
                                  .gelu = form->activation == ACTIVATION_GELU,
                                  .clamped = form->activation == ACTIVATION_CLAMPED};
    if (form->plain || !hip_experts(pass->stream, &a)) return false;
    if (joins(form)) add_one(pass, layer, form->experts, 0, a.rows, out);
    return true;
}

// Adds the experts' outputs for feed_in to `out`.
static enum core_err add_experts(const struct forward *pass, uint32_t layer, const float *seen, float *out)
{
    const uint32_t ld = route(pass, layer, seen);
    if (pass->places && add_on_device(pass, layer, ld, out)) return CORE_ERR_OK;
    struct plan p = {0};
    enum core_err err = plan_make(pass, layer, ld, &p);
    if (!err) {
        for (uint32_t e = 0, at; e <= pass->config->form.experts; e++) {
            const uint32_t rows = rows_of(&p, pass, e, &at);
            if (rows) add_one(pass, layer, e, at, rows, out);
        }
        err = hip_stream_on_host(pass->stream) ? CORE_ERR_OK : hip_stream_wait(pass->stream);  // for the plan's memory
    }
    plan_close(&p);
    return err;
}

enum core_err experts_forward(const struct forward *pass, uint32_t layer, float *out)
{
    const struct layer_activations *l = &pass->layers[layer];
    const size_t size = (size_t)forward_rows(pass) * pass->config->width * sizeof *out;
    if (out != l->middle) hip_copy(pass->stream, out, l->middle, size);
    return add_experts(pass, layer, l->feed_in, out);
}

// --- Where the shared part and the experts have norms of their own ---

static void norm_middle(const struct forward *pass, uint32_t layer, const struct hip_weight *weight, float *y)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct model_config *c = pass->config;
    hip_norm(pass->stream, &(struct hip_norm){l->middle, weight->data, y, l->feed_rstd, forward_rows(pass), c->width,
                                              c->norm_epsilon});
}

static void norm_given(const struct forward *pass, const struct hip_weight *weight, float *x)
{
    const uint32_t width = pass->config->width;
    hip_head_norm(pass->stream, &(struct hip_head_norm){.x = x,
                                                        .ld = width,
                                                        .weight = weight->data,
                                                        .rows = forward_rows(pass),
                                                        .heads = 1,
                                                        .head_dim = width,
                                                        .eps = pass->config->norm_epsilon});
}

static void ask_shared(const struct forward *pass, uint32_t layer, float *y)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass), inner = w->shared_gate.rows, ld = model_gate_up_ld(pass->config);
    linear_product(pass->stream, &w->shared_gate, rows, l->feed_in, NULL, l->gate_up, ld);
    linear_product(pass->stream, &w->shared_up, rows, l->feed_in, NULL, l->gate_up + inner, ld);
    forward_activate(pass, layer, rows, inner);
    linear_product(pass->stream, &w->shared_down, rows, l->gated, NULL, y, pass->config->width);
}

// Input of the router and the experts.
static void norm_for_experts(const struct forward *pass, uint32_t layer)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t width = pass->config->width;
    norm_middle(pass, layer, &w->router_norm, l->routed);
    hip_scale(pass->stream,
              &(struct hip_scale){l->routed, (size_t)forward_rows(pass) * width, 1.0f / sqrtf((float)width)});
    norm_middle(pass, layer, &w->expert_norm, l->feed_in);
}

enum core_err experts_forward_apart(const struct forward *pass, uint32_t layer, float *out)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t width = pass->config->width;
    const size_t count = (size_t)forward_rows(pass) * width;
    float *shared = l->beside[0], *experts = l->beside[1];
    ask_shared(pass, layer, shared);
    norm_given(pass, &w->shared_after, shared);
    norm_for_experts(pass, layer);
    hip_zero(pass->stream, experts, count * sizeof *experts);
    const enum core_err err = add_experts(pass, layer, l->routed, experts);
    if (err) return err;
    norm_given(pass, &w->expert_after, experts);
    hip_axpy(pass->stream, &(struct hip_axpy){experts, shared, count, 1});
    hip_copy(pass->stream, l->given, shared, count * sizeof *shared);
    forward_join(pass, layer, &w->feed_after, l->middle, out);
    return CORE_ERR_OK;
}

// --- Gradients ---

// Adds expert `e`'s input gradient to `dnarrow`; route_grads gets the gradient of its weight.
static void one_back(const struct backward *b, uint32_t layer, uint32_t e, uint32_t at, uint32_t rows)
{
    const struct forward *pass = b->pass;
    const struct model_config *c = pass->config;
    const struct layer_activations *l = &pass->layers[layer];
    const struct expert x = expert_of(pass, layer, e);
    const uint32_t ld = model_gate_up_ld(c), width = c->width, inner = x.down.columns;
    ask_one(pass, layer, e, at, rows);
    hip_embed(pass->stream,
              &(struct hip_embed){l->routed_from + at, b->dx, l->routed_grad, rows, width, forward_rows(pass)});
    hip_gemm(pass->stream, &(struct hip_gemm){.m = 1,
                                              .n = 1,
                                              .k = width,
                                              .transpose_b = true,
                                              .a = l->given,
                                              .b = l->routed_grad,
                                              .c = l->route_grads + at,
                                              .lda = width,
                                              .ldb = width,
                                              .ldc = 1,
                                              .batch = rows,
                                              .stride_a = width,
                                              .stride_b = width,
                                              .stride_c = 1});
    linear_product_back(pass->stream, &x.down, rows, l->routed_grad, width, NULL, b->dwide);
    backward_activate(b, l->gate_up, rows, inner);
    linear_product_back(pass->stream, &x.gate, rows, l->gate_up, ld, NULL, l->routed);
    if (x.up.data) linear_product_back(pass->stream, &x.up, rows, l->gate_up + inner, ld, l->routed, l->routed);
    hip_scatter(pass->stream,
                &(struct hip_scatter){l->routed, l->routed_from + at, l->route_factors + at, b->dnarrow, rows, width});
}

// From `grads`, those of the factors, to those of the routes, in their place; what a row doesn't take has none. Factors
// w of a row add up to `scale`: a route's gradient is w (grad - sum of w grad / scale), and where it counts apart as s
// = 1 / (1 + exp(-route)), 1 - s times that. Where each expert's weight has a factor of its own, that is its scale.
static void routes_back(struct plan *p, const struct model_form *form, uint32_t rows, uint32_t ld, const float *grads,
                        float *sums)
{
    const uint32_t pairs = p->begin[form->experts];
    for (uint32_t i = 0; i < rows; i++) sums[i] = 0;
    for (uint32_t at = 0; at < pairs; at++) sums[p->from[at]] = sums[p->from[at]] + p->factors[at] * grads[at];
    for (uint32_t e = 0; e < form->experts; e++) {
        const float scale = form->normed_apart ? p->biases[e] : form->routes_apart ? form->route_scale : 1;
        uint32_t at = p->begin[e];
        for (uint32_t i = 0; i < rows; i++) {
            float *route = &p->routes[(size_t)i * ld + e];
            const bool takes = at < p->begin[e + 1] && p->from[at] == (int32_t)i;
            const float rest = form->routes_apart ? 1.0f - *route : 1;
            *route = takes ? p->factors[at] * (grads[at] - sums[i] / scale) * rest : 0;
            at += takes;
        }
    }
}

static enum core_err router_back(const struct backward *b, uint32_t layer, struct plan *p)
{
    const struct forward *pass = b->pass;
    const struct model_form *form = &pass->config->form;
    const struct layer_activations *l = &pass->layers[layer];
    const uint32_t rows = forward_rows(pass), ld = form->experts + joins(form), pairs = p->begin[form->experts];
    float *grads = malloc(((size_t)pairs + rows) * sizeof *grads);
    if (!grads) return CORE_ERR_NO_MEMORY;
    hip_download(pass->stream, grads, l->route_grads, pairs * sizeof *grads);
    enum core_err err = hip_stream_wait(pass->stream);
    if (!err) {
        routes_back(p, form, rows, ld, grads, grads + pairs);
        hip_upload(pass->stream, l->routes, p->routes, (size_t)rows * ld * sizeof *p->routes);
        linear_product_back(pass->stream, &pass->weights->layers[layer].router, rows, l->routes, ld, b->dnarrow,
                            b->dnarrow);
        err = hip_stream_wait(pass->stream);
    }
    free(grads);
    return err;
}

// To `dnarrow`, but for the router's part.
static void all_back(const struct backward *b, uint32_t layer, const struct plan *p)
{
    const struct forward *pass = b->pass;
    hip_zero(pass->stream, b->dnarrow, (size_t)forward_rows(pass) * pass->config->width * sizeof *b->dnarrow);
    for (uint32_t e = 0, at; e <= pass->config->form.experts; e++) {
        const uint32_t rows = rows_of(p, pass, e, &at);
        if (rows) one_back(b, layer, e, at, rows);
    }
}

enum core_err experts_backward(const struct backward *b, uint32_t layer)
{
    struct plan p = {0};
    enum core_err err = plan_make(b->pass, layer, route(b->pass, layer, b->pass->layers[layer].feed_in), &p);
    if (!err) all_back(b, layer, &p);
    if (!err) err = router_back(b, layer, &p);
    plan_close(&p);
    return err;
}

// Adds the gradient through the norm `weight` of `middle`, from `dnarrow`, to the stream's.
static void middle_back(const struct backward *b, uint32_t layer, const struct hip_weight *weight)
{
    const struct layer_activations *l = &b->pass->layers[layer];
    const size_t count = (size_t)forward_rows(b->pass) * b->pass->config->width;
    backward_norm(b, l->middle, weight, b->dnarrow, l->routed);
    hip_axpy(b->pass->stream, &(struct hip_axpy){l->routed, b->dx, count, 1});
}

// From `dy`, the gradient of what the shared part gives, by what that left in gate_up.
static void shared_back(const struct backward *b, uint32_t layer, const float *dy)
{
    const struct forward *pass = b->pass;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t rows = forward_rows(pass), inner = w->shared_gate.rows, ld = model_gate_up_ld(pass->config);
    linear_product_back(pass->stream, &w->shared_down, rows, dy, pass->config->width, NULL, b->dwide);
    backward_activate(b, l->gate_up, rows, inner);
    linear_product_back(pass->stream, &w->shared_gate, rows, l->gate_up, ld, NULL, b->dnarrow);
    linear_product_back(pass->stream, &w->shared_up, rows, l->gate_up + inner, ld, b->dnarrow, b->dnarrow);
    middle_back(b, layer, &w->feed_norm);
}

// What both give, once more, as it came: experts' and the shared part's, whose gates lie in gate_up then; and their
// sum, normed, to beside[0].
static enum core_err give_apart(const struct forward *pass, uint32_t layer, float *experts, float *shared)
{
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const size_t count = (size_t)forward_rows(pass) * pass->config->width, size = count * sizeof(float);
    norm_for_experts(pass, layer);
    hip_zero(pass->stream, experts, size);
    const enum core_err err = add_experts(pass, layer, l->routed, experts);
    if (err) return err;
    norm_middle(pass, layer, &w->feed_norm, l->feed_in);
    ask_shared(pass, layer, shared);
    hip_copy(pass->stream, l->beside[0], shared, size);
    hip_copy(pass->stream, l->beside[1], experts, size);
    norm_given(pass, &w->shared_after, l->beside[0]);
    norm_given(pass, &w->expert_after, l->beside[1]);
    hip_axpy(pass->stream, &(struct hip_axpy){l->beside[1], l->beside[0], count, 1});
    return CORE_ERR_OK;
}

enum core_err experts_backward_apart(const struct backward *b, uint32_t layer)
{
    const struct forward *pass = b->pass;
    const struct layer_activations *l = &pass->layers[layer];
    const struct layer_weights *w = &pass->weights->layers[layer];
    const uint32_t width = pass->config->width;
    const size_t count = (size_t)forward_rows(pass) * width;
    float *shared = l->apart[0], *experts = l->apart[1], *given = l->apart[2];
    struct backward own = *b;
    struct plan p = {0};
    enum core_err err = give_apart(pass, layer, experts, shared);
    if (err) return err;
    backward_norm(b, l->beside[0], &w->feed_after, b->dx, given);
    backward_norm(b, shared, &w->shared_after, given, l->beside[0]);
    shared_back(b, layer, l->beside[0]);
    own.dx = shared;
    backward_norm(b, experts, &w->expert_after, given, own.dx);
    norm_for_experts(pass, layer);
    err = plan_make(pass, layer, route(pass, layer, l->routed), &p);
    if (!err) {
        all_back(&own, layer, &p);
        middle_back(b, layer, &w->expert_norm);
        hip_zero(pass->stream, b->dnarrow, count * sizeof *b->dnarrow);
        err = router_back(b, layer, &p);
    }
    plan_close(&p);
    if (err) return err;
    hip_scale(pass->stream, &(struct hip_scale){b->dnarrow, count, 1.0f / sqrtf((float)width)});
    middle_back(b, layer, &w->router_norm);
    return CORE_ERR_OK;
}
