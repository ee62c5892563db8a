// Runs the first blocks of a kernel on a GPU of this machine, for `mycel kernel check`. A launcher does it, as on the
// mesh, with each block as a part, or an undivided grid as one. Its orders and answers are files of a temporary folder.
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/file.h"
#include "hip/launcher/launcher.h"
#include "jobs/task/aggregate.h"
#include "sandbox/folder.h"
#include "tools/kernel/run.h"

enum { PATH_SIZE = 4096 };

struct gpu_run {
    struct kernel_run *run;
    struct launcher_plan plan;
    int folder, answers;
    uint64_t at;  // in the answers
    struct aggregate totals;
    char why[LAUNCHER_WHY_SIZE];
};

static enum core_err put_file(const struct gpu_run *g, const char *name, struct slice bytes)
{
    const int fd = openat(g->folder, name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    const enum core_err err = fd < 0 ? core_error_from_errno(errno) : file_write(fd, bytes);
    if (fd >= 0) close(fd);
    return err;
}

static enum core_err put_files(const struct gpu_run *g)
{
    const struct kernel_run *run = g->run;
    enum core_err err = put_file(g, LAUNCHER_BUNDLE, run->request.bundle);
    for (uint32_t i = 0; i < run->launch.count && !err; i++) {
        char name[32];
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        if (run->launch.arguments[i].kind == KERNEL_INPUT)
            err = put_file(g, name, (struct slice){run->buffers[i], run->launch.arguments[i].value});
    }
    for (uint32_t block = 0; block < run->blocks && block < g->plan.parts && !err; block++) {
        uint8_t order[LAUNCHER_ORDER_SIZE];
        struct writer w = writer_over(order, sizeof order);
        write_u32(&w, block);
        write_u32(&w, 1);
        err = put_file(g, "orders", (struct slice){order, sizeof order});
    }
    return err;
}

// A new program, since a driver doesn't work in the fork of a process that has used it.
static int run_launcher(const struct gpu_run *g, const struct launcher_gpu *gpu, uint32_t timeout_s)
{
    char plan[LAUNCHER_PLAN_TEXT];
    int status = 1;
    launcher_plan_write(&g->plan, plan);
    fflush(NULL);
    const pid_t pid = fork();
    if (pid == 0) {
        alarm(timeout_s);
        if (!fchdir(g->folder))
            execl("/proc/self/exe", "mycel", "kernel", "launcher", plan, gpu->name[0] == 'a' ? "amd" : "nvidia",
                  gpu->pci, "orders", "answers", NULL);
        _exit(1);
    }
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
    return status;
}

static enum core_err take_block(struct gpu_run *g, uint32_t block)
{
    void *buffers[KERNEL_PARAMETERS_MAX] = {0};
    struct slice value = {0};
    enum core_err err = CORE_ERR_OK;
    for (uint32_t i = 0; i < g->plan.launch.count && !err; i++) {
        const uint64_t size = launcher_buffer_size(&g->plan, i, launcher_blocks(&g->plan, block));
        const bool out = g->plan.launch.arguments[i].kind == KERNEL_OUT;
        uint8_t *to = out ? (uint8_t *)g->run->buffers[i] + block * size : (buffers[i] = malloc(size + 1));
        err = to ? file_read_at(g->answers, to, size, g->at) : CORE_ERR_NO_MEMORY;
        g->at += size;
    }
    if (!err) err = kernel_totals_write(&g->plan.launch, buffers, block, 1, &value);
    if (!err) err = aggregate_add(&g->totals, value);
    for (uint32_t i = 0; i < g->plan.launch.count; i++) free(buffers[i]);
    free((void *)(uintptr_t)value.data);
    return err;
}

static enum core_err take_answers(struct gpu_run *g)
{
    enum core_err err = CORE_ERR_OK;
    for (uint32_t block = 0; block < g->run->blocks && block < g->plan.parts && !err;) {
        uint8_t head[LAUNCHER_HEAD_SIZE] = {0};
        struct reader r = reader_over(head, sizeof head);
        err = file_read_at(g->answers, head, sizeof head, g->at);
        g->at += sizeof head;
        const uint32_t kind = read_u32(&r);
        if (kind == LAUNCHER_PART) err = take_block(g, block++);
        if (kind == LAUNCHER_REFUSED)
            err = pread(g->answers, g->why, sizeof g->why - 1, (off_t)g->at) < 0 ? CORE_ERR_IO : CORE_ERR_FAILED;
    }
    free((void *)(uintptr_t)g->run->totals.data);
    g->run->totals = (struct slice){0};
    return err ? err : aggregate_take(&g->totals, &g->run->totals);
}

int kernel_run_on_gpu(struct call *call, struct kernel_run *run, const struct launcher_gpu *gpu, uint32_t timeout_s)
{
    struct gpu_run g = {.run = run, .plan = {run->launch, run->undivided[0] ? 1 : kernel_launch_blocks(&run->launch)}};
    const char *tmp = getenv("TMPDIR");
    char folder[PATH_SIZE];
    int status = 0;
    snprintf(folder, sizeof folder, "%s/mycel-kernel-XXXXXX", tmp && *tmp ? tmp : "/var/tmp");
    g.folder = mkdtemp(folder) ? open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    g.answers = openat(g.folder, "answers", O_RDONLY | O_CREAT | O_CLOEXEC, 0600);
    aggregate_open(&g.totals, 0);
    enum core_err err = g.answers < 0 ? CORE_ERR_IO : put_files(&g);
    if (!err) status = run_launcher(&g, gpu, timeout_s);
    if (!err) err = take_answers(&g);
    aggregate_clear(&g.totals);
    if (g.answers >= 0) close(g.answers);
    if (g.folder >= 0) close(g.folder);
    if (g.folder >= 0) folder_remove(folder);
    if (status) err = WIFSIGNALED(status) && WTERMSIG(status) == SIGALRM ? CORE_ERR_TIMED_OUT : CORE_ERR_FAILED;
    if (g.why[0])
        output_error(&call->out, core_error_name(err), "%s %s", gpu->name, g.why);
    else if (err)
        output_error(&call->out, core_error_name(err), "kernel %s on %s: %s", run->bundle.signature.name, gpu->name,
                     core_error_text(err));
    return core_error_exit(err);
}
