#include "sched/gang_shares.h"

#include <sys/param.h>

#include "core/check.h"

enum { DOUBLINGS_MAX = 20 };

enum purpose { TO_TAKE, TO_RESERVE };

// The number of candidates that can give so many units.
struct supply {
    uint32_t hosts[GANG_SHARE_MAX + 1];
};

static struct gang_room present_room(const struct gang_candidate *c)
{
    const bool has_answered = c->answer == GANG_FREE || c->answer == GANG_BUSY;
    return has_answered ? c->room : (struct gang_room){0};
}

// A job without GPUs has one unit on each host.
static uint32_t count_units(const struct gang_leader *l, uint32_t hosts)
{
    return l->shape.gpus ? l->shape.gpus : hosts;
}

// Can exactly so many hosts give these units, and each at least one?
static bool can_supply(const struct supply *s, uint32_t hosts, uint32_t units)
{
    uint32_t sum = 0;
    for (uint32_t size = GANG_SHARE_MAX; size > 0; size--) {
        const uint32_t taken = MIN(hosts, s->hosts[size]);
        hosts -= taken;
        sum += taken * size;
    }
    return !hosts && sum >= units;
}

// The largest share in the most even division among so many idle hosts; 0: there is none.
static uint32_t find_share_limit(const struct gang_leader *l, uint32_t hosts)
{
    for (uint32_t limit = howmany(count_units(l, hosts), hosts); limit <= GANG_SHARE_MAX; limit++) {
        struct supply s = {0};
        for (uint32_t i = 0; i < l->shape.candidates; i++) s.hosts[MIN(l->candidates[i].room.suitable, limit)]++;
        if (can_supply(&s, hosts, count_units(l, hosts))) return limit;
    }
    return 0;
}

static bool is_preferred(const struct gang_candidate *a, const struct gang_candidate *b, uint32_t limit)
{
    const uint32_t free_a = MIN(present_room(a).free, limit), free_b = MIN(present_room(b).free, limit);
    if ((free_a == limit) != (free_b == limit)) return free_a == limit;
    if (a->setbacks != b->setbacks) return a->setbacks < b->setbacks;
    return free_a > free_b;
}

static void sort_candidates(const struct gang_leader *l, uint32_t limit, uint32_t order[GANG_CANDIDATES_MAX])
{
    for (uint32_t i = 0; i < l->shape.candidates; i++) {
        uint32_t at = i;
        for (; at && is_preferred(&l->candidates[i], &l->candidates[order[at - 1]], limit); at--)
            order[at] = order[at - 1];
        order[at] = i;
    }
}

static void clear_shares(struct gang_leader *l)
{
    for (uint32_t i = 0; i < l->shape.candidates; i++) l->candidates[i].share = 0;
}

// False: so many hosts can't give the units, and the shares stay as they were.
static bool divide_among(struct gang_leader *l, uint32_t hosts, enum purpose purpose)
{
    const uint32_t limit = find_share_limit(l, hosts);
    uint32_t offered[GANG_CANDIDATES_MAX] = {0}, order[GANG_CANDIDATES_MAX] = {0};
    struct supply rest = {0};
    for (uint32_t i = 0; i < l->shape.candidates; i++) {
        const struct gang_room room = present_room(&l->candidates[i]);
        offered[i] = MIN(purpose == TO_TAKE ? room.free : room.reachable, limit);
        rest.hosts[offered[i]]++;
    }
    if (!can_supply(&rest, hosts, count_units(l, hosts))) return false;

    // A candidate is chosen if those behind it can give the rest.
    uint32_t chosen = 0, lacking = count_units(l, hosts);
    sort_candidates(l, limit, order);
    for (uint32_t i = 0; i < l->shape.candidates && chosen < hosts; i++) {
        const uint32_t units = offered[order[i]], then_lacking = lacking - MIN(units, lacking);
        rest.hosts[units]--;
        if (!units || !can_supply(&rest, hosts - chosen - 1, then_lacking)) continue;
        order[chosen++] = order[i];
        lacking = then_lacking;
    }
    check(chosen == hosts && !lacking);

    clear_shares(l);
    for (uint32_t i = 0, dealt = 0; dealt < count_units(l, hosts); i = (i + 1) % hosts) {
        if (l->candidates[order[i]].share == offered[order[i]]) continue;
        l->candidates[order[i]].share++;
        dealt++;
    }
    return true;
}

static bool divide(struct gang_leader *l, enum purpose purpose)
{
    const bool wants_most = !l->shape.gpus && purpose == TO_TAKE;
    for (uint32_t hosts = l->shape.most; wants_most && hosts > l->shape.least; hosts--)
        if (divide_among(l, hosts, purpose)) return true;
    for (uint32_t hosts = l->shape.least; hosts <= MIN(l->shape.most, count_units(l, l->shape.least)); hosts++)
        if (divide_among(l, hosts, purpose)) return true;
    return false;
}

// False: the job has no reservation, or has given it up.
static bool keep_reservation(struct gang_leader *l, uint64_t now_ms)
{
    uint32_t reserved = 0, gained = 0;
    for (const struct gang_candidate *c = l->candidates; c < l->candidates + l->shape.candidates; c++) {
        if (c->answer != GANG_UNANSWERED && present_room(c).reachable < c->share) return false;
        reserved += c->share;
        gained += MIN(present_room(c).free, c->share);
    }
    check(!reserved || !l->shape.gpus || reserved == l->shape.gpus);
    if (reserved != count_units(l, l->shape.least)) return false;
    if (gained > l->reservation.gained) {
        l->reservation.gained = gained;
        l->reservation.since_ms = now_ms;
    }
    const uint64_t patience_ms = (uint64_t)GANG_RESERVATION_MS << MIN(l->reservation.moves, DOUBLINGS_MAX);
    if (now_ms < l->reservation.since_ms + patience_ms) return true;

    for (struct gang_candidate *c = l->candidates; c < l->candidates + l->shape.candidates; c++)
        c->setbacks += present_room(c).free < c->share;
    l->reservation.moves++;
    return false;
}

bool gang_shares_plan(struct gang_leader *l, uint64_t now_ms)
{
    check(l->shape.takes_turns && l->phase == GANG_QUEUED);
    if (divide(l, TO_TAKE)) return true;
    if (keep_reservation(l, now_ms)) return false;
    if (!divide(l, TO_RESERVE)) clear_shares(l);
    l->reservation.gained = 0;
    l->reservation.since_ms = now_ms;
    return false;
}

void gang_shares_request(const struct gang_leader *l, uint32_t candidate, struct gang_request *r)
{
    const uint32_t share = l->candidates[candidate].share;
    const uint32_t units = share ? share : MIN(howmany(count_units(l, l->shape.least), l->shape.least), GANG_SHARE_MAX);
    r->takes_turns = true;
    r->card_count = l->shape.gpus ? units : 0;
    r->reserves = share > 0;
    r->suffices = l->phase == GANG_QUEUED && units == count_units(l, l->shape.least);
}
