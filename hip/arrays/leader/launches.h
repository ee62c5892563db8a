// The instructions for a launch, a fill or a copy. The last partitions (partition.h) are cached, so a loop computes
// each one once. Copies that are still current don't travel again. An array gets the layout that a partition wishes
// once its present one has wasted as many bytes as the move takes; that threshold doubles with each move.
#ifndef HIP_ARRAYS_LEADER_LAUNCHES_H
#define HIP_ARRAYS_LEADER_LAUNCHES_H

#include "hip/arrays/leader/leader.h"
#include "hip/arrays/leader/partition.h"

struct leader_code {
    struct mycel_code *code;               // NULL: the number is free
    bool is_known;                         // to the holders
    bool was_sparse, needs_chunks;         // the latter: a block's elements have filled a holder
    bool is_named_as_skipped;              // by audits
    uint32_t passes, partitions, numbers;  // the last: kernel_reach_numbers
    uint32_t striped_launches;             // that have moved far more than their halos
    uint64_t last_position;                // of its last launch
    uint64_t risked_threads;               // of its largest launch on several holders
    struct partition_choice choice;
    double alone_block_ns;  // on a single holder; 0: unknown
    // ---- for ranges.h ----
    double mean_block_ns, first_block_ns;  // of its last launch, at a speed of 1; 0: unknown
    uint64_t numbers_digest;               // of that launch's grid and numbers
    uint32_t probes, uneven_launches;
    uint64_t probed_ns;
    bool races_on_holders;  // so one of them gets each range whole
};

// The properties of a plan's holders on which its partitions depend (partition.h).
struct partition_terms {
    double bytes_per_ns;
    bool needs_ranges;
};

struct leader_launches *leader_launches_new(void);  // NULL: no memory
void leader_launches_clear(struct leader *l);
void leader_forget_launches(struct leader *l);  // at the end of an epoch

struct leader_code *leader_code_of(const struct leader *l, const struct array_operation *op);  // NULL: none
struct leader_code *leader_enter_code(struct leader *l, const struct array_operation *op);     // NULL: no memory
double leader_alone_ns(const struct leader *l, const struct array_operation *op);              // 0: unknown
bool leader_send_run(struct leader *l, struct array_operation *op);                            // false: it must wait
bool leader_repeats_unfixed_bits(const struct leader *l);  // a rollback would run a launch whose bits may differ
void leader_unload(struct leader *l, struct leader_code *c);
struct partition_terms leader_partition_terms(const struct leader *l);  // of the plan

#endif
