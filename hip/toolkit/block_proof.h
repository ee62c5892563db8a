// Proof that no block of a launch accesses what another one stores, by the kernel's reach (hip/user/formats/reach.h)
// and the launch's numbers. It covers grids with rows, grid-stride loops, and scratch memory whose size is an argument.
// Each function is called with the lock of host.h.
//
// The grid is halved again and again, and each box's halves are compared. That takes two evaluations of the reach for
// each block. So the last verdict is kept, and a kernel's proofs get a second and a tenth of the time since its first.
#ifndef HIP_TOOLKIT_BLOCK_PROOF_H
#define HIP_TOOLKIT_BLOCK_PROOF_H

#include "hip/arrays/common/operation.h"

// It lasts from launch to launch, and begins as zeros.
struct block_proof {
    struct core_hash key;  // of the last launch that had one
    bool holds;
    uint64_t first_ns, spent_ns;
};

// For the first `call->count` parameters of `code`, and the call's grid. False also if there is no time for it.
bool block_proof_holds(struct block_proof *p, const struct mycel_code *code, const struct mycel_call *call);

#endif
