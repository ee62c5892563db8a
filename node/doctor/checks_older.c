#include "node/doctor/checks_older.h"

#include <stdio.h>

#include "gossip/level.h"
#include "runs/peer.h"
#include "node/control/names.h"

// Later levels have no effect on other members.
bool checks_is_older(const struct gossip_member *m)
{
    return !m->self && (m->state == GOSSIP_ALIVE || m->state == GOSSIP_SUSPECT) && m->level < LEVEL_LINES;
}

static void join_names(const char (*names)[CHECKS_NAME_MAX], uint32_t count, char text[CHECKS_NAMES_TEXT])
{
    size_t used = 0;
    text[0] = 0;
    for (uint32_t i = 0; i < count && i < CHECKS_NAMES_TOLD; i++)
        used += (size_t)snprintf(text + used, CHECKS_NAMES_TEXT - used, "%s%s", i ? ", " : "", names[i]);
    if (count > CHECKS_NAMES_TOLD) snprintf(text + used, CHECKS_NAMES_TEXT - used, " ...");
}

// Gets one more name than is shown, if there are so many.
static uint32_t find_names(const struct peer *peer, bool (*is)(const struct gossip_member *m),
                           char (*names)[CHECKS_NAME_MAX])
{
    const struct gossip *g = peer_gossip(peer);
    uint32_t count = 0;
    for (uint32_t i = 0; i < gossip_member_count(g) && count <= CHECKS_NAMES_TOLD; i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        if (is(&m)) member_name(peer, &m.id, names[count++]);
    }
    return count;
}

bool checks_names(const struct peer *peer, bool (*is)(const struct gossip_member *m), char text[CHECKS_NAMES_TEXT])
{
    char names[CHECKS_NAMES_TOLD + 1][CHECKS_NAME_MAX];
    const uint32_t count = find_names(peer, is, names);
    join_names((const char(*)[CHECKS_NAME_MAX])names, count, text);
    return count > 0;
}

void checks_older(struct checks *c, const char (*names)[CHECKS_NAME_MAX], uint32_t count)
{
    char text[CHECKS_NAMES_TEXT];
    join_names(names, count, text);
    if (count) checks_add(c, TROUBLE_MESH_OLDER, NULL, "names", text, NULL);
}

void checks_older_of(struct checks *c, const struct peer *peer)
{
    char names[CHECKS_NAMES_TOLD + 1][CHECKS_NAME_MAX];
    const uint32_t count = find_names(peer, checks_is_older, names);
    checks_older(c, (const char(*)[CHECKS_NAME_MAX])names, count);
}
