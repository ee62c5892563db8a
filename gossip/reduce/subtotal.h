// A subtotal: the sum of one member's own parts in a total, kept so that the aggregation tree can show it
// (node/look/map_total.h). It has a fixed size, so only small aggregates are kept. Pure; any thread.
#ifndef GOSSIP_REDUCE_SUBTOTAL_H
#define GOSSIP_REDUCE_SUBTOTAL_H

#include "core/bytes.h"

enum { SUBTOTAL_BYTES_MAX = 480 };

// Zeroed, it has no parts.
struct subtotal {
    uint32_t parts;
    uint16_t size;  // 0: a value was missing or too large, so only `parts` holds
    uint8_t bytes[SUBTOTAL_BYTES_MAX];
};

// Adds a valid aggregate (aggregate.h) of `parts` parts. An empty one stands for a missing value.
void subtotal_add(struct subtotal *s, uint32_t parts, struct slice aggregate);

static inline struct slice subtotal_bytes(const struct subtotal *s)
{
    return (struct slice){s->bytes, s->size};
}

#endif
