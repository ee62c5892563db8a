#include "llm/node/public/model_state.h"

#include <stdlib.h>
#include <string.h>

#include "llm/jobs/train/model_spec.h"
#include "llm/model/tensors.h"
#include "llm/node/models/tensor_files.h"

static bool has_momentum(const struct run_spec *training)
{
    return training->hyper.outer_momentum > 0;
}

bool public_model_is_same(const struct public_model *a, const struct public_model *b)
{
    return hash_equal(&a->params, &b->params) && hash_equal(&a->outer, &b->outer);
}

uint32_t public_model_objects(const struct run_spec *training, const struct public_model *model,
                              struct core_hash roots[2])
{
    roots[0] = model->params;
    if (!has_momentum(training)) return 1;
    roots[1] = model->outer;
    return 2;
}

bool public_model_is_stored(struct shared_store *store, const struct run_spec *training,
                            const struct public_model *model)
{
    return shared_store_has(store, &model->params) &&
           (!has_momentum(training) || shared_store_has(store, &model->outer));
}

struct model_state *model_state_hold(struct model_state *state)
{
    state->references++;
    return state;
}

void model_state_release(struct model_state **state)
{
    struct model_state *s = *state;
    *state = NULL;
    if (!s || --s->references) return;
    free(s->params);
    free(s->momentum);
    free(s);
}

enum core_err model_state_new(struct model_state **out, const struct run_spec *training,
                              const struct public_model *model)
{
    struct model_state *s = *out = malloc(sizeof *s);
    if (!s) return CORE_ERR_NO_MEMORY;
    *s = (struct model_state){.references = 1,
                              .model = *model,
                              .params = calloc(training->elements, sizeof(float)),
                              .momentum = has_momentum(training) ? calloc(training->elements, sizeof(float)) : NULL};
    if (s->params && (s->momentum || !has_momentum(training))) return CORE_ERR_OK;
    model_state_release(out);
    return CORE_ERR_NO_MEMORY;
}

enum core_err model_state_load(struct model_state **out, struct shared_store *store, const struct run_spec *training,
                               const struct public_model *model)
{
    const struct model_config *config = spec_model(training);
    enum core_err err = model_state_new(out, training, model);
    if (!err) err = shared_store_vector(store, &model->params, config, (*out)->params);
    if (!err && (*out)->momentum) err = shared_store_vector(store, &model->outer, config, (*out)->momentum);
    if (err) model_state_release(out);
    return err;
}

enum core_err model_state_copy(struct model_state **out, const struct run_spec *training,
                               const struct model_state *from)
{
    const enum core_err err = model_state_new(out, training, &from->model);
    if (err) return err;
    memcpy((*out)->params, from->params, training->elements * sizeof(float));
    if (from->momentum) memcpy((*out)->momentum, from->momentum, training->elements * sizeof(float));
    return CORE_ERR_OK;
}

enum core_err public_vector_put(struct leases *leases, const struct run_spec *training, const void *vector,
                                size_t width, uint64_t until, struct core_hash *root)
{
    const uint32_t count = tensors_count(spec_model(training));
    struct slice *parts = calloc(count, sizeof *parts);
    if (!parts) return CORE_ERR_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        const struct tensor t = tensors_at(spec_model(training), i);
        parts[i] = (struct slice){(const uint8_t *)vector + t.offset * width, t.count * width};
    }
    const enum core_err err = leases_put(leases, parts, count, until, root);
    free(parts);
    return err;
}

enum core_err model_state_store(const struct model_state *state, const struct run_spec *training, struct leases *leases,
                                uint64_t until)
{
    struct public_model stored = state->model;
    enum core_err err = public_vector_put(leases, training, state->params, sizeof(float), until, &stored.params);
    if (!err && state->momentum)
        err = public_vector_put(leases, training, state->momentum, sizeof(float), until, &stored.outer);
    if (!err && !public_model_is_same(&stored, &state->model)) err = CORE_ERR_VERIFY_FAILED;
    return err ? err : shared_store_sync(leases->book->store);
}
