// Vote tally of one height. For each consensus round in a window it has the proposal, and each member's first prevote
// and first precommit. Owned by one consensus machine; one thread.
#ifndef RUNS_LEDGER_TALLY_H
#define RUNS_LEDGER_TALLY_H

#include "core/arena.h"
#include "runs/ledger/vote.h"

enum {
    TALLY_ROUNDS = 16,  // number of rounds in the window; round r is at index r % TALLY_ROUNDS
    TALLY_PAST = 4,     // rounds before the current one: late precommits may still decide (line 49)
};

// Votes of one step in one round.
struct tally_step {
    uint64_t voters;  // bit i: there is a vote of members[i]
    struct core_hash value[LEDGER_MEMBERS_MAX];
    struct core_sig signature[LEDGER_MEMBERS_MAX];
};

struct tally_round {
    uint32_t round;
    bool proposed;     // there are a proposal, its value and its certificate
    uint8_t validity;  // enum consensus_validity; meaningful when `judged`
    bool judged;
    struct ledger_vote proposal;
    uint8_t *value;
    uint32_t value_size;
    uint8_t *certificate;  // prevotes of proposal.valid_round
    uint32_t certificate_size;
    uint64_t shown;  // members that were sent this proposal after they voted for another value
    struct tally_step prevotes, precommits;
};

struct tally {
    uint32_t value_limit;
    uint32_t current;  // the window is [current - TALLY_PAST, current - TALLY_PAST + TALLY_ROUNDS)
    uint32_t used;     // bit i: rounds[i] has votes or a proposal; unused rounds take no memory
    uint8_t *space;    // for their values and certificates
    struct tally_round rounds[TALLY_ROUNDS];
};

size_t tally_memory(uint32_t value_limit);  // bytes that tally_open allocates from the arena
void tally_open(struct tally *t, uint32_t value_limit, struct arena *arena);
void tally_clear(struct tally *t);
void tally_move(struct tally *t, uint32_t current);  // moves the window with the current round
bool tally_in_window(const struct tally *t, uint32_t round);
static inline bool tally_holds(const struct tally *t, uint32_t place)
{
    return t->used >> place & 1;
}
// NULL: that round has no messages, or is outside the window.
struct tally_round *tally_find(struct tally *t, uint32_t round);
// Finds or creates the entry of a `round` in the window.
struct tally_round *tally_claim(struct tally *t, uint32_t round);

struct tally_step *tally_votes(struct tally_round *r, enum ledger_step step);
// Stores a proposal with checked sizes. The round mustn't have one yet.
void tally_propose(struct tally_round *r, const struct ledger_proposal *p);
void tally_vote(struct tally_step *s, uint32_t member, const struct ledger_vote *v);
// The members that voted for `value` (zero: nil).
uint64_t tally_for(const struct tally_step *s, const struct core_hash *value);
uint32_t tally_count(uint64_t members);
// Finds the value (or nil) with votes of at least `quorum` members; false: there is none.
bool tally_majority(const struct tally_step *s, uint32_t quorum, struct core_hash *value);

#endif
