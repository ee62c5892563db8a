// Internals of the steps' machine, for sched/steps only: its state, the post, the effects and the holder's side.
//
// The leader gives each order to its own peer's holder, as the root of the order's tree. So only holders have timers
// for orders, and the leader gets an answer for each shard that it orders. Letters to this peer itself wait in a queue
// until steps_next: handlers never nest.
#ifndef SCHED_STEPS_STEPS_PARTS_H
#define SCHED_STEPS_STEPS_PARTS_H

#include "sched/steps/letter.h"
#include "gossip/reduce/aggregate.h"

#define STEPS_NEVER UINT64_MAX

enum {
    STEPS_MS = 1000,  // microseconds
    STEPS_HEARTBEAT_US = 500 * STEPS_MS,
    STEPS_WORKS_KEPT = 4,
};

struct queued_effect {
    struct queued_effect *next;
    struct steps_effect effect;
    struct letter_bytes bytes;
    struct steps_share *shares;  // malloc'd
    uint32_t numbers[];          // for its ranges, inputs and outputs
};

// Shards of one collection that this peer holds.
struct holding {
    struct holding *next;
    uint32_t collection, shards;
    uint64_t serial;  // of the latest order that added one: an older lease doesn't know of it
    bool held[];
};

// The holder's side of a connection.
struct loan {
    struct loan *next;
    struct steps_caller caller;
    struct core_hash secret;
    uint64_t serial;  // of the latest lease
    uint64_t until_us;
    uint32_t slots;
    bool asked;  // for a lease, which hasn't come yet
    struct holding *holdings;
    struct duty *duties;
    struct kept_work {
        uint64_t step, used_us;
        struct letter_bytes work;
    } works[STEPS_WORKS_KEPT];
};

struct steps {
    struct steps_options options;
    uint64_t now_us;
    uint64_t due_us;  // no timer is earlier
    uint64_t salt;
    uint64_t tickets, letters;     // the latest numbers
    bool starved;                  // an allocation has failed, so a letter or an effect may be lacking
    struct steps_member *members;  // ascending by id
    uint32_t member_count;
    struct connection *connections;
    struct loan *loans;
    struct mailbox *mailboxes;
    struct queued_letter *own_first, *own_last;
    struct queued_effect *first, *last, *taken;
};

static inline bool steps_is_self(const struct steps *s, const struct core_id *id)
{
    return id_equal(id, &s->options.self);
}

// True if `at_us` has come. Otherwise the machine is ticked at that time.
static inline bool steps_is_due(struct steps *s, uint64_t at_us)
{
    if (at_us <= s->now_us) return true;
    if (at_us < s->due_us) s->due_us = at_us;
    return false;
}

static inline void steps_wake_at(struct steps *s, uint64_t at_us)
{
    if (at_us < s->due_us) s->due_us = at_us;
}

// ---- steps.c ----
void *steps_allocate(struct steps *s, size_t size);  // zeroed; NULL sets `starved`
// Queues a copy of `e`, with `ranges` (letter.h) and `bytes`.
void steps_emit(struct steps *s, const struct steps_effect *e, struct slice ranges, struct letter_bytes bytes);
void steps_queue(struct steps *s, struct queued_effect *q);
// Handles a whole letter. False: it is malformed.
bool steps_take_letter(struct steps *s, const struct core_id *from, const struct steps_caller *caller,
                       const struct letter *l);

// A sum of aggregates. A single one is never parsed.
struct steps_sum {
    struct letter_bytes only;
    struct aggregate merged;
    uint32_t count;
};
void steps_sum_add(struct steps *s, struct steps_sum *sum, struct letter_bytes valid);
// Empties the sum. `canonical`: also a single aggregate gets the bytes that a merge would give it.
struct letter_bytes steps_sum_take(struct steps *s, struct steps_sum *sum, bool canonical);
void steps_sum_clear(struct steps_sum *sum);

// ---- post.c: letters in pieces, and queues for full links ----
// Takes over `head`. The letter may get lost, unless it is for this peer itself.
void steps_post(struct steps *s, const struct core_id *to, const struct steps_caller *caller, struct letter_draft head,
                struct letter_bytes tail);
void steps_post_cancel(struct steps *s, const struct core_id *to, const struct steps_caller *caller, uint64_t serial);
bool steps_post_take(struct steps *s, const struct core_id *from, const struct message *m);  // false: malformed
bool steps_post_deliver_own(struct steps *s);                                                // false: there is none
void steps_post_tick(struct steps *s);
void steps_post_gone(struct steps *s, const struct core_id *member);
void steps_post_close(struct steps *s);

// ---- loan.c ----
struct loan *steps_loan_find(const struct steps *s, const struct steps_caller *caller);
bool steps_loan_renew(struct steps *s, const struct steps_caller *caller, struct slice lease);  // false: malformed
void steps_loan_end(struct steps *s, struct loan *loan);
const struct holding *steps_loan_holding(const struct loan *loan, uint32_t collection);  // NULL: none
// NULL: no memory, or the collection has another number of shards.
struct holding *steps_loan_hold(struct steps *s, struct loan *loan, uint32_t collection, uint32_t shards,
                                uint64_t serial);
void steps_loan_keep_work(struct steps *s, struct loan *loan, uint64_t step, struct letter_bytes work);
struct letter_bytes steps_loan_work(struct steps *s, struct loan *loan, uint64_t step);  // empty: it isn't kept
void steps_loans_tick(struct steps *s);
void steps_loans_gone(struct steps *s, const struct core_id *member);

static inline bool steps_holds(const struct holding *h, uint32_t shard)
{
    return h && shard < h->shards && h->held[shard];
}

// ---- duties (duty.h). False: the letter is malformed ----
bool steps_duty_order(struct steps *s, const struct core_id *from, const struct steps_caller *caller,
                      const struct letter *l);
bool steps_duty_answer(struct steps *s, const struct core_id *from, const struct steps_caller *caller,
                       const struct letter_answer *a);
void steps_duty_cancel(struct steps *s, struct loan *loan, const struct core_id *from, uint64_t serial);
void steps_duties_stop(struct steps *s, struct loan *loan);
void steps_duties_tick(struct steps *s, struct loan *loan);
void steps_duties_gone(struct steps *s, struct loan *loan, const struct core_id *member);
// Restarts the wait for a child that shows progress; NULL: for all children.
void steps_duties_heard(struct steps *s, const struct core_id *member);

// ---- the leader (leader.h) ----
bool steps_leader_terms(struct steps *s, const struct core_id *from, uint64_t connection, struct slice terms);
void steps_leader_answer(struct steps *s, uint64_t connection, const struct letter_answer *a);
bool steps_leader_advance(struct steps *s);  // false: there was nothing to do
void steps_leader_members(struct steps *s);
void steps_leader_gone(struct steps *s, const struct core_id *member);
void steps_leader_tick(struct steps *s);
void steps_leader_starved(struct steps *s);
void steps_leader_close(struct steps *s);

#endif
