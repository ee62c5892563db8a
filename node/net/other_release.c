#include "node/net/other_release.h"

#include <string.h>

#include "mesh/identity/identity.h"
#include "node/protocol.h"
#include "node/runtime.h"

// Strangers can ask for a search, too, and converting an id takes some 50 us. So searches take a twentieth of the
// loop's time at most.
enum { PAUSE_MS_FOR_A_KEY = 1 };

static bool find_by_curve(struct network *net, const uint8_t *curve, struct core_id *id)
{
    const struct gossip *g = peer_gossip(net->protocol->peer);
    if (net->rt->now_ms < net->key_search_ms) return false;
    net->key_search_ms = net->rt->now_ms;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        uint8_t key[IDENTITY_CURVE_SIZE];
        gossip_member_at(g, i, &m);
        if (m.self || m.linked) continue;
        net->key_search_ms += PAUSE_MS_FOR_A_KEY;
        if (identity_curve_public(&m.id, key) || memcmp(key, curve, sizeof key) != 0) continue;
        *id = m.id;
        return true;
    }
    return false;
}

void other_release_event(struct network *net, const struct link_event *e)
{
    if (!link_reason_is_release(e->reason)) return;
    struct core_id id = e->id;
    const bool has_called = e->kind == LINK_EVENT_REFUSED && e->curve && find_by_curve(net, e->curve, &id);
    if (has_called || e->kind == LINK_EVENT_ADDRESS_FAILED)
        peer_other_release(net->protocol->peer, &id, e->reason == LINK_NEWER_VERSION, net->rt->now_ms,
                           &net->protocol->out);
}
