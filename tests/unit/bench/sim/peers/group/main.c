// Groups among simulated peers (bench/sim/peers/group.c): nothing is decided or written while nothing is wrong, all get
// the same results under all faults, and a peer that breaks one of the rules in runs/group/group_job.h is seen.
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "runs/group/group_parts.h"
#include "bench/sim/peers/group.h"
#include "bench/sim/peers/kind.h"

static void holds(struct sim_options options)
{
    struct sim_report report;
    options.kind = &sim_group;
    if (!sim_run(&options, &report)) fail_msg("seed %llu: %s", (unsigned long long)options.seed, report.what);
    assert_true(report.rounds == options.rounds || report.cancelled || options.faults);
}

// bench/sim/peers/group.c fails a run in which an epoch is decided between two operations.
static void operations_need_no_decision(void **context)
{
    for (uint32_t nodes = 1; nodes <= 12; nodes += 2)
        holds((struct sim_options){.nodes = nodes, .rounds = 40, .seed = nodes});
}

static void all_get_the_same_under_all_faults(void **context)
{
    for (uint64_t seed = 1; seed <= 12; seed++)
        holds((struct sim_options){
            .nodes = 2 + (uint32_t)seed % 8, .rounds = 30, .seed = seed, .faults = FAULT_ALL | FAULT_REST});
}

// bench/sim/peers/group_progress.c fails a run in which a program waits long for its rank or a result.
static void programs_join_without_a_stall(void **context)
{
    for (uint64_t seed = 1; seed <= 12; seed++)
        holds((struct sim_options){.nodes = 2 + (uint32_t)seed % 4, .rounds = 3, .seed = seed, .late = true});
}

static struct group_epoch epoch;
static uint64_t gone[64];
static uint32_t gone_count;

static bool has_program(const struct group_epoch *e, uint64_t number)
{
    for (uint32_t i = 0; i < e->count; i++)
        for (uint32_t k = 0; k < e->members[i].program_count; k++)
            if (e->members[i].programs[k].number == number) return true;
    return false;
}

static void note_lost(struct world *w, uint64_t height, struct slice value)
{
    const struct group_epoch before = epoch;
    assert_true(group_epoch_read(value, &epoch));
    for (uint32_t i = 0; i < before.count; i++)
        for (uint32_t k = 0; k < before.members[i].program_count; k++)
            if (!has_program(&epoch, before.members[i].programs[k].number) && gone_count < 64)
                gone[gone_count++] = before.members[i].programs[k].number;
    for (uint32_t i = 0; i < gone_count; i++)
        if (has_program(&epoch, gone[i])) world_fail(w, "a program has come back in epoch %u", (uint32_t)height);
    sim_group.decided(w, height, value);
}

// They leave at nearly the same time: a decider may know an epoch without them before it hears their own word.
static void programs_that_have_left_stay_away(void **context)
{
    struct sim_kind sim = sim_group;
    sim.decided = note_lost;
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct sim_report report;
        const struct sim_options options = {.kind = &sim, .nodes = 6, .rounds = 4, .seed = seed};
        epoch.count = gone_count = 0;
        if (!sim_run(&options, &report)) fail_msg("seed %llu: %s", (unsigned long long)seed, report.what);
        assert_true(gone_count > 0);
    }
}

// After its maker's crash nobody has the second group.
static void a_group_lost_with_its_maker_is_made_again(void **context)
{
    struct sim_options options = {.kind = &sim_group};
    sim_vary(&options, 2602);
    assert_true(options.beside);
    holds(options);
}

// ---- a late program in a group with `ranks` ----

static struct core_id late_member;
static uint32_t marked;

// From the third operation on, a program is late on a member that is no decider. Nobody else misses a call.
static void call_late(void *own, const void *result, uint64_t now_ms, struct outbox *out)
{
    const struct group_job *g = own;
    struct group_told told = *(const struct group_told *)result;
    if (told.what == GROUP_TOLD_CALLED && g->spec.ranks && g->given >= 2 && group_slot(g) == GROUP_DECIDERS_MAX) {
        assert_true(group_own(g)->of.silent);
        late_member = *group_self(g);
        told.late = true;
    }
    group_kind.work_done(own, &told, now_ms, out);
}

static void note_marked(struct world *w, uint64_t height, struct slice value)
{
    assert_true(group_epoch_read(value, &epoch));
    for (uint32_t i = 0; i < epoch.count && epoch.error == GROUP_MEMBER_LOST; i++) {
        if (!epoch.members[i].of.absent) continue;
        assert_true(id_equal(&epoch.members[i].of.id, &late_member));
        assert_int_equal(epoch.last, 2);
        marked++;
    }
    sim_group.decided(w, height, value);
}

static void the_last_epoch_names_the_late_member(void **context)
{
    struct job_kind kind = group_kind;
    struct sim_kind sim = sim_group;
    kind.work_done = call_late;
    sim.job = &kind;
    sim.decided = note_marked;
    for (uint64_t seed = 1; seed <= 40 && !marked; seed++) {  // one seed of eight has `ranks`
        struct sim_report report;
        const struct sim_options options = {
            .kind = &sim, .nodes = 9, .rounds = 4, .seed = seed, .faults = FAULT_DUPLICATE};
        if (!sim_run(&options, &report)) fail_msg("seed %llu: %s", (unsigned long long)seed, report.what);
    }
    assert_int_equal(marked, 1);
}

// ---- a member that computes false results ----

static uint32_t false_results, dropped;

static void work_done(void *own, const void *result, uint64_t now_ms, struct outbox *out)
{
    const struct group_job *g = own;
    struct group_told told = *(const struct group_told *)result;
    if (group_slot(g) == 1 && told.what == GROUP_TOLD_JOINED && g->at.head.call.whole) told.hash.bytes[0] ^= 1;
    group_kind.work_done(own, &told, now_ms, out);
}

static void count_false(struct node *n, const struct event *event)
{
    (void)n;
    false_results += strcmp(event->name, "group.false_result") == 0;
}

static void count_dropped(struct node *n, uint32_t kind, struct slice payload)
{
    dropped += kind == GROUP_WORK_FORGET;
    sim_group.work(n, kind, payload);
}

// The driver would keep the false one, since it keeps the first blob of a key.
static void a_false_result_makes_room_for_the_right_one(void **context)
{
    struct job_kind kind = group_kind;
    struct sim_kind sim = sim_group;
    struct sim_report report;
    kind.work_done = work_done;
    sim.job = &kind;
    sim.event = count_false;
    sim.work = count_dropped;
    const struct sim_options options = {.kind = &sim, .nodes = 3, .rounds = 20, .seed = 3};
    if (!sim_run(&options, &report)) fail_msg("%s", report.what);
    assert_int_equal(report.rounds, options.rounds);
    assert_true(false_results > 0);
    assert_int_equal(dropped, false_results);
}

// ---- a member on a busy machine ----

enum { LONG_US = 10000000 };  // others suspect after 4 s that the operation stands still

static void take_long(struct node *n, uint32_t kind, struct slice payload)
{
    if (n->index > 0 || kind != GROUP_WORK_ENCODE) {
        sim_group.work(n, kind, payload);
        return;
    }
    struct sim_event due = {.kind = WORLD_WORK, .node = n->index, .life = n->sim->life, .number = kind};
    due.data = malloc(payload.size);
    assert_non_null(due.data);
    memcpy(due.data, payload.data, payload.size);
    sim_push(&n->world->sim, due, LONG_US);
}

// The operation begins again, but not for ever.
static void a_vector_may_take_long(void **context)
{
    struct sim_kind sim = sim_group;
    struct sim_report report;
    sim.work = take_long;
    const struct sim_options options = {.kind = &sim, .nodes = 3, .rounds = 10, .seed = 1, .faults = FAULT_DELAY};
    if (!sim_run(&options, &report)) fail_msg("%s", report.what);
    assert_int_equal(report.rounds, options.rounds);
}

// ---- members whose checked sums differ ----

static uint32_t added_alone, disagree;
static bool lies_on;  // .. also when it adds up alone
static bool loses;

// One member's result is another one than the others'.
static void false_sum(void *own, const void *result, uint64_t now_ms, struct outbox *out)
{
    const struct group_job *g = own;
    struct group_told told = *(const struct group_told *)result;
    const bool checked = g->at.head.call.flags & GROUP_CHECKED && told.what == GROUP_TOLD_DECODED;
    if (group_slot(g) == 1 && checked && (lies_on || !g->sums.alone)) told.hash.bytes[0] ^= 1;
    group_kind.work_done(own, &told, now_ms, out);
}

static void count_alone(struct node *n, const struct event *event)
{
    (void)n;
    added_alone += strcmp(event->name, "group.sums_differ") == 0;
    disagree += strcmp(event->name, "group.disagree") == 0;
}

// A member never gets the sums of the tree.
static enum blob_wanted lose_sum(void *own, const struct core_id *from, const struct message_data *m,
                                 struct blob_expected *expected, uint64_t now_ms, struct outbox *out)
{
    const struct group_job *g = own;
    const enum blob_wanted wanted = group_kind.data(own, from, m, expected, now_ms, out);
    const bool lost = loses && group_slot(g) == 2 && m->kind == BLOB_PARTIAL && g->at.head.call.flags & GROUP_CHECKED;
    return lost && wanted == BLOB_WANTED ? BLOB_UNWANTED : wanted;
}

// Owners find that they can't add what they were sent, each in all sums that it owns.
static void failed_sums(void *own, const void *result, uint64_t now_ms, struct outbox *out)
{
    const struct group_job *g = own;
    struct group_told told = *(const struct group_told *)result;
    const bool checked = g->at.head.call.flags & GROUP_CHECKED && told.what == GROUP_TOLD_ADDED;
    if (checked && !told.key.attempt) told.error = GROUP_OVERFLOW;
    group_kind.work_done(own, &told, now_ms, out);
}

static void sum_falsely(uint32_t nodes, void (*done)(void *, const void *, uint64_t, struct outbox *))
{
    struct job_kind kind = group_kind;
    struct sim_kind sim = sim_group;
    struct sim_report report;
    kind.work_done = done;
    kind.data = lose_sum;
    sim.job = &kind;
    sim.event = count_alone;
    added_alone = disagree = 0;
    const struct sim_options options = {.kind = &sim, .nodes = nodes, .rounds = 20, .seed = 4};
    if (!sim_run(&options, &report)) fail_msg("%s", report.what);
    assert_int_equal(report.rounds, options.rounds);
}

// Operations 4, 13 and 19 of 20 are checked sums that go through the tree.
static void all_add_up_alone_where_checked_sums_differ(void **context)
{
    lies_on = false;
    sum_falsely(5, false_sum);
    assert_int_equal(added_alone, 3 * 5);
    assert_int_equal(disagree, 0);
}

// Those that add up alone have no sum for it any more. Waiting for it would end in a new epoch, which fails the run.
static void a_member_without_the_sums_adds_up_alone_with_the_others(void **context)
{
    lies_on = false;
    loses = true;
    sum_falsely(5, false_sum);
    loses = false;
    assert_int_equal(added_alone, 3 * 5);
    assert_int_equal(disagree, 0);
}

static void sums_that_fail_late_leave_those_made_alone(void **context)
{
    sum_falsely(12, failed_sums);
    assert_int_equal(added_alone, 3 * 12);
    assert_int_equal(disagree, 0);
}

static void all_learn_that_a_member_always_has_other_sums(void **context)
{
    lies_on = true;
    sum_falsely(5, false_sum);
    assert_int_equal(added_alone, 3 * 5);
    assert_int_equal(disagree, 3 * 5);
}

// ---- rules that are broken on purpose ----

enum { SEEDS = 20 };  // a quarter of all seeds shows a broken rule

static enum rule { HOLDERS, TOLD_LATER, TOLD_AFTER_VOTE, VOTE_AFTER_RESTART, COMPARED, RULES } broken;

static void advance(void *own, uint64_t now_ms, struct outbox *out)
{
    struct group_job *g = own;
    struct group_heard *h = &g->heard[g->at.operation % GROUP_OPEN];
    const uint32_t one = h->held ? (uint32_t)__builtin_ctzll(h->held) : 0;
    if (broken == TOLD_AFTER_VOTE) g->frozen = false;
    if (broken == COMPARED && g->at.compares) {  // its own result is enough
        g->at.compares = false;
        g->at.result = true;
    }
    for (uint32_t i = 0; i < g->now.count && broken == HOLDERS && h->held; i++) {  // one decider is enough
        const uint32_t slot = g->now.members[i].of.slot;
        h->held |= GROUP_SLOT(slot);
        h->error[slot] = h->error[one];
        h->have[slot] = h->have[one];
    }
    group_kind.advance(own, now_ms, out);
}

static enum core_err message(void *own, const struct core_id *from, const struct message *m, uint64_t now_ms,
                             struct outbox *out)
{
    advance(own, now_ms, out);
    return group_kind.message(own, from, m, now_ms, out);
}

static enum consensus_validity judge(void *own, uint64_t height, struct slice value)
{
    struct group_job *g = own;
    const uint64_t held = g->held;
    if (broken == TOLD_LATER) g->held = 0;
    const enum consensus_validity valid = group_kind.chain.judge(own, height, value);
    g->held = held;
    if (broken == TOLD_AFTER_VOTE) {
        g->frozen = false;
        g->paused_ms = 0;
    }
    return valid;
}

static enum core_err open_job(struct job *job, uint64_t now_ms)
{
    const enum core_err err = group_kind.open(job, now_ms);
    if (!err && broken == VOTE_AFTER_RESTART) ((struct group_job *)job->own)->life = 1;
    return err;
}

// The first seed that shows it; 0: none.
static uint64_t seen_at(enum rule rule, uint64_t from, uint64_t seeds)
{
    struct job_kind kind = group_kind;
    kind.open = open_job;
    kind.advance = advance;
    kind.message = message;
    kind.chain.judge = judge;
    struct sim_kind sim = sim_group;
    sim.job = &kind;
    broken = rule;
    for (uint64_t seed = from; seed < from + seeds; seed++) {
        const struct sim_options options = {.kind = &sim,
                                            .nodes = 3 + (uint32_t)seed % 3,
                                            .rounds = 60,
                                            .seed = seed,
                                            .faults = FAULT_RESTART | FAULT_DELAY | FAULT_PARTITION | FAULT_DROP};
        struct sim_report report;
        const bool fine = sim_run(&options, &report);
        if (!fine && (strstr(report.what, "two results") || strstr(report.what, "false sum"))) return seed;
    }
    return 0;
}

static void broken_rules_are_seen(void **context)
{
    for (enum rule rule = HOLDERS; rule < RULES; rule++)
        if (!seen_at(rule, 1, SEEDS)) fail_msg("rule %d is broken, and nobody sees it", (int)rule);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(operations_need_no_decision),
        cmocka_unit_test(all_get_the_same_under_all_faults),
        cmocka_unit_test(programs_join_without_a_stall),
        cmocka_unit_test(the_last_epoch_names_the_late_member),
        cmocka_unit_test(programs_that_have_left_stay_away),
        cmocka_unit_test(a_group_lost_with_its_maker_is_made_again),
        cmocka_unit_test(a_false_result_makes_room_for_the_right_one),
        cmocka_unit_test(a_vector_may_take_long),
        cmocka_unit_test(all_add_up_alone_where_checked_sums_differ),
        cmocka_unit_test(a_member_without_the_sums_adds_up_alone_with_the_others),
        cmocka_unit_test(sums_that_fail_late_leave_those_made_alone),
        cmocka_unit_test(all_learn_that_a_member_always_has_other_sums),
        cmocka_unit_test(broken_rules_are_seen),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
