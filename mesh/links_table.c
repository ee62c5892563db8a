// The table of links: finds a link by its id, and takes a free place. A steward has thousands of links, so it notes
// where it found each, and which are quiet.
//
// A guest's link is *quiet* while nothing waits on it. The turns between two looks at all links skip it, until it is
// used or a message comes.
#include "mesh/links_internal.h"

bool links_is_quiet(const struct links *l, uint32_t index)
{
    return l->quiet && l->quiet[index];
}

void links_wake(const struct links *l, const struct link *link)
{
    if (l->quiet) l->quiet[link - l->links] = false;
}

void links_note_quiet(struct links *l, const struct link *link)
{
    if (!link->is_guest || link->state == LINK_STATE_FREE) return;
    bool waits = link->closing || link->deadline_ms || link->parting.until_ms || link->behind.count;
    for (uint32_t i = 0; i < LINK_CLASS_COUNT; i++) waits |= link->queues[i].count > 0;
    l->quiet[link - l->links] = !waits;
}

static bool is_link_of(const struct link *link, const struct core_id *id)
{
    return link->id.bytes[0] == id->bytes[0] && link->state != LINK_STATE_FREE && id_equal(&link->id, id);
}

struct link *links_find(const struct links *l, const struct core_id *id)
{
    uint32_t *hint = l->hints ? &l->hints[id->bytes[0] << 8 | id->bytes[1]] : NULL;
    uint32_t i = hint && is_link_of(&l->links[*hint], id) ? *hint : 0;
    while (i < l->link_count && !is_link_of(&l->links[i], id)) i++;
    if (i == l->link_count) return NULL;
    if (hint) *hint = i;
    links_wake(l, &l->links[i]);
    return &l->links[i];
}

struct link *links_take(struct links *l, const struct core_id *id)
{
    struct link *link = l->links;
    while (link < l->links + l->link_count && link->state != LINK_STATE_FREE) link++;
    if (link == l->links + l->options.max_links + l->options.max_guests) return NULL;
    if (link == l->links + l->link_count) l->link_count++;
    *link = (struct link){.state = LINK_STATE_DIALLING, .id = *id, .parked = NO_CONN};
    link->channels[CHANNEL_CONTROL].conn = link->channels[CHANNEL_BULK].conn = NO_CONN;
    links_wake(l, link);
    return link;
}
