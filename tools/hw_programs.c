#include "tools/hw_programs.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hip/arrays/gpus/choice.h"
#include "core/file.h"
#include "core/text.h"
#include "hip/foreign_cards.h"
#include "hip/user/compiler/toolchain.h"
#include "node/folder_glob.h"
#include "node/lent_python.h"
#include "node/sandbox/folder.h"
#include "node/sandbox/shown.h"
#include "tools/cli/client.h"
#include "tools/cluster/program_archive.h"

// The condition makes the build know that this file depends on it.
#if __has_include("tools/hw_program.inc")
__asm__(".pushsection .rodata\n.hidden hw_program\nhw_program: .incbin \"tools/hw_program.inc\"\n.byte 0\n.popsection");
#endif
extern const char hw_program[] __attribute__((visibility("hidden")));

enum { CHILD_S = 120, PYTORCH_S = 900, LOOK_NS = 20000000, OUTPUT_MAX = 16 << 20, LINE_SIZE = 400 };

struct trials {
    const char *mycel;
    json_t *lending;    // may be NULL
    char folder[1024];  // temporary; the children's working folder
};

struct outcome {
    struct slice output, errors;  // each followed by a zero byte
    char why[LINE_SIZE];          // it has failed; or ""
    bool is_late;                 // it was killed at its time limit
};

// ---- a child ----

static int build_program(const struct trials *t)
{
    const int fd = open("trial.cu", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && !file_write(fd, (struct slice){(const uint8_t *)hw_program, strlen(hw_program)}))
        execl(t->mycel, t->mycel, "cc", "trial.cu", "-o", "trial", NULL);
    return fprintf(stderr, "%m\n"), 1;
}

static int run_program(const struct trials *t)
{
    (void)t;
    execl("./trial", "trial", NULL);
    return fprintf(stderr, "%m, in the folder of TMPDIR\n"), 1;
}

static int run_loop(const struct trials *t)
{
    (void)t;
    return hw_loop_main();
}

static int run_pytorch(const struct trials *t)
{
    (void)t;
    execlp("python3", "python3", "-m", "mycel.torch.together_trial", NULL);
    return 1;
}

// The lent environment needn't have mycel. Python finds this link in the working folder.
static void link_package(void)
{
    char program[PATH_MAX];
    glob_t found;
    if (!realpath("/proc/self/exe", program)) return;
    *strrchr(program, '/') = 0;
    if (folder_glob(program, "../" PROGRAM_PYTHON_PACKAGE, &found)) (void)!symlink(found.gl_pathv[0], "mycel");
    globfree(&found);
}

static json_t *list_script_cards(void)
{
    static struct hip_found found[HIP_MAX_DEVICES], foreign[HIP_MAX_DEVICES];
    const uint32_t count = hip_devices_find(found, HIP_MAX_DEVICES);
    const uint32_t foreign_count = foreign_cards_find(found, count, foreign);
    json_t *names = json_array();
    for (uint32_t i = 0; i < count; i++)
        if (found[i].usable) json_array_append_new(names, json_string(found[i].name));
    for (uint32_t i = 0; i < foreign_count; i++) json_array_append_new(names, json_string(foreign[i].name));
    return names;
}

// The trial also runs the environment outside of the sandbox, where no borrower's code may run.
static bool is_safe_to_run(const struct trials *t, const struct lent_python *python, char why[LENT_WHY_SIZE])
{
    char path[SANDBOX_FOLDER_SIZE];
    size_t i;
    json_t *word;
    json_array_foreach(json_object_get(t->lending, "lend_folders"), i, word)
    {
        bool is_writable = false;
        if (!json_is_string(word) || shown_folder_read(json_string_value(word), path, &is_writable)) continue;
        if (!is_writable || !lent_python_overlaps(python, path)) continue;
        snprintf(why, LENT_WHY_SIZE,
                 "borrowers can change the lent environment through a --lend-folder with :rw, and this test would run "
                 "it outside of the sandbox");
        return false;
    }
    return true;
}

static int run_lent_pytorch(const struct trials *t)
{
    struct lent_python python;
    char why[LENT_WHY_SIZE], program[PATH_MAX + 16];
    if (lent_python_find(&python, field_text(t->lending, "lend_python", ""), why) && is_safe_to_run(t, &python, why)) {
        link_package();
        json_object_set_new(t->lending, "cards", list_script_cards());
        snprintf(program, sizeof program, "%s/bin/python3", python.top);
        execl(program, program, "-B", "-m", "mycel.torch._lender_trial", json_dumps(t->lending, 0), NULL);
        snprintf(why, sizeof why, "the lent Python doesn't start: %m");
    }
    fprintf(stderr, "%s\n", why);
    return 1;
}

static bool prepare_child(const struct trials *t, const char *gpu, int output, int errors)
{
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) || dup2(output, STDOUT_FILENO) < 0 || dup2(errors, STDERR_FILENO) < 0)
        return false;
    return !chdir(t->folder) && !unsetenv("MYCEL_SPREAD") && !unsetenv("MYCEL_RACES") &&
           !setenv("MYCEL_PROGRAM", t->mycel, 1) && !setenv("MYCEL_ON", gpu ? "gpu" : "cpu", 1) &&
           (!gpu || !setenv(ARRAY_TESTED_GPU, gpu, 1));
}

// Copies a line for the report, which names no folder: of each path only the last part is left.
static void copy_line(const char *line, char text[LINE_SIZE])
{
    static const char *const starts[] = {"mycel: ", "note: ", "warning: "};
    size_t used = 0, word = 0;
    for (size_t i = 0; i < sizeof starts / sizeof *starts; i++)
        if (strncmp(line, starts[i], strlen(starts[i])) == 0) line += strlen(starts[i]);
    for (; *line && *line != '\n' && used < LINE_SIZE - 1; line++) {
        text[used++] = *line;
        if (*line == '/') used = word;
        if (strchr(" '(=", *line)) word = used;
    }
    text[used] = 0;
    text_mend(text);
}

static const char *next_line(const char *line)
{
    const char *end = strchrnul(line, '\n');
    return *end ? end + 1 : end;
}

static const char *text_of(struct slice bytes)
{
    return bytes.data ? (const char *)bytes.data : "";
}

// The first line that is no remark has the cause.
static void explain_end(struct outcome *o, int status)
{
    const char *line = text_of(o->errors);
    while (!strncmp(line, "mycel: note: ", 13) || !strncmp(line, "mycel: warning: ", 16)) line = next_line(line);
    copy_line(line, o->why);
    if (WIFSIGNALED(status)) snprintf(o->why, sizeof o->why, "the process crashed (%s)", strsignal(WTERMSIG(status)));
    if (!o->why[0]) snprintf(o->why, sizeof o->why, "it ended with status %d", WEXITSTATUS(status));
}

// One that is late isn't awaited, since it may hang in the kernel.
static bool await_child(pid_t pid, uint32_t limit_s, int *status)
{
    for (uint64_t waited_ns = 0; waited_ns < limit_s * UINT64_C(1000000000); waited_ns += LOOK_NS) {
        if (waitpid(pid, status, WNOHANG)) return true;
        nanosleep(&(struct timespec){.tv_nsec = LOOK_NS}, NULL);
    }
    kill(pid, SIGKILL);
    return false;
}

// `gpu` NULL: on the cores.
static void run_child(const struct trials *t, int (*work)(const struct trials *), const char *gpu, struct outcome *o)
{
    const int output = memfd_create("output", MFD_CLOEXEC), errors = memfd_create("errors", MFD_CLOEXEC);
    int status = 0;
    *o = (struct outcome){0};
    fflush(NULL);
    const pid_t pid = output < 0 || errors < 0 ? -1 : fork();
    if (pid == 0) {
        status = prepare_child(t, gpu, output, errors) ? work(t) : 1;
        fflush(NULL);
        _exit(status);
    }
    const uint32_t limit_s = work == run_lent_pytorch || work == run_pytorch ? PYTORCH_S : CHILD_S;
    o->is_late = pid > 0 && !await_child(pid, limit_s, &status);
    if (pid < 0)
        snprintf(o->why, sizeof o->why, "no process could be started (%s)", strerror(errno));
    else if (o->is_late)
        snprintf(o->why, sizeof o->why, "it didn't end within %u s", limit_s);
    else if (toolchain_read(output, OUTPUT_MAX, &o->output) || toolchain_read(errors, OUTPUT_MAX, &o->errors) || status)
        explain_end(o, status);
    if (output >= 0) close(output);
    if (errors >= 0) close(errors);
}

static void free_outcome(struct outcome *o)
{
    free((void *)(uintptr_t)o->output.data);
    free((void *)(uintptr_t)o->errors.data);
}

// ---- the report ----

// The names of the reference's lines that the other output lacks.
static json_t *list_differences(const struct outcome *reference, const struct outcome *o)
{
    json_t *names = json_array();
    const char *other = text_of(o->output);
    for (const char *line = text_of(reference->output); *line; line = next_line(line), other = next_line(other))
        if (strncmp(line, other, (size_t)(next_line(line) - line)) != 0)
            json_array_append_new(names, json_stringn(line, strcspn(line, ":\n")));
    return names;
}

static json_t *list_launches_on_cores(const struct outcome *o)
{
    json_t *lines = json_array();
    char text[LINE_SIZE];
    for (const char *line = text_of(o->errors); *line; line = next_line(line)) {
        copy_line(line, text);
        if (strstr(text, HW_ON_CORES)) json_array_append_new(lines, json_string(text));
    }
    return lines;
}

static json_t *describe_omission(const char *why)
{
    return json_pack("{s:s, s:s, s:[], s:[]}", "state", "not tried", "why", why, "differing", "on_cores");
}

static json_t *try_gpu(const struct trials *t, int (*work)(const struct trials *), const char *gpu,
                       const struct outcome *reference)
{
    struct outcome o;
    run_child(t, work, gpu, &o);
    json_t *differing = o.why[0] ? json_array() : list_differences(reference, &o);
    const char *why = o.why[0] ? o.why : json_array_size(differing) ? "its bits differ from the CPU's" : NULL;
    json_t *result = json_pack("{s:s, s:s?, s:o, s:o}", "state", why ? "failed" : "passed", "why", why, "differing",
                               differing, "on_cores", list_launches_on_cores(&o));
    free_outcome(&o);
    return result;
}

// `why` gets the reason if the trial can't run. A machine without a compiler or a linker still has a right GPU.
static void make_reference(const struct trials *t, bool is_program, struct outcome *reference, char why[2 * LINE_SIZE])
{
    const char *step = "'mycel cc' can't build a program here";
    *reference = (struct outcome){0};
    if (!t->folder[0]) {
        snprintf(why, 2 * LINE_SIZE, "no temporary folder could be made");
        return;
    }
    if (is_program) run_child(t, build_program, NULL, reference);
    if (!reference->why[0]) {
        step = "it doesn't run on the cores";
        free_outcome(reference);
        run_child(t, is_program ? run_program : run_loop, NULL, reference);
    }
    if (reference->why[0]) snprintf(why, 2 * LINE_SIZE, "%s: %s", step, reference->why);
}

static void add_trial(const struct trials *t, json_t *report, bool is_program)
{
    struct outcome reference = {0};
    char obstacle[2 * LINE_SIZE] = "";
    size_t i;
    json_t *device;
    json_array_foreach(json_object_get(report, "devices"), i, device)
    {
        json_t *test = json_object_get(device, "test"), *kernel = json_object_get(test, "kernel");
        if (!kernel) continue;
        const bool has_compiler = strcmp(field_text(kernel, "state", ""), "not tried") != 0;
        if (has_compiler && !reference.output.data && !obstacle[0]) make_reference(t, is_program, &reference, obstacle);
        json_t *result =
            !has_compiler ? describe_omission(field_text(kernel, "why", ""))
            : obstacle[0] ? describe_omission(obstacle)
                          : try_gpu(t, is_program ? run_program : run_loop, field_text(device, "name", ""), &reference);
        const bool has_failed = strcmp(field_text(result, "state", ""), "failed") == 0;
        json_object_set_new(test, is_program ? "program" : "arrays", result);
        if (has_failed) json_object_set_new(test, "passed", json_false());
        if (has_failed) json_object_set_new(json_object_get(report, "test"), "passed", json_false());
    }
    free_outcome(&reference);
}

// The last line of JSON that PyTorch's trial has printed, or NULL.
static json_t *read_pytorch_result(const struct outcome *o)
{
    const char *last = "";
    for (const char *line = text_of(o->output); *line; line = next_line(line))
        if (*line == '{') last = line;
    return json_loadb(last, strcspn(last, "\n"), 0, NULL);
}

// PyTorch finds its GPUs itself, so its result belongs to the whole test.
static void add_pytorch_trial(const struct trials *t, json_t *test)
{
    struct outcome o;
    char why[LINE_SIZE];
    const bool is_lent = strcmp(field_text(t->lending, "lend_python", "none"), "none") != 0;
    run_child(t, is_lent ? run_lent_pytorch : run_pytorch, NULL, &o);
    json_t *result = read_pytorch_result(&o);
    if (!result)
        result = json_pack("{s:s, s:s, s:n, s:[]}", "state", o.is_late ? "failed" : "not tried", "why",
                           o.is_late || is_lent ? o.why : "python3 can't import torch and mycel", "version", "devices");
    json_object_set_new(result, "lent", json_boolean(is_lent));
    copy_line(field_text(result, "why", ""), why);
    if (why[0]) json_object_set_new(result, "why", json_string(why));
    if (strcmp(field_text(result, "state", ""), "failed") == 0) json_object_set_new(test, "passed", json_false());
    json_object_set_new(test, "pytorch", result);
    free_outcome(&o);
}

void hw_programs_add(json_t *report, const char *mycel, json_t *lending)
{
    struct trials t = {.mycel = mycel, .lending = lending};
    const char *tmp = getenv("TMPDIR");
    snprintf(t.folder, sizeof t.folder, "%s/mycel-trial-XXXXXX", tmp && *tmp == '/' ? tmp : "/var/tmp");
    if (!mkdtemp(t.folder)) t.folder[0] = 0;
    (void)signal(SIGCHLD, SIG_DFL);
    add_trial(&t, report, false);
    add_trial(&t, report, true);
    add_pytorch_trial(&t, json_object_get(report, "test"));
    if (t.folder[0]) folder_remove(t.folder);
}
