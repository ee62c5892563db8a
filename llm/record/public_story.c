#include "llm/record/public_story.h"

#include <stdlib.h>

#include "core/json_values.h"
#include "llm/hip/device.h"
#include "llm/record/public_plan.h"
#include "llm/record/story.h"

static json_t *steward_json(const struct public_reader *r, const struct core_id *id)
{
    return json_pack("{s:o, s:s?}", "id", json_id(id), "name", public_reader_steward_name(r, id));
}

static json_t *loss_json(double loss)
{
    return loss > 0 ? json_number(loss) : json_null();
}

// Takes `remedy`.
static json_t *wrong_work_json(const char *run, uint64_t round, const char *cause, const char *finding, json_t *remedy)
{
    json_t *message = json_sprintf("run %.8s holds wrong work from round %llu on: a unit of it was summed, but %s", run,
                                   (unsigned long long)round, finding);
    return json_pack("{s:I, s:s, s:I, s:s, s:o, s:o}", "first_round", (json_int_t)round, "run", run, "round",
                     (json_int_t)round, "cause", cause, "message", message, "remedy", remedy);
}

json_t *public_story_wrong_work(const struct public_reader *r)
{
    char run[2 * CORE_HASH_SIZE + 1];
    const unsigned long long round = r->head.wrong_round + 1;
    hex_encode(run, r->run.bytes, sizeof r->run.bytes);
    if (r->head.wrong_round == PUBLIC_NO_ROUND) return public_unchecked_json(&r->head);
    return wrong_work_json(run, round, "found", "the stewards' replays have proved it wrong since",
                           json_sprintf("the stewards can vote to go back to before round %llu", round));
}

json_t *public_story_wrong_replay(const struct public_reader *r, uint64_t round, uint32_t unit)
{
    char run[2 * CORE_HASH_SIZE + 1];
    hex_encode(run, r->run.bytes, sizeof r->run.bytes);
    json_t *remedy = json_sprintf("tell the stewards, who check it by 'mycel runs verify %.8s --round %llu --unit %u', "
                                  "and then vote to go back to before that round",
                                  run, (unsigned long long)round, unit);
    return wrong_work_json(run, round, "replayed", "its replay here gives another result", remedy);
}

static json_t *void_rounds_json(const struct public_reader *r)
{
    json_t *list = json_array(), *range = NULL;
    for (uint64_t round = 1; round <= r->head.round; round++) {
        if (!r->summaries[round].is_void) {
            range = NULL;
            continue;
        }
        if (!range) json_array_append_new(list, range = json_pack("[I, I]", (json_int_t)round, (json_int_t)round));
        json_integer_set(json_array_get(range, 1), (json_int_t)round);
    }
    return list;
}

static void add_settings(const struct public_reader *r, json_t *o)
{
    const struct run_spec *s = &r->spec.training;
    enum hip_profile profile;
    const bool is_known = hip_profile_of(&s->kernel_spec, &profile);
    json_object_set_new(o, "mesh", json_hash(&r->record->charter.id));
    json_object_set_new(o, "mesh_name", json_string(r->record->charter.name));
    json_object_set_new(o, "made", json_time(s->created_ms / 1000));
    json_object_set_new(o, "maker", steward_json(r, &s->creator));
    json_object_set_new(o, "signer", steward_json(r, &r->record->signer));
    json_object_set_new(o, "model", json_string(spec_model(s)->name));
    json_object_set_new(o, "base", s->has_base ? json_hash(&s->base) : json_null());
    json_object_set_new(o, "dataset", json_hash(&s->dataset));
    json_object_set_new(o, "claims", record_claims_json(&s->claims));
    json_object_set_new(o, "profile", is_known ? json_string(hip_profile_name(profile)) : json_null());
    json_object_set_new(o, "plan", public_plan_json(&r->spec, &r->head, r->head.vouched));
}

static void add_results(const struct public_reader *r, json_t *o)
{
    const struct public_manifest *m = &r->head;
    double loss = 0, held_out_loss = 0;
    uint64_t full_rounds = 0;
    uint32_t contributors = 0;
    for (const struct public_summary *s = r->summaries + 1; s <= r->summaries + m->round; s++) {
        if (s->is_void) continue;
        if (s->loss > 0) loss = s->loss;
        if (s->held_out_loss > 0) held_out_loss = s->held_out_loss;
        full_rounds += s->has_step && s[-1].is_full;
    }
    for (uint32_t i = 0; i < r->credit.guest_count; i++) contributors += r->credit.guests[i].results > 0;
    json_object_set_new(o, "params", json_hash(&m->model.params));
    json_object_set_new(o, "units", json_integer((json_int_t)m->model.units));
    json_object_set_new(o, "tokens", json_integer((json_int_t)(m->model.units * public_unit_tokens(&r->spec))));
    json_object_set_new(o, "loss", loss_json(loss));
    json_object_set_new(o, "val_loss", loss_json(held_out_loss));
    json_object_set_new(o, "guests", json_integer(m->guests));
    json_object_set_new(o, "is_full", json_boolean(m->guests >= PUBLIC_PLACES));
    json_object_set_new(o, "full_rounds", json_integer((json_int_t)full_rounds));
    json_object_set_new(o, "contributors", json_integer(contributors));
    json_object_set_new(o, "void_rounds", void_rounds_json(r));
    json_object_set_new(o, "wrong_work", public_story_wrong_work(r));
}

json_t *public_story(const struct public_reader *r)
{
    const struct public_manifest *m = &r->head;
    const json_int_t height = (json_int_t)public_height(m->round, PUBLIC_MANIFEST);
    char log[RECORD_LOG_NAME];
    record_log_name(&r->run, log);
    json_t *o =
        json_pack("{s:o, s:o, s:b, s:s, s:I, s:I, s:s, s:s?, s:I, s:I, s:I}", "run", json_hash(&r->run), "name",
                  json_path(r->spec.training.name), "public", true, "log", log, "entries", height + 1, "height", height,
                  "stage", public_stage_name(m->stage), "ending",
                  m->stage == PUBLIC_TRAINING ? NULL : public_ending_name(m->ending), "round", (json_int_t)m->round,
                  "trained", (json_int_t)m->model.trained, "rounds", (json_int_t)public_rounds(&r->spec, m));
    json_t *stewards = json_array();
    for (uint32_t i = 0; i < m->stewards.count; i++)
        json_array_append_new(stewards, steward_json(r, &m->stewards.ids[i]));
    json_object_set_new(o, "stewards", stewards);
    add_settings(r, o);
    add_results(r, o);
    return o;
}

static json_t *units_json(uint64_t set)
{
    json_t *list = json_array();
    for (uint32_t unit = 0; unit < PUBLIC_UNITS_MAX; unit++)
        if (set >> unit & 1) json_array_append_new(list, json_integer(unit));
    return list;
}

static json_t *verdict_json(const struct public_reader *r, const struct public_verdict *v, uint64_t judged)
{
    struct public_manifest closer = {0};
    if (v->round < r->head.round) public_reader_manifest(r, v->round + 1, &closer);
    const bool was_counted = closer.counted >> v->unit & 1;
    const char *finding = "not_counted";
    if (was_counted) finding = public_result_equal(&closer.results[v->unit], &v->result) ? "upheld" : "overturned";
    return json_pack("{s:I, s:i, s:I, s:o, s:s}", "round", (json_int_t)v->round + 1, "unit", (int)v->unit, "judged",
                     (json_int_t)judged, "update", json_hash(&v->result.update), "finding", finding);
}

void public_story_add_history(const struct public_reader *r, json_t *story)
{
    json_t *history = json_array(), *verdicts = json_array(), *exclusions = json_array();
    for (uint64_t round = 1; round <= r->head.round; round++) {
        const struct public_summary *s = &r->summaries[round];
        struct public_manifest m;
        public_reader_manifest(r, round, &m);
        json_array_append_new(history,
                              json_pack("{s:I, s:o, s:o, s:o, s:o, s:o, s:o, s:i, s:b}", "round", (json_int_t)round,
                                        "time", json_time(m.time_ms / 1000), "params", json_hash(&m.model.params),
                                        "loss", loss_json(s->loss), "val_loss", loss_json(s->held_out_loss), "counted",
                                        units_json(m.counted), "disputed", units_json(m.disputed), "delivered",
                                        (int)m.delivered, "void", s->is_void));
        for (uint32_t i = 0; i < m.verdict_count; i++)
            json_array_append_new(verdicts, verdict_json(r, &m.verdicts[i], round));
    }
    for (uint32_t i = 0; i < r->credit.exclusion_count; i++) {
        const struct public_exclusion *e = &r->credit.exclusions[i];
        const struct public_contributor *guest = &r->credit.guests[e->guest];
        json_array_append_new(exclusions, json_pack("{s:o, s:s?, s:I, s:i}", "id", json_id(&guest->id), "name",
                                                    guest->name[0] ? guest->name : NULL, "round",
                                                    (json_int_t)e->round + 1, "unit", (int)e->unit));
    }
    json_object_set_new(story, "history", history);
    json_object_set_new(story, "verdicts", verdicts);
    json_object_set_new(story, "exclusions", exclusions);
}

json_t *public_story_contributors(const struct public_reader *r, uint32_t most)
{
    uint32_t count;
    const struct public_contributor **ranking = public_credit_ranking(&r->credit, &count);
    json_t *list = ranking ? json_array() : NULL;
    for (uint32_t i = 0; i < count && i < most; i++) {
        const struct public_contributor *c = ranking[i];
        json_array_append_new(list, json_pack("{s:o, s:s, s:I, s:I, s:b}", "id", json_id(&c->id), "name", c->name,
                                              "units", (json_int_t)c->results, "tokens", (json_int_t)c->tokens,
                                              "excluded", c->was_excluded));
    }
    free(ranking);
    return list;
}
