#include "llm/node/models/run_objects.h"

#include <stdlib.h>
#include <string.h>

#include "llm/node/models/finished_runs.h"
#include "llm/node/models/models.h"
#include "node/runtime.h"
#include "mesh/store/object.h"

bool run_objects_is_used(const struct runs *runs, const struct core_hash *object)
{
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, object->bytes, CORE_HASH_SIZE);
    for (uint32_t i = 0; i < runs->count; i++) {
        const struct run_spec *spec = &runs->items[i]->spec;
        if (!runs->items[i]->has_spec) continue;
        if (hash_equal(&spec->dataset, object) || hash_equal(&spec->documents, object) ||
            (spec->has_base && hash_equal(&spec->base, object)))
            return true;
    }
    for (uint32_t i = 0; i < runs->finished_count; i++)
        if (hash_equal(&runs->finished[i].dataset, object) || strstr(runs->finished[i].told, hex)) return true;
    return models_has(runs->models, object);
}

static bool remove_object(struct runs *runs, const struct core_hash *object)
{
    pthread_mutex_lock(&runs->store->mutex);
    enum core_err err = object_remove(runs->store->store, object);
    pthread_mutex_unlock(&runs->store->mutex);
    if (err) event_emit(&runs->rt->events, "problem.store", EV_HASH("object", object));
    return !err;
}

static bool is_needed(const struct runs *runs, const struct core_hash *object)
{
    return run_objects_is_used(runs, object) ||
           (runs->public_runs && runs->public_runs->is_leased(runs->public_own, object));
}

static int by_hash(const void *a, const void *b)
{
    return hash_compare(a, b);
}

// Marks those of the sorted roots that another dataset lists, too.
static void mark_shared(const struct runs *runs, const struct core_hash *dataset, const struct core_hash *roots,
                        uint32_t count, bool *is_shared)
{
    size_t size = 0;
    uint8_t *list = run_text_read_list(runs->store, dataset, &size);
    for (size_t at = DATA_SHARDS_HEAD; list && at < size; at += CORE_HASH_SIZE) {
        const struct core_hash *found = bsearch(list + at, roots, count, sizeof *roots, by_hash);
        if (found) is_shared[found - roots] = true;
    }
    free(list);
}

// The run's maker wrote the list, so it may name any object.
static void release_shards(struct runs *runs, const struct core_hash *dataset)
{
    size_t size = 0;
    uint8_t *list = run_text_read_list(runs->store, dataset, &size);
    if (!list) return;
    struct core_hash *roots = (struct core_hash *)(void *)(list + DATA_SHARDS_HEAD);
    const size_t listed = (size - DATA_SHARDS_HEAD) / CORE_HASH_SIZE;
    uint32_t count = 0;
    qsort(roots, listed, sizeof *roots, by_hash);
    for (size_t i = 0; i < listed; i++)
        if (!count || !hash_equal(&roots[count - 1], &roots[i])) roots[count++] = roots[i];
    bool *is_shared = calloc(listed, sizeof *is_shared);
    for (uint32_t i = 0; is_shared && i < runs->count; i++)
        if (runs->items[i]->has_spec) mark_shared(runs, &runs->items[i]->spec.dataset, roots, count, is_shared);
    for (uint32_t i = 0; is_shared && i < runs->finished_count; i++)
        mark_shared(runs, &runs->finished[i].dataset, roots, count, is_shared);
    for (uint32_t i = 0; is_shared && i < count; i++)
        if (!is_shared[i] && !is_needed(runs, &roots[i])) (void)remove_object(runs, &roots[i]);
    free(is_shared);
    free(list);
}

bool run_objects_release(struct runs *runs, const struct core_hash *object)
{
    if (hash_is_zero(object) || is_needed(runs, object)) return false;
    release_shards(runs, object);
    return remove_object(runs, object);
}

void run_objects_remove_run(struct runs *runs, const struct core_hash *run)
{
    struct local_run *r = runs_find(runs, run);
    const struct finished_runs_run *finished = finished_runs_find(runs, run);
    struct core_hash objects[3] = {0};
    if (r) {
        objects[0] = r->spec.dataset;
        objects[1] = r->spec.base;
        objects[2] = r->spec.documents;
    } else if (finished) {
        objects[0] = finished->dataset;
        objects[1] = finished_runs_base(finished);
        objects[2] = finished_runs_documents(finished);
    }
    if (r) runs_forget(runs, r);
    finished_runs_forget(runs, run);
    for (int i = 0; i < 3; i++) (void)run_objects_release(runs, &objects[i]);
}
