// Arrays, compiled kernels and the operations on them, as a queue, a leader and a holder all have them. An operation
// keeps its arrays and its kernel alive. Counts of users are atomic; all else belongs to the thread that has the
// operation, unless a field says otherwise.
#ifndef HIP_ARRAYS_COMMON_OPERATION_H
#define HIP_ARRAYS_COMMON_OPERATION_H

#include <stdatomic.h>

#include "hip/arrays/common/calls.h"
#include "hip/arrays/common/memory.h"
#include "core/hash.h"
#include "hip/user/analysis/usage.h"
#include "hip/user/cpu/cpu_image.h"
#include "hip/user/formats/reach.h"

enum {
    ARRAY_WHY_SIZE = 640,
    ARRAY_PIECE = 64 << 10,  // bytes of a "block" of the operations that aren't launches
    ARRAY_COPIED_ALIGNMENT = 64,
    ARRAY_WIDENINGS = 16,
};

// Flags beside enum mycel_call_flag.
enum {
    ARRAY_TRACE_ALL = 1 << 16,
    // Only in a RUN.
    ARRAY_IS_RANGE = 1 << 19,      // it has only some blocks of its launch (hip/arrays/leader/ranges.h)
    ARRAY_SEARCHES_ALL = 1 << 20,  // .. but the search for races covers all of them
    ARRAY_IS_TALLIED = 1 << 21,    // the operation's `is_tallied`
};

// The kind of a warning. A holder's WARNING has these numbers, and any other one counts as plain.
enum array_warning {
    ARRAY_WARNING_PLAIN,
    ARRAY_WARNING_URGENT,    // It can't wait for the program's next call.
    ARRAY_WARNING_ON_CORES,  // A launch doesn't use the GPU. The text is "kernel NAME", ARRAY_ON_CORES_BECAUSE, reason.
};

// The cause of a holder's FAULT.
enum array_fault { ARRAY_FAULT_OTHER, ARRAY_FAULT_RACE_OF_HOLDERS };

// Between "kernel NAME" and the reason.
#define ARRAY_STAYS_BECAUSE    " stays on one device while others idle: "
#define ARRAY_ON_CORES_BECAUSE " runs on the cores, not on a GPU: "

struct mycel_array {
    struct array_memory memory;  // on a mesh, the caller's is only an address
    uint64_t address;            // of the caller's bytes
    bool is_borrowed;            // its memory is another's, who unmaps it
    bool is_placed;              // the engine's: its pages have their memory nodes
    _Atomic uint32_t users;
    uint32_t number;              // among those that holders know; 0: they don't
    struct array_record *record;  // of its copies on GPUs (places.h); NULL: there are none
    struct {                      // if its last bytes mirror memory of the host, whose address stored pointers have
        uint64_t address, size;
        bool is_bare;  // that has no guards
    } view;
    // ---- the caller's, under its queue's lock ----
    struct mycel_queue *queue;
    struct mycel_array *next, *previous;
    uint64_t changed_begin, changed_end;  // around all that operations may write; the caller may clear the latter
    bool is_invalid;
    bool is_exposed;  // under a program's lock instead (hip/toolkit/host_exposure.c)
    char *cause;      // of that; may be NULL
};

struct array_use {
    uint8_t flags, alignment, granule;  // as in hip/user/compiler/queued.h
    uint8_t merge;
    uint16_t totals;
};

// The engine's experience with a kernel's atomics on arrays (engine_atomics.c).
struct array_pace {
    double block_ns;   // on one core
    uint32_t trusted;  // launches that needn't be timed on one core
    uint32_t pause;    // launches that stay on one
    uint32_t next_pause;
    bool has_locked;  // a launch has tried locked instructions
};

// A holder's account of a kernel's launches (holding_waits.c).
struct array_waits {
    uint64_t launches, last_step;
    uint64_t waited_ns, worked_ns, requests;
    uint64_t bytes[KERNEL_PARAMETERS_MAX + 1];  // that have travelled, by parameter; the last is for stored pointers
    bool has_warned;
};

// For the warning of hip/arrays/queue/staying.h.
struct array_stay {
    _Atomic bool has_source;  // the caller has set the next two
    char refusal[ARRAY_WHY_SIZE / 4];
    uint32_t line;
    bool has_warned;
    uint64_t began_ns, took_ns;
};

// A queue's decision about a kernel's grid-stride loop (hip/arrays/queue/widening.h).
struct array_widening {
    struct core_hash key;   // of the launch
    uint32_t axis, blocks;  // of the wider grid; the latter 0: the grid stays
    bool is_striped;        // it stays, although threads take several strides
};

// The last proof about a kernel's idle blocks (hip/arrays/cores/idle_blocks.h).
struct array_busy_blocks {
    bool is_read, has_loop;   // the former: `has_loop` and `numbers` are set
    uint32_t numbers;         // a bit for each parameter that it depends on
    struct kernel_call call;  // with only those values
    uint32_t count;           // from the grid's first block on
};

struct mycel_code {
    struct mycel_queue *queue;      // NULL on a holder
    _Atomic uint32_t users, opens;  // all of the latter are one user
    uint64_t queued;                // launches, under its queue's lock
    uint32_t number;                // as an array's
    struct slice bytes;
    struct kernel_bundle bundle;
    struct slice image, traced;  // for this machine; each may be empty
    struct array_use uses[KERNEL_PARAMETERS_MAX];
    struct kernel_bins bins;
    uint16_t traits;                                   // enum kernel_trait
    bool traces_all;                                   // `traced` has KERNEL_TRACES_ALL_SECTION
    bool is_interim;                                   // hip/user/cpu/interim.h; never on a holder
    bool caches_trials;                                // hip/arrays/cores/trial_cache.h
    struct array_widening widenings[ARRAY_WIDENINGS];  // the latest first, under its queue's lock
    _Atomic uint64_t striped_serial;                   // of its last striped launch; 0: none
    struct profiler_row *profile;                      // NULL: its launches aren't counted
    // ---- the engine's, or the leader's ----
    struct mycel_code *final;   // of interim code, for the rest of a launch that is cut into ranges; or NULL
    uint64_t next_look_ms;      // for that
    struct kernel_cpu *loaded;  // by core
    uint32_t cores;
    struct array_busy_blocks busy;
    struct array_modules *modules;  // on GPUs (devices_parts.h)
    uint32_t tried_nulls;           // a bit for each parameter that was null in a trial before a GPU's launch
    bool has_warned_of_cores, has_warned_of_order;
    uint64_t runs, untraced_blocks;  // the latter since the last search for races
    uint64_t block_steps;            // of a traced block in that search (hip/user/cpu/cpu_image.h)
    double block_ns;                 // 0: unknown
    uint32_t width;                  // the cores of its last launch
    struct array_pace pace;
    struct array_waits waits;
    struct array_stay stay;
    bool prefers_chunks;        // on a holder: single elements cost its last launch more
    struct {                    // on a holder: its last launch that ran in ranges
        uint64_t launch, runs;  // the latter: in front of it
        bool is_searched;       // for races, in all its blocks
    } cut;
};

enum array_operation_kind {
    ARRAY_LAUNCH,
    ARRAY_FILL,  // `size` bytes of operand 0, as the next three
    ARRAY_COPY,  // .. from operand 1
    ARRAY_WRITE,
    ARRAY_READ,
    ARRAY_MARK,  // not on the cores: `data`, unless NULL, is a double for the milliseconds at which the queue gets here
    ARRAY_RESERVE,  // only on a mesh: ends when the holders have memory for `size` bytes of arrays
    ARRAY_ADMIT,    // the caller has opened operand 0
    ARRAY_FORGET,   // the caller has closed operand 0, or `code`
};

// The effect of a failure on the operations that haven't run.
enum queue_loss {
    QUEUE_INVALIDATES,  // they are dropped, and the arrays that they would have written are invalid
    QUEUE_DROPS,        // they are dropped; none of them has changed an array
    QUEUE_KEEPS,        // only those are dropped whose calls are waiting, and so fail; the others stay queued
};

struct array_operand {
    enum mycel_value_kind kind;
    uint64_t number;
    struct mycel_array *array;
    void *data;      // BYTES: within the operation. A total: the caller's place for it
    uint32_t front;  // of a total: its elements in front of the kernel's pointer
    // On a mesh, a total may be merged into the elements of an array, in place of `data`.
    struct mycel_array *target;
    uint64_t target_offset;
};

struct array_operation {
    struct array_operation *next;
    enum array_operation_kind kind;
    uint32_t flags;    // enum mycel_call_flag
    uint32_t blocks;   // at least 1
    uint32_t written;  // a bit for each operand
    uint32_t tallies;  // the same, for those that are tallies (tally.h); 0: also if others have atomics, too
    bool is_tallied;   // on a mesh: its holders change private copies of these, and send their lists to the leader
    uint64_t serial;   // in its queue
    size_t weight;     // its bytes in memory
    struct mycel_code *code;
    uint64_t launch, over[3];  // the former counts the kernel's, from 1 on
    uint64_t size;
    uint8_t byte;
    bool has_totals, has_targets;  // all its totals have a target, or none has
    void *data;                    // of a WRITE or READ: the caller's, or `room`
    uint8_t *room;                 // aligned bytes behind the operands
    uint64_t awaited;              // the serial for which the call that has submitted it waits; 0: none
    bool is_issue_awaited;         // beside GPUs, that call waits only until it no longer needs `data`
    bool revives;                  // it writes all of an array that was invalid
    // ---- of a part of a launch (queue_call_part). It has a `first_block` and its own `blocks`, as a range does ----
    struct {
        uint32_t first_block, blocks;
    } part;              // as it was submitted, since the leader may cut ranges from it
    bool is_part;        // its totals are delivered as their buffers are, without rounding
    bool is_later_part;  // the profile has counted its launch
    bool keeps_order;    // of its blocks, on one core
    // ---- the leader's ----
    uint64_t position;            // in the log; it ascends as `serial` does, and also among a launch's ranges
    uint64_t digest, new_digest;  // of what the caller has got, and of this time
    void *copy;                   // of the caller's `data`; freed with it, as are the next two
    uint8_t *totals;
    struct partition_division *division;  // in the original run of an audit, if the others must have it, too (audits.h)
    struct leader_piece *pieces;          // a WRITE's bytes, if they lie with keepers
    uint64_t step;                        // 1 more than the step that ends it; 0: it isn't sent
    uint64_t expected_ns;
    double took_ns;       // of all holders
    uint64_t slowest_ns;  // of one of them
    uint32_t answers;     // reads and totals that haven't come
    bool is_saved;        // it needs no holder: it is an event, or has written or read the caller's checkpoint
    bool concludes;       // a RESERVE that waits for the audit of all before it, if one is due (audits.h)
    bool is_probed;       // a probe follows it, in the original run and in the repetition
    uint16_t slot;        // in a traced run
    // ---- the leader's, of a range (ranges.h), whose `blocks` are only its own ----
    uint32_t first_block;
    struct array_operation *last_range;  // of its launch, and so the operation that the caller has submitted
    struct leader_cut *cut;              // only in that one; freed with it, as are the next two
    struct spread_part *parts;           // by place, while it is in flight
    uint8_t *subtotals;                  // of the launch's earlier ranges; NULL: there are none, or they aren't kept
    bool awaits_tally;                   // only in the last range: one of its launch was tallied
    struct writer tally, subtally;       // its own list, and that of the earlier ranges, as the former
    // ----
    uint32_t count;
    struct array_operand operands[];
};

// Each has one user. NULL: no memory. The arguments are those of array_memory_map.
struct mycel_array *array_new(uint64_t size, uint64_t padded, uint64_t address, enum array_memory_use use);
struct mycel_array *array_hold(struct mycel_array *a);
void array_release(struct mycel_array *a);
// Copies an untrusted bundle. MALFORMED, UNKNOWN_VERSION, NO_MEMORY.
CORE_MUST_USE enum core_err array_code_new(struct slice bundle, struct mycel_code **out);
void array_code_unload(struct mycel_code *code);  // its images, whose state a fault has left behind
// The same kernel with its final images (hip/user/cpu/interim.h). NULL: they aren't ready.
struct mycel_code *array_code_new_final(const struct mycel_code *interim);
void array_code_release(struct mycel_code *code);

// Zeroed, with `room` bytes. NULL: no memory.
struct array_operation *array_operation_new(enum array_operation_kind kind, uint32_t count, size_t room);
// Checks a call against its kernel, and makes its operation. USAGE or NO_MEMORY, with `why`.
CORE_MUST_USE int array_launch_new(const struct mycel_call *call, struct array_operation **out,
                                   char why[KERNEL_WHY_SIZE]);
// A FILL, COPY, WRITE or READ. `from`: of a COPY; else NULL. Errors as above.
CORE_MUST_USE int array_transfer_new(enum array_operation_kind kind, struct array_operand to,
                                     const struct array_operand *from, uint64_t size, size_t room,
                                     struct array_operation **out, char why[KERNEL_WHY_SIZE]);
void array_operation_free(struct array_operation *op);

// Bytes of a struct by value, or a __constant__; 0: the parameter is neither.
uint64_t array_copied_size(const struct kernel_parameter *p);
// A launch as hip/user has it, in which arrays are inputs. Only the first `count` arguments are set.
void array_launch_describe(const struct array_operation *op, struct kernel_launch *l);
struct kernel_range array_target_range(const struct array_operation *op, uint32_t operand);  // of a total's target
uint32_t array_private_operands(const struct array_operation *op);  // a bit for each whose array it leaves alone
uint64_t array_launch_threads(const struct array_operation *op);
void array_launch_grid(const struct array_operation *op, uint32_t grid[3]);  // its blocks along each axis
// Of its grid and numbers. A launch with the last one's digest is likely to take as long, and is cut into ranges alike.
uint64_t array_launch_digest_numbers(const struct array_operation *op);
// As kernel_call_of, with the totals' fronts. `table`: the place for KERNEL_VALUE_TABLE.
struct kernel_call array_launch_call(const struct array_operation *op, const struct kernel_launch *l, uint32_t first,
                                     const uint64_t *addresses, const void *table);
// Whether the margins of an operand's array must be zeros while the launch runs. Otherwise a pattern shows more writes.
bool array_launch_needs_zeros(const struct array_operation *op, uint32_t operand);
// Counts an operation that has run (client/profiler.h).
void array_operation_count(const struct array_operation *op, uint64_t took_ns);
// "launch 7 of kernel heat", or "a copy".
void array_operation_name(const struct array_operation *op, char name[2 * KERNEL_NAME_SIZE]);
// Names a byte of an operand's array, such as "next[7]".
void array_operation_place(const struct array_operation *op, uint32_t operand, uint64_t offset,
                           char place[2 * KERNEL_NAME_SIZE]);

#endif
