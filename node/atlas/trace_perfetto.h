// Export of a trace for Perfetto (ui.perfetto.dev) and Chrome's about:tracing, in their JSON format: a process for each
// peer, a complete event ("X") for each span, times in microseconds.
#ifndef NODE_ATLAS_TRACE_PERFETTO_H
#define NODE_ATLAS_TRACE_PERFETTO_H

#include <jansson.h>

#include "node/atlas/trace.h"

// `t` must be settled. Returns a new reference; NULL without memory.
json_t *atlas_trace_perfetto_make(const struct atlas_trace *t);

#endif
