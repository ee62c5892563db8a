#include <string.h>
#include <sys/param.h>

#include "arrays/crew_parts.h"
#include "client/refusal.h"

#define COMING_NS     (300 * CREW_MS)  // after which a member that has no slot counts as busy
#define STARTING_NS   (10000 * CREW_MS)
#define LISTED_NS     (2000 * CREW_MS)
#define LOOK_NS       (50 * CREW_MS)
#define HOPE_NS       (30000 * CREW_MS)   // for which a new array waits for a slot, or for a sandbox's trial
#define SAYING_NS     (3000 * CREW_MS)    // of waiting, after which it says why
#define KEEPERS_NS    (5000 * CREW_MS)    // for which a checkpoint waits for keepers that were asked
#define DOUBT_NS      (3000 * CREW_MS)    // of a holder's silence, after which gossip's verdict counts ..
#define SILENT_NS     (15000 * CREW_MS)   // .. and after which none is needed
#define GPU_SILENT_NS (600000 * CREW_MS)  // a GPU's launch may hold up the heartbeats

struct prospects {
    uint32_t ready, coming, busy;  // holders' channels; the last wait for a slot
    bool has_unasked;              // a member, since the leader has been starved
};

static bool lacks_holders(const struct leader *l)
{
    return l->lack == LACKS_MEMORY || leader_lacks_auditors(l);
}

static bool is_usable(const struct crew *c, const struct crew_member *m)
{
    return m->is_alive && !leader_has_outvoted(&c->leader, m->who.id);
}

// ---- silence ----

// A keeper's channel stays open, since closing it would remove its pieces. True: the leader has news.
static bool judge_posts(struct crew *c)
{
    bool has_news = false;
    for (uint32_t rank = 0; rank < c->leader.spread.count; rank++) {
        const struct leader_post *p = &c->leader.posts[rank];
        if (c->channels[rank].socket < 0) continue;
        const bool is_dead = !crew_member_of(c, p->member.id)->is_alive && !c->trouble_error;
        const uint64_t silent_ns = c->now_ns - MIN(MAX(p->heard_ns, c->channels[rank].opened_ns), c->now_ns);
        const uint64_t most_ns = c->leader.spread.holders[rank].has_gpu ? GPU_SILENT_NS : SILENT_NS;
        const int state = p->state;
        if (p->keeps)
            leader_set_away(&c->leader, rank, is_dead);
        else if ((is_dead && silent_ns > DOUBT_NS) || (leader_awaits(&c->leader, rank) && silent_ns > most_ns))
            crew_close_channel(c, rank, "doesn't answer", false);
        has_news |= (int)p->state != state;
    }
    return has_news;
}

// ---- keepers ----

static bool is_planned(const struct crew *c, const struct crew_member *m)
{
    const struct spread_plan *plan = &c->leader.spread.plan;
    for (uint32_t place = 0; place < plan->count; place++)
        if (memcmp(c->leader.posts[plan->holders[place]].member.id, m->who.id, sizeof m->who.id) == 0) return true;
    return false;
}

// 0: there is no keeper; 1: all are on one member; 2: on one host; 3: on several. `added` may be NULL.
static uint32_t spread_of_keepers(const struct crew *c, const struct crew_member *added)
{
    const struct crew_member *first = added;
    uint32_t spread = added != NULL;
    for (const struct crew_member *m = c->members; m < c->members + c->member_count && spread < 3; m++) {
        if (!m->has_keeper || !is_usable(c, m)) continue;
        if (!first) first = m;
        spread = MAX(spread, m == first ? 1 : m->who.host && m->who.host == first->who.host ? 2 : 3);
    }
    return spread;
}

// True: the leader has news.
static bool recruit_keepers(struct crew *c)
{
    struct leader *l = &c->leader;
    const bool needs_some = leader_needs_keepers(l);
    bool is_joining = false;
    for (int pass = 0; pass < 2 && !c->trouble_error; pass++) {
        for (struct crew_member *m = c->members; m < c->members + c->member_count; m++) {
            if (m->has_keeper || !m->is_alive || c->now_ns < m->keeper_again_ns) continue;
            const bool is_wanted =
                pass ? needs_some && is_usable(c, m) && spread_of_keepers(c, m) > spread_of_keepers(c, NULL)
                     : (needs_some && is_planned(c, m)) || leader_has_pieces_at(l, m->who.id);
            if (is_wanted) (void)crew_ask(c, m, true);
        }
    }
    for (uint32_t rank = 0; rank < l->spread.count; rank++)
        is_joining |= l->posts[rank].keeps && l->posts[rank].state == POST_JOINED &&
                      c->now_ns < c->channels[rank].opened_ns + KEEPERS_NS;
    const bool settles = needs_some && l->seeks_keepers && !is_joining;
    if (settles) l->seeks_keepers = false;
    return settles;
}

// ---- holders ----

static struct prospects prospects_of(const struct crew *c)
{
    struct prospects p = {0};
    for (uint32_t rank = 0; rank < c->leader.spread.count; rank++) {
        const struct crew_channel *channel = &c->channels[rank];
        const struct leader_post *h = &c->leader.posts[rank];
        if (channel->socket < 0 || h->keeps) continue;
        const uint64_t since_ns = MAX(channel->opened_ns, h->pinged_ns);
        const bool is_coming = c->now_ns < since_ns + (channel->has_started ? STARTING_NS : COMING_NS);
        *(h->state == POST_READY ? &p.ready : is_coming ? &p.coming : &p.busy) += 1;
    }
    for (const struct crew_member *m = c->members; m < c->members + c->member_count && !c->trouble_error; m++)
        p.has_unasked |= is_usable(c, m) && m->holders < m->most_holders && m->asked_ns < c->starved_ns;
    return p;
}

static double distance_ns(const struct crew *c, const struct crew_member *m)
{
    const struct spread *s = &c->leader.spread;
    const struct spread_holder other = {
        .round_trip_ns = (double)m->round_trip_ns, .host = m->who.host, .site = m->who.site};
    return s->plan.count ? spread_distance_ns(&s->holders[s->plan.holders[0]], &other) : other.round_trip_ns;
}

static bool are_enough_coming(const struct leader *l, struct prospects p)
{
    if (leader_lacks_auditors(l)) return p.coming >= l->audit.original.plan.count;
    if (p.ready + p.coming >= ARRAY_HOLDERS_MAX) return true;
    if (l->lack == LACKS_MEMORY && p.ready + p.coming >= l->spread.forced) return p.coming > p.ready + p.busy;
    return l->spread.forced && p.ready + p.coming >= l->spread.forced;
}

static void ask_for_holders(struct crew *c, bool is_urgent, double reach_ns)
{
    const struct leader *l = &c->leader;
    struct prospects p = prospects_of(c);
    for (struct crew_member *m = c->members; m < c->members + c->member_count && !c->trouble_error; m++) {
        const bool is_due = c->now_ns >= m->again_ns || (is_urgent && c->now_ns >= m->asked_ns + LISTED_NS) ||
                            (is_urgent && m->asked_ns < c->starved_ns && !l->setbacks);
        if (are_enough_coming(l, p) || !is_usable(c, m) || m->holders >= m->most_holders || !is_due) continue;
        if (is_urgent || distance_ns(c, m) <= reach_ns) p.coming += crew_ask(c, m, false);
    }
}

// ---- waiting ----

void crew_explain_lack(const struct crew *c, char why[ARRAY_WHY_SIZE])
{
    const struct leader *l = &c->leader;
    const struct prospects p = prospects_of(c);
    FILE *to = fmemopen(why, ARRAY_WHY_SIZE - 1, "w");
    why[0] = why[ARRAY_WHY_SIZE - 1] = 0;
    if (!to) return;
    if (c->trouble_error)
        fputs(c->trouble, to);
    else if (l->lack == LACKS_PIECES)
        fprintf(to, "a part of the arrays' checkpoint lies with %s, which must come back", l->absent);
    else if (l->lack == LACKS_STORAGE)
        fputs("neither this process nor a member has room for the arrays' checkpoint", to);
    else if (l->lack == LACKS_AUDITORS)
        fputs("MYCEL_AUDITS needs another member with a free slot, and with memory for a holder's share", to);
    else if (l->lack == LACKS_THIRD_MEMBER)
        fputs("no third member is there to decide which is wrong", to);
    else if (p.ready)
        fprintf(to, "the arrays need %llu MiB, but the members lend %llu MiB",
                (unsigned long long)(l->needed >> 20) + 1, (unsigned long long)l->memory >> 20);
    else
        fputs(p.busy ? "no member has a free slot" : "no member holds arrays; 'mycel lend tasks' makes one", to);
    if (leader_lacks_auditors(l) && c->allowed_count && !c->trouble_error)
        fputs("; only those of MYCEL_HOLDERS count", to);
    if (c->older_count && !c->trouble_error)
        fprintf(to, "; %s%s must be upgraded to mycel 1.4", c->older, c->older_count > 3 ? " and others" : "");
    for (const struct crew_member *m = c->members; m < c->members + c->member_count && !c->trouble_error; m++)
        if (m->why[0] && !m->holders) fprintf(to, "; %s %s", m->who.name, m->why);
    fclose(to);
}

// A new array is refused once all members have answered, as is a loop's first audit, and a dispute. Arrays that exist
// wait for members, and so do later audits.
static bool is_refused(const struct crew *c, struct prospects p)
{
    const struct leader *l = &c->leader;
    bool may_come = p.busy;
    const bool is_new_array =
        l->lack == LACKS_MEMORY && l->next->kind == ARRAY_RESERVE && (p.ready || !c->has_had_holder);
    const bool is_first_audit = l->lack == LACKS_AUDITORS && !l->audit.passes && c->q->awaited != UINT64_MAX;
    if (!is_new_array && !is_first_audit && l->lack != LACKS_THIRD_MEMBER) return false;
    if (leader_lacks_auditors(l) && (p.busy || p.has_unasked || c->trouble_error)) return false;
    for (const struct crew_member *m = c->members; m < c->members + c->member_count; m++)
        may_come |= refusal_of(m->why) == REFUSAL_STARTING;
    if (p.coming || (p.has_unasked && p.ready < ARRAY_HOLDERS_MAX) || (p.busy && !p.ready)) return false;
    return !may_come || c->now_ns >= c->starved_ns + HOPE_NS;
}

// Only the time in which a call waits counts. By default, a slot is awaited without a limit. True: a call has failed.
static bool wait_or_fail(struct crew *c)
{
    struct leader *l = &c->leader;
    const struct prospects p = prospects_of(c);
    const bool refuses = is_refused(c, p), awaits_slot = lacks_holders(l) && p.busy && !c->has_own_patience;
    const bool may_get_on = lacks_holders(l) && (p.coming || p.has_unasked);
    char why[ARRAY_WHY_SIZE], text[ARRAY_WHY_SIZE + 100];
    if (c->q->awaited != UINT64_MAX) c->waited_ns += MIN(c->now_ns - c->looked_ns, LISTED_NS);
    const bool is_late = c->q->awaited != UINT64_MAX && c->waited_ns >= l->patience_ns && !awaits_slot && !may_get_on;
    if (!refuses && !is_late && (c->has_said_why || c->waited_ns < SAYING_NS)) return false;
    crew_explain_lack(c, why);
    if (!refuses && !is_late) {
        fprintf(stderr, "mycel: the arrays wait: %s\n", why);
        c->has_said_why = true;
        return false;
    }
    const int refusal = c->trouble_error                       ? c->trouble_error
                        : p.ready && !leader_lacks_auditors(l) ? MYCEL_LIMIT
                                                               : MYCEL_REFUSED;
    snprintf(text, sizeof text, "gave up after %llu s (MYCEL_WAIT); the arrays and earlier operations stay: %s",
             (unsigned long long)(l->patience_ns / (1000 * CREW_MS)), why);
    if (l->lack == LACKS_THIRD_MEMBER)
        leader_fail_dispute(l, why);
    else
        leader_fail(l, QUEUE_KEEPS, refuses || lacks_holders(l) ? refusal : MYCEL_UNREACHABLE, refuses ? why : text);
    c->starved_ns = c->waited_ns = 0;
    return true;
}

uint64_t crew_recruit(struct crew *c)
{
    struct leader *l = &c->leader;
    const double reach_ns = leader_reach_ns(l);
    const bool lacks = l->lack && l->pending,
               is_urgent = (lacks && lacks_holders(l)) || (l->awaits_more && reach_ns > 0);
    const bool is_new = is_urgent && !c->starved_ns, is_settling = l->seeks_keepers && leader_needs_keepers(l);
    const bool is_busy = l->pending || l->saving.state || l->fetching || l->piece_count || l->unsynced ||
                         l->audit.state != AUDIT_OPEN || l->outvoted_holders;
    if (!is_urgent) c->starved_ns = 0;
    if (is_new) c->starved_ns = c->now_ns;
    if (!is_busy && !is_settling) return UINT64_MAX;
    const bool lists = is_new || c->now_ns >= c->listed_ns + LISTED_NS;
    if (!lists && !is_urgent && !is_settling && c->now_ns < c->looked_ns + LOOK_NS) return c->looked_ns + LOOK_NS;
    if (lists) crew_list_members(c);
    bool has_news = lists && judge_posts(c);
    c->has_had_holder |= l->memory > 0;
    if (is_urgent || reach_ns > 0) ask_for_holders(c, is_urgent, reach_ns);
    if (lists || is_settling) has_news |= recruit_keepers(c);
    const struct prospects p = prospects_of(c);
    if (is_urgent && !lacks && (p.ready >= l->spread.forced || (!p.coming && !p.has_unasked)))
        leader_settle(l), has_news = true;
    if (lacks && !has_news) has_news = wait_or_fail(c);
    c->looked_ns = c->now_ns;
    return has_news ? 0 : lacks || is_urgent || is_settling ? c->now_ns + LOOK_NS : c->listed_ns + LISTED_NS;
}
