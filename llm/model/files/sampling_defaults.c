#include "llm/model/files/sampling_defaults.h"

#include "core/defaults.h"
#include "llm/model/files/gguf_write.h"

// Allowed range of a value in a file.
static const struct rule {
    const char *key, *setting;  // in GGUF, in generation_config.json
    double least, most;
    float otherwise;  // as llama.cpp has it
} temperature = {"general.sampling.temp", "temperature", 0, 100, (float)DEFAULT_TEMPERATURE},
  top_p = {"general.sampling.top_p", "top_p", 1e-6, 1, (float)DEFAULT_TOP_P},
  min_p = {"general.sampling.min_p", "min_p", 0, 1, (float)DEFAULT_MIN_P},
  top_k = {"general.sampling.top_k", "top_k", 0, INT32_MAX, 40},
  repeat = {"general.sampling.penalty_repeat", "repetition_penalty", 0.1, 10, 1},
  repeat_last = {"general.sampling.penalty_last_n", NULL, -1, INT32_MAX, 64};

static double read(const struct rule *r, const struct gguf *file)
{
    double said;
    const bool good = file && gguf_number(file, r->key, &said) && said >= r->least && said <= r->most;
    return good ? said : (double)r->otherwise;
}

struct sampling_defaults sampling_defaults_of(const struct gguf *file)
{
    const double last = read(&repeat_last, file);
    return (struct sampling_defaults){.temperature = (float)read(&temperature, file),
                                      .top_p = (float)read(&top_p, file),
                                      .min_p = (float)read(&min_p, file),
                                      .repeat = last == 0 ? 1 : (float)read(&repeat, file),
                                      .top_k = (uint32_t)read(&top_k, file),
                                      .repeat_last = last > 0 ? (uint32_t)last : 0};
}

void sampling_defaults_fill(const struct sampling_defaults *u, struct sampling *s, struct logit_bias *bias)
{
    if (isnan(s->temperature)) s->temperature = u->temperature;
    if (isnan(s->top_p)) s->top_p = u->top_p;
    if (isnan(s->min_p)) s->min_p = u->min_p;
    if (s->top_k == SAMPLING_TOP_K_UNSAID) s->top_k = u->top_k;
    if (bias->repeat != 0) return;
    bias->repeat = u->repeat;
    if (!bias->repeat_last) bias->repeat_last = u->repeat_last;
}

void sampling_defaults_put(const json_t *settings, uint32_t context, struct gguf_writer *out)
{
    enum { RULES = 5 };
    const struct rule *const all[RULES] = {&temperature, &top_p, &min_p, &top_k, &repeat};
    for (size_t i = 0; i < RULES; i++) {
        const json_t *value = json_object_get(settings, all[i]->setting);
        const double said = json_number_value(value);
        if (!json_is_number(value) || said < all[i]->least || said > all[i]->most) continue;
        if (all[i] == &top_k)
            gguf_put_whole(out, top_k.key, (uint32_t)said);
        else
            gguf_put_real(out, all[i]->key, (float)said);
        // Its makers mean the whole text.
        if (all[i] == &repeat && said != 1) gguf_put_whole(out, repeat_last.key, context);
    }
}
