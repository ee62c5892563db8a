// Internals of a job queue (queue.h), for this folder's files only: queue.c has its orders, entries.c its entries.
#ifndef JOBS_TASK_QUEUE_PARTS_H
#define JOBS_TASK_QUEUE_PARTS_H

#include "jobs/task/queue.h"
#include "jobs/task/task_parts.h"

enum { TASK_ORDERS_BYTES = 16384 };  // in a value

enum task_entry_state { ENTRY_HELD, ENTRY_OPEN, ENTRY_TAKEN, ENTRY_CANCELLED };

struct task_entry_row {
    struct core_hash id;
    struct slice body;     // of its ADD, in the decided value
    uint64_t program_key;  // the first bytes of its program's hash
    uint32_t ended_as;     // the queue's `ended` after its end
    uint8_t state;
    uint8_t ordered;  // undecided orders, as bits from TASK_ORDER_ADD on
    uint8_t losses;   // how often this peer has failed to fetch its inputs
    bool is_paused;   // .. and doesn't try again yet
};

// An order that no decision has applied yet.
struct task_pending_order {
    struct statement statement;  // its bytes are malloc'd
    struct core_hash entry;
    uint64_t due_ms, say_ms;  // when a voter proposes it; when this peer repeats it
    uint32_t times;           // how often this peer has broadcast it
    bool own;
};

struct task_queue {
    struct task_entry_row *rows;
    uint32_t count, held, ended;
    uint32_t barred;        // cancelled entries without a result
    struct key_map places;  // parts by the first bytes of their entries' ids
    struct task_pending_order *pending;
    uint32_t pending_count, pending_adds, backlog;
    bool is_new;          // this peer has made it since its start
    uint64_t changed_ms;  // as in task_queue_status
    uint64_t resume_ms;   // the end of the entries' pause; 0: none is paused
};

// ---- entries.c ----
// Reads the body of an ADD from untrusted bytes. `spec` has the queue's description before.
bool task_entry_read(struct slice body, struct task_spec *spec);
uint64_t task_program_key(struct slice program);
struct task_entry_row *task_entry_row(const struct task_queue *q, const struct core_hash *id);  // NULL: none

// ---- queue.c: all but the first also for a task that is no queue ----
CORE_MUST_USE enum core_err task_queue_open(struct task_job *m);  // NO_MEMORY
void task_queue_close(struct task_job *m);
void task_order_word(struct task_job *m, const struct statement *statement, uint64_t now_ms, struct outbox *out);
CORE_MUST_USE enum core_err task_order_restore(struct task_job *m, struct slice record);  // MALFORMED
void task_queue_advance(struct task_job *m, uint64_t now_ms, struct outbox *out);
void task_orders_plan(struct task_job *m, struct writer *w, uint64_t now_ms);  // for this voter's next value
enum consensus_validity task_orders_judge(const struct task_job *m, struct slice orders);
void task_orders_decided(struct task_job *m, struct slice orders, uint64_t now_ms);
// This peer couldn't fetch an entry's inputs. True: the part pauses here; false: it has tried for long enough.
bool task_entry_pause(struct task_job *m, uint32_t part, uint64_t now_ms);

// Invariant 2.
static inline bool task_part_is_barred(const struct task_job *m, uint32_t part)
{
    return m->queue && (part >= m->queue->count || m->queue->rows[part].state != ENTRY_OPEN);
}

// The number of results that complete the task.
static inline uint32_t task_parts_due(const struct task_job *m)
{
    return m->queue ? m->queue->count - m->queue->barred : m->spec.parts;
}

#endif
