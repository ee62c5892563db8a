#include "node/task/total/map_tree.h"

#include <stdlib.h>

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
        if (!task_tree_edges(job, add_edge, &e) || e.failed) return CORE_ERR_NO_MEMORY;
    }
    return CORE_ERR_OK;
}
