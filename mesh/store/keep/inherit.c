// Names of ephemeral members that have gone: each holder of the object gives it the same name, so that it stays when
// the member is forgotten.
#include <stdio.h>
#include <string.h>

#include "mesh/store/keep/keep_parts.h"

enum { DIGITS = 8 };

static bool is_called(const struct claim *c, struct slice name)
{
    return c->name && c->name->size == name.size && memcmp(c->name->text, name.data, name.size) == 0;
}

// Whether this peer has given the name to the object, or is about to.
static bool names_here(const struct keep *k, const struct object *o, struct slice name)
{
    for (const struct claim *c = claim_at(k, o->claims); c; c = claim_at(k, c->next))
        if ((c->member == KEEP_SELF || c->inherited) && is_called(c, name)) return true;
    return false;
}

static bool is_taken(const struct keep *k, struct slice name)
{
    struct core_hash root;
    struct keep_claim c;
    for (uint32_t at = 0; keep_named(k, name, NULL, &at, &root, &c);)
        if (names_here(k, &k->objects[k->claims[at].name->object], name)) return true;
    return false;
}

static void inherit(const struct keep *k, const struct object *o, const struct claim *c,
                    void (*say)(void *context, const struct inventory_record *record), void *context)
{
    char other[INVENTORY_NAME_MAX + 1], digits[DIGITS + 1];
    struct inventory_record record = {.kind = INVENTORY_WANTS,
                                      .root = o->root,
                                      .size = o->size,
                                      .copies = c->copies,
                                      .what = c->what,
                                      .since_s = c->since_s,
                                      .keepers = c->name->keepers,
                                      .name = {(const uint8_t *)c->name->text, c->name->size}};
    if (names_here(k, o, record.name)) return;
    if (is_taken(k, record.name)) {
        int size = c->name->size < INVENTORY_NAME_MAX - DIGITS ? c->name->size : INVENTORY_NAME_MAX - DIGITS - 1;
        while (size < c->name->size && (c->name->text[size] & 0xc0) == 0x80) size--;  // not within a character
        hex_encode(digits, o->root.bytes, DIGITS / 2);
        size = snprintf(other, sizeof other, "%.*s-%s", size, c->name->text, digits);
        record.name = (struct slice){(const uint8_t *)other, (size_t)size};
    }
    say(context, &record);
}

void keep_inherit(struct keep *k, void (*say)(void *context, const struct inventory_record *record), void *context)
{
    if (!k->inherits || !member_keeps(k, &k->members[KEEP_SELF])) return;
    k->inherits = false;
    for (const struct object *o = k->objects; o < k->objects + k->count; o++)
        for (struct claim *c = claim_at(k, o->claims); c && o->here; c = claim_at(k, c->next)) {
            if (!claim_is_orphan(k, c)) continue;
            inherit(k, o, c, say, context);
            c->inherited = true;
        }
}
