#include "gossip/reduce/pipeline/packing_gauge.h"

enum {
    MEASURED_BYTES = 16 << 20,
    // Bytes that a core of a 2 GHz Skylake packs and unpacks in a millisecond, by perf in a peer's all-reduces.
    CODED_PER_MS = 1500000,
    SLOW_PERMILLE = 50,  // where so small a saving pays, packing in vain costs next to nothing
    TRIAL_CHUNKS = 16,
};

void packing_gauge_note_time(struct packing_gauge *g, bool is_busy, uint64_t now_ms)
{
    if (g->was_busy) g->busy_ms += now_ms - g->looked_ms;
    g->was_busy = is_busy;
    g->looked_ms = now_ms;
    if (g->sent_bytes < MEASURED_BYTES) return;
    g->bytes_per_ms = g->sent_bytes / (g->busy_ms + 1);
    g->sent_bytes = g->busy_ms = 0;
}

void packing_gauge_note_saving(struct packing_gauge *g, uint64_t plain_bytes, uint64_t packed_bytes)
{
    g->saved_permille = (g->saved_permille + 1000 * (plain_bytes - packed_bytes) / plain_bytes) / 2;
}

bool packing_gauge_pays(const struct packing_gauge *g, uint64_t index, uint32_t cores)
{
    const uint64_t needed_permille = 1000 * g->bytes_per_ms / CODED_PER_MS / cores;
    return needed_permille < SLOW_PERMILLE || g->saved_permille >= needed_permille || index % TRIAL_CHUNKS == 0;
}
