#include "tools/record/replay_sandbox.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "hip/user/compiler/toolchain.h"
#include "hip/user/cpu/cpu_image.h"
#include "node/sandbox/folder.h"
#include "tools/cli/client.h"
#include "tools/cli/verbs.h"

#define RECIPE "recipe"
#define SOURCE "source"
enum { COMPILE_S = 600, COMPILE_DISK = 1 << 30, PROCESSES = 256, BUNDLE_MAX = 64 << 20, WORDS_MAX = 64 };

struct replay_ends {
    _Atomic bool cancelled;
    struct {
        enum core_err err;
        struct sandbox_end end;
    } of[REPLAY_SLOTS_MAX];
};

static enum core_err cannot(struct replay_sandbox *s, const char *what, enum core_err err)
{
    snprintf(s->why, sizeof s->why, "can't %s in %s: %s", what, s->top, core_error_text(err));
    return err;
}

uint64_t replay_sandbox_memory(void)
{
    return (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE) / 2;
}

// ---- files ----

// Makes the folders of `path` behind its first `known` bytes, up to its last slash.
static enum core_err make_folders(char *path, size_t known)
{
    for (char *at = path + known + 1; (at = strchr(at, '/')); *at++ = '/') {
        *at = 0;
        if (mkdir(path, 0755) && errno != EEXIST) return core_error_from_errno(errno);
    }
    return CORE_ERR_OK;
}

// A name that ends with a slash is only a folder.
static enum core_err put_entry(struct replay_sandbox *s, const char *folder, const char *name, const char *suffix,
                               struct slice bytes)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s%.1024s%s", s->sent, folder, name, suffix);
    enum core_err err = make_folders(path, strlen(s->sent));
    if (!err && *suffix != '/') {
        const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
        err = fd < 0 ? core_error_from_errno(errno) : file_write(fd, bytes);
        if (fd >= 0) close(fd);
    }
    return err ? cannot(s, "write the kernel's files", err) : CORE_ERR_OK;
}

enum core_err replay_sandbox_put(struct replay_sandbox *s, const char *name, struct slice bytes)
{
    return put_entry(s, "", name, "", bytes);
}

static enum core_err put_sources(struct replay_sandbox *s, const struct kernel_sources *sources)
{
    const struct kernel_recipe *recipe = &sources->recipe;
    enum core_err err = replay_sandbox_put(s, RECIPE, sources->encoded);
    if (!err) err = put_entry(s, SOURCE "/", recipe->working, "/", (struct slice){0});
    for (uint32_t i = 0; i < recipe->request.folder_count && !err; i++)
        err = put_entry(s, SOURCE "/", recipe->request.folders[i], "/", (struct slice){0});
    for (uint32_t i = 0; i < recipe->file_count && !err; i++)
        err = put_entry(s, SOURCE "/", recipe->files[i].path, "", sources->texts[i]);
    return err;
}

static void slot_path(const struct replay_sandbox *s, uint32_t slot, const char *name, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/all/%u%s", s->top, slot, name);
}

static enum core_err clear_slot(struct replay_sandbox *s, uint32_t slot)
{
    static const char *const names[] = {"", "/files", "/tmp"};
    char path[PATH_MAX];
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        slot_path(s, slot, names[i], path);
        if (i == 0) folder_remove(path);
        if (mkdir(path, 0755)) return cannot(s, "make a folder", core_error_from_errno(errno));
    }
    return CORE_ERR_OK;
}

// `name`: out or err, which lie outside of the program's reach.
static int open_output(const struct replay_sandbox *s, uint32_t slot, const char *name)
{
    char path[PATH_MAX];
    slot_path(s, slot, name, path);
    return open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
}

void replay_sandbox_last_words(const struct replay_sandbox *s, uint32_t slot, char text[LAUNCHER_WORDS_SIZE])
{
    const int fd = open_output(s, slot, "/err");
    launcher_last_words(fd, text);
    if (fd >= 0) close(fd);
}

// ---- slots ----

static enum core_err start(struct replay_sandbox *s, uint32_t slot, struct sandbox_order order)
{
    char folder[PATH_MAX];
    const pid_t parent = getpid();
    check(!s->pids[slot]);
    slot_path(s, slot, "", folder);
    order.folder = folder;
    order.sent = s->sent;
    order.own = true;
    order.limits.processes = PROCESSES;
    order.cancelled = &s->ends->cancelled;
    s->ends->of[slot].err = CORE_ERR_INTERRUPTED;  // unless the child comes to its end
    fflush(NULL);
    const pid_t pid = fork();
    if (pid < 0) return cannot(s, "start a process", CORE_ERR_NO_MEMORY);
    if (pid == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent) _exit(1);
        unsetenv("MYCEL_HOLDER");  // a peer's helper can't reach these folders
        s->ends->of[slot].err = sandbox_run(&order, &s->ends->of[slot].end);
        _exit(0);
    }
    s->pids[slot] = pid;
    return CORE_ERR_OK;
}

enum core_err replay_sandbox_wait(struct replay_sandbox *s, uint32_t *slot, struct sandbox_end *end)
{
    for (*slot = REPLAY_SLOTS_MAX; *slot == REPLAY_SLOTS_MAX;) {
        if (client_interrupted()) return CORE_ERR_INTERRUPTED;
        const pid_t pid = waitpid(-1, NULL, 0);
        if (pid < 0 && errno != EINTR) return cannot(s, "wait for a sandbox", CORE_ERR_IO);
        *slot = 0;
        while (*slot < REPLAY_SLOTS_MAX && s->pids[*slot] != pid) ++*slot;
    }
    s->pids[*slot] = 0;
    *end = s->ends->of[*slot].end;
    const enum core_err err = client_interrupted() ? CORE_ERR_INTERRUPTED : s->ends->of[*slot].err;
    if (err) snprintf(s->why, sizeof s->why, "the sandbox failed: %s", end->why[0] ? end->why : core_error_text(err));
    return err;
}

static enum core_err run_alone(struct replay_sandbox *s, struct sandbox_order order, struct sandbox_end *end)
{
    uint32_t slot;
    order.limits = (struct sandbox_limits){
        .memory_bytes = replay_sandbox_memory(), .disk_bytes = COMPILE_DISK, .seconds = COMPILE_S};
    enum core_err err = clear_slot(s, 0);
    if (!err) err = start(s, 0, order);
    return err ? err : replay_sandbox_wait(s, &slot, end);
}

static enum core_err make_top(struct replay_sandbox *s)
{
    const char *tmp = getenv("TMPDIR");
    char real[PATH_MAX];
    if (!tmp || !*tmp) tmp = "/var/tmp";
    errno = ENAMETOOLONG;
    const bool is_named = realpath(tmp, real) && strlen(real) + 32 < sizeof s->top;
    if (is_named) snprintf(s->top, sizeof s->top, "%.*s/mycel-replay-XXXXXX", (int)sizeof s->top - 32, real);
    if (!is_named || !mkdtemp(s->top)) {
        snprintf(s->why, sizeof s->why, "can't make a folder in %s: %s", tmp, strerror(errno));
        s->top[0] = 0;
        return CORE_ERR_IO;
    }
    // Root opens the folder above a sandbox's to all users, so the private one lies above that.
    snprintf(s->sent, sizeof s->sent, "%s/all/sent", s->top);
    snprintf(real, sizeof real, "%s/", s->sent);
    const enum core_err err = make_folders(real, strlen(s->top));
    return err ? cannot(s, "make a folder", err) : CORE_ERR_OK;
}

enum core_err replay_sandbox_open(struct replay_sandbox *s, const struct call *call)
{
    char cache[PATH_MAX];
    struct sandbox_end end = {0};
    *s = (struct replay_sandbox){.call = call, .ends = kernel_memory_map(sizeof *s->ends, true)};
    (void)signal(SIGCHLD, SIG_DFL);
    enum core_err err = s->ends ? make_top(s) : CORE_ERR_NO_MEMORY;
    if (!err) err = run_alone(s, (struct sandbox_order){.words = (const char *const[]){"/bin/true", NULL}}, &end);
    if (err == CORE_ERR_REFUSED)
        snprintf(s->why, sizeof s->why, "a recorded kernel runs only in a sandbox, and this machine has none: %s",
                 end.why);
    if (err) return err;
    snprintf(cache, sizeof cache, "%s/cache", s->top);
    s->command = (struct kernel_command){.cache = cache,
                                         .sent = s->sent,
                                         .device = "cpu",
                                         .pci = "none",
                                         .calls = "/tmp/calls",
                                         .answers = "/tmp/answers"};
    err = kernel_command_make(&s->command);
    s->command.cache = NULL;
    return err ? cannot(s, "copy this program", err) : CORE_ERR_OK;
}

void replay_sandbox_close(struct replay_sandbox *s)
{
    if (s->ends) s->ends->cancelled = true;
    for (uint32_t slot = 0; slot < REPLAY_SLOTS_MAX; slot++)
        while (s->pids[slot] && waitpid(s->pids[slot], NULL, 0) < 0 && errno == EINTR) continue;
    if (s->top[0]) folder_remove(s->top);
    if (s->ends) kernel_memory_unmap(s->ends, sizeof *s->ends);
}

// ---- compiling ----

struct compiler {
    char program[PATH_MAX], folders[2][PATH_MAX];
    struct sandbox_reach reach;
};

static bool holds_home(const char *folder)
{
    char home[PATH_MAX];
    const char *given = getenv("HOME");
    const size_t size = strcmp(folder, "/") ? strlen(folder) : 0;
    if (!given || !realpath(given, home)) return !size;
    return strncmp(home, folder, size) == 0 && (!home[size] || home[size] == '/');
}

// A compiler outside of the system's folders is shown with its own folder. Unless that holds its headers, as Zig's
// does, it needs the lib beside that, too.
static enum core_err find_compiler(struct replay_sandbox *s, struct compiler *c)
{
    static struct toolchain t;
    char path[PATH_MAX + 8];
    const char *remedy = toolchain_choose(&t);
    if (remedy || !realpath(t.clang, c->program)) {
        snprintf(s->why, sizeof s->why, "no compiler for kernels: %s", remedy ? remedy : strerror(errno));
        return CORE_ERR_UNSUPPORTED;
    }
    c->reach = (struct sandbox_reach){.hidden = {s->call->home}, .hidden_count = 1};
    if (sandbox_shows(c->program, false)) return CORE_ERR_OK;
    memcpy(path, c->program, sizeof c->program);
    snprintf(c->folders[0], PATH_MAX, "%s", dirname(path));
    toolchain_resources(&t, path);
    const bool has_own_headers = path[0] && !strstr(path, "/../");
    snprintf(path, sizeof path, "%s/../lib", c->folders[0]);
    c->reach.folder_count = !has_own_headers && realpath(path, c->folders[1]) ? 2 : 1;
    for (size_t i = 0; i < c->reach.folder_count; i++) {
        c->reach.folders[i] = (struct sandbox_folder){.path = c->folders[i], .needed = true};
        if (!holds_home(c->folders[i])) continue;
        snprintf(s->why, sizeof s->why,
                 "the sandbox would have to show your home for the compiler %s; move that into a "
                 "folder of its own",
                 c->program);
        return CORE_ERR_UNSUPPORTED;
    }
    return CORE_ERR_OK;
}

static enum core_err explain_compiler(struct replay_sandbox *s, const struct sandbox_end *end)
{
    char words[KERNEL_LOG_SIZE] = "the compiler has exceeded its limits of time, memory or disk";
    const int fd = end->how == SANDBOX_ENDED ? open_output(s, 0, "/err") : -1;
    if (fd >= 0) {
        const ssize_t size = read(fd, words, sizeof words - 1);
        words[size > 0 ? size : 0] = 0;
        close(fd);
    }
    snprintf(s->why, sizeof s->why, "its source doesn't compile in the sandbox:\n%s", words);
    return CORE_ERR_FAILED;
}

enum core_err replay_sandbox_compile(struct replay_sandbox *s, const struct kernel_sources *sources,
                                     struct slice *bundle)
{
    static struct compiler c;
    const char *words[WORDS_MAX], *const names[] = {s->command.folders[0], RECIPE, SOURCE};
    struct sandbox_end end;
    size_t count = 0;
    _Static_assert(sizeof words >= sizeof s->command.words, "the launcher's words are longer");
    for (; strcmp(s->command.words[count], "kernel") != 0; count++) words[count] = s->command.words[count];
    memcpy(words + count, (const char *[]){"record", "compile", c.program, NULL}, 4 * sizeof *words);
    enum core_err err = find_compiler(s, &c);
    if (!err) err = put_sources(s, sources);
    const struct sandbox_order order = {.words = words,
                                        .sent_names = names,
                                        .sent_count = sizeof names / sizeof *names,
                                        .reach = c.reach.folder_count ? &c.reach : NULL};
    if (!err) err = run_alone(s, order, &end);
    if (err) return err;
    if (end.how != SANDBOX_ENDED || end.code) return explain_compiler(s, &end);
    const int fd = open_output(s, 0, "/out");
    err = toolchain_read(fd, BUNDLE_MAX, bundle);
    if (fd >= 0) close(fd);
    return err ? cannot(s, "read the compiled kernel", err) : CORE_ERR_OK;
}

static enum core_err read_named(const char *path, size_t most, struct slice *bytes)
{
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const enum core_err err = toolchain_read(fd, most, bytes);
    if (fd >= 0) close(fd);
    return err;
}

// Inside the sandbox: writes the bundle to the standard output, or the compiler's words to the standard error.
int command_record_compile(struct call *call)
{
    static struct kernel_recipe recipe;
    static char folders[KERNEL_OPTIONS_MAX][PATH_MAX], beside[PATH_MAX];
    struct kernel_request *r = &recipe.request;
    struct slice encoded;
    bool is_ready = !read_named(RECIPE, KERNEL_RECIPE_MAX, &encoded) && kernel_recipe_read(&recipe, encoded) &&
                    !chdir(SOURCE) && realpath(recipe.files[0].path, beside) &&
                    !read_named(beside, KERNEL_RECIPE_BYTES_MAX, &r->source);
    for (uint32_t i = 0; i < r->folder_count && is_ready; i++) {
        r->folders[i] = realpath(r->folders[i], folders[i]);
        is_ready = r->folders[i];
    }
    if (!is_ready || chdir(recipe.working) || setenv("MYCEL_CLANG", call->args.words[0], 1)) {
        fputs("the record's files can't be read", stderr);
        return core_error_exit(CORE_ERR_IO);
    }
    // With these, __DATE__ and __TIME__ give other code than when the source is recorded, even in the same second.
    // Clang before 16 knows only the latter.
    (void)setenv("SOURCE_DATE_EPOCH", "0", 1);
    (void)setenv("TZ", "AWAY+24:31:37", 1);
    r->beside = dirname(beside);
    r->targets = UINT32_C(1) << (31 - __builtin_clz(kernel_cpu_targets()));
    enum core_err err = kernel_compile(r);
    if (err) fputs(r->log, stderr);
    if (!err) err = file_write(STDOUT_FILENO, r->bundle);
    return core_error_exit(err);
}

// ---- running ----

static int make_tmp_file(const struct replay_sandbox *s, uint32_t slot, const char *name)
{
    char path[PATH_MAX];
    slot_path(s, slot, name, path);
    return open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
}

enum core_err replay_sandbox_launch(struct replay_sandbox *s, uint32_t slot, const struct kernel_launch *launch,
                                    struct slice call, struct sandbox_limits limits, int *answers)
{
    char inputs[KERNEL_PARAMETERS_MAX][32];
    const char *names[KERNEL_PARAMETERS_MAX + 2] = {s->command.folders[0], LAUNCHER_BUNDLE};
    size_t count = 2;
    for (uint32_t i = 0; i < launch->count; i++) {
        snprintf(inputs[i], sizeof inputs[i], LAUNCHER_INPUT, i);
        if (kernel_is_sent(&launch->arguments[i])) names[count++] = inputs[i];
    }
    *answers = -1;
    enum core_err err = clear_slot(s, slot);
    if (err) return err;
    // The kernel may replace the file of answers, so it is read through this descriptor only.
    *answers = make_tmp_file(s, slot, "/tmp/answers");
    const int calls = make_tmp_file(s, slot, "/tmp/calls");
    err = *answers < 0 || calls < 0 ? core_error_from_errno(errno) : warm_frames_write(calls, call, WARM_LAST);
    if (calls >= 0) close(calls);
    if (err) return cannot(s, "write a launcher's call", err);
    return start(
        s, slot,
        (struct sandbox_order){.words = s->command.words, .sent_names = names, .sent_count = count, .limits = limits});
}
