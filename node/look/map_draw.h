// Draws the map on the I/O worker, since sorting, layout and JSON take long for a large mesh. The loop only copies the
// text.
#ifndef NODE_LOOK_MAP_DRAW_H
#define NODE_LOOK_MAP_DRAW_H

#include <stdbool.h>
#include <stdint.h>

#include "node/atlas/snapshot.h"

struct map_runs;
struct worker;

// Takes over the snapshot, settled or not. Calls `drawn` on the loop's thread with the answer's JSON (an object's text
// with its "schema", valid during the call), or with NULL: no memory, or interrupted. With `trees` the JSON includes
// the layout, and the snapshot's flows are those of these runs. Without memory for the job it is called at once.
// `nonce` is passed back.
void map_draw(struct worker *io, struct atlas_snapshot *s, const struct map_runs *trees, bool hardware, uint64_t nonce,
              void (*drawn)(void *context, uint64_t nonce, const char *json), void *context);

#endif
