// `mycel sim store`: runs seeds one after another, prints a summary and, after a failure, the command that reproduces
// it.
#include <stdio.h>
#include <string.h>

#include "core/defaults.h"
#include "core/error.h"
#include "core/quantity.h"
#include "core/sign.h"
#include "mesh/store/keep/inventory.h"
#include "bench/sim/peers/jobs.h"
#include "bench/sim/peers/parse.h"
#include "bench/sim/peers/store.h"

struct arguments {
    struct store_options options;
    uint64_t seeds, jobs;
    bool json;
    char line[256];  // as given but for the seeds
};

struct totals {
    const struct arguments *a;
    uint64_t seeds, failures;
    struct store_report sum;
    struct hash_state traces;
};

static int usage(const char *what, const char *value)
{
    fprintf(
        stderr,
        "mycel sim store: %s%s%s\n"
        "usage: mycel sim store [--nodes 100] [--hosts N] [--sites 10] [--objects 100] [--size 1GB] [--copies 2]\n"
        "                       [--days 1] [--leaving 33] [--room 300] [--seed 1] [--seeds 1] [--jobs 1] [--json]\n",
        what, value ? ": " : "", value ? value : "");
    return core_error_exit(CORE_ERR_USAGE);
}

#define SIZE_MOST UINT64_C(32000000000)

static bool parse_value(struct arguments *a, const char *flag, const char *value)
{
    struct store_options *o = &a->options;
    const struct {
        const char *flag;
        uint64_t low, high;
        uint32_t *to;
    } numbers[] = {
        {"--nodes", 1, 10000, &o->nodes},   {"--hosts", 1, 10000, &o->hosts},
        {"--sites", 1, 10000, &o->sites},   {"--objects", 1, 100000, &o->objects},
        {"--days", 1, 1000, &o->days},      {"--copies", 1, INVENTORY_COPIES_MAX, &o->copies},
        {"--leaving", 0, 100, &o->leaving}, {"--room", 1, 1000000, &o->room_percent},
    };
    if (strcmp(flag, "--size") == 0) {
        const bool has_unit = quantity_read_size(value, &o->size);
        return has_unit ? o->size <= SIZE_MOST : sim_parse_number(value, 1, SIZE_MOST, &o->size);
    }
    if (strcmp(flag, "--seed") == 0) return sim_parse_number(value, 0, UINT64_MAX, &o->seed);
    if (strcmp(flag, "--seeds") == 0) return sim_parse_number(value, 1, 1000000, &a->seeds);
    if (strcmp(flag, "--jobs") == 0) return sim_parse_number(value, 1, JOBS_WORKERS_MAX, &a->jobs);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) {
        uint64_t n;
        if (strcmp(flag, numbers[i].flag) != 0) continue;
        if (!sim_parse_number(value, numbers[i].low, numbers[i].high, &n)) return false;
        *numbers[i].to = (uint32_t)n;
        return true;
    }
    return false;
}

static int parse(struct arguments *a, int argc, char **argv)
{
    *a = (struct arguments){.options = {.nodes = DEFAULT_SIM_STORE_NODES,
                                        .sites = DEFAULT_SIM_STORE_SITES,
                                        .objects = DEFAULT_SIM_STORE_OBJECTS,
                                        .size = DEFAULT_SIM_STORE_OBJECT_GB * UINT64_C(1000000000),
                                        .copies = DEFAULT_COPIES,
                                        .days = DEFAULT_SIM_STORE_DAYS,
                                        .leaving = DEFAULT_SIM_STORE_LEAVING_PERCENT,
                                        .room_percent = DEFAULT_SIM_STORE_ROOM_PERCENT,
                                        .bytes_per_ms = 25000,
                                        .seed = DEFAULT_SEED},
                            .seeds = DEFAULT_SIM_SEEDS,
                            .jobs = DEFAULT_SIM_PROCESSES};
    for (int i = 0; i < argc; i++) {
        const char *flag = argv[i];
        if (strcmp(flag, "--json") == 0) {
            a->json = true;
            continue;
        }
        const char *value = i + 1 < argc ? argv[++i] : NULL;
        if (!value) return usage("no such flag, or it wants a value", flag);
        if (!parse_value(a, flag, value)) return usage("no such flag, or not a value for it", flag);
        if (strcmp(flag, "--seed") == 0 || strcmp(flag, "--seeds") == 0 || strcmp(flag, "--jobs") == 0) continue;
        const size_t used = strlen(a->line);
        snprintf(a->line + used, sizeof a->line - used, " %s %s", flag, value);
    }
    return 0;
}

static void run_one(void *context, uint64_t index, void *result)
{
    const struct totals *t = context;
    struct store_options options = t->a->options;
    options.seed += index;
    (void)store_run(&options, result);
}

static void take(void *context, uint64_t index, const void *result)
{
    struct totals *t = context;
    static const struct store_report died = {.failed = true, .what = "the process died"};
    const struct store_report *r = result ? result : &died;
    const unsigned long long seed = t->a->options.seed + index;
    if (r->failed)
        fprintf(stderr, "FAIL seed %llu: %s\nreplay: mycel sim store%s --seed %llu\n", seed, r->what, t->a->line, seed);
    hash_add(&t->traces, r->trace.bytes, sizeof r->trace.bytes);
    struct store_report *s = &t->sum;
    t->seeds++;
    t->failures += r->failed;
    s->left += r->left;
    s->copied += r->copied;
    s->moved += r->moved;
    s->lost += r->lost;
    s->events += r->events;
    s->expected += r->expected;
    s->copies_mean += r->copies_mean;
    s->repair_ms_p50 += r->repair_ms_p50;
    if (r->repair_ms_max > s->repair_ms_max) s->repair_ms_max = r->repair_ms_max;
}

int store_main(int argc, char **argv)
{
    struct arguments a;
    const int bad = parse(&a, argc, argv);
    if (bad) return bad;
    if (sign_start()) return core_error_exit(CORE_ERR_FAILED);
    struct totals t = {.a = &a};
    hash_begin(&t.traces);
    jobs_run(&(struct jobs){.count = a.seeds,
                            .workers = a.jobs,
                            .size = sizeof(struct store_report),
                            .run = run_one,
                            .take = take,
                            .context = &t});
    const struct core_hash trace = hash_end(&t.traces);
    const struct store_report *s = &t.sum;
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, trace.bytes, CORE_HASH_SIZE);
    const double seeds = (double)t.seeds, p50 = (double)s->repair_ms_p50 / seeds / 1000;
    if (a.json)
        printf("{\"schema\":1,\"seeds\":%llu,\"failed\":%llu,\"left\":%llu,\"copied\":%llu,\"repairs\":%llu,"
               "\"repair_s_p50\":%.1f,\"repair_s_max\":%.1f,\"copies\":%.3f,\"lost\":%llu,\"expected\":%.4f,"
               "\"trace\":\"%s\"}\n",
               (unsigned long long)t.seeds, (unsigned long long)t.failures, (unsigned long long)s->left,
               (unsigned long long)s->copied, (unsigned long long)s->moved, p50, (double)s->repair_ms_max / 1000,
               s->copies_mean / seeds, (unsigned long long)s->lost, s->expected, hex);
    else
        printf(
            "%llu seeds, %llu failed; %llu peers left; %llu copies made again, in %.0f s (at most %.0f s); "
            "%.2f copies at the end\nlost: %llu objects, each before a copy could be made; expected %.3f\ntrace %s\n",
            (unsigned long long)t.seeds, (unsigned long long)t.failures, (unsigned long long)s->left,
            (unsigned long long)s->moved, p50, (double)s->repair_ms_max / 1000, s->copies_mean / seeds,
            (unsigned long long)s->lost, s->expected, hex);
    return t.failures ? core_error_exit(CORE_ERR_FAILED) : 0;
}
