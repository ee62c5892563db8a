// Batches of a kernel's parts (schedule.h), whose slots may differ in speed by thousands. A launch needs neighbouring
// parts, which owners.c would scatter, so a kernel's parts have no owners.
//
// A batch begins with one part, grows to TASK_BATCH_MS of work, and shrinks towards the end to half of the slot's share
// of the waiting parts. A slot goes on behind its last batch. If that part is taken, it jumps to a random waiting one,
// which splits the stretch that another slot is heading for. When no part waits, it copies those of much slower slots.
// So a fast slot works until the end, and a slow one delays nobody. A batch also names the waiting parts behind
// it, which a GPU begins while its peer takes the results. They aren't claimed, so at worst one time slice is lost.
//
// Audits and third copies (verdict_parts.h) wake one at a time, so all free slots would take the same. They do have
// owners, and go first.
#include <stdlib.h>
#include <string.h>

#include "core/philox.h"
#include "runs/task/schedule.h"

enum {
    TAIL_MS = 20,  // a shorter batch isn't worth its messages
    GROWTH = 8,
    SEEK_MS = 10,  // least interval of searches that find nothing
};

struct slot {
    uint32_t part, count;  // its batch, or its last one
    bool busy;
    bool goes_on;      // it tries the part behind that batch first
    uint64_t part_us;  // a moving mean; 0: unmeasured
};

struct task_batches {
    struct slot slots[TASK_SLOTS_MAX];
    struct rng rng;
};

enum core_err task_batches_open(struct task_job *m)
{
    uint64_t seed;
    m->batches = calloc(1, sizeof *m->batches);
    if (!m->batches) return CORE_ERR_NO_MEMORY;
    memcpy(&seed, m->job->run.bytes, sizeof seed);
    m->batches->rng = rng_from(seed ^ m->places.salt, 1);
    return CORE_ERR_OK;
}

// Two slots that took the same parts would go on in step, so one of them jumps.
void task_batches_met(struct task_job *m, uint32_t first, uint32_t count)
{
    for (uint32_t i = 0; (i = slot_set_next(&m->usable, i)) < TASK_SLOTS_MAX; i++) {
        struct slot *s = &m->batches->slots[i];
        if (first < s->part + s->count && s->part < first + count) s->goes_on = false;
    }
}

float task_batches_rate(const struct task_job *m)
{
    const struct slot *slots = m->batches->slots;
    float rate = 0;
    for (uint32_t i = 0; (i = slot_set_next(&m->usable, i)) < TASK_SLOTS_MAX; i++)
        if (slots[i].part_us) rate += 1e6f / (float)slots[i].part_us;
    return rate;
}

uint64_t task_batches_part_ms(const struct task_job *m)
{
    const struct slot *slots = m->batches->slots;
    uint64_t least_us = 0;
    for (uint32_t i = 0; (i = slot_set_next(&m->usable, i)) < TASK_SLOTS_MAX; i++)
        if (slots[i].part_us && (!least_us || slots[i].part_us < least_us)) least_us = slots[i].part_us;
    return (least_us + 999) / 1000;
}

// Number of parts for the slot's next batch, if `left` are waiting.
static uint32_t batch_size(const struct task_job *m, const struct slot *slot, uint32_t left)
{
    if (!slot->part_us) return 1;
    const double rate = 1e6 / (double)slot->part_us;
    double all = task_batches_rate(m);
    for (uint32_t i = 0; i < m->worker_count; i++)
        if (i != m->self && task_worker_is_usable(&m->workers[i])) all += m->workers[i].rate;
    double count = left * rate / all / 2;
    if (count < rate * TAIL_MS / 1000) count = rate * TAIL_MS / 1000;
    if (count > rate * TASK_BATCH_MS / 1000) count = rate * TASK_BATCH_MS / 1000;
    if (count > (double)slot->count * GROWTH) count = (double)slot->count * GROWTH;
    return count < 1 ? 1 : count < TASK_NEIGHBOURS ? (uint32_t)count : TASK_NEIGHBOURS;
}

static bool is_eligible(const struct task_job *m, uint32_t part, bool retry)
{
    return part < m->spec.parts && (m->parts[part].tried > 0) == retry && task_is_waiting(m, part);
}

// A batch has no replica of one of its parts.
static bool joins(const struct task_job *m, const struct task_attempt *a, uint32_t part)
{
    const uint32_t half = m->spec.parts / 2;
    return is_eligible(m, part, false) && (m->spec.replicas < 2 || (part < half) == (a->part < half));
}

// The owner has the time to end a batch. Then the others take turns.
static bool choose_further_copy(struct task_job *m, uint64_t now_ms, struct task_attempt *a)
{
    for (uint32_t p = task_next_open(m, m->spec.parts); p < m->copy_count; p = task_next_open(m, p + 1)) {
        if (!task_is_waiting(m, p)) continue;
        const bool is_own = m->parts[p].owner == m->self;
        const uint64_t due_ms = m->part_counted_ms[p] + TASK_BATCH_MS + task_news_ms(m) * (1 + task_turn_of(m, p));
        if (!is_own && now_ms < due_ms) {
            task_wake(m, due_ms);
            continue;
        }
        a->part = p;
        a->count = 1;
        return true;
    }
    return false;
}

// Retries go first, each alone. False: no part waits.
static bool choose_waiting(struct task_job *m, const struct slot *slot, struct task_attempt *a)
{
    uint32_t counts[2] = {0}, at = slot->part + slot->count;
    for (uint32_t p = task_next_open(m, m->first_open); p < m->spec.parts; p = task_next_open(m, p + 1))
        counts[m->parts[p].tried > 0] += task_is_waiting(m, p);
    const bool retry = counts[1];
    if (!counts[retry]) return false;
    if (!slot->goes_on || !is_eligible(m, at, retry)) {
        at = m->first_open;
        for (uint32_t passed = rng_below(&m->batches->rng, counts[retry]);; at++) {
            at = task_next_open(m, at);
            if (is_eligible(m, at, retry) && !passed--) break;
        }
    }
    const uint32_t wanted = retry ? 1 : batch_size(m, slot, counts[0]);
    a->part = at;
    a->count = 1;
    while (a->count < wanted && joins(m, a, a->part + a->count)) a->count++;
    for (; a->count < wanted && joins(m, a, a->part - 1); a->count++) a->part--;
    // Only half of the next batch, whose size may still change. A retry stays alone, so that a fault is its own.
    const uint32_t ahead = retry ? 0 : (batch_size(m, slot, counts[0] - a->count) + 1) / 2;
    while (a->ahead < ahead && joins(m, a, a->part + a->count + a->ahead)) a->ahead++;
    return true;
}

// The fastest idle slot; unmeasured ones come last. TASK_SLOTS_MAX: none.
static uint32_t next_idle(const struct task_job *m)
{
    const struct slot *slots = m->batches->slots;
    uint32_t best = TASK_SLOTS_MAX;
    for (uint32_t i = 0; (i = slot_set_next(&m->usable, i)) < TASK_SLOTS_MAX; i++) {
        if (slots[i].busy) continue;
        if (best == TASK_SLOTS_MAX || slots[i].part_us - 1 < slots[best].part_us - 1) best = i;
    }
    return best;
}

bool task_choose_batch(struct task_job *m, uint64_t now_ms, struct task_attempt *a)
{
    a->slot = next_idle(m);
    if (a->slot == TASK_SLOTS_MAX) return false;
    if (now_ms < m->seek_ms) {
        task_wake(m, m->seek_ms);
        return false;
    }
    struct slot *slot = &m->batches->slots[a->slot];
    const bool found =
        choose_further_copy(m, now_ms, a) || choose_waiting(m, slot, a) ||
        (slot->part_us && task_find_straggler(m, slot->part_us / 1000, batch_size(m, slot, m->open), now_ms, a));
    if (!found) {  // slower slots would find nothing either
        m->seek_ms = now_ms + SEEK_MS;
        return false;
    }
    *slot = (struct slot){.part = a->part, .count = a->count, .busy = true, .goes_on = true, .part_us = slot->part_us};
    a->expected_ms = (uint32_t)((slot->part_us * a->count + 999) / 1000);
    return true;
}

void task_batch_ended(struct task_job *m, const struct task_attempt *a, uint32_t ran, uint64_t took_us)
{
    struct slot *slot = &m->batches->slots[a->slot];
    slot->busy = false;
    if (!ran || ran > a->count) return;
    for (uint32_t p = a->part; p < a->part + ran; p++) m->parts[p].ran = true;
    slot->count = ran;
    if (!took_us) return;
    const uint64_t part_us = took_us / ran + 1;
    const bool smooths = ran == 1 && slot->part_us;  // a single part says little about the next
    slot->part_us = smooths ? (slot->part_us + part_us) / 2 : part_us;
}
