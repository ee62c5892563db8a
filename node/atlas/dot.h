// Graphviz export of the map: clusters for sites and hosts, links with round trips, and the same positions as the SVG,
// for `neato -n2`.
#ifndef NODE_ATLAS_DOT_H
#define NODE_ATLAS_DOT_H

#include <stdio.h>

#include "node/atlas/layout.h"

// `l` must be made with atlas_metrics_svg. Write errors are in `out`.
void atlas_dot_write(const struct atlas_snapshot *s, const struct atlas_layout *l, FILE *out);

#endif
