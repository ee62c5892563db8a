// Map layout for the page (docs/reference/json.md, "map", `layout`): the picture that `map --as svg` makes, as numbers.
// Any thread; pure.
#ifndef NODE_LOOK_HTTP_LAYOUT_H
#define NODE_LOOK_HTTP_LAYOUT_H

#include <jansson.h>

#include "atlas/snapshot.h"

struct map_runs;

// Layout of a settled snapshot, with the metrics of the SVG; its flows belong to these runs. Null: no memory. The
// caller gets the reference.
json_t *http_layout_json(const struct atlas_snapshot *s, const struct map_runs *runs);
// The picture of `map --hw` as a list of shapes (docs/reference/json.md); null without memory.
json_t *http_layout_picture(const struct atlas_snapshot *s);

#endif
