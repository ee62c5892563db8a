#include "llm/model/matrices.h"

#include "core/check.h"

enum projection matrices_end(const struct model_config *config, uint32_t layer)
{
    const struct model_layer l = config_layer(config, layer);
    if (l.keys_of != layer) return PROJECTION_K;
    return config->form.keys_as_values && !l.window ? PROJECTION_V : PROJECTION_V + 1;
}

bool matrices_has(const struct model_config *config, uint32_t layer, enum projection which, uint32_t *rows,
                  uint32_t *columns)
{
    const struct model_layer l = config_layer(config, layer);
    const uint32_t queries = config->heads * l.head_width, keys = l.kv_heads * l.head_width;
    const uint32_t shapes[PROJECTIONS][2] = {
        [PROJECTION_Q] = {queries, config->width},    [PROJECTION_K] = {keys, config->width},
        [PROJECTION_V] = {keys, config->width},       [PROJECTION_OUT] = {config->width, queries},
        [PROJECTION_GATE] = {l.inner, config->width}, [PROJECTION_UP] = {l.inner, config->width},
        [PROJECTION_DOWN] = {config->width, l.inner},
    };
    check(which < PROJECTIONS);
    *rows = shapes[which][0];
    *columns = shapes[which][1];
    return which > PROJECTION_V || which < matrices_end(config, layer);
}

bool matrices_alike(const struct model_config *config)
{
    const struct model_form *f = &config->form;
    return !f->whole_width && !f->whole_keys && !f->borrow && !f->keys_as_values && !f->dense;
}
