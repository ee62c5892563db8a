// Choice between vector code and a scalar loop over the lanes (lanes_scalar.h), by their estimated costs. It is made
// for regions: a loop, or a block with those behind it that only it leads to. Vector code costs the same for any number
// of lanes, so a region may get both, and counts its lanes when it runs. Or it gets a guard, which gives vector code
// only whole units within one row of a flat index. That code then needs neither masks nor gathers. A loop of unequal
// lengths counts its lanes before each iteration, so that a few long threads don't keep a whole vector busy.
#ifndef HIP_USER_VECTORISER_LANES_REGIONS_H
#define HIP_USER_VECTORISER_LANES_REGIONS_H

#include "hip/user/vectoriser/lanes_bounds.h"

void lanes_find_regions(struct lanes_code *c);  // after lanes_find_trends; sets the fields of the blocks

#endif
