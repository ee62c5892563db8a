// Position table of a pass, in a GPU's memory (`places` of struct forward): each row's position and KV cache. Kernels
// read them from it, so a pass has the same launches for any texts at any positions, and can be a graph
// (hip_stream_record). Every span needs a cache. One thread, the stream's.
#ifndef LLM_MODEL_PLACES_H
#define LLM_MODEL_PLACES_H

#include "llm/model/forward.h"

// Bytes of the table for each row: all rows' struct hip_place, then their positions.
#define PLACES_ROW_SIZE (sizeof(struct hip_place) + sizeof(int32_t))

// Makes room for the rows in their caches, fills in the table at `host`, and queues copying it to `device`, which is
// pass->places. NO_MEMORY, and the device's errors; UNSUPPORTED for a part of an encoder's text.
CORE_MUST_USE enum core_err places_bring(const struct forward *pass, struct hip_place *host, struct hip_place *device);

// [rows], on the device.
const int32_t *places_positions(const struct forward *pass);

// Attention for all rows of the pass, which are one sequence in `args`, with the keys and values of `layer`.
void places_attend(const struct forward *pass, uint32_t layer, const struct hip_attention *args);

#endif
