#include "llm/model/answer/stops.h"

#include <string.h>

bool stops_add(struct stops *s, struct slice text)
{
    if (text.size == 0 || text.size > STOP_SIZE || s->count == STOPS_MAX) return false;
    memcpy(s->texts[s->count].bytes, text.data, text.size);
    s->texts[s->count++].size = text.size;
    return true;
}

// Whether the text at `at` could be the beginning of a stop string; `whole`: number of a complete one, from 1.
static bool begins(const struct stops *s, const uint8_t *at, size_t size, uint32_t *whole)
{
    bool some = false;
    for (uint32_t i = 0; i < s->count; i++) {
        const size_t length = s->texts[i].size, common = length < size ? length : size;
        if (memcmp(at, s->texts[i].bytes, common)) continue;
        some = true;
        if (common == length && !*whole) *whole = i + 1;
    }
    return some;
}

size_t stops_pass(struct stops *s, struct slice in, bool last, uint8_t *out, bool *found)
{
    size_t size = s->held_size;
    memcpy(out, s->held, size);
    if (in.size) memcpy(out + size, in.data, in.size);
    size += in.size;
    s->held_size = 0;
    *found = false;
    for (size_t at = 0; at < size; at++) {
        if (!begins(s, out + at, size - at, &s->met)) continue;
        *found = s->met > 0;
        if (*found) return at;
        if (last) continue;
        s->held_size = size - at;  // shorter than a stop
        memcpy(s->held, out + at, s->held_size);
        return at;
    }
    return size;
}
