// Rounds of several peers in virtual time, with a fault put at one exact place: an owner killed in the middle of a sum,
// a full disk, a cut whose every contribution is lost, a majority that is gone. Random faults are the simulator's.
#include "world.h"

#include <math.h>
#include <string.h>

#include "llm/model/config.h"
#include "runs/train/history.h"

static void an_owner_killed_in_its_sum_costs_no_contribution(void **state)
{
    for (uint32_t victim = 0; victim < 4; victim++) {
        open_world(4, 20000);
        const uint32_t survivor = (victim + 1) % 4;
        for (uint64_t i = 0; i < 10000 && !world.nodes[victim].reducing; i++) step();
        assert_true(world.nodes[victim].reducing > 0);  // it has the cut and every contribution to its shard
        kill_node(victim);
        const uint64_t took = run_to(survivor, 1, 20000);
        struct manifest m;
        uint64_t slots;
        cut_of(survivor, 1, &m, &slots);
        assert_true(slots == 15 && m.attempt == 0);
        const struct core_hash expected = params_of(15);
        assert_true(hash_equal(&m.params, &expected));
        assert_true(took < 3000);  // the failure detector's time (a closed link: about 2 s), and little more
        close_world();
    }
}

static void a_full_disk_does_not_hold_the_others(void **state)
{
    open_world(4, 30000);
    pass(50);
    world.nodes[2].full = true;
    const uint64_t took = run_to(0, 1, 30000);
    assert_true(took < 5000);  // not the deadline's 30 s
    assert_true(peer_persist_halted(world.nodes[2].peer));
    struct manifest m;
    uint64_t slots;
    cut_of(0, 1, &m, &slots);
    assert_true(slots == 11);
    // With space again it is back.
    world.nodes[2].full = false;
    peer_persist_ok(world.nodes[2].peer, world.now_ms, &world.out);
    perform(2);
    (void)run_to(2, 3, 30000);
    cut_of(2, 3, &m, &slots);
    assert_true(slots == 15);
    close_world();
}

static void a_cut_that_is_lost_reopens_its_round(void **state)
{
    open_world(5, 1000);
    for (uint32_t i = 2; i < 5; i++) world.train_ms[i] = 12000;
    // Slots 0 and 1 are cut at the deadline. Each holds the other's only copy of one shard.
    for (uint64_t i = 0; i < 10000 && !world.nodes[0].reducing && !world.nodes[1].reducing; i++) step();
    kill_node(0);
    kill_node(1);
    (void)run_to(2, 1, 120000);
    struct manifest m;
    uint64_t slots;
    cut_of(2, 1, &m, &slots);
    assert_true(slots && (slots & ~UINT64_C(28)) == 0);  // whoever was ready at that deadline
    assert_int_equal(m.attempt, 2);                      // 1: nobody
    const struct core_hash expected = params_of(slots);
    assert_true(hash_equal(&m.params, &expected));
    (void)run_to(3, 3, 120000);
    close_world();
}

// ---- a majority that is gone ----

static void it_holds_up_no_other_run(void **state)
{
    open_world(3, 20000);
    (void)run_to(0, 1, 20000);
    const struct core_hash old = world.run;
    kill_node(1);
    kill_node(2);
    begin_run(1, 3, 20000);
    const struct core_hash new = world.run;
    assert_true(run_to(0, 3, 60000) < JOB_STUCK_MS);
    wake_node(1);
    wake_node(2);
    world.run = old;
    (void)run_to(0, 3, 60000);
    (void)run_to(2, 3, 1000);
    assert_int_equal(status_of(0).head->state, RUN_DONE);
    world.run = new;
    assert_int_equal(status_of(0).head->state, RUN_DONE);
    close_world();
}

static void what_is_cancelled_without_it_is_given_up_until_it_is_back(void **state)
{
    open_world(3, 20000);
    (void)run_to(0, 1, 20000);
    const struct core_hash old = world.run;
    kill_node(1);
    kill_node(2);
    pass(3000);  // the failure detector's
    assert_int_equal(peer_run_command(world.nodes[0].peer, &old, RUN_CANCEL, world.now_ms, &world.out), CORE_ERR_OK);
    perform(0);
    assert_true(status_of(0).given_up && status_of(0).waiting);
    assert_int_equal(status_of(0).head->state, RUN_RUNNING);
    begin_run(1, 3, 20000);
    assert_true(run_to(0, 3, 20000) < 5000);
    wake_node(1);
    wake_node(2);
    world.run = old;
    for (uint32_t i = 0; i < 60000 && status_of(2).head->state != RUN_CANCELLED; i++) step();
    for (uint32_t i = 0; i < 3; i++) {
        pass(1000);
        assert_int_equal(status_of(i).head->state, RUN_CANCELLED);
        assert_true(!status_of(i).given_up);
    }
    close_world();
}

// Peers that come and go, and runs with some of them in common: once all are back, each run ends.
static void no_two_runs_wait_for_each_other(void **state)
{
    for (uint64_t seed = 1; seed <= 3; seed++) {
        struct core_hash runs[4];
        struct rng rng = rng_from(seed, 0);
        open_world(5, 5000);
        runs[0] = world.run;
        for (uint32_t i = 1; i < 4; i++) {
            begin_run((rng_u64(&rng) & 31) | UINT64_C(1) << i, 4, 5000);
            runs[i] = world.run;
            pass(rng_u64(&rng) % 2000);
        }
        for (uint32_t i = 0; i < 6; i++) {
            const uint32_t index = (uint32_t)(rng_u64(&rng) % world.count);
            if (world.nodes[index].dead)
                wake_node(index);
            else
                kill_node(index);
            pass(rng_u64(&rng) % 25000);
        }
        for (uint32_t i = 0; i < world.count; i++)
            if (world.nodes[i].dead) wake_node(i);
        for (uint32_t i = 0; i < 4; i++) {
            world.run = runs[i];
            (void)run_to(i, i ? 4 : 3, 120000);
        }
        close_world();
    }
}

// ---- several runs ----

static struct run_status status_in(const struct core_hash *run, uint32_t index)
{
    world.run = *run;
    return status_of(index);
}

// The first run, which was there before, one more of its maker, and one of another's.
static void start_others(struct core_hash runs[3], uint32_t rounds)
{
    runs[0] = world.run;
    begin_run(7, rounds, 20000);
    runs[1] = world.run;
    begin_run(6, rounds, 20000);
    runs[2] = world.run;
}

static void runs_go_on_side_by_side(void **state)
{
    more = (struct more){0};
    struct core_hash runs[3];
    open_world(3, 20000);
    start_others(runs, 3);
    begin_run(7, 3, 20000);
    const struct core_hash third = world.run;  // of one maker
    world.run = runs[0];
    (void)run_to(1, 3, 20000);
    for (uint32_t i = 1; i < 3; i++) assert_true(status_in(&runs[i], 1).head->round >= 2);
    assert_int_equal(status_in(&third, 1).head->round, 0);
    (void)run_to(1, 3, 20000);
    const struct core_hash expected = params_of(7);  // whatever went on beside it
    assert_true(hash_equal(&status_in(&runs[0], 2).head->params, &expected));
    for (uint32_t i = 0; i < 3; i++) assert_int_equal(world.nodes[i].most_training, 1);
    close_world();
}

static void a_maker_weighs_its_runs(void **state)
{
    struct core_hash runs[2];
    more = (struct more){.weight = 3};
    open_world(3, 20000);
    (void)run_to(0, 3, 20000);
    begin_run(7, 4000, 20000);
    runs[0] = world.run;
    more.weight = 1;
    begin_run(7, 4000, 20000);
    runs[1] = world.run;
    pass(30000);
    const uint64_t heavy = status_in(&runs[0], 0).head->round, light = status_in(&runs[1], 0).head->round;
    assert_true(light > 20 && 2 * heavy > 5 * light && 2 * heavy < 7 * light);
    close_world();
    more = (struct more){0};
}

static void what_does_not_fit_beside_waits(void **state)
{
    struct core_hash runs[3];
    struct wait_entry wait;
    open_world(3, 20000);
    for (uint32_t i = 0; i < 3; i++) peer_memory_limit_set(world.nodes[i].peer, 1);
    start_others(runs, 3);
    pass(200);
    assert_int_equal(peer_run_waiting(world.nodes[2].peer, &runs[2], &wait, 1), 1);
    assert_int_equal(wait.cause, WAIT_ROOM);
    for (uint32_t i = 0; i < 3; i++) peer_memory_limit_set(world.nodes[i].peer, 1 << 20);
    (void)run_to(2, 1, 20000);
    assert_int_equal(status_in(&runs[0], 2).head->state, RUN_RUNNING);
    close_world();
}

// One peer has no memory for a second run: the others go on with it at once, and count it in when it has some.
static void who_has_no_room_is_not_waited_for(void **state)
{
    struct wait_entry wait;
    struct manifest m;
    uint64_t slots;
    more = (struct more){0};
    open_world(3, 20000);
    (void)run_to(0, 3, 20000);
    peer_memory_limit_set(world.nodes[2].peer, 1);
    begin_run(7, 4000, 600000);
    begin_run(7, 4000, 600000);
    (void)run_to(0, 4, 20000);  // long before the deadline
    cut_of(0, 4, &m, &slots);
    assert_true(slots == 3 && m.member_count == 2);
    assert_int_equal(peer_run_waiting(world.nodes[2].peer, &world.run, &wait, 1), 1);
    assert_int_equal(wait.cause, WAIT_ROOM);
    peer_memory_limit_set(world.nodes[2].peer, 1 << 20);
    for (uint32_t i = 0; i < 60000 && slots != 7; i++) {
        step();
        cut_of(0, status_of(0).head->round, &m, &slots);
    }
    assert_int_equal(slots, 7);
    close_world();
}

// ---- what a trainer can't say ----

// Node 0 hears that commit from node 1; whether it counts there.
static bool counts(const struct commit *c)
{
    uint8_t bytes[COMMIT_LIMIT];
    struct writer w = writer_over(bytes, sizeof bytes);
    commit_encode(&w, c, &world.nodes[1].key);
    struct message m = {.type = MESSAGE_RUN_COMMIT};
    m.run_commit = (struct message_run_commit){.run = world.run, .commit = {bytes, w.size}};
    (void)!peer_message(world.nodes[0].peer, &world.nodes[1].key.id, &m, world.now_ms, &world.out);
    perform(0);
    return status_of(0).committed >> 1 & 1;
}

static void weights_and_states_that_cannot_be_are_refused(void **state)
{
    more = (struct more){0};
    open_world(3, 60000);
    (void)run_to(0, 1, 20000);  // all three counted, and ended with the state of the hash zero
    world.train_ms[1] = 1000000;
    while (status_of(0).stage != ROUND_COLLECTING) step();
    const struct run_status s = status_of(0);
    struct commit c = {.run = world.run,
                       .round = s.head->round,
                       .trainer = world.nodes[1].key.id,
                       .slot = 1,
                       .tokens = 768,
                       .weight = 768,
                       .loss = 2,
                       .shard_count = s.plan->shards,
                       .phase = COMMIT_ACKNOWLEDGED};
    c.weight = 63 * 768;
    assert_false(counts(&c));
    c.weight = 768;
    c.state_in = hash_bytes("x", 1);
    assert_false(counts(&c));
    c.state_in = (struct core_hash){0};
    assert_true(counts(&c));
    close_world();
}

// ---- who is faster trains more ----

// Of 4 peers, the third 4 times as fast as the others.
static void open_uneven(uint32_t rounds)
{
    more = (struct more){.windows_most = 16 * 12};
    open_world(4, 60000);
    world.train_ms[2] = 25;
    begin_run(15, rounds, 60000);
}

// What it says of its speed gives it four times as much to train, which counts four times; then all end together.
static void shares_follow_speed(void **state)
{
    open_uneven(8);
    (void)run_to(0, 7, 60000);
    struct manifest m;
    uint64_t slots;
    for (uint64_t round = 5; round <= 7; round++) {
        cut_of(0, round, &m, &slots);
        const struct core_hash expected = weighted_params_of((uint32_t[PEERS_MAX]){1, 1, 4, 1});
        assert_int_equal(slots, 15);
        assert_true(m.windows[0] == 12 && m.windows[1] == 12 && m.windows[2] == 48 && m.windows[3] == 12);
        assert_true(hash_equal(&m.params, &expected));
    }
    close_world();
}

// The round's manifest says what a trainer's update weighs: neither as much as before nor more.
static void other_weights_are_refused(void **state)
{
    open_uneven(8);
    world.train_ms[1] = 25;  // and the others are all as slow
    world.train_ms[2] = world.train_ms[0];
    while (status_of(1).stage != ROUND_COLLECTING) step();  // its first unit is done, the next one will never be
    world.train_ms[1] = 1000000;
    (void)run_to(0, 1, 20000);
    struct manifest m;
    uint64_t slots;
    cut_of(0, 1, &m, &slots);
    assert_int_equal(m.windows[1], 24);
    while (status_of(0).stage != ROUND_COLLECTING) step();
    const uint32_t steps = hyper_defaults().inner_steps;
    struct commit c = {.run = world.run,
                       .round = 1,
                       .trainer = world.nodes[1].key.id,
                       .slot = 1,
                       .loss = 2,
                       .fresh = true,
                       .shard_count = status_of(0).plan->shards,
                       .phase = COMMIT_ACKNOWLEDGED};
    for (uint32_t windows = 12; windows <= 48; windows += 12) {
        if (windows == 24) continue;
        c.weight = (uint64_t)windows * 64;
        c.tokens = c.weight * steps;
        assert_false(counts(&c));
    }
    c.weight = 24 * 64;
    assert_false(counts(&c));  // with the tokens of another
    c.tokens = c.weight * steps;
    assert_true(counts(&c));
    close_world();
}

// Signed by all.
static struct slice certify(uint64_t height, struct slice value, uint8_t out[LEDGER_CERTIFICATE_LIMIT])
{
    struct core_sig signatures[LEDGER_MEMBERS_MAX];
    struct writer w = writer_over(out, LEDGER_CERTIFICATE_LIMIT);
    struct ledger_vote v = {.run = world.run, .height = height, .step = LEDGER_PRECOMMIT, .valid_round = -1};
    v.value = hash_bytes(value.data, value.size);
    for (uint32_t i = 0; i < world.count; i++) {
        ledger_vote_sign(&v, &world.nodes[i].key);
        signatures[i] = v.signature;
    }
    ledger_certificate_write(&w, LEDGER_PRECOMMIT, 0, (UINT64_C(1) << world.count) - 1, signatures);
    return (struct slice){out, w.size};
}

// Who reads what was decided comes to the same shares, and sees where a quorum gave somebody others.
static void strangers_see_whose_share_is_wrong(void **state)
{
    static struct history h;
    static uint8_t certificate[LEDGER_CERTIFICATE_LIMIT], bytes[MANIFEST_LIMIT];
    struct slice value, signatures;
    struct manifest m;
    open_uneven(4);
    (void)run_to(0, 4, 60000);
    assert_int_equal(history_begin(&h, world.description), CORE_ERR_OK);
    while (h.head.round < 4) {
        assert_true(peer_run_decision(world.nodes[0].peer, &world.run, h.height, &value, &signatures));
        if (!manifest_decode(value, &m)) {
            m.windows[2]++;
            struct writer w = writer_over(bytes, sizeof bytes);
            manifest_encode(&w, &m);
            const struct slice other = {bytes, w.size};
            assert_int_equal(history_next(&h, other, certify(h.height, other, certificate)), CORE_ERR_VERIFY_FAILED);
            assert_non_null(strstr(h.why, "speed"));
        }
        if (history_next(&h, value, signatures)) fail_msg("height %u: %s", (unsigned)h.height, h.why);
    }
    assert_int_equal(h.head.windows[2], 48);
    close_world();
}

// ---- held-out loss, and the end ----

// By another way than the peers': the windows of each part counted one by one.
static double loss_of_parts(uint64_t set, uint32_t members)
{
    double sum = 0, count = 0;
    for (uint32_t window = 0; window < RUN_VAL_WINDOWS; window++) {
        const uint32_t part = window % members;
        if (!(set >> part & 1)) continue;
        sum += loss_of(part);
        count++;
    }
    return sum / count;
}

static struct manifest manifest_of(uint32_t index, uint64_t round)
{
    struct manifest m;
    uint64_t cut;
    assert_true(peer_run_manifest(world.nodes[index].peer, &world.run, round, &m, &cut));
    return m;
}

static void end_of_run(uint32_t index, uint64_t limit_ms)
{
    const uint64_t until = world.now_ms + limit_ms;
    while (status_of(index).head->state != RUN_DONE && world.now_ms < until) step();
    assert_int_equal(status_of(index).head->state, RUN_DONE);
}

static void everybody_measures_a_part_of_the_loss(void **state)
{
    more = (struct more){.val_every = 2};
    open_world(3, 20000);
    end_of_run(0, 20000);
    const double loss = loss_of_parts(7, 3);
    const uint64_t last = status_of(0).head->round;
    double told;
    for (uint64_t round = 1; round <= last; round++) {
        const bool due = round == 2 || round == last;
        assert_int_equal(peer_run_loss(world.nodes[0].peer, &world.run, round, &told), due);
        assert_true(!due || fabs(told - loss) < 1e-12);
    }
    assert_true(last == 3 && manifest_of(0, 3).val_round == 3 && manifest_of(0, 3).val_slots == 7);
    close_world();
}

static void who_is_slow_to_measure_does_not_keep_the_run_from_its_end(void **state)
{
    more = (struct more){.val_every = 100};
    open_world(3, 5000);
    world.measure_ms[2] = 600000;
    const uint64_t began_ms = world.now_ms;
    end_of_run(0, 60000);
    const struct manifest m = manifest_of(0, status_of(0).head->round);
    assert_true(world.now_ms - began_ms >= 5000 && m.val_slots == 3);
    assert_true(fabs(m.val_loss - loss_of_parts(3, 3)) < 1e-12);
    close_world();
    // Who is dead isn't waited for at all.
    open_world(3, 600000);
    world.measure_ms[2] = 600000;
    while (status_of(0).stage != ROUND_MEASURING) step();
    kill_node(2);
    end_of_run(0, 10000);
    close_world();
}

static void a_run_for_a_time_ends_after_it(void **state)
{
    more = (struct more){.val_every = 5, .time_ms = 30000};
    open_world(3, 20000);
    for (uint32_t i = 0; i < 3; i++) world.train_ms[i] = 700 + 100 * i;
    const uint64_t began_ms = world.now_ms;
    end_of_run(0, 60000);
    const uint64_t took_ms = world.now_ms - began_ms, rounds = status_of(0).head->round;
    assert_true(took_ms > 29000 && took_ms < 31500);  // a round takes one second
    assert_true(rounds >= 28 && rounds <= 33 && status_of(0).rounds == rounds);
    close_world();
}

// What others had meanwhile isn't the run's: it has its 30 s all the same.
static void a_run_for_a_time_counts_its_own(void **state)
{
    more = (struct more){0};
    open_world(3, 20000);
    (void)run_to(0, 3, 20000);
    begin_run(7, 4000, 60000);
    more = (struct more){.val_every = 5, .time_ms = 30000};
    begin_run(7, 4000, 60000);
    for (uint32_t i = 0; i < 3; i++) world.train_ms[i] = 900;
    const uint64_t began_ms = world.now_ms;
    end_of_run(0, 120000);
    const uint64_t took_ms = world.now_ms - began_ms, rounds = status_of(0).head->round;
    assert_true(took_ms > 55000 && took_ms < 65000);
    assert_true(rounds >= 28 && rounds <= 33);
    close_world();
    more = (struct more){0};
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_owner_killed_in_its_sum_costs_no_contribution),
        cmocka_unit_test(a_full_disk_does_not_hold_the_others),
        cmocka_unit_test(a_cut_that_is_lost_reopens_its_round),
        cmocka_unit_test(it_holds_up_no_other_run),
        cmocka_unit_test(what_is_cancelled_without_it_is_given_up_until_it_is_back),
        cmocka_unit_test(no_two_runs_wait_for_each_other),
        cmocka_unit_test(runs_go_on_side_by_side),
        cmocka_unit_test(a_maker_weighs_its_runs),
        cmocka_unit_test(what_does_not_fit_beside_waits),
        cmocka_unit_test(who_has_no_room_is_not_waited_for),
        cmocka_unit_test(weights_and_states_that_cannot_be_are_refused),
        cmocka_unit_test(shares_follow_speed),
        cmocka_unit_test(other_weights_are_refused),
        cmocka_unit_test(strangers_see_whose_share_is_wrong),
        cmocka_unit_test(who_is_slow_gives_the_steps_that_it_has),
        cmocka_unit_test(an_epoch_is_read_whoever_is_slow_or_dies),
        cmocka_unit_test(those_sum_whom_all_reach),
        cmocka_unit_test(the_first_round_goes_by_its_makers_links),
        cmocka_unit_test(work_that_fails_everywhere_ends_the_run),
        cmocka_unit_test(work_that_somebody_can_do_goes_on),
        cmocka_unit_test(who_is_away_may_have_what_the_others_lack),
        cmocka_unit_test(a_lost_text_is_waited_for),
        cmocka_unit_test(a_round_that_is_longer_than_the_run_ends_with_it),
        cmocka_unit_test(time_counts_from_when_most_can_begin),
        cmocka_unit_test(who_rests_gives_what_it_has_and_then_its_vote),
        cmocka_unit_test(who_rests_at_once_holds_up_nobody),
        cmocka_unit_test(its_owners_runs_go_on_while_a_peer_rests),
        cmocka_unit_test(everybody_measures_a_part_of_the_loss),
        cmocka_unit_test(who_is_slow_to_measure_does_not_keep_the_run_from_its_end),
        cmocka_unit_test(a_run_for_a_time_ends_after_it),
        cmocka_unit_test(a_run_for_a_time_counts_its_own),
    };
    if (sign_start() != CORE_ERR_OK) return 1;
    return cmocka_run_group_tests(tests, NULL, NULL);
}
