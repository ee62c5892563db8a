// Requests the missing inputs of a sum: first from the peer that made them, then from others that may have them, one
// after another.

#include "core/check.h"
#include "gossip/reduce/reduce_parts.h"

struct slots {
    uint8_t slot[REDUCE_SLOTS];
    uint32_t count;
    uint64_t set;
};

static void ask_slot(const struct reduce *r, struct slots *list, uint32_t slot)
{
    if (slot == r->self || slot >= REDUCE_SLOTS || (list->set | r->unasked) & SLOT(slot) || !reduce_member(r, slot))
        return;
    list->set |= SLOT(slot);
    list->slot[list->count++] = (uint8_t)slot;
}

static void ask_candidates(const struct reduce *r, struct slots *list, const struct partial_sum *sum)
{
    for (uint32_t i = 0; i < sum->candidates; i++) ask_slot(r, list, sum->candidate[i]);
}

static void ask_members(const struct reduce *r, struct slots *list)
{
    for (uint32_t i = 0; i < r->member_count; i++) ask_slot(r, list, r->members[i].place.slot);
}

static void pull(struct reduce *r, struct retry *retry, const struct slots *list, const struct blob_key *key,
                 uint64_t way_ms, uint64_t now_ms, struct outbox *out)
{
    if (!retry->since_ms) retry->since_ms = now_ms;
    if (now_ms >= retry->next_ms) {
        if (list->count) {
            const struct reduce_member *m = reduce_member(r, reduce_choose(r, list->slot, list->count, retry->tries));
            check(m);
            reduce_send_pull(r, key, &m->id, out);
        }
        // A full circle before it slows down: the next one may have it at once.
        const uint32_t circles = list->count ? retry->tries / list->count : retry->tries;
        retry->tries++;
        retry->next_ms = now_ms + reduce_backoff(r, circles, way_ms);
    }
    reduce_wake(r, retry->next_ms);
}

// Data that arrives together with a requested shard: those of all members, if this peer computes all sums.
static uint64_t bytes_awaited(const struct reduce *r, uint32_t shard)
{
    const uint32_t bits = reduce_own_bits(r);
    const uint64_t all = (uint64_t)__builtin_popcountll(r->set) * reduce_own_bytes(r);
    return r->sums_locally ? all : reduce_shard_bytes(r, shard, bits);
}

// No member that could answer has it: all others said so or have been absent for a while, or there was no answer for
// long.
static bool contribution_lost(const struct reduce *r, uint32_t slot, uint32_t shard, uint64_t now_ms)
{
    const struct contribution *c = &r->contributions[slot];
    const uint64_t bytes = bytes_awaited(r, shard), patience = REDUCE_LOST_MS + 2 * reduce_way_ms(r, bytes, bytes);
    if (c->pull[shard].since_ms && now_ms > c->pull[shard].since_ms + patience) return true;
    bool said = true;
    for (uint32_t i = 0; i < r->member_count; i++) {
        const struct reduce_member *m = &r->members[i];
        if (m->place.slot == r->self || c->negative[shard] & SLOT(m->place.slot)) continue;
        if (!(r->unasked & SLOT(m->place.slot))) return false;
        said = false;
    }
    return said || now_ms > c->pull[shard].since_ms + REDUCE_GONE_MS;
}

void reduce_pull_contribution(struct reduce *r, uint32_t slot, uint32_t shard, uint64_t now_ms, struct outbox *out)
{
    if (slot == r->self && !r->own_lost) return;  // made again before it is summed
    struct slots list = {.count = 0};
    ask_slot(r, &list, slot);
    ask_candidates(r, &list, reduce_sum(r, 0, tree_plan_group_of(&r->plan, 0, slot), shard));
    ask_members(r, &list);
    const struct blob_key key = reduce_contribution_key(r, slot, shard);
    const uint64_t bytes = bytes_awaited(r, shard);
    pull(r, &r->contributions[slot].pull[shard], &list, &key, reduce_way_ms(r, bytes, bytes), now_ms, out);
    if (contribution_lost(r, slot, shard, now_ms)) r->lost |= SLOT(slot);
}

void reduce_pull_sum(struct reduce *r, uint32_t level, uint32_t group, uint32_t shard, uint64_t now_ms,
                     struct outbox *out)
{
    struct partial_sum *sum = reduce_sum(r, level, group, shard);
    const bool result = level == reduce_top_level(r);
    struct slots list = {.count = 0};
    for (uint32_t l = 0; result && l < level; l++)  // it comes down through this peer's own groups
        ask_slot(r, &list, reduce_acting(r, reduce_sum(r, l, tree_plan_group_of(&r->plan, l, r->self), shard)));
    ask_candidates(r, &list, sum);
    if (result) ask_members(r, &list);
    const struct blob_key key = reduce_sum_key(r, level, group, shard);
    const uint64_t all = sum_bytes(sum->bits, r->options.elements);
    pull(r, &sum->pull, &list, &key, reduce_way_ms(r, reduce_shard_bytes(r, shard, sum->bits), all), now_ms, out);
}
