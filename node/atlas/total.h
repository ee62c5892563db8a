// Aggregation tree of a total as JSON (docs/reference/json.md, "map", `total`): its contributors, nested by site and
// host. The terminal, the SVG (sum_tree.c) and the page draw from this JSON. Pure.
#ifndef NODE_ATLAS_TOTAL_H
#define NODE_ATLAS_TOTAL_H

#include <jansson.h>

#include "node/atlas/snapshot.h"

// One member's share of the total.
struct atlas_share {
    struct core_id id;
    char name[ATLAS_NAME_MAX + 1];
    char site[ATLAS_SITE_MAX + 1];
    uint64_t host;
    uint32_t parts;    // 0: unknown
    uint32_t number;   // the caller's
    bool answered;     // it has given its account, ..
    bool has_counted;  // .. with all bytes that it has sent
};

// Bytes of sums that one site's contributors have sent to another site.
struct atlas_crossing {
    char from[ATLAS_SITE_MAX + 1], to[ATLAS_SITE_MAX + 1];
    uint64_t bytes;
};

struct atlas_total {
    const char *title, *unit;
    const char *value;  // NULL: the total is no number
    bool bytes_span_rounds;
    bool is_inconsistent;  // the members' subtotals don't add up to the total
    struct atlas_share *shares;
    uint32_t share_count;
    struct atlas_crossing *crossings;
    uint32_t crossing_count;
    // The sum of some shares as a JSON string, or NULL. The function may be NULL, too.
    json_t *(*subtotal_text)(const void *context, const struct atlas_share *shares, uint32_t count);
    const void *context;
};

// Sorts the shares and crossings, so that their order doesn't matter. NULL: no memory.
json_t *atlas_total_json(struct atlas_total *t);

#endif
