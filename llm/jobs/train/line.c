#include "llm/jobs/train/line.h"

#include "core/check.h"
#include "gossip/reduce/sum.h"
#include "llm/jobs/train/program_deal.h"
#include "llm/model/compress.h"
#include "llm/model/schedule.h"

static uint64_t between(uint64_t least, uint64_t value, uint64_t most)
{
    return value < least ? least : value > most ? most : value;
}

void line_plan(struct run_spec *spec)
{
    const uint32_t steps = spec->hyper.inner_steps;
    const uint64_t most = between(1, (uint64_t)spec->rounds * steps / LINE_ROUNDS_LEAST, LINE_STEPS_MOST);
    check(spec->hurries && spec->level >= RUN_SPEC_LEVEL_LINE);
    spec->steps_most = most > steps ? (uint32_t)most : steps;
    // Rounding would take a first factor out of retention's subspace. Tag 21 fixes the bits of private texts.
    const bool few = run_spec_frozen(spec) && !spec->retention.general && !spec->own_text[0] && spec->member_count > 1;
    if (few && spec->hyper.bits > LINE_FEW_BITS) spec->hyper.bits = LINE_FEW_BITS;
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

// ---- steps of a round ----

uint32_t line_wanted(const struct manifest *m, const struct run_spec *spec)
{
    const uint32_t least = spec->hyper.inner_steps;
    if (!spec->steps_most || !m->step_us) return least;
    const uint64_t steps = ((LINE_SHARE - 1) * 1000 * (uint64_t)m->send_ms + m->step_us - 1) / m->step_us;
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

// 0: there is nobody to send to, or no line is measured.
static uint64_t sending_ms(const struct pace_reports *reports, const struct run_spec *spec,
                           const struct manifest *opened)
{
    uint64_t slowest = 0, summing = 0, members = 0;
    for (uint32_t i = 0; i < opened->member_count; i++) {
        const struct run_member *m = &opened->members[i];
        if (!(reports->reported >> m->slot & 1)) continue;
        const uint64_t rate = pace_rate(reports->codes[m->slot]);
        members++;
        if (rate && (!slowest || rate < slowest)) slowest = rate;
        if (m->dialable) summing += rate;
    }
    if (members < 2 || !slowest) return 0;
    if (spec->fault_model == LEDGER_BYZANTINE) return members * update_bytes(spec) / slowest;
    const uint64_t result = result_bytes(spec, total_weight(reports, spec, opened));
    // Where no member is marked, all sum.
    return update_bytes(spec) / slowest + (members - 1) * result / (summing ? summing : members * slowest);
}

static float middle_rate(const struct run_spec *spec, struct round_steps steps)
{
    return schedule_rate(&spec->hyper, steps.first + steps.count / 2, steps.total);
}

void line_next(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
               struct manifest *next)
{
    if (!spec->steps_most) return;
    if (spec->program.trains) {
        program_deal_next(reports, spec, opened, next);
        return;
    }
    const struct round_steps before = manifest_steps(opened, spec);
    next->first_step = opened->first_step + before.count;
    next->send_ms = (uint32_t)between(0, sending_ms(reports, spec, opened), UINT32_MAX);
    next->step_us = (uint32_t)between(1, pace_median_us(reports, spec) / before.count, UINT32_MAX);
    const struct round_steps after = manifest_steps(next, spec);
    compress_follow_steps((struct compress_round){before.count, middle_rate(spec, before)},
                          (struct compress_round){after.count, middle_rate(spec, after)}, next->exponents,
                          next->tensors);
}
