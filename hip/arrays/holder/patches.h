// Patches: the changes that a holder has made in bytes of another one. They count in granules, the size of an array's
// smallest number, so that two patches never tear one. Pure; any thread.
//
//   patch   any number of: number of unchanged granules | number of changed ones | their values | their old values
//
// The old values are optional. They show a race: the owner then has neither the old nor the new value.
#ifndef HIP_ARRAYS_HOLDER_PATCHES_H
#define HIP_ARRAYS_HOLDER_PATCHES_H

#include "hip/arrays/common/messages.h"

// Bytes that a patch covers at most. It then has at most ARRAY_BLOCK.
enum { ARRAY_PATCHED_MAX = ARRAY_BLOCK / 3 / 8 * 8 };

struct array_patch_form {
    uint32_t size, granule;  // the former is a multiple of the latter, which is 1 to 8
    bool has_old;
};

// Writes nothing if no byte has changed.
void array_patch_write(struct writer *w, struct array_patch_form form, const uint8_t *now, const uint8_t *before);

enum array_patch_end { PATCH_APPLIED, PATCH_IS_INVALID, PATCH_CLASHES };
// The patch is untrusted. `clash` gets the offset of a race within `bytes`.
enum array_patch_end array_patch_apply(struct slice patch, struct array_patch_form form, uint8_t *bytes,
                                       uint64_t *clash);

#endif
