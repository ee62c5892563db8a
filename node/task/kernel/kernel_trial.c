#include "node/task/kernel/kernel_trial.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/file.h"
#include "core/text.h"
#include "hip/check_log.h"
#include "hip/user/compiler/compile.h"
#include "hip/user/cpu/cpu_image.h"
#include "node/task/gpus/render_nodes.h"
#include "node/task/kernel/kernel_command.h"
#include "node/sandbox/folder.h"
#include "node/sandbox/sandbox.h"

enum { BLOCK = 64, THREADS = 4 * BLOCK, TRIAL_S = 120, TOP_SIZE = 1024, PATH_SIZE = TOP_SIZE + 64 };

// An input, shared memory, a barrier, a shuffle and an atomic.
static const char source[] = "__global__ void trial(const uint32_t *table, uint64_t *sum) {\n"
                             "    __shared__ uint32_t near[64];\n"
                             "    const uint32_t x = near[threadIdx.x] = table[mycel_index()];\n"
                             "    __syncthreads();\n"
                             "    atomicAdd(sum, (uint64_t)near[63 - threadIdx.x] * __shfl_xor(x, 1));\n"
                             "}\n";

static uint32_t table_entry(uint32_t i)
{
    return (i + 1) * 2654435761u;
}

static uint64_t expected_sum(void)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < THREADS; i++) sum += (uint64_t)table_entry(i ^ (BLOCK - 1)) * table_entry(i ^ 1);
    return sum;
}

enum verdict { VERDICT_UNFINISHED, VERDICT_NOT_TRIED, VERDICT_FAILED, VERDICT_PASSED };

// In memory that the child shares.
struct trial {
    char top[TOP_SIZE];  // a temporary folder with cache/, sent/ and run/
    uint32_t count;
    struct subject {
        char name[16];
        enum verdict verdict;
        char why[HIP_WHY_SIZE];
        char no_sandbox[SANDBOX_WHY_SIZE];  // why it ran without one, or ""
    } of[HIP_MAX_DEVICES];
};

// ---- the child: files ----

static const char *path_in(const struct trial *t, const char *name, char path[PATH_SIZE])
{
    snprintf(path, PATH_SIZE, "%s/%s", t->top, name);
    return path;
}

static enum core_err put_file(const struct trial *t, const char *name, const void *bytes, size_t size)
{
    char path[PATH_SIZE];
    const int fd = open(path_in(t, name, path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    const enum core_err err = fd < 0 ? core_error_from_errno(errno) : file_write(fd, (struct slice){bytes, size});
    if (fd >= 0) close(fd);
    return err;
}

// Compiles the kernel, and writes the launcher's files for one part. `why` gets the compiler's words.
static enum core_err prepare(const struct trial *t, uint32_t targets, struct launcher_plan *plan,
                             char why[HIP_WHY_SIZE])
{
    static const char *const folders[] = {"sent", "run", "run/files", "run/tmp"};
    static const char *const arguments[] = {"table=@table", "sum=sum:1"};
    static struct kernel_request r;
    static struct kernel_bundle bundle;
    const char *files[KERNEL_PARAMETERS_MAX];
    char path[PATH_SIZE], unused[KERNEL_WHY_SIZE];
    uint32_t table[THREADS];
    r = (struct kernel_request){.source = {(const uint8_t *)source, strlen(source)},
                                .file = "trial.hip",
                                .block_x = BLOCK,
                                .block_y = 1,
                                .targets = targets};
    enum core_err err = kernel_compile(&r);
    if (!err && r.targets != targets) err = CORE_ERR_UNSUPPORTED;
    snprintf(why, HIP_WHY_SIZE, "%.*s", HIP_WHY_SIZE - 1, r.lacking[0] ? r.lacking : r.log);
    if (!err) err = kernel_bundle_read(&bundle, r.bundle);
    if (!err) err = kernel_launch_bind(&plan->launch, &bundle.signature, THREADS, arguments, 2, files, unused);
    plan->launch.arguments[0].value = sizeof table;
    plan->parts = 1;
    for (uint32_t i = 0; i < THREADS; i++) table[i] = table_entry(i);
    folder_remove(path_in(t, "run", path));
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) (void)mkdir(path_in(t, folders[i], path), 0755);
    if (!err) err = put_file(t, "sent/" LAUNCHER_BUNDLE, r.bundle.data, r.bundle.size);
    if (!err) err = put_file(t, "sent/input-0", table, sizeof table);
    uint8_t call[LAUNCHER_CALL_SIZE];
    struct writer frames = {0};
    if (!err && !warm_frames_add(&frames, launcher_call_write(plan, 0, 1, 0, call), WARM_LAST))
        err = CORE_ERR_NO_MEMORY;
    if (!err) err = put_file(t, "run/tmp/calls", frames.data, frames.size);
    free(frames.data);
    if (!err) err = put_file(t, "run/tmp/answers", "", 0);
    free((void *)(uintptr_t)r.bundle.data);
    return err;
}

// ---- the child: the launcher ----

static enum core_err run_in_sandbox(const struct trial *t, const struct kernel_command *c,
                                    const struct launcher_plan *plan, const struct sandbox_affinity *affinity,
                                    struct sandbox_end *end)
{
    char folder[PATH_SIZE];
    const char *const names[] = {LAUNCHER_BUNDLE, "input-0", c->folders[0], c->folders[1]};
    const struct sandbox_order order = {.folder = path_in(t, "run", folder),
                                        .sent = c->sent,
                                        .sent_names = names,
                                        .sent_count = sizeof names / sizeof *names,
                                        .words = c->words,
                                        .limits = {.memory_bytes = launcher_gpu_memory(plan),
                                                   .disk_bytes = 1 << 30,
                                                   .processes = 512,
                                                   .seconds = TRIAL_S},
                                        .affinity = affinity,
                                        .gpus = true,
                                        .own = true};
    return sandbox_run(&order, end);
}

static void run_directly(const struct trial *t, const struct kernel_command *c)
{
    char path[PATH_SIZE];
    const pid_t pid = fork();
    if (pid == 0) {
        const int err = open(path_in(t, "run/err", path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
        if (!prctl(PR_SET_PDEATHSIG, SIGKILL) && dup2(err, STDERR_FILENO) >= 0 && !chdir(c->sent))
            execvp(c->words[0], (char *const *)(uintptr_t)c->words);
        _exit(1);
    }
    while (pid > 0 && waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
}

static void judge(const struct trial *t, struct subject *s)
{
    char path[PATH_SIZE], words[LAUNCHER_WORDS_SIZE], refusal[LAUNCHER_WHY_SIZE] = "gave no result";
    struct writer answer = {0};
    const int answers = open(path_in(t, "run/tmp/answers", path), O_RDONLY | O_CLOEXEC);
    const int err = open(path_in(t, "run/err", path), O_RDONLY | O_CLOEXEC);
    for (enum warm_frame_kind kind; !warm_frame_read(answers, &answer, &kind);)
        if (kind == WARM_NOTE && answer.size) {
            snprintf(refusal, sizeof refusal, "%.*s", (int)answer.size, (const char *)answer.data);
            answer.size = 0;
        }
    struct reader r = reader_over(answer.data, answer.size);
    (void)read_u64(&r), (void)read_u64(&r);  // the record's head
    s->verdict = read_u64(&r) == expected_sum() ? VERDICT_PASSED : VERDICT_FAILED;
    if (!r.failed) snprintf(refusal, sizeof refusal, "gave a wrong result");
    free(answer.data);
    launcher_last_words(err, words);
    snprintf(s->why, sizeof s->why, words[0] ? "it %s (%.128s)" : "it %s%s", refusal, words);
    if (answers >= 0) close(answers);
    if (err >= 0) close(err);
}

static void try_gpu(const struct trial *t, const struct hip_found *gpu, struct subject *s)
{
    static struct launcher_plan plan;
    char cache[PATH_SIZE], sent[PATH_SIZE];
    struct sandbox_end end = {0};
    struct sandbox_affinity affinity = {.gpu = ""};
    struct render_nodes nodes;
    snprintf(affinity.gpu, sizeof affinity.gpu, "%s", gpu->facts.pci);
    (void)render_nodes_find(&nodes, &affinity, true);
    struct kernel_command command = {.cache = path_in(t, "cache", cache),
                                     .sent = path_in(t, "sent", sent),
                                     .device = gpu->name[0] == 'a' ? "amd" : "nvidia",
                                     .pci = hip_facts_id(&gpu->facts),
                                     .setting = nodes.setting,
                                     .calls = "/tmp/calls",
                                     .answers = "/tmp/answers"};
    const uint32_t cpus = kernel_cpu_targets();  // every bundle has an image for its sender's processor
    enum core_err err = prepare(t, launcher_gpu_target(gpu->name, &gpu->facts) | (cpus & -cpus), &plan, s->why);
    if (!err) err = kernel_command_make(&command);
    if (!err) err = run_in_sandbox(t, &command, &plan, &nodes.affinity, &end);
    if (err == CORE_ERR_REFUSED && end.why[0]) {
        memcpy(s->no_sandbox, end.why, sizeof s->no_sandbox);
        command.calls = "../run/tmp/calls";
        command.answers = "../run/tmp/answers";
        err = kernel_command_make(&command);
        if (!err) run_directly(t, &command);
    }
    if (err && !s->why[0]) snprintf(s->why, sizeof s->why, "its temporary files: %s", core_error_text(err));
    if (err)
        s->verdict = VERDICT_NOT_TRIED;
    else
        judge(t, s);
    text_mend(s->why);
    if (s->verdict == VERDICT_FAILED) hip_checks_note_obstacle(&gpu->facts, s->why);
}

__attribute__((noreturn)) static void try_all(struct trial *t)
{
    static struct hip_found found[HIP_MAX_DEVICES];
    (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
    (void)signal(SIGALRM, SIG_DFL);
    alarm(TRIAL_S);
    unsetenv("MYCEL_HOLDER");  // a holder runs only what lies in its peer's home
    const uint32_t count = hip_devices_find(found, HIP_MAX_DEVICES);
    for (struct subject *s = t->of; s < t->of + t->count; s++)
        for (const struct hip_found *f = found; f < found + count; f++)
            if (f->usable && !strcmp(f->name, s->name)) try_gpu(t, f, s);
    _exit(0);
}

// ---- the parent ----

static bool is_subject(const json_t *device)
{
    return json_object_get(device, "tested") &&
           json_is_true(json_object_get(json_object_get(device, "test"), "passed"));
}

static void run_child(struct trial *t)
{
    const char *tmp = getenv("TMPDIR");
    snprintf(t->top, sizeof t->top, "%s/mycel-trial-XXXXXX", tmp && *tmp == '/' ? tmp : "/var/tmp");
    const bool made = mkdtemp(t->top);
    const pid_t pid = made ? fork() : -1;
    if (pid == 0) try_all(t);
    for (struct subject *s = t->of; s < t->of + t->count && pid < 0; s++) {
        s->verdict = VERDICT_NOT_TRIED;
        snprintf(s->why, sizeof s->why, "no temporary folder or process: %s", strerror(errno));
    }
    while (pid > 0 && waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
    if (made) folder_remove(t->top);
}

static void conclude(json_t *report, json_t *device, const struct subject *s)
{
    json_t *test = json_object_get(device, "test");
    const bool failed = s->verdict == VERDICT_UNFINISHED || s->verdict == VERDICT_FAILED;
    const char *why = s->verdict == VERDICT_UNFINISHED ? "the driver hung or ended the process" : s->why;
    const char *state = failed ? "failed" : s->verdict == VERDICT_PASSED ? "passed" : "not tried";
    json_object_set_new(test, "kernel",
                        json_pack("{s:s, s:s?, s:s?}", "state", state, "why", s->verdict == VERDICT_PASSED ? NULL : why,
                                  "no_sandbox", s->no_sandbox[0] ? s->no_sandbox : NULL));
    if (!failed) return;
    json_object_set_new(device, "kernel_obstacle", json_string(why));
    json_object_set_new(test, "passed", json_false());
    json_object_set_new(json_object_get(report, "test"), "passed", json_false());
}

void kernel_trial_add(json_t *report)
{
    const json_t *devices = json_object_get(report, "devices");
    json_t *subjects[HIP_MAX_DEVICES];
    struct trial *t = kernel_memory_map(sizeof *t, true);
    if (!t) return;
    for (size_t i = 0; i < json_array_size(devices) && t->count < HIP_MAX_DEVICES; i++) {
        json_t *device = subjects[t->count] = json_array_get(devices, i);
        const char *name = json_string_value(json_object_get(device, "name"));
        if (is_subject(device)) snprintf(t->of[t->count++].name, sizeof t->of->name, "%s", name);
    }
    if (t->count) run_child(t);
    for (uint32_t i = 0; i < t->count; i++) conclude(report, subjects[i], &t->of[i]);
    kernel_memory_unmap(t, sizeof *t);
}
