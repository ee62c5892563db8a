// Map layout for the page (docs/reference/json.md, "map", `layout`): the picture that `map --as svg` makes, as numbers.
// Any thread; pure. Positions are pixels from the drawing's corner. `layout` has these fields:
//
//   width, height  of the whole drawing
//   ink            1, or less if links would cover too much of the drawing: it scales their width and opacity
//   peers          list of {x, y, label} in the snapshot's order: the centre of the mark, the name as drawn
//   hosts, sites   lists of {x, y, width, height, first, count, drawn, folded, label}: a box and the range of `peers`
//                  in it; `drawn` is false if the box isn't visible, `folded` true if its peers aren't drawn one by one
//   bundled        true: all links between two sites are one line
//   bundles        the lines that are drawn, {a, b, links, relayed, bytes_s, rtt_us, label, x, y}: `a` and `b` are
//                  indexes in `sites`, `relayed` the number of relayed links, `label` the round trip as written around
//                  `x` and `y` (these three are missing if there is no room)
//   trees          list of {run, ink, flows}: the newest 8 running runs, then served models that lie on several peers,
//                  which also have `serve`, the name (`run` is the model's file). `ink` is the opacity, `flows` those
//                  of `map --run`, each as [from, to, level] by indexes in `peers`. Loops over arrays come last: `loop`
//                  is true, `run` is their id, and their flows end with the bytes
//
// `picture` is {width, height, shapes} of `map --hw`. From back to front, a shape is ["rect", paint, x, y, width,
// height, radius], ["circle", paint, x, y, radius] or ["text", paint, x, y, text, bold].
#ifndef NODE_LOOK_HTTP_LAYOUT_H
#define NODE_LOOK_HTTP_LAYOUT_H

#include <jansson.h>

#include "node/atlas/snapshot.h"

struct map_runs;

// Layout of a settled snapshot, with the metrics of the SVG; its flows belong to these runs. Null: no memory. The
// caller gets the reference.
json_t *http_layout_json(const struct atlas_snapshot *s, const struct map_runs *runs);
// The picture of `map --hw` as a list of shapes; null without memory.
json_t *http_layout_picture(const struct atlas_snapshot *s);

#endif
