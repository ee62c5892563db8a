// Custody: the maker's peer keeps a task's unfetched results by itself, after the task has ended in the mesh. The task
// then counts against no limit, and the other members forget it. This state is the maker's alone, and stands in its
// journal of the task.
//
//   NONE --TASK_KEPT: the driver has all results of the finished task--> FINISHED; the maker says TAKEN
//   NONE --a decision cancels the task, and it has results--> DUE --TASK_KEPT: the driver has claimed them--> CANCELLED
//   any  --TASK_DISCARDS: of the task, or of the last entry of its queue--> RELEASED
//
// In FINISHED, the task's status is that from before its end, so that it is fetched like any other.
//
//   record   hash run | u8 state | u32 the entry that is discarded, or TASK_WHOLE
#include "core/check.h"
#include "runs/task/queue_parts.h"

static void apply(struct task_job *m, enum task_custody state, uint32_t entry)
{
    m->custody = state;
    if (entry == TASK_WHOLE) return;
    m->queue->rows[entry].is_discarded = true;
    m->queue->discarded++;
}

static void change(struct task_job *m, enum task_custody state, uint32_t entry, struct outbox *out)
{
    uint8_t record[CORE_HASH_SIZE + sizeof(uint8_t) + sizeof entry];
    struct writer w = writer_over(record, sizeof record);
    write_hash(&w, &m->job->run);
    write_u8(&w, (uint8_t)state);
    write_u32(&w, entry);
    check(!w.overflowed);
    outbox_persist(out, RUN_PERSIST_CUSTODY, (struct slice){record, w.size});
    apply(m, state, entry);
}

static bool is_kept_entry(const struct task_job *m, uint32_t entry)
{
    const struct task_entry_row *row = task_row_of(m, entry);
    return row && row->state == ENTRY_OPEN && !row->is_discarded;
}

enum core_err task_custody_restore(struct task_job *m, struct slice record)
{
    struct reader r = reader_over(record.data, record.size);
    const uint8_t state = read_u8(&r);
    const uint32_t entry = read_u32(&r);
    if (!reader_finished(&r) || state > TASK_CUSTODY_RELEASED) return CORE_ERR_MALFORMED;
    apply(m, state, is_kept_entry(m, entry) ? entry : TASK_WHOLE);
    return CORE_ERR_OK;
}

static bool is_made_here(const struct task_job *m)
{
    return id_equal(&m->spec.creator, &m->job->options->key->id);
}

void task_custody_cancelled(struct task_job *m, struct outbox *out)
{
    // A total that lacks parts is no result. A queue is cancelled as a whole only to delete it.
    const bool has_results = m->counted && !m->taken && !m->reduction && !m->queue;
    if (has_results && m->job->started && is_made_here(m) && m->custody == TASK_CUSTODY_NONE)
        change(m, TASK_CUSTODY_DUE, TASK_WHOLE, out);
}

static void keep(struct task_job *m, struct outbox *out)
{
    if (m->custody == TASK_CUSTODY_DUE)
        change(m, TASK_CUSTODY_CANCELLED, TASK_WHOLE, out);
    else if (!chain_ended(m->job->chain) && !m->taken && task_may_be_taken(m))
        change(m, TASK_CUSTODY_FINISHED, TASK_WHOLE, out);
}

static void discard(struct task_job *m, uint32_t entry, struct outbox *out)
{
    const struct task_queue *q = m->queue;
    if (entry == TASK_WHOLE) {
        if (m->custody != TASK_CUSTODY_RELEASED) change(m, TASK_CUSTODY_RELEASED, TASK_WHOLE, out);
    } else if (m->custody == TASK_CUSTODY_FINISHED && is_kept_entry(m, entry)) {
        const bool is_last = q->ended + q->discarded + 1 >= q->count;
        change(m, is_last ? TASK_CUSTODY_RELEASED : TASK_CUSTODY_FINISHED, entry, out);
    }
}

void task_custody_replied(struct task_job *m, const struct task_reply *reply, struct outbox *out)
{
    if (!is_made_here(m)) return;
    if (reply->what == TASK_KEPT) keep(m, out);
    if (reply->what == TASK_DISCARDS) discard(m, reply->part, out);
    if (reply->what == TASK_TAKEN && task_is_in_custody(m->job)) discard(m, TASK_WHOLE, out);
}

void task_custody_advance(struct task_job *m, uint64_t now_ms)
{
    if (m->custody == TASK_CUSTODY_FINISHED) task_work_replied(m, &(struct task_reply){.what = TASK_TAKEN}, now_ms);
}

enum task_custody task_custody_of(const struct job *job)
{
    return ((const struct task_job *)job->own)->custody;
}

bool task_is_in_custody(const struct job *job)
{
    return task_custody_of(job) != TASK_CUSTODY_NONE && task_custody_of(job) != TASK_CUSTODY_RELEASED;
}

bool task_has_ended(const struct job *job)
{
    return job_ended(job) && task_custody_of(job) != TASK_CUSTODY_FINISHED;
}

bool task_is_given_up(const struct job *job)
{
    return job_given_up(job) && task_custody_of(job) != TASK_CUSTODY_FINISHED;
}
