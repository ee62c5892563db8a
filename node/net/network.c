#include "node/net/network.h"

#include "core/check.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { LINK_IDLE_MS = 10000, LINK_WORK_IDLE_MS = 60000, STRIKE_BAN_MS = 10000 };

struct node_link *node_link_find(struct network *net, const struct core_id *id)
{
    for (int i = 0; i < NODE_LINKS_MAX; i++)
        if (net->link[i].used && id_equal(&net->link[i].id, id)) return &net->link[i];
    return NULL;
}

bool node_answer_due(struct node_answers *answers, uint64_t now_ms, uint32_t most)
{
    if (now_ms >= answers->since_ms + 1000) *answers = (struct node_answers){.since_ms = now_ms};
    return answers->count++ < most;
}

void node_link_mark_used(struct network *net, struct node_link *link)
{
    check(link->used);
    link->used_ms = net->rt->now_ms;
    link->worked = true;
}

bool node_linked(const struct network *net)
{
    for (int i = 0; i < NODE_LINKS_MAX; i++)
        if (net->link[i].used) return true;
    return false;
}

void node_link_note(struct network *net, const struct link_event *e)
{
    struct node_link *free_place = NULL;
    for (int i = 0; i < NODE_LINKS_MAX && !free_place; i++)
        if (!net->link[i].used) free_place = &net->link[i];
    if (!free_place || node_link_find(net, &e->id)) return;
    *free_place = (struct node_link){.id = e->id,
                                     .used = true,
                                     .used_ms = net->rt->now_ms,
                                     .host = e->host_id,
                                     .outside = e->by || e->where == NEIGHBOUR_AFAR};
}

void node_link_forget(struct network *net, const struct core_id *id)
{
    struct node_link *link = node_link_find(net, id);
    if (link) link->used = false;
}

void node_refused(struct network *net, enum message_type type, enum core_err err)
{
    check(err && err < CORE_ERR_COUNT);
    net->refused++;
    if ((uint32_t)type < NODE_TYPES && (uint32_t)err < CORE_ERR_COUNT) net->refused_by[type][err]++;
}

void node_strike(struct network *net, const struct core_id *id, enum message_type type, enum core_err err)
{
    node_refused(net, type, err);
    event_emit(&net->rt->events, "link.refused", EV_ID("peer", id), EV_TEXT("what", message_info(type)->name),
               EV_TEXT("why", core_error_name(err)));
    struct node_link *link = node_link_find(net, id);
    if (err != CORE_ERR_MALFORMED && err != CORE_ERR_BAD_SIGNATURE && err != CORE_ERR_VERIFY_FAILED) return;
    if (link && ++link->strikes >= NODE_STRIKES_MAX) links_ban(net->links, id, STRIKE_BAN_MS);
}

void node_link_give_up(struct network *net, const struct core_id *id)
{
    if (links_is_pinned(net->links, id))
        send_queue_miss(&net->outbound, id);
    else
        links_hangup(net->links, id);
}

static void give_up_stalled(struct network *net)
{
    for (const struct node_link *link = net->link; link < net->link + NODE_LINKS_MAX; link++)
        if (link->used && links_is_stalled(net->links, &link->id)) node_link_give_up(net, &link->id);
}

// Closes links that gossip doesn't need any more and no part has used for a while.
static void drop_idle(struct network *net)
{
    for (int i = 0; i < NODE_LINKS_MAX; i++) {
        struct node_link *link = &net->link[i];
        uint64_t idle_ms = link->worked ? LINK_WORK_IDLE_MS : LINK_IDLE_MS;
        if (!link->used || !link->unwanted || net->rt->now_ms < link->used_ms + idle_ms) continue;
        if (link->kept_ms && net->rt->now_ms < link->kept_ms + LINK_IDLE_MS) continue;
        if (links_is_pinned(net->links, &link->id)) continue;
        struct gossip_member member;  // it may be a neighbour again, over the same link
        if (gossip_member_find(peer_gossip(net->protocol->peer), &link->id, &member) && member.neighbor)
            link->unwanted = false;
        else
            links_hangup(net->links, &link->id);
    }
}

// If this peer has a sponsor's address, dials it until the sponsor is known as a member. Links to others aren't enough:
// newcomers that find each other first would otherwise remain a separate mesh.
static void find_mesh(struct network *net)
{
    if (id_is_zero(&net->self->sponsor) || net->rt->now_ms < net->sponsor_dial_ms) return;
    struct links_stats stats;
    links_stats(net->links, &stats);
    net->sponsor_dial_ms = net->rt->now_ms + 2000;
    struct gossip_member sponsor;
    if (stats.up > 0 && gossip_member_find(peer_gossip(net->protocol->peer), &net->self->sponsor, &sponsor)) return;
    send_queue_dial(net, &net->self->sponsor,
                    (struct slice){net->self->sponsor_addresses, net->self->sponsor_addresses_size});
}

void node_links_tick(struct network *net)
{
    drop_idle(net);
    give_up_stalled(net);
    find_mesh(net);
    send_queue_tick(net);
    links_admit_open(net->links, invitations_open(&net->self->invitations, node_wall_s()));
}
