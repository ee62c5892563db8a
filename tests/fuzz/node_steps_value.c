// Any bytes as a Python worker's values, and as a member's aggregate: what is accepted makes a total.
#include <stdlib.h>

#include "node/steps/python.h"

static void make_total(struct slice aggregate)
{
    struct slice total;
    uint32_t parts;
    if (aggregate_valid(aggregate, &parts) && !python_total_make(aggregate, &total))
        free((void *)(uintptr_t)total.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct aggregate sum;
    struct slice aggregate;
    if (!size) return 0;
    const struct slice bytes = {data + 1, size - 1};
    const enum aggregate_op op = AGGREGATE_SUM + data[0] % AGGREGATE_BOTTOM;
    make_total(bytes);
    aggregate_open(&sum, 1);
    const enum core_err err = python_values_add(&sum, bytes, op, aggregate_is_ranking(op) ? 3 : 0);
    if (aggregate_take(&sum, &aggregate)) abort();
    if (!err) make_total(aggregate);
    free((void *)(uintptr_t)aggregate.data);
    return 0;
}
