// The command line of `mycel sim public`, and its report over all seeds.
#include <stdio.h>
#include <string.h>

#include "bench/sim/peers/crowd_world.h"
#include "bench/sim/peers/jobs.h"
#include "bench/sim/peers/parse.h"
#include "core/defaults.h"

enum { FEW_GUESTS = 16 };

// Seeds of one setting, and the sum of their reports.
struct crowd_series {
    struct crowd_options options;
    uint64_t seeds, failures;
    struct crowd_report sum;
};

static int crowd_usage(const char *what)
{
    fprintf(stderr,
            "mycel sim public: unknown flag or invalid value: %s\n"
            "usage: mycel sim public [--scenario attack] [--guests N] [--cheats N] [--liars N] [--rounds N] "
            "[--copies N] [--compare] [--seed 1] [--seeds 1] [--jobs 1] [--json] [-v]\nscenarios:",
            what);
    for (const struct crowd_scenario *s = crowd_scenarios; s->name; s++) fprintf(stderr, " %s", s->name);
    fputc('\n', stderr);
    return core_error_exit(CORE_ERR_USAGE);
}

static void run_seed(void *context, uint64_t index, void *result)
{
    struct crowd_options options = ((const struct crowd_series *)context)->options;
    options.seed += index;
    crowd_run(&options, result);
}

static void take_report(void *context, uint64_t index, const void *result)
{
    struct crowd_series *s = context;
    const struct crowd_options *o = &s->options;
    const struct crowd_report *r = result;
    if (!r || r->failed) {
        const unsigned long long seed = o->seed + index;
        s->failures++;
        fprintf(stderr,
                "FAIL seed %llu: %s\nreplay: mycel sim public --scenario %s --guests %u --cheats %u --liars %u "
                "--rounds %u --copies %u --seed %llu -v\n",
                seed, r ? r->what : "the process died", o->scenario->name, o->guests, o->cheats, o->liars, o->rounds,
                o->copies, seed);
        return;
    }
    struct crowd_report *sum = &s->sum;
    s->seeds++;
    sum->took_ms += r->took_ms;
    sum->rounds += r->rounds;
    sum->summing_rounds += r->summing_rounds;
    sum->units += r->units;
    sum->wrong_units += r->wrong_units;
    sum->lasting_wrong_units += r->lasting_wrong_units;
    sum->steward_rounds += r->steward_rounds;
    sum->steward_bytes += r->steward_bytes;
    sum->missed_seals += r->missed_seals;
    if (r->kept_bytes_most > sum->kept_bytes_most) sum->kept_bytes_most = r->kept_bytes_most;
    sum->expected_wrong_units += r->expected_wrong_units;
    sum->void_rounds += r->void_rounds;
    sum->verdicts += r->verdicts;
    sum->excluded += r->excluded;
    sum->credit += r->credit;
    sum->cheats_credit += r->cheats_credit;
    sum->guest_rounds += r->guest_rounds;
    sum->guest_bytes += r->guest_bytes;
    if (r->guest_bytes_most > sum->guest_bytes_most) sum->guest_bytes_most = r->guest_bytes_most;
    if (r->state_bytes_most > sum->state_bytes_most) sum->state_bytes_most = r->state_bytes_most;
}

static double ratio(uint64_t part, uint64_t whole)
{
    return whole ? (double)part / (double)whole : 0;
}

static double units_an_hour(const struct crowd_report *r)
{
    return 3600000 * ratio(r->units, r->took_ms);
}

static void print_series(const struct crowd_series *s)
{
    const struct crowd_options *o = &s->options;
    const struct crowd_report *r = &s->sum;
    printf("%u honest guests, %u false keys, %u lying stewards: %llu seeds pass, %llu fail\n", o->guests, o->cheats,
           o->liars, (unsigned long long)s->seeds, (unsigned long long)s->failures);
    printf(
        "  %llu of %llu rounds sum a unit, and %llu are void; %.1f units a round, %.1f an hour; a run takes %.1f h\n",
        (unsigned long long)r->summing_rounds, (unsigned long long)r->rounds, (unsigned long long)r->void_rounds,
        ratio(r->units, r->rounds), units_an_hour(r), ratio(r->took_ms, s->seeds) / 3600000);
    printf("  %llu wrong units without an honest copy were summed, and %llu stay; the formula expects at worst %.3g\n",
           (unsigned long long)r->wrong_units, (unsigned long long)r->lasting_wrong_units, r->expected_wrong_units);
    printf("  a steward sends %.3g MB a round; honest guests miss %llu seals, and keep at most %.0f MB of shards\n",
           ratio(r->steward_bytes, r->steward_rounds) / 1e6, (unsigned long long)r->missed_seals,
           (double)r->kept_bytes_most / 1e6);
    printf("  %llu replays, %llu keys excluded; false keys have %.1f %% of the credit\n",
           (unsigned long long)r->verdicts, (unsigned long long)r->excluded, 100 * ratio(r->cheats_credit, r->credit));
    printf("  a guest moves %.1f MB a round, at most %.1f MB; the state has at most %.1f kB\n",
           ratio(r->guest_bytes, r->guest_rounds) / 1e6, (double)r->guest_bytes_most / 1e6,
           (double)r->state_bytes_most / 1e3);
}

static void print_series_json(const char *name, const struct crowd_series *s)
{
    const struct crowd_report *r = &s->sum;
    const struct {
        const char *name;
        uint64_t value;
    } fields[] = {
        {"guests", s->options.guests},
        {"cheats", s->options.cheats},
        {"liars", s->options.liars},
        {"passed", s->seeds},
        {"failed", s->failures},
        {"took_ms", r->took_ms},
        {"rounds", r->rounds},
        {"summing_rounds", r->summing_rounds},
        {"void_rounds", r->void_rounds},
        {"units", r->units},
        {"wrong_units", r->wrong_units},
        {"lasting_wrong_units", r->lasting_wrong_units},
        {"steward_bytes_mean", r->steward_rounds ? r->steward_bytes / r->steward_rounds : 0},
        {"missed_seals", r->missed_seals},
        {"kept_bytes_most", r->kept_bytes_most},
        {"replays", r->verdicts},
        {"excluded", r->excluded},
        {"credit", r->credit},
        {"cheats_credit", r->cheats_credit},
        {"guest_bytes_mean", r->guest_rounds ? r->guest_bytes / r->guest_rounds : 0},
        {"guest_bytes_most", r->guest_bytes_most},
        {"state_bytes_most", r->state_bytes_most},
    };
    printf("\"%s\":{", name);
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
        printf("\"%s\":%llu,", fields[i].name, (unsigned long long)fields[i].value);
    printf("\"expected_wrong_units\":%.6g}", r->expected_wrong_units);
}

static void print_comparison(const struct crowd_series *run, const struct crowd_series *beside)
{
    const struct crowd_report *a = &run->sum, *b = &beside->sum;
    print_series(beside);
    if (!run->seeds || !beside->seeds) return;
    if (run->options.guests == beside->options.guests)
        printf("under attack the run sums %.0f %% of the units an hour\n", 100 * units_an_hour(a) / units_an_hour(b));
    else if (b->guest_bytes)
        printf("a guest moves %.2f times the bytes of one among %u\n",
               ratio(a->guest_bytes, a->guest_rounds) / ratio(b->guest_bytes, b->guest_rounds), FEW_GUESTS);
}

struct crowd_arguments {
    struct crowd_options options;
    uint64_t seeds, jobs;
    bool compares, is_json;
};

// Takes the flags without a number out of `argv`. Returns the first wrong one, or NULL.
static const char *take_words(int *argc, char **argv, struct crowd_arguments *a)
{
    int kept = 0;
    for (int i = 0; i < *argc; i++) {
        if (strcmp(argv[i], "--compare") == 0) {
            a->compares = true;
        } else if (strcmp(argv[i], "--json") == 0) {
            a->is_json = true;
        } else if (strcmp(argv[i], "-v") == 0 || strcmp(argv[i], "--verbose") == 0) {
            a->options.is_verbose = true;
        } else if (strcmp(argv[i], "-q") == 0) {
            continue;  // it prints no progress
        } else if (strcmp(argv[i], "--scenario") == 0 && i + 1 < *argc) {
            const struct crowd_scenario *s = crowd_scenarios;
            for (i++; s->name && strcmp(s->name, argv[i]) != 0;) s++;
            if (!s->name) return argv[i];
            a->options.scenario = s;
        } else {
            argv[kept++] = argv[i];
        }
    }
    *argc = kept;
    return NULL;
}

static const char *parse_arguments(int argc, char **argv, struct crowd_arguments *a)
{
    *a = (struct crowd_arguments){.options = {.scenario = crowd_scenarios, .seed = DEFAULT_SEED},
                                  .seeds = DEFAULT_SIM_SEEDS,
                                  .jobs = DEFAULT_SIM_PROCESSES};
    const char *wrong = take_words(&argc, argv, a);
    const struct crowd_scenario *s = a->options.scenario;
    uint64_t liars = s->liars, guests = s->guests, cheats = s->cheats, rounds = s->rounds, copies = s->copies;
    // A scenario with a script counts on its honest guests and its rounds.
    const bool is_scripted = s->round_began || s->sealed;
    const struct sim_flag flags[] = {
        {"--liars", 0, 2, &liars},
        {"--guests", is_scripted ? guests : 0, is_scripted ? guests : PUBLIC_PLACES, &guests},
        {"--cheats", 0, 20000, &cheats},
        {"--rounds", is_scripted ? rounds : 1, 10000, &rounds},
        {"--copies", 0, PUBLIC_PLACES, &copies},
        {"--seed", 0, UINT64_MAX, &a->options.seed},
        {"--seeds", 1, 1000000, &a->seeds},
        {"--jobs", 1, JOBS_WORKERS_MAX, &a->jobs},
        {0},
    };
    if (!wrong) wrong = sim_parse_flags(argc, argv, flags);
    a->options.liars = (uint32_t)liars;
    a->options.guests = (uint32_t)guests;
    a->options.cheats = (uint32_t)cheats;
    a->options.rounds = (uint32_t)rounds;
    a->options.copies = (uint32_t)copies;
    return !wrong && a->compares && is_scripted ? "--compare" : wrong;
}

static void run_series(struct crowd_series *s, const struct crowd_arguments *a)
{
    jobs_run(&(struct jobs){.count = a->seeds,
                            .workers = a->jobs,
                            .size = sizeof(struct crowd_report),
                            .run = run_seed,
                            .take = take_report,
                            .context = s});
}

int crowd_main(int argc, char **argv)
{
    struct crowd_arguments a;
    const char *wrong = parse_arguments(argc, argv, &a);
    if (wrong) return crowd_usage(wrong);
    if (sign_start()) return core_error_exit(CORE_ERR_FAILED);
    struct crowd_series run = {.options = a.options}, beside = run;
    if (!a.options.cheats && !a.options.liars) beside.options.guests = FEW_GUESTS;
    beside.options.cheats = beside.options.liars = 0;
    run_series(&run, &a);
    if (a.compares) run_series(&beside, &a);
    if (a.is_json) {
        printf("{\"scenario\":\"%s\",", a.options.scenario->name);
        print_series_json("run", &run);
        if (a.compares) putchar(',');
        if (a.compares) print_series_json("beside", &beside);
        puts("}");
    } else {
        print_series(&run);
        if (a.compares) print_comparison(&run, &beside);
    }
    return run.failures || beside.failures ? core_error_exit(CORE_ERR_FAILED) : 0;
}
