#include "node/inspect/details_filter.h"

#include <stdio.h>
#include <string.h>

#include "core/text.h"

enum { DEPTH_MAX = 5, TEXT_MAX = 1024, KEY_MAX = 32 };

// Hardware has neither serial numbers, nor drivers' messages, nor load.
static const char *const fields[DETAILS_KINDS] = {
    [DETAILS_HW] =
        (" machine devices peer model packages cores cpus cores_usable cpus_usable cpus_quota memory_bytes "
         "memory_limit_bytes nodes node package caches level count bytes kinds name speed_percent pci usable "
         "image driver threads units gflops gbytes_per_s index peers lanes device state duty_percent "
         "shards for places arrays checkpoints connected "),
    [DETAILS_CHECKS] = " healthy checks check state trouble peer cause remedy ",
    [DETAILS_LOG] = " lines ",
    [DETAILS_SUBTOTAL] = " parts subtotal sent to bytes partial since_s ",
    [DETAILS_TRAINING] =
        " sent to bytes_per_s output_lines curves name points card speed computing sending waiting cause remedy ",
    [DETAILS_OUTPUT] = " lines next ",
    [DETAILS_HISTORY] = " lines next ",
};

static json_t *plain(const char *text)
{
    char copy[TEXT_MAX];
    snprintf(copy, sizeof copy, "%s", text);
    text_mend(copy);
    const bool is_plain = text_is_plain(copy, strlen(copy));
    for (char *c = copy; *c && !is_plain; c++)
        if (*c < ' ' || *c > '~') *c = '?';
    return json_string(copy);
}

static json_t *filter(const json_t *value, const char *keys, int depth)  // NOLINT(misc-no-recursion): DEPTH_MAX
{
    const char *key;
    const json_t *item;
    size_t i;
    if (json_is_string(value)) return plain(json_string_value(value));
    if (!json_is_array(value) && !json_is_object(value)) return json_deep_copy(value);
    if (depth == DEPTH_MAX) return json_null();
    json_t *copy = json_is_array(value) ? json_array() : json_object();
    json_array_foreach(value, i, item) json_array_append_new(copy, filter(item, keys, depth + 1));
    json_object_foreach((json_t *)value, key, item)
    {
        char word[KEY_MAX + 3];
        if (strlen(key) > KEY_MAX || strchr(key, ' ')) continue;
        snprintf(word, sizeof word, " %s ", key);
        if (strstr(keys, word)) json_object_set_new(copy, key, filter(item, keys, depth + 1));
    }
    return copy;
}

json_t *details_filter(const json_t *value, enum details kind)
{
    return json_is_object(value) ? filter(value, fields[kind], 0) : NULL;
}
