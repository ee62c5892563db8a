#include "llm/record/run_plan.h"

#include "core/json_values.h"
#include "llm/jobs/train/model_spec.h"

static json_t *shards_json(const struct data_shards *shards)
{
    if (!shards->count) return json_null();
    return json_pack("{s:i, s:I, s:i, s:I}", "count", (int)shards->count, "bytes", (json_int_t)shards->bytes, "a_round",
                     (int)shards->width, "kept_bytes", (json_int_t)data_shards_kept_bytes(shards));
}

static json_t *parent_json(const struct run_spec *spec)
{
    if (!spec->continues) return json_null();
    return json_pack("{s:o, s:I, s:o}", "run", json_hash(&spec->from), "round",
                     (json_int_t)(spec->from_round & INT64_MAX), "params_hash", json_hash(&spec->params));
}

void run_plan_add_data(json_t *plan, const struct run_spec *spec)
{
    const struct run_claims *claims = &spec->claims;
    json_object_set_new(plan, "source", claims->source[0] ? json_path(claims->source) : json_null());
    json_object_set_new(plan, "licence", claims->licence[0] ? json_path(claims->licence) : json_null());
    json_object_set_new(plan, "shards", shards_json(spec_shards(spec)));
    json_object_set_new(plan, "optimizer", json_string(spec->hyper.muon_factor > 0 ? "muon" : "adamw"));
    json_object_set_new(plan, "continues", parent_json(spec));
}
