// Names of reasons, classes and transports, and statistics of links.
#include <string.h>

#include "mesh/links_internal.h"

// ---- reasons ----

const char *link_reason_text(enum link_reason reason)
{
    static const char *const texts[] = {
#define LINK_REASON_TEXT(name, text) text,
        LINK_REASONS(LINK_REASON_TEXT)
#undef LINK_REASON_TEXT
    };
    return reason < LINK_REASON_COUNT ? texts[reason] : "unknown";
}

const char *link_reason_name(enum link_reason reason)
{
    static const char *const names[] = {
#define LINK_REASON_NAME(name, text) #name,
        LINK_REASONS(LINK_REASON_NAME)
#undef LINK_REASON_NAME
    };
    return reason < LINK_REASON_COUNT ? names[reason] : "UNKNOWN";
}

const char *link_class_name(enum link_class c)
{
    static const char *const names[LINK_CLASS_COUNT] = {"control", "cast", "bulk"};
    return c < LINK_CLASS_COUNT ? names[c] : "unknown";
}

const char *link_way_name(enum link_way way)
{
    static const char *const names[LINK_WAY_COUNT] = {"none", "curve", "sealed", "shared"};
    return way < LINK_WAY_COUNT ? names[way] : "unknown";
}

// Conversion between reasons and errors, in both directions (REFUSED has the error).
static const struct {
    enum link_reason reason;
    enum core_err err;
} error_of[] = {
    {LINK_NONE, CORE_ERR_OK},
    {LINK_MALFORMED, CORE_ERR_MALFORMED},
    {LINK_UNKNOWN_VERSION, CORE_ERR_UNKNOWN_VERSION},
    {LINK_NEWER_VERSION, CORE_ERR_UNKNOWN_VERSION},
    {LINK_UNKNOWN_TYPE, CORE_ERR_UNKNOWN_TYPE},
    {LINK_TOO_LARGE, CORE_ERR_TOO_LARGE},
    {LINK_WRONG_MESH, CORE_ERR_WRONG_MESH},
    {LINK_WRONG_KEY, CORE_ERR_VERIFY_FAILED},
    {LINK_BAD_SIGNATURE, CORE_ERR_BAD_SIGNATURE},
    {LINK_EXPIRED, CORE_ERR_EXPIRED},
    {LINK_REVOKED, CORE_ERR_REVOKED},
    {LINK_LIMIT, CORE_ERR_LIMIT},
    {LINK_TIMED_OUT, CORE_ERR_TIMED_OUT},
    {LINK_NO_HELLO, CORE_ERR_TIMED_OUT},
    {LINK_SILENT, CORE_ERR_TIMED_OUT},
    {LINK_REFUSED_CONNECTION, CORE_ERR_UNREACHABLE},
    {LINK_HANDSHAKE, CORE_ERR_UNREACHABLE},
    {LINK_CLOSED, CORE_ERR_UNREACHABLE},
    {LINK_UNKNOWN_NAME, CORE_ERR_UNREACHABLE},
    {LINK_NO_RESOLVER, CORE_ERR_UNREACHABLE},
    {LINK_OURSELVES, CORE_ERR_UNREACHABLE},
};

enum core_err link_reason_error(enum link_reason reason)
{
    for (size_t i = 0; i < sizeof error_of / sizeof error_of[0]; i++)
        if (error_of[i].reason == reason) return error_of[i].err;
    return CORE_ERR_REFUSED;
}

enum link_reason links_reason_of(enum core_err err)
{
    for (size_t i = 0; i < sizeof error_of / sizeof error_of[0]; i++)
        if (error_of[i].err == err) return error_of[i].reason;
    return err == CORE_ERR_REFUSED ? LINK_NOT_ALLOWED : LINK_MALFORMED;
}

enum link_reason links_reason_of_greeting(enum core_err err, struct slice head)
{
    return err == CORE_ERR_UNKNOWN_VERSION && wire_is_newer(head) ? LINK_NEWER_VERSION : links_reason_of(err);
}

bool link_reason_is_release(enum link_reason reason)
{
    return link_reason_error(reason) == CORE_ERR_UNKNOWN_VERSION;
}

bool link_reason_is_overload(enum link_reason reason)
{
    return reason == LINK_NO_HELLO || reason == LINK_LIMIT || reason == LINK_BUSY;
}

void links_refusal(enum link_reason reason, struct message *out)
{
    const char *why = link_reason_text(reason);
    *out = (struct message){.type = MESSAGE_REFUSED};
    out->refused.error = link_reason_error(reason);
    out->refused.why = (struct slice){(const uint8_t *)why, strlen(why)};
}

enum link_reason links_refusal_read(const struct message *m, char text[REFUSAL_TEXT])
{
    size_t size = m->refused.why.size < REFUSAL_TEXT ? m->refused.why.size : REFUSAL_TEXT - 1;
    for (size_t i = 0; i < size; i++) {
        uint8_t c = m->refused.why.data[i];
        text[i] = c >= 0x20 && c < 0x7f ? (char)c : '?';
    }
    text[size] = '\0';
    return links_reason_of(m->refused.error < CORE_ERR_COUNT ? (enum core_err)m->refused.error : CORE_ERR_REFUSED);
}

// ---- statistics ----

bool links_is_up(const struct links *links, const struct core_id *id)
{
    const struct link *link = links_find(links, id);
    return link && link_is_usable(link);
}

static enum link_way way_of(const struct link *link)
{
    if (link->channels[CHANNEL_BULK].state != CHANNEL_OPEN) return LINK_WAY_NONE;
    return link->bulk.channel ? bulk_way(link->bulk.channel) : LINK_WAY_CURVE;
}

static bool is_carried(const struct link *link)
{
    return link->relayed && (!link->way.met || link->bulk.carried);
}

static void stats_of(const struct link *link, struct link_stats *out)
{
    *out = (struct link_stats){.id = link->id,
                               .up = link->state == LINK_STATE_UP && !link->parting.until_ms,
                               .dialled_by_us = link->ours,
                               .relayed = is_carried(link),
                               .met = link->relayed && !is_carried(link),
                               .by = link->way.by,
                               .bulk_open = link->channels[CHANNEL_BULK].state == CHANNEL_OPEN,
                               .way = way_of(link),
                               .up_since_ms = link->up_since_ms,
                               .bulk_credit = link->credit};
    memcpy(out->address, link->address, sizeof out->address);
    for (uint32_t i = 0; i < CHANNEL_COUNT; i++) {
        const struct channel *channel = &link->channels[i];
        out->tx_bytes[i] = channel->tx_bytes;
        out->rx_bytes[i] = channel->rx_bytes;
        out->tx_messages[i] = channel->tx_messages;
        out->rx_messages[i] = channel->rx_messages;
        out->would_block[i] = channel->would_block;
    }
    for (uint32_t i = 0; i < LINK_CLASS_COUNT; i++) {
        out->queued_bytes[i == LINK_CLASS_BULK ? CHANNEL_BULK : CHANNEL_CONTROL] += link->queues[i].bytes;
        out->waiting[i] = link->queues[i].count;
        out->dropped[i] = link->dropped[i];
        out->flooded[i] = link->flooded[i];
    }
    out->queued_bytes[CHANNEL_BULK] += link->behind.bytes;
    out->waiting[LINK_CLASS_BULK] += link->behind.count;
}

bool links_stats_at(const struct links *links, uint32_t index, struct link_stats *out)
{
    for (uint32_t i = 0; i < links->link_count; i++) {
        if (links->links[i].state == LINK_STATE_FREE || guests_is_link(links, &links->links[i])) continue;
        if (index-- > 0) continue;
        stats_of(&links->links[i], out);
        return true;
    }
    return false;
}

bool links_stats_of(const struct links *links, const struct core_id *id, struct link_stats *out)
{
    const struct link *link = links_find(links, id);
    if (link) stats_of(link, out);
    return link != NULL;
}

void links_stats(const struct links *links, struct links_stats *out)
{
    *out = links->totals;
    out->capacity = links->options.max_links;
    struct relay_stats carried = {0};
    if (links->relay) relay_stats(links->relay, &carried);
    out->carried = carried.carried;
    out->carried_bytes = carried.bytes;
    const uint64_t unknown = links->bulk ? bulk_refused(links->bulk) : 0;
    out->refused[LINK_NO_HELLO] += unknown;
    out->refused_total += unknown;
    for (uint32_t i = 0; i < links->link_count; i++) {
        if (links->links[i].is_guest) {
            out->guests += links->links[i].state == LINK_STATE_UP;
            continue;
        }
        if (links->links[i].state == LINK_STATE_UP) out->ways[way_of(&links->links[i])]++;
        out->up += links->links[i].state == LINK_STATE_UP;
        out->relayed += links->links[i].state == LINK_STATE_UP && is_carried(&links->links[i]);
        out->dialling += links->links[i].state == LINK_STATE_DIALLING;
    }
    for (uint32_t i = 0; i < links->conn_count; i++) {
        out->strangers += links->conns[i].state == CONN_STRANGER;
        out->parked += links->conns[i].state == CONN_PARKED;
    }
}
