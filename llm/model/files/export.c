#include "llm/model/files/export.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "core/check.h"
#include "llm/model/files/bytes_keys.h"
#include "llm/model/files/export_parts.h"
#include "llm/model/files/error_text.h"

static enum core_err check_order(const struct export_order *o, char *why)
{
    const bool adapter = o->form == EXPORT_PEFT || o->form == EXPORT_GGUF_ADAPTER;
    if (adapter && !(o->trained && o->trained->adapter.rank))
        return error_text_say(why, CORE_ERR_USAGE,
                              "there is no adapter: the model can be exported as gguf or safetensors");
    if (o->type == HIP_WEIGHT_TYPES || (adapter && o->type == HIP_WEIGHT_F32)) return CORE_ERR_OK;
    if (adapter) return error_text_say(why, CORE_ERR_USAGE, "an adapter alone is written in F32");
    const bool whole = o->type == HIP_WEIGHT_F32 || o->type == HIP_WEIGHT_F16 || o->type == HIP_WEIGHT_BF16;
    if (whole || (o->type == HIP_WEIGHT_Q8_0 && o->form == EXPORT_GGUF)) return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_USAGE,
                          "unsupported weight type: expected F32, F16 or BF16, for a GGUF file also Q8_0");
}

bool export_form_named(const char *name, enum export_form *form)
{
    static const char *const names[] = {
        [EXPORT_GGUF] = "gguf", [EXPORT_SAFETENSORS] = "safetensors", [EXPORT_PEFT] = "peft"};
    size_t i = 0;
    while (i < sizeof names / sizeof *names && strcmp(names[i], name) != 0) i++;
    *form = (enum export_form)i;
    return i < sizeof names / sizeof *names;
}

bool export_type_named(const char *name, enum hip_weight_type *type)
{
    int i = 0;
    while (i < HIP_WEIGHT_TYPES && (!name || strcasecmp(hip_weight_name((enum hip_weight_type)i), name) != 0)) i++;
    *type = (enum hip_weight_type)i;
    return !name || i < HIP_WEIGHT_TYPES;
}

enum core_err export_model(const struct export_order *order, const struct export_sink *sink, char *why)
{
    static enum core_err (*const forms[])(const struct export_parts *) = {
        [EXPORT_GGUF] = export_gguf,
        [EXPORT_SAFETENSORS] = export_safetensors,
        [EXPORT_PEFT] = export_peft,
        [EXPORT_GGUF_ADAPTER] = export_gguf_adapter,
    };
    why[0] = 0;
    enum core_err err = check_order(order, why);
    struct export_parts parts = {.order = order, .sink = sink, .why = why};
    struct bytes_keys own = {0};
    if (!err) err = merged_open(&parts.model, order->base, order->trained, order->params, why);
    parts.model.peft = order->peft;
    if (!err && !order->base) err = bytes_keys_open(&own, &parts.model.config, why);
    if (!err) {
        parts.keys = order->base ? model_base_file(order->base) : own.gguf;
        err = forms[order->form](&parts);
    }
    bytes_keys_close(&own);
    merged_close(&parts.model);
    if (err && !why[0]) error_text_say(why, err, "%s", core_error_text(err));
    return err;
}
