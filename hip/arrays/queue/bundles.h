// Lookup of a queue's bundles in the cache on disk (hip/user/formats/cache.h), so that a warm start needs no process.
// Only a miss starts the compiler driver. Any thread.
//
// The key covers all that the driver would be told. The entry is the driver's list of the files that it has used
// (hip/user/formats/dependencies.h), followed by the bundle. Without a list, nothing is stored. Nor is a bundle with
// interim images.
#ifndef HIP_ARRAYS_QUEUE_BUNDLES_H
#define HIP_ARRAYS_QUEUE_BUNDLES_H

#include "hip/arrays/queue/queue.h"

CORE_MUST_USE int queue_open_bundle(struct mycel_queue *q, const struct mycel_kernel *k,
                                    const struct mycel_shape *shape, struct mycel_code **out);

#endif
