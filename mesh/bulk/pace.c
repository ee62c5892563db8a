#include "mesh/bulk/pace.h"

#include "core/check.h"

enum {
    LOW_US = 6000,        // the queue is as good as empty
    WINDOW_US = 100000,   // period over which the arrival rate is measured
    OTHERS_US = 8000000,  // a delay that stays so long isn't ours
    DRAIN_PERCENT = 70,   // of what arrived ..
    FULL_US = 50000,      // .. and where the queue is longer than this
    FULL_PERCENT = 35,
    AGAIN_PERCENT = 95,     // of it, when the queue is empty
    USUAL_PERCENT = 80,     // .. or of the usual rate, if that is more
    USUAL_STEPS = 64,       // over which the usual rate is smoothed
    LEAST_PART = 16,        // of the most that ever arrived: others get the rest of a crowded line
    SEEN_BYTES = 12000,     // that arrive before the smoothed round trip follows
    LEAST = 16384,          // bytes a second
    GROWTH_PERMILLE = 300,  // a second ..
    GROWTH_MOST = 20000,    // .. and at most
    CALM_US = 1000000,      // after which the growth doubles, and again, ..
    CALM_ANSWERS = 10,      // .. or so many answers of a slow line
    PERMILLE = 1000,
    PACKET = 1500,
    PAIR_US = 100000,   // most that a pair of packets is allowed to take: LEDBAT's highest target
    BURST_US = 500000,  // after an idle time, in which other connections may begin, too
    PAUSE_US = 500000,
    AFAR_US = 3000,       // a way so long leaves the house
    START_BYTES = 30000,  // in the first round trip, twice as much as TCP sends
    START_HIGH_US = 10000,
    START_TRIPS = 2,               // in which the rate doubles, or a little more
    PERIOD_US = 400000,            // of sending, over which bursts even out
    SUSTAINED_PERIODS = 8,         // with a delay, over which the sustained rate falls
    STEADY_PERCENT = 120,          // of that rate without a delay ..
    STEADY_PERCENT_US = 600,       // .. and one less for each such delay, ..
    STANDING_PERCENT_US = 100000,  // .. and for each such time that it has lasted, ..
    STANDING_US = 2500000,         // .. up to this one
};
#define SECOND_US 1000000ull

static uint64_t most(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

// How long it takes until a change of the rate can be seen: smoothed over some 8 packets, few of which pass slow lines.
static uint64_t answer_us(const struct pace *p, const struct pace_sample *s)
{
    return s->rtt_us + SEEN_BYTES * SECOND_US / most(p->late, LEAST);
}

static void mark(struct pace *p, const struct pace_sample *s)
{
    const uint32_t last = (p->mark_count + PACE_MARKS - 1) % PACE_MARKS;
    if (p->mark_count && s->now_us - p->marks[last].at_us < answer_us(p, s) / (PACE_MARKS / 2)) return;
    p->marks[p->mark_count % PACE_MARKS].at_us = s->now_us;
    p->marks[p->mark_count++ % PACE_MARKS].acked = s->acked;
}

// Recent arrival rate in bytes a second, over the time of the marks.
static uint64_t arrival_rate(const struct pace *p, const struct pace_sample *s)
{
    const uint32_t kept = p->mark_count < PACE_MARKS ? p->mark_count : PACE_MARKS;
    const uint64_t window_us = most(WINDOW_US, answer_us(p, s));
    uint64_t at_us = s->now_us, acked = s->acked;
    for (uint32_t i = 1; i <= kept && s->now_us - at_us < window_us; i++) {
        at_us = p->marks[(p->mark_count - i) % PACE_MARKS].at_us;
        acked = p->marks[(p->mark_count - i) % PACE_MARKS].acked;
    }
    return at_us < s->now_us ? (s->acked - acked) * SECOND_US / (s->now_us - at_us) : 0;
}

static void enter(struct pace *p, enum pace_state state, uint64_t now_us)
{
    p->state = state;
    p->since_us = now_us;
}

// The part of the round trip caused by us: without the path itself, and without the delay of others' packets.
static uint64_t delay_of(struct pace *p, const struct pace_sample *s)
{
    // Packets are sent and acknowledged in pairs. The first waits for the second, and both for a pair of each other
    // connection. That is a pair's time at this connection's rate, and sending less doesn't shorten it.
    const uint64_t pair_us = 2 * PACKET * SECOND_US / most(p->late, LEAST);
    const uint64_t way_us = s->least_us + (pair_us < PAIR_US ? pair_us : PAIR_US);
    const uint64_t all = s->rtt_us > way_us ? s->rtt_us - way_us : 0;
    if (all < p->others_us) p->others_us = all;
    const uint64_t delay = all - p->others_us;
    if (delay <= LOW_US) {
        p->crowded_us = 0;
    } else if (!p->crowded_us) {
        p->crowded_us = s->now_us;
        p->lowest_us = all;
    } else if (all < p->lowest_us) {
        p->lowest_us = all;
    }
    if (!p->crowded_us || s->now_us - p->crowded_us < OTHERS_US) return delay;
    // It stayed although we sent less and less: a longer path, or caused by others.
    p->others_us = p->lowest_us;
    p->crowded_us = 0;
    return all - p->others_us;
}

static void drain(struct pace *p, uint64_t delay_us, uint64_t now_us)
{
    const bool full = delay_us > FULL_US || p->state == PACE_STATE_FREE;
    const uint64_t percent = full ? FULL_PERCENT : DRAIN_PERCENT;
    p->most = most(p->most - p->most / LEAST_PART, p->late);
    p->arrived = p->late;
    p->rate = most(p->late * percent / 100, most(p->most / LEAST_PART, LEAST));
    p->delay_us = delay_us;
    enter(p, PACE_STATE_DRAINING, now_us);
}

static void drained(struct pace *p, uint64_t delay_us, const struct pace_sample *s)
{
    if (delay_us <= LOW_US) {
        // Connections that begin together make a line seem much slower. It is believed when it happens again.
        const uint64_t usual = p->since_us < p->resumed_us + BURST_US ? p->usual : 0;
        p->rate = most(p->rate, most(p->arrived * AGAIN_PERCENT, usual * USUAL_PERCENT) / 100);
        if (p->arrived < p->usual) p->usual = p->arrived;
        enter(p, PACE_STATE_GROWING, s->now_us);
    } else if (delay_us > 2 * p->delay_us && s->now_us - p->since_us > answer_us(p, s)) {  // cut too little
        drain(p, delay_us, s->now_us);
    } else if (s->now_us - p->since_us > 2 * answer_us(p, s) + WINDOW_US) {
        if (delay_us > p->delay_us - p->delay_us / 8) {  // others send more than we leave
            drain(p, delay_us, s->now_us);
            return;
        }
        p->delay_us = delay_us;
        p->since_us = s->now_us;
    }
}

static void grow(struct pace *p, const struct pace_sample *s)
{
    const uint64_t calm_us = s->now_us - p->since_us, step_us = most(CALM_US, CALM_ANSWERS * answer_us(p, s));
    if (s->waits && p->late < p->rate / 4 && calm_us > step_us) {  // something else limits it
        enter(p, PACE_STATE_FREE, s->now_us);
        return;
    }
    p->usual = p->usual ? p->usual - p->usual / USUAL_STEPS + p->rate / USUAL_STEPS : p->rate;
    if (p->late < p->rate / 2) return;  // the line's behaviour at this rate is unknown
    uint64_t growth = GROWTH_PERMILLE;
    // Other connections that needed the line may have ended: grows fast up to the former rate.
    if (p->rate < p->most - p->most / 4) growth = PERMILLE * SECOND_US / (CALM_ANSWERS * answer_us(p, s));
    if (growth > GROWTH_MOST) growth = GROWTH_MOST;
    for (uint64_t at_us = step_us; at_us < calm_us && growth < GROWTH_MOST; at_us += step_us / 4) growth *= 2;
    p->rate += p->rate * growth / PERMILLE * (s->now_us - p->stepped_us) / SECOND_US;
}

// ---- among many connections ----

// A slow period without a delay says nothing about the line.
static void measure_period(struct pace *p, uint64_t delay_us, const struct pace_sample *s)
{
    struct pace_period *period = &p->period;
    period->busy_us += s->was_idle ? PACE_STEP_US : s->now_us - p->stepped_us;
    period->had_delay |= delay_us > LOW_US;
    period->had_room |= delay_us <= PACE_HIGH_US;
    if (period->busy_us < PERIOD_US) return;
    const uint64_t rate = (s->acked - period->acked) * SECOND_US / period->busy_us;
    if (rate > p->sustained || !period->had_room)
        p->sustained = rate;
    else if (period->had_delay)
        p->sustained -= (p->sustained - rate) / SUSTAINED_PERIODS;
    *period = (struct pace_period){.acked = s->acked};
}

static void keep_steady(struct pace *p, uint64_t delay_us, const struct pace_sample *s)
{
    const uint64_t queued_us = delay_us > LOW_US ? s->now_us - p->crowded_us : 0;
    // The queue must empty now and then, or it would pass for a part of the path.
    const uint64_t cut =
        delay_us / STEADY_PERCENT_US + (queued_us < STANDING_US ? queued_us : STANDING_US) / STANDING_PERCENT_US;
    const uint64_t percent = cut < STEADY_PERCENT - FULL_PERCENT ? STEADY_PERCENT - cut : FULL_PERCENT;
    p->rate = most(p->sustained * percent / 100, most(p->most / LEAST_PART, LEAST));
    p->most = most(p->most, p->sustained);
    if (delay_us > LOW_US) enter(p, PACE_STATE_STEADY, s->now_us);
    if (delay_us > FULL_US && queued_us > PERIOD_US && !p->period.had_room)
        drain(p, delay_us, s->now_us);
    else if (s->connections < PACE_CROWD || s->now_us - p->since_us > CALM_US)
        enter(p, PACE_STATE_GROWING, s->now_us);
}

static bool is_steady(const struct pace *p, uint64_t delay_us, const struct pace_sample *s)
{
    const bool knows_rate = p->state == PACE_STATE_GROWING && p->sustained > p->late / 2;
    return p->state == PACE_STATE_STEADY || (s->connections >= PACE_CROWD && knows_rate && delay_us > LOW_US);
}

// ---- steps ----

// TCP's own start doubles with each round trip and learns of a full queue when twice as much is on its way.
static void start(struct pace *p, uint64_t delay_us, const struct pace_sample *s)
{
    if (delay_us > START_HIGH_US) {
        drain(p, delay_us, s->now_us);
        return;
    }
    const uint64_t passed_us = s->now_us - p->stepped_us;
    if (p->late >= p->rate / 2 && delay_us < START_HIGH_US / 4)
        p->rate += p->rate * passed_us / (START_TRIPS * (uint64_t)s->least_us);
}

// After a pause, data on the last packets is outdated. The rate stays, because the line is the same.
static void begin(struct pace *p, const struct pace_sample *s)
{
    p->period = (struct pace_period){.acked = s->acked};
    if (!p->stepped_us && s->least_us >= AFAR_US) {
        p->rate = START_BYTES * SECOND_US / s->least_us;
        p->state = PACE_STATE_STARTING;
    }
    p->since_us = p->stepped_us = s->now_us;
    p->crowded_us = 0;
    p->mark_count = 0;
}

uint64_t pace_step(struct pace *p, const struct pace_sample *s)
{
    check(s->now_us >= p->stepped_us);
    if (!p->stepped_us || s->now_us - p->stepped_us > PAUSE_US) begin(p, s);
    if (s->was_idle) {  // that time isn't part of the arrival rate
        p->resumed_us = s->now_us;
        p->mark_count = 0;
    }
    // Nothing arrives in the first round trip, however fast the line is.
    if (p->mark_count == 1 && s->acked == p->marks[0].acked) p->mark_count = 0;
    p->late = arrival_rate(p, s);
    const uint32_t oldest = p->mark_count < PACE_MARKS ? 0 : p->mark_count % PACE_MARKS;
    const bool fresh = p->mark_count && s->acked - p->marks[oldest].acked >= SEEN_BYTES;
    const uint64_t delay_us = fresh ? delay_of(p, s) : 0;
    mark(p, s);
    measure_period(p, delay_us, s);
    if (fresh && p->state == PACE_STATE_DRAINING)
        drained(p, delay_us, s);
    else if (p->state == PACE_STATE_STARTING)
        start(p, delay_us, s);
    else if (is_steady(p, delay_us, s))
        keep_steady(p, delay_us, s);
    else if (delay_us > PACE_HIGH_US)
        drain(p, delay_us, s->now_us);
    else if (p->state == PACE_STATE_GROWING)
        grow(p, s);
    p->stepped_us = s->now_us;
    return p->state == PACE_STATE_FREE ? PACE_FREE : p->rate;
}

void pace_share(uint64_t budget, uint64_t *rates, uint32_t count)
{
    // First serves connections that want less than an equal share of the rest; then all others get equal shares.
    uint32_t left = 0;
    for (uint32_t i = 0; i < count; i++) left += rates[i] != 0;
    uint64_t fair = budget / most(left, 1);
    for (bool more = left > 0; more;) {
        uint64_t rest = budget;
        uint32_t large = 0;
        for (uint32_t i = 0; i < count; i++) {
            if (rates[i] > fair)
                large++;
            else
                rest -= rates[i];
        }
        more = large && rest / large > fair;
        if (more) fair = rest / large;
    }
    for (uint32_t i = 0; i < count; i++)
        if (rates[i] == 0 || rates[i] > fair) rates[i] = fair;
}
