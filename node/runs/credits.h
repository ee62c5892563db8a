// Credits: contributions and use of each member, counted from decided values alone, so that every reader gets the same
// numbers. docs/lending.md has the rules; tests/readers/credits.py counts exported records independently of this code.
// Any thread; one owner.
//
//   a unit    the work of one member in one round, once its commit is in the cut that closed the round. Its size
//             follows from the run's description, not from the trainer's claims. A unit that members find wrong doesn't
//             count
//   a part    of a task, in the same way, once its successful result is decided
//   gave      units in others' runs    own   in the member's own runs    took   others' units in those
#ifndef NODE_RUNS_CREDITS_H
#define NODE_RUNS_CREDITS_H

#include "core/bytes.h"
#include "core/hash.h"
#include "core/sign.h"
#include "node/home/home.h"

// Kind of a unit. Add later kinds of work at the end.
enum credit_kind {
    CREDIT_TRAINING,
    CREDIT_ADAPTERS,
    CREDIT_AUDITS,
    CREDIT_SCRIPTS,  // counts rows, since a script's operations are unknown; those before it count operations
    CREDIT_KINDS
};
extern const char *const credit_kind_names[CREDIT_SCRIPTS];

enum { CREDIT_OPERATIONS = 1000000 };  // unit of the counts below, rounded down for each unit of work

struct drivers;

struct credit {
    struct core_id id;
    uint64_t units;
    uint64_t gave[CREDIT_KINDS], own[CREDIT_KINDS], took[CREDIT_KINDS];
    struct credit_parts {
        uint64_t gave, own, took;
    } parts;  // of tasks, whose amount of computation is unknown
    // counted by the store, not by runs: others' objects on this member, and its own objects on others
    uint64_t keeps_bytes, kept_bytes;
};

struct credits {
    struct credit *members;  // ascending by id
    uint32_t count, room;
    uint32_t runs;
};

// Rules for counting the decisions of one kind of runs, referenced by its driver (node/driver.h). Any thread.
struct credit_rules {
    // Begins to count a run into `to`. The description must outlive the count. NULL: `err` has the reason.
    void *(*open)(struct slice description, struct credits *to, enum core_err *err);
    void (*close)(void *own);
    // Counts a value; call it in their order. True: to continue from here, only a note is needed, and no earlier value.
    bool (*decided)(void *own, struct slice value, enum core_err *err);
    // For runs that may be long, else NULL: writes that note, of at most `note_size` bytes beside the value, and
    // continues from one; false: it can't be read.
    void (*note)(const void *own, struct slice value, struct writer *w);
    bool (*resume)(void *own, struct reader *r);
    size_t (*note_size)(const void *own);
};

void credits_free(struct credits *c);
// Finds or creates the member's entry.
struct credit *credits_of(struct credits *c, const struct core_id *id);

// Saves the credits of runs that are about to be removed from this peer, so that they still count: in
// HOME/runs/counted, a journal with one record a run, whose older records are added up from time to time (byte table at
// the top of credits.c). A run without credits, or whose decisions are damaged, is skipped. NO_MEMORY, NO_SPACE, IO.
CORE_MUST_USE enum core_err credits_keep(const struct drivers *kinds, const struct home *home,
                                         const struct core_hash *runs, uint32_t count);
// Counts all runs known to this peer, and removed ones. Also CORE_ERR_OK when `cancelled` has stopped it.
CORE_MUST_USE enum core_err credits_count(struct credits *c, const struct drivers *kinds, const struct home *home,
                                          const struct core_hash *runs, uint32_t count, const _Atomic bool *cancelled);

// A member's standing, from -2 to 2: its share of all operations given to others minus its share of those taken, plus
// the same for parts of tasks. 0: nothing was counted for it.
double credits_standing(const struct credits *c, const struct core_id *id);

#endif
