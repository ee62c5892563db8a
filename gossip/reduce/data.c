// Exchange of bulk data by key: which data to accept, and where to send it. The caller has the bytes.
#include <string.h>

#include "core/check.h"
#include "gossip/reduce/reduce_parts.h"

// ---- sending ----

void reduce_send_data(struct reduce *r, const struct blob_key *key, const struct core_id *to, struct outbox *out)
{
    uint8_t set[8];
    struct writer w = writer_over(set, sizeof set);
    struct message m = {.type = MESSAGE_DATA};
    m.data = (struct message_data){
        .run = key->run,
        .round = key->round,
        .attempt = key->attempt,
        .kind = key->kind,
        .level = key->level,
        .group = key->group,
        .shard = key->shard,
        .slot = key->slot,
        .bits = reduce_own_bits(r),
    };
    if (key->kind == BLOB_CONTRIBUTION) {
        m.data.proof = r->contributions[key->slot].proof;
        write_u64(&w, SLOT(key->slot));
    } else {
        const struct partial_sum *sum = reduce_sum(r, key->level, key->group, key->shard);
        m.data.bits = sum->bits;
        write_u64(&w, sum->set);
    }
    m.data.set = (struct slice){set, w.size};
    r->options.counts->data_sent++;
    outbox_send(out, to, &m);
}

void reduce_send_pull(struct reduce *r, const struct blob_key *key, const struct core_id *to, struct outbox *out)
{
    struct message m = {.type = MESSAGE_DATA_PULL};
    m.data_pull = (struct message_data_pull){
        .run = key->run,
        .round = key->round,
        .attempt = key->attempt,
        .kind = key->kind,
        .level = key->level,
        .group = key->group,
        .shard = key->shard,
        .slot = key->slot,
    };
    r->options.counts->pulls_sent++;
    outbox_send(out, to, &m);
}

static void send_ack(const struct blob_key *key, const struct core_id *to, bool have, struct outbox *out)
{
    struct message m = {.type = MESSAGE_DATA_ACK};
    m.data_ack = (struct message_data_ack){
        .run = key->run,
        .round = key->round,
        .attempt = key->attempt,
        .kind = key->kind,
        .level = key->level,
        .group = key->group,
        .shard = key->shard,
        .slot = key->slot,
        .have = have,
    };
    outbox_send(out, to, &m);
}

void reduce_acked(struct reduce *r, uint32_t slot, const struct blob_key *key, bool have)
{
    reduce_heard(r, slot);
    if (key->kind != BLOB_CONTRIBUTION || key->attempt != r->collecting) return;
    if (!have)
        r->contributions[key->slot].negative[key->shard] |= SLOT(slot);
    else if (key->slot == r->self && key->shard < r->shards)
        r->acked[key->shard] |= SLOT(slot);
}

// ---- answering pulls ----

static uint32_t slot_of(const struct reduce *r, const struct core_id *id)
{
    for (uint32_t i = 0; i < r->member_count; i++)
        if (id_equal(&r->members[i].id, id)) return r->members[i].place.slot;
    return UINT32_MAX;
}

static void pulled_contribution(struct reduce *r, const struct core_id *from, const struct blob_key *key,
                                struct outbox *out)
{
    if (!reduce_member(r, key->slot) || key->shard >= r->shards || key->attempt != r->collecting) return;
    const struct contribution *c = &r->contributions[key->slot];
    if (c->here && c->holds & 1u << key->shard) {
        r->options.counts->pulls_answered++;
        reduce_send_data(r, key, from, out);
        return;
    }
    // Its maker can still make it again: no answer yet. Anyone else, or a maker that can't, has not got it.
    if (key->slot == r->self && !r->own_lost) return;
    send_ack(key, from, false, out);
}

static void pulled_sum(struct reduce *r, uint32_t slot, const struct core_id *from, const struct blob_key *key,
                       struct outbox *out)
{
    if (!r->decided || key->attempt != r->attempt || !tree_plan_has(&r->plan, key->level, key->group, key->shard))
        return;
    struct partial_sum *sum = reduce_sum(r, key->level, key->group, key->shard);
    if (!sum->set) return;
    if (sum->state == PARTIAL_HERE) {
        r->options.counts->pulls_answered++;
        reduce_send_data(r, key, from, out);
        return;
    }
    sum->waiters |= SLOT(slot);
    if (r->self != UINT32_MAX && partial_candidate(sum, r->self)) sum->duty = true;
}

void reduce_pulled(struct reduce *r, const struct core_id *from, const struct blob_key *key, struct outbox *out)
{
    const uint32_t slot = slot_of(r, from);
    if (slot == UINT32_MAX || key->kind > BLOB_PARTIAL) return;
    reduce_heard(r, slot);
    if (key->kind == BLOB_CONTRIBUTION)
        pulled_contribution(r, from, key, out);
    else
        pulled_sum(r, slot, from, key, out);
}

// ---- what arrives ----

static bool read_set(const struct message_data *m, uint64_t *set)
{
    struct reader in = reader_over(m->set.data, m->set.size);
    *set = read_u64(&in);
    return reader_finished(&in);
}

// Whether another member than its maker must sum it.
static bool has_other(const struct reduce *r, const struct partial_sum *sum, uint32_t maker)
{
    for (uint32_t i = 0; i < sum->candidates; i++)
        if (sum->candidate[i] != maker && !reduce_slot_gone(r, sum->candidate[i])) return true;
    return false;
}

// A copy belongs to its owner or a replacement, or to a member that asked for it; to any member if none of those is
// left, or if its maker is the only one.
static bool may_hold(const struct reduce *r, uint32_t slot, uint32_t shard)
{
    if (r->self == UINT32_MAX) return false;
    if (r->sparse) return true;
    const struct partial_sum *sum = reduce_sum(r, 0, tree_plan_group_of(&r->plan, 0, slot), shard);
    return partial_candidate(sum, r->self) || r->contributions[slot].pull[shard].tries || !has_other(r, sum, slot);
}

// All members need a result; other sums are for the candidates of the next higher sum.
static bool may_use(const struct reduce *r, const struct blob_key *key)
{
    if (key->level + 1 == r->plan.levels) return true;
    const uint32_t parent = tree_plan_parent(&r->plan, key->level, key->group);
    return partial_candidate(reduce_sum(r, key->level + 1, parent, key->shard), r->self);
}

static enum blob_wanted wanted_contribution(struct reduce *r, const struct core_id *from, const struct message_data *m,
                                            struct blob_expected *expected, struct outbox *out)
{
    const struct blob_key *key = &expected->key;
    if (m->bits != reduce_own_bits(r) || key->shard >= r->shards) return BLOB_REFUSED;
    if (key->attempt != r->collecting || !reduce_member(r, key->slot) || !may_hold(r, key->slot, key->shard))
        return BLOB_UNWANTED;
    uint32_t slot = UINT32_MAX;
    enum core_err err = r->options.job.prove(r->options.job.job, r->round, m->proof, &slot);
    if (err && err != CORE_ERR_EXISTS && err != CORE_ERR_NOT_FOUND) return BLOB_REFUSED;
    // Differs from the contribution of that slot that is known here: not the sender's fault.
    const struct contribution *c = &r->contributions[key->slot];
    if (!c->here || err || slot != key->slot) return BLOB_UNWANTED;
    expected->bits = reduce_own_bits(r);
    expected->hash = c->hashes[key->shard];
    expected->size = reduce_shard_bytes(r, key->shard, expected->bits);
    if (c->holds & 1u << key->shard) {
        send_ack(key, from, true, out);  // the ack was lost
        return BLOB_UNWANTED;
    }
    return BLOB_WANTED;
}

static enum blob_wanted wanted_sum(struct reduce *r, const struct message_data *m, struct blob_expected *expected)
{
    const struct blob_key *key = &expected->key;
    uint64_t set;
    const bool width = sum_bits_valid((uint32_t)m->bits) || (r->options.packed && sum_bits_packed((uint32_t)m->bits));
    if (!read_set(m, &set) || !width || m->bits > 64) return BLOB_REFUSED;
    const uint32_t attempt = r->decided ? r->attempt : 0;
    if (key->attempt != attempt || !r->plan_made || r->self == UINT32_MAX) return BLOB_UNWANTED;
    if (!tree_plan_has(&r->plan, key->level, key->group, key->shard)) return BLOB_REFUSED;
    const struct partial_sum *sum = reduce_sum(r, key->level, key->group, key->shard);
    expected->bits = (uint32_t)m->bits;
    expected->size = reduce_shard_bytes(r, key->shard, expected->bits);
    if (sum->state != PARTIAL_NONE || r->sums_locally || !may_use(r, key)) return BLOB_UNWANTED;
    if (r->decided) return set == sum->set && m->bits == sum->bits ? BLOB_WANTED : BLOB_REFUSED;
    // The sender knows the set already, this peer does not yet: keep it, and see then.
    return set && sum->early_set != set ? BLOB_WANTED : BLOB_UNWANTED;
}

enum blob_wanted reduce_data(struct reduce *r, const struct core_id *from, const struct message_data *m,
                             struct blob_expected *expected, struct outbox *out)
{
    const uint32_t slot = slot_of(r, from);
    if (m->kind > BLOB_PARTIAL) return BLOB_REFUSED;
    if (slot == UINT32_MAX) return BLOB_UNWANTED;
    reduce_heard(r, slot);
    reduce_look(r);
    return m->kind == BLOB_CONTRIBUTION ? wanted_contribution(r, from, m, expected, out) : wanted_sum(r, m, expected);
}

static bool stored_contribution(struct reduce *r, const struct core_id *from, const struct message_data *m,
                                const struct blob_key *key, struct outbox *out)
{
    // The stored data matches its proof, unless the slot's contribution was replaced in the meantime.
    struct contribution *c = &r->contributions[key->slot];
    if (!c->here || key->shard >= r->shards || key->attempt != r->collecting ||
        !r->options.job.proves(r->options.job.job, r->round, key->slot, m->proof))
        return false;
    c->holds |= (uint16_t)(1u << key->shard);
    r->lost &= ~SLOT(key->slot);  // it is there after all
    send_ack(key, from, true, out);
    return true;
}

static bool stored_sum(struct reduce *r, const struct message_data *m, const struct blob_key *key, struct outbox *out)
{
    uint64_t set;
    if (!read_set(m, &set) || !tree_plan_has(&r->plan, key->level, key->group, key->shard)) return false;
    struct partial_sum *sum = reduce_sum(r, key->level, key->group, key->shard);
    if (!r->decided) {
        if (key->attempt == 0) {
            sum->early_set = set;
            sum->early_bits = (uint8_t)m->bits;
        }
        return false;
    }
    if (key->attempt != r->attempt || sum->state != PARTIAL_NONE || r->sums_locally || set != sum->set ||
        m->bits != sum->bits)
        return false;
    reduce_sum_here(r, key->level, key->group, key->shard, false, out);
    return true;
}

bool reduce_stored(struct reduce *r, const struct core_id *from, const struct message_data *m,
                   const struct blob_key *key, struct outbox *out)
{
    r->options.counts->data_stored++;
    reduce_look(r);
    return key->kind == BLOB_CONTRIBUTION ? stored_contribution(r, from, m, key, out) : stored_sum(r, m, key, out);
}
