// Three machines of steps, with drivers that answer at once, for tests and for the fuzzer. Peer 0 leads. Peers 1 and 2
// share another site, so that peer 1 passes on peer 2's orders and answers. A shard's value is 2^shard.
#ifndef TESTS_UNIT_SCHED_STEPS_TRIO_H
#define TESTS_UNIT_SCHED_STEPS_TRIO_H

#include <string.h>

#include "core/check.h"
#include "sched/steps/steps.h"
#include "gossip/reduce/aggregate.h"

enum { TRIO = 3, TRIO_SHARDS = 6, TRIO_QUEUE = 256, TRIO_BYTES = 2048, TRIO_CONNECTION = 9 };

struct trio_message {
    uint32_t from, to;
    struct message m;
    uint8_t bytes[TRIO_BYTES];  // its bulk
};

static struct trio {
    struct steps *machines[TRIO];
    struct trio_message queue[TRIO_QUEUE];
    uint32_t sent, delivered;
    uint64_t now_us;
    void (*tamper)(struct trio_message *m);  // before each delivery; may be NULL
    struct steps_terms terms[TRIO];
    uint32_t ran[TRIO], malformed, done, skipped;  // skipped: a bit for each shard
    struct core_id blamed;
    enum steps_outcome outcome;
    uint64_t total;
} trio;

static inline struct core_id trio_id(uint32_t peer)
{
    return (struct core_id){{(uint8_t)(peer + 1)}};
}

static inline bool trio_send(void *peer, const struct core_id *to, const struct message *m)
{
    if (trio.sent - trio.delivered >= TRIO_QUEUE - 2 || m->bulk.size > TRIO_BYTES || to->bytes[0] - 1u >= TRIO)
        return true;
    struct trio_message *queued = &trio.queue[trio.sent++ % TRIO_QUEUE];
    *queued = (struct trio_message){.from = (uint32_t)(uintptr_t)peer, .to = to->bytes[0] - 1u, .m = *m};
    memcpy(queued->bytes, m->bulk.data, m->bulk.size);
    return true;
}

static inline struct steps_terms trio_terms(void *peer, const struct steps_caller *caller)
{
    (void)caller;
    return trio.terms[(uintptr_t)peer];
}

static inline void trio_run(uint32_t peer, const struct steps_effect *e, uint32_t shard)
{
    static const struct steps_made made[STEPS_COLLECTIONS_MAX] = {{100, 1}};
    const struct aggregate_field field = {.form = AGGREGATE_NUMBER, .op = AGGREGATE_SUM, .length = 1, .parts = 1};
    const struct exact x = exact_of_integer((int64_t)1 << shard % 60);
    uint8_t bytes[128];
    struct writer w = writer_over(bytes, sizeof bytes);
    aggregate_write_head(&w, 1, 1);
    aggregate_write_field(&w, &field);
    exact_write(&w, &x);
    trio.ran[peer] += e->kind == STEPS_RUN;
    (void)steps_ran(trio.machines[peer], e->ticket, &shard, 1, (struct slice){bytes, e->kind == STEPS_RUN ? w.size : 0},
                    made);
}

static inline void trio_perform(uint32_t peer)
{
    for (struct steps_effect e; steps_next(trio.machines[peer], &e);) {
        for (uint32_t i = 0; (e.kind == STEPS_RUN || e.kind == STEPS_FETCH) && i < e.range_count; i++)
            for (uint32_t k = 0; k < e.ranges[i].count && k < 100; k++) trio_run(peer, &e, e.ranges[i].first + k);
        if (e.kind == STEPS_SKIPPED) trio.skipped |= 1u << e.shard;
        if (e.kind != STEPS_DONE) continue;
        trio.blamed = e.member;
        struct aggregate_reader r = aggregate_read(e.outcome == STEPS_OK ? e.bytes : (struct slice){0});
        struct aggregate_field f;
        trio.total = aggregate_read_field(&r, &f) && f.count ? exact_read_wrapped(&f.numbers) : 0;
        trio.outcome = e.outcome;
        trio.done++;
    }
}

static inline void trio_deliver(struct trio_message *m)
{
    const struct core_id from = trio_id(m->from);
    m->m.bulk.data = m->bytes;
    trio.malformed += steps_message(trio.machines[m->to], &from, &m->m) != CORE_ERR_OK;
    trio_perform(m->to);
}

// Runs until a step ends, for at most `seconds` of virtual time. False: none has ended.
static inline bool trio_await(uint32_t seconds)
{
    const uint32_t before = trio.done;
    trio_perform(0);
    for (uint32_t turn = 0; trio.done == before && turn < 2 * seconds; turn++) {
        for (uint32_t k = 0; trio.delivered < trio.sent && k < 1000; k++) {
            struct trio_message m = trio.queue[trio.delivered++ % TRIO_QUEUE];
            if (trio.tamper) trio.tamper(&m);
            trio_deliver(&m);
        }
        trio.now_us += 500000;
        for (uint32_t peer = 0; peer < TRIO; peer++) {
            steps_tick(trio.machines[peer], trio.now_us);
            trio_perform(peer);
        }
    }
    return trio.done > before;
}

// The same for a new step.
static inline bool trio_step(const struct steps_step *step, uint32_t seconds)
{
    return !steps_start(trio.machines[0], TRIO_CONNECTION, step) && trio_await(seconds);
}

// Collection 1 has rows, and collection 2 is shared.
static inline void trio_open(void)
{
    struct steps_member members[TRIO];
    trio.sent = trio.delivered = trio.malformed = trio.done = trio.skipped = 0;
    trio.now_us = 0;
    trio.tamper = NULL;
    for (uint32_t peer = 0; peer < TRIO; peer++) {
        members[peer] = (struct steps_member){.id = trio_id(peer), .host = {{(uint8_t)peer}}, .site = 1 + (peer > 0)};
        const struct steps_options options = {.self = trio_id(peer),
                                              .secret = {{7, (uint8_t)peer}},
                                              .send = trio_send,
                                              .terms = trio_terms,
                                              .context = (void *)(uintptr_t)peer};
        trio.machines[peer] = steps_open(&options);
        trio.ran[peer] = 0;
        trio.terms[peer] = (struct steps_terms){.slots = 1, .memory = 1 << 20};
    }
    steps_members(trio.machines[0], members, TRIO);
    const struct steps_collection rows = {1, TRIO_SHARDS, 600, NULL, false, false},
                                  table = {2, 1, 100, NULL, true, false};
    check(!steps_connect(trio.machines[0], TRIO_CONNECTION) &&
          !steps_declare(trio.machines[0], TRIO_CONNECTION, &rows) &&
          !steps_declare(trio.machines[0], TRIO_CONNECTION, &table));
}

static inline void trio_close(void)
{
    for (uint32_t peer = 0; peer < TRIO; peer++) steps_close(trio.machines[peer]);
}

#endif
