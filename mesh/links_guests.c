// Links between a steward and a guest of a public mesh. The guest dials; the steward has a separate allowance for such
// links, so that guests never take a steward's place.
//
// No gossip watches these links. The guest sends a PING every GUEST_PING_MS, which the steward answers here, and either
// end closes a link that has been silent for GUEST_SILENT_MS.
#include <string.h>

#include "mesh/links_internal.h"

enum { GUEST_PING_MS = 30000, GUEST_SILENT_MS = 100000, GUEST_WINDOW_BYTES = 8 << 20 };

bool guests_is_link(const struct links *l, const struct link *link)
{
    return link->is_guest || l->is_guest;
}

bool guests_allow(const struct links *l, const struct link *link, enum message_type type, bool is_incoming)
{
    if (!charter_is_public(l->options.charter)) return link_rules_allow(LINK_PRIVATE, type);
    if (!guests_is_link(l, link)) return link_rules_allow(LINK_BETWEEN_STEWARDS, type);
    return link_rules_allow(link->is_guest == is_incoming ? LINK_GUEST_TO_STEWARD : LINK_STEWARD_TO_GUEST, type);
}

// A steward that listens on loopback alone is part of a lab, whose guests all have one address.
static bool find_block(const struct links *l, const struct conn *c, const struct core_id *id,
                       uint8_t out[ADDRESS_BLOCK_SIZE])
{
    _Static_assert(sizeof id->bytes == ADDRESS_BLOCK_SIZE, "a key can stand for a block");
    if (c->relayed) return false;
    if (!address_is_loopback(&l->options.listen)) return address_block_of(c->host, out);
    memcpy(out, id->bytes, ADDRESS_BLOCK_SIZE);
    return true;
}

enum link_reason guests_admit(const struct links *l, const struct conn *c, const struct core_id *id,
                              uint8_t block[ADDRESS_BLOCK_SIZE])
{
    uint32_t all = 0, neighbours = 0;
    if (!find_block(l, c, id, block)) return LINK_NOT_ALLOWED;
    for (const struct link *link = l->links; link < l->links + l->link_count; link++) {
        if (link->state == LINK_STATE_FREE || !link->is_guest || id_equal(&link->id, id)) continue;
        all++;
        neighbours += memcmp(link->block, block, ADDRESS_BLOCK_SIZE) == 0;
    }
    return all < l->options.max_guests && neighbours < LINKS_BLOCK_GUESTS ? LINK_NONE : LINK_LIMIT;
}

uint64_t guests_bulk_window(const struct links *l, const struct link *link)
{
    const uint64_t usual = l->options.bulk_window_bytes;
    return link->is_guest && usual > GUEST_WINDOW_BYTES ? GUEST_WINDOW_BYTES : usual;
}

static void say(struct links *l, struct link *link, enum message_type type)
{
    struct frame f;
    if (!frame_make(l, &(struct message){.type = type}, NULL, &f)) (void)!channel_send(l, link, LINK_CLASS_CONTROL, &f);
}

bool guests_take_upkeep(struct links *l, struct link *link, const struct message *m)
{
    if (!guests_is_link(l, link)) return false;
    link->heard_ms = l->now_ms;
    if (m->type == MESSAGE_PING) say(l, link, MESSAGE_PONG);
    return m->type == MESSAGE_PING || m->type == MESSAGE_PONG;
}

void guests_review(struct links *l, struct link *link)
{
    if (!guests_is_link(l, link) || link->closing) return;
    if (l->now_ms >= link->heard_ms + GUEST_SILENT_MS) {
        link->closing = true;
        link->closing_reason = LINK_SILENT;
    } else if (l->is_guest && l->now_ms >= link->pinged_ms + GUEST_PING_MS) {
        link->pinged_ms = l->now_ms;
        say(l, link, MESSAGE_PING);
    }
}

bool links_guest_block(const struct links *links, const struct core_id *id, uint8_t out[ADDRESS_BLOCK_SIZE])
{
    const struct link *link = links_find(links, id);
    if (!link || !link->is_guest || link->state != LINK_STATE_UP) return false;
    memcpy(out, link->block, ADDRESS_BLOCK_SIZE);
    return true;
}

bool links_guest_next(const struct links *links, uint32_t *at, struct core_id *id)
{
    while (*at < links->link_count) {
        const struct link *link = &links->links[(*at)++];
        if (!link->is_guest || link->state != LINK_STATE_UP) continue;
        *id = link->id;
        return true;
    }
    return false;
}
