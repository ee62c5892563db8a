// Totals of a queued launch: the buffers of hip/user/formats/buffers.h, one behind the other, each filled up to a
// multiple of 8 bytes. Cores and holders merge them in any order, with the same bits. Pure; any thread.
#ifndef HIP_ARRAYS_COMMON_TOTALS_H
#define HIP_ARRAYS_COMMON_TOTALS_H

#include "hip/arrays/common/operation.h"

// Bytes in front of an argument's buffer; `l->count` gives those of all.
size_t array_totals_offset(const struct kernel_launch *l, uint32_t argument);
void array_totals_reset(const struct kernel_launch *l, uint8_t *totals);
// Adds one argument's untrusted buffer, or those of all arguments.
void array_total_merge(const struct kernel_launch *l, uint32_t argument, uint8_t *totals, const uint8_t *buffer);
void array_totals_merge(const struct kernel_launch *l, uint8_t *totals, const uint8_t *others);
void array_total_deliver(const struct kernel_argument *a, const uint8_t *buffer, uint8_t *to);  // its results
// Writes the results to the places that the operation names.
void array_totals_deliver(const struct array_operation *op, const struct kernel_launch *l, const uint8_t *totals);
// Merges one such result into an element of an array. `kind`: an enum mycel_value_kind.
void array_total_combine(uint8_t *element, uint64_t total, uint64_t kind, enum kernel_type type);
// Does so for a range of an operand's target, which `bytes` has.
void array_total_apply(const struct array_operation *op, const struct kernel_launch *l, uint32_t operand,
                       const uint8_t *totals, struct kernel_range range, uint8_t *bytes);
// Of the results, since devices may hold one exact sum in different words. `key` is that of array_digest.
uint64_t array_totals_digest(const struct kernel_launch *l, const uint8_t *totals, uint64_t key);

// ---- in messages, which have only the words that aren't neutral: number of a word | u16 count | the words ----
// Writes those from `*word` on that fit, and advances that. True: they were the last.
bool array_totals_pack(struct writer *w, struct slice totals, const uint8_t *neutral, uint64_t *word);
// Sets the words of an untrusted message; an empty `totals` becomes neutral first. False: it is invalid, or no memory.
bool array_totals_join(const struct kernel_launch *l, struct writer *totals, struct slice message);

#endif
