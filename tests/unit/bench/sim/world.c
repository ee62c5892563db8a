// The simulated world by itself, with peers that only write down what happens to them.
#include "bench/sim/world.h"

#include <string.h>

#include "unit_test.h"
#include "core/sign.h"

enum { PEERS = 3 };

struct lab {
    struct sim_world sim;
    bool cut, wanted;
    uint64_t heard[PEERS][64], linked[PEERS], unlinked[PEERS], unreached[PEERS];
    uint32_t count[PEERS];
};

static bool leaves(void *context, uint32_t from, struct sim_link *link, struct wire *wire)
{
    (void)from, (void)link, (void)wire;
    return !((struct lab *)context)->cut;
}

// A later message takes a shorter way.
static uint64_t way_us(void *context, uint32_t from, uint32_t to, const struct wire *wire)
{
    (void)context, (void)from, (void)to;
    return 1000 - 10 * wire->message.pong.nonce;
}

static uint64_t dial_us(void *context, uint32_t from, uint32_t to, bool right_address)
{
    (void)context, (void)from, (void)to, (void)right_address;
    return 5000;
}

static bool reaches(void *context, uint32_t from, uint32_t to)
{
    const struct lab *lab = context;
    (void)from;
    return lab->sim.peers[to].up && !lab->cut;
}

static uint64_t close_us(void *context, uint32_t from, uint32_t to)
{
    (void)from, (void)to;
    return ((struct lab *)context)->cut ? SIM_NEVER : 100;
}

static void hears(void *context, uint32_t at, uint32_t from, const struct wire *wire)
{
    struct lab *lab = context;
    (void)from;
    lab->heard[at][lab->count[at]++] = wire->message.pong.nonce;
}

static void linked(void *context, uint32_t at, uint32_t other)
{
    ((struct lab *)context)->linked[at] += UINT64_C(1) << 8 * other;
}

static void unlinked(void *context, uint32_t at, uint32_t other)
{
    ((struct lab *)context)->unlinked[at] += UINT64_C(1) << 8 * other;
}

static void unreached(void *context, uint32_t at, uint32_t other)
{
    ((struct lab *)context)->unreached[at] += UINT64_C(1) << 8 * other;
}

static bool wanted(void *context, uint32_t at, uint32_t other)
{
    (void)at, (void)other;
    return ((struct lab *)context)->wanted;
}

static const struct sim_rules rules = {leaves, way_us, dial_us,  reaches,   close_us,
                                       hears,  linked, unlinked, unreached, wanted};

static void open_lab(struct lab *lab)
{
    *lab = (struct lab){0};
    sim_open(&lab->sim, &rules, lab, PEERS, rng_from(1, 1));
    lab->sim.idle_us = 1000;
    for (uint32_t i = 0; i < PEERS; i++) {
        const struct core_id id = {{(uint8_t)(i + 1)}};
        sim_name(&lab->sim, i, &id);
        assert_int_equal(sim_find(&lab->sim, &id), i);
        lab->sim.peers[i].up = true;
    }
}

static void run(struct lab *lab)
{
    for (struct sim_event e; sim_take(&lab->sim, &e); sim_done(&e)) sim_handle(&lab->sim, &e);
}

static void say(struct lab *lab, uint32_t from, uint32_t to, uint64_t number)
{
    const struct message m = {.type = MESSAGE_PONG, .pong = {.nonce = number}};
    sim_send(&lab->sim, from, to, &m);
}

static void what_is_sent_comes_in_order_once_there_is_a_link(void **state)
{
    struct lab lab;
    open_lab(&lab);
    for (uint64_t i = 0; i < 16; i++) say(&lab, 0, 1, i);
    run(&lab);
    assert_int_equal(lab.linked[0], 1 << 8);
    assert_int_equal(lab.linked[1], 1);
    for (uint64_t i = 16; i < 40; i++) say(&lab, 0, 1, i);
    run(&lab);
    assert_int_equal(lab.count[1], 40);
    for (uint64_t i = 0; i < 40; i++) assert_int_equal(lab.heard[1][i], i);
    sim_close(&lab.sim);
}

static void a_cut_is_silent_and_a_crash_is_told(void **state)
{
    struct lab lab;
    open_lab(&lab);
    say(&lab, 0, 1, 1);
    say(&lab, 0, 2, 2);
    run(&lab);
    lab.cut = true;
    say(&lab, 0, 1, 3);
    say(&lab, 1, 2, 4);  // there is no link yet
    run(&lab);
    assert_int_equal(lab.count[1], 1);
    assert_int_equal(lab.unlinked[0] + lab.unlinked[1], 0);
    assert_int_equal(lab.unreached[1], 1 << 16);
    lab.cut = false;
    say(&lab, 0, 1, 5);  // is under way when its receiver ends
    lab.sim.peers[1].up = false;
    sim_tell_down(&lab.sim, 1, 0);
    sim_links_free(&lab.sim, 1);
    run(&lab);
    assert_int_equal(lab.unlinked[0], 1 << 8);
    assert_int_equal(lab.count[1], 1);
    sim_close(&lab.sim);
}

static void who_sends_over_a_dead_link_is_told_so(void **state)
{
    struct lab lab;
    open_lab(&lab);
    lab.sim.resets = true;
    say(&lab, 0, 1, 1);
    run(&lab);
    sim_links_free(&lab.sim, 1);  // it restarted, and nobody heard that
    say(&lab, 0, 1, 2);
    run(&lab);
    assert_int_equal(lab.count[1], 1);
    assert_int_equal(lab.unlinked[0], 1 << 8);
    sim_close(&lab.sim);
}

static void a_link_that_was_hung_up_on_closes_unless_it_is_wanted(void **state)
{
    struct lab lab;
    open_lab(&lab);
    say(&lab, 0, 1, 1);
    run(&lab);
    lab.wanted = true;
    sim_hangup(&lab.sim, 0, 1);
    run(&lab);
    assert_int_equal(lab.unlinked[0] + lab.unlinked[1], 0);
    lab.wanted = false;
    sim_hangup(&lab.sim, 0, 1);
    run(&lab);
    assert_int_equal(lab.unlinked[0], 1 << 8);
    assert_int_equal(lab.unlinked[1], 1);
    sim_close(&lab.sim);
}

static void mishaps_come_as_often_as_asked(void **state)
{
    struct lab lab;
    open_lab(&lab);
    say(&lab, 0, 1, 1);
    run(&lab);
    lab.sim.odds[SIM_DROPPED] = 500;
    lab.sim.odds[SIM_DUPLICATED] = 1000;
    uint32_t came = 0;
    for (uint32_t i = 0; i < 1000; i++) {
        lab.count[1] = 0;
        say(&lab, 0, 1, i % 50);
        run(&lab);
        assert_int_not_equal(lab.count[1], 1);
        came += lab.count[1] == 2;
    }
    assert_int_equal(came + lab.sim.happened[SIM_DROPPED], 1000);
    assert_in_range(came, 440, 560);
    sim_close(&lab.sim);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_sent_comes_in_order_once_there_is_a_link),
        cmocka_unit_test(a_cut_is_silent_and_a_crash_is_told),
        cmocka_unit_test(who_sends_over_a_dead_link_is_told_so),
        cmocka_unit_test(a_link_that_was_hung_up_on_closes_unless_it_is_wanted),
        cmocka_unit_test(mishaps_come_as_often_as_asked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
