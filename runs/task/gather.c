// One cut of a reduced task on this peer (reduction.h): its place in the tree, and the sum of the folds below it.
//
// The plan has the cut's holders but the root. Each group has a leader, which is also the leader of one of its
// children, so every holder has one parent. The leaders of the sites send to the root: a sum crosses between two sites
// once.
//
//   CHILDREN --all added, silent or gone--> OFFERS     until the cut closes, since the parent may restart
//            `--at the root, once the previous total is here--> total.c
#include <stdlib.h>
#include <string.h>

#include "gossip/reduce/tree.h"
#include "runs/task/reduction.h"

enum {
    HEAD_MS = 50,        // then a silent child is told the head, which it may not know
    WAITS_MS = 1000,     // interval of that, and of a parent's sign of life
    SILENT_MS = 6000,    // a child without one is left out
    STALLED_MS = 60000,  // .. and one whose sum doesn't arrive
    OFFER_MS = 250,      // first interval for repeating an offer
};

// ---- the tree ----

static uint32_t leader_of(const struct tree_plan *plan, uint32_t level, uint32_t group)
{
    uint32_t owner;
    for (;; level--) {
        owner = tree_plan_owner(plan, level, group, 0);
        if (tree_plan_group_of(plan, level, owner) != group) owner = tree_plan_slot_at(plan, level, group, 0);
        if (level == 0) return owner;
        group = tree_plan_group_of(plan, level - 1, owner);
    }
}

static bool add_child(struct task_job *m, uint32_t holder, uint64_t now_ms)
{
    struct task_gather *g = &m->reduction->gather;
    const struct core_id *id = &m->reduction->holders[holder].id;
    if (id_equal(id, task_self_id(m))) return true;
    struct task_child *grown = realloc(g->children, (g->child_count + 1) * sizeof *grown);
    if (!grown) return false;
    g->children = grown;
    grown[g->child_count++] = (struct task_child){.id = *id, .heard_ms = now_ms, .head_ms = now_ms + HEAD_MS};
    return true;
}

static bool add_children(struct task_job *m, const struct tree_plan *plan, uint32_t level, uint32_t group,
                         uint64_t now_ms)
{
    uint32_t first = 0;
    const uint32_t count =
        level ? tree_plan_children(plan, level, group, &first) : tree_plan_slot_count(plan, 0, group);
    bool added = true;
    for (uint32_t i = 0; i < count && added; i++)
        added =
            add_child(m, level ? leader_of(plan, level - 1, first + i) : tree_plan_slot_at(plan, 0, group, i), now_ms);
    return added;
}

// True: the root takes the place of the plan's top level.
static bool spans_sites(const struct tree_plan *plan)
{
    bool sites = false;
    for (uint32_t i = 1; i < plan->count; i++)
        sites |= plan->levels > 1 && plan->members[i].site != plan->members[0].site;
    return sites;
}

// `self`: this peer's holder, unless it is the root.
static bool find_place(struct task_job *m, const struct tree_plan *plan, const struct task_holder *self,
                       uint64_t now_ms)
{
    struct task_reduction *r = m->reduction;
    const uint32_t top = plan->levels - 1;
    const bool sites = spans_sites(plan);
    if (!self) return sites ? add_children(m, plan, top, 0, now_ms) : add_child(m, leader_of(plan, top, 0), now_ms);
    const uint32_t slot = (uint32_t)(self - r->holders);
    r->gather.parent = r->cut.root;
    for (uint32_t level = 0; level + sites <= top; level++) {
        const uint32_t group = tree_plan_group_of(plan, level, slot), leader = leader_of(plan, level, group);
        if (leader != slot) r->gather.parent = r->holders[leader].id;
        if (leader != slot) break;
        if (!add_children(m, plan, level, group, now_ms)) return false;
    }
    return true;
}

// The plan of the cut's holders but its root; it is empty without any. Close it. False: no memory.
static bool make_plan(const struct task_job *m, const struct task_step *cut, struct tree_plan *plan)
{
    const struct task_reduction *r = m->reduction;
    struct tree_member *members = calloc(r->holder_count, sizeof *members);
    uint32_t count = 0;
    *plan = (struct tree_plan){0};
    for (uint32_t i = 0; members && i < r->holder_count; i++) {
        const struct task_place *at = &r->holders[i].place;
        if (!task_set_has(&cut->set, i) || id_equal(&r->holders[i].id, &cut->root)) continue;
        members[count] = (struct tree_member){.slot = i, .site = at->site, .reachable = at->reachable};
        memcpy(members[count].host.bytes, at->host, sizeof at->host);
        memcpy(members[count++].at, at->at, sizeof at->at);
    }
    const bool made = members && (!count || (!tree_plan_open(plan, count) &&
                                             !tree_plan_make(plan, members, count, 1, &m->job->run, cut->height, 0)));
    free(members);
    return made;
}

// False: no memory.
static bool make_tree(struct task_job *m, const struct task_holder *self, uint64_t now_ms)
{
    struct tree_plan plan;
    const bool made = make_plan(m, &m->reduction->cut, &plan) && (!plan.count || find_place(m, &plan, self, now_ms));
    tree_plan_close(&plan);
    return made;
}

// Without memory the earlier routes stay; only pictures need them.
void task_gather_note_routes(struct task_job *m)
{
    struct task_reduction *r = m->reduction;
    struct task_holder *root = task_holder_find(m, &r->cut.root);
    struct tree_plan plan;
    const bool made = make_plan(m, &r->cut, &plan);
    const uint32_t levels = made && plan.count ? plan.levels - spans_sites(&plan) : 0;
    if (made && root) root->parent = (struct core_id){0};
    for (uint32_t i = 0; made && i < plan.count; i++) {
        const uint32_t slot = plan.members[i].slot;
        uint32_t level = 0, leader = slot;
        while (level < levels && (leader = leader_of(&plan, level, tree_plan_group_of(&plan, level, slot))) == slot)
            level++;
        r->holders[slot].parent = leader == slot ? r->cut.root : r->holders[leader].id;
        r->holders[slot].level = level;
    }
    tree_plan_close(&plan);
}

// ---- adding ----

// After a lack of memory the sum is empty, and its holders wait for the next cut.
static void add(struct task_gather *g, struct slice bytes, const struct task_set *set)
{
    if (aggregate_add(&g->sum, bytes))
        g->set = (struct task_set){0};
    else
        task_set_join(&g->set, set);
}

static void begin(struct task_job *m, uint64_t now_ms)
{
    struct task_reduction *r = m->reduction;
    struct task_gather *g = &r->gather;
    const struct task_holder *self = task_holder_find(m, task_self_id(m));
    const bool root = id_equal(&r->cut.root, task_self_id(m));
    struct task_set own = {0};
    g->cut = r->cut.height;
    if (self && !task_set_has(&r->cut.set, (uint32_t)(self - r->holders))) self = NULL;
    if ((!root && !self) || !make_tree(m, root ? NULL : self, now_ms)) return;
    g->stage = GATHER_CHILDREN;
    g->say_ms = now_ms + WAITS_MS;
    if (!self || self->closed != r->closed_parts) return;
    task_set_add(&own, (uint32_t)(self - r->holders));
    add(g, r->closed_fold, &own);
}

void task_gather_end(struct task_job *m)
{
    struct task_reduction *r = m->reduction;
    struct task_gather *g = &r->gather;
    for (uint32_t i = 0; i < g->child_count; i++) task_blob_free(&g->children[i].sum);
    free(g->children);
    aggregate_clear(&g->sum);
    task_blob_free(&g->out);
    *g = (struct task_gather){.sum = g->sum};
    task_blob_free(&r->copy);
    free(r->announced);
    r->announced = NULL;
}

void task_gather_offered(struct task_job *m, const struct core_id *from, const struct message_aggregate_offer *offer,
                         uint64_t now_ms)
{
    struct task_gather *g = &m->reduction->gather;
    if (g->cut != offer->cut) begin(m, now_ms);
    for (uint32_t i = 0; i < g->child_count; i++) {
        struct task_child *c = &g->children[i];
        if (c->over || !id_equal(&c->id, from)) continue;
        c->heard_ms = now_ms;
        c->head_ms = UINT64_MAX;
        if (offer->stage != OFFER_SUM) return;
        c->over = !offer->size || !task_set_read(&c->set, offer->holders);
        if (c->over) return;
        task_blob_want(&c->sum, &offer->hash, offer->size, now_ms);
        task_blob_take(&c->sum, &offer->hash, 0, offer->whole, now_ms);
    }
}

static void add_child_sum(struct task_job *m, const struct task_child *c)
{
    struct task_gather *g = &m->reduction->gather;
    const struct slice bytes = {c->sum.bytes, c->sum.size};
    if (task_set_within(&c->set, &m->reduction->cut.set) && !task_sets_meet(&c->set, &g->set) &&
        aggregate_read(bytes).parts == task_parts_of(m, &c->set))
        add(g, bytes, &c->set);
}

// False: this peer waits for it.
static bool look_at_child(struct task_job *m, struct task_child *c, uint64_t now_ms, struct outbox *out)
{
    const bool here = task_blob_is_here(&c->sum), stalled = c->sum.size && now_ms >= c->sum.moved_ms + STALLED_MS;
    if (here) add_child_sum(m, c);
    c->over |= here || stalled || now_ms >= c->heard_ms + SILENT_MS || chain_gone(m->job->chain, &c->id);
    if (c->over) {
        task_blob_free(&c->sum);
        return true;
    }
    if (now_ms >= c->head_ms) {
        chain_send_head(m->job->chain, &c->id, out);
        c->head_ms = now_ms + WAITS_MS;
    }
    task_blob_pull(m, &c->sum, &c->id, now_ms, out);
    task_wake(m, c->head_ms < c->heard_ms + SILENT_MS ? c->head_ms : c->heard_ms + SILENT_MS);
    return false;
}

// Makes the bytes of the sum; none if it has no holders.
static void finish(struct task_gather *g, struct slice previous)
{
    struct slice bytes;
    const struct task_set none = {0};
    if (previous.size) add(g, previous, &none);
    if (task_set_bytes(&g->set).size && !aggregate_take(&g->sum, &bytes))
        task_blob_own(&g->out, bytes);
    else
        g->set = none;
}

void task_gather_advance(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_reduction *r = m->reduction;
    struct task_gather *g = &r->gather;
    const bool root = id_equal(&r->cut.root, task_self_id(m));
    struct slice previous = {0};
    bool all = true;
    if (g->cut != r->cut.height) begin(m, now_ms);
    for (uint32_t i = 0; i < g->child_count && g->stage == GATHER_CHILDREN; i++)
        all &= look_at_child(m, &g->children[i], now_ms, out);
    if (g->stage == GATHER_CHILDREN && all && (!root || task_total_bytes(m, &previous))) {
        finish(g, previous);
        g->stage = GATHER_OFFERS;
        g->say_ms = now_ms;
        g->gap_ms = OFFER_MS;
        if (root) task_total_made(m, now_ms, out);
    }
    if (root || !g->stage) return;
    if (now_ms >= g->say_ms) {
        task_offer_send(m, &g->parent, g->stage == GATHER_OFFERS ? OFFER_SUM : OFFER_WAITS, &g->out, &g->set, out);
        g->say_ms = now_ms + (g->gap_ms ? g->gap_ms : WAITS_MS);
        if (g->gap_ms < WAITS_MS) g->gap_ms *= 2;
    }
    task_wake(m, g->say_ms);
}
