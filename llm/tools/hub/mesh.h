// Mesh capacity for a model that is about to be downloaded: each member's memory, and the members that will store
// copies.
#ifndef LLM_TOOLS_HUB_MESH_H
#define LLM_TOOLS_HUB_MESH_H

#include <stdint.h>

#include "tools/cli/call.h"

enum { HUB_NAMES_SIZE = 256 };

struct hub_mesh {
    uint64_t own, all;            // memory for models in bytes: of this peer, and of all members; UINT64_MAX: unknown
    char others[HUB_NAMES_SIZE];  // names of the other members with memory
};

// Returns the exit status: without a running peer, nothing is downloaded.
int hub_mesh_look(struct call *call, struct hub_mesh *out);
// Prints which members will store a model of that size, and whether it fits.
void hub_mesh_tell(const struct call *call, const struct hub_mesh *m, uint64_t bytes);

#endif
