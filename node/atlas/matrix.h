// Matrix of the round trips that a snapshot's links have, for `ping --all`. Pure.
#ifndef NODE_ATLAS_MATRIX_H
#define NODE_ATLAS_MATRIX_H

#include <jansson.h>
#include <stdio.h>

#include "node/atlas/snapshot.h"

// Milliseconds between the living peers, in blocks of columns that fit. Above 64 peers, the lowest and highest between
// sites. CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err atlas_matrix_write(const struct atlas_snapshot *s, uint32_t columns, FILE *out);
// `round_trips` of docs/reference/json.md; a new reference.
json_t *atlas_matrix_json(const struct atlas_snapshot *s);

#endif
