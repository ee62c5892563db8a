// Reduced tasks among complete simulated peers: whatever crashes, is lost or split, the maker gets the sum of all parts
// that work, each once.
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/task/task_job.h"
#include "bench/sim/peers/kind.h"
#include "bench/sim/peers/task_values.h"
#include "unit_test.h"

enum { PARTS_A_ROUND = 8, DECIDERS = 5, WORK_FETCH = 0x2ff, SMALL = 3, LARGE = 2000 };

struct saved {
    struct core_hash hash;
    struct slice bytes;
};

struct kept {
    uint32_t parts;
    enum run_state state;
    bool fetched;
    struct saved disks[WORLD_NODES][2];
};

static uint32_t width, replicas;
static bool is_arbitrated;                  // with replicas, or else with audits
static bool overflows;                      // the value of part 0 is beyond the limits, and nobody follows the task
static uint64_t reopened, loaded, fetched;  // in all simulations

static bool never_works(uint32_t part)
{
    return part % 11 == 5;
}

static void open_run(struct world *w)
{
    struct kept *kept = w->kept = calloc(1, sizeof *kept);
    check(kept);
    kept->parts = PARTS_A_ROUND * w->options.rounds;
    kept->state = RUN_RUNNING;
    if (w->member_count > DECIDERS) w->member_count = DECIDERS;
    struct task_spec spec = {.created_ms = 1,
                             .parts = kept->parts * replicas,
                             .replicas = replicas,
                             .program = {(const uint8_t *)"program\0{}", 11},
                             .seconds = 60,
                             .retries = 2,
                             .reduce = AGGREGATE_SUM,
                             .tail = {.arbitrated = is_arbitrated, .audits = is_arbitrated && replicas == 1 ? 20 : 0},
                             .member_count = w->member_count};
    memcpy(spec.members, w->members, w->member_count * sizeof w->members[0]);
    struct writer writer = writer_over(w->description, sizeof w->description);
    task_spec_encode(&writer, &spec, &w->nodes[0].key, &w->run);
    check(!writer.overflowed);
    w->description_size = writer.size;
    w->model = LEDGER_TRUSTED;
    w->cancelled = overflows;  // the expected end
}

static void close_run(struct world *w)
{
    struct kept *kept = w->kept;
    for (uint32_t i = 0; i < 2 * WORLD_NODES; i++) free((void *)(uintptr_t)kept->disks[i / 2][i % 2].bytes.data);
    free(kept);
}

static void decided(struct world *w, uint64_t height, struct slice value)
{
    struct task_value v;
    if (task_value_read(value, &v) && v.height == height)
        ((struct kept *)w->kept)->state = v.state;
    else
        world_fail(w, "reduced: height %llu holds no value", (unsigned long long)height);
}

static uint64_t rounds(const struct world *w)
{
    return ((const struct kept *)w->kept)->fetched ? w->options.rounds : 0;
}

static enum run_state state(const struct world *w)
{
    return ((const struct kept *)w->kept)->state;
}

// False: the peer doesn't have the final total.
static bool check_total(struct node *n)
{
    const struct job *job = node_job(n);
    struct task_status status = {0};
    struct task_total total = {0};
    if (job) task_status(job, &status);
    if (overflows || !status.complete || !task_total_of(job, &total) || !total.here) return false;
    if (!task_values_add_up(total.bytes, ((struct kept *)n->world->kept)->parts, width, never_works))
        world_fail(n->world, "reduced: the total at node %u isn't the sum of the parts", n->index);
    return true;
}

static void end(struct world *w)
{
    for (uint32_t i = 0; i < w->options.nodes; i++) (void)check_total(&w->nodes[i]);
}

// ---- work ----

static void later(struct node *n, uint32_t kind, const struct task_work *work, uint64_t in_us)
{
    struct task_work *copy = malloc(sizeof *copy);
    check(copy);
    *copy = *work;
    sim_push(
        &n->world->sim,
        (struct sim_event){.kind = WORLD_WORK, .node = n->index, .life = n->sim->life, .number = kind, .data = copy},
        in_us);
}

// Parts take long enough for several cuts, and for faults between them.
static void work(struct node *n, uint32_t kind, struct slice payload)
{
    const uint32_t slow = sim_chance(&n->world->sim, 50) == 0 ? 30000000 : 0;
    const uint32_t us =
        kind == TASK_WORK_PART ? slow + sim_chance(&n->world->sim, 4000000) : sim_chance(&n->world->sim, 100000);
    // A part isn't killed: a stop is answered when it must have ended.
    later(n, kind, (const void *)payload.data, kind == TASK_WORK_STOP ? 35000000 : 1000 + (uint64_t)us);
}

// The command that waits for the total.
static void restored(struct node *n)
{
    if (n->index == 0) later(n, WORK_FETCH, &(struct task_work){0}, 500000);
}

static void save(struct node *n, const struct task_work *asked)
{
    struct saved *disk = ((struct kept *)n->world->kept)->disks[n->index];
    const struct slice bytes = task_total_named(node_job(n), &asked->total);
    if (!bytes.size) return;
    struct saved *spare = &disk[hash_equal(&disk[0].hash, &asked->decided)];
    uint8_t *copy = realloc((void *)(uintptr_t)spare->bytes.data, bytes.size);
    check(copy);
    *spare = (struct saved){asked->total, {memcpy(copy, bytes.data, bytes.size), bytes.size}};
}

static struct slice load(const struct node *n, const struct core_hash *total)
{
    const struct saved *disk = ((struct kept *)n->world->kept)->disks[n->index];
    const struct saved *found = &disk[!hash_equal(&disk[0].hash, total)];
    loaded += hash_equal(&found->hash, total);
    return hash_equal(&found->hash, total) ? found->bytes : (struct slice){0};
}

static struct task_reply run_part(struct world *w, const struct task_work *asked)
{
    const uint32_t part = asked->part % ((struct kept *)w->kept)->parts;
    const bool fails = never_works(part) || (part % 7 == 3 && asked->tried == 0);
    struct task_reply reply = {.what = w->options.faults && sim_chance(&w->sim, 50) == 0 ? TASK_LOST : TASK_ENDED,
                               .part = asked->part,
                               .outcome = fails ? TASK_PART_FAILED : TASK_PART_DONE,
                               .code = fails};
    if (!fails) task_values_give(&reply, part, width);
    if (overflows && part == 0) {
        static const uint8_t too_large[] = {1, 1, 1, 0};  // of one part, without fields (aggregate.h)
        reply.value.data = memcpy((void *)(uintptr_t)reply.value.data, too_large, sizeof too_large);
        reply.value.size = sizeof too_large;
        reply.object = hash_bytes(too_large, sizeof too_large);
    }
    return reply;
}

static void work_due(struct node *n, uint32_t kind, const void *data)
{
    const struct task_work *asked = data;
    struct world *w = n->world;
    struct task_reply reply = {.what = TASK_LENDS, .slots = 1 + n->index % 2};
    if (kind == WORK_FETCH) {
        if (!node_job(n) || !job_ended(node_job(n))) restored(n);
        if (!check_total(n)) return;
        ((struct kept *)w->kept)->fetched = true;
        reply.what = TASK_TAKEN;
    } else if (kind == TASK_WORK_SAVE) {
        save(n, asked);
        reply = (struct task_reply){.what = TASK_SAVED, .object = asked->total};
    } else if (kind == TASK_WORK_LOAD) {
        reply = (struct task_reply){.what = TASK_LOADED, .object = asked->total, .value = load(n, &asked->total)};
    } else if (kind == TASK_WORK_STOP) {
        reply = (struct task_reply){.what = TASK_STOPPED, .part = asked->part};
    } else if (kind == TASK_WORK_PART) {
        reply = run_part(w, asked);
    }
    peer_work_done(n->peer, &w->run, &reply, node_ms(n), &w->out);
    if (kind == TASK_WORK_PART) free((void *)(uintptr_t)reply.value.data);
    node_finish(n);
}

static void event(struct node *n, const struct event *e)
{
    reopened += strcmp(e->name, "task.reopened") == 0;
}

static const struct sim_kind sim_reduced = {
    .job = &task_kind,
    .open = open_run,
    .close = close_run,
    .decided = decided,
    .round = rounds,
    .state = state,
    .restored = restored,
    .event = event,
    .work = work,
    .work_due = work_due,
    .end = end,
};

// ---- runs ----

static void holds(struct sim_options options)
{
    struct sim_report report;
    options.kind = &sim_reduced;
    width = options.seed % 2 ? SMALL : LARGE;
    replicas = options.seed % 5 == 0 && options.nodes > 2 ? 2 : 1;
    if (!sim_run(&options, &report)) print_error("seed %llu: %s\n", (unsigned long long)options.seed, report.what);
    assert_false(report.failed);
    assert_true(report.rounds == options.rounds || report.cancelled);
    fetched += report.rounds == options.rounds;
}

static void without_faults_no_part_reopens(void **context)
{
    for (uint64_t seed = 1; seed <= 8; seed++)
        holds((struct sim_options){.nodes = (uint32_t)seed, .rounds = 5, .seed = seed});
    assert_int_equal(reopened, 0);
}

// MYCEL_FULL: more histories, of more peers.
static void each_part_is_in_the_total_once(void **context)
{
    const bool full = getenv("MYCEL_FULL");
    const uint64_t seeds = full ? 2000 : 60;
    for (uint64_t seed = 1; seed <= seeds; seed++)
        holds((struct sim_options){
            .nodes = 3 + (uint32_t)(seed % (full ? 7 : 3)), .rounds = 5, .seed = seed, .faults = FAULT_ALL});
    assert_true(reopened > 0 && loaded > 0 && fetched > seeds / 2);
}

// Draws and verdicts come back from the journal, and parts that reopen are drawn again.
static void audits_outlive_all_faults(void **context)
{
    const uint64_t seeds = getenv("MYCEL_FULL") ? 1000 : 30, before = fetched;
    is_arbitrated = true;
    for (uint64_t seed = 1; seed <= seeds; seed++)
        holds((struct sim_options){.nodes = 3 + (uint32_t)seed % 3, .rounds = 5, .seed = seed, .faults = FAULT_ALL});
    is_arbitrated = false;
    assert_true(fetched - before > seeds / 2);
}

// A peer gets the decisions back whose votes its disk has lost, and crashes again.
static void fetched_decisions_outlive_a_crash(void **context)
{
    holds((struct sim_options){.nodes = 3, .rounds = 5, .seed = 1883, .faults = FAULT_ALL});
}

static void voters_cancel_a_total_beyond_the_limits(void **context)
{
    const uint64_t before = fetched;
    overflows = true;
    for (uint64_t seed = 1; seed <= 8; seed++)
        holds((struct sim_options){
            .nodes = 3 + (uint32_t)seed % 3, .rounds = 5, .seed = seed, .faults = seed > 2 ? FAULT_ALL : 0});
    overflows = false;
    assert_int_equal(fetched, before);
}

static void it_outlives_a_lost_majority(void **context)
{
    for (uint64_t seed = 1; seed <= 8; seed++)
        holds((struct sim_options){.nodes = 5, .rounds = 5, .seed = seed, .faults = FAULT_ALL | FAULT_MAJORITY});
}

static void homes_that_know_one_peer_do_it(void **context)
{
    for (uint64_t seed = 1; seed <= 8; seed++)
        holds((struct sim_options){.nodes = 4 + (uint32_t)seed % 3,
                                   .rounds = 3,
                                   .seed = seed,
                                   .faults = seed % 4 < 2 ? FAULT_ALL : 0,
                                   .reach = seed <= 4 ? REACH_STAR : REACH_HOMES});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_faults_no_part_reopens),    cmocka_unit_test(each_part_is_in_the_total_once),
        cmocka_unit_test(fetched_decisions_outlive_a_crash), cmocka_unit_test(it_outlives_a_lost_majority),
        cmocka_unit_test(audits_outlive_all_faults),         cmocka_unit_test(voters_cancel_a_total_beyond_the_limits),
        cmocka_unit_test(homes_that_know_one_peer_do_it),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
