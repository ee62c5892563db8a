// Tasks among simulated peers (runs/task): whatever crashes, is lost or split, each part counts once, with the result
// that it must have, and the task ends. Few of the peers decide; all work.
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "core/check.h"
#include "runs/task/builtin.h"
#include "runs/task/task_job.h"
#include "bench/sim/peers/kind.h"

enum { PARTS_A_ROUND = 8, RETRIES = 2, DECIDERS = 5, WORK_TAKEN = 0x2ff, WORK_KEPT = 0x2fe, RESULTS_MAX = 4096 };

struct kept {
    uint32_t parts, counted, failed;
    struct core_id by[RESULTS_MAX];  // who did them
    uint64_t ran;                    // parts that were run, by whomever
    enum run_state state;
    bool counts[RESULTS_MAX];
};

static uint64_t ran;     // of the last simulation
static uint64_t totals;  // that were compared
static bool twice;       // two peers do each part
static bool rude;        // one member says again and again that others' tasks are to end, or to pause

// ---- what a part comes to: the same wherever it runs ----

static uint32_t distinct;  // parts but for those done again

static bool never_works(uint32_t part)
{
    return part % distinct % 11 == 5;
}

static struct core_hash object_of(uint32_t part)
{
    part %= distinct;
    return hash_bytes(&part, sizeof part);
}

// ---- the kind, as the simulator sees it ----

static void open_run(struct world *w)
{
    struct kept *kept = calloc(1, sizeof *kept);
    check(kept);
    w->kept = kept;
    kept->parts = PARTS_A_ROUND * w->options.rounds;
    kept->state = RUN_RUNNING;
    check(kept->parts <= RESULTS_MAX);
    if (w->member_count > DECIDERS) w->member_count = DECIDERS;
    distinct = twice ? kept->parts / 2 : kept->parts;
    struct task_spec spec = {.created_ms = 1,
                             .parts = kept->parts,
                             .replicas = twice ? 2 : 1,
                             .program = {(const uint8_t *)"mycel:hash\0{}", 14},
                             .first = 1,
                             .seconds = 60,
                             .retries = RETRIES,
                             .member_count = w->member_count};
    memcpy(spec.members, w->members, w->member_count * sizeof w->members[0]);
    struct writer writer = writer_over(w->description, sizeof w->description);
    task_spec_encode(&writer, &spec, &w->nodes[0].key, &w->run);
    check(!writer.overflowed);
    w->description_size = writer.size;
    w->model = LEDGER_TRUSTED;
}

static void close_run(struct world *w)
{
    ran = ((struct kept *)w->kept)->ran;
    free(w->kept);
}

// The first result of a part counts; of one that two do, no second one of the same peer.
static void count(struct world *w, const struct task_part_result *r)
{
    struct kept *kept = w->kept;
    const struct core_hash object = object_of(r->part);
    const uint32_t twin = r->part < distinct ? r->part + distinct : r->part - distinct;
    if (!hash_equal(&r->object, &object)) world_fail(w, "map: part %u has another's result", r->part);
    if ((r->outcome == TASK_PART_FAILED) != never_works(r->part))
        world_fail(w, "map: part %u is given up, or isn't", r->part);
    if (kept->counts[r->part] || (twice && kept->counts[twin] && id_equal(&kept->by[twin], &r->worker))) return;
    kept->counts[r->part] = true;
    kept->by[r->part] = r->worker;
    kept->counted++;
}

static void decided(struct world *w, uint64_t height, struct slice value)
{
    struct kept *kept = w->kept;
    struct task_value v;
    if (!task_value_read(value, &v) || v.height != height) {
        world_fail(w, "map: height %llu holds no value", (unsigned long long)height);
        return;
    }
    struct reader in = reader_over(v.reports.data, v.reports.size);
    for (uint32_t i = 0; i < v.count; i++) {
        const struct task_report report = task_report_read(&in);
        struct task_results all = task_results_of(&report);
        for (struct task_part_result r; task_results_next(&all, &r);) count(w, &r);
    }
    kept->state = v.state;
}

static uint64_t rounds(const struct world *w)
{
    return ((const struct kept *)w->kept)->counted / PARTS_A_ROUND;
}

static enum run_state state(const struct world *w)
{
    return ((const struct kept *)w->kept)->state;
}

// One machine alone: neighbours join, and one without a neighbour goes up as it is.
static struct core_hash alone(uint32_t parts)
{
    struct core_hash row[RESULTS_MAX];
    uint32_t count = 0;
    bool there[RESULTS_MAX] = {false};
    for (; count < parts; count++) {
        row[count] = object_of(count);
        there[count] = !never_works(count);
    }
    for (; count > 1; count = (count + 1) / 2)
        for (uint32_t i = 0; i < count; i += 2) {
            const bool both = i + 1 < count && there[i] && there[i + 1];
            row[i / 2] = both ? hash_node(&row[i], &row[i + 1]) : there[i] || i + 1 == count ? row[i] : row[i + 1];
            there[i / 2] = there[i] || (i + 1 < count && there[i + 1]);
        }
    return row[0];
}

// As the peers themselves have it: whose result counts, and that two did what two are to do.
static void check_workers(struct world *w, const struct job *job)
{
    const struct kept *kept = w->kept;
    struct task_part_result r, other;
    for (uint32_t p = 0; p < kept->parts; p++) {
        if (!task_part_result(job, p, &r) || r.part != p || !id_equal(&r.worker, &kept->by[p]))
            world_fail(w, "map: part %u has another worker", p);
        if (twice && p < distinct && task_part_result(job, p + distinct, &other) && id_equal(&r.worker, &other.worker))
            world_fail(w, "map: one peer does part %u twice", p);
    }
}

static void end(struct world *w)
{
    const struct kept *kept = w->kept;
    const struct core_hash wanted = alone(distinct);
    for (uint32_t i = 0; i < w->options.nodes; i++) {
        const struct job *job = node_job(&w->nodes[i]);
        struct task_status status = {0};
        if (job) task_status(job, &status);
        if (!job || w->nodes[i].hostile || status.counted < kept->parts) continue;
        const struct task_sum total = task_total(job);
        check_workers(w, job);
        if (!hash_equal(&total.hash, &wanted)) world_fail(w, "map: node %u adds the parts up to other bits", i);
        totals++;
    }
    if (kept->state == RUN_DONE && kept->counted != kept->parts) world_fail(w, "map: it ends before all parts count");
}

// ---- work ----

static void later(struct node *n, uint32_t kind, const struct task_work *work, uint64_t in_us)
{
    struct task_work *copy = malloc(sizeof *copy);
    check(copy);
    *copy = work ? *work : (struct task_work){0};
    sim_push(
        &n->world->sim,
        (struct sim_event){.kind = WORLD_WORK, .node = n->index, .life = n->sim->life, .number = kind, .data = copy},
        in_us);
}

static void work(struct node *n, uint32_t kind, struct slice payload)
{
    // A part isn't killed: a stop is answered when it must have ended.
    const uint32_t slow = kind == TASK_WORK_STOP ? 31000000 : sim_chance(&n->world->sim, 50) == 0 ? 30000000 : 0;
    later(n, kind, (const void *)payload.data,
          kind == TASK_WORK_LEND ? 1000 : 20000 + (uint64_t)slow + sim_chance(&n->world->sim, 400000));
}

// As a changed program would: peer_run_command refuses it.
static void command_others(struct node *n)
{
    struct run_command c = {.run = n->world->run,
                            .height = chain_height(node_job(n)->chain),
                            .kind = sim_chance(&n->world->sim, 2) ? RUN_CANCEL : RUN_PAUSE};
    uint8_t bytes[RUN_COMMAND_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    assert_int_equal(peer_run_command(n->peer, &c.run, c.kind, node_ms(n), &n->world->out), CORE_ERR_REFUSED);
    run_command_encode(&w, &c, &n->key);
    check(!w.overflowed);
    const enum core_err err =
        peer_cast(n->peer, TOPIC_RUN_COMMAND, (struct slice){bytes, w.size}, node_ms(n), &n->world->out);
    assert_int_equal(err, CORE_ERR_OK);
    node_finish(n);
}

static void work_due(struct node *n, uint32_t kind, const void *data)
{
    const struct task_work *asked = data;
    struct world *w = n->world;
    if (rude && n->index == SIM_PLAIN_MEMBER && !job_ended(node_job(n))) command_others(n);
    struct task_reply reply = {.what = TASK_TAKEN};
    if (kind == TASK_WORK_LEND) {
        reply.what = TASK_LENDS;
        reply.slots = 1 + n->index % 2;
    } else if (kind == TASK_WORK_STOP) {
        reply = (struct task_reply){.what = TASK_STOPPED, .part = asked->part};
    } else if (kind == TASK_WORK_PART && asked->part % 3 == 0) {  // what it wrote is kept a little later
        reply = (struct task_reply){.what = TASK_RAN, .part = asked->part};
        later(n, WORK_KEPT, asked, 200000);
    } else if (kind == TASK_WORK_PART || kind == WORK_KEPT) {
        const bool fails = never_works(asked->part) || (asked->part % 7 == 3 && asked->tried == 0);
        ((struct kept *)w->kept)->ran++;
        reply = (struct task_reply){.what = w->options.faults && sim_chance(&w->sim, 50) == 0 ? TASK_LOST : TASK_ENDED,
                                    .part = asked->part,
                                    .outcome = fails ? TASK_PART_FAILED : TASK_PART_DONE,
                                    .code = fails,
                                    .object = object_of(asked->part)};
    }
    peer_work_done(n->peer, &w->run, &reply, node_ms(n), &w->out);
    node_finish(n);
}

// Who gave the task fetches what came of it.
static void event(struct node *n, const struct event *e)
{
    if (n->index == 0 && strcmp(e->name, "task.counted") == 0) later(n, WORK_TAKEN, NULL, 300000);
}

static const struct sim_kind sim_map = {
    .job = &task_kind,
    .open = open_run,
    .close = close_run,
    .decided = decided,
    .round = rounds,
    .state = state,
    .event = event,
    .work = work,
    .work_due = work_due,
    .end = end,
};

// ---- runs ----

static void holds(struct sim_options options)
{
    struct sim_report report;
    options.kind = &sim_map;
    if (!sim_run(&options, &report)) print_error("seed %llu: %s\n", (unsigned long long)options.seed, report.what);
    assert_false(report.failed);
    assert_true(report.rounds == options.rounds || report.cancelled);
}

// Hardly anybody does another's work: parts that never work are run as often as the task allows, some others twice.
static void little_is_done_twice(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        const uint32_t parts = 10 * PARTS_A_ROUND;
        uint64_t least = 0;
        holds((struct sim_options){.nodes = (uint32_t)seed, .rounds = 10, .seed = seed});
        for (uint32_t p = 0; p < parts; p++) least += never_works(p) ? RETRIES + 1 : p % 7 == 3 ? 2 : 1;
        assert_true(ran >= least);
        assert_true(ran <= least + parts / 5);  // slow ones are begun elsewhere too
    }
    assert_true(totals > 0);
}

// Two different peers do each part, and hardly anything is done more than twice.
static void two_do_each_part(void **context)
{
    (void)context;
    twice = true;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        holds((struct sim_options){.nodes = 2 + (uint32_t)seed % 4, .rounds = 10, .seed = seed});
        uint64_t least = 0;
        for (uint32_t p = 0; p < 2 * distinct; p++) least += never_works(p) ? RETRIES + 1 : p % 7 == 3 ? 2 : 1;
        assert_true(ran >= least);
        assert_true(ran <= least + distinct / 2);
    }
    for (uint64_t seed = 1; seed <= 40; seed++)
        holds((struct sim_options){.nodes = 3 + (uint32_t)seed % 3, .rounds = 2, .seed = seed, .faults = FAULT_ALL});
    twice = false;
}

// MYCEL_FULL: more histories, of more peers.
static void each_part_counts_once(void **context)
{
    (void)context;
    const bool full = getenv("MYCEL_FULL");
    for (uint64_t seed = 1; seed <= (full ? 1000 : 120); seed++)
        holds((struct sim_options){
            .nodes = 3 + (uint32_t)(seed % (full ? 6 : 3)), .rounds = 2, .seed = seed, .faults = FAULT_ALL});
}

// The task is another's: it neither ends nor waits.
static void a_plain_member_commands_nothing(void **context)
{
    (void)context;
    rude = true;
    for (uint64_t seed = 1; seed <= 8; seed++) {
        struct sim_report report;
        const struct sim_options options = {.kind = &sim_map, .nodes = 3, .rounds = 5, .seed = 4 * seed};
        assert_true(sim_run(&options, &report));
        assert_false(report.cancelled);
        assert_true(report.rounds == options.rounds);
    }
    rude = false;
}

static void it_outlives_a_lost_majority(void **context)
{
    (void)context;
    for (uint64_t seed = 1; seed <= 8; seed++)
        holds((struct sim_options){.nodes = 5, .rounds = 2, .seed = seed, .faults = FAULT_ALL | FAULT_MAJORITY});
}

static void homes_that_know_one_peer_do_it(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++)
        holds((struct sim_options){.nodes = 4 + (uint32_t)seed % 3,
                                   .rounds = 3,
                                   .seed = seed,
                                   .faults = seed % 2 ? FAULT_ALL : 0,
                                   .reach = seed <= 2 ? REACH_STAR : REACH_HOMES});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(little_is_done_twice),        cmocka_unit_test(two_do_each_part),
        cmocka_unit_test(each_part_counts_once),       cmocka_unit_test(a_plain_member_commands_nothing),
        cmocka_unit_test(it_outlives_a_lost_majority), cmocka_unit_test(homes_that_know_one_peer_do_it),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
