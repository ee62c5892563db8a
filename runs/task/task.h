// Task description: one program, run once for each part. The task's id is the hash of this description
// (runs/description.h); the names of parts and their input files are in the store. Pure; any thread.
//
//   1 u64 parts   2 the program and its words, each ended by a zero byte   3 u64 the first part's number
//   4 hash of the object that lists the input files (node/task/inputs.h); none: parts are numbers without input files
//   5 u64 time limit for a part in seconds   6 u64 retries of a failed part   7 ids of the first voters
//   8 u64 processors that a part needs   9 u64 bytes of memory that it needs   10 u64 1: it needs a GPU
//   32 and above: the tail (tail.h)
//   0x8001 u64 first short part: short parts are begun last, so that all peers end together. Advisory
//   0x8002 u64 the targets that a kernel was compiled for, as a mask of kernel_targets (hip/user/formats/bundle.h).
//          Advisory
//   0x8003 u64 priority among its creator's tasks: parts of a higher one get a slot first. Advisory
//
// If two peers have to run each part so that their results can be compared, the first word is "mycel:twice", followed
// by the program. The number of parts is doubled: the second half repeats the first. "mycel:digits-3" pads numbers with
// zeros, as in 001.
#ifndef RUNS_TASK_TASK_H
#define RUNS_TASK_TASK_H

#include "runs/description.h"
#include "gossip/reduce/aggregate.h"
#include "runs/task/tail.h"

enum {
    TASK_KIND = 2,  // kind number in runs/description.h
    TASK_DECIDERS_MAX = 7,
    TASK_PARTS_MAX = 100000,
    TASK_COPIES = 3,           // of each part of an arbitrated task
    TASK_QUEUE_PARTS = 16384,  // of a mixed queue (queue.h)
    TASK_PROGRAM_MAX = 8192,   // bytes of all words together
    TASK_DIGITS_MAX = 19,
    TASK_RETRIES_MAX = 100,
    TASK_SECONDS_MAX = 30 * 24 * 3600,
    TASK_CPUS_MAX = 4096,
    TASK_PRIORITY_MAX = 1000000,
};

struct task_spec {
    struct core_id creator;
    uint64_t created_ms;
    uint32_t parts;
    // 2: each part is run twice, and part N + p repeats part p of N; otherwise 1, or 0 in a description to be written
    uint32_t replicas;
    struct slice program;  // a view into the description's bytes
    uint64_t first;
    uint32_t digits;          // minimum number of digits of a part's number, padded with zeros; 0: no padding
    struct core_hash inputs;  // zero: none
    uint32_t seconds;
    uint32_t retries;
    // Needs of one part; 0 and false: whatever a peer gives to each of its parts.
    uint32_t cpus;
    uint64_t memory_bytes;
    bool gpu;
    enum aggregate_op reduce;  // how the parts' values are added up in the mesh (reduction.h); 0: they aren't
    uint32_t best;             // K of top and bottom
    uint32_t short_from;       // parts from this one on are short; 0: unknown
    uint32_t targets;          // of a kernel; 0: unknown
    uint32_t priority;
    struct task_tail tail;
    uint32_t member_count;
    struct core_id members[TASK_DECIDERS_MAX];
};

// The first word of a kernel's program (node/task/kernel/kernel_task.h). Such a task is reduced.
#define TASK_KERNEL_WORD "mycel:kernel"
#define TASK_KERNEL_NEW  '+'  // begins its last word if the launch has the form of 1.2
bool task_spec_is_kernel(const struct task_spec *spec);
// Does a part need more than one slot of a peer, and its empty sandbox?
bool task_spec_has_needs(const struct task_spec *spec);
uint32_t task_spec_gpus(const struct task_spec *spec);  // that a part needs
// May the member get the task's files, variables and results?
bool task_spec_has_reader(const struct task_spec *spec, const struct core_id *member);
// A part with a writable folder or the network has side effects. It gets no speculative copy and no replica.
bool task_spec_has_side_effects(const struct task_spec *spec);
// Number of parts without repetitions.
uint32_t task_spec_distinct(const struct task_spec *spec);
// The number above those of all copies of parts. Copy c is of part c % task_spec_distinct; those from `parts` on run
// only if an audit or a difference calls for them.
uint32_t task_spec_copies(const struct task_spec *spec);
// The number of members that must work on it, since they compare their results: 1 or 2.
uint32_t task_spec_workers_needed(const struct task_spec *spec);

// The signature of the task's creator prevents others from making another task of its bytes.
void task_spec_encode(struct writer *w, const struct task_spec *spec, const struct core_key *creator,
                      struct core_hash *run);
// For untrusted bytes. Errors as description_read, and MALFORMED, UNKNOWN_VERSION.
CORE_MUST_USE enum core_err task_spec_decode(struct slice bytes, struct task_spec *spec, struct core_hash *run);
// The fields alone, without creator and date, as a queue's entry has them. The reader is for untrusted bytes.
void task_spec_write_fields(struct writer *w, const struct task_spec *spec);
bool task_spec_read_fields(struct slice bytes, struct task_spec *spec);

#endif
