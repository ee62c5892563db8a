// Parts of a kernel on this machine's GPUs, and on its cores beside them, without a peer or a sandbox. Each device has
// a launcher (hip/launcher/launcher.h) as on the mesh, in a child process, since a kernel may crash and a driver
// doesn't work in the fork of a process that has used it. An idle launcher gets the next neighbouring parts:
//
//   LOADING --answer--> BUSY --answer--> BUSY .. --answer, and no part is left--> DONE
//
// Any other end fails the run. The bundle and the inputs lie in a temporary folder until all launchers have mapped
// them.
#include "tools/kernel/launchers.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "hip/user/cpu/guards.h"
#include "gossip/reduce/aggregate.h"
#include "node/sandbox/folder.h"
#include "tools/cli/client.h"

enum { PATH_SIZE = 4096, LOOK_MS = 200, PIPE_BYTES = 1 << 20, ORDER_MS = 500 };

struct child {
    const struct launcher_gpu *gpu;  // NULL: a core
    enum { CHILD_LOADING, CHILD_BUSY, CHILD_DONE } state;
    pid_t pid;                    // 0: it has ended
    int orders, answers, errors;  // two pipes, and a file with its error output
    uint32_t next, end;           // the parts that it hasn't answered; it may leave some for the next order
    uint32_t order_size;
    struct writer answer;   // its bytes behind the last whole record
    double ordered, heard;  // times of its last order, and of the last part
    uint64_t blocks, took_us;
};

struct launchers {
    struct call *call;
    struct kernel_run *run;
    struct kernel_launchers *how;
    char folder[PATH_SIZE];  // "": removed
    struct child *children;
    uint32_t count, loading, done;
    uint32_t ordered;  // parts
    uint64_t blocks;   // that are answered
    struct aggregate totals;
};

static int fail(const struct launchers *all, enum core_err err, const char *what)
{
    output_error(&all->call->out, core_error_name(err), "can't %s: %s", what, core_error_text(err));
    return core_error_exit(err);
}

// ---- starting ----

static enum core_err put_file(const struct launchers *all, const char *name, struct slice bytes)
{
    char path[PATH_SIZE + 32];
    snprintf(path, sizeof path, "%s/%s", all->folder, name);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const enum core_err err = fd < 0 ? core_error_from_errno(errno) : file_write(fd, bytes);
    if (fd >= 0) close(fd);
    return err;
}

static enum core_err put_files(struct launchers *all)
{
    const struct kernel_run *run = all->run;
    const char *tmp = getenv("TMPDIR");
    snprintf(all->folder, sizeof all->folder, "%s/mycel-kernel-XXXXXX", tmp && *tmp ? tmp : "/var/tmp");
    if (!mkdtemp(all->folder)) {
        all->folder[0] = 0;
        return core_error_from_errno(errno);
    }
    enum core_err err = put_file(all, LAUNCHER_BUNDLE, run->request.bundle);
    for (uint32_t i = 0; i < run->launch.count && !err; i++) {
        char name[32];
        snprintf(name, sizeof name, LAUNCHER_INPUT, i);
        if (kernel_is_sent(&run->launch.arguments[i]))
            err = put_file(all, name, (struct slice){run->buffers[i], run->launch.arguments[i].value});
    }
    return !err && all->how->cores ? launcher_inputs_pad(&run->launch, all->folder, NULL) : err;
}

static void remove_files(struct launchers *all)
{
    if (all->folder[0]) folder_remove(all->folder);
    all->folder[0] = 0;
}

// Orders come on standard input. Answers have a descriptor of their own, since drivers print, too.
__attribute__((noreturn)) static void exec_launcher(const struct launchers *all, const struct child *c, int orders,
                                                    int answers, pid_t parent)
{
    char path[32];
    const char *device = !c->gpu ? "cpu" : c->gpu->name[0] == 'a' ? "amd" LAUNCHER_SHORT : "nvidia" LAUNCHER_SHORT;
    snprintf(path, sizeof path, "/proc/self/fd/%d", answers);
    const bool ready = !prctl(PR_SET_PDEATHSIG, SIGKILL) && getppid() == parent && !fcntl(answers, F_SETFD, 0) &&
                       dup2(orders, STDIN_FILENO) >= 0 && dup2(c->errors, STDOUT_FILENO) >= 0 &&
                       dup2(c->errors, STDERR_FILENO) >= 0 && !setpgid(0, 0) && !chdir(all->folder);
    if (ready)
        execl("/proc/self/exe", "mycel", "kernel", "launcher", device, c->gpu ? c->gpu->pci : "none", "/proc/self/fd/0",
              path, NULL);
    _exit(1);
}

static enum core_err start_child(const struct launchers *all, struct child *c)
{
    const pid_t parent = getpid();
    int orders[2] = {-1, -1}, answers[2] = {-1, -1};
    c->errors = memfd_create("errors", MFD_CLOEXEC);
    const pid_t pid = c->errors < 0 || pipe2(orders, O_CLOEXEC) || pipe2(answers, O_CLOEXEC) ? -1 : fork();
    if (pid == 0) exec_launcher(all, c, orders[0], answers[1], parent);
    const enum core_err err = pid < 0 ? core_error_from_errno(errno) : CORE_ERR_OK;
    c->pid = pid < 0 ? 0 : pid;
    c->orders = orders[1];
    c->answers = answers[0];
    (void)fcntl(c->answers, F_SETPIPE_SZ, PIPE_BYTES);  // a smaller one only takes more turns
    if (orders[0] >= 0) close(orders[0]);
    if (answers[1] >= 0) close(answers[1]);
    return err;
}

// ---- one launcher ----

// An error shows when its answers end.
static void call_child(const struct launchers *all, const struct child *c)
{
    uint8_t call[LAUNCHER_CALL_SIZE];
    const uint32_t ahead = all->count == 1 ? all->how->parts - c->end : 0;
    (void)!warm_frames_write(c->orders, launcher_call_write(&all->how->plan, c->next, c->end - c->next, ahead, call),
                             WARM_LAST);
}

// Returns its status, as waitpid gives it.
static int end_child(struct child *c)
{
    int status = 0;
    if (c->pid) kill(c->pid, SIGKILL);
    while (c->pid && waitpid(c->pid, &status, 0) < 0 && errno == EINTR) continue;
    c->pid = 0;
    return status;
}

// `refusal`: its text, or NULL if the launcher has ended.
static int report_end(struct launchers *all, struct child *c, const char *refusal)
{
    const struct launcher_plan *plan = &all->how->plan;
    const char *device = c->gpu ? c->gpu->name : "cpu";
    const int status = end_child(c);
    char words[LAUNCHER_WORDS_SIZE], why[LAUNCHER_WORDS_SIZE + 32];
    launcher_last_words(c->errors, words);
    output_safe(words);
    all->how->is_foreign = plan->parts > 1 && WIFEXITED(status) && WEXITSTATUS(status) == KERNEL_FAULT_FOREIGN;
    if (all->how->is_foreign) return core_error_exit(CORE_ERR_FAILED);
    if (c->state == CHILD_BUSY && c->next < c->end) {
        snprintf(why, sizeof why, "%s (%s)", words[0] ? words : "its process ended", device);
        return kernel_run_failed(all->call, all->run, launcher_first_block(plan, c->next),
                                 launcher_blocks(plan, c->next), why);
    }
    if (!refusal) refusal = "can't load the kernel";
    if (all->how->may_leave_out && c->state == CHILD_LOADING) all->how->left_out = c->gpu;
    if (all->how->left_out)
        output_note(&all->call->out, words[0] ? "left out: %s %s (%s)" : "left out: %s %s%s", device, refusal, words);
    else
        output_error(&all->call->out, core_error_name(CORE_ERR_FAILED), words[0] ? "%s %s (%s)" : "%s %s%s", device,
                     refusal, words);
    return core_error_exit(CORE_ERR_FAILED);
}

// An order doubles until it takes ORDER_MS, and shrinks towards the end, so that unequal devices end together.
static void give_order(struct launchers *all, struct child *c)
{
    const double now = kernel_run_clock();
    if (c->next == c->end) {
        const uint32_t left = all->how->parts - all->ordered, fair = all->count > 1 ? left / 4 + !!left : left;
        if (now - c->ordered < ORDER_MS / 1e3 && c->order_size < left) c->order_size *= 2;
        c->next = all->ordered;
        c->end = all->ordered += c->order_size < fair ? c->order_size : fair;
    }
    check(c->next <= c->end && c->end <= all->how->parts);
    c->state = c->next < c->end ? CHILD_BUSY : CHILD_DONE;
    c->ordered = c->heard = now;
    all->done += c->state == CHILD_DONE;
    if (c->state == CHILD_BUSY) call_child(all, c);
}

static int take_part(struct launchers *all, struct child *c, const struct launcher_record *record)
{
    const struct launcher_plan *plan = &all->how->plan;
    const uint32_t blocks = launcher_blocks(plan, c->next);
    struct slice value = {0};
    for (uint32_t i = 0; i < plan->launch.count; i++) {
        const uint64_t before = launcher_buffer_size(plan, i, launcher_first_block(plan, c->next));
        if (plan->launch.arguments[i].kind == KERNEL_OUT)
            memcpy((uint8_t *)all->run->buffers[i] + before, record->buffers[i], launcher_buffer_size(plan, i, blocks));
    }
    const int status =
        kernel_run_merge(all->call, all->run, record->changes, launcher_first_block(plan, c->next), blocks);
    if (status) return status;
    c->took_us += record->took_us;
    enum core_err err = kernel_totals_write(&plan->launch, record->buffers, c->next, 1, &value);
    if (!err) err = aggregate_add(&all->totals, value);
    free((void *)(uintptr_t)value.data);
    c->next++;
    c->heard = kernel_run_clock();
    c->blocks += blocks;
    all->blocks += blocks;
    return err ? fail(all, err, "add up the totals") : 0;
}

// A launcher ends a frame with each record.
static int take_frame(struct launchers *all, struct child *c)
{
    const size_t before = c->answer.size;
    enum warm_frame_kind kind;
    if (warm_frame_read(c->answers, &c->answer, &kind)) return report_end(all, c, NULL);
    if (kind == WARM_NOTE) {
        char refusal[LAUNCHER_WHY_SIZE];
        snprintf(refusal, sizeof refusal, "%.*s", (int)(c->answer.size - before),
                 (const char *)c->answer.data + before);
        return c->answer.size > before ? report_end(all, c, refusal) : 0;
    }
    if (kind == WARM_LAST && !c->answer.size) {
        if (c->state == CHILD_LOADING && !--all->loading) remove_files(all);
        give_order(all, c);
        return 0;
    }
    struct launcher_record record;
    size_t at = 0;
    const bool is_due = kind == WARM_PIECE && c->next < c->end;
    const enum core_err err =
        is_due ? launcher_record_read(&all->how->plan, c->next, &c->answer, &at, &record) : CORE_ERR_MALFORMED;
    if (err == CORE_ERR_TRUNCATED) return 0;
    if (err || at < c->answer.size) return report_end(all, c, NULL);
    c->answer.size = 0;
    return take_part(all, c, &record);
}

// ---- all launchers ----

static int check_time(const struct launchers *all, const struct child *c)
{
    const struct launcher_plan *plan = &all->how->plan;
    const bool runs = c->state == CHILD_BUSY && c->next < c->end;
    if (!runs || !all->how->timeout_s || kernel_run_clock() - c->heard <= (double)all->how->timeout_s) return 0;
    return kernel_run_failed(all->call, all->run, launcher_first_block(plan, c->next), launcher_blocks(plan, c->next),
                             NULL);
}

// Waits for each launcher, also for one that is still loading when no part is left: its refusal mustn't go unnoticed.
static int serve_children(struct launchers *all, struct pollfd *waits)
{
    int status = 0;
    for (double shown = kernel_run_clock(); all->done < all->count && !status;) {
        for (uint32_t i = 0; i < all->count; i++)
            waits[i] = (struct pollfd){all->children[i].state == CHILD_DONE ? -1 : all->children[i].answers, POLLIN, 0};
        (void)poll(waits, all->count, LOOK_MS);
        for (uint32_t i = 0; i < all->count && !status; i++) {
            if (waits[i].revents) status = take_frame(all, &all->children[i]);
            if (!status) status = check_time(all, &all->children[i]);
        }
        if (!status && client_interrupted()) status = fail(all, CORE_ERR_INTERRUPTED, "finish the kernel");
        if (status || kernel_run_clock() - shown < LOOK_MS / 1e3) continue;
        shown = kernel_run_clock();
        kernel_run_progress(all->call, all->run, all->blocks, (struct slice){0});
    }
    return status;
}

static void add_devices(const struct launchers *all)
{
    uint64_t blocks = 0, took_us = 0;
    char cores[TEXT_SIZE], name[TEXT_SIZE + 8];
    for (const struct child *c = all->children; c < all->children + all->count; c++) {
        if (c->gpu) kernel_run_add_device(all->run, NULL, c->gpu->name, c->blocks, (double)c->took_us / 1e6);
        blocks += c->gpu ? 0 : c->blocks;
        took_us += c->gpu ? 0 : c->took_us;
    }
    if (!all->how->cores) return;
    snprintf(name, sizeof name, "cpu (%s)", text_things(cores, all->how->cores, "core"));
    kernel_run_add_device(all->run, NULL, name, blocks, (double)took_us / 1e6 / all->how->cores);
}

static enum core_err start_all(struct launchers *all)
{
    const struct kernel_launchers *how = all->how;
    enum core_err err = put_files(all);
    for (; all->count < how->gpu_count + how->cores && !err; all->count++, all->loading++) {
        struct child *c = &all->children[all->count];
        *c = (struct child){.gpu = all->count < how->gpu_count ? &how->gpus[all->count] : NULL, .order_size = 1};
        err = start_child(all, c);
        if (!err) call_child(all, c);
    }
    return err;
}

static void close_all(struct launchers *all)
{
    for (struct child *c = all->children; c < all->children + all->count; c++) {
        (void)end_child(c);
        free(c->answer.data);
        const int opened[] = {c->orders, c->answers, c->errors};
        for (size_t i = 0; i < sizeof opened / sizeof *opened; i++)
            if (opened[i] >= 0) close(opened[i]);
    }
    remove_files(all);
    aggregate_clear(&all->totals);
    free(all->children);
}

int kernel_run_on_launchers(struct call *call, struct kernel_run *run, struct kernel_launchers *how)
{
    struct launchers all = {.call = call, .run = run, .how = how};
    struct pollfd *waits = calloc(how->gpu_count + how->cores, sizeof *waits);
    all.children = calloc(how->gpu_count + how->cores, sizeof *all.children);
    how->is_foreign = false;
    aggregate_open(&all.totals, 0);
    (void)signal(SIGCHLD, SIG_DFL);
    (void)signal(SIGPIPE, SIG_IGN);
    client_catch_interrupts();
    fflush(NULL);
    enum core_err err = waits && all.children ? start_all(&all) : CORE_ERR_NO_MEMORY;
    int status = err ? fail(&all, err, "start the kernel") : serve_children(&all, waits);
    if (!status) {
        check(all.ordered == how->parts);
        free((void *)(uintptr_t)run->totals.data);
        run->totals = (struct slice){0};
        err = aggregate_take(&all.totals, &run->totals);
        if (err) status = fail(&all, err, "add up the totals");
        add_devices(&all);
    }
    close_all(&all);
    free(waits);
    return status;
}
