// Job queues in a simulated mesh that loses messages, and whose peers crash: each submitted job gets one result or is
// cancelled, none runs twice at a time or before its release, and waiting jobs cost nothing.
#include "jobs/task/queue.h"

#include <stdlib.h>
#include <string.h>

#include "core/sign.h"
#include "sim/world.h"
#include "unit_test.h"

enum { PEERS = 5, MAKER = 0, JOBS_MOST = 2000, NOTICE_MS = 3000, SLOTS = 2 };
enum { EVENT_MESSAGE = SIM_OWN, EVENT_STATEMENT, EVENT_REPLY, EVENT_PART_ENDS };

struct record {
    uint32_t kind;
    struct slice payload;
};

struct host {
    struct mesh *mesh;
    struct core_key key;
    struct job_options options;
    struct job *job;   // NULL: it is down
    uint64_t down_ms;  // since when
    struct record *journal;
    uint32_t records, synced;
};

struct submitted {
    struct core_hash id;
    bool is_held, is_cancelled;
};

struct mesh {
    struct sim_world sim;
    struct host hosts[PEERS];
    struct outbox out;
    struct job_counts counts;
    struct core_hash run;
    struct task_spec job;
    uint8_t description[1024];
    size_t description_size;
    uint32_t lost_percent, part_ms, lacking_part;  // no peer can fetch the inputs of lacking_part - 1
    bool lends;
    struct submitted jobs[JOBS_MOST];
    uint32_t job_count;
    uint8_t runs_on[JOBS_MOST];  // by part: 1 + its host
    uint64_t sent;
};

static uint64_t now_ms(const struct mesh *m)
{
    return m->sim.now_us / 1000;
}

static uint32_t below(struct mesh *m, uint32_t end)
{
    return rng_below(&m->sim.rng, end);
}

static enum gossip_state state_of(void *context, const struct core_id *id)
{
    const struct mesh *m = ((const struct host *)context)->mesh;
    const struct host *h = &m->hosts[sim_find(&m->sim, id)];
    return !h->job && now_ms(m) >= h->down_ms + NOTICE_MS ? GOSSIP_DEAD : GOSSIP_ALIVE;
}

static void place_of(void *context, uint64_t *site, int32_t at[TREE_AXES])
{
    *site = 0;
    memset(at, 0, TREE_AXES * sizeof *at);
}

static uint32_t nobody(void *context, uint32_t level, struct core_id *ids, uint32_t max)
{
    return 0;
}

static void *copy_of(const void *bytes, size_t size)
{
    void *copy = malloc(size);
    assert_non_null(copy);
    return memcpy(copy, bytes, size);
}

// ---- effects ----

static void post(struct mesh *m, struct sim_event e, uint64_t in_ms)
{
    e.life = m->sim.peers[e.node].life;
    sim_push(&m->sim, e, 1000 * in_ms);
}

static bool arrives(struct mesh *m)
{
    m->sent++;
    return below(m, 100) >= m->lost_percent;
}

static void reply(struct mesh *m, uint32_t at, struct task_reply r)
{
    post(m, (struct sim_event){.kind = EVENT_REPLY, .node = at, .data = copy_of(&r, sizeof r)}, 0);
}

static struct submitted *submitted_as(struct mesh *m, const struct core_hash *id)
{
    for (uint32_t i = 0; i < m->job_count; i++)
        if (hash_equal(&m->jobs[i].id, id)) return &m->jobs[i];
    fail_msg("a job that nobody has submitted");
    return NULL;
}

static void work(struct mesh *m, uint32_t at, uint32_t kind, const struct task_work *w)
{
    struct task_entry entry;
    if (kind == TASK_WORK_LEND) reply(m, at, (struct task_reply){.what = TASK_LENDS, .slots = m->lends ? SLOTS : 0});
    if (kind == TASK_WORK_STOP && m->runs_on[w->part] == 1 + at) m->runs_on[w->part] = 0;
    if (kind == TASK_WORK_STOP) reply(m, at, (struct task_reply){.what = TASK_STOPPED, .part = w->part});
    if (kind != TASK_WORK_PART) return;
    assert_true(task_entry_at(m->hosts[at].job, w->part, &entry));
    assert_false(submitted_as(m, &entry.id)->is_held);
    assert_int_equal(m->runs_on[w->part], 0);
    if (w->part + 1 == m->lacking_part) {
        reply(m, at, (struct task_reply){.what = TASK_LOST, .part = w->part, .lacks_input = true});
        return;
    }
    m->runs_on[w->part] = (uint8_t)(1 + at);
    reply(m, at, (struct task_reply){.what = TASK_BEGAN, .part = w->part});
    post(m, (struct sim_event){.kind = EVENT_PART_ENDS, .node = at, .number = w->part}, 1 + below(m, 2 * m->part_ms));
}

static void store(struct host *h, const struct effect *e)
{
    h->journal = realloc(h->journal, (h->records + 1) * sizeof *h->journal);
    assert_non_null(h->journal);
    const size_t size = e->payload.size - CORE_HASH_SIZE;
    h->journal[h->records++] = (struct record){e->kind_of, {copy_of(e->payload.data + CORE_HASH_SIZE, size), size}};
    if (e->kind_of != RUN_PERSIST_DECISION) h->synced = h->records;
}

static void perform(struct mesh *m, uint32_t at)
{
    for (const struct effect *e = m->out.effects; e < m->out.effects + m->out.count; e++) {
        for (uint32_t to = 0; e->kind == EFFECT_CAST && e->kind_of == TOPIC_STATEMENT && to < PEERS; to++) {
            if (to == at || !arrives(m)) continue;
            void *bytes = copy_of(e->payload.data, e->payload.size);
            post(m, (struct sim_event){.kind = EVENT_STATEMENT, .node = to, .data = bytes, .number = e->payload.size},
                 1 + below(m, 20));
        }
        if (e->kind == EFFECT_SEND && arrives(m))
            post(m,
                 (struct sim_event){.kind = EVENT_MESSAGE,
                                    .node = sim_find(&m->sim, &e->to),
                                    .other = at,
                                    .wire = wire_make(&e->message)},
                 2);
        if (e->kind == EFFECT_PERSIST) store(&m->hosts[at], e);
        if (e->kind == EFFECT_WORK) work(m, at, e->kind_of, (const void *)e->payload.data);
    }
    assert_int_equal(m->out.dropped, 0);
    outbox_reset(&m->out);
    const uint64_t next_ms = job_next_ms(m->hosts[at].job);
    if (next_ms < UINT64_MAX) sim_tick_at(&m->sim, at, 1000 * (next_ms > now_ms(m) ? next_ms : now_ms(m) + 1));
}

// ---- events ----

static void happen(struct mesh *m, const struct sim_event *e)
{
    struct job *job = m->hosts[e->node].job;
    struct statement statement;
    if (e->kind == SIM_TICK ? !sim_tick_due(&m->sim, e) || !job : !job || e->life != m->sim.peers[e->node].life) return;
    if (e->kind == SIM_TICK) job_tick(job, now_ms(m), &m->out);
    if (e->kind == EVENT_REPLY) job_work_done(job, e->data, now_ms(m), &m->out);
    if (e->kind == EVENT_MESSAGE)
        assert_int_equal(job_message(job, &m->hosts[e->other].key.id, &e->wire->message, now_ms(m), &m->out),
                         CORE_ERR_OK);
    if (e->kind == EVENT_STATEMENT) {
        assert_int_equal(statement_read((struct slice){e->data, e->number}, &statement), CORE_ERR_OK);
        job_statement_heard(job, &statement, now_ms(m), &m->out);
    }
    if (e->kind == EVENT_PART_ENDS && m->runs_on[e->number] == 1 + e->node) {
        const struct task_reply ended = {.what = TASK_ENDED, .part = (uint32_t)e->number, .outcome = TASK_PART_DONE};
        m->runs_on[e->number] = 0;
        job_work_done(job, &ended, now_ms(m), &m->out);
    }
    perform(m, e->node);
}

static void pass(struct mesh *m, uint64_t ms)
{
    struct sim_event e;
    sim_push(&m->sim, (struct sim_event){.kind = SIM_CLOSE}, 1000 * ms);
    while (sim_take(&m->sim, &e) && e.kind != SIM_CLOSE) {
        happen(m, &e);
        sim_done(&e);
    }
}

static void start(struct mesh *m, uint32_t at, enum chain_origin origin)
{
    struct host *h = &m->hosts[at];
    h->options.seed = rng_u32(&m->sim.rng) * UINT64_C(1000003);
    m->sim.peers[at].up = true;
    const struct slice description = {m->description, m->description_size};
    assert_int_equal(job_open(&h->job, &task_kind, &h->options, &m->run, description, now_ms(m)), CORE_ERR_OK);
    for (const struct record *r = h->journal; r && r < h->journal + h->records; r++)
        assert_int_equal(job_restore(h->job, r->kind, r->payload, now_ms(m)), CORE_ERR_OK);
    job_start(h->job, origin, now_ms(m), &m->out);
    perform(m, at);
    for (uint32_t other = 0; other < PEERS; other++) {
        if (other == at || !m->hosts[other].job) continue;
        job_link_up(m->hosts[other].job, &h->key.id, &m->out);
        perform(m, other);
    }
}

// It loses what it hasn't synced, and its programs end.
static void crash(struct mesh *m, uint32_t at)
{
    struct host *h = &m->hosts[at];
    job_close(h->job);
    h->job = NULL;
    h->down_ms = now_ms(m);
    m->sim.peers[at].life++;
    m->sim.peers[at].tick_us = SIM_NEVER;
    while (h->records > h->synced) free((void *)(uintptr_t)h->journal[--h->records].payload.data);
    for (uint32_t p = 0; p < JOBS_MOST; p++)
        if (m->runs_on[p] == 1 + at) m->runs_on[p] = 0;
}

static struct mesh *open_mesh(uint64_t seed, bool lends)
{
    struct mesh *m = calloc(1, sizeof *m);
    assert_non_null(m);
    assert_int_equal(outbox_open(&m->out, 4096, 16 << 20), CORE_ERR_OK);
    sim_open(&m->sim, NULL, m, PEERS, rng_from(seed, 1));
    m->lends = lends;
    m->part_ms = 200;
    m->job = (struct task_spec){
        .parts = 1, .program = {(const uint8_t *)"job", 4}, .seconds = 3600, .tail.reach.network = 1};
    struct task_spec queue = task_queue_spec(&m->job);
    queue.member_count = 3;  // two peers only follow
    for (uint32_t i = 0; i < PEERS; i++) {
        struct host *h = &m->hosts[i];
        *h = (struct host){.mesh = m, .key = sign_key_from_seed((uint8_t[CORE_SEED_SIZE]){(uint8_t)seed, (uint8_t)i})};
        h->options = (struct job_options){.key = &h->key,
                                          .line = &m->sent,
                                          .resend_ms = 500,
                                          .head_ms = 1000,
                                          .bytes_per_ms = 1000,
                                          .state_of = state_of,
                                          .place_of = place_of,
                                          .members_of_level = nobody,
                                          .context = h,
                                          .counts = &m->counts};
        sim_name(&m->sim, i, &h->key.id);
        queue.members[i] = h->key.id;
    }
    struct writer w = writer_over(m->description, sizeof m->description);
    task_spec_encode(&w, &queue, &m->hosts[MAKER].key, &m->run);
    m->description_size = w.size;
    for (uint32_t i = 0; i < PEERS; i++) start(m, i, i == MAKER ? CHAIN_MADE : CHAIN_HEARD);
    return m;
}

static void close_mesh(struct mesh *m)
{
    for (struct host *h = m->hosts; h < m->hosts + PEERS; h++) {
        job_close(h->job);
        while (h->records) free((void *)(uintptr_t)h->journal[--h->records].payload.data);
        free(h->journal);
    }
    sim_close(&m->sim);
    outbox_close(&m->out);
    free(m);
}

// ---- users ----

// As peer_say. Returns the statement's hash.
static struct core_hash order(struct mesh *m, uint32_t at, enum task_queue_order what, struct slice body)
{
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct statement statement = {.run = m->run, .what = (uint16_t)what, .body = body};
    statement_encode(&w, &statement, &m->hosts[at].key);
    assert_int_equal(statement_read((struct slice){bytes, w.size}, &statement), CORE_ERR_OK);
    job_statement_heard(m->hosts[at].job, &statement, now_ms(m), &m->out);
    return hash_bytes(bytes, w.size);
}

static void command(struct mesh *m, uint32_t at, enum task_queue_order what, const struct submitted *job)
{
    (void)order(m, at, what, (struct slice){job->id.bytes, CORE_HASH_SIZE});
    perform(m, at);
}

static struct submitted *submit(struct mesh *m, uint32_t at, bool is_held)
{
    uint8_t body[STATEMENT_BODY];
    struct writer w = writer_over(body, sizeof body);
    struct task_spec job = m->job;
    job.created_ms = m->job_count;
    if (is_held) job.tail.after = (struct slice){m->run.bytes, CORE_HASH_SIZE};
    task_entry_write(&w, &job);
    struct submitted *s = &m->jobs[m->job_count++];
    *s = (struct submitted){.id = order(m, at, TASK_ORDER_ADD, (struct slice){body, w.size}), .is_held = is_held};
    perform(m, at);
    return s;
}

static bool find(const struct mesh *m, uint32_t at, const struct submitted *job, struct task_entry *entry)
{
    return task_entry_at(m->hosts[at].job, task_entry_find(m->hosts[at].job, &job->id), entry);
}

// Each peer that is up has all jobs at the same places, with the same one result unless they were cancelled.
static bool have_all_ended(const struct mesh *m)
{
    for (const struct submitted *job = m->jobs; job < m->jobs + m->job_count; job++) {
        struct task_part_result first = {0}, result;
        for (uint32_t at = 0; at < PEERS; at++) {
            struct task_entry entry;
            if (!m->hosts[at].job) continue;
            if (!find(m, at, job, &entry) || !(job->is_cancelled ? entry.has_ended : entry.status.complete))
                return false;
            if (!task_part_result(m->hosts[at].job, entry.part, &result)) continue;
            if (!first.outcome) first = result;
            assert_true(first.part == result.part && id_equal(&first.worker, &result.worker));
        }
    }
    return true;
}

static void finish(struct mesh *m)
{
    for (uint32_t seconds = 0; !have_all_ended(m); seconds++) {
        assert_in_range(seconds, 0, 3600);
        pass(m, 1000);
    }
}

// ---- tests ----

static void run_with_faults(uint64_t seed)
{
    struct mesh *m = open_mesh(seed, true);
    const uint32_t victim = 1 + below(m, PEERS - 1);
    m->lost_percent = seed % 4 * 4;
    for (uint32_t i = 0; i < 60; i++) {
        (void)submit(m, MAKER, below(m, 8) == 0);
        struct submitted *earlier = &m->jobs[below(m, m->job_count)];
        if (below(m, 8) == 0) {
            earlier->is_cancelled = true;
            command(m, MAKER, TASK_ORDER_CANCEL, earlier);
        }
        if (i == 20) crash(m, victim);
        if (i == 50 && seed % 2) start(m, victim, CHAIN_RESTORED);
        if (i < 59) pass(m, below(m, 150));
    }
    // The last jobs are only on the maker's disk.
    for (uint32_t at = 0; at < PEERS; at++)
        if (m->hosts[at].job) crash(m, at);
    for (uint32_t at = 0; at < PEERS; at++) start(m, at, CHAIN_RESTORED);
    struct task_queue_status queue;
    assert_true(task_queue_status(m->hosts[MAKER].job, &queue) && queue.entries == m->job_count && !queue.is_growing);
    pass(m, 2000);
    for (struct submitted *job = m->jobs; job < m->jobs + m->job_count; job++) {
        if (!job->is_held) continue;
        job->is_held = false;
        command(m, MAKER, TASK_ORDER_RELEASE, job);
    }
    finish(m);
    for (struct submitted *job = m->jobs; job < m->jobs + m->job_count; job++) command(m, MAKER, TASK_ORDER_TAKE, job);
    while (task_queue_status(m->hosts[MAKER].job, &queue) && queue.unfetched) pass(m, 1000);
    job_work_done(m->hosts[MAKER].job, &(struct task_reply){.what = TASK_TAKEN}, now_ms(m), &m->out);
    perform(m, MAKER);
    pass(m, 120000);
    for (uint32_t at = 0; at < PEERS; at++) assert_int_equal(job_status(m->hosts[at].job).state, RUN_DONE);
    close_mesh(m);
}

static void each_job_counts_once_through_crashes(void **state)
{
    const char *seeds = getenv("MYCEL_SEEDS");
    for (uint64_t seed = 1; seed <= (seeds ? strtoull(seeds, NULL, 10) : 4); seed++) run_with_faults(seed);
}

static void jobs_outlive_their_submitter(void **state)
{
    struct mesh *m = open_mesh(1, true);
    pass(m, 500);
    for (uint32_t i = 0; i < 30; i++) (void)submit(m, MAKER, false);
    crash(m, MAKER);
    finish(m);
    close_mesh(m);
}

static uint64_t messages_while_waiting(uint32_t jobs)
{
    struct mesh *m = open_mesh(1, false);
    for (uint32_t i = 0; i < jobs; i++) {
        (void)submit(m, MAKER, false);
        pass(m, 10);
    }
    pass(m, 30000);
    assert_in_range(chain_count(m->hosts[MAKER].job->chain), 1, 2 + jobs / 40);
    const uint64_t before = m->sent;
    pass(m, 600000);
    const uint64_t sent = m->sent - before;
    close_mesh(m);
    return sent;
}

// Three voters tell each other their heads twice a minute, and two followers tell one.
static void waiting_jobs_cost_nothing(void **state)
{
    assert_in_range(messages_while_waiting(1), 1, 10 * 2 * (3 * 2 + 2));
    assert_in_range(messages_while_waiting(600), 1, 10 * 2 * (3 * 2 + 2));
}

static void only_the_maker_gives_orders(void **state)
{
    struct mesh *m = open_mesh(1, false);
    struct task_entry entry;
    const struct submitted *own = submit(m, MAKER, true), *foreign = submit(m, 1, false);
    pass(m, 2000);
    command(m, 1, TASK_ORDER_RELEASE, own);
    command(m, 2, TASK_ORDER_CANCEL, own);
    (void)order(m, MAKER, TASK_ORDER_ADD, (struct slice){(const uint8_t *)"short", 5});
    m->job.program = (struct slice){(const uint8_t *)TASK_KERNEL_WORD, sizeof TASK_KERNEL_WORD};
    const struct submitted *kernel = submit(m, MAKER, false);
    pass(m, 20000);
    for (uint32_t at = 0; at < PEERS; at++) {
        assert_true(find(m, at, own, &entry) && entry.status.state == RUN_PAUSED && !entry.is_given_up);
        assert_false(find(m, at, foreign, &entry) || find(m, at, kernel, &entry) || task_entry_id(m->hosts[at].job, 1));
    }
    close_mesh(m);
}

static void a_job_without_its_inputs_stops_no_other(void **state)
{
    struct mesh *m = open_mesh(1, true);
    struct task_part_result result;
    struct task_status status;
    m->lacking_part = 1;
    for (uint32_t i = 0; i < 20; i++) (void)submit(m, MAKER, false);
    pass(m, 8000);
    task_status(m->hosts[MAKER].job, &status);
    assert_int_equal(status.counted, 19);
    finish(m);
    assert_true(task_part_result(m->hosts[MAKER].job, 0, &result) && result.code == TASK_CODE_NO_INPUT);
    close_mesh(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_job_counts_once_through_crashes),
        cmocka_unit_test(jobs_outlive_their_submitter),
        cmocka_unit_test(waiting_jobs_cost_nothing),
        cmocka_unit_test(only_the_maker_gives_orders),
        cmocka_unit_test(a_job_without_its_inputs_stops_no_other),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
