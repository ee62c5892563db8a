// Gauge of a pipeline's packing (gossip/reduce/float_pack.h). Packing pays while the connection would need longer for
// the saved bytes than the processors need for coding. So a fast connection needs a large saving. Pure.
#ifndef GOSSIP_REDUCE_PIPELINE_PACKING_GAUGE_H
#define GOSSIP_REDUCE_PIPELINE_PACKING_GAUGE_H

#include <stdbool.h>
#include <stdint.h>

// All zero at first.
struct packing_gauge {
    uint64_t sent_bytes, busy_ms;  // of the running measurement
    uint64_t bytes_per_ms;         // of the last one
    uint64_t looked_ms;
    bool was_busy;
    uint64_t saved_permille;  // by the last packings
};

// `is_busy`: chunks are open from now on. The caller adds to `sent_bytes`.
void packing_gauge_note_time(struct packing_gauge *g, bool is_busy, uint64_t now_ms);
void packing_gauge_note_saving(struct packing_gauge *g, uint64_t plain_bytes, uint64_t packed_bytes);
// Decides for the chunk `index` of an operation. Some chunks are always packed, which shows when the data changes.
bool packing_gauge_pays(const struct packing_gauge *g, uint64_t index, uint32_t cores);

#endif
