// Peers add up vectors of random numbers, without anything of training: whoever dies on the way, whatever is lost,
// everyone left gets what one loop over the contributions gives; where each sums alone, also beside false sums.
#include "gossip/reduce/reduce.h"

#include <stdlib.h>
#include <string.h>

#include "unit_test.h"
#include "core/check.h"
#include "bench/sim/world.h"

enum { PEERS = 20, ELEMENTS = 1000, BLOBS = 4096, STEP_MS = 20, LIMIT_MS = 120000 };

struct blob {
    struct blob_key key;
    uint8_t *data;
    size_t size;
};

struct peer {
    struct reduce sums;
    uint32_t index;
    struct core_id id;
    bool dead;
    int8_t vector[ELEMENTS];
    uint8_t proofs[PEERS][10 + TREE_SHARD_MAX * CORE_HASH_SIZE];
    struct blob blobs[BLOBS];
    uint32_t blob_count;
};

struct world {
    struct sim_world sim;
    struct peer peers[PEERS];
    uint32_t count;
    bool each_alone;
    bool star;                         // peer 0 has a link to each other one, and these have no other
    uint64_t sent[PEERS], got[PEERS];  // bytes of contributions; sums aren't sent where each sums alone
    struct outbox out;
    uint64_t now_ms;
    struct reduce_counts counts;
};

static struct world w;

// ---- what a job would do ----

static bool gone(void *job, const struct core_id *id)
{
    (void)job;
    for (uint32_t i = 0; i < w.count; i++)
        if (id_equal(&w.peers[i].id, id)) return w.peers[i].dead;
    return true;
}

// slot, weight, shards, their hashes
static enum core_err prove(void *job, uint64_t round, struct slice proof, uint32_t *slot)
{
    struct peer *p = job;
    struct reader r = reader_over(proof.data, proof.size);
    struct core_hash hashes[TREE_SHARD_MAX];
    *slot = read_u8(&r);
    const uint64_t weight = read_u64(&r);
    const uint32_t shards = read_u8(&r);
    if (round != p->sums.round || *slot >= w.count || shards != p->sums.shards) return CORE_ERR_MALFORMED;
    for (uint32_t i = 0; i < shards; i++) read_bytes(&r, hashes[i].bytes, CORE_HASH_SIZE);
    if (!reader_finished(&r)) return CORE_ERR_MALFORMED;
    memmove(p->proofs[*slot], proof.data, proof.size);
    reduce_contribution_set(&p->sums, *slot, (struct slice){p->proofs[*slot], proof.size}, weight, hashes, false);
    return CORE_ERR_OK;
}

static bool proves(void *job, uint64_t round, uint32_t slot, struct slice proof)
{
    const struct peer *p = job;
    return round == p->sums.round && memcmp(p->proofs[slot], proof.data, proof.size) == 0;
}

// ---- blobs and work ----

static const struct blob *find(const struct peer *p, const struct blob_key *key)
{
    for (uint32_t i = 0; i < p->blob_count; i++)
        if (blob_key_equal(&p->blobs[i].key, key)) return &p->blobs[i];
    return NULL;
}

static void keep(struct peer *p, const struct blob_key *key, const void *data, size_t size)
{
    if (find(p, key)) return;
    assert_true(p->blob_count < BLOBS);
    uint8_t *copy = malloc(size ? size : 1);
    check(copy);
    memcpy(copy, data, size);
    p->blobs[p->blob_count++] = (struct blob){*key, copy, size};
}

static enum core_err add_up(struct peer *p, const struct work_reduce *work)
{
    struct sum_input inputs[WORK_INPUTS_MAX];
    for (uint32_t i = 0; i < work->count; i++) {
        const struct blob *b = find(p, &work->inputs[i].key);
        assert_non_null(b);
        inputs[i] = (struct sum_input){b->data, work->inputs[i].bits, work->inputs[i].weight};
    }
    uint8_t *sum = malloc(sum_bytes(work->bits, work->elements));
    check(sum);
    enum core_err err = sum_reduce(sum, work->bits, inputs, work->count, work->elements);
    if (!err) keep(p, &work->key, sum, sum_bytes(work->bits, work->elements));
    free(sum);
    return err;
}

static void done(struct peer *p, const struct work_reduce *work)
{
    const enum core_err err = add_up(p, work);
    assert_int_equal(err, CORE_ERR_OK);
    assert_int_equal(reduce_work_done(&p->sums, &work->key, err, &w.out), REDUCE_TAKEN);
}

static void post(struct peer *p, const struct effect *e)
{
    const uint32_t to = sim_find(&w.sim, &e->to);
    struct message m = e->message;
    if (m.type == MESSAGE_DATA) {
        struct blob_key key;
        assert_int_equal(blob_key_of_data(&key, &m.data), CORE_ERR_OK);
        const struct blob *b = find(p, &key);
        assert_non_null(b);
        m.bulk = (struct slice){b->data, b->size};
        assert_true(!w.each_alone || key.kind == BLOB_CONTRIBUTION);
        w.sent[p->index] += b->size;
        w.got[to] += b->size;
    }
    if (!w.star || !p->index || !to) sim_send(&w.sim, p->index, to, &m);
}

static void perform(struct peer *p)
{
    for (size_t i = 0; i < w.out.count; i++) {  // grows while it is walked
        const struct effect *e = &w.out.effects[i];
        if (e->kind == EFFECT_SEND) post(p, e);
        if (e->kind == EFFECT_WORK) done(p, (const void *)e->payload.data);
    }
    assert_int_equal(w.out.dropped, 0);
    outbox_reset(&w.out);
}

static void receive(void *context, uint32_t at, uint32_t sender, const struct wire *wire)
{
    struct peer *p = &w.peers[at];
    const struct message *m = &wire->message;
    const struct core_id *from = &w.peers[sender].id;
    (void)context;
    if (p->dead) return;
    struct blob_expected expected = {0};
    struct blob_key key;
    if (m->type == MESSAGE_DATA_ACK && !blob_key_of_ack(&key, &m->data_ack))
        reduce_acked(&p->sums, sender, &key, m->data_ack.have);
    if (m->type == MESSAGE_DATA_PULL && !blob_key_of_pull(&key, &m->data_pull))
        reduce_pulled(&p->sums, from, &key, &w.out);
    if (m->type == MESSAGE_DATA && !blob_key_of_data(&expected.key, &m->data)) {
        const enum blob_wanted wanted = reduce_data(&p->sums, from, &m->data, &expected, &w.out);
        assert_int_not_equal(wanted, BLOB_REFUSED);
        if (wanted == BLOB_WANTED) {
            assert_int_equal(m->bulk.size, expected.size);
            const struct core_hash hash = hash_bytes(m->bulk.data, m->bulk.size);
            assert_true(hash_is_zero(&expected.hash) || hash_equal(&hash, &expected.hash));
            keep(p, &expected.key, m->bulk.data, m->bulk.size);
            (void)reduce_stored(&p->sums, from, &m->data, &expected.key, &w.out);
        }
    }
    perform(p);
}

// Messages overtake each other by some steps.
static uint64_t way_us(void *context, uint32_t from, uint32_t to, const struct wire *wire)
{
    (void)context, (void)from, (void)to, (void)wire;
    return 1 + sim_chance(&w.sim, 3000 * STEP_MS);
}

static const struct sim_rules rules = {.way_us = way_us, .message = receive};

static void deliver(void)
{
    w.now_ms += STEP_MS;
    while (timeline_next(&w.sim.timeline) <= 1000 * w.now_ms) {
        struct sim_event e;
        sim_take(&w.sim, &e);
        sim_handle(&w.sim, &e);
        sim_done(&e);
    }
    w.sim.now_us = 1000 * w.now_ms;
}

// ---- a round ----

static void begin(uint64_t seed, bool each_alone)
{
    memset(&w, 0, sizeof w);
    w.each_alone = each_alone;
    const struct rng rng = rng_from(seed, 3);
    sim_open(&w.sim, &rules, NULL, PEERS, rng);
    w.count = 1 + sim_chance(&w.sim, PEERS);
    w.sim.unordered = true;
    w.sim.odds[SIM_DROPPED] = seed % 3 ? 10 * sim_chance(&w.sim, 20) : 0;
    w.now_ms = 1000;
    w.sim.now_us = 1000 * w.now_ms;
    assert_int_equal(outbox_open(&w.out, 4096, 8 << 20), CORE_ERR_OK);
    struct reduce_member members[PEERS];
    const uint64_t hosts = 1 + rng_below(&w.sim.rng, w.count);
    for (uint32_t i = 0; i < w.count; i++) {
        const uint64_t host = i % hosts;
        w.peers[i].index = i;
        w.peers[i].id = (struct core_id){{1, (uint8_t)i}};
        sim_name(&w.sim, i, &w.peers[i].id);
        w.sim.peers[i].up = true;
        for (uint32_t k = 0; k < i; k++) sim_link(&w.sim, i, k);
        const bool reachable = seed % 6 != 5 || i == 0;  // now and then one sums alone
        members[i] = (struct reduce_member){
            w.peers[i].id, {.slot = i, .host = hash_bytes(&host, sizeof host), .weight = 1, .reachable = reachable}};
        for (uint32_t e = 0; e < ELEMENTS; e++) w.peers[i].vector[e] = (int8_t)((int)rng_below(&w.sim.rng, 255) - 127);
    }
    for (uint32_t i = 0; i < w.count; i++) {
        struct peer *p = &w.peers[i];
        const struct reduce_options options = {.self = p->id,
                                               .elements = ELEMENTS,
                                               .resend_ms = w.sim.odds[SIM_DROPPED] ? 100 : 10000,
                                               .bytes_per_ms = 1000,
                                               .each_alone = each_alone,
                                               .job = {gone, prove, proves, p, NULL},
                                               .counts = &w.counts};
        assert_int_equal(reduce_open(&p->sums, &options), CORE_ERR_OK);
        reduce_begin(&p->sums, 7, members, w.count, false);
        assert_int_equal(p->sums.self, i);
    }
}

static uint64_t weight_of(uint32_t slot)
{
    return 3 + slot % 4;
}

static void contribute(struct peer *p)
{
    uint8_t bytes[10 + TREE_SHARD_MAX * CORE_HASH_SIZE];
    struct writer proof = writer_over(bytes, sizeof bytes);
    write_u8(&proof, (uint8_t)p->index);
    write_u64(&proof, weight_of(p->index));
    write_u8(&proof, (uint8_t)p->sums.shards);
    for (uint32_t shard = 0; shard < p->sums.shards; shard++) {
        uint64_t first;
        const uint64_t count = tree_shard_range(ELEMENTS, p->sums.shards, shard, &first);
        const struct blob_key key = {
            .round = p->sums.round, .kind = BLOB_CONTRIBUTION, .shard = shard, .slot = p->index};
        const struct core_hash hash = hash_bytes(p->vector + first, count);
        keep(p, &key, p->vector + first, count);
        write_bytes(&proof, hash.bytes, sizeof hash.bytes);
    }
    uint32_t slot;
    for (uint32_t i = 0; i < w.count; i++)  // everyone hears it
        assert_int_equal(prove(&w.peers[i], p->sums.round, (struct slice){bytes, proof.size}, &slot), CORE_ERR_OK);
    reduce_own_here(&p->sums, true);
}

// What one loop gives; weights are divided by their greatest common factor.
static void compare(const struct peer *p, uint64_t set)
{
    uint64_t raw[PEERS];
    uint32_t weights[PEERS], slots[PEERS], count = 0;
    for (uint32_t i = 0; i < w.count; i++)
        if (set >> i & 1) raw[count] = weight_of(i), slots[count++] = i;
    uint64_t factor = 1;
    for (uint64_t d = 1; d <= raw[0]; d++) {
        bool all = true;
        for (uint32_t i = 0; i < count; i++) all &= raw[i] % d == 0;
        if (all) factor = d;
    }
    for (uint32_t i = 0; i < count; i++) weights[i] = (uint32_t)(raw[i] / factor);
    for (uint32_t shard = 0; shard < p->sums.shards; shard++) {
        uint64_t first;
        const uint64_t elements = tree_shard_range(ELEMENTS, p->sums.shards, shard, &first);
        if (!elements) continue;
        const uint32_t top = reduce_top_level(&p->sums);
        const struct blob_key key = reduce_sum_key(&p->sums, top, 0, shard);
        const struct blob *b = find(p, &key);
        assert_non_null(b);
        int64_t sums[ELEMENTS];
        assert_int_equal(sum_unpack(sums, b->data, reduce_sum(&p->sums, top, 0, shard)->bits, elements), CORE_ERR_OK);
        for (uint64_t e = 0; e < elements; e++) {
            int64_t expected = 0;
            for (uint32_t i = 0; i < count; i++) expected += (int64_t)weights[i] * w.peers[slots[i]].vector[first + e];
            assert_int_equal(sums[e], expected);
        }
    }
}

static void end(void)
{
    for (uint32_t i = 0; i < w.count; i++) {
        reduce_close(&w.peers[i].sums);
        for (uint32_t k = 0; k < w.peers[i].blob_count; k++) free(w.peers[i].blobs[k].data);
    }
    sim_close(&w.sim);
    outbox_close(&w.out);
}

static void step_until(bool (*step)(struct peer *))
{
    for (bool all = false; !all; deliver()) {
        all = true;
        for (uint32_t i = 0; i < w.count; i++) {
            if (w.peers[i].dead) continue;
            all &= step(&w.peers[i]);
            perform(&w.peers[i]);
        }
        assert_true(w.now_ms < LIMIT_MS);
    }
}

static bool hand_over(struct peer *p)
{
    return reduce_hand_over(&p->sums, w.now_ms, &w.out);
}

static bool sum_up(struct peer *p)
{
    reduce_advance(&p->sums, w.now_ms, &w.out);
    return reduce_complete(&p->sums);
}

static void sums_are_what_one_loop_gives(void **state)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        begin(seed, seed % 4 > 1);
        for (uint32_t i = 0; i < w.count; i++) contribute(&w.peers[i]);
        step_until(hand_over);
        // One dies once its shards lie on others; it counts all the same.
        if (w.count > 2 && seed % 2) w.peers[rng_below(&w.sim.rng, w.count)].dead = true;
        const uint64_t set = w.count == 64 ? UINT64_MAX : (UINT64_C(1) << w.count) - 1;
        for (uint32_t i = 0; i < w.count; i++) {
            reduce_decide(&w.peers[i].sums, 0, set, seed % 5 == 0, w.now_ms, &w.out);
            perform(&w.peers[i]);
        }
        step_until(sum_up);
        for (uint32_t i = 0; i < w.count; i++)
            if (!w.peers[i].dead) compare(&w.peers[i], set);
        end();
    }
}

// All the others have left: nobody could hold a copy, and the sum is the own vector.
static void the_last_one_goes_on(void **state)
{
    for (uint64_t seed = 1; seed <= 10; seed++) {
        begin(seed, seed % 2);
        const uint32_t last = (uint32_t)rng_below(&w.sim.rng, w.count);
        for (uint32_t i = 0; i < w.count; i++) w.peers[i].dead = i != last;
        struct peer *p = &w.peers[last];
        contribute(p);
        assert_true(reduce_alone(&p->sums));
        reduce_decide(&p->sums, 0, UINT64_C(1) << last, false, w.now_ms, &w.out);
        perform(p);
        step_until(sum_up);
        compare(p, UINT64_C(1) << last);
        end();
    }
}

// Everybody is sent a false result of each shard, before and after the set is decided.
static void send_false_sums(uint64_t members)
{
    uint8_t set[8];
    struct writer writer = writer_over(set, sizeof set);
    write_u64(&writer, members);
    for (uint32_t i = 1; i < w.count; i++) {
        struct reduce *r = &w.peers[i].sums;
        for (uint32_t shard = 0; shard < r->shards; shard++) {
            const struct message_data m = {.round = 7,
                                           .kind = BLOB_PARTIAL,
                                           .level = reduce_top_level(r),
                                           .shard = shard,
                                           .bits = r->decided ? reduce_sum(r, reduce_top_level(r), 0, shard)->bits : 16,
                                           .set = {set, writer.size}};
            struct blob_expected expected;
            assert_int_equal(blob_key_of_data(&expected.key, &m), CORE_ERR_OK);
            assert_int_equal(reduce_data(r, &w.peers[0].id, &m, &expected, &w.out), BLOB_UNWANTED);
            assert_int_equal(w.out.count, 0);
        }
    }
}

// Nobody takes a sum, and each sends its vector to every other once, and not a byte more.
static void who_trusts_no_sum_sends_its_vector_to_all(void **state)
{
    for (uint64_t seed = 3; seed <= 60; seed += 3) {  // in these no message is lost
        begin(seed, true);
        const uint64_t set = (UINT64_C(1) << w.count) - 1;
        for (uint32_t i = 0; i < w.count; i++) contribute(&w.peers[i]);
        step_until(hand_over);
        send_false_sums(set);
        for (uint32_t i = 0; i < w.count; i++) {
            reduce_decide(&w.peers[i].sums, 0, set, false, w.now_ms, &w.out);
            perform(&w.peers[i]);
        }
        send_false_sums(set);
        step_until(sum_up);
        for (uint32_t i = 0; i < w.count; i++) {
            compare(&w.peers[i], set);
            assert_int_equal(w.sent[i], (w.count - 1) * ELEMENTS);
            assert_int_equal(w.got[i], (w.count - 1) * ELEMENTS);
        }
        end();
    }
}

static void next_round(struct peer *p)
{
    struct reduce_member members[PEERS];
    memcpy(members, p->sums.members, w.count * sizeof *members);
    reduce_begin(&p->sums, p->sums.round + 1, members, w.count, false);
}

// Who gets no answer from an owner turns to who answers: it is kept waiting in one round, and in no later one.
static void who_has_one_link_learns_it(void **state)
{
    uint32_t misled = 0;
    for (uint64_t seed = 3; seed <= 60; seed += 3) {  // in these no message is lost on a link
        begin(seed, seed % 2);
        w.star = true;
        struct reduce_counts counts[PEERS] = {0};
        uint32_t rounds[PEERS] = {0};
        for (uint32_t i = 0; i < w.count; i++) {
            w.peers[i].sums.options.resend_ms = 400;  // letters overtake each other by some steps
            w.peers[i].sums.options.counts = &counts[i];
        }
        for (uint32_t round = 0; round < 4 && w.count <= TREE_CANDIDATE_MAX; round++) {
            for (uint32_t i = 0; i < w.count; i++) counts[i].resent = 0;
            for (uint32_t i = 0; i < w.count; i++) contribute(&w.peers[i]);
            step_until(hand_over);
            const uint64_t set = (UINT64_C(1) << w.count) - 1;
            for (uint32_t i = 0; i < w.count; i++) {
                rounds[i] += counts[i].resent > 0;
                assert_in_range(rounds[i], 0, i > 0);
                reduce_decide(&w.peers[i].sums, 0, set, false, w.now_ms, &w.out);
                perform(&w.peers[i]);
            }
            step_until(sum_up);
            for (uint32_t i = 0; i < w.count; i++) compare(&w.peers[i], set);
            for (struct sim_event e; sim_take(&w.sim, &e);) sim_done(&e);  // of this round
            w.sim.now_us = 1000 * w.now_ms;
            for (uint32_t i = 0; i < w.count; i++) next_round(&w.peers[i]);
        }
        for (uint32_t i = 0; i < w.count; i++) misled += rounds[i];
        end();
    }
    assert_true(misled > 0);
}

// What this peer's line needs time for isn't sent again before that time is over, nor asked for.
static void a_slow_line_has_time(void **state)
{
    enum { LINE_MS = 1000 };
    begin(3, false);
    assert_true(w.count > 2);
    struct reduce_counts counts = {0};
    struct peer *p = &w.peers[1];
    p->sums.options.resend_ms = 100;
    p->sums.options.counts = &counts;
    reduce_line_set(&p->sums, ELEMENTS / LINE_MS);
    contribute(p);
    uint64_t again_ms = 0;
    const uint64_t began_ms = w.now_ms;
    for (; !counts.resent; again_ms = w.now_ms += STEP_MS) (void)reduce_hand_over(&p->sums, w.now_ms, &w.out);
    assert_in_range(again_ms - began_ms, 2 * LINE_MS, 2 * LINE_MS + 200);
    for (uint32_t i = 0; i < w.count; i++) next_round(&w.peers[i]);
    assert_int_equal(p->sums.line, ELEMENTS / LINE_MS);
    for (uint32_t i = 0; i < w.count; i++) contribute(&w.peers[i]);
    reduce_decide(&p->sums, 0, (UINT64_C(1) << w.count) - 1, false, w.now_ms, &w.out);
    const struct partial_sum *sum = reduce_sum(&p->sums, reduce_top_level(&p->sums), 0, 0);
    assert_int_equal(sum->pull.next_ms, w.now_ms + 100 + 2 * LINE_MS * sum->bits / 8);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(sums_are_what_one_loop_gives),
        cmocka_unit_test(the_last_one_goes_on),
        cmocka_unit_test(who_trusts_no_sum_sends_its_vector_to_all),
        cmocka_unit_test(who_has_one_link_learns_it),
        cmocka_unit_test(a_slow_line_has_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
