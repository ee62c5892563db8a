// Models that programs can ask through the API, by their names. Any thread, under the API's lock.
#include <stdio.h>
#include <string.h>

#include "core/check.h"
#include "llm/model/files/family.h"
#include "node/clock.h"
#include "llm/node/models/models.h"
#include "llm/node/serve/remote/remote_api.h"

static bool is_remote(const struct api_model *m)
{
    return m->answerer == &remote_answerer;
}

struct api_model *api_model_find(struct api *a, const char *name)
{
    struct api_model *found = NULL;
    for (struct api_model *m = a->models; m < a->models + API_LISTED_MAX; m++)
        if (m->name[0] && strcmp(m->name, name) == 0 && (!found || is_remote(found))) found = m;
    return found && is_remote(found) && api_alias_find(a, name) ? NULL : found;
}

bool api_model_listed(struct api *a, const struct api_model *m)
{
    if (!m->name[0] || m->hidden || (is_remote(m) && !m->told.ready)) return false;
    return !m->answerer || api_model_find(a, m->name) == m;
}

const struct run_alias *api_alias_find(const struct api *a, const char *name)
{
    for (int i = 0; i < API_ALIASES_MAX && a->alias[i].name[0]; i++)
        if (strcmp(a->alias[i].name, name) == 0) return &a->alias[i];
    return NULL;
}

void api_set_aliases(struct api *a, const struct run_alias *taught, uint32_t count)
{
    check(count <= API_ALIASES_MAX);
    pthread_mutex_lock(&a->mutex);
    memset(a->alias, 0, sizeof a->alias);
    if (count) memcpy(a->alias, taught, count * sizeof *taught);
    pthread_mutex_unlock(&a->mutex);
}

enum core_err api_add(struct api *a, const struct model_entry *model, struct runner *e, const char *peer)
{
    pthread_mutex_lock(&a->mutex);
    struct api_model *m = NULL;
    for (int i = 0; i < API_MODELS_MAX && !m; i++)
        if (!a->models[i].name[0]) m = &a->models[i];
    if (m) {
        *m = (struct api_model){.root = model->root,
                                .since_s = node_wall_s(),
                                .bytes = model->size,
                                .parameters = model->parameters,
                                .runner = e};
        snprintf(m->name, sizeof m->name, "%s", model->config.name);
        snprintf(m->weights, sizeof m->weights, "%s", model->weights);
        snprintf(m->peer, sizeof m->peer, "%s", peer);
    }
    pthread_mutex_unlock(&a->mutex);
    return m ? CORE_ERR_OK : CORE_ERR_LIMIT;
}

struct api_model *api_model_of(struct api *a, const void *answers)
{
    for (struct api_model *m = a->models; m < a->models + API_LISTED_MAX; m++)
        if (m->name[0] && m->answers == answers) return m;
    return NULL;
}

struct api_model *api_add_answerer(struct api *a, const char *name, const struct answerer *by, void *answers,
                                   const struct model_facts *facts)
{
    struct api_model *m = api_model_of(a, answers);
    for (int i = API_MODELS_MAX; i < API_LISTED_MAX && !m; i++)
        if (!a->models[i].name[0]) m = &a->models[i];
    if (!m) return NULL;
    if (!m->name[0]) *m = (struct api_model){.since_s = node_wall_s()};
    snprintf(m->name, sizeof m->name, "%s", name);
    m->answerer = by;
    m->answers = answers;
    m->told = *facts;
    return m;
}

void api_remove_model(struct api *a, struct api_model *m)
{
    for (struct exchange *x = a->first; x; x = x->next) {
        if (x->model != m) continue;
        if (x->asked || x->vectors || x->away || exchange_waits(x)) exchange_end(x);
        x->model = NULL;
    }
    *m = (struct api_model){0};
}

void api_remove(struct api *a, const char *name)
{
    pthread_mutex_lock(&a->mutex);
    struct api_model *m = api_model_find(a, name);
    struct runner *encoder = m && m->encoder != m->runner ? m->encoder : NULL;
    if (m) api_remove_model(a, m);
    pthread_mutex_unlock(&a->mutex);
    runner_close(encoder);  // ends within the time of a pass, for which only this waits
    api_told(a);
}

struct model_facts api_model_facts(const struct api_model *m)
{
    if (m->answerer) return m->told;
    struct model_facts f = {.ready = m->runner && runner_state(m->runner, NULL) == RUNNER_READY};
    if (!f.ready) return f;
    const struct loaded_model *model = &m->runner->model;
    const struct chat *chat = loaded_chat(model);
    const struct sentence_transformers *reads = loaded_encodes(model);
    f.context = m->runner->context;
    f.width = model->config.width;
    f.ranks = reads && reads->judges;
    f.embeds = reads && !reads->judges;
    f.chats = chat != NULL;
    f.thinks = chat && chat->habits.thoughts;
    snprintf(f.family, sizeof f.family, "%s", families[model->config.family]->name);
    return f;
}

// ---- models of other members ----

void api_list_begin(struct api *a)
{
    pthread_mutex_lock(&a->mutex);
    for (int i = 0; i < API_LISTED_MAX; i++) a->models[i].kept = !is_remote(&a->models[i]);
}

void api_list_remote(struct api *a, const char *name, const char *peer, const struct model_offer *o, bool there,
                     bool hidden)
{
    struct api_model *m = NULL, *unused = NULL;
    for (struct api_model *at = a->models + API_OWN_MAX; at < a->models + API_LISTED_MAX && !m; at++) {
        if (!at->name[0]) unused = at;
        if (is_remote(at) && strcmp(at->name, name) == 0) m = at;
    }
    if (!m && !unused) return;
    if (m && m->kept) return;  // of another machine, too: the first one's facts count
    if (!m) m = unused;
    *m = (struct api_model){.root = o->root,
                            .since_s = o->since_s,
                            .bytes = o->bytes,
                            .parameters = o->parameters,
                            .answerer = &remote_answerer,
                            .told = o->facts,
                            .hidden = hidden,
                            .kept = true};
    m->told.ready = there;
    snprintf(m->name, sizeof m->name, "%s", name);
    snprintf(m->peer, sizeof m->peer, "%s", peer);
    snprintf(m->weights, sizeof m->weights, "%s", o->weights);
}

void api_list_end(struct api *a)
{
    for (struct api_model *m = a->models; m < a->models + API_LISTED_MAX; m++)
        if (is_remote(m) && !m->kept) api_remove_model(a, m);
    pthread_mutex_unlock(&a->mutex);
    api_told(a);
}

// Machines with the same file, and the same type of keys and values, write the same text. Documents differ.
static struct core_hash text_hash(const struct api_model *m)
{
    const char *cache = hip_kept_name(m->runner->kept);
    struct hash_state s;
    hash_begin(&s);
    hash_add(&s, m->root.bytes, CORE_HASH_SIZE);
    hash_add(&s, cache, strlen(cache));
    return hash_end(&s);
}

static void add_offer(const struct api_model *m, const char *name, uint64_t since_s, struct model_offers *out)
{
    struct model_offer *o = &out->items[out->count];
    if (out->count == MODEL_OFFERS_MAX || !model_offer_name_valid(name, strlen(name))) return;
    *o = (struct model_offer){.root = m->root,
                              .bytes = m->bytes,
                              .parameters = m->parameters,
                              .since_s = since_s,
                              .compares = m->runner != NULL,
                              .facts = api_model_facts(m)};
    if (!o->facts.ready) return;
    snprintf(o->name, sizeof o->name, "%s", name);
    snprintf(o->weights, sizeof o->weights, "%s", m->weights);
    out->count++;
}

bool api_offers(struct api *a, struct model_offers *out, uint64_t *load)
{
    if (pthread_mutex_trylock(&a->mutex)) return false;
    out->count = 0;
    *load = 0;
    for (const struct api_model *m = a->models; m < a->models + API_LISTED_MAX; m++) {
        if (is_remote(m) || !api_model_listed(a, m)) continue;
        const uint32_t before = out->count;
        add_offer(m, m->name, m->since_s, out);
        if (!m->runner) continue;
        const struct runner_counts c = runner_counts(m->runner);
        *load += c.writing + c.waiting;
        if (out->count > before && !m->documents) out->items[before].text = text_hash(m);
    }
    for (const struct run_alias *t = a->alias; t < a->alias + API_ALIASES_MAX && t->name[0]; t++) {
        const struct api_model *m = api_model_find(a, t->name) ? NULL : api_model_find(a, t->model);
        if (m && !is_remote(m)) add_offer(m, t->name, t->since_s, out);
    }
    pthread_mutex_unlock(&a->mutex);
    return true;
}
