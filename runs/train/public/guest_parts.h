// Internals of a guest, for this folder's files only. guest.c has the design, the work and the stored record, and
// guest_talk.c the messages.
#ifndef RUNS_TRAIN_PUBLIC_GUEST_PARTS_H
#define RUNS_TRAIN_PUBLIC_GUEST_PARTS_H

#include "runs/train/public/guest.h"

enum { GUEST_RESULTS_MAX = 2, GUEST_MANIFESTS = PUBLIC_KEPT_ROUNDS + 1 };

// A sealed result that some stewards may still lack. The sets are of the stewards' indices.
struct guest_result {
    struct public_opening opening;
    struct public_seal seal;
    uint32_t seal_sent, seal_taken, opening_sent, opening_taken;
};

struct guest_manifest {
    bool is_known;
    struct public_manifest manifest;
};

// All that belongs to one run.
struct guest_run {
    struct core_hash id;  // zero: none
    bool has_spec, has_round;
    struct public_spec spec;
    uint64_t round;  // the latest that enough stewards have announced, with ..
    struct core_hash head_hash;
    struct guest_manifest manifests[GUEST_MANIFESTS];  // by round, as a ring
    uint64_t round_ms;                                 // when it learned of that round
    uint64_t train_ms, unit_ms;                        // when its latest unit began, and how long the last one took
    uint64_t pull_ms;
    uint32_t pulls;
    bool has_standing;  // `standing` holds for `round`
    enum public_standing standing;
    enum public_outcome outcome;
    uint64_t outcome_round, credit;

    struct public_request inputs, model, train;
    bool has_inputs, has_model;  // the latter since this start, of ..
    uint64_t model_round;        // .. this round; PUBLIC_NO_ROUND: it has never had one
    uint64_t fetched_round;      // of the MODEL in progress
    uint64_t dropped_rounds;     // 1 more than the round of the last DROP, ..
    uint64_t sealed_rounds;      // .. and of the last seal
    uint32_t unit, missed;
    uint32_t result_count;
    struct guest_result results[GUEST_RESULTS_MAX];  // the oldest first
    enum core_err err;
    char why[PUBLIC_WHY_SIZE];
};

struct guest {
    const struct core_key *key;
    char name[PUBLIC_NAME_SIZE];
    struct core_hash mesh, secret;
    struct public_stewards stewards;
    uint32_t linked, noticed;  // sets of the stewards that are linked, and that have sent a notice since
    struct message_guest_notice notices[PUBLIC_STEWARDS_MAX];
    bool is_resting;
    uint64_t serial, now_ms, wake_ms, ask_ms;
    bool is_idle;        // as in its GUEST_ASK
    uint64_t resend_ms;  // 0: nothing waits for an acknowledgement
    uint32_t resends;
    struct guest_run run;
};

// ---- guest.c ----
void guest_wake(struct guest *g, uint64_t at_ms);
void guest_enter_run(struct guest *g, const struct core_hash *run);
void guest_persist(const struct guest *g, struct outbox *out);
void guest_advance(struct guest *g, uint64_t now_ms, struct outbox *out);

// ---- guest_talk.c ----
const struct public_manifest *guest_manifest_at(const struct guest *g, uint64_t round);  // NULL: unknown
// Gets the latest round whose manifest is needed and missing: the head's, or one between its model and the head.
bool guest_lacks_manifest(const struct guest *g, uint64_t *round);
bool guest_is_open(const struct guest *g, uint64_t round);  // its seals are decided
// These hold if enough stewards say the same; otherwise there is no delay, and no mirror.
enum public_delay guest_delay(const struct guest *g);
struct core_hash guest_mirrors(const struct guest *g);
void guest_talk(struct guest *g, struct outbox *out);

#endif
