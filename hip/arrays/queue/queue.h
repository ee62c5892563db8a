// Queue of operations on arrays (client/mycel.h). Callers' threads check and submit operations. The queue's own thread
// takes them in order, and runs them on this machine (queue_here.c) or leads them on a mesh (crew.h).
//
// A whole program's main thread *helps*: when it waits for operations that the queue's thread hasn't taken, it runs
// them itself. While it keeps waiting soon after its launches, the queue's thread leaves them to it for a millisecond.
// Such a loop then wakes no thread. Other callers don't help, since they may cancel a kernel or need control back.
// Nobody helps with a kernel's first launch: the caller sleeps, with a full cache as with an empty one.
//
// Beside one GPU, all threads of a whole program help, but only with what runs nothing on the cores. They put the first
// operations behind each wait in flight themselves, and settle the flight when they wait. The queue's thread gets the
// rest of a longer run, so that the driver works on one launch while the program prepares the next.
//
// Invariants
//   1. Serials ascend. All operations up to `finished` have run or were dropped, and none of these still uses a
//      caller's memory.
//   2. A failure never drops an ADMIT or FORGET. No operation is submitted until a call has returned the error.
//   3. No operation is submitted that would read an invalid array.
//   4. Without a peer, a thread takes and runs operations only while it has the `turn`. So does it use the `flight`.
#ifndef HIP_ARRAYS_QUEUE_QUEUE_H
#define HIP_ARRAYS_QUEUE_QUEUE_H

#include <pthread.h>

#include "hip/arrays/common/operation.h"
#include "hip/arrays/gpus/choice.h"
#include "hip/arrays/queue/evacuation.h"

enum { QUEUE_FAILURES = 8, QUEUE_ZONE_BITS = 30, QUEUE_ZONES = 1 << 18 };

struct queue_failure {
    uint64_t first, last;  // serials
    int err;
    char why[ARRAY_WHY_SIZE];
};

struct mycel_queue {
    struct mycel *m;    // its own connection; NULL: it runs without a peer
    struct crew *crew;  // with a peer
    struct array_engine *engine;
    struct array_devices *devices;  // NULL: only the cores
    struct array_choice choice;     // without a peer
    struct evacuation evacuation;
    struct progress *line;  // progress.h
    pthread_t thread;
    int wake;             // an eventfd, for its thread
    uint32_t generation;  // of the process: a forked child has none of its threads
    bool forgives;        // reads near its arrays give zero (memory.h); set it before the first one is opened
    bool takes_help;      // its callers never cancel it, and call one at a time; set it before the first operation
    bool spins;           // before a thread sleeps
    _Atomic uint32_t users, patience_ms;
    _Atomic uint64_t capacity;         // bytes of arrays that surely fit
    _Atomic uint64_t holder_capacity;  // on a mesh: those that its largest holder takes
    _Atomic bool is_closed, wants_places;
    _Atomic bool keeps_grids;  // widening.h
    _Alignas(128) _Atomic uint64_t submitted;
    _Atomic uint64_t cancelled;  // the last serial that is
    _Atomic bool sleeps;
    _Atomic int caller_cpu;         // at the last submission. Neither side spins on the CPU that the other one needs
    _Atomic uint32_t prompt_waits;  // in a row: waits of a helping thread soon after its launches
    uint64_t first_launch_ns;       // since its last wait; 0: there is none
    uint64_t untried_serial;        // of its last launch that was a kernel's first
    _Atomic uint32_t unawaited;     // beside a GPU: operations since that wait
    _Alignas(128) _Atomic uint64_t finished;
    _Atomic uint64_t taken;   // the last serial that is
    _Atomic bool is_crowded;  // the last launch had all cores, so a caller that spins would keep one from the next
    _Atomic int thread_cpu;
    pthread_mutex_t turn;
    struct queue_flight {
        struct array_operation *first, *last;
        _Atomic uint64_t serial;  // of the last one, also without the turn; 0: there is none
    } flight;
    _Atomic uint64_t awaited;  // the least serial for which a caller sleeps
    _Atomic uint32_t failure_count, untaken_warnings;
    _Alignas(128) pthread_mutex_t lock;  // of all that follows
    pthread_cond_t progress;
    struct array_operation *first, *last;  // that its thread hasn't taken
    uint64_t issued;                       // the last operation in flight, or finished, whose call waits for no more
    struct queue_failure failures[QUEUE_FAILURES];
    bool is_unreported;  // the last failure
    struct mycel_array *arrays;
    void *addresses;                   // a tree of those that have their own memory
    uint64_t zones[QUEUE_ZONES / 64];  // a bit for each GiB of addresses in which such an array has been
    uint64_t bytes;
    struct queue_warning *warnings;  // the first one first
    struct cached_code *codes;       // named.c
    char *places;                    // for mycel_queue_places
};

// ---- for its thread ----
struct array_operation *queue_take(struct mycel_queue *q);  // all that wait
void queue_finish(struct mycel_queue *q, uint64_t serial);
void queue_tell_issued(struct mycel_queue *q, uint64_t serial);
void queue_run_here(void *queue);  // is that thread, without a peer
// Takes over the operations that haven't run, of which the first has failed.
void queue_fail(struct mycel_queue *q, struct array_operation *ops, enum queue_loss loss, int err, const char *why);
void queue_tell_places(struct mycel_queue *q, char *json);  // takes it over; answers `wants_places`
// Keeps an engine's warning, unless an earlier one has the same text up to its first colon. It prints it,
// unless the queue is a program's, whose runtime does. An urgent one is always printed at once: a
// launch that keeps waiting, for example, may block the runtime.
void queue_warn(void *queue, enum array_warning kind, const char *text);
void queue_warn_of_missing_audits(void);  // for a queue without a peer
// As an engine's hook `writers`.
unsigned queue_find_writers(void *queue, const struct array_operation *running, const uint8_t *at, uint64_t size);
// False: operations after `taken` wait. Otherwise `wake` can be read as soon as some do, until queue_sleep_end.
bool queue_sleep_begin(struct mycel_queue *q, uint64_t taken);
void queue_sleep_end(struct mycel_queue *q);
bool queue_shares_one_core(const struct mycel_queue *q);  // its callers and its kernels do

// Before a caller waits for all that is submitted: it may run that itself. False: it hasn't run anything.
bool queue_help(struct mycel_queue *q);
void queue_decline_help(struct mycel_queue *q);  // before any other wait
// Before a submission. True: the caller has the turn, no operation waits, and it must call the next function.
bool queue_begin_issue(struct mycel_queue *q, const struct array_operation *op);
// Puts the operation in flight, unless it is NULL. It counts as taken. False: it is left to the queue's thread.
bool queue_end_issue(struct mycel_queue *q, struct array_operation *op);
bool queue_has_turn(const struct mycel_queue *q);  // the calling thread is between those two, or settles the flight

// ---- with the lock ----
// A caller that has just begun to wait for one GPU spins for a while, without the lock. False: it should sleep.
bool queue_poll_gpu(struct mycel_queue *q, uint64_t serial, uint64_t began_ns);
void queue_append(struct mycel_queue *q, struct array_operation *op);
// Adds to the object of mycel_queue_places the kernels that have run on the cores, by the warnings.
void queue_add_on_cores(const struct mycel_queue *q, char *json, size_t size);
int queue_report(struct mycel_queue *q, uint32_t number);     // explains and returns that failure
int queue_result_of(struct mycel_queue *q, uint64_t serial);  // of an operation that has finished

// ---- for queue_arrays.c and queue_parts.c ----
int queue_run_launch(struct mycel_queue *q, struct array_operation *op);  // takes it over, and waits
bool queue_is_inherited(const struct mycel_queue *q);                     // from the parent of a forked process
int queue_reserve(struct mycel_queue *q, uint64_t bytes);                 // of all its arrays
bool queue_announce(struct mycel_queue *q, enum array_operation_kind kind, struct mycel_array *a,
                    struct mycel_code *code);
void queue_release(struct mycel_queue *q);

// ---- for callers ----
// A quick test in front of mycel_array_at, for a caller beside which no other one opens arrays.
static inline bool queue_may_have_address(const struct mycel_queue *q, uint64_t address)
{
    const uint64_t zone = address >> QUEUE_ZONE_BITS;
    return zone < QUEUE_ZONES && q->zones[zone / 64] >> zone % 64 & 1;
}

CORE_MUST_USE int queue_check(const struct mycel_queue *q);                 // USAGE: it is closed, or another process's
bool queue_take_warning(struct mycel_queue *q, char text[ARRAY_WHY_SIZE]);  // false: there is no new one
// Opening and closing an array never wait. A caller that can wait bounds their number by this.
CORE_MUST_USE int queue_await_room(struct mycel_queue *q);
// As mycel_queue_call. With `needs_cores`, which is false, only a GPU may run it, and the call waits for that decision.
// `targets`, unless NULL, has an array for each total, into which that is merged. The call then doesn't wait.
CORE_MUST_USE int queue_call(struct mycel_queue *q, const struct mycel_call *call, const struct mycel_value *targets,
                             bool *needs_cores);
// Consecutive blocks of a launch that its caller divides. They form a box of the grid.
struct queue_part {
    uint64_t launch;  // counts the kernel's, from 1 on
    uint32_t first_block, blocks;
    bool is_later;     // than the first part of its launch
    bool keeps_order;  // a kernel that shows its order runs on one core
};
// Runs them, and waits. Each total gets its buffer (hip/user/formats/buffers.h) in place of its results.
CORE_MUST_USE int queue_call_part(struct mycel_queue *q, const struct mycel_call *call, struct queue_part part);
// It is on a mesh, and has no audits, which must see each value before the program does. So it takes targets.
bool queue_defers_results(const struct mycel_queue *q);
// A READ, or without a peer a WRITE, that doesn't wait. So it uses `data` until a later wait.
CORE_MUST_USE int queue_transfer_later(enum array_operation_kind kind, struct mycel_array *a, size_t offset, void *data,
                                       size_t bytes);
// An ARRAY_MARK. `freed`, unless NULL, is freed once all earlier operations have finished.
CORE_MUST_USE int queue_mark(struct mycel_queue *q, double *ms, void *freed);
void queue_forget_warnings(struct mycel_queue *q);
// Opens an array in the caller's memory, which must outlast its operations. On a mesh it only takes that address.
CORE_MUST_USE int queue_adopt(struct mycel_queue *q, const struct array_memory *memory, struct mycel_array **out);

// Opens a program's array in memory that the host and the one GPU both use (array_devices_unify). NULL: it can't.
struct mycel_array *queue_open_unified(struct mycel_queue *q, size_t bytes);

// ---- named.c ----
void queue_forget_codes(struct mycel_queue *q);
// True: mycel_kernel_code will find it without compiling.
bool queue_has_code(struct mycel_queue *q, const struct mycel_kernel *k, const struct mycel_shape *shape);

#endif
