// Queries of keep.h about objects, members and names.
#include <string.h>

#include "mesh/store/chunks.h"
#include "mesh/store/keep/keep_parts.h"

// An object has three files, each named by 64 digits: its data, its index, and an empty mark (mesh/store/chunks.h).
enum { INDEX_HEAD = 16, NAMES_BYTES = 3 * 96 };

// On how many members, and hosts, copies could lie if all had room: up to INVENTORY_COPIES_MAX.
static void places(const struct keep *k, const struct object *o, uint32_t *members, uint32_t *hosts)
{
    struct core_hash known[INVENTORY_COPIES_MAX];
    *members = *hosts = 0;
    for (uint32_t i = 0; i < k->member_count && *hosts < INVENTORY_COPIES_MAX; i++) {
        const struct member *m = &k->members[i];
        if (m->gone_ms || !member_keeps(k, m) || !keep_may_store(k, o, m)) continue;
        ++*members;
        bool seen = false;
        for (uint32_t j = 0; j < *hosts; j++) seen |= hash_equal(&known[j], &m->host);
        if (!seen) known[(*hosts)++] = m->host;
    }
}

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

static void describe(const struct keep *k, const struct object *o, struct keep_object *out)
{
    struct core_hash hosts[INVENTORY_COPIES_MAX];
    uint64_t sites[INVENTORY_COPIES_MAX];
    bool passing = false;
    *out = (struct keep_object){.root = o->root,
                                .size = o->size,
                                .wanted = o->wanted,
                                .copying = o->state == OBJECT_COPYING,
                                .confined = o->confined};
    for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next)) {
        const struct member *m = &k->members[c->member];
        const bool own = c->member == KEEP_SELF;
        out->pinned |= own && !c->holds && !c->name;
        out->here |= own && c->holds;
        if (!c->holds || m->gone_ms) continue;
        out->lasts |= !m->ephemeral;
        passing |= !member_keeps(k, m);
        if (!member_keeps(k, m)) continue;
        out->copies++;
        bool host = false, site = false;
        for (uint32_t i = 0; i < out->hosts; i++) host |= hash_equal(&hosts[i], &m->host);
        for (uint32_t i = 0; i < out->sites; i++) site |= sites[i] == m->site;
        if (!host && out->hosts < INVENTORY_COPIES_MAX) hosts[out->hosts++] = m->host;
        if (!site && out->sites < INVENTORY_COPIES_MAX) sites[out->sites++] = m->site;
    }
    for (uint32_t i = 0; i < k->member_count && !out->place; i++) {
        const struct member *m = &k->members[i];
        if (m->gone_ms || m->room == 0 || !member_keeps(k, m) || m->free < keep_disk_bytes(k, o->size)) continue;
        out->place = keep_may_store(k, o, m);
        for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next))
            out->place &= !c->holds || c->member != i;
    }
    uint32_t possible, possible_hosts;
    places(k, o, &possible, &possible_hosts);
    out->kept = o->wanted && out->copies >= least(o->wanted, possible) &&
                out->hosts >= least(o->wanted, possible_hosts) && out->copies > 0;
    if (passing && !out->copies) out->copies = out->hosts = out->sites = 1;  // it isn't lost
}

bool keep_member_at(const struct keep *k, uint32_t index, struct keep_member *out)
{
    if (index >= k->member_count) return false;
    const struct member *m = &k->members[index];
    *out = (struct keep_member){.id = m->id,
                                .host = m->host,
                                .site = m->site,
                                .alive = !m->gone_ms,
                                .left = m->left,
                                .ephemeral = m->ephemeral};
    return true;
}

uint32_t keep_member_claims(const struct keep *k, const struct core_id *member)
{
    const int64_t found = table_find(&k->by_id, k->members, sizeof *k->members, member);
    return found < 0 ? 0 : k->members[found].claims;
}

bool keep_is_ephemeral(const struct keep *k, const struct core_id *member)
{
    const int64_t found = table_find(&k->by_id, k->members, sizeof *k->members, member);
    return found >= 0 && k->members[found].ephemeral;
}

uint32_t keep_at_risk(const struct keep *k, uint32_t *coming)
{
    struct core_hash root;
    struct keep_claim c;
    struct keep_object o;
    uint32_t count = *coming = 0;
    for (enum inventory_what what = 0; what < INVENTORY_WHATS; what++)
        for (uint32_t at = 0; keep_wanted_as(k, what, &at, &root, &c);) {
            if (keep_find(k, &root, &o) || o.lasts) continue;
            count++;
            *coming += k->lasting_room && o.place;
        }
    return count;
}

uint64_t keep_disk_bytes(const struct keep *k, uint64_t size)
{
    const uint64_t block = k->options.block, index = INDEX_HEAD + (size / STORE_CHUNK_SIZE + 1) * CORE_HASH_SIZE;
    if (!block || size > UINT64_MAX / 2) return size;  // members announce any size
    return ((size + block - 1) / block + (index + block - 1) / block) * block + NAMES_BYTES;
}

uint32_t keep_count(const struct keep *k)
{
    return k->count;
}

void keep_used(const struct keep *k, uint64_t *own, uint64_t *others)
{
    *own = k->own_bytes;
    *others = k->others_bytes;
}

void keep_at(const struct keep *k, uint32_t index, struct keep_object *out)
{
    describe(k, &k->objects[index], out);
}

enum core_err keep_find(const struct keep *k, const struct core_hash *root, struct keep_object *out)
{
    const int64_t found = table_find(&k->by_root, k->objects, sizeof *k->objects, root);
    if (found < 0) return CORE_ERR_NOT_FOUND;
    describe(k, &k->objects[found], out);
    return CORE_ERR_OK;
}

bool keep_begins(const struct keep *k, const uint8_t first[2], uint64_t *at, struct core_hash *root)
{
    const int64_t found = table_begins(&k->by_root, k->objects, sizeof *k->objects, first, at);
    if (found >= 0) *root = k->objects[found].root;
    return found >= 0;
}

struct keep_claim claim_view(const struct keep *k, const struct claim *c)
{
    const struct member *m = &k->members[c->member];
    return (struct keep_claim){.member = m->id,
                               .alive = !m->gone_ms,
                               .gone_ms = m->gone_ms,
                               .holds = c->holds,
                               .gives = claim_gives(c),
                               .copies = c->copies,
                               .what = c->what,
                               .since_s = c->since_s,
                               .keepers = c->name ? c->name->keepers : (struct inventory_keepers){0},
                               .name = c->name ? (struct slice){(const uint8_t *)c->name->text, c->name->size}
                                               : (struct slice){0}};
}

bool keep_claim_at(const struct keep *k, const struct core_hash *root, uint32_t index, struct keep_claim *out)
{
    const int64_t found = table_find(&k->by_root, k->objects, sizeof *k->objects, root);
    if (found < 0) return false;
    for (const struct claim *c = claim_at(k, k->objects[found].claims); c; c = claim_at(k, c->next)) {
        if (index-- > 0) continue;
        *out = claim_view(k, c);
        return true;
    }
    return false;
}

uint32_t keep_claims(const struct keep *k, const struct core_hash *root, struct keep_claim *out, uint32_t max)
{
    const int64_t found = table_find(&k->by_root, k->objects, sizeof *k->objects, root);
    uint32_t count = 0;
    const struct claim *c = found < 0 ? NULL : claim_at(k, k->objects[found].claims);
    for (; c && count < max; c = claim_at(k, c->next)) out[count++] = claim_view(k, c);
    return count;
}

bool keep_room(const struct keep *k, const struct core_id *member, uint64_t *room, uint64_t *free)
{
    const int64_t found = table_find(&k->by_id, k->members, sizeof *k->members, member);
    if (found < 0) return false;
    *room = k->members[found].room;
    *free = k->members[found].free;
    return true;
}
