// `mycel sim`: runs seeds one after another, prints the coverage at the end and, after a failure, the command that
// reproduces it.
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/check.h"
#include "core/defaults.h"
#include "runs/train/runs.h"
#include "bench/sim/peers/audits.h"
#include "bench/sim/peers/crowd.h"
#include "bench/sim/peers/group.h"
#include "bench/sim/peers/kind.h"
#include "bench/sim/peers/jobs.h"
#include "bench/sim/peers/life.h"
#include "bench/sim/peers/mesh.h"
#include "bench/sim/peers/parse.h"
#include "bench/sim/peers/sim.h"
#include "bench/sim/peers/steps.h"
#include "bench/sim/peers/store.h"
#include "bench/sim/peers/tasks.h"
#include "bench/sim/peers/turnover.h"

// In the order of enum sim_fault's bits.
static const char *const fault_names[FAULT_COUNT] = {
    "drop",  "delay", "reorder", "duplicate", "partition", "crash",   "restart",  "disk",
    "pause", "clock", "loss",    "stale",     "empty",     "hostile", "majority", "rest",
};

static const char *const reach_names[REACH_KINDS] = {"all", "star", "some", "homes"};

struct arguments {
    struct sim_options options;
    uint64_t seeds, jobs;
    bool json, vary, groups, cheats;
    char faults[128];
};

struct totals {
    const struct arguments *a;
    struct sim_report sum;
    struct hash_state traces;
    uint64_t seeds, failures, round_ms;
};

static int usage(const char *what, const char *value)
{
    fprintf(
        stderr,
        "mycel sim: %s%s%s\n"
        "usage: mycel sim [--nodes 7] [--hosts 0] [--seed 1] [--seeds 1] [--jobs 1] [--rounds 20] [--vary]\n"
        "                 [--faults none|all|drop,delay,reorder,duplicate,partition,crash,restart,disk,pause,clock,\n"
        "                           loss,stale,empty,hostile,majority,rest] [--stranger] [--byzantine]\n"
        "                 [--older] [--beside] [--nights] [--down] [--apart 0] [--newcomer 0] [--groups]\n"
        "                 [--reach all|star|some|homes] [--line 0] [--unit 0] [--programs] [--sparse]\n"
        "                 [--liars 0] [--audits 0] [--wrong 0] [--late] [--faster 1] [--slower 1]\n"
        "                 [--cheats] [--json] [-v]\n"
        "       mycel sim audits ... (mycel sim audits --help)\n"
        "       mycel sim public ... (mycel sim public --help)\n"
        "       mycel sim ephemeral ... (mycel sim ephemeral --help)\n"
        "       mycel sim life ...   (mycel sim life --help)\n"
        "       mycel sim mesh ...   (mycel sim mesh --help)\n"
        "       mycel sim steps ...  (mycel sim steps --help)\n"
        "       mycel sim store ...  (mycel sim store --help)\n"
        "       mycel sim tasks ...  (mycel sim tasks --help)\n",
        what, value ? ": " : "", value ? value : "");
    return core_error_exit(CORE_ERR_USAGE);
}

// How many times as fast or slow node 0 is.
static bool parse_pace(const char *value, struct sim_options *options, uint32_t *times)
{
    uint64_t n = 0;
    if (!sim_parse_number(value, 1, 1000, &n)) return false;
    *times = (uint32_t)n;
    options->paced = true;
    return true;
}

static bool parse_amount(const char *text, uint32_t *amount)
{
    uint64_t n;
    if (!sim_parse_number(text, 0, 1000000, &n)) return false;
    *amount = (uint32_t)n;
    return true;
}

static bool parse_reach(const char *value, enum sim_reach *reach)
{
    for (uint32_t i = 0; i < REACH_KINDS; i++) {
        if (strcmp(value, reach_names[i])) continue;
        *reach = (enum sim_reach)i;
        return true;
    }
    return false;
}

// The option that a flag without a value sets; NULL: it isn't such a flag.
static bool *parse_word(struct arguments *a, const char *flag)
{
    struct sim_options *o = &a->options;
    const struct {
        const char *flag;
        bool *says;
    } words[] = {
        {"--json", &a->json},           {"--vary", &a->vary},     {"--stranger", &o->hostile},
        {"--byzantine", &o->byzantine}, {"--older", &o->older},   {"--beside", &o->beside},
        {"--late", &o->late},           {"-v", &o->verbose},      {"--yields", &o->yields},
        {"--nights", &o->nights},       {"--down", &o->down},     {"--groups", &a->groups},
        {"--programs", &o->programs},   {"--sparse", &o->sparse}, {"--cheats", &a->cheats},
    };
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (strcmp(flag, words[i].flag) == 0) return words[i].says;
    return NULL;
}

// OK, or the exit status of a usage error.
static int parse(struct arguments *a, int argc, char **argv)
{
    *a = (struct arguments){.options = {.nodes = DEFAULT_SIM_NODES,
                                        .rounds = DEFAULT_SIM_ROUNDS,
                                        .seed = DEFAULT_SEED,
                                        .faults = FAULT_ALL},
                            .seeds = DEFAULT_SIM_SEEDS,
                            .jobs = DEFAULT_SIM_PROCESSES};
    snprintf(a->faults, sizeof a->faults, "all");
    for (int i = 0; i < argc; i++) {
        const char *flag = argv[i];
        if (strcmp(flag, "sim") == 0 && i == 0) continue;
        bool *said = parse_word(a, flag);
        if (said) {
            *said = true;
            continue;
        }
        const char *value = i + 1 < argc ? argv[++i] : NULL;
        uint64_t n = 0;
        bool ok = value != NULL;
        if (strcmp(flag, "--nodes") == 0)
            ok = ok && sim_parse_number(value, 1, 64, &n), a->options.nodes = (uint32_t)n;
        else if (strcmp(flag, "--hosts") == 0)
            ok = ok && sim_parse_number(value, 0, 64, &n), a->options.hosts = (uint32_t)n;
        else if (strcmp(flag, "--rounds") == 0)
            ok = ok && sim_parse_number(value, 1, 10000, &n), a->options.rounds = (uint32_t)n;
        else if (strcmp(flag, "--seed") == 0)
            ok = ok && sim_parse_number(value, 0, UINT64_MAX, &a->options.seed);
        else if (strcmp(flag, "--seeds") == 0)
            ok = ok && sim_parse_number(value, 1, 1000000, &a->seeds);
        else if (strcmp(flag, "--jobs") == 0)
            ok = ok && sim_parse_number(value, 1, JOBS_WORKERS_MAX, &a->jobs);
        else if (strcmp(flag, "--liars") == 0)
            ok = ok && sim_parse_number(value, 0, 21, &n), a->options.liars = (uint32_t)n;
        else if (strcmp(flag, "--audits") == 0)
            ok = ok && sim_parse_number(value, 0, 100, &n), a->options.audits = (uint32_t)n;
        else if (strcmp(flag, "--faster") == 0 || strcmp(flag, "--slower") == 0)
            ok = ok && parse_pace(value, &a->options, flag[2] == 'f' ? &a->options.faster : &a->options.slower);
        else if (strcmp(flag, "--apart") == 0)
            ok = ok && sim_parse_number(value, 0, 1000, &n), a->options.apart_ms = (uint32_t)n;
        else if (strcmp(flag, "--newcomer") == 0)
            ok = ok && sim_parse_number(value, 0, 10000, &n), a->options.newcomer = (uint32_t)n;
        else if (strcmp(flag, "--line") == 0)
            ok = ok && parse_amount(value, &a->options.line);
        else if (strcmp(flag, "--unit") == 0)
            ok = ok && parse_amount(value, &a->options.unit_ms);
        else if (strcmp(flag, "--reach") == 0)
            ok = ok && parse_reach(value, &a->options.reach);
        else if (strcmp(flag, "--wrong") == 0)
            ok = ok && sim_parse_number(value, 0, WRONG_KINDS - 1, &n), a->options.wrong = (enum sim_wrong)n;
        else if (strcmp(flag, "--faults") == 0) {
            ok = ok && strlen(value) < sizeof a->faults &&
                 sim_parse_set(value, fault_names, FAULT_COUNT, FAULT_ALL, &a->options.faults);
            if (ok) snprintf(a->faults, sizeof a->faults, "%s", value);
        } else
            return usage("no such flag", flag);
        if (!ok) return usage(value ? "not a value for this flag" : "this flag wants a value", value ? value : flag);
    }
    return 0;
}

// The command that runs the seed again: only what differs from the defaults, since the command line takes no zeros.
static void print_replay(const struct arguments *a, uint64_t seed, const struct sim_report *r, FILE *to)
{
    const struct sim_options *o = &a->options;
    const struct {
        const char *flag;
        uint32_t value;
    } numbers[] = {
        {"hosts", o->hosts},   {"liars", o->liars},   {"audits", o->audits},  {"wrong", o->wrong},
        {"faster", o->faster}, {"slower", o->slower}, {"apart", o->apart_ms}, {"newcomer", o->newcomer},
        {"line", o->line},     {"unit", o->unit_ms},
    };
    const struct {
        const char *flag;
        bool on;
    } words[] = {
        {"late", o->late},           {"programs", o->programs}, {"sparse", o->sparse}, {"stranger", o->hostile},
        {"byzantine", o->byzantine}, {"older", o->older},       {"beside", o->beside}, {"yields", o->yields},
        {"nights", o->nights},       {"down", o->down},
    };
    fprintf(to, "FAIL seed %llu: %s\nreplay: mycel sim", (unsigned long long)seed, r->what);
    const bool is_drawn = a->vary || a->cheats;
    if (is_drawn) fprintf(to, a->cheats ? " --cheats" : " --vary");
    if (!is_drawn) fprintf(to, " --nodes %u --rounds %u --faults %s", o->nodes, o->rounds, a->faults);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers && !is_drawn; i++)
        if (numbers[i].value) fprintf(to, " --%s %u", numbers[i].flag, numbers[i].value);
    for (size_t i = 0; i < sizeof words / sizeof *words && !is_drawn; i++)
        if (words[i].on) fprintf(to, " --%s", words[i].flag);
    if (a->groups) fprintf(to, " --groups");
    if (o->reach) fprintf(to, " --reach %s", reach_names[o->reach]);
    fprintf(to, " --seed %llu -v\n", (unsigned long long)seed);
}

static void add(struct totals *t, const struct sim_report *r)
{
    t->seeds++;
    t->failures += r->failed;
    t->sum.events += r->events;
    t->sum.messages += r->messages;
    t->sum.virtual_ms += r->virtual_ms;
    t->sum.rounds += r->rounds;
    t->round_ms += r->round_ms_median;
    for (int i = 0; i < FAULT_COUNT; i++) t->sum.faults[i] += r->faults[i];
    for (int i = 0; i < SIM_STAGES; i++)
        for (int k = 0; k < SIM_STAGES; k++) t->sum.stages[i][k] += r->stages[i][k];
    if (!t->sum.shortest_ms || r->shortest_ms < t->sum.shortest_ms) t->sum.shortest_ms = r->shortest_ms;
    if (r->longest_ms > t->sum.longest_ms) t->sum.longest_ms = r->longest_ms;
    if (r->night_ms > t->sum.night_ms) t->sum.night_ms = r->night_ms;
    t->sum.decisions += r->decisions;
    t->sum.lacked += r->lacked;
    t->sum.attempts += r->attempts;
    t->sum.commands += r->commands;
    t->sum.joins += r->joins;
    t->sum.leaves += r->leaves;
    t->sum.fetches += r->fetches;
    t->sum.unfit += r->unfit;
    t->sum.refused += r->refused;
    t->sum.lies += r->lies;
    t->sum.convicted += r->convicted;
    t->sum.disputes += r->disputes;
    t->sum.forks += r->forks;
    t->sum.audits += r->audits;
    t->sum.found += r->found;
    t->sum.overruns += r->overruns;
    t->sum.tainted += r->tainted;
    t->sum.wronged += r->wronged;
    t->sum.nights += r->nights;
    t->sum.held += r->held;
    t->sum.recomputed += r->recomputed;
    t->sum.spoiled += r->spoiled;
}

static void print_text(const struct totals *t, const struct core_hash *trace)
{
    const struct sim_report *s = &t->sum;
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, trace->bytes, CORE_HASH_SIZE);
    printf(
        "%llu seeds, %llu failed; %llu rounds, %llu events, %llu messages, %.0f s of virtual time, a round %.0f ms\n",
        (unsigned long long)t->seeds, (unsigned long long)t->failures, (unsigned long long)s->rounds,
        (unsigned long long)s->events, (unsigned long long)s->messages, (double)s->virtual_ms / 1e3,
        t->seeds ? (double)t->round_ms / (double)t->seeds : 0);
    if (t->a->options.faster || t->a->options.slower)
        printf("the last units took from %llu to %llu ms to train\n", (unsigned long long)s->shortest_ms,
               (unsigned long long)s->longest_ms);
    if (t->a->cheats)
        printf("%llu runs ended with wrong work; in %llu, cheats got a quorum of the votes, and in %llu an honest "
               "member was convicted\n",
               (unsigned long long)s->tainted, (unsigned long long)s->overruns, (unsigned long long)s->wronged);
    if (t->a->options.nights)
        printf("no round closed for %.1f s at most while a machine was there that may compute\n",
               (double)s->night_ms / 1e3);
    printf("faults:");
    for (int i = 0; i < FAULT_COUNT; i++) printf(" %s %llu", fault_names[i], (unsigned long long)s->faults[i]);
    printf("\nseen: attempts %llu, commands %llu, joins %llu, leaves %llu, fetches %llu, unfit %llu, refused "
           "%llu, lies %llu, convictions %llu, disputes %llu, forks %llu, audits %llu, found %llu, nights %llu (%llu "
           "held up)\n"
           "decisions told: %llu, to a peer that lacked them: %llu\n"
           "decided parameters: %llu are what their updates give, %llu aren't\ntransitions:\n",
           (unsigned long long)s->attempts, (unsigned long long)s->commands, (unsigned long long)s->joins,
           (unsigned long long)s->leaves, (unsigned long long)s->fetches, (unsigned long long)s->unfit,
           (unsigned long long)s->refused, (unsigned long long)s->lies, (unsigned long long)s->convicted,
           (unsigned long long)s->disputes, (unsigned long long)s->forks, (unsigned long long)s->audits,
           (unsigned long long)s->found, (unsigned long long)s->nights, (unsigned long long)s->held,
           (unsigned long long)s->decisions, (unsigned long long)s->lacked, (unsigned long long)s->recomputed,
           (unsigned long long)s->spoiled);
    for (int i = 0; i < SIM_STAGES; i++) {
        bool any = false;
        for (int k = 0; k < SIM_STAGES; k++) {
            if (!s->stages[i][k]) continue;
            if (!any) printf("  %-13s ->", round_stage_name((enum round_stage)i));
            printf("%s %s %llu", any ? "," : "", round_stage_name((enum round_stage)k),
                   (unsigned long long)s->stages[i][k]);
            any = true;
        }
        if (any) printf("\n");
    }
    printf("trace %s\n", hex);
}

static void print_json(const struct totals *t, const struct core_hash *trace)
{
    const struct sim_report *s = &t->sum;
    char hex[2 * CORE_HASH_SIZE + 1];
    hex_encode(hex, trace->bytes, CORE_HASH_SIZE);
    printf("{\"schema\":1,\"seeds\":%llu,\"failed\":%llu,\"rounds\":%llu,\"events\":%llu,\"messages\":%llu,"
           "\"virtual_ms\":%llu,\"attempts\":%llu,\"fetches\":%llu,\"faults\":{",
           (unsigned long long)t->seeds, (unsigned long long)t->failures, (unsigned long long)s->rounds,
           (unsigned long long)s->events, (unsigned long long)s->messages, (unsigned long long)s->virtual_ms,
           (unsigned long long)s->attempts, (unsigned long long)s->fetches);
    for (int i = 0; i < FAULT_COUNT; i++)
        printf("%s\"%s\":%llu", i ? "," : "", fault_names[i], (unsigned long long)s->faults[i]);
    printf("},\"transitions\":[");
    bool any = false;
    for (int i = 0; i < SIM_STAGES; i++) {
        for (int k = 0; k < SIM_STAGES; k++) {
            if (!s->stages[i][k]) continue;
            printf("%s{\"from\":\"%s\",\"to\":\"%s\",\"count\":%llu}", any ? "," : "",
                   round_stage_name((enum round_stage)i), round_stage_name((enum round_stage)k),
                   (unsigned long long)s->stages[i][k]);
            any = true;
        }
    }
    printf("],\"trace\":\"%s\"}\n", hex);
}

static void run_one(void *context, uint64_t index, void *result)
{
    const struct totals *t = context;
    struct sim_options options = t->a->options;
    options.seed += index;
    if (t->a->vary) sim_vary(&options, options.seed);
    if (t->a->cheats) sim_vary_cheats(&options, options.seed);
    (void)sim_run(&options, result);
}

static void take(void *context, uint64_t index, const void *result)
{
    struct totals *t = context;
    const struct arguments *a = t->a;
    static const struct sim_report died = {.failed = true, .what = "the process died"};
    const struct sim_report *r = result ? result : &died;
    if (r->failed) print_replay(a, a->options.seed + index, r, stderr);
    hash_add(&t->traces, r->trace.bytes, sizeof r->trace.bytes);
    add(t, r);
    if (!a->json && a->seeds >= 20 && t->seeds % (a->seeds / 10) == 0)
        fprintf(stderr, "%llu of %llu seeds\n", (unsigned long long)t->seeds, (unsigned long long)a->seeds);
}

int sim_main(int argc, char **argv)
{
    const int skip = argc > 0 && strcmp(argv[0], "sim") == 0;
    if (argc > skip && strcmp(argv[skip], "mesh") == 0) return mesh_main(argc - skip - 1, argv + skip + 1);
    if (argc > skip && strcmp(argv[skip], "audits") == 0) return audits_main(argc - skip - 1, argv + skip + 1);
    if (argc > skip && strcmp(argv[skip], "store") == 0) return store_main(argc - skip - 1, argv + skip + 1);
    if (argc > skip && strcmp(argv[skip], "tasks") == 0) return tasks_main(argc - skip - 1, argv + skip + 1);
    if (argc > skip && strcmp(argv[skip], "steps") == 0) return sim_steps_main(argc - skip - 1, argv + skip + 1);
    if (argc > skip && strcmp(argv[skip], "ephemeral") == 0) return turnover_main(argc - skip - 1, argv + skip + 1);
    if (argc > skip && strcmp(argv[skip], "public") == 0) return crowd_main(argc - skip - 1, argv + skip + 1);
    if (argc > skip && strcmp(argv[skip], "life") == 0) return life_main(argc - skip - 1, argv + skip + 1);
    struct arguments a;
    const int bad = parse(&a, argc, argv);
    if (bad) return bad;
    if (a.groups) a.options.kind = &sim_group;
    if (a.options.liars) {
        a.options.faults |= FAULT_HOSTILE;
        a.options.lies = LIE_RESULT | LIE_VOTES | LIE_PROPOSALS;
    }
    if (a.options.beside && (a.options.hostile || a.options.faults & FAULT_HOSTILE))
        return usage("a second run goes on only where nobody lies", "--beside");
    if (sign_start()) return core_error_exit(CORE_ERR_FAILED);
    struct totals totals = {.a = &a};
    hash_begin(&totals.traces);
    jobs_run(&(struct jobs){.count = a.seeds,
                            .workers = a.jobs,
                            .size = sizeof(struct sim_report),
                            .run = run_one,
                            .take = take,
                            .context = &totals});
    const struct core_hash trace = hash_end(&totals.traces);
    if (a.json)
        print_json(&totals, &trace);
    else
        print_text(&totals, &trace);
    return totals.failures ? core_error_exit(CORE_ERR_FAILED) : 0;
}
