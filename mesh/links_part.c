// Parting: the end of an unused link, without the loss of a message that either side has sent. If there are more links
// than `usual_links`, those that were unused for longest are offered for it.
//
//   A                                   B
//   | BYE OFFER                         |  B ignores it if it needs the link; links_part begins without this step
//   |---------------------------------->|
//   | BYE LAST, with its count of bulk  |  B takes no more from its owner, and has emptied its queues
//   |<----------------------------------|
//   | BYE LAST, with its count of bulk  |  A does the same
//   |---------------------------------->|
//   | BYE READ, from each side          |  it has the other's LAST, and so much bulk, which has its own connection
//   |<--------------------------------->|
//
// A side closes once it has sent and received READ. Both report LINK_UNUSED.
//
// Invariants: LAST follows all of the owner's messages, and READ follows LAST.
#include <stdlib.h>

#include "core/check.h"
#include "mesh/links_internal.h"

enum {
    UNUSED_MS = 2000,  // since the last message, at least
    LOOK_MS = 100,
    ANSWER_MS = 1000,       // for so long after an offer, the link counts as gone
    OFFER_AGAIN_MS = 5000,  // after an offer that was ignored
};

static bool say(struct links *l, struct link *link, enum bye_step step)
{
    const struct message m = {.type = MESSAGE_BYE,
                              .bye = {.step = step, .bulk = link->channels[CHANNEL_BULK].tx_messages}};
    struct frame f;
    return frame_make(l, &m, NULL, &f) == CORE_ERR_OK && channel_send(l, link, LINK_CLASS_CONTROL, &f) == CORE_ERR_OK;
}

static bool has_queue(const struct link *link)
{
    for (uint32_t i = 0; i < LINK_CLASS_COUNT; i++)
        if (link->queues[i].count) return true;
    return link->behind.count;
}

static uint32_t count_usable(const struct links *l)
{
    uint32_t count = 0;
    for (const struct link *link = l->links; link < l->links + l->link_count; link++)
        count += link->state != LINK_STATE_FREE && !link->closing && !link->parting.until_ms;
    return count;
}

static bool is_unused(const struct links *l, const struct link *link, bool is_pressed)
{
    uint64_t taken;
    if (!link_is_usable(link) || link->is_pinned || has_queue(link)) return false;
    if (l->now_ms < link->used_ms + UNUSED_MS) return false;
    if (link->bulk.channel && bulk_waiting(link->bulk.channel, &taken)) return false;
    return l->options.needs && !l->options.needs(l->options.knows_context, &link->id, is_pressed);
}

static void begin(struct links *l, struct link *link)
{
    if (!link->parting.until_ms) link->parting.until_ms = links_clock_ms() + (uint64_t)l->options.hello_timeout_ms;
    l->more = true;
}

void links_part(struct links *l, const struct core_id *id)
{
    struct link *link = links_find(l, id);
    if (link && link_is_usable(link)) begin(l, link);
}

void part_message(struct links *l, struct link *link, const struct message_bye *m)
{
    if (m->step == BYE_OFFER && is_unused(l, link, true)) begin(l, link);
    if (m->step == BYE_READ) link->parting.is_read = true;
    if (m->step != BYE_LAST) return;
    link->parting.has_last = true;
    link->parting.their_bulk = m->bulk;
    begin(l, link);
}

void part_process(struct links *l, struct link *link)
{
    struct parting *p = &link->parting;
    if (!p->until_ms || link->closing) return;
    if (!p->said_last && !has_queue(link)) p->said_last = say(l, link, BYE_LAST);
    const bool has_all = p->has_last && link->channels[CHANNEL_BULK].rx_messages >= p->their_bulk;
    if (p->said_last && has_all && !p->said_read) p->said_read = say(l, link, BYE_READ);
    check(p->said_last || !p->said_read);
    const bool is_done = p->said_read && p->is_read;
    if (!is_done && l->now_ms < p->until_ms) return;
    link->closing = true;
    link->closing_reason = is_done ? LINK_UNUSED : LINK_HANGUP;
}

static int by_use(const void *a, const void *b)
{
    const uint64_t x = (*(struct link *const *)a)->used_ms, y = (*(struct link *const *)b)->used_ms;
    return (x > y) - (x < y);
}

void part_offer_unused(struct links *l)
{
    if (charter_is_public(l->options.charter)) return;  // all its links are needed
    if (l->link_count <= l->options.usual_links || l->now_ms < l->offered_ms + LOOK_MS) return;
    l->offered_ms = l->now_ms;
    uint32_t staying = count_usable(l), count = 0;
    const bool is_pressed = staying > l->options.max_links * 5 / 8;
    struct link **unused = staying > l->options.usual_links ? malloc(l->link_count * sizeof(struct link *)) : NULL;
    if (!unused) return;
    for (struct link *link = l->links; link < l->links + l->link_count; link++) {
        const uint64_t offered_ms = link->parting.offered_ms;
        if (offered_ms && l->now_ms < offered_ms + OFFER_AGAIN_MS)
            staying -= link_is_usable(link) && l->now_ms < offered_ms + ANSWER_MS;
        else if (is_unused(l, link, is_pressed))
            unused[count++] = link;
    }
    qsort(unused, count, sizeof(struct link *), by_use);
    for (uint32_t i = 0; i < count && staying > l->options.usual_links; i++, staying--)
        if (say(l, unused[i], BYE_OFFER)) unused[i]->parting.offered_ms = l->now_ms;
    free(unused);
}
