// Holders' contributions to a reduced task's total, for its aggregation tree (node/look/map_total.h). The parts and
// routes follow from the decided values, so every peer has the same ones. A subtotal is known only to its holder, and
// only in memory.
#include <stdlib.h>

#include "runs/task/reduction.h"

void task_subtotal_add(struct task_reduction *r, const struct task_holder *self)
{
    const bool is_whole = self->closed == r->closed_parts;  // not after a restart
    r->earlier_subtotal = r->subtotal;
    subtotal_add(&r->subtotal, self->closed, is_whole ? r->closed_fold : (struct slice){0});
}

void task_contributions_clear(struct task_reduction *r)
{
    r->subtotal = r->earlier_subtotal = (struct subtotal){0};
    for (uint32_t i = 0; i < r->holder_count; i++) r->holders[i].parent = (struct core_id){0};
}

// The asking peer may be one total behind this peer, or ahead of it.
bool task_own_subtotal(const struct job *job, uint32_t parts, struct subtotal *subtotal)
{
    const struct task_job *m = job->own;
    const struct task_reduction *r = m->reduction;
    if (!r) return false;
    *subtotal = parts < r->subtotal.parts ? r->earlier_subtotal : r->subtotal;
    if (parts > r->subtotal.parts) subtotal_add(subtotal, r->closed_parts, r->closed_fold);
    return subtotal->parts == parts;
}

bool task_contributors(const struct job *job, task_contributor_fn *each, void *context)
{
    const struct task_job *m = job->own;
    const struct task_reduction *r = m->reduction;
    if (!r) return true;
    uint32_t *parts = calloc(r->holder_count + 1, sizeof *parts);
    if (!parts) return false;
    for (const struct task_part_holder *p = r->parts; p < r->parts + m->copy_count; p++)
        if (p->holder != TASK_NOBODY && p->height <= r->holders[p->holder].summed_height) parts[p->holder]++;
    for (uint32_t i = 0; i < r->holder_count; i++)
        if (parts[i]) each(context, &r->holders[i].id, parts[i]);
    free(parts);
    return true;
}

// A parent took part in its child's latest cut, so its own route is at least as new: there is no cycle.
void task_tree_edges(const struct job *job, task_edge_fn *edge, void *context)
{
    const struct task_job *m = job->own;
    const struct task_reduction *r = m->reduction;
    for (uint32_t i = 0; r && i < r->holder_count; i++) {
        const struct task_holder *h = &r->holders[i];
        if (!id_is_zero(&h->parent)) edge(context, &h->id, &h->parent, h->level);
    }
}
