#include <stdio.h>

#include "core/defaults.h"
#include "core/error.h"
#include "core/philox.h"
#include "core/sign.h"
#include "sched/steps/steps.h"
#include "bench/sim/peers/parse.h"
#include "bench/sim/peers/steps.h"

static int usage(const char *what)
{
    fprintf(
        stderr,
        "mycel sim steps: no such flag, or not a value for it: %s\n"
        "usage: mycel sim steps [--nodes N] [--shards N] [--steps N] [--width N] [--sites N] [--faults 1] [--seed 1] "
        "[--seeds 1]\n",
        what);
    return core_error_exit(CORE_ERR_USAGE);
}

// The flags' values; 0: the seed chooses.
struct wishes {
    uint64_t nodes, shards, steps, width, sites, faults;
};

static struct sim_steps_options choose(const struct wishes *wish, uint64_t seed)
{
    static const uint32_t shard_us[] = {20, 5000, 300000, 6000000};
    struct rng rng = rng_from(seed, 1);
    struct sim_steps_options o = {.seed = seed, .faults = wish->faults, .work_bytes = 100};
    o.nodes = 1 + (uint32_t)rng_below(&rng, seed % 4 ? 9 : 60);
    o.shards = 1 + (uint32_t)rng_below(&rng, 100);
    o.sites = 1 + (uint32_t)rng_below(&rng, 4);
    o.shard_us = shard_us[rng_below(&rng, 4)];
    o.script = rng_below(&rng, 4) ? SIM_STEPS_MIXED : SIM_STEPS_CHAIN;
    if (!rng_below(&rng, 16)) o.work_bytes = 600000;  // three pieces
    o.steps = (uint32_t)wish->steps;
    o.width = (uint32_t)wish->width;
    if (wish->sites) o.sites = (uint32_t)wish->sites;
    if (wish->nodes) {
        o.nodes = (uint32_t)wish->nodes;
        o.shards += 2 * o.nodes;
        o.work_bytes = 100;
    }
    if (wish->shards) o.shards = (uint32_t)wish->shards;
    if (!o.faults) o.script = SIM_STEPS_SUMS;
    return o;
}

int sim_steps_main(int argc, char **argv)
{
    struct wishes wish = {
        .steps = DEFAULT_SIM_STEPS, .width = DEFAULT_SIM_STEPS_WIDTH, .faults = DEFAULT_SIM_STEPS_FAULTS};
    uint64_t seed = 1, seeds = 1, failed = 0, given_up = 0, steps = 0;
    const struct sim_flag flags[] = {
        {"--nodes", 1, TREE_MEMBERS_MAX, &wish.nodes},
        {"--shards", 1, STEPS_SHARDS_MAX, &wish.shards},
        {"--steps", 1, 1000000, &wish.steps},
        {"--width", 1, 1 << 21, &wish.width},
        {"--sites", 1, TREE_MEMBERS_MAX, &wish.sites},
        {"--faults", 0, 1, &wish.faults},
        {"--seed", 0, UINT64_MAX, &seed},
        {"--seeds", 1, 1000000, &seeds},
        {0},
    };
    const char *wrong = sim_parse_flags(argc, argv, flags);
    if (wrong) return usage(wrong);
    if (sign_start()) return core_error_exit(CORE_ERR_FAILED);
    for (uint64_t last = seed + seeds; seed < last; seed++) {
        const struct sim_steps_options o = choose(&wish, seed);
        struct sim_steps_report r;
        if (!sim_steps_run(&o, &r) || r.outcome) {
            failed++;
            fprintf(stderr, "FAIL seed %llu: %s\nreplay: mycel sim steps", (unsigned long long)seed,
                    r.failed ? r.what : "a step has failed without faults");
            for (int i = 0; i < argc; i++) fprintf(stderr, " %s", argv[i]);
            fprintf(stderr, " --seed %llu --seeds 1\n", (unsigned long long)seed);
        } else if (seeds == 1) {
            printf("%u peers, %u shards: the last step took %.1f ms and %.1f kB, %llu messages of the leader; %.1f kB "
                   "left "
                   "its site, %.1f kB came back; %llu shards ran, %llu were fetched\n",
                   o.nodes, o.shards, (double)r.step_us / 1000, (double)r.step_bytes / 1000,
                   (unsigned long long)r.leader_messages, (double)r.crossed_down / 1000, (double)r.crossed_up / 1000,
                   (unsigned long long)r.ran, (unsigned long long)r.fetched);
        }
        steps += o.steps;
        given_up += r.given_up;
    }
    if (!failed)
        printf("each shard counts once in %llu steps; %llu more failed by name, and were repeated\n",
               (unsigned long long)steps, (unsigned long long)given_up);
    return failed ? core_error_exit(CORE_ERR_FAILED) : 0;
}
