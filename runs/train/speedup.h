// Speed-up of a run: how many times as soon its members read its tokens as the fastest of them would alone. Below 1,
// that member alone is quicker. It counts tokens, not what is learned from them. For display only. Pure; any thread.
#ifndef RUNS_TRAIN_SPEEDUP_H
#define RUNS_TRAIN_SPEEDUP_H

#include "runs/train/cut.h"

enum { SPEEDUP_FIRST_ROUND = 2 };  // the rounds before it measure the lines

// Forecast for a new run whose rounds follow the line, if each member takes `step_s` for a step and sends `rate` bytes
// a millisecond. A rate of 0 has no limit.
double speedup_planned(const struct run_spec *spec, double step_s, uint64_t rate);
// The rate below which that forecast is below 1; 0: there is none down to the slowest class of lines.
uint64_t speedup_break_even(const struct run_spec *spec, double step_s);

struct member_speeds {
    struct member_speed {
        struct core_id id;
        double tokens, ms;
    } slots[RUN_MEMBERS_MAX];
};
// Adds the round that `opened` began. One round isn't enough: its fastest member may have audited.
void speedup_add_cut(struct member_speeds *speeds, const struct run_spec *spec, const struct manifest *opened,
                     const struct cut *cut);

struct speedup {
    double times;  // 0: unknown
    struct core_id fastest;
};
// Measured from the manifest `from` to `to`.
struct speedup speedup_measured(const struct member_speeds *speeds, const struct manifest *from,
                                const struct manifest *to);

#endif
