// A trainer's signed commit for one round: the hash of its update, its initial state and its loss. It is announced
// while the trainer hands over the shards, which it proves, and acknowledged once two peers hold each shard.
// A commit is binding for its round and attempt: after an empty cut has closed an attempt, the trainer may make another
// commit for the next one. Pure; any thread.
#ifndef RUNS_TRAIN_COMMIT_H
#define RUNS_TRAIN_COMMIT_H

#include "runs/train/run_spec.h"
#include "runs/train/work.h"
#include "runs/ledger/chain/evidence.h"

enum { COMMIT_LIMIT = EVIDENCE_STATEMENT_LIMIT };  // bytes; a cut has room for 64 of them
#define COMMIT_LOSS_MAX 1e9                        // limit that keeps means of losses finite

enum commit_phase { COMMIT_ANNOUNCED = 1, COMMIT_ACKNOWLEDGED = 2 };

struct commit {
    struct core_hash run;
    uint64_t round;
    uint32_t attempt;  // collecting attempt: 0, or that of the last empty cut + 1
    struct core_id trainer;
    uint32_t slot;
    uint64_t tokens;        // tokens of the round
    uint64_t weight;        // tokens a step
    uint32_t bandwidth;     // bandwidth class from the trainer's earlier transfers; 0: not measured yet
    uint64_t site;          // its present location, for the next plan
    int32_t at[TREE_AXES];  // as in run_member
    double loss;            // mean over the round, nats a token; within +-COMMIT_LOSS_MAX
    bool fresh;             // started without inner state
    // number of members that reach it only through a relay, for the next plan (from level 17 on)
    uint32_t apart;
    struct core_hash state_in, state_out;  // inner state before and after
    struct core_hash update_root;          // tensors_hash_update of the quantised update
    // hash_bytes of each shard; in a sparse round then the roots of the residuals before and after (residuals.h)
    uint32_t shard_count;
    struct core_hash shards[TREE_SHARD_MAX];
    enum commit_phase phase;
};

// In runs with audits (audit.h), `state_in` is the round's secret, and `state_out` depends on the trace, which only the
// unit's steps give: a trainer's commit has its hash, an auditor's the trace itself. An auditor's commit has no tokens
// and no shards: the shards' hashes are zero except for the first two bytes, which name the audited unit. Where
// audits cover the shards, the rest of the first hash is the digest that the auditor computed.
struct audit_unit {
    uint32_t slot;
    uint32_t late;  // 0: of the last round, 1: of the one before that ..
};

static inline bool audit_units_equal(const struct audit_unit *a, const struct audit_unit *b)
{
    return a->slot == b->slot && a->late == b->late;
}

static inline bool commit_is_audit(const struct commit *c)
{
    return c->tokens == 0;
}
// Number of steps that the trainer took.
static inline uint32_t commit_steps(const struct commit *c)
{
    return c->weight ? (uint32_t)(c->tokens / c->weight) : 0;
}
// The update's weight in the sum.
uint64_t commit_sum_weight(const struct run_spec *spec, const struct commit *c);
void commit_audits(struct commit *c, const struct audit_unit *unit);   // makes the commit an audit
bool commit_audited(const struct commit *c, struct audit_unit *unit);  // false: it isn't a valid audit

// The `shard_count` of a commit for so many shards.
static inline uint32_t commit_hash_count(uint32_t shards, bool sparse)
{
    return sparse ? shards + 2 : shards;
}
const struct core_hash *commit_residual_before(const struct commit *c);  // of a sparse round; zero: none
const struct core_hash *commit_residual_after(const struct commit *c);
// The *digest* of a unit: one hash of all its `shards`, whose first two bytes are zero. An audit has the audited
// unit's.
struct core_hash commit_digest(const struct commit *c);
struct core_hash commit_digest_of(const struct core_hash *shards, uint32_t count);
void commit_put_digest(struct commit *audit, const struct core_hash *digest);

// In runs where each trainer has its own text (run_spec.h), no inner state is kept, and the fields of the two states
// hold claims about the text.
struct commit_text {
    struct core_hash root;  // a commitment to the tokens that doesn't reveal them (shared_store.h)
    uint64_t tokens;        // tokens for training
    uint64_t measured;      // round after which the trainer last reported the loss of its own held-out text:
    uint32_t windows;       // number of windows, 0 for never,
    double loss;            // and the sum of their losses, each within +-COMMIT_LOSS_MAX
};
void commit_text_put(struct commit *c, const struct commit_text *text);
// False: these can't be valid claims.
bool commit_text_get(const struct commit *c, struct commit_text *text);

// Signs with the trainer's key and writes the canonical bytes.
void commit_encode(struct writer *w, const struct commit *c, const struct core_key *trainer);
// Checks form and signature. UNKNOWN_VERSION, TRUNCATED, MALFORMED, BAD_SIGNATURE.
CORE_MUST_USE enum core_err commit_decode(struct slice bytes, struct commit *c);
// The same without checking the signature, for bytes that were checked before.
CORE_MUST_USE enum core_err commit_read(struct slice bytes, struct commit *c);
// Are they equal except for the phase?
bool commit_same_work(const struct commit *a, const struct commit *b);
// Do two commits of one trainer for the same round and attempt differ in more than the phase? With both signatures that
// proves a lie.
bool commits_conflict(const struct commit *a, const struct commit *b);
// Checks such a pair as evidence (runs/ledger/chain/evidence.h): decodes both, which must contradict each other.
enum core_err commits_prove(struct evidence *e);

#endif
