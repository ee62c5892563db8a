#include "node/own_machines.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/bytes.h"
#include "core/check.h"
#include "core/json_values.h"
#include "node/clock.h"
#include "node/home/self.h"
#include "node/net/network.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { FILE_MAX = 64 << 10, TELL_AGAIN_MS = 30000, HEX = 2 * CORE_SIG_SIZE + 1 };

static const char file_name[] = "mine", domain[] = "mycel machine of one owner v1";

// ---- signatures ----

enum { SIGNED_SIZE = CORE_HASH_SIZE + 2 * CORE_ID_SIZE + 8 };

static void signed_bytes(const struct core_hash *mesh, const struct core_id *signer, const struct core_id *other,
                         uint64_t since_s, uint8_t out[SIGNED_SIZE])
{
    struct writer w = writer_over(out, SIGNED_SIZE);
    write_bytes(&w, mesh->bytes, CORE_HASH_SIZE);
    write_bytes(&w, signer->bytes, CORE_ID_SIZE);
    write_bytes(&w, other->bytes, CORE_ID_SIZE);
    write_u64(&w, since_s);
    check(!w.overflowed && w.size == SIGNED_SIZE);
}

static struct own_signature make(const struct core_key *key, const struct core_hash *mesh, const struct core_id *other)
{
    struct own_signature s = {.since_s = node_wall_s()};
    uint8_t bytes[SIGNED_SIZE];
    signed_bytes(mesh, &key->id, other, s.since_s, bytes);
    s.signature = sign_make(key, domain, bytes, sizeof bytes);
    return s;
}

static bool is_valid(const struct own_signature *s, const struct core_hash *mesh, const struct core_id *signer,
                     const struct core_id *other)
{
    uint8_t bytes[SIGNED_SIZE];
    signed_bytes(mesh, signer, other, s->since_s, bytes);
    return s->since_s && sign_valid(signer, domain, bytes, sizeof bytes, &s->signature);
}

// ---- the home's file ----

static json_t *signature_json(const struct own_signature *s)
{
    char hex[HEX];
    if (!s->since_s) return json_null();
    hex_encode(hex, s->signature.bytes, CORE_SIG_SIZE);
    return json_pack("{s:I, s:s}", "since", (json_int_t)s->since_s, "signature", hex);
}

static struct own_signature read_signature(const json_t *o)
{
    const char *hex = json_string_value(json_object_get(o, "signature"));
    struct own_signature s = {.since_s = (uint64_t)json_integer_value(json_object_get(o, "since"))};
    if (!hex || !hex_decode(s.signature.bytes, CORE_SIG_SIZE, hex)) s.since_s = 0;
    return s;
}

static json_t *file_json(const struct own_machines *all)
{
    json_t *machines = json_array(), *invites = json_array();
    for (uint32_t i = 0; i < all->count; i++) {
        const struct own_machine *m = &all->items[i];
        json_array_append_new(machines, json_pack("{s:o, s:s, s:o, s:o, s:b}", "id", json_id(&m->id), "name", m->name,
                                                  "ours", signature_json(&m->ours), "theirs",
                                                  signature_json(&m->theirs), "ended", (int)m->ended));
    }
    for (uint32_t i = 0; i < all->invite_count; i++)
        json_array_append_new(invites, json_pack("{s:o, s:I}", "id", json_hash(&all->invites[i].id), "until",
                                                 (json_int_t)all->invites[i].until_s));
    return json_pack("{s:i, s:o, s:o}", "schema", 1, "machines", machines, "invites", invites);
}

static enum core_err write_file(const struct own_machines *all, const struct home *home)
{
    json_t *file = file_json(all);
    char *text = json_dumps(file, JSON_INDENT(2));
    json_decref(file);
    if (!text) return CORE_ERR_NO_MEMORY;
    const enum core_err err = home_write(home, file_name, (struct slice){(const uint8_t *)text, strlen(text)});
    free(text);
    return err;
}

static enum core_err changed(struct own_machines *all)
{
    all->revision++;
    return write_file(all, &all->parts->rt->home);
}

// For changes that no verb waits for: members can make many, so own_machines_second writes them together.
static void change(struct own_machines *all)
{
    all->revision++;
    all->unsaved = true;
}

static void save(struct own_machines *all)
{
    all->unsaved = false;
    const enum core_err err = write_file(all, &all->parts->rt->home);
    if (err) runtime_disk_failed(all->parts->rt, err, "the owner's machines");
}

static void read_machine(struct own_machines *all, const json_t *o)
{
    const struct self *self = all->parts->self;
    const char *id = json_string_value(json_object_get(o, "id")), *name = json_string_value(json_object_get(o, "name"));
    struct own_machine m = {.ours = read_signature(json_object_get(o, "ours")),
                            .theirs = read_signature(json_object_get(o, "theirs")),
                            .ended = json_is_true(json_object_get(o, "ended"))};
    if (!id || !name || all->count == OWN_MACHINES_MAX || !hex_decode(m.id.bytes, CORE_ID_SIZE, id)) return;
    if (!is_valid(&m.ours, &self->charter.id, &self->key.id, &m.id)) m.ours.since_s = 0;
    if (!is_valid(&m.theirs, &self->charter.id, &m.id, &self->key.id)) m.theirs.since_s = 0;
    snprintf(m.name, sizeof m.name, "%s", name);
    all->items[all->count++] = m;
}

void own_machines_open(struct own_machines *all, const struct work_parts *parts)
{
    uint8_t *text;
    size_t size, i;
    const json_t *o;
    *all = (struct own_machines){.parts = parts, .revision = 1};
    if (home_read(&parts->rt->home, file_name, FILE_MAX, &text, &size)) return;
    json_t *file = json_loadb((const char *)text, size, 0, NULL);
    free(text);
    json_array_foreach(json_object_get(file, "machines"), i, o) read_machine(all, o);
    json_array_foreach(json_object_get(file, "invites"), i, o)
    {
        const char *id = json_string_value(json_object_get(o, "id"));
        if (!id || all->invite_count == OWN_MACHINES_INVITES_MAX) break;
        if (!hex_decode(all->invites[all->invite_count].id.bytes, CORE_HASH_SIZE, id)) continue;
        all->invites[all->invite_count++].until_s = (uint64_t)json_integer_value(json_object_get(o, "until"));
    }
    json_decref(file);
}

enum core_err own_machines_begin(const struct home *home, const struct core_key *key, const struct core_hash *mesh,
                                 const struct core_id *sponsor)
{
    struct own_machines *all = calloc(1, sizeof *all);
    if (!all) return CORE_ERR_NO_MEMORY;
    all->items[all->count++] = (struct own_machine){.id = *sponsor, .ours = make(key, mesh, sponsor)};
    const enum core_err err = write_file(all, home);
    free(all);
    return err;
}

// ---- the machines ----

enum own_state own_machine_state(const struct own_machine *m)
{
    if (m->ended) return OWN_ENDED;
    if (m->ours.since_s) return m->theirs.since_s ? OWN_MINE : OWN_WAITS_THERE;
    return m->theirs.since_s ? OWN_WAITS_HERE : OWN_ENDED;
}

static struct own_machine *find(const struct own_machines *all, const struct core_id *id)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (id_equal(&all->items[i].id, id)) return (struct own_machine *)&all->items[i];
    return NULL;
}

bool own_machines_has(const struct own_machines *all, const struct core_id *id)
{
    const struct own_machine *m = find(all, id);
    return m && own_machine_state(m) == OWN_MINE;
}

static void forget(struct own_machines *all, struct own_machine *m)
{
    *m = all->items[--all->count];
}

// A place for another machine; those that only ask to be this owner's, or have ended, go first. NULL: there is none.
static struct own_machine *make_place(struct own_machines *all)
{
    for (uint32_t i = 0; i < all->count && all->count == OWN_MACHINES_MAX; i++)
        if (!all->items[i].ours.since_s) forget(all, &all->items[i]);
    return all->count < OWN_MACHINES_MAX ? &all->items[all->count++] : NULL;
}

static void say_if_joined(const struct own_machines *all, const struct own_machine *m)
{
    if (own_machine_state(m) == OWN_MINE)
        event_emit(&all->parts->rt->events, "mine.joined", EV_ID("peer", &m->id), EV_TEXT("name", m->name));
}

enum core_err own_machines_add(struct own_machines *all, const struct core_id *id, const char *name)
{
    const struct self *self = all->parts->self;
    struct own_machine *m = find(all, id);
    check(!id_equal(id, &self->key.id));
    if (!m) {
        if (!(m = make_place(all))) {
            runtime_refused(all->parts->rt, OWN_MACHINES_MAX, "machines of yours", "`mycel mine rm PEER` removes one");
            return CORE_ERR_LIMIT;
        }
        *m = (struct own_machine){.id = *id};
    }
    snprintf(m->name, sizeof m->name, "%s", name);
    if (m->ours.since_s) return CORE_ERR_OK;
    if (m->ended) m->theirs.since_s = 0;
    m->ended = false;
    m->ours = make(&self->key, &self->charter.id, id);
    m->told_incarnation = m->told_ms = 0;
    say_if_joined(all, m);
    const enum core_err err = changed(all);
    own_machines_second(all);
    return err;
}

enum core_err own_machines_remove(struct own_machines *all, const struct core_id *id)
{
    struct own_machine *m = find(all, id);
    if (!m || own_machine_state(m) == OWN_ENDED) return CORE_ERR_NOT_FOUND;
    event_emit(&all->parts->rt->events, "mine.ended", EV_ID("peer", id), EV_TEXT("name", m->name));
    m->ours.since_s = 0;
    m->ended = true;
    m->told_incarnation = m->told_ms = 0;
    const enum core_err err = changed(all);
    own_machines_second(all);
    return err;
}

// ---- invitations ----

enum core_err own_machines_invite(struct own_machines *all, const struct core_hash *token)
{
    const uint64_t now_s = node_wall_s();
    for (uint32_t i = 0; i < all->invite_count;)
        if (all->invites[i].until_s <= now_s)
            all->invites[i] = all->invites[--all->invite_count];
        else
            i++;
    if (all->invite_count == OWN_MACHINES_INVITES_MAX) return CORE_ERR_LIMIT;
    all->invites[all->invite_count].id = *token;
    all->invites[all->invite_count++].until_s = now_s + OWN_MACHINES_INVITE_S;
    return changed(all);
}

void own_machines_admitted(struct own_machines *all, const struct core_hash *token, const struct core_id *id,
                           const char *name)
{
    uint32_t i = 0;
    while (i < all->invite_count && !hash_equal(&all->invites[i].id, token)) i++;
    if (i == all->invite_count) return;
    const bool open = node_wall_s() < all->invites[i].until_s;
    all->invites[i] = all->invites[--all->invite_count];
    if (!open || own_machines_add(all, id, name)) change(all);
}

// ---- messages ----

enum core_err own_machines_told(struct own_machines *all, const struct core_id *from, const struct message_mine *told)
{
    const struct self *self = all->parts->self;
    const struct own_signature theirs = {told->since, told->signature};
    struct own_machine *m = find(all, from);
    if (!told->since) {
        if (!m) return CORE_ERR_OK;
        if (m->ended) return CORE_ERR_OK;
        event_emit(&all->parts->rt->events, "mine.ended", EV_ID("peer", from), EV_TEXT("name", m->name));
        forget(all, m);
        change(all);
        return CORE_ERR_OK;
    }
    if (!is_valid(&theirs, &self->charter.id, from, &self->key.id)) return CORE_ERR_BAD_SIGNATURE;
    if (m && m->theirs.since_s >= theirs.since_s) return CORE_ERR_OK;
    if (!m) {
        uint32_t asking = 0;
        for (uint32_t i = 0; i < all->count; i++) asking += own_machine_state(&all->items[i]) == OWN_WAITS_HERE;
        if (asking >= OWN_MACHINES_ASKING_MAX || all->count == OWN_MACHINES_MAX) return CORE_ERR_OK;
        m = &all->items[all->count++];
        *m = (struct own_machine){.id = *from};
    }
    m->theirs = theirs;
    m->ended = false;
    m->told_incarnation = 0;  // it may have forgotten ours
    say_if_joined(all, m);
    change(all);
    return CORE_ERR_OK;
}

static void tell(struct own_machines *all, struct own_machine *m, const struct gossip_member *member)
{
    struct network *net = all->parts->network;
    const uint64_t now_ms = all->parts->rt->now_ms;
    const bool linked = links_is_up(net->links, &m->id);
    if (m->told_incarnation == member->incarnation || (!linked && m->told_ms && now_ms < m->told_ms + TELL_AGAIN_MS))
        return;
    const struct message out = {.type = MESSAGE_MINE,
                                .mine = {.since = m->ours.since_s, .signature = m->ours.signature}};
    m->told_ms = now_ms ? now_ms : 1;
    if (linked) m->told_incarnation = member->incarnation;
    send_queue_send(net, &m->id, &out);
}

void own_machines_gone(struct own_machines *all, const struct core_id *id)
{
    struct own_machine *m = find(all, id);
    if (m && all->parts->rt->now_ms < m->told_ms + NODE_LOST_MS) m->told_incarnation = m->told_ms = 0;
}

void own_machines_second(struct own_machines *all)
{
    if (all->unsaved) save(all);
    for (uint32_t i = 0; i < all->count; i++) {
        struct own_machine *m = &all->items[i];
        struct gossip_member member;
        if (!gossip_member_find(peer_gossip(all->parts->protocol->peer), &m->id, &member)) continue;
        if (member.name.size && member.name.size < sizeof m->name)
            snprintf(m->name, sizeof m->name, "%.*s", (int)member.name.size, (const char *)member.name.data);
        if (member.state <= GOSSIP_SUSPECT && own_machine_state(m) != OWN_WAITS_HERE) tell(all, m, &member);
    }
}

json_t *own_machines_json(const struct own_machines *all)
{
    static const char *const states[] = {
        [OWN_WAITS_THERE] = "waits there", [OWN_WAITS_HERE] = "waits here", [OWN_MINE] = "mine"};
    json_t *list = json_array();
    for (uint32_t i = 0; i < all->count; i++) {
        const struct own_machine *m = &all->items[i];
        const enum own_state state = own_machine_state(m);
        struct gossip_member member;
        const bool known = gossip_member_find(peer_gossip(all->parts->protocol->peer), &m->id, &member);
        if (state == OWN_ENDED) continue;
        json_array_append_new(
            list, json_pack("{s:o, s:s, s:s, s:b, s:b}", "id", json_id(&m->id), "name", m->name, "state", states[state],
                            "present", known && member.state <= GOSSIP_SUSPECT, "stopped", known && member.stopped));
    }
    return list;
}
