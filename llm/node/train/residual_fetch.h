// Transfer of another trainer's residual into the store, while a device repeats the steps of its unit.
//
//   loop: residual_fetch_begin -> device: the steps, residual_fetch_digest -> loop: residual_fetch_end
#ifndef LLM_NODE_TRAIN_RESIDUAL_FETCH_H
#define LLM_NODE_TRAIN_RESIDUAL_FETCH_H

#include <stdatomic.h>

#include "llm/node/train/update_shards.h"

struct residual_fetch {
    const struct work_parts *parts;
    const struct run_spec *spec;
    const struct work_train *work;
    uint64_t until_us;  // 0: nothing is fetched
    _Atomic bool is_running;
};

// The arguments outlive the fetch.
void residual_fetch_begin(struct residual_fetch *f, const struct work_parts *p, const struct run_spec *spec,
                          const struct work_train *work);
// Waits for the transfer within the work's patience; then as update_shards_digest. INTERRUPTED.
CORE_MUST_USE enum core_err residual_fetch_digest(const struct residual_fetch *f, const int8_t *update,
                                                  const _Atomic bool *cancelled, struct core_hash *digest);
// Removes what it has fetched. A zeroed fetch is fine.
void residual_fetch_end(struct residual_fetch *f);

#endif
