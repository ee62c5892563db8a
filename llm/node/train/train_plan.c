#include "llm/node/train/train_plan.h"

#include <math.h>
#include <string.h>

#include "core/defaults.h"
#include "llm/hip/device.h"
#include "llm/jobs/train/budget.h"
#include "runs/train/line.h"
#include "runs/train/update/schedule.h"
#include "llm/node/train/lesson/lesson_length.h"
#include "llm/node/train/train_data.h"

enum { VAL_EVERY_DEFAULT = 10, BASE_VAL_EVERY = 2 };

struct planning {
    struct train_plan *plan;
    const struct train_request *r;
    struct run_spec *spec;
};

static bool trains_adapter(const struct run_spec *spec)
{
    return spec->has_base && !run_spec_whole(spec);
}

static bool outer_given(const struct train_request *r)
{
    return train_given(r->outer_rate) || train_given(r->outer_momentum);
}

bool train_plan_has_muon(const struct train_request *r, const struct run_spec *spec)
{
    if (run_spec_pretrained(spec) || spec_profile(spec) != HIP_PROFILE_REPRO_INT8) return false;
    return r->optimizer ? strcmp(r->optimizer, "muon") == 0 : !r->old_method;
}

struct hyper_parameters train_plan_hyper(const struct train_request *r, const struct run_spec *spec, bool brief)
{
    if (train_plan_has_muon(r, spec)) return hyper_of_muon(spec_model(spec));
    if (!run_spec_pretrained(spec)) return hyper_defaults();
    struct hyper_parameters h = hyper_of_adapter();
    h.inner_steps = DEFAULT_TUNING_STEPS;
    if (run_spec_whole(spec)) {
        h.inner_rate = (float)DEFAULT_FULL_RATE;
    } else if (brief && !r->old_method) {
        h.inner_steps = spec->member_count > 1 ? LESSON_STEPS : LESSON_STEPS_ALONE;
        h.inner_rate = (float)DEFAULT_LESSON_RATE;
    }
    if (train_given(r->epochs)) h.inner_steps = spec->member_count > 1 ? LESSON_STEPS : LESSON_STEPS_ALONE;
    return h;
}

static enum core_err no_plan(const struct planning *p, enum core_err err, const char *why, const char *remedy)
{
    p->plan->why = why;
    p->plan->remedy = remedy;
    return err;
}

// With --seed alone, a run has the parameters that it had in every release.
enum hip_profile train_plan_profile(const struct train_request *r, const struct run_spec *spec)
{
    if (r->old_method) return HIP_PROFILE_REPRO_FP32;
    return trains_adapter(spec) ? HIP_PROFILE_LESSON_Q8 : HIP_PROFILE_REPRO_INT8;
}

static enum core_err plan_profile(const struct planning *p)
{
    struct run_spec *spec = p->spec;
    if (!p->r->profile) {
        if (p->r->old_method) p->plan->seed_off |= trains_adapter(spec) ? SEED_OFF_PROFILE : SEED_OFF_INT8;
        spec->kernel_spec = hip_spec_hash(train_plan_profile(p->r, spec));
    }
    if (spec_profile(spec) != HIP_PROFILE_LESSON_Q8 || trains_adapter(spec)) return CORE_ERR_OK;
    return no_plan(p, CORE_ERR_USAGE, "lesson-q8 is only for adapters of a pretrained model", "leave --profile out");
}

static enum core_err plan_audits(const struct planning *p)
{
    struct run_spec *spec = p->spec;
    enum hip_profile profile;
    const double percent = train_number(p->r->audits, 0);
    const bool replays =
        run_spec_replays(spec) && hip_profile_of(&spec->kernel_spec, &profile) && hip_profile_replays(profile);
    if (percent < 0 || percent > 100)
        return no_plan(p, CORE_ERR_USAGE, "--audits must be 0 to 100 percent", "correct --audits");
    if (percent > 0 && !replays)
        return no_plan(p, CORE_ERR_UNSUPPORTED, "audits need reproducible work: no private text, no fast-bf16",
                       "leave --audits out");
    const uint32_t rate = train_given(p->r->audits) ? (uint32_t)(percent * RUN_AUDIT_UNIT / 100)
                          : p->r->seed_given        ? 0
                                                    : RUN_AUDIT_RATE;
    if (replays && rate) spec->audit_rate = rate;
    spec->judged_by_voters = spec->audits_each_trainer = spec->audit_rate > 0;
    return CORE_ERR_OK;
}

static struct budget most_measures(const struct run_spec *spec)
{
    return spec->has_base ? (struct budget){TRAIN_BASE_VAL_WINDOWS, BASE_VAL_EVERY}
                          : (struct budget){RUN_VAL_WINDOWS, VAL_EVERY_DEFAULT};
}

// The epochs are divided among the members, so n of them take an n-th of one's steps. The mean of their updates has
// less noise than one update, and momentum carries it further: sqrt(n) times as far, but at most twice, since beyond
// that the step overshoots where a round's steps have already converged. One member's update is taken as it is.
static void plan_epochs_outer(struct run_spec *spec)
{
    spec->hyper.outer_rate = 1;
    spec->hyper.outer_momentum = 1 - 1 / sqrtf((float)(spec->member_count < 4 ? spec->member_count : 4));
}

static void plan_outer(const struct train_request *r, struct run_spec *spec)
{
    if (train_plan_has_muon(r, spec))
        hyper_outer_of_muon(&spec->hyper, spec->member_count);
    else if (spec->epochs.count)
        plan_epochs_outer(spec);
    else
        hyper_outer_carries(&spec->hyper);
}

static void plan_rounds(const struct planning *p, struct budget most)
{
    const struct train_request *r = p->r;
    struct run_spec *spec = p->spec;
    spec->hyper.carry_state = false;
    spec->hyper.residual_decay = 0;
    // The mesh's own momentum, which all members have, replaces the effect of inner moments.
    if (!outer_given(r)) plan_outer(r, spec);
    spec->ramp = schedule_ramp_steps(spec->hyper.inner_steps);
    // The held-out loss is measured as often as a tenth of the time allows.
    const struct budget looks = budget_plan(spec, p->plan->asks, most);
    spec->val_windows = p->plan->windows ? p->plan->windows : looks.windows;
    spec->val_every = train_count(r->val_every, looks.every);
    // If most tokens of a text don't count for training, as with letters and their answers, most windows would have
    // nothing to train on.
    spec->by_learned = run_spec_pretrained(spec);
    // Batch sizes by speed pay off only for pretrained models. Passes with more windows than a batch must end at chunks
    // of the numerics, which other context lengths reach only with many windows.
    const uint32_t context = spec_model(spec)->context, windows = PACE_TIMES * spec_model(spec)->batch;
    if (spec->has_base && !r->seed_given && !(context & (context - 1)))
        spec->windows_most = windows < RUN_WINDOWS_MAX ? windows : RUN_WINDOWS_MAX;
    spec->hurries = !r->seed_given;
    p->plan->follows_line = spec->hurries && !train_given(r->rounds) && !train_given(r->inner_steps);
    // If members may lie, no member decides alone.
    spec->yields = spec->fault_model == LEDGER_TRUSTED;
}

enum core_err train_plan_make(struct train_plan *plan, const struct train_request *r, bool has_file,
                              struct run_spec *spec)
{
    const struct planning p = {plan, r, spec};
    const struct budget most = most_measures(spec);
    const bool own_length = !train_given(r->rounds) && !train_given(r->for_s) && !spec->epochs.count;
    // Each member makes the tokens of its private text again whenever it needs them, always by the same rule.
    const bool lesson = !r->old_method && !spec->own_text[0] && !model_spec_of(spec)->is_blank;
    const bool general = !spec->own_text[0] && run_spec_pretrained(spec) && has_file && !r->no_general;
    const uint32_t windows = train_count(r->val_windows, 0);
    *plan = (struct train_plan){.lesson = lesson,
                                .retains = lesson_retention_possible(spec) && !spec->epochs.count,
                                .asks_general = lesson && general,
                                .asks = json_array_size(r->ask) > 0,
                                .own_measures = !train_given(r->val_every),
                                .windows = windows < RUN_VAL_WINDOWS ? windows : RUN_VAL_WINDOWS,
                                .may_shard = !r->old_method && !spec->epochs.count,
                                .packs = run_spec_pretrained(spec) && (!r->old_method || spec->epochs.count),
                                .own_length = own_length,
                                .ends_early = own_length && !r->seed_given,
                                .given = {.rate = train_given(r->inner_rate), .outer = outer_given(r)}};
    if (r->seed_given) plan->seed_off = SEED_OFF_TIMING | (general && !lesson ? SEED_OFF_GENERAL : 0);
    if (r->old_method && !run_spec_pretrained(spec) && !r->optimizer) plan->seed_off |= SEED_OFF_MUON;
    if (r->old_fields) plan->seed_off |= SEED_OFF_FIELDS;
    if (run_spec_pretrained(spec) && !plan->packs) plan->seed_off |= SEED_OFF_PACKING;
    if (r->old_method && run_spec_pretrained(spec) && !spec->own_text[0]) plan->seed_off |= SEED_OFF_LESSON;
    if (spec->epochs.count && spec->own_text[0])
        return no_plan(&p, CORE_ERR_USAGE,
                       "--epochs needs one text that the members share, and private texts differ in length",
                       "give --rounds or --for");
    if (!plan->retains || r->data) *spec_retention(spec) = (struct retention){0};
    spec->level = LEVEL_NOW;
    spec->by_learned = spec->hurries = spec->yields = false;
    spec->audit_rate = spec->windows_most = spec->steps_most = 0;
    spec->may_be_sparse = false;
    spec->val_every = train_count(r->val_every, most.every);
    const enum core_err err = plan_profile(&p);
    if (err) return err;
    plan_rounds(&p, most);
    return plan_audits(&p);
}

static enum core_err fit_epochs(const struct train_plan *plan, uint64_t windows, struct run_spec *spec)
{
    const uint64_t all = windows * spec->epochs.count;
    const uint64_t each = (uint64_t)spec->member_count * spec_model(spec)->batch * spec->hyper.inner_steps;
    if (all > UINT32_MAX || all / each >= RUN_ROUNDS_MAX) return CORE_ERR_LIMIT;
    spec->epochs.windows = (uint32_t)windows;
    spec->rounds = (uint32_t)((all + each - 1) / each);
    const struct budget looks = budget_plan(spec, plan->asks, most_measures(spec));
    if (!plan->windows) spec->val_windows = looks.windows;
    if (plan->own_measures && spec->val_every) spec->val_every = looks.every;
    return CORE_ERR_OK;
}

enum core_err train_plan_fit(struct train_plan *plan, const struct train_data *text, uint64_t budget,
                             struct run_spec *spec)
{
    const struct dataset *data = &text->text.data;
    // Other members' private texts may have conversations, whatever this one has.
    if (!spec->own_text[0]) spec->packed = data_packed(data, spec_model(spec));
    if (!text->brief || text->lesson_parts.bytes) plan->seed_off &= ~(uint32_t)SEED_OFF_LESSON;
    if (!text->talks || text->brief) plan->seed_off &= ~(uint32_t)SEED_OFF_PACKING;
    lesson_retention_settle(spec, data, plan->given, budget);
    if (spec_shards(spec)->count) {
        const uint64_t readers = plan->readers ? plan->readers : spec->member_count;
        spec->by_learned = false;
        data_shards_plan(spec_shards(spec),
                         readers * spec->hyper.inner_steps * run_spec_weight(spec) * data_token_size(spec_model(spec)));
    }
    if (spec->epochs.count) return fit_epochs(plan, data_windows(data, spec_model(spec)), spec);
    if (!plan->own_length || !text->lesson_parts.bytes) return CORE_ERR_OK;
    const struct lesson_size size = {.tokens = text->epoch_tokens,
                                     .wordings = text->lesson_parts.wordings,
                                     .members = spec->member_count ? spec->member_count : 1,
                                     .step = run_spec_weight(spec),
                                     .steps = spec->hyper.inner_steps,
                                     .retains = spec_retention(spec)->general > 0};
    spec->rounds = lesson_length_rounds(&size);
    return CORE_ERR_OK;
}
