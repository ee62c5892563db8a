// PNG output of the map, drawn by cairo. The library is loaded only when it is needed.
#ifndef TOOLS_LOOK_PNG_H
#define TOOLS_LOOK_PNG_H

#include <stdio.h>

#include "node/atlas/draw.h"

enum { PNG_WHY_SIZE = 200 };

// `scale`: pixels for one unit of the layout. CORE_ERR_UNSUPPORTED without cairo, LIMIT if the picture is too large,
// NO_MEMORY, IO; with a sentence in `why`. Write errors are in `out`.
CORE_MUST_USE enum core_err png_write(const struct atlas_snapshot *s, const struct atlas_layout *l, double scale,
                                      FILE *out, char why[PNG_WHY_SIZE]);

#endif
