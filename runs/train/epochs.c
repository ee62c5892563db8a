#include "runs/train/epochs.h"

#include "runs/train/line.h"
#include "runs/train/trainer.h"

static uint64_t divide_up(uint64_t a, uint64_t b)
{
    return (a + b - 1) / b;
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
    const struct round_deal d = run_trainer(spec)->deal(m, spec);
    const uint64_t size = d.before[i + 1] - d.before[i];
    epoch_ranges_append(&share.positions, &m->unread, d.before[i], size);
    run_trainer(spec)->plan_share(m, spec, slot, &share);
    return share;
}

uint64_t epochs_rounds_left(const struct manifest *m, const struct run_spec *spec)
{
    const uint64_t unread = epoch_ranges_size(&m->unread);
    return unread ? divide_up(unread, run_trainer(spec)->deal(m, spec).capacity) : 0;
}

struct epoch_ranges epochs_unread(const struct manifest *m, const struct run_spec *spec,
                                  const uint32_t steps[RUN_MEMBERS_MAX])
{
    struct epoch_ranges left = {0};
    if (!spec->epochs.count) return left;
    const struct round_deal d = run_trainer(spec)->deal(m, spec);
    for (uint32_t i = 0; i < m->member_count; i++) {
        const uint32_t slot = m->members[i].slot;
        const uint64_t end = d.before[i] + (uint64_t)steps[slot] * pace_windows(m, spec, slot);
        if (end < d.before[i + 1]) epoch_ranges_append(&left, &m->unread, end, d.before[i + 1] - end);
    }
    epoch_ranges_append(&left, &m->unread, d.before[m->member_count], epoch_ranges_size(&m->unread));
    return left;
}
