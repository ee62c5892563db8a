// Crashes of a mixed queue's workers. A job that brings its worker down leaves no result, so its retries don't stop it.
// The maker and the voters therefore report each running attempt of a worker that vanishes or restarts, as a CRASH
// order. The queue cancels an entry after TASK_CRASHES_LEAST of them. With `crash_retries` (tail.h) the limit is the
// entry's retries plus one, if that is more. For its last try, an entry shares its worker with no other suspect
// (queue_slots.c), so the jobs that only ran beside the culprit can finish.
//
// An order names its attempt by a number that all observers derive alike. So an attempt counts once, however many peers
// report it, and however often its worker only seems to be gone.
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "runs/task/queue_parts.h"
#include "runs/task/schedule.h"

enum { SAID_MOST = 8 };  // orders in one step

uint8_t task_crash_limit(const struct task_spec *queue, const struct task_spec *entry)
{
    _Static_assert(TASK_RETRIES_MAX < UINT8_MAX, "a row counts its crashes in a byte");
    return (uint8_t)MAX(queue->tail.crash_retries ? entry->retries + 1 : 0, (uint32_t)TASK_CRASHES_LEAST);
}

static void note_crash(struct task_job *m, const struct task_worker *w, uint32_t part, uint32_t number)
{
    uint32_t worker;
    if (!task_open(m, part)) return;
    memcpy(&worker, w->id.bytes, sizeof worker);
    m->queue->rows[part].unsaid_crash = (worker + number) << 1 | 1;
    m->queue->has_unsaid_crashes = true;
}

void task_crashes_note(struct task_job *m, const struct task_worker *w)
{
    const struct job_options *o = m->job->options;
    if (!m->spec.tail.mixed) return;
    const bool reports = id_equal(&o->key->id, &m->spec.creator) || chain_member(m->job->chain, &o->key->id);
    const struct run_enter *request = run_requests_of(&m->job->requests, &w->id);
    const bool has_left = (request && request->leaving) || o->state_of(o->context, &w->id) == GOSSIP_LEFT;
    if (!reports || has_left) return;
    bool has_claims = false;
    for (const struct task_claim *c = w->claims; c && c < w->claims + w->claim_count; c++) {
        // A dropped one counts, too: the restarted worker's second statement may have overtaken its first.
        if (!task_open(m, c->first)) continue;
        note_crash(m, w, c->first, (uint32_t)c->rank);
        has_claims = true;
    }
    // A job may have brought the worker down before it was announced.
    uint32_t count, version;
    const uint32_t *leased = task_leased_parts(m, &w->id, &count, &version);
    for (uint32_t i = 0; !has_claims && i < count; i++) note_crash(m, w, leased[i], version);
}

static void say_crash(struct task_job *m, const struct task_entry_row *row, uint64_t now_ms, struct outbox *out)
{
    uint8_t body[CORE_HASH_SIZE + sizeof(uint32_t)], bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(body, sizeof body);
    write_hash(&w, &row->id);
    write_u32(&w, row->unsaid_crash);
    struct statement order = {.run = m->job->run, .what = TASK_ORDER_CRASH, .body = {body, w.size}};
    w = writer_over(bytes, sizeof bytes);
    statement_encode(&w, &order, m->job->options->key);
    const enum core_err err = statement_read((struct slice){bytes, w.size}, &order);
    check(!err);
    task_order_word(m, &order, now_ms, out);
}

void task_crashes_say(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_queue *q = m->queue;
    uint32_t said = 0;
    for (uint32_t i = 0; q->has_unsaid_crashes && i < q->line_count; i++) {
        struct task_entry_row *row = &q->rows[q->line[i]];
        if (!row->unsaid_crash) continue;
        if (said++ == SAID_MOST || q->backlog >= TASK_QUEUE_BACKLOG) {
            task_wake(m, now_ms + TASK_LAG_MS);
            return;
        }
        say_crash(m, row, now_ms, out);
        row->unsaid_crash = 0;
    }
    q->has_unsaid_crashes = false;
}
