// The verb mine: names the other machines of this peer's owner (node/own_machines.h).
#include <stdlib.h>
#include <string.h>

#include "core/json_values.h"
#include "node/control/control_server.h"
#include "node/control/names.h"
#include "node/control/verbs.h"
#include "node/home/self.h"
#include "node/own_machines.h"
#include "node/parts.h"
#include "node/protocol.h"
#include "node/runtime.h"

enum { WAIT_MS = 1500 };

static void list(const struct work_parts *p, struct session *s)
{
    session_end(s, 0, json_pack("{s:o}", "machines", own_machines_json(p->own_machines)));
}

// The listed machine with this name or id, also if it has left the mesh.
static bool find_listed(const struct work_parts *p, const char *text, struct core_id *out)
{
    const struct own_machines *all = p->own_machines;
    struct fitting fitting = {0};
    for (uint32_t i = 0; i < all->count; i++) {
        const struct own_machine *m = &all->items[i];
        if (name_fits(&fitting, name_fit(text, m->id.bytes, CORE_ID_SIZE, m->name), text, m->id.bytes, CORE_ID_SIZE,
                      m->name))
            *out = m->id;
    }
    return fitting.count == 1;
}

static void end(const struct work_parts *p, struct session *s, const char *text)
{
    struct core_id id;
    if (!find_listed(p, text, &id) && !member_resolve(p->protocol->peer, s, text, &id)) return;
    const enum core_err err = own_machines_remove(p->own_machines, &id);
    if (err == CORE_ERR_NOT_FOUND)
        session_fail(s, err, "`mycel mine ls` lists them", "'%.64s' isn't one of your machines", text);
    else if (err)
        session_fail(s, err, "free some space, and repeat it",
                     "the removal can't be saved, and lasts only until this peer's next start: %s",
                     core_error_text(err));
    else
        session_end(s, 0, json_pack("{s:o}", "id", json_id(&id)));
}

// The other machine's signature may be on its way.
struct wait {
    const struct work_parts *parts;
    struct core_id id;
    uint64_t until_ms;
};

static void tick(struct session *s, uint64_t now_ms)
{
    const struct wait *w = s->state;
    const bool mine = own_machines_has(w->parts->own_machines, &w->id);
    char name[64];
    if (!mine && now_ms < w->until_ms) return;
    member_name(w->parts->protocol->peer, &w->id, name);
    session_end(s, 0,
                json_pack("{s:o, s:s, s:b, s:s}", "id", json_id(&w->id), "name", name, "mine", mine, "here",
                          w->parts->self->own.name));
}

static void closed(struct session *s)
{
    free(s->state);
}

static void add(const struct work_parts *p, struct session *s, const char *text)
{
    struct core_id id;
    char name[64];
    if (!member_resolve(p->protocol->peer, s, text, &id)) return;
    member_name(p->protocol->peer, &id, name);
    if (id_equal(&id, &p->self->key.id)) {
        session_fail(s, CORE_ERR_USAGE, "name another peer: `mycel peers` lists them", "%s is this peer itself", name);
        return;
    }
    const enum core_err err = own_machines_add(p->own_machines, &id, name);
    if (err == CORE_ERR_LIMIT)
        session_fail(s, err, "`mycel mine rm PEER` removes one", "limit reached: you have %d machines",
                     OWN_MACHINES_MAX);
    else if (err)
        session_fail(s, err, "free some space, and repeat it", "it can't be saved: %s", core_error_text(err));
    if (err) return;
    struct wait *w = calloc(1, sizeof *w);
    if (!w) {
        session_fail(s, CORE_ERR_NO_MEMORY, "free some memory", "this peer is out of memory");
        return;
    }
    *w = (struct wait){.parts = p, .id = id, .until_ms = p->rt->now_ms + WAIT_MS};
    s->state = w;
    s->hooks = (struct session_hooks){.tick = tick, .closed = closed};
    tick(s, p->rt->now_ms);
}

void verb_mine(const struct work_parts *p, struct session *s)
{
    const char *action = session_text(s, "action"), *peer = session_text(s, "peer");
    if (!action || strcmp(action, "ls") == 0)
        list(p, s);
    else if (peer && strcmp(action, "add") == 0)
        add(p, s, peer);
    else if (peer && strcmp(action, "rm") == 0)
        end(p, s, peer);
    else
        session_fail(s, CORE_ERR_USAGE, "give ls, or add or rm with a peer", "unknown mine command '%.32s'", action);
}
