#include "llm/node/inference/peer_requests.h"

#include "node/home/self.h"
#include "llm/node/models/peer_model_cache.h"
#include "node/parts.h"

void peer_requests_open(struct peer_requests *all, struct work_parts *parts)
{
    all->parts = all->stages.parts = all->slots.parts = parts;
}

bool peer_requests_are(const struct message *m)
{
    return m->type == MESSAGE_TEXTS_READ || m->type == MESSAGE_LAYERS_ASK || m->type == MESSAGE_LAYERS_LONG ||
           (m->type == MESSAGE_LAYERS_ROWS && m->layers_rows.at);
}

enum core_err peer_requests_take(struct peer_requests *all, const struct core_id *from, const struct message *m)
{
    if (m->type == MESSAGE_TEXTS_READ) return encoder_slots_asked(&all->slots, from, m);
    if (m->type == MESSAGE_LAYERS_ROWS) return stages_rows(&all->stages, from, m);
    stages_asked(&all->stages, from, m);
    return CORE_ERR_OK;
}

// Finds a file that is kept for others unnecessarily, or against the owner's settings.
static bool find_unwanted(const struct peer_requests *all, struct core_hash *model)
{
    const struct peer_model_cache *cache = all->parts->peer_model_cache;
    if (!all->parts->self->options->no_models || !cache->count) return peer_model_cache_old(cache, model);
    *model = cache->items[0].model;
    return true;
}

void peer_requests_second(struct peer_requests *all)
{
    struct core_hash unwanted;
    if (find_unwanted(all, &unwanted) && !stages_use(&all->stages, &unwanted))
        peer_model_cache_drop(all->parts->peer_model_cache, &unwanted);
    stages_second(&all->stages);
    encoder_slots_second(&all->slots);
}

bool peer_requests_give_up(struct peer_requests *all)
{
    struct peer_model_cache *cache = all->parts->peer_model_cache;
    const struct peer_model_cache_item *oldest = NULL;
    for (const struct peer_model_cache_item *i = cache->items; i < cache->items + cache->count; i++)
        if (!stages_use(&all->stages, &i->model) && (!oldest || i->day < oldest->day)) oldest = i;
    if (!oldest) return false;
    const struct core_hash model = oldest->model;
    peer_model_cache_drop(cache, &model);
    return true;
}

void peer_requests_stop(struct peer_requests *all)
{
    stages_stop(&all->stages);
    encoder_slots_close(&all->slots);
}

void peer_requests_close(struct peer_requests *all)
{
    stages_close(&all->stages);
}
