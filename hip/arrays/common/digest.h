// Digests of arrays' bytes, by which two runs of the same operations are compared. A digest is a sum over the words of
// an array, so its bytes may come in any pieces, and from any number of holders. It finds faults and races; only with a
// secret key does it resist a forger. Pure; any thread.
//
// Devices differ in the sign and the payload of the NaNs that they make, so these count as one value.
#ifndef HIP_ARRAYS_COMMON_DIGEST_H
#define HIP_ARRAYS_COMMON_DIGEST_H

#include "hip/arrays/common/spans.h"

// `bytes` are those of the range, whose offsets count from the array's first byte. Zeros add nothing.
uint64_t array_digest(const uint8_t *bytes, struct kernel_range r, uint64_t key);
// The same for the next `size` bytes of a walk, which `packed` has.
uint64_t array_digest_packed(const uint8_t *packed, struct span_walk w, uint64_t size, uint64_t key);

#endif
