#include "runs/train/line.h"

#include "core/check.h"
#include "gossip/reduce/sparse.h"
#include "runs/train/trainer.h"
#include "runs/train/update_code.h"
#include "runs/train/update/compress.h"
#include "runs/train/update/schedule.h"

enum {
    SPARSE_FROM_PART = 4,
    SPARSE_UNTIL_PART = 16,
    VOTES_ROUND_TRIPS = 4,  // an acknowledgement, and three messages for each of two decisions
    ROUND_TRIP_MOST_MS = 1000,
    RESIDUAL_SENDS = 20,  // a residual has ten times the bytes of a sparse update
    RESIDUAL_SLACK_MS = 3000,
    HOME_RATE = 2500,  // 20 Mbit/s
};

static uint64_t between(uint64_t least, uint64_t value, uint64_t most)
{
    return value < least ? least : value > most ? most : value;
}

bool line_suits_sparse(uint64_t elements)
{
    return elements >= LINE_SPARSE_ELEMENTS && elements <= RUN_SPARSE_ELEMENTS_MAX;
}

static uint64_t update_bytes(const struct run_spec *spec)
{
    return sum_bytes(sum_bits_of(run_spec_wire_bits(spec), 1), spec->elements);
}

static uint64_t result_bytes(const struct run_spec *spec, uint64_t weight)
{
    return sum_bytes(sum_bits_of(run_spec_wire_bits(spec), weight), spec->elements);
}

uint64_t line_sent(const struct run_spec *spec, uint32_t members)
{
    if (members < 2) return 0;
    if (spec->fault_model == LEDGER_BYZANTINE) return (members - 1) * update_bytes(spec);
    return update_bytes(spec) + result_bytes(spec, members) / members * (members - 1);
}

uint64_t line_sent_sparse(const struct run_spec *spec, uint32_t members)
{
    return (members - 1) * sparse_bytes(spec->elements, update_exact_elements(spec));
}

uint64_t line_expected_rate(const struct run_spec *spec, uint64_t measured)
{
    return !measured && spec->may_be_sparse ? HOME_RATE : measured;
}

// ---- steps of a round ----

// The steps with which sending takes that part of a round.
static uint64_t steps_for_share(const struct manifest *m, uint64_t share)
{
    return ((share - 1) * 1000 * m->send_ms + m->step_us - 1) / m->step_us;
}

uint32_t line_wanted(const struct manifest *m, const struct run_spec *spec)
{
    const uint32_t least = spec->hyper.inner_steps;
    if (!spec->steps_most || !m->step_us) return least;
    uint64_t steps = m->sparse ? 0 : steps_for_share(m, LINE_SHARE);
    const uint64_t affordable = (uint64_t)spec->rounds * least / LINE_ROUNDS_WANTED;
    if (spec->may_be_sparse && affordable > steps)
        steps = between(steps, steps_for_share(m, LINE_SHARE_WANTED), affordable);
    return (uint32_t)between(least, steps, spec->steps_most);
}

uint64_t line_rounds(const struct manifest *m, const struct run_spec *spec, uint64_t left)
{
    const uint32_t wanted = line_wanted(m, spec);
    if (wanted == spec->hyper.inner_steps || left < wanted) return (left + wanted - 1) / wanted;
    return left / wanted;
}

uint32_t line_steps(const struct manifest *m, const struct run_spec *spec, uint64_t left)
{
    const uint64_t rounds = line_rounds(m, spec, left);
    return rounds ? (uint32_t)((left + rounds - 1) / rounds) : 0;
}

uint64_t line_deadline_ms(const struct manifest *m, const struct run_spec *spec)
{
    const uint32_t steps = manifest_steps(m, spec).count, usual = spec->hyper.inner_steps;
    if (!spec->steps_most || !spec->deadline_ms) return spec->deadline_ms;
    return (uint64_t)spec->deadline_ms * (steps > usual ? steps : usual) / usual + m->send_ms;
}

uint64_t line_residual_ms(const struct manifest *m)
{
    return RESIDUAL_SLACK_MS + RESIDUAL_SENDS * (uint64_t)m->send_ms;
}

// ---- the next manifest ----

static uint64_t total_weight(const struct pace_reports *reports, const struct run_spec *spec,
                             const struct manifest *opened)
{
    uint64_t raw[RUN_MEMBERS_MAX], total = 0;
    uint32_t weights[RUN_MEMBERS_MAX], count = 0;
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++)
        if (reports->trained >> slot & 1) raw[count++] = pace_windows(opened, spec, slot);
    sum_weights(weights, raw, count);
    for (uint32_t i = 0; i < count; i++) total += weights[i];
    return total;
}

// The lines of the members with a commit in the cut, in bytes a millisecond.
struct lines {
    uint32_t members;
    uint64_t slowest;  // 0: there is nobody to send to, or no line is measured
    uint64_t summing;  // of the members that sum, together
};

static struct lines lines_of(const struct pace_reports *reports, const struct run_spec *spec,
                             const struct manifest *opened)
{
    struct lines l = {0};
    for (uint32_t i = 0; i < opened->member_count; i++) {
        const struct run_member *m = &opened->members[i];
        if (!(reports->reported >> m->slot & 1)) continue;
        const uint32_t code = reports->codes[m->slot];
        const uint64_t rate = run_trainer(spec)->upload_rate(code);
        l.members++;
        if (rate && (!l.slowest || rate < l.slowest)) l.slowest = rate;
        if (m->dialable) l.summing += rate;
    }
    if (l.members < 2) l.slowest = 0;
    if (!l.summing) l.summing = l.members * l.slowest;  // where no member is marked, all sum
    return l;
}

static uint64_t dense_ms(const struct lines *l, const struct run_spec *spec, uint64_t weight)
{
    if (!l->slowest) return 0;
    if (spec->fault_model == LEDGER_BYZANTINE) return l->members * update_bytes(spec) / l->slowest;
    return update_bytes(spec) / l->slowest + (l->members - 1) * result_bytes(spec, weight) / l->summing;
}

// `steps_us`: the time of a round that no line has made longer.
static bool choose_sparse(const struct run_spec *spec, const struct manifest *opened, uint64_t ms, uint64_t steps_us)
{
    const uint32_t members = opened->member_count;
    if (!spec->may_be_sparse || members > LINE_SPARSE_MEMBERS || !steps_us) return false;
    return 1000 * ms * (opened->sparse ? SPARSE_UNTIL_PART : SPARSE_FROM_PART) > steps_us;
}

// The longest round trip between two hosts, by their coordinates.
static uint64_t round_trip_ms(const struct manifest *m)
{
    int64_t ms = 0;
    for (const struct run_member *a = m->members; a < m->members + m->member_count; a++) {
        for (const struct run_member *b = m->members; b < a; b++) {
            int64_t square = 0;
            for (uint32_t axis = 0; axis < TREE_AXES && !hash_equal(&a->host, &b->host); axis++) {
                const int64_t apart_ms = ((int64_t)a->at[axis] - b->at[axis]) / 1000;
                square += apart_ms * apart_ms;
            }
            while (ms * ms < square && ms < ROUND_TRIP_MOST_MS) ms++;
        }
    }
    return (uint64_t)ms;
}

static float middle_rate(const struct run_spec *spec, struct round_steps steps)
{
    return schedule_rate(&spec->hyper, steps.first + steps.count / 2, steps.total);
}

void line_next(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
               struct manifest *next)
{
    if (spec->steps_most) run_trainer(spec)->next_times(reports, spec, opened, next);
}

bool line_wants_sparse(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                       uint64_t steps_us)
{
    const struct lines lines = lines_of(reports, spec, opened);
    return choose_sparse(spec, opened, dense_ms(&lines, spec, total_weight(reports, spec, opened)), steps_us);
}

void line_next_times(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                     struct manifest *next)
{
    const struct lines lines = lines_of(reports, spec, opened);
    uint64_t send_ms = dense_ms(&lines, spec, total_weight(reports, spec, opened));
    const struct round_steps before = manifest_steps(opened, spec);
    next->first_step = opened->first_step + before.count;
    next->step_us = (uint32_t)between(1, pace_median_us(reports, spec) / before.count, UINT32_MAX);
    next->sparse = choose_sparse(spec, opened, send_ms, (uint64_t)spec->hyper.inner_steps * next->step_us);
    if (next->sparse) send_ms = line_sent_sparse(spec, lines.members) / lines.slowest;
    if (spec->may_be_sparse) send_ms += VOTES_ROUND_TRIPS * round_trip_ms(opened);
    next->send_ms = (uint32_t)between(0, send_ms, UINT32_MAX);
    const struct round_steps after = manifest_steps(next, spec);
    compress_follow_steps((struct compress_round){before.count, middle_rate(spec, before)},
                          (struct compress_round){after.count, middle_rate(spec, after)}, next->exponents,
                          next->tensors);
    compress_follow_bits(run_spec_update_bits(spec, opened->sparse), run_spec_update_bits(spec, next->sparse),
                         next->exponents, next->tensors);
}
