// Nested boxes on a grid of characters: the pictures of hardware (hardware.c) and of an aggregation tree (sum_tree.c).
// Terminals and pens draw the same layout. Pure.
//
// A box has a title in its top edge. Its lines have a row each; its names and inner boxes stand side by side while they
// fit.
#ifndef NODE_ATLAS_BOXES_H
#define NODE_ATLAS_BOXES_H

#include "node/atlas/snapshot.h"

enum atlas_item_kind {
    ITEM_LINE,
    ITEM_MEMORY,  // a line with a tint
    ITEM_NAME,
    ITEM_SITE,  // from here on boxes
    ITEM_HOST,
    ITEM_SOCKET,
    ITEM_GPU,
};

enum { ATLAS_TEXT_SIZE = 100, ATLAS_BAR = 5, ATLAS_NO_BAR = 255, ATLAS_ROOT = 0 };

// From the left: a peer's mark, `text`, a bar, `after`. Texts are printable ASCII.
struct atlas_item {
    enum atlas_item_kind kind;
    uint32_t parent, first, last, next;  // indexes; 0: none, or the root, which has no frame
    uint32_t depth;                      // boxes around it
    uint32_t peer;                       // 1 + the index of the peer whose mark it has; 0: none
    uint8_t busy;                        // percent, or ATLAS_NO_BAR
    char text[ATLAS_TEXT_SIZE], after[ATLAS_TEXT_SIZE / 2];
    uint32_t x, y, width, height;  // in characters, once placed
};

// Zeroed at first. Parents come before their children.
struct atlas_boxes {
    struct atlas_item *items;
    uint32_t count, capacity;
    bool failed;  // no memory: some are missing
};

// Adds an item, with '?' for what isn't printable ASCII, and returns its index. Without memory that is the root's.
__attribute__((format(printf, 4, 5))) uint32_t atlas_boxes_add(struct atlas_boxes *b, uint32_t parent,
                                                               enum atlas_item_kind kind, const char *format, ...);
// Gives an item a peer's mark, as in struct atlas_item.
void atlas_boxes_mark(struct atlas_boxes *b, uint32_t item, uint32_t peer);
// Gives an item a bar with its percentage (`busy` 0 to 1; negative: none), and a text behind it.
void atlas_boxes_bar(struct atlas_boxes *b, uint32_t item, double busy, const char *after);
// Places the items within `columns`, and cuts texts that are too long. The root gets the size of all.
void atlas_boxes_place(struct atlas_boxes *b, uint32_t columns);
// Columns from an item's left to its bar, and to the text behind that.
uint32_t atlas_item_bar_at(const struct atlas_item *item);
uint32_t atlas_item_after_at(const struct atlas_item *item);

// Sites, hosts, sockets with their memory, and GPUs. In a large mesh the hosts of a site that are alike are drawn once,
// unless `all`.
void atlas_boxes_hardware(struct atlas_boxes *b, const struct atlas_snapshot *s, bool all);
// The snapshot's total around its sites, hosts and members, if it has one. A host's title has the first digits of its
// id, or with `names_hosts` the names of its peers.
void atlas_boxes_sum_tree(struct atlas_boxes *b, const struct atlas_snapshot *s, bool names_hosts);

#endif
