// Scheduler of a queue's entries on this peer (schedule.h). One pass over the queue's line gives the free slots and
// GPUs to the entries in their order: by priority, and then by submission.
//
// Each entry has an owner (owners.c), so that workers needn't negotiate most of them. An entry of another owner is
// spare once that worker can't have begun it unheard. This peer prefers its own entries, but only within a window
// behind the first spare one. Beyond that window it steals the spare entries first.
//
// Invariants, which hold once news has arrived
//   1. No entry begins while a spare one that this peer could run waits with a higher priority, or a window before it.
//      The window is the number of entries that all workers hold at a time.
//   2. An entry that needs more slots than are free blocks the later ones. They may begin only if their time limits end
//      before the running entries' limits have freed enough slots: EASY backfilling (Lifka 1995).
//   3. An entry that waits for GPUs blocks only the later ones that need GPUs.
#include <sys/param.h>

#include "runs/task/queue_parts.h"
#include "runs/task/schedule.h"

enum {
    SPARES_MOST = 64,
    STEALS_MOST = 16,  // in one pass, since each is a statement
};
#define NONE UINT32_MAX

struct pass {
    struct task_job *m;
    const struct task_entry_row *rows;
    uint64_t now_ms;
    struct outbox *out;
    uint32_t window;
    uint32_t room;            // slots that no other task holds
    uint32_t free, gpus;      // those that no earlier entry has got
    uint32_t held;            // slots of the attempts so far, with those that are ahead
    uint32_t unvisited;       // attempts that haven't begun, and lie further back in the line
    bool has_suspect;         // an attempt's entry has lost several workers, ..
    bool has_last_try;        // .. and crashes.c allows it no further one
    bool is_blocked;          // invariant 2, ..
    uint64_t free_until_ms;   // .. and the time for which the free slots are of no use to the blocking entry
    bool is_behind;           // a spare entry stays waiting, so no later one is taken ahead
    uint32_t first_for_gpus;  // the first spare entry that waits for this peer's GPUs
    uint32_t spares[SPARES_MOST], spare_count;
    uint32_t steals;
    bool wants_to_steal;
};

static bool is_suspect(const struct task_entry_row *row)
{
    return row->crash_count >= TASK_CRASHES_LEAST - 1;
}

static bool is_at_last_try(const struct task_entry_row *row)
{
    return row->crash_count + 1 == row->crash_limit;
}

static void note_suspect(struct pass *s, const struct task_entry_row *row)
{
    s->has_suspect |= is_suspect(row);
    s->has_last_try |= is_at_last_try(row);
}

// Would one suspect's crash take another's last try?
static bool endangers_last_try(const struct pass *s, const struct task_entry_row *row)
{
    return (s->has_suspect && is_at_last_try(row)) || (s->has_last_try && is_suspect(row));
}

// An attempt keeps at least a slot after a later check has refused its entry.
static uint32_t slots_of(const struct task_entry_row *row)
{
    return MAX(row->slots, 1u);
}

static bool overtakes(const struct pass *s, uint32_t part, uint32_t earlier)
{
    return earlier != NONE && (s->rows[part].priority < s->rows[earlier].priority || part >= earlier + s->window);
}

// ---- room ----

static uint64_t limit_ms(const struct pass *s, const struct task_attempt *a)
{
    return a->since_ms + s->rows[a->part].seconds * UINT64_C(1000);
}

// The time by which `slots` are free, if this peer's attempts run up to their limits. If these aren't what it waits
// for, the driver knows the time, and this is the latest that it can be.
static uint64_t shadow_ms(const struct pass *s, uint32_t slots)
{
    const struct task_attempt *first = s->m->attempts, *end = first + s->m->attempt_count;
    uint64_t enough_ms = UINT64_MAX, last_ms = s->m->queue->busy_until_ms;
    for (const struct task_attempt *a = first; a < end; a++) {
        uint32_t free = s->free;
        if (!a->claimed || a->ran) continue;
        for (const struct task_attempt *b = first; b < end; b++)
            if (b->claimed && !b->ran && limit_ms(s, b) <= limit_ms(s, a)) free += slots_of(&s->rows[b->part]);
        if (slots > s->free && free >= slots) enough_ms = MIN(enough_ms, limit_ms(s, a));
        last_ms = MAX(last_ms, limit_ms(s, a));
    }
    return MIN(enough_ms, last_ms);
}

static void block(struct pass *s, const struct task_entry_row *row)
{
    if (s->is_blocked) return;
    s->is_blocked = true;
    s->free_until_ms = s->free ? shadow_ms(s, slots_of(row)) : 0;
}

static bool has_room(const struct pass *s, const struct task_entry_row *row)
{
    const bool ends_in_time = !s->is_blocked || s->now_ms + row->seconds * UINT64_C(1000) <= s->free_until_ms;
    return slots_of(row) <= s->free && row->gpus <= s->gpus && ends_in_time;
}

static void occupy(struct pass *s, const struct task_entry_row *row)
{
    s->free -= MIN(s->free, slots_of(row));
    s->gpus -= MIN(s->gpus, row->gpus);
}

// The entry has no room now, and keeps what it waits for from the later ones.
static void reserve(struct pass *s, const struct task_entry_row *row)
{
    if (row->gpus > s->gpus)
        s->gpus = 0;
    else
        block(s, row);
}

// ---- attempts ----

static bool may_be_ahead(const struct pass *s, uint32_t part)
{
    return !s->is_behind && !(s->rows[part].gpus && overtakes(s, part, s->first_for_gpus));
}

static void visit_attempt(struct pass *s, uint32_t part, bool takes)
{
    const struct task_entry_row *row = &s->rows[part];
    struct task_attempt *a = s->m->attempts;
    while (a->part != part) a++;
    if (a->began || a->stopped) return;
    s->unvisited--;
    const bool fits = has_room(s, row);
    // The driver would start it as soon as a slot is free, perhaps before entries that go first.
    if (takes && !fits && (!may_be_ahead(s, part) || s->held >= s->m->slots)) {
        task_attempt_stop(s->m, a);
        return;
    }
    // An attempt that waits despite the room is behind another task's part, so other workers may take it.
    if (!a->claimed) a->since_ms = s->now_ms;
    a->claimed = fits && !a->waits;
    s->held += slots_of(row);
    if (fits && (a->claimed || s->is_blocked))
        occupy(s, row);
    else
        reserve(s, row);
}

static bool may_take(const struct pass *s, uint32_t part)
{
    const struct task_job *m = s->m;
    return m->attempt_count < m->attempt_room && task_lease_has_room(m) && !endangers_last_try(s, &s->rows[part]);
}

static void take(struct pass *s, uint32_t part, bool has_slot)
{
    const struct task_entry_row *row = &s->rows[part];
    task_attempt_add(s->m, (struct task_attempt){.part = part, .count = 1}, has_slot, s->now_ms);
    s->held += slots_of(row);
    note_suspect(s, row);
    if (has_slot) occupy(s, row);
}

// ---- spare entries ----

// Idle workers take turns, so that each hears of an earlier one's theft. True: it is this peer's now.
static bool steal_in_turn(struct pass *s, uint32_t part)
{
    struct task_job *m = s->m;
    if (!m->idle_ms) m->idle_ms = s->now_ms;
    s->wants_to_steal = true;
    const uint64_t due_ms = m->idle_ms + task_turn_ms(m) * task_turn_of(m, part);
    if (s->now_ms < due_ms || s->steals == STEALS_MOST) {
        task_wake(m, MAX(due_ms, s->now_ms + 1));
        return false;
    }
    s->steals++;
    task_steal(m, part, 1, s->now_ms, s->out);
    take(s, part, true);
    return true;
}

// Gives the room that is left to the spare entries that the pass has gone by.
static void serve_spares(struct pass *s)
{
    uint32_t left = 0;
    for (uint32_t i = 0; i < s->spare_count; i++) {
        const uint32_t part = s->spares[i];
        if (!may_take(s, part)) continue;
        if (!has_room(s, &s->rows[part])) {
            s->is_behind |= s->rows[part].gpus <= s->gpus;
            reserve(s, &s->rows[part]);
        } else if (!steal_in_turn(s, part)) {
            s->spares[left++] = part;
        }
    }
    // Their room stays free until this peer's turn.
    for (uint32_t i = 0; i < left; i++) occupy(s, &s->rows[s->spares[i]]);
    s->is_behind |= left > 0;
    s->spare_count = 0;
}

// A worker begins an entry for each that ends, and fills its slots when it gains entries.
static bool is_spare(struct pass *s, uint32_t part)
{
    struct task_job *m = s->m;
    if (m->parts[part].owner == TASK_NOBODY) return true;
    struct task_worker *owner = &m->workers[m->parts[part].owner];
    const bool is_fresh = s->now_ms < s->rows[part].waits_ms + task_news_ms(m);
    if (owner->waiting++ >= task_recent_results(m, owner, s->now_ms) + (is_fresh ? owner->slots : 0)) return true;
    task_wake(m, s->now_ms + (s->free ? task_turn_ms(m) : task_news_ms(m)));
    return false;
}

static void visit_others(struct pass *s, uint32_t part)
{
    const struct task_entry_row *row = &s->rows[part];
    if (!is_spare(s, part) || !task_is_waiting(s->m, part)) return;
    if (row->slots > s->room || row->gpus > s->m->queue->gpus) return;  // other tasks decide when there is room for it
    if (row->gpus > s->gpus) {
        if (s->first_for_gpus == NONE) s->first_for_gpus = part;
        s->gpus = 0;
    } else if (s->spare_count < SPARES_MOST) {
        s->spares[s->spare_count++] = part;
    }
}

static void visit_own(struct pass *s, uint32_t part)
{
    const struct task_entry_row *row = &s->rows[part];
    if (!task_is_waiting(s->m, part) || !may_take(s, part)) return;
    if (has_room(s, row)) {
        take(s, part, true);
        return;
    }
    if (s->held < s->m->slots && may_be_ahead(s, part)) take(s, part, false);
    reserve(s, row);
}

// ---- the pass ----

static void begin_pass(struct pass *s)
{
    struct task_job *m = s->m;
    s->room = s->free = m->slots - m->ahead;
    s->gpus = m->queue->gpus;
    s->first_for_gpus = NONE;
    for (struct task_worker *w = m->workers; w && w < m->workers + m->worker_count; w++) {
        w->waiting = 0;
        s->window += w->alive ? w->slots : 0;
    }
    for (struct task_attempt *a = m->attempts; a < m->attempts + m->attempt_count; a++) {
        const struct task_entry_row *row = &s->rows[a->part];
        note_suspect(s, row);
        s->unvisited += !a->began && !a->stopped && task_open(m, a->part);
        if (!a->began) continue;
        if (!a->claimed && !a->stopped) a->since_ms = s->now_ms;
        a->claimed = !a->stopped;
        if (a->ran) continue;
        occupy(s, row);
        s->held += slots_of(row);
    }
}

static bool is_full(const struct pass *s)
{
    const bool has_free_slots = s->free && (!s->is_blocked || s->now_ms < s->free_until_ms);
    return !has_free_slots && !s->spare_count && (s->is_behind || s->held >= s->m->slots);
}

void task_queue_fill_slots(struct task_job *m, bool takes, uint64_t now_ms, struct outbox *out)
{
    const struct task_queue *q = m->queue;
    struct pass s = {.m = m, .rows = q->rows, .now_ms = now_ms, .out = out};
    if (takes) task_owners_update(m, now_ms);
    begin_pass(&s);
    for (uint32_t i = 0; i < q->line_count && (s.unvisited || (takes && !is_full(&s))); i++) {
        const uint32_t part = q->line[i];
        if (!task_open(m, part)) continue;
        if (s.spare_count && overtakes(&s, part, s.spares[0])) serve_spares(&s);
        if (m->parts[part].attempts)
            visit_attempt(&s, part, takes);
        else if (!takes || m->claimed[part].attempts)
            continue;
        else if (m->parts[part].owner == m->self)
            visit_own(&s, part);
        else
            visit_others(&s, part);
    }
    serve_spares(&s);
    if (takes && !s.wants_to_steal) m->idle_ms = 0;
}
