// `mycel hw --test`. A driver may hang or end the process that uses it, so this process opens none: one child finds the
// GPUs, one for each tries it, all at the same time, and a last one tries the CPU. Each has a deadline.
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/utsname.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "core/json_values.h"
#include "node/build_info.h"
#include "node/clock.h"
#include "node/compute/gpu_readings.h"
#include "node/compute/hw.h"
#include "node/compute/hw_trial.h"
#include "node/home/settings.h"
#include "sched/placement.h"
#include "node/compute/device_kernels.h"

enum {
    GPUS_MS = 100000,  // since the beginning
    ALL_MS = 115000,
    LOOK_NS = 20000000,
    SUBJECTS = SCHED_MAX_DEVICES + 1,
};

struct child {
    pid_t pid;     // 0: it has ended
    char end[64];  // how, unless by itself
};

// In memory that the children share. The CPU is the first.
struct test {
    const struct device_kernels *kernels;
    struct hip_found found[SUBJECTS];
    struct hw_trial trials[SUBJECTS];
    struct {
        struct gpu_reading values;
        char why[HIP_WHY_SIZE];
        bool is_taken;
    } readings[SUBJECTS];
    uint32_t count;
};

// True in the child.
static bool child_start(struct child *c)
{
    *c = (struct child){.pid = fork()};
    if (c->pid < 0) snprintf(c->end, sizeof c->end, "no process could be started (%s)", strerror(errno));
    if (c->pid) return false;
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    return true;
}

// True once it has ended. One that is late isn't awaited: it may hang in the kernel.
static bool child_look(struct child *c, uint64_t deadline_ms)
{
    int status = 0;
    if (c->pid > 0 && waitpid(c->pid, &status, WNOHANG) == 0) {
        if (node_clock_ms() < deadline_ms) return false;
        kill(c->pid, SIGKILL);
        snprintf(c->end, sizeof c->end, "the time was over");
    }
    if (WIFSIGNALED(status)) snprintf(c->end, sizeof c->end, "the process crashed (%s)", strsignal(WTERMSIG(status)));
    c->pid = 0;
    return true;
}

static void pause_briefly(void)
{
    nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
}

// ---- trials ----

static void trial_start(struct test *t, uint32_t i, struct child *c)
{
    t->trials[i] = (struct hw_trial){0};
    if (!child_start(c)) return;
    t->kernels->trial(t->found[i].name, t->found[i].facts.threads, &t->trials[i]);
    _exit(0);
}

static uint32_t unit_failures(const struct hip_facts *facts)
{
    struct hip_check_log log;
    uint32_t count = 0;
    hip_checks_read(facts, &log);
    for (uint32_t i = 0; i < log.count; i++) count += !log.lines[i].uses;
    return count;
}

// A trial that a check at a kernel's first use has ended begins again: the log keeps it from that check.
static void try_gpus(struct test *t, struct child *children, uint64_t deadline_ms)
{
    uint32_t failures[SUBJECTS] = {0};
    for (uint32_t i = 1; i < t->count; i++) {
        if (!t->found[i].usable) continue;
        hip_checks_forget(&t->found[i].facts);
        trial_start(t, i, &children[i]);
    }
    for (bool busy = true; busy; pause_briefly()) {
        busy = false;
        for (uint32_t i = 1; i < t->count; i++) {
            if (children[i].pid && child_look(&children[i], deadline_ms) && !t->trials[i].finished) {
                const uint32_t before = failures[i];
                failures[i] = unit_failures(&t->found[i].facts);
                if (failures[i] > before && node_clock_ms() < deadline_ms) trial_start(t, i, &children[i]);
            }
            busy = busy || children[i].pid;
        }
    }
}

// The child's exit ends the threads.
static void take_readings(struct test *t)
{
    struct gpu_readings *all = gpu_readings_open(t->found + 1, t->count - 1);
    for (uint32_t i = 1; i < t->count; i++) {
        if (!t->found[i].facts.name[0]) continue;  // It stands for a driver.
        t->readings[i].values = gpu_readings_find(all, t->found[i].name, t->readings[i].why);
        t->readings[i].is_taken = true;
    }
}

// A driver that doesn't let its devices be found is listed as an unusable one.
static void find_gpus(struct test *t, uint64_t deadline_ms)
{
    struct child c;
    if (child_start(&c)) {
        t->count = 1 + hip_devices_find(t->found + 1, SUBJECTS - 1);
        take_readings(t);
        _exit(0);
    }
    while (!child_look(&c, deadline_ms)) pause_briefly();
    if (t->count) return;
    t->count = 2;
    t->found[1] = (struct hip_found){.name = "driver"};
    snprintf(t->found[1].why, sizeof t->found[1].why, "while it looked for GPUs, %s", c.end[0] ? c.end : "it exited");
}

// ---- the report ----

static void put_figure(json_t *o, const char *key, double value)
{
    json_object_set_new(o, key, value > 0 ? json_number(value) : json_null());
}

static json_t *trial_json(const struct hw_trial *t, const struct child *c, bool passed)
{
    json_t *differing = json_array();
    char why[HIP_WHY_SIZE + 64];
    for (uint32_t i = 0; i < t->count; i++) json_array_append_new(differing, json_string(t->differing[i]));
    snprintf(why, sizeof why, "in step %s: %s", t->doing[0] ? t->doing : "opening",
             t->why[0]   ? t->why
             : c->end[0] ? c->end
                         : "the driver ended the process");
    json_t *o =
        json_pack("{s:b, s:b, s:o, s:s?, s:s?, s:i}", "passed", passed, "compared", t->compared, "differing", differing,
                  "error", t->finished ? NULL : why, "model", t->model[0] ? t->model : NULL, "tokens", (int)t->tokens);
    put_figure(o, "integer_gops", t->integer_gops);
    put_figure(o, "prompt_tokens_per_s", t->prompt_tokens_per_s);
    put_figure(o, "written_tokens_per_s", t->written_tokens_per_s);
    put_figure(o, "lesson_tokens_per_s", t->lesson_tokens_per_s);
    put_figure(o, "fp32_tokens_per_s", t->fp32_tokens_per_s);
    return o;
}

// Writes the verdict on a GPU to its check log, too.
static json_t *conclude(const struct hip_found *f, const struct hw_trial *t, const struct child *c, bool *all_passed)
{
    const bool gpu = strcmp(f->name, "cpu") != 0;
    if (!f->usable) return hw_unusable_json(f);
    const bool right = t->compared && !t->count;
    if (gpu && right) hip_checks_note_right(&f->facts);
    bool passed = right && t->finished && !(gpu && unit_failures(&f->facts));
    *all_passed = *all_passed && passed;
    const bool stored = gpu && passed && hip_checks_pass(&f->facts);
    json_t *o = hw_device_json(f->name, &f->facts, &t->rates);
    json_t *trial = trial_json(t, c, passed);
    json_object_set_new(trial, "stored", json_boolean(stored));
    json_object_set_new(o, "test", trial);
    return o;
}

static void put_reading(const struct test *t, uint32_t i, json_t *device)
{
    const char *why = t->readings[i].why;
    if (!t->readings[i].is_taken) return;
    json_t *reading = hw_reading_json(&t->readings[i].values);
    json_object_set_new(reading, "why", why[0] ? json_string(why) : json_null());
    json_object_set_new(device, "reading", reading);
}

static json_t *run_test(struct test *t, const struct sched_topology *topology)
{
    struct child children[SUBJECTS] = {0};
    struct utsname system = {0};
    const uint64_t begun_ms = node_clock_ms();
    hw_find_cpu(topology, &t->found[0]);
    find_gpus(t, begun_ms + GPUS_MS);
    try_gpus(t, children, begun_ms + GPUS_MS);
    if (t->found[0].usable) trial_start(t, 0, &children[0]);
    while (!child_look(&children[0], begun_ms + ALL_MS)) pause_briefly();
    json_t *devices = json_array();
    // A GPU that can't be used, such as a processor's built-in one, fails the test only if no other can.
    uint32_t usable_gpus = 0;
    for (uint32_t i = 1; i < t->count; i++) usable_gpus += t->found[i].usable;
    bool passed = t->found[0].usable && (usable_gpus || t->count == 1);
    for (uint32_t i = 0; i < t->count; i++)
        json_array_append_new(devices, conclude(&t->found[i], &t->trials[i], &children[i], &passed));
    for (uint32_t i = 1; i < t->count; i++) put_reading(t, i, json_array_get(devices, i));
    (void)uname(&system);
    return json_pack("{s:o, s:o, s:n, s:{s:b, s:s, s:s, s:s, s:o}}", "machine", hw_machine_json(topology), "devices",
                     devices, "peer", "test", "passed", passed, "version", NODE_VERSION, "linux", system.release,
                     "architecture", system.machine, "seconds",
                     json_number((double)(node_clock_ms() - begun_ms) / 1e3));
}

enum core_err node_hw_test(const char *home, const struct device_kernels *kernels, json_t **out,
                           struct node_failure *why)
{
    struct sched_topology *topology;
    *out = NULL;
    const enum core_err err = hw_begin(home, &topology, why);
    if (err) return err;
    struct test *t = mmap(NULL, sizeof *t, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (t != MAP_FAILED) {
        t->kernels = kernels;
        *out = run_test(t, topology);
        munmap(t, sizeof *t);
    }
    sched_topology_close(topology);
    if (!*out) node_failure_set(why, "end other programs", "out of memory");
    return *out ? CORE_ERR_OK : CORE_ERR_NO_MEMORY;
}
