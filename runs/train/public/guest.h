// A guest of a public mesh: it follows the run in progress, trains one unit a round, seals the result and opens it. It
// talks to stewards only, and believes what more than a third of them say alike. guest.c has the design. Pure; one
// thread.
//
// Effects: EFFECT_SEND to a linked steward; EFFECT_WORK (public_work.h: INPUTS, MODEL, TRAIN, DROP); EFFECT_PERSIST,
// whose payload replaces the last one, and comes back in guest_options.stored. A failed PERSIST may be ignored.
#ifndef RUNS_TRAIN_PUBLIC_GUEST_H
#define RUNS_TRAIN_PUBLIC_GUEST_H

#include "runs/train/public/public_state.h"
#include "runs/train/public/public_work.h"

struct guest;

struct guest_options {
    const struct core_key *key;  // outlives the guest
    const char *name;            // copied; it becomes public
    struct core_hash mesh;
    struct public_stewards stewards;
    struct core_hash secret;  // random at each start: its draws follow from it
    struct slice stored;      // the last PERSIST; may be empty
};

CORE_MUST_USE enum core_err guest_open(struct guest **out, const struct guest_options *options);
void guest_close(struct guest *g);  // accepts NULL

// The mesh's stewards have changed. Links to those that stay are kept.
void guest_set_stewards(struct guest *g, const struct public_stewards *stewards);
void guest_link_changed(struct guest *g, const struct core_id *steward, bool is_up, uint64_t now_ms,
                        struct outbox *out);
// A GUEST_NOTICE or a GUEST_TEXT. MALFORMED, UNKNOWN_TYPE.
CORE_MUST_USE enum core_err guest_message(struct guest *g, const struct core_id *from, const struct message *m,
                                          uint64_t now_ms, struct outbox *out);
void guest_work_done(struct guest *g, const struct public_work_result *result, uint64_t now_ms, struct outbox *out);
// A resting guest requests no work, and still opens what it has sealed.
void guest_set_resting(struct guest *g, bool is_resting, uint64_t now_ms, struct outbox *out);
void guest_tick(struct guest *g, uint64_t now_ms, struct outbox *out);
uint64_t guest_next_ms(const struct guest *g);

enum guest_activity {
    GUEST_SEEKS_STEWARDS,  // too few are linked
    GUEST_WAITS_FOR_RUN,
    GUEST_FETCHES_INPUTS,
    GUEST_FETCHES_MODEL,
    GUEST_TRAINS,
    GUEST_HAS_SEALED,
    GUEST_WAITS_FOR_ROUND,  // it has opened its result, or came too late for this round
    GUEST_RESTS,
    GUEST_IS_EXCLUDED,
    GUEST_RUN_HAS_ENDED,
};

// The pointers are valid until the next event.
struct guest_status {
    enum guest_activity activity;
    enum public_delay delay;
    struct core_hash mirrors;  // as in a GUEST_NOTICE
    uint32_t linked;           // stewards
    struct core_hash run;
    const struct public_spec *spec;      // NULL: no run is known
    const struct public_manifest *head;  // NULL: not known yet
    enum public_standing standing;
    enum public_outcome outcome;  // of its result of `outcome_round`
    uint64_t outcome_round, credit;
    uint32_t missed;    // rounds in a row whose seals were decided before its unit was done
    enum core_err err;  // of the last work that keeps failing, with ..
    const char *why;    // .. its details
};
struct guest_status guest_status(const struct guest *g);
// The head and the manifests before it that the guest has, for public_route.h.
struct public_history guest_history(struct guest *g);

#endif
