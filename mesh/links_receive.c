// Messages from an open link: counts them, checks the peer's limits, and delivers them.
#include <stdlib.h>

#include "mesh/links_internal.h"

static void receive_credit(struct links *l, struct link *link, uint64_t bytes)
{
    // No honest window comes near this; it keeps the sum from overflowing.
    const int64_t limit = (int64_t)1 << 40;
    if (bytes > (uint64_t)limit || link->credit + (int64_t)bytes > limit) {
        links_refuse(l, LINK_TOO_LARGE, link->curve, link->address);
        links_down(l, link, LINK_TOO_LARGE, "");
        return;
    }
    link->credit += (int64_t)bytes;
    if (link->credit > link->most_credit) link->most_credit = link->credit;
    channel_flush(l, link, LINK_CLASS_BULK);
}

static void deliver(struct links *l, struct link *link, const struct message *m, struct buffer *bulk)
{
    link->used_ms = l->now_ms;
    links_emit(l, &(struct link_event){.kind = LINK_EVENT_MESSAGE,
                                       .id = link->id,
                                       .message = m,
                                       .bulk = bulk,
                                       .with_guest = guests_is_link(l, link),
                                       .address = link->address,
                                       .dialled_by_us = link->ours});
}

static enum link_reason misplaced(const struct links *l, const struct link *link, const struct message *m,
                                  uint32_t channel)
{
    if (!guests_allow(l, link, m->type, true)) return LINK_NOT_ALLOWED;
    if (m->type == MESSAGE_HELLO || m->type == MESSAGE_ADMIT || m->type == MESSAGE_ADMITTED) return LINK_NOT_ALLOWED;
    return message_info(m->type)->channel == channel || m->type == MESSAGE_REFUSED ? LINK_NONE : LINK_NOT_ALLOWED;
}

// Whether the message is within our credit and limits; otherwise drops it, or closes the link.
static bool is_allowed(struct links *l, struct link *link, const struct message *m, uint32_t index, size_t bytes)
{
    enum link_reason reason = LINK_NONE;
    if (index == CHANNEL_BULK && !link->bulk.channel) {
        // As the sender counts: any credit that is left lets one more message go.
        if (link->allowance <= 0) reason = LINK_NO_CREDIT;
        link->allowance -= (int64_t)bytes;
    }
    enum limit_verdict verdict = reason ? LIMIT_FITS : limits_take(l, link, links_class_of(m->type), bytes);
    if (verdict == LIMIT_FLOOD) {
        reason = LINK_FLOOD;
        l->totals.floods++;
    }
    if (reason) {
        links_refuse(l, reason, link->curve, link->address);
        links_down(l, link, reason, "");
    }
    return !reason && verdict == LIMIT_FITS;
}

void links_message(struct links *l, struct link *link, uint32_t index, const struct slice *frames, size_t count,
                   struct buffer *bulk)
{
    struct message m;
    links_wake(l, link);
    enum core_err err = count ? wire_decode(frames, count, &l->options.charter->id, &m) : CORE_ERR_MALFORMED;
    size_t bytes = 0;
    for (size_t i = 0; i < count; i++) bytes += frames[i].size;
    struct channel *channel = &link->channels[index];
    channel->rx_bytes += bytes;
    channel->rx_messages++;
    l->totals.rx_bytes[index] += bytes;
    enum link_reason reason = err ? links_reason_of(err) : misplaced(l, link, &m, index);
    if (reason) {
        links_refuse(l, reason, link->curve, link->address);
        links_down(l, link, reason, "");
        return;
    }
    if (link->closing) return;
    if (index == CHANNEL_BULK) link->ungranted += bytes;
    if (m.type == MESSAGE_CREDIT) window_take_report(link, m.credit.read);  // also over the limit: none is repeated
    if (!is_allowed(l, link, &m, index, bytes) || guests_take_upkeep(l, link, &m)) return;
    switch (m.type) {
    case MESSAGE_CREDIT: receive_credit(l, link, m.credit.bytes); return;
    case MESSAGE_LANE_WANT:
    case MESSAGE_LANE_OPEN:
    case MESSAGE_LANE_READY: bulk_message(l, link, &m); return;
    case MESSAGE_RELAY_ASK:
    case MESSAGE_RELAY_TELL:
    case MESSAGE_RELAY_CALL: relay_message(l, link, &m); return;
    case MESSAGE_REFUSED: {  // they dialled, and our HELLO did not suit them
        char text[REFUSAL_TEXT];
        reason = links_refusal_read(&m, text);
        links_down(l, link, reason ? reason : LINK_NOT_ALLOWED, text);
        return;
    }
    case MESSAGE_BYE:
        if (m.bye.step != BYE_END) {
            part_message(l, link, &m.bye);
            return;
        }
        deliver(l, link, &m, NULL);
        links_down(l, link, LINK_GOODBYE, "");
        return;
    default: deliver(l, link, &m, bulk); return;
    }
}

static void close_part(void *context)
{
    zmq_msg_close(context);
    free(context);
}

// libzmq's own memory as a buffer, so that the owner may keep it; the part is empty afterwards.
static struct buffer *adopt_part(zmq_msg_t *part)
{
    zmq_msg_t *own = malloc(sizeof *own);
    if (!own) return NULL;
    zmq_msg_init(own);
    zmq_msg_move(own, part);
    struct buffer *b = buffer_adopt(zmq_msg_data(own), zmq_msg_size(own), close_part, own);
    if (!b) close_part(own);
    return b;
}

void links_receive(struct links *l, struct link *link, uint32_t index, struct socket_message *raw, size_t first_part)
{
    struct slice frames[2] = {{0}};
    struct buffer *bulk = NULL;
    size_t count = raw->count - first_part;
    if (count > 2) count = 0;  // malformed
    if (count >= 1) frames[0] = socket_part(raw, first_part);
    if (count == 2) {
        bulk = adopt_part(&raw->parts[first_part + 1]);
        if (!bulk) {
            links_down(l, link, LINK_LIMIT, "");
            return;
        }
        frames[1] = buffer_slice(bulk);
    }
    links_message(l, link, index, frames, count, bulk);
    buffer_drop(bulk);
}
