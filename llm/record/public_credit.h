// The guests' credit over a whole public run, summed from the changes that its rules report (public_round.h). The run's
// state forgets guests, and this table doesn't. Pure; one owner.
#ifndef LLM_RECORD_PUBLIC_CREDIT_H
#define LLM_RECORD_PUBLIC_CREDIT_H

#include "runs/train/public/public_round.h"

struct public_contributor {
    struct core_id id;
    char name[PUBLIC_NAME_SIZE];  // its latest claim; "": it never earned credit
    uint64_t tokens, results;     // that count
    bool was_excluded;
};

struct public_exclusion {
    uint32_t guest, unit;  // `guest` is an index of `guests`
    uint64_t round;
};

// Zeroed, it is empty.
struct public_credit {
    uint32_t guest_count, exclusion_count;
    struct public_contributor *guests;  // in the order of their first mention
    uint32_t *by_id;                    // their indices, ascending by id
    struct public_exclusion *exclusions;
    // A proof can overturn a unit of any age, so every share is kept.
    struct public_share {
        uint64_t tokens, round;
        uint32_t guest, unit;
    } * shares;
    size_t share_count;
    bool lacks_memory;  // the table is incomplete
};

struct public_credits public_credit_listener(struct public_credit *credit);
// The guests that have credit, the largest first. The caller frees the list; NULL: no memory.
const struct public_contributor **public_credit_ranking(const struct public_credit *credit, uint32_t *count);
void public_credit_free(struct public_credit *credit);

#endif
