// Rates by delay, tried on a line that is played here: a router's queue of half a second, and connections that fill
// it, as CUBIC does, where nothing holds them back. A naive TCP: twice as much with each round trip until something is
// lost, a little more afterwards.
#include "mesh/bulk/pace.h"

#include <stdlib.h>

#include "unit_test.h"

enum { PACKET = 1500, FLOWS = 4, PACKETS = 1 << 15, MOMENT_US = 100, SECOND = 1000000, MBIT = 125000 };

struct packet {
    int flow;
    uint64_t sent_us, back_us;
};

struct flow {
    bool on, free_running;
    uint32_t way_us;  // there and back without the queue
    double window, slow_until, credit, rtt_us;
    uint32_t least_us, out;
    uint64_t acked, rate, step_us, lost_us;
    struct packet acks[PACKETS];  // a ring
    uint32_t first, last;
    struct pace pace;
};

struct line {
    double rate, credit;  // bytes a second, bytes
    uint64_t now_us;
    struct packet queue[PACKETS];  // a ring
    uint32_t first, last, limit;
    struct flow flows[FLOWS];
};

static struct line *line_of(double rate)
{
    struct line *l = calloc(1, sizeof *l);
    assert_non_null(l);
    l->rate = rate;
    l->limit = (uint32_t)(rate / 2 / PACKET);
    assert_true(l->limit < PACKETS);
    return l;
}

static void flow_starts(struct line *l, int number, uint32_t way_us)
{
    l->flows[number].on = true;
    l->flows[number].way_us = way_us;
    l->flows[number].window = 10;
    l->flows[number].slow_until = PACKETS;
    l->flows[number].rate = PACE_FREE;
}

static void acks_come(struct line *l, struct flow *f)
{
    for (; f->first != f->last && f->acks[f->first % PACKETS].back_us <= l->now_us; f->first++) {
        const uint32_t rtt_us = (uint32_t)(l->now_us - f->acks[f->first % PACKETS].sent_us);
        f->rtt_us += f->rtt_us > 0 ? (rtt_us - f->rtt_us) / 8 : rtt_us;
        if (!f->least_us || rtt_us < f->least_us) f->least_us = rtt_us;
        const bool full = f->out + 1 >= f->window / 2;
        if (full) f->window += f->window < f->slow_until ? 1 : 10 / f->window;
        f->acked += PACKET;
        f->out--;
    }
}

static void paced(struct line *l, struct flow *f)
{
    if (f->free_running || l->now_us < f->step_us || f->rtt_us <= 0) return;
    f->step_us = l->now_us + PACE_STEP_US;
    uint32_t connections = 0;
    for (int i = 0; i < FLOWS; i++) connections += l->flows[i].on && !l->flows[i].free_running;
    const struct pace_sample s = {.now_us = l->now_us,
                                  .connections = connections,
                                  .acked = f->acked,
                                  .rtt_us = (uint32_t)f->rtt_us,
                                  .least_us = f->least_us,
                                  .waits = true,
                                  .was_idle = !f->rate};
    f->rate = pace_step(&f->pace, &s);
}

static void sends(struct line *l, int number)
{
    struct flow *f = &l->flows[number];
    const double more = f->rate == PACE_FREE ? PACKETS : (double)f->rate * MOMENT_US / SECOND / PACKET;
    f->credit = f->credit + more > 2 * more + 2 ? 2 * more + 2 : f->credit + more;
    for (; f->out < f->window && f->credit >= 1; f->credit--) {
        if (l->last - l->first >= l->limit) {  // lost
            if (l->now_us > f->lost_us) f->window = f->slow_until = f->window * 0.7;
            if (l->now_us > f->lost_us) f->lost_us = l->now_us + (uint64_t)f->rtt_us;
            return;
        }
        l->queue[l->last++ % PACKETS] = (struct packet){.flow = number, .sent_us = l->now_us};
        f->out++;
    }
}

static void moment(struct line *l)
{
    l->now_us += MOMENT_US;
    for (int i = 0; i < FLOWS; i++) {
        if (!l->flows[i].on) continue;
        acks_come(l, &l->flows[i]);
        paced(l, &l->flows[i]);
        sends(l, i);
    }
    for (l->credit += l->rate * MOMENT_US / SECOND; l->first != l->last && l->credit >= PACKET; l->credit -= PACKET) {
        struct packet p = l->queue[l->first++ % PACKETS];
        struct flow *f = &l->flows[p.flow];
        p.back_us = l->now_us + f->way_us;
        f->acks[f->last++ % PACKETS] = p;
    }
    if (l->first == l->last && l->credit > PACKET) l->credit = PACKET;
}

static int by_size(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

struct seen {
    double used;                   // of the line
    double median, late, at_most;  // ms in the queue: half, all but a hundredth, and all were no longer
};

static struct seen pass(struct line *l, int seconds)
{
    const int count = seconds * 1000;
    double *ms = calloc((size_t)count, sizeof *ms), before = 0, after = 0;
    assert_non_null(ms);
    for (int i = 0; i < FLOWS; i++) before += (double)l->flows[i].acked;
    for (int i = 0; i < count; i++) {
        for (int j = 0; j < 1000 / MOMENT_US; j++) moment(l);
        ms[i] = (l->last - l->first) * (double)PACKET * 1000 / l->rate;
    }
    for (int i = 0; i < FLOWS; i++) after += (double)l->flows[i].acked;
    qsort(ms, (size_t)count, sizeof *ms, by_size);
    const struct seen s = {(after - before) / l->rate / seconds, ms[count / 2], ms[count * 99 / 100], ms[count - 1]};
    free(ms);
    return s;
}

static void without_it_the_queue_is_full(void **state)
{
    struct line *l = line_of(20 * MBIT);
    l->flows[0].free_running = true;
    flow_starts(l, 0, 20000);
    assert_true(pass(l, 10).median > 300);
    free(l);
}

static void one_leaves_the_line_usable(void **state)
{
    static const uint32_t ways_us[] = {1000, 20000, 40000};
    for (size_t i = 0; i < sizeof ways_us / sizeof ways_us[0]; i++) {
        struct line *l = line_of(20 * MBIT);
        flow_starts(l, 0, ways_us[i]);
        const struct seen s = pass(l, 20);
        assert_true(s.used > 0.9);
        assert_true(s.late < 40);
        assert_true(s.at_most < 60);
        free(l);
    }
}

static void several_share_one_line(void **state)
{
    struct line *l = line_of(20 * MBIT);
    for (int i = 0; i < FLOWS; i++) {
        flow_starts(l, i, 20000 + 3000 * (uint32_t)i);
        if (i % 2) assert_true(pass(l, 3).at_most < 60);
    }
    uint64_t before[FLOWS];
    for (int i = 0; i < FLOWS; i++) before[i] = l->flows[i].acked;
    const struct seen s = pass(l, 30);
    assert_true(s.used > 0.9);
    assert_true(s.late < 40);
    for (int i = 0; i < FLOWS; i++)  // nobody starves
        assert_true((double)(l->flows[i].acked - before[i]) > 0.02 * l->rate * 30);
    free(l);
}

static void slow_lines_too(void **state)
{
    struct line *l = line_of(2 * MBIT);
    flow_starts(l, 0, 30000);
    pass(l, 2);  // TCP begins with 10 packets, which are 60 ms here
    const struct seen s = pass(l, 30);
    assert_true(s.used > 0.85);
    assert_true(s.late < 60);
    free(l);
}

static void fast_ones_are_left_alone(void **state)
{
    // Between machines of a data centre: what fills a queue of 1 ms is no reason to be slower.
    struct pace p = {0};
    struct pace_sample s = {.now_us = 5, .least_us = 200, .waits = true};
    for (int i = 0; i < 1000; i++) {
        s.rtt_us = 200 + (uint32_t)(i * 37 % 1000);
        s.acked += 10000000;
        s.now_us += PACE_STEP_US;
        assert_true(pace_step(&p, &s) == PACE_FREE);
    }
}

static void it_follows_a_line_that_gets_slower_and_faster(void **state)
{
    struct line *l = line_of(40 * MBIT);
    flow_starts(l, 0, 20000);
    pass(l, 5);
    l->rate = 5 * MBIT;
    pass(l, 3);
    assert_true(pass(l, 10).late < 60);
    l->rate = 40 * MBIT;
    pass(l, 5);
    const struct seen s = pass(l, 10);
    assert_true(s.used > 0.9);
    assert_true(s.late < 40);
    free(l);
}

// Exchanges of a group begin on all connections at once, and a full queue delays the first answers.
static void a_burst_at_the_beginning_costs_little(void **state)
{
    struct line *l = line_of(20 * MBIT);
    flow_starts(l, 0, 40000);
    pass(l, 10);
    l->flows[0].step_us = l->now_us + SECOND;
    l->flows[0].rate = 0;
    pass(l, 1);
    for (int i = 0; i < 200; i++) l->queue[l->last++ % PACKETS] = (struct packet){.flow = 1};  // 6 % of two seconds
    assert_true(pass(l, 2).used > 0.7);
    free(l);
}

// Somebody else's upload fills the queue: it gets most of the line, but not all for ever.
static void others_go_first(void **state)
{
    struct line *l = line_of(20 * MBIT);
    flow_starts(l, 0, 20000);
    pass(l, 5);
    l->flows[1].free_running = true;
    flow_starts(l, 1, 20000);
    pass(l, 5);
    const uint64_t before = l->flows[0].acked;
    pass(l, 30);
    const double part = (double)(l->flows[0].acked - before) / l->rate / 30;
    assert_true(part > 0.02 && part < 0.4);
    l->flows[1].on = false;
    pass(l, 5);
    assert_true(pass(l, 10).used > 0.9);
    free(l);
}

static void a_crowd_yields_too(void **state)
{
    struct line *l = line_of(20 * MBIT);
    for (int i = 1; i < FLOWS; i++) flow_starts(l, i, 20000);
    pass(l, 5);
    l->flows[0].free_running = true;
    flow_starts(l, 0, 20000);
    pass(l, 5);
    const uint64_t before = l->flows[0].acked;
    pass(l, 30);
    assert_true((double)(l->flows[0].acked - before) > 0.6 * l->rate * 30);
    l->flows[0].on = false;
    pass(l, 5);
    assert_true(pass(l, 10).used > 0.9);
    l->rate = 5 * MBIT;
    pass(l, 3);
    assert_true(pass(l, 10).late < 60);
    free(l);
}

static void who_made_room_has_it_back(void **state)
{
    struct line *l = line_of(20 * MBIT);
    for (int i = 0; i < FLOWS; i++) flow_starts(l, i, 20000 + 10000 * (uint32_t)i);
    pass(l, 10);
    int slowest = 0;
    for (int i = 1; i < FLOWS; i++)
        if (l->flows[i].pace.rate < l->flows[slowest].pace.rate) slowest = i;
    for (int i = 0; i < FLOWS; i++) l->flows[i].on = i == slowest;
    assert_true(pass(l, 2).used > 0.4);
    free(l);
}

// The lowest limit of ten seconds in which `rate` bytes a second arrive, `delay_us` later than on an empty line.
static uint64_t lowest_limit(uint64_t rate, uint32_t delay_us)
{
    struct pace p = {0};
    struct pace_sample s = {.now_us = 5, .least_us = 50, .rtt_us = 50 + delay_us, .waits = true};
    uint64_t lowest = PACE_FREE;
    for (int i = 0; i < 1000; i++) {
        s.acked += rate * PACE_STEP_US / SECOND;
        s.now_us += PACE_STEP_US;
        const uint64_t limit = pace_step(&p, &s);
        if (limit < lowest) lowest = limit;
    }
    return lowest;
}

// One of two packets waits for the other, or 40 ms, until it is acknowledged.
static void few_packets_are_answered_late(void **state)
{
    assert_true(lowest_limit(30000, 35000) == PACE_FREE);
}

// Four connections share 1 Mbit/s: a pair of packets of each takes 96 ms.
static void a_pair_of_packets_is_no_queue(void **state)
{
    assert_true(lowest_limit(MBIT / 4, 96000) == PACE_FREE);
    assert_true(lowest_limit(MBIT / 4, 150000) < MBIT / 4);
    assert_true(lowest_limit(20 * MBIT, 30000) < 20 * MBIT);
}

static void a_pause_changes_nothing(void **state)
{
    struct line *l = line_of(20 * MBIT);
    flow_starts(l, 0, 20000);
    pass(l, 10);
    struct flow *f = &l->flows[0];
    const uint64_t before = f->pace.rate;
    // An hour later, with the last round trips as they were.
    const struct pace_sample s = {.now_us = l->now_us + 3600ull * SECOND,
                                  .acked = f->acked,
                                  .rtt_us = f->least_us + 100000,
                                  .least_us = f->least_us,
                                  .waits = true};
    assert_int_equal(pace_step(&f->pace, &s), before);
    free(l);
}

static void a_budget_is_shared(void **state)
{
    uint64_t all[] = {PACE_FREE, PACE_FREE};
    pace_share(1000, all, 2);
    assert_int_equal(all[0], 500);
    assert_int_equal(all[1], 500);
    uint64_t some[] = {PACE_FREE, 100, 0, PACE_FREE};  // the third has nothing to send now
    pace_share(1000, some, 4);
    assert_int_equal(some[0], 450);
    assert_int_equal(some[1], 100);
    assert_int_equal(some[2], 450);
    assert_int_equal(some[3], 450);
    uint64_t little[] = {100, 200};
    pace_share(1000, little, 2);
    assert_int_equal(little[0], 100);
    assert_int_equal(little[1], 200);
    uint64_t none[] = {0};
    pace_share(1000, none, 1);
    assert_int_equal(none[0], 1000);
    pace_share(1000, NULL, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_it_the_queue_is_full),
        cmocka_unit_test(one_leaves_the_line_usable),
        cmocka_unit_test(several_share_one_line),
        cmocka_unit_test(slow_lines_too),
        cmocka_unit_test(fast_ones_are_left_alone),
        cmocka_unit_test(it_follows_a_line_that_gets_slower_and_faster),
        cmocka_unit_test(a_burst_at_the_beginning_costs_little),
        cmocka_unit_test(others_go_first),
        cmocka_unit_test(a_crowd_yields_too),
        cmocka_unit_test(who_made_room_has_it_back),
        cmocka_unit_test(few_packets_are_answered_late),
        cmocka_unit_test(a_pair_of_packets_is_no_queue),
        cmocka_unit_test(a_pause_changes_nothing),
        cmocka_unit_test(a_budget_is_shared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
