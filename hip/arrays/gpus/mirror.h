// Map of the places that have the current bytes of an array: this process's memory, and each GPU. Pure, but for
// memory; one thread.
//
// Invariants
//   1. The segments cover the array in ascending order, and neighbours have different places.
#ifndef HIP_ARRAYS_GPUS_MIRROR_H
#define HIP_ARRAYS_GPUS_MIRROR_H

#include "hip/user/formats/reach.h"

// A set of places, with a bit for each. 64 GPUs and the home need more than 64 bits.
typedef unsigned __int128 place_set;
#define PLACES_ALL (~(place_set)0)

static inline place_set place_bit(uint32_t place)
{
    return (place_set)1 << place;
}

// The lowest place of a set that isn't empty.
uint32_t place_first(place_set places);

struct mirror_segment {
    uint64_t end;
    place_set places;  // 0: the bytes are lost
};

struct mirror {
    struct mirror_segment *of;
    uint32_t count, room;
};

bool mirror_open(struct mirror *m, uint64_t size, place_set places);  // false: no memory
void mirror_close(struct mirror *m);
// The rest of the segment at the beginning of `range`, as far as it lies within that.
struct mirror_segment mirror_first(const struct mirror *m, struct kernel_range range);
// Within the range, only the places in `kept` stay, and `added` join them. False: no memory, and nothing has changed;
// that can't happen for the whole array.
bool mirror_change(struct mirror *m, struct kernel_range range, place_set kept, place_set added);

#endif
