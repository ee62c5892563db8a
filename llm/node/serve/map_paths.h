// Paths of served models' tokens through the mesh, for the map (node/look/map.h). Loop's thread.
#ifndef LLM_NODE_SERVE_MAP_PATHS_H
#define LLM_NODE_SERVE_MAP_PATHS_H

#include <stdbool.h>

#include "core/error.h"

struct atlas_snapshot;
struct map_runs;
struct serving;
struct session;

// Finds the model that the request names; without a session, all that are spread over several peers. False: it has no
// path, and the session has been told.
bool map_paths_find(const struct serving *serving, struct session *s, struct map_runs *found);
// CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err map_paths(const struct serving *serving, const struct map_runs *runs,
                                      struct atlas_snapshot *s);

#endif
