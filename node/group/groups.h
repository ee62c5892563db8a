// This peer's part in groups: programs that sum vectors and exchange bytes with programs elsewhere (runs/group). It
// tells the groups' state machines what the programs want, computes on their vectors, and gives them the results.
// Loop's thread, but for compute.h.
//
//   a program   OPENING --rank, and `least` programs there--> READY <--> CALLING (its operation is open) --> gone
//
// All programs of a peer in a group call one operation together: the last call, or `timeout_ms` after the first one,
// tells the machine (calls.c), which without `ranks` waits for its turn (turns.h). Who was too slow gets the kept
// result when it calls. Without a timeout nobody is late, and with `ranks` a late program ends the group.
// A program that ends, or cancels a call, leaves its groups. Most operations of a group with `ranks` go through its
// pipeline instead (pipelines.h).
#ifndef NODE_GROUP_GROUPS_H
#define NODE_GROUP_GROUPS_H

#include "client/frame.h"
#include "runs/group/group_job.h"
#include "node/group/compute.h"
#include "node/group/turns.h"

enum {
    GROUPS_MAX = 512,
    GROUP_ADDERS_MAX = 8,
    GROUP_LATE_MAX = 3,  // results that are kept for a program that is too slow
    GROUP_COPIES = 4,    // of a vector that take memory: itself, its contribution, its sums and its result
    GROUP_DECODED = 16,  // recent results in programs' memory alone, which can be made again for others
};

struct app;
struct app_memory;
struct group_pipeline;
struct work_parts;

struct program {
    uint64_t number;   // drawn at random: `group` in frames
    uint64_t app;      // serial of its session
    uint32_t wants;    // a rank
    uint32_t place;    // its index in the group's pipeline
    uint64_t opening;  // call that opens the group and has no answer yet; 0: none
    uint64_t next;     // operation that it calls next; 0: the group's
    bool leaves;       // calls_end removes it
    // ---- its open call ----
    uint64_t call;      // 0: none
    uint64_t since_ms;  // also of `opening`
    struct group_call asks;
    uint8_t *in, *out;              // in shared memory; NULL: `small`
    struct app_memory *holds[2];    // that memory
    uint8_t small[EXCHANGE_SMALL];  // a vector that came in the frame
    struct blob *part;              // of a gather
    bool told;                      // the machine counts it in the open operation
    uint64_t has;                   // round whose result is in `out` already
};

// A result that a program hasn't called for yet.
struct late_result {
    uint64_t operation;
    struct group_work work;
    struct group_pieces pieces;
};

struct group {
    bool used;
    struct core_hash run;
    uint64_t made_ms;  // this peer made it then; 0: another one did
    bool yields;       // the machine has been told to give the name to an older group
    struct program programs[GROUP_PROGRAMS_MAX];
    uint32_t count;
    struct group_pipeline *pipeline;  // NULL: it has none
    bool called;                      // the machine has the call of the open operation
    uint64_t turn_ms;                 // when the open operation may begin; 0: not all have called
    uint64_t cpu_us;                  // processor time of the open operation
    uint64_t full_ms;                 // since when there has been no room for its data; 0: there is
    uint64_t serial;                  // of the last call that the machine was told and hasn't answered; 0: none
    struct late_result late[GROUP_LATE_MAX];
    struct group_work deferred;  // the latest DECODE that has left its result in the sums (work.c)
    bool over;                 // it has lost a program: each of the others gets GROUP_MEMBER_LOST with its next call ..
    char lost[352];            // .. and this reason; "": a program ended
    uint64_t few_ms;           // until then it had too few programs, and one was about to join here
    uint64_t quiet_ms;         // no wait is logged until then
    struct core_key mask_key;  // drawn for this group, and never stored
    uint64_t private_epoch;    // whose members the owner was told, before a private sum
    uint64_t masked_round;     // of the last private sum ..
    struct core_hash masked;   // .. and its vector
    uint64_t epoch;            // that these were counted in:
    uint32_t joined, member_programs[REDUCE_SLOTS];
    struct core_id members[REDUCE_SLOTS];
};

struct groups {
    struct work_parts *parts;
    struct group groups[GROUPS_MAX];
    uint32_t end;      // no group from this index on is used
    uint64_t idle_ms;  // next look at the groups whose programs don't wait
    uint64_t serial;   // of the last call of any group
    struct operation_turns turns;
    struct group_pipeline *pipelines;        // also those that outlive their groups
    struct buffer_pool *pool;                // for their messages
    struct worker adders[GROUP_ADDERS_MAX];  // for their tasks (adders.h)
    uint32_t adder_turn;
    bool is_stopping;  // the peer is, so no adder starts
    struct group_work decoded[GROUP_DECODED];
    uint32_t decoded_next;
    bool makes;  // one of these is being made again for a late member
};

// ---- groups.c ----
void groups_open(struct groups *all, struct app *app, const struct client_frame *f);     // GROUP_OPEN
void groups_info(struct groups *all, struct app *app, const struct client_frame *f);     // GROUP_INFO
void groups_rule(struct groups *all, struct app *app, const struct client_frame *f);     // GROUP_RULE
void groups_members(struct groups *all, struct app *app, const struct client_frame *f);  // GROUP_MEMBERS
// The owner reads in the log with whom this machine's programs share private sums.
void groups_name_members(const struct groups *all, struct group *g);
void groups_close(struct groups *all, struct app *app, const struct client_frame *f);  // GROUP_CLOSE
void groups_cancelled(struct groups *all, struct app *app, uint64_t call);
void groups_detached(struct groups *all, struct app *app);
void groups_tick(struct groups *all);
uint64_t groups_next_ms(const struct groups *all);
struct group *groups_find(struct groups *all, const struct core_hash *run);  // NULL: no program of this peer is in it
// The program of a frame; NULL: the app has been told that it is in no such group.
struct program *groups_program(struct groups *all, struct app *app, uint64_t call, uint64_t number,
                               struct group **group);
const struct job *groups_job(const struct groups *all, const struct group *g);
void groups_tell(struct groups *all, const struct core_hash *run, struct group_told *told);
void groups_tell_programs(struct groups *all, struct group *g);
// Removes a program, whose open calls get no answer.
void groups_remove(struct groups *all, struct group *g, struct program *p);

// ---- naming.c ----
// The group that has the name: of those that go on with a quorum, the oldest. NULL: there is none.
// `hosts`: as in group_spec. A closed group shares its name with no open one, and with none of other hosts.
const struct job *naming_find(const struct groups *all, struct slice name, struct slice hosts);
// Starts a new group. Errors of peer_run_start.
CORE_MUST_USE enum core_err naming_make(struct groups *all, const struct frame_group_open *asks, struct slice hosts,
                                        struct core_hash *run);

// ---- calls.c ----
void calls_reduce(struct groups *all, struct app *app, const struct client_frame *f);  // GROUP_REDUCE
void calls_gather(struct groups *all, struct app *app, const struct client_frame *f);  // GROUP_GATHER
void calls_tell(struct groups *all, struct group *g);  // tells the machine, if all programs have called
uint64_t calls_next_ms(const struct groups *all, const struct group *g);
void calls_give(struct groups *all, const struct group_work *work);
// Ends the open calls of programs that have lost their ranks, and removes these.
void calls_end(struct groups *all, struct group *g, enum group_error error);
void calls_clear(struct program *p);  // frees what an open call holds
void calls_forget(struct group *g);   // and what is kept for late ones

// ---- reasons.c ----
// Ends a call with the error of `work`.
void reasons_fail(const struct groups *all, const struct group *g, struct app *app, uint64_t call,
                  const struct group_work *work);
void reasons_note_end(const struct groups *all, struct group *g);   // programs may call after the job has gone
void reasons_note_stop(const struct groups *all, struct group *g);  // the same for its pipeline
enum { GROUP_WAIT_SIZE = 320 };
// Does the group wait? `cause` then says for what. `g`: NULL if no program of this peer is in it.
bool reasons_wait(const struct groups *all, const struct group *g, const struct job *job, const struct group_look *look,
                  char cause[GROUP_WAIT_SIZE]);
// Logs a long wait of this peer's programs, once a minute.
void reasons_log_wait(const struct groups *all, struct group *g, const struct job *job, const struct group_look *look);

// ---- work.c ----
void groups_work(struct groups *all, uint32_t what, struct slice payload);  // EFFECT_WORK
// Makes `c` the DECODE that writes the result of `round` to its vectors. False: that result wasn't deferred.
bool groups_take_deferred(struct group_compute *c, const struct group *g, uint64_t round);
// A piece of a result, also one that is only in programs' memory: it is made again. NULL: there is none.
struct blob *groups_result(struct groups *all, const struct blob_key *key);
// For blobs.make, when a late member asks for such a result: it is made on another thread, and the member asks again.
struct blob *groups_sent_result(void *all, const struct blob_key *key);
// For blobs.full. What else fills the memory may go soon: a call waits for that as long as for a slow member.
void groups_full(void *all, const struct core_hash *run);

#endif
