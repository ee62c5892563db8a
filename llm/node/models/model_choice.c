#include "llm/node/models/model_choice.h"

#include <stdio.h>
#include <string.h>

#include "llm/node/models/best_round.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "llm/node/models/run_names.h"
#include "llm/node/models/models.h"
#include "node/protocol.h"
#include "llm/node/models/runs.h"
#include "node/runtime.h"
#include "node/home/self.h"
#include "node/store/shared_store.h"

static bool is_here(struct runs *runs, struct local_run *run, uint64_t round, struct model_choice *out)
{
    struct manifest m;
    uint64_t height;
    if (!peer_run_manifest(runs->protocol->peer, &run->id, round, &m, &height)) return false;
    if (!runs_snapshot_file(runs, &run->id, round, &m.params, out->params_name)) return false;
    out->round = round;
    out->params = m.params;
    return true;
}

bool model_choice_round(struct runs *runs, struct local_run *run, const struct run_status *status, bool best,
                        struct model_choice *out)
{
    out->run = run;
    out->config = *spec_model(&run->spec);
    out->base = run->spec.base;
    const uint64_t round = best ? best_round_of(&runs->rt->home, &run->id) : 0;
    if (round && is_here(runs, run, round, out)) return true;
    // The head's, or, while those are being fetched, the latest ones on this peer.
    const uint64_t head = status->head ? status->head->round : 0;
    for (uint64_t r = head;; r--) {
        if (is_here(runs, run, r, out)) return true;
        if (r == 0 || head - r > RUN_RETAIN_ROUNDS) return false;
    }
}

// Does the run train a model without a name here, and is it the first run that trains it?
static bool is_of_others(const struct runs *runs, uint32_t at)
{
    struct local_run *const *items = runs->items;
    const struct run_spec *spec = &items[at]->spec;
    if (!items[at]->has_spec || !run_spec_pretrained(spec) || id_equal(&spec->creator, &runs->self->key.id))
        return false;
    if (models_has(runs->models, &spec->base)) return false;
    for (uint32_t i = 0; i < at; i++)
        if (items[i]->has_spec && items[i]->spec.has_base && hash_equal(&items[i]->spec.base, &spec->base))
            return false;
    return shared_store_has(runs->store, &spec->base);
}

bool model_choice_of_others(struct runs *runs, uint32_t index, char name[MODEL_CHOICE_NAME], struct model_choice *out)
{
    for (uint32_t i = 0; i < runs->count; i++) {
        char member[64];
        if (!is_of_others(runs, i) || index-- > 0) continue;
        const struct run_spec *spec = &runs->items[i]->spec;
        snprintf(name, MODEL_CHOICE_NAME, "%s/%s", member_name(runs->protocol->peer, &spec->creator, member),
                 spec_model(spec)->name);
        *out = (struct model_choice){.base = spec->base, .config = *spec_model(spec)};
        out->config.adapter = (struct adapter){0};
        return true;
    }
    return false;
}

bool model_choice_of_others_named(struct runs *runs, const char *text, struct model_choice *out)
{
    char name[MODEL_CHOICE_NAME];
    for (uint32_t i = 0; text && strchr(text, '/') && model_choice_of_others(runs, i, name, out); i++)
        if (strcmp(name, text) == 0) return true;
    *out = (struct model_choice){0};
    return false;
}

// MODEL:RUN, as programs name a run of a served model. False: it is none, or the run trained another model.
static bool read_pair(struct runs *runs, struct session *s, const char *text, struct model_choice *out)
{
    char name[CONFIG_NAME_SIZE];
    const char *colon = text ? strchr(text, ':') : NULL;
    if (!colon || (size_t)(colon - text) >= sizeof name || run_fits(runs, text)) return false;
    snprintf(name, sizeof name, "%.*s", (int)(colon - text), text);
    const struct model_entry *model = models_find(runs->models, name);
    return model && run_fits(runs, colon + 1) && model_choice_read(runs, s, colon + 1, out) &&
           hash_equal(&out->base, &model->root);
}

bool model_choice_read(struct runs *runs, struct session *s, const char *text, struct model_choice *out)
{
    *out = (struct model_choice){0};
    const struct model_entry *model = text ? models_find(runs->models, text) : NULL;
    if (model) {
        out->base = model->root;
        out->config = model->config;
        return true;
    }
    if (model_choice_of_others_named(runs, text, out) || read_pair(runs, s, text, out)) return true;
    struct core_hash id;
    struct local_run *run;
    struct run_status status;
    if (text && *text && !run_fits(runs, text)) {
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel model ls` and `mycel runs` list them",
                     "model or run '%s' not found", text);
        return false;
    }
    if (!run_named(runs, s, text, &id) || !run_read(runs, s, &id, &run, &status) || !run_has_model(s, run))
        return false;
    if (model_choice_round(runs, run, &status, true, out)) return true;
    session_fail(s, CORE_ERR_NOT_FOUND, "wait until this peer has caught up (`mycel runs`)",
                 "this peer holds no parameters of the run yet");
    return false;
}

bool model_choice_read_round(struct runs *runs, struct session *s, const char *text, double round,
                             struct model_choice *out)
{
    struct core_hash id;
    struct local_run *run;
    struct run_status status;
    *out = (struct model_choice){0};
    if (!run_named(runs, s, text, &id) || !run_read(runs, s, &id, &run, &status) || !run_has_model(s, run))
        return false;
    out->run = run;
    out->config = *spec_model(&run->spec);
    out->base = run->spec.base;
    if (round <= RUN_ROUNDS_MAX && is_here(runs, run, (uint64_t)round, out)) return true;
    session_fail(
        s, CORE_ERR_NOT_FOUND, "ask a peer that has them, or name a later round",
        "this peer doesn't have the parameters of round %.0f: it keeps only those of the last rounds and of the best "
        "one",
        round);
    return false;
}
