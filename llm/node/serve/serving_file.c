// HOME/serve: what is served, written at each change, and served again after a restart (serving.h).
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "node/home/settings.h"
#include "node/runtime.h"
#include "llm/node/serve/serving.h"

enum { FILE_MAX = 64 << 10 };

static const char file_name[] = "serve";

static json_t *hashes_json(const struct access *a)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < a->key_count; i++) json_array_append_new(list, json_hash(&a->keys[i]));
    return list;
}

static json_t *spread_json(const struct pipeline_request *wish)
{
    json_t *only = json_array();
    for (uint32_t k = 0; k < wish->only_count; k++) json_array_append_new(only, json_id(&wish->only[k]));
    return json_pack("{s:i, s:o}", "members", (int)wish->members, "only", only);
}

static void read_spread(const json_t *file, const char *name, struct pipeline_request *wish)
{
    const json_t *told = json_object_get(json_object_get(file, "spread"), name), *item;
    const json_int_t members = json_integer_value(json_object_get(told, "members"));
    size_t i;
    *wish = (struct pipeline_request){.members = members > 0 && members <= PIPELINE_PARTS_MAX ? (uint32_t)members : 0};
    json_array_foreach(json_object_get(told, "only"), i, item)
    {
        const char *hex = json_string_value(item);
        if (hex && wish->only_count < PIPELINE_ONLY_MAX &&
            hex_decode(wish->only[wish->only_count].bytes, CORE_ID_SIZE, hex))
            wish->only_count++;
    }
}

static uint32_t read_context(const json_t *file, const char *name)
{
    const json_int_t context = json_integer_value(json_object_get(json_object_get(file, "context"), name));
    return context > 0 && context <= UINT32_MAX ? (uint32_t)context : 0;
}

// Sets what was requested for a model, by its name: each kind of wish is an object of its own.
static void add_wishes(json_t *file, const struct served *s)
{
    const struct {
        const char *key;
        json_t *value;  // NULL: not requested
    } wishes[] = {
        {"spread", s->wish.members || s->wish.only_count ? spread_json(&s->wish) : NULL},
        {"context", s->context ? json_integer(s->context) : NULL},
        {"ahead", s->ahead[0] ? json_string(s->ahead) : NULL},
        {"cache", s->kept ? json_string(hip_kept_name(s->kept)) : NULL},
        {"keep_read", s->keep_read ? json_integer((json_int_t)s->keep_read) : NULL},
        {"allow_wrong_work", s->allows_wrong_work ? json_true() : NULL},
        {"with", json_incref(s->with)},
        {"lend_to", json_incref(s->lend_to)},
    };
    for (size_t i = 0; i < sizeof wishes / sizeof *wishes; i++)
        if (wishes[i].value) json_object_set_new(json_object_get(file, wishes[i].key), s->name, wishes[i].value);
}

void serving_save(struct serving *all)
{
    if (all->restoring) return;
    char at[ADDRESS_TEXT_MAX];
    json_t *models = json_array(), *origins = json_array();
    for (uint32_t i = 0; i < all->count; i++) json_array_append_new(models, json_string(all->items[i]->name));
    for (uint32_t i = 0; i < all->access.origin_count; i++)
        json_array_append_new(origins, json_string(all->access.origins[i]));
    address_format(&all->at, at);
    json_t *file =
        json_pack("{s:i, s:s, s:o, s:o, s:o, s:{}, s:{}, s:{}, s:{}, s:{}, s:b, s:{}, s:{}}", "schema", 1, "listen", at,
                  "models", models, "origins", origins, "keys", hashes_json(&all->access), "spread", "context", "ahead",
                  "cache", "keep_read", "ollama", all->ollama, "with", "lend_to");
    json_object_set_new(file, "allow_wrong_work", json_object());
    for (uint32_t i = 0; i < all->count; i++) add_wishes(file, all->items[i]);
    json_object_set_new(file, "from", upstreams_file(&all->upstreams));
    json_object_set_new(file, "fetch_models", json_boolean(all->search_models.wanted));
    char *text = json_dumps(file, JSON_INDENT(2));
    const enum core_err err = text
                                  ? home_write(&all->rt->home, file_name, (struct slice){(uint8_t *)text, strlen(text)})
                                  : CORE_ERR_NO_MEMORY;
    if (err) runtime_disk_failed(all->rt, err, "what is served");
    free(text);
    json_decref(file);
}

static bool read_access(const json_t *file, struct address *at, struct access *access)
{
    const json_t *item;
    size_t i;
    const char *listen = json_string_value(json_object_get(file, "listen"));
    if (!listen || address_parse(listen, at)) return false;
    json_array_foreach(json_object_get(file, "origins"), i, item)
    {
        const char *origin = json_string_value(item);
        if (!origin || !access_add_origin(access, origin)) return false;
    }
    json_array_foreach(json_object_get(file, "keys"), i, item)
    {
        const char *hash = json_string_value(item);
        if (!hash || access->key_count == ACCESS_KEYS_MAX ||
            !hex_decode(access->keys[access->key_count].bytes, CORE_HASH_SIZE, hash))
            return false;
        access->key_count++;
    }
    return true;
}

void serving_restore(struct serving *all)
{
    uint8_t *data;
    size_t size, i;
    const json_t *item;
    person_keys_open(&all->persons, &all->rt->home);
    if (all->persons.unreadable)
        snprintf(all->trouble, sizeof all->trouble,
                 "HOME/persons can't be read, and no person's key is valid; `mycel serve --key-for PERSON` makes one");
    all->start_ms = all->rt->now_ms;
    if (home_read(&all->rt->home, file_name, FILE_MAX, &data, &size)) return;
    json_t *file = json_loadb((const char *)data, size, 0, NULL);
    free(data);
    struct address at;
    struct access access = {0};
    if (!read_access(file, &at, &access)) {
        snprintf(all->trouble, sizeof all->trouble, "HOME/serve can't be read; `mycel serve NAME` replaces it");
        json_decref(file);
        return;
    }
    all->restoring = true;
    all->ollama = json_is_true(json_object_get(file, "ollama"));
    all->search_models.wanted = json_is_true(json_object_get(file, "fetch_models"));
    json_array_foreach(json_object_get(file, "models"), i, item)
    {
        const char *name = json_string_value(item);
        struct node_failure why;
        struct pipeline_request spread;
        if (name) read_spread(file, name, &spread);
        if (!name) continue;
        const struct serve_request wish = {
            .at = &at,
            .access = &access,
            .spread = &spread,
            .context = read_context(file, name),
            .keep_read = (uint64_t)json_integer_value(json_object_get(json_object_get(file, "keep_read"), name)),
            .allows_wrong_work = json_is_true(json_object_get(json_object_get(file, "allow_wrong_work"), name)),
            .cache = json_string_value(json_object_get(json_object_get(file, "cache"), name)),
            .ahead = json_string_value(json_object_get(json_object_get(file, "ahead"), name)),
            .lend_to = json_object_get(json_object_get(file, "lend_to"), name),
            .with = json_object_get(json_object_get(file, "with"), name)};
        if (!serving_start(all, name, &wish, &why)) continue;
        snprintf(all->trouble, sizeof all->trouble, "%.31s: %.300s; %.160s", name, why.what, why.remedy);
        event_emit(&all->rt->events, "serve.failed", EV_TEXT("model", name), EV_TEXT("why", why.what));
    }
    json_array_foreach(json_object_get(file, "from"), i, item)
    {
        const char *url = json_string_value(json_object_get(item, "url")),
                   *key_file = json_string_value(json_object_get(item, "key_file"));
        const struct serve_request wish = {.at = &at, .access = &access, .lend_to = json_object_get(item, "lend_to")};
        struct node_failure why;
        if (url && key_file && serving_lend(all, url, key_file, &wish, &why))
            snprintf(all->trouble, sizeof all->trouble, "%.100s: %.240s; %.160s", url, why.what, why.remedy);
    }
    all->restoring = false;
    json_decref(file);
}
