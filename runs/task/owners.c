// Owners of a program's parts (schedule.h): they tell each worker where to begin, so that short parts need no messages.
//
// Rendezvous hashing among the workers determines a part's owner. In tasks with many parts, neighbours have the same
// owner, so that little is hashed and their results are sent together. A peer runs its own waiting parts in ascending
// order. When a slot finds none, it steals some from the worker with the most, starting at the other end, and announces
// that. If the last parts are short (task_spec), no peer begins one of them while longer parts wait.
//
//   HELPS   u32 first part | u32 count
//
// If two peers have to run each part, its copies have different owners.
#include <string.h>

#include "runs/task/builtin.h"
#include "runs/task/queue_parts.h"
#include "runs/task/schedule.h"

enum {
    TURN_MS = 20,    // delay between two peers that would help with the same part, ..
    TURN_CROWD = 4,  // .. plus a millisecond for so many workers, since with more workers broadcasts take longer
    TURNS_ALONE = 8,
    HELPERS = 4,      // approximate number of peers that help one worker at the same time
    CROSS_MS = 1000,  // time in which their announcements may cross
};

// ---- owners ----

// Spreads well enough, and costs nothing: SplitMix64 (Steele, Lea and Flood 2014).
static uint64_t score(const struct task_worker *w, uint32_t number)
{
    uint64_t x;
    memcpy(&x, w->id.bytes, sizeof x);
    x += (number + UINT64_C(1)) * UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

// The worker that runs or ran `other`, or is to; TASK_NOBODY: none.
static uint32_t worker_of_other_copy(const struct task_job *m, uint32_t part, uint32_t other)
{
    if (m->run_by[other] != TASK_NOBODY) return m->run_by[other];
    if (m->parts[other].helper != TASK_NOBODY) return m->parts[other].helper;
    return other < part ? m->parts[other].owner : TASK_NOBODY;  // lower numbers have been distributed before
}

bool task_runs_other_copy(const struct task_job *m, uint32_t part, uint32_t worker)
{
    for (uint32_t other = task_next_copy(m, part); other != part; other = task_next_copy(m, other))
        if (worker_of_other_copy(m, part, other) == worker) return true;
    return false;
}

// The worker with the highest score among those that are fittest for the part's next try.
static uint16_t owner_of(const struct task_job *m, uint32_t part)
{
    uint32_t best = TASK_NOBODY, best_rank = UINT32_MAX;
    uint64_t highest = 0;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        if (!task_worker_is_usable(&m->workers[i]) || task_worker_refuses(&m->workers[i], part)) continue;
        if (task_runs_other_copy(m, part, i)) continue;
        const uint32_t rank = m->parts[part].tried ? task_retry_rank(m, part, i) : TASK_NEVER_FAILED;
        const uint64_t s = score(&m->workers[i], m->queue ? part : task_block_of(m, part));
        if (rank > best_rank || (rank == best_rank && s < highest)) continue;
        highest = s;
        best_rank = rank;
        best = i;
    }
    return (uint16_t)best;
}

// Updates only what changed: new workers may take over blocks, and blocks of lost workers are distributed again.
static void share_blocks(struct task_job *m)
{
    for (uint32_t i = 0; i < m->worker_count; i++) {
        struct task_worker *w = &m->workers[i];
        const bool shares = w->alive && w->slots, comes = shares && !w->shares;
        w->shares = shares;
        for (uint32_t b = 0; b < m->block_count && comes; b++) {
            const uint64_t s = score(w, b);
            if (m->blocks[b].owner == TASK_NOBODY || s > m->blocks[b].score)
                m->blocks[b] = (struct task_block){s, (uint16_t)i};
        }
    }
    for (uint32_t b = 0; b < m->block_count; b++) {
        struct task_block *block = &m->blocks[b];
        if (block->owner == TASK_NOBODY || m->workers[block->owner].shares) continue;
        block->owner = TASK_NOBODY;
        for (uint32_t i = 0; i < m->worker_count; i++) {
            const uint64_t s = m->workers[i].shares ? score(&m->workers[i], b) : 0;
            if (m->workers[i].shares && (block->owner == TASK_NOBODY || s > block->score))
                *block = (struct task_block){s, (uint16_t)i};
        }
    }
}

void task_part_waits(struct task_job *m, uint32_t part)
{
    const uint16_t owner = m->parts[part].owner;
    m->seek_ms = 0;
    if (m->queue) m->queue->rows[part].waits_ms = m->job->now_ms;
    if (owner == TASK_NOBODY) return;
    m->workers[owner].gained_ms = m->job->now_ms;
    if (owner == m->self && part < m->own_from) m->own_from = part;
}

static void assign_part(struct task_job *m, uint32_t part, uint16_t owner)
{
    m->parts[part].owner = owner;
    task_part_waits(m, part);
}

void task_reassign(struct task_job *m, uint32_t part, uint8_t tried)
{
    m->parts[part].tried = tried;
    m->parts[part].helper = TASK_NOBODY;
    assign_part(m, part, m->batches && part < m->spec.parts ? TASK_NOBODY : owner_of(m, part));
}

// This worker is running a part, or ran it: from now on others own its other copies.
static void give_copies_away(struct task_job *m, uint32_t part, uint32_t worker)
{
    for (uint32_t other = task_next_copy(m, part); other != part; other = task_next_copy(m, other))
        if (task_open(m, other) && m->parts[other].owner == worker) task_reassign(m, other, m->parts[other].tried);
}

void task_note_worker(struct task_job *m, uint32_t part, const struct core_id *worker)
{
    if (!m->run_by) return;
    // An unknown worker's result may replace one of this peer, which may then run another copy.
    const struct task_worker *w = task_worker_find(m, worker);
    m->run_by[part] = w ? (uint16_t)(w - m->workers) : TASK_NOBODY;
    if (w) give_copies_away(m, part, m->run_by[part]);
}

// For parts that were decided before this peer heard of their workers.
static void find_who_did(struct task_job *m)
{
    for (uint32_t p = 0; m->run_by && p < m->copy_count; p++) {
        if (!m->parts[p].report || m->run_by[p] != TASK_NOBODY) continue;
        const struct task_part_result result = task_result_at(m->parts[p].report, m->parts[p].at, p);
        task_note_worker(m, p, &result.worker);
    }
}

static void share_out(struct task_job *m, uint64_t now_ms)
{
    m->own_from = m->first_open;
    for (uint32_t i = 0; i < m->worker_count; i++) m->workers[i].gained_ms = now_ms;
    const bool has_blocks = m->spec.replicas < 2 && !m->queue && !m->batches;
    if (has_blocks) share_blocks(m);
    const uint32_t first =
        m->batches ? m->spec.parts : m->first_open;  // pace.c needs only the owners of further copies
    for (uint32_t p = task_next_open(m, first); p < m->copy_count; p = task_next_open(m, p + 1)) {
        struct task_part_state *part = &m->parts[p];
        const uint16_t before = part->owner;
        if (part->helper != TASK_NOBODY && task_worker_is_usable(&m->workers[part->helper]))
            part->owner = part->helper;
        else if (!has_blocks || part->tried || p >= m->spec.parts)
            part->owner = owner_of(m, p);
        else
            part->owner = m->blocks[task_block_of(m, p)].owner;
        if (m->queue && part->owner != before) task_part_waits(m, p);
    }
}

void task_owners_update(struct task_job *m, uint64_t now_ms)
{
    if (m->unshared) find_who_did(m);
    if (m->unshared) share_out(m, now_ms);
    m->unshared = false;
}

// ---- stealing ----

// The worker takes those of these parts that have no result yet. Parts that this peer has `kept` stay its own.
static void help(struct task_job *m, uint32_t first, uint32_t count, const struct task_worker *w, uint32_t kept)
{
    for (uint32_t p = first; p < first + count; p++) {
        if (!task_open(m, p) || (kept != TASK_NOBODY && m->parts[p].helper == kept)) continue;
        m->parts[p].helper = (uint16_t)(w - m->workers);
        assign_part(m, p, m->parts[p].helper);
        give_copies_away(m, p, m->parts[p].helper);
    }
}

// If two workers take the same part before they hear of each other, both would leave it to the other: therefore the
// lower id keeps it.
void task_helps_word(struct task_job *m, const struct core_id *author, struct slice body, uint64_t now_ms)
{
    struct reader r = reader_over(body.data, body.size);
    const uint32_t first = read_u32(&r), count = read_u32(&r);
    const struct task_worker *w = task_worker_find(m, author), *self = task_self(m);
    if (r.failed || first >= m->copy_count || count > m->copy_count - first || !w || m->batches) return;
    const bool keeps = self && now_ms < m->helped_ms + CROSS_MS && id_compare(&self->id, author) < 0;
    help(m, first, count, w, keeps ? (uint32_t)(self - m->workers) : TASK_NOBODY);
}

// With many workers most are busy, so the later ones share positions, more and more of them.
uint32_t task_turn_of(const struct task_job *m, uint32_t part)
{
    const uint64_t own = score(task_self(m), part);
    uint32_t before = 0, turn = 0;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[i];
        if (task_worker_refuses(w, part)) continue;
        before += task_worker_is_usable(w) && i != m->parts[part].owner && score(w, part) > own;
    }
    for (; before > TURNS_ALONE; before /= 2) turn++;
    return before + turn;
}

uint64_t task_turn_ms(const struct task_job *m)
{
    return TURN_MS + m->worker_count / TURN_CROWD;
}

// The worker's recent results fade to none in twice the time that news takes.
uint32_t task_recent_results(const struct task_job *m, const struct task_worker *w, uint64_t now_ms)
{
    const uint64_t fades_ms = 2 * task_news_ms(m), past_ms = now_ms - w->results_ms;
    return past_ms < fades_ms ? (uint32_t)((w->results * (fades_ms - past_ms) + fades_ms / 2) / fades_ms) : 0;
}

void task_worker_reported(struct task_job *m, struct task_worker *w, uint32_t results, uint64_t now_ms)
{
    w->results = task_recent_results(m, w, now_ms) + results;
    w->results_ms = now_ms;
}

// The number of its waiting parts that the worker can't have begun unheard: it begins one for each that ends, and fills
// its slots when it gains parts.
static uint32_t spare_parts(const struct task_job *m, const struct task_worker *w, uint64_t now_ms)
{
    const uint32_t unheard =
        task_recent_results(m, w, now_ms) + (now_ms < w->gained_ms + task_news_ms(m) ? w->slots : 0);
    return w->waiting > unheard ? w->waiting - unheard : 0;
}

// Selects one of the workers with the most spare parts below `end`; NULL: none. If several have about as many, each
// helper chooses its own, so that not all helpers take the same parts. `waits` is set if any such part waits.
static const struct task_worker *whom_to_help(struct task_job *m, uint32_t end, uint64_t now_ms, bool *waits)
{
    const struct task_worker *whom = NULL;
    uint32_t most = 0;
    uint64_t highest = 0;
    for (uint32_t i = 0; i < m->worker_count; i++) m->workers[i].waiting = 0;
    for (uint32_t p = task_next_open(m, m->first_open); p < end; p = task_next_open(m, p + 1))
        if (m->parts[p].owner != TASK_NOBODY && task_is_waiting(m, p)) m->workers[m->parts[p].owner].waiting++;
    for (const struct task_worker *w = m->workers; w && w < m->workers + m->worker_count; w++) {
        if (!w->waiting) continue;
        *waits = true;
        if (spare_parts(m, w, now_ms) > most) most = spare_parts(m, w, now_ms);
    }
    for (uint32_t i = 0; i < m->worker_count && most; i++) {
        const struct task_worker *w = &m->workers[i];
        if (!w->waiting || spare_parts(m, w, now_ms) <= most / 2 || score(task_self(m), i) < highest) continue;
        highest = score(task_self(m), i);
        whom = w;
    }
    return whom;
}

static bool waits_for(const struct task_job *m, uint32_t part, const struct task_worker *w)
{
    return m->parts[part].owner == w - m->workers && task_is_waiting(m, part);
}

void task_steal(struct task_job *m, uint32_t first, uint32_t count, uint64_t now_ms, struct outbox *out)
{
    uint8_t body[8];
    struct writer w = writer_over(body, sizeof body);
    write_u32(&w, first);
    write_u32(&w, count);
    task_broadcast(m, TASK_STATEMENT_HELPS, (struct slice){body, w.size}, out);
    m->helped_ms = now_ms;
    help(m, first, count, task_self(m), TASK_NOBODY);
}

// Makes some of another worker's last parts this peer's own, and returns the first; UINT32_MAX: none now. Their
// position depends on this peer's id, so that two helpers don't take the same parts. They are neighbours, and few
// enough to leave some for other helpers.
static uint32_t steal(struct task_job *m, uint32_t end, uint64_t now_ms, bool *waits, struct outbox *out)
{
    const struct task_worker *self = task_self(m), *whom = whom_to_help(m, end, now_ms, waits);
    if (!whom) {
        if (*waits) m->idle_ms = 0;
        return UINT32_MAX;
    }
    const uint32_t left = spare_parts(m, whom, now_ms);
    const uint32_t helpers = 2 * (m->worker_count < HELPERS ? m->worker_count : HELPERS), share = left / helpers;
    uint32_t passed, at = m->first_open, count = 1;
    memcpy(&passed, self->id.bytes, sizeof passed);
    passed = share ? passed % helpers * share : passed % ((left + 1) / 2);  // its owner is about to begin the first one
    for (uint32_t before = whom->waiting - passed; before > 0; at++) {
        at = task_next_open(m, at);
        before -= waits_for(m, at, whom);
    }
    at--;
    // The last parts aren't enough for all helpers: they take them one after the other.
    if (!m->idle_ms) m->idle_ms = now_ms;
    if (!share && now_ms < m->idle_ms + task_turn_ms(m) * task_turn_of(m, at)) return UINT32_MAX;
    for (; count < share && at > m->first_open && waits_for(m, at - 1, whom); at--) count++;

    task_steal(m, at, count, now_ms, out);
    return at;
}

// ---- choosing a part ----

// Audits and third copies go first, since results wait for them.
static uint32_t next_own(struct task_job *m)
{
    for (uint32_t p = task_next_open(m, m->spec.parts); p < m->copy_count; p = task_next_open(m, p + 1))
        if (waits_for(m, p, task_self(m))) return p;
    const bool starts_over = m->spec.replicas > 1 || m->own_from < m->first_open;
    uint32_t p = task_next_open(m, starts_over ? m->first_open : m->own_from);
    while (p < m->spec.parts && !waits_for(m, p, task_self(m))) p = task_next_open(m, p + 1);
    m->own_from = p;
    return p < m->spec.parts ? p : UINT32_MAX;
}

// Parts without output are run in groups.
static uint32_t count_neighbours(const struct task_job *m, uint32_t part)
{
    const bool nothing = task_builtin_of(m->spec.program) == TASK_BUILTIN_NOTHING;
    const uint32_t most = nothing && !m->run_by && !m->reduction && !m->leases ? TASK_NEIGHBOURS : 1;
    uint32_t count = 1;
    while (count < most && part + count < m->spec.parts && m->parts[part + count].tried == m->parts[part].tried &&
           waits_for(m, part + count, task_self(m)))
        count++;
    return count;
}

// For a slot without an own part, or with only a short one: long parts of others go before that.
static uint32_t find_for_slot(struct task_job *m, uint32_t own, uint64_t now_ms, bool *waits, struct outbox *out)
{
    const uint32_t part = m->spec.short_from ? steal(m, m->spec.short_from, now_ms, waits, out) : UINT32_MAX;
    if (*waits) return part;
    return own != UINT32_MAX ? own : steal(m, m->copy_count, now_ms, waits, out);
}

bool task_choose_part(struct task_job *m, bool has_slot, uint64_t now_ms, struct task_attempt *a, struct outbox *out)
{
    uint32_t part = next_own(m);
    const bool is_short = m->spec.short_from && part >= m->spec.short_from && part < m->spec.parts;
    if (part == UINT32_MAX || is_short) {
        bool waits = false;
        if (!has_slot) return false;
        if (part == UINT32_MAX && now_ms < m->seek_ms) {
            task_wake(m, m->seek_ms);
            return false;
        }
        part = find_for_slot(m, part, now_ms, &waits, out);
        if (part == UINT32_MAX) {
            if (!waits) m->idle_ms = 0;
            if (!waits && task_find_straggler(m, 0, 1, now_ms, a)) return true;
            m->seek_ms = now_ms + task_turn_ms(m);
            if (waits) task_wake(m, m->seek_ms);
            return false;
        }
    }
    m->idle_ms = 0;
    a->part = part;
    a->count = count_neighbours(m, part);
    return true;
}
