// `mycel bench aggregate [local] [kill] [hosts]`: the exact mean of a vector of floats by mycel_all_reduce, as a user's
// programs call it; with --compare beside other people's all-reduce in the same run. `programs` is an older name of
// `local`.
#ifndef BENCH_AGGREGATE_H
#define BENCH_AGGREGATE_H

struct bench;

#define BENCH_AGGREGATE_PARTS "local programs kill hosts"

int bench_aggregate(struct bench *b);

#endif
