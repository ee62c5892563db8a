// The directory of a leader (leader.h): an entry for each array, with its layout and the copies that holders have of
// each other's bytes. An array is loaded when an epoch first uses it.
//
// Invariants
//   1. An array that holders have trapped changes only after all have finished that launch, or have met.
//   2. A holder's ROOM takes no memory that its own bytes or its copies need.
#ifndef HIP_ARRAYS_LEADER_DIRECTORY_H
#define HIP_ARRAYS_LEADER_DIRECTORY_H

#include "hip/arrays/leader/leader.h"
#include "hip/arrays/leader/partition.h"

enum { ENTRY_COPIES = KERNEL_PARAMETERS_MAX, ENTRY_SMALL = 64 << 10 };

struct leader_entry {
    struct mycel_array *array;
    bool is_open;                              // between its ADMIT and its FORGET
    uint64_t used_position, written_position;  // of the last such operations that were sent
    // ---- checkpoints ----
    uint8_t *kept, *incoming;  // the caller's; NULL: zeros. The latter has the bytes of `saving`
    struct leader_piece *pieces, *coming;
    struct leader_piece *hidden;                  // of the base, which later pieces have replaced
    struct kernel_range unsaved, unkept, saving;  // written since the last checkpoint, and since the caller's
    bool is_covered;                              // the pieces hide all of `kept`
    bool was_closed;                              // when the running checkpoint began
    // ---- on the holders ----
    enum { ENTRY_UNLOADED, ENTRY_RESTORING, ENTRY_LOADED } state;
    struct array_layout layout;
    uint64_t restored, version, trapped_step;
    struct {
        uint64_t digest;  // of a partition's operand
        bool is_current;
    } copies[ENTRY_COPIES];
    uint32_t copy_count;
    uint64_t copied;  // their memory on a holder
    uint64_t waste;   // bytes that another layout would have saved
    uint64_t rent;    // the cost, in bytes, of the launches that have read it by elements since it last changed
    uint32_t moves;
    bool is_computed, must_be_plain;  // the former: a launch has written it
    bool needs_seal, needs_probe;     // the interval has written it; since the last probe
};

struct leader_directory *leader_directory_new(void);  // NULL: no memory
void leader_directory_clear(struct leader *l);

uint64_t leader_open_bytes(const struct leader *l);     // of all arrays
uint64_t leader_unsaved_bytes(const struct leader *l);  // that were written since the last checkpoint
uint64_t leader_spare_bytes(const struct leader *l);    // that the fullest holder has for copies
uint64_t leader_copied_bytes(const struct leader *l);   // that they take of that

// These go through all entries by their numbers, from 0 or NULL on. NULL: there is no more.
struct leader_entry *leader_entry_after(const struct leader *l, uint32_t number);
struct leader_entry *leader_next_entry(const struct leader *l, const struct leader_entry *e);
struct leader_entry *leader_entry(const struct leader *l, const struct mycel_array *a);  // NULL: none
void leader_add_entry(struct leader *l, struct mycel_array *a);                          // unless it has one
void leader_remove_entry(struct leader *l, struct leader_entry *e);
void leader_open_entry(struct leader *l, struct leader_entry *e, bool is_open);
struct kernel_span leader_part(const struct leader *l, const struct leader_entry *e, uint32_t place);
// Has the holders load the array, unless `is_replaced`. False: it must wait.
bool leader_load(struct leader *l, struct leader_entry *e, bool is_replaced);
void leader_unload_entries(struct leader *l);
// Sends `bytes`, which begin at `range.begin`, from `*done` on. False: the rest must wait.
bool leader_stream(struct leader *l, const struct leader_entry *e, struct kernel_range range, const uint8_t *bytes,
                   uint64_t *done);
void leader_await_readers(struct leader *l, const struct leader_entry *e);  // before it changes
void leader_note_write(struct leader *l, struct leader_entry *e, struct kernel_range range, uint64_t position);
void leader_note_saved(struct leader *l, struct leader_entry *e);  // a checkpoint has begun
bool leader_has_current_copy(const struct leader_entry *e, uint64_t digest);
void leader_note_copy(struct leader *l, struct leader_entry *e, const struct partition_operand *o);
void leader_release_copies(struct leader *l, struct leader_entry *e);
void leader_release_all_copies(struct leader *l);
void leader_make_room(struct leader *l, uint64_t bytes);  // on each holder, for so many more
// Gives the array another layout, if that fits. False: it doesn't.
bool leader_move(struct leader *l, struct leader_entry *e, const struct array_layout *layout);

#endif
