// The table of the mesh's GPUs in `top`.
#include <stdio.h>
#include <string.h>

#include "tools/cli/client.h"
#include "tools/look/top.h"

enum column { HOST, DEVICE, MODEL, MEMORY, UTILISATION, TEMPERATURE, USERS, COLUMNS };

static const struct table_column columns[COLUMNS] = {
    {"HOST", false, 20}, {"GPU", false, 0}, {"MODEL", false, 32},  {"MEMORY", true, 0},
    {"UTIL", true, 0},   {"TEMP", true, 0}, {"USED BY", false, 0},
};

// The column beside it names the vendor, and the end of a model's name tells most.
static const char *skip_brands(const char *model)
{
    static const char *const brands[] = {"NVIDIA ", "GeForce ", "AMD ", "Radeon ", "Instinct "};
    for (size_t i = 0; i < sizeof brands / sizeof *brands; i++)
        if (strncmp(model, brands[i], strlen(brands[i])) == 0) model += strlen(brands[i]);
    return model;
}

static void add_memory(struct table *t, const json_t *gpu)
{
    const double total = field_number(gpu, "total_bytes", -1) / 1e9, used = field_number(gpu, "used_bytes", -1) / 1e9;
    const int decimals = total < 100;
    if (total < 0)
        table_add(t, TINT_DIM, "-");
    else if (used < 0)
        table_add(t, TINT_DIM, "-/%.*f GB", decimals, total);
    else
        table_add(t, TINT_NONE, "%.*f/%.*f GB", decimals, used, decimals, total);
}

static void add_sensor(struct table *t, double value, const char *unit)
{
    if (value < 0)
        table_add(t, TINT_DIM, "-");
    else
        table_add(t, TINT_NONE, "%.0f%s", value, unit);
}

// Each further user has a line of its own.
static void add_gpu(struct table *t, const json_t *gpu, bool utf8)
{
    char host[ATLAS_LABEL_MAX + 1];
    const json_t *user;
    size_t i;
    table_add(t, TINT_NONE, "%s", top_safe(host, gpu, "host", "?"));
    table_add(t, TINT_NONE, "%s", field_text(gpu, "device", "?"));
    table_add(t, TINT_NONE, "%s", skip_brands(field_text(gpu, "model", "")));
    add_memory(t, gpu);
    add_sensor(t, 100 * field_number(gpu, "utilisation", -1), "%");
    add_sensor(t, field_number(gpu, "temperature_celsius", -1), utf8 ? "°C" : "C");
    json_array_foreach(json_object_get(gpu, "used_by"), i, user)
    {
        while (t->used % COLUMNS != USERS) table_add(t, TINT_NONE, "%s", "");
        table_add(t, top_state_tint(field_text(gpu, "state", "")), "%s", json_string_value(user));
    }
}

static void add_summary(const json_t *gpus, const struct top_display *display, struct top_lines *out)
{
    static const char *const states[] = {"free", "booked", "filled", "lost", "unknown", "private"};
    char line[TOP_LINE_SIZE] = "", count[TEXT_SIZE], hosts[TEXT_SIZE];
    const json_t *gpu;
    size_t i;
    for (size_t k = 0; k < sizeof states / sizeof *states; k++) {
        size_t found = 0;
        json_array_foreach(gpus, i, gpu) found += strcmp(field_text(gpu, "state", ""), states[k]) == 0;
        if (found || !k) top_append(line, "%s%zu %s", k ? ", " : "", found, states[k]);
    }
    top_lines_say(out, display->width, 2, "%s on %s: %s", text_things(count, (double)json_array_size(gpus), "GPU"),
                  text_things(hosts, (double)top_count_hosts(gpus), "host"), line);
}

bool top_gpus(const json_t *load, const struct top_display *display, struct top_lines *out)
{
    const json_t *gpus = json_object_get(load, "gpu_rows"), *gpu;
    struct table_column kept[TABLE_COLUMNS_MAX];
    struct table t;
    size_t i;
    if (!json_array_size(gpus)) return false;
    add_summary(gpus, display, out);
    top_table_open(&t, columns, COLUMNS, display);
    json_array_foreach(gpus, i, gpu) add_gpu(&t, gpu, display->utf8);
    top_table_fit(&t, 1 << MODEL | 1 << TEMPERATURE, kept, display);
    top_lines_table(out, &t, NULL, display->filter);
    return true;
}
