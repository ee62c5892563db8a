// Parts of the holding (holding.h). holding.c has the epoch and the instructions; each other file says what it has.
#ifndef HIP_ARRAYS_HOLDER_HOLDING_PARTS_H
#define HIP_ARRAYS_HOLDER_HOLDING_PARTS_H

#include "hip/arrays/holder/holding.h"

// Packed bytes on their way to or from one holder.
struct held_transfer {
    struct held_transfer *next;
    struct held_array *array;
    struct span_walk walk;
    uint64_t size, done;
    struct trap_request *request;  // of an ANSWER
    uint8_t *twin;                 // of a PATCH, as the next two: the bytes before the run
    uint32_t granule;
    bool is_contested;
};

struct held_transfers {
    struct held_transfer *first, *last;
};

// Another holder, or this one.
struct neighbour {
    uint32_t rank, parent;
    bool tells_totals;  // to the leader, and not to its parent
    struct held_transfers sends, takes, patches, asked;
    bool owes_patched, is_awaited;
    struct array_messages planned, wants;  // that have come from it
    struct array_messages picks, stores;   // for it: the former lack their answers, and the latter haven't left
    uint64_t wanted_bytes;                 // of the messages in `wants`
    struct held_transfer answer;           // to the first of these
    uint64_t unacknowledged, waiting, owed;
    struct writer totals, tally;  // that are being joined
};

#define HOLDING_INVALID   "it got an invalid message"
#define HOLDING_NO_MEMORY "it is out of memory"

// ---- holding.c ----
bool holding_fail(struct array_holding *h, const char *why);  // returns false, as the next one
bool holding_blame(struct array_holding *h, uint32_t rank, uint64_t blob);
void holding_fault(struct array_holding *h, const char *why, enum array_fault cause, const char *element);
void holding_tell(struct array_holding *h, uint32_t rank, struct array_message message);
void holding_report(struct array_holding *h);
struct mycel_code *holding_code(void *holding, uint32_t number);  // NULL: unknown

// ---- holding_arrays.c; those that return bool return false after a failure ----
struct held_array *holding_array(const struct array_holding *h, uint64_t number);  // NULL: unknown
bool holding_grow_table(struct array_holding *h, void **table, uint32_t *room, uint64_t number);
bool holding_forgive(struct array_holding *h, const struct array_message *message);
bool holding_add_array(struct array_holding *h, const struct array_message *message);
void holding_free_array(struct array_holding *h, struct held_array *a);
void holding_set_layout(struct array_holding *h, struct held_array *a, const struct array_layout *layout);
void holding_release(struct array_holding *h, struct held_array *a);  // all bytes of others
struct kernel_span holding_part(const struct array_holding *h, const struct held_array *a, uint32_t place);
// Returns the next `size` bytes of the walk, in `room` or in the array itself. NULL: it has fewer, or a GPU has failed.
const uint8_t *holding_pack(struct array_holding *h, const struct held_array *a, struct span_walk *w, uint64_t size,
                            uint8_t *room);
// Writes them; `bytes` NULL stands for zeros. `to` stands for the array's first byte.
bool holding_unpack(struct array_holding *h, const struct held_array *a, struct span_walk *w, uint64_t size,
                    const uint8_t *bytes, uint8_t *to);
// These tell a GPU that the bytes have changed in this process's memory, or bring them there.
bool holding_note_write(struct array_holding *h, const struct held_array *a, struct kernel_range r);
bool holding_fetch(struct array_holding *h, const struct held_array *a, struct kernel_range r);

// ---- holding_runs.c; true: the instruction is done ----
bool holding_run(struct array_holding *h, const struct array_message *message);
void holding_drop_run(struct array_holding *h);
// Makes the totals neutral, unless some were added since the last reduction. False: a failure.
bool holding_open_totals(struct array_holding *h, struct kernel_launch *launch);

// ---- holding_tallies.c; false: a failure ----
bool holding_copy_tallies(struct array_holding *h);  // the run's operands become private copies, which have no number
void holding_forget_tallies(struct array_holding *h);
bool holding_apply_tally(struct array_holding *h, const struct held_array *a, const struct array_message *message);

// ---- holding_tree.c; true: the instruction is done ----
bool holding_merge(struct array_holding *h, const struct array_message *message);
bool holding_gather(struct array_holding *h, const struct array_message *message);
bool holding_meet(struct array_holding *h);

// ---- holding_exchange.c ----
// NULL: no memory.
struct held_transfer *holding_add_transfer(struct array_holding *h, struct held_transfers *all, struct held_array *a,
                                           struct kernel_span span, uint32_t owner);
void holding_drop_transfer(struct held_transfers *all);  // the first
bool holding_plan_transfer(struct array_holding *h,
                           const struct array_message *message);    // a SEND, TAKE, TWIN or AWAIT
void holding_expect(struct array_holding *h, struct neighbour *n);  // a message that ends its part
void holding_take_from(struct array_holding *h, struct neighbour *n, const struct array_message *message);
bool holding_may_send(const struct array_holding *h, const struct neighbour *n);
void holding_send(struct array_holding *h, struct neighbour *n, struct array_message message);  // a PLANNED one
// The first PLANNED message of a neighbour; NULL: none has come.
const struct array_message *holding_first_message(const struct neighbour *n);
void holding_consume(struct array_holding *h, struct neighbour *n);
void holding_exchange(struct array_holding *h);  // sends and takes
void holding_make_twins(struct array_holding *h);
bool holding_patch(struct array_holding *h);  // true: all patches have left, and all have come
// Returns the array that a PATCH or STORE names; NULL: the run can't have written it so.
const struct held_array *holding_patched_array(const struct array_holding *h, uint64_t number, uint64_t granule);
bool holding_report_race(struct array_holding *h, const struct held_array *a, uint64_t offset);  // returns false
void holding_answer(struct array_holding *h);
void holding_free_neighbour(struct neighbour *n);

// ---- holding_traps.c ----
bool holding_arm(struct array_holding *h, struct held_array *a);  // for the next run, with its version and granule
void holding_prefetch(struct array_holding *h);                   // at its beginning
bool holding_has_edges(const struct array_holding *h);            // chunks that it owns in part are current
bool holding_is_armed(const struct held_array *a);
void holding_take_answer(struct array_holding *h, struct neighbour *n, const struct array_message *message);
void holding_drop_request(struct trap_request *r);  // for each of its transfers that is dropped
bool holding_disarm(struct array_holding *h);       // turns the twins into patches. True: the run may write a cache
uint32_t holding_chunk_shift(const struct held_array *a);
void holding_free_room(struct array_holding *h, uint64_t bytes);  // by dropping caches that the run doesn't use
void holding_drop_cache(struct array_holding *h, struct held_array *a);
void holding_set_room(struct array_holding *h, uint64_t bytes);

// ---- holding_sparse.c; all but the first two do nothing in a run that isn't SPARSE ----
bool holding_plan_sparse(struct array_holding *h, const struct array_message *message);
bool holding_plan_trap(struct array_holding *h, struct held_array *a, const struct array_message *message);
void holding_begin_sparse(struct array_holding *h);
void holding_take_slice(struct array_holding *h,
                        struct holding_work *work);  // leaves the rest of its blocks as a piece
void holding_end_slice(struct array_holding *h, uint64_t accesses);
bool holding_review_slice(struct array_holding *h);  // before the next one, or the run's end. False: it must wait
bool holding_end_sparse(struct array_holding *h);    // true: the run may write others' bytes

// The costs of fetching by elements, and those that chunks would have had.
struct element_costs {
    uint64_t bytes, round_trips, chunk_bytes;
};

// These two are only for a SPARSE run. `is_full`: the element cache has no room for further changes.
bool holding_should_leave_elements(const struct array_holding *h, struct element_costs costs, bool is_full);
void holding_use_chunks(struct array_holding *h);  // arms the watched arrays

// ---- holding_elements.c ----
// For the arrays that are watched. With a key, it asks for the footprint that it has learned under that.
void holding_open_elements(struct array_holding *h, uint64_t key);
struct element_costs holding_take_element_costs(struct array_holding *h);  // since the last call
void holding_keep_elements(struct array_holding *h, const struct held_array *a, struct kernel_range r,
                           const uint8_t *bytes);      // NULL: zeros
void holding_close_elements(struct array_holding *h);  // turns their changes into STOREs, and learns the footprint
void holding_free_elements(struct array_holding *h);

// ---- holding_picks.c ----
enum { PICK_BYTES_MAX = 8 << 10 };

// A PICK or STORE that is being made. It starts zeroed, but for the type.
struct element_message {
    enum array_message_type type;
    const struct held_array *array;
    uint32_t place;
    struct kernel_span part;  // of that place
    uint64_t end, picked;     // of its last range; the bytes of all
    size_t size;
    uint8_t bytes[PICK_BYTES_MAX];
};

// Adds a range of others' bytes, behind the last one of its array. `now` and `old` are its bytes, for a STORE.
void holding_add_elements(struct array_holding *h, struct element_message *m, const struct held_array *a,
                          struct kernel_range r, const uint8_t *now, const uint8_t *old);
void holding_send_elements(struct array_holding *h, struct element_message *m);  // the rest
// These take untrusted messages. False: the first one must wait, or the holder has halted.
bool holding_answer_pick(struct array_holding *h, const struct neighbour *n, const struct array_message *pick);
void holding_take_picked(struct array_holding *h, struct neighbour *n, const struct array_message *picked);
bool holding_apply_store(struct array_holding *h, const struct neighbour *n, const struct array_message *store);

// ---- holding_waits.c ----
void holding_count_bytes(struct array_holding *h, const struct held_array *a, uint64_t bytes);  // that have come

#endif
