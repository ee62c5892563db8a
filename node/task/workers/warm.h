// Warm workers: programs that stay in their sandbox and answer one call after the other, over a standing channel and
// without deciders. Python's calls run so (python/mycel/_scheduler/_pool.py); the peers know no Python, only frames.
//
//   program <--socket--> asker's peer <--WORKER_OPEN, WORKER_DATA, WORKER_STATE--> lender <--two pipes--> worker
//
//   program         asker's peer                     lender
//   worker_open --> DIALLING
//                   WAITING   --OPEN-->              the rules of tasks (task_slots_lent), else STATE refused
//   notice      <--           <--STATE waits--       WAITING for its folders, and for a slot as a part does
//   notice      <-- RUNNING   <--STATE started--     RUNNING
//   frames      <->           <--DATA-->             frames; frozen from WARM_FREEZE_MS after its last answer on
//   notice, EOF <-- ENDING    <--STATE an end--      ENDING: the process has ended, and all its frames were sent
//   close       --> ENDING    --STATE closed-->      ENDING: the process is killed
//
// Calls and answers are messages in frames (core/warm_frames.h). A worker answers each call once, so the lender knows
// whether it has work. Only the asker's peer writes a NOTICE: u8 warm_state | u32 value | text.
//
// Invariants
//   1. A channel is named by the key of the link that carried its OPEN, and that peer's number. It has one socket and
//      one process, and no other channel ever gets them. Workers of one key, connection and order share only the
//      folders, which they can't write.
//   2. The lender's end is a worker (warm_worker.h) of a task without a job. It holds its slots until its process has
//      ended, and its channel lives until then. Keepers, folder and network channels have neither task nor process.
//   3. Whole frames travel, in order and once. A gap in the serials ends the channel, as the end of the link does.
//      Nothing is sent again: the program decides which calls run elsewhere.
//   4. An end has at most a window of bytes on their way. It reads no more until the other end has written them.
//   5. No timer lies on the path of a call that has a worker to itself. While WARM_HOLD_CALLS or more are open, answers
//      are read every WARM_HOLD_MS, so that they share messages; never those of a worker with routes.
//   6. Channels are freed only by warm_tick, and messages to this peer itself wait for it: handlers never nest.
//
// Files: warm_stream.c moves frames, warm_channel.c has both ends' messages, warm_asker.c the verb, warm_lender.c who
// gets a worker, warm_turns.c when it runs, warm_worker.c its process. Channels differ only by their role
// (warm_role.h). The workers of a loop over arrays are holders (warm_holder.c) and keepers (warm_keeper.h), and send
// each other frames (warm_routes.h). Loop's thread.
#ifndef NODE_TASK_WORKERS_WARM_H
#define NODE_TASK_WORKERS_WARM_H

#include <jansson.h>
#include <stddef.h>

#include "core/message.h"
#include "core/standings.h"
#include "runs/task/task.h"
#include "node/compute/worker.h"
#include "node/home/home.h"
#include "node/task/workers/warm_pace.h"
#include "node/task/workers/warm_role.h"
#include "node/task/workers/warm_stream.h"
#include "node/sandbox/sandbox.h"

struct program_order;
struct session;
struct task;
struct task_part;
struct tasks;
struct warm_caller;
struct warm_deposit;
struct warm_folder;
struct warm_order;
struct warm_routes;
struct warm_user;

enum {
    WARM_FREEZE_MS = 100,
    WARM_START_S = 600,   // until a worker says that it is up
    WARM_TURN_MS = 5000,  // a busy worker keeps its slot at least so long while others wait for it
    WARM_IDLE_S = 120,    // at most, until a worker without calls ends
    WARM_HOLD_MS = 4,
    WARM_HOLD_CALLS = 4,
    WARM_TEXT = 2048,  // bytes of a state's text
    WARM_CHANNELS_MAX = 512,
    WARM_ASKED_MAX = 768,        // at the asker: a loop's 256 holders and keepers leave room for others
    WARM_CHANNELS_PER_SLOT = 3,  // on a host where that is more; one member gets two
};

// Numbers of WORKER_STATE and of notices. All after STARTED are ends.
enum warm_state {
    WARM_WAITS = 1,  // value: the number of such workers that the lender runs at a time
    WARM_STARTED,
    WARM_REFUSED,    // it never ran
    WARM_EXITED,     // value: its exit status; text: the end of its error output
    WARM_EXCEEDED,   // the limit of time, memory or disk; its value is the sandbox's `how`, or 0
    WARM_IDLE,       // it had no calls for too long
    WARM_YIELDED,    // others' work got its slot
    WARM_WITHDRAWN,  // the lender rests, stops, or no longer lends itself to the asker
    WARM_LOST,       // the link, or a message
    WARM_CLOSED,     // by the program
};

// The task of all workers of one key, connection and order.
struct warm_task {
    struct core_hash order;       // hash of all three
    struct core_hash connection;  // of its order
    bool is_job;                  // Its worker has a place, and places are limited by themselves.
    struct task_spec spec;
    uint8_t program[];
};

struct warm_channel {
    struct worker_job job;  // the lender's: runs on `thread` as long as the process
    struct warm_channel *next;
    struct tasks *all;
    struct core_id peer;
    uint64_t number;
    bool asks;      // this is the asker's end
    bool is_local;  // this peer itself calls the worker, for `peer`; no messages travel
    const struct warm_role *role;
    enum { CHANNEL_DIALLING, CHANNEL_WAITING, CHANNEL_RUNNING, CHANNEL_ENDING } phase;
    struct warm_stream stream;
    uint64_t sent, received;  // serials of DATA
    uint64_t since_ms;        // of its phase; for a running worker, of its last answer, or first open call
    bool tells;               // ENDING: the other end has yet to learn of it
    enum warm_state end;
    uint32_t value;
    char text[WARM_TEXT];  // of its end; WAITING, for a program: the holder of the card, or empty
    // ---- the asker's ----
    struct warm_letter *order;  // the OPEN, while it is DIALLING
    bool waits;                 // the program has been told so
    uint64_t answered_ms;       // for warm_calls.h, as are the asker's `open` and `answers`
    struct {                    // only a folder channel's
        bool is_on;
        uint64_t round_trip_us;  // the shortest so far; 0: unknown
        struct warm_pace sent, received;
        uint32_t ungranted;  // of the bytes that its stream owes
    } pace;
    // ---- the lender's ----
    struct task *task;
    struct task_part *part;  // its turn, or the one that it waits for; NULL: none
    struct worker thread;
    bool runs;  // `job` isn't done. Until then, what follows is fixed or the thread's ..
    char folder[HOME_PATH_SIZE + 512];
    struct writer program;
    enum core_err (*run)(struct warm_channel *c, const struct program_order *order, struct sandbox_end *end);
    struct sandbox_limits limits;
    struct sandbox_affinity affinity;
    uint32_t device;              // its GPU; 0: none
    uint64_t gpus;                // all its GPUs, as task_part's
    _Atomic uint64_t used_bytes;  // a script's memory, as sandbox_order's
    int steer[2];                 // a socket to the sandbox (sandbox_order.asker)
    struct sandbox_end outcome;
    char last_words[WARM_TEXT];  // .. up to here
    uint64_t collected[2];       // bytes of a script's files `out` and `err` that its logbook has got
    uint64_t due_ms;             // of the oldest open call
    uint32_t open, seconds, idle_s;
    uint64_t answers, hold_ms;    // hold_ms: until then its answers aren't read
    uint64_t terms[4];            // the processors, memory, share and GPUs that the peer lent when the worker began
    struct gpu_check *gpu_check;  // that precedes its process; NULL: none
    bool is_script;               // as warm_order's
    bool has_normal_priority;     // whatever the priority of this peer's other programs
    bool in_call, frozen;
    bool retires;                  // it ends after its next answer
    bool is_late, is_garbled;      // why this peer has ended it as WARM_EXCEEDED
    uint64_t arrays, array_bytes;  // as a holder has noted
    uint32_t gpu_holders;          // so many holders of its loop share this peer, with a GPU each; 0: it is alone
    uint64_t launches;             // at both ends: those that a holder's program has noted
    char device_name[STANDING_DEVICE_SIZE];  // at both ends: a running holder's
    char idle_capacity[24];                  // at the lender: a holder's, in decimal
    struct warm_routes *routes;              // NULL: no roster has come
    struct warm_folder *keeps;               // a keeper's folder while `runs`; its socket is steer[1]
    // ---- a local worker's ----
    const struct warm_user *user;  // NULL: nobody wants callbacks
    void *context;
    struct core_hash content;  // for any other worker, at both ends: its program's connection
    uint32_t index;
    bool has_affinity;     // its user has chosen one
    bool wakes;            // its user waits for `ready`
    int listener, memory;  // tmp/memory, and the worker's connection; -1: none
    struct writer answer;
    uint64_t answer_most;
    uint64_t reported[2];  // bytes of its output and error output that earlier parts have taken
    // ---- its role's ----
    max_align_t own[];
};

// A message with a copy of its bytes.
struct warm_letter {
    struct warm_letter *next;
    struct message message;
    uint8_t bytes[];
};

struct warm {
    int ready;  // epoll, over the streams of all channels; 0: there was no channel yet
    struct warm_channel *first;
    struct warm_caller *callers;       // warm_calls.h
    uint64_t numbers;                  // the last one of a channel that this peer opened
    struct warm_letter *own, *latest;  // messages to this peer itself
    struct warm_routes *routes;        // of all channels that have some
    // Sends a WORKER_ROUTED to another member. WOULD_BLOCK: it must wait, as it has for `waited_ms`; other errors break
    // its route. `may_dial`: the route hasn't been used yet.
    enum core_err (*carry)(struct tasks *all, const struct core_id *to, const struct message *m, bool may_dial,
                           uint64_t waited_ms);
    struct warm_folder *folders;  // warm_keeper.h
    _Atomic uint64_t kept_bytes;  // of all folders
    struct warm_deposit *deposits;
};

// ---- warm_channel.c ----
// MALFORMED.
CORE_MUST_USE enum core_err warm_message(struct tasks *all, const struct core_id *from, const struct message *m);
void warm_ready(struct tasks *all);  // `ready` can be read
void warm_tick(struct tasks *all);
uint64_t warm_next_ms(const struct tasks *all);
void warm_second(struct tasks *all);
void warm_gone(struct tasks *all, const struct core_id *peer);
void warm_stop(struct tasks *all);  // ends all channels; before the parts' threads are stopped
void warm_close(struct tasks *all);

// NULL: no memory, or a limit, which is reported.
struct warm_channel *warm_channel_add(struct tasks *all, const struct core_id *peer, uint64_t number, bool asks,
                                      const struct warm_role *role);
void warm_channel_route(struct warm_channel *c, struct slice frames);  // gives its worker ROUTED frames
// The first end counts. It kills a worker; what that has written still arrives.
void warm_channel_end(struct warm_channel *c, enum warm_state end, uint32_t value, const char *text);
// Tells the other end of a state that is no end.
void warm_channel_say(struct warm_channel *c, enum warm_state state, uint32_t value);
struct warm_letter *warm_letter_new(const struct message *m);                          // NULL: no memory
bool warm_send(struct tasks *all, const struct core_id *to, const struct message *m);  // false: it wasn't sent
bool warm_is_alive(const struct tasks *all, const struct core_id *member);

// ---- warm_asker.c ----
void verb_worker_open(struct tasks *all, struct session *s);
void warm_asker_dial(struct warm_channel *c);

// ---- warm_lender.c ----
CORE_MUST_USE enum core_err warm_lender_open(struct tasks *all, const struct core_id *from, const struct message *m);
// The `open` of each role whose channel has a worker.
struct warm_channel *warm_lender_open_worker(struct tasks *all, const struct warm_role *role, struct warm_order *order,
                                             const struct message_worker_open *sent, char *why);
// A local worker, WAITING; NULL: no memory, or a limit.
struct warm_channel *warm_worker_add(struct task *t, const struct core_hash *content, const struct warm_user *user,
                                     uint32_t idle_s);
// A local worker that isn't ending, and that no task's part has borrowed; NULL: none.
struct warm_channel *warm_worker_find(struct tasks *all, const struct core_id *member, const struct core_hash *content,
                                      uint32_t index);
// Ends the workers that the owner's rules no longer allow. `anew`: the rules have changed; if the peer lends another
// amount, the others end after their call.
void warm_lender_review(struct tasks *all, bool anew);
void warm_lender_withdraw(struct tasks *all);        // ends all workers, since the owner has taken the GPUs back
json_t *warm_workers_json(const struct tasks *all);  // those that run here, for `status`

// ---- warm_holder.c ----
void warm_holder_audited(struct warm_channel *c, struct slice note);  // at both ends: a note of the loop's program
void warm_holder_heard(struct warm_channel *c, struct slice frames);
json_t *warm_holders_json(void *own, const struct core_id *only);  // as a driver's `arrays`

// ---- warm_turns.c ----
extern const struct part_kind warm_part_kind;
void warm_turn_ask(struct warm_channel *c);
void warm_turn_end(struct warm_channel *c);                 // its own, also one that it waits for
void warm_turn_lost(struct task_part *p, const char *why);  // the part is about to be dropped, without having run
void warm_lender_called(struct warm_channel *c, const struct warm_frames *frames);
void warm_lender_answered(struct warm_channel *c, const struct warm_frames *frames);
void warm_lender_kill(struct warm_channel *c);
void warm_lender_tick(struct warm_channel *c);
uint64_t warm_lender_next_ms(const struct warm_channel *c);

// ---- warm_worker.c ----
bool warm_worker_start(struct warm_channel *c);  // in its first turn. False: it has ended
void warm_worker_received(struct warm_channel *c, struct slice frames);
bool warm_workers_serve(const struct task *t);  // does a worker see its files?
void warm_workers_end(const struct task *t);    // of these, the idle ones

#endif
