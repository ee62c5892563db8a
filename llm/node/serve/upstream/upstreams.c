#include "llm/node/serve/upstream/upstreams.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/event.h"
#include "core/json_values.h"
#include "node/clock.h"
#include "node/home/settings.h"
#include "node/node.h"
#include "llm/node/serve/http/api_parts.h"

enum { LIST_MAX = 4 << 20, LIST_EVERY_MS = 15000, LIST_AGAIN_MS = 1000 };

// ---- the server's key ----

// The first line of the file. False: it can't be read, or has no key.
static bool read_key(const char *path, char key[UPSTREAM_KEY_SIZE])
{
    key[0] = 0;
    if (!path[0]) return true;
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    const ssize_t size = file < 0 ? -1 : read(file, key, UPSTREAM_KEY_SIZE - 1);
    if (file >= 0) close(file);
    key[size > 0 ? size : 0] = 0;
    key[strcspn(key, "\r\n")] = 0;
    size_t end = strlen(key);
    while (end && key[end - 1] == ' ') key[--end] = 0;
    for (const char *c = key; *c; c++)
        if (*c <= ' ' || *c > '~') return false;
    return key[0] != 0;
}

// ---- names ----

// "Qwen/Qwen3-8B", "/models/smol.gguf" and "llama3:latest" are Qwen3-8B, smol and llama3 here: what stands before a
// slash is a member's name.
static void name_here(const char *id, char out[API_NAME_SIZE])
{
    static const char *const ends[] = {".gguf", ":latest"};
    const char *slash = strrchr(id, '/');
    snprintf(out, API_NAME_SIZE, "%s", slash && slash[1] ? slash + 1 : id);
    for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
        const size_t size = strlen(out), end = strlen(ends[i]);
        if (size > end && strcmp(out + size - end, ends[i]) == 0) out[size - end] = 0;
    }
}

// Other machines' models leave their names to those on this peer.
static bool is_taken(struct api *a, const struct upstream_lent *m, const char *name)
{
    const struct api_model *other = api_model_find(a, name);
    const bool away = other && other->answerer && other->answerer->forwards;
    return (other && !away && other->answers != m) || api_alias_find(a, name);
}

static void unlist_model(struct upstream_lent *m)
{
    struct api_model *listed = api_model_of(m->server->all->api, m);
    if (listed) api_remove_model(m->server->all->api, listed);
    m->name[0] = 0;
}

// Adds a model to the API, or updates its facts there. If another model has its name, it gets the server's port, too.
static void list_model(struct upstream_lent *m)
{
    struct api *a = m->server->all->api;
    char name[API_NAME_SIZE], plain[API_NAME_SIZE];
    name_here(m->model.id, plain);
    memcpy(name, plain, sizeof name);
    const char *port = strrchr(m->server->url, ':');
    if (is_taken(a, m, name))
        snprintf(name, sizeof name, "%.*s@%.16s", (int)sizeof name - 20, plain, port[1] == '/' ? "80" : port + 1);
    if (m->model.cloud || is_taken(a, m, name)) {
        unlist_model(m);
        return;
    }
    const struct model_facts facts = {.ready = m->server->state == UPSTREAM_READY,
                                      .context = m->model.context,
                                      .embeds = m->model.embeds,
                                      .chats = !m->model.embeds,
                                      .unsigned_answers = true};
    struct api_model *listed = api_add_answerer(a, name, &upstream_answerer, m, &facts);
    if (!listed) return;
    snprintf(listed->peer, sizeof listed->peer, "%s", m->server->all->peer);
    memcpy(m->name, name, sizeof name);
}

static void drop_model(struct upstream_lent *m)
{
    unlist_model(m);
    free(m);
}

// ---- the server's list ----

static void take_models(struct upstream_server *s, const struct upstream_model *models, uint32_t count)
{
    s->at_once = UPSTREAM_AT_ONCE;
    for (struct upstream_lent *m = s->models; m; m = m->next) m->listed = false;
    for (uint32_t i = 0; i < count; i++) {
        struct upstream_lent *m = s->models;
        while (m && strcmp(m->model.id, models[i].id) != 0) m = m->next;
        if (!m && !(m = calloc(1, sizeof *m))) continue;
        if (!m->server) {
            *m = (struct upstream_lent){.next = s->models, .server = s};
            s->models = m;
        }
        m->model = models[i];
        m->listed = true;
        if (models[i].batches) s->at_once = UPSTREAM_AT_ONCE_MANY;
    }
    for (struct upstream_lent **at = &s->models, *m; (m = *at);) {
        if (m->listed) {
            at = &m->next;
            continue;
        }
        *at = m->next;
        drop_model(m);
    }
}

static void gone(struct upstream_server *s, const char *why)
{
    s->state = UPSTREAM_GONE;
    s->list_format = UPSTREAM_OPENAI;  // another program may have the address next
    snprintf(s->why, sizeof s->why, "%s", why);
}

// Asks for the other API's list at once.
static void ask_for(struct upstream_server *s, enum upstream_format format)
{
    s->list_format = format;
    s->next_ms = 0;
}

static void take_list(struct upstream_server *s, unsigned status)
{
    struct upstream_model models[UPSTREAM_MODELS_MAX];
    const struct slice body = {(const uint8_t *)s->list.data, s->list.size};
    uint32_t count;
    enum upstream_program program;
    char why[UPSTREAM_WHY_SIZE];
    const bool v1 = s->list_format == UPSTREAM_OPENAI, no_tags = s->no_tags, has_v1 = s->has_v1;
    const bool good = status == 200 && upstream_models_read(s->list_format, body, models, &count, &program),
               locked = status == 401 || status == 403;
    s->has_v1 = v1 && good;
    s->no_tags = !v1 && !good && has_v1 && status < 500;
    if (s->no_tags) {  // a proxy may pass only /v1 on
        ask_for(s, UPSTREAM_OPENAI);
    } else if (locked) {
        gone(s, s->key[0] ? "it refuses the key in --from-key" : "it requires an API key (--from-key FILE)");
    } else if (v1 && !no_tags && (good ? program == UPSTREAM_IS_OLLAMA : s->state != UPSTREAM_READY)) {
        ask_for(s, UPSTREAM_OLLAMA);
    } else if (!good) {
        snprintf(why, sizeof why, "it lists no models (HTTP status %u)", status);
        gone(s, why);
    } else if (program == UPSTREAM_IS_MYCEL) {
        gone(s, "it is a mycel peer, whose models need no --from");
        take_models(s, NULL, 0);
    } else {
        s->state = UPSTREAM_READY;
        s->format = s->list_format;
        take_models(s, models, count);
    }
}

static void look(struct upstream_server *s, uint64_t now_ms)
{
    struct upstreams *u = s->all;
    char why[UPSTREAM_WHY_SIZE];
    unsigned status;
    if (!s->listing) {
        if (now_ms < s->next_ms) return;
        s->list.size = 0;
        if (read_key(s->key_file, s->key))
            s->listing = upstream_send(u->client, s->url, s->key, upstream_models_path(s->list_format), NULL);
        else
            gone(s, "the file of --from-key has no key");
        s->next_ms = now_ms + LIST_AGAIN_MS;
        return;
    }
    const enum upstream_call_state state = upstream_fetch(s->listing, &s->list, &status, why);
    if (state <= UPSTREAM_FLOWS && s->list.size <= LIST_MAX) return;
    upstream_drop(s->listing);
    s->listing = NULL;
    if (state == UPSTREAM_ENDED)
        take_list(s, status);
    else
        gone(s, state == UPSTREAM_FAILED ? why : "its list of models is too large");
    if (s->state == UPSTREAM_READY && s->next_ms) s->next_ms = now_ms + LIST_EVERY_MS;
    for (struct upstream_lent *m = s->models; m; m = m->next) list_model(m);
}

void upstreams_look(struct upstreams *u, uint64_t now_ms, const struct event_sink *events)
{
    if (!u->count) return;
    pthread_mutex_lock(&u->api->mutex);
    for (uint32_t i = 0; i < u->count; i++) {
        struct upstream_server *s = u->servers[i];
        look(s, now_ms);
        if (!s->listing && !s->next_ms) look(s, now_ms);
        if (s->state == s->told) continue;
        s->told = s->state;
        if (s->state == UPSTREAM_READY)
            event_emit(events, "serve.server_ready", EV_TEXT("url", s->url));
        else
            event_emit(events, "serve.server_gone", EV_TEXT("url", s->url), EV_TEXT("why", s->why));
    }
    pthread_mutex_unlock(&u->api->mutex);
}

// ---- adding and removing ----

struct upstream_server *upstreams_find(const struct upstreams *u, const char *url)
{
    char plain[UPSTREAM_URL_SIZE];
    if (upstream_url_read(url, plain)) return NULL;
    for (uint32_t i = 0; i < u->count; i++)
        if (strcmp(u->servers[i]->url, plain) == 0) return u->servers[i];
    return NULL;
}

struct upstream_server *upstreams_with(const struct upstreams *u, const char *name)
{
    struct upstream_server *found = NULL;
    if (!u->count) return NULL;
    pthread_mutex_lock(&u->api->mutex);
    for (uint32_t i = 0; i < u->count; i++)
        for (const struct upstream_lent *m = u->servers[i]->models; m; m = m->next)
            if (strcmp(m->name, name) == 0) found = u->servers[i];
    pthread_mutex_unlock(&u->api->mutex);
    return found;
}

enum core_err upstreams_add(struct upstreams *u, struct api *api, const char *url, const char *key_file,
                            struct node_failure *why)
{
    char plain[UPSTREAM_URL_SIZE], key[UPSTREAM_KEY_SIZE];
    const char *wrong = upstream_url_read(url, plain);
    struct upstream_server *s = wrong ? NULL : upstreams_find(u, plain);
    if (wrong) {
        node_failure_set(why, "give the address of a server on this machine or in its private network", "'%.100s' %s",
                         url, wrong);
        return CORE_ERR_USAGE;
    }
    if (!read_key(key_file, key)) {
        node_failure_set(why, "put the key into its first line, readable by this peer", "there is no key in %.200s",
                         key_file);
        return CORE_ERR_USAGE;
    }
    explicit_bzero(key, sizeof key);
    if (!s && u->count == UPSTREAMS_MAX) {
        api_refused(api, UPSTREAMS_MAX, "lent servers", "`mycel serve stop URL` one");
        node_failure_set(why, "`mycel serve stop URL` one", "limit reached: %d servers are already lent",
                         UPSTREAMS_MAX);
        return CORE_ERR_LIMIT;
    }
    if (!s && !(s = calloc(1, sizeof *s))) return node_fail(why, CORE_ERR_NO_MEMORY, "the server", "free some memory");
    if (!u->client) {
        const enum core_err err = upstream_client_open(&u->client, api_told, api);
        if (err) {
            free(s);  // without a client there were no servers
            return node_fail(why, err, "other servers need libcurl 7.68 or newer", "install it (Debian: libcurl4)");
        }
    }
    u->api = api;
    pthread_mutex_lock(&api->mutex);
    if (!s->all) u->servers[u->count++] = s;
    s->all = u;
    s->at_once = UPSTREAM_AT_ONCE;
    s->next_ms = 0;
    memcpy(s->url, plain, sizeof plain);
    snprintf(s->key_file, sizeof s->key_file, "%s", key_file);
    pthread_mutex_unlock(&api->mutex);
    return CORE_ERR_OK;
}

void upstreams_remove(struct upstreams *u, struct upstream_server *s)
{
    uint32_t i = 0;
    pthread_mutex_lock(&u->api->mutex);
    while (u->servers[i] != s) i++;
    u->servers[i] = u->servers[--u->count];
    take_models(s, NULL, 0);
    if (s->listing) upstream_drop(s->listing);
    pthread_mutex_unlock(&u->api->mutex);
    explicit_bzero(s->key, sizeof s->key);
    free(s->list.data);
    json_decref(s->lend_to);
    free(s);
    if (u->count) return;
    upstream_client_close(u->client);
    u->client = NULL;
}

void upstreams_close(struct upstreams *u)
{
    while (u->count) upstreams_remove(u, u->servers[u->count - 1]);
}

// ---- reports ----

static json_t *lent_json(const struct upstream_lent *m)
{
    return json_pack("{s:s, s:s, s:o, s:i, s:i, s:I, s:I, s:I}", "name", m->name, "id", m->model.id, "context",
                     m->model.context ? json_integer(m->model.context) : json_null(), "writing", (int)m->writing,
                     "waiting", (int)m->waiting, "questions", (json_int_t)m->asked, "prompt_tokens",
                     (json_int_t)m->prompt_tokens, "tokens", (json_int_t)m->tokens);
}

json_t *upstream_json(struct upstream_server *s)
{
    static const char *const states[] = {"new", "ready", "gone"};
    json_t *models = json_array(), *cloud = json_array();
    pthread_mutex_lock(&s->all->api->mutex);
    for (const struct upstream_lent *m = s->models; m; m = m->next)
        json_array_insert_new(m->model.cloud ? cloud : models, 0,
                              m->model.cloud ? json_string(m->model.id) : lent_json(m));
    json_t *o =
        json_pack("{s:s, s:s, s:o, s:b, s:o}", "url", s->url, "state", states[s->state], "why",
                  s->state == UPSTREAM_GONE ? json_string(s->why) : json_null(), "receipts", false, "models", models);
    pthread_mutex_unlock(&s->all->api->mutex);
    json_object_set_new(o, "cloud_models", cloud);
    json_object_set_new(o, "lend_to", s->lend_to ? json_incref(s->lend_to) : json_array());
    return o;
}

json_t *upstreams_json(const struct upstreams *u)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < u->count; i++) json_array_append_new(list, upstream_json(u->servers[i]));
    return list;
}

json_t *upstreams_file(const struct upstreams *u)
{
    json_t *list = json_array();
    for (uint32_t i = 0; i < u->count; i++) {
        const struct upstream_server *s = u->servers[i];
        json_array_append_new(list, json_pack("{s:s, s:o, s:O?}", "url", s->url, "key_file", json_path(s->key_file),
                                              "lend_to", s->lend_to));
    }
    return list;
}
