// Lookup of members by the names that users type.
#include <string.h>

#include "core/bytes.h"
#include "node/closed_lab.h"
#include "node/home/self.h"
#include "node/control/control_server.h"
#include "node/control/digits.h"
#include "node/control/names.h"
#include "runs/peer.h"

const char *member_name(const struct peer *peer, const struct core_id *id, char out[64])
{
    struct gossip_member m;
    if (gossip_member_find(peer_gossip(peer), id, &m) && m.name.size > 0 && m.name.size < 64) {
        memcpy(out, m.name.data, m.name.size);
        out[m.name.size] = 0;
    } else {
        hex_encode(out, id->bytes, 4);
    }
    return out;
}

// Ephemeral members are named after their hosts, on which several may run.
const char *member_label(const struct peer *peer, const struct core_id *id, char out[MEMBER_LABEL_SIZE])
{
    const size_t size = strlen(member_name(peer, id, out));
    if (member_has_namesake(peer, id))
        snprintf(out + size, MEMBER_LABEL_SIZE - size, "#%02x%02x", id->bytes[0], id->bytes[1]);
    return out;
}

const char *host_id_text(const struct core_hash *host, char out[HOST_ID_SIZE])
{
    hex_encode(out, host->bytes, HOST_ID_SIZE / 2);
    return out;
}

bool member_has_namesake(const struct peer *peer, const struct core_id *id)
{
    const struct gossip *g = peer_gossip(peer);
    struct gossip_member member, other;
    if (!gossip_member_find(g, id, &member) || member.ephemeral || !member.name.size) return false;
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        gossip_member_at(g, i, &other);
        if (other.state != GOSSIP_ALIVE || other.ephemeral || id_equal(&other.id, id)) continue;
        if (other.name.size == member.name.size && memcmp(other.name.data, member.name.data, member.name.size) == 0)
            return true;
    }
    return false;
}

enum fit name_fit(const char *text, const void *id, size_t size, const char *name)
{
    const bool begins = digits_begin(text, id, size);
    if (begins && strlen(text) == 2 * size) return FIT_ID;
    return *text && strcmp(name, text) == 0 ? FIT_NAME : begins ? FIT_BEGINS : FIT_NOT;
}

bool name_fits(struct fitting *f, enum fit fit, const char *text, const void *id, size_t size, const char *name)
{
    if (fit == FIT_NOT || fit < f->best) return false;
    if (fit > f->best) *f = (struct fitting){.best = fit};
    f->count++;
    const size_t typed = text && digits_begin(text, id, size) ? strlen(text) : 0;
    digits_add(&f->list, typed, id, size, fit == FIT_NAME ? NULL : name);
    return true;
}

// ---- members ----

// A member could call itself by the first digits of another's id, so such a name is no better than those digits.
static enum fit member_fit(const char *text, const struct core_id *id, const char *name)
{
    const enum fit fit = name_fit(text, id->bytes, CORE_ID_SIZE, name);
    if (fit == FIT_BEGINS && strlen(text) >= DIGITS_LEAST) return FIT_NAME;
    return fit == FIT_NOT && *text && strncmp(name, text, strlen(text)) == 0 ? FIT_BEGINS : fit;
}

static bool resolve(const struct peer *peer, struct session *s, const char *text, bool prefer_living,
                    struct core_id *out)
{
    const struct gossip *g = peer_gossip(peer);
    struct fitting f = {0};
    uint32_t living = 0;
    struct core_id alive = {0};
    bool by_name = false;
    if (!text) text = "";
    for (uint32_t i = 0; i < gossip_member_count(g); i++) {
        struct gossip_member m;
        gossip_member_at(g, i, &m);
        char name[64];
        member_name(peer, &m.id, name);
        const enum fit before = f.best;
        if (!name_fits(&f, member_fit(text, &m.id, name), text, m.id.bytes, CORE_ID_SIZE, name)) continue;
        if (f.best != before) living = 0;
        by_name |= strcmp(name, text) == 0;
        *out = m.id;
        if (m.state >= GOSSIP_DEAD) continue;
        living++;
        alive = m.id;
    }
    if (prefer_living && living == 1) *out = alive;
    if (f.count == 1 || (prefer_living && living == 1)) return true;
    if (f.count)
        session_fail(s, CORE_ERR_USAGE, by_name ? "give its id" : "give more of its name or id", "%u peers %s '%s': %s",
                     f.count, by_name ? "are called" : "begin with", text, digits_listed(&f.list));
    else
        session_fail(s, CORE_ERR_NOT_FOUND, "`mycel peers` lists them", "peer '%s' not found", text);
    return false;
}

bool member_resolve(const struct peer *peer, struct session *s, const char *text, struct core_id *out)
{
    return resolve(peer, s, text, false, out);
}

bool member_resolve_living(const struct peer *peer, struct session *s, const char *text, struct core_id *out)
{
    char name[64];
    if (!resolve(peer, s, text, true, out)) return false;
    if (!member_has_other_release(peer, out)) return true;
    session_fail(s, CORE_ERR_UNREACHABLE, OTHER_RELEASE_REMEDY, "%s " OTHER_RELEASE_CAUSE,
                 member_name(peer, out, name));
    return false;
}

bool member_has_other_release(const struct peer *peer, const struct core_id *id)
{
    struct gossip_member m;
    return gossip_member_find(peer_gossip(peer), id, &m) && m.other_release;
}

bool member_is_trusted(const struct self *self, const struct gossip_member *m)
{
    if (closed_lab_entered()) return !closed_lab_excludes(&m->id);
    return m->self || (self->options->trusts_lasting && !m->ephemeral);
}

bool member_is_optional(const struct self *self, const struct gossip_member *m)
{
    return charter_is_cluster(&self->charter) && (m->personal || charter_is_founder(&self->charter, &m->id));
}

bool member_is_administrator(const struct peer *peer, const struct self *self, const struct core_id *id)
{
    struct gossip_member m;
    struct certificate c;
    if (!charter_is_cluster(&self->charter) || !gossip_member_find(peer_gossip(peer), id, &m)) return false;
    if (certificate_decode(m.certificate, &c)) return false;
    return certificate_roles(&c, &self->revoked) & (ROLE_FOUNDER | ROLE_SPONSOR);
}
