#include "llm/node/serve/member_memory.h"

#include <stdlib.h>

#include "core/json_values.h"
#include "llm/jobs/serve/route.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "llm/node/serve/serving.h"
#include "llm/node/inference/pipeline.h"

enum { PATIENCE_MS = 2000 };

struct memory_query {
    struct memory_query *next;
    struct member_memory *all;
    struct core_hash model;  // a hash that no model has
    uint64_t until_ms;
    uint32_t count, told;
    struct {
        struct core_id id;
        bool told;
        uint64_t memory;
    } members[SERVE_MEMBERS_MAX];
};

static void closed(struct session *s)
{
    struct memory_query *q = s->state;
    struct memory_query **at = &q->all->first;
    while (*at != q) at = &(*at)->next;
    *at = q->next;
    free(q);
}

static json_t *member_json(const struct serving *serving, const struct core_id *id, uint64_t memory)
{
    char name[64];
    return json_pack("{s:s, s:o, s:b, s:I}", "name", member_name(serving->protocol->peer, id, name), "id", json_id(id),
                     "self", id_equal(id, &serving->self->key.id), "memory_bytes", (json_int_t)memory);
}

static void tick(struct session *s, uint64_t now_ms)
{
    const struct memory_query *q = s->state;
    const struct serving *serving = q->all->serving;
    if (q->told < q->count && now_ms < q->until_ms) return;
    json_t *list = json_array();
    json_array_append_new(list,
                          member_json(serving, &serving->self->key.id, memory_for_own(&serving->room->memory, NULL)));
    for (uint32_t i = 0; i < q->count; i++)
        if (q->members[i].told)
            json_array_append_new(list, member_json(serving, &q->members[i].id, q->members[i].memory));
    session_end(s, 0, json_pack("{s:o, s:i}", "members", list, "silent", (int)(q->count - q->told)));
}

void verb_serve_room(struct member_memory *all, struct session *s)
{
    const struct gossip *g = peer_gossip(all->serving->protocol->peer);
    struct memory_query *q = calloc(1, sizeof *q);
    if (!q) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "the members can't be asked");
        return;
    }
    *q = (struct memory_query){.next = all->first, .all = all, .until_ms = all->serving->rt->now_ms + PATIENCE_MS};
    random_bytes(&q->model, sizeof q->model);
    all->first = q;
    s->state = q;
    s->hooks = (struct session_hooks){.tick = tick, .closed = closed};
    struct message ask = {.type = MESSAGE_LAYERS_ASK};
    ask.layers_ask = (struct message_layers_ask){.want = SERVE_WANT_MEMORY, .model = q->model};
    for (uint32_t i = 0; i < gossip_member_count(g) && q->count < SERVE_MEMBERS_MAX; i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (m.self || m.state != GOSSIP_ALIVE) continue;
        q->members[q->count++].id = m.id;
        send_queue_send(all->serving->network, &m.id, &ask);
    }
}

void member_memory_answer(const struct member_memory *all, const struct core_id *from, const struct message *m)
{
    if (m->type != MESSAGE_LAYERS_TELL) return;
    for (struct memory_query *q = all->first; q; q = q->next)
        for (uint32_t i = 0; i < q->count && hash_equal(&q->model, &m->layers_tell.model); i++) {
            if (q->members[i].told || !id_equal(&q->members[i].id, from)) continue;
            q->members[i].told = true;
            q->members[i].memory = m->layers_tell.memory;
            q->told++;
        }
}
