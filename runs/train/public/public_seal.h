// A guest's seal and opening of a unit's result, and the stewards' lists of them. The seal binds the guest to a result
// without showing it or its unit, so nobody can copy it. Pure; any thread.
#ifndef RUNS_TRAIN_PUBLIC_PUBLIC_SEAL_H
#define RUNS_TRAIN_PUBLIC_PUBLIC_SEAL_H

#include "runs/train/public/public_manifest.h"

enum {
    PUBLIC_NAME_SIZE = 64,  // with the final NUL
    PUBLIC_SEAL_LIMIT = CORE_ID_SIZE + CORE_HASH_SIZE + PUBLIC_NAME_SIZE + CORE_SIG_SIZE,
    PUBLIC_OPENING_SIZE = CORE_ID_SIZE + 8 + CORE_HASH_SIZE + 1 + CORE_HASH_SIZE + 8,
    PUBLIC_TRIALS_MAX = 4096,                              // seals of guests on trial in one list
    PUBLIC_SEALS_MAX = PUBLIC_PLACES + PUBLIC_TRIALS_MAX,  // in one list
    PUBLIC_OPENINGS_MAX = PUBLIC_SEALS_MAX + PUBLIC_LATE_ROUNDS * PUBLIC_PLACES,
    PUBLIC_LIST_LIMIT = 3 << 20,  // bytes
};

struct public_seal {
    struct core_id guest;
    struct core_hash commitment;  // public_commitment
    char name[PUBLIC_NAME_SIZE];  // the guest's own choice, for display: letters, digits and "._-"
    struct core_sig signature;
    uint64_t block;  // in a list: the tag of the address block in which its steward saw the guest
};

struct public_opening {
    struct core_id guest;
    uint64_t round;
    struct core_hash salt;
    uint32_t unit;
    struct public_result result;
};

// An IPv4 /24 or an IPv6 /48, in any form that all stewards share. It never leaves a steward: lists have its tag.
struct public_block {
    uint8_t bytes[32];
};
uint64_t public_block_tag(const struct core_hash *block_key, const struct public_block *block);

struct core_hash public_commitment(const struct core_hash *run, const struct public_opening *opening);
// Signs a seal that has its commitment and name, and sets `guest`.
void public_seal_sign(struct public_seal *seal, const struct core_hash *run, uint64_t round,
                      const struct core_key *guest);
bool public_seal_is_signed(const struct public_seal *seal, const struct core_hash *run, uint64_t round);
// The readers fail for a malformed one. A seal travels without `block`.
void public_name_write(struct writer *w, const char name[PUBLIC_NAME_SIZE]);
void public_name_read(struct reader *r, char name[PUBLIC_NAME_SIZE]);
void public_seal_write(struct writer *w, const struct public_seal *seal);
void public_seal_read(struct reader *r, struct public_seal *seal);
void public_opening_write(struct writer *w, const struct public_opening *opening);
void public_opening_read(struct reader *r, struct public_opening *opening);
int public_opening_compare(const void *a, const void *b);  // by guest, then by round; for qsort

// A steward's list for one height: seals ascending by guest, or openings ascending by guest and round.
struct public_list {
    enum public_phase phase;  // SEALS or OPENINGS
    uint32_t count;
    struct public_seal *seals;        // malloc'd, or NULL
    struct public_opening *openings;  // the same
};
void public_list_encode(struct writer *w, const struct public_list *list);
// Checks the form, and no signature. UNKNOWN_VERSION, TRUNCATED, MALFORMED, NO_MEMORY. Free the list in any case.
CORE_MUST_USE enum core_err public_list_decode(struct slice bytes, enum public_phase phase, struct public_list *list);
void public_list_free(struct public_list *list);
// Are all its seals signed? Those that `known` has, too, aren't checked again; it may be NULL.
bool public_list_is_signed(const struct public_list *list, const struct public_list *known, const struct core_hash *run,
                           uint64_t round);

#endif
