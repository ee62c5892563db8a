// Groups in the simulator: peers with one to three programs each, which sum vectors and gather bytes, one operation
// after another. Programs come late, are slow, end and come again. The checks compare what programs get with a loop
// over the vectors of those that count.
//
// All programs of a node ask for the same, and every program can tell what the others ask for: the operation's number
// says what it is (group_vectors.h has its vectors).
//
// Groups with `ranks` also make private sums, with the masks of runs/group/mask.h. The sum of other members than all
// would have masks left; beside that, nobody may ever put together the sums of two different sets of members.
#include "bench/sim/peers/group.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "runs/group/value.h"
#include "bench/sim/peers/group_results.h"
#include "bench/sim/peers/group_state.h"
#include "bench/sim/peers/group_vectors.h"

enum {
    COMES = 0x400,  // events of this file, beside the kinds of work
    CALLS,
};

// ---- which node a slot is ----

static struct round *find_round(const struct world *w, uint64_t round)
{
    struct group_kept *kept = kept_of(w);
    for (uint32_t i = 1; i <= ROUNDS && i <= kept->round_count; i++)
        if (kept->rounds[(kept->round_count - i) % ROUNDS].round == round)
            return &kept->rounds[(kept->round_count - i) % ROUNDS];
    return NULL;
}

// The epoch's members, whose round begins now.
static void note_slots(struct node *n, const struct group_work *work)
{
    struct group_kept *kept = kept_of(n->world);
    struct group_member_look m;
    if (find_round(n->world, work->round)) return;
    struct round *r = &kept->rounds[kept->round_count++ % ROUNDS];
    *r = (struct round){.round = work->round};
    for (uint32_t i = 0; group_member_at(node_job(n), i, &m); i++)
        for (uint32_t k = 0; k < n->world->options.nodes; k++)
            if (id_equal(&n->world->nodes[k].key.id, &m.id)) r->node[m.slot] = (uint8_t)k;
}

static uint32_t node_of(const struct world *w, uint64_t round, uint32_t slot)
{
    const struct round *r = find_round(w, round);
    return r ? r->node[slot] : UINT32_MAX;
}

// ---- what an operation is ----

static struct group_call call_of(const struct world *w, const struct node *n, uint64_t operation)
{
    const struct group_kept *kept = kept_of(w);
    struct group_call call = group_call_for(operation, kept->programs[n->index].count, kept->ranks);
    if (operation % 11 == 10 && n->index == 1) call.label++;  // all must get MISMATCH, if it takes part
    return call;
}

// Two sums that differ by a member would tell its numbers.
static void note_together(struct world *w, const struct group_work *work)
{
    struct group_kept *kept = kept_of(w);
    uint64_t nodes = 0;
    if (!(work->call.flags & GROUP_PRIVATE)) return;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++)
        if (work->set >> slot & 1) nodes |= UINT64_C(1) << node_of(w, work->round, slot);
    if (kept->together && kept->together != nodes)
        world_fail(w, "private: sums of two sets of members were put together: %llx and %llx",
                   (unsigned long long)kept->together, (unsigned long long)nodes);
    kept->together = nodes;
}

// ---- programs ----

static void push(struct node *n, uint32_t kind, const void *work, size_t size, uint64_t in_us)
{
    struct sim_event e = {.kind = WORLD_WORK, .node = n->index, .life = n->sim->life, .number = kind};
    e.data = malloc(size);
    check(e.data);
    memcpy(e.data, work, size);
    sim_push(&n->world->sim, e, in_us);
}

static void later(struct node *n, uint32_t what, uint64_t in_us)
{
    push(n, what, &n->world->run, sizeof n->world->run, in_us);
}

static void tell(struct node *n, struct group_told *told)
{
    peer_work_done(n->peer, &n->world->run, told, node_ms(n), &n->world->out);
    node_finish(n);
}

static void tell_programs(struct node *n)
{
    const struct programs *p = &kept_of(n->world)->programs[n->index];
    struct group_told told = {.what = GROUP_TOLD_PROGRAMS, .program_count = p->count, .mask_key = p->mask_key};
    memcpy(told.programs, p->list, sizeof told.programs);
    tell(n, &told);
}

static void come(struct node *n)
{
    struct world *w = n->world;
    struct programs *p = &kept_of(w)->programs[n->index];
    p->count = 0;
    p->called = p->waits = false;
    const bool none = p->closed || n->index >= kept_of(w)->members || n->hostile;
    if (none) {
        tell_programs(n);
        return;
    }
    p->count = 1 + n->index % 3;
    p->came_us = w->sim.now_us;
    for (uint32_t i = 0; i < p->count; i++) p->list[i] = (struct group_program){rng_u64(&w->sim.rng), GROUP_ANY_RANK};
    memcpy(p->mask_key.bytes, &p->list[0].number, sizeof p->list[0].number);
    tell_programs(n);
    if (n->sim->up) later(n, CALLS, 1000);
}

static uint64_t think_us(struct world *w)
{
    const bool slow = w->options.faults && !w->calm && sim_chance(&w->sim, 40) == 0;
    return slow ? 1000000 + sim_chance(&w->sim, 9000000) : 1000 + sim_chance(&w->sim, 30000);
}

static bool is_over(const struct world *w)
{
    return kept_of(w)->count >= w->options.rounds && group_progress_is_over(w);
}

static void call(struct node *n)
{
    struct world *w = n->world;
    struct programs *p = &kept_of(w)->programs[n->index];
    const struct job *job = node_job(n);
    struct group_look look;
    if (!job || p->called || !p->count) return;
    group_look(job, &look);
    // The peer that dies for good isn't the last member: nobody would be left to end the group.
    const bool stays = w->victim != UINT32_MAX && n->index != w->victim && w->nodes[w->victim].sim->up &&
                       kept_of(w)->programs[w->victim].count;
    if (is_over(w) && look.member && stays) {
        later(n, CALLS, 50000);
        return;
    }
    if (is_over(w) && (look.member || n->index == w->victim)) {
        p->count = 0;
        p->closed = true;
        tell_programs(n);
        return;
    }
    // After a restart the epoch may still have the programs of before.
    if (p->came_us && group_rank(job, p->list[0].number) == GROUP_ANY_RANK && look.state == RUN_RUNNING) {
        later(n, group_rank_is_lost(job, p->list[0].number) ? COMES : CALLS, 50000);
        return;
    }
    group_progress_ranked(n);
    if (w->options.faults && !w->calm && p->count > 1 && sim_chance(&w->sim, 50) == 0) {  // one of them ends
        p->count--;
        tell_programs(n);
        if (!n->sim->up) return;
    }
    struct group_told told = {.what = GROUP_TOLD_CALLED, .call = call_of(w, n, look.operation)};
    p->called = true;
    p->called_us = w->sim.now_us;
    told.serial = ++p->serial;
    if (w->options.verbose)
        fprintf(stderr, "%8.3f s  peer %u  calls operation %llx in epoch %llu\n", (double)w->sim.now_us / 1e6, n->index,
                (unsigned long long)look.operation, (unsigned long long)look.epoch);
    tell(n, &told);
}

// ---- what programs get ----

static void check_sum(struct world *w, const struct group_work *work, const struct blob *b)
{
    const uint64_t count = work->call.count;
    if (b->size != 4 * count) {
        world_fail(w, "group: the result of operation %llu has another size", (unsigned long long)work->operation);
        return;
    }
    for (uint64_t i = 0; i < count; i++) {
        uint32_t sum = 0;
        for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++)
            if (work->set >> slot & 1)
                sum +=
                    (uint32_t)group_element(node_of(w, work->round, slot), work->operation, i) * work->programs[slot];
        if (memcmp(&sum, b->data + 4 * i, 4) == 0) continue;
        world_fail(w, "group: operation %llu has a false sum", (unsigned long long)work->operation);
        return;
    }
}

static void give(struct node *n, const struct group_work *work)
{
    struct world *w = n->world;
    struct group_kept *kept = kept_of(w);
    struct programs *p = &kept->programs[n->index];
    const struct blob_key key = {.run = w->run, .round = work->round, .kind = BLOB_RESULT};
    if (!p->called || work->serial != p->serial) {
        if (!w->options.faults) world_fail(w, "group: peer %u gets an answer without a call", n->index);
        return;  // it has come twice
    }
    p->called = false;
    group_progress_answered(n);
    if (w->options.verbose)
        fprintf(stderr, "%8.3f s  peer %u  gets operation %llx: error %u, set %llx\n", (double)w->sim.now_us / 1e6,
                n->index, (unsigned long long)work->operation, work->error, (unsigned long long)work->set);
    if (!group_is_result(work->error)) {
        const bool again =
            work->error == GROUP_TIMED_OUT || work->error == GROUP_LIMIT || work->error == GROUP_UNREACHABLE;
        later(n, again ? COMES : CALLS, think_us(w));
        return;
    }
    struct given now = {work->operation, work->error ? 0 : work->set, work->error, {{0}}};
    const struct blob *b = work->error ? NULL : disk_get(&n->disk, &key);
    if (!work->error && !b) world_fail(w, "group: peer %u is given a result that it does not have", n->index);
    if (b) now.result = hash_bytes(b->data, b->size);
    if (b && work->call.what == GROUP_REDUCE) check_sum(w, work, b);
    if (b && kept->ranks && work->counted != kept->ranks)
        world_fail(w, "group: operation %llu has %u of %u ranks", (unsigned long long)work->operation, work->counted,
                   kept->ranks);
    if (b && work->call.what == GROUP_GATHER && !work->in_time && !group_spec_of(node_job(n))->timeout_ms)
        world_fail(w, "group: operation %llu leaves out peer %u", (unsigned long long)work->operation, n->index);
    struct given *first = &kept->given[work->operation % RESULTS];
    if (first->operation != work->operation) {
        kept->count++;
        *first = now;
        struct node *joins = group_progress_result(w);
        if (joins) later(joins, COMES, sim_chance(&w->sim, 50000));
    }
    if (first->error != now.error || first->set != now.set || !hash_equal(&first->result, &now.result))
        world_fail(w, "two results: operation %llu gives peer %u other bits than the first one",
                   (unsigned long long)work->operation, n->index);
    later(n, CALLS, think_us(w) + group_progress_pause_us(n));
}

// ---- work ----

static void put(struct node *n, uint64_t round, enum blob_kind kind, uint32_t slot, const void *data, size_t size)
{
    const struct blob_key key = {.run = n->world->run, .round = round, .kind = kind, .slot = slot};
    if (!disk_get(&n->disk, &key)) disk_put(&n->disk, &key, data, size);
}

static const struct blob *get(struct node *n, uint64_t round, enum blob_kind kind, uint32_t slot)
{
    const struct blob_key key = {.run = n->world->run, .round = round, .kind = kind, .slot = slot};
    const struct blob *b = disk_get(&n->disk, &key);
    if (!b) world_fail(n->world, "group: peer %u lacks a blob of kind %u that it works on", n->index, kind);
    return b;
}

// A key that the node lacks leaves masks in the sum.
static void give_vector(struct node *n, const struct group_work *work, uint8_t *out)
{
    struct group_member_look m;
    uint64_t own, keys[REDUCE_SLOTS] = {0};
    memcpy(&own, kept_of(n->world)->programs[n->index].mask_key.bytes, sizeof own);
    for (uint32_t i = 0; node_job(n) && group_member_at(node_job(n), i, &m); i++) {
        if (!m.programs) continue;
        memcpy(&keys[m.slot], m.mask_key.bytes, sizeof keys[0]);
        keys[m.slot] += own;
    }
    group_vector(n->index, work, find_round(n->world, work->round)->node, keys, out);
}

static void measure(struct node *n, const struct group_work *work, struct group_told *told)
{
    uint8_t bytes[GROUP_PROGRAMS_MAX * GROUP_PART_BYTES] = {1};
    told->what = GROUP_TOLD_MEASURED;
    told->bytes = 2;
    if (work->call.whole && work->call.what == GROUP_REDUCE) {
        give_vector(n, work, bytes);
        told->bytes = 4 * GROUP_VECTOR_LEAST;
    } else if (work->call.whole && work->call.bytes) {
        group_part(n->index, work, bytes, work->call.bytes);
        told->bytes = work->call.bytes;
    }
    put(n, work->round, BLOB_BEGIN, work->slot, bytes, told->bytes);
}

// All parts by slot, out of the beginnings or the parts themselves.
static void gather(struct node *n, const struct group_work *work, enum blob_kind kind, struct group_told *told)
{
    uint8_t all[REDUCE_SLOTS * 3 * GROUP_PART_BYTES];
    size_t size = 0;
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        const struct blob *b = work->set >> slot & 1 ? get(n, work->round, kind, slot) : NULL;
        if (!b) continue;
        if (b->size != work->bytes[slot]) world_fail(n->world, "group: a part has another size than was said");
        memcpy(all + size, b->data, b->size);
        size += b->size;
    }
    told->bytes = size;
    told->hash = hash_bytes(all, size);
    put(n, work->round, BLOB_RESULT, 0, all, size);
}

static void join(struct node *n, const struct group_work *work, struct group_told *told)
{
    told->what = GROUP_TOLD_JOINED;
    told->bytes = 4;
    told->bits_one = told->bits_all = 32;
    if (!work->call.whole) {
        put(n, work->round, BLOB_GRID, 0, "grid", 4);
        return;
    }
    if (work->call.what == GROUP_GATHER) {
        gather(n, work, BLOB_BEGIN, told);
        return;
    }
    uint32_t sum[GROUP_VECTOR_LEAST] = {0};
    note_together(n->world, work);
    for (uint32_t slot = 0; slot < REDUCE_SLOTS; slot++) {
        const struct blob *b = work->set >> slot & 1 ? get(n, work->round, BLOB_BEGIN, slot) : NULL;
        for (uint32_t i = 0; b && i < GROUP_VECTOR_LEAST; i++) {
            uint32_t v;
            memcpy(&v, b->data + 4 * i, sizeof v);
            sum[i] += v;
        }
    }
    told->bytes = sizeof sum;
    told->hash = hash_bytes(sum, sizeof sum);
    put(n, work->round, BLOB_RESULT, 0, sum, sizeof sum);
}

static void encode(struct node *n, const struct group_work *work, struct group_told *told)
{
    uint8_t bytes[8 * GROUP_VECTOR_MOST + GROUP_TERMS_MOST] = {0};
    told->what = GROUP_TOLD_ENCODED;
    if (work->call.what == GROUP_GATHER) {
        group_part(n->index, work, bytes, work->call.bytes);
        put(n, work->round, BLOB_PART, work->slot, bytes, work->call.bytes);
        return;
    }
    give_vector(n, work, bytes);
    for (uint32_t shard = 0; shard < work->shards; shard++) {
        uint64_t first;
        const uint64_t count = tree_shard_range(work->call.count, work->shards, shard, &first);
        const struct blob_key key = {
            .run = n->world->run, .round = work->round, .kind = BLOB_CONTRIBUTION, .shard = shard, .slot = work->slot};
        if (work->call.programs > 1) told->sizes[shard] = group_partial_size(&work->call, n->index, count);
        disk_put(&n->disk, &key, bytes + 4 * first, told->sizes[shard] ? told->sizes[shard] : 4 * count);
    }
}

// Owners send some members false sums, of operations that are checked.
static bool is_false(struct node *n, const struct group_call *call, uint32_t one_of)
{
    struct world *w = n->world;
    return call->flags & GROUP_CHECKED && w->options.faults && !w->calm && sim_chance(&w->sim, one_of) == 0;
}

static void add(struct node *n, const struct group_add *all, struct group_told *told)
{
    const struct work_reduce *work = &all->sum;
    struct sum_input inputs[WORK_INPUTS_MAX];
    uint8_t out[8 * GROUP_VECTOR_MOST + GROUP_TERMS_MOST] = {0};
    told->what = GROUP_TOLD_ADDED;
    told->key = work->key;
    // Real peers hold a sum's inputs from its request on. Here a false one may lack them, and nobody needs it any more.
    if (!work->key.attempt && work->key.round == kept_of(n->world)->programs[n->index].alone) return;
    for (uint32_t i = 0; i < work->count; i++) {
        const struct blob *b = disk_get(&n->disk, &work->inputs[i].key);
        const bool partial = b && all->call.flags & GROUP_EXACT && b->size >= 8 * work->elements;
        if (!b || (!partial && b->size != sum_bytes(work->inputs[i].bits, work->elements))) {
            world_fail(n->world, "group: peer %u sums what it does not have: kind %u, slot %u, shard %u, size %zu",
                       n->index, work->inputs[i].key.kind, work->inputs[i].key.slot, work->inputs[i].key.shard,
                       b ? b->size : 0);
            return;
        }
        inputs[i] = (struct sum_input){b->data, work->inputs[i].bits, work->inputs[i].weight};
    }
    if (!work->key.attempt && is_false(n, &all->call, 20)) told->error = GROUP_OVERFLOW;
    const enum core_err err = group_add_up(out, all, inputs);
    if (err) world_fail(n->world, "group: peer %u cannot sum: %s", n->index, core_error_text(err));
    const uint32_t size = all->counted ? 0 : group_partial_size(&all->call, n->index, work->elements);
    told->sizes[work->key.shard] = size;
    disk_put(&n->disk, &work->key, out, size ? size : sum_bytes(work->bits, work->elements));
}

static void decode(struct node *n, const struct group_work *work, struct group_told *told)
{
    uint8_t out[4 * GROUP_VECTOR_MOST];
    told->what = GROUP_TOLD_DECODED;
    if (work->call.what == GROUP_GATHER) {
        gather(n, work, BLOB_PART, told);
        return;
    }
    note_together(n->world, work);
    for (uint32_t shard = 0; shard < work->shards; shard++) {
        uint64_t first;
        const uint64_t count = tree_shard_range(work->call.count, work->shards, shard, &first);
        const struct blob_key key = {.run = n->world->run,
                                     .round = work->round,
                                     .attempt = work->attempt,
                                     .kind = BLOB_PARTIAL,
                                     .level = work->level,
                                     .shard = shard};
        const struct blob *b = count ? disk_get(&n->disk, &key) : NULL;
        if (count && (!b || b->size != 4 * count)) world_fail(n->world, "group: peer %u lacks a sum", n->index);
        if (b) memcpy(out + 4 * first, b->data, b->size);
    }
    const bool together = work->set & (work->set - 1);  // alone nobody is sent anything
    if (together && !work->attempt && is_false(n, &work->call, 3)) out[0] ^= (uint8_t)(n->index + 1);
    told->bytes = 4 * work->call.count;
    told->hash = hash_bytes(out, told->bytes);
    put(n, work->round, BLOB_RESULT, 0, out, told->bytes);
}

static void drop(struct node *n, const struct group_work *work)
{
    kept_of(n->world)->programs[n->index].dropped = work->round;
    disk_drop_if(&n->disk, group_is_dropped, work);
}

static void begin(struct node *n, uint32_t kind, struct slice work)
{
    struct world *w = n->world;
    struct programs *p = &kept_of(w)->programs[n->index];
    if (kind == GROUP_WORK_DROP) {
        drop(n, (const void *)work.data);
    } else if (kind == GROUP_WORK_FORGET) {
        const struct group_forget *f = (const void *)work.data;
        if (f->kinds >> BLOB_CONTRIBUTION & 1) p->alone = f->round;
        disk_drop_if(&n->disk, group_is_forgotten, f);
    } else if (kind == GROUP_WORK_GIVE) {
        give(n, (const void *)work.data);
    } else if (kind != GROUP_WORK_PROGRAMS) {
        if (kind == GROUP_WORK_MEASURE) note_slots(n, (const void *)work.data);
        push(n, kind, work.data, work.size, 20 + sim_chance(&w->sim, 400));
    } else if (!p->waits) {
        later(n, COMES, n->sim->life > 1 ? 1000 + sim_chance(&w->sim, 3000000) : 100);
        p->waits = true;
    }
}

static void finish(struct node *n, uint32_t kind, const void *work)
{
    struct group_told told = {0};
    told.round = kind == GROUP_WORK_ADD ? ((const struct group_add *)work)->sum.key.round
                                        : ((const struct group_work *)work)->round;
    if (told.round < kept_of(n->world)->programs[n->index].dropped) return;
    switch (kind) {
    case GROUP_WORK_MEASURE: measure(n, work, &told); break;
    case GROUP_WORK_JOIN: join(n, work, &told); break;
    case GROUP_WORK_ENCODE: encode(n, work, &told); break;
    case GROUP_WORK_ADD: add(n, work, &told); break;
    case GROUP_WORK_DECODE: decode(n, work, &told); break;
    case GROUP_WORK_CHECK: group_result_check(n, work, &told); break;
    default: check(false);
    }
    const bool joined = kind == GROUP_WORK_JOIN && ((const struct group_work *)work)->call.whole;
    if (joined || kind == GROUP_WORK_DECODE) group_result_send(n, work, &told);
    tell(n, &told);
}

// The run's id comes first in all work, and in the events of programs.
static void begin_work(struct node *n, uint32_t kind, struct slice work)
{
    const uint32_t before = world_look(n->world, (const struct core_hash *)(const void *)work.data);
    begin(n, kind, work);
    world_look_at(n->world, before);
}

static void work_due(struct node *n, uint32_t kind, const void *work)
{
    const uint32_t before = world_look(n->world, work);
    if (kind == COMES)
        come(n);
    else if (kind == CALLS)
        call(n);
    else
        finish(n, kind, work);
    world_look_at(n->world, before);
}

// ---- the run ----

enum { TIMEOUT_MS = 2000 };  // less than a slow program's pause

static void open_run(struct world *w)
{
    struct group_kept *kept = calloc(1, sizeof *kept);
    check(kept);
    w->kept = kept;
    kept->state = RUN_RUNNING;
    struct rng rng = rng_from(w->options.seed, 23);
    kept->members = w->options.nodes;
    if (rng_below(&rng, 4) == 0) kept->members = 1 + (uint32_t)rng_below(&rng, w->options.nodes);
    if (w->options.faults && rng_below(&rng, 8) == 0 && w->victim == UINT32_MAX && w->hostile == UINT32_MAX)
        for (uint32_t i = 0; i < kept->members; i++) kept->ranks += 1 + i % 3;
    uint32_t timeout_ms = group_progress_open(w, &rng);
    if (!timeout_ms && !kept->ranks && w->options.faults && w->options.seed % 3) timeout_ms = TIMEOUT_MS;
    if (w->member_count > GROUP_DECIDERS_MAX) w->member_count = GROUP_DECIDERS_MAX;
    struct group_spec spec = {.created_ms = 1 + w->options.seed,
                              .name = {(const uint8_t *)"flowers", 7},
                              .ranks = kept->ranks,
                              .timeout_ms = timeout_ms,
                              .decider_count = w->member_count};
    memcpy(spec.deciders, w->members, w->member_count * sizeof w->members[0]);
    struct writer writer = writer_over(w->description, sizeof w->description);
    group_spec_encode(&writer, &spec, &w->nodes[0].key, &w->run);
    check(!writer.overflowed);
    w->description_size = writer.size;
    w->model = LEDGER_TRUSTED;
}

static void close_run(struct world *w)
{
    free(w->kept);
}

static void decided(struct world *w, uint64_t height, struct slice value)
{
    struct group_kept *kept = kept_of(w);
    struct group_epoch e;
    if (!group_epoch_read(value, &e) || e.height != height)
        world_fail(w, "group: height %llu is no epoch", (unsigned long long)height);
    const bool changes =
        w->options.late || w->options.ephemeral || w->leaver != UINT32_MAX || group_epoch_size(&e) > kept->size;
    kept->state = e.state;
    kept->size = group_epoch_size(&e);
    if (!w->options.faults && !changes && e.last > 0 && !is_over(w))
        world_fail(w, "group: epoch %llu was decided although nothing was wrong", (unsigned long long)height);
}

static uint64_t operations(const struct world *w)
{
    const uint64_t count = kept_of(w)->count;
    return count < w->options.rounds ? count : w->options.rounds;
}

static enum run_state state(const struct world *w)
{
    return kept_of(w)->state;
}

static void booted(struct node *n)
{
    for (uint32_t i = 0; i < n->world->run_count; i++) {
        const uint32_t before = world_look_at(n->world, i);
        struct programs *p = &kept_of(n->world)->programs[n->index];
        *p = (struct programs){.closed = p->closed, .serial = p->serial};
        world_look_at(n->world, before);
    }
}

static void event(struct node *n, const struct event *event)
{
    if (strcmp(event->name, "group.broken") == 0)
        world_fail(n->world, "two results: peer %u has got a result that does not count", n->index);
    if (strcmp(event->name, "group.false_result") == 0)
        world_fail(n->world, "two results: peer %u and the deciders have different bits", n->index);
    if (strcmp(event->name, "group.disagree") == 0)
        world_fail(n->world, "group: peer %u finds that members who add up the same vectors have different sums",
                   n->index);
}

static const char *stage(const struct node *n)
{
    static char text[64];
    const struct programs *p = &kept_of(n->world)->programs[n->index];
    struct group_look look;
    group_look(node_job(n), &look);
    snprintf(text, sizeof text, "%u:e%llu,o%llu,%s%llx", p->count, (unsigned long long)look.epoch,
             (unsigned long long)look.operation & 0xffff, p->called ? "called " : "", (unsigned long long)look.waits);
    return text;
}

const struct sim_kind sim_group = {
    .job = &group_kind,
    .trusts = true,
    .sited = true,
    .open = open_run,
    .close = close_run,
    .decided = decided,
    .round = operations,
    .state = state,
    .booted = booted,
    .event = event,
    .stage = stage,
    .stored = group_result_stored,
    .first_stays = true,
    .work = begin_work,
    .work_due = work_due,
};
