#include <math.h>
#include <stdio.h>

#include "core/defaults.h"
#include "core/error.h"
#include "core/sign.h"
#include "runs/task/task.h"
#include "bench/sim/peers/parse.h"
#include "bench/sim/peers/tasks.h"

static int usage(const char *what)
{
    fprintf(stderr,
            "mycel sim tasks: no such flag, or not a value for it: %s\n"
            "usage: mycel sim tasks [--nodes 100] [--parts 10000] [--leaving 10] [--part-ms 200] [--last 0] "
            "[--reduce 0] [--sites 0] [--fast 0] [--unequal 0 [--broken 0] [--cut 0] [--side-effects 0] [--jobs 0]] "
            "[--audits 0 [--wrong 0] [--wrong-percent 100]] [--seed 1] [--seeds 1]\n",
            what);
    return core_error_exit(CORE_ERR_USAGE);
}

static void print_report(const struct tasks_options *o, const struct tasks_report *r)
{
    printf("seed %llu: %u peers, %u left; %u parts count once each after %.1f s, run %.3f times on average; %llu "
           "decisions; a peer hears %llu words, %.1f kB\n",
           (unsigned long long)o->seed, o->nodes, r->left, o->parts, (double)r->took_ms / 1000,
           (double)r->ran / (double)o->parts, (unsigned long long)r->decisions, (unsigned long long)r->words,
           (double)r->word_bytes / 1000);
    if (o->reduce)
        printf("  the total is exact; %.1f kB of aggregates went between sites\n", (double)r->crossed_bytes / 1000);
    if (o->fast)
        printf("  all parts had run after %.2f s; the fast slot was busy for %.2f s of them, and ran %u\n",
               (double)r->work_us / 1e6, (double)r->fast_us / 1e6, r->fast_parts);
    if (o->unequal)
        printf(
            "  %.3f times as long as a central list scheduler; %.2f %% of the work was done twice; %u parts failed\n",
            (double)r->took_ms / (double)r->list_ms, 100 * (double)(r->busy_ms - r->useful_ms) / (double)r->useful_ms,
            r->failed_parts);
    if (o->audits)
        printf("  %u parts were audited, %u differ, %u peers were convicted; %u wrong results stand\n", r->audited,
               r->differing, r->convicted, r->missed);
    if (o->broken) printf("  broken hosts began %u parts; %u of them are left out\n", r->broken_ran, r->left_out);
}

static int run_seeds(struct tasks_options o, uint64_t seeds)
{
    uint64_t failed = 0, unnoticed = 0;
    double expected = 0;
    if (sign_start()) return core_error_exit(CORE_ERR_FAILED);
    for (const uint64_t last = o.seed + seeds; o.seed < last; o.seed++) {
        struct tasks_report r;
        if (!tasks_run(&o, &r)) {
            failed++;
            fprintf(stderr, "FAIL seed %llu: %s\nreplay: the same flags with --seed %llu --seeds 1\n",
                    (unsigned long long)o.seed, r.what, (unsigned long long)o.seed);
            continue;
        }
        print_report(&o, &r);
        unnoticed += !r.caught;
        expected += pow(1 - (double)o.wrong_percent / 100, r.wrong_audited);
    }
    // A kernel's convicted peer has no audited parts left to count.
    if (o.wrong && !o.fast)
        printf("no audit found a wrong result in %llu of %llu runs; docs/tasks.md expects %.1f\n",
               (unsigned long long)unnoticed, (unsigned long long)seeds, expected);
    return failed ? core_error_exit(CORE_ERR_FAILED) : 0;
}

int tasks_main(int argc, char **argv)
{
    uint64_t nodes = DEFAULT_SIM_TASKS_NODES, parts = DEFAULT_SIM_TASKS_PARTS,
             leaving = DEFAULT_SIM_TASKS_LEAVING_PERCENT, part_ms = DEFAULT_SIM_TASKS_PART_MS, last_ones = 0,
             reduce = 0, sites = 0, fast = 0, unequal = 0, broken = 0, cut = 0, effects = 0, jobs = 0, audits = 0,
             wrong = 0, wrong_percent = 100, seed = DEFAULT_SEED, seeds = DEFAULT_SIM_SEEDS;
    const struct sim_flag flags[] = {
        {"--nodes", 1, 4000, &nodes},
        {"--parts", 1, TASK_PARTS_MAX, &parts},
        {"--leaving", 0, 90, &leaving},
        {"--part-ms", 1, 24 * 3600 * 1000, &part_ms},
        {"--seed", 0, UINT64_MAX, &seed},
        {"--seeds", 1, 1000000, &seeds},
        {"--last", 0, TASK_PARTS_MAX, &last_ones},
        {"--reduce", 0, AGGREGATE_NUMBERS_MAX, &reduce},
        {"--sites", 0, 4000, &sites},
        {"--fast", 0, 100000, &fast},
        {"--unequal", 0, 10, &unequal},
        {"--broken", 0, TASKS_HOSTS_MAX, &broken},
        {"--cut", 0, TASKS_HOSTS_MAX, &cut},
        {"--side-effects", 0, 1, &effects},
        {"--jobs", 0, TASK_PARTS_MAX, &jobs},
        {"--audits", 0, 100, &audits},
        {"--wrong", 0, 4000, &wrong},
        {"--wrong-percent", 1, 100, &wrong_percent},
        {0},
    };
    const char *unknown = sim_parse_flags(argc, argv, flags);
    if (unknown) return usage(unknown);
    if (audits ? unequal || wrong + 2 > nodes : wrong)
        return usage("--wrong needs --audits, which needs two sound peers and no --unequal");
    if (unequal ? nodes > TASKS_HOSTS_MAX || broken >= nodes || reduce || fast || last_ones
                : broken || cut || effects || jobs)
        return usage("--unequal takes up to 64 nodes and a plain task; the flags in its brackets need it");
    if (fast && !reduce) reduce = 1;
    const struct tasks_options options = {.seed = seed,
                                          .nodes = (uint32_t)nodes,
                                          .parts = (uint32_t)parts,
                                          .leaving = (uint32_t)leaving,
                                          .part_ms = (uint32_t)part_ms,
                                          .reduce = (uint32_t)reduce,
                                          .sites = (uint32_t)sites,
                                          .fast = (uint32_t)fast,
                                          .unequal = (uint32_t)unequal,
                                          .broken = (uint32_t)broken,
                                          .cut = (uint32_t)cut,
                                          .effects = effects,
                                          .jobs = (uint32_t)jobs,
                                          .audits = (uint32_t)audits,
                                          .wrong = (uint32_t)wrong,
                                          .wrong_percent = (uint32_t)wrong_percent,
                                          .last = (uint32_t)(last_ones < parts ? last_ones : 0)};
    return run_seeds(options, seeds);
}
