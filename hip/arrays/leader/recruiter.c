#include "hip/arrays/leader/recruiter.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/checkpoints.h"
#include "hip/arrays/leader/log.h"
#include "hip/arrays/leader/pieces.h"
#include "hip/arrays/leader/plan.h"
#include "client/refusal.h"

#define COMING_NS     (300 * RECRUITER_MS)  // after which a member that has no slot counts as busy
#define STARTING_NS   (10000 * RECRUITER_MS)
#define LISTED_NS     (2000 * RECRUITER_MS)
#define LOOK_NS       (50 * RECRUITER_MS)
#define HOPE_NS       (30000 * RECRUITER_MS)   // for which a new array waits for a sandbox's trial
#define SAYING_NS     (3000 * RECRUITER_MS)    // of waiting, after which it says why
#define KEEPERS_NS    (5000 * RECRUITER_MS)    // for which a checkpoint waits for keepers that were asked
#define DOUBT_NS      (3000 * RECRUITER_MS)    // of a holder's silence, after which gossip's verdict counts ..
#define SILENT_NS     (15000 * RECRUITER_MS)   // .. and after which none is needed
#define GPU_SILENT_NS (600000 * RECRUITER_MS)  // a GPU's launch may hold up the heartbeats

struct prospects {
    uint32_t ready, coming, busy;  // holders' channels; the last wait for a slot
    bool has_unasked;              // a member, since the leader has been starved
};

static bool lacks_holders(const struct leader *l)
{
    return l->lack == LACKS_MEMORY || leader_lacks_auditors(l);
}

static bool is_usable(const struct recruiter *r, const struct recruiter_member *m)
{
    return m->is_alive && !leader_has_outvoted(r->leader, m->who.id);
}

// ---- silence ----

// A keeper's channel stays open, since closing it would remove its pieces. True: the leader has news.
static bool judge_ranks(struct recruiter *r)
{
    bool has_news = false;
    for (uint32_t rank = 0; rank < r->leader->rank_count; rank++) {
        const struct leader_rank *p = &r->leader->ranks[rank];
        if (!r->channels[rank].is_open) continue;
        const bool is_dead = !recruiter_member_of(r, p->member.id)->is_alive && !r->trouble_error;
        const uint64_t silent_ns = r->now_ns - MIN(MAX(p->heard_ns, r->channels[rank].opened_ns), r->now_ns);
        const uint64_t most_ns = leader_spread(r->leader)->holders[rank].has_gpu ? GPU_SILENT_NS : SILENT_NS;
        const int state = p->state;
        if (p->keeps)
            leader_set_away(r->leader, rank, is_dead);
        else if ((is_dead && silent_ns > DOUBT_NS) || (leader_awaits(r->leader, rank) && silent_ns > most_ns))
            recruiter_close_channel(r, rank, "doesn't answer", false);
        has_news |= (int)p->state != state;
    }
    return has_news;
}

// ---- keepers ----

static bool is_planned(const struct recruiter *r, const struct recruiter_member *m)
{
    const struct spread_plan *plan = &leader_spread(r->leader)->plan;
    for (uint32_t place = 0; place < plan->count; place++)
        if (memcmp(r->leader->ranks[plan->holders[place]].member.id, m->who.id, sizeof m->who.id) == 0) return true;
    return false;
}

// 0: there is no keeper; 1: all are on one member; 2: on one host; 3: on several. `added` may be NULL.
static uint32_t spread_of_keepers(const struct recruiter *r, const struct recruiter_member *added)
{
    const struct recruiter_member *first = added;
    uint32_t spread = added != NULL;
    for (const struct recruiter_member *m = r->members; m && m < r->members + r->member_count && spread < 3; m++) {
        if (!m->has_keeper || !is_usable(r, m)) continue;
        if (!first) first = m;
        const bool shares_host = m->who.host && m->who.host == first->who.host;
        const uint32_t distance = shares_host ? 2 : 3;
        spread = MAX(spread, m == first ? 1 : distance);
    }
    return spread;
}

static bool may_ask_for_keeper(const struct recruiter *r, const struct recruiter_member *m)
{
    return !r->trouble_error && !m->has_keeper && m->is_alive && r->now_ns >= m->keeper_again_ns;
}

// True: the leader has news.
static bool recruit_keepers(struct recruiter *r)
{
    struct leader *l = r->leader;
    const bool needs_some = leader_needs_keepers(l);
    bool is_joining = false;
    for (struct recruiter_member *m = r->members; m && m < r->members + r->member_count; m++) {
        if (!may_ask_for_keeper(r, m)) continue;
        if ((needs_some && is_planned(r, m)) || leader_has_pieces_at(l, m->who.id)) (void)recruiter_ask(r, m, true);
    }
    for (struct recruiter_member *m = r->members; needs_some && m && m < r->members + r->member_count; m++) {
        if (!may_ask_for_keeper(r, m) || !is_usable(r, m)) continue;
        if (spread_of_keepers(r, m) > spread_of_keepers(r, NULL)) (void)recruiter_ask(r, m, true);
    }
    for (uint32_t rank = 0; rank < l->rank_count; rank++)
        is_joining |= l->ranks[rank].keeps && l->ranks[rank].state == RANK_JOINED &&
                      r->now_ns < r->channels[rank].opened_ns + KEEPERS_NS;
    const bool settles = leader_seeks_keepers(l) && !is_joining;
    if (settles) leader_seek_keepers(l, false);
    return settles;
}

// ---- holders ----

static struct prospects prospects_of(const struct recruiter *r)
{
    struct prospects p = {0};
    for (uint32_t rank = 0; rank < r->leader->rank_count; rank++) {
        const struct recruiter_channel *channel = &r->channels[rank];
        const struct leader_rank *h = &r->leader->ranks[rank];
        if (!channel->is_open || h->keeps) continue;
        const uint64_t since_ns = MAX(channel->opened_ns, h->pinged_ns);
        const bool is_coming = r->now_ns < since_ns + (channel->has_started ? STARTING_NS : COMING_NS);
        if (h->state == RANK_READY)
            p.ready++;
        else if (is_coming)
            p.coming++;
        else
            p.busy++;
    }
    for (const struct recruiter_member *m = r->members; m && m < r->members + r->member_count && !r->trouble_error; m++)
        p.has_unasked |= is_usable(r, m) && m->holders < m->most_holders && m->asked_ns < r->starved_ns;
    return p;
}

static double distance_ns(const struct recruiter *r, const struct recruiter_member *m)
{
    const struct spread *s = leader_spread(r->leader);
    const struct spread_holder other = {
        .round_trip_ns = (double)m->round_trip_ns, .host = m->who.host, .site = m->who.site};
    return s->plan.count ? spread_distance_ns(&s->holders[s->plan.holders[0]], &other) : other.round_trip_ns;
}

static bool are_enough_coming(const struct leader *l, struct prospects p)
{
    if (leader_lacks_auditors(l)) return p.coming >= leader_auditors_needed(l);
    if (p.ready + p.coming >= ARRAY_HOLDERS_MAX) return true;
    if (l->lack == LACKS_MEMORY && p.ready + p.coming >= leader_spread(l)->forced) return p.coming > p.ready + p.busy;
    return leader_spread(l)->forced && p.ready + p.coming >= leader_spread(l)->forced;
}

static void ask_for_holders(struct recruiter *r, bool is_urgent, double reach_ns)
{
    const struct leader *l = r->leader;
    struct prospects p = prospects_of(r);
    for (struct recruiter_member *m = r->members; m && m < r->members + r->member_count && !r->trouble_error; m++) {
        const bool is_unasked = r->now_ns >= m->asked_ns + LISTED_NS || (m->asked_ns < r->starved_ns && !l->setbacks);
        const bool is_due = r->now_ns >= m->again_ns || (is_urgent && is_unasked);
        if (are_enough_coming(l, p) || !is_usable(r, m) || m->holders >= m->most_holders || !is_due) continue;
        if (is_urgent || distance_ns(r, m) <= reach_ns) p.coming += recruiter_ask(r, m, false);
    }
}

// ---- waiting ----

static bool has_lost_members(const struct recruiter *r)
{
    for (uint32_t i = 0; i < r->member_count; i++)
        if (!r->members[i].is_alive) return true;
    return false;
}

// An upper bound of the capacity of all holders that were asked for, once their members are free.
static uint64_t idle_capacity(const struct recruiter *r)
{
    uint64_t bytes = leader_lent_memory(r->leader);
    for (uint32_t rank = 0; rank < r->leader->rank_count; rank++) {
        const struct leader_rank *h = &r->leader->ranks[rank];
        if (r->channels[rank].is_open && !h->keeps && h->state != RANK_READY) bytes += r->channels[rank].capacity;
    }
    return bytes;
}

// True: some members are busy, and the arrays wouldn't fit if they were free.
static bool exceeds_idle_mesh(const struct recruiter *r, struct prospects p)
{
    return r->leader->lack == LACKS_MEMORY && p.busy && idle_capacity(r) < r->leader->needed;
}

// True: a member that has held arrays is away, or refuses a holder at present.
static bool misses_former_holder(const struct recruiter *r)
{
    for (uint32_t i = 0; i < r->member_count; i++)
        if (r->members[i].has_held && !r->members[i].holders) return true;
    return false;
}

// A loop that has lost all its holders can't tell the mesh's capacity until their members are back.
static bool knows_capacity(const struct recruiter *r, struct prospects p)
{
    if (p.ready || !r->has_had_holder) return true;
    return p.busy && !misses_former_holder(r);
}

static void explain_memory(const struct recruiter *r, FILE *to)
{
    const struct prospects p = prospects_of(r);
    if (exceeds_idle_mesh(r, p))
        fprintf(to, "the arrays need %llu MiB, but the members lend at most %llu MiB",
                (unsigned long long)(r->leader->needed >> 20) + 1, (unsigned long long)idle_capacity(r) >> 20);
    else if (p.ready)
        fprintf(to, "the arrays need %llu MiB, but the members %slend %llu MiB",
                (unsigned long long)(r->leader->needed >> 20) + 1, p.busy || p.coming ? "that are ready " : "",
                (unsigned long long)leader_lent_memory(r->leader) >> 20);
    else if (p.busy)
        fputs("no member has a free slot", to);
    else if (p.coming || has_lost_members(r))
        fputs("no member holds arrays", to);
    else
        fputs("no member holds arrays; 'mycel lend tasks' makes one", to);
}

// Returns why the member has no holder that is ready, or "".
static const char *obstacle_of(const struct recruiter *r, const struct recruiter_member *m)
{
    if (!m->is_alive) return "can't be reached";
    for (uint32_t rank = 0; rank < r->leader->rank_count; rank++) {
        const struct leader_rank *p = &r->leader->ranks[rank];
        if (!r->channels[rank].is_open || p->keeps || p->state == RANK_READY) continue;
        if (memcmp(p->member.id, m->who.id, sizeof m->who.id) != 0) continue;
        if (r->channels[rank].has_started) return "is starting a holder";
        return r->now_ns < r->channels[rank].opened_ns + COMING_NS ? m->why : "is busy with other work";
    }
    return m->holders ? "" : m->why;
}

static void explain_lack(const struct recruiter *r, char why[ARRAY_WHY_SIZE])
{
    const struct leader *l = r->leader;
    FILE *to = fmemopen(why, ARRAY_WHY_SIZE - 1, "w");
    why[0] = why[ARRAY_WHY_SIZE - 1] = 0;
    if (!to) return;
    if (r->trouble_error)
        fputs(r->trouble, to);
    else if (l->lack == LACKS_PIECES)
        fprintf(to, "a part of the arrays' checkpoint lies with %s, which must come back", l->absent);
    else if (l->lack == LACKS_STORAGE)
        fputs("neither this process nor a member has room for the arrays' checkpoint", to);
    else if (l->lack == LACKS_AUDITORS)
        fputs("MYCEL_AUDITS needs another member with a free slot, and with memory for a holder's share", to);
    else if (l->lack == LACKS_THIRD_MEMBER)
        fputs("no third member is there to decide which is wrong", to);
    else
        explain_memory(r, to);
    if (leader_lacks_auditors(l) && r->is_restricted && !r->trouble_error)
        fputs("; only those of MYCEL_HOLDERS count", to);
    for (const struct recruiter_member *m = r->members; m && m < r->members + r->member_count && !r->trouble_error; m++)
        if (*obstacle_of(r, m)) fprintf(to, "; %s %s", m->who.name, obstacle_of(r, m));
    fclose(to);
}

// A new array is refused once all members have answered, as is a loop's first audit, and a dispute. Arrays that exist
// wait for members, and so do later audits.
static bool is_refused(const struct recruiter *r, struct prospects p)
{
    const struct leader *l = r->leader;
    bool may_come = false;
    const bool is_new_array =
        l->lack == LACKS_MEMORY && leader_log_next(l)->kind == ARRAY_RESERVE && knows_capacity(r, p);
    const bool is_first_audit = l->lack == LACKS_AUDITORS && !l->counts.audits && r->is_awaited;
    if (!is_new_array && !is_first_audit && l->lack != LACKS_THIRD_MEMBER) return false;
    if (leader_lacks_auditors(l) && (p.busy || p.has_unasked || r->trouble_error)) return false;
    for (const struct recruiter_member *m = r->members; m && m < r->members + r->member_count; m++)
        may_come |= refusal_of(m->why) == REFUSAL_STARTING;
    if (p.coming || (p.has_unasked && p.ready < ARRAY_HOLDERS_MAX)) return false;
    if (p.busy && p.ready < ARRAY_HOLDERS_MAX && !exceeds_idle_mesh(r, p)) return false;
    return !may_come || r->now_ns >= r->starved_ns + HOPE_NS;
}

// Only the time in which a call waits counts. By default, a slot is awaited without a limit. True: a call has failed.
static bool wait_or_fail(struct recruiter *r)
{
    struct leader *l = r->leader;
    const struct prospects p = prospects_of(r);
    const bool refuses = is_refused(r, p), awaits_slot = lacks_holders(l) && p.busy && !r->has_own_patience;
    const bool may_get_on = lacks_holders(l) && (p.coming || p.has_unasked);
    char why[ARRAY_WHY_SIZE], text[ARRAY_WHY_SIZE + 100];
    if (r->is_awaited) r->waited_ns += MIN(r->now_ns - r->looked_ns, LISTED_NS);
    const bool is_late = r->is_awaited && r->waited_ns >= l->patience_ns && !awaits_slot && !may_get_on;
    if (!refuses && !is_late && (r->has_said_why || r->waited_ns < SAYING_NS)) return false;
    explain_lack(r, why);
    if (!refuses && !is_late) {
        r->hooks.say(r->hooks.context, why);
        r->has_said_why = true;
        return false;
    }
    const bool has_lenders = p.ready || (refuses && p.busy);
    const int lack = has_lenders && !leader_lacks_auditors(l) ? MYCEL_LIMIT : MYCEL_REFUSED;
    const int refusal = r->trouble_error ? r->trouble_error : lack;
    snprintf(text, sizeof text, "gave up after %llu s (MYCEL_WAIT); the arrays and earlier operations stay: %s",
             (unsigned long long)(l->patience_ns / (1000 * RECRUITER_MS)), why);
    if (l->lack == LACKS_THIRD_MEMBER)
        leader_fail_dispute(l, why);
    else
        leader_fail(l, QUEUE_KEEPS, refuses || lacks_holders(l) ? refusal : MYCEL_UNREACHABLE, refuses ? why : text);
    r->starved_ns = r->waited_ns = 0;
    return true;
}

uint64_t recruiter_advance(struct recruiter *r)
{
    struct leader *l = r->leader;
    const double reach_ns = leader_reach_ns(l);
    const bool lacks = l->lack && leader_log_pending(l),
               is_urgent = (lacks && lacks_holders(l)) || (leader_awaits_holders(l) && reach_ns > 0);
    const bool is_new = is_urgent && !r->starved_ns, is_settling = leader_seeks_keepers(l);
    if (!is_urgent) r->starved_ns = 0;
    if (is_new) r->starved_ns = r->now_ns;
    if (!leader_is_busy(l) && !is_settling) return UINT64_MAX;
    const bool lists = is_new || r->now_ns >= r->listed_ns + LISTED_NS;
    if (!lists && !is_urgent && !is_settling && r->now_ns < r->looked_ns + LOOK_NS) return r->looked_ns + LOOK_NS;
    if (lists) recruiter_list_members(r);
    bool has_news = lists && judge_ranks(r);
    r->has_had_holder |= leader_lent_memory(l) > 0;
    if (is_urgent || reach_ns > 0) ask_for_holders(r, is_urgent, reach_ns);
    if (lists || is_settling) has_news |= recruit_keepers(r);
    const struct prospects p = prospects_of(r);
    const bool has_all = p.ready >= leader_spread(l)->forced || (!p.coming && !p.has_unasked);
    if (is_urgent && !lacks && has_all) {
        leader_settle(l);
        has_news = true;
    }
    if (lacks && !has_news) has_news = wait_or_fail(r);
    r->looked_ns = r->now_ns;
    if (has_news) return 0;
    return lacks || is_urgent || is_settling ? r->now_ns + LOOK_NS : r->listed_ns + LISTED_NS;
}

void recruiter_note_progress(struct recruiter *r)
{
    r->waited_ns = 0;
    r->has_said_why = false;
}
