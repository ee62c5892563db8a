#include "llm/node/models/peer_model_cache.h"

#include <stdlib.h>
#include <string.h>

#include "core/bytes.h"
#include "node/clock.h"
#include "llm/node/models/run_objects.h"
#include "node/runtime.h"

enum { ITEM_SIZE = CORE_HASH_SIZE + 8, DAY_S = 86400 };

static const char file_name[] = "held";

static void save(struct peer_model_cache *h)
{
    uint8_t bytes[PEER_MODEL_CACHE_MAX * ITEM_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint32_t i = 0; i < h->count; i++) {
        write_bytes(&w, h->items[i].model.bytes, CORE_HASH_SIZE);
        write_u64(&w, h->items[i].day);
    }
    const enum core_err err = home_write(&h->rt->home, file_name, (struct slice){bytes, w.size});
    if (err) runtime_disk_failed(h->rt, err, "whose models are held");
}

void peer_model_cache_open(struct peer_model_cache *h)
{
    uint8_t *data;
    size_t size;
    h->count = 0;
    if (home_read(&h->rt->home, file_name, PEER_MODEL_CACHE_MAX * ITEM_SIZE, &data, &size)) return;
    struct reader r = reader_over(data, size - size % ITEM_SIZE);
    while (r.at < r.size) {
        read_bytes(&r, h->items[h->count].model.bytes, CORE_HASH_SIZE);
        h->items[h->count++].day = read_u64(&r);
    }
    free(data);
}

static struct peer_model_cache_item *find_cached_model(struct peer_model_cache *h, const struct core_hash *model)
{
    for (uint32_t i = 0; i < h->count; i++)
        if (hash_equal(&h->items[i].model, model)) return &h->items[i];
    return NULL;
}

void peer_model_cache_add(struct peer_model_cache *h, const struct core_hash *model)
{
    if (find_cached_model(h, model)) return;
    if (h->count == PEER_MODEL_CACHE_MAX) {  // a file without an entry would never be deleted
        const struct peer_model_cache_item *oldest = h->items;
        for (const struct peer_model_cache_item *i = h->items; i < h->items + h->count; i++)
            if (i->day < oldest->day) oldest = i;
        peer_model_cache_drop(h, &oldest->model);
    }
    h->items[h->count++] = (struct peer_model_cache_item){*model, node_wall_s() / DAY_S};
    save(h);
}

void peer_model_cache_use(struct peer_model_cache *h, const struct core_hash *model)
{
    struct peer_model_cache_item *item = find_cached_model(h, model);
    const uint64_t day = node_wall_s() / DAY_S;
    if (!item || item->day == day) return;
    item->day = day;
    save(h);
}

void peer_model_cache_drop(struct peer_model_cache *h, const struct core_hash *model)
{
    struct peer_model_cache_item *item = find_cached_model(h, model);
    if (!item) return;
    const struct core_hash gone = *model;
    memmove(item, item + 1, (size_t)(h->items + --h->count - item) * sizeof *item);
    save(h);
    run_objects_release(h->runs, &gone);
}

bool peer_model_cache_old(const struct peer_model_cache *h, struct core_hash *model)
{
    const uint64_t day = node_wall_s() / DAY_S;
    for (uint32_t i = 0; i < h->count; i++) {
        if (day < h->items[i].day + PEER_MODEL_CACHE_DAYS) continue;
        *model = h->items[i].model;
        return true;
    }
    return false;
}
