#include "bench/aggregate_programs.h"

#include <math.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bench/lab.h"
#include "bench/usage.h"
#include "client/mycel.h"
#include "core/check.h"

enum { WARM_UP = 2, NORMALS = 65521, SAMPLES = 1000 };  // NORMALS is prime, so each stride meets all

// Memory that the processes share.
struct board {
    pthread_barrier_t barrier;  // of the programs and the benchmark
    uint32_t count;
    struct aggregate_order order;
    _Atomic bool failed;
    char why[256];
    float normals[NORMALS];
    double began[AGGREGATE_PROGRAMS_MAX][AGGREGATE_ROUNDS_MAX + WARM_UP],
        ended[AGGREGATE_PROGRAMS_MAX][AGGREGATE_ROUNDS_MAX + WARM_UP];
};

struct aggregate_programs {
    struct bench *bench;
    struct lab lab;
    struct board *board;
    pid_t pids[AGGREGATE_PROGRAMS_MAX];
};

// ---- a program ----

static void fail(struct board *board, const char *what, const char *why)
{
    board->failed = true;
    snprintf(board->why, sizeof board->why, "%s: %.200s", what, why);
}

static float element_of(const struct board *board, uint32_t index, uint64_t i)
{
    return board->normals[(i + index) * (index + 1) % NORMALS];
}

// Checks a sample. A long double holds the sum of these numbers without rounding.
static bool is_exact(const struct board *board, const float *mean)
{
    for (uint64_t i = 0; i < board->order.elements; i += board->order.elements / SAMPLES + 1) {
        long double sum = 0;
        for (uint32_t index = 0; index < board->count; index++) sum += element_of(board, index, i);
        if (mean[i] != (float)(sum / board->count)) return false;
    }
    return true;
}

static void take_means(struct board *board, uint32_t index, struct mycel *m, struct mycel_group *g)
{
    const struct aggregate_order *order = &board->order;
    const uint64_t count = order->elements;
    float *in = order->shared ? mycel_alloc(m, 2 * count * sizeof *in) : malloc(2 * count * sizeof *in);
    if (!in) fail(board, "no memory", mycel_explain());
    for (uint64_t i = 0; in && i < count; i++) in[i] = element_of(board, index, i);
    for (uint32_t round = 0; round < order->rounds + WARM_UP; round++) {
        pthread_barrier_wait(&board->barrier);
        if (board->failed) continue;
        struct mycel_operation o = {
            .size = sizeof o, .type = MYCEL_F32, .op = MYCEL_MEAN, .count = count, .in = in, .out = in + count};
        board->began[index][round] = bench_now();
        const int err = mycel_all_reduce(g, &o);
        board->ended[index][round] = bench_now();
        const bool peer_is_killed = order->kill && round + 1 == order->rounds + WARM_UP;
        if (peer_is_killed != (err != 0)) fail(board, err ? "no mean" : "the kill came too late", mycel_explain());
        if (!err && !is_exact(board, o.out)) fail(board, "a wrong mean", "it isn't exact");
    }
    (order->shared ? mycel_free : free)(in);
}

static void program(struct board *board, uint32_t index, const char *home)
{
    struct mycel *m = NULL;
    struct mycel_group *g = NULL;
    const struct mycel_group_options options = {.size = sizeof options, .ranks = board->count, .rank = -1};
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (mycel_open(&m, home) || mycel_group_open(m, "bench", &options, &g)) fail(board, "no group", mycel_explain());
    pthread_barrier_wait(&board->barrier);
    for (;;) {
        pthread_barrier_wait(&board->barrier);  // the benchmark has written its order
        take_means(board, index, m, g);
        pthread_barrier_wait(&board->barrier);
    }
}

// ---- the benchmark ----

// Box and Muller's method, with the same numbers each time.
static void draw_normals(float normals[NORMALS])
{
    unsigned short state[3] = {1};
    for (uint32_t i = 0; i < NORMALS; i++) {
        const double radius = sqrt(-2 * log(1 - erand48(state)));
        normals[i] = (float)(radius * cos(2 * M_PI * erand48(state)));
    }
}

struct aggregate_programs *aggregate_programs_open(struct bench *b, uint32_t count, const struct lab_hosts *hosts)
{
    struct aggregate_programs *p = calloc(1, sizeof *p);
    check(p && count <= AGGREGATE_PROGRAMS_MAX);
    p->bench = b;
    p->board = mmap(NULL, sizeof *p->board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    check(p->board != MAP_FAILED);
    if (!lab_open_on(b, &p->lab, count, "", hosts)) {
        aggregate_programs_close(p);
        return NULL;
    }
    pthread_barrierattr_t shared;
    pthread_barrierattr_init(&shared);
    pthread_barrierattr_setpshared(&shared, PTHREAD_PROCESS_SHARED);
    pthread_barrier_init(&p->board->barrier, &shared, count + 1);
    p->board->count = count;
    draw_normals(p->board->normals);
    for (uint32_t i = 0; i < count; i++) {
        char home[96];
        snprintf(home, sizeof home, "%s/lab/%u", p->lab.home, i + 1);
        p->pids[i] = fork();
        check(p->pids[i] >= 0);
        if (p->pids[i] == 0) program(p->board, i, home);
    }
    pthread_barrier_wait(&p->board->barrier);
    if (!p->board->failed) return p;
    bench_say(b, "aggregate: %s", p->board->why);
    aggregate_programs_close(p);
    return NULL;
}

void aggregate_programs_close(struct aggregate_programs *p)
{
    for (uint32_t i = 0; i < p->board->count; i++) {
        kill(p->pids[i], SIGKILL);
        waitpid(p->pids[i], NULL, 0);
    }
    lab_close(&p->lab);
    munmap(p->board, sizeof *p->board);
    free(p);
}

static double cpu_ms_of(const struct aggregate_programs *p)
{
    double ms = 0;
    for (uint32_t i = 0; i < p->board->count; i++) {
        struct usage peer = {0}, own = {0};
        if (usage_of(p->lab.pids[i], &peer) && usage_of(p->pids[i], &own))
            ms += (double)(peer.cpu_ns + own.cpu_ns) / 1e6;
    }
    return ms;
}

bool aggregate_programs_run(struct aggregate_programs *p, const struct aggregate_order *order, double *ms,
                            double *cpu_ms)
{
    struct board *board = p->board;
    const uint32_t all_rounds = order->rounds + WARM_UP;
    double before = 0;
    check(order->rounds >= 1 && order->rounds <= AGGREGATE_ROUNDS_MAX);
    board->order = *order;
    pthread_barrier_wait(&board->barrier);
    for (uint32_t round = 0; round < all_rounds; round++) {
        pthread_barrier_wait(&board->barrier);
        if (round == WARM_UP) before = cpu_ms_of(p);
    }
    if (order->kill) kill(p->lab.pids[board->count - 1], SIGKILL);
    pthread_barrier_wait(&board->barrier);
    *cpu_ms = (cpu_ms_of(p) - before) / order->rounds;
    for (uint32_t round = WARM_UP; round < all_rounds; round++) {
        double from = INFINITY, until = 0;
        for (uint32_t i = 0; i < board->count; i++) {
            from = fmin(from, board->began[i][round]);
            until = fmax(until, board->ended[i][round]);
        }
        ms[round - WARM_UP] = (until - from) * 1e3;
    }
    if (board->failed) bench_say(p->bench, "aggregate: %s", board->why);
    return !board->failed;
}
