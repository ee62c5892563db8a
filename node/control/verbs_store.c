// The verbs store show, pin, unpin and rm, and names of objects.
#include "node/control/verbs_store.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"
#include "node/control/durable_answer.h"
#include "node/control/names.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/protocol.h"
#include "node/store/long_name.h"

enum { PLACES_MAX = 64 };

// ---- names ----

static struct slice text_slice(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

static bool by_member(const struct keeper *k, struct session *s, const char *text, struct core_hash *root)
{
    const char *slash = strchr(text, '/');
    char member[CORE_ID_HEX];
    if ((size_t)(slash - text) >= sizeof member) {
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel peers' lists them", "peer not found");
        return false;
    }
    memcpy(member, text, (size_t)(slash - text));
    member[slash - text] = 0;
    struct core_id id;
    struct keep_claim claim;
    uint32_t at = 0;
    if (!member_resolve(k->protocol->peer, s, member, &id)) return false;
    char name[INVENTORY_NAME_MAX + 1];
    if (long_name_short(slash + 1, name) && keep_named(k->keep, text_slice(name), &id, &at, root, &claim)) return true;
    session_fail(s, CORE_ERR_NOT_FOUND, "'mycel store ls' lists them", "%s has no object called '%s'", member,
                 slash + 1);
    return false;
}

// Looks in the mesh's store, and among the datasets of this peer's runs.
static struct digits_list find_digits(const struct keeper *k, const char *text, struct core_hash *root)
{
    struct digits_list list = {0};
    struct core_hash candidate;
    uint8_t first[DIGITS_LEAST / 2];
    char start[DIGITS_LEAST + 1];
    snprintf(start, sizeof start, "%s", text);
    const bool digits = strlen(start) == DIGITS_LEAST && hex_decode(first, sizeof first, start);
    for (uint64_t at = 0; digits && keep_begins(k->keep, first, &at, &candidate);) {
        if (!digits_begin(text, candidate.bytes, CORE_HASH_SIZE)) continue;
        *root = candidate;
        digits_add(&list, strlen(text), candidate.bytes, CORE_HASH_SIZE, NULL);
    }
    if (k->of_runs) k->of_runs->named(k->runs, text, &list, root);
    return list;
}

static bool by_digits(const struct keeper *k, struct session *s, const char *text, struct core_hash *root)
{
    struct digits_list list = find_digits(k, text, root);
    if (list.count == 1) return true;
    if (list.count)
        session_fail(s, CORE_ERR_USAGE, "give more of its hash", "ambiguous prefix: %zu objects begin with '%s': %s",
                     list.count, text, digits_listed(&list));
    else
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel store ls' lists them", "object '%s' not found", text);
    return false;
}

// May a bare name mean the object `root` of that other member? Any member can take any name, also the first digits of
// another object's hash.
static bool accept_others(const struct keeper *k, struct session *s, const char *text, const struct core_id *member,
                          const struct core_hash *root)
{
    char name[64];
    struct core_hash hashed;
    const size_t count = find_digits(k, text, &hashed).count;
    member_name(k->protocol->peer, member, name);
    if (count > 1 || (count && !hash_equal(&hashed, root))) {
        session_fail(s, CORE_ERR_USAGE, "give the whole hash, or MEMBER/NAME",
                     "'%s' is ambiguous: it is a prefix of an object's hash, and the name of %s/%s", text, name, text);
        return false;
    }
    if (count || !session_flag(s, "own")) return true;
    session_fail(s, CORE_ERR_NOT_FOUND, "if you trust that member's object, give MEMBER/NAME",
                 "you have no object called '%s'; there is %s/%s", text, name, text);
    return false;
}

bool object_named(const struct keeper *k, struct session *s, const char *text, struct core_hash *root)
{
    if (!text) text = "";
    if (strlen(text) == 2 * CORE_HASH_SIZE && hex_decode(root->bytes, sizeof root->bytes, text)) return true;
    if (strchr(text, '/')) return by_member(k, s, text, root);
    char name[INVENTORY_NAME_MAX + 1];
    struct keep_claim claim, other;
    uint32_t at = 0;
    if (long_name_is(text) && long_name_short(text, name)) text = name;
    if (keep_named(k->keep, text_slice(text), &k->self->key.id, &at, root, &claim)) return true;
    at = 0;
    if (!keep_named(k->keep, text_slice(text), NULL, &at, root, &claim)) return by_digits(k, s, text, root);
    struct core_hash second;
    if (!keep_named(k->keep, text_slice(text), NULL, &at, &second, &other))
        return accept_others(k, s, text, &claim.member, root);
    char a[64], b[64];
    session_fail(
        s, CORE_ERR_USAGE, "give MEMBER/NAME", "'%s' is ambiguous: several members use that name: %s/%s, %s/%s", text,
        member_name(k->protocol->peer, &claim.member, a), text, member_name(k->protocol->peer, &other.member, b), text);
    return false;
}

// ---- pin, unpin, rm ----

void verb_store_pin(struct keeper *k, struct session *s)
{
    struct core_hash root;
    if (!object_named(k, s, session_text(s, "object"), &root)) return;
    if (k->self->options->store == NODE_STORE_NONE) {
        session_fail(s, CORE_ERR_REFUSED, "enable it with 'mycel up --store mine'", "this peer's store is disabled");
        return;
    }
    struct keep_object o = {.root = root};
    if (keep_find(k->keep, &root, &o)) o = (struct keep_object){.root = root};
    keeper_say(
        k, &(struct inventory_record){
               .kind = INVENTORY_WANTS, .root = root, .size = o.size, .copies = KEEP_COPIES, .since_s = node_wall_s()});
    answer_when_durable(k, s, json_pack("{s:o, s:b}", "object", json_hash(&root), "here", o.here));
}

void verb_store_unpin(struct keeper *k, struct session *s)
{
    struct core_hash root;
    struct keep_object o;
    if (!object_named(k, s, session_text(s, "object"), &root)) return;
    if (keep_find(k->keep, &root, &o) || !o.pinned) {
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel store ls' shows the pins", "this object isn't pinned here");
        return;
    }
    keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root});
    answer_when_durable(k, s, json_pack("{s:o}", "object", json_hash(&root)));
}

// Removes this peer's name for the object; a hash removes all names and pins that it has for it.
void verb_store_rm(struct keeper *k, struct session *s)
{
    const char *text = session_text(s, "object");
    char name[INVENTORY_NAME_MAX + 1];
    struct core_hash root, named;
    struct keep_claim c;
    uint32_t at = 0, gone = 0, others = 0;
    if (!object_named(k, s, text, &root)) return;
    if (long_name_is(text) && long_name_short(text, name)) text = name;
    const bool by_name = keep_named(k->keep, text_slice(text), &k->self->key.id, &at, &named, &c);
    for (uint32_t i = 0; keep_claim_at(k->keep, &root, i, &c); i++) {
        if (c.holds) continue;
        const bool own = id_equal(&c.member, &k->self->key.id);
        const bool this_name = !by_name || (c.name.size == strlen(text) && memcmp(c.name.data, text, c.name.size) == 0);
        others += !own || !this_name;
        if (!own || !this_name) continue;
        keeper_say(k, &(struct inventory_record){.kind = INVENTORY_LETS_GO, .root = root, .name = c.name});
        gone++;
    }
    if (!gone) {
        session_fail(s, CORE_ERR_REFUSED, "ask its owner",
                     "permission denied: only the members that named an object can remove it");
        return;
    }
    answer_when_durable(k, s, json_pack("{s:o, s:i}", "object", json_hash(&root), "wanted_by_others", (int)others));
}

// ---- show ----

void verb_store_show(struct keeper *k, struct session *s)
{
    struct core_hash root;
    struct keep_object o;
    if (!object_named(k, s, session_text(s, "object"), &root)) return;
    if (keep_find(k->keep, &root, &o))
        session_fail(s, CORE_ERR_NOT_FOUND, "'mycel store ls' lists them", "no peer stores this object");
    else
        session_end(s, 0, object_json(k, &o));
}

void verb_store_places(struct keeper *k, struct session *s)
{
    struct core_id members[PLACES_MAX];
    const double bytes = session_number(s, "bytes", 0);
    const uint64_t size = bytes > 0 && bytes < 0x1p63 ? (uint64_t)bytes : 0;
    const uint32_t count = keep_next_copy(k->keep, size, members, PLACES_MAX);
    json_t *list = json_array();
    for (uint32_t i = 0; i < count; i++) {
        char name[64];
        json_array_append_new(list, json_string(member_name(k->protocol->peer, &members[i], name)));
    }
    session_end(s, 0, json_pack("{s:o}", "members", list));
}
