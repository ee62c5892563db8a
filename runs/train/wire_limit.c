#include "runs/train/wire_limit.h"

#include "core/message.h"
#include "gossip/reduce/sum.h"
#include "gossip/reduce/tree.h"
#include "runs/train/trainer.h"

uint64_t wire_limit_elements(const struct run_spec *spec, uint32_t members)
{
    if (members < 2) return UINT64_MAX;
    const uint64_t weight = run_trainer(spec)->weighs_steps ? SUM_WEIGHT_MAX : 1;  // steps differ in any round
    const uint32_t bits = sum_bits_of(run_spec_wire_bits(spec), weight * members);
    const uint64_t shard =
        UINT64_C(8) * message_info(MESSAGE_DATA)->bulk_limit / bits - run_trainer(spec)->prefix_elements(spec);
    return shard / TREE_SHARD_ALIGN * TREE_SHARD_ALIGN * tree_shard_count(members, UINT64_MAX);
}

uint32_t wire_limit_places(const struct run_spec *spec, uint32_t members)
{
    const uint32_t most = run_spec_places(spec);
    while (members < most && spec->elements <= wire_limit_elements(spec, members + 1)) members++;
    return members < most ? members : most;
}
