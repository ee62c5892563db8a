// Internals of the leader, for sched/steps only: a connection's lenders, collections, steps and open orders.
//
//   leader.c        connections, lenders and leases
//   collections.c   who holds which shard; recipes, and the copies that cut their chains
//   placing.c       the member that is to run each shard of a step
//   pinning.c       the same for a step whose shards can't move
//   orders.c        the next order for each shard, and the tree
//   running.c       a step's start, answers and end
//
// Handlers only change tables and set flags. steps_leader_advance acts on them.
#ifndef SCHED_STEPS_LEADER_H
#define SCHED_STEPS_LEADER_H

#include "sched/steps/steps_parts.h"

enum {
    SELF = 0,             // the leader's own index among the lenders
    NOBODY = UINT16_MAX,  // no lender
    PROGRAMS_KEPT = 16,
};

// A member, as one connection knows it.
struct lender {
    struct steps_member member;
    enum {
        LENDER_UNUSED,    // a free entry
        LENDER_NEW,       // it hasn't answered a lease yet
        LENDER_ANSWERED,  // `terms` hold
        LENDER_DOUBTED,   // its link or an order has failed; it gets nothing until it answers a lease
    } state;
    uint32_t level;  // at which it meets its parent in the connection's tree
    bool listed;     // by steps_members
    struct steps_terms terms;
    struct core_hash secret;
    uint64_t used;              // bytes of the shards that it holds
    uint64_t since_us;          // of its state
    uint64_t lease, lease_us;   // serial of the latest lease, and time of the next
    uint32_t unanswered;        // leases
    uint64_t first_unanswered;  // the serial from which on answers are news
    uint32_t refusals;          // answers in a row without slots
    uint32_t silences;          // direct orders in a row that it left unanswered
};

struct shard_entry {
    uint64_t size, digest;
    uint16_t at[2];  // its holders, the latest first
    bool made;       // size and digest are a holder's, not estimates
};

// The part of a step that is needed to repeat it.
struct recipe {
    uint32_t refs;  // its step, its outputs and open orders
    uint64_t step, program;
    uint32_t shards;
    struct letter_bytes work;
    bool each, flat, pinned;
    struct core_id *only;
    uint32_t only_count;
    uint32_t input_count, output_count;
    struct collection *inputs[STEPS_COLLECTIONS_MAX];
    uint32_t outputs[STEPS_COLLECTIONS_MAX];
};

struct collection {
    struct collection *next;  // an older one, so inputs come after the outputs made of them
    uint32_t number, shards;
    uint32_t refs;     // the caller, recipes that read it, and open orders that fetch it
    uint32_t readers;  // running steps
    uint32_t writers;  // open orders
    uint32_t placed;   // shards with a holder, counting copies
    uint64_t bytes;
    bool shared, immobile, from_caller, closed;
    bool complete;  // its step has succeeded, or it is the caller's
    bool anchor;    // a chain is cut here: it is kept twice, even if it is closed
    bool copying;
    struct recipe *recipe;  // NULL: the caller's, or the chain is cut
    uint64_t last_reader;   // the newest step that reads it
    uint64_t chain_us;      // time to make it again ..
    uint32_t chain_steps;   // .. and the number of steps
    struct shard_entry shard[];
};

// Measurements and refusals of one program.
struct program {
    uint64_t key, used_us;
    uint64_t took_us;  // its latest step; 0: none yet
    uint32_t steps;
    uint32_t uneven;  // steps in a row before which a move would have paid
    struct pace {
        uint64_t slot_ns;
        uint32_t step;  // of the measurement, as `steps`
        uint32_t samples;
        uint64_t refused_us;  // 0: it hasn't
        bool is_busy;         // that was its reason
    } * paces;                // for each lender
};

enum { WAITING, COUNTED, FIRST_ORDER };  // values of step.state; an ordered shard has its order's mark

// An order whose answers are outstanding. Without a recipe it fetches.
struct order {
    struct order *next;
    uint64_t serial;  // 0: not sent yet
    uint32_t mark, open;
    uint16_t lender;  // NOBODY: several, along the tree
    struct recipe *recipe;
    struct collection *fetched;
    uint16_t source;
    bool keeps_work;  // LETTER_DEALT
    uint32_t first;   // no shard before it is in this order
    uint32_t attempts;
};

struct step_shard {
    uint16_t target;  // the lender that is to run it; NOBODY: not chosen yet
    uint16_t worker;  // the lender of its open order
    uint8_t faults, losses, silences, failures;
};

struct step_lender {
    uint32_t open;      // shards whose target it is, and which haven't counted
    uint32_t answered;  // shards that counted with its answer
    bool refused, full, has_work, counted;
};

struct step {
    struct step *next;
    struct recipe *recipe;
    struct collection *copied;  // not NULL: the machine's own step, which gives each shard a second holder
    uint32_t shards, waiting, counted;
    uint32_t first_waiting;  // no shard before it waits
    uint32_t *state;
    struct step_shard *shard;
    struct step_lender *lenders;
    struct order *orders;
    uint32_t marks;
    bool dealt, partial;
    bool changed;          // since it was last advanced
    bool placed, ordered;  // at least once
    bool repairs;          // it has repeated another step's recipe
    bool asked;            // for fresh terms, since the known ones didn't suffice
    uint64_t began_us, retry_us;
    struct steps_sum sum;
    struct queued_effect *done;  // its effect: the outcome, and the latest refusal meanwhile
};

struct connection {
    struct connection *next;
    struct steps_caller caller;
    struct lender *lenders;
    uint32_t lender_count, lender_room;
    struct collection *collections;
    struct step *steps;
    struct program programs[PROGRAMS_KEPT];
    uint64_t serial;  // of the latest lease or order
    uint64_t began_us, asked_us;
    uint64_t fetch_rate;  // bytes a microsecond, times 1,024; 0: unknown
    // The latest tree, made for the lenders whose entry isn't NOBODY. The leader is its own parent.
    uint16_t *parents;
    bool tree_is_stale;
    // Work for steps_leader_advance.
    bool leases_due;
    bool unswept;    // a collection may have lost its last reference
    bool untrimmed;  // shards may be held that nothing needs
    bool exposed;    // a shard of an anchor may have only one holder
    bool untold;     // lenders hold shards that the tables have given up ..
    uint64_t untold_bytes, told_us;
};

static inline bool lender_is_ready(const struct connection *c, uint32_t lender)
{
    return lender != NOBODY && c->lenders[lender].state == LENDER_ANSWERED && c->lenders[lender].terms.slots;
}

// Does it take shards of any step, and not only pinned ones?
static inline bool lender_takes_any(const struct connection *c, uint32_t lender)
{
    return lender_is_ready(c, lender) && !c->lenders[lender].terms.why[0];
}

static inline bool shard_is_at(const struct shard_entry *e, uint32_t lender)
{
    return e->at[0] == lender || e->at[1] == lender;
}

// ---- leader.c ----
struct connection *steps_connection(const struct steps *s, uint64_t number);       // NULL: none
uint32_t steps_lender_find(const struct connection *c, const struct core_id *id);  // NOBODY: none
void steps_lender_doubt(struct steps *s, struct connection *c, uint32_t lender);
void steps_lender_ask(struct connection *c, uint32_t lender);         // a lease goes out before the next order
void steps_lenders_ask(const struct steps *s, struct connection *c);  // all, for their present terms
// Time until which a step should wait for first answers; 0: it needn't. `desperate`: else it would fail.
uint64_t steps_lenders_awaited(const struct steps *s, const struct connection *c, bool desperate);
// The same for one lender; the time may be past.
uint64_t steps_lender_awaited(const struct connection *c, uint32_t lender, bool desperate);

// ---- collections.c ----
struct collection *steps_collection_find(const struct connection *c, uint32_t number);  // also a closed one
enum core_err steps_collection_add(struct connection *c, const struct steps_collection *spec, uint32_t shards,
                                   struct collection **out);
void steps_collection_release(struct connection *c, struct collection *x);
void steps_recipe_release(struct connection *c, struct recipe *r);
// Takes a holder's report. False: the shard had other bytes before.
bool steps_shard_made(struct connection *c, struct collection *x, uint32_t shard, uint32_t lender,
                      struct steps_made made);
void steps_shard_unplace(struct connection *c, struct collection *x, uint32_t shard, uint32_t lender);
void steps_lender_unplace(struct connection *c, uint32_t lender);
uint32_t steps_shard_holder(const struct connection *c, const struct shard_entry *e);  // a ready one, or NOBODY
// Marks a step's outputs as complete, and starts a copy where the chain has become too long.
void steps_outputs_complete(struct steps *s, struct connection *c, const struct recipe *r, uint64_t took_us);
void steps_copy_ended(struct connection *c, struct collection *x, bool success);
bool steps_collections_advance(struct steps *s, struct connection *c);
void steps_collections_free(struct connection *c);

// ---- placing.c ----
struct program *steps_program(struct steps *s, struct connection *c, uint64_t key);
void steps_program_measured(struct program *p, const struct connection *c, uint32_t lender, uint32_t shards,
                            uint64_t us);
// May the lender run the recipe? `step` is NULL for another step's recipe.
bool steps_may_run(struct steps *s, struct connection *c, const struct recipe *r, const struct step *step,
                   uint32_t lender);
// Forgets that members have refused the recipe only because they were busy. False: none has. `step` as above.
bool steps_recall_busy(struct steps *s, struct connection *c, const struct recipe *r, struct step *step);
// Gives waiting shards a target; dealt ones may stay without. STEPS_REFUSED; STEPS_FULL, with the sizes in `done`.
enum steps_outcome steps_place(struct steps *s, struct connection *c, struct step *step);
void steps_target(struct step *step, uint32_t shard, uint32_t lender);

// ---- pinning.c ----
void steps_pin(struct steps *s, struct connection *c, struct step *step);  // targets waiting shards, or gives them up
// The waiting shard's member can't run it: the step fails, or goes on without it.
void steps_pin_lose(struct steps *s, struct connection *c, struct step *step, uint32_t shard,
                    enum steps_outcome outcome, struct letter_bytes detail);

// ---- orders.c ----
void steps_order(struct steps *s, struct connection *c, struct step *step);  // all waiting shards with a target
void steps_order_free(struct connection *c, struct step *step, struct order *o);

// ---- running.c ----
void steps_copy_start(struct steps *s, struct connection *c, struct collection *x);
void steps_step_count(struct step *step, uint32_t shard);
// Sets the first failure; the step ends when it is next advanced. `lender` may be NOBODY.
void steps_step_fail(struct connection *c, struct step *step, enum steps_outcome outcome, uint32_t collection,
                     uint32_t shard, uint32_t lender);
bool steps_step_advance(struct steps *s, struct connection *c, struct step *step);
void steps_step_free(struct steps *s, struct connection *c, struct step *step);

#endif
