// Prefix tree of packed rows (llm/model/data.h): the tokens that a training pass computes for some packed windows. Rows
// that begin alike share the nodes of that beginning, and tokens that no loss depends on get no node. Each row attends
// to its own path alone, with the positions that it has there. So losses and gradients are those of separate rows,
// while the system text is computed once a pass.
//
// Attention needs no kernel of its own: a path's queries, keys and values are gathered into one sequence, and their
// gradients are added to the nodes, paths ascending. One owner, one thread.
#ifndef LLM_MODEL_ROW_TREE_H
#define LLM_MODEL_ROW_TREE_H

#include "llm/hip/device.h"
#include "llm/model/workspace.h"

// Windows of a pass are as many as have this many tokens, at least one. It is the same on all devices, since the bits
// depend on it.
enum { ROW_TREE_TOKENS = 512 };

// A row's nodes: `shared` of earlier rows, then `own` consecutive ones.
struct row_path {
    uint32_t shared, own;
};

struct row_tree {
    // On the host. By node:
    int32_t *tokens, *positions, *parents;
    int32_t *places;  // of its target's loss among the windows' [windows, context]; -1: it has no target
    int32_t *lists;   // nodes of all paths
    struct row_path *paths;
    uint32_t node_count, list_size, path_count;
    // On the device.
    int32_t *device_positions, *device_lists;
    float *qkv, *dqkv, *y;  // of one path
};

// Windows of a pass.
uint32_t row_tree_windows(const struct model_config *config);
void row_tree_take(struct row_tree *tree, struct workspace *workspace, const struct model_config *config);
// Allocates the host's memory. NO_MEMORY; row_tree_close also follows an error.
CORE_MUST_USE enum core_err row_tree_open(struct row_tree *tree, const struct model_config *config);
void row_tree_close(struct row_tree *tree);

// Makes the tree of `count` packed windows, at most row_tree_windows. Any tokens are safe. It may have no node.
void row_tree_make(struct row_tree *tree, const struct model_config *config, const uint8_t *windows, uint32_t count);
// The tree must stay unchanged until the stream is waited for.
void row_tree_upload(const struct row_tree *tree, struct hip_stream *stream);

// hip_attention and hip_attention_grad, with arguments whose rows are the nodes, and begin with their queries.
void row_tree_attend(const struct row_tree *tree, struct hip_stream *stream, const struct hip_attention *nodes);
void row_tree_attend_back(const struct row_tree *tree, struct hip_stream *stream,
                          const struct hip_attention_grad *nodes);

#endif
