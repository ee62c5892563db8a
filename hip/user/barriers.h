// Proof that barriers hold in vectorised code. Lanes run the blocks in one fixed order (lanes.c), so a barrier holds
// only the lanes that are in its block. That is right if all other lanes have nothing left to do but return.
#ifndef HIP_USER_BARRIERS_H
#define HIP_USER_BARRIERS_H

#include "hip/user/uniformity.h"

// After uniformity_find. False: some lanes may pass a barrier while others still have work in front of it.
bool barriers_hold(struct flow *f);

#endif
