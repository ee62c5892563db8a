// Flows of sums between peers in a run's round: its aggregation plan (gossip/reduce/tree.h) for the peers of a
// snapshot.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "gossip/reduce/sum.h"
#include "gossip/reduce/tree.h"
#include "runs/train/line.h"
#include "runs/train/runs.h"
#include "node/control/control_server.h"
#include "llm/node/models/run_names.h"
#include "node/look/map.h"
#include "node/look/map_total.h"
#include "llm/node/models/runs.h"
#include "node/protocol.h"
#include "llm/node/train/map_flows.h"
#include "llm/node/train/run_json.h"

struct flows {
    const struct gossip *gossip;
    const struct run_status *status;
    const struct tree_plan *plan;
    struct atlas_snapshot *s;
    uint32_t run, capacity;
    bool failed;
};

static const struct core_id *id_of(const struct flows *f, uint32_t slot)
{
    for (uint32_t i = 0; i < f->status->head->member_count; i++)
        if (f->status->head->members[i].slot == slot) return &f->status->head->members[i].id;
    return NULL;
}

static bool gone(const struct flows *f, uint32_t slot)
{
    const struct core_id *id = id_of(f, slot);
    struct gossip_member m;
    return !id || !gossip_member_find(f->gossip, id, &m) || m.state == GOSSIP_DEAD || m.state == GOSSIP_LEFT;
}

// The first present candidate, as in the round.
static uint32_t acting(const struct flows *f, uint32_t level, uint32_t group, uint32_t shard)
{
    uint32_t slots[TREE_CANDIDATE_MAX];
    const uint32_t count = tree_plan_candidates(f->plan, level, group, shard, slots);
    for (uint32_t i = 0; i < count; i++)
        if (!gone(f, slots[i])) return slots[i];
    return slots[0];
}

// Index of a slot's peer in the snapshot; UINT32_MAX: it isn't there.
static uint32_t place_of(const struct flows *f, uint32_t slot)
{
    const struct core_id *id = id_of(f, slot);
    for (uint32_t i = 0; id && i < f->s->peer_count; i++)
        if (id_equal(&f->s->peers[i].id, id)) return i;
    return UINT32_MAX;
}

static void add(struct flows *f, uint32_t from, uint32_t to, uint32_t level, uint64_t bytes)
{
    struct atlas_snapshot *s = f->s;
    const struct atlas_flow flow = {place_of(f, from), place_of(f, to), level, f->run, bytes};
    if (from == to || gone(f, from) || flow.from == UINT32_MAX || flow.to == UINT32_MAX) return;
    if (s->flow_count == f->capacity) {
        const uint32_t capacity = 2 * f->capacity + 64;
        struct atlas_flow *larger = realloc(s->flows, capacity * sizeof *larger);
        f->failed |= !larger;
        if (!larger) return;
        s->flows = larger;
        f->capacity = capacity;
    }
    s->flows[s->flow_count++] = flow;
}

// A partial sum has as many bits an element as its weight needs.
static uint32_t input_bits(const struct flows *f, uint32_t level, uint32_t child)
{
    const uint32_t packed = run_spec_wire_bits(f->status->spec);
    uint64_t weight = 0;
    for (uint32_t i = 0; level && i < tree_plan_slot_count(f->plan, level - 1, child); i++)
        weight += pace_weight(f->status->head, f->status->spec, tree_plan_slot_at(f->plan, level - 1, child, i));
    return sum_bits_of(packed, packed ? weight / run_spec_weight(f->status->spec) : weight);
}

static void add_group(struct flows *f, uint32_t level, uint32_t group)
{
    const struct tree_plan *p = f->plan;
    uint32_t first = 0;
    const uint32_t count = level ? tree_plan_children(p, level, group, &first) : tree_plan_slot_count(p, level, group);
    for (uint32_t shard = 0; shard < p->shards; shard++) {
        const uint32_t to = acting(f, level, group, shard);
        uint64_t at;
        const uint64_t elements = tree_shard_range(f->status->spec->elements, p->shards, shard, &at);
        for (uint32_t i = 0; i < count; i++)
            add(f, level ? acting(f, level - 1, first + i, shard) : tree_plan_slot_at(p, level, group, i), to, level,
                sum_bytes(input_bits(f, level, first + i), elements));
    }
}

// Each member sends its whole update to all others.
static void add_sparse(struct flows *f)
{
    const struct manifest *m = f->status->head;
    for (const struct run_member *to = m->members; to < m->members + m->member_count; to++)
        for (uint32_t i = 0; i < m->member_count && !gone(f, to->slot); i++)
            add(f, m->members[i].slot, to->slot, 0, line_sent_sparse(f->status->spec, 2));
}

static bool goes_on(const struct run_status *status)
{
    const struct manifest *head = status->head;
    return status->plan && head && head->state != RUN_DONE && head->state != RUN_CANCELLED;
}

static int newest_first(const void *a, const void *b)
{
    const struct run_status *x = a, *y = b;
    if (x->spec->created_ms != y->spec->created_ms) return x->spec->created_ms < y->spec->created_ms ? 1 : -1;
    return hash_compare(&x->run, &y->run);
}

static void newest(const struct peer *peer, struct map_runs *found)
{
    struct run_status list[RUNS_MAX];
    uint32_t count = 0;
    for (uint32_t i = 0; i < peer_run_count(peer) && count < RUNS_MAX; i++) {
        peer_run_at(peer, i, &list[count]);
        count += goes_on(&list[count]);
    }
    qsort(list, count, sizeof *list, newest_first);
    found->count = count < MAP_RUNS_MAX ? count : MAP_RUNS_MAX;
    for (uint32_t i = 0; i < found->count; i++) found->run[i] = list[i].run;
}

bool map_runs_find(struct runs *runs, struct session *s, struct map_runs *found)
{
    struct local_run *data;
    struct run_status status;
    if (!s) newest(runs->protocol->peer, found);
    if (!s || !session_text(s, "run")) return true;
    if (!run_resolve(runs, s, &data, &status)) return false;
    if (goes_on(&status) || (status.head && status.head->round)) {
        found->run[found->count++] = data->id;
        return true;
    }
    session_fail(s, CORE_ERR_REFUSED, "`mycel runs` shows those that go on", "no peer sums for that run: it is %s",
                 run_state_told(data, &status));
    return false;
}

enum core_err map_flows(const struct peer *peer, const struct map_runs *runs, struct atlas_snapshot *s)
{
    struct flows f = {.gossip = peer_gossip(peer), .s = s, .capacity = s->flow_count};
    for (; f.run < runs->count && !f.failed; f.run++) {
        struct run_status status;
        if (!peer_run_find(peer, &runs->run[f.run], &status) || !goes_on(&status)) continue;
        f.status = &status;
        f.plan = status.plan;
        if (status.head->sparse) add_sparse(&f);
        for (uint32_t level = 0; level < f.plan->levels && !status.head->sparse; level++)
            for (uint32_t group = 0; group < f.plan->group_count[level]; group++) add_group(&f, level, group);
    }
    return f.failed ? CORE_ERR_NO_MEMORY : CORE_ERR_OK;
}

// A round's manifest marks the members without whose work it was decided.
void map_round_total(const struct peer *peer, const struct map_runs *runs, struct map_total *t)
{
    struct run_status status;
    char id[2 * CORE_HASH_SIZE + 1], title[64];
    if (runs->count != 1 || !peer_run_find(peer, &runs->run[0], &status) || !status.head || !status.head->round) return;
    const struct manifest *head = status.head;
    hex_encode(id, status.run.bytes, CORE_HASH_SIZE);
    snprintf(title, sizeof title, "round %llu of run %.8s", (unsigned long long)head->round, id);
    map_total_describe(t, &(struct map_total_spec){.title = title,
                                                   .unit = "update",
                                                   .id = {status.run.bytes, CORE_HASH_SIZE},
                                                   .created_s = status.spec->created_ms / 1000,
                                                   .bytes_span_rounds = true});
    for (const struct run_member *m = head->members; m < head->members + head->member_count; m++)
        if (!m->absent && !m->fresh) map_total_add(t, &m->id, 1);
}
