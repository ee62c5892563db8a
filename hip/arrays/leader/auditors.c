// The devices that a loop's audits (audits.h) know, the plans that give each share to another member, and the notes by
// which the peers learn an audit's outcome.
#include <stdlib.h>
#include <string.h>

#include "hip/arrays/leader/audits.h"
#include "hip/arrays/leader/audits_state.h"
#include "hip/arrays/leader/plan.h"
#include "core/check.h"

#define CALL_NS UINT64_C(30000000000)  // a quarter of the time after which a lender ends an idle holder

// ---- devices ----

bool leader_are_one_member(const struct leader *l, uint32_t device, uint32_t other)
{
    const struct leader_member *a = &l->audit->devices[device].member, *b = &l->audit->devices[other].member;
    return memcmp(a->id, b->id, sizeof a->id) == 0;
}

bool leader_add_device(struct leader *l, struct leader_rank *p)
{
    struct leader_audit *a = l->audit;
    for (p->device = 0; p->device < a->device_count; p->device++) {
        const struct leader_member *known = &a->devices[p->device].member;
        if (memcmp(known->id, p->member.id, sizeof known->id) == 0 && strcmp(known->device, p->member.device) == 0)
            return true;
    }
    struct audit_device *grown = realloc(a->devices, (a->device_count + 1) * sizeof *grown);
    if (!grown) return false;
    a->devices = grown;
    a->devices[a->device_count++] = (struct audit_device){.member = p->member};
    return true;
}

bool leader_has_outvoted(const struct leader *l, const uint8_t id[32])
{
    const struct leader_audit *a = l->audit;
    for (uint32_t k = 0; l->counts.verdicts && k < a->device_count; k++)
        if (a->devices[k].is_outvoted && memcmp(a->devices[k].member.id, id, 32) == 0) return true;
    return false;
}

const struct leader_member *leader_next_outvoted(const struct leader *l, uint32_t *index)
{
    while (*index < l->audit->device_count) {
        const struct audit_device *d = &l->audit->devices[(*index)++];
        if (d->is_outvoted) return &d->member;
    }
    return NULL;
}

void leader_screen_member(struct leader *l, const uint8_t id[32])
{
    l->audit->outvoted_holders += leader_has_outvoted(l, id);
}

void leader_bury_unaudited_work(struct leader *l)
{
    for (struct audit_device *d = l->audit->devices; d && d < l->audit->devices + l->audit->device_count; d++)
        d->is_buried |= d->has_unaudited_work;
}

static bool is_holder_of(const struct leader *l, uint32_t rank, uint32_t device)
{
    return leader_spread(l)->holders[rank].is_ready && l->ranks[rank].device == device;
}

// The loop returns to the original holders, and a dispute needs the auditors again.
void leader_keep_holders(struct leader *l)
{
    if (l->now_ns - l->audit->called_ns < CALL_NS) return;
    l->audit->called_ns = l->now_ns;
    for (struct leader_rank *p = l->ranks; p < l->ranks + l->rank_count; p++)
        if (p->state == RANK_READY && !p->keeps && !p->is_listed)
            leader_tell(l, p, (struct array_message){.type = MESSAGE_MARK});
}

// ---- notes ----

// Both peers of the holder's channel read the note. Its PONG follows that, and so is the receipt.
void leader_tell_outcome(struct leader *l, uint32_t device, enum warm_audit outcome)
{
    uint8_t bytes[9];
    struct writer w = writer_over(bytes, sizeof bytes);
    uint32_t rank = 0;
    while (rank < l->rank_count && !is_holder_of(l, rank, device)) rank++;
    if (rank == l->rank_count) return;
    struct leader_rank *p = &l->ranks[rank];
    write_u64(&w, l->counts.launches);
    write_u8(&w, (uint8_t)outcome);
    array_stream_frame(&p->out, WARM_NOTE, (struct slice){bytes, w.size});
    leader_ping(l, p, (struct slice){0});
    p->receipt = p->pings;
    if (!p->is_listed) leader_tell(l, p, (struct array_message){.type = MESSAGE_MARK});
}

static bool owes_receipt(const struct leader_rank *p)
{
    return p->state == RANK_READY && p->pongs < p->receipt;
}

bool leader_awaits_receipt(const struct leader *l)
{
    for (uint32_t rank = 0; rank < l->rank_count; rank++)
        if (owes_receipt(&l->ranks[rank])) return true;
    return false;
}

bool leader_dismiss_outvoted(struct leader *l)
{
    l->audit->outvoted_holders = 0;
    for (struct leader_rank *p = l->ranks; p < l->ranks + l->rank_count; p++) {
        const bool has_channel = p->state != RANK_FREE && p->state != RANK_DISMISSED;
        if (!has_channel || !leader_has_outvoted(l, p->member.id)) continue;
        if (p->keeps)
            p->full_until_ns = UINT64_MAX;  // it may still have pieces of the base
        else if (owes_receipt(p))
            l->audit->outvoted_holders++;
        else
            leader_dismiss(l, p, "was outvoted");
    }
    return !l->audit->outvoted_holders;
}

// ---- plans ----

uint32_t leader_auditors_needed(const struct leader *l)
{
    return l->audit->original.plan.count;
}

bool leader_plan_as(const struct leader *l, const struct audit_run *run, struct spread_plan *plan)
{
    bool is_taken[WARM_RANKS_MAX] = {0};
    *plan = run->plan;
    for (uint32_t place = 0; place < plan->count; place++) {
        uint32_t rank = 0;
        while (rank < l->rank_count && (is_taken[rank] || !is_holder_of(l, rank, run->devices[place]))) rank++;
        if (rank == l->rank_count) return false;
        is_taken[rank] = true;
        plan->holders[place] = (uint16_t)rank;
    }
    return spread_fits(leader_spread(l), plan, l->audit->original.peak_bytes);
}

// A matching of places with holders that are ready.
struct matching {
    const struct leader *l;
    const struct audit_run *const *avoided;
    int only_place;
    struct spread_plan *plan;
    uint32_t count;
    uint16_t ranks[WARM_RANKS_MAX];  // the fastest first
    int16_t places[WARM_RANKS_MAX];  // by rank; -1: it has none
};

static bool may_take(const struct matching *m, uint32_t place, uint32_t rank)
{
    const struct leader *l = m->l;
    const double bytes = spread_share(m->plan, place) * (double)l->audit->original.peak_bytes;
    const bool must_move = m->only_place < 0 || (uint32_t)m->only_place == place;
    for (const struct audit_run *const *run = m->avoided; must_move && *run; run++)
        if (leader_are_one_member(l, (*run)->devices[place], l->ranks[rank].device)) return false;
    if (l->audit->original.excludes_gpus && leader_spread(l)->holders[rank].has_gpu && !l->audit->dispute) return false;
    return bytes <= (double)leader_spread(l)->holders[rank].memory + 1;
}

// Searches by breadth for a chain of places, each of which takes the next one's holder, and the last a free one.
static bool find_holder(struct matching *m, uint32_t first)
{
    uint16_t queue[ARRAY_HOLDERS_MAX] = {(uint16_t)first};
    int16_t takers[WARM_RANKS_MAX];  // by rank; -1: the search hasn't reached it
    memset(takers, -1, sizeof takers);
    for (uint32_t next = 0, end = 1; next < end; next++) {
        for (const uint16_t *rank = m->ranks; rank < m->ranks + m->count; rank++) {
            if (takers[*rank] >= 0 || !may_take(m, queue[next], *rank)) continue;
            takers[*rank] = (int16_t)queue[next];
            if (m->places[*rank] >= 0) {
                queue[end++] = (uint16_t)m->places[*rank];
                continue;
            }
            for (uint16_t taken = *rank;;) {
                const int16_t place = m->places[taken] = takers[taken];
                const uint16_t freed = m->plan->holders[place];
                m->plan->holders[place] = taken;
                if ((uint32_t)place == first) return true;
                taken = freed;
            }
        }
    }
    return false;
}

static void list_ready_holders(struct matching *m)
{
    const struct spread *s = leader_spread(m->l);
    for (uint32_t rank = 0; rank < s->count; rank++) {
        if (!s->holders[rank].is_ready) continue;
        uint32_t at = m->count++;
        for (; at && s->holders[m->ranks[at - 1]].speed < s->holders[rank].speed; at--) m->ranks[at] = m->ranks[at - 1];
        m->ranks[at] = (uint16_t)rank;
    }
}

// The largest shares choose first, and so get the fastest holders.
static bool match_shares(struct matching *m)
{
    bool is_matched[ARRAY_HOLDERS_MAX] = {0};
    memset(m->places, -1, sizeof m->places);
    list_ready_holders(m);
    for (uint32_t done = 0; done < m->plan->count; done++) {
        uint32_t largest = 0;
        while (is_matched[largest]) largest++;
        for (uint32_t place = largest; place < m->plan->count; place++)
            if (!is_matched[place] && spread_share(m->plan, place) > spread_share(m->plan, largest)) largest = place;
        if (!find_holder(m, largest)) return false;
        is_matched[largest] = true;
    }
    return true;
}

static bool has_member(const struct leader *l, const struct audit_run *run, uint32_t device)
{
    for (uint32_t place = 0; place < run->plan.count; place++)
        if (leader_are_one_member(l, run->devices[place], device)) return true;
    return false;
}

// Any shares, on members that have taken no part.
static bool plan_outsiders(struct leader *l, const struct audit_run *const *avoided, struct spread_plan *plan)
{
    bool is_excluded[WARM_RANKS_MAX] = {0};
    for (uint32_t rank = 0; rank < l->rank_count; rank++)
        for (const struct audit_run *const *run = avoided; leader_spread(l)->holders[rank].is_ready && *run; run++)
            is_excluded[rank] |= has_member(l, *run, l->ranks[rank].device);
    return leader_plan_without(l, is_excluded, l->audit->original.peak_bytes, plan);
}

bool leader_have_same_shares(const struct spread_plan *a, const struct spread_plan *b)
{
    bool are_same = a->count == b->count;
    for (uint32_t place = 0; are_same && place < a->count; place++) are_same = a->ends[place] == b->ends[place];
    return are_same;
}

bool leader_plan_auditors(struct leader *l, const struct audit_run *const *avoided, int only_place,
                          struct spread_plan *plan)
{
    struct matching m = {.l = l, .avoided = avoided, .only_place = only_place, .plan = plan};
    *plan = avoided[0]->plan;
    check(plan->count > 0);
    const bool has_shares = !avoided[1] || leader_have_same_shares(plan, &avoided[1]->plan);
    return (has_shares && match_shares(&m)) || plan_outsiders(l, avoided, plan);
}
