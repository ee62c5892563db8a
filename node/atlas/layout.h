// Layout of a snapshot for any medium: peers in their hosts, hosts in rows in their sites, sites (and hosts without
// one) at distances that show round-trip times. The SVG map, the terminal and the web page use the same code, with
// different character sizes. Pure; the same snapshot and metrics give the same layout on every machine.
#ifndef NODE_ATLAS_LAYOUT_H
#define NODE_ATLAS_LAYOUT_H

#include "node/atlas/boxes.h"

struct atlas_metrics {
    double letter_width, line_height;  // of a label
    double mark;                       // width of a peer's mark before its label
    double pad_x, pad_y;               // inside a box; pad_x between peers, too
    double gap_x, gap_y;               // between boxes
    double open;    // gaps are multiplied by 1 + open / (8 + boxes), so that lines are visible between few boxes
    double aspect;  // of the picture (node/atlas/arrange.h)
    uint32_t label_columns;   // maximum length of labels
    bool devices;             // the picture is the hardware, in place of the map
    bool names_hosts;         // as for atlas_boxes_sum_tree
    uint32_t box_columns;     // width of nested boxes
    uint32_t collapse_above;  // with more peers than this, a site of more than ATLAS_FOLD peers is folded into one box;
                              // 0: never
};

// Unless all is asked for, a site shows its own links up to ATLAS_SITE_LINKS peers, and sums are arrows up to
// ATLAS_ARROWS flows.
enum { ATLAS_FOLD = 12, ATLAS_SITE_LINKS = 4, ATLAS_ARROWS = 24 };

extern const struct atlas_metrics atlas_metrics_svg;   // pixels
extern const struct atlas_metrics atlas_metrics_text;  // columns and lines of a terminal

struct atlas_box {
    double x, y, width, height;  // upper left corner
    uint32_t first, count;       // its peers: a range of the snapshot's
    uint32_t first_host, hosts;  // a site's hosts: a range of the layout's
    bool drawn;   // false: it only groups its contents (a site without a name, a host with one peer in a site)
    bool folded;  // its peers aren't drawn individually
};

struct atlas_place {
    double x, y;   // centre of a peer's mark; of its site's box when that is folded
    double width;  // mark and label
    double height;
};

struct atlas_layout {
    double width, height;
    struct atlas_place *peers;  // in the snapshot's order
    struct atlas_box *hosts;
    uint32_t host_count;
    struct atlas_box *sites;
    uint32_t site_count;
    bool devices;              // from the metrics
    bool all;                  // they fold nothing: every link and flow is drawn, too
    struct atlas_boxes boxes;  // below the map: the hardware and the aggregation tree
};

// `s` must be settled. CORE_ERR_NO_MEMORY. Free the result, also after an error.
CORE_MUST_USE enum core_err atlas_layout_make(const struct atlas_snapshot *s, const struct atlas_metrics *m,
                                              struct atlas_layout *out);
void atlas_layout_free(struct atlas_layout *l);
// Index in `sites` of the site that contains peer `peer`.
uint32_t atlas_layout_site(const struct atlas_layout *l, uint32_t peer);

#endif
