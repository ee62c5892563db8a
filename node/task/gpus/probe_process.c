#include "node/task/gpus/probe_process.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "hip/gpu/driver_library.h"
#include "hip/gpu/gpu_visible.h"
#include "node/task/gpus/own_view.h"
#include "node/task/gpus/probe_claims.h"
#include "node/task/gpus/render_nodes.h"
#include "node/task/kernel/kernel_command.h"
#include "node/task/program.h"
#include "node/sandbox/bwrap.h"
#include "node/sandbox/folder.h"

enum { LOOK_MS = 5, KILL_MS = 2000, PROGRAM_FD = 3 };
#define PROGRAM_PATH "/proc/self/fd/3"  // An upgrade may have replaced this program's file.
#define NO_START     "the probe's process didn't start"

static void add_words(struct script_command *command, const char *const *words)
{
    for (; *words; words++) script_command_add(command, *words);
}

static bool is_cancelled(const struct probe_process *p)
{
    return p->cancelled && atomic_load(p->cancelled);
}

// NULL: the probe mustn't start, and has its verdict or its obstacle.
static struct probe_claim *claim_gpus(struct probe_process *p)
{
    struct gpu_verdict *v = &p->report.verdict;
    uint64_t numbers = 0;
    uint32_t number;
    bool amd = false;
    for (size_t i = 0; i < p->gpu_count; i++)
        if (hip_gpu_name_parse(p->names[i], &amd, &number))
            numbers |= strchr(p->names[i], ':') ? UINT64_C(1) << number : UINT64_MAX;
    struct probe_claim *claim = probe_claim_take(amd, numbers, p->cancelled, &p->hangs);
    snprintf(p->obstacle, sizeof p->obstacle, "%s", claim || p->hangs ? "" : NO_START);
    if (!p->hangs) return claim;
    v->fault = GPU_FAULT_DRIVER;
    snprintf(v->why, sizeof v->why, "its driver still hangs in an earlier check");
    return NULL;
}

// `output` is the probe's, or -1.
static void read_report(struct probe_process *p, int output, bool is_late)
{
    struct gpu_verdict *v = &p->report.verdict;
    char begun;
    p->obstacle[0] = 0;
    if (pread(output, &p->report, sizeof p->report, sizeof begun) == (ssize_t)sizeof p->report) return;
    memset(&p->report, 0, sizeof p->report);
    if (is_cancelled(p) || pread(output, &begun, sizeof begun, 0) != sizeof begun) {
        snprintf(p->obstacle, sizeof p->obstacle, NO_START);
        return;
    }
    v->fault = GPU_FAULT_DRIVER;
    p->hangs = is_late;
    if (is_late)
        snprintf(v->why, sizeof v->why, "its driver hasn't answered within %d s", GPU_PROBE_LIMIT_S);
    else
        snprintf(v->why, sizeof v->why, "its driver has ended the process that started it");
}

// ---- in a sandbox ----

static enum core_err run_sandbox(const struct probe_process *p, const struct gpu_check *c, const char *folder,
                                 struct sandbox_end *end)
{
    char sent[PATH_MAX + 8];
    struct sandbox_affinity affinity = {.gpu = ""};
    struct render_nodes nodes;
    const bool amd = p->names[0][0] == 'a';
    const char *vendor = amd ? "amd" : "nvidia";
    snprintf(sent, sizeof sent, "%s/sent", c->folder);
    if (mkdir(c->folder, 0755) || mkdir(sent, 0755) || !program_make_folder(folder))
        return core_error_from_errno(errno);
    snprintf(affinity.gpu, sizeof affinity.gpu, "%s", p->pci);
    const char *rocr = render_nodes_find(&nodes, &affinity, !c->hides_nodes) ? nodes.setting : NULL;
    struct kernel_command program = {.cache = c->cache,
                                     .sent = sent,
                                     .device = driver_loaded(amd) ? vendor : "cpu",
                                     .arguments = p->words,
                                     .cancelled = p->cancelled};
    enum core_err err = kernel_command_make(&program);
    if (err) return err;

    struct script_command command = {0};
    script_command_add(&command, "env");
    script_command_add_cards(&command, p->names, p->gpu_count, gpu_nodes_are_apart(p->pci), rocr, p->instances);
    add_words(&command, program.words);
    const struct sandbox_order order = {.folder = folder,
                                        .sent = sent,
                                        .sent_names = program.folders,
                                        .sent_count = program.folder_count,
                                        .words = (const char *const *)command.words,
                                        .limits = {.memory_bytes = UINT64_C(8) << 30,
                                                   .disk_bytes = 1 << 30,
                                                   .processes = 512,
                                                   .seconds = GPU_PROBE_LIMIT_S},
                                        .affinity = &nodes.affinity,
                                        .gpus = true,
                                        .own = true,
                                        .maps_sparsely = true,
                                        .cancelled = p->cancelled};
    err = command.has_failed ? CORE_ERR_TOO_LARGE : sandbox_run(&order, end);
    script_command_free(&command);
    return err;
}

void probe_run_in_sandbox(struct probe_process *p, const struct gpu_check *c)
{
    char folder[PATH_MAX + 8], path[PATH_MAX + 16];
    struct sandbox_end end = {0};
    snprintf(folder, sizeof folder, "%s/run", c->folder);
    snprintf(path, sizeof path, "%s/out", folder);
    struct probe_claim *claim = claim_gpus(p);
    if (!claim) return;
    const enum core_err err = run_sandbox(p, c, folder, &end);
    const int output = open(path, O_RDONLY | O_CLOEXEC);
    if (err)
        snprintf(p->obstacle, sizeof p->obstacle, "%s", end.why[0] ? end.why : core_error_text(err));
    else
        read_report(p, output, end.how == SANDBOX_LATE);
    probe_claim_release(claim, output, -1);
    // On a full disk, its report may be cut off.
    if (!err && end.how == SANDBOX_ENDED && end.code == 1) p->report.verdict = (struct gpu_verdict){0};
    folder_remove(c->folder);
}

// ---- as the owner ----

// -1: it wasn't started.
static pid_t spawn(char *const *words, int output)
{
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    sigset_t none;
    pid_t pid = -1;
    const int opened = open("/proc/self/exe", O_PATH | O_CLOEXEC);
    const int program = fcntl(opened, F_DUPFD_CLOEXEC, PROGRAM_FD + 1);
    if (opened >= 0) close(opened);
    if (program < 0) return -1;
    sigemptyset(&none);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
    posix_spawn_file_actions_init(&actions);
    posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
    posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_adddup2(&actions, program, PROGRAM_FD);
    if (posix_spawn(&pid, words[0], &actions, &attributes, words, environ)) pid = -1;
    posix_spawn_file_actions_destroy(&actions);
    posix_spawnattr_destroy(&attributes);
    close(program);
    return pid;
}

// False: it still runs. The time stands still while the machine sleeps.
static bool await_end(pid_t pid, uint32_t limit_ms, const _Atomic bool *cancelled)
{
    for (uint32_t waited_ms = 0; waited_ms < limit_ms; waited_ms += LOOK_MS) {
        if (waitpid(pid, NULL, WNOHANG)) return true;
        if (cancelled && atomic_load(cancelled)) return false;
        nanosleep(&(struct timespec){.tv_nsec = LOOK_MS * 1000000L}, NULL);
    }
    return false;
}

// Ends the command with the probe, runs it, and frees it.
static void run_command(struct probe_process *p, struct script_command *command)
{
    struct probe_claim *claim = claim_gpus(p);
    if (!claim) {
        script_command_free(command);
        return;
    }
    script_command_add(command, PROGRAM_PATH);
    add_words(command, p->words);
    const int output = memfd_create("probe", MFD_CLOEXEC);
    const pid_t pid = output < 0 || command->has_failed ? -1 : spawn(command->words, output);
    const bool is_late = pid > 0 && !await_end(pid, 1000 * GPU_PROBE_LIMIT_S, p->cancelled);
    if (is_late) kill(-pid, SIGKILL);
    const bool survives = is_late && !await_end(pid, KILL_MS, NULL);  // It may hang in the kernel.
    read_report(p, output, is_late);
    probe_claim_release(claim, output, survives ? pid : -1);
    script_command_free(command);
}

static void add_settings(struct script_command *command, const struct script_command *settings)
{
    add_words(command, (const char *const[]){"/usr/bin/env", "-u", GPU_VISIBLE_CUDA, "-u", GPU_VISIBLE_HIP, "-u",
                                             GPU_VISIBLE_ROCR, "-u", "GPU_DEVICE_ORDINAL", NULL});
    add_words(command, (const char *const *)settings->words);
}

static void run_with_nodes_hidden(struct probe_process *p, const struct own_view *view)
{
    struct script_command command = {0};
    add_words(&command, (const char *const[]){bwrap_find(), "--dev-bind", "/", "/", NULL});
    for (size_t i = 0; i < view->other_count; i++) {
        char path[GPU_NODE_SIZE + 8];
        snprintf(path, sizeof path, "/dev/%s", view->other_nodes[i]);
        add_words(&command, (const char *const[]){"--ro-bind", "/dev/null", path, NULL});
    }
    add_settings(&command, &view->with_nodes_hidden);
    run_command(p, &command);
}

void probe_run_as_owner(struct probe_process *p)
{
    struct script_command command = {0};
    struct own_view view;
    if (!p->pci) {
        run_command(p, &command);
        return;
    }
    own_view_open(&view, p->names, p->gpu_count, p->pci, p->instances);
    const bool hides_nodes = view.other_count && bwrap_find();
    if (hides_nodes) run_with_nodes_hidden(p, &view);
    if (!hides_nodes || (p->obstacle[0] && !is_cancelled(p))) {  // The system may deny bubblewrap its namespaces.
        add_settings(&command, &view.with_all_nodes);
        run_command(p, &command);
    }
    own_view_close(&view);
}
