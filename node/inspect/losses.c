// Packet loss on the way to members, from the kernel's counts of this peer's TCP connections. Nothing is sent for it.
//
// A way is lossy if TCP has sent an eighth of its data again, over the last minute or so, and did that in many of the
// samples: a single outage is no loss. A full queue drops packets, too, but that is a slow line (paths.c).
#include <string.h>

#include "node/inspect/inspect.h"
#include "node/inspect/tcp_sockets.h"
#include "node/runtime.h"

enum {
    SAMPLE_MS = 4000,
    DELIVERED_LEAST = 16,  // segments
    SAMPLES_LEAST = 4,     // of the last 16, in which data was both repeated and delivered
    RECENT = 0x3f,         // the last 6
};
static const float kept = 15.0f / 16;  // of the sums, in each sample

static struct loss_watch *watch_of(struct losses *losses, const struct core_id *member, uint64_t now_ms)
{
    struct loss_watch *oldest = losses->watched;
    for (struct loss_watch *w = losses->watched; w < losses->watched + NODE_LINKS_MAX; w++) {
        if (id_equal(&w->member, member) && now_ms < w->sampled_ms + UINT64_C(16) * SAMPLE_MS) return w;
        if (w->sampled_ms < oldest->sampled_ms) oldest = w;
    }
    *oldest = (struct loss_watch){.member = *member};
    return oldest;
}

static void sample(struct loss_watch *w, const struct tcp_host *tcp, uint64_t now_ms)
{
    // The totals fall when a connection is closed.
    const bool counts =
        w->sampled_ms && tcp->delivered > w->delivered_total && tcp->repeated >= w->repeated_total && !tcp->queued;
    const uint64_t repeated = counts ? tcp->repeated - w->repeated_total : 0;
    w->delivered = w->delivered * kept + (float)(counts ? tcp->delivered - w->delivered_total : 0);
    w->repeated = w->repeated * kept + (float)repeated;
    w->samples = (uint16_t)(w->samples << 1 | (repeated > 0));
    w->delivered_total = tcp->delivered;
    w->repeated_total = tcp->repeated;
    w->sampled_ms = now_ms;
}

void losses_second(struct inspect *all)
{
    struct losses *losses = &all->losses;
    const uint64_t now_ms = all->parts->rt->now_ms;
    struct tcp_host hosts[NODE_LINKS_MAX];
    uint32_t host_count = 0;
    struct link_stats link;
    if (now_ms < losses->sampled_ms + SAMPLE_MS) return;
    losses->sampled_ms = now_ms;
    for (uint32_t i = 0; links_stats_at(all->parts->network->links, i, &link); i++) {
        struct address at = {0};
        paths_link_host(&link, &at);
        if (!link.up || link.relayed || address_is_loopback(&at)) continue;
        if (!host_count) host_count = tcp_hosts(hosts, NODE_LINKS_MAX);
        const struct tcp_host *tcp = tcp_host_find(hosts, host_count, at.host);
        if (tcp) sample(watch_of(losses, &link.id, now_ms), tcp, now_ms);
    }
}

void losses_report(const struct losses *losses, struct report *r)
{
    for (const struct loss_watch *w = losses->watched; w < losses->watched + NODE_LINKS_MAX; w++) {
        const bool is_current = w->sampled_ms + UINT64_C(4) * SAMPLE_MS > losses->sampled_ms && (w->samples & RECENT);
        const bool is_lasting = __builtin_popcount(w->samples) >= SAMPLES_LEAST && w->delivered >= DELIVERED_LEAST;
        const float share = is_lasting ? w->repeated / (w->repeated + w->delivered) : 0;
        // A wrong MTU makes TCP repeat, too.
        bool is_explained = false;
        for (uint32_t i = 0; i < r->count; i++) is_explained |= id_equal(&r->problems[i].other, &w->member);
        if (is_current && share >= 1.0f / 8 && !is_explained)
            report_add(r, (struct problem){.code = PROBLEM_LOSS, .other = w->member, .a = (uint64_t)(100 * share)});
    }
}
