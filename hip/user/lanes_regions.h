// Choice between vector code and a scalar loop over the lanes (lanes_scalar.h), by their estimated costs. It is made
// for regions: a loop, or a block with those behind it that only it leads to. Vector code costs the same for any number
// of lanes, so a region may get both, and counts its lanes when it runs.
#ifndef HIP_USER_LANES_REGIONS_H
#define HIP_USER_LANES_REGIONS_H

#include "hip/user/lanes_bounds.h"

void lanes_find_regions(struct lanes_code *c);  // after lanes_find_trends; sets the fields of the blocks

// Whether the addresses of an access in a region's first block are known before it runs, and have their stride
// wherever they lie in an array of the image.
bool lanes_is_foreseeable(const struct lanes_code *c, const struct flow_block *head, const struct lanes_span *s);

#endif
