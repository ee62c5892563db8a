// Graph layout: places rectangles without overlap, at distances that show round-trip times. Pure, keeps no allocation,
// any thread. It uses only + - * / and square roots, so the same items give the same bits on every machine.
//
// 1. Each item starts at a fixed projection of its network coordinates (or, without any, at a position derived from its
//    key), so that a small change of the mesh causes a small change of the picture.
// 2. Stress majorization (Gansner, Koren, North, "Graph drawing by stress majorization", 2004) against at most
//    ARRANGE_PIVOTS items moves them to distances proportional to the square root of round trips: a line of 100 ms is
//    ten times as long as one of 1 ms, and neighbours in a rack can still be distinguished.
// 3. The layout is scaled to the items' sizes, and overlapping items are pushed apart, in the shorter direction, until
//    none overlap.
#ifndef NODE_ATLAS_ARRANGE_H
#define NODE_ATLAS_ARRANGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "core/error.h"

enum { ARRANGE_PIVOTS = 96 };

struct arrange_item {
    double width, height;  // including the gap around it
    double at[3], above;   // network coordinates and height (gossip/coordinates.h), microseconds
    bool located;          // the coordinates are known
    uint64_t key;          // identifies the item: places it without coordinates, and breaks ties
    double x, y;           // out: its centre
};

// Places `count` items; the picture's upper left corner is then (0, 0), and `width` and `height` get its size. `aspect`
// is the wanted ratio of width to height (1.6; for characters, which are about twice as high as wide, 3.2).
// CORE_ERR_NO_MEMORY.
CORE_MUST_USE enum core_err arrange(struct arrange_item *items, uint32_t count, double aspect, double *width,
                                    double *height);

#endif
