// The budget of dials: a bound on handshakes in progress, so that a starved peer does less, and not more. The dial that
// has waited longest gets the next turn, and its time limits begin only then.
//
// A dial takes one of `max_handshakes` places. It gives the place up after STAGGER_MS if nothing has accepted its
// connection, so dead members don't hold up living ones. A slow handshake gives it up after `dial_timeout_ms`, and then
// counts only against a bound SLOW_TIMES as large. Members that were slow before get no more than half of that bound.
#include "mesh/links_internal.h"

enum { SLOW_TIMES = 4 };

struct load {
    uint32_t fresh, all;
    uint64_t eases_ms;  // when the next dial gives its place up; 0: none has one
};

static void add_load(const struct links *l, const struct link *link, struct load *load)
{
    if (link->state != LINK_STATE_DIALLING || link->waiting) return;
    const bool shakes = race_is_connected(link) || link->channels[CHANNEL_CONTROL].dealer;
    const uint64_t until_ms = link->dialled_ms + (shakes ? (uint64_t)l->options.dial_timeout_ms : STAGGER_MS);
    const bool is_fresh = l->now_ms < until_ms;
    load->fresh += is_fresh;
    load->all += is_fresh || shakes;
    if (is_fresh) links_sooner(&load->eases_ms, until_ms);
}

// A dial whose probe is unanswered needs no turn yet.
static bool is_ready(const struct links *l, const struct link *link)
{
    if (link->state != LINK_STATE_DIALLING || !link->waiting || link->closing) return false;
    return !race_runs(link) && l->now_ms >= link->paused_until_ms;
}

static struct link *next_in_line(const struct links *l, const struct load *load)
{
    const uint32_t most = SLOW_TIMES * l->options.max_handshakes;
    struct link *next = NULL;
    if (load->fresh >= l->options.max_handshakes) return NULL;
    for (struct link *link = l->links; link < l->links + l->link_count; link++) {
        if (!is_ready(l, link) || load->all >= (link->paused_until_ms ? most / 2 : most)) continue;
        if (!next || link->number < next->number) next = link;
    }
    return next;
}

void turns_give(struct links *l)
{
    struct load load = {0};
    bool is_wanted = false;
    for (const struct link *link = l->links; link < l->links + l->link_count; link++) {
        if (links_is_quiet(l, (uint32_t)(link - l->links))) continue;
        add_load(l, link, &load);
        is_wanted |= is_ready(l, link);
    }
    l->turn_ms = 0;
    if (!is_wanted) return;
    // The owner may dial again from the event of a dial that fails at once: that one waits for the next call.
    const uint64_t last = l->next_number;
    struct link *next;
    while ((next = next_in_line(l, &load)) && next->number <= last) {
        dial_start(l, next);
        add_load(l, next, &load);
    }
    for (const struct link *link = l->links; link < l->links + l->link_count; link++)
        if (is_ready(l, link)) links_sooner(&l->turn_ms, load.eases_ms);
}
