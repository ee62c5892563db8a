#include "llm/node/serve/http/person_keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core/bytes.h"
#include "core/event.h"
#include "core/json_values.h"
#include "core/sign.h"
#include "llm/model/files/json.h"
#include "node/home/home.h"

enum { FILE_MAX = 4 << 20, KEY_BYTES = 20 };

static const char file_name[] = "persons", prefix[] = "mycel-";

struct person_day person_day_of(uint64_t now_s)
{
    const time_t now = (time_t)now_s;
    struct tm day;
    localtime_r(&now, &day);
    day.tm_hour = day.tm_min = day.tm_sec = 0;
    day.tm_isdst = -1;
    const time_t since = mktime(&day);
    day.tm_mday++;
    day.tm_hour = day.tm_min = day.tm_sec = 0;
    day.tm_isdst = -1;
    return (struct person_day){(uint64_t)since, (uint64_t)mktime(&day)};
}

// ---- the home's file ----

static uint64_t number_of(const json_t *o, const char *name)
{
    const json_int_t number = json_integer_value(json_object_get(o, name));
    return number > 0 ? (uint64_t)number : 0;
}

static json_t *key_json(const struct person_key *k)
{
    return json_pack("{s:s, s:o, s:O, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "name", k->name, "key",
                     json_hash(&k->key), "models", k->models, "tokens_a_day", (json_int_t)k->day_tokens, "made",
                     (json_int_t)k->made_s, "end", (json_int_t)k->end_s, "revoked", (json_int_t)k->revoked_s, "day",
                     (json_int_t)k->day_s, "used", (json_int_t)k->used, "questions", (json_int_t)k->questions,
                     "prompt_tokens", (json_int_t)k->prompt_tokens, "tokens", (json_int_t)k->tokens, "asked",
                     (json_int_t)k->asked_s);
}

static bool read_key(const json_t *o, struct person_key *k)
{
    const char *name = json_string_value(json_object_get(o, "name")),
               *hash = json_string_value(json_object_get(o, "key"));
    const json_t *models = json_object_get(o, "models");
    *k = (struct person_key){.day_tokens = number_of(o, "tokens_a_day"),
                             .made_s = number_of(o, "made"),
                             .end_s = number_of(o, "end"),
                             .revoked_s = number_of(o, "revoked"),
                             .day_s = number_of(o, "day"),
                             .used = number_of(o, "used"),
                             .questions = number_of(o, "questions"),
                             .prompt_tokens = number_of(o, "prompt_tokens"),
                             .tokens = number_of(o, "tokens"),
                             .asked_s = number_of(o, "asked")};
    if (!name || strlen(name) >= PERSON_NAME_SIZE || !hash || !hex_decode(k->key.bytes, CORE_HASH_SIZE, hash))
        return false;
    snprintf(k->name, sizeof k->name, "%s", name);
    k->models = json_is_array(models) ? json_deep_copy(models) : json_array();
    k->told_questions = k->questions;
    k->told_tokens = k->prompt_tokens + k->tokens;
    return k->models != NULL;
}

void person_keys_open(struct person_keys *p, const struct home *home)
{
    uint8_t *data;
    size_t size, i;
    const json_t *item;
    pthread_mutex_init(&p->mutex, NULL);
    p->count = 0;
    p->changed = false;
    p->unreadable = false;
    const enum core_err err = home_read(home, file_name, FILE_MAX, &data, &size);
    if (err == CORE_ERR_NOT_FOUND) return;
    json_t *file = err ? NULL : json_loadb((const char *)data, size, 0, NULL);
    if (!err) free(data);
    p->unreadable = !json_is_array(json_object_get(file, "persons"));
    json_array_foreach(json_object_get(file, "persons"), i, item)
    {
        if (p->count < PERSON_KEYS_MAX && read_key(item, &p->all[p->count])) p->count++;
    }
    json_decref(file);
}

void person_keys_save(struct person_keys *p, const struct home *home)
{
    pthread_mutex_lock(&p->mutex);
    json_t *list = p->changed ? json_array() : NULL;
    for (uint32_t i = 0; list && i < p->count; i++) json_array_append_new(list, key_json(&p->all[i]));
    p->changed = false;
    pthread_mutex_unlock(&p->mutex);
    if (!list) return;
    json_t *file = json_pack("{s:i, s:o}", "schema", 1, "persons", list);
    char *text = json_dumps(file, JSON_INDENT(1));
    const enum core_err err =
        text ? home_write(home, file_name, (struct slice){(const uint8_t *)text, strlen(text)}) : CORE_ERR_NO_MEMORY;
    if (err) {  // the next call tries again
        pthread_mutex_lock(&p->mutex);
        p->changed = true;
        pthread_mutex_unlock(&p->mutex);
    }
    free(text);
    json_decref(file);
}

void person_keys_close(struct person_keys *p, const struct home *home)
{
    person_keys_save(p, home);
    for (uint32_t i = 0; i < p->count; i++) json_decref(p->all[i].models);
    p->count = 0;
    pthread_mutex_destroy(&p->mutex);
}

// ---- making and revoking ----

static bool is_name(const char *name)
{
    for (const char *c = name; *c; c++)
        if ((uint8_t)*c < ' ' || *c == 0x7f) return false;
    return *name != 0;
}

static struct person_key *named(struct person_keys *p, const char *name)
{
    for (uint32_t i = 0; i < p->count; i++)
        if (strcmp(p->all[i].name, name) == 0) return &p->all[i];
    return NULL;
}

// When the key was revoked or has expired; 0: it is valid.
static uint64_t ended_s(const struct person_key *k, uint64_t now_s)
{
    return k->revoked_s ? k->revoked_s : k->end_s <= now_s ? k->end_s : 0;
}

// The place of the key that ended longest ago. NULL: all are in use.
static struct person_key *free_place(struct person_keys *p, uint64_t now_s)
{
    struct person_key *oldest = NULL;
    if (p->count < PERSON_KEYS_MAX) return &p->all[p->count++];
    for (uint32_t i = 0; i < p->count; i++) {
        const uint64_t end_s = ended_s(&p->all[i], now_s);
        if (end_s && (!oldest || end_s < ended_s(oldest, now_s))) oldest = &p->all[i];
    }
    if (oldest) json_decref(oldest->models);
    return oldest;
}

enum core_err person_keys_make(struct person_keys *p, const struct person_key *wish, char key[PERSON_KEY_SIZE])
{
    uint8_t secret[KEY_BYTES];
    if (!is_name(wish->name)) return CORE_ERR_USAGE;
    random_bytes(secret, sizeof secret);
    memcpy(key, prefix, sizeof prefix);
    hex_encode(key + sizeof prefix - 1, secret, sizeof secret);
    explicit_bzero(secret, sizeof secret);
    pthread_mutex_lock(&p->mutex);
    struct person_key *k = named(p, wish->name);
    const struct person_key before = k ? *k : (struct person_key){0};
    if (k) json_decref(k->models);
    if (!k) k = free_place(p, wish->made_s);
    if (k) {
        *k = *wish;
        k->models = json_incref(wish->models);
        k->key = hash_bytes(key, strlen(key));
        // What the person has used counts on.
        k->day_s = before.day_s;
        k->used = before.used;
        k->questions = before.questions;
        k->told_questions = before.told_questions;
        k->prompt_tokens = before.prompt_tokens;
        k->tokens = before.tokens;
        k->told_tokens = before.told_tokens;
        k->asked_s = before.asked_s;
        p->changed = true;
    }
    pthread_mutex_unlock(&p->mutex);
    return k ? CORE_ERR_OK : CORE_ERR_LIMIT;
}

bool person_keys_revoke(struct person_keys *p, const char *name, uint64_t now_s)
{
    pthread_mutex_lock(&p->mutex);
    struct person_key *k = named(p, name);
    const bool had = k && !k->revoked_s;
    if (had) k->revoked_s = now_s;
    p->changed |= had;
    pthread_mutex_unlock(&p->mutex);
    return had;
}

// ---- asking ----

bool person_keys_any(struct person_keys *p)
{
    pthread_mutex_lock(&p->mutex);
    const bool any = p->count > 0 || p->unreadable;
    pthread_mutex_unlock(&p->mutex);
    return any;
}

// NULL: it is nobody's. Keys are compared by hashes, so that the time tells nothing about them.
static struct person_key *owned(struct person_keys *p, const struct core_hash *key)
{
    for (uint32_t i = 0; i < p->count; i++)
        if (hash_equal(&p->all[i].key, key)) return &p->all[i];
    return NULL;
}

bool person_keys_find(struct person_keys *p, const struct core_hash *key, uint64_t now_s, char why[160])
{
    char end[VALUES_TIME_SIZE] = "";
    why[0] = 0;
    pthread_mutex_lock(&p->mutex);
    const struct person_key *k = owned(p, key);
    if (k && k->revoked_s) {
        snprintf(why, 160, "the key of '%s' was revoked", k->name);
    } else if (k && k->end_s && now_s >= k->end_s) {
        (void)time_text(end, k->end_s);
        snprintf(why, 160, "the key of '%s' was valid until %s", k->name, end);
    }
    pthread_mutex_unlock(&p->mutex);
    return k != NULL;
}

bool person_keys_allow(struct person_keys *p, const struct core_hash *key, const char *model)
{
    const json_t *name;
    size_t i;
    pthread_mutex_lock(&p->mutex);
    const struct person_key *k = owned(p, key);
    bool allowed = k && json_array_size(k->models) == 0;
    json_array_foreach(k ? k->models : NULL, i, name) allowed |= json_is(name, model);
    pthread_mutex_unlock(&p->mutex);
    return allowed;
}

uint64_t person_keys_wait(struct person_keys *p, const struct core_hash *key, const struct person_day *today,
                          uint64_t now_s, uint64_t open, char why[160])
{
    pthread_mutex_lock(&p->mutex);
    const struct person_key *k = owned(p, key);
    const bool spent = k && k->day_tokens && (k->day_s == today->since_s ? k->used : 0) + open >= k->day_tokens;
    if (spent)
        snprintf(why, 160, "quota exceeded: '%s' has used today's %llu tokens; it resets at midnight", k->name,
                 (unsigned long long)k->day_tokens);
    pthread_mutex_unlock(&p->mutex);
    return !spent ? 0 : today->until_s > now_s ? today->until_s - now_s : 1;
}

void person_keys_count(struct person_keys *p, const struct core_hash *key, const struct person_day *today,
                       uint64_t now_s, uint64_t prompt_tokens, uint64_t cached, uint64_t tokens)
{
    pthread_mutex_lock(&p->mutex);
    struct person_key *k = owned(p, key);
    if (k) {
        if (k->day_s != today->since_s) k->used = 0;
        k->day_s = today->since_s;
        k->used += prompt_tokens - (cached < prompt_tokens ? cached : prompt_tokens) + tokens;
        k->questions++;
        k->prompt_tokens += prompt_tokens;
        k->tokens += tokens;
        k->asked_s = now_s;
        p->changed = true;
    }
    pthread_mutex_unlock(&p->mutex);
}

// ---- reports ----

void person_keys_tell(struct person_keys *p, const struct event_sink *events)
{
    for (uint32_t i = 0; i < PERSON_KEYS_MAX; i++) {
        char name[PERSON_NAME_SIZE] = "";
        uint64_t questions = 0, tokens = 0;
        pthread_mutex_lock(&p->mutex);
        struct person_key *k = &p->all[i];
        if (i < p->count && k->questions > k->told_questions) {
            questions = k->questions - k->told_questions;
            tokens = k->prompt_tokens + k->tokens - k->told_tokens;
            k->told_questions = k->questions;
            k->told_tokens = k->prompt_tokens + k->tokens;
            memcpy(name, k->name, sizeof name);
        }
        pthread_mutex_unlock(&p->mutex);
        if (questions)
            event_emit(events, "serve.used", EV_TEXT("who", name), EV_U64("questions", questions),
                       EV_U64("tokens", tokens));
    }
}

json_t *person_keys_json(struct person_keys *p, const struct person_day *today)
{
    json_t *list = json_array();
    pthread_mutex_lock(&p->mutex);
    for (uint32_t i = 0; i < p->count; i++) {
        const struct person_key *k = &p->all[i];
        json_array_append_new(
            list,
            json_pack("{s:s, s:O, s:o, s:I, s:o, s:o, s:o, s:I, s:I, s:I, s:o}", "person", k->name, "models", k->models,
                      "tokens_a_day", k->day_tokens ? json_integer((json_int_t)k->day_tokens) : json_null(),
                      "used_today", (json_int_t)(k->day_s == today->since_s ? k->used : 0), "made",
                      json_time(k->made_s), "end", k->end_s ? json_time(k->end_s) : json_null(), "revoked",
                      k->revoked_s ? json_time(k->revoked_s) : json_null(), "questions", (json_int_t)k->questions,
                      "prompt_tokens", (json_int_t)k->prompt_tokens, "tokens", (json_int_t)k->tokens, "asked",
                      k->asked_s ? json_time(k->asked_s) : json_null()));
    }
    pthread_mutex_unlock(&p->mutex);
    return list;
}
