// Members that this founder or sponsor has excluded by itself, without a vote: HOME/shut-out. The revocations are
// repeated every hour, since some members may have been off. Programs of any age accept them.
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "node/clock.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/council/council.h"
#include "node/home/members_file.h"
#include "node/home/self.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { ENTRY_SIZE = CORE_ID_SIZE + 8, SAY_AGAIN_MS = 3600000 };

static bool may(const struct council_part *c)
{
    return certificate_roles(&c->self->own, &c->self->revoked) & (ROLE_FOUNDER | ROLE_SPONSOR);
}

void council_shut_start(struct council_part *c)
{
    uint8_t *bytes;
    size_t size;
    if (home_read(&c->rt->home, "shut-out", sizeof c->shut.items, &bytes, &size)) return;
    struct reader r = reader_over(bytes, size);
    while (c->shut.count < size / ENTRY_SIZE && c->shut.count < COUNCIL_SHUT_MAX) {
        struct council_shut_out *item = &c->shut.items[c->shut.count++];
        read_bytes(&r, item->id.bytes, CORE_ID_SIZE);
        item->at_s = read_u64(&r);
    }
    free(bytes);
}

static enum core_err save(const struct council_part *c)
{
    uint8_t bytes[COUNCIL_SHUT_MAX * ENTRY_SIZE];
    struct writer w = writer_over(bytes, sizeof bytes);
    for (uint32_t i = 0; i < c->shut.count; i++) {
        write_bytes(&w, c->shut.items[i].id.bytes, CORE_ID_SIZE);
        write_u64(&w, c->shut.items[i].at_s);
    }
    return home_write(&c->rt->home, "shut-out", (struct slice){bytes, w.size});
}

static enum core_err say(const struct council_part *c, const struct council_shut_out *item)
{
    uint8_t bytes[REVOCATION_MAX];
    size_t size;
    const struct slice chain = {c->self->certificate, c->self->certificate_size};
    enum core_err err = revocation_issue(&c->self->charter, &c->self->key, chain, &item->id, item->at_s, bytes, &size);
    if (!err)
        err = peer_cast(c->protocol->peer, TOPIC_REVOCATION, (struct slice){bytes, size}, c->rt->now_ms,
                        &c->protocol->out);
    protocol_perform(c->protocol);
    return err;
}

// Repeats one a second.
void council_shut_tick(struct council_part *c)
{
    if (!c->shut.count || !may(c)) return;
    if (c->shut.said == c->shut.count) {
        if (c->rt->now_ms < c->shut.again_ms) return;
        c->shut.said = 0;
        c->shut.again_ms = c->rt->now_ms + SAY_AGAIN_MS;
    }
    if (say(c, &c->shut.items[c->shut.said])) return;
    c->shut.said++;
}

void verb_council_shut_out(struct council_part *c, struct session *s)
{
    const char *text = session_text(s, "member");
    struct council_shut_out item = {.at_s = node_wall_s()};
    const bool cluster = charter_is_cluster(&c->self->charter);
    char name[64];
    if (charter_is_public(&c->self->charter)) {
        council_fail_public(s, "shut-out");
        return;
    }
    if (!may(c)) {
        session_fail(s, CORE_ERR_REFUSED,
                     cluster ? "ask the cluster's administrator"
                             : "`mycel council propose shut-out PEER` asks all members",
                     "permission denied: only a founder or a sponsor can shut a member out without a vote");
        return;
    }
    // An administrator that was off doesn't know the members that are long gone; `cluster rotate` lists their ids.
    const bool by_id = cluster && text && hex_decode(item.id.bytes, sizeof item.id.bytes, text);
    if (!by_id && !member_resolve(c->protocol->peer, s, text ? text : "", &item.id)) return;
    if (charter_is_founder(&c->self->charter, &item.id) || id_equal(&item.id, &c->self->key.id)) {
        session_fail(s, CORE_ERR_REFUSED, "`mycel leave` there ends its membership", "%s can't be shut out", text);
        return;
    }
    member_name(c->protocol->peer, &item.id, name);
    uint32_t most;
    if (!members_can_shut_out(c->members, &item.id, &c->self->key.id, &most)) {
        session_fail(s, CORE_ERR_LIMIT, "look at `mycel status`",
                     "%s can't be shut out: %u members are shut out already", name, most);
        return;
    }
    if (c->shut.count == COUNCIL_SHUT_MAX) {  // all members know the oldest one by now
        memmove(&c->shut.items[0], &c->shut.items[1], (COUNCIL_SHUT_MAX - 1) * sizeof item);
        c->shut.count--;
    }
    c->shut.items[c->shut.count++] = item;
    c->shut.said = c->shut.count;
    enum core_err err = save(c);
    if (!err) err = say(c, &item);
    if (err) {
        c->shut.count--;
        c->shut.said = c->shut.count;
        session_fail(s, err, "look at `mycel status`", "%s can't be shut out: %s", name, core_error_text(err));
        return;
    }
    members_shut_out(c->members, &item.id, &c->self->key.id);
    session_end(s, 0, json_pack("{s:o, s:s, s:b}", "id", json_id(&item.id), "name", name, "cluster", cluster));
}
