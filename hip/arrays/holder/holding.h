// The holding: the state machine of a holder. It has the bytes of each array that the layout gives to its place, and
// copies of others' bytes. It follows the leader's instructions in their order (messages.def), and exchanges bytes
// directly with the other holders. Messages and times come in, and messages and work go out; holder.h has the threads.
//
//   a RUN   EXCHANGING   sends what others read, and takes what it reads. If it waits only for the latter, it runs
//                        its inner blocks meanwhile
//           COMPUTING    runs its blocks. In a trapped array, an access to another holder's chunk fetches that.
//                        A SPARSE run may fetch single elements instead
//           PATCHING     sends its changes of others' bytes to their owners, and applies those of its own bytes
//
// Invariants
//   1. Between runs, the owner of a byte has its current value.
//   2. No block runs until all that the run sends has left, and no patch is applied until all blocks have run.
//   3. Bytes of another holder are written only where an instruction expects them, but for patches.
//   4. At most a window of a holder's PLANNED messages waits at another one.
//   5. Others' bytes of an array are either copies, which the leader has planned and counts, or a cache, which traps
//      have fetched within the ROOM. Each kind removes the other.
//   6. No thread sees a chunk of a cache before all its bytes are there.
//
// One thread at a time.
#ifndef HIP_ARRAYS_HOLDER_HOLDING_H
#define HIP_ARRAYS_HOLDER_HOLDING_H

#include "hip/arrays/common/messages.h"
#include "hip/arrays/gpus/devices.h"

struct held_array {
    struct mycel_array *array;
    struct array_layout layout;
    struct kernel_span own;
    struct trap_cache *cache;  // NULL: none
    bool has_copies;
    // ---- of a SPARSE run ----
    bool is_watched;  // it is trapped, by chunks or by elements
    uint8_t granule;
    uint64_t version;
};

struct holding_work {
    const struct array_operation *op;
    struct array_blocks blocks, searched;  // as in struct array_slice
    bool by_elements;
};

// It starts zeroed, but for `devices` and `greeting`.
struct array_holding {
    struct array_devices *devices;  // NULL: it has no GPU
    struct array_message greeting;
    struct array_stream out;
    const char *failure;  // the first; the holder must end
    // ---- the epoch ----
    struct array_shares shares;
    uint32_t place;
    struct neighbour *neighbours;     // by place
    uint16_t places[WARM_RANKS_MAX];  // by rank, plus 1; 0: it is no holder
    struct held_array **arrays;       // by number, as the next one
    struct mycel_code **codes;
    uint32_t array_room, code_room, array_count;
    struct array_messages instructions, gets;
    bool is_halted;  // after a FAULT or BLAME, until the next epoch
    // ---- of the first instruction ----
    uint32_t stage;
    uint64_t next, asked, end;  // blocks of a blob
    struct span_walk walk;
    uint32_t told;                            // the last place that a MERGE has dealt with
    uint32_t sends, takes, patches, awaited;  // that aren't done; the last are messages from so many places
    uint32_t wants;                           // of others, which it hasn't answered
    // ---- of the last RUN ----
    struct array_operation *run, *part;  // the latter: one range of a fill or copy
    uint64_t round, run_step;
    struct array_blocks pieces[3];  // that haven't run, from the last one on
    uint32_t piece_count;
    struct kernel_span unwritten;  // by a fill or copy
    bool has_inner, has_begun, has_work, is_working;
    struct writer totals, tally;
    uint64_t tally_sent;  // bytes
    // ---- caches ----
    struct trap_cache *armed;  // those of the run
    uint64_t room, cached, twinned;
    uint32_t cached_chunks, requests;
    bool is_full, has_evicted;
    struct sparse_run *sparse;  // NULL until the first SPARSE, as the next one
    struct element_cache *elements;
    // ---- audits ----
    uint64_t bytes_digest, moved_digest, totals_digest;  // since the last PROBE; the second is of patches
    bool is_traced, is_digesting;                        // the latter: it has paused only to let messages leave
    // ---- reports ----
    uint64_t step, took_ns, reported_ns, now_ns;
    struct writer times;  // of the steps that the leader doesn't know of
    bool has_used_gpu;    // in this step
    uint32_t unreported;
    uint64_t owned, received;
    bool is_marked;
    bool is_waiting;  // for bytes, since `now_ns`
};

// Takes any message. An EPOCH mustn't come while work is being done.
void array_holding_take(struct array_holding *h, const struct array_message *message);
// Call it after any event, also after messages have left. Returns when to call it again at the latest.
uint64_t array_holding_advance(struct array_holding *h, uint64_t now_ns);
// False: there is none. Otherwise do it, and then call the next function, with the engine's answer, whose
// tally it frees.
bool array_holding_begin_work(struct array_holding *h, struct holding_work *work);
void array_holding_end_work(struct array_holding *h, int err, struct array_outcome *out);
void array_holding_free(struct array_holding *h);

// ---- during work ----
void array_holding_count_time(struct array_holding *h, uint64_t now_ns);  // before a thread waits
// TRAP_WAIT: ask again after the next message.
enum array_trap_answer array_holding_trap(struct array_holding *h, uintptr_t address);
bool array_holding_allows(const struct array_holding *h, const struct mycel_array *a, uint64_t offset, bool writes);
// For a GPU, which can't trap. The first traps as a read of each chunk would, and advances `r` past those that are
// there. The second fetches what the GPU has written in a cache; false: it can't.
enum array_trap_answer array_holding_obtain(struct array_holding *h, const struct mycel_array *a,
                                            struct kernel_range *r);
bool array_holding_publish(struct array_holding *h, const struct mycel_array *a, struct kernel_range r);
bool array_holding_admit_all(const struct array_holding *h);

// ---- during work by elements, as its struct element_source ----
// False: the access needs no call of the next function. This one alone may be called beside another thread's call.
bool array_holding_lacks(const struct array_holding *h, const struct element_access *access);
enum array_trap_answer array_holding_touch(struct array_holding *h, const struct element_access *access);
void array_holding_pick(struct array_holding *h);  // asks for all that is wanted; it has come once `requests` is 0
void array_holding_undo(struct array_holding *h);

// As the engine's hooks `near` and `warn`.
struct mycel_array *array_holding_near(const struct array_holding *h, uintptr_t address);
void array_holding_warn(struct array_holding *h, enum array_warning kind, const char *text);

#endif
