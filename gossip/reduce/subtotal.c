#include "gossip/reduce/subtotal.h"

#include <stdlib.h>
#include <string.h>

#include "gossip/reduce/aggregate.h"

static void keep(struct subtotal *s, struct slice aggregate)
{
    s->size = aggregate.size <= SUBTOTAL_BYTES_MAX ? (uint16_t)aggregate.size : 0;
    if (s->size) memcpy(s->bytes, aggregate.data, s->size);
}

void subtotal_add(struct subtotal *s, uint32_t parts, struct slice aggregate)
{
    if (!parts) return;
    const bool is_first = !s->parts;
    s->parts += parts;
    if (is_first) {
        keep(s, aggregate);
        return;
    }
    if (!s->size || !aggregate.size || aggregate.size > SUBTOTAL_BYTES_MAX) {
        s->size = 0;
        return;
    }
    struct aggregate sum;
    struct slice merged = {0};
    aggregate_open(&sum, 0);  // so few fields need no salt
    const bool failed =
        aggregate_add(&sum, subtotal_bytes(s)) || aggregate_add(&sum, aggregate) || aggregate_take(&sum, &merged);
    keep(s, failed ? (struct slice){0} : merged);
    free((void *)(uintptr_t)merged.data);
    aggregate_clear(&sum);
}
