// Copies this peer's own contribution to a second peer, shard by shard, so that it isn't lost with this one.
#include "gossip/reduce/reduce_parts.h"

// Chooses the member that gets a copy of a shard: its owner, then the next in rendezvous order; never this peer or an
// absent one, and a silent one only if there are no others.
static const struct reduce_member *target(const struct reduce *r, uint32_t shard, uint32_t turn)
{
    const struct partial_sum *sum = reduce_sum(r, 0, tree_plan_group_of(&r->plan, 0, r->self), shard);
    uint8_t slots[REDUCE_SLOTS];
    uint32_t count = 0;
    for (uint32_t i = 0; i < sum->candidates; i++)
        if (sum->candidate[i] != r->self && !reduce_slot_gone(r, sum->candidate[i])) slots[count++] = sum->candidate[i];
    if (count == 0)
        for (uint32_t i = 0; i < r->member_count; i++) {
            const uint32_t slot = r->members[i].place.slot;
            if (slot == r->self || reduce_slot_gone(r, slot)) continue;
            slots[count++] = (uint8_t)slot;
            break;
        }
    if (!count) return NULL;
    const uint32_t first = reduce_choose(r, slots, count, 0);
    return reduce_member(r, r->silent & SLOT(first) ? slots[turn % count] : first);
}

// The member that didn't acknowledge its copy in time.
static void note_silent(struct reduce *r, uint64_t now_ms)
{
    for (uint32_t shard = 0; shard < r->shards; shard++) {
        const struct retry *retry = &r->hand[shard];
        if (retry->tries && !r->acked[shard] && now_ms >= retry->next_ms) {
            r->silent |= SLOT(retry->slot);
            r->heard &= ~SLOT(retry->slot);
        }
    }
}

bool reduce_alone(struct reduce *r)
{
    reduce_look(r);
    for (uint32_t i = 0; i < r->member_count; i++)
        if (r->members[i].place.slot != r->self && !reduce_slot_gone(r, r->members[i].place.slot)) return false;
    return true;
}

static uint64_t present_others(const struct reduce *r)
{
    uint64_t slots = 0;
    for (uint32_t i = 0; i < r->member_count; i++) slots |= SLOT(r->members[i].place.slot);
    return slots & ~r->gone & ~SLOT(r->self);
}

static uint64_t hand_over_ms(const struct reduce *r, uint32_t shard)
{
    const uint64_t copies = r->sparse ? r->member_count - 1 : 1;
    return reduce_way_ms(r, reduce_shard_bytes(r, shard, reduce_own_bits(r)), copies * reduce_own_bytes(r));
}

// A sparse round's first try goes to all members. True while it waits for some of them. Those that miss it pull the
// shard after the cut, and aren't waited for again until they are heard.
static bool hands_to_all(struct reduce *r, uint32_t shard, uint64_t now_ms, struct outbox *out)
{
    struct retry *retry = &r->hand[shard];
    const uint64_t missing = present_others(r) & ~r->acked[shard];
    if (!retry->tries) {
        const struct blob_key key = reduce_contribution_key(r, r->self, shard);
        for (uint32_t i = 0; i < r->member_count; i++)
            if (missing & SLOT(r->members[i].place.slot)) reduce_send_data(r, &key, &r->members[i].id, out);
        const uint64_t next_ms = now_ms + reduce_backoff(r, 0, hand_over_ms(r, shard));
        *retry = (struct retry){.next_ms = next_ms, .since_ms = now_ms, .tries = 1, .slot = r->self};
    }
    if (retry->tries > 1 || !(missing & ~r->silent)) return false;
    if (now_ms < retry->next_ms) {
        reduce_wake(r, retry->next_ms);
        return true;
    }
    r->silent |= missing;
    r->heard &= ~missing;
    return false;
}

bool reduce_hand_over(struct reduce *r, uint64_t now_ms, struct outbox *out)
{
    bool all = true;
    reduce_look(r);
    if (!r->handed_ms) r->handed_ms = now_ms;
    note_silent(r, now_ms);
    for (uint32_t shard = 0; shard < r->shards; shard++) {
        if (r->member_count == 1 || reduce_shard_elements(r, shard) == 0) continue;
        if (r->sparse && hands_to_all(r, shard, now_ms, out)) all = false;
        if (r->acked[shard]) continue;
        all = false;
        struct retry *retry = &r->hand[shard];
        if (retry->tries == 0) retry->since_ms = now_ms;
        if (now_ms >= retry->next_ms) {
            const struct reduce_member *m = target(r, shard, retry->tries);
            const struct blob_key key = reduce_contribution_key(r, r->self, shard);
            if (m) reduce_send_data(r, &key, &m->id, out);
            retry->slot = m ? m->place.slot : r->self;
            if (retry->tries) r->options.counts->resent++;
            retry->next_ms = now_ms + reduce_backoff(r, retry->tries++, hand_over_ms(r, shard));
        }
        reduce_wake(r, retry->next_ms);
    }
    return all;
}

uint64_t reduce_rate(const struct reduce *r, uint64_t now_ms)
{
    uint64_t bytes = 0;
    for (uint32_t shard = 0; shard < r->shards; shard++) {
        const uint64_t copies = r->sparse ? (uint64_t)__builtin_popcountll(r->acked[shard]) : 1;
        bytes += copies * reduce_shard_bytes(r, shard, reduce_own_bits(r));
    }
    if (bytes < REDUCE_RATE_BYTES || now_ms < r->handed_ms + REDUCE_RATE_MS) return 0;
    return bytes / (now_ms - r->handed_ms);
}

uint32_t reduce_takers(const struct reduce *r)
{
    uint64_t slots = 0;
    for (uint32_t shard = 0; shard < r->shards; shard++) slots |= r->acked[shard];
    return (uint32_t)__builtin_popcountll(slots);
}

void reduce_waits_hand(const struct reduce *r, void (*each)(void *, uint32_t, enum reduce_wait, uint64_t),
                       void *context)
{
    for (uint32_t shard = 0; shard < r->shards; shard++) {
        if (r->acked[shard] || !reduce_shard_elements(r, shard)) continue;
        const struct partial_sum *sum = reduce_sum(r, 0, tree_plan_group_of(&r->plan, 0, r->self), shard);
        for (uint32_t i = 0; i < sum->candidates; i++) {
            if (sum->candidate[i] == r->self || reduce_slot_gone(r, sum->candidate[i])) continue;
            each(context, sum->candidate[i], REDUCE_WAIT_ACK, r->hand[shard].since_ms);
            break;
        }
    }
}
