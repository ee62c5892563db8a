#include "world.h"

#include <stdlib.h>
#include <string.h>

#include "gossip/level.h"
#include "gossip/reduce/sum.h"
#include "llm/jobs/train/model_spec.h"
#include "runs/train/commit.h"
#include "runs/train/cut.h"
#include "runs/train/work.h"

struct world world;
struct more more;

static const struct job_kind *const kinds[] = {&train_kind};

static bool any_spec(void *context, const struct job_kind *kind, const void *spec)
{
    (void)context, (void)kind, (void)spec;
    return true;
}

static struct core_hash first_params(void)
{
    return hash_bytes("first", 5);
}

static int8_t element_of(uint32_t slot, uint64_t e)
{
    return (int8_t)((slot * 37 + e * 11) % 255 - 127);
}

struct core_hash weighted_params_of(const uint32_t weights[PEERS_MAX])
{
    static int64_t sums[ELEMENTS];
    for (uint64_t e = 0; e < ELEMENTS; e++) {
        sums[e] = 0;
        for (uint32_t slot = 0; slot < PEERS_MAX; slot++) sums[e] += (int64_t)weights[slot] * element_of(slot, e);
    }
    return hash_bytes((const uint8_t *)sums, sizeof sums);
}

struct core_hash params_of(uint64_t set)
{
    uint32_t weights[PEERS_MAX];
    for (uint32_t slot = 0; slot < PEERS_MAX; slot++) weights[slot] = set >> slot & 1;
    return weighted_params_of(weights);
}

// ---- blobs ----

static struct blob *blob_find(struct node *n, const struct blob_key *key)
{
    for (uint32_t i = 0; i < n->blob_count; i++)
        if (blob_key_equal(&n->blobs[i].key, key)) return &n->blobs[i];
    return NULL;
}

static void blob_put(struct node *n, const struct blob_key *key, const uint8_t *data, size_t size)
{
    if (blob_find(n, key)) return;
    assert_true(n->blob_count < BLOBS);
    struct blob *b = &n->blobs[n->blob_count++];
    *b = (struct blob){.key = *key, .data = malloc(size + 1), .size = size};
    if (size) memcpy(b->data, data, size);
}

// ---- what leaves a peer ----

static void send(uint32_t from, uint32_t to, const struct message *m)
{
    struct message full = *m;
    if (m->type == MESSAGE_DATA) {
        struct blob_key key;
        if (blob_key_of_data(&key, &m->data)) return;
        const struct blob *b = blob_find(&world.nodes[from], &key);
        if (!b) return;
        full.bulk = (struct slice){b->data, b->size};
    }
    sim_send(&world.sim, from, to, &full);
}

// As long as `train_ms` says for a batch of 12 windows.
static uint64_t train_ms(uint32_t index, const struct work_train *work)
{
    return world.train_ms[index] * work->windows / 12;
}

// The unit that is in progress ends with the step that it is at.
static void hurry(uint32_t index, const struct work_hurry *hurry)
{
    const struct timeline *t = &world.sim.timeline;
    for (size_t i = 0; i < t->count; i++) {
        struct sim_event *e = (struct sim_event *)(void *)(t->events + t->keys[i].place * t->event_size);
        struct work_train *work = e->data;
        if (e->kind != SIM_OWN || e->node != index || e->number != WORK_TRAIN || !work) continue;
        if (work->round != hurry->round || work->most) continue;
        const uint64_t step = train_ms(index, work) / work->steps.count, left = t->keys[i].at / 1000 - world.now_ms;
        work->most = work->steps.count - (uint32_t)(left / step);
        if (!work->most) work->most = 1;
        const struct sim_event sooner = *e;
        e->data = NULL;
        sim_push(&world.sim, sooner, 1000 * (left - (work->steps.count - work->most) * step));
    }
}

void perform(uint32_t index)
{
    struct node *n = &world.nodes[index];
    bool failed = false;
    for (size_t i = 0; i < world.out.count; i++) {
        const struct effect *e = &world.out.effects[i];
        if (e->kind == EFFECT_PERSIST && (n->full || failed)) {
            failed = true;
            peer_persist_failed(n->peer, e->kind_of, e->payload, world.now_ms);
        } else if (failed) {
            continue;
        } else if (e->kind == EFFECT_SEND) {
            const uint32_t to = sim_find(&world.sim, &e->to);
            const struct sim_link *link = to == SIM_NOBODY ? NULL : sim_link_find(&world.sim, index, to);
            if (link && link->up) send(index, to, &e->message);
        } else if (e->kind == EFFECT_WORK && e->kind_of == WORK_HURRY) {
            hurry(index, (const void *)e->payload.data);
        } else if (e->kind == EFFECT_WORK && e->kind_of != WORK_DROP) {
            void *job = malloc(e->payload.size);
            memcpy(job, e->payload.data, e->payload.size);
            struct work_train *unit = e->kind_of == WORK_TRAIN ? job : NULL;
            if (unit && more.epoch_windows) unit->steps.count = unit->share.steps;
            n->reducing += e->kind_of == WORK_REDUCE;
            n->training += e->kind_of == WORK_TRAIN;
            if (n->training > n->most_training) n->most_training = n->training;
            const uint64_t ms = e->kind_of == WORK_TRAIN     ? train_ms(index, job)
                                : e->kind_of == WORK_MEASURE ? 2 + world.measure_ms[index]
                                : e->kind_of == WORK_REDUCE  ? REDUCE_MS
                                : e->kind_of == WORK_FETCH   ? 2 + world.fetch_ms[index]
                                                             : 2;
            sim_push(&world.sim, (struct sim_event){.kind = SIM_OWN, .node = index, .number = e->kind_of, .data = job},
                     1000 * ms);
        }
    }
    outbox_reset(&world.out);
}

// ---- work ----

static void do_train(struct node *n, const struct work_train *work, struct work_result *result)
{
    static uint8_t update[ELEMENTS];
    for (uint64_t e = 0; e < ELEMENTS; e++) update[e] = (uint8_t)element_of(work->slot, e);
    for (uint32_t shard = 0; shard < work->shards; shard++) {
        uint64_t first;
        const uint64_t count = tree_shard_range(work->elements, work->shards, shard, &first);
        const struct blob_key key = {.run = work->run,
                                     .round = work->round,
                                     .attempt = work->attempt,
                                     .kind = BLOB_CONTRIBUTION,
                                     .shard = shard,
                                     .slot = work->slot};
        blob_put(n, &key, update + first, count);
        result->train.shards[shard] = hash_bytes(update + first, count);
    }
    result->round = work->round;
    result->attempt = work->attempt;
    result->train.update_root = hash_bytes(update, sizeof update);
    result->train.loss = 2;
    result->train.weight = work->windows * (uint64_t)64;
    result->train.tokens = result->train.weight * (work->most                          ? work->most
                                                   : more.windows_most || more.hurries ? work->steps.count
                                                                                       : 1);
}

static void do_reduce(struct node *n, const struct work_reduce *work, struct work_result *result)
{
    struct sum_input inputs[WORK_INPUTS_MAX];
    uint8_t out[ELEMENTS * 8];
    result->round = work->key.round;
    result->attempt = work->key.attempt;
    result->reduce.key = work->key;
    n->reducing--;
    for (uint32_t i = 0; i < work->count; i++) {
        const struct blob *b = blob_find(n, &work->inputs[i].key);
        assert_non_null(b);
        inputs[i] = (struct sum_input){b->data, work->inputs[i].bits, work->inputs[i].weight};
    }
    assert_int_equal(sum_reduce(out, work->bits, inputs, work->count, work->elements), CORE_ERR_OK);
    blob_put(n, &work->key, out, sum_bytes(work->bits, work->elements));
}

static void do_apply(struct node *n, const struct work_apply *work, struct work_result *result)
{
    static int64_t sums[ELEMENTS];
    for (uint32_t shard = 0; shard < work->shards; shard++) {
        uint64_t first;
        const uint64_t count = tree_shard_range(work->elements, work->shards, shard, &first);
        struct blob_key key = work->top;
        key.shard = shard;
        const struct blob *b = blob_find(n, &key);
        assert_non_null(b);
        assert_int_equal(sum_unpack(sums + first, b->data, work->bits, count), CORE_ERR_OK);
    }
    result->round = work->round;
    result->attempt = work->attempt;
    result->apply.params_hash = hash_bytes((const uint8_t *)sums, sizeof sums);
}

static void do_job(const struct sim_event *e)
{
    struct node *n = &world.nodes[e->node];
    struct work_result result = {.kind = (enum work_kind)e->number};
    n->training -= e->number == WORK_TRAIN;
    if (e->number == WORK_TRAIN && more.fails[e->node]) {
        const struct work_train *work = e->data;
        result.run = work->run;
        result.round = work->round;
        result.attempt = work->attempt;
        result.err = more.fails[e->node];
    } else if (e->number == WORK_TRAIN) {
        result.run = ((const struct work_train *)e->data)->run;
        do_train(n, e->data, &result);
    } else if (e->number == WORK_REDUCE) {
        result.run = ((const struct work_reduce *)e->data)->key.run;
        do_reduce(n, e->data, &result);
    } else if (e->number == WORK_APPLY) {
        result.run = ((const struct work_apply *)e->data)->top.run;
        do_apply(n, e->data, &result);
    } else if (e->number == WORK_MEASURE) {
        const struct work_measure *work = e->data;
        result.run = work->run;
        result.round = work->round;
        result.measure.windows = (work->windows - work->first + work->stride - 1) / work->stride;
        result.measure.loss = loss_of(e->node);
    } else {
        const struct work_fetch *work = e->data;
        result.run = work->run;
        result.round = work->round;
        result.fetch.what = work->what;
        result.fetch.object = work->object;
        if (more.lost && work->what == FETCH_DATASET) result.err = CORE_ERR_UNREACHABLE;
    }
    peer_work_done(n->peer, &result.run, &result, world.now_ms, &world.out);
    perform(e->node);
}

static void count_ways(const struct message *m)
{
    struct commit c;
    const bool cast = m->type == MESSAGE_CAST && m->cast.topic == TOPIC_COMMIT, word = m->type == MESSAGE_RUN_COMMIT;
    if (!(cast || word) || commit_read(cast ? m->cast.payload : m->run_commit.commit, &c)) return;
    world.ways_told += c.apart > 0;
}

static void take_message(void *context, uint32_t at, uint32_t sender, const struct wire *wire)
{
    struct node *n = &world.nodes[at];
    const struct core_id *from = &world.nodes[sender].key.id;
    const struct message *m = &wire->message;
    (void)context;
    count_ways(m);
    if (m->type != MESSAGE_DATA) {
        (void)!peer_message(n->peer, from, m, world.now_ms, &world.out);
        perform(at);
        return;
    }
    struct blob_expected expected;
    const enum blob_wanted wanted = peer_data(n->peer, from, &m->data, &expected, world.now_ms, &world.out);
    perform(at);
    assert_int_not_equal(wanted, BLOB_REFUSED);
    if (wanted != BLOB_WANTED) return;
    assert_int_equal(m->bulk.size, expected.size);
    blob_put(n, &expected.key, m->bulk.data, m->bulk.size);
    peer_stored(n->peer, from, &m->data, world.now_ms, &world.out);
    perform(at);
}

static void linked(void *context, uint32_t at, uint32_t other)
{
    (void)context;
    peer_link_up(world.nodes[at].peer, &world.nodes[other].key.id, world.now_ms, &world.out);
    perform(at);
}

static void unlinked(void *context, uint32_t at, uint32_t other)
{
    (void)context;
    peer_link_down(world.nodes[at].peer, &world.nodes[other].key.id, world.now_ms, &world.out);
    perform(at);
}

static uint64_t way_us(void *context, uint32_t from, uint32_t to, const struct wire *wire)
{
    (void)context, (void)from, (void)to, (void)wire;
    return 1000 * LINK_MS;
}

static uint64_t close_us(void *context, uint32_t from, uint32_t to)
{
    (void)context, (void)from, (void)to;
    return 0;
}

// All have links to all, and nobody dials.
static const struct sim_rules rules = {
    .way_us = way_us, .close_us = close_us, .message = take_message, .linked = linked, .unlinked = unlinked};

// ---- the world ----

void step(void)
{
    while (timeline_next(&world.sim.timeline) <= 1000 * world.now_ms) {
        struct sim_event e;
        sim_take(&world.sim, &e);
        if (e.kind != SIM_OWN)
            sim_handle(&world.sim, &e);
        else if (e.data && !world.nodes[e.node].dead)
            do_job(&e);
        sim_done(&e);
    }
    for (uint32_t i = 0; i < world.count; i++) {
        struct node *n = &world.nodes[i];
        if (n->dead || peer_next_ms(n->peer) > world.now_ms) continue;
        peer_tick(n->peer, world.now_ms, &world.out);
        perform(i);
    }
    world.sim.now_us = 1000 * ++world.now_ms;
}

static void set_dead(uint32_t index, bool dead)
{
    world.nodes[index].dead = dead;
    world.sim.peers[index].up = !dead;
}

void kill_node(uint32_t index)
{
    set_dead(index, true);
    for (uint32_t i = 0; i < world.count; i++) sim_tell_down(&world.sim, index, i);
}

void wake_node(uint32_t index)
{
    set_dead(index, false);
    for (uint32_t i = 0; i < world.count; i++)
        if (!world.nodes[i].dead && i != index) sim_link(&world.sim, index, i);
}

double loss_of(uint32_t index)
{
    return 2 + 0.25 * index;
}

void begin_run(uint64_t set, uint32_t rounds, uint32_t deadline_ms)
{
    static uint8_t bytes[RUN_SPEC_LIMIT];
    const uint32_t first = (uint32_t)__builtin_ctzll(set);
    struct run_spec s = {.created_ms = ++world.runs, .seed = 1, .rounds = rounds, .deadline_ms = deadline_ms};
    *spec_model(&s) = *config_preset("small");
    s.hyper = hyper_defaults();
    if (more.val_every || more.time_ms || more.windows_most || more.weight || more.hurries || more.level) {
        s.level = 1;
        s.hyper.carry_state = false;
        s.hyper.residual_decay = 0;
        s.val_every = more.val_every;
        s.val_windows = RUN_VAL_WINDOWS;
        s.time_ms = more.time_ms;
        s.weight = more.weight;
    }
    s.windows_most = more.windows_most;
    s.hurries = more.hurries;
    if (more.level) s.level = more.level;
    s.epochs.count = more.epoch_windows > 0;
    s.epochs.windows = more.epoch_windows;
    s.params = first_params();
    s.elements = ELEMENTS;
    s.tensors = 2;
    for (uint32_t i = 0; i < world.count; i++) {
        if (!(set >> i & 1)) continue;
        const uint32_t slot = s.member_count++;
        const bool reached = !(more.hidden >> i & 1);
        s.members[slot] =
            (struct run_member){.id = world.nodes[i].key.id, .slot = slot, .dialable = reached, .fresh = true};
    }
    struct writer w = writer_over(bytes, sizeof bytes);
    run_spec_encode(&w, &s, &world.nodes[first].key, &world.run);
    world.description = (struct slice){bytes, w.size};
    assert_int_equal(peer_run_start(world.nodes[first].peer, (struct slice){bytes, w.size}, world.now_ms, &world.out),
                     CORE_ERR_OK);
    perform(first);
}

void pass(uint64_t ms)
{
    for (uint64_t i = 0; i < ms; i++) step();
}

struct run_status status_of(uint32_t index)
{
    struct run_status s = {0};
    (void)peer_run_find(world.nodes[index].peer, &world.run, &s);
    return s;
}

static bool carried(void *context, const struct core_id *id)
{
    const uint32_t at = (uint32_t)((const struct node *)context - world.nodes), other = sim_find(&world.sim, id);
    const bool both = more.hidden >> at & more.hidden >> other & 1;
    return both && (more.apart >> at | more.apart >> other) & 1;
}

void open_world(uint32_t count, uint32_t deadline_ms)
{
    memset(&world, 0, sizeof world);
    world.count = count;
    world.now_ms = 1000;
    sim_open(&world.sim, &rules, NULL, count, rng_from(1, 1));
    world.sim.now_us = 1000 * world.now_ms;
    world.sim.unordered = true;
    assert_int_equal(outbox_open(&world.out, PEER_OUTBOX_EFFECTS, PEER_OUTBOX_BYTES), CORE_ERR_OK);
    for (uint32_t i = 0; i < count; i++) {
        struct node *n = &world.nodes[i];
        uint8_t seed[CORE_SEED_SIZE] = {(uint8_t)(i + 1)};
        n->key = sign_key_from_seed(seed);
        sim_name(&world.sim, i, &n->key.id);
        set_dead(i, false);
        world.train_ms[i] = 100;
        const struct peer_options options = {.gossip = {.key = n->key,
                                                        .seed = i,
                                                        .incarnation = 1,
                                                        .members_max = 16,
                                                        .cast_count = 256,
                                                        .cast_bytes = 1 << 20,
                                                        .name = {(const uint8_t *)"p", 1},
                                                        .addresses = {(const uint8_t *)"a", !(more.hidden >> i & 1)}},
                                             .kinds = kinds,
                                             .kind_count = 1,
                                             .accepts = any_spec,
                                             .relayed = carried,
                                             .context = n};
        assert_int_equal(peer_open(&n->peer, &options, world.now_ms), CORE_ERR_OK);
    }
    for (uint32_t i = 0; i < count; i++) {
        peer_start(world.nodes[i].peer, world.now_ms, &world.out);
        perform(i);
    }
    for (uint32_t i = 0; i < count; i++)
        for (uint32_t k = i + 1; k < count; k++) sim_link(&world.sim, i, k);
    pass(3000);  // gossip has settled
    begin_run((UINT64_C(1) << count) - 1, 3, deadline_ms);
}

void close_world(void)
{
    sim_close(&world.sim);
    for (uint32_t i = 0; i < world.count; i++) {
        peer_close(world.nodes[i].peer);
        for (uint32_t k = 0; k < world.nodes[i].blob_count; k++) free(world.nodes[i].blobs[k].data);
    }
    outbox_close(&world.out);
}

uint64_t run_to(uint32_t index, uint64_t round, uint64_t limit_ms)
{
    const uint64_t from = world.now_ms;
    while (world.now_ms < from + limit_ms && (!status_of(index).head || status_of(index).head->round < round)) step();
    assert_true(status_of(index).head->round >= round);
    return world.now_ms - from;
}

void cut_of(uint32_t index, uint64_t round, struct manifest *m, uint64_t *slots)
{
    uint64_t height;
    struct slice value, certificate;
    static struct cut cut;
    assert_true(peer_run_manifest(world.nodes[index].peer, &world.run, round, m, &height));
    assert_true(peer_run_decision(world.nodes[index].peer, &world.run, height, &value, &certificate));
    assert_int_equal(cut_decode(value, &cut), CORE_ERR_OK);
    *slots = cut.slots;
}
