#include "llm/node/inference/adapter_cache.h"

#include <stdlib.h>
#include <string.h>

#include "llm/model/files/base.h"
#include "llm/model/tensors.h"
#include "node/store/shared_store.h"
#include "llm/node/models/tensor_files.h"

static void close_texts(struct cached_adapter *d)
{
    for (uint32_t i = 0; i < PASS_NUMBERS; i++) {
        answer_close(d->texts[i]);
        d->texts[i] = NULL;
    }
}

static void cached_adapter_close(struct cached_adapter *d)
{
    close_texts(d);
    answer_reader_close(d->reader);
    free(d->adapter);
    *d = (struct cached_adapter){0};
}

// `adapter` has untrusted bytes.
static enum core_err cached_adapter_open(struct adapter_cache *all, struct cached_adapter *d,
                                         const struct pass_adapter *adapter)
{
    char why[CONFIG_WHY_SIZE];
    struct model_config config = *model_base_config(all->model);
    config.adapter = (struct adapter){adapter->rank, adapter->alpha, adapter->targets, adapter->first_frozen};
    enum core_err err = adapter->rank ? config_check(&config, why) : CORE_ERR_OK;
    if (err) return CORE_ERR_MALFORMED;
    if (adapter->rank) {
        d->adapter = malloc(tensors_elements(&config) * sizeof *d->adapter);
        err = d->adapter ? shared_store_vector(all->store, &adapter->params, &config, d->adapter) : CORE_ERR_NO_MEMORY;
    }
    const struct answer_options options = {.config = &config,
                                           .weights = all->weights,
                                           .profile = HIP_PROFILE_ANSWER_Q8,
                                           .context = all->context,
                                           .part = all->part};
    if (!err) err = answer_reader_open(&d->reader, all->device, &options);
    if (err)
        cached_adapter_close(d);
    else
        d->params = adapter->params;
    return err;
}

enum core_err adapter_cache_find(struct adapter_cache *all, const struct pass_adapter *adapter, uint64_t session,
                                 struct cached_adapter **out)
{
    struct cached_adapter *oldest = &all->items[0];
    for (uint32_t i = 0; i < ADAPTER_CACHE_MAX && session != all->session; i++) close_texts(&all->items[i]);
    all->session = session;
    for (struct cached_adapter *d = all->items; d < all->items + ADAPTER_CACHE_MAX; d++) {
        if (d->reader && hash_equal(&d->params, &adapter->params)) {
            d->used = ++all->passes;
            *out = d;
            return CORE_ERR_OK;
        }
        if (d->used < oldest->used) oldest = d;
    }
    cached_adapter_close(oldest);
    oldest->used = ++all->passes;
    *out = oldest;
    return cached_adapter_open(all, oldest, adapter);
}

void adapter_cache_close(struct adapter_cache *all)
{
    for (uint32_t i = 0; i < ADAPTER_CACHE_MAX; i++) cached_adapter_close(&all->items[i]);
}
