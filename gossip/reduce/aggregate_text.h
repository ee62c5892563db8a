// An aggregate (aggregate.h) as JSON text. Where parts' values differ in shape, as a whole or under one key, the shape
// of most parts counts, and among equals that of the first part. Pure; any thread.
#ifndef GOSSIP_REDUCE_AGGREGATE_TEXT_H
#define GOSSIP_REDUCE_AGGREGATE_TEXT_H

#include "gossip/reduce/aggregate.h"

enum { AGGREGATE_SHAPE_TEXT = 48 };

struct aggregate_text_options {
    size_t limit;  // the text ends after about so many bytes, and is no JSON then; 0: none
    // For top and bottom: a part's name, valid until the next call. NULL, also as the result: `first` plus its index.
    const char *(*name)(void *context, uint32_t part);
    void *context;
    uint64_t first;
};

struct aggregate_text {
    char *text;  // the caller frees it; "null" for an aggregate without fields
    size_t size;
    bool cut, too_large, from_array;
    uint32_t parts;  // that have the shape
    uint64_t shape;  // aggregate_shape; 0: there is none
    // The first key whose values differ in shape. Those of another shape are left out of it.
    struct {
        uint32_t parts, first;  // number of parts with another shape, and the first; 0 parts: there is no such key
        struct slice key;       // a view into the aggregate
    } odd;
};

// `bytes` are valid, and were written by aggregate_take. NO_MEMORY.
CORE_MUST_USE enum core_err aggregate_text_make(struct slice bytes, const struct aggregate_text_options *o,
                                                struct aggregate_text *out);
// "a number", "a list of 3 numbers"
const char *aggregate_shape_text(uint64_t shape, char text[AGGREGATE_SHAPE_TEXT]);

#endif
