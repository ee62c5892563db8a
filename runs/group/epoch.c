// The next epoch: who is in it, who decides, and whose vectors the next operation waits for. Any decider may propose
// it. group_job.h has the rules that a decider's vote follows.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/group/group_parts.h"

enum {
    SUSPECT_MS = 200,    // a member whose links have closed isn't waited for after that
    MEET_MS = 200,       // programs that begin together get their ranks together
    JOIN_MS = 500,       // interval between two epochs that only add programs ..
    JOIN_AGAIN = 4,      // .. doubled up to so many times while they begin the same operation again
    STAND_BY_MS = 1000,  // for the HELD of a decider that only fetches the result
    RECENT_MS = 15000,   // newcomers repeat their wish more often than that
    IDLE_MS = 60000,     // a group ends if no program comes
    FORGOT_MS = 2000,    // time for statements of the deciders that remember the epoch
    PAUSE_MS = 1000,     // nothing is held meanwhile, so that a proposal isn't overtaken by the next result
    TIMEOUT_MS = 2000,   // the least patience of a group without a timeout
    DEVIATIONS = 6,
    EPOCH_OPERATIONS = 1 << 30,  // a round has 32 bits for the number of an operation in its epoch
    STALLED_TIMES = 2,           // an operation that stands still for so many timeouts begins again ..
    AGAIN_MAX = 6,               // .. each time after twice as many, up to 2^6 times ..
    SLOW_LINE = 50,  // .. but its messages have time for lines of so many bytes a millisecond, if none is measured ..
    SAME_HOST = 20000,  // .. and between peers of one host
};

static bool is_gone(const struct group_job *g, const struct core_id *id)
{
    return chain_gone(g->job->chain, id);
}

// ---- timeouts ----

static int by_value(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return x < y ? -1 : x > y;
}

static uint32_t median(uint32_t *values, uint32_t count)
{
    qsort(values, count, sizeof *values, by_value);
    return values[count / 2];
}

uint32_t group_timeout_ms(const struct group_job *g)
{
    uint32_t times[GROUP_TIMES];
    const uint32_t count = g->time_count < GROUP_TIMES ? g->time_count : GROUP_TIMES;
    if (g->spec.timeout_ms) return g->spec.timeout_ms;
    if (!count) return TIMEOUT_MS;
    memcpy(times, g->times, sizeof times);
    const uint32_t middle = median(times, count);
    for (uint32_t i = 0; i < count; i++) times[i] = times[i] > middle ? times[i] - middle : middle - times[i];
    const uint64_t ms = middle + (uint64_t)DEVIATIONS * median(times, count);
    return ms < TIMEOUT_MS ? TIMEOUT_MS : ms < GROUP_TIMEOUT_MAX ? (uint32_t)ms : GROUP_TIMEOUT_MAX;
}

// ---- what calls for a new epoch ----

// No quorum remembers the last epoch.
static bool is_renumbered(const struct group_epoch *next)
{
    return next->last == next->height << 32;
}

// The result of the last operation that is here.
static uint64_t results_here(const struct group_job *g)
{
    const uint64_t last = g->at.operation - !g->at.result;
    return last > g->now.last ? last : g->now.last;
}

static bool remembers(const struct group_job *g, const struct group_member *m)
{
    const struct group_here *h = group_here_of(g, &m->of.id);
    return !m->program_count || !h || h->life <= m->life;
}

// Whether the deciders that are there and remember the epoch are no quorum, although those that are there are one.
static bool has_forgotten(struct group_job *g, uint64_t now_ms)
{
    uint32_t deciders = 0, there = 0, remember = 0;
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct group_member *m = &g->now.members[i];
        if (m->of.silent) continue;
        deciders++;
        if (is_gone(g, &m->of.id)) continue;
        there++;
        remember += remembers(g, m);
    }
    const uint32_t quorum = ledger_quorum(LEDGER_TRUSTED, deciders);
    if (!deciders || there < quorum || remember >= quorum) {
        g->forgot_ms = 0;
        return false;
    }
    if (!g->forgot_ms) g->forgot_ms = now_ms;
    if (now_ms >= g->forgot_ms + FORGOT_MS) return true;
    group_wake(g, g->forgot_ms + FORGOT_MS);
    return false;
}

// Members whose links have closed, and that haven't been heard of for a moment.
static void note_suspects(struct group_job *g, uint64_t now_ms)
{
    const struct job_options *o = g->job->options;
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct run_member *m = &g->now.members[i].of;
        uint64_t *since = &g->suspect_ms[m->slot];
        const bool missing = !id_equal(&m->id, group_self(g)) && o->state_of(o->context, &m->id) != GOSSIP_ALIVE;
        if (!missing)
            *since = 0;
        else if (!*since)
            *since = now_ms;
        if (missing && now_ms < *since + SUSPECT_MS) group_wake(g, *since + SUSPECT_MS);
    }
}

static uint32_t count_programs(const struct group_epoch *e, uint64_t slots)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < e->count; i++)
        if (slots & GROUP_SLOT(e->members[i].of.slot)) count += e->members[i].program_count;
    return count;
}

// True if the open operation lacks calls of living programs, and waits for them without limit.
static bool waits_for_calls(const struct group_job *g)
{
    const struct group_heard *h = &g->heard[g->at.operation % GROUP_OPEN];
    const uint64_t begun = h->operation == g->at.operation ? h->begun : 0;
    const uint64_t missing = group_waited(g, g->at.operation) & ~begun;
    return !g->at.result && missing && group_spec_waits(&g->spec, count_programs(&g->now, ~missing));
}

// Slots without which the open operation goes on, since they are missing or too slow.
static uint64_t late_members(struct group_job *g, uint64_t now_ms)
{
    const struct group_heard *h = &g->heard[g->at.operation % GROUP_OPEN];
    uint64_t late = 0;
    if (!g->at.since_ms || g->at.result || g->at.operation <= g->now.last || h->operation != g->at.operation) return 0;
    if (waits_for_calls(g)) return 0;
    const uint64_t timeout_ms = group_timeout_ms(g);
    const uint64_t awaited = g->awaited_ms && g->at.operation == g->now.last + 1 ? g->awaited : 0;
    const uint64_t missing = group_waited(g, g->at.operation) & ~h->begun;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        if (!(missing & GROUP_SLOT(slot))) continue;
        const uint64_t since_ms = g->spec.ranks ? 0 : g->suspect_ms[slot];  // a wrong guess would end such a group
        const uint64_t due_ms = (awaited & GROUP_SLOT(slot) ? g->awaited_ms : g->at.since_ms) + timeout_ms;
        if (now_ms < due_ms) group_wake(g, due_ms);
        if (now_ms >= due_ms || (since_ms && now_ms >= since_ms + SUSPECT_MS)) late |= GROUP_SLOT(slot);
    }
    return late;
}

uint64_t group_part_ms(const struct group_job *g, uint64_t unknown)
{
    const struct group_call *call = g->at.joined == STEP_DONE ? &g->at.head.call : &g->call;
    const uint64_t element = call->what == GROUP_REDUCE ? exchange_element_bytes(call->type) : 0;
    uint64_t slowest = UINT64_MAX;
    const struct core_hash *host = NULL;
    bool apart = false;
    for (uint32_t i = 0; i < g->now.count; i++) {
        const struct run_member *m = &g->now.members[i].of;
        if (!g->now.members[i].program_count) continue;  // a witness gets no data, and its host is unknown
        const uint64_t line = m->weight ? (uint64_t)m->weight * RUN_LINE_UNIT / 2 : unknown;
        if (!host) host = &m->host;
        apart |= !hash_equal(&m->host, host);
        if (line < slowest) slowest = line;
    }
    const uint64_t sum = element ? 2 * element * call->count : call->bytes;  // a sum's elements are wider
    const uint64_t bytes = (sum < GROUP_PART ? sum : GROUP_PART) * g->now.count + group_gather_unseen_bytes(g, call);
    return bytes / (apart ? slowest : SAME_HOST);
}

// This peer has held the result, and a decider that gave no vector hasn't. That one may be suspended.
// The next epoch makes the result count, and nothing is computed again.
static bool lacks_stand_by(const struct group_job *g)
{
    const uint64_t settled = group_waited(g, g->at.operation) | g->heard[g->at.operation % GROUP_OPEN].held;
    for (uint32_t i = 0; i < g->now.count && g->held == g->at.operation; i++) {
        const struct group_member *m = &g->now.members[i];
        if (!m->of.silent && m->program_count && !(settled & GROUP_SLOT(m->of.slot))) return true;
    }
    return false;
}

// A busy machine may take longer than any timeout for a member's vectors: patience doubles until the operation ends.
static bool is_stalled(struct group_job *g, uint64_t now_ms)
{
    if (!g->at.since_ms || g->at.operation <= g->now.last || waits_for_calls(g)) return false;
    const uint64_t moved_ms = g->at.moved_ms > g->at.since_ms ? g->at.moved_ms : g->at.since_ms;
    const uint64_t patience_ms = (uint64_t)STALLED_TIMES * group_timeout_ms(g)
                                 << (g->again < AGAIN_MAX ? g->again : AGAIN_MAX);
    const uint64_t due_ms = moved_ms + (lacks_stand_by(g) ? STAND_BY_MS : patience_ms + group_part_ms(g, SLOW_LINE));
    if (now_ms < due_ms) group_wake(g, due_ms);
    return now_ms >= due_ms;
}

// ---- its members ----

static bool has_program(const struct group_program *programs, uint32_t count, uint64_t number)
{
    for (uint32_t i = 0; i < count; i++)
        if (programs[i].number == number) return true;
    return false;
}

// What a proposal changes.
struct change {
    bool lost, left, forgot, restarted;  // a program; a decider; no quorum remembers; some decider doesn't
    bool moved;                          // a member has another site
    uint32_t newcomers;                  // programs without a rank
};

static void keep_programs(struct group_member *m, const struct group_here *h)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < m->program_count; i++)
        if (has_program(h->programs, h->program_count, m->programs[i].number)) m->programs[kept++] = m->programs[i];
    m->program_count = kept;
}

static void keep_member(struct group_job *g, const struct group_member *m, uint64_t late, struct group_epoch *next,
                        struct change *change)
{
    const struct group_here *known = group_here_of(g, &m->of.id), *h = known && known->life >= m->life ? known : NULL;
    struct group_member kept = *m;
    const bool gone = is_gone(g, &m->of.id) || (h && h->leaves), is_late = late & GROUP_SLOT(m->of.slot);
    kept.of.absent += is_late;
    if (!is_late && g->at.operation > g->now.last + 1) kept.of.absent = 0;
    change->left |= gone && (m->program_count || !m->of.silent);
    if (gone || kept.of.absent >= GROUP_MISSES) kept.program_count = 0;
    if (h) keep_programs(&kept, h);
    if (!kept.program_count) kept.of.absent = 0;  // its next programs begin anew
    change->lost |= kept.program_count < m->program_count;
    change->restarted |= !m->of.silent && !remembers(g, m);
    if (h) kept.life = h->life;
    if (h && h->heard_ms > g->decided_ms && kept.program_count && h->at.site != m->of.site) {
        kept.of.site = h->at.site;
        memcpy(kept.of.at, h->at.at, sizeof kept.of.at);
        change->moved = true;
    }
    kept.of.silent = gone || m->of.silent;
    if (kept.program_count || !kept.of.silent) next->members[next->count++] = kept;
}

static uint32_t free_slot(const struct group_epoch *e)
{
    uint32_t slot = 0;
    for (uint32_t i = 0; i < e->count && e->members[i].of.slot == slot; i++) slot++;
    return slot;
}

static struct group_member *insert_member(struct group_epoch *e, const struct group_member *m)
{
    uint32_t at = 0;
    if (e->count == RUN_MEMBERS_MAX) return NULL;
    while (at < e->count && e->members[at].of.slot < m->of.slot) at++;
    memmove(&e->members[at + 1], &e->members[at], (e->count++ - at) * sizeof *e->members);
    e->members[at] = *m;
    return &e->members[at];
}

static struct group_member *member_for(struct group_epoch *next, const struct group_here *h)
{
    struct group_member *m = (struct group_member *)(uintptr_t)group_epoch_find(next, &h->id);
    if (m) return m;
    struct group_member made = {.of = h->at, .life = h->life};
    made.of.id = h->id;
    made.of.silent = true;
    made.of.slot = free_slot(next);
    return insert_member(next, &made);
}

// Programs that want a rank get one, as far as there are any.
static void add_newcomers(const struct group_job *g, uint64_t now_ms, struct group_epoch *next, struct change *change)
{
    uint32_t size = group_epoch_size(next);
    const uint32_t most = g->spec.ranks ? g->spec.ranks : GROUP_RANKS_MAX;
    for (uint32_t i = 0; i < g->here_count; i++) {
        const struct group_here *h = &g->heres[i];
        const struct group_member *before = group_epoch_find(&g->now, &h->id);
        if (is_gone(g, &h->id) || h->leaves || now_ms > h->heard_ms + RECENT_MS) continue;
        for (uint32_t k = 0; k < h->program_count && size < most; k++) {
            // It keeps its rank, or has just lost it.
            if (before && has_program(before->programs, before->program_count, h->programs[k].number)) continue;
            struct group_member *m = member_for(next, h);
            if (!m) return;
            if (m->program_count == GROUP_PROGRAMS_MAX) break;
            m->programs[m->program_count++] = h->programs[k];
            size++;
            change->newcomers++;
        }
    }
}

// With `ranks` a program gets the rank that it wants, if that is free. Otherwise ranks follow the members' order.
static void give_ranks(const struct group_job *g, struct group_epoch *next)
{
    struct group_program *by_rank[GROUP_RANKS_MAX] = {0};
    uint32_t rank = 0;
    const uint32_t size = group_epoch_size(next);
    for (uint32_t i = 0; i < next->count; i++)
        for (uint32_t k = 0; k < next->members[i].program_count; k++) {
            struct group_program *p = &next->members[i].programs[k];
            const bool free = g->spec.ranks && p->rank < size && !by_rank[p->rank];
            if (free) by_rank[p->rank] = p;
        }
    for (uint32_t i = 0; i < next->count; i++)
        for (uint32_t k = 0; k < next->members[i].program_count; k++) {
            struct group_program *p = &next->members[i].programs[k];
            if (p->rank < size && by_rank[p->rank] == p) continue;
            while (by_rank[rank]) rank++;
            by_rank[rank] = p;
            p->rank = rank;
        }
}

// ---- its deciders ----

// A peer without programs in the group that votes, so that one of two deciders can go on without the other.
static void add_witness(const struct group_job *g, struct group_epoch *next, bool lasting)
{
    const struct job_options *o = g->job->options;
    struct core_id able[RUN_MEMBERS_MAX];
    const uint32_t count = o->alive_members(o->context, able, RUN_MEMBERS_MAX);
    for (uint32_t i = 0; i < count; i++) {
        const struct group_here *h = group_here_of(g, &able[i]);
        if (!group_spec_admits(&g->spec, &able[i])) continue;
        if (group_epoch_find(next, &able[i]) || is_gone(g, &able[i]) || (h && h->leaves)) continue;
        struct group_member m = {.of = {.id = able[i], .slot = free_slot(next)}};
        if (!lasting || !job_ephemeral(g->job, &able[i])) (void)insert_member(next, &m);
        return;
    }
}

static void drop_witnesses(struct group_epoch *next)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < next->count; i++)
        if (next->members[i].program_count) next->members[kept++] = next->members[i];
    next->count = kept;
}

// Up to seven members, ephemeral ones only if all are: those that decide already first. Of two, a third peer decides
// with them; where there is none, one of them decides alone (as runs/train/voters.h says).
static void choose_deciders(const struct group_job *g, struct group_epoch *next)
{
    struct group_member *chosen[GROUP_DECIDERS_MAX];
    uint32_t deciders = 0, members = 0, lasting = 0, witnesses = 0, fit = 0;
    for (const struct group_member *m = next->members; m < next->members + next->count; m++) {
        const bool lasts = !job_ephemeral(g->job, &m->of.id);
        *(m->program_count ? &members : &witnesses) += 1;
        *(m->program_count ? &lasting : &fit) += lasts;
    }
    if ((lasting ? lasting : members) != 2 || witnesses > 1 || (lasting && !fit)) drop_witnesses(next);
    for (uint32_t pass = 0; pass < 2; pass++)
        for (struct group_member *m = next->members; m < next->members + next->count; m++) {
            const bool decided = !m->of.silent;
            if (!m->program_count || decided != (pass == 0)) continue;
            m->of.silent = deciders == GROUP_DECIDERS_MAX || (lasting && job_ephemeral(g->job, &m->of.id));
            if (!m->of.silent) chosen[deciders++] = m;
        }
    if (deciders != 2) return;
    if (next->count == members) add_witness(g, next, lasting > 0);
    if (next->count > members) return;
    struct group_member *first = chosen[chosen[0] > chosen[1]], *second = chosen[chosen[0] < chosen[1]];
    const bool stays = group_epoch_find(&g->now, &second->of.id) && !group_epoch_find(&g->now, &first->of.id);
    (stays ? first : second)->of.silent = true;
}

// ---- proposing ----

// Somebody must be able to send the last decision to the others. The `late` members stay in it, as absent.
static void end(const struct group_job *g, struct group_epoch *next, enum group_error error, uint64_t late)
{
    next->state = RUN_DONE;
    next->error = error;
    next->waited = 0;
    next->count = 0;
    for (uint32_t i = 0; i < g->now.count; i++) {
        const bool is_late = late & GROUP_SLOT(g->now.members[i].of.slot);
        if (g->now.members[i].of.silent && !is_late) continue;
        next->members[next->count] = g->now.members[i];
        next->members[next->count].of.absent = is_late;
        next->members[next->count++].program_count = 0;
    }
    for (uint32_t i = 0; i < g->spec.decider_count && !g->now.height; i++)
        next->members[next->count++] = (struct group_member){.of = {.id = g->spec.deciders[i], .slot = i}};
}

// In a group with a timeout, the open operation waits for newcomers only if it has too few programs without them.
static uint64_t waited_for(const struct group_job *g, const struct group_epoch *next, uint64_t late)
{
    uint64_t set = 0;
    if (!g->spec.timeout_ms || group_epoch_size(&g->now) < g->spec.least) return group_epoch_programs(next);
    for (uint32_t i = 0; i < next->count; i++) {
        const struct group_member *m = &next->members[i], *before = group_epoch_find(&g->now, &m->of.id);
        if (m->program_count && before && before->program_count && !(late & GROUP_SLOT(m->of.slot)))
            set |= GROUP_SLOT(m->of.slot);
    }
    if (!set || next->error == GROUP_RESTARTED) return group_epoch_programs(next);
    if (count_programs(next, set) >= g->spec.least) return set;
    if (count_programs(next, ~late) >= g->spec.least) return group_epoch_programs(next) & ~late;
    return group_epoch_programs(next);
}

// When newcomers get their ranks; UINT64_MAX: there are none.
static uint64_t join_ms(struct group_job *g, const struct change *change, uint32_t size, uint64_t now_ms)
{
    const uint32_t before = group_epoch_size(&g->now);
    if (!change->newcomers || (g->spec.ranks && size < g->spec.ranks)) {
        g->newcomers_ms = 0;
        return UINT64_MAX;
    }
    if (!g->newcomers_ms) g->newcomers_ms = now_ms;
    const uint32_t again = g->at.operation > g->now.last + 1 ? 0 : g->again < JOIN_AGAIN ? g->again : JOIN_AGAIN;
    const uint64_t met_ms = g->newcomers_ms + MEET_MS, next_ms = g->decided_ms + ((uint64_t)JOIN_MS << again);
    const bool waits = before && before >= g->spec.least;
    return waits && next_ms > met_ms ? next_ms : met_ms;
}

// Every decider has had its turn without a decision, since the proposal's reason has gone. The rounds would go on, ever
// longer, and delay the next real change.
static bool is_abandoned(const struct group_job *g)
{
    uint32_t deciders = 0;
    for (uint32_t i = 0; i < g->now.count; i++) deciders += !g->now.members[i].of.silent;
    return deciders && chain_status(g->job->chain).round > deciders;
}

// A group that falls below `least` has an epoch of that size first. Members then take back their calls, which lack the
// vectors of newcomers on their own peers.
static bool admits_newcomers(const struct group_job *g, const struct group_epoch *next)
{
    const uint32_t kept = group_epoch_size(next);
    if (g->spec.ranks) return !g->now.height;
    return !kept || kept >= g->spec.least || group_epoch_size(&g->now) < g->spec.least;
}

// Makes the next epoch. False: the present one can go on.
static bool compose(struct group_job *g, uint64_t now_ms, struct group_epoch *next)
{
    struct change change = {0};
    enum run_state commanded;
    const uint64_t late = g->late | late_members(g, now_ms);
    const bool stalled = is_stalled(g, now_ms), forgotten = has_forgotten(g, now_ms);
    const bool full = g->now.height && g->at.operation > g->now.last + EPOCH_OPERATIONS;
    *next = (struct group_epoch){.height = g->now.height + 1, .last = results_here(g), .state = RUN_RUNNING};
    for (uint32_t i = 0; i < g->now.count; i++) keep_member(g, &g->now.members[i], late, next, &change);
    if (admits_newcomers(g, next)) add_newcomers(g, now_ms, next, &change);
    if (forgotten) {
        next->last = next->height << 32;
        next->error = GROUP_RESTARTED;
    }
    const uint32_t size = group_epoch_size(next);
    const uint64_t when_ms = join_ms(g, &change, size, now_ms);
    if (when_ms > now_ms && when_ms < UINT64_MAX) group_wake(g, when_ms);
    const bool cancelled = run_requests_state(&g->job->requests, RUN_RUNNING, &commanded) && commanded == RUN_CANCELLED;
    if (cancelled || g->yields) {
        end(g, next, g->yields ? GROUP_REFUSED : GROUP_MEMBER_LOST, 0);
        if (!g->yields) next->state = RUN_CANCELLED;
        return true;
    }
    const bool idle = !g->now.height && !size && now_ms >= g->decided_ms + IDLE_MS;  // its maker has gone
    if (idle || (g->now.height && (!size || (g->spec.ranks && (change.lost || late))))) {
        end(g, next, !idle && (g->spec.ranks || size) ? GROUP_MEMBER_LOST : GROUP_REFUSED, change.lost ? 0 : late);
        return true;
    }
    if (!g->now.height && !size) group_wake(g, g->decided_ms + IDLE_MS);
    if (!size || (now_ms < when_ms && !change.lost && !change.left && !change.restarted && !late && !stalled &&
                  !forgotten && !full && !g->frozen && !is_abandoned(g) && !change.moved))
        return false;
    choose_deciders(g, next);
    give_ranks(g, next);
    next->waited = waited_for(g, next, late);
    return true;
}

void group_epoch_propose(struct group_job *g, uint64_t now_ms, struct outbox *out)
{
    struct chain *chain = g->job->chain;
    const struct group_member *own = group_own(g);
    if (!chain_votes(chain, group_self(g))) return;
    note_suspects(g, now_ms);
    struct group_epoch next;
    const bool due = compose(g, now_ms, &next);
    const bool anew = due && is_renumbered(&next);
    const bool holds = !g->now.height || (own && own->program_count && (own->life == g->life || anew));
    if (due && holds) {
        uint8_t bytes[LEDGER_VALUE_LIMIT];
        struct writer w = writer_over(bytes, sizeof bytes);
        group_epoch_write(&w, &next);
        check(!w.overflowed);
        if (!chain_offered(chain)) g->paused_ms = now_ms + PAUSE_MS;
        chain_offer(chain, (struct slice){bytes, w.size}, now_ms, out);
    } else if (due || chain_status(chain).heard) {
        chain_pass(chain, now_ms, out);  // others know more: this peer's turn passes
    }
}

// ---- voting ----

bool group_epoch_follows(const struct group_job *g, const struct group_epoch *next)
{
    const struct group_epoch *now = &g->now;
    const bool renumbered = is_renumbered(next);
    if (next->height != now->height + 1 || (now->height && now->state != RUN_RUNNING)) return false;
    if (next->error == GROUP_RESTARTED && !renumbered) return false;
    for (uint32_t i = 0; i < next->count; i++)
        if (!group_spec_admits(&g->spec, &next->members[i].of.id)) return false;
    if (!now->height) return next->last == 0;
    // Programs check the members of a group with `ranks` once, before they trust its data.
    for (uint32_t i = 0; i < next->count && g->spec.ranks; i++) {
        const struct group_member *m = &next->members[i], *before = group_epoch_find(now, &m->of.id);
        if (m->program_count > (before ? before->program_count : 0)) return false;
    }
    return renumbered || (next->last >= now->last && next->last - now->last < UINT32_MAX);
}

// Does this peer have the beginning of a living member that the next epoch would do without?
static bool contradicts(const struct group_job *g, const struct group_epoch *next)
{
    const struct group_heard *h = &g->heard[(next->last + 1) % GROUP_OPEN];
    const uint64_t begun = h->operation == next->last + 1 ? h->begun & group_waited(g, h->operation) : 0;
    for (uint32_t i = 0; i < g->now.count && next->state == RUN_RUNNING; i++) {
        const struct group_member *m = &g->now.members[i], *after = group_epoch_find(next, &m->of.id);
        const struct group_here *here = group_here_of(g, &m->of.id);
        const bool wants = !here || (here->program_count && !here->leaves);
        if (!(begun & GROUP_SLOT(m->of.slot)) || is_gone(g, &m->of.id) || !wants) continue;
        if (!after || !(next->waited & GROUP_SLOT(after->of.slot))) return true;
    }
    return false;
}

enum consensus_validity group_epoch_judge(struct group_job *g, const struct group_epoch *next)
{
    const struct group_member *own = group_own(g);
    if (!g->now.height || (own && !own->program_count)) return CONSENSUS_VALID;
    g->paused_ms = g->job->now_ms + PAUSE_MS;
    if (is_renumbered(next)) {  // no quorum remembers the epoch
        if (!g->forgot_ms) return CONSENSUS_DOUBTED;
        g->frozen = true;
        return CONSENSUS_VALID;
    }
    // A quorum of the others can outvote this peer: then they hold nothing later than `last`, and never will.
    if (!own || own->life != g->life || g->held > next->last || contradicts(g, next)) return CONSENSUS_DOUBTED;
    if (results_here(g) < next->last) {
        g->wanted = next->last;
        return CONSENSUS_UNKNOWN;
    }
    g->frozen = true;
    return CONSENSUS_VALID;
}
