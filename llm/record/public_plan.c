#include "llm/record/public_plan.h"

#include <sys/param.h>

#include "core/json_values.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/subspace.h"
#include "llm/model/trainer.h"
#include "llm/record/public_step.h"
#include "llm/record/run_plan.h"
#include "runs/train/public/public_state.h"
#include "runs/train/update/schedule.h"

uint64_t public_model_bytes(const struct run_spec *training)
{
    return training->elements * sizeof(float) * (training->hyper.outer_momentum > 0 ? 2 : 1);
}

uint64_t public_memory_bytes(const struct run_spec *training, bool is_steward)
{
    const struct model_config *model = spec_model(training);
    const uint64_t trainer =
        trainer_memory(model, spec_profile(training)) + subspace_memory(model, spec_retention(training)->directions);
    // An update and a step have one byte a parameter. A steward also has a second model, and a sum of two bytes.
    const uint64_t guest = trainer + public_model_bytes(training) + 2 * training->elements;
    return is_steward ? guest + public_model_bytes(training) + 2 * training->elements : guest;
}

// A new model is written before the old one is deleted. Two updates and two steps lie beside them.
uint64_t public_disk_bytes(const struct run_spec *training)
{
    const uint64_t shards = spec_shards(training)->count ? data_shards_kept_bytes(spec_shards(training)) : 0;
    return 2 * public_model_bytes(training) + 4 * training->elements + shards;
}

bool public_measures_after(const struct run_spec *training, uint32_t rounds, uint32_t trained)
{
    return training->val_every && (trained % training->val_every == 0 || trained == rounds);
}

// Each steward fetches each of the guests' updates from one of its copies, and each guest the step and shards.
static json_t *round_bytes_json(const struct public_spec *spec, uint32_t honest, uint32_t units)
{
    const uint64_t update = tensors_parameters(spec_model(&spec->training)), updates = (units - 1) * update;
    const uint64_t step = public_step_size(&spec->training) + data_shards_round_bytes(spec_shards(&spec->training));
    const uint64_t stewards = spec->stewards.count;
    return json_pack("{s:I, s:I, s:I, s:I, s:I}", "guest_receives", (json_int_t)step, "guest_sends",
                     (json_int_t)(honest ? stewards * updates / honest : 0), "guest_sends_most",
                     (json_int_t)(stewards * update), "steward_receives", (json_int_t)updates, "steward_sends",
                     (json_int_t)(honest * step / stewards));
}

// Two conspirators get a wrong unit in if no other vouched guest draws it. Otherwise a dispute exposes them at once.
static json_t *vouched_json(const struct public_spec *spec, uint32_t vouched, uint32_t open_units)
{
    const uint32_t units = public_vouched_units(vouched);
    if (!spec->rules || vouched < 2) return json_null();
    const double missed = 1 - 1.0 / (PUBLIC_SAMPLE_ROUNDS * (units - 1));
    return json_pack("{s:i, s:i, s:b, s:f, s:f}", "owners", (int)vouched, "units", (int)units, "alone",
                     units > open_units, "pair_chance", public_pair_chance(vouched), "sample_chance",
                     1 - schedule_power(missed, public_quorum(&spec->stewards)));
}

json_t *public_unchecked_json(const struct public_manifest *m)
{
    char id[9];
    if (!m->unchecked) return json_null();
    hex_encode(id, m->run.bytes, 4);
    json_t *message = json_sprintf("run %s may hold wrong work from round %llu on: a summed unit rests on excluded "
                                   "guests alone",
                                   id, (unsigned long long)m->unchecked);
    return json_pack("{s:I, s:o, s:I, s:s, s:I, s:o, s:s}", "first_round", (json_int_t)m->unchecked, "run",
                     json_hash(&m->run), "round", (json_int_t)m->unchecked, "cause", "unchecked", "clean_round",
                     (json_int_t)m->unchecked - 1, "message", message, "remedy",
                     "wait until the stewards have replayed it; the run goes back by itself if it is wrong");
}

json_t *public_plan_json(const struct public_spec *spec, const struct public_manifest *head, uint32_t vouched)
{
    const struct run_spec *t = &spec->training;
    const uint32_t honest = head ? head->honest : spec->honest;
    const uint32_t rounds = public_rounds(spec, head);
    const uint32_t units = public_units(spec, rounds, honest);
    const double chance = public_wrong_chance(units, honest);
    const double deadline_s = public_deadline_ms(spec, head) / 1000.0;
    json_t *o = json_pack("{s:s, s:I, s:i, s:i, s:I, s:i, s:i, s:i, s:I}", "model", spec_model(t)->name, "parameters",
                          (json_int_t)tensors_parameters(spec_model(t)), "rounds", (int)rounds, "inner_steps",
                          (int)t->hyper.inner_steps, "unit_tokens", (json_int_t)public_unit_tokens(spec), "stewards",
                          (int)spec->stewards.count, "honest", (int)honest, "units", (int)units, "model_bytes",
                          (json_int_t)public_model_bytes(t));
    enum hip_profile profile;
    const bool is_known = hip_profile_of(&t->kernel_spec, &profile);
    json_object_set_new(o, "profile", is_known ? json_string(hip_profile_name(profile)) : json_null());
    json_object_set_new(o, "wrong_chance", json_number(chance < 1 ? chance : 1));
    json_object_set_new(o, "wrong_units", json_number(chance * rounds));
    json_object_set_new(o, "round_bytes",
                        round_bytes_json(spec, MAX(honest, vouched), MAX(units, public_vouched_units(vouched))));
    json_object_set_new(o, "vouched", vouched_json(spec, vouched, units));
    json_object_set_new(o, "data", hash_is_zero(&t->dataset) ? json_null() : json_hash(&t->dataset));
    run_plan_add_data(o, t);
    json_object_set_new(o, "guest_memory_bytes", json_integer((json_int_t)public_memory_bytes(t, false)));
    json_object_set_new(o, "steward_memory_bytes", json_integer((json_int_t)public_memory_bytes(t, true)));
    json_object_set_new(o, "deadline_s", json_number(deadline_s));
    json_object_set_new(o, "round_most_s", json_number(deadline_s + ((double)spec->open_ms + spec->deliver_ms) / 1000));
    return o;
}
