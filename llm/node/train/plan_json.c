#include "llm/node/train/plan_json.h"

#include <sys/param.h>

#include "core/json_values.h"
#include "runs/peer.h"
#include "runs/train/line.h"
#include "runs/train/wire_limit.h"
#include "llm/model/subspace.h"
#include "llm/model/trainer.h"
#include "node/control/names.h"
#include "llm/node/models/runs.h"
#include "llm/node/models/held_out.h"
#include "llm/node/train/run_json.h"

static uint64_t memory_of(const struct run_spec *spec)
{
    if (run_spec_is_large(spec)) return work_whole_memory(spec_model(spec), spec_profile(spec));
    return trainer_memory(spec_model(spec), spec_profile(spec)) +
           subspace_memory(spec_model(spec), spec_retention(spec)->directions) + 6 * spec->elements * sizeof(float);
}

json_t *plan_line_json(const struct run_spec *spec)
{
    if (!spec->steps_most) return json_null();
    return json_pack("{s:i, s:i, s:I}", "steps_most", (int)spec->steps_most, "bits", (int)spec->hyper.bits,
                     "round_bytes", (json_int_t)line_sent(spec, spec->member_count));
}

json_t *plan_sparse_json(const struct run_spec *spec)
{
    if (!spec->may_be_sparse || spec->member_count > LINE_SPARSE_MEMBERS) return json_null();
    return json_integer((json_int_t)line_sent_sparse(spec, spec->member_count));
}

json_t *plan_places_json(const struct run_spec *spec)
{
    const uint32_t places = wire_limit_places(spec, spec->member_count);
    return places < run_spec_places(spec) ? json_integer(places) : json_null();
}

json_t *plan_json(const struct local_run *run)
{
    const struct run_spec *spec = &run->spec;
    const struct dataset *data = &run->text.data;
    const uint32_t token = data_token_size(spec_model(spec));
    const uint64_t size = spec_shards(spec)->count ? spec_shards(spec)->bytes : data->train_size;
    const uint64_t held = MIN(data->held_out_size, spec_shards(spec)->count ? DATA_SHARDS_HELD_OUT : UINT64_MAX);
    const bool lies = spec->fault_model == LEDGER_BYZANTINE;
    return json_pack(
        "{s:{s:o, s:o, s:o, s:s, s:I, s:I, s:s, s:I, s:I, s:i, s:i, s:i, s:o, s:o, s:o, s:o, s:o, s:I, s:I, s:i, s:o, "
        "s:b, s:b}}",
        "plan", "run", hash_is_zero(&run->id) ? json_null() : json_hash(&run->id), "data",
        hash_is_zero(&spec->dataset) ? json_null() : json_hash(&spec->dataset), "private",
        spec->own_text[0] ? json_string(spec->own_text) : json_null(), "data_name", run->data_name, "bytes",
        (json_int_t)size, "held_out_bytes", (json_int_t)held, "model", spec_model(spec)->name, "parameters",
        (json_int_t)tensors_parameters(spec_model(spec)), "memory_bytes", (json_int_t)memory_of(spec), "rounds",
        (int)spec->rounds, "inner_steps", (int)spec->hyper.inner_steps, "peers", (int)spec->member_count, "baselines",
        baselines_json(run), "left_out", json_null(), "older", json_null(), "time_s",
        spec->time_ms ? json_number((double)spec->time_ms / 1000) : json_null(), "base",
        spec->has_base ? json_hash(&spec->base) : json_null(), "tokens", (json_int_t)(size / token), "held_out_tokens",
        (json_int_t)(held / token), "may_lie", (int)ledger_liars(spec->fault_model, spec->member_count), "sent_bytes",
        lies ? json_integer((json_int_t)line_sent(spec, spec->member_count)) : json_null(), "adapter",
        spec_model(spec)->adapter.rank > 0, "retention", spec_retention(spec)->general > 0);
}
