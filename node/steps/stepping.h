// Driver of steps (docs/python.md): it feeds the machine of sched/steps, and performs its effects. The machine knows
// the numbers of shards. Their bytes, the workers that read them, and the programs that ask are here. Loop's thread.
//
//   callers.c    the leader's half: this machine's programs, their frames and answers
//   loans.c      the holder's half: the shards that this peer holds for each caller, within its lent memory
//   offers.h     files that stay with their owners
//   pulls.c      shards on their way: a holder pulls pieces from another holder, or through the leader from its program
//   views.c      shards and trees for `status`, `top` and `map`
//   work.c       orders to run shards, as queues for the kinds (kind.h)
//
// Invariants
//   1. A shard's bytes are one sealed memfd, which all workers map. It counts against the lent memory from its first
//      byte until its last user has let it go.
//   2. Only the bytes that a holder has hashed itself become a shard, so the leader's digests cover every way.
//   3. The machine's effects are performed by stepping_settle alone, which never nests. Works and fetches are freed
//      there, too, so no caller loses one under its hands.
//   4. Other members' shards give way to the owner: to its shards, its programs' memory, and its rules.
#ifndef NODE_STEPS_STEPPING_H
#define NODE_STEPS_STEPPING_H

#include <jansson.h>
#include <sodium.h>

#include "client/frame.h"
#include "sched/steps/steps.h"
#include "node/parts.h"
#include "node/steps/kind.h"
#include "node/steps/offers.h"

struct app;
struct session;

// A shard with its bookkeeping.
struct resident {
    struct shard shard;
    struct loan *loan;
    uint64_t digest;
    uint32_t users;             // its loan's table, and works
    const struct offer *offer;  // that it was made from; NULL: none
    struct core_hash hash;      // once it has been code over an offer; else zeros
};

// The shards of one collection, by their numbers.
struct holding {
    struct holding *next;
    uint32_t collection, room, count;
    struct resident **shards;
};

// The shards that this peer holds for one caller.
struct loan {
    struct loan *next;
    struct stepping *all;
    struct steps_caller caller;
    struct holding *holdings;
    uint64_t bytes;      // of its shards, also of those that are arriving, ..
    uint32_t shards;     // .. and their number
    bool is_lent;        // at its beginning the owner lent to the caller's tasks
    uint64_t offers;     // bitmap of the slots of those that it has used
    uint64_t busy_step;  // the last step that it has refused as STEPS_BUSY
    uint64_t worked_ms;  // when its latest work ended
};

struct stepping {
    struct work_parts *parts;
    struct steps *machine;  // NULL before the start, and without memory
    const struct step_kind *kinds[FRAME_KINDS];
    void *states[FRAME_KINDS];
    bool settling, unsettled;  // unsettled: a kind has reported, or has work to take
    uint64_t members_ms;       // when the machine was last told of the members
    uint64_t serials;          // of shards and fetches
    struct offers offers;
    // ---- callers.c ----
    struct caller *callers;
    // ---- loops.c ----
    struct loop *loops;
    uint64_t latest_loop;  // the connection whose tree is the newest
    // ---- step_accounts.c ----
    struct step_accounts *accounts;
    // ---- loans.c ----
    struct loan *loans;
    uint64_t spare, spare_ms;  // the machine's spare memory plus all shards, and when that was read
    bool crowded;              // the owner's shards have taken room that others' hold: loans_review is due
    // ---- pulls.c ----
    struct fetch *fetches;
    struct request *requests, **requests_end;
    struct supply *supplies;
    uint8_t *piece;                 // room for one
    uint64_t turn_ms;               // when pulls_turn is due; 0: not
    uint64_t pulls_ms, pull_count;  // pulls that were sent in the second from then on
    // ---- work.c ----
    struct work *works;
    uint64_t gathered, gathered_ms;  // bytes that gathers have copied in the turn of this time
};

// ---- driver.c ----
struct steps *stepping_machine(struct stepping *all);  // with its clock set
void stepping_settle(struct stepping *all);            // performs what is due; call it after using the machine
void stepping_tell_members(struct stepping *all);
bool stepping_is_self(const struct stepping *all, const struct core_id *member);
bool stepping_send(struct stepping *all, const struct core_id *to, const struct message *m);  // false: try again later

// ---- callers.c ----
void callers_open_collection(void *own, struct app *app, const struct client_frame *f);
// Answers an OFFERS_OPEN. `holders` NULL: there was no memory for them.
void callers_add_offers(struct stepping *all, struct app *app, uint64_t call, uint32_t number, struct holders *holders);
void callers_close_collection(void *own, struct app *app, const struct client_frame *f);
void callers_start_step(void *own, struct app *app, const struct client_frame *f);
void callers_take_shard(void *own, struct app *app, const struct client_frame *f);
void callers_cancel(void *own, struct app *app, uint64_t call);
void callers_cancel_all(struct stepping *all, uint64_t connection);
void callers_detach(void *own, struct app *app);
void callers_perform(struct stepping *all, const struct steps_effect *e);  // the leader's effects
void callers_note(struct stepping *all, const struct core_id *from, const struct message *m);
bool callers_can_flush(const struct stepping *all);  // answers wait, and their program has room for them
uint64_t callers_waiting_bytes(const struct stepping *all, uint64_t connection);  // of such answers
void callers_flush(struct stepping *all);
// The form of a collection whose bytes the connection's program has; 0: there is none such.
uint32_t callers_source_form(const struct stepping *all, uint64_t connection, uint32_t collection, uint32_t shard);
// Asks the program for a shard, unless the `call` that has asked is still open. Returns the call; 0: none is open.
uint64_t callers_want(struct stepping *all, uint64_t connection, uint32_t collection, uint32_t shard, uint64_t call);

// ---- loans.c ----
// Why the owner doesn't lend this peer to the member's tasks, after this peer's name; NULL: it does.
const char *loans_denial(const struct stepping *all, const struct core_id *member);
const char *loans_hindrance(const struct stepping *all, const struct core_id *member);  // .. and why it can't work now
uint64_t loans_lent_bytes(const struct stepping *all);
void loans_end_offer(struct stepping *all, uint32_t slot);  // ends the loans that have used it
struct steps_terms loans_terms(void *context, const struct steps_caller *caller);
uint64_t loans_bytes(const struct stepping *all, bool own);  // `own`: only those of this machine's programs
struct loan *loan_find(const struct stepping *all, const struct steps_caller *caller);
struct loan *loan_open(struct stepping *all, const struct steps_caller *caller);  // finds or adds it; NULL: no memory
void loan_end(struct loan *l);                                                    // with its works, fetches and workers
struct resident *loan_shard(const struct loan *l, uint32_t collection, uint32_t shard);
void loan_drop(struct loan *l, uint32_t collection, struct steps_range range);
// A shard without a file yet, with one user. NULL: no room. `exempt`: it needn't fit into the lent memory.
struct resident *resident_new(struct loan *l, uint64_t bytes, uint32_t shard, bool exempt);
const char *resident_lack(const struct stepping *all);  // why there was no room, after this peer's name
bool resident_make_file(struct resident *r);            // an empty one, whose pages will lie on its node
bool resident_seal(struct resident *r);
// Makes it the loan's shard of this number, in place of an earlier one. That takes over the user, also if it fails.
bool resident_install(struct resident *r, uint32_t collection, uint32_t shard);
void resident_release(struct resident *r);  // NULL is fine
void loans_review(struct stepping *all);    // gives back the memory that the owner wants

// A shard's digest: 8 bytes of Poly1305, which finds accidental changes several times as fast as BLAKE2b.
void digest_begin(crypto_onetimeauth_state *state, const struct steps_caller *caller);
uint64_t digest_end(crypto_onetimeauth_state *state);

// ---- pulls.c ----
void pulls_fetch(struct stepping *all, const struct steps_effect *e);
CORE_MUST_USE enum core_err pulls_message(struct stepping *all, const struct core_id *from, const struct message *m);
// The program has sent a shard; `file` stays the caller's.
void pulls_supply(struct stepping *all, uint64_t connection, const struct frame_shard *f, int file, uint64_t bytes);
// Ends the fetch with this ticket, or with 0 all of the loan. The machine hears of those as lost.
void pulls_stop(struct stepping *all, const struct loan *l, uint64_t ticket);
void pulls_gone(struct stepping *all, const struct core_id *member);
void pulls_wake(struct stepping *all);  // something may go on
void pulls_turn(struct stepping *all);
void pulls_close(struct stepping *all);

// ---- views.c: hooks of the driver's row ----
json_t *views_shards(void *own, const struct core_id *only);

// ---- busy.c ----
bool loan_is_blocked(const struct loan *l);       // its workers all wait for slots, and its leader knows STEPS_BUSY
uint64_t loan_patience_ms(const struct loan *l);  // for which a work waits then, before others may have it

// ---- work.c ----
// The head of a step's work, before its arguments.
struct work_head {
    uint32_t kind, shards, output_count;
    uint64_t whole, output_row_bytes[STEP_OUTPUTS_MAX];
    struct holders *holders;      // the leader's, of a step over offers
    char offer[OFFER_NAME_SIZE];  // the holder's: "" or its name, ..
    uint64_t version;             // .. and the version for the order's first shard
};
enum { WORK_HEAD_MAX = 24 + 8 * STEP_OUTPUTS_MAX + OFFER_NAME_SIZE + 8 * OFFER_HOLDERS_MAX };
void work_head_write(struct writer *w, const struct work_head *h);
void work_begin(struct stepping *all, const struct steps_effect *e);
void work_stop(struct stepping *all, const struct loan *l, uint64_t ticket);  // as pulls_stop
void work_turn(struct stepping *all);  // wakes the kinds, and ends the works that are done
// The loan's shards that workers are computing; `queued` gets those that wait for one.
uint32_t work_running(const struct stepping *all, const struct loan *l, uint32_t *queued);
void work_second(struct stepping *all);  // gives back the works that get no slot
uint64_t work_next_ms(const struct stepping *all);
extern const struct step_kind place_step_kind, gather_step_kind;

#endif
