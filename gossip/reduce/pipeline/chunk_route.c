#include "gossip/reduce/pipeline/chunk_route.h"

#include <stdlib.h>

#include "core/check.h"

enum {
    PROBE_MS = 200,  // of silence, doubled up to PROBE_DOUBLINGS times
    PROBE_DOUBLINGS = 3,
    RETRY_MS = 50,  // while the link takes nothing
};

static bool has_call(uint64_t what)
{
    return what < ROUTE_END || what == ROUTE_PACKED_ADDEND || what == ROUTE_PACKED_RESULT;
}

bool chunk_route_queue(struct chunk_route *r, const struct chunk_message *m)
{
    if (r->is_closed) return true;
    struct chunk_message *copy = malloc(sizeof *copy);
    if (!copy) return false;
    *copy = *m;
    copy->next = NULL;
    r->owner->keep(copy->holder);
    if (r->first)
        r->last->next = copy;
    else
        r->first = copy;
    r->last = copy;
    if (!r->unsent) r->unsent = copy;
    r->queued++;
    return true;
}

static void confirm_up_to(struct chunk_route *r, uint64_t count)
{
    while (r->first && r->confirmed < count) {
        struct chunk_message *m = r->first;
        r->first = m->next;
        r->confirmed++;
        r->probes = 0;
        r->owner->drop(m->holder);
        free(m);
    }
    if (r->sent < r->confirmed) {  // they had arrived before the route was rewound
        r->sent = r->confirmed;
        r->unsent = r->first;
    }
    check(r->sent <= r->queued);  // 1
}

void chunk_route_rewind(struct chunk_route *r)
{
    r->sent = r->confirmed;
    r->unsent = r->first;
    r->pass++;
}

void chunk_route_close(struct chunk_route *r)
{
    confirm_up_to(r, r->queued);
    r->is_closed = true;
}

bool chunk_route_receive(struct chunk_route *r, const struct message_group_chunk *m)
{
    if (r->is_closed) return false;
    confirm_up_to(r, m->received);
    if (m->what == ROUTE_REWIND && m->chunk == r->pass) chunk_route_rewind(r);  // 2
    if (m->serial > r->received) {
        r->owes_rewind = true;
        r->gap_pass = m->pass;
    }
    r->owes_ack |= m->what == ROUTE_PROBE || m->what == ROUTE_END;
    const bool has_serial = has_call(m->what) || m->what == ROUTE_END;
    if (!has_serial || m->serial != r->received) return false;
    r->received++;
    return true;
}

static bool transmit(struct chunk_route *r, const struct chunk_message *from)
{
    struct message m = {.type = MESSAGE_GROUP_CHUNK, .bulk = from->data};
    m.group_chunk = (struct message_group_chunk){.what = from->what,
                                                 .serial = r->sent,
                                                 .pass = r->pass,
                                                 .received = r->received,
                                                 .chunk = from->chunk,
                                                 .segment = from->segment,
                                                 .call = {from->call, has_call(from->what) ? sizeof from->call : 0}};
    if (!r->owner->send(r->owner->context, r->member, &m, from->holder)) return false;
    r->owes_ack = false;
    return true;
}

static uint64_t probe_ms(const struct chunk_route *r, bool watches)
{
    if (!r->has_greeted) return 0;
    if (!r->first && !watches) return UINT64_MAX;
    return r->sent_ms + ((uint64_t)PROBE_MS << r->probes);
}

// False: the link takes no more.
static bool transmit_due(struct chunk_route *r, bool watches, uint64_t now_ms)
{
    while (r->unsent) {
        if (!transmit(r, r->unsent)) return false;
        r->unsent = r->unsent->next;
        r->sent++;
        r->sent_ms = now_ms;
    }
    if (r->owes_rewind && !transmit(r, &(struct chunk_message){.what = ROUTE_REWIND, .chunk = r->gap_pass}))
        return false;
    r->owes_rewind = false;
    if (now_ms >= probe_ms(r, watches)) {
        if (!transmit(r, &(struct chunk_message){.what = ROUTE_PROBE})) return false;
        r->has_greeted = true;
        r->sent_ms = now_ms;
        r->probes += r->probes < PROBE_DOUBLINGS;
    }
    return !r->owes_ack || transmit(r, &(struct chunk_message){.what = ROUTE_ACK});
}

uint64_t chunk_route_flush(struct chunk_route *r, bool watches, uint64_t now_ms)
{
    if (r->is_closed) return UINT64_MAX;
    return transmit_due(r, watches, now_ms) ? probe_ms(r, watches) : now_ms + RETRY_MS;
}
