#include "llm/record/origin.h"

#include <stdio.h>
#include <string.h>

#include "llm/model/files/export.h"

static enum core_err open_file(struct gguf **out, struct slice file, char why[RECORD_WHY_SIZE])
{
    char said[CONFIG_WHY_SIZE] = "";
    const enum core_err err = gguf_open(out, file, said);
    snprintf(why, RECORD_WHY_SIZE, "%s", said);
    return err;
}

// Accepts only types that can be requested.
static void read_weights(const struct gguf *g, struct record_origin *origin)
{
    struct slice said;
    if (!gguf_text(g, EXPORT_WEIGHTS_KEY, &said)) return;
    for (int i = 0; i < HIP_WEIGHT_TYPES; i++) {
        const char *name = hip_weight_name((enum hip_weight_type)i);
        if (said.size == strlen(name) && memcmp(said.data, name, said.size) == 0)
            snprintf(origin->weights, sizeof origin->weights, "%s", name);
    }
}

enum core_err record_origin_read(struct slice file, struct record_origin *origin, char why[RECORD_WHY_SIZE])
{
    struct gguf *g;
    struct slice run;
    uint8_t id[CORE_HASH_SIZE];
    *origin = (struct record_origin){0};
    const enum core_err err = open_file(&g, file, why);
    if (err) return err;
    const bool said = gguf_text(g, EXPORT_RUN_KEY, &run) && gguf_whole(g, EXPORT_ROUND_KEY, &origin->round);
    if (said && run.size == sizeof origin->run - 1) memcpy(origin->run, run.data, run.size);
    read_weights(g, origin);
    gguf_close(g);
    if (hex_decode(id, sizeof id, origin->run)) return CORE_ERR_OK;
    snprintf(why, RECORD_WHY_SIZE, "it names no run that it is from; 'mycel model export RUN' writes files that do");
    return CORE_ERR_NOT_FOUND;
}

void record_origin_place(struct slice file, uint64_t at, char out[ORIGIN_PLACE_SIZE])
{
    char why[RECORD_WHY_SIZE];
    struct gguf *g;
    uint32_t count = 0;
    uint64_t nearest = 0;
    snprintf(out, ORIGIN_PLACE_SIZE, "its head");
    if (open_file(&g, file, why)) return;
    const struct gguf_tensor *t = gguf_tensors(g, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (t[i].offset > at || t[i].offset < nearest) continue;
        nearest = t[i].offset;
        snprintf(out, ORIGIN_PLACE_SIZE, "tensor '%.*s'", t[i].name.size < 100 ? (int)t[i].name.size : 100,
                 (const char *)t[i].name.data);
    }
    gguf_close(g);
}
