#include "sched/shares.h"

enum { UNKNOWN_NS = 1 << 20, PAYBACK_STEPS = 10, GAIN_LEAST_NS = 1000000 };

// About an hour: times a million shards, it stays within 64 bits.
static const uint64_t cost_most_ns = (uint64_t)1 << 42;

bool sched_shares_price(struct sched_share *members, uint32_t count)
{
    uint64_t fastest = UINT64_MAX, sum = 0, measured = 0;
    for (struct sched_share *m = members; m < members + count; m++) {
        if (!m->slots || !m->slot_ns) continue;
        if (m->slot_ns > cost_most_ns) m->slot_ns = cost_most_ns;
        if (m->slot_ns < fastest) fastest = m->slot_ns;
        sum += m->slot_ns;
        measured++;
    }
    const uint64_t average = measured ? sum / measured : UNKNOWN_NS;
    for (struct sched_share *m = members; m < members + count; m++) {
        if (!m->slots) continue;
        uint64_t slot_ns = m->slot_ns ? m->slot_ns : average;
        if (measured && slot_ns * 10 <= fastest * 13) slot_ns = fastest;
        m->cost_ns = (slot_ns + m->slots - 1) / m->slots;
    }
    return measured > 0;
}

// Further shards that the member finishes within `time_ns`.
static uint32_t within(const struct sched_share *m, uint64_t time_ns)
{
    const uint64_t all = m->slots ? time_ns / m->cost_ns : 0;
    if (all <= m->has) return 0;
    return all - m->has < m->room ? (uint32_t)(all - m->has) : m->room;
}

uint64_t sched_shares_fill(struct sched_share *members, uint32_t count, uint32_t shards)
{
    uint64_t too_short = 0, enough = 1, end_ns = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t alone_ns = members[i].slots ? ((uint64_t)members[i].has + shards) * members[i].cost_ns : 0;
        if (alone_ns > enough) enough = alone_ns;
    }
    while (enough - too_short > 1) {
        const uint64_t middle = too_short + (enough - too_short) / 2;
        uint64_t done = 0;
        for (uint32_t i = 0; i < count; i++) done += within(&members[i], middle);
        if (done >= shards)
            enough = middle;
        else
            too_short = middle;
    }
    for (uint32_t i = 0; i < count; i++) {
        members[i].gets = shards ? within(&members[i], too_short) : 0;
        shards -= members[i].gets;
    }
    for (struct sched_share *m = members; m < members + count; m++) {
        if (shards && within(m, enough) > m->gets) {
            m->gets++;
            shards--;
        }
        const uint64_t busy_ns = m->slots ? ((uint64_t)m->has + m->gets) * m->cost_ns : 0;
        if (busy_ns > end_ns) end_ns = busy_ns;
    }
    return end_ns;
}

bool sched_shares_move_pays(uint64_t before_ns, uint64_t after_ns, uint64_t move_ns)
{
    const uint64_t gain_ns = before_ns > after_ns ? before_ns - after_ns : 0;
    return gain_ns >= GAIN_LEAST_NS && gain_ns >= before_ns / 10 && gain_ns > move_ns / PAYBACK_STEPS;
}
