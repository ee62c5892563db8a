// Cache of passed trials (trial.h), so that a program needn't repeat the same search in each run. For each image and
// size of blocks, the cache of kernels (hip/user/formats/cache.h) has the last first launch in which nothing was found.
//
// An entry has only a sample of the arrays, so one with harmless data could vouch for a launch with a race. A kernel
// that has had a race is therefore *barred*, and gets no entry any more. The engine's thread.
#ifndef HIP_ARRAYS_CORES_TRIAL_CACHE_H
#define HIP_ARRAYS_CORES_TRIAL_CACHE_H

#include "hip/arrays/common/operation.h"

struct trial_entry {
    struct core_hash kernel;  // its traced image and block
    struct core_hash launch;  // its grid and numbers, and each array's size and a sample of its bytes
};

bool trial_cache_describe(const struct array_operation *op, struct trial_entry *entry);  // false: it isn't cached
bool trial_cache_has(const struct trial_entry *entry);
void trial_cache_add(const struct trial_entry *entry);  // unless its kernel is barred
void trial_cache_bar(const struct trial_entry *entry);

#endif
