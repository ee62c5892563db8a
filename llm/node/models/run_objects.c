#include "llm/node/models/run_objects.h"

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

bool run_objects_release(struct runs *runs, const struct core_hash *object)
{
    if (hash_is_zero(object) || run_objects_is_used(runs, object)) return false;
    if (runs->public_runs && runs->public_runs->is_leased(runs->public_own, object)) return false;
    pthread_mutex_lock(&runs->store->mutex);
    enum core_err err = object_remove(runs->store->store, object);
    pthread_mutex_unlock(&runs->store->mutex);
    if (err) event_emit(&runs->rt->events, "problem.store", EV_HASH("object", object));
    return !err;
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
