#include "node/net/send_queue.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "mesh/wire.h"
#include "node/blobs.h"
#include "node/home/self.h"
#include "node/net/bulk_parts.h"
#include "node/net/discovery.h"
#include "node/net/network.h"
#include "node/net/sum_traffic.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum {
    DIAL_AGAIN_MS = 1000,
    WAIT_MS = 5000,        // A message that has waited so long gives way to others, and needs a dial in progress.
    WAIT_MOST_MS = 60000,  // for a dial's pause, its turn and its handshake
};

static struct blob *bulk_of(struct network *net, const struct message *m)
{
    struct blob_key key;
    if (blob_key_of_data(&key, &m->data)) return NULL;
    struct blob *found = blobs_find(net->blobs, &key);
    return found || !net->blobs->make ? found : net->blobs->make(net->blobs->context, &key);
}

// Counts sent messages of a run, which begin with its id. Heads are announced for as long as the run is known.
static void count_for_run(struct network *net, const struct message *m)
{
    const struct message_info *info = message_info(m->type);
    if (m->type == MESSAGE_RUN_HEAD || info->count == 0 || info->fields[0].kind != MESSAGE_HASH ||
        strcmp(info->fields[0].name, "run"))
        return;
    const void *id = (const uint8_t *)m + info->fields[0].offset;
    net->sent(net->context, id, wire_head_bound(m) + m->bulk.size);
}

// Sums of runs that take turns, as trainings do, go before those of programs.
static bool is_behind(const struct network *net, const struct message *m)
{
    const struct job *job = peer_job_find(net->protocol->peer, &m->data.run, NULL);
    return job && job->kind->concurrent;
}

// Parts of MESSAGE_DATA_PART go to other hosts: peers of this one map the memory.
static bool takes_parts(const struct network *net, const struct core_id *to)
{
    struct gossip_member m;
    return gossip_member_find(peer_gossip(net->protocol->peer), to, &m) && !hash_equal(&m.host, &net->self->host);
}

static enum core_err send_parts(struct network *net, const struct core_id *to, const struct message *whole,
                                struct buffer *buffer)
{
    struct message m = {.type = MESSAGE_DATA_PART};
    enum core_err err = CORE_ERR_OK;
    _Static_assert(offsetof(struct message_data_part, offset) == sizeof whole->data, "DATA's fields come first");
    memcpy(&m.data_part, &whole->data, sizeof whole->data);
    for (size_t at = 0; at < whole->bulk.size && !err; at += BULK_PART) {
        const size_t left = whole->bulk.size - at;
        m.data_part.offset = at;
        m.bulk = (struct slice){whole->bulk.data + at, left < BULK_PART ? left : BULK_PART};
        err = links_send_behind(net->links, to, &m, buffer);
    }
    return err;
}

static enum core_err send_behind(struct network *net, const struct core_id *to, const struct message *m,
                                 struct buffer *buffer)
{
    return m->bulk.size > BULK_PART && takes_parts(net, to) ? send_parts(net, to, m, buffer)
                                                            : links_send_behind(net->links, to, m, buffer);
}

static enum core_err send_linked(struct network *net, const struct core_id *to, const struct message *m)
{
    struct message full = *m;
    struct blob *blob = NULL;
    if (m->type == MESSAGE_DATA && m->bulk.size == 0) {
        blob = bulk_of(net, m);
        if (!blob) return CORE_ERR_OK;  // the round was dropped meanwhile, so nobody needs the data
        full.bulk = (struct slice){blob->data, blob->size};
    }
    enum core_err err = !blob               ? links_send(net->links, to, &full)
                        : is_behind(net, m) ? send_behind(net, to, &full, blob->buffer)
                                            : links_send_once(net->links, to, &full, blob->buffer);
    if (!err) count_for_run(net, &full);
    if (!err) sum_traffic_count(&net->sum_traffic, net->protocol->peer, to, &full, net->rt->now_ms);
    return err;
}

static void send_now(struct network *net, const struct core_id *to, const struct message *m)
{
    enum core_err err = send_linked(net, to, m);
    // REFUSED: a public mesh doesn't allow the message, and its peers do without the part that sent it.
    if (err && err != CORE_ERR_UNREACHABLE && err != CORE_ERR_REFUSED)
        event_emit(&net->rt->events, "link.not_sent", EV_ID("peer", to), EV_TEXT("type", message_info(m->type)->name),
                   EV_TEXT("why", core_error_name(err)));
}

static void free_message(struct send_queue *o, uint32_t index)
{
    check(index < o->count);
    struct send_queue_message *item = o->items[index];
    check(o->bytes >= item->arena.size);
    o->bytes -= item->arena.size;
    arena_close(&item->arena);
    free(item);
    for (uint32_t i = index; i + 1 < o->count; i++) o->items[i] = o->items[i + 1];
    o->count--;
}

void send_queue_miss(struct send_queue *o, const struct core_id *peer)
{
    for (uint32_t i = 0; i < o->missed_count; i++)
        if (id_equal(&o->missed[i], peer)) return;
    if (o->missed_count < SEND_QUEUE_MAX) o->missed[o->missed_count++] = *peer;
}

bool send_queue_missed(struct send_queue *o, struct core_id *out)
{
    if (!o->missed_count) return false;
    *out = o->missed[0];
    memmove(o->missed, o->missed + 1, --o->missed_count * sizeof *o->missed);
    return true;
}

static void drop(struct send_queue *o, uint32_t index)
{
    send_queue_miss(o, &o->items[index]->to);
    free_message(o, index);
}

static bool failed_lately(const struct network *net, const struct core_id *peer)
{
    for (int i = 0; i < SEND_QUEUE_FAILURES; i++)
        if (net->outbound.failures[i].at_ms && id_equal(&net->outbound.failures[i].id, peer) &&
            net->rt->now_ms < net->outbound.failures[i].at_ms + DIAL_AGAIN_MS)
            return true;
    return false;
}

static bool keep(struct network *net, const struct core_id *to, const struct message *m)
{
    struct send_queue *o = &net->outbound;
    size_t size = message_views_size(m);
    while (o->count == SEND_QUEUE_MAX || o->bytes + size > SEND_QUEUE_BYTES) {
        net->dropped.outbound++;
        if (!o->count || net->rt->now_ms < o->items[0]->since_ms + WAIT_MS) return false;
        drop(o, 0);
    }
    struct send_queue_message *item = calloc(1, sizeof *item);
    if (!item || arena_open(&item->arena, size)) {
        free(item);
        return false;
    }
    item->to = *to;
    item->since_ms = net->rt->now_ms;
    if (!message_copy(&item->arena, &item->message, m)) {
        arena_close(&item->arena);
        free(item);
        return false;
    }
    o->bytes += item->arena.size;
    o->items[o->count++] = item;
    return true;
}

// In a public mesh a message makes only a steward dial, and only another steward.
static bool may_dial(const struct network *net, const struct core_id *peer)
{
    const struct self *self = net->self;
    return !charter_is_public(&self->charter) || (self_is_steward(self) && roster_has(&self->revoked.roster, peer));
}

void send_queue_send(struct network *net, const struct core_id *to, const struct message *m)
{
    runtime_on_loop(net->rt);
    check(m->type < NODE_TYPES);
    struct node_link *link = node_link_find(net, to);
    if (link && m->type >= MESSAGE_DATA) node_link_mark_used(net, link);
    if (links_is_up(net->links, to)) {
        send_now(net, to, m);
        return;
    }
    if (!may_dial(net, to)) return;
    if (failed_lately(net, to) || !send_queue_dial(net, to, (struct slice){0}) || !keep(net, to, m))
        send_queue_miss(&net->outbound, to);
}

enum core_err send_queue_send_behind(struct network *net, const struct core_id *to, const struct message *m,
                                     struct buffer *bulk)
{
    struct node_link *link = node_link_find(net, to);
    if (link) node_link_mark_used(net, link);
    const enum core_err err = links_send_behind(net->links, to, m, bulk);
    if (!err) count_for_run(net, m);
    if (!err) sum_traffic_count(&net->sum_traffic, net->protocol->peer, to, m, net->rt->now_ms);
    return err;
}

bool send_queue_reach(struct network *net, const struct core_id *peer)
{
    struct link_stats dialling;
    if (links_is_up(net->links, peer)) return true;
    if (links_stats_of(net->links, peer, &dialling) || failed_lately(net, peer)) return false;
    if (!send_queue_dial(net, peer, (struct slice){0})) send_queue_dial_failed(net, peer);
    return false;
}

bool send_queue_may_link(const struct network *net, const struct core_id *peer)
{
    struct links_stats all;
    struct link_stats one;
    if (links_is_up(net->links, peer) || links_stats_of(net->links, peer, &one)) return true;
    links_stats(net->links, &all);
    return all.up + all.dialling < all.capacity * 3 / 4;
}

void send_queue_link_up(struct network *net, const struct core_id *peer)
{
    struct send_queue *o = &net->outbound;
    for (uint32_t i = 0; i < o->count;) {
        if (!id_equal(&o->items[i]->to, peer)) {
            i++;
            continue;
        }
        send_now(net, peer, &o->items[i]->message);
        free_message(o, i);
    }
}

void send_queue_dial_failed(struct network *net, const struct core_id *peer)
{
    struct send_queue *o = &net->outbound;
    o->failures[o->failure_next].id = *peer;
    o->failures[o->failure_next].at_ms = net->rt->now_ms ? net->rt->now_ms : 1;
    o->failure_next = (o->failure_next + 1) % SEND_QUEUE_FAILURES;
    for (uint32_t i = 0; i < o->count;)
        if (id_equal(&o->items[i]->to, peer))
            drop(o, i);
        else
            i++;
}

static bool is_overdue(const struct network *net, const struct send_queue_message *item)
{
    struct link_stats dial;
    const bool is_dialled = links_stats_of(net->links, &item->to, &dial);
    return net->rt->now_ms >= item->since_ms + (is_dialled ? WAIT_MOST_MS : WAIT_MS);
}

void send_queue_tick(struct network *net)
{
    struct send_queue *o = &net->outbound;
    for (uint32_t i = 0; i < o->count;)
        if (is_overdue(net, o->items[i]))
            drop(o, i);
        else
            i++;
}

void send_queue_close(struct send_queue *o)
{
    while (o->count) free_message(o, o->count - 1);
}

// Peers of this machine are tried first at loopback, those of this LAN at the address where they were heard. Other
// hosts' loopback addresses are skipped, also Docker addresses that this machine has, too, and the address where this
// peer itself listens.
static size_t order_addresses(const struct network *net, const struct core_id *peer, struct slice addresses,
                              bool same_host, uint8_t out[ADDRESS_LIST_BYTES])
{
    struct address_list all, list = {0};
    if (address_list_decode(addresses, &all)) return 0;
    discovery_prefer(net->discovery, peer, &all);
    for (uint32_t pass = 0; pass < 2; pass++) {
        for (uint32_t i = 0; i < all.count; i++) {
            bool loopback = address_is_loopback(&all.items[i]);
            if (loopback != (pass == 0) || (loopback && !same_host && all.count > 1)) continue;
            if (address_is_any(&all.items[i]) || discovery_is_own(net->discovery, &all.items[i])) continue;
            if (!same_host && address_is_inner(&all.items[i])) continue;
            if (address_list_add(&list, &all.items[i])) break;
        }
    }
    return list.count ? address_list_encode(&list, out) : 0;
}

bool send_queue_dial(struct network *net, const struct core_id *peer, struct slice addresses)
{
    struct link_stats link;
    if (!may_dial(net, peer)) return false;
    if (links_stats_of(net->links, peer, &link) && !link.up_since_ms) return true;  // it is being dialled
    struct gossip_member member;
    bool known = gossip_member_find(peer_gossip(net->protocol->peer), peer, &member);
    if (addresses.size == 0 && known) addresses = member.addresses;
    uint8_t ordered[ADDRESS_LIST_BYTES];
    bool same_host = !known || hash_equal(&member.host, &net->self->host);
    size_t size = order_addresses(net, peer, addresses, same_host, ordered);
    struct links_relay ways[LINKS_RELAYS_MAX];
    bool before = false;
    const uint32_t count = charter_is_public(&net->self->charter) ? 0 : net->ways(net, peer, ways, &before);
    if (size == 0 && count == 0) return false;
    enum core_err err = links_dial_by(net->links, peer, (struct slice){ordered, size}, ways, count, before);
    return err == CORE_ERR_OK || err == CORE_ERR_EXISTS;
}
