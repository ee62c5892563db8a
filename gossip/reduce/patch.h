// Patches: how an array differs from an earlier one that members already have. A launch over an array that is kept
// (client/kernel_step.h) sends one in place of the array. It lies here since libmycel applies them, too. Pure; any
// thread.
//
//   patch   any number of: u64 offset | u32 size | so many bytes. Later ones win
#ifndef GOSSIP_REDUCE_PATCH_H
#define GOSSIP_REDUCE_PATCH_H

#include "gossip/reduce/tiles.h"

enum { PATCH_MOST = 1 << 20 };  // bytes

// Appends the granules that have changed. The writer may overflow.
void patch_write(struct writer *w, const struct tiled_array *a);
void patch_copy_changed(uint8_t *to, const struct tiled_array *a);  // the same granules, to their places in `to`
// Finds the bytes from `begin` to `end` that an untrusted patch touches. False: it is invalid for an array so long.
bool patch_find_span(struct slice patch, uint64_t length, uint64_t *begin, uint64_t *end);
void patch_apply(struct slice patch, uint8_t *to);  // a valid one

#endif
