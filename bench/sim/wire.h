// Messages in flight: one block with the struct and the bytes of its views, shared by all receivers. They aren't
// encoded: peers get the struct; `size` is the encoded size.
#ifndef BENCH_SIM_WIRE_H
#define BENCH_SIM_WIRE_H

#include "core/message.h"

struct wire {
    uint32_t refs;
    uint32_t size;  // bytes of the body in msgpack, and of the bulk
    struct message message;
};

// A copy with one reference.
struct wire *wire_make(const struct message *m);
void wire_release(struct wire *w);
// Whether both have the same content, so that they can share one block.
bool wire_same(const struct wire *w, const struct message *m);
// Adds a message to the trace's hash, field by field: any difference in its encoding changes the hash.
void wire_trace(struct hash_state *trace, const struct message *m);

#endif
