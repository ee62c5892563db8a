// Blobs: a holder's bytes of an array at a checkpoint, which travel as BLOCK messages with digests. Pure; any thread.
#ifndef HIP_ARRAYS_COMMON_BLOBS_H
#define HIP_ARRAYS_COMMON_BLOBS_H

#include "hip/arrays/common/messages.h"

uint64_t array_blob_blocks(uint64_t size);
uint64_t array_block_digest(const struct array_message *block);
// Is it this block of a blob of that size, and undamaged?
bool array_block_is(const struct array_message *block, uint64_t blob, uint64_t size, uint64_t index);
bool array_blobs_include(struct slice blobs, uint64_t blob);  // of a RETAIN

#endif
