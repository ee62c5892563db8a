#include "core/holder_capacity.h"

#include <sys/param.h>

enum { OWN_MEMORY = 24 << 20 };

#define DRIVER_MEMORY (UINT64_C(2) << 30)

uint64_t holder_capacity_of(struct holder_budget budget)
{
    uint64_t bytes = budget.memory_bytes;
    if (budget.has_gpu) bytes -= MIN(bytes / 2, DRIVER_MEMORY);
    bytes -= MIN(bytes, OWN_MEMORY);
    if (budget.has_gpu) bytes = MIN(bytes, budget.gpu_bytes);
    return bytes / 10 * 9;
}
