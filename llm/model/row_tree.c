#include "llm/model/row_tree.h"

#include <stdlib.h>

#include "core/check.h"
#include "llm/model/data.h"

// --- Memory ---

uint32_t row_tree_windows(const struct model_config *c)
{
    const uint32_t fitting = c->context < ROW_TREE_TOKENS ? ROW_TREE_TOKENS / c->context : 1;
    return fitting < c->batch ? fitting : c->batch;
}

static size_t nodes_most(const struct model_config *c)
{
    return (size_t)row_tree_windows(c) * c->context;
}

// A row has two tokens or more, and each path repeats the opening: most if that takes half of the window.
static size_t lists_most(const struct model_config *c)
{
    const size_t window = (size_t)c->context + 1;
    return row_tree_windows(c) * (window * window / 8 + window);
}

void row_tree_take(struct row_tree *t, struct workspace *w, const struct model_config *c)
{
    t->device_positions = workspace_take(w, nodes_most(c));
    t->device_lists = workspace_take(w, lists_most(c));
    t->qkv = workspace_take(w, (uint64_t)c->context * config_qkv_width(c));
    t->dqkv = workspace_take(w, (uint64_t)c->context * config_qkv_width(c));
    t->y = workspace_take(w, (uint64_t)c->context * config_queries(c));
}

enum core_err row_tree_open(struct row_tree *t, const struct model_config *c)
{
    const size_t nodes = nodes_most(c);
    t->tokens = malloc((4 * nodes + lists_most(c)) * sizeof *t->tokens);
    t->paths = malloc(nodes * sizeof *t->paths);
    if (!t->tokens || !t->paths) return CORE_ERR_NO_MEMORY;
    t->positions = t->tokens + nodes;
    t->parents = t->positions + nodes;
    t->places = t->parents + nodes;
    t->lists = t->places + nodes;
    return CORE_ERR_OK;
}

void row_tree_close(struct row_tree *t)
{
    free(t->tokens);
    free(t->paths);
}

// --- The tree ---

// A child of `parent` with that token and without a target; node_count if there is none.
static uint32_t find_child(const struct row_tree *t, int32_t parent, int32_t token)
{
    uint32_t node = (uint32_t)(parent + 1);
    while (node < t->node_count && (t->parents[node] != parent || t->tokens[node] != token || t->places[node] >= 0))
        node++;
    return node;
}

// `first_place`: that of the window's first loss.
static void add_path(struct row_tree *t, const struct model_config *c, const uint8_t *window, struct data_row row,
                     uint32_t first_place)
{
    const uint32_t length = row.opening + row.end - row.from - 1;  // its last token is only a target
    struct row_path path = {0};
    int32_t parent = -1;
    for (uint32_t position = 0; position < length; position++) {
        const uint32_t at = position < row.opening ? position : row.from + position - row.opening;
        const int32_t token = (int32_t)(data_token(c, window, at) & DATA_ID);
        const bool target = position >= row.opening && !(data_token(c, window, at + 1) & DATA_ONLY_READ);
        const uint32_t node = target ? t->node_count : find_child(t, parent, token);
        check(node < nodes_most(c) && t->list_size < lists_most(c));
        if (node == t->node_count) {
            t->tokens[node] = token;
            t->positions[node] = (int32_t)position;
            t->parents[node] = parent;
            t->places[node] = target ? (int32_t)(first_place + at) : -1;
            t->node_count++;
            path.own++;
        }
        t->lists[t->list_size++] = parent = (int32_t)node;
    }
    path.shared = length - path.own;
    t->paths[t->path_count++] = path;
}

void row_tree_make(struct row_tree *t, const struct model_config *c, const uint8_t *windows, uint32_t count)
{
    check(count <= row_tree_windows(c));
    t->node_count = t->list_size = t->path_count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint8_t *window = windows + (size_t)i * (c->context + 1) * sizeof(uint32_t);
        for (struct data_row row = {0}; data_row_next(window, c->context + 1, &row);)
            add_path(t, c, window, row, i * c->context);
    }
}

void row_tree_upload(const struct row_tree *t, struct hip_stream *stream)
{
    hip_upload(stream, t->device_positions, t->positions, t->node_count * sizeof *t->positions);
    hip_upload(stream, t->device_lists, t->lists, t->list_size * sizeof *t->lists);
}

// --- Attention ---

void row_tree_attend(const struct row_tree *t, struct hip_stream *stream, const struct hip_attention *nodes)
{
    const size_t queries = (size_t)nodes->heads * nodes->head_dim;
    const int32_t *list = t->device_lists;
    float *y = nodes->y;
    struct hip_attention a = *nodes;
    a.q = t->qkv;
    a.k = t->qkv + (nodes->k - nodes->q);
    a.v = t->qkv + (nodes->v - nodes->q);
    a.y = t->y;
    a.probs = NULL;
    for (const struct row_path *p = t->paths; p < t->paths + t->path_count; p++) {
        a.context = p->shared + p->own;
        hip_embed(stream, &(struct hip_embed){list, nodes->q, t->qkv, a.context, (uint32_t)a.ldq, t->node_count});
        hip_attention(stream, &a);
        hip_copy(stream, y, t->y + p->shared * queries, p->own * queries * sizeof *y);
        list += a.context;
        y += p->own * queries;
    }
}

// A node's output came from the path that owns it, so the other paths give it no gradient of their own.
void row_tree_attend_back(const struct row_tree *t, struct hip_stream *stream, const struct hip_attention_grad *nodes)
{
    const size_t queries = (size_t)nodes->heads * nodes->head_dim;
    const uint32_t ld = (uint32_t)nodes->ldq;
    const int32_t *list = t->device_lists;
    const float *dy = nodes->dy;
    struct hip_attention_grad a = *nodes;
    a.q = t->qkv;
    a.k = t->qkv + (nodes->k - nodes->q);
    a.v = t->qkv + (nodes->v - nodes->q);
    a.dq = t->dqkv;
    a.dk = t->dqkv + (nodes->k - nodes->q);
    a.dv = t->dqkv + (nodes->v - nodes->q);
    a.dy = t->y;
    a.y = a.probs = NULL;
    hip_zero(stream, nodes->dq, (size_t)t->node_count * ld * sizeof *nodes->dq);
    for (const struct row_path *p = t->paths; p < t->paths + t->path_count; p++) {
        a.context = p->shared + p->own;
        hip_embed(stream, &(struct hip_embed){list, nodes->q, t->qkv, a.context, ld, t->node_count});
        if (p->shared) hip_zero(stream, t->y, p->shared * queries * sizeof *dy);
        hip_copy(stream, t->y + p->shared * queries, dy, p->own * queries * sizeof *dy);
        hip_attention_grad(stream, &a);
        hip_embed_grad(stream, &(struct hip_embed_grad){list, t->dqkv, nodes->dq, a.context, ld, t->node_count});
        list += a.context;
        dy += p->own * queries;
    }
}
