// The table of links: finds a link by its id, and takes a free place. A steward has thousands of links, so it notes
// where it found each.
#include "mesh/links_internal.h"

static bool is_link_of(const struct link *link, const struct core_id *id)
{
    return link->id.bytes[0] == id->bytes[0] && link->state != LINK_STATE_FREE && id_equal(&link->id, id);
}

struct link *links_find(const struct links *l, const struct core_id *id)
{
    uint32_t *hint = l->hints ? &l->hints[id->bytes[0] << 8 | id->bytes[1]] : NULL;
    if (hint && is_link_of(&l->links[*hint], id)) return &l->links[*hint];
    for (uint32_t i = 0; i < l->link_count; i++) {
        if (!is_link_of(&l->links[i], id)) continue;
        if (hint) *hint = i;
        return &l->links[i];
    }
    return NULL;
}

struct link *links_take(struct links *l, const struct core_id *id)
{
    struct link *link = l->links;
    while (link < l->links + l->link_count && link->state != LINK_STATE_FREE) link++;
    if (link == l->links + l->options.max_links + l->options.max_guests) return NULL;
    if (link == l->links + l->link_count) l->link_count++;
    *link = (struct link){.state = LINK_STATE_DIALLING, .id = *id, .parked = NO_CONN};
    link->channels[CHANNEL_CONTROL].conn = link->channels[CHANNEL_BULK].conn = NO_CONN;
    return link;
}
