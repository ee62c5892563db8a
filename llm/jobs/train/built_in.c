// The built-in trainer's table (runs/train/trainer.h), with its updates and its dealing. All members take the same
// steps, and a faster one reads more windows in each (runs/train/pace.h).
#include "llm/jobs/train/built_in.h"

#include "llm/model/tensors.h"
#include "runs/train/epochs.h"
#include "runs/train/update/schedule.h"

// ---- updates: the model's tensors alone, at the manifest's scales ----

static bool has_sizes(const struct run_spec *spec)
{
    return spec->elements == tensors_elements(spec_model(spec)) && spec->tensors == tensors_count(spec_model(spec));
}

static uint64_t exact_elements(const struct run_spec *spec)
{
    (void)spec;
    return 0;
}

static uint64_t tensor_elements(const struct run_spec *spec, uint32_t tensor)
{
    return tensors_at(spec_model(spec), tensor).count;
}

static double stretch_of(const struct run_spec *spec, const int8_t *update, uint32_t tensor)
{
    (void)spec;
    (void)update;
    (void)tensor;
    return 1;
}

static uint32_t prefix_elements(const struct run_spec *spec)
{
    (void)spec;
    return 0;
}

static enum core_err sum_shard(const struct run_spec *spec, const struct work_reduce *work,
                               const struct sum_input *inputs, uint8_t *out)
{
    (void)spec;
    return work_reduce_compute(work, inputs, work->count, out);
}

// ---- dealing: a position is a window ----

static uint32_t count_positions(const struct run_spec *spec)
{
    return spec->epochs.count * spec->epochs.windows;
}

static struct step_batch batch_of(const struct manifest *m, const struct run_spec *spec, uint32_t slot)
{
    return (struct step_batch){m->windows[slot] ? m->windows[slot] : spec_model(spec)->batch,
                               spec_model(spec)->context};
}

static struct round_steps steps_of(const struct manifest *m, const struct run_spec *spec)
{
    struct round_steps s = {.count = spec->hyper.inner_steps, .ramp = spec->ramp};
    if (spec->epochs.count) {
        epochs_clock(m, spec, &s.first, &s.total);
    } else if (spec->steps_most) {
        s.first = m->first_step;
        s.total = m->first_step + manifest_steps_left(m, spec);
    } else {
        s.first = m->round * s.count;
        s.total = manifest_rounds(m, spec) * s.count;
    }
    if (!spec->steps_most) return s;
    if (s.total > s.first) s.count = line_steps(m, spec, s.total - s.first);
    s.ramp = schedule_ramp_steps(s.count);
    return s;
}

// Too few positions for a whole round are divided by batch size, and without fresh members: these missed the last cut
// or begin with an audit, so the run would need another round for their shares.
static struct round_deal deal_of(const struct manifest *m, const struct run_spec *spec)
{
    const uint64_t unread = epoch_ranges_size(&m->unread), steps = steps_of(m, spec).count;
    struct round_deal d = {0};
    bool settled = false;
    for (uint32_t i = 0; i < m->member_count; i++) {
        d.capacity += steps * pace_windows(m, spec, m->members[i].slot);
        settled |= !m->members[i].fresh;
    }
    const bool without_fresh = settled && unread < d.capacity;
    for (uint32_t i = 0; i < m->member_count; i++) {
        const struct run_member *member = &m->members[i];
        d.before[i + 1] = d.before[i] + (without_fresh && member->fresh ? 0 : pace_windows(m, spec, member->slot));
    }
    const uint64_t windows = d.before[m->member_count], dealt = unread < steps * windows ? unread : steps * windows;
    for (uint32_t i = 1; i <= m->member_count; i++) d.before[i] = dealt * d.before[i] / windows;
    return d;
}

static void plan_share(const struct manifest *m, const struct run_spec *spec, uint32_t slot, struct epoch_share *share)
{
    const uint64_t size = epoch_ranges_size(&share->positions), windows = pace_windows(m, spec, slot);
    share->steps = size ? (uint32_t)((size + windows - 1) / windows) : 1;
    epochs_clock(m, spec, &share->first_step, &share->total_steps);
}

static void next_speeds(const struct pace_reports *reports, const struct run_spec *spec, const struct manifest *opened,
                        struct manifest *next)
{
    pace_next(reports, spec, spec_model(spec)->batch, opened, next);
}

// ---- commits ----

// A commit names no rows: they follow from the manifest, and a replay checks them.
static bool rows_hold(const struct manifest *m, const struct run_spec *spec, const struct commit *c)
{
    (void)m;
    (void)spec;
    (void)c;
    return true;
}

// Only audits have no steps.
static bool skipped_share(const struct manifest *m, const struct run_spec *spec, const struct commit *c)
{
    (void)m;
    (void)spec;
    (void)c;
    return false;
}

static double speed_of(const struct manifest *opened, const struct run_spec *spec, const struct commit *c)
{
    struct pace_reports own = {0};
    pace_add_report(&own, c);
    return 1000 * (double)c->weight * manifest_steps(opened, spec).count / (double)pace_median_us(&own, spec);
}

// This trainer is a part of the peer.
static bool never(const struct run *r)
{
    (void)r;
    return false;
}

const struct run_trainer built_in_trainer = {
    .repeats_bits = true,
    .needs_dataset = true,
    .counts_void_time = true,
    .sparse_gain = SPARSE_AHEAD,
    .fields = RUN_FIELD_BIT(FIELD_MODEL) | RUN_FIELD_BIT(FIELD_RETENTION) | RUN_FIELD_BIT(FIELD_PACKED) |
              RUN_FIELD_BIT(FIELD_EPOCHS) | RUN_FIELD_BIT(FIELD_MUON) | RUN_FIELD_BIT(FIELD_BLANK) |
              RUN_FIELD_BIT(FIELD_DATA_SHARDS),
    .main_field = FIELD_MODEL,
    .write_field = built_in_write_field,
    .read_field = built_in_read_field,
    .is_sound = built_in_is_sound,
    .has_sizes = has_sizes,
    .exact_elements = exact_elements,
    .tensor_elements = tensor_elements,
    .stretch = stretch_of,
    .prefix_elements = prefix_elements,
    .sum_shard = sum_shard,
    .positions = count_positions,
    .batch = batch_of,
    .steps = steps_of,
    .deal = deal_of,
    .plan_share = plan_share,
    .next_speeds = next_speeds,
    .next_times = line_next_times,
    .complete_commit = built_in_complete_commit,
    .commit_holds = built_in_commit_holds,
    .rows_hold = rows_hold,
    .skipped_share = skipped_share,
    .upload_rate = pace_rate,
    .speed = speed_of,
    .need = built_in_need,
    .advance_unit = built_in_advance_unit,
    .deadline_ms = built_in_deadline_ms,
    .is_absent = never,
    .leaves = never,
};
