#include "llm/jobs/train/epochs.h"

#include "llm/jobs/train/line.h"
#include "llm/jobs/train/program_deal.h"

// The division of a round's positions among its members.
struct deal {
    uint64_t unread, windows;              // positions; windows that all members together read in a step
    uint64_t before[RUN_MEMBERS_MAX + 1];  // by a member's index: positions that the members before it get
};

static uint64_t round_steps(const struct manifest *m, const struct run_spec *spec)
{
    return manifest_steps(m, spec).count;
}

static uint64_t divide_up(uint64_t a, uint64_t b)
{
    return (a + b - 1) / b;
}

// Too few positions for a whole round are divided by batch size, and without fresh members: these missed the last cut
// or begin with an audit, so the run would need another round for their shares.
static struct deal deal_of(const struct manifest *m, const struct run_spec *spec)
{
    struct deal d = {.unread = epoch_ranges_size(&m->unread)};
    if (spec->program.trains) {
        const struct program_deal shares = program_deal(m, spec);
        for (uint32_t i = 0; i < m->member_count; i++) d.before[i + 1] = d.before[i] + shares.steps[i];
        return d;
    }
    bool settled = false;
    for (uint32_t i = 0; i < m->member_count; i++) {
        d.windows += pace_windows(m, spec, m->members[i].slot);
        settled |= !m->members[i].fresh;
    }
    const uint64_t steps = round_steps(m, spec);
    const bool without_fresh = settled && d.unread < steps * d.windows;
    for (uint32_t i = 0; i < m->member_count; i++) {
        const struct run_member *member = &m->members[i];
        d.before[i + 1] = d.before[i] + (without_fresh && member->fresh ? 0 : pace_windows(m, spec, member->slot));
    }
    const uint64_t windows = d.before[m->member_count], dealt = d.unread < steps * windows ? d.unread : steps * windows;
    for (uint32_t i = 1; i <= m->member_count; i++) d.before[i] = dealt * d.before[i] / windows;
    return d;
}

void epochs_clock(const struct manifest *m, const struct run_spec *spec, uint64_t *first, uint64_t *total)
{
    const uint64_t unread = epoch_ranges_size(&m->unread);
    uint64_t windows = 0;
    for (uint32_t i = 0; i < m->member_count; i++) windows += pace_windows(m, spec, m->members[i].slot);
    *first = ((uint64_t)spec->epochs.count * spec->epochs.windows - unread) / windows;
    *total = *first + divide_up(unread, windows);
}

struct epoch_share epochs_share(const struct manifest *m, const struct run_spec *spec, uint32_t slot)
{
    struct epoch_share share = {0};
    const uint32_t i = run_members_slot(m->members, m->member_count, slot);
    if (!spec->epochs.count || i == UINT32_MAX) return share;
    const struct deal d = deal_of(m, spec);
    const uint64_t size = d.before[i + 1] - d.before[i];
    epoch_ranges_append(&share.positions, &m->unread, d.before[i], size);
    if (spec->program.trains) {
        share.steps = (uint32_t)size;
        return share;
    }
    share.steps = size ? (uint32_t)divide_up(size, pace_windows(m, spec, slot)) : 1;
    epochs_clock(m, spec, &share.first_step, &share.total_steps);
    return share;
}

uint64_t epochs_rounds_left(const struct manifest *m, const struct run_spec *spec)
{
    const struct deal d = deal_of(m, spec);
    if (spec->program.trains) return d.unread ? divide_up(d.unread, d.before[m->member_count]) : 0;
    return divide_up(d.unread, round_steps(m, spec) * d.windows);
}

struct epoch_ranges epochs_unread(const struct manifest *m, const struct run_spec *spec,
                                  const uint32_t steps[RUN_MEMBERS_MAX])
{
    struct epoch_ranges left = {0};
    if (!spec->epochs.count) return left;
    const struct deal d = deal_of(m, spec);
    for (uint32_t i = 0; i < m->member_count; i++) {
        const uint32_t slot = m->members[i].slot;
        const uint64_t end = d.before[i] + (uint64_t)steps[slot] * pace_windows(m, spec, slot);
        if (end < d.before[i + 1]) epoch_ranges_append(&left, &m->unread, end, d.before[i + 1] - end);
    }
    epoch_ranges_append(&left, &m->unread, d.before[m->member_count], d.unread);
    return left;
}
