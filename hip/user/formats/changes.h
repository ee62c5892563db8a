// Arrays that are written anywhere. Each part runs on the array as it was given, and returns what it changed; the
// caller merges these changes in any order. A granule is one number, or the size of a struct's smallest one. A tile is
// 64 granules.
//
//   changes   any number of: u8 argument | u32 tile | u64 a bit for each changed granule | those granules
//
//   1. A changed number or field comes whole, and padding never. So parts may write different fields of one struct.
//   2. NaN comes canonical, and one NaN for another is no change. So all devices return the same bytes, and a NaN that
//      was given keeps its bits.
//   3. Two parts that change one granule must give it the same bits.
//
// Pure; any thread.
#ifndef HIP_USER_FORMATS_CHANGES_H
#define HIP_USER_FORMATS_CHANGES_H

#include "gossip/reduce/tiles.h"
#include "hip/user/formats/buffers.h"
#include "hip/user/formats/records.h"

uint32_t kernel_array_granule(const struct kernel_argument *a);                  // bytes
uint64_t kernel_array_length(const struct kernel_launch *l, uint32_t argument);  // bytes of its result
uint64_t kernel_changes_most(const struct kernel_launch *l);                     // bytes of a part's
// Names the number at a byte of the array, such as "y[7]" or "points[7].x".
void kernel_array_place(const struct kernel_launch *l, const struct kernel_signature *s, uint32_t argument,
                        uint64_t offset, char text[2 * KERNEL_NAME_SIZE + 32]);

// Writes the changes among the bytes from `begin` to `end` of `array`, which it may change; these cut no number.
// `given`: NULL for zeros. The writer may overflow.
void kernel_changes_find(struct writer *w, const struct kernel_launch *l, const struct kernel_signature *s,
                         uint32_t argument, uint8_t *array, const uint8_t *given, uint64_t begin, uint64_t end);

// Its memory is shared with child processes, of which one at a time may add.
struct kernel_merge {
    const struct kernel_launch *launch;        // NULL: it is closed
    const struct kernel_signature *signature;  // for names and fields
    struct tiled_array arrays[KERNEL_PARAMETERS_MAX];
};

// `given`, by argument: the bytes of each inout. `l` and `s` must stay. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_merge_open(struct kernel_merge *m, const struct kernel_launch *l,
                                              const struct kernel_signature *s, void *const *given);
// Adds the untrusted changes of `count` blocks from `first` on. MALFORMED, or VERIFY_FAILED by rule 3, with `why`.
CORE_MUST_USE enum core_err kernel_merge_add(struct kernel_merge *m, struct slice changes, uint32_t first,
                                             uint32_t count, char why[KERNEL_WHY_SIZE]);
// The array after all parts; it lasts until the merge is closed.
struct slice kernel_merge_finish(struct kernel_merge *m, uint32_t argument);
void kernel_merge_close(struct kernel_merge *m);

#endif
