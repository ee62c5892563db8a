#include "node/net/network.h"

#include <stdlib.h>

#include "core/check.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/open_files.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { LINK_IDLE_MS = 10000, LINK_WORK_IDLE_MS = 60000, STRIKE_BAN_MS = 10000 };

enum core_err node_links_open(struct network *net)
{
    net->link = calloc(NODE_LINKS_MAX, sizeof *net->link);
    return net->link ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

uint32_t node_links_most(void)
{
    enum { FILES_A_LINK = 4 };  // of one that this peer dialled: its connection, and three of libzmq's
    const uint64_t most = open_files_limit() / FILES_A_LINK;
    return most < NODE_LINKS_MAX ? (uint32_t)most : NODE_LINKS_MAX;
}

uint32_t node_guests_most(void)
{
    enum { FILES_A_GUEST = 2 };  // its two channels; half of the files stay for other work
    const uint64_t most = open_files_limit() / 2 / FILES_A_GUEST;
    return most < NODE_GUESTS_MAX ? (uint32_t)most : NODE_GUESTS_MAX;
}

bool node_link_block(const struct network *net, const struct core_id *id, uint8_t out[ADDRESS_BLOCK_SIZE])
{
    return links_guest_block(net->links, id, out);
}

struct node_link *node_link_find(struct network *net, const struct core_id *id)
{
    for (uint32_t i = 0; i < net->link_count; i++)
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
    for (uint32_t i = 0; i < net->link_count; i++)
        if (net->link[i].used) return true;
    return false;
}

void node_link_note(struct network *net, const struct link_event *e)
{
    struct node_link *free_place = NULL;
    for (uint32_t i = 0; i < net->link_count && !free_place; i++)
        if (!net->link[i].used) free_place = &net->link[i];
    if (node_link_find(net, &e->id)) return;
    if (!free_place) free_place = &net->link[net->link_count++];
    check(net->link_count <= NODE_LINKS_MAX);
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
    while (net->link_count && !net->link[net->link_count - 1].used) net->link_count--;
    if (!net->link_count) net->linked_ms = net->rt->now_ms;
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
    uint8_t block[ADDRESS_BLOCK_SIZE];
    // A guest has only one strike.
    if (link ? ++link->strikes >= NODE_STRIKES_MAX : node_link_block(net, id, block))
        links_ban(net->links, id, STRIKE_BAN_MS);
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
    for (const struct node_link *link = net->link; link < net->link + net->link_count; link++)
        if (link->used && links_is_stalled(net->links, &link->id)) node_link_give_up(net, &link->id);
}

static bool is_neighbor(const struct network *net, const struct core_id *id)
{
    struct gossip_member member;
    return gossip_member_find(peer_gossip(net->protocol->peer), id, &member) && member.neighbor;
}

static bool is_kept(const struct network *net, const struct node_link *link)
{
    return link->kept_ms && net->rt->now_ms < link->kept_ms + LINK_IDLE_MS;
}

// The end of a link fails the requests that are open there, so work keeps its links while there is room.
bool node_link_is_needed(struct network *net, const struct core_id *id, bool is_pressed)
{
    const struct node_link *link = node_link_find(net, id);
    if (!link || is_kept(net, link) || is_neighbor(net, id)) return true;
    return link->worked && net->rt->now_ms < link->used_ms + (is_pressed ? LINK_IDLE_MS : LINK_WORK_IDLE_MS);
}

// Closes links that gossip doesn't need any more and no part has used for a while.
static void drop_idle(struct network *net)
{
    for (uint32_t i = 0; i < net->link_count; i++) {
        struct node_link *link = &net->link[i];
        uint64_t idle_ms = link->worked ? LINK_WORK_IDLE_MS : LINK_IDLE_MS;
        if (!link->used || !link->unwanted || net->rt->now_ms < link->used_ms + idle_ms) continue;
        if (is_kept(net, link) || links_is_pinned(net->links, &link->id)) continue;
        if (is_neighbor(net, &link->id))  // again, over the same link
            link->unwanted = false;
        else if (gossip_state_of(peer_gossip(net->protocol->peer), &link->id) >= GOSSIP_DEAD)
            links_hangup(net->links, &link->id);
        else
            links_part(net->links, &link->id);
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
    links_admit_open(net->links,
                     self_is_steward(net->self) || invitations_open(&net->self->invitations, node_wall_s()));
}
