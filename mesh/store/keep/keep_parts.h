// Internals of replica placement (keep.h). Claims are numbered from 1, so that 0 means none.
#ifndef MESH_STORE_KEEP_KEEP_PARTS_H
#define MESH_STORE_KEEP_KEEP_PARTS_H

#include "mesh/store/keep/keep.h"
#include "mesh/store/keep/table.h"

struct member {
    struct core_id id;  // first, for the table
    struct core_hash host;
    uint64_t site;
    uint64_t room, free;
    uint64_t gone_ms;  // 0: alive
    bool left, expired, ephemeral;
    uint32_t claims;  // number of its claims
    uint8_t telling;  // counts the logs that it has started
};

// A claim: a member stores an object, or wants it.
struct claim {
    uint32_t next;    // next claim on the same object
    uint32_t member;  // its number
    uint64_t since_s;
    struct name *name;  // NULL: holds, or a pin
    uint8_t copies, what;
    bool holds;
    bool inherited;  // keep_inherit has passed it on
    uint8_t told;    // number of the member's log that contains it
};

// The name that a claim gives its object, with its links in two lists of claims (names.c).
struct neighbours {
    uint32_t before, after;
};
struct name {
    uint32_t object;         // its number
    struct neighbours same;  // neighbours in the hash bucket of the name
    struct neighbours own;   // neighbours among this peer's claims of the same kind
    struct inventory_keepers keepers;
    uint8_t size;
    char text[];
};

enum object_state { OBJECT_IDLE, OBJECT_COPYING, OBJECT_REMOVING };

struct object {
    struct core_hash root;  // first, for the table
    uint64_t size;
    uint64_t due_ms;              // time of its next check; UINT64_MAX: after the next change
    uint64_t since_ms;            // since when it lacks copies or is unwanted; 0: neither
    uint32_t claims;              // the first one
    uint32_t queue_at, spare_at;  // 1 + its place in keep's `queue` and `spares`; 0: in none
    uint8_t wanted;               // highest number of copies that a member wants
    uint8_t state;                // enum object_state
    uint8_t tries;                // failed copies in a row
    uint8_t share;                // its part of the copy limit, while it is copied
    bool here, own;               // this peer has it; this peer wants it itself
    bool confined, orphan;        // as in keep.h
};

struct keep {
    struct keep_options options;
    struct member *members;
    uint32_t member_count, member_room;
    struct key_table by_id;
    struct object *objects;
    uint32_t count, room;
    struct key_table by_root;
    struct claim *claims;  // [0] is unused
    uint32_t claim_count, claim_room, claim_free;
    uint32_t copying;
    bool full;
    bool lasting_room;                 // a lasting member that offers space is alive
    bool inherits;                     // keep_inherit may find something
    uint64_t own_bytes, others_bytes;  // bytes of objects on this peer
    uint32_t *queue;                   // heap of objects with a time for the next check, earliest first
    uint32_t queued;
    uint32_t *spares;  // objects that this peer may be able to remove, unordered
    uint32_t spare_count;
    uint64_t judged;                // checks in total
    uint32_t *named;                // the first claim of each bucket of names; their number is a power of two
    uint32_t named_size;            // buckets
    uint32_t named_count;           // claims with a name
    uint32_t own[INVENTORY_WHATS];  // the first claim of this peer of each kind
};

enum { KEEP_SELF = 0 };  // this peer's number

// ---- queue.c ----
// The object's due_ms has changed.
void queue_sort(struct keep *k, struct object *o);

// ---- names.c ----
// Room for one more; false without memory.
bool names_reserve(struct keep *k);
// Adds a claim that has its name and object to the lists; `beside`: another claim with the same name and object, or 0.
void names_enter(struct keep *k, uint32_t claim, uint32_t beside);
void names_leave(struct keep *k, uint32_t claim);
// Changes the kind as which a claim wants its object.
void names_change(struct keep *k, uint32_t claim, uint8_t what);

// ---- keep_look.c ----
struct keep_claim claim_view(const struct keep *k, const struct claim *c);

// ---- keep_place.c ----
// Whether this peer has a task for the object now; sets the time of its next check.
bool keep_judge(struct keep *k, struct object *o, uint64_t now_ms, struct keep_task *task);
// Does a wish for the object let this member store it?
bool keep_may_store(const struct keep *k, const struct object *o, const struct member *m);
// Whether this peer can remove its copy: the remaining ones are as good as all of them.
bool keep_is_spare(const struct keep *k, const struct object *o);

// Whether the claim's member has the object, in its store or elsewhere.
static inline bool claim_gives(const struct claim *c)
{
    return c->holds || c->what == INVENTORY_DATA || c->what == INVENTORY_RESULT;
}

// Does the claim's member keep a copy itself, however many others there are?
static inline bool claim_pins(const struct claim *c)
{
    return !c->holds && (!c->name || c->name->keepers.count);
}

// Whether the member's copies count.
static inline bool member_keeps(const struct keep *k, const struct member *m)
{
    return !m->ephemeral || !k->lasting_room;
}

// Whether the claim is a name that holders must take over.
static inline bool claim_is_orphan(const struct keep *k, const struct claim *c)
{
    return c->name && !c->inherited && k->members[c->member].ephemeral && k->members[c->member].gone_ms;
}

static inline struct claim *claim_at(const struct keep *k, uint32_t number)
{
    return number ? &k->claims[number] : NULL;
}

#endif
