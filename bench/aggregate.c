#include "bench/aggregate.h"

#include <stdio.h>
#include <stdlib.h>

#include "bench/aggregate_programs.h"
#include "bench/aggregate_rivals.h"
#include "bench/bench.h"
#include "bench/lab.h"
#include "core/error.h"

enum { ROUNDS_MAX = AGGREGATE_ROUNDS_MAX, TURNS = 3, TEN_MILLION = 10000000, MIB_16 = 4 << 20 };

struct times {
    double ms[ROUNDS_MAX];
    uint32_t count;
    double cpu_ms;  // of ours: of one of the last rounds
};

static int by_value(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;
    return x < y ? -1 : x > y;
}

static double quantile(const struct times *t, double q)
{
    return t->ms[(uint32_t)(q * (t->count - 1) + 0.5)];
}

static void row_of(struct bench_row *row, const char *name, struct times *t)
{
    qsort(t->ms, t->count, sizeof *t->ms, by_value);
    *row = (struct bench_row){.value = quantile(t, 0.5), .unit = "ms", .less_is_better = true, .runs = t->count};
    snprintf(row->name, sizeof row->name, "%s", name);
    row->lowest = t->ms[0];
    row->highest = t->ms[t->count - 1];
    row->spread = row->value > 0 ? (quantile(t, 0.75) - quantile(t, 0.25)) / row->value : 0;
}

// Other programs' turn, with --compare. `last`: says why one has no times.
static void measure_rivals(struct bench *b, uint64_t elements, uint32_t count, uint32_t rounds,
                           struct times theirs[AGGREGATE_RIVALS], bool last)
{
    for (uint32_t rival = 0; bench_compare(b) && aggregate_rival_name(rival); rival++) {
        char why[256];
        struct times *t = &theirs[rival];
        const uint32_t room = ROUNDS_MAX - t->count < rounds ? ROUNDS_MAX - t->count : rounds;
        t->count += aggregate_rival_run(rival, count, elements, room, t->ms + t->count, why);
        if (last && !t->count) bench_say(b, "aggregate: %s: %s", aggregate_rival_name(rival), why);
    }
}

// The row alone with its note, then beside each of the others.
static void report(struct bench *b, struct bench_row *row, const char *note, struct times theirs[AGGREGATE_RIVALS])
{
    row->note = note;
    bench_report(b, row);
    row->note = NULL;
    for (uint32_t rival = 0; theirs && rival < AGGREGATE_RIVALS; rival++) {
        if (!theirs[rival].count) continue;
        struct bench_row other;
        row_of(&other, "", &theirs[rival]);
        row->beside = aggregate_rival_name(rival);
        row->beside_value = other.value;
        bench_report(b, row);
    }
}

static uint32_t runs_wanted(const struct bench *b, uint32_t usual)
{
    const uint32_t runs = bench_runs(b) ? bench_runs(b) : usual;
    return runs < ROUNDS_MAX - TURNS ? runs : ROUNDS_MAX - TURNS;
}

static bool measure(struct aggregate_programs *p, struct aggregate_order order, struct times *t)
{
    if (!aggregate_programs_run(p, &order, t->ms + t->count, &t->cpu_ms)) return false;
    t->count += order.rounds;
    return true;
}

// ---- on one machine ----

// In turns rather than one after the other: the machine changes from minute to minute.
static bool compare(struct bench *b, struct aggregate_programs *p, uint32_t count, uint64_t elements, const char *size)
{
    const uint32_t runs = runs_wanted(b, bench_full(b) ? 45 : 15);
    const uint32_t turns = runs < TURNS ? runs : TURNS, rounds = (runs + turns - 1) / turns;
    struct times ours[2] = {0}, theirs[AGGREGATE_RIVALS] = {0};
    for (uint32_t turn = 0; turn < turns; turn++) {
        for (int shared = 0; shared < 2; shared++)
            if (!measure(p, (struct aggregate_order){elements, rounds, .shared = shared}, &ours[shared])) return false;
        measure_rivals(b, elements, count, rounds, theirs, turn + 1 == turns);
    }
    for (int shared = 0; shared < 2; shared++) {
        char name[96], note[64];
        struct bench_row row;
        snprintf(name, sizeof name, "exact mean of %s floats, %u programs%s", size, count,
                 shared ? ", mycel_alloc" : "");
        snprintf(note, sizeof note, "%.1f ms CPU of all", ours[shared].cpu_ms);
        row_of(&row, name, &ours[shared]);
        report(b, &row, note, theirs);
    }
    return true;
}

static bool local(struct bench *b, uint32_t count)
{
    struct aggregate_programs *p = aggregate_programs_open(b, count, NULL);
    if (!p) return false;
    const bool ok = compare(b, p, count, 1024, "1,024") && compare(b, p, count, TEN_MILLION, "10 M");
    aggregate_programs_close(p);
    return ok;
}

static bool kill_one(struct bench *b)
{
    struct times t = {0};
    while (t.count < runs_wanted(b, 5)) {
        struct aggregate_programs *p = aggregate_programs_open(b, 4, NULL);
        const bool ok = p && measure(p, (struct aggregate_order){TEN_MILLION, 1, .kill = true}, &t);
        if (p) aggregate_programs_close(p);
        if (!ok) return false;
    }
    struct bench_row row;
    row_of(&row, "one of 4 peers killed: all calls have failed after", &t);
    bench_report(b, &row);
    return true;
}

// ---- across networks ----

struct wire {
    uint32_t count;
    struct lab_hosts hosts;
    double bits_per_s;
};

static bool across(struct bench *b, const struct wire *w)
{
    char name[96], note[64];
    struct times t = {0};
    struct bench_row row;
    struct aggregate_programs *p = aggregate_programs_open(b, w->count, &w->hosts);
    const bool ok = p && measure(p, (struct aggregate_order){.elements = MIB_16, .rounds = runs_wanted(b, 3)}, &t);
    if (p) aggregate_programs_close(p);
    if (!ok) return false;
    snprintf(name, sizeof name, "exact mean of 16 MiB, %u hosts, %s + %s", w->count, w->hosts.rate, w->hosts.delay);
    row_of(&row, name, &t);
    // No all-reduce sends less from its busiest host.
    const double least_bits = 32.0 * MIB_16 * 2 * (w->count - 1) / w->count;
    snprintf(note, sizeof note, "%.0f %% of the link's limit", 100 * least_bits / (row.value / 1e3) / w->bits_per_s);
    report(b, &row, note, NULL);
    return true;
}

// The last one is for machines that have not the processors for 800 Mbit/s through hosts, router and relay.
static const struct wire wires[] = {{2, {"1gbit", "0ms"}, 1e9},
                                    {4, {"100mbit", "20ms"}, 1e8},
                                    {8, {"100mbit", "20ms"}, 1e8},
                                    {8, {"25mbit", "20ms"}, 25e6}};

int bench_aggregate(struct bench *b)
{
    const uint32_t nodes = bench_nodes(b);
    bool ok = true;
    if (nodes > AGGREGATE_PROGRAMS_MAX) {
        bench_say(b, "aggregate: --nodes is at most %d", AGGREGATE_PROGRAMS_MAX);
        return core_error_exit(CORE_ERR_USAGE);
    }
    if (bench_wants(b, "local") || bench_wants(b, "programs"))
        ok = nodes ? local(b, nodes) : local(b, 2) && local(b, 4);
    if (bench_wants(b, "kill")) ok &= kill_one(b);
    for (size_t i = 0; i < sizeof wires / sizeof *wires && bench_wants(b, "hosts"); i++)
        if (!nodes || nodes == wires[i].count) ok &= across(b, &wires[i]);
    return ok ? 0 : 1;
}
