// Who decides about a task votes for another state of it only once whoever may want that has said so. A worker
// begins no further part once it has heard of a cancel.
#include "unit_test.h"

#include <string.h>

#include "core/sign.h"
#include "runs/task/task_job.h"
#include "runs/task/task_parts.h"

enum { GIVER = 1, DECIDER, STRANGER, FOUNDER };

static struct core_key key(uint8_t n)
{
    const uint8_t seed[CORE_SEED_SIZE] = {n};
    return sign_key_from_seed(seed);
}

static enum gossip_state all_are_here(void *context, const struct core_id *id)
{
    (void)context, (void)id;
    return GOSSIP_ALIVE;
}

static void nowhere(void *context, uint64_t *site, int32_t at[TREE_AXES])
{
    (void)context;
    *site = 0;
    memset(at, 0, TREE_AXES * sizeof *at);
}

static uint32_t nobody(void *context, struct core_id *ids, uint32_t max)
{
    (void)context;
    (void)ids;
    (void)max;
    return 0;
}

static bool is_founder(void *context, const struct core_hash *run, const struct core_id *member,
                       enum run_command_kind kind)
{
    (void)context, (void)run, (void)kind;
    const struct core_key founder = key(FOUNDER);
    return id_equal(member, &founder.id);
}

struct rig {
    struct core_key self;
    struct job_counts counts;
    struct job_options options;
    struct outbox out;
    struct task_spec spec;
    struct job *job;
};

static void rig_open(struct rig *r)
{
    const struct core_key giver = key(GIVER);
    uint8_t bytes[1024];
    struct core_hash run;
    struct writer w = writer_over(bytes, sizeof bytes);
    *r =
        (struct rig){.self = key(DECIDER),
                     .spec = {.parts = 2, .program = {(const uint8_t *)"cat\0{}", 7}, .seconds = 1, .member_count = 2}};
    r->spec.members[0] = giver.id;
    r->spec.members[1] = r->self.id;
    r->options = (struct job_options){.key = &r->self,
                                      .resend_ms = 500,
                                      .head_ms = 1000,
                                      .bytes_per_ms = 1000,
                                      .state_of = all_are_here,
                                      .place_of = nowhere,
                                      .alive_members = nobody,
                                      .may_command = is_founder,
                                      .counts = &r->counts};
    task_spec_encode(&w, &r->spec, &giver, &run);
    assert_false(w.overflowed);
    assert_int_equal(outbox_open(&r->out, 1024, 4 << 20), CORE_ERR_OK);
    assert_int_equal(job_open(&r->job, &task_kind, &r->options, &run, (struct slice){bytes, w.size}, 1000),
                     CORE_ERR_OK);
    job_start(r->job, CHAIN_HEARD, 1000, &r->out);
}

static void rig_close(struct rig *r)
{
    job_close(r->job);
    outbox_close(&r->out);
}

static enum consensus_validity judge(struct rig *r, enum run_state state)
{
    uint8_t bytes[TASK_VALUE_HEAD];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct task_value v = {.height = 1, .state = state, .member_count = 2};
    memcpy(v.members, r->spec.members, sizeof v.members);
    task_value_write(&w, &v);
    assert_false(w.overflowed);
    return task_kind.chain.judge(r->job->own, 1, (struct slice){bytes, w.size});
}

static void say(struct rig *r, int who, enum run_command_kind kind)
{
    const struct run_command c = {.run = r->job->run, .author = key((uint8_t)who).id, .height = 1, .kind = kind};
    outbox_reset(&r->out);
    job_command_heard(r->job, &c, 2000, &r->out);
}

static void only_who_may_ends_it(void **state)
{
    for (int who = GIVER; who <= FOUNDER; who++) {
        const bool may = who == GIVER || who == FOUNDER;
        struct rig r;
        rig_open(&r);
        assert_int_equal(judge(&r, RUN_CANCELLED), CONSENSUS_DOUBTED);
        say(&r, who, RUN_CANCEL);
        assert_int_equal(judge(&r, RUN_CANCELLED), may ? CONSENSUS_VALID : CONSENSUS_DOUBTED);
        assert_int_equal(judge(&r, RUN_PAUSED), CONSENSUS_DOUBTED);
        assert_int_equal(job_given_up(r.job), may);
        say(&r, who, RUN_PAUSE);
        assert_int_equal(judge(&r, RUN_PAUSED), may ? CONSENSUS_VALID : CONSENSUS_DOUBTED);
        rig_close(&r);
    }
}

static uint32_t work_count(const struct rig *r, uint32_t kind)
{
    uint32_t count = 0;
    for (const struct effect *e = r->out.effects; e < r->out.effects + r->out.count; e++)
        count += e->kind == EFFECT_WORK && e->kind_of == kind;
    return count;
}

// Its part waits for a slot, which the cancel of another task may free before this one's is decided.
static void a_cancel_withdraws_a_waiting_part_before_its_decision(void **state)
{
    for (int who = GIVER; who <= STRANGER; who += STRANGER - GIVER) {
        struct rig r;
        rig_open(&r);
        job_work_done(r.job, &(struct task_reply){.what = TASK_LENDS, .slots = 1}, 1000, &r.out);
        job_tick(r.job, 1900, &r.out);
        assert_int_equal(work_count(&r, TASK_WORK_PART), 1);
        say(&r, who, RUN_CANCEL);
        assert_int_equal(job_status(r.job).state, RUN_RUNNING);
        assert_int_equal(work_count(&r, TASK_WORK_STOP), who == GIVER);
        assert_int_equal(work_count(&r, TASK_WORK_PART), 0);
        rig_close(&r);
    }
}

enum { DAY_MS = 24 * 3600 * 1000 };

static void results_wait_for_their_maker_however_long(void **state)
{
    struct rig r;
    rig_open(&r);
    struct task_job *task = r.job->own;
    task->counted = r.spec.parts;
    job_tick(r.job, (uint64_t)400 * DAY_MS, &r.out);
    job_work_done(r.job, &(struct task_reply){.what = TASK_KEPT}, (uint64_t)400 * DAY_MS, &r.out);
    assert_false(task->taken || task_is_in_custody(r.job));
    rig_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_who_may_ends_it),
        cmocka_unit_test(results_wait_for_their_maker_however_long),
        cmocka_unit_test(a_cancel_withdraws_a_waiting_part_before_its_decision),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
