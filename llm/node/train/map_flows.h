// Aggregation flows of runs, for the map of the mesh (node/look/map.h). Loop's thread.
#ifndef LLM_NODE_TRAIN_MAP_FLOWS_H
#define LLM_NODE_TRAIN_MAP_FLOWS_H

#include <stdbool.h>

#include "core/error.h"

struct atlas_snapshot;
struct map_runs;
struct map_total;
struct peer;
struct runs;
struct session;

// Finds the run that the request names; without a session, the latest active ones. False: there is nothing to draw, and
// the session has been told.
bool map_runs_find(struct runs *runs, struct session *s, struct map_runs *found);
// Adds the flows of these runs' present rounds to `s`, from their plans and the present members; unknown runs add none.
// The snapshot isn't settled yet. CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err map_flows(const struct peer *peer, const struct map_runs *runs, struct atlas_snapshot *s);
// Names the members whose updates are in the run's latest closed round.
void map_round_total(const struct peer *peer, const struct map_runs *runs, struct map_total *t);

#endif
