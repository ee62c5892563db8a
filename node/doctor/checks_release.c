#include "node/doctor/checks_release.h"

#include <stdio.h>

#include "gossip/level.h"
#include "node/build_info.h"
#include "core/json_values.h"
#include "node/control/names.h"
#include "runs/peer.h"

enum { NAMES_SHOWN = 6, NAME_SIZE = CHECKS_NAME_MAX + 16, NAMES_SIZE = (NAMES_SHOWN + 1) * NAME_SIZE };

bool checks_is_older(const struct gossip_member *m)
{
    return m->other_release && !m->is_newer;
}

const char *checks_release_of(const struct gossip_member *m)
{
    if (!m->other_release) return level_version(m->level);
    if (m->is_newer) return level_version(LEVEL_NOW + 1);
    return m->level < LEVEL_NOW ? level_version(m->level) : LEVEL_BELOW_NOW;
}

json_t *checks_releases_json(const struct peer *peer)
{
    const struct gossip *g = peer_gossip(peer);
    json_t *list = json_array();
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        char name[CHECKS_NAME_MAX];
        gossip_member_at(g, i, &m);
        if (!m.other_release) continue;
        json_array_append_new(list, json_pack("{s:o, s:s, s:s}", "id", json_id(&m.id), "name",
                                              member_name(peer, &m.id, name), "version", checks_release_of(&m)));
    }
    return list;
}

// Writes "anna (1.8), ben (1.7)". False: there is no such member.
static bool list_names(const struct peer *peer, bool older, char text[NAMES_SIZE])
{
    const struct gossip *g = peer_gossip(peer);
    uint32_t count = 0;
    size_t used = 0;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        char name[CHECKS_NAME_MAX];
        gossip_member_at(g, i, &m);
        if (!m.other_release || checks_is_older(&m) != older) continue;
        if (count < NAMES_SHOWN)
            used += (size_t)snprintf(text + used, NAMES_SIZE - used, "%s%s (%s)", count ? ", " : "",
                                     member_name(peer, &m.id, name), checks_release_of(&m));
        count++;
    }
    if (count > NAMES_SHOWN) snprintf(text + used, NAMES_SIZE - used, " and %u more", count - NAMES_SHOWN);
    return count > 0;
}

void checks_releases(struct checks *c, const struct peer *peer)
{
    char names[NAMES_SIZE];
    if (list_names(peer, true, names))
        checks_add(c, TROUBLE_MESH_OLDER, NULL, "names", names, "version", NODE_VERSION, NULL);
    if (list_names(peer, false, names))
        checks_add(c, TROUBLE_MESH_NEWER, NULL, "names", names, "version", NODE_VERSION, NULL);
}
