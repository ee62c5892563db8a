// Index of claims by name: a hash table whose buckets are lists of claims. Claims with the same object and name are
// adjacent, so a name's objects can be listed without duplicates. Also has a list of this peer's own wanted objects for
// each kind. Lists contain claim numbers, 0 for none.
#include <stdlib.h>
#include <string.h>

#include "mesh/store/keep/keep_parts.h"

enum { BUCKETS_LEAST = 64 };

// FNV-1a, begun by this peer's id, so that names don't fall together everywhere at once.
static uint32_t bucket_of(const struct keep *k, const char *text, size_t size)
{
    uint64_t hash = UINT64_C(0xcbf29ce484222325);
    for (size_t i = 0; i < sizeof k->options.self.bytes; i++)
        hash = (hash ^ k->options.self.bytes[i]) * UINT64_C(0x100000001b3);
    for (size_t i = 0; i < size; i++) hash = (hash ^ (uint8_t)text[i]) * UINT64_C(0x100000001b3);
    return (uint32_t)(hash >> 32 ^ hash) & (k->named_size - 1);
}

static struct neighbours *neighbours(const struct keep *k, uint32_t claim, bool own)
{
    struct name *n = k->claims[claim].name;
    return own ? &n->own : &n->same;
}

// Behind `before`, or first.
static void enter(struct keep *k, uint32_t *first, uint32_t claim, uint32_t before, bool own)
{
    uint32_t *link = before ? &neighbours(k, before, own)->after : first;
    *neighbours(k, claim, own) = (struct neighbours){before, *link};
    if (*link) neighbours(k, *link, own)->before = claim;
    *link = claim;
}

static void leave(struct keep *k, uint32_t *first, uint32_t claim, bool own)
{
    const struct neighbours n = *neighbours(k, claim, own);
    *(n.before ? &neighbours(k, n.before, own)->after : first) = n.after;
    if (n.after) neighbours(k, n.after, own)->before = n.before;
}

static uint32_t *own_list(struct keep *k, uint32_t claim)
{
    const struct claim *c = &k->claims[claim];
    return c->member == KEEP_SELF && c->what < INVENTORY_WHATS ? &k->own[c->what] : NULL;
}

bool names_reserve(struct keep *k)
{
    if (k->named_count < k->named_size) return true;
    const uint32_t size = k->named_size, larger = size ? 2 * size : BUCKETS_LEAST;
    uint32_t *old = k->named, *grown = calloc(larger, sizeof *grown);
    if (!grown) return false;
    k->named = grown;
    k->named_size = larger;
    for (uint32_t i = 0; i < size; i++) {
        for (uint32_t claim = old[i], next; claim; claim = next) {
            const struct name *n = k->claims[claim].name;
            next = n->same.after;
            enter(k, &k->named[bucket_of(k, n->text, n->size)], claim, 0, false);
        }
    }
    free(old);
    return true;
}

void names_enter(struct keep *k, uint32_t claim, uint32_t beside)
{
    const struct name *n = k->claims[claim].name;
    uint32_t *own = own_list(k, claim);
    enter(k, &k->named[bucket_of(k, n->text, n->size)], claim, beside, false);
    if (own) enter(k, own, claim, 0, true);
    k->named_count++;
}

void names_leave(struct keep *k, uint32_t claim)
{
    const struct name *n = k->claims[claim].name;
    uint32_t *own = own_list(k, claim);
    leave(k, &k->named[bucket_of(k, n->text, n->size)], claim, false);
    if (own) leave(k, own, claim, true);
    k->named_count--;
}

void names_change(struct keep *k, uint32_t claim, uint8_t what)
{
    struct claim *c = &k->claims[claim];
    if (c->what == what) return;
    uint32_t *before = c->name ? own_list(k, claim) : NULL;
    if (before) leave(k, before, claim, true);
    c->what = what;
    uint32_t *now = c->name ? own_list(k, claim) : NULL;
    if (now) enter(k, now, claim, 0, true);
}

// ---- what keep.h tells by name ----

bool keep_named(const struct keep *k, struct slice name, const struct core_id *member, uint32_t *at,
                struct core_hash *root, struct keep_claim *out)
{
    if (!k->named_size) return false;
    const uint32_t told = *at ? k->claims[*at].name->object : UINT32_MAX;
    uint32_t i = *at ? neighbours(k, *at, false)->after : k->named[bucket_of(k, (const char *)name.data, name.size)];
    for (; i; i = neighbours(k, i, false)->after) {
        const struct claim *c = &k->claims[i];
        const struct name *n = c->name;
        if (n->object == told || n->size != name.size || memcmp(n->text, name.data, name.size) != 0) continue;
        if (member && !id_equal(member, &k->members[c->member].id)) continue;
        *at = i;
        *root = k->objects[n->object].root;
        *out = claim_view(k, c);
        return true;
    }
    return false;
}

bool keep_wanted_as(const struct keep *k, enum inventory_what what, uint32_t *at, struct core_hash *root,
                    struct keep_claim *out)
{
    const uint32_t next = *at ? neighbours(k, *at, true)->after : k->own[what];
    if (!next) return false;
    *at = next;
    *root = k->objects[k->claims[next].name->object].root;
    *out = claim_view(k, &k->claims[next]);
    return true;
}
