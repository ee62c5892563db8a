#include "node/job/mount/fence.h"

#include <sys/param.h>

#define LAUNCH_EPOCHS ((UINT64_C(1) << 40) - 1)

bool folder_epoch_count(struct folder_epoch *e, enum folder_fence fence, uint32_t local_rank)
{
    if (fence == FENCE_LAUNCH) {  // The hosts of a failed launch have counted differently, so all skip ahead.
        *e = (struct folder_epoch){.number = (e->number | LAUNCH_EPOCHS) + 1,
                                   .ranks = MIN(local_rank, FOLDER_RANKS_MAX)};
        for (uint32_t i = 0; i < e->ranks; i++) e->entered[i] = e->number;
        return true;
    }
    if (fence != FENCE_ALL_RANKS || local_rank >= e->ranks) {
        e->is_informed = true;
        return false;
    }
    uint64_t least = ++e->entered[local_rank];
    for (uint32_t i = 0; i < e->ranks; i++) least = MIN(least, e->entered[i]);
    if (least == e->number) return false;
    e->number = least;
    e->is_informed = false;
    return true;
}
