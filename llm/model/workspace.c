#include "llm/model/workspace.h"

uint32_t model_widest(const struct model_config *c)
{
    uint32_t most = c->form.shared > c->inner ? c->form.shared : c->inner;
    const uint32_t others[] = {c->form.dense_inner, c->form.borrow_inner, c->form.inputs};
    for (int i = 0; i < 3; i++) most = others[i] > most ? others[i] : most;
    return most;
}

uint32_t model_gate_up_ld(const struct model_config *config)
{
    const uint32_t both = 2 * model_widest(config);
    return both + (both % 1024 ? 0 : 16);
}

static void take_mixers(struct workspace *w, const struct model_config *c, uint64_t rows, struct layer_activations *l)
{
    const uint64_t queries = config_queries(c), mixed = config_state_mixed(c);
    const uint64_t values = (uint64_t)c->form.state_heads * c->form.state_width;
    l->attended = workspace_take(w, rows * (values > queries ? values : queries));
    if (!c->form.gated && !mixed) return;
    l->mixed = workspace_take(w, rows * (mixed > 2 * queries ? mixed : 2 * queries));
    l->convolved = workspace_take(w, rows * mixed);
    l->gates = workspace_take(w, rows * values);
    l->rates = workspace_take(w, 2 * rows * c->form.state_heads);
}

void *workspace_take(struct workspace *workspace, uint64_t count)
{
    void *at = workspace->base ? workspace->base + workspace->used : NULL;
    workspace->used += (count * sizeof(float) + 63) / 64 * 64;
    return at;
}

// Whether queries and keys before their norm are kept, too.
static bool turns_apart(const struct model_config *c)
{
    return c->head_norms || c->form.wide_norms;
}

// Buffers for routing rows to experts, and for the experts' outputs.
static void take_experts(struct workspace *w, const struct model_config *c, uint64_t rows, struct layer_activations *l)
{
    const uint32_t shared = c->form.shared > 0;
    const uint64_t pairs = rows * (c->form.experts_used + shared);
    l->given = workspace_take(w, rows * c->width);
    l->routes = workspace_take(w, rows * (c->form.experts + shared));
    l->routed = workspace_take(w, rows * c->width);
    l->routed_from = workspace_take(w, pairs);
    l->route_factors = workspace_take(w, pairs);
}

// Buffers that are cheap to recompute.
static void take_cheap(struct workspace *w, const struct model_config *c, uint64_t rows, struct layer_activations *l)
{
    if (!w->int8 || c->adapter.rank) {
        l->attention_in = workspace_take(w, rows * c->width);
        l->feed_in = workspace_take(w, rows * c->width);
        l->gated = workspace_take(w, rows * model_widest(c));
    }
    if (turns_apart(c)) l->turned = workspace_take(w, rows * config_qkv_width(c));
}

static void take_products(struct workspace *w, const struct model_config *c, uint64_t rows, struct layer_activations *l)
{
    l->attention_rstd = workspace_take(w, rows);
    l->feed_rstd = workspace_take(w, rows);
    l->qkv = workspace_take(w, rows * config_qkv_width(c));
    l->attended = workspace_take(w, rows * config_queries(c));
    l->middle = workspace_take(w, rows * c->width);
    if (w->int8) l->lse = workspace_take(w, rows * c->heads);
    if (!c->form.experts) l->gate_up = workspace_take(w, rows * model_gate_up_ld(c));
}

static void take_beside(struct workspace *w, const struct model_config *c, uint64_t rows, struct layer_activations *l)
{
    for (int whole = 0; whole < 2 && c->form.borrow; whole++) {
        const struct model_layer lender = config_layer(c, config_lender(c, whole));
        l->lent[whole] = workspace_take(w, 2 * rows * lender.kv_heads * lender.head_width);
    }
    if (c->form.inputs) l->inputs = workspace_take(w, rows * c->layers * c->form.inputs);
    if (c->form.inputs) l->table = workspace_take(w, rows * c->layers * c->form.inputs);
    for (int i = 0; i < 2 && c->form.normed_apart; i++) l->beside[i] = workspace_take(w, rows * c->width);
    if (!c->form.lanes) return;
    l->lanes = workspace_take(w, rows * c->form.lanes * c->width);
    l->lanes_normed = workspace_take(w, rows * c->form.lanes * c->width);
    l->lanes_gates = workspace_take(w, rows * c->form.lanes * c->width);
    l->lanes_low = workspace_take(w, 2 * rows * c->form.lanes_rank);
    l->lanes_given = workspace_take(w, rows * c->form.lanes);
}

// For training, where layers keep the activations of their feed-forward blocks.
static void take_beside_back(struct workspace *w, const struct model_config *c, uint64_t rows,
                             struct layer_activations *l)
{
    const uint64_t pair = rows * config_qkv_width(c);
    take_beside(w, c, rows, l);
    for (int i = 0; i < 2 && (c->form.borrow || c->form.keys_as_values); i++) {
        l->lent_grad[i] = workspace_take(w, pair);
        l->spare[i] = workspace_take(w, pair);
    }
    for (int i = 0; i < 3 && c->form.normed_apart; i++) l->apart[i] = workspace_take(w, rows * c->width);
    if (!c->form.inputs) return;
    l->input_gate_up = workspace_take(w, rows * model_gate_up_ld(c));
    l->input_gated = workspace_take(w, rows * c->form.inputs);
}

struct layer_activations workspace_take_common(struct workspace *workspace, const struct model_config *config,
                                               uint32_t sequences, enum workspace_keeps keeps)
{
    struct layer_activations l = {0};
    const uint64_t rows = (uint64_t)sequences * config->context;
    if (keeps != KEEPS_ALL) take_cheap(workspace, config, rows, &l);
    if (keeps == KEEPS_INPUT) take_products(workspace, config, rows, &l);
    if (config->form.norms != NORMS_BEFORE) {
        l.given = workspace_take(workspace, rows * config->width);
        l.given_rstd = workspace_take(workspace, rows);
    }
    if (config->form.experts) {
        take_experts(workspace, config, rows, &l);
        l.gate_up = workspace_take(workspace, rows * model_gate_up_ld(config));
        l.routed_grad = workspace_take(workspace, rows * config->width);
        l.route_grads = workspace_take(workspace, rows * (config->form.experts_used + (config->form.shared > 0)));
    }
    take_beside_back(workspace, config, rows, &l);
    return l;
}

struct layer_activations workspace_take_layer(struct workspace *workspace, const struct model_config *config,
                                              uint32_t sequences, enum workspace_keeps keeps,
                                              const struct layer_activations *common)
{
    struct layer_activations l = *common;
    const uint64_t rows = (uint64_t)sequences * config->context;
    l.x = workspace_take(workspace, rows * config->width);
    if (config->form.inputs) l.fed = workspace_take(workspace, rows * config->width);
    if (keeps == KEEPS_ALL) {
        take_cheap(workspace, config, rows, &l);
        if (!workspace->int8) l.probs = workspace_take(workspace, rows * config->heads * config->context);
    }
    if (keeps != KEEPS_INPUT) take_products(workspace, config, rows, &l);
    if (!turns_apart(config)) l.turned = l.qkv;
    if (config->adapter.rank) l.low = workspace_take(workspace, PROJECTIONS * rows * config->adapter.rank);
    return l;
}

struct layer_activations workspace_take_shared(struct workspace *workspace, const struct model_config *config,
                                               uint32_t rows)
{
    struct layer_activations l = {0};
    l.x = l.middle = workspace_take(workspace, (uint64_t)rows * config->width);
    l.attention_in = l.feed_in = workspace_take(workspace, (uint64_t)rows * config->width);
    l.attention_rstd = l.feed_rstd = workspace_take(workspace, rows);
    l.qkv = l.turned = workspace_take(workspace, (uint64_t)rows * config_qkv_width(config));
    take_mixers(workspace, config, rows, &l);
    l.gate_up = workspace_take(workspace, (uint64_t)rows * model_gate_up_ld(config));
    l.gated = workspace_take(workspace, (uint64_t)rows * model_widest(config));
    if (config->form.norms != NORMS_BEFORE || config->form.lanes)
        l.given = workspace_take(workspace, (uint64_t)rows * config->width);
    if (config->form.experts) take_experts(workspace, config, rows, &l);
    take_beside(workspace, config, rows, &l);
    l.input_gate_up = l.gate_up;
    l.input_gated = l.gated;
    if (config->adapter.rank) l.low = workspace_take(workspace, (uint64_t)PROJECTIONS * rows * config->adapter.rank);
    return l;
}
