#include "client/profiler.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

enum {
    ROWS_MAX = 4096,  // the last one takes all further kernels
    NAME_SIZE = 1024,
    PLACE_SIZE = 96,
    PLACES_MAX = 4,
    PERF_MAP_MAX = 16 << 20,
    NUMBER_SIZE = 32,
    LINE_COLUMNS = 80,
    TIME_COLUMNS = 7,
    WRAPPED_COLUMN = 12,
};

struct kernel_counts {
    uint64_t launches, took_ns, compiling_ns, checking_ns;
    char places[PLACES_MAX][PLACE_SIZE];
    bool has_more_places;
};

struct profiler_row {
    struct kernel_counts counts;
    char name[];
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;  // of all counts
static bool is_on;
static uint64_t began_ns;
static struct profiler_row *rows[ROWS_MAX];
static uint32_t row_count;
static struct traffic_counts {
    uint64_t calls, bytes, took_ns;
} traffic[PROFILER_TRAFFICS];

// ---- counting ----

static uint64_t read_clock_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000 + (uint64_t)now.tv_nsec;
}

__attribute__((constructor(101))) static void start_clock(void)
{
    began_ns = read_clock_ns();
}

static void lock_counts(void)
{
    pthread_mutex_lock(&lock);
}

static void unlock_counts(void)
{
    pthread_mutex_unlock(&lock);
}

static void clear_in_child(void)
{
    for (uint32_t i = 0; i < row_count; i++) rows[i]->counts = (struct kernel_counts){0};
    memset(traffic, 0, sizeof traffic);
    start_clock();
    unlock_counts();
}

static void read_variable(void)
{
    const char *value = getenv("MYCEL_PROFILE");
    is_on = value && *value && strcmp(value, "0") != 0 && !pthread_atfork(lock_counts, unlock_counts, clear_in_child);
}

bool profiler_is_on(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, read_variable);
    return is_on;
}

static void copy_printable(char *to, size_t size, const char *text)
{
    for (; *text && size > 1; text++, size--) *to++ = (char)(*text >= ' ' && *text <= '~' ? *text : '?');
    *to = 0;
}

static struct profiler_row *find_row(const char *name)
{
    for (uint32_t i = 0; i < row_count; i++)
        if (strcmp(rows[i]->name, name) == 0) return rows[i];
    return NULL;
}

static struct profiler_row *add_row(const char *name)
{
    struct profiler_row *row = calloc(1, sizeof *row + strlen(name) + 1);
    if (!row) return NULL;
    memcpy(row->name, name, strlen(name) + 1);
    return rows[row_count++] = row;
}

struct profiler_row *mycel_profiler_row(const char *name)
{
    static const char others[] = "(other kernels)";
    char printable[NAME_SIZE];
    if (!profiler_is_on()) return NULL;
    copy_printable(printable, sizeof printable, name);
    lock_counts();
    struct profiler_row *row = find_row(printable);
    if (!row && row_count < ROWS_MAX) row = add_row(row_count + 1 < ROWS_MAX ? printable : others);
    if (!row) row = find_row(others);
    unlock_counts();
    return row;
}

static void add_to(uint64_t *count, uint64_t more)
{
    lock_counts();
    *count += more;
    unlock_counts();
}

void mycel_profiler_add_launch(struct profiler_row *row, uint64_t took_ns)
{
    if (!row) return;
    add_to(&row->counts.launches, 1);
    add_to(&row->counts.took_ns, took_ns);
}

void profiler_add_time(struct profiler_row *row, uint64_t took_ns)
{
    if (row) add_to(&row->counts.took_ns, took_ns);
}

void mycel_profiler_add_compiling(struct profiler_row *row, uint64_t took_ns)
{
    if (row) add_to(&row->counts.compiling_ns, took_ns);
}

void profiler_add_race_check(struct profiler_row *row, uint64_t took_ns)
{
    if (row) add_to(&row->counts.checking_ns, took_ns);
}

void mycel_profiler_add_place(struct profiler_row *row, const char *place)
{
    char printable[PLACE_SIZE];
    uint32_t i = 0;
    if (!row) return;
    struct kernel_counts *c = &row->counts;
    copy_printable(printable, sizeof printable, place);
    lock_counts();
    while (i < PLACES_MAX && c->places[i][0] && strcmp(c->places[i], printable) != 0) i++;
    if (i < PLACES_MAX) memcpy(c->places[i], printable, strlen(printable) + 1);
    c->has_more_places |= i == PLACES_MAX;
    unlock_counts();
}

void mycel_profiler_add_traffic(enum profiler_traffic kind, uint64_t bytes, uint64_t took_ns)
{
    if (!bytes || !profiler_is_on()) return;
    lock_counts();
    traffic[kind].calls++;
    traffic[kind].bytes += bytes;
    traffic[kind].took_ns += took_ns;
    unlock_counts();
}

// ---- perf ----

// perf fixes the path, where anybody may have put a link or a pipe. Python's own -X perf appends to the file, too.
void profiler_name_code(const struct profiler_row *row, const void *code, size_t size)
{
    char path[40];
    struct stat facts;
    if (!row) return;
    snprintf(path, sizeof path, "/tmp/perf-%d.map", (int)getpid());
    const int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0600);
    if (fd < 0) return;
    const bool is_own = !fstat(fd, &facts) && S_ISREG(facts.st_mode) && facts.st_uid == geteuid();
    if (is_own && facts.st_nlink == 1 && facts.st_size < PERF_MAP_MAX)
        dprintf(fd, "%zx %zx %s\n", (size_t)(uintptr_t)code, size, row->name);
    close(fd);
}

// ---- the table ----

// With as many of three decimals as fit, and a point whatever the program's locale is. Returns its columns.
static int print_thousandths(uint64_t number, int width)
{
    char text[NUMBER_SIZE];
    const int point =
        snprintf(text, sizeof text, "%llu.%03u", (unsigned long long)(number / 1000), (unsigned)(number % 1000)) - 4;
    return fprintf(stderr, " %*.*s", width, point + 1 < width ? width : point, text);
}

// Returns their columns.
static int print_counts(const struct kernel_counts *c, uint64_t all_ns)
{
    int columns = fprintf(stderr, "%4.0f%%", all_ns ? 100 * (double)c->took_ns / (double)all_ns : 0);
    columns += print_thousandths(c->took_ns / 1000, TIME_COLUMNS);
    columns += fprintf(stderr, " %8llu", (unsigned long long)c->launches);
    columns += print_thousandths(c->launches ? c->took_ns / c->launches : 0, TIME_COLUMNS);
    columns += print_thousandths(c->compiling_ns / 1000, TIME_COLUMNS);
    return columns + print_thousandths(c->checking_ns / 1000, TIME_COLUMNS);
}

// Prints the row's name and places from this column on. They go on in further lines, at a space if there is one.
static void print_title(const struct profiler_row *row, int column)
{
    const struct kernel_counts *c = &row->counts;
    char title[NAME_SIZE + (PLACES_MAX + 1) * (PLACE_SIZE + 2)];
    char *end = stpcpy(stpcpy(title, row->name), " [");
    for (uint32_t k = 0; k < PLACES_MAX && c->places[k][0]; k++) end = stpcpy(stpcpy(end, k ? ", " : ""), c->places[k]);
    end = stpcpy(end, c->has_more_places ? " and others]" : "]");
    for (const char *at = title; at < end; column = WRAPPED_COLUMN) {
        const int room = MAX(LINE_COLUMNS - column - 2, 1);
        const char *space = end - at > room ? memrchr(at, ' ', (size_t)room + 1) : end;
        const int size = space ? (int)(space - at) : room;
        fprintf(stderr, "%*s  %.*s\n", at == title ? 0 : column, "", size, at);
        at += size + (space != NULL);
    }
}

static int slowest_first(const void *a, const void *b)
{
    const struct profiler_row *x = *(struct profiler_row *const *)a, *y = *(struct profiler_row *const *)b;
    return (x->counts.took_ns < y->counts.took_ns) - (x->counts.took_ns > y->counts.took_ns);
}

static void print_kernels(void)
{
    struct kernel_counts all = {0};
    for (uint32_t i = 0; i < row_count; i++) {
        all.launches += rows[i]->counts.launches;
        all.took_ns += rows[i]->counts.took_ns;
        all.compiling_ns += rows[i]->counts.compiling_ns;
        all.checking_ns += rows[i]->counts.checking_ns;
    }
    if (!all.launches && !all.compiling_ns) return;
    qsort((void *)rows, row_count, sizeof(struct profiler_row *), slowest_first);
    fprintf(stderr, "mycel: kernels of process %d\n", (int)getpid());
    fprintf(stderr, "%5s %7s %8s %7s %7s %7s  kernel [place]\n", "share", "time", "launches", "each", "compile",
            "check");
    fprintf(stderr, "%13s %16s %7s %7s\n", "ms", "us", "ms", "ms");
    for (uint32_t i = 0; i < row_count; i++) {
        const struct kernel_counts *c = &rows[i]->counts;
        if (c->launches || c->compiling_ns) print_title(rows[i], print_counts(c, all.took_ns));
    }
    (void)print_counts(&all, all.took_ns);
    fputs("  all kernels\n    -", stderr);
    const uint64_t elapsed_ns = read_clock_ns() - began_ns;
    (void)print_thousandths((elapsed_ns - MIN(all.took_ns, elapsed_ns)) / 1000, TIME_COLUMNS);
    fputs("        -       -       -       -  outside of kernels\n", stderr);
}

static void print_traffic(void)
{
    static const char *const names[PROFILER_TRAFFICS] = {"host to device", "device to host",     "device to device",
                                                         "filled",         "over the GPUs' bus", "between members"};
    bool has_head = false;
    for (uint32_t kind = 0; kind < PROFILER_TRAFFICS; kind++) {
        const struct traffic_counts *t = &traffic[kind];
        char calls[NUMBER_SIZE] = "-";
        if (!t->calls) continue;
        if (!has_head)
            fprintf(stderr, "mycel: copies of process %d\n%17s %9s %11s\n", (int)getpid(), "bytes", "copies",
                    "time ms");
        has_head = true;
        if (kind != PROFILER_EXCHANGED) snprintf(calls, sizeof calls, "%llu", (unsigned long long)t->calls);
        fprintf(stderr, "%17llu %9s", (unsigned long long)t->bytes, calls);
        if (t->took_ns)
            (void)print_thousandths(t->took_ns / 1000, 11);
        else
            fprintf(stderr, " %11s", "-");
        fprintf(stderr, "  %s\n", names[kind]);
    }
}

// It runs behind all destructors of the program, which may still launch kernels. A signal's handler may exit while its
// thread has the lock.
__attribute__((destructor(100))) void profiler_print(void)
{
    if (!profiler_is_on() || pthread_mutex_timedlock(&lock, &(struct timespec){.tv_sec = time(NULL) + 2})) return;
    fflush(stdout);
    print_kernels();
    print_traffic();
    unlock_counts();
}
