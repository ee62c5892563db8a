// Record of a run's last closed rounds: how each one's sums are applied, and which of them this peer holds. Peers that
// catch up (catch_up.h) get these sums from here. Pure; the run owns it.
//
// A peer keeps the sums of one closed round, and more only under a lease:
//
//   no lease --RUN_RETAIN(round, state)--> lease --RUN_RETAIN--> renewed, for that round
//       ^                                    |
//       '---- LEASE_MS without a renewal ----'
//
// A lease keeps the sums from its round on, and with `state` also that round's parameters and momentum. Its holder is
// told of each new manifest. DATA_PULL of a BLOB_RESULT is answered by DATA with that shard of the round's last sum, or
// by a DATA_ACK without `have`. A sparse round's updates are far smaller than their sum, so they are kept, too.
// DATA_PULL of a BLOB_PART is answered by that shard of each of them, without its proof.
//
// Invariants
//   1. Nothing is kept for a round that is more than CLOSED_ROUNDS before the head, whatever others request.
//   2. A peer has one lease at most, and a lease keeps one state at most.
#ifndef RUNS_TRAIN_CLOSED_ROUNDS_H
#define RUNS_TRAIN_CLOSED_ROUNDS_H

#include "core/effect.h"
#include "runs/train/work.h"

enum {
    // A state has at most 11 times the bytes of a round's sums. So a line that carries the sums of one round in a round
    // is 11 rounds behind at most after the download.
    CLOSED_ROUNDS = 32,
    LEASE_MS = 15000,
};

struct closed_round {
    struct blob_key top;   // the key of its result's shard 0
    uint64_t set, weight;  // the slots that were summed, and their total weight
    uint32_t shards;       // 0: the entry is unused
    uint32_t bits;
    uint32_t held;  // set of the shards that this peer has

    bool has_updates;                       // it is sparse, and one sum of its updates gives its result; then:
    uint32_t collecting;                    // the attempt in their keys
    uint8_t weights[RUN_MEMBERS_MAX];       // by slot
    uint64_t held_updates[TREE_SHARD_MAX];  // by shard: set of the slots whose update this peer has
};

struct lease {
    struct core_id peer;
    uint64_t round;
    uint64_t until_ms;  // 0: the entry is unused
    bool state;
};

struct closed_rounds {
    struct closed_round rounds[CLOSED_ROUNDS];  // by round % CLOSED_ROUNDS
    struct lease leases[RUN_MEMBERS_MAX];
};

struct run;

// Records the round that the head has just closed, and drops what is no longer needed.
void closed_rounds_add(struct run *r, struct outbox *out);
// NULL: the round is open, or too old.
struct closed_round *closed_rounds_find(struct run *r, uint64_t round);
struct blob_key closed_round_update_key(const struct closed_round *closed, uint32_t slot, uint32_t shard);
// Requests WORK_DROP for all that neither a lease nor this peer needs.
void closed_rounds_drop(struct run *r, struct outbox *out);
void closed_rounds_lease(struct run *r, const struct core_id *from, const struct message_run_retain *m);
void closed_rounds_expire(struct run *r, struct outbox *out);
// Answers a request for a BLOB_RESULT or a BLOB_PART.
void closed_rounds_serve(struct run *r, const struct core_id *to, const struct blob_key *key, struct outbox *out);

#endif
