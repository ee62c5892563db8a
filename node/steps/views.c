// Shards of steps, for `status`, `top` and `map` (stepping.h).
#include <stdlib.h>

#include "node/compute/devices.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/protocol.h"
#include "node/steps/stepping.h"

enum { PLACES_MAX = 128 };

struct places {
    struct place {
        uint32_t device;
        int node;
        uint64_t count, bytes;
    } of[PLACES_MAX];
    uint32_t count;
};

static void count_at(struct places *p, uint32_t device, int node, uint64_t bytes)
{
    uint32_t i = 0;
    while (i < p->count && (p->of[i].device != device || p->of[i].node != node)) i++;
    if (i == PLACES_MAX) return;
    if (i == p->count) p->of[p->count++] = (struct place){.device = device, .node = node};
    p->of[i].count++;
    p->of[i].bytes += bytes;
}

static void count_shard(const struct stepping *all, struct places *p, const struct shard *s)
{
    uint64_t gpus = 0;
    for (uint32_t k = 0; k < FRAME_KINDS; k++)
        if (all->kinds[k] && all->kinds[k]->gpus) gpus |= all->kinds[k]->gpus(all->states[k], s->serial);
    count_at(p, DEVICE_CPU, s->node, s->bytes);
    for (; gpus; gpus &= gpus - 1) count_at(p, (uint32_t)__builtin_ctzll(gpus), STEP_ANY_NODE, s->bytes);
}

static json_t *places_json(const struct loan *l)
{
    struct places p = {0};
    for (const struct holding *h = l->holdings; h; h = h->next)
        for (uint32_t i = 0; i < h->room; i++)
            if (h->shards[i]) count_shard(l->all, &p, &h->shards[i]->shard);
    json_t *rows = json_array();
    for (const struct place *at = p.of; at < p.of + p.count; at++)
        json_array_append_new(rows, json_pack("{s:s, s:o, s:I, s:I}", "device",
                                              l->all->parts->devices->device[at->device].name, "node",
                                              at->node == STEP_ANY_NODE ? json_null() : json_integer(at->node), "count",
                                              (json_int_t)at->count, "bytes", (json_int_t)at->bytes));
    return rows;
}

json_t *views_shards(void *own, const struct core_id *only)
{
    const struct stepping *all = own;
    json_t *rows = json_array();
    for (const struct loan *l = all->loans; l; l = l->next) {
        char name[64];
        if (!l->shards || (only && !id_equal(only, &l->caller.leader))) continue;
        json_array_append_new(rows, json_pack("{s:s, s:I, s:I, s:o}", "for",
                                              member_name(all->parts->protocol->peer, &l->caller.leader, name), "count",
                                              (json_int_t)l->shards, "bytes", (json_int_t)l->bytes, "places",
                                              places_json(l)));
    }
    return rows;
}
