// Processes are timed by `mycel task run` itself, until their lines and files are here. Built-in parts are asked of the
// peer directly.
#include "bench/tasks.h"

#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "bench/bench.h"
#include "bench/lab.h"
#include "bench/rivals.h"
#include "bench/usage.h"
#include "core/check.h"
#include "client/control.h"

enum { PEERS = 2, RIVALS = 4, TURNS = 5, MANY = 20000, ONES = 20, WAIT_MS = 60000, SETTLE_S = 3 };
enum { PROCESSES = 500, PROCESSES_FULL = 3000 };

static const struct {
    const char *name, *word;
    uint32_t many;  // that it does at once; 0: it only starts processes
} rivals[RIVALS] = {
    {"HyperQueue", "hyperqueue", 0}, {"GNU parallel", "parallel", 0}, {"Ray", "ray", 3000}, {"Dask", "dask", 1500}};

enum figure { FIGURE_LINES, FIGURE_FILES, FIGURE_PROCESSES, FIGURE_MANY, FIGURE_ONE };

static const struct {
    const char *name, *word;  // `word` asks rivals/tasks.py for the same
    char *program[3];         // none: its parts start no process
} figures[] = {
    [FIGURE_LINES] = {"parts that print a line, 2 peers", "lines", {"echo", "{}"}},
    [FIGURE_FILES] = {"parts that make a file, 2 peers", "files", {"sh", "-c", "echo {} > {}.txt"}},
    [FIGURE_PROCESSES] = {"parts that start a process, 2 peers", "processes", {"true", "{}"}},
    [FIGURE_MANY] = {"parts that do nothing, 2 peers", "many", {NULL}},
    [FIGURE_ONE] = {"one part, until its signed result is here", "one", {NULL}},
};

struct stand {
    struct lab lab;
    char home[96];
    uint32_t numbered;  // parts so far: each has a new number, so that the store never has its result
    struct rival_process rivals[RIVALS];
    bool beside[RIVALS];
};

// ---- ours ----

struct taken {
    double signed_s;   // until the first result is here, signed by who did the part
    double counted_s;  // until all count
};

static json_t *next_answer(struct control_client *c)
{
    const char *line;
    if (control_next_line(c, WAIT_MS, &line)) return NULL;
    return json_loads(line, 0, NULL);
}

// Its results are here: the peers may forget them.
static void take(const struct stand *s, const char *id)
{
    struct control_client c;
    char request[256];
    if (control_connect(&c, s->home)) return;
    snprintf(request, sizeof request, "{\"verb\":\"task_taken\",\"task\":\"%s\"}", id);
    if (!control_request(&c, request)) json_decref(next_answer(&c));
    control_close(&c);
}

static bool run_built_in(const struct stand *s, uint32_t parts, struct taken *taken)
{
    struct control_client c;
    char request[256], id[80] = "";
    size_t counted = 0;
    snprintf(request, sizeof request,
             "{\"verb\":\"task_run\",\"program\":[\"mycel\",\"nothing\",\"{}\"],\"parts\":%u,\"first\":1,\"early\":%s}",
             parts, parts == 1 ? "true" : "false");
    const double from = bench_now();
    *taken = (struct taken){0};
    if (control_connect(&c, s->home)) return false;
    bool good = !control_request(&c, request);
    while (good && counted < parts) {
        json_t *answer = next_answer(&c);
        const char *named = json_string_value(json_object_get(json_object_get(answer, "task"), "id"));
        const size_t early = json_array_size(json_object_get(answer, "signed"));
        if (early && taken->signed_s <= 0) taken->signed_s = bench_now() - from;
        if (named) snprintf(id, sizeof id, "%s", named);
        const json_t *results = json_object_get(answer, "results");
        counted += json_array_size(results);
        good = answer && !json_object_get(answer, "exit");
        for (size_t i = 0; i < json_array_size(results); i++)
            good = good && !json_integer_value(json_object_get(json_array_get(results, i), "status"));
        json_decref(answer);
    }
    taken->counted_s = bench_now() - from;
    control_close(&c);
    if (good) take(s, id);
    return good;
}

// False also if a line or a file is missing.
static bool run_processes(struct stand *s, enum figure figure, uint32_t parts, struct taken *taken)
{
    char each[32], to[96], path[128];
    char *const *program = figures[figure].program;
    char *const argv[] = {"mycel", "task", "run", "--home",   s->home,    "-q",       "--each", each,
                          "-o",    to,     "--",  program[0], program[1], program[2], NULL};
    const uint32_t first = s->numbered + 1;
    s->numbered += parts;
    snprintf(each, sizeof each, "%u-%u", first, s->numbered);
    snprintf(to, sizeof to, "%s/results", s->lab.home);
    const double from = bench_now();
    char *output = lab_run_mycel(&s->lab, argv);
    *taken = (struct taken){.counted_s = bench_now() - from};
    if (!output) return false;
    uint32_t results = 0;
    for (const char *c = output; *c; c++) results += *c == '\n';
    free(output);
    for (uint32_t number = first; number <= s->numbered; number++) {
        snprintf(path, sizeof path, "%s/%u.txt", to, number);
        results += unlink(path) == 0;
    }
    return results == (figure == FIGURE_PROCESSES ? 0 : parts);
}

// ---- theirs ----

static double ask(struct rival_process *p, const char *what, uint32_t count)
{
    char line[256];
    double value;
    if (fprintf(p->to, "%s %u\n", what, count) < 0 || fflush(p->to)) return 0;
    while (fgets(line, sizeof line, p->from))
        if (sscanf(line, "TIME %lf", &value) == 1 || sscanf(line, "MEMORY %lf", &value) == 1) return value;
    return 0;
}

static void open_rivals(struct bench *b, struct stand *s)
{
    char folder[RIVALS_PATH_MAX], script[RIVALS_PATH_MAX], python[RIVALS_PATH_MAX + 64], log[RIVALS_PATH_MAX + 64];
    rivals_folder(folder);
    for (int i = 0; i < RIVALS; i++) {
        char word[16];
        snprintf(word, sizeof word, "%s", rivals[i].word);
        snprintf(python, sizeof python, "%s/%s/bin/python", folder, word);
        snprintf(log, sizeof log, "%s/%s.log", folder, word);
        if (access(python, X_OK) || !rivals_script("tasks.py", script)) {
            bench_say(b, "%s is left out: not installed (bench/rivals/tasks.sh)", rivals[i].name);
            continue;
        }
        char *argv[] = {python, script, word, NULL};
        rivals_start(&s->rivals[i], argv, log);
        s->beside[i] = ask(&s->rivals[i], "processes", ONES) > 0;
        if (s->beside[i]) continue;
        bench_say(b, "%s is left out: see %s", rivals[i].name, log);
        rivals_end(&s->rivals[i]);
    }
}

// ---- rows ----

static bool takes_part(const struct stand *s, int rival, bool starts_processes)
{
    return s->beside[rival] && (starts_processes || rivals[rival].many);
}

// A row for each rival, or one alone; samples are seconds a part, ours first.
static void report(struct bench *b, const struct stand *s, enum figure figure, double samples[1 + RIVALS][TURNS],
                   uint32_t turns, const char *note)
{
    struct bench_time times[2];
    bool any = false;
    for (int i = 0; i <= RIVALS; i++) {
        if (i < RIVALS ? !takes_part(s, i, figures[figure].program[0]) : any) continue;
        double ours[TURNS], theirs[TURNS];
        memcpy(ours, samples[0], sizeof ours);
        if (i < RIVALS) memcpy(theirs, samples[1 + i], sizeof theirs);
        bench_summary((double *const[]){ours, theirs}, i < RIVALS ? 2 : 1, turns, times);
        const bool many = figure != FIGURE_ONE;
        struct bench_row row = {.value = many ? 1 / times[0].median : 1e3 * times[0].median,
                                .unit = many ? "parts/s" : "ms",
                                .spread = times[0].spread,
                                .less_is_better = !many,
                                .note = any ? NULL : note};
        snprintf(row.name, sizeof row.name, "%s", figures[figure].name);
        if (i < RIVALS) {
            row.beside = rivals[i].name;
            row.beside_value = many ? 1 / times[1].median : 1e3 * times[1].median;
            row.ratio = times[1].ratio;
            row.ratio_spread = times[1].ratio_spread;
        }
        bench_report(b, &row);
        any = true;
    }
}

static bool measure_many(struct bench *b, struct stand *s, enum figure figure)
{
    const bool starts = figures[figure].program[0];
    const uint32_t parts = !starts ? MANY : bench_full(b) ? PROCESSES_FULL : PROCESSES;
    const uint32_t turns = bench_runs(b) && bench_runs(b) < TURNS ? bench_runs(b) : TURNS;
    double samples[1 + RIVALS][TURNS] = {{0}};
    struct taken taken;
    for (uint32_t turn = 0; turn < turns; turn++) {
        if (!(starts ? run_processes(s, figure, parts, &taken) : run_built_in(s, parts, &taken))) return false;
        samples[0][turn] = taken.counted_s / parts;
        for (int i = 0; i < RIVALS; i++)
            if (takes_part(s, i, starts))
                samples[1 + i][turn] = ask(&s->rivals[i], figures[figure].word, starts ? parts : rivals[i].many);
    }
    const char *note = figure == FIGURE_PROCESSES ? "in sandboxes, without a result" : "in sandboxes";
    report(b, s, figure, samples, turns, starts ? note : NULL);
    return true;
}

static int ascending(const void *a, const void *b)
{
    const double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

static bool measure_one(struct bench *b, struct stand *s)
{
    double samples[1 + RIVALS][TURNS], counted[TURNS];
    char note[96];
    for (int turn = 0; turn < TURNS; turn++) {
        double early[ONES], late[ONES];
        for (int i = 0; i < ONES; i++) {
            struct taken taken;
            if (!run_built_in(s, 1, &taken)) return false;
            early[i] = taken.signed_s > 0 ? taken.signed_s : taken.counted_s;
            late[i] = taken.counted_s;
        }
        qsort(early, ONES, sizeof *early, ascending);
        qsort(late, ONES, sizeof *late, ascending);
        samples[0][turn] = early[ONES / 2];
        counted[turn] = late[ONES / 2];
        for (int i = 0; i < RIVALS; i++)
            if (takes_part(s, i, false)) samples[1 + i][turn] = ask(&s->rivals[i], figures[FIGURE_ONE].word, ONES);
    }
    qsort(counted, TURNS, sizeof *counted, ascending);
    snprintf(note, sizeof note, "it counts after %.0f ms, with all that came meanwhile", 1e3 * counted[TURNS / 2]);
    report(b, s, FIGURE_ONE, samples, TURNS, note);
    return true;
}

static void measure_memory(struct bench *b, struct stand *s)
{
    double bytes = 0;
    bool any = false;
    sleep(SETTLE_S);
    for (uint32_t i = 0; i < s->lab.count; i++) bytes += (double)usage_shared_bytes(s->lab.pids[i]) / s->lab.count;
    for (int i = 0; i <= RIVALS; i++) {
        if (i < RIVALS ? !takes_part(s, i, false) : any) continue;
        struct bench_row row = {.name = "memory of a peer that waits for tasks",
                                .value = bytes / (1 << 20),
                                .unit = "MiB",
                                .less_is_better = true};
        if (i < RIVALS) {
            row.beside = rivals[i].name;
            row.beside_value = ask(&s->rivals[i], "memory", 0) / (1 << 20);
        }
        bench_report(b, &row);
        any = true;
    }
}

int bench_tasks(struct bench *b)
{
    struct stand *s = calloc(1, sizeof *s);
    struct taken warm;
    check(s);
    bool good = lab_open(b, &s->lab, PEERS, "lend = tasks\n");
    snprintf(s->home, sizeof s->home, "%s/lab/1", s->lab.home);
    good = good && run_built_in(s, 200, &warm);
    if (good && bench_compare(b)) open_rivals(b, s);
    if (good && bench_wants(b, "memory")) measure_memory(b, s);
    for (enum figure f = FIGURE_LINES; good && f <= FIGURE_PROCESSES && bench_wants(b, "processes"); f++)
        good = measure_many(b, s, f);
    if (good && bench_wants(b, "many")) good = measure_many(b, s, FIGURE_MANY);
    if (good && bench_wants(b, "one")) good = measure_one(b, s);
    if (!good) bench_say(b, "tasks: the peers did not answer");
    for (int i = 0; i < RIVALS; i++) rivals_end(&s->rivals[i]);
    lab_close(&s->lab);
    free(s);
    return good ? 0 : core_error_exit(CORE_ERR_TIMED_OUT);
}
