// Chunks of an array on a mesh, and the differences that a holder has made in one. Chunks count back from the array's
// guard page, so that each is whole pages on every holder. Pure; any thread.
//
//   diff   for each line of 64 bytes that has changed, in ascending order: u32 line | u64 a bit for each changed byte |
//          the 64 bytes
#ifndef ARRAYS_CHUNKS_H
#define ARRAYS_CHUNKS_H

#include "core/bytes.h"

enum {
    ARRAY_CHUNK_SHIFT_LEAST = 14,
    ARRAY_CHUNK_SHIFT_MOST = 27,
    ARRAY_CHUNKS_MAX = 4096,  // a process has at most 65,530 mappings
};

struct array_chunks {
    uint64_t size, lead;  // the latter: bytes of the first chunk in front of the array
    uint32_t shift, count;
};

struct array_range {
    uint64_t begin, end;
};

// Chunks of at least 2^`shift` bytes. False: the array is too large.
bool array_chunks_cut(struct array_chunks *c, uint64_t size, uint64_t padded, uint32_t shift);
struct array_range array_chunks_range(const struct array_chunks *c, uint32_t first, uint32_t count);  // of the array
uint32_t array_chunk_at(const struct array_chunks *c, uint64_t offset);
struct slice array_unless_zeros(const uint8_t *bytes, size_t size);  // empty if all are

size_t array_diff_most(size_t size);
size_t array_diff_find(uint8_t *diff, const uint8_t *now, const uint8_t *before, size_t size);  // returns its bytes
bool array_diff_is_valid(struct slice diff, size_t size);
// These take valid ones.
struct array_range array_diff_span(struct slice diff, size_t size);  // from its first line to its last
void array_diff_apply(struct slice diff, uint8_t *bytes);
bool array_diffs_clash(struct slice a, struct slice b, uint64_t *offset);  // they give a byte different values

#endif
