// Users' programs as a trainer (runs/train/trainer.h).
#include "runs/train/epochs.h"
#include "runs/train/program/program_deal.h"
#include "runs/train/program/program_sum.h"
#include "runs/train/program/program_units.h"
#include "runs/train/program/program_update.h"
#include "runs/train/trainer.h"

// ---- updates ----

static uint64_t exact_elements(const struct run_spec *spec)
{
    return program_layout(&spec->program).tensors;
}

static uint64_t tensor_elements(const struct run_spec *spec, uint32_t tensor)
{
    return spec->program.sizes[tensor];
}

// ---- dealing: a position is a step ----

static uint32_t count_positions(const struct run_spec *spec)
{
    return spec->program.steps;
}

static struct step_batch batch_of(const struct manifest *m, const struct run_spec *spec, uint32_t slot)
{
    (void)m;
    (void)slot;
    return (struct step_batch){1, spec->program.step_rows};
}

static struct round_steps steps_of(const struct manifest *m, const struct run_spec *spec)
{
    const struct program_deal deal = program_deal(m, spec);
    const uint32_t count = deal.dealt ? deal.steps[deal.largest] : program_least_steps(spec);
    return (struct round_steps){
        .first = m->first_step, .total = spec->program.steps, .count = count, .ramp = spec->ramp};
}

static struct round_deal deal_of(const struct manifest *m, const struct run_spec *spec)
{
    const struct program_deal shares = program_deal(m, spec);
    struct round_deal d = {.capacity = shares.dealt};
    for (uint32_t i = 0; i < m->member_count; i++) d.before[i + 1] = d.before[i] + shares.steps[i];
    return d;
}

static void plan_share(const struct manifest *m, const struct run_spec *spec, uint32_t slot, struct epoch_share *share)
{
    (void)m;
    (void)spec;
    (void)slot;
    share->steps = (uint32_t)epoch_ranges_size(&share->positions);
}

static void next_times(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                       struct manifest *next)
{
    program_deal_next(reports, spec, opened, next);
    // A program's buffers travel whole, and may outweigh its parameters.
    const bool saves_bytes = line_sent_sparse(spec, opened->member_count) < line_sent(spec, opened->member_count);
    next->sparse =
        saves_bytes && line_wants_sparse(reports, spec, opened, (uint64_t)PROGRAM_STEPS_WANTED * next->step_us);
}

// ---- commits ----

static void complete_commit(const struct run *r, const struct round *round, const struct work_result *result,
                            struct commit *c)
{
    const uint64_t step_us = run_lacks_program(r) ? PROGRAM_NO_STEPS_US : result->train.step_us;
    c->bandwidth = pace_encode(run_line_class(*r->job->options->line), step_us);
    commit_set_rows_hash(c, program_rows_hash(&round->manifest, &r->spec, c->slot, commit_steps(c)));
}

static bool commit_holds(const struct run *r, const struct round *round, const struct commit *c)
{
    return program_commit_holds(&round->manifest, &r->spec, c);
}

static bool skipped_share(const struct manifest *m, const struct run_spec *spec, const struct commit *c)
{
    return !commit_rows(c) && epochs_share(m, spec, c->slot).steps > 0;
}

static double speed_of(const struct manifest *m, const struct run_spec *spec, const struct commit *c)
{
    (void)m;
    (void)spec;
    return 1000 * (double)commit_step_rows(c) / (double)pace_time(pace_time_code(c->bandwidth));
}

// Programs compute in their own processes.
static enum turn_need need_no_turn(const struct run *r)
{
    (void)r;
    return TURN_RESTS;
}

const struct run_trainer program_trainer = {
    .weighs_steps = true,
    .may_lack_loss = true,
    .sparse_gain = SPARSE_NEAREST,
    .fields = RUN_FIELD_BIT(FIELD_PROGRAM) | RUN_FIELD_BIT(FIELD_PROGRAM_RULES),
    .main_field = FIELD_PROGRAM,
    .write_field = program_write_field,
    .read_field = program_read_field,
    .is_sound = program_fits,
    .has_sizes = program_fits,
    .exact_elements = exact_elements,
    .tensor_elements = tensor_elements,
    .stretch = program_stretch,
    .prefix_elements = program_prefix_elements,
    .write_prefix = program_write_prefix,
    .sum_shard = program_sum_shard,
    .positions = count_positions,
    .batch = batch_of,
    .steps = steps_of,
    .deal = deal_of,
    .plan_share = plan_share,
    .next_speeds = program_deal_speeds,
    .next_times = next_times,
    .complete_commit = complete_commit,
    .commit_holds = commit_holds,
    .rows_hold = program_commit_holds,
    .skipped_share = skipped_share,
    .upload_rate = pace_class_rate,
    .speed = speed_of,
    .need = need_no_turn,
    .advance_unit = run_program_unit,
    .deadline_ms = run_program_deadline_ms,
    .is_absent = run_lacks_program,
    .leaves = run_program_leaves,
};
