#include "llm/node/models/models.h"

#include <dirent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/json_values.h"
#include "llm/model/files/family.h"
#include "node/home/home.h"
#include "node/runtime.h"

enum { ENTRY_LIMIT = 64 << 10, ENTRY_NAME = CONFIG_NAME_SIZE + 16 };

static void file_of(char out[ENTRY_NAME], const char *name)
{
    snprintf(out, ENTRY_NAME, "models/%s", name);
}

bool model_name_valid(const char *name)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    const size_t size = strlen(name);
    return size > 0 && size < CONFIG_NAME_SIZE && strspn(name, plain) == size && name[0] != '.' && !config_preset(name);
}

// ---- JSON ----

json_t *model_json(const struct model_entry *e)
{
    const struct model_config *c = &e->config;
    check(c->family < FAMILY_COUNT);
    char why[CONFIG_WHY_SIZE];
    return json_pack("{s:s, s:o, s:I, s:I, s:s, s:s, s:i, s:i, s:i, s:i, s:b, s:b, s:o, s:o, s:s?}", "name", c->name,
                     "object", json_hash(&e->root), "bytes", (json_int_t)e->size, "parameters",
                     (json_int_t)e->parameters, "architecture", families[c->family]->name, "weights", e->weights,
                     "layers", (int)c->layers, "width", (int)c->width, "vocabulary", (int)c->vocab, "context",
                     (int)c->context, "answers", !c->form.reads, "learns", config_learns(c, false, why), "title",
                     e->title[0] ? json_string(e->title) : json_null(), "licence",
                     e->licence[0] ? json_string(e->licence) : json_null(), "hub", e->hub[0] ? e->hub : NULL);
}

static json_t *config_json(const struct model_config *config)
{
    uint8_t bytes[CONFIG_ENCODED_MAX + CONFIG_NAME_SIZE];
    char hex[2 * sizeof bytes + 1];
    struct writer w = writer_over(bytes, sizeof bytes);
    config_encode(&w, config);
    check(!w.overflowed);
    hex_encode(hex, bytes, w.size);
    return json_string(hex);
}

static bool config_of(const json_t *text, struct model_config *config)
{
    uint8_t bytes[CONFIG_ENCODED_MAX + CONFIG_NAME_SIZE];
    const char *hex = json_string_value(text);
    const size_t size = hex ? strlen(hex) / 2 : 0;
    if (!size || size > sizeof bytes || !hex_decode(bytes, size, hex)) return false;
    struct reader r = reader_over(bytes, size);
    return config_decode(&r, config) == CORE_ERR_OK && reader_finished(&r);
}

static void copy(char *out, size_t size, const json_t *text)
{
    snprintf(out, size, "%s", json_is_string(text) ? json_string_value(text) : "");
}

static bool entry_of(const json_t *o, struct model_entry *e)
{
    const char *root = json_string_value(json_object_get(o, "object"));
    *e = (struct model_entry){.size = (uint64_t)json_integer_value(json_object_get(o, "bytes")),
                              .parameters = (uint64_t)json_integer_value(json_object_get(o, "parameters"))};
    copy(e->weights, sizeof e->weights, json_object_get(o, "weights"));
    copy(e->title, sizeof e->title, json_object_get(o, "title"));
    copy(e->hub, sizeof e->hub, json_object_get(o, "hub"));
    copy(e->licence, sizeof e->licence, json_object_get(o, "licence"));
    return root && hex_decode(e->root.bytes, CORE_HASH_SIZE, root) &&
           config_of(json_object_get(o, "config"), &e->config);
}

// ---- the table ----

static uint32_t place_of(const struct models *all, const char *name)
{
    uint32_t at = 0;
    while (at < all->count && strcmp(all->items[at].config.name, name) < 0) at++;
    return at;
}

const struct model_entry *models_find(const struct models *all, const char *name)
{
    const uint32_t at = place_of(all, name);
    return at < all->count && strcmp(all->items[at].config.name, name) == 0 ? &all->items[at] : NULL;
}

static enum core_err insert(struct models *all, const struct model_entry *entry)
{
    const uint32_t at = place_of(all, entry->config.name);
    if (at < all->count && strcmp(all->items[at].config.name, entry->config.name) == 0) {
        all->items[at] = *entry;
        return CORE_ERR_OK;
    }
    if (all->count == MODELS_MAX) return CORE_ERR_TOO_LARGE;
    struct model_entry *grown = realloc(all->items, (all->count + 1) * sizeof *grown);
    if (!grown) return CORE_ERR_NO_MEMORY;
    all->items = grown;
    memmove(&grown[at + 1], &grown[at], (all->count++ - at) * sizeof *grown);
    grown[at] = *entry;
    return CORE_ERR_OK;
}

void models_load(struct models *all)
{
    char path[HOME_PATH_SIZE + 256];
    home_file(&all->rt->home, "models", path);
    DIR *dir = opendir(path);
    if (!dir) return;
    for (struct dirent *e; (e = readdir(dir));) {
        char name[ENTRY_NAME];
        uint8_t *bytes;
        size_t size;
        struct model_entry entry;
        if (!model_name_valid(e->d_name)) continue;
        file_of(name, e->d_name);
        if (home_read(&all->rt->home, name, ENTRY_LIMIT, &bytes, &size)) continue;
        json_t *o = json_loadb((const char *)bytes, size, 0, NULL);
        const bool good = entry_of(o, &entry) && strcmp(entry.config.name, e->d_name) == 0;
        if (!good || insert(all, &entry)) event_emit(&all->rt->events, "problem.model", EV_TEXT("name", e->d_name));
        json_decref(o);
        free(bytes);
    }
    closedir(dir);
}

void models_close(struct models *all)
{
    free(all->items);
    all->items = NULL;
    all->count = 0;
}

enum core_err models_put(struct models *all, const struct model_entry *entry)
{
    char name[ENTRY_NAME];
    check(model_name_valid(entry->config.name));
    json_t *o = model_json(entry);
    json_object_set_new(o, "config", config_json(&entry->config));
    char *text = json_dumps(o, JSON_INDENT(2));
    json_decref(o);
    if (!text) return CORE_ERR_NO_MEMORY;
    file_of(name, entry->config.name);
    enum core_err err =
        all->count == MODELS_MAX && !models_find(all, entry->config.name) ? CORE_ERR_TOO_LARGE : CORE_ERR_OK;
    if (err) runtime_refused(all->rt, MODELS_MAX, "models", "remove one: `mycel model rm NAME`");
    if (!err) err = home_write(&all->rt->home, name, (struct slice){(const uint8_t *)text, strlen(text)});
    free(text);
    return err ? err : insert(all, entry);
}

void models_remove(struct models *all, const char *name)
{
    char file[ENTRY_NAME];
    const uint32_t at = place_of(all, name);
    if (!models_find(all, name)) return;
    file_of(file, name);  // `name` may be the entry's own
    memmove(&all->items[at], &all->items[at + 1], (--all->count - at) * sizeof *all->items);
    home_remove(&all->rt->home, file);
}

bool models_has(const struct models *all, const struct core_hash *root)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (hash_equal(&all->items[i].root, root)) return true;
    return false;
}
