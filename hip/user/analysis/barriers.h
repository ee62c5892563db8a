// Proofs that barriers and shuffles hold where threads run together. Vectorised lanes run the blocks in one fixed order
// (lanes.c), so a barrier holds only the lanes that are in its block. That is right if all other lanes have nothing
// left to do but return. A GPU chooses its own order.
#ifndef HIP_USER_ANALYSIS_BARRIERS_H
#define HIP_USER_ANALYSIS_BARRIERS_H

#include "hip/user/analysis/uniformity.h"

// After uniformity_find. False: some lanes may pass a barrier while others still have work in front of it.
bool barriers_hold(struct flow *f);

enum kernel_warps {        // the numbers are those of MYCEL_WARPS in device/runtime.inc
    KERNEL_WARPS_APART,    // threads may wait for each other in different places
    KERNEL_WARPS_THINNED,  // at each shuffle are all threads of the warp but those that never wait again
    KERNEL_WARPS_WHOLE,    // .. all 32
};

// Zeros promise nothing.
struct kernel_convergence {
    enum kernel_warps warps;
    uint32_t wave_most;  // threads of the widest wave in which barriers hold, whatever its order: 0, 32 or 64
};

// `module`: as the vectoriser takes it (lanes.h). `threads`: of a block. Pure; any thread.
struct kernel_convergence kernel_convergence_find(struct slice module, uint32_t threads);

#endif
