#include "node/task/gpus/job_trial.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/json_values.h"
#include "hip/foreign_cards.h"
#include "node/task/gpus/gpu_check.h"
#include "node/sandbox/folder.h"

enum { TRIAL_S = 3 * GPU_PROBE_LIMIT_S, TOP_SIZE = 1024 };

// In memory that the child shares.
struct job_trial {
    char top[TOP_SIZE];
    bool hides_nodes;
    uint32_t count, finished;
    struct tried_gpu {
        struct gpu_subject subject;
        char obstacle[SANDBOX_WHY_SIZE];
    } gpus[HIP_MAX_DEVICES];
};

static void try_gpu(struct job_trial *t, const struct hip_found *gpu)
{
    static struct gpu_check c;
    if (t->count == HIP_MAX_DEVICES) return;
    struct tried_gpu *tried = &t->gpus[t->count++];
    c = (struct gpu_check){.in_sandbox = true, .hides_nodes = t->hides_nodes, .opens = true};
    snprintf(c.folder, sizeof c.folder, "%s/probe", t->top);
    snprintf(c.cache, sizeof c.cache, "%s/cache", t->top);
    gpu_check_add(&c, gpu->name, &gpu->facts, 0);
    tried->subject = c.gpus[0];
    alarm(TRIAL_S);
    (void)gpu_check_run(&c, NULL);
    tried->subject = c.gpus[0];
    memcpy(tried->obstacle, c.obstacle, sizeof tried->obstacle);
    t->finished++;
}

__attribute__((noreturn)) static void try_all(struct job_trial *t)
{
    static struct hip_found found[HIP_MAX_DEVICES], foreign[HIP_MAX_DEVICES];
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGALRM, SIG_DFL);
    alarm(TRIAL_S);
    unsetenv("MYCEL_HOLDER");  // A holder runs only what lies in its peer's home.
    const uint32_t count = hip_devices_find(found, HIP_MAX_DEVICES);
    const uint32_t foreign_count = foreign_cards_find(found, count, foreign);
    for (uint32_t i = 0; i < count; i++)
        if (found[i].usable) try_gpu(t, &found[i]);
    for (uint32_t i = 0; i < foreign_count; i++) try_gpu(t, &foreign[i]);
    _exit(0);
}

static json_t *describe(const struct tried_gpu *gpu, bool is_finished)
{
    const struct gpu_verdict *v = &gpu->subject.verdict;
    const char *state = "failed", *why = NULL, *remedy = NULL;
    if (!is_finished) {
        why = "the driver hung or ended the process";
    } else if (v->fault) {
        why = v->why;
        remedy = v->fault == GPU_FAULT_SANDBOX ? NULL : gpu_fault_remedy(v->fault);  // which is this very test
    } else if (gpu->obstacle[0]) {
        state = "not tried";
        why = gpu->obstacle;
    } else {
        state = "passed";
    }
    return json_pack("{s:s, s:s, s:o, s:s?}", "device", gpu->subject.name, "state", state, "why",
                     why ? json_path(why) : json_null(), "remedy", remedy);
}

void job_trial_add(json_t *report, bool hides_nodes)
{
    const char *tmp = getenv("TMPDIR");
    json_t *test = json_object_get(report, "test"), *jobs = json_array();
    struct job_trial *t = mmap(NULL, sizeof *t, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    json_object_set_new(test, "jobs", jobs);
    if (t == MAP_FAILED) return;
    t->hides_nodes = hides_nodes;
    snprintf(t->top, sizeof t->top, "%s/mycel-trial-XXXXXX", tmp && *tmp == '/' ? tmp : "/var/tmp");
    const bool has_folder = mkdtemp(t->top);  // Without it, each trial names its obstacle.
    const pid_t pid = fork();
    if (pid == 0) try_all(t);
    while (pid > 0 && waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
    if (has_folder) folder_remove(t->top);

    for (uint32_t i = 0; i < t->count; i++) {
        json_array_append_new(jobs, describe(&t->gpus[i], i < t->finished));
        if (i >= t->finished || t->gpus[i].subject.verdict.fault) json_object_set_new(test, "passed", json_false());
    }
    munmap(t, sizeof *t);
}
