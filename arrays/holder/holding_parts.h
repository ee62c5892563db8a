// Parts of the holding (holding.h): holding.c has the epoch and the instructions, holding_arrays.c the arrays' memory,
// holding_runs.c the stages of a RUN, holding_exchange.c the messages between holders, and holding_traps.c the caches.
#ifndef ARRAYS_HOLDER_HOLDING_PARTS_H
#define ARRAYS_HOLDER_HOLDING_PARTS_H

#include "arrays/holder/holding.h"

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
    struct held_transfer answer;           // to the first of the latter
    uint64_t unacknowledged, waiting, owed;
    struct writer totals;  // that are being joined
};

#define HOLDING_INVALID   "it got an invalid message"
#define HOLDING_NO_MEMORY "it is out of memory"

// ---- holding.c ----
bool holding_fail(struct array_holding *h, const char *why);  // returns false, as the next one
bool holding_blame(struct array_holding *h, uint32_t rank, uint64_t blob);
void holding_fault(struct array_holding *h, const char *why);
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
bool holding_gather(struct array_holding *h, const struct array_message *message);
bool holding_meet(struct array_holding *h);
void holding_drop_run(struct array_holding *h);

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
void holding_answer(struct array_holding *h);
void holding_free_neighbour(struct neighbour *n);

// ---- holding_traps.c ----
bool holding_arm(struct array_holding *h, struct held_array *a,
                 const struct array_message *message);  // for the next run
void holding_prefetch(struct array_holding *h);         // at its beginning
bool holding_has_edges(const struct array_holding *h);  // chunks that it owns in part are current
bool holding_is_armed(const struct held_array *a);
void holding_take_answer(struct array_holding *h, struct neighbour *n, const struct array_message *message);
void holding_drop_request(struct trap_request *r);  // for each of its transfers that is dropped
void holding_disarm(struct array_holding *h);       // turns the twins into patches
void holding_drop_cache(struct array_holding *h, struct held_array *a);
void holding_set_room(struct array_holding *h, uint64_t bytes);

// ---- holding_waits.c ----
void holding_count_bytes(struct array_holding *h, const struct held_array *a, uint64_t bytes);  // that have come

#endif
