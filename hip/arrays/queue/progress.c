#include "hip/arrays/queue/progress.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

enum { LINE_SIZE = 512, USUAL_COLUMNS = 80, TIME_SIZE = 32 };
#define QUIET_NS UINT64_C(3000000000)
#define TICK_NS  UINT64_C(500000000)
#define ERASE    "\r\033[K"

struct progress {
    const struct array_cores *cores;
    pthread_t thread;
    pthread_mutex_t lock;  // of all that follows
    pthread_cond_t closing;
    bool is_closed, is_shown;
    uint64_t serial;  // of the running launch; 0: there is none
    uint64_t began_ns, blocks, earlier_blocks;
    uint64_t first_block, grid_blocks;  // of a launch that its caller divides; otherwise the latter is `blocks`
    double part, rest_ns;
    char kernel[KERNEL_NAME_SIZE], devices[PROGRESS_DEVICES_SIZE];
};

static void format_time(double ns, char text[TIME_SIZE])
{
    const unsigned long long seconds = (unsigned long long)(MIN(ns, 1e18) / 1e9 + 0.5);
    if (seconds < 100)
        snprintf(text, TIME_SIZE, "%llu s", seconds);
    else if (seconds < 6000)
        snprintf(text, TIME_SIZE, "%llu min", (seconds + 30) / 60);
    else
        snprintf(text, TIME_SIZE, "%llu h %llu min", seconds / 3600, seconds / 60 % 60);
}

static void format_line(const struct progress *p, uint64_t now_ns, char line[LINE_SIZE])
{
    const double age_ns = (double)(now_ns - p->began_ns);
    double part = p->part, rest_ns = p->rest_ns;
    char age[TIME_SIZE], rest[TIME_SIZE];
    if (p->cores) {
        part = (double)(array_cores_ended_blocks(p->cores) - p->earlier_blocks) / (double)p->blocks;
        rest_ns = part > 0 && part < 1 ? age_ns * (1 - part) / part : -1;
    }
    if (p->blocks < p->grid_blocks) {
        part = ((double)p->first_block + MAX(part, 0) * (double)p->blocks) / (double)p->grid_blocks;
        rest_ns = part > 0 && part < 1 ? age_ns * (1 - part) / part : -1;
    }
    format_time(age_ns, age);
    format_time(MAX(rest_ns, 0), rest);
    if (rest_ns < 0)
        snprintf(line, LINE_SIZE, "mycel: %s has run for %s on %s", p->kernel, age, p->devices);
    else
        snprintf(line, LINE_SIZE, "mycel: %s %d %%, %s left, on %s", p->kernel, (int)MIN(100 * part, 99), rest,
                 p->devices);
}

// A line that wraps couldn't be erased. A job in the background shows none.
static void show(struct progress *p, uint64_t now_ns)
{
    struct winsize window;
    char line[LINE_SIZE];
    const pid_t foreground = tcgetpgrp(STDERR_FILENO);
    if (!isatty(STDERR_FILENO) || (foreground > 0 && foreground != getpgrp())) return;
    const bool has_width = !ioctl(STDERR_FILENO, TIOCGWINSZ, &window) && window.ws_col > 1;
    format_line(p, now_ns, line);
    for (char *c = line; *c; c++)
        if ((unsigned char)*c < ' ' || (unsigned char)*c > '~') *c = '?';  // it has members' names
    p->is_shown = true;
    (void)dprintf(STDERR_FILENO, ERASE "%.*s\r", (has_width ? window.ws_col : USUAL_COLUMNS) - 1, line);
}

static void erase(struct progress *p)
{
    if (p->is_shown) (void)dprintf(STDERR_FILENO, ERASE);
    p->is_shown = false;
}

static void watch(void *progress)
{
    struct progress *p = progress;
    pthread_mutex_lock(&p->lock);
    while (!p->is_closed) {
        const uint64_t now_ns = array_clock_ns(), until_ns = now_ns + TICK_NS;
        const struct timespec until = {(time_t)(until_ns / 1000000000), (long)(until_ns % 1000000000)};
        if (p->serial && now_ns - p->began_ns >= QUIET_NS) show(p, now_ns);
        (void)pthread_cond_timedwait(&p->closing, &p->lock, &until);
    }
    erase(p);
    pthread_mutex_unlock(&p->lock);
}

static void free_progress(struct progress *p)
{
    pthread_cond_destroy(&p->closing);
    pthread_mutex_destroy(&p->lock);
    free(p);
}

struct progress *progress_open(const struct array_cores *cores)
{
    pthread_condattr_t monotonic;
    const char *terminal = getenv("TERM");
    if (!isatty(STDERR_FILENO) || (terminal && strcmp(terminal, "dumb") == 0)) return NULL;
    struct progress *p = malloc(sizeof *p);
    if (!p) return NULL;
    *p = (struct progress){.cores = cores, .lock = PTHREAD_MUTEX_INITIALIZER};
    pthread_condattr_init(&monotonic);
    pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
    pthread_cond_init(&p->closing, &monotonic);
    pthread_condattr_destroy(&monotonic);
    if (array_thread_start(&p->thread, watch, p)) return p;
    free_progress(p);
    return NULL;
}

void progress_close(struct progress *p)
{
    if (!p) return;
    pthread_mutex_lock(&p->lock);
    p->is_closed = true;
    pthread_cond_signal(&p->closing);
    pthread_mutex_unlock(&p->lock);
    pthread_join(p->thread, NULL);
    free_progress(p);
}

static void note_part(struct progress *p, const struct array_operation *op)
{
    uint32_t grid[3];
    array_launch_grid(op, grid);
    p->first_block = op->part.first_block;
    p->blocks = op->part.blocks;
    p->grid_blocks = (uint64_t)grid[0] * grid[1] * grid[2];
}

void progress_note(struct progress *p, const struct array_operation *op, const char *devices, double part,
                   double rest_ns)
{
    if (!p) return;
    pthread_mutex_lock(&p->lock);
    if (p->serial != op->serial) {
        erase(p);
        p->serial = op->serial;
        if (!op->is_later_part) p->began_ns = array_clock_ns();
        p->blocks = p->grid_blocks = op->blocks;
        if (op->is_part) note_part(p, op);
        p->earlier_blocks = p->cores ? array_cores_ended_blocks(p->cores) : 0;
        memcpy(p->kernel, op->code->bundle.signature.name, sizeof p->kernel);
    }
    *stpncpy(p->devices, devices, strnlen(devices, sizeof p->devices - 1)) = 0;
    p->part = part;
    p->rest_ns = rest_ns;
    pthread_mutex_unlock(&p->lock);
}

void progress_end(struct progress *p)
{
    if (!p) return;
    pthread_mutex_lock(&p->lock);
    erase(p);
    p->serial = 0;
    pthread_mutex_unlock(&p->lock);
}

void progress_erase(struct progress *p)
{
    if (!p) return;
    pthread_mutex_lock(&p->lock);
    erase(p);
    pthread_mutex_unlock(&p->lock);
}
