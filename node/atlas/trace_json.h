// JSON format of a trace (docs/reference/json.md, "trace"), as in the daemon's answer, the output of `trace --as json`
// and the input of `trace --from`.
#ifndef NODE_ATLAS_TRACE_JSON_H
#define NODE_ATLAS_TRACE_JSON_H

#include <jansson.h>

#include "node/atlas/json.h"
#include "node/atlas/trace.h"

// The fields of a settled trace, without "schema"; NULL without memory. The caller's reference.
json_t *atlas_trace_json_make(const struct atlas_trace *t);
// Reads untrusted JSON: cuts texts that are too long, and ignores unknown fields. CORE_ERR_MALFORMED and
// CORE_ERR_UNKNOWN_VERSION (a newer schema) with a sentence in `why`, LIMIT, NO_MEMORY. `out` is settled; free it.
CORE_MUST_USE enum core_err atlas_trace_json_read(const json_t *json, struct atlas_trace *out,
                                                  char why[ATLAS_WHY_SIZE]);

#endif
