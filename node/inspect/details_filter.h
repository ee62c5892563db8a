// The fields that a member's details (details.c) may have on their way to another member. Both ends
// filter: the sender so that a new field doesn't leave by accident, the receiver since the sender is a stranger.
// Pure.
#ifndef NODE_INSPECT_DETAILS_FILTER_H
#define NODE_INSPECT_DETAILS_FILTER_H

#include <jansson.h>

enum details {
    DETAILS_HW,
    DETAILS_CHECKS,
    DETAILS_LOG,
    DETAILS_SUBTOTAL,
    DETAILS_TRAINING,
    DETAILS_OUTPUT,
    DETAILS_HISTORY,
    DETAILS_KINDS
};

// A copy with only the known fields, to a bounded depth, whose texts are short and without control characters. NULL:
// `value` is no object.
json_t *details_filter(const json_t *value, enum details kind);

#endif
