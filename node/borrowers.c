#include "node/borrowers.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "runs/peer.h"
#include "node/closed_lab.h"
#include "node/control/digits.h"
#include "node/doctor/checks.h"
#include "node/driver.h"
#include "node/home/self.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { ID_DIGITS = 16, FILE_MAX = BORROWERS_NAMES_MAX * 256, NEWCOMER_MS = 2000 };

static const char file_name[] = "borrowers";

// ---- words ----

static bool is_role(const char *word)
{
    return strcmp(word, "member") == 0 || strcmp(word, "sponsor") == 0 || strcmp(word, "founder") == 0;
}

// Such a word is never a name: a member could call itself by another's id.
static bool is_id(const char *word)
{
    return strlen(word) >= ID_DIGITS && !word[strspn(word, "0123456789abcdefABCDEF")];
}

static bool is_name(const char *word)
{
    return word && charter_name_valid(word) && !is_role(word) && !is_id(word);
}

static bool bound_id(const json_t *bound, const char *name, struct core_id *out)
{
    const char *hex = json_string_value(json_object_get(bound, name));
    return hex && strlen(hex) == 2 * CORE_ID_SIZE && hex_decode(out->bytes, CORE_ID_SIZE, hex);
}

bool borrowers_means(const char *word, const json_t *bound, const struct borrowers_member *member)
{
    struct core_id id;
    if (is_role(word)) return word[0] == 'm' || member->founder || (word[0] == 's' && member->sponsor);
    if (is_id(word)) return digits_begin(word, member->id.bytes, CORE_ID_SIZE);
    return bound_id(bound, word, &id) && id_equal(&id, &member->id);
}

// ---- bindings ----

static const struct gossip *gossip_of(const struct borrowers *b)
{
    return peer_gossip(b->parts->protocol->peer);
}

// Lists the members with that name, whatever their state; `last` receives one of them.
static struct digits_list find_bearers(const struct borrowers *b, const char *name, struct core_id *last)
{
    struct digits_list list = {0};
    const size_t size = strlen(name);
    for (uint32_t i = 0; i < gossip_member_count(gossip_of(b)); i++) {
        struct gossip_member m;
        gossip_member_at(gossip_of(b), i, &m);
        if (m.name.size != size || memcmp(m.name.data, name, size) != 0) continue;
        digits_add(&list, ID_DIGITS, m.id.bytes, CORE_ID_SIZE, NULL);
        *last = m.id;
    }
    return list;
}

static void save(struct borrowers *b)
{
    json_t *all = json_copy(b->bound);
    char *text = all && json_object_update(all, b->unsaved) == 0 ? json_dumps(all, JSON_INDENT(2)) : NULL;
    const enum core_err err =
        text ? home_write(&b->parts->rt->home, file_name, (struct slice){(const uint8_t *)text, strlen(text)})
             : CORE_ERR_NO_MEMORY;
    free(text);
    json_decref(err ? all : b->bound);
    if (err) {
        runtime_disk_failed(b->parts->rt, err, file_name);
        return;
    }
    b->bound = all;
    b->news = true;
    json_object_clear(b->unsaved);
}

void borrowers_bind(struct borrowers *b)
{
    if (!b->bound) return;
    const uint64_t now_ms = b->parts->rt->now_ms;
    const char *name;
    json_t *unused;
    void *next;
    if (b->from_ms == UINT64_MAX && gossip_member_count(gossip_of(b)) > 1) b->from_ms = now_ms + NEWCOMER_MS;
    if (now_ms < b->from_ms) return;
    json_object_foreach_safe(b->waiting, next, name, unused)
    {
        struct core_id id;
        const size_t count = find_bearers(b, name, &id).count;
        if (count && !json_object_set_new(b->unsaved, name, count == 1 ? json_id(&id) : json_null()))
            json_object_del(b->waiting, name);
    }
    if (json_object_size(b->unsaved) && !b->parts->rt->disk.full) save(b);
}

void borrowers_second(struct borrowers *b)
{
    borrowers_bind(b);
    if (!b->news) return;
    b->news = false;
    DRIVERS_EACH(b->parts->drivers, lending, row->lending(own));
}

void borrowers_expect(struct borrowers *b, const json_t *words)
{
    const json_t *word;
    size_t i;
    if (!b->bound) return;
    json_array_foreach(words, i, word)
    {
        const char *name = json_string_value(word);
        if (!is_name(name) || json_object_get(b->bound, name) || json_object_get(b->unsaved, name)) continue;
        if (json_object_size(b->bound) + json_object_size(b->unsaved) + json_object_size(b->waiting) <
            BORROWERS_NAMES_MAX)
            json_object_set_new(b->waiting, name, json_null());
        else if (!json_object_get(b->waiting, name))
            runtime_refused(b->parts->rt, BORROWERS_NAMES_MAX, "names in --lend-to", "give the member's id instead");
    }
    borrowers_bind(b);
}

json_t *borrowers_of_programs(const struct borrowers *b)
{
    const struct node_options *o = b->parts->self->options;
    json_t *words = json_array();
    for (uint32_t i = 0; i < o->lend_to_count; i++) json_array_append_new(words, json_string(o->lend_to[i]));
    return words;
}

static json_t *read_bindings(const struct home *home)
{
    uint8_t *text;
    size_t size;
    const enum core_err err = home_read(home, file_name, FILE_MAX, &text, &size);
    if (err) return err == CORE_ERR_NOT_FOUND ? json_object() : NULL;
    json_t *bound = json_loadb((const char *)text, size, 0, NULL);
    free(text);
    if (json_is_object(bound)) return bound;
    json_decref(bound);
    return NULL;
}

void borrowers_open(struct borrowers *b, const struct work_parts *parts)
{
    *b = (struct borrowers){
        .parts = parts, .bound = read_bindings(&parts->rt->home), .unsaved = json_object(), .waiting = json_object()};
    if (!id_is_zero(&parts->self->sponsor) && gossip_member_count(gossip_of(b)) == 1) b->from_ms = UINT64_MAX;
    json_t *words = borrowers_of_programs(b);
    borrowers_expect(b, words);
    json_decref(words);
}

void borrowers_close(struct borrowers *b)
{
    json_decref(b->bound);
    json_decref(b->unsaved);
    json_decref(b->waiting);
    *b = (struct borrowers){0};
}

// ---- permissions ----

static bool describe(const struct borrowers *b, const struct core_id *id, struct borrowers_member *out)
{
    struct gossip_member m;
    struct certificate c;
    if (!gossip_member_find(gossip_of(b), id, &m) || certificate_decode(m.certificate, &c)) return false;
    const uint32_t roles = certificate_roles(&c, &b->parts->self->revoked);
    *out = (struct borrowers_member){.id = *id, .sponsor = roles & ROLE_SPONSOR, .founder = roles & ROLE_FOUNDER};
    return true;
}

bool borrowers_named(const struct borrowers *b, const json_t *words, const struct core_id *member)
{
    struct borrowers_member known;
    const json_t *word;
    size_t i;
    if (!json_array_size(words) || !describe(b, member, &known)) return false;
    json_array_foreach(words, i, word)
    {
        if (json_is_string(word) && borrowers_means(json_string_value(word), b->bound, &known)) return true;
    }
    return false;
}

bool borrowers_serves(const struct borrowers *b, const struct core_id *member)
{
    const struct self *self = b->parts->self;
    struct borrowers_member known;
    if (closed_lab_excludes(member)) return false;
    if (!self->options->lend_to_count || id_equal(member, &self->key.id)) return true;
    if (!describe(b, member, &known)) return false;
    for (uint32_t i = 0; i < self->options->lend_to_count; i++)
        if (borrowers_means(self->options->lend_to[i], b->bound, &known)) return true;
    return false;
}

// ---- status ----

static void check_name_of(const struct borrowers *b, const char *name, struct checks *c)
{
    struct core_id id, bearer;
    struct gossip_member m;
    struct digits_list bearers = find_bearers(b, name, &bearer);
    const char *ids = bearers.count ? digits_listed(&bearers) : "nobody";
    if (!b->bound)
        checks_lent_name(c, TROUBLE_LEND_DAMAGED, name, ids);
    else if (json_is_null(json_object_get(b->bound, name)))
        checks_lent_name(c, TROUBLE_LEND_SHARED, name, ids);
    else if (bound_id(b->bound, name, &id) && bearers.count &&
             (!gossip_member_find(gossip_of(b), &id, &m) || (m.state == GOSSIP_LEFT && bearers.count > 1)))
        checks_lent_name(c, TROUBLE_LEND_NAMESAKE, name, ids);
}

void borrowers_check(const struct borrowers *b, const json_t *words, struct checks *c)
{
    const json_t *word;
    size_t i;
    json_array_foreach(words, i, word)
    {
        if (is_name(json_string_value(word))) check_name_of(b, json_string_value(word), c);
    }
}
