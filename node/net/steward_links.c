#include "node/net/steward_links.h"

#include "node/home/self.h"
#include "node/net/network.h"
#include "node/runtime.h"

// A steward's pause stays short, since rounds wait for it. A link that ends at once counts as a failed dial.
enum { PAUSE_MS = 500, GUEST_DOUBLINGS = 6, STEWARD_DOUBLINGS = 3, STEADY_MS = 10000 };

// Makes the table follow the roster.
static void follow_roster(struct network *net)
{
    const struct roster *roster = &net->self->revoked.roster;
    const struct steward_links before = net->stewards;
    net->stewards = (struct steward_links){.count = roster->count};
    for (uint32_t i = 0; i < roster->count; i++) net->stewards.items[i].id = roster->stewards[i].id;
    for (const struct steward_link *old = before.items; old < before.items + before.count; old++) {
        const struct roster_steward *stays = roster_find(roster, &old->id);
        if (stays)
            net->stewards.items[stays - roster->stewards] = *old;
        else
            links_hangup(net->links, &old->id);
    }
}

static void dial(struct network *net, struct steward_link *s, const struct address_list *addresses)
{
    uint8_t bytes[ADDRESS_LIST_BYTES];
    const size_t size = address_list_encode(addresses, bytes);
    if (links_dial(net->links, &s->id, (struct slice){bytes, size})) return;  // a dial is in progress
    const uint32_t most = self_is_guest(net->self) ? GUEST_DOUBLINGS : STEWARD_DOUBLINGS;
    const uint64_t pause_ms = (uint64_t)PAUSE_MS << (s->tries < most ? s->tries++ : most);
    uint32_t random;
    random_bytes(&random, sizeof random);
    // The random part keeps a restarted steward's guests from coming all at once.
    s->dial_ms = net->rt->now_ms + pause_ms / 2 + random % pause_ms;
}

void steward_links_second(struct network *net)
{
    const struct roster *roster = &net->self->revoked.roster;
    const uint64_t now_ms = net->rt->now_ms;
    follow_roster(net);
    if (self_is_guest(net->self) && steward_links_up(net)) net->linked_ms = now_ms;
    if (steward_links_present(net) >= roster_quorum(roster)) net->stewards.quorum_ms = now_ms;
    if (self_is_steward(net->self) && !roster_has(roster, &net->self->key.id)) return;
    for (uint32_t i = 0; i < roster->count; i++) {
        struct steward_link *s = &net->stewards.items[i];
        uint8_t block[ADDRESS_BLOCK_SIZE];
        if (id_equal(&s->id, &net->self->key.id)) continue;
        if (links_guest_block(net->links, &s->id, block)) links_hangup(net->links, &s->id);  // it came as a guest
        struct node_link *link = node_link_find(net, &s->id);
        if (link) link->kept_ms = now_ms;
        if (!links_is_up(net->links, &s->id)) {
            if (now_ms >= s->dial_ms) dial(net, s, &roster->stewards[i].addresses);
        } else if (now_ms >= s->dial_ms + STEADY_MS) {
            s->tries = 0;
        }
    }
}

uint32_t steward_links_up(const struct network *net)
{
    const struct roster *roster = &net->self->revoked.roster;
    uint32_t count = 0;
    for (uint32_t i = 0; i < roster->count; i++) count += links_is_up(net->links, &roster->stewards[i].id);
    return count;
}

uint32_t steward_links_present(const struct network *net)
{
    return steward_links_up(net) + roster_has(&net->self->revoked.roster, &net->self->key.id);
}
