// Inviters: the members whose certificates let them admit others, and whether the mesh's founder, who signs new
// sponsors, is present. From gossip's state. Loop's thread.
#ifndef NODE_INVITERS_H
#define NODE_INVITERS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/sign.h"

struct work_parts;

enum { INVITERS_TEXT_MAX = 256 };

struct inviters {
    char founder[64];               // the founder's name; of several founders, a present one
    bool founder_self;              // this peer is the founder
    bool founder_there;             // .. or the founder is alive
    bool founder_other_release;     // it runs, but can't talk to this peer
    uint64_t away_ms;               // time since the founder was lost; 0: unknown, or present
    uint32_t others;                // members beside the founder that haven't left
    uint32_t sponsors;              // those of them that may invite, ..
    uint32_t there;                 // .. and those that are also alive
    char names[INVITERS_TEXT_MAX];  // "anna, ben": all present inviters except for this peer
};

void inviters_find(const struct work_parts *p, struct inviters *out);

#endif
