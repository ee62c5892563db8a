#include "llm/node/models/base_models.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/check.h"
#include "llm/jobs/train/model_spec.h"
#include "llm/model/files/base.h"
#include "llm/model/files/merged.h"
#include "llm/model/tensors.h"
#include "llm/model/text/tokenizer.h"
#include "node/store/shared_files.h"
#include "mesh/store/object.h"

void base_models_open(struct base_models *all, struct shared_store *store)
{
    *all = (struct base_models){.store = store};
    pthread_mutex_init(&all->mutex, NULL);
}

void base_models_close(struct base_models *all)
{
    if (!all->store) return;
    check(!all->first);
    pthread_mutex_destroy(&all->mutex);
    all->store = NULL;
}

static void shut(struct base *b)
{
    tokenizer_close(b->tokenizer);
    model_base_close(b->model);
    if (b->bytes.data) shared_store_unmap(b->bytes);
    free(b);
}

static enum core_err open_base(struct base_models *all, const struct core_hash *root, struct base **out, char *why)
{
    struct base *b = calloc(1, sizeof *b);
    if (!b) return CORE_ERR_NO_MEMORY;
    b->root = *root;
    enum core_err err = shared_store_map(all->store, root, &b->bytes);
    if (err) snprintf(why, CONFIG_WHY_SIZE, "the model's file cannot be read: %s", core_error_text(err));
    if (!err) err = model_base_open_any(&b->model, b->bytes, why);
    if (err) {
        shut(b);
        return err;
    }
    b->next = all->first;
    all->first = *out = b;
    return CORE_ERR_OK;
}

enum core_err base_hold(struct base_models *all, const struct core_hash *root, struct base **out, char *why)
{
    enum core_err err = CORE_ERR_OK;
    *out = NULL;
    // If another thread is opening the same model, this one waits for it.
    pthread_mutex_lock(&all->mutex);
    for (struct base *b = all->first; b && !*out; b = b->next)
        if (hash_equal(&b->root, root)) *out = b;
    if (!*out) err = open_base(all, root, out, why);
    if (!err) (*out)->references++;
    pthread_mutex_unlock(&all->mutex);
    return err;
}

void base_release(struct base_models *all, struct base *base)
{
    if (!base) return;
    pthread_mutex_lock(&all->mutex);
    check(base->references > 0);
    if (--base->references == 0) {
        struct base **at = &all->first;
        while (*at != base) at = &(*at)->next;
        *at = base->next;
        shut(base);
    }
    pthread_mutex_unlock(&all->mutex);
}

uint64_t base_models_size(struct base_models *all, const struct core_hash *root)
{
    if (!root) return 0;
    if (all->sized.size && hash_equal(&all->sized.root, root)) return all->sized.size;
    struct object_index index;
    pthread_mutex_lock(&all->store->mutex);
    const enum core_err err = object_open(all->store->store, root, &index);
    pthread_mutex_unlock(&all->store->mutex);
    if (err) return 0;
    all->sized.root = *root;
    all->sized.size = index.size;
    object_index_free(&index);
    return all->sized.size;
}

enum core_err base_tokenizer(struct base_models *all, struct base *base, const struct tokenizer **out, char *why)
{
    enum core_err err = CORE_ERR_OK;
    pthread_mutex_lock(&all->mutex);
    if (!base->tokenizer) err = tokenizer_open(&base->tokenizer, model_base_file(base->model), why);
    *out = base->tokenizer;
    pthread_mutex_unlock(&all->mutex);
    return err;
}

enum core_err base_first_params(struct base_models *all, const struct run_spec *spec, float *params, char *why)
{
    const struct model_config *config = spec_model(spec);
    struct base *base = NULL;
    if (!run_spec_whole(spec) || !run_spec_pretrained(spec)) {
        tensors_init(config, spec->seed, params);
        return CORE_ERR_OK;
    }
    enum core_err err = base_hold(all, &spec->base, &base, why);
    if (!err) err = merged_begin(base->model, config, params, why);
    base_release(all, base);
    return err;
}
