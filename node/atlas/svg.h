// SVG output of the map: one self-contained file for light and dark backgrounds, with the same bytes for the same
// snapshot.
#ifndef NODE_ATLAS_SVG_H
#define NODE_ATLAS_SVG_H

#include <stdio.h>

#include "node/atlas/draw.h"

// CORE_ERR_NO_MEMORY; write errors are in `out`.
CORE_MUST_USE enum core_err atlas_svg_write(const struct atlas_snapshot *s, const struct atlas_layout *l, FILE *out);

#endif
