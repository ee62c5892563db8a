// Leases on the objects of public runs. Every object that a run writes or fetches has one first, so nothing stays
// behind: neither half an object, nor what a crash has left. A leased object is pinned in the store. Any thread; the
// store's mutex guards the tables, so an object is never deleted after somebody has renewed its lease.
//
//   HOME/public/RUN/ROOT-UNTIL   empty; not synced, since a lost mark only costs space, and archive.h renews the others
#ifndef LLM_NODE_PUBLIC_LEASES_H
#define LLM_NODE_PUBLIC_LEASES_H

#include <stdatomic.h>

#include "mesh/store/keep/table.h"
#include "node/store/shared_store.h"

// Both last as long as the run. Other work of this peer may use an input, too.
#define LEASE_FOR_GOOD (UINT64_MAX - 2)
#define LEASE_OF_INPUT (UINT64_MAX - 1)

struct lease {
    struct core_hash root;  // first, for the table
    uint64_t until;         // the last round that needs it
};

// The leases of one run.
struct leases {
    struct lease_book *book;
    struct leases *next;
    struct core_hash run;
    struct lease *items;
    uint32_t count, room;
    struct key_table by_root;
};

struct lease_book {
    const struct home *home;
    struct shared_store *store;
    struct leases *first;
};

// Calls `found` for each run that has a folder.
void lease_book_each_run(const struct lease_book *book, void (*found)(void *context, const struct core_hash *run),
                         void *context);
bool lease_book_has(struct lease_book *book, const struct core_hash *root);

// Reads the run's marks. NO_MEMORY; close the leases in any case.
CORE_MUST_USE enum core_err leases_open(struct leases *l, struct lease_book *book, const struct core_hash *run);
void leases_close(struct leases *l);  // removes the run's folder if it is empty

// Leases an object until that round at least. A stranger may name any root, so a lease for some rounds leaves an object
// alone that other work of this peer has pinned. NO_SPACE, IO, NO_MEMORY.
CORE_MUST_USE enum core_err leases_take(struct leases *l, const struct core_hash *root, uint64_t until);
// These change only a lease that exists.
void leases_extend(struct leases *l, const struct core_hash *root, uint64_t until);
void leases_shorten(struct leases *l, const struct core_hash *root, uint64_t until);
// Ends the leases of those inputs that `is_used`, and leaves their objects in the store.
void leases_hand_over(struct leases *l, bool (*is_used)(void *context, const struct core_hash *root), void *context);
// Ends the leases that ran out before `round`, and deletes the objects that no other run has leased. One at a time.
CORE_MUST_USE enum core_err leases_sweep(struct leases *l, uint64_t round, const _Atomic bool *cancelled);

// Writes a leased object, but doesn't sync it. Its index goes first, so that the lease covers each chunk.
CORE_MUST_USE enum core_err leases_put(struct leases *l, const struct slice *parts, uint32_t count, uint64_t until,
                                       struct core_hash *root);

#endif
