#include "runs/train/pace.h"

#include <stdlib.h>

#include "core/check.h"
#include "runs/train/trainer.h"

#define SLOT(n) (UINT64_C(1) << (n))

uint32_t pace_windows(const struct manifest *m, const struct run_spec *spec, uint32_t slot)
{
    return run_trainer(spec)->batch(m, spec, slot).positions;
}

uint64_t pace_weight(const struct manifest *m, const struct run_spec *spec, uint32_t slot)
{
    const struct step_batch batch = run_trainer(spec)->batch(m, spec, slot);
    return (uint64_t)batch.positions * batch.weight;
}

uint32_t pace_spread(const struct manifest *m, const struct run_spec *spec)
{
    uint32_t least = UINT32_MAX, most = 0;
    for (uint32_t i = 0; i < m->member_count; i++) {
        const uint32_t windows = pace_windows(m, spec, m->members[i].slot);
        if (windows < least) least = windows;
        if (windows > most) most = windows;
    }
    return (most + least - 1) / least;
}

// ---- times in commits ----

// A u16: 4 bits for the class, 0 for none, else its power of two plus 1; 12 bits for a time, of which 5 are its power
// of two and 7 the binary fraction. Where rounds follow the line, the fraction's lowest 3 bits hold eighths of the
// class instead.
enum { CLASS_BITS = 4, POINT_BITS = 7, POWER_MAX = 31, EIGHTHS = 7 << CLASS_BITS };

uint32_t pace_encode(uint32_t class, uint64_t ms)
{
    uint32_t power = 0, code = 0;
    while (class >> code && code < (1 << CLASS_BITS) - 1) code++;
    if (!ms) ms = 1;
    while (ms >> power > 1 && power < POWER_MAX) power++;
    uint64_t point = power > POINT_BITS ? ms >> (power - POINT_BITS) : ms << (POINT_BITS - power);
    if (point >= 2 << POINT_BITS) point = (2 << POINT_BITS) - 1;
    return (power << POINT_BITS | ((uint32_t)point & ((1 << POINT_BITS) - 1))) << CLASS_BITS | code;
}

uint32_t pace_report(const struct run_spec *spec, uint64_t rate, uint64_t ms)
{
    const uint32_t class = run_line_class(rate);
    if (!spec->steps_most) return spec->windows_most ? pace_encode(class, ms) : class;
    const uint32_t code = pace_encode(class, ms) & ~(uint32_t)EIGHTHS;
    const uint64_t whole = pace_rate(code), eighths = class && rate > whole ? (rate - whole) / (whole / 8) : 0;
    return code | (uint32_t)(eighths < 7 ? eighths : 7) << CLASS_BITS;
}

uint64_t pace_rate(uint32_t code)
{
    const uint32_t power = code & ((1 << CLASS_BITS) - 1), eighths = (code & EIGHTHS) >> CLASS_BITS;
    return power ? (uint64_t)(RUN_LINE_UNIT / 8 * (8 + eighths)) << (power - 1) : 0;
}

uint64_t pace_class_rate(uint32_t code)
{
    return pace_rate(code & ~(uint32_t)EIGHTHS);
}

uint32_t pace_class(const struct run_spec *spec, const struct commit *c)
{
    const uint32_t code = c->bandwidth & ((1 << CLASS_BITS) - 1);
    if (!spec->windows_most && !spec->steps_most) return c->bandwidth;
    return code ? 1u << (code - 1) : 0;
}

// In units of 1/128 ms.
static uint64_t time_of(const struct run_spec *spec, uint32_t word)
{
    if (spec->steps_most) word &= ~(uint32_t)EIGHTHS;
    const uint32_t code = word >> CLASS_BITS, point = code & ((1 << POINT_BITS) - 1);
    return (uint64_t)(1 << POINT_BITS | point) << (code >> POINT_BITS);
}

uint32_t pace_time_code(uint32_t bandwidth)
{
    return bandwidth >> CLASS_BITS;
}

uint64_t pace_time(uint32_t code)
{
    const uint64_t fraction = code & ((1 << POINT_BITS) - 1);
    return (1 << POINT_BITS | fraction) << (code >> POINT_BITS & POWER_MAX) >> POINT_BITS;
}

void pace_add_report(struct pace_reports *reports, const struct commit *c)
{
    reports->reported |= SLOT(c->slot);
    if (!commit_is_audit(c)) reports->trained |= SLOT(c->slot);
    reports->codes[c->slot] = c->bandwidth;
    reports->steps[c->slot] = commit_steps(c);
}

// ---- next batch sizes ----

static int by_value(const void *a, const void *b)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    return x < y ? -1 : x > y;
}

uint64_t pace_median_us(const struct pace_reports *reports, const struct run_spec *spec)
{
    uint64_t times[RUN_MEMBERS_MAX];
    uint32_t count = 0;
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++)
        if (reports->trained & SLOT(slot)) times[count++] = time_of(spec, reports->codes[slot]);
    qsort(times, count, sizeof *times, by_value);
    return count ? times[(count - 1) / 2] * 1000 >> POINT_BITS : 0;
}

// Number of windows that fit into `length`; a window also counts if a quarter of its time is missing.
static uint32_t fitting(uint64_t length, uint64_t each, uint32_t before, uint32_t most)
{
    const uint64_t fit = (4 * length + each) / (4 * each), low = (before + 1) / 2, high = 2 * (uint64_t)before;
    const uint64_t windows = fit < low ? low : fit > high ? high : fit;
    const uint64_t differs = windows > before ? windows - before : before - windows;
    if (8 * differs <= before) return before;
    return (uint32_t)(windows > most ? most : windows);
}

void pace_next(const struct pace_reports *reports, const struct run_spec *spec, uint32_t batch,
               const struct manifest *opened, struct manifest *next)
{
    uint64_t each[RUN_MEMBERS_MAX], sorted[RUN_MEMBERS_MAX], slowest = 0;  // time for one window, summed over all steps
    uint32_t count = 0;
    if (!spec->windows_most) return;
    for (uint32_t i = 0; i < opened->member_count; i++) {
        const uint32_t slot = opened->members[i].slot;
        if (!(reports->trained & SLOT(slot))) continue;
        each[slot] = time_of(spec, reports->codes[slot]) / pace_windows(opened, spec, slot) + 1;
        sorted[count++] = each[slot];
        if (each[slot] > slowest) slowest = each[slot];
    }
    qsort(sorted, count, sizeof *sorted, by_value);
    const uint64_t middle = count ? sorted[(count - 1) / 2] * batch : 0;
    // It can deliver a single step if it has no time for more.
    if (spec->hurries) slowest /= manifest_steps(opened, spec).count;
    const uint64_t length = slowest > 2 * middle ? 2 * middle : slowest > middle ? slowest : middle;
    for (uint32_t i = 0; i < opened->member_count; i++) {
        const uint32_t slot = opened->members[i].slot, before = pace_windows(opened, spec, slot);
        uint32_t windows = before;
        if (reports->trained & SLOT(slot))
            windows = fitting(length, each[slot], before, spec->windows_most);
        else if (!(reports->reported & SLOT(slot)))
            windows = (before + 1) / 2;
        next->windows[slot] = (uint16_t)windows;
    }
}
