#include "llm/model/places.h"

#include "core/check.h"

enum core_err places_bring(const struct forward *pass, struct hip_place *host, struct hip_place *device)
{
    const uint32_t rows = forward_rows(pass);
    const bool encoder = pass->config->form.reads;
    int32_t *positions = (int32_t *)(host + rows);
    struct hip_place *place = host;
    check(device == pass->places);
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++) {
        const uint32_t end = s->first + s->rows;
        const enum core_err err = encoder && s->first ? CORE_ERR_UNSUPPORTED : kv_cache_grow(s->cache, end);
        if (err) return err;
        for (uint32_t i = 0; i < s->rows; i++) {
            const uint32_t position = s->first + i;
            *place++ = (struct hip_place){s->cache->list, position, encoder ? end : position + 1, i, s->rows - 1 - i};
            *positions++ = (int32_t)position;
        }
    }
    hip_upload(pass->stream, device, host, rows * PLACES_ROW_SIZE);
    return CORE_ERR_OK;
}

const int32_t *places_positions(const struct forward *pass)
{
    return (const int32_t *)(pass->places + forward_rows(pass));
}

void places_attend(const struct forward *pass, uint32_t layer, const struct hip_attention *args)
{
    // The caches of a pass have the same layout.
    struct hip_attend_kept a = kv_cache_launch(pass->spans[0].cache, layer, args);
    a.of.places = pass->places;
    for (const struct forward_span *s = pass->spans; s < pass->spans + pass->span_count; s++)
        if (s->first + s->rows > a.of.longest) a.of.longest = s->first + s->rows;
    hip_attend_kept(pass->stream, &a);
}
