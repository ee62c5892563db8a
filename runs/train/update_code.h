// Code of an update on the wire: its shards, and in a sparse round its residual. Trainers, auditors and readers of a
// record all make them here.
//
// A sparse update is the quantised change plus the trainer's last residual, in the code of gossip/reduce/sparse.h. The
// new *residual* is what that code leaves unsent. As an object of the store it has one part:
//
//   an i8 for each element, an i8 for each tensor's exponent, the run's id, the round as u64
//
// The built-in trainer adds its residual after the steps and after `update_root`, so that these replay without it. Its
// steps may then repeat a change that is still unsent. That does no harm to a transformer, but diverges where one round
// nearly solves the problem, as a script's may. So a program starts from the parameters with its own residual applied.
// Pure; any thread.
#ifndef RUNS_TRAIN_UPDATE_CODE_H
#define RUNS_TRAIN_UPDATE_CODE_H

#include "runs/train/commit.h"

// The first elements of an update, which a sparse round sends exactly.
uint64_t update_exact_elements(const struct run_spec *spec);
// A shard of an update or of a sum: its prefix (trainer.h), and then the vector's `count` elements from `first` on.
struct shard_span {
    uint64_t prefix, first, count;
    uint64_t elements, exact;  // both with the prefix
};
struct shard_span update_shard_span(const struct run_spec *spec, uint32_t shards, uint32_t shard);
uint64_t update_shard_bytes(const struct run_spec *spec, const struct work_train *work, uint32_t shard);
uint64_t update_residual_bytes(const struct run_spec *spec);
// Are these untrusted bytes the residual with that root?
bool update_residual_matches(const struct run_spec *spec, struct slice bytes, const struct core_hash *root);
// Applies a program's residual to the state that its unit starts from (program_update.h).
void update_anticipate(const struct run_spec *spec, const int8_t *residual, float *state);

struct update_code {
    const int8_t *update;
    const int8_t *before;                     // the residual that work->residual names; NULL: none
    int8_t *after;                            // room for the new residual; NULL: it isn't wanted
    uint8_t *shards[TREE_SHARD_MAX];          // room for each shard; NULL: it isn't wanted
    struct core_hash hashes[TREE_SHARD_MAX];  // the result, as a commit's `shards`, ..
    struct core_hash digest;                  // .. and as commit_digest
};
// NO_MEMORY.
CORE_MUST_USE enum core_err update_encode(const struct run_spec *spec, const struct work_train *work,
                                          struct update_code *code);
// Sets the fields that update_encode reads, for a committed update of the round that `m` opened. False: the commit has
// too few hashes for that round.
bool update_work_of(const struct manifest *m, const struct commit *c, struct work_train *work);

// A replay's verdict on a unit's shards. Runs with older rules have none.
enum shards_verdict { SHARDS_NO_VERDICT, SHARDS_EQUAL, SHARDS_DIFFER, SHARDS_LACK_RESIDUAL };
// A zero digest stands for a missing residual.
enum shards_verdict update_compare(const struct commit *c, const struct core_hash *digest);
const char *shards_verdict_name(enum shards_verdict verdict);  // for JSON; NULL: none

#endif
