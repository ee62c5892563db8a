// Distribution of a task's parts. Each peer computes it alone from what the workers lend: nobody assigns parts.
//
// Rendezvous hashing among the workers determines a part's owner; each failure passes the part on to the next one. In
// tasks with many parts, neighbours have the same owner, so that little is hashed and their results are sent together.
// A peer runs its own parts in ascending order. When it has none left, it takes some from the worker with the most
// left, starting at the other end, and announces that (HELPS). At last, if no results have come for long, it repeats a
// part that another peer must be running: that peer is slow, or lost. Peers that know different members may run a part
// twice; one result counts (task_job.c).
//
// If the last parts are short (task_spec), no peer begins one of them while another peer still has longer parts
// waiting.
//
// If two peers have to run each part, its copies have different owners, and no peer takes a part whose copy it ran.
//
// A kernel's parts have no owners: pace.c chooses them.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/text.h"
#include "jobs/task/builtin.h"
#include "jobs/task/task_parts.h"

enum {
    ALIVE_MS = 250,         // interval of checks which workers are present
    OFFER_SOON_MS = 50,     // delay until a new worker is told about the others, ..
    OFFER_FRESH_MS = 1000,  // .. unless this peer's offer was sent within this time
    OFFER_MS = 5000,        // first interval for repeating a peer's offer, ..
    OFFER_MOST_MS = 80000,  // .. which doubles up to this
    START_MS = 50,          // time to wait for the first offers
    TURN_MS = 20,           // delay between two peers that would help with the same part, ..
    TURN_CROWD = 4,         // .. plus a millisecond for so many workers, since with more workers broadcasts take longer
    TURNS_ALONE = 8,
    HELPERS = 4,      // approximate number of peers that help one worker at the same time
    CROSS_MS = 1000,  // time in which their announcements may cross
    LOST_MS = 5000,   // pause of a peer after it has lost a part
    SLOW_MS = 10000,  // without other work for so long, a peer repeats a part that another is running
    SLOW_LOOKED = 64,
    SLOW_TIMES = 2,  // .. or for this multiple of a part's duration on this peer, if that is longer
};

static uint32_t lent(const struct task_job *m, uint64_t now_ms)
{
    const bool works = !m->job->leaving && !m->job->hold && !m->job->options->observe && now_ms >= m->lost_ms;
    return works ? m->slots : 0;
}

// ---- workers ----

void task_offer_word(struct task_job *m, const struct core_id *author, struct slice body, uint64_t now_ms)
{
    char why[TASK_WHY_SIZE] = "";
    if (body.size < 1 || body.size > TASK_WHY_SIZE || body.data[0] > TASK_SLOTS_MAX || !task_worker_is_here(m, author))
        return;
    memcpy(why, body.data + 1, body.size - 1);
    text_mend(why);
    if (!task_worker_note(m, author, body.data[0], why) || !m->asked) return;
    // The new worker may not know this peer either, unless an offer is on its way.
    const uint64_t due_ms = now_ms < m->offered_ms + OFFER_FRESH_MS ? m->offered_ms + OFFER_FRESH_MS : now_ms;
    m->offer_gap_ms = OFFER_MS;
    if (m->offer_ms > due_ms + OFFER_SOON_MS) m->offer_ms = due_ms + OFFER_SOON_MS;
}

static void look_around(struct task_job *m, uint64_t now_ms)
{
    if (now_ms < m->alive_ms) return;
    m->alive_ms = now_ms + ALIVE_MS;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const bool alive = task_worker_is_here(m, &m->workers[i].id);
        m->unshared |= alive != m->workers[i].alive;
        m->workers[i].alive = alive;
    }
}

static void send_offer(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    const uint32_t slots = lent(m, now_ms);
    const struct task_worker *self = task_self(m);
    const bool news = self ? self->slots != slots || strcmp(task_worker_why(self), m->why) != 0 : slots || m->why[0];
    if (!news && !self) return;  // a worker that has never lent anything
    if (news) {
        (void)task_worker_note(m, &m->job->options->key->id, slots, m->why);
        m->offer_gap_ms = OFFER_MS;
    }
    if (news || now_ms >= m->offer_ms) {
        uint8_t body[TASK_WHY_SIZE];
        const size_t size = strlen(m->why);
        body[0] = (uint8_t)slots;
        memcpy(body + 1, m->why, size);
        task_broadcast(m, TASK_STATEMENT_OFFER, (struct slice){body, 1 + size}, out);
        m->offered_ms = now_ms;
        m->offer_ms = now_ms + m->offer_gap_ms;
        if (m->offer_gap_ms < OFFER_MOST_MS) m->offer_gap_ms *= 2;
    }
    task_wake(m, m->offer_ms);
    if (now_ms < m->lost_ms) task_wake(m, m->lost_ms);
}

const struct core_id *task_substitute(const struct task_job *m, const struct core_id *members, uint32_t count)
{
    const struct core_id *ephemeral = NULL;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[i];
        const struct run_enter *request = run_requests_of(&m->job->requests, &w->id);
        bool free = w->alive && !(request && request->leaving) && !chain_gone(m->job->chain, &w->id);
        for (uint32_t k = 0; k < count && free; k++) free = !id_equal(&members[k], &w->id);
        if (free && !job_ephemeral(m->job, &w->id)) return &w->id;
        if (free && !ephemeral) ephemeral = &w->id;
    }
    for (uint32_t k = 0; k < count; k++) {
        const struct run_enter *request = run_requests_of(&m->job->requests, &members[k]);
        if (!job_ephemeral(m->job, &members[k]) && !(request && request->leaving)) return NULL;
    }
    return ephemeral;
}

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

// The worker that mustn't have this part, since it runs or ran the other copy; TASK_NOBODY: none.
static uint32_t excluded_worker(const struct task_job *m, uint32_t part)
{
    if (!m->run_by) return TASK_NOBODY;
    const uint32_t twin = task_twin(m, part);
    if (m->run_by[twin] != TASK_NOBODY) return m->run_by[twin];
    if (m->parts[twin].helper != TASK_NOBODY) return m->parts[twin].helper;
    return twin < part ? m->parts[twin].owner : TASK_NOBODY;  // copies with lower numbers have been distributed before
}

static uint16_t owner_of(const struct task_job *m, uint32_t part, uint32_t workers)
{
    const uint32_t other = excluded_worker(m, part);
    workers -= other != TASK_NOBODY && m->workers[other].alive && m->workers[other].slots;
    if (!workers) return TASK_NOBODY;
    uint64_t below = UINT64_MAX;
    uint32_t best = TASK_NOBODY;
    for (uint32_t turn = 0; turn <= m->parts[part].tried % workers; turn++) {
        uint64_t highest = 0;
        for (uint32_t i = 0; i < m->worker_count; i++) {
            if (!m->workers[i].alive || !m->workers[i].slots || i == other) continue;
            const uint64_t s = score(&m->workers[i], task_block_of(m, part));
            if (s < highest || s >= below) continue;
            highest = s;
            best = i;
        }
        below = highest;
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

static void assign_part(struct task_job *m, uint32_t part, uint16_t owner)
{
    m->parts[part].owner = owner;
    if (owner == m->self && part < m->own_from) m->own_from = part;
}

void task_reassign(struct task_job *m, uint32_t part, uint8_t tried)
{
    m->parts[part].tried = tried;
    m->parts[part].helper = TASK_NOBODY;
    if (m->pace)
        task_pace_release(m, part);
    else
        assign_part(m, part, owner_of(m, part, task_count_workers(m)));
}

// This worker is running a part, or ran it: from now on another one owns its copy.
static void give_twin_away(struct task_job *m, uint32_t part, uint32_t worker)
{
    const uint32_t twin = m->run_by ? task_twin(m, part) : part;
    if (!m->run_by || !task_open(m, twin) || m->parts[twin].owner != worker) return;
    task_reassign(m, twin, m->parts[twin].tried);
}

void task_note_worker(struct task_job *m, uint32_t part, const struct core_id *worker)
{
    const struct task_worker *w = m->run_by ? task_worker_find(m, worker) : NULL;
    if (!w) return;
    m->run_by[part] = (uint16_t)(w - m->workers);
    give_twin_away(m, part, m->run_by[part]);
}

// For parts that were decided before this peer heard of their workers.
static void find_who_did(struct task_job *m)
{
    for (uint32_t p = 0; m->run_by && p < m->spec.parts; p++) {
        if (!m->parts[p].report || m->run_by[p] != TASK_NOBODY) continue;
        const struct task_part_result result = task_result_at(m->parts[p].report, m->parts[p].at, p);
        task_note_worker(m, p, &result.worker);
    }
}

static void share_out(struct task_job *m)
{
    if (!m->unshared) return;
    m->unshared = false;
    m->own_from = m->first_open;
    const uint32_t workers = task_count_workers(m);
    find_who_did(m);
    if (!m->run_by) share_blocks(m);
    for (uint32_t p = task_next_open(m, m->first_open); p < m->spec.parts; p = task_next_open(m, p + 1)) {
        struct task_part_state *part = &m->parts[p];
        const bool helps =
            part->helper != TASK_NOBODY && m->workers[part->helper].alive && m->workers[part->helper].slots;
        if (helps) {
            part->owner = part->helper;
        } else if (m->run_by || part->tried) {
            part->owner = owner_of(m, p, workers);
        } else {
            part->owner = m->blocks[task_block_of(m, p)].owner;
        }
    }
}

// The worker takes those of these parts that have no result yet. Parts that this peer has `kept` stay its own.
static void help(struct task_job *m, uint32_t first, uint32_t count, const struct task_worker *w, uint32_t kept)
{
    for (uint32_t p = first; p < first + count; p++) {
        if (!task_open(m, p) || (kept != TASK_NOBODY && m->parts[p].helper == kept)) continue;
        m->parts[p].helper = (uint16_t)(w - m->workers);
        assign_part(m, p, m->parts[p].helper);
        give_twin_away(m, p, m->parts[p].helper);
    }
}

// If two workers take the same part before they hear of each other, both would leave it to the other: therefore the
// lower id keeps it.
void task_helps_word(struct task_job *m, const struct core_id *author, struct slice body, uint64_t now_ms)
{
    struct reader r = reader_over(body.data, body.size);
    const uint32_t first = read_u32(&r), count = read_u32(&r);
    const struct task_worker *w = task_worker_find(m, author), *self = task_self(m);
    if (r.failed || first >= m->spec.parts || count > m->spec.parts - first || !w) return;
    const bool keeps = self && now_ms < m->helped_ms + CROSS_MS && id_compare(&self->id, author) < 0;
    help(m, first, count, w, keeps ? (uint32_t)(self - m->workers) : TASK_NOBODY);
}

// ---- choosing a part ----

// May this peer, with the given index, begin the part?
static bool is_free(const struct task_job *m, uint32_t part, uint32_t self)
{
    if (!task_open(m, part) || m->parts[part].running) return false;
    return !m->run_by || (!m->parts[task_twin(m, part)].running && m->run_by[task_twin(m, part)] != self);
}

static uint32_t next_own(struct task_job *m, uint32_t self)
{
    uint32_t p = task_next_open(m, m->run_by || m->own_from < m->first_open ? m->first_open : m->own_from);
    while (p < m->spec.parts && !(m->parts[p].owner == self && is_free(m, p, self))) p = task_next_open(m, p + 1);
    m->own_from = p;
    return p < m->spec.parts ? p : UINT32_MAX;
}

// The position of this peer among those that could help with a part. With many workers most are busy, so the later ones
// share positions, more and more of them.
static uint32_t turn_of(const struct task_job *m, const struct task_worker *self, uint32_t part)
{
    const uint64_t own = score(self, part);
    uint32_t before = 0, turn = 0;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[i];
        before += w->alive && w->slots && i != m->parts[part].owner && score(w, part) > own;
    }
    for (; before > TURNS_ALONE; before /= 2) turn++;
    return before + turn;
}

static uint64_t turn_ms(const struct task_job *m)
{
    return TURN_MS + m->worker_count / TURN_CROWD;
}

// Selects the worker to help: one of those with the most parts left beyond the running ones; TASK_NOBODY: none. `left`
// receives their number, counting only parts below `end`; without a worker, it is the number that there may be once
// more is heard. If several workers have about as many left, each helper chooses its own, so that not all helpers take
// the same parts.
static uint32_t whom_to_help(struct task_job *m, const struct task_worker *self, uint64_t now_ms, uint32_t end,
                             uint32_t *left)
{
    const uint32_t own = (uint32_t)(self - m->workers);
    for (uint32_t i = 0; i < m->worker_count; i++) m->workers[i].open = 0;
    for (uint32_t p = task_next_open(m, m->first_open); p < end; p = task_next_open(m, p + 1))
        if (m->parts[p].owner != TASK_NOBODY && is_free(m, p, own)) m->workers[m->parts[p].owner].open++;
    // The latest results of a busy peer aren't known yet, nor those on their way: they are estimated by this peer's
    // own.
    const uint64_t heard_ms = m->spare_ms + 2 * task_results_gap_ms(m);
    const uint32_t unheard = now_ms < heard_ms ? 2 * m->said_count : 0;
    if (unheard) task_wake(m, heard_ms);
    uint32_t most = 0, whom = TASK_NOBODY;
    for (uint32_t i = 0; i < m->worker_count; i++) {
        const struct task_worker *w = &m->workers[i];
        if (w->open > w->slots + unheard + most) most = w->open - w->slots - unheard;
        if (w->open > w->slots + *left) *left = w->open - w->slots;
    }
    uint64_t highest = 0;
    for (uint32_t i = 0; i < m->worker_count && most; i++) {
        const struct task_worker *w = &m->workers[i];
        if (w->open <= w->slots + unheard + most / 2 || (whom != TASK_NOBODY && score(self, i) < highest)) continue;
        highest = score(self, i);
        whom = i;
        *left = w->open - w->slots - unheard;
    }
    return whom;
}

// Selects some of the last parts of the worker with the most left, excluding those that it is running. The position
// depends on this peer's id, so that two helpers don't take the same parts. They are neighbours, and few enough to
// leave some for other helpers; `count` receives their number, or 0 if there may be one soon.
static uint32_t next_others(struct task_job *m, const struct task_worker *self, uint64_t now_ms, uint32_t end,
                            uint32_t *count)
{
    const uint32_t own = (uint32_t)(self - m->workers);
    uint32_t left = 0;
    const uint32_t most = whom_to_help(m, self, now_ms, end, &left);
    if (most == TASK_NOBODY) {
        *count = !left;
        return UINT32_MAX;
    }
    const uint32_t helpers = 2 * (m->worker_count < HELPERS ? m->worker_count : HELPERS), share = left / helpers;
    uint32_t passed, at = m->first_open;
    memcpy(&passed, self->id.bytes, sizeof passed);
    passed = share ? passed % helpers * share : passed % ((left + 1) / 2);  // its owner is about to begin the first one
    for (uint32_t before = m->workers[most].open - passed; before > 0; at++) {
        at = task_next_open(m, at);
        before -= m->parts[at].owner == most && is_free(m, at, own);
    }
    at--;
    // The last parts aren't enough for all helpers: they take them one after the other.
    const uint64_t due_ms = m->idle_ms + (share ? 0 : turn_ms(m) * turn_of(m, self, at));
    if (now_ms < due_ms) {
        task_wake(m, due_ms);
        *count = 0;
        return UINT32_MAX;
    }
    for (*count = 1; *count < share && at > m->first_open; at--, ++*count)
        if (m->parts[at - 1].owner != most || !is_free(m, at - 1, own)) break;
    return at;
}

// Selects a part that another peer must be running, once there has been no other work for long; one helper after the
// other.
static uint32_t next_slow(struct task_job *m, const struct task_worker *self, uint64_t now_ms)
{
    const uint64_t patience_ms = SLOW_MS + SLOW_TIMES * m->longest_ms;
    uint32_t looked = 0;
    if (now_ms < m->idle_ms + patience_ms) {  // the time hasn't come yet
        task_wake(m, m->idle_ms + patience_ms);
        return UINT32_MAX;
    }
    for (uint32_t p = task_next_open(m, m->first_open); p < m->spec.parts && looked < SLOW_LOOKED;
         p = task_next_open(m, p + 1)) {
        if (!is_free(m, p, (uint32_t)(self - m->workers))) continue;
        const uint64_t due_ms = m->idle_ms + patience_ms * (1 + turn_of(m, self, p));
        if (now_ms >= due_ms) return p;
        task_wake(m, due_ms);
        looked++;
    }
    return UINT32_MAX;
}

// Selects a part of another worker, or UINT32_MAX. Long parts go before this peer's own short one, `own`.
static uint32_t find_to_help(struct task_job *m, const struct task_worker *self, uint32_t own, uint64_t now_ms,
                             uint32_t *count)
{
    const uint32_t end = m->spec.parts;
    uint32_t part = UINT32_MAX;
    if (m->spec.short_from) part = next_others(m, self, now_ms, m->spec.short_from, count);
    if (part != UINT32_MAX || !*count || own != UINT32_MAX) return part;
    return next_others(m, self, now_ms, end, count);
}

static uint32_t choose(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    const struct task_worker *self = m->open ? task_self(m) : NULL;
    if (!self) return UINT32_MAX;
    share_out(m);
    const uint32_t own = next_own(m, (uint32_t)(self - m->workers));
    uint32_t count = 1;
    if (own != UINT32_MAX && (!m->spec.short_from || own < m->spec.short_from)) {
        m->idle_ms = m->spare_ms = 0;
        return own;
    }
    if (!m->idle_ms) m->idle_ms = now_ms;
    if (!m->spare_ms) m->spare_ms = now_ms;
    if (own == UINT32_MAX && now_ms < m->seek_ms) {
        task_wake(m, m->seek_ms);
        return UINT32_MAX;
    }
    uint32_t part = find_to_help(m, self, own, now_ms, &count);
    if (part == UINT32_MAX && own != UINT32_MAX) {
        if (!count) return UINT32_MAX;
        m->idle_ms = 0;
        return own;
    }
    if (part == UINT32_MAX) part = next_slow(m, self, now_ms);
    if (part == UINT32_MAX) m->seek_ms = now_ms + turn_ms(m);
    if (part == UINT32_MAX) return part;
    m->idle_ms = m->spare_ms = 0;
    uint8_t body[8];
    struct writer w = writer_over(body, sizeof body);
    write_u32(&w, part);
    write_u32(&w, count);
    task_broadcast(m, TASK_STATEMENT_HELPS, (struct slice){body, w.size}, out);
    m->helped_ms = now_ms;
    help(m, part, count, self, TASK_NOBODY);
    return part;
}

static void request_work(struct task_job *m, struct task_running *r, struct outbox *out)
{
    const struct task_work work = {.run = m->job->run, .part = r->part, .count = r->count, .tried = r->tried};
    outbox_work(out, TASK_WORK_PART, &work, sizeof work);
    r->asked = true;
}

// Marks the part as running, and those behind it that are run together with it; returns their number.
static uint32_t mark_running(struct task_job *m, uint32_t part)
{
    const struct task_part_state *first = &m->parts[part];
    const bool nothing = task_builtin_of(m->spec.program) == TASK_BUILTIN_NOTHING && !m->run_by && !m->reduction;
    const uint32_t most = nothing ? TASK_NEIGHBOURS : 1;
    uint32_t count = 0;
    do m->parts[part + count++].running = true;
    while (count < most && part + count < m->spec.parts && m->parts[part + count].owner == first->owner &&
           m->parts[part + count].tried == first->tried && is_free(m, part + count, first->owner));
    return count;
}

void task_share(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    if (!m->asked) {
        const struct task_work work = {.run = m->job->run};
        outbox_work(out, TASK_WORK_LEND, &work, sizeof work);
        m->asked = true;
    }
    if (m->lost_ms && now_ms >= m->lost_ms) {
        m->lost_ms = 0;
        m->why[0] = 0;
    }
    look_around(m, now_ms);
    send_offer(m, now_ms, out);
    while (m->first_open < m->spec.parts && m->parts[m->first_open].report) m->first_open++;
    for (uint32_t i = 0; i < m->running_count && !m->pace; i++)
        if (!m->running[i].asked) request_work(m, &m->running[i], out);
    if (m->begin_ms && now_ms < m->begin_ms) task_wake(m, m->begin_ms);
    const bool takes = m->state == RUN_RUNNING && m->own_undecided < TASK_OWN_MOST && now_ms >= m->begin_ms &&
                       task_fold_takes_parts(m);
    const uint32_t slots = takes ? lent(m, now_ms) : 0;
    if (m->pace && m->unshared) find_who_did(m);
    m->unshared &= !m->pace;
    if (m->pace) task_pace_advance(m, slots, now_ms, out);
    while (!m->pace && m->running_count - m->ran_count < slots && m->running_count < TASK_SLOTS_MAX &&
           m->first_open < m->spec.parts) {
        const uint32_t part = choose(m, now_ms, out);
        if (part == UINT32_MAX) break;
        m->running[m->running_count] = (struct task_running){
            .part = part, .count = mark_running(m, part), .tried = m->parts[part].tried, .since_ms = now_ms};
        request_work(m, &m->running[m->running_count++], out);
    }
}

// ---- results ----

// Number of parts that were requested together with this one; 0: it wasn't requested, or was answered before.
static uint32_t end_running(struct task_job *m, uint32_t part, uint8_t *tried, uint64_t now_ms)
{
    for (uint32_t i = 0; i < m->running_count; i++) {
        if (m->running[i].part != part) continue;
        const uint64_t took_ms = now_ms - m->running[i].since_ms;
        if (took_ms > m->longest_ms) m->longest_ms = took_ms;
        const uint32_t count = m->running[i].count;
        *tried = m->running[i].tried;
        m->ran_count -= m->running[i].ran;
        m->running[i] = m->running[--m->running_count];
        for (uint32_t p = part; p < part + count; p++) m->parts[p].running = false;
        if (part < m->own_from) m->own_from = part;
        return count;
    }
    return 0;
}

static bool begins_at_once(const struct task_job *m)
{
    return id_equal(&m->spec.creator, &m->job->options->key->id) &&
           task_builtin_is_light(task_builtin_of(m->spec.program));
}

void task_work_replied(struct task_job *m, const struct task_reply *reply, uint64_t now_ms)
{
    uint8_t tried = m->pace && reply->what == TASK_ENDED ? m->parts[reply->part].tried : 0;
    if (m->pace && !task_pace_replied(m, reply, now_ms)) return;
    switch (reply->what) {
    case TASK_LENDS:
        if (!m->begin_ms) m->begin_ms = now_ms + (begins_at_once(m) ? 0 : START_MS);
        m->slots = reply->slots < TASK_SLOTS_MAX ? reply->slots : TASK_SLOTS_MAX;
        snprintf(m->why, sizeof m->why, "%.*s", TASK_WHY_SIZE - 2, reply->why);
        break;
    case TASK_RAN:
        for (uint32_t i = 0; i < m->running_count && !m->pace; i++) {
            if (m->running[i].part != reply->part || m->running[i].ran) continue;
            m->running[i].ran = true;
            m->ran_count++;
        }
        break;
    case TASK_LOST:
        if (!m->pace && !end_running(m, reply->part, &tried, now_ms)) break;
        m->lost_ms = now_ms + LOST_MS;
        snprintf(m->why, sizeof m->why, "%.*s", TASK_WHY_SIZE - 2, reply->why);
        break;
    case TASK_ENDED: {
        const uint32_t count = m->pace ? 1 : end_running(m, reply->part, &tried, now_ms);
        struct task_part_result r = {.part = reply->part,
                                     .tried = tried,
                                     .outcome = reply->outcome,
                                     .code = reply->code,
                                     .size = reply->size,
                                     .object = reply->object,
                                     .worker = m->job->options->key->id,
                                     .usage = reply->usage,
                                     .device = reply->device,
                                     .took_us = reply->took_us < UINT32_MAX ? (uint32_t)reply->took_us : UINT32_MAX};
        for (uint32_t i = 0; i < count; i++, r.part++) task_result_own(m, &r, reply->value, now_ms);
        break;
    }
    case TASK_TAKEN:
        if (!task_is_complete(m) || !id_equal(&m->spec.creator, &m->job->options->key->id)) break;
        m->taken = true;
        if (!m->taken_ms) m->taken_ms = now_ms ? now_ms : 1;
        break;
    case TASK_SAVED:
    case TASK_LOADED: break;
    }
}

void task_work_again(struct task_job *m)
{
    m->asked = false;
    if (m->pace) task_pace_again(m);
    for (uint32_t i = 0; i < m->running_count; i++) m->running[i].asked = false;
}
