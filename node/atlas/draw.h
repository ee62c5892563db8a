// Drawing of a layout through a pen interface: rectangles, discs, lines and texts, from back to front. SVG is one pen
// (node/atlas/svg.c), PNG another (tools/look/png.c); both show the same.
#ifndef NODE_ATLAS_DRAW_H
#define NODE_ATLAS_DRAW_H

#include "node/atlas/layout.h"

enum atlas_paint {
    PAINT_GROUND,
    PAINT_TEXT,
    PAINT_DIM,
    PAINT_SITE,
    PAINT_HOST,
    PAINT_RIM,  // of sites and hosts
    PAINT_LINK,
    PAINT_FLOW,
    PAINT_ALIVE,  // the states, in the order of enum atlas_state
    PAINT_SUSPECT,
    PAINT_DEAD,
    PAINT_LEFT,
    PAINT_SOCKET,
    PAINT_MEMORY,
    PAINT_GPU,
    PAINTS,
};

// 0xRRGGBB, for light and dark backgrounds.
extern const uint32_t atlas_colors[PAINTS][2];
extern const double atlas_faint_opacity;

struct atlas_pen {
    void *context;
    double ink, sums_ink;  // atlas_draw_ink, atlas_draw_sums_ink
    void (*rectangle)(void *context, const struct atlas_box *box, double radius, enum atlas_paint fill);  // rim: RIM
    void (*disc)(void *context, double x, double y, double radius, enum atlas_paint fill, bool faint);
    void (*line)(void *context, double x, double y, double to_x, double to_y, double width, enum atlas_paint stroke);
    // `y` is the text's base line; it is printable ASCII.
    void (*text)(void *context, double x, double y, enum atlas_paint fill, bool bold, const char *text);
};

// Their names in SVG and on the live page.
extern const char *const atlas_paint_names[PAINTS];

// Strength of links: 1, or less if they would cover too much of the picture; determines their width and opacity. 1
// without memory.
double atlas_draw_ink(const struct atlas_snapshot *s, const struct atlas_layout *l);
// The same for the flows of one run (atlas_flow).
double atlas_draw_sums_ink(const struct atlas_snapshot *s, const struct atlas_layout *l, uint32_t run);
// Opacity of links, and width, opacity and arrowhead size of flows, for a given strength.
double atlas_link_opacity(double ink);
double atlas_sums_width(double ink);
double atlas_sums_opacity(double ink);
double atlas_sums_head(double ink);
// Size of the picture in pixels, with margins, heading and legend.
void atlas_draw_size(const struct atlas_layout *l, double *width, double *height);
// Draws `s` with the layout `l`, made with atlas_metrics_svg. CORE_ERR_NO_MEMORY, with the picture incomplete.
CORE_MUST_USE enum core_err atlas_draw(const struct atlas_snapshot *s, const struct atlas_layout *l,
                                       const struct atlas_pen *pen);

#endif
