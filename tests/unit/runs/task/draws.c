// The draws that choose a task's audits: secret, even, and the maker's alone.
#include "unit_test.h"

#include <string.h>

#include "core/sign.h"
#include "runs/task/task_job.h"
#include "runs/task/verdict_parts.h"

// At 5 %, the results of a new device form groups of ten (docs/tasks.md).
enum { MAKER = 1, WORKER, GROUP = 10, TASKS = 200 };

static struct core_key key(uint8_t n)
{
    const uint8_t seed[CORE_SEED_SIZE] = {n};
    return sign_key_from_seed(seed);
}

struct rig {
    struct core_key self;
    struct job_counts counts;
    struct job_options options;
    struct outbox out;
    struct job *job;
    struct task_job *m;
    uint8_t report[TASK_REPORT_LIMIT];
};

static void count_results(struct rig *r)
{
    const struct core_key worker = key(WORKER);
    struct task_part_result results[GROUP], result;
    struct writer w = writer_over(r->report, sizeof r->report);
    for (uint32_t i = 0; i < GROUP; i++) results[i] = (struct task_part_result){.part = i, .outcome = TASK_PART_DONE};
    assert_int_equal(task_report_write(&w, results, GROUP, &r->job->run, &worker), GROUP);
    const struct task_value value = {.count = 1, .reports = {r->report, w.size}};
    const struct task_report report = task_report_of(value.reports);
    for (struct task_results all = task_results_of(&report); task_results_next(&all, &result); r->m->counted++) {
        r->m->parts[result.part].report = r->report;
        r->m->parts[result.part].at = (uint16_t)all.at;
    }
    task_verdicts_decided(r->m, &value, 0, &r->out);
}

// The task with this number at the peer `self`, once one worker's results of all its parts count.
static void rig_open(struct rig *r, struct core_key self, uint32_t number)
{
    const struct core_key maker = key(MAKER);
    struct task_spec spec = {.parts = GROUP, .program = {(const uint8_t *)"cat", 4}, .seconds = 1 + number};
    uint8_t bytes[1024];
    struct writer w = writer_over(bytes, sizeof bytes);
    struct core_hash run;
    spec.members[spec.member_count++] = maker.id;
    spec.tail = (struct task_tail){.arbitrated = 1, .audits = 5};
    task_spec_encode(&w, &spec, &maker, &run);
    *r = (struct rig){.self = self, .options = {.key = &r->self, .counts = &r->counts}};
    assert_int_equal(outbox_open(&r->out, 16, 1 << 16), CORE_ERR_OK);
    assert_int_equal(job_open(&r->job, &task_kind, &r->options, &run, (struct slice){bytes, w.size}, 0), CORE_ERR_OK);
    r->m = r->job->own;
    count_results(r);
}

static void rig_close(struct rig *r)
{
    job_close(r->job);
    outbox_close(&r->out);
}

static struct slice draw(struct rig *r)
{
    task_draws_advance(r->m, 0, &r->out);
    return task_draw_pending(r->m);
}

static uint32_t count_parts(const struct rig *r, enum task_part_stage stage, uint32_t *last)
{
    uint32_t count = 0;
    for (uint32_t part = 0; part < GROUP; part++)
        if (r->m->verdicts->parts[part].stage == stage) count++, *last = part;
    return count;
}

static uint32_t decide_draw(struct rig *r)
{
    uint32_t chosen = 0;
    task_draw_decided(r->m, draw(r));
    assert_int_equal(count_parts(r, PART_SECOND, &chosen), 1);
    return chosen;
}

static uint32_t chosen_part(struct core_key self, uint32_t number)
{
    struct rig r;
    rig_open(&r, self, number);
    const uint32_t chosen = decide_draw(&r);
    rig_close(&r);
    return chosen;
}

// The guesser knows all but the maker's secret. Each count is binomial, with the mean 20 and the deviation 4.2.
static void each_part_has_a_chance_that_nobody_can_foresee(void **state)
{
    struct core_key guesser = key(WORKER);
    uint32_t times[GROUP] = {0}, guessed = 0;
    guesser.id = key(MAKER).id;
    for (uint32_t number = 0; number < TASKS; number++) {
        const uint32_t chosen = chosen_part(key(MAKER), number);
        times[chosen]++;
        guessed += chosen_part(guesser, number) == chosen;
    }
    for (uint32_t part = 0; part < GROUP; part++) assert_in_range(times[part], 5, 38);
    assert_in_range(guessed, 5, 38);
}

static void only_the_maker_draws(void **state)
{
    const struct core_key worker = key(WORKER);
    struct rig maker, voter;
    struct statement real, forged;
    uint8_t bytes[STATEMENT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    rig_open(&maker, key(MAKER), 0);
    rig_open(&voter, worker, 0);
    assert_int_equal(statement_decode(draw(&maker), &real), CORE_ERR_OK);
    forged = real;
    statement_encode(&w, &forged, &worker);
    assert_int_equal(statement_decode((struct slice){bytes, w.size}, &forged), CORE_ERR_OK);
    task_draw_word(voter.m, &forged);
    assert_int_equal(draw(&voter).size, 0);
    assert_false(task_draw_follows(voter.m, forged.bytes));
    task_draw_word(voter.m, &real);
    assert_int_equal(draw(&voter).size, real.bytes.size);
    assert_true(task_draw_follows(voter.m, real.bytes));
    rig_close(&maker);
    rig_close(&voter);
}

// The audited result lay at a holder that has left, and the other nine are in the total.
static void a_device_that_loses_its_only_audit_is_drawn_again(void **state)
{
    struct rig r;
    uint32_t last = 0;
    rig_open(&r, key(MAKER), 0);
    const uint32_t lost = decide_draw(&r);
    assert_int_equal(count_parts(&r, PART_UNCHECKED, &last), GROUP - 1);
    r.m->parts[lost].report = NULL;
    task_verdict_reopen(r.m, lost);
    task_verdicts_reopened(r.m);
    assert_int_equal(count_parts(&r, PART_UNDRAWN, &last), GROUP - 1);
    assert_int_not_equal(decide_draw(&r), lost);
    rig_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_part_has_a_chance_that_nobody_can_foresee),
        cmocka_unit_test(only_the_maker_draws),
        cmocka_unit_test(a_device_that_loses_its_only_audit_is_drawn_again),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
