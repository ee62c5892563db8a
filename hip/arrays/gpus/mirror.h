// Map of the places that have the current bytes of an array: this process's memory, and each GPU. Pure, but for
// memory; one thread.
//
// Invariants
//   1. The segments cover the array in ascending order, and neighbours have different places.
#ifndef HIP_ARRAYS_GPUS_MIRROR_H
#define HIP_ARRAYS_GPUS_MIRROR_H

#include "hip/user/formats/reach.h"

struct mirror_segment {
    uint64_t end;
    uint32_t places;  // a mask; 0: the bytes are lost
};

struct mirror {
    struct mirror_segment *of;
    uint32_t count, room;
};

bool mirror_open(struct mirror *m, uint64_t size, uint32_t places);  // false: no memory
void mirror_close(struct mirror *m);
// The rest of the segment at the beginning of `range`, as far as it lies within that.
struct mirror_segment mirror_first(const struct mirror *m, struct kernel_range range);
// Within the range, only the places in `kept` stay, and `added` join them. False: no memory, and nothing has changed;
// that can't happen for the whole array.
bool mirror_change(struct mirror *m, struct kernel_range range, uint32_t kept, uint32_t added);

#endif
