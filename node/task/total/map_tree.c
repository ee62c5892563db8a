#include "node/task/total/map_tree.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/task/kernel/kernel_report.h"
#include "node/task/total/total_report.h"
#include "node/task/verbs_task.h"

struct edges {
    struct atlas_snapshot *s;
    uint64_t bytes;
    bool failed;
};

bool map_tree_find(void *tasks, struct session *s, struct map_runs *found)
{
    struct task_total total;
    if (!s || !session_text(s, "task")) return true;
    struct task_ref ref;
    if (!task_named(tasks, s, &ref)) return false;
    const struct job *job = ref.job;
    if (!task_total_of(job, &total)) {
        session_fail(s, CORE_ERR_REFUSED, "`mycel task show` lists its workers",
                     "that task has no aggregation tree: it runs without --reduce");
        return false;
    }
    if (!total.parts) {
        session_fail(s, CORE_ERR_REFUSED, "try again when parts have ended", "that task has no total yet");
        return false;
    }
    found->run[found->count++] = job->run;
    return true;
}

// Settling drops a flow with an index beyond the peers.
static uint32_t place_of(const struct atlas_snapshot *s, const struct core_id *id)
{
    uint32_t i = 0;
    while (i < s->peer_count && !id_equal(&s->peers[i].id, id)) i++;
    return i;
}

static void add_edge(void *context, const struct core_id *from, const struct core_id *to, uint32_t level)
{
    struct edges *e = context;
    struct atlas_flow *larger = realloc(e->s->flows, (e->s->flow_count + 1) * sizeof *larger);
    e->failed |= !larger;
    if (!larger) return;
    e->s->flows = larger;
    larger[e->s->flow_count++] = (struct atlas_flow){place_of(e->s, from), place_of(e->s, to), level, 0, e->bytes};
}

enum core_err map_tree_flows(void *tasks, const struct map_runs *found, struct atlas_snapshot *s)
{
    const struct peer *peer = ((const struct tasks *)tasks)->protocol->peer;
    const struct job *job;
    struct task_total total;
    for (uint32_t i = 0; found->count == 1 && (job = peer_job_at(peer, i, &task_kind)); i++) {
        if (!hash_equal(&job->run, &found->run[0]) || !task_total_of(job, &total)) continue;
        struct edges e = {.s = s, .bytes = total.size};
        s->of_task = true;
        task_tree_edges(job, add_edge, &e);
        if (e.failed) return CORE_ERR_NO_MEMORY;
    }
    return CORE_ERR_OK;
}

enum core_err map_tree_total(void *tasks, const struct map_runs *found, struct map_total *t)
{
    const struct peer *peer = ((const struct tasks *)tasks)->protocol->peer;
    const struct job *job = found->count == 1 ? peer_job_find(peer, &found->run[0], &task_kind) : NULL;
    struct task_total total;
    struct task_status status;
    char id[2 * CORE_HASH_SIZE + 1], title[24];
    if (!job || !task_total_of(job, &total)) return CORE_ERR_OK;
    task_status(job, &status);
    const bool is_kernel = task_spec_is_kernel(status.spec);
    hex_encode(id, job->run.bytes, CORE_HASH_SIZE);
    snprintf(title, sizeof title, "%s %.8s", is_kernel ? "kernel" : "task", id);
    map_total_describe(
        t, &(struct map_total_spec){.title = title,
                                    .unit = "part",
                                    .id = {job->run.bytes, CORE_HASH_SIZE},
                                    .created_s = status.spec->created_ms / 1000,
                                    .total = total.here && !total_is_spoilt(&status) ? total.bytes : (struct slice){0},
                                    .number_text = is_kernel ? kernel_report_numbers : NULL,
                                    .program = status.spec->program});
    return task_contributors(job, map_total_add, t) ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

// Every member may read a task's total while it grows, so it may read the subtotals, too, unless the task names hosts.
void map_tree_account(void *tasks, const struct account_question *q, struct member_account *c)
{
    struct core_hash run;
    struct subtotal subtotal;
    struct task_status status;
    if (q->of.size != CORE_HASH_SIZE || q->number > UINT32_MAX) return;
    memcpy(run.bytes, q->of.data, CORE_HASH_SIZE);
    const struct job *job = peer_job_find(((const struct tasks *)tasks)->protocol->peer, &run, &task_kind);
    if (!job) return;
    task_status(job, &status);
    if (!status.spec->tail.hosts.size && task_own_subtotal(job, (uint32_t)q->number, &subtotal)) c->subtotal = subtotal;
}
