// Internals of a council, for this folder's files only: council.c has the design, the proposals and members'
// statements; decide.c decides which values are valid, and applies them; stewards.c has the rules of a public mesh.
#ifndef RUNS_COUNCIL_COUNCIL_PARTS_H
#define RUNS_COUNCIL_COUNCIL_PARTS_H

#include "runs/council/council.h"

enum {
    OPEN_EACH = 4,  // open proposals of one author, so that no member can take up all of the others' time
    WAITING_EACH = 4,
    WAITING_MAX = 128,
    MISSED_MAX = 3,
    SAY_MS = 2000,  // first interval for repeating own statements; it doubles each time
    SAY_MAX_MS = 60000,
    CLOCKS_MS = 600000,  // maximum difference of members' clocks
    OWN_LIMIT = 64 * 1024,
};

struct council {
    struct job *job;
    struct core_hash mesh;
    bool is_public;
    uint32_t turn;
    uint32_t founder_count;
    struct core_id founders[COUNCIL_FOUNDERS_MAX];
    uint32_t count;  // of seats
    struct core_id seats[LEDGER_MEMBERS_MAX];
    uint8_t missed[LEDGER_MEMBERS_MAX];
    bool seated;  // since the last opened proposal
    struct council_item **items;
    uint32_t item_count;
    struct slice waiting[WAITING_MAX];  // malloc'd statements with proposals
    uint32_t waiting_count;
    struct slice restored;  // own statements, from the journal
    uint64_t say_ms, say_after_ms, wake_ms;
    uint32_t told;  // of those without a seat
};

uint64_t council_unix_ms(const struct council *c, uint64_t now_ms);
struct slice council_copy(struct slice s);
void council_drop(struct slice *s);
uint32_t council_find(const struct core_id *ids, uint32_t count, const struct core_id *id);
bool council_has(const struct core_id *ids, uint32_t count, const struct core_id *id);
struct council_item *council_open_item(const struct council *c, uint64_t opened);
bool council_shares_limit(const struct council *c, enum council_act one, enum council_act other);
uint32_t council_open_of(const struct council *c, const struct core_id *author, enum council_act act);
bool council_was_opened(const struct council *c, const struct core_hash *id);
void council_forget_waiting(struct council *c, uint32_t at);
bool council_fits(const struct council *c, const struct core_id *author, const struct council_proposal *p);
bool council_is_signed(const struct council *c, const struct core_id *founder);
bool council_is_won(const struct council *c, uint32_t voters, uint64_t yes);
bool council_is_lost(const struct council *c, uint32_t voters, uint64_t no);
bool council_take_vote(struct council *c, const struct statement *statement);
bool council_leaves(const struct council *c, const struct core_id *id);
uint32_t council_able(const struct council *c, struct core_id ids[LEDGER_MEMBERS_MAX]);
uint32_t council_plan_seats(const struct council *c, struct core_id out[LEDGER_MEMBERS_MAX]);
bool council_same_seats(const struct council *c, const struct core_id *ids, uint32_t count);
enum gossip_state council_state_of(const struct council *c, const struct core_id *id);
enum consensus_validity council_judge(void *own, uint64_t height, struct slice value);
bool council_follows(void *own, uint64_t height, struct slice value);
void council_decided(void *own, uint64_t height, struct slice value, const struct core_hash *hash, uint64_t now_ms,
                     struct outbox *out);
uint32_t council_electorate(void *own, struct slice value, struct core_id members[LEDGER_MEMBERS_MAX]);

// ---- stewards.c ----
bool stewards_may_propose(const struct council_proposal *p);
bool stewards_may_open(const struct council *c, const struct core_id *author, const struct council_proposal *p,
                       uint64_t closes_ms);
void stewards_opened(const struct council *c, struct council_item *item);
bool stewards_is_void(const struct council *c, const struct council_item *item);
uint32_t stewards_after(const struct council_item *replacement, struct core_id seats[LEDGER_MEMBERS_MAX]);
void stewards_replace(struct council *c, const struct council_item *replacement);
void stewards_take_signature(struct council_item *item, const struct statement *statement);

#endif
