// Aggregation tree as nested boxes. A group of a level is a connected component of the flows up to that level, so
// snapshots need no plan.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "atlas/boxes.h"

enum { LEVELS = 16 };  // higher ones count as the highest

// One for each level and peer. The fields after `root` are those of the group whose root the peer is.
struct node {
    uint32_t root;
    bool sums;  // the peer receives on this level
    uint32_t flows, owners, owner, box;
    double bytes, far_bytes;  // far: between sites
};

static uint32_t level_of(const struct atlas_flow *f)
{
    return f->level < LEVELS ? f->level : LEVELS - 1;
}

static uint32_t find_root(struct node *nodes, uint32_t peer)
{
    while (nodes[peer].root != peer) peer = nodes[peer].root = nodes[nodes[peer].root].root;
    return peer;
}

static void join_level(const struct atlas_snapshot *s, struct node *nodes, uint32_t level)
{
    const struct atlas_flow *end = s->flows + s->flow_count;
    for (uint32_t i = 0; i < s->peer_count; i++) nodes[i].root = level ? (nodes - s->peer_count)[i].root : i;
    for (const struct atlas_flow *f = s->flows; f < end; f++)
        if (!f->run && level_of(f) == level) nodes[find_root(nodes, f->from)].root = find_root(nodes, f->to);
    for (const struct atlas_flow *f = s->flows; f < end; f++) {
        if (f->run || level_of(f) != level) continue;
        struct node *group = &nodes[find_root(nodes, f->to)];
        group->flows++;
        group->bytes += (double)f->bytes;
        if (strcmp(s->peers[f->from].site, s->peers[f->to].site) != 0) group->far_bytes += (double)f->bytes;
        if (!nodes[f->to].sums && (!group->owners++ || f->to < group->owner)) group->owner = f->to;
        nodes[f->to].sums = true;
    }
}

static uint32_t add_group(struct atlas_boxes *b, const struct atlas_snapshot *s, uint32_t parent, uint32_t level,
                          const struct node *group)
{
    char bytes[ATLAS_LABEL_MAX + 1], name[ATLAS_LABEL_MAX + 1], others[32] = "";
    const uint32_t box =
        atlas_boxes_add(b, parent, level % 2 ? ITEM_SITE : ITEM_HOST, "level %u%s%s", level,
                        group->bytes > 0 ? ": " : "", group->bytes > 0 ? atlas_bytes(bytes, group->bytes) : "");
    atlas_label(name, s->peers[group->owner].name, ATLAS_LABEL_MAX);
    if (group->owners > 1) snprintf(others, sizeof others, " and %u more", group->owners - 1);
    atlas_boxes_add(b, box, ITEM_LINE, "summed by %s%s", name, others);
    if (group->far_bytes > 0)
        atlas_boxes_add(b, box, ITEM_LINE, "%s between sites", atlas_bytes(bytes, group->far_bytes));
    return box;
}

void atlas_boxes_sum_tree(struct atlas_boxes *b, const struct atlas_snapshot *s)
{
    uint32_t levels = 0;
    for (uint32_t i = 0; i < s->flow_count; i++)
        if (level_of(&s->flows[i]) >= levels) levels = level_of(&s->flows[i]) + 1;
    struct node *nodes = calloc((size_t)levels * s->peer_count + 1, sizeof *nodes);
    b->failed |= !nodes;
    if (!nodes) return;
    atlas_boxes_add(b, ATLAS_ROOT, ITEM_LINE, "aggregation tree of %s",
                    s->of_step   ? "the latest step"
                    : s->of_task ? "the task's latest total"
                                 : "the round, with the bytes that go up");
    for (uint32_t level = 0; level < levels; level++) join_level(s, nodes + (size_t)level * s->peer_count, level);
    for (uint32_t i = 0; i < s->peer_count; i++) {
        char name[ATLAS_LABEL_MAX + 1];
        uint32_t box = ATLAS_ROOT;
        for (uint32_t level = levels; level-- > 0;) {
            struct node *row = nodes + (size_t)level * s->peer_count, *group = &row[find_root(row, i)];
            if (group->flows && !group->box) group->box = add_group(b, s, box, level, group);
            if (group->flows) box = group->box;
        }
        atlas_label(name, s->peers[i].name, ATLAS_LABEL_MAX);
        if (box) atlas_boxes_mark(b, atlas_boxes_add(b, box, ITEM_NAME, "%s", name), i + 1);
    }
    free(nodes);
}
