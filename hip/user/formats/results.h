// Results of a launch. The totals of some blocks are an aggregate (gossip/reduce/aggregate.h), so `aggregate_add`
// merges them in any order. Its fields, all with the argument's name:
//
//   sum, min, max  a list of N integers with that operation; sums wrap as their type does at the end
//   fsum           a list of N floats, summed, and a list of 3 N flags, by their maximum
//   hits           their count, summed, and bottom:N
//
// Pure; any thread.
#ifndef HIP_USER_FORMATS_RESULTS_H
#define HIP_USER_FORMATS_RESULTS_H

#include <stdio.h>

#include "hip/user/formats/buffers.h"

// Writes the totals in `buffers` (by argument; untrusted) as an aggregate of `parts` parts from `part` on, to memory
// that the caller frees. Its field without a name marks an object. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_totals_write(const struct kernel_launch *l, void *const *buffers, uint32_t part,
                                                uint32_t parts, struct slice *bytes);

struct kernel_result {
    uint64_t *values;  // `count` integers, extended to 64 bits, or the bits of doubles
    uint32_t count;
    uint64_t hits;     // all of them; `values` has the smallest
    struct slice out;  // the caller's: after kernel_out_finish or kernel_merge_finish
    const char *file;  // the caller's: where `out` was saved, or NULL
};

struct kernel_results {
    struct kernel_result of[KERNEL_PARAMETERS_MAX];  // by argument
};

// Reads the totals of untrusted bytes, also while parts are missing. MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err kernel_results_read(struct kernel_results *r, const struct kernel_launch *l,
                                                struct slice bytes);
void kernel_results_free(struct kernel_results *r);
enum { KERNEL_RESULT_HEAD = KERNEL_NAME_SIZE + 24 };
// The bytes that are hashed in front of a result's `size` bytes: text name | u8 kind | u8 type | u64 hits | u64 size.
struct slice kernel_result_head(const struct kernel_argument *a, uint64_t hits, uint64_t size,
                                uint8_t head[KERNEL_RESULT_HEAD]);
// Of all results, with `out`: their names, kinds, types and values.
struct core_hash kernel_results_hash(const struct kernel_results *r, const struct kernel_launch *l);

// "count = 50847534", joined by `between`, with at most `most` values of each.
void kernel_results_text(FILE *to, const struct kernel_results *r, const struct kernel_launch *l, uint32_t most,
                         const char *between);
// {"count":[50847534],"found":{"count":2,"values":[7,9]},"picture":{"type":"u8","shape":[9,3],"file":"picture.npy"}}
void kernel_results_json(FILE *to, const struct kernel_results *r, const struct kernel_launch *l);

// Writes the header that makes an `out` or array of a bound launch a .npy file. `description`: its record type; NULL:
// that of its parameter's struct. The caller frees it. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_out_head(const struct kernel_launch *l, const struct kernel_signature *s,
                                            uint32_t argument, const char *description, struct slice *head);
bool kernel_out_is_head(struct slice file);  // whether the former wrote its beginning, and not NumPy

#endif
