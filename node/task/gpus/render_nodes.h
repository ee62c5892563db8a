// The render nodes of AMD's GPUs, for a program that holds some of these GPUs. ROCm starts only if it can open the node
// of every GPU that Linux lists. So the program gets them all, and ROCR_VISIBLE_DEVICES chooses its own. Any thread.
#ifndef NODE_TASK_GPUS_RENDER_NODES_H
#define NODE_TASK_GPUS_RENDER_NODES_H

#include "node/sandbox/sandbox.h"

enum { RENDER_NODES_SETTING = 256 };

struct render_nodes {
    struct sandbox_affinity affinity;    // the program's, but with all of AMD's GPUs
    char setting[RENDER_NODES_SETTING];  // "ROCR_VISIBLE_DEVICES=1"
};

// `setting` is "", and `affinity` is a plain copy, if the program holds none of AMD's GPUs or all, or if its sandbox
// shows all device files anyway, as in WSL2. The same holds without `shows_all`. Returns whether there is a setting.
bool render_nodes_find(struct render_nodes *out, const struct sandbox_affinity *affinity, bool shows_all);

#endif
