// Entries of a job queue (queue.h): the jobs that share one, their bytes, and their state for the driver.
#include <string.h>
#include <sys/param.h>

#include "core/check.h"
#include "runs/task/queue_parts.h"

enum {
    GROWS_MS = 24 * 3600 * 1000,  // its results go into custody together, so it mustn't grow for ever
};

// ---- jobs that share a queue ----

// Words that begin so are mycel's own programs, and instructions for it (task.h).
static bool is_plain_program(struct slice program)
{
    static const char own[] = "mycel:";
    return program.size > 1 && program.data[0] && !program.data[program.size - 1] &&
           strncmp((const char *)program.data, own, strlen(own)) != 0;
}

bool task_queue_admits(const struct task_spec *job)
{
    const bool is_single = job->parts == 1 && task_spec_workers_needed(job) == 1 && !job->tail.queue;
    const bool has_rules = job->reduce || job->tail.jobs || job->tail.halt || job->tail.carried;
    // A queue counts GPUs as if all were alike.
    if (job->tail.gpu_memory) return false;
    return is_single && !has_rules && is_plain_program(job->program);
}

// Its limits are the largest that an entry may have.
struct task_spec task_queue_spec(void)
{
    static const char word[] = "queue";
    return (struct task_spec){.parts = TASK_QUEUE_PARTS,
                              .replicas = 1,
                              .program = {(const uint8_t *)word, sizeof word},
                              .seconds = TASK_SECONDS_MAX,
                              .retries = TASK_RETRIES_MAX,
                              .tail = {.measured = 1, .large_leases = 1, .queue = 1, .mixed = 1, .crash_retries = 1}};
}

// ---- bytes ----

void task_entry_write(struct writer *w, const struct task_spec *job, const struct task_entry_extras *extras)
{
    write_u64(w, job->created_ms);
    write_u64(w, extras->repeat_key);
    write_u16(w, (uint16_t)extras->sealed_values.size);
    if (extras->sealed_values.size) write_bytes(w, extras->sealed_values.data, extras->sealed_values.size);
    task_spec_write_fields(w, job);
}

// `spec` has the queue's description before.
static bool read_entry_1_3(struct slice body, struct task_spec *spec)
{
    struct reader r = reader_over(body.data, body.size);
    spec->parts = 1;
    spec->tail.queue = 0;
    spec->created_ms = read_u64(&r);
    spec->first = read_u64(&r);
    spec->digits = read_u8(&r);
    spec->inputs = read_hash(&r);
    const size_t earlier = read_u8(&r), after_size = earlier * CORE_HASH_SIZE;
    if (r.failed || earlier > TASK_AFTER_MAX || after_size > r.size - r.at) return false;
    spec->tail.after = (struct slice){body.data + r.at, after_size};
    spec->program = (struct slice){body.data + r.at + after_size, r.size - r.at - after_size};
    return spec->first <= INT64_MAX && spec->digits <= TASK_DIGITS_MAX && is_plain_program(spec->program);
}

bool task_entry_read(const struct task_spec *queue, struct slice body, struct task_spec *spec,
                     struct task_entry_extras *extras)
{
    *extras = (struct task_entry_extras){0};
    if (!queue->tail.mixed) {
        *spec = *queue;
        return read_entry_1_3(body, spec);
    }
    struct reader r = reader_over(body.data, body.size);
    const uint64_t created_ms = read_u64(&r);
    extras->repeat_key = read_u64(&r);
    const size_t sealed_size = read_u16(&r);
    if (r.failed || sealed_size > r.size - r.at) return false;
    extras->sealed_values = (struct slice){body.data + r.at, sealed_size};
    const struct slice fields = {body.data + r.at + sealed_size, r.size - r.at - sealed_size};
    if (!task_spec_read_fields(fields, spec)) return false;
    spec->creator = queue->creator;
    spec->created_ms = created_ms;
    spec->tail.measured = queue->tail.measured;
    return task_queue_admits(spec) && (sealed_size > 0) == (spec->tail.reach.variables.size > 0);
}

bool task_cancel_set_add(struct task_cancel_set *set, uint32_t part, const struct core_hash *id)
{
    if (part == TASK_ENTRY_PENDING) {
        if (set->key_count == sizeof set->keys / sizeof *set->keys) return false;
        memcpy(set->keys[set->key_count++], id->bytes, sizeof *set->keys);
        return true;
    }
    check(part < TASK_QUEUE_PARTS);
    set->bits[part / 8] |= (uint8_t)(1 << part % 8);
    if (part / 8 >= set->bits_size) set->bits_size = part / 8 + 1;
    return true;
}

void task_cancel_set_write(struct writer *w, const struct task_cancel_set *set)
{
    _Static_assert(sizeof *set <= STATEMENT_BODY, "a set is one statement");
    write_u16(w, set->key_count);
    write_bytes(w, set->keys, set->key_count * sizeof *set->keys);
    write_bytes(w, set->bits, set->bits_size);
}

uint64_t task_entry_key(const uint8_t id[TASK_ENTRY_KEY_SIZE])
{
    uint64_t key = 0;
    memcpy(&key, id, TASK_ENTRY_KEY_SIZE);
    return key;
}

uint64_t task_program_key(struct slice program)
{
    const struct core_hash hash = hash_bytes(program.data, program.size);
    uint64_t key;
    memcpy(&key, hash.bytes, sizeof key);
    return key;
}

// ---- lookup ----

struct task_entry_row *task_entry_row(const struct task_queue *q, const struct core_hash *id)
{
    const uint32_t *part = key_map_find(&q->places, task_entry_key(id->bytes));
    if (!part) return NULL;
    for (struct task_entry_row *row = q->rows + *part; row < q->rows + q->count; row++)  // ids may begin alike
        if (hash_equal(&row->id, id)) return row;
    return NULL;
}

static const struct task_queue *queue_of(const struct job *job)
{
    return ((const struct task_job *)job->own)->queue;
}

// The ADD of the entry at an index beyond the decided ones.
static const struct task_pending_order *pending_at(const struct task_queue *q, uint32_t index)
{
    for (uint32_t i = 0, at = q->count; i < q->pending_count; i++)
        if (q->pending[i].statement.what == TASK_ORDER_ADD && at++ == index) return &q->pending[i];
    return NULL;
}

const struct core_hash *task_entry_id(const struct job *job, uint32_t index)
{
    const struct task_queue *q = queue_of(job);
    if (!q || index >= q->count + q->pending_adds) return NULL;
    return index < q->count ? &q->rows[index].id : &pending_at(q, index)->entry;
}

bool task_entry_is_unfetched(const struct job *job, uint32_t index)
{
    const struct task_queue *q = queue_of(job);
    if (task_has_ended(job)) return false;
    return index >= q->count || (q->rows[index].state <= ENTRY_OPEN && !q->rows[index].is_discarded);
}

enum task_entry_stage task_entry_stage(const struct job *job, uint32_t index)
{
    const struct task_queue *q = queue_of(job);
    struct task_part_result result;
    if (!task_entry_is_unfetched(job, index)) return TASK_STAGE_GONE;
    if (index >= q->count || !task_part_result(job, index, &result)) return TASK_STAGE_UNFINISHED;
    if (task_entry_is_ordered(&q->rows[index], TASK_ORDER_TAKE)) return TASK_STAGE_GONE;
    return result.outcome == TASK_PART_FAILED ? TASK_STAGE_FAILED : TASK_STAGE_COMPLETE;
}

bool task_entry_may_be_held(const struct job *job, uint32_t index)
{
    const struct task_queue *q = queue_of(job);
    return index >= q->count || q->rows[index].state == ENTRY_HELD;
}

uint32_t task_entry_find(const struct job *job, const struct core_hash *id)
{
    const struct task_queue *q = queue_of(job);
    const struct task_entry_row *row = q ? task_entry_row(q, id) : NULL;
    if (row) return (uint32_t)(row - q->rows);
    for (uint32_t i = 0, at = q ? q->count : 0; q && i < q->pending_count; i++) {
        if (q->pending[i].statement.what != TASK_ORDER_ADD) continue;
        if (hash_equal(&q->pending[i].entry, id)) return at;
        at++;
    }
    return UINT32_MAX;
}

uint32_t task_entry_find_repeat(const struct job *job, struct slice program, uint64_t repeat_key, uint32_t end)
{
    const struct task_job *m = job->own;
    const struct task_queue *q = m->queue;
    const bool by_key = repeat_key && m->spec.tail.mixed;
    const uint64_t key = by_key ? repeat_key : task_program_key(program);
    for (uint32_t i = q->pending_count, at = q->count + q->pending_adds; i-- > 0;) {
        const struct task_pending_order *o = &q->pending[i];
        if (o->statement.what != TASK_ORDER_ADD || --at >= end) continue;
        if (key == (by_key ? o->repeat_key : o->program_key)) return at;
    }
    for (uint32_t at = end < q->count ? end : q->count; at-- > 0;) {
        const struct task_entry_row *row = &q->rows[at];
        if (key == (by_key ? row->repeat_key : row->program_key) && task_entry_is_unfetched(job, at)) return at;
    }
    return UINT32_MAX;
}

// ---- reports ----

bool task_queue_status(const struct job *job, struct task_queue_status *status)
{
    const struct task_job *m = job->own;
    const struct task_queue *q = m->queue;
    if (!q) return false;
    const uint32_t entries = q->count + q->pending_adds;
    const bool is_young = job->options->unix_ms + job->now_ms < m->spec.created_ms + GROWS_MS;
    const bool goes_on = m->state == RUN_RUNNING && !m->taken && !job_given_up(job);
    const bool can_decide = chain_alive(job->chain) >= chain_quorum(job->chain);
    *status = (struct task_queue_status){.entries = entries,
                                         .held = q->held,
                                         .unfetched = entries - MIN(q->ended + q->discarded, entries),
                                         .backlog = q->backlog,
                                         .fits_heard = q->fits_heard,
                                         .voters = m->member_count,
                                         .is_growing = q->is_new && is_young && goes_on && entries < m->spec.parts,
                                         .can_decide = can_decide,
                                         .changed_ms = q->changed_ms};
    return true;
}

// A row for an entry whose ADD isn't decided yet.
static struct task_entry_row pending_row(const struct task_queue *q, const struct task_pending_order *add)
{
    struct task_entry_row row = {.id = add->entry, .body = add->statement.body, .state = ENTRY_OPEN};
    for (const struct task_pending_order *o = q->pending; o < q->pending + q->pending_count; o++) {
        const bool is_many = o->statement.what == TASK_ORDER_CANCEL_MANY;
        if (is_many ? task_cancel_names_pending(o->statement.body, &row.id) : hash_equal(&o->entry, &row.id))
            row.ordered |= (uint8_t)(1 << ((is_many ? TASK_ORDER_CANCEL : o->statement.what) - TASK_ORDER_ADD));
    }
    return row;
}

static enum run_state state_of(const struct task_job *m, const struct task_entry_row *row, bool is_held,
                               bool has_result)
{
    if (row->state == ENTRY_TAKEN) return RUN_DONE;
    if (row->state == ENTRY_CANCELLED) return RUN_CANCELLED;
    if (m->custody == TASK_CUSTODY_FINISHED) return RUN_RUNNING;
    if (job_ended(m->job)) return has_result ? m->state : RUN_CANCELLED;
    return is_held ? RUN_PAUSED : m->state;
}

bool task_entry_at(const struct job *job, uint32_t index, struct task_entry *e)
{
    const struct task_job *m = job->own;
    const struct task_queue *q = m->queue;
    struct task_part_result result;
    if (!q || index >= q->count + q->pending_adds) return false;
    const bool is_decided = index < q->count, has_result = is_decided && task_part_result(job, index, &result);
    struct task_entry_row row = is_decided ? q->rows[index] : pending_row(q, pending_at(q, index));
    if (row.is_discarded) row.state = ENTRY_TAKEN;
    *e = (struct task_entry){.id = row.id, .part = is_decided ? index : TASK_ENTRY_PENDING};
    const bool is_sound = task_entry_read(&m->spec, row.body, &e->spec, &e->extras);
    check(is_sound);
    const bool is_held = is_decided ? row.state == ENTRY_HELD : e->spec.tail.after.size > 0;
    e->status = (struct task_status){.spec = &e->spec,
                                     .state = state_of(m, &row, is_held, has_result),
                                     .counted = has_result,
                                     .failed = has_result && result.outcome == TASK_PART_FAILED,
                                     .running = is_decided ? m->parts[index].attempts : 0,
                                     .complete = has_result,
                                     .lease_ms = row.is_leased ? task_lease_until_ms(m) : UINT64_MAX,
                                     .taken = row.state == ENTRY_TAKEN || task_entry_is_ordered(&row, TASK_ORDER_TAKE)};
    e->has_ended = row.state > ENTRY_OPEN || task_has_ended(job);
    e->is_given_up = !e->has_ended && (task_entry_is_ordered(&row, TASK_ORDER_CANCEL) || task_is_given_up(job));
    e->is_released = task_entry_is_ordered(&row, TASK_ORDER_RELEASE);
    e->fatal_crashes = row.crash_count == row.crash_limit ? row.crash_count : 0;
    if (row.state > ENTRY_OPEN && !row.is_discarded)
        e->ended_ago = q->ended - row.ended_as;
    else if (e->has_ended)
        e->ended_ago = q->count - index;
    return true;
}
