#include "hip/user/analysis/budget.h"

#include "hip/user/ir/ir.h"

// In instructions. An access becomes a check of bounds, masks, and a gather or a loop over the lanes.
enum { BUDGET = 8000, ACCESS = 12 };

bool kernel_exceeds_budget(struct slice module)
{
    uint64_t cost = 0;
    for (const char *at = (const char *)module.data; *at; at += ir_token_size(at)) {
        cost += ir_starts(at, "\n  ");
        if (ir_starts(at, "load ") || ir_starts(at, "store ")) cost += ACCESS;
    }
    return cost > BUDGET;
}
