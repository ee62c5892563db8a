// Any bytes as a program's output, as its result.npy, and as a peer's aggregate: what is accepted merges, and has a
// text.
#include <stdlib.h>

#include "core/check.h"
#include "gossip/reduce/aggregate_text.h"
#include "node/task/total/part_value.h"

static void merge_with_itself(struct slice bytes)
{
    struct aggregate sum;
    struct slice total;
    struct aggregate_text text;
    uint32_t parts;
    aggregate_open(&sum, 1);
    for (int i = 0; i < 2; i++)
        if (aggregate_add(&sum, bytes)) abort();
    if (aggregate_take(&sum, &total)) abort();
    if (!aggregate_valid(total, &parts)) total.size = 0;  // beyond the largest sum or count: peers refuse it
    if (total.size && aggregate_text_make(total, &(struct aggregate_text_options){0}, &text)) abort();
    if (total.size) free(text.text);
    free((void *)(uintptr_t)total.data);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint32_t parts;
    if (!size) return 0;
    const struct slice bytes = {data + 1, size - 1};
    const enum aggregate_op op = AGGREGATE_SUM + data[0] / 2 % AGGREGATE_BOTTOM;
    struct part_value v = {.op = op, .best = aggregate_is_ranking(op) ? 3 : 0};
    if (aggregate_valid(bytes, &parts)) merge_with_itself(bytes);
    if ((data[0] & 1 ? part_value_of_npy : part_value_of_output)(&v, bytes)) return 0;
    const bool valid = aggregate_valid(v.bytes, &parts);
    check(valid && parts == 1);
    merge_with_itself(v.bytes);
    free((void *)(uintptr_t)v.bytes.data);
    return 0;
}
