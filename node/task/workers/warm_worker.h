// The worker: a lasting process in a sandbox that answers calls. Python, a kernel's launcher and Blender all are one,
// with the frames of warm.h. A worker is the lender's end of a channel. Its asker is a program (warm.h), or this peer
// itself, through the functions below: for a step, or for a task's part.
//
//   WAITING   for its folders, and for its first turn
//   RUNNING   busy: a call is open <-> idle -> frozen from WARM_FREEZE_MS after its last answer on, until the next call
//   ENDING    it is being killed, or has exited; `ended` follows when the process is gone
//
//   tmp/calls, tmp/answers   its named pipes
//   tmp/memory               a listening SOCK_SEQPACKET. A call's descriptors wait there as one packet of one byte, by
//                            SCM_RIGHTS. A worker that wants any connects before its first answer
//
// Invariants
//   1. A worker gets calls only during a turn. A turn is a running part (tasks.h), so slots, limits and the owner's
//      precedence are those of parts. A task's part lends its turn for one call. Other workers queue for their own.
//   2. An own turn lasts until another part needs the slot, and the worker is idle or has had its WARM_TURN_MS. Then a
//      program's worker ends. This peer's is parked: it keeps its memory, unless the machine's owner needs the slot.
//   3. A worker serves one member, and sees the files of one task, which lives at least as long.
//   4. Callbacks come only from warm_ready and warm_tick, never from the functions below. They may call any of these.
//   5. A call during a turn takes one write, and its answer one read: no timer, thread, disk or new process.
//
// All that a worker writes is hostile. Loop's thread.
#ifndef NODE_TASK_WORKERS_WARM_WORKER_H
#define NODE_TASK_WORKERS_WARM_WORKER_H

#include "node/task/program.h"
#include "node/task/tasks.h"

enum {
    WARM_FILES_MAX = 128,   // descriptors of one call
    WARM_PART_IDLE_S = 10,  // until a worker of tasks' parts ends without calls
    WARM_GARBLED = 76,      // EX_PROTOCOL, the exit status of a part whose worker wrote invalid bytes
};

// The code in this peer that calls a worker. `c->context` is its own.
struct warm_user {
    // An aggregate in `answer` is checked by aggregate_valid and folded by aggregate_add. Valid during the callback.
    void (*answered)(struct warm_channel *c, struct slice answer);
    // `c->end`, `value` and `text` say why (warm.h), and `c->answer` has the beginning of an open call's answer. The
    // handle is invalid afterwards.
    void (*ended)(struct warm_channel *c);
    // ---- each may be NULL ----
    void (*ready)(struct warm_channel *c);                     // the turn has come for which warm_worker_wake waited
    void (*noted)(struct warm_channel *c, struct slice note);  // a NOTE frame
    void (*heard)(struct warm_channel *c);  // frames came, and the call is still open: it may move `c->due_ms`
    // On the worker's thread: runs the process to its end, instead of program_run.
    enum core_err (*run)(struct warm_channel *c, const struct program_order *order, struct sandbox_end *end);
};

struct warm_order {
    struct core_id member;        // for whom it works
    struct core_hash connection;  // or whatever else must be the same for two calls to share a process
    struct slice program;         // words, each followed by a zero byte
    struct slice folders;         // hashes of stored folders, which it sees as /task/HASH
    uint32_t cpus;                // as task_spec's
    uint64_t memory_bytes;
    bool gpu;
    bool is_script;   // its turn never ends, so others' work runs beside it (part_room.c); the caller checks its cards
    uint32_t device;  // with `gpu`: its index in node/compute/devices.h; 0: any
    uint32_t gpu_holders;                     // as in struct warm_channel
    const struct sandbox_affinity *affinity;  // NULL: the scheduler chooses its processors
    struct offered_files *offered;            // that it sees. The caller has checked the member's right; may be NULL
    uint32_t idle_s;                          // it ends after so long without calls; 0: never
    bool outlasts_drain;                      // as in struct task, for warm_worker_count
};

struct warm_call {
    struct slice pieces[2];  // the message is both, joined
    const int *files;        // stay the caller's. Seal them, or the worker can write them. None in the first call
    uint32_t file_count;
    uint32_t seconds;      // until the answer, or the worker ends as WARM_EXCEEDED
    uint64_t answer_most;  // bytes; likewise
};

// Number of such workers that run here at a time. 0: `why` continues a sentence that begins with this member's name.
uint32_t warm_worker_count(struct tasks *all, const struct warm_order *order, char why[TASK_WHY_SIZE]);
// Finds the order's worker number `index`, or opens it, WAITING. NULL: `why`, as above.
struct warm_channel *warm_worker_take(struct tasks *all, const struct warm_order *order, uint32_t index,
                                      const struct warm_user *user, void *context, char why[TASK_WHY_SIZE]);
// True: it has a turn and no open call, so it may be called now. Otherwise one of `ready`, `answered` and `ended`
// follows; ask again then.
bool warm_worker_wake(struct warm_channel *c);
// Only after warm_worker_wake was true. `answered` or `ended` follows.
void warm_worker_call(struct warm_channel *c, const struct warm_call *call);
// The same for a first call that is the first `size` bytes of a file, which stays the caller's. It may be large.
void warm_worker_greet(struct warm_channel *c, int file, uint64_t size);
// Kills it. No callback follows, and the handle is invalid.
void warm_worker_close(struct warm_channel *c);
// Its answer is invalid: it is killed, and `ended` follows, with WARM_EXCEEDED.
void warm_worker_reject(struct warm_channel *c, const char *why);

// ---- for a task's parts ----
// Sets `p->worker` to an idle worker of the same member and content, or to a new one with the part's program, limits
// and affinity. It may be called at once, until part_finish. False: none can start.
bool warm_worker_borrow(struct task_part *p, const struct core_hash *content, const struct warm_user *user);
void warm_worker_judge(const struct warm_channel *c, struct task_part *p);  // sets the part's end and error, in `ended`

#endif
