#include "llm/node/train/train_request.h"

#include <math.h>

#include "core/defaults.h"

static const char *text_in(const json_t *json, const char *key)
{
    return json_string_value(json_object_get(json, key));
}

static double number_in(const json_t *json, const char *key)
{
    const json_t *value = json_object_get(json, key);
    return json_is_number(value) ? json_number_value(value) : NAN;
}

static bool flag_in(const json_t *json, const char *key)
{
    return json_is_true(json_object_get(json, key));
}

struct train_request train_request_of(const json_t *json)
{
    const json_t *seed = json_object_get(json, "seed");
    const json_int_t held_out_from = json_integer_value(json_object_get(json, "held_out_from"));
    return (struct train_request){
        .name = text_in(json, "name"),
        .profile = text_in(json, "profile"),
        .optimizer = text_in(json, "optimizer"),
        .dry_run = flag_in(json, "dry_run"),
        .model = text_in(json, "model"),
        .model_text = text_in(json, "model_text"),
        .from = text_in(json, "from"),
        .targets = text_in(json, "targets"),
        .data = text_in(json, "data"),
        .data_name = text_in(json, "data_name"),
        .source = text_in(json, "source"),
        .licence = text_in(json, "licence"),
        .brought_by = text_in(json, "brought_by"),
        .from_round = number_in(json, "from_round"),
        .context = number_in(json, "context"),
        .batch = number_in(json, "batch"),
        .lora = number_in(json, "lora"),
        .alpha = number_in(json, "alpha"),
        .parts = number_in(json, "parts"),
        .inner_steps = number_in(json, "inner_steps"),
        .warmup_steps = number_in(json, "warmup_steps"),
        .inner_rate = number_in(json, "inner_rate"),
        .outer_rate = number_in(json, "outer_rate"),
        .outer_momentum = number_in(json, "outer_momentum"),
        .bits = number_in(json, "bits"),
        .rounds = number_in(json, "rounds"),
        .epochs = number_in(json, "epochs"),
        .for_s = number_in(json, "for_s"),
        .deadline_s = number_in(json, "deadline_s"),
        .weight = number_in(json, "weight"),
        .val_every = number_in(json, "val_every"),
        .val_windows = number_in(json, "val_windows"),
        .audits = number_in(json, "audits"),
        .honest = number_in(json, "honest"),
        .copies = number_in(json, "copies"),
        .detach = flag_in(json, "detach"),
        .propose = flag_in(json, "propose"),
        .half = flag_in(json, "half"),
        .full = flag_in(json, "full"),
        .plain = flag_in(json, "plain"),
        .no_search = flag_in(json, "no_search"),
        .files = json_object_get(json, "files"),
        .ask = json_object_get(json, "ask"),
        .tests = json_object_get(json, "tests"),
        .no_general = json_is_false(json_object_get(json, "general")),
        .held_out_from = held_out_from > 0 ? (uint64_t)held_out_from : 0,
        .seed = json_is_integer(seed) ? (uint64_t)json_integer_value(seed) : DEFAULT_SEED,
        .seed_given = seed != NULL,
        .old_method = seed && !flag_in(json, "keep_defaults"),
        .old_fields = flag_in(json, "earlier_fields"),
        .seed_wrong = json_is_real(seed),
    };
}

bool train_given(double number)
{
    return !isnan(number);
}

double train_number(double number, double otherwise)
{
    return train_given(number) ? number : otherwise;
}

uint32_t train_count(double number, uint32_t otherwise)
{
    const double value = train_number(number, otherwise);
    return value >= UINT32_MAX ? UINT32_MAX : value > 0 ? (uint32_t)value : 0;
}
