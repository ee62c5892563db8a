#include "runs/train/speedup.h"

#include <math.h>

#include "core/check.h"
#include "runs/train/line.h"
#include "runs/train/trainer.h"

enum { RATE_MOST = 1 << 20 };  // 8 Gbit/s

double speedup_planned(const struct run_spec *spec, double step_s, uint64_t rate)
{
    check(spec->steps_most && step_s > 0);
    struct manifest first, next;
    struct pace_reports reports = {0};
    manifest_genesis(&first, spec, &(struct core_hash){0});
    const double first_steps = manifest_steps(&first, spec).count;
    const uint32_t code = pace_report(spec, rate, (uint64_t)(1000 * step_s * first_steps));
    for (uint32_t i = 0; i < first.member_count; i++)
        pace_add_report(&reports, &(struct commit){.slot = first.members[i].slot, .tokens = 1, .bandwidth = code});
    next = first;
    line_next(&reports, spec, &first, &next);
    const double steps = (double)spec->rounds * spec->hyper.inner_steps;
    const double first_rounds = fmin(SPEEDUP_FIRST_ROUND, spec->rounds);
    const double later_rounds = fmax(steps - first_rounds * first_steps, 0) / line_wanted(&next, spec);
    const double dense_ms = rate ? (double)line_sent(spec, spec->member_count) / (double)rate : 0;
    const double send_s = (first_rounds * fmax(dense_ms, next.send_ms) + later_rounds * next.send_ms) / 1000;
    const double trainers = spec->member_count * (1 - (double)spec->audit_rate / RUN_AUDIT_UNIT);
    return trainers * steps * step_s / (steps * step_s + send_s);
}

uint64_t speedup_break_even(const struct run_spec *spec, double step_s)
{
    for (uint64_t rate = RATE_MOST; rate >= RUN_LINE_UNIT; rate -= rate / 8)
        if (speedup_planned(spec, step_s, rate) < 1) return rate;
    return 0;
}

// 0: the commit doesn't tell.
static double tokens_per_ms(const struct run_spec *spec, const struct manifest *opened, const struct commit *c)
{
    const uint32_t code = pace_time_code(c->bandwidth);
    if (!c->tokens || !code) return 0;
    return run_trainer(spec)->speed(opened, spec, c);
}

void speedup_add_cut(struct member_speeds *speeds, const struct run_spec *spec, const struct manifest *opened,
                     const struct cut *cut)
{
    const bool has_speeds = spec->steps_most || spec->windows_most;
    for (uint32_t i = 0; has_speeds && i < cut->count; i++) {
        struct commit c;
        const double speed = commit_read(cut->commits[i], &c) ? 0 : tokens_per_ms(spec, opened, &c);
        if (speed <= 0) continue;
        struct member_speed *of = &speeds->slots[c.slot];
        if (!id_equal(&of->id, &c.trainer)) *of = (struct member_speed){.id = c.trainer};
        of->tokens += (double)c.tokens;
        of->ms += (double)c.tokens / speed;
    }
}

struct speedup speedup_measured(const struct member_speeds *speeds, const struct manifest *from,
                                const struct manifest *to)
{
    struct speedup s = {0};
    double best = 0;
    if (to->elapsed_ms <= from->elapsed_ms) return s;
    for (const struct member_speed *of = speeds->slots; of < speeds->slots + RUN_MEMBERS_MAX; of++) {
        if (of->tokens <= best * of->ms) continue;
        best = of->tokens / of->ms;
        s.fastest = of->id;
    }
    if (best > 0) s.times = (double)(to->tokens - from->tokens) / (double)(to->elapsed_ms - from->elapsed_ms) / best;
    return s;
}
