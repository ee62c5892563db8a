#include "llm/model/files/support_check.h"

#include <string.h>

#include "llm/model/files/family.h"
#include "llm/model/files/hf_config.h"
#include "llm/model/files/json.h"
#include "llm/model/files/error_text.h"

enum core_err support_check_config(struct slice text, char *why)
{
    struct model_config config;
    json_t *json;
    enum core_err err = json_read(&json, text, "config.json", why);
    if (err) return err;
    json_t *texts = json_object_get(json, "text_config");  // of models that also see
    if (json_is_object(texts)) {
        json_object_update_missing(texts, json);
        json_object_del(texts, "text_config");
    }
    err = hf_config_read(json_is_object(texts) ? texts : json, &config, why);
    json_decref(json);
    return err;
}

enum core_err support_check_architecture(const char *name, char *why)
{
    for (uint32_t i = FAMILY_LLAMA; i < FAMILY_COUNT; i++)
        if (strcmp(families[i]->name, name) == 0) return CORE_ERR_OK;
    return error_text_say(why, CORE_ERR_UNSUPPORTED, "unsupported model architecture '%s'; supported: %s",
                          error_text_name((struct slice){(const uint8_t *)name, strlen(name)}).text,
                          family_list().text);
}
