#include "llm/node/train/train_adapter.h"

#include <string.h>

#include "core/defaults.h"
#include "node/control/control_server.h"
#include "llm/node/models/runs.h"
#include "llm/node/models/models.h"

enum { TARGETS_TEXT = 64 };

static const char *const target_names[PROJECTIONS] = {"q", "k", "v", "o", "gate", "up", "down"};

// Parses "all", or names with commas; 0: anything else.
static uint32_t targets_of(const char *text, uint32_t all)
{
    char copy[TARGETS_TEXT], *rest;
    uint32_t targets = 0;
    if (strcmp(text, "all") == 0) return all;
    if (strlen(text) >= sizeof copy) return 0;
    memcpy(copy, text, strlen(text) + 1);
    for (char *name = strtok_r(copy, ",", &rest); name; name = strtok_r(NULL, ",", &rest)) {
        uint32_t which = 0;
        while (which < PROJECTIONS && strcmp(target_names[which], name)) which++;
        if (which == PROJECTIONS) return 0;
        targets |= 1u << which;
    }
    return targets;
}

static bool is_sound(struct session *s, const struct model_config *config)
{
    char why[CONFIG_WHY_SIZE] = "";
    if (!config_check(config, why)) return true;
    session_fail(s, CORE_ERR_USAGE, "correct the number", "%s", why);
    return false;
}

// Reads the texts' length, at most `most` tokens, and their number in a step.
static bool read_texts(struct session *s, const struct train_request *r, struct model_config *config, uint32_t most,
                       double context, double batch)
{
    context = train_number(r->context, context);
    batch = train_number(r->batch, batch);
    if (context < 2 || context > most) {
        session_fail(s, CORE_ERR_USAGE, "give fewer tokens", "the context of %s must be 2 to %u tokens, not %.0f",
                     config->name, most, context);
        return false;
    }
    if (batch < 1 || batch > 4096) {
        session_fail(s, CORE_ERR_USAGE, "correct the number", "the batch size must be 1 to 4096, not %.0f", batch);
        return false;
    }
    config->context = (uint32_t)context;
    config->batch = (uint32_t)batch;
    return true;
}

// The first option about the trained part of a pretrained model; NULL: none is given.
static const char *said_of_trained(const struct train_request *r)
{
    return train_given(r->lora)    ? "lora"
           : train_given(r->alpha) ? "alpha"
           : r->targets            ? "targets"
           : r->half               ? "half"
           : r->full               ? "full"
                                   : NULL;
}

bool train_adapter_none(struct session *s, const struct train_request *r)
{
    const char *said = train_given(r->context) ? "context" : train_given(r->batch) ? "batch" : said_of_trained(r);
    if (said)
        session_fail(s, CORE_ERR_USAGE, "name one with --model, or write a model file (docs/models.md)",
                     "--%s is for models that `mycel model ls` lists", said);
    return !said;
}

bool train_adapter_goes_on(struct session *s, const struct train_request *r, struct run_spec *spec)
{
    struct model_config *config = spec_model(spec);
    const char *said = spec->has_base ? said_of_trained(r) : NULL;
    if (!spec->has_base) return train_adapter_none(s, r);
    if (said)
        session_fail(s, CORE_ERR_USAGE, "leave it out, or begin with --model in place of --from",
                     "--%s can't change: the run continues training the same parameters as the previous one", said);
    // The model's file has its maximum context, which is checked together with the text.
    return !said && read_texts(s, r, config, TRAIN_CONTEXT_MOST, config->context, config->batch) && is_sound(s, config);
}

bool train_adapter_read(struct session *s, const struct train_request *r, const struct model_entry *model,
                        struct run_spec *spec)
{
    const char *targets = r->targets;
    char why[CONFIG_WHY_SIZE];
    if (!config_learns(&model->config, r->full, why)) {
        session_fail(s, CORE_ERR_UNSUPPORTED, "train another one: docs/models.md lists them", "%s: %s",
                     model->config.name, why);
        return false;
    }
    const double rank = train_number(r->lora, DEFAULT_LORA_RANK);
    spec->has_base = true;
    spec->base = model->root;
    *spec_model(spec) = model->config;
    struct model_config *config = spec_model(spec);
    if (!read_texts(s, r, config, config->context, DEFAULT_TUNING_CONTEXT, DEFAULT_TUNING_BATCH)) return false;
    if (rank < 1 || rank > config->width) {
        session_fail(s, CORE_ERR_USAGE, "correct the number", "%s takes an adapter of rank 1 to %u", config->name,
                     config->width);
        return false;
    }
    config->adapter = (struct adapter){0};
    if (!r->full)
        config->adapter = (struct adapter){.rank = (uint32_t)rank,
                                           .alpha = (float)train_number(r->alpha, 2 * rank),
                                           .targets = targets_of(targets ? targets : "all", config_targets(config)),
                                           .first_frozen = r->half};
    if (config->adapter.rank && !config->adapter.targets) {
        session_fail(s, CORE_ERR_USAGE, "give all, or some of q,k,v,o,gate,up,down", "invalid --targets '%s'", targets);
        return false;
    }
    if (!config_learns(config, r->full, why)) {
        session_fail(s, CORE_ERR_USAGE, "leave out --targets to train all supported layers", "%s: %s", config->name,
                     why);
        return false;
    }
    return is_sound(s, config);
}
