// Replica placement, as a pure state machine: decides which peer stores which object. Every peer knows the inventories
// of all members (mesh/store/keep/inventory.h), which of them are alive, their hosts and sites, and the space that each
// offers. From that alone, each peer decides which objects it should copy: there is no coordinator and there are no
// requests. States and invariants at the head of keep.c.
//
// A wanted object is stored on the requested number of peers, on different hosts and sites if there are enough.
// Existing copies stay. Weighted rendezvous hashing (Thaler and Ravishankar 1998) selects the peers for new copies
// among those with free space. If each wish for an object names its keepers, the object is confined: only those copy
// it, and other holders remove theirs once a keeper has one.
//
// An orphan is an object that only expired members want. It gets no new copies, and stays until space is needed.
//
// The copies of ephemeral members don't count, and they get none to keep, while a lasting member that offers space is
// alive. When one has gone, the holders of its objects take over its names (keep_inherit). One owner, one thread.
#ifndef MESH_STORE_KEEP_KEEP_H
#define MESH_STORE_KEEP_KEEP_H

#include "core/defaults.h"
#include "mesh/store/keep/inventory.h"

enum { KEEP_COPIES = DEFAULT_COPIES, KEEP_SMALL = 8 };
#define KEEP_ABSENT_MS (UINT64_C(30) * 24 * 3600 * 1000)

// 0 means the default in the comment.
struct keep_options {
    struct core_id self;
    uint32_t first_ms;   // 15 000   wait before a missing holder is replaced
    uint32_t per_gb_ms;  // 20 000   additional wait for each GB: the more a copy costs, the longer the wait
    uint32_t copying;    // 2        simultaneous copies; KEEP_SMALL copies of up to a MiB count as one
    uint32_t linger_ms;  // 10 000   time for which an unwanted object stays
    uint32_t block;      // none     bytes of a block of the disk (keep_disk_bytes)
};

struct keep_member {
    struct core_id id;
    struct core_hash host;
    uint64_t site;  // hash of its site label; 0: none
    bool alive;
    bool left;  // left the mesh permanently
    bool ephemeral;
};

enum keep_task_kind {
    KEEP_COPY,    // fetch the object, make it durable, announce it (INVENTORY_HOLDS), then call keep_done
    KEEP_REMOVE,  // announce it (INVENTORY_DROPS), remove the object, then call keep_done
};

struct keep_task {
    enum keep_task_kind kind;
    struct core_hash root;
    uint64_t size;
};

struct keep;

CORE_MUST_USE enum core_err keep_open(struct keep **out, const struct keep_options *options);
void keep_close(struct keep *k);

// ---- what it is told ----
// Adds a member, or updates it. NO_MEMORY.
CORE_MUST_USE enum core_err keep_member(struct keep *k, const struct keep_member *m, uint64_t now_ms);
// Reports whether the member has been absent for KEEP_ABSENT_MS, together with the time before this peer's start.
void keep_member_expired(struct keep *k, const struct core_id *member, bool expired, uint64_t now_ms);
// Removes another member with all its claims. The last member takes its index.
void keep_member_forget(struct keep *k, const struct core_id *member, uint64_t now_ms);
// The member `index`, as last reported; false beyond the last. The caller may not know it any more, and then reports
// that.
bool keep_member_at(const struct keep *k, uint32_t index, struct keep_member *out);
// Adds a batch of a member's inventory, in order; also this peer's own, once it is durable. NO_MEMORY.
CORE_MUST_USE enum core_err keep_told(struct keep *k, const struct inventory_batch *batch, uint64_t now_ms);
// A member starts a new log. Its old statements count until the new log is complete, and keep_forget_older is called.
void keep_renew(struct keep *k, const struct core_id *member);
void keep_forget_older(struct keep *k, const struct core_id *member, uint64_t now_ms);

// ---- what it asks for ----
// The next task; false if there is none now. Each is in progress until keep_done.
bool keep_next(struct keep *k, uint64_t now_ms, struct keep_task *task);
// Reports this peer's free space, which is newer than what its last batch has announced.
void keep_own_free(struct keep *k, uint64_t bytes);
// Reports whether this peer's disk is full. While it is, there are only KEEP_REMOVE tasks.
void keep_full(struct keep *k, bool full);
// A copy has arrived and only has to be written, so another copy may start. keep_done follows.
void keep_arrived(struct keep *k, const struct core_hash *root);
void keep_done(struct keep *k, const struct core_hash *root, enum core_err err, uint64_t now_ms);
uint64_t keep_next_ms(const struct keep *k);  // when keep_next may have a task; UINT64_MAX for never
// Space is needed: the object that this peer should remove first, as a task. Unwanted objects come before those with
// more copies than needed; pinned or needed ones are never removed.
bool keep_make_room(struct keep *k, uint64_t now_ms, struct keep_task *task);
// Space is still needed: an orphan that this peer should remove.
bool keep_drop_orphan(struct keep *k, struct keep_task *task);

// Passes to `say` a WANTS record for each name that an ephemeral member that has gone gave to an object on this peer,
// once. If another object has the name here, the first digits of the hash are appended. Cheap if there is none.
void keep_inherit(struct keep *k, void (*say)(void *context, const struct inventory_record *record), void *context);

// ---- what it knows ----
struct keep_object {
    struct core_hash root;
    uint64_t size;
    uint32_t wanted;             // wanted copies; 0: unwanted
    uint32_t copies;             // copies that count, on members that are alive; 1 if there are only others
    uint32_t hosts, sites;       // hosts and sites of these copies
    bool here, pinned, copying;  // state on this peer
    bool kept;      // it has as many copies as wanted, on different hosts, or one on every available peer and host
    bool lasts;     // a lasting member that is alive has it
    bool place;     // a member without the object has space for it
    bool confined;  // each wish for it names its keepers
};
uint32_t keep_count(const struct keep *k);
// Disk space that an object of `size` bytes takes: its data and its index in whole blocks, and their names in folders.
// Without a block size, `size` itself. Free space and totals count these bytes.
uint64_t keep_disk_bytes(const struct keep *k, uint64_t size);
// Disk space of objects that are here or being copied: those that this peer wants itself, and those that it keeps only
// for others.
void keep_used(const struct keep *k, uint64_t *own, uint64_t *others);
void keep_at(const struct keep *k, uint32_t index, struct keep_object *out);
// CORE_ERR_NOT_FOUND if no inventory mentions it.
CORE_MUST_USE enum core_err keep_find(const struct keep *k, const struct core_hash *root, struct keep_object *out);

// Candidates for the second copy of a new object of that size, which only this peer has. They are equally suitable, and
// the object's hash, not known yet, will select one of them. Returns their number, at most `max`.
uint32_t keep_next_copy(const struct keep *k, uint64_t size, struct core_id *out, uint32_t max);

// Iterates over the objects whose hashes begin with these two bytes; *at begins at 0.
bool keep_begins(const struct keep *k, const uint8_t first[2], uint64_t *at, struct core_hash *root);

// A member's statement about an object.
struct keep_claim {
    struct core_id member;
    bool alive;
    uint64_t gone_ms;  // since when it has been absent
    bool holds;        // it stores the object; else it wants it
    bool gives;        // it can deliver the object, from its store or for a run
    uint8_t copies, what;
    uint64_t since_s;
    struct slice name;  // name of the wanted object; empty: a pin
    struct inventory_keepers keepers;
};
// The claim `index` of an object; false beyond the last.
bool keep_claim_at(const struct keep *k, const struct core_hash *root, uint32_t index, struct keep_claim *out);
// The first `max` claims at once; returns their number.
uint32_t keep_claims(const struct keep *k, const struct core_hash *root, struct keep_claim *out, uint32_t max);
// Iterates over the objects with a name: *at begins at 0, and is valid until the next change. `member` NULL: names
// given by any member.
bool keep_named(const struct keep *k, struct slice name, const struct core_id *member, uint32_t *at,
                struct core_hash *root, struct keep_claim *out);
// The same for the objects that this peer wants as `what`.
bool keep_wanted_as(const struct keep *k, enum inventory_what what, uint32_t *at, struct core_hash *root,
                    struct keep_claim *out);
// Number of objects named by this peer that no lasting member has. `coming` gets those that one has space for.
uint32_t keep_at_risk(const struct keep *k, uint32_t *coming);
bool keep_is_ephemeral(const struct keep *k, const struct core_id *member);       // as last reported
uint32_t keep_member_claims(const struct keep *k, const struct core_id *member);  // their number
// The space that a member last announced.
bool keep_room(const struct keep *k, const struct core_id *member, uint64_t *room, uint64_t *free);

#endif
