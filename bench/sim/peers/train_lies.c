// False statements of a hostile member about training.
#include <string.h>

#include "bench/sim/peers/train.h"

// Another value of the same kind. 0: none.
size_t train_other_value(struct world *w, struct slice value, uint8_t *out, size_t room)
{
    struct writer writer = writer_over(out, room);
    struct cut cut;
    struct manifest m;
    if (!cut_decode(value, &cut)) {
        if (!cut.count) return 0;
        cut.count = sim_chance(&w->sim, 3) ? cut.count - 1 : 0;
        cut_encode(&writer, &cut);
    } else if (!manifest_decode(value, &m)) {
        const uint32_t at = sim_chance(&w->sim, m.member_count);
        switch (sim_chance(&w->sim, 5)) {
        case 0: m.val_loss += 1; break;
        case 1: m.params.bytes[0] ^= 1; break;
        case 2: m.exponents[0] ^= 5; break;
        case 3:
            if (m.member_count == 1) return 0;
            memmove(&m.members[at], &m.members[at + 1], (m.member_count - 1 - at) * sizeof m.members[0]);
            m.member_count--;
            break;
        default:
            if (m.member_count == RUN_MEMBERS_MAX || m.members[m.member_count - 1].slot == RUN_MEMBERS_MAX - 1)
                return 0;
            m.members[m.member_count] = m.members[m.member_count - 1];
            m.members[m.member_count].slot++;
            m.members[m.member_count].id.bytes[5] ^= 9;
            m.members[m.member_count].fresh = true;
            m.members[m.member_count++].absent = 0;
        }
        manifest_encode(&writer, &m);
    }
    return writer.overflowed ? 0 : writer.size;
}

bool train_own_word(const struct node *n, struct slice statement)
{
    struct commit c;
    return !commit_read(statement, &c) && id_equal(&c.trainer, &n->key.id);
}

// The same commit with other numbers, signed; 0: it cannot be.
size_t train_other_word(struct node *n, struct slice bytes, uint8_t *out, bool acknowledged)
{
    struct world *w = n->world;
    struct commit c;
    if (commit_read(bytes, &c) || !id_equal(&c.trainer, &n->key.id)) return 0;
    if (acknowledged) c.phase = COMMIT_ACKNOWLEDGED;
    switch (sim_chance(&w->sim, 6)) {
    case 0: c.loss = 1e9; break;
    case 1: c.weight = (UINT64_C(1) << 40) - 1; break;
    case 2: c.tokens = (UINT64_C(1) << 48) - 1; break;
    case 3:
        c.at[0] = INT32_MIN;
        c.at[1] = INT32_MAX;
        break;
    case 4: c.bandwidth = 65535; break;
    default: c.shards[sim_chance(&w->sim, c.shard_count)].bytes[3] ^= 1;
    }
    struct writer writer = writer_over(out, COMMIT_LIMIT);
    commit_encode(&writer, &c, &n->key);
    return writer.overflowed ? 0 : writer.size;
}

// The sum is wrong by one, equal for all hostile members, and sent to all without a request.
void train_false_sum(struct node *n, const struct work_reduce *work, uint8_t *sum, size_t size)
{
    struct world *w = n->world;
    uint64_t slots = 0;
    uint8_t set[8];
    sum[0] ^= 1;
    if (work->key.level > 0) return;
    for (uint32_t i = 0; i < work->count; i++) slots |= UINT64_C(1) << work->inputs[i].key.slot;
    struct writer writer = writer_over(set, sizeof set);
    write_u64(&writer, slots);
    const struct message m = {.type = MESSAGE_DATA,
                              .data = {.run = work->key.run,
                                       .round = work->key.round,
                                       .attempt = work->key.attempt,
                                       .kind = work->key.kind,
                                       .level = work->key.level,
                                       .group = work->key.group,
                                       .shard = work->key.shard,
                                       .bits = work->bits,
                                       .set = {set, writer.size}},
                              .bulk = {sum, size}};
    for (uint32_t to = 0; to < w->options.nodes; to++)
        if (to != n->index) sim_send(&w->sim, n->index, to, &m);
    w->report->lies++;
}
