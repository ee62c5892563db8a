#include "llm/node/serve/http/receipt.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/bytes.h"
#include "core/json_values.h"
#include "llm/model/files/json.h"
#include "llm/model/text/chat_v1.h"
#include "llm/node/inference/pipeline.h"

static const char profile[] = "answer-q8";

// The signed text begins with the version, so a peer that doesn't know the version rejects the receipt.
static const char *domain_of(const json_t *receipt)
{
    const json_int_t version = json_integer_value(json_object_get(receipt, "receipt"));
    static const char *const domains[] = {
        NULL, "mycel receipt v1", "mycel receipt v2", "mycel receipt v3", "mycel receipt v4", "mycel receipt v5"};
    return version > 0 && version <= 5 ? domains[version] : NULL;
}

// Tokens are little-endian, as on all machines here.
static struct core_hash salted(const uint8_t salt[RECEIPT_SALT_SIZE], const void *data, size_t size)
{
    struct hash_state h;
    hash_begin(&h);
    hash_add(&h, salt, RECEIPT_SALT_SIZE);
    hash_add(&h, data, size);
    return hash_end(&h);
}

static void salt_field(json_t *object, const char *key, const uint8_t salt[RECEIPT_SALT_SIZE])
{
    struct core_hash hash;
    const char *hex = json_string_value(json_object_get(object, key));
    if (!hex || !hex_decode(hash.bytes, CORE_HASH_SIZE, hex)) return;
    hash = salted(salt, hash.bytes, CORE_HASH_SIZE);
    json_object_set_new(object, key, json_hash(&hash));
}

// The signed text: everything except the signature, in a fixed order.
static char *signed_text(const json_t *receipt)
{
    json_t *rest = json_copy((json_t *)receipt);
    json_object_del(rest, "signature");
    char *text = rest ? json_dumps(rest, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
    json_decref(rest);
    return text;
}

static json_t *parts_json(const struct receipt_facts *f, const struct core_key *key)
{
    struct pipeline_part all = {.peer = key->id, .end = f->layers};
    json_t *list = json_array();
    snprintf(all.name, sizeof all.name, "%s", f->peer);
    if (!f->part_count) json_array_append_new(list, pipeline_part_json(&all));
    for (uint32_t i = 0; i < f->part_count; i++) json_array_append_new(list, pipeline_part_json(&f->parts[i]));
    return list;
}

// Programs that pass a receipt on may write 1.0 as 1, which would change the signed text.
static json_t *number_json(float value)
{
    return value == floorf(value) ? json_integer((json_int_t)value) : json_short(value);
}

static json_t *drawn_json(const struct sampling_defaults *u)
{
    return json_pack("{s:o, s:I, s:o, s:o, s:o, s:I}", "temperature", number_json(u->temperature), "top_k",
                     (json_int_t)u->top_k, "top_p", number_json(u->top_p), "min_p", number_json(u->min_p),
                     "repeat_penalty", number_json(u->repeat), "repeat_last_n", (json_int_t)u->repeat_last);
}

// Salts the hashes, by which short texts could be guessed.
static json_t *documents_json(const json_t *documents, const uint8_t salt[RECEIPT_SALT_SIZE])
{
    json_t *out = json_deep_copy(documents), *passage;
    size_t i;
    json_array_foreach(json_object_get(out, "passages"), i, passage) salt_field(passage, "hash", salt);
    salt_field(out, "root", salt);
    return out;
}

json_t *receipt_make(const struct receipt_facts *f, const struct core_key *key)
{
    const bool rounded = f->cache && strcmp(f->cache, "f32") != 0;
    const uint32_t version = f->documents ? 5 : rounded && f->version < 3 ? 3 : f->version;
    uint8_t salt[RECEIPT_SALT_SIZE];
    char hex[2 * CORE_SIG_SIZE + 1], seed[24];
    random_bytes(salt, sizeof salt);
    hex_encode(hex, salt, sizeof salt);
    snprintf(seed, sizeof seed, "%" PRIu64, f->seed);
    const struct core_hash request = salted(salt, f->request.bytes, CORE_HASH_SIZE);
    const struct core_hash answer =
        f->text.size ? salted(salt, f->text.data, f->text.size) : salted(salt, f->tokens, f->count * sizeof *f->tokens);
    json_t *r =
        json_pack("{s:i, s:s, s:s, s:s, s:o, s:o, s:s, s:s, s:o, s:I, s:I, s:s, s:o, s:o, s:o}", "receipt",
                  (int)version, "id", f->id, "kind", f->kind, "model", f->model, "object", json_hash(&f->object),
                  "adapter", hash_is_zero(&f->adapter) ? json_null() : json_hash(&f->adapter), "profile",
                  f->profile ? f->profile : profile, "seed", seed, "time", json_time(f->created_s), "prompt_tokens",
                  (json_int_t)f->prompt, "tokens", (json_int_t)f->written, "salt", hex, "request", json_hash(&request),
                  "answer", json_hash(&answer), "parts", parts_json(f, key));
    if (rounded) json_object_set_new(r, "cache", json_string(f->cache));
    if (f->documents) json_object_set_new(r, "documents", documents_json(f->documents, salt));
    if (version > 1) {
        json_object_set_new(r, "now", json_integer((json_int_t)f->created_s));
        json_object_set_new(r, "drawn", drawn_json(&f->sampling_used));
    }
    char *text = r ? signed_text(r) : NULL;
    if (!text) {
        json_decref(r);
        return NULL;
    }
    const struct core_sig signature = sign_make(key, domain_of(r), text, strlen(text));
    hex_encode(hex, signature.bytes, CORE_SIG_SIZE);
    json_object_set_new(r, "signature", json_string(hex));
    free(text);
    return r;
}

void receipts_add(struct receipts *all, const char *id, json_t *receipt)
{
    if (!receipt) return;
    json_decref(all->items[all->next].receipt);
    all->items[all->next].receipt = receipt;
    snprintf(all->items[all->next].id, RECEIPT_ID_SIZE, "%s", id);
    all->next = (all->next + 1) % RECEIPTS_KEPT;
}

json_t *receipts_find(const struct receipts *all, const char *id)
{
    for (uint32_t i = 0; i < RECEIPTS_KEPT && *id; i++)
        if (strcmp(all->items[i].id, id) == 0) return json_deep_copy(all->items[i].receipt);
    return NULL;
}

void receipts_clear(struct receipts *all)
{
    for (uint32_t i = 0; i < RECEIPTS_KEPT; i++) json_decref(all->items[i].receipt);
    *all = (struct receipts){0};
}

// ---- checking a receipt ----

static bool read_hex(const json_t *receipt, const char *key, void *out, size_t size)
{
    const char *text = json_string_value(json_object_get(receipt, key));
    return text && hex_decode(out, size, text);
}

bool receipt_is_signed(const json_t *receipt)
{
    struct core_sig signature;
    struct core_id id;
    const json_t *part = json_array_get(json_object_get(receipt, "parts"), 0);
    const char *domain = domain_of(receipt);
    char *text = domain ? signed_text(receipt) : NULL;
    const bool good = text && read_hex(receipt, "signature", signature.bytes, CORE_SIG_SIZE) &&
                      read_hex(part, "id", id.bytes, CORE_ID_SIZE) &&
                      sign_valid(&id, domain, text, strlen(text), &signature);
    free(text);
    return good;
}

// Is `told`, a text in the receipt, this hash with its salt?
static bool is_salted(const json_t *receipt, const json_t *told, const void *data, size_t size)
{
    uint8_t salt[RECEIPT_SALT_SIZE];
    struct core_hash hash;
    const char *hex = json_string_value(told);
    if (!hex || !hex_decode(hash.bytes, CORE_HASH_SIZE, hex) || !read_hex(receipt, "salt", salt, sizeof salt))
        return false;
    const struct core_hash here = salted(salt, data, size);
    return hash_equal(&here, &hash);
}

bool receipt_is_of(const json_t *receipt, const struct core_hash *request)
{
    return is_salted(receipt, json_object_get(receipt, "request"), request->bytes, CORE_HASH_SIZE);
}

const char *receipt_cache(const json_t *receipt)
{
    const char *cache = json_string_value(json_object_get(receipt, "cache"));
    const char *by = json_string_value(json_object_get(receipt, "profile"));
    if (by && strcmp(by, profile) != 0) return NULL;
    return cache ? cache : "f32";
}

bool receipt_drawn(const json_t *receipt, struct sampling_defaults *out)
{
    const json_t *drawn = json_object_get(receipt, "drawn");
    const json_int_t top_k = json_integer_value(json_object_get(drawn, "top_k"));
    const json_int_t last = json_integer_value(json_object_get(drawn, "repeat_last_n"));
    *out = chat_v1_usual;
    if (json_integer_value(json_object_get(receipt, "receipt")) == 1) return true;
    *out = (struct sampling_defaults){.temperature = json_float(drawn, "temperature", NAN),
                                      .top_p = json_float(drawn, "top_p", NAN),
                                      .min_p = json_float(drawn, "min_p", NAN),
                                      .repeat = json_float(drawn, "repeat_penalty", NAN),
                                      .top_k = (uint32_t)top_k,
                                      .repeat_last = (uint32_t)last};
    const struct sampling s = {.temperature = out->temperature, .top_p = out->top_p, .min_p = out->min_p};
    return top_k >= 0 && top_k <= INT32_MAX && last >= 0 && last <= INT32_MAX && out->repeat >= 0.1f &&
           out->repeat <= 10 && sampling_check(&s) == CORE_ERR_OK;
}

bool receipt_has_text(const json_t *receipt, struct slice text)
{
    return is_salted(receipt, json_object_get(receipt, "answer"), text.data, text.size);
}

bool receipt_salted(const json_t *receipt, const json_t *salted_hash, const struct core_hash *hash)
{
    return is_salted(receipt, salted_hash, hash->bytes, CORE_HASH_SIZE);
}

bool receipt_has(const json_t *receipt, const uint32_t *tokens, uint32_t count)
{
    return is_salted(receipt, json_object_get(receipt, "answer"), tokens, count * sizeof *tokens);
}
