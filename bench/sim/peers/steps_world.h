// Internals of the simulation of steps. Peer 0 leads. A shard's bytes are one number, its content.
#ifndef BENCH_SIM_PEERS_STEPS_WORLD_H
#define BENCH_SIM_PEERS_STEPS_WORLD_H

#include "gossip/key_map.h"
#include "sched/steps/steps.h"
#include "bench/sim/peers/steps.h"
#include "bench/sim/world.h"

enum { STEPS_SIM_SHARD_BYTES = 1 << 20, STEPS_SIM_SLOTS = 4, STEPS_SIM_CALLS = 2, STEPS_SIM_CONNECTION = 77 };
enum { STEPS_SIM_RAN = SIM_OWN, STEPS_SIM_FAULT, STEPS_SIM_RESTART, STEPS_SIM_LIST, STEPS_SIM_CALL };

struct steps_ticket {
    struct steps_ticket *next;
    struct steps_effect effect;  // without its views
    uint32_t inputs[4], output;
    uint32_t *shards, count, begun, open;
};

struct steps_node {
    struct steps_world *w;
    uint32_t index;
    struct steps *machine;
    struct key_map contents;  // by collection and shard
    struct steps_ticket *tickets;
    uint32_t slots, busy;
    uint64_t withdrawn_us, cut_us;  // until then it lends nothing, and reaches nobody
    uint64_t down_us;               // since when
};

// A running step, and the checker's knowledge of it.
struct steps_call {
    uint64_t number;  // 0: none
    uint32_t inputs[4], input_count, output, shards;
    bool each, places;
    uint32_t answers;
    bool *answered;
};

struct steps_world {
    struct sim_world sim;
    const struct sim_steps_options *options;
    struct sim_steps_report *report;
    struct steps_node *nodes;
    bool troubled, ended;
    uint64_t bytes, leader_messages, crossed_down, crossed_up;
    // ---- the caller ----
    struct steps_call calls[STEPS_SIM_CALLS];
    uint64_t steps, began_us;
    uint32_t collections, done;
    uint32_t rows, table, state, loaded;  // open collections, or 0
    struct key_map supplied;              // the caller's collections that aren't released
    struct key_map expected;              // contents of the open outputs
};

static inline uint64_t steps_sim_key(uint32_t collection, uint32_t shard)
{
    return (uint64_t)collection << 32 | shard;
}

// ---- steps.c ----
__attribute__((format(printf, 2, 3))) void steps_sim_fail(struct steps_world *w, const char *format, ...);
void steps_sim_crash(struct steps_world *w, uint32_t node);
void steps_sim_start(struct steps_world *w, uint32_t node);
bool steps_sim_reaches(void *world, uint32_t from, uint32_t to);
uint64_t steps_sim_latency_us(const struct steps_world *w, uint32_t from, uint32_t to);

// ---- steps_driver.c: a holder's workers and memory ----
void steps_sim_perform(struct steps_node *n);  // all effects
void steps_sim_ran(struct steps_node *n, uint64_t ticket, uint32_t shard);
void steps_sim_drop(struct steps_node *n, uint32_t one_in);  // so many of its shards
void steps_sim_clear(struct steps_node *n);

// ---- steps_caller.c: the script and the checker ----
uint32_t steps_sim_mix(uint64_t a, uint64_t b);
uint32_t steps_sim_original(const struct steps_world *w, uint32_t collection, uint32_t shard);
struct slice steps_sim_value(uint32_t content, uint32_t shard, uint32_t width);  // malloc'd
void steps_sim_call(struct steps_world *w);
void steps_sim_take(struct steps_world *w, const struct steps_effect *e);

#endif
