#include "llm/node/train/plan_reading.h"

#include "core/json_values.h"
#include "llm/record/run_plan.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/node/train/train_data.h"

static json_t *seed_json(uint32_t off)
{
    static const char *const names[SEED_OFF_KINDS] = {"lesson", "general", "packing",    "lesson-q8",
                                                      "timing", "fields",  "repro-int8", "muon"};
    json_t *list = json_array();
    for (uint32_t i = 0; i < SEED_OFF_KINDS; i++)
        if (off >> i & 1) json_array_append_new(list, json_string(names[i]));
    return list;
}

void plan_reading_add(json_t *fields, const struct train_plan *plan, const struct run_spec *spec,
                      const struct dataset *data, uint64_t lesson_tokens, double expected_s)
{
    const double context = spec_model(spec)->context, readers = spec->own_text[0] ? 1 : spec->member_count;
    const uint64_t known =
        spec_shards(spec)->count ? spec_shards(spec)->bytes / data_token_size(spec_model(spec)) : lesson_tokens;
    const double once = known ? (double)known : (double)data_windows(data, spec_model(spec)) * context;
    double read = (double)spec->rounds * spec->hyper.inner_steps * (double)run_spec_weight(spec) * readers;
    if (spec_retention(spec)->general) read -= read / spec_retention(spec)->period;
    if (spec->epochs.count) read = once * spec->epochs.count;
    json_object_set_new(fields, "epochs", spec->epochs.count ? json_integer(spec->epochs.count) : json_null());
    json_object_set_new(fields, "profile", json_string(hip_profile_name(spec_profile(spec))));
    json_object_set_new(fields, "blank", json_boolean(model_spec_of(spec)->is_blank));
    run_plan_add_data(fields, spec);
    json_object_set_new(fields, "packed", json_boolean(data_packed(data, spec_model(spec))));
    json_object_set_new(fields, "read_tokens", json_integer((json_int_t)read));
    json_object_set_new(fields, "read_share", json_number(read / once));
    json_object_set_new(fields, "epoch_s", json_number(expected_s * once / read));
    json_object_set_new(fields, "seed_turned_off", seed_json(plan->seed_off));
}

void plan_reading_add_rows(json_t *fields, const struct train_data *data)
{
    const struct corpus_lengths *l = &data->lengths;
    json_t *rows = l->longer
                       ? json_pack("{s:I, s:I, s:I, s:I}", "count", (json_int_t)l->longer, "rows", (json_int_t)l->rows,
                                   "context", (json_int_t)l->window - 1, "longest", (json_int_t)l->longest - 1)
                       : json_null();
    json_object_set_new(fields, "long_rows", rows);
    json_object_set_new(fields, "labels", json_boolean(data->labels));
}
