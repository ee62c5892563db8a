// Pipelines in the simulator: seeded layouts and chunks, over links that lose, repeat and reorder messages, and close.
// Expected sums come from 128-bit integers.
#include <stdlib.h>
#include <string.h>

#include "unit_test.h"

#include "gossip/reduce/exchange.h"
#include "gossip/reduce/pipeline/pipeline.h"
#include "bench/sim/world.h"

enum { CHUNKS = 40, EVENTS_MAX = 2000000, NOBODY = PIPELINE_MEMBERS_MAX };

struct member {
    struct chunk_pipeline *machine;
    uint8_t *memory;
    uint64_t sent[PIPELINE_MEMBERS_MAX];                              // bytes, by receiver
    uint64_t busy_us;                                                 // its connection sends until then
    uint64_t leaves_after;                                            // so many chunks
    struct segment_task *tasks[CHUNK_WINDOW * PIPELINE_MEMBERS_MAX];  // offloaded
    uint32_t task_count;
};

static struct {
    struct sim_world sim;
    struct pipeline_layout layout;
    struct member members[PIPELINE_MEMBERS_MAX];
    struct chunk_call calls[CHUNKS];
    uint32_t dissenter[CHUNKS];  // the member that makes another call
    uint32_t spread;             // of the exponents
    bool has_faults;
    uint64_t done_us;  // when the last chunk finished
    int64_t holders;
} w;

static uint32_t packed_kinds;  // a bit for each kind of chunk that had a packed message, in any world

// ---- the data of a chunk is a function of its number, and of positions ----

static uint64_t hashed(uint64_t chunk, uint64_t position, uint64_t i)
{
    uint64_t x = (chunk << 48 ^ position << 28 ^ i) * UINT64_C(0x9e3779b97f4a7c15);
    x = (x ^ x >> 31) * UINT64_C(0xbf58476d1ce4e5b9);
    return x ^ x >> 29;
}

static __int128 addend_at(uint64_t chunk, uint32_t position, uint32_t i)
{
    const uint64_t x = hashed(chunk, position, i);
    return (__int128)((int32_t)x >> 7) * ((__int128)1 << (x >> 32) % w.spread);
}

static void write_floats(uint8_t *to, uint64_t chunk, uint32_t position, uint32_t bytes)
{
    for (uint32_t i = 0; i < bytes / 4; i++) ((float *)(void *)to)[i] = (float)addend_at(chunk, position, i);
}

static void check_sums(const uint8_t *output, uint64_t chunk, uint32_t at, uint32_t bytes)
{
    for (uint32_t i = at / 4; i < (at + bytes) / 4; i++) {
        __int128 sum = 0;
        for (uint32_t position = 0; position < w.layout.positions; position++) sum += addend_at(chunk, position, i);
        if (((const float *)(const void *)output)[i] != (float)sum) fail_msg("element %u of chunk %d", i, (int)chunk);
    }
}

static size_t write_cell(uint8_t *to, uint64_t chunk, uint32_t from, uint32_t receiver)
{
    const struct chunk_call *call = &w.calls[chunk];
    struct chunk_cell head = {.bytes = call->bytes - (uint32_t)sizeof head};
    if (w.has_faults) head.bytes = (uint32_t)(hashed(chunk, from, receiver) % (head.bytes + 1) / 4 * 4);
    if (call->kind == CHUNK_SMALL_REDUCE) head.bytes = (uint32_t)call->total;
    memcpy(to, &head, sizeof head);
    write_floats(to + sizeof head, chunk, from + 1024 * receiver, head.bytes);
    return sizeof head + head.bytes;
}

static void write_input(uint8_t *to, uint64_t chunk, uint32_t position)
{
    const struct chunk_call *call = &w.calls[chunk];
    const uint32_t count = call->kind == CHUNK_EXCHANGE || call->kind == CHUNK_REDUCE_SCATTER ? w.layout.positions : 1;
    if (call->kind < CHUNK_GATHER) write_floats(to, chunk, position, count * call->bytes);
    for (uint32_t i = 0; i < count && call->kind >= CHUNK_GATHER; i++)
        write_cell(to + (size_t)i * call->bytes, chunk, position, i);
}

static void check_output(const uint8_t *output, uint64_t chunk, uint32_t position)
{
    static _Alignas(16) uint8_t wanted[CHUNK_BYTES];
    const struct chunk_call *call = &w.calls[chunk];
    switch (call->kind) {
    case CHUNK_EMPTY: break;
    case CHUNK_ALL_REDUCE: check_sums(output, chunk, 0, call->bytes); break;
    case CHUNK_SMALL_REDUCE: check_sums(output, chunk, 0, (uint32_t)call->total); break;
    case CHUNK_REDUCE: check_sums(output, chunk, 0, position == call->root ? call->bytes : 0); break;
    case CHUNK_REDUCE_SCATTER: check_sums(output, chunk, position * call->bytes, call->bytes); break;
    case CHUNK_BROADCAST:
        write_floats(wanted, chunk, call->root, call->bytes);
        assert_true(position == call->root || memcmp(output, wanted, call->bytes) == 0);
        break;
    default:
        for (uint32_t from = 0; from < w.layout.positions; from++) {
            const size_t bytes = write_cell(wanted, chunk, from, call->kind == CHUNK_EXCHANGE ? position : 0);
            assert_int_equal(memcmp(output + (size_t)from * call->bytes, wanted, bytes), 0);
        }
    }
}

// ---- members ----

static void *allocate(void *context, size_t bytes, uint8_t **data)
{
    uint64_t *count = malloc(16 + bytes);
    *count = 1;
    *data = (uint8_t *)count + 16;
    w.holders++;
    return count;
}

static void keep(void *holder)
{
    if (holder) ++*(uint64_t *)holder;
}

static void drop(void *holder)
{
    if (!holder || --*(uint64_t *)holder) return;
    w.holders--;
    free(holder);
}

static bool send_message(void *context, uint32_t to, struct message *m, void *holder)
{
    struct member *from = context;
    if (w.has_faults && sim_chance(&w.sim, 50) == 0) return false;
    if (m->group_chunk.what >= ROUTE_PACKED_ADDEND) packed_kinds |= 1u << w.calls[m->group_chunk.chunk].kind;
    from->sent[to] += m->bulk.size;
    sim_send(&w.sim, (uint32_t)(from - w.members), to, m);
    return true;
}

static bool offload(void *context, struct segment_task *task, uint64_t bytes)
{
    struct member *m = context;
    if (!w.has_faults || sim_chance(&w.sim, 2)) return false;
    m->tasks[m->task_count++] = task;
    return true;
}

static void complete_any_task(struct member *m)
{
    struct segment_task **drawn = &m->tasks[sim_chance(&w.sim, m->task_count)];
    segment_task_run(*drawn);
    chunk_pipeline_complete(m->machine, *drawn);
    *drawn = m->tasks[--m->task_count];
}

static void begin_chunk(uint32_t m, uint64_t chunk)
{
    const uint32_t programs = w.layout.members[m].programs;
    struct chunk_call call = w.calls[chunk];
    for (uint32_t k = 0; k < programs; k++)
        write_input(w.members[m].memory + chunk_input_at(programs, chunk, k), chunk, w.layout.members[m].first + k);
    call.label += m == w.dissenter[chunk];
    chunk_pipeline_begin(w.members[m].machine, &call);
}

static void take_chunk(uint32_t m, uint64_t chunk, bool has_result)
{
    const uint32_t programs = w.layout.members[m].programs;
    assert_int_equal(has_result, w.dissenter[chunk] == NOBODY);
    for (uint32_t k = 0; k < programs && has_result; k++)
        check_output(w.members[m].memory +
                         chunk_output_at(programs, chunk, w.calls[chunk].kind == CHUNK_EXCHANGE ? k : 0),
                     chunk, w.layout.members[m].first + k);
    w.done_us = w.sim.now_us;
}

static void advance(uint32_t m)
{
    struct chunk_pipeline *p = w.members[m].machine;
    const struct pipeline_state *s = chunk_pipeline_state(p);
    const uint64_t last = w.members[m].leaves_after;
    const bool dawdles = w.has_faults && s->begun < last && s->begun < s->limit && sim_chance(&w.sim, 4) > 0;
    while (w.members[m].task_count && sim_chance(&w.sim, 3)) complete_any_task(&w.members[m]);
    for (bool moves = true, has_result; moves;) {
        while (!dawdles && s->begun < last && s->begun < s->limit && s->begun < s->finished + CHUNK_WINDOW)
            begin_chunk(m, s->begun);
        while (chunk_pipeline_work(p)) (void)chunk_pipeline_flush(p, w.sim.now_us / 1000);
        moves = chunk_pipeline_finish(p, &has_result);
        if (moves) take_chunk(m, s->finished - 1, has_result);
    }
    if (s->finished == last) chunk_pipeline_stop(p, last, PIPELINE_LOST, m);
    const uint64_t next_ms = chunk_pipeline_flush(p, w.sim.now_us / 1000);
    if (next_ms != UINT64_MAX) sim_tick_at(&w.sim, m, 1000 * next_ms);
    if (dawdles || w.members[m].task_count) sim_tick_at(&w.sim, m, w.sim.now_us + 5000);
}

// ---- the network: each member sends a byte in a microsecond ----

static uint64_t way_us(void *context, uint32_t from, uint32_t to, const struct wire *wire)
{
    uint64_t *busy_us = &w.members[from].busy_us;
    *busy_us = (*busy_us > w.sim.now_us ? *busy_us : w.sim.now_us) + wire->message.bulk.size;
    return *busy_us - w.sim.now_us + 1000;
}

static void take_message(void *context, uint32_t at, uint32_t from, const struct wire *wire)
{
    struct message m = wire->message;
    uint8_t *bulk;
    void *holder = allocate(NULL, m.bulk.size, &bulk);
    if (m.bulk.size) m.bulk.data = memcpy(bulk, m.bulk.data, m.bulk.size);
    chunk_pipeline_receive(w.members[at].machine, from, &m, holder);
    drop(holder);
    advance(at);
}

static void unlinked(void *context, uint32_t at, uint32_t other)
{
    if (!w.sim.peers[other].up) chunk_pipeline_lose_member(w.members[at].machine, other);
    chunk_pipeline_link_down(w.members[at].machine, other);
    sim_tick_at(&w.sim, at, w.sim.now_us);
}

// clang-format off
static uint64_t dial_us(void *context, uint32_t from, uint32_t to, bool right_address) { return 3000; }
static bool reaches(void *context, uint32_t from, uint32_t to) { return true; }
static uint64_t close_us(void *context, uint32_t from, uint32_t to) { return 1000; }
// clang-format on

static void open_world(uint64_t seed, const struct tree_member *places, const uint32_t *programs, uint32_t count)
{
    static const struct sim_rules rules = {.way_us = way_us,
                                           .dial_us = dial_us,
                                           .reaches = reaches,
                                           .close_us = close_us,
                                           .message = take_message,
                                           .unlinked = unlinked,
                                           .unreached = unlinked};
    memset(&w, 0, sizeof w);
    sim_open(&w.sim, &rules, NULL, count, rng_from(seed, 1));
    w.sim.waiting_max = 64;
    w.sim.resets = true;
    w.spread = 4;
    pipeline_layout_make(&w.layout, 1, places, programs, count);
    for (uint32_t n = 0; n < CHUNKS; n++) w.dissenter[n] = NOBODY;
    for (uint32_t m = 0; m < count; m++) {
        struct member *one = &w.members[m];
        one->memory = calloc(1, chunk_memory_bytes(programs[m]));
        const struct pipeline_options options = {
            {one, allocate, keep, drop, send_message}, m, one->memory, NULL, 1 << 30, .offload = offload};
        one->machine = chunk_pipeline_open(&options, &w.layout);
        one->leaves_after = CHUNKS;
        w.sim.peers[m].up = true;
        for (uint32_t other = 0; other < m; other++) sim_link(&w.sim, m, other);
        sim_tick_at(&w.sim, m, 1);
    }
}

// Runs until nobody sends any more. `crashes_at`: the event before which member 0 crashes.
static void run_world(uint32_t crashes_at)
{
    struct sim_event e;
    for (uint32_t events = 1; sim_take(&w.sim, &e); events++) {
        const uint32_t a = sim_chance(&w.sim, w.layout.count), b = sim_chance(&w.sim, w.layout.count);
        assert_true(events < EVENTS_MAX);
        if (e.kind != SIM_TICK) sim_handle(&w.sim, &e);
        if (e.kind == SIM_TICK && w.sim.peers[e.node].up && sim_tick_due(&w.sim, &e)) advance(e.node);
        sim_done(&e);
        if (w.has_faults && a != b && sim_chance(&w.sim, 300) == 0) sim_unlink(&w.sim, a, b);
        if (events == crashes_at) w.sim.peers[0].up = false;
        for (uint32_t m = 1; m < w.layout.count && events == crashes_at; m++) unlinked(NULL, m, 0);
    }
}

static void close_world(void)
{
    for (uint32_t m = 0; m < w.layout.count; m++) {
        assert_true(!w.sim.peers[m].up || chunk_pipeline_is_over(w.members[m].machine));
        assert_int_equal(chunk_pipeline_state(w.members[m].machine)->cause, PIPELINE_LOST);
        while (w.members[m].task_count) complete_any_task(&w.members[m]);
        chunk_pipeline_close(w.members[m].machine);
        free(w.members[m].memory);
    }
    sim_close(&w.sim);
    assert_int_equal(w.holders, 0);
}

// ---- results under faults ----

static void open_drawn_world(uint64_t seed, uint32_t count)
{
    struct tree_member places[PIPELINE_MEMBERS_MAX];
    uint32_t programs[PIPELINE_MEMBERS_MAX];
    struct rng r = rng_from(seed, 0);
    for (uint32_t m = 0; m < count; m++) {
        places[m] =
            (struct tree_member){.host = {{(uint8_t)rng_below(&r, count)}}, .site = rng_below(&r, 1 + seed % 3)};
        places[m].weight = (1u << rng_below(&r, 16)) / 2;
        places[m].reachable = rng_below(&r, 4) > 0;
        programs[m] = 1 + (uint32_t)rng_below(&r, count > 8 ? 1 : 3);
    }
    open_world(seed, places, programs, count);
    w.has_faults = true;
    for (uint32_t m = 0; m < count; m++) chunk_pipeline_set_packing(w.members[m].machine, rng_below(&r, 4) > 0);
    w.spread = seed % 2 ? 8 : 90;  // a double can't hold the second kind of sums
    for (uint32_t kind = 0; kind < SIM_MISHAPS; kind++) w.sim.odds[kind] = (uint32_t)rng_below(&r, 20);
    for (uint32_t n = 0; n < CHUNKS; n++) {
        struct chunk_call *call = &w.calls[n];
        *call = (struct chunk_call){CHUNK_EMPTY + (n + seed) % (CHUNK_KINDS - 1), EXCHANGE_F32, EXCHANGE_SUM,
                                    .total = 12, .index = n};
        const bool is_whole = call->kind < CHUNK_GATHER && call->kind != CHUNK_REDUCE_SCATTER;
        call->root = (uint32_t)rng_below(&r, w.layout.positions);
        call->bytes = (uint32_t)(is_whole ? 4 * rng_below(&r, 1800) : 32 + 16 * rng_below(&r, count <= 3 ? 128 : 8));
        if (count > 1 && rng_below(&r, 10) == 0) w.dissenter[n] = (uint32_t)rng_below(&r, count);
    }
}

static void all_get_the_results_of_a_member_that_leaves(void **state)
{
    const uint64_t seeds = getenv("MYCEL_FULL") ? 2000 : 42;
    for (uint64_t seed = 0; seed <= seeds; seed++) {
        open_drawn_world(seed, seed == seeds ? PIPELINE_MEMBERS_MAX : 1 + seed % 7);
        const uint64_t last = seed == seeds ? CHUNK_KINDS : CHUNKS - sim_chance(&w.sim, 12);
        w.members[0].leaves_after = last;
        run_world(0);
        for (uint32_t m = 0; m < w.layout.count; m++)
            assert_int_equal(chunk_pipeline_state(w.members[m].machine)->finished, last);
        close_world();
    }
    for (uint32_t kind = CHUNK_ALL_REDUCE; kind < CHUNK_KINDS; kind++)
        assert_true(packed_kinds >> kind & 1 || kind == CHUNK_SMALL_REDUCE);
}

static void a_crash_ends_all_without_a_wrong_result(void **state)
{
    for (uint64_t seed = 0; seed < 30; seed++) {
        open_drawn_world(seed, 2 + seed % 5);
        run_world(1 + sim_chance(&w.sim, 10 * w.layout.count * w.layout.count));
        assert_true(chunk_pipeline_state(w.members[1].machine)->finished < CHUNKS);
        close_world();
    }
}

// ---- traffic ----

enum { VECTOR = 12 << 10 };  // bytes of a chunk

// Runs equal chunks on hosts at `sites` sites. Returns the most that one of `parts` equal parts of the hosts has sent
// to the others, in hundredths of a vector.
static uint64_t busiest_of(enum chunk_kind kind, uint32_t hosts, uint32_t each, uint32_t sites, uint32_t parts)
{
    struct tree_member places[8];
    uint32_t programs[8];
    uint64_t sent[8] = {0}, most = 0;
    for (uint32_t m = 0; m < hosts; m++) {
        places[m] = (struct tree_member){.host = {{(uint8_t)m}}, .site = m % sites, .reachable = true};
        programs[m] = each;
    }
    open_world(1, places, programs, hosts);
    const uint32_t bytes = kind >= CHUNK_GATHER || kind == CHUNK_REDUCE_SCATTER ? VECTOR / hosts / each : VECTOR;
    for (uint32_t n = 0; n < CHUNKS; n++)
        w.calls[n] = (struct chunk_call){kind, EXCHANGE_F32, EXCHANGE_SUM, .bytes = bytes, .index = n};
    run_world(0);
    for (uint32_t from = 0; from < hosts; from++)
        for (uint32_t to = 0; to < hosts; to++) {
            if (from % parts != to % parts) sent[from % parts] += w.members[from].sent[to];
            if (sent[from % parts] > most) most = sent[from % parts];
        }
    if (parts == hosts) assert_in_range(w.done_us, most, most * 105 / 100);  // the busiest connection never idles
    close_world();
    return 100 * most / CHUNKS / VECTOR;
}

// The bounds are those of Chan et al., "Collective communication: theory, practice, and experience", 2007. Partial sums
// may have 6 bits more than their 32.
static void each_collective_moves_only_what_it_needs(void **state)
{
    assert_int_equal(busiest_of(CHUNK_ALL_REDUCE, 4, 1, 1, 4), 150);
    assert_int_equal(busiest_of(CHUNK_REDUCE_SCATTER, 4, 1, 1, 4), 75);
    assert_int_equal(busiest_of(CHUNK_GATHER, 4, 1, 1, 4), 75);
    assert_int_equal(busiest_of(CHUNK_EXCHANGE, 4, 1, 1, 4), 75);
    assert_int_equal(busiest_of(CHUNK_BROADCAST, 4, 1, 1, 4), 100);
    assert_in_range(busiest_of(CHUNK_REDUCE, 4, 1, 1, 4), 100, 106);
    assert_in_range(busiest_of(CHUNK_ALL_REDUCE, 2, 2, 1, 2), 100, 109);
    assert_in_range(busiest_of(CHUNK_ALL_REDUCE, 6, 1, 2, 2), 100, 109);
    assert_int_equal(busiest_of(CHUNK_GATHER, 6, 1, 2, 2), 50);
    assert_int_equal(busiest_of(CHUNK_BROADCAST, 6, 1, 2, 2), 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_get_the_results_of_a_member_that_leaves),
        cmocka_unit_test(a_crash_ends_all_without_a_wrong_result),
        cmocka_unit_test(each_collective_moves_only_what_it_needs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
