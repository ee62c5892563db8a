// SVG output of a trace: one self-contained file for light and dark backgrounds, with the same bytes for the same
// trace. Each bar has a title with its phase and time.
#ifndef NODE_ATLAS_TRACE_SVG_H
#define NODE_ATLAS_TRACE_SVG_H

#include <stdio.h>

#include "node/atlas/trace.h"

// Write errors are in `out`.
void atlas_trace_svg_write(const struct atlas_trace *t, FILE *out);

#endif
