// Internals of a job queue (queue.h), for this folder's files only.
#ifndef RUNS_TASK_QUEUE_PARTS_H
#define RUNS_TASK_QUEUE_PARTS_H

#include "runs/task/queue.h"
#include "runs/task/verdict_parts.h"

enum { TASK_ORDERS_BYTES = 16384 };  // in a value

enum task_entry_state { ENTRY_HELD, ENTRY_OPEN, ENTRY_TAKEN, ENTRY_CANCELLED };

enum task_entry_check { CHECK_DONE, CHECK_DUE, CHECK_ASKED };

struct task_entry_row {
    struct core_hash id;
    struct slice body;     // of its ADD, in the decided value
    uint64_t program_key;  // the first bytes of its program's hash
    uint64_t repeat_key;
    // The fields of its description that the scheduler needs.
    uint32_t seconds, priority;
    uint8_t retries, gpus;
    bool is_leased;
    bool is_awaited;    // its ADD has the place 1
    uint32_t ended_as;  // the queue's `ended` after its end
    uint8_t state;
    uint8_t crash_count, crash_limit;  // decided CRASH orders; the number that cancels it
    // ---- this peer's view ----
    uint8_t ordered;        // undecided orders, as bits from TASK_ORDER_ADD on
    uint8_t check;          // enum task_entry_check
    uint8_t losses;         // how often this peer has lost it
    bool is_discarded;      // from the maker's custody
    bool is_accepted;       // as task_entry_is_accepted
    uint16_t slots;         // that it takes on this peer; 0: it doesn't run here, or isn't checked yet
    uint32_t unsaid_crash;  // an attempt for a CRASH order of this peer; 0: none
    uint64_t waits_ms;      // since when it has waited for its present owner
};

// An order that no decision has applied yet.
struct task_pending_order {
    struct statement statement;                    // its bytes are malloc'd
    struct core_hash entry;                        // zero for CANCEL_MANY
    uint64_t program_key, repeat_key, created_ms;  // of an ADD; else 0
    uint64_t due_ms, say_ms;                       // when a voter proposes it; when this peer repeats it
    uint32_t times;                                // how often this peer has broadcast it
    bool own;
};

struct task_queue {
    struct task_entry_row *rows;
    uint32_t count, held, ended;
    uint32_t discarded;      // rows with is_discarded
    uint32_t barred;         // cancelled entries without a result
    struct key_map places;   // parts by the first bytes of their entries' ids
    struct key_map crashes;  // the decided CRASH orders, by their parts and attempts
    struct task_pending_order *pending;
    uint32_t pending_count, pending_adds, backlog;
    bool is_new;          // this peer has made it since its start
    uint64_t changed_ms;  // as in task_queue_status
    // The parts of the OPEN entries without a counted result: by descending priority, then ascending.
    uint32_t *line, line_count;
    bool has_unsaid_crashes;
    // ---- fits.c ----
    uint32_t check_from;  // no entry below it is CHECK_DUE
    uint32_t fits_heard;  // as in task_queue_status
    bool is_checking;     // the driver owes a TASK_CHECKED
    uint64_t recheck_ms;  // when the entries that this peer refuses are checked again; 0: it refuses none
    struct task_fit_range {
        uint32_t from, end;  // parts whose fits are to be broadcast, ..
        uint64_t due_ms;     // .. not before then
    } news, repeats;         // apart, so that a long repetition delays no news
    // ---- the driver's last TASK_LENDS ----
    uint32_t gpus, version;
    uint64_t busy_until_ms;
};

// ---- entries.c ----
// Reads the body of an ADD from untrusted bytes.
bool task_entry_read(const struct task_spec *queue, struct slice body, struct task_spec *spec,
                     struct task_entry_extras *extras);
uint64_t task_program_key(struct slice program);
uint64_t task_entry_key(const uint8_t id[TASK_ENTRY_KEY_SIZE]);                                 // for `places`
struct task_entry_row *task_entry_row(const struct task_queue *q, const struct core_hash *id);  // NULL: none

// ---- fits.c ----
void task_fit_is_due(struct task_job *m, uint32_t part);                  // the entry has opened
void task_fits_lent(struct task_job *m, const struct task_reply *lends);  // call it before `m` takes the reply
void task_fits_checked(struct task_job *m, const struct task_reply *reply, uint64_t now_ms);
// This peer has lost the entry, and refuses it for a while. False: it has lacked its inputs too often, so it fails.
bool task_fit_lost(struct task_job *m, const struct task_reply *lost, uint64_t now_ms);
// `repeats`: this peer has just sent its offer.
void task_fits_advance(struct task_job *m, bool repeats, uint64_t now_ms, struct outbox *out);
void task_fits_ask_again(struct task_job *m);
void task_fits_word(struct task_job *m, const struct core_id *author, struct slice body);
void task_fits_forget(const struct task_job *m, struct task_worker *w);  // also for a task that is no queue
bool task_is_last_resort(const struct task_job *m, uint32_t part);       // the same; as in task_work

// ---- queue_slots.c ----
// Gives the free slots to this peer's attempts. With `takes`, it also makes new ones.
void task_queue_fill_slots(struct task_job *m, bool takes, uint64_t now_ms, struct outbox *out);

// ---- crashes.c: also for a task that is no queue ----
uint8_t task_crash_limit(const struct task_spec *queue, const struct task_spec *entry);
// The worker is gone, or has restarted.
void task_crashes_note(struct task_job *m, const struct task_worker *w);
void task_crashes_say(struct task_job *m, uint64_t now_ms, struct outbox *out);

// ---- queue.c: all but the first also for a task that is no queue ----
CORE_MUST_USE enum core_err task_queue_open(struct task_job *m);  // NO_MEMORY
void task_queue_close(struct task_job *m);
void task_order_word(struct task_job *m, const struct statement *statement, uint64_t now_ms, struct outbox *out);
CORE_MUST_USE enum core_err task_order_restore(struct task_job *m, struct slice record);  // MALFORMED
void task_queue_advance(struct task_job *m, uint64_t now_ms, struct outbox *out);
void task_orders_plan(struct task_job *m, struct writer *w, uint64_t now_ms);  // for this voter's next value
enum consensus_validity task_orders_judge(const struct task_job *m, struct slice orders);
void task_orders_decided(struct task_job *m, struct slice orders, uint64_t now_ms);
// Does the CANCEL_MANY name the pending entry?
bool task_cancel_names_pending(struct slice body, const struct core_hash *id);

static inline bool task_entry_is_ordered(const struct task_entry_row *row, enum task_queue_order order)
{
    return row->ordered >> (order - TASK_ORDER_ADD) & 1;
}

// NULL: the task is no queue, or this peer doesn't know the entry yet.
static inline const struct task_entry_row *task_row_of(const struct task_job *m, uint32_t part)
{
    return m->queue && part < m->queue->count ? &m->queue->rows[part] : NULL;
}

static inline uint32_t task_part_seconds(const struct task_job *m, uint32_t part)
{
    return task_row_of(m, part) ? task_row_of(m, part)->seconds : m->spec.seconds;
}

static inline uint32_t task_part_retries(const struct task_job *m, uint32_t part)
{
    return task_row_of(m, part) ? task_row_of(m, part)->retries : m->spec.retries;
}

static inline bool task_part_is_leased(const struct task_job *m, uint32_t part)
{
    return m->leases && (!task_row_of(m, part) || task_row_of(m, part)->is_leased);
}

static inline bool task_part_is_given_up(const struct task_job *m, uint32_t part)
{
    return task_row_of(m, part) && task_entry_is_ordered(task_row_of(m, part), TASK_ORDER_CANCEL);
}

// Invariant 2, of a queue and of an arbitrated task.
static inline bool task_part_is_barred(const struct task_job *m, uint32_t part)
{
    if (m->verdicts) return task_copy_is_dormant(m, part);
    return m->queue && (part >= m->queue->count || m->queue->rows[part].state != ENTRY_OPEN);
}

// The number of results that complete the task.
static inline uint32_t task_parts_due(const struct task_job *m)
{
    return m->queue ? m->queue->count - m->queue->barred : m->spec.parts;
}

#endif
