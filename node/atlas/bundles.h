// Link bundling: draws all links between two sites as one line, labelled with the round trip if the label covers
// nothing. Pure.
#ifndef NODE_ATLAS_BUNDLES_H
#define NODE_ATLAS_BUNDLES_H

#include "node/atlas/layout.h"

enum { ATLAS_BY_COLUMNS = 9, ATLAS_BUNDLES_LABELLED = 40 };  // with more lines than that none is labelled

enum { ATLAS_BUNDLES_PLAIN = 10 };

struct atlas_bundle {
    uint32_t a, b;  // sites, a < b; the line connects their centres, drawn below both
    uint32_t links;
    uint64_t bytes_s;                       // of all its links
    uint64_t rtt_us;                        // the lowest one measured, 0: none
    uint32_t relayed;                       // relayed links; the line is dashed if all are
    char by[ATLAS_BY_COLUMNS + 1];          // relay of its only link, "" for none
    char label[16 + ATLAS_BY_COLUMNS + 1];  // "12 ms", "12 ms by anna"; "" without a round trip or free space
    double x, y;                            // the label's centre
};

// Fills `out` (with room for one for each link), ordered; returns their number. Ignores links within a site.
uint32_t atlas_bundles(const struct atlas_snapshot *s, const struct atlas_layout *l, struct atlas_bundle *out);
// Keeps the bundles that show the structure, in their order, and returns their number. Above ATLAS_BUNDLES_PLAIN these
// are a minimum spanning tree by round trip, and as many that are relayed; all for a layout with `all`.
uint32_t atlas_bundles_thin(const struct atlas_layout *l, struct atlas_bundle *bundles, uint32_t count);
// The name of a link's relay.
void atlas_bundle_relay(const struct atlas_snapshot *s, const struct atlas_link *k, char out[ATLAS_BY_COLUMNS + 1]);
// Sets their labels, for a layout made with `m`.
void atlas_bundles_label(const struct atlas_layout *l, const struct atlas_metrics *m, struct atlas_bundle *bundles,
                         uint32_t count);

#endif
