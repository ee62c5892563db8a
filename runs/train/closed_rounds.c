#include "runs/train/closed_rounds.h"

#include <string.h>

#include "core/check.h"
#include "gossip/reduce/sparse.h"
#include "runs/train/run_parts.h"

static void note_updates(struct closed_round *closed, const struct reduce *sums)
{
    for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++)
        for (uint32_t shard = 0; closed->set & SLOT(slot) && shard < closed->shards; shard++)
            if (sums->contributions[slot].holds >> shard & 1) closed->held_updates[shard] |= SLOT(slot);
}

struct blob_key closed_round_update_key(const struct closed_round *closed, uint32_t slot, uint32_t shard)
{
    return (struct blob_key){.run = closed->top.run,
                             .round = closed->top.round,
                             .attempt = closed->collecting,
                             .kind = BLOB_CONTRIBUTION,
                             .shard = shard,
                             .slot = slot};
}

struct closed_round *closed_rounds_find(struct run *r, uint64_t round)
{
    struct closed_round *closed = &r->closed.rounds[round % CLOSED_ROUNDS];
    if (!closed->shards || closed->top.round != round) return NULL;
    // The last round's sums may have arrived after its manifest.
    const struct round *last = run_round(r, round);
    for (uint32_t shard = 0; last && shard < closed->shards; shard++)
        if (reduce_sum(&last->sums, closed->top.level, 0, shard)->state == PARTIAL_HERE) closed->held |= 1u << shard;
    if (last && closed->has_updates) note_updates(closed, &last->sums);
    return closed;
}

void closed_rounds_add(struct run *r, struct outbox *out)
{
    const struct reduce *sums = &r->before->sums;
    if (r->before->valid && sums->decided && sums->round + 1 == r->head.round) {
        const uint32_t level = reduce_top_level(sums);
        struct closed_round *closed = &r->closed.rounds[sums->round % CLOSED_ROUNDS];
        *closed = (struct closed_round){
            .top = reduce_sum_key(sums, level, 0, 0),
            .set = sums->set,
            .weight = sums->weight,
            .shards = sums->shards,
            .bits = reduce_sum(sums, level, 0, 0)->bits,
            .has_updates = sums->sparse && (level == 0 || !sums->options.prefix),
            .collecting = sums->collecting,
        };
        for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++) closed->weights[slot] = (uint8_t)sums->weights[slot];
    }
    closed_rounds_drop(r, out);
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++)
        if (r->closed.leases[i].until_ms) chain_send_head(r->job->chain, &r->closed.leases[i].peer, out);
}

// ---- leases ----

static void keep(struct work_drop *drop, uint64_t round, bool state)
{
    if (round >= drop->before_round || drop->before_round - round >= CLOSED_ROUNDS) return;
    const uint32_t age = (uint32_t)(drop->before_round - round);
    if (age > drop->kept_sums) drop->kept_sums = age;
    if (state) drop->kept_states |= UINT64_C(1) << age;
}

void closed_rounds_drop(struct run *r, struct outbox *out)
{
    if (!r->job->started || r->head.round == 0) return;
    struct work_drop drop = {.run = r->job->run, .before_round = r->head.round - 1};
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++)
        if (r->closed.leases[i].until_ms) keep(&drop, r->closed.leases[i].round, r->closed.leases[i].state);
    if (r->catch_up.stage != CATCH_UP_NONE) {
        keep(&drop, r->catch_up.round, true);
        keep(&drop, r->catch_up.round + 1, true);  // a running outer step may have written it
    }
    check(drop.kept_sums < CLOSED_ROUNDS && drop.kept_states >> CLOSED_ROUNDS == 0);  // invariant 1
    for (struct closed_round *closed = r->closed.rounds; closed < r->closed.rounds + CLOSED_ROUNDS; closed++) {
        if (closed->top.round < drop.before_round - drop.kept_sums) {
            closed->held = 0;
            memset(closed->held_updates, 0, sizeof closed->held_updates);
        } else if (closed->has_updates && closed->top.round < drop.before_round) {
            drop.kept_updates |= UINT64_C(1) << (drop.before_round - closed->top.round);
        }
    }
    outbox_work(out, WORK_DROP, &drop, sizeof drop);
}

void closed_rounds_lease(struct run *r, const struct core_id *from, const struct message_run_retain *m)
{
    struct lease *own = NULL, *unused = NULL;
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        struct lease *lease = &r->closed.leases[i];
        if (!lease->until_ms) {
            unused = lease;
        } else if (id_equal(&lease->peer, from)) {
            check(!own);  // invariant 2
            own = lease;
        }
    }
    if (!own) own = unused;
    if (!own) return;  // the peer asks again
    *own = (struct lease){.peer = *from, .round = m->round, .until_ms = r->job->now_ms + LEASE_MS, .state = m->state};
}

void closed_rounds_expire(struct run *r, struct outbox *out)
{
    bool expired = false;
    for (uint32_t i = 0; i < RUN_MEMBERS_MAX; i++) {
        struct lease *lease = &r->closed.leases[i];
        if (lease->until_ms > r->job->now_ms) {
            run_wake(r, lease->until_ms);
        } else if (lease->until_ms) {
            lease->until_ms = 0;
            expired = true;
        }
    }
    if (expired) closed_rounds_drop(r, out);
}

// ---- serving ----

static void send_blob(const struct core_id *to, struct blob_key key, uint32_t bits, uint64_t slots, struct outbox *out)
{
    uint8_t set[sizeof slots];
    struct writer w = writer_over(set, sizeof set);
    write_u64(&w, slots);
    struct message m = {.type = MESSAGE_DATA};
    m.data = (struct message_data){.run = key.run,
                                   .round = key.round,
                                   .attempt = key.attempt,
                                   .kind = key.kind,
                                   .level = key.level,
                                   .shard = key.shard,
                                   .slot = key.slot,
                                   .bits = bits,
                                   .set = {set, w.size}};
    outbox_send(out, to, &m);
}

void closed_rounds_serve(struct run *r, const struct core_id *to, const struct blob_key *key, struct outbox *out)
{
    check((key->kind == BLOB_RESULT || key->kind == BLOB_PART) && key->shard < TREE_SHARD_MAX);
    if (!chain_answers(r->job->chain, to, 1)) return;
    const struct closed_round *closed = closed_rounds_find(r, key->round);
    if (closed && key->kind == BLOB_PART && closed->held_updates[key->shard] == closed->set) {
        for (uint32_t slot = 0; slot < RUN_MEMBERS_MAX; slot++)
            if (closed->set & SLOT(slot))
                send_blob(to, closed_round_update_key(closed, slot, key->shard), SPARSE_BITS, SLOT(slot), out);
    } else if (closed && key->kind == BLOB_RESULT && closed->held >> key->shard & 1) {
        struct blob_key sum = closed->top;
        sum.shard = key->shard;
        send_blob(to, sum, closed->bits, closed->set, out);
    } else {
        struct message none = {.type = MESSAGE_DATA_ACK};
        none.data_ack =
            (struct message_data_ack){.run = key->run, .round = key->round, .kind = BLOB_RESULT, .shard = key->shard};
        outbox_send(out, to, &none);
    }
}
