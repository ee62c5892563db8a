#include "node/task/workers/warm_reach.h"

#include <string.h>

static uint64_t read_spared(const json_t *fields, const struct core_id *self)
{
    enum { ID_BYTES = 4 };
    char digits[2 * ID_BYTES + 1];
    hex_encode(digits, self->bytes, ID_BYTES);
    return (uint64_t)json_integer_value(json_object_get(json_object_get(fields, "spared"), digits));
}

const char *warm_reach_read(struct warm_reach *out, struct slice words, const struct core_key *key)
{
    static const char first[] = WARM_REACH_WORD;
    out->order.owned.reach = (struct task_reach){0};
    out->order.values_size = 0;
    out->program = words;
    out->gpu_folders = 0;
    out->spared = 0;
    if (!words.size || !words.data[0] || words.data[words.size - 1]) return "it has no words";
    if (words.size < sizeof first || memcmp(words.data, first, sizeof first) != 0) return NULL;

    const char *text = (const char *)words.data + sizeof first;
    const size_t used = sizeof first + strnlen(text, words.size - sizeof first) + 1;
    if (used >= words.size || !words.data[used]) return "no program follows its needs";
    out->program = (struct slice){words.data + used, words.size - used};

    json_t *fields = json_loads(text, JSON_REJECT_DUPLICATES, NULL);
    const char *wrong = json_is_object(fields) ? reach_order_read(&out->order, fields, key) : "its needs are invalid";
    const json_int_t gpu_folders = json_integer_value(json_object_get(fields, "gpu_folders"));
    out->spared = read_spared(fields, &key->id);
    json_decref(fields);
    if (wrong) return wrong;
    if (gpu_folders < 0 || gpu_folders > UINT32_MAX) return "gpu_folders is no count";
    out->gpu_folders = (uint32_t)gpu_folders;
    return task_reach_is_sound(&out->order.owned.reach) ? NULL : "its needs are invalid";
}
