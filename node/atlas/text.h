// Terminal output of the map: boxes for sites and hosts at their approximate positions, as wide as the terminal and as
// high as needed. Below it, the connections between sites (or peers, in a small mesh) with round trips and traffic.
#ifndef NODE_ATLAS_TEXT_H
#define NODE_ATLAS_TEXT_H

#include <stdio.h>

#include "node/atlas/layout.h"

struct atlas_text_options {
    uint32_t columns;  // at least 40; lower values count as 40
    bool utf8;         // box-drawing characters and round marks; otherwise plain ASCII
    bool color;        // ANSI colours
    bool devices;      // the hardware, in place of the map
    bool all;          // no site is folded, and links and flows are listed one by one
    bool only_tree;    // if there is an aggregation tree, nothing else; it calls hosts by their peers' names
};

// CORE_ERR_NO_MEMORY; write errors are in `out`.
CORE_MUST_USE enum core_err atlas_text_write(const struct atlas_snapshot *s, const struct atlas_text_options *o,
                                             FILE *out);

#endif
