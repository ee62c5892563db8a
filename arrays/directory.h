// The leader's directory: for each chunk of each array, the holders that have it. All bytes between holders pass
// through it, so a holder speaks with nobody else. The holders' half is copies.h. Pure, but for memory; one thread.
//
//   deal        an array's chunks go from the last checkpoint to the holders, by their shares of the plan
//   fetch       WANT -> READ to one that has the chunks -> DATA -> CHUNKS
//   meeting     after a run of several: who sent UNUSED loses the chunk, and each DIFF goes to the others that have it
//   checkpoint  READ -> DATA for all dirty arrays, into new memory, which replaces the old when all has come
//
// Invariants
//   1. Each chunk of a dealt array has a holder. One that has only one is OWN there between runs.
//   2. An array that is dirty or used is dealt; any other one is in the checkpoint.
//   3. A holder answers READs in their order.
#ifndef ARRAYS_DIRECTORY_H
#define ARRAYS_DIRECTORY_H

#include "arrays/chunks.h"
#include "arrays/letters.h"
#include "arrays/spread.h"

enum { ARRAY_BACKLOG = 2 << 20 };  // bytes for a holder from which nothing more is dealt

struct directory_chunk {
    uint32_t holders, coming;  // masks; the latter have asked for it
    struct directory_note *notes;
};

struct directory_entry {
    struct mycel_array *array;  // NULL: the number is free
    struct array_chunks chunks;
    struct directory_chunk *of;  // NULL: no holder knows it
    uint32_t known;              // mask
    uint32_t dealt;              // chunks, from the first on
    bool is_open;                // between its ADMIT and its FORGET
    bool is_used, is_dirty;      // by an operation since the checkpoint
    bool has_bytes;              // its checkpoint isn't all zeros
    struct array_memory next;    // its checkpoint, while that is fetched
};

// It starts zeroed.
struct directory {
    struct array_stream out[ARRAY_HOLDERS_MAX];
    struct directory_entry *entries;  // by number
    uint32_t room, free_from;
    uint32_t shift;  // of the largest page of a holder
    struct {
        struct directory_read *first, *last;
    } reads[ARRAY_HOLDERS_MAX];
    uint32_t reading;              // their number
    struct directory_note *notes;  // of this run
    uint64_t bytes, dirty_bytes;   // of open arrays
    uint64_t exchanged;            // bytes from one holder to another
    bool has_fetched;              // the leader resets it
    bool has_failed;               // no memory
};

struct directory_race {
    struct mycel_array *array;  // NULL: there is none
    uint64_t offset;
    uint32_t holders[2];
};

struct directory_entry *directory_entry(const struct directory *d, const struct mycel_array *a);  // NULL: none
void directory_open(struct directory *d, struct mycel_array *a, bool is_open);  // adds it, if it is new
void directory_remove(struct directory *d, struct mycel_array *a);              // a closed one
void directory_use(struct directory *d, struct directory_entry *e, bool writes);
void directory_undeal(struct directory *d, struct directory_entry *e);  // holders free it
// False: it goes on when the holders have taken their letters.
bool directory_deal(struct directory *d, struct directory_entry *e, const struct spread_plan *plan);
// After a checkpoint: arrays are to be dealt again, and other holders are forgotten.
void directory_replan(struct directory *d, const struct spread_plan *plan);

void directory_write(struct directory *d, const struct directory_entry *e, uint64_t offset, struct slice bytes);
// `to` gets the bytes by the time that `reading` is 0.
void directory_read(struct directory *d, const struct directory_entry *e, struct array_range range, uint8_t *to);
void directory_checkpoint_begin(struct directory *d);
void directory_checkpoint_end(struct directory *d);  // when `reading` is 0

// Takes an untrusted DATA, or during a run a WANT, DIFF or UNUSED. False: it is invalid.
bool directory_take(struct directory *d, uint32_t holder, const struct array_letter *l, struct directory_race *race);
void directory_meet(struct directory *d);
// Returns to the checkpoint, as if no holder had anything.
void directory_reset(struct directory *d);
void directory_free(struct directory *d);

#endif
