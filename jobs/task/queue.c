// Orders of a job queue (queue.h), from their statement to the decision that applies them.
//
//   in a value   for each: u16 size | the statement
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "jobs/task/queue_parts.h"
#include "jobs/task/schedule.h"

enum {
    PENDING_MOST = 4 * TASK_QUEUE_BACKLOG,  // half of them are for this peer's own orders
    // Orders that nobody waits for share a decision, so that a stream of them costs as little as a task's parts.
    GATHER_MS = 500,
    SOON_MS = 5,
    AGAIN_MS = 2000,    // first interval for repeating own orders ..
    OTHERS_MS = 12000,  // .. and others', plus SPREAD_MS by this peer's id
    SPREAD_MS = 40,
    DOUBLINGS = 4,
    SAID_MOST = 32,    // orders that are repeated at once
    STRAY_TIMES = 4,   // another member's order for an unknown entry is dropped after so many repetitions
    PAUSE_MS = 30000,  // until this peer tries again to fetch an entry's inputs ..
    LOSSES_MOST = 20,  // .. so many times
};

enum core_err task_queue_open(struct task_job *m)
{
    struct task_queue *q = m->queue = calloc(1, sizeof *q);
    if (!q) return CORE_ERR_NO_MEMORY;
    key_map_open(&q->places, m->places.salt);
    q->rows = calloc(m->spec.parts, sizeof *q->rows);
    q->pending = calloc(PENDING_MOST, sizeof *q->pending);
    return q->rows && q->pending ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}

static void free_order(const struct task_pending_order *o)
{
    free((void *)(uintptr_t)o->statement.bytes.data);
}

void task_queue_close(struct task_job *m)
{
    struct task_queue *q = m->queue;
    if (!q) return;
    for (uint32_t i = 0; i < q->pending_count; i++) free_order(&q->pending[i]);
    key_map_close(&q->places);
    free(q->pending);
    free(q->rows);
    free(q);
}

// ---- the rules ----

// Checks an order's form and invariant 3, but for who may cancel. `entry` receives the id that it is about.
static bool is_order(const struct task_job *m, const struct statement *order, struct core_hash *entry)
{
    struct task_spec spec = m->spec;
    if (order->what < TASK_ORDER_ADD || order->what > TASK_ORDER_CANCEL || !hash_equal(&order->run, &m->job->run))
        return false;
    if (order->what != TASK_ORDER_CANCEL && !id_equal(&order->author, &m->spec.creator)) return false;
    if (order->what == TASK_ORDER_ADD) {
        *entry = hash_bytes(order->bytes.data, order->bytes.size);
        return task_entry_read(order->body, &spec);
    }
    if (order->body.size == CORE_HASH_SIZE) memcpy(entry->bytes, order->body.data, CORE_HASH_SIZE);
    return order->body.size == CORE_HASH_SIZE;
}

enum order_time { ORDER_EARLY, ORDER_APPLIES, ORDER_LATE };

static enum order_time time_of(const struct task_job *m, uint16_t what, const struct core_hash *entry)
{
    const struct task_queue *q = m->queue;
    const struct task_entry_row *row = task_entry_row(q, entry);
    if (what == TASK_ORDER_ADD) return row || q->count == m->spec.parts ? ORDER_LATE : ORDER_APPLIES;
    if (!row) return ORDER_EARLY;
    if (row->state > (what == TASK_ORDER_RELEASE ? ENTRY_HELD : ENTRY_OPEN)) return ORDER_LATE;
    return what == TASK_ORDER_TAKE && !m->parts[row - q->rows].report ? ORDER_EARLY : ORDER_APPLIES;
}

// ---- undecided orders ----

static struct task_pending_order *find_pending(const struct task_queue *q, struct slice bytes)
{
    for (struct task_pending_order *o = q->pending; o < q->pending + q->pending_count; o++) {
        const struct slice known = o->statement.bytes;
        // Signatures come last, and differ in their first bytes.
        const bool may_be_same = known.size == bytes.size &&
                                 known.data[known.size - CORE_SIG_SIZE] == bytes.data[bytes.size - CORE_SIG_SIZE];
        if (may_be_same && memcmp(known.data, bytes.data, bytes.size) == 0) return o;
    }
    return NULL;
}

static uint64_t next_say_ms(const struct task_job *m, const struct task_pending_order *o, uint64_t now_ms)
{
    const uint64_t gap_ms = o->own ? AGAIN_MS : OTHERS_MS + m->job->options->key->id.bytes[0] * (uint64_t)SPREAD_MS;
    return now_ms + (gap_ms << (o->times < DOUBLINGS ? o->times : DOUBLINGS));
}

// Adds the order to the counts that its queue keeps of undecided ones.
static void count_order(struct task_queue *q, const struct task_pending_order *o)
{
    struct task_entry_row *row = task_entry_row(q, &o->entry);
    q->pending_adds += o->statement.what == TASK_ORDER_ADD;
    q->backlog += o->own;
    if (row) row->ordered |= (uint8_t)(1 << (o->statement.what - TASK_ORDER_ADD));
}

// Removes the orders that can't apply any more.
static void settle_orders(struct task_job *m)
{
    struct task_queue *q = m->queue;
    const uint32_t count = q->pending_count;
    q->pending_count = q->pending_adds = q->backlog = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct task_entry_row *row = task_entry_row(q, &q->pending[i].entry);
        if (row) row->ordered = 0;
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct task_pending_order o = q->pending[i];
        const enum order_time time = time_of(m, o.statement.what, &o.entry);
        if (time == ORDER_LATE || (time == ORDER_EARLY && !o.own && o.times >= STRAY_TIMES)) {
            free_order(&o);
            continue;
        }
        q->pending[q->pending_count++] = o;
        count_order(q, &o);
    }
}

// NULL: it is invalid, known or applied already, or there is no room; then its author repeats it.
static struct task_pending_order *keep_order(struct task_job *m, const struct statement *order, uint64_t now_ms)
{
    struct task_queue *q = m->queue;
    struct task_pending_order o = {.own = id_equal(&order->author, &m->job->options->key->id)};
    if (!is_order(m, order, &o.entry) || time_of(m, order->what, &o.entry) == ORDER_LATE) return NULL;
    struct task_pending_order *known = find_pending(q, order->bytes);
    if (known && !known->own) known->say_ms = next_say_ms(m, known, now_ms);  // another peer has repeated it
    const bool has_room = (o.own ? q->backlog : q->pending_count - q->backlog) < PENDING_MOST / 2;
    uint8_t *bytes = !known && has_room ? malloc(order->bytes.size) : NULL;
    if (!bytes) return NULL;
    memcpy(bytes, order->bytes.data, order->bytes.size);
    const enum core_err err = statement_read((struct slice){bytes, order->bytes.size}, &o.statement);
    check(!err);
    const bool is_awaited = order->what == TASK_ORDER_ADD ? order->place > 0 : order->what != TASK_ORDER_TAKE;
    o.due_ms = now_ms + (is_awaited ? SOON_MS : GATHER_MS);
    o.say_ms = next_say_ms(m, &o, now_ms);
    q->pending[q->pending_count] = o;
    count_order(q, &o);
    return &q->pending[q->pending_count++];
}

void task_order_word(struct task_job *m, const struct statement *statement, uint64_t now_ms, struct outbox *out)
{
    uint8_t record[CORE_HASH_SIZE + STATEMENT_LIMIT];
    struct writer w = writer_over(record, sizeof record);
    if (!m->queue || !job_obeys(m->job, &statement->author, RUN_CANCEL)) return;
    const struct task_pending_order *o = keep_order(m, statement, now_ms);
    if (!o || !o->own) return;
    write_hash(&w, &m->job->run);
    write_bytes(&w, statement->bytes.data, statement->bytes.size);
    check(!w.overflowed);
    // The others are given again if a restart loses them.
    if (statement->what == TASK_ORDER_ADD || statement->what == TASK_ORDER_CANCEL)
        outbox_persist(out, RUN_PERSIST_ORDER, (struct slice){record, w.size});
    outbox_cast(out, TOPIC_STATEMENT, statement->bytes);
}

enum core_err task_order_restore(struct task_job *m, struct slice record)
{
    struct statement order;
    if (!m->queue || statement_read(record, &order)) return CORE_ERR_MALFORMED;
    (void)keep_order(m, &order, m->job->now_ms);
    return CORE_ERR_OK;
}

static void repeat_orders(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    struct task_queue *q = m->queue;
    uint32_t said = 0;
    for (struct task_pending_order *o = q->pending; o < q->pending + q->pending_count; o++) {
        if (now_ms >= o->say_ms && said++ < SAID_MOST) {
            outbox_cast(out, TOPIC_STATEMENT, o->statement.bytes);
            o->times++;
            o->say_ms = next_say_ms(m, o, now_ms);
        }
        task_wake(m, o->say_ms > now_ms ? o->say_ms : now_ms + TASK_LAG_MS);
    }
    if (said) settle_orders(m);
}

// ---- entries whose inputs this peer can't fetch ----

bool task_entry_pause(struct task_job *m, uint32_t part, uint64_t now_ms)
{
    struct task_queue *q = m->queue;
    check(q && part < q->count);
    if (q->rows[part].losses == LOSSES_MOST) return false;
    q->rows[part].losses++;
    q->rows[part].is_paused = true;
    if (!q->resume_ms) q->resume_ms = now_ms + PAUSE_MS;
    return true;
}

static void resume_entries(struct task_job *m, uint64_t now_ms)
{
    struct task_queue *q = m->queue;
    if (!q->resume_ms) return;
    if (now_ms < q->resume_ms) {
        task_wake(m, q->resume_ms);
        return;
    }
    q->resume_ms = 0;
    for (uint32_t part = 0; part < q->count; part++) {
        if (q->rows[part].is_paused) task_part_waits(m, part);
        q->rows[part].is_paused = false;
    }
}

void task_queue_advance(struct task_job *m, uint64_t now_ms, struct outbox *out)
{
    if (!m->queue) return;
    repeat_orders(m, now_ms, out);
    resume_entries(m, now_ms);
}

// ---- voters ----

void task_orders_plan(struct task_job *m, struct writer *w, uint64_t now_ms)
{
    const struct task_queue *q = m->queue;
    uint64_t due_ms = UINT64_MAX;
    for (uint32_t i = 0; q && i < q->pending_count; i++) {
        const struct task_pending_order *o = &q->pending[i];
        if (o->due_ms < due_ms && time_of(m, o->statement.what, &o->entry) == ORDER_APPLIES) due_ms = o->due_ms;
    }
    if (now_ms < due_ms) {
        task_wake(m, due_ms);
        return;
    }
    // Orders for entries go before new entries, so that a flood of jobs delays no CANCEL.
    for (int adds = 0; adds < 2; adds++)
        for (const struct task_pending_order *o = q->pending; o < q->pending + q->pending_count; o++) {
            const struct slice bytes = o->statement.bytes;
            if ((o->statement.what == TASK_ORDER_ADD) != adds) continue;
            if (time_of(m, o->statement.what, &o->entry) != ORDER_APPLIES) continue;
            if (w->capacity - w->size < 2 + bytes.size) return;
            write_u16(w, (uint16_t)bytes.size);
            write_bytes(w, bytes.data, bytes.size);
        }
}

// For untrusted bytes. False at the end, or the reader fails.
static bool read_order(const struct task_job *m, struct reader *r, struct statement *order, struct core_hash *entry)
{
    if (r->at == r->size) return false;
    const size_t size = read_u16(r);
    r->failed = r->failed || size > r->size - r->at || statement_read((struct slice){r->data + r->at, size}, order) ||
                !is_order(m, order, entry);
    if (!r->failed) r->at += size;
    return !r->failed;
}

enum consensus_validity task_orders_judge(const struct task_job *m, struct slice orders)
{
    struct reader r = reader_over(orders.data, orders.size);
    struct statement order;
    struct core_hash entry;
    enum consensus_validity validity = CONSENSUS_VALID;
    // Voters check the signatures; others rely on the decision's certificate, and on their own journal.
    const bool decides = m->job->started && chain_member(m->job->chain, &m->job->options->key->id);
    if (orders.size && !m->queue) return CONSENSUS_INVALID;
    while (read_order(m, &r, &order, &entry)) {
        if (time_of(m, order.what, &entry) != ORDER_APPLIES) return CONSENSUS_INVALID;
        if (!decides || find_pending(m->queue, order.bytes)) continue;
        if (statement_decode(order.bytes, &order)) return CONSENSUS_INVALID;
        if (!job_obeys(m->job, &order.author, RUN_CANCEL)) validity = CONSENSUS_DOUBTED;
    }
    return r.failed ? CONSENSUS_INVALID : validity;
}

// ---- decided orders ----

static void open_entry(struct task_job *m, uint32_t part)
{
    check(!m->parts[part].report && !task_open(m, part));
    m->queue->rows[part].state = ENTRY_OPEN;
    task_set_open(m, part, true);
    task_reassign(m, part, 0);
}

// All peers must have the same table, so a lack of memory can't be passed over.
static void add_entry(struct task_job *m, const struct core_hash *id, struct slice body)
{
    struct task_queue *q = m->queue;
    struct task_spec spec = m->spec;
    uint64_t key;
    const bool is_sound = task_entry_read(body, &spec);
    check(is_sound && q->count < m->spec.parts && !task_entry_row(q, id));
    memcpy(&key, id->bytes, sizeof key);
    const bool is_indexed = key_map_find(&q->places, key) || key_map_put(&q->places, key, q->count);
    check(is_indexed);
    q->rows[q->count++] = (struct task_entry_row){
        .id = *id, .body = body, .program_key = task_program_key(spec.program), .state = ENTRY_HELD};
    if (spec.tail.after.size)
        q->held++;
    else
        open_entry(m, q->count - 1);
}

static void end_entry(struct task_job *m, struct task_entry_row *row, enum task_entry_state state)
{
    struct task_queue *q = m->queue;
    const uint32_t part = (uint32_t)(row - q->rows);
    check(row->state <= ENTRY_OPEN && (state == ENTRY_CANCELLED || m->parts[part].report));
    q->held -= row->state == ENTRY_HELD;
    q->barred += !m->parts[part].report;
    row->state = (uint8_t)state;
    row->ended_as = ++q->ended;
    task_set_open(m, part, false);
    task_lease_release(m, part);
}

void task_orders_decided(struct task_job *m, struct slice orders, uint64_t now_ms)
{
    struct reader r = reader_over(orders.data, orders.size);
    struct task_queue *q = m->queue;
    struct statement order;
    struct core_hash entry;
    if (!q) return;
    while (read_order(m, &r, &order, &entry)) {
        struct task_entry_row *row = task_entry_row(q, &entry);
        if (time_of(m, order.what, &entry) != ORDER_APPLIES) continue;  // an earlier order of this value has done it
        if (order.what == TASK_ORDER_ADD) {
            add_entry(m, &entry, order.body);
        } else if (order.what == TASK_ORDER_RELEASE) {
            q->held--;
            open_entry(m, (uint32_t)(row - q->rows));
        } else {
            end_entry(m, row, order.what == TASK_ORDER_TAKE ? ENTRY_TAKEN : ENTRY_CANCELLED);
        }
    }
    check(!r.failed && m->counted + m->open + q->held + q->barred <= q->count);
    if (orders.size) q->changed_ms = now_ms;
    if (q->pending_count) settle_orders(m);
}
