// Training state of a run at one round: parameters, outer momentum, and this peer's inner state for the next round. It
// never changes once it is complete, and has a reference count, so that workers can read it while the loop goes on.
//
// On disk, in the run's folder (byte tables at the top of snapshot.c):
//   params-ROUND-ATTEMPT   head, parameters, momentum: after ROUND closed rounds
//   inner-ROUND-HASH16     the initial inner state of round ROUND (llm/model/inner_state's blob)
//   update-ROUND           this peer's update of that round, int8, kept for verification by others
// Any thread.
#ifndef LLM_NODE_MODELS_SNAPSHOT_H
#define LLM_NODE_MODELS_SNAPSHOT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "core/hash.h"
#include "llm/model/answer/adapter.h"
#include "llm/model/inner_state.h"
#include "llm/model/tensors.h"
#include "node/home/home.h"

struct run_inner {
    _Atomic uint32_t references;
    struct core_hash hash;  // inner_state_hash
    struct inner_state state;
};

struct snapshot {
    _Atomic uint32_t references;
    uint64_t round, elements;
    uint32_t attempt;
    struct core_hash params_hash, outer_hash;
    bool has_inner;               // there is an inner state for it ..
    struct core_hash inner_hash;  // .. with this hash ..
    struct run_inner *inner;      // .. which is in memory, or NULL: not loaded
    float *params;
    float *momentum;  // NULL: the run has none, or it is only in the file
};

CORE_MUST_USE enum core_err run_inner_new(struct run_inner **out, const struct model_config *config);
struct run_inner *run_inner_hold(struct run_inner *inner);
void run_inner_release(struct run_inner *inner);

// Allocates zeroed vectors. NO_MEMORY.
CORE_MUST_USE enum core_err snapshot_new(struct snapshot **out, uint64_t elements, bool momentum);
struct snapshot *snapshot_hold(struct snapshot *s);
void snapshot_release(struct snapshot *s);
// Its parameters as an adapter for answers. The caller's reference belongs to the adapter from now on.
struct answer_adapter snapshot_adapter(struct snapshot *s, const struct adapter *form);

// Names relative to the home, at most RUN_FILE_NAME bytes.
void run_params_name(char out[RUN_FILE_NAME], const struct core_hash *run, uint64_t round, uint32_t attempt);
void run_inner_name(char out[RUN_FILE_NAME], const struct core_hash *run, uint64_t round, const struct core_hash *hash);
void run_residual_name(char out[RUN_FILE_NAME], const struct core_hash *run, uint64_t round,
                       const struct core_hash *root);
// The root in the name of a file of run_files_each. False: it is no residual.
bool run_residual_root(const char *name, const char *kind, struct core_hash *root);
void run_update_name(char out[RUN_FILE_NAME], const struct core_hash *run, uint64_t round);

// Durable when they return OK.
CORE_MUST_USE enum core_err snapshot_save(const struct home *h, const struct core_hash *run, const struct snapshot *s);
// The same in two steps: the disk writes the vectors while the caller computes their hashes. After OK of the first,
// call the second in any case.
CORE_MUST_USE enum core_err snapshot_save_begin(const struct home *h, const struct core_hash *run,
                                                const struct snapshot *s, struct home_making *m);
CORE_MUST_USE enum core_err snapshot_save_end(struct home_making *m, const struct snapshot *s);
CORE_MUST_USE enum core_err run_inner_save(const struct home *h, const struct core_hash *run, uint64_t round,
                                           const struct run_inner *inner);

// Reads only the head, which names the file's parameters. MALFORMED: the file isn't complete.
struct snapshot_head {
    uint64_t round, elements;
    uint32_t attempt;
    struct core_hash params_hash, outer_hash, inner_hash;
    bool has_inner, has_momentum;
};
CORE_MUST_USE enum core_err snapshot_peek(const struct home *h, const char *name, struct snapshot_head *head);
// Loads a file and checks all hashes; with `inner`, also its inner state, if there is one (has_inner is false if that
// is damaged or missing). VERIFY_FAILED: damaged parameters.
CORE_MUST_USE enum core_err snapshot_load(const struct home *h, const struct core_hash *run, const char *name,
                                          const struct model_config *config, bool inner, struct snapshot **out);

// Does a file of this kind hold a state (old_rounds.h, wrong_work.h)?
bool run_file_has_params(const char *kind);
// Calls `each` for every params-, inner-, update-, residual-, kept- and clean- file of the run's folder, with its
// round.
void run_files_each(const struct home *h, const struct core_hash *run,
                    void (*each)(void *context, const char *name, const char *kind, uint64_t round), void *context);

#endif
