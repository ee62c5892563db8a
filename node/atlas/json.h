// JSON format of a snapshot (docs/reference/json.md, "map"), as in the daemon's answer, the output of `map --as json`
// and the input of `map --from`.
#ifndef NODE_ATLAS_JSON_H
#define NODE_ATLAS_JSON_H

#include <jansson.h>

#include "node/atlas/snapshot.h"

enum { ATLAS_JSON_SCHEMA = 1, ATLAS_PEERS_MAX = 20000, ATLAS_LINKS_MAX = 400000, ATLAS_WHY_SIZE = 200 };

// Whether this version can read the JSON's schema; if not, `why` gets a sentence.
bool atlas_json_schema_known(const json_t *json, char why[ATLAS_WHY_SIZE]);
// The fields of a settled snapshot, without "schema"; NULL without memory. The caller's reference.
json_t *atlas_json_make(const struct atlas_snapshot *s);
// Reads untrusted JSON: cuts texts that are too long, and ignores unknown fields. CORE_ERR_MALFORMED and
// CORE_ERR_UNKNOWN_VERSION (a newer schema) with a sentence in `why`, LIMIT, NO_MEMORY. `out` is settled; free it.
CORE_MUST_USE enum core_err atlas_json_read(const json_t *json, struct atlas_snapshot *out, char why[ATLAS_WHY_SIZE]);

#endif
