#include "llm/record/record_export.h"

#include <string.h>

#include "llm/model/tensors.h"

bool record_params_fit(const struct run_spec *spec, struct slice bytes)
{
    return bytes.size == tensors_parameters(spec_model(spec)) * sizeof(float);
}

enum core_err record_params_read(const struct run_spec *spec, const struct core_hash *root, struct slice bytes,
                                 float *params)
{
    const struct model_config *config = spec_model(spec);
    if (!record_params_fit(spec, bytes)) return CORE_ERR_VERIFY_FAILED;
    for (uint32_t i = 0; i < tensors_count(config); i++) {
        const struct tensor t = tensors_at(config, i);
        memcpy(params + t.offset, bytes.data, t.count * sizeof *params);
        bytes.data += t.count * sizeof *params;
    }
    const struct core_hash found = tensors_hash(config, params, NULL);
    return hash_equal(&found, root) ? CORE_ERR_OK : CORE_ERR_VERIFY_FAILED;
}

uint32_t record_params_parts(const struct run_spec *spec, const void *params, bool is_packed,
                             struct slice parts[CONFIG_TENSORS_MAX])
{
    const struct model_config *config = spec_model(spec);
    const uint32_t count = tensors_count(config);
    uint64_t packed = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct tensor t = tensors_at(config, i);
        parts[i] = (struct slice){(const uint8_t *)params + (is_packed ? packed : t.offset) * sizeof(float),
                                  t.count * sizeof(float)};
        packed += t.count;
    }
    return count;
}

enum core_err record_model_export(const struct record_model *model, enum export_form form, enum hip_weight_type type,
                                  const struct export_sink *sink, char *why)
{
    const struct model_config *config = spec_model(model->spec);
    struct model_base *base = NULL;
    char run[2 * CORE_HASH_SIZE + 1];
    hex_encode(run, model->run->bytes, sizeof model->run->bytes);
    enum core_err err = model->spec->has_base ? model_base_open_any(&base, model->base, why) : CORE_ERR_OK;
    if (!err && base) err = model_base_fits(base, config, why);
    const struct export_order order = {.base = base,
                                       .trained = config,
                                       .params = model->params,
                                       .form = form,
                                       .type = type,
                                       .run = run,
                                       .round = (uint32_t)model->round,
                                       .base_name = config->name};
    if (!err) err = export_model(&order, sink, why);
    model_base_close(base);
    return err;
}
