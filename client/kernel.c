// Functions of client/mycel.h for users' kernels. The caller's machine compiles, by the program mycel in a child
// process. They share a temporary folder: the source, the inputs, and each `out` as a .npy file. A launch on the mesh
// is a step (kernel_step.h), for which only the first of its shape needs the child. Any other launch is `mycel kernel
// run`.
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <locale.h>
#include <math.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "client/compile_note.h"
#include "client/connection.h"
#include "client/explain.h"
#include "client/json_field.h"
#include "client/kernel_compile.h"
#include "client/kernel_driver.h"
#include "client/kernel_step.h"
#include "core/bytes.h"

enum {
    ARGUMENTS_MAX = 32,
    OPTIONS_MAX = 48,
    WORDS_MAX = ARGUMENTS_MAX + OPTIONS_MAX + 30,
    PATH_SIZE = 4096,
    NPY_START = 10,
    READ_SIZE = 1 << 16
};
enum { GUARD_FD = 3 };  // where the command holds the guard's pipe

enum { NPY_SHAPE = 128 };  // bytes of a .npy file that have its type and shape

struct mycel_kernel {
    struct mycel *m;  // NULL: it runs on this machine, without a peer
    char *source, *name, *title;
    char *program, *clang;  // of mycel_kernel_tools; the latter as a word of the environment
    uint64_t identity;
    struct kernel_shape *shapes;
    char *options[OPTIONS_MAX];  // -D and -I
    size_t option_count;
};

struct launching {
    const struct mycel_kernel *k;
    struct mycel *m;
    struct slice *prepared;            // gets malloc'd bytes; NULL: the command runs the launch
    struct kernel_compiled *compiled;  // unless NULL, the command only compiles, and `prepared` is its bundle
    const char *variable;              // of the command's environment, or NULL
    char folder[PATH_SIZE];
    char *words[WORDS_MAX + 1];
    size_t count;
    pid_t guard;  // removes the folder if this process is killed; 0: there is none
    int guard_pipe;
    bool failed;   // no memory for a word
    char *output;  // of the command
    size_t size;
};

static uint64_t new_identity(void)
{
    static _Atomic uint64_t last;
    return ++last;
}

uint64_t kernel_identity(const struct mycel_kernel *k)
{
    return k->identity;
}

const char *kernel_source_text(const struct mycel_kernel *k)
{
    return k->source;
}

bool kernel_has_option(const struct mycel_kernel *k, const char *option)
{
    for (size_t i = 0; i < k->option_count; i++)
        if (strcmp(k->options[i], option) == 0) return true;
    return false;
}

const char *kernel_title(const struct mycel_kernel *k)
{
    return k->title ? k->title : k->name;
}

void kernel_set_title(struct mycel_kernel *k, char *title)
{
    free(k->title);
    k->title = title;
}

int mycel_kernel_open(struct mycel *m, const char *source, const char *name, struct mycel_kernel **out)
{
    if (!source || !out) return explain(MYCEL_USAGE, "mycel_kernel_open needs a source and a place for the kernel");
    struct mycel_kernel *k = *out = calloc(1, sizeof *k);
    if (k) *k = (struct mycel_kernel){.m = m, .source = strdup(source), .name = name ? strdup(name) : NULL};
    if (k) k->identity = new_identity();
    if (k && k->source && (!name || k->name)) return MYCEL_OK;
    mycel_kernel_close(k);
    *out = NULL;
    return explain(MYCEL_NO_MEMORY, "out of memory");
}

int mycel_kernel_option(struct mycel_kernel *k, const char *option)
{
    if (!k || !option || option[0] != '-' || (option[1] != 'D' && option[1] != 'I') || !option[2] ||
        k->option_count == OPTIONS_MAX)
        return explain(MYCEL_USAGE, "a kernel takes up to %d options, such as -DNAME=VALUE or -IFOLDER", OPTIONS_MAX);
    k->options[k->option_count] = strdup(option);
    if (!k->options[k->option_count]) return explain(MYCEL_NO_MEMORY, "out of memory");
    k->option_count++;
    k->identity = new_identity();
    mycel_shapes_free(k->m, &k->shapes);  // launches that were prepared have other code
    return MYCEL_OK;
}

int mycel_kernel_tools(struct mycel_kernel *k, const char *program, const char *clang)
{
    free(k->program);
    free(k->clang);
    k->program = program ? strdup(program) : NULL;
    if (!clang || asprintf(&k->clang, "MYCEL_CLANG=%s", clang) < 0) k->clang = NULL;
    return (program && !k->program) || (clang && !k->clang) ? explain(MYCEL_NO_MEMORY, "out of memory") : MYCEL_OK;
}

void mycel_kernel_close(struct mycel_kernel *k)
{
    if (k) mycel_shapes_free(k->m, &k->shapes);
    while (k && k->option_count) free(k->options[--k->option_count]);
    if (k) free(k->source);
    if (k) free(k->name);
    if (k) free(k->title);
    if (k) free(k->program);
    if (k) free(k->clang);
    free(k);
}

// ---- the folder ----

// xargs runs its command at the end of its input, which comes when this process and the launch's command have both
// ended. Without xargs, a killed caller leaves its folder behind.
static void begin_guard(struct launching *l)
{
    char program[] = "xargs", by_zeros[] = "-0", command[] = "rm", flags[] = "-rf";
    char *const words[] = {program, by_zeros, command, flags, NULL};
    posix_spawn_file_actions_t actions;
    posix_spawnattr_t attributes;
    int ends[2];
    if (pipe2(ends, O_CLOEXEC)) return;
    const ssize_t size = (ssize_t)strlen(l->folder) + 1;
    if (write(ends[1], l->folder, (size_t)size) == size && !posix_spawn_file_actions_init(&actions)) {
        if (!posix_spawnattr_init(&attributes)) {
            // In a session of its own, the signal that ends the caller doesn't reach it.
            const bool failed = posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSID) ||
                                posix_spawn_file_actions_adddup2(&actions, ends[0], STDIN_FILENO) ||
                                posix_spawn_file_actions_addopen(&actions, STDOUT_FILENO, "/dev/null", O_WRONLY, 0) ||
                                posix_spawn_file_actions_adddup2(&actions, STDOUT_FILENO, STDERR_FILENO) ||
                                posix_spawnp(&l->guard, program, &actions, &attributes, words, environ);
            if (failed) l->guard = 0;
            posix_spawnattr_destroy(&attributes);
        }
        posix_spawn_file_actions_destroy(&actions);
    }
    close(ends[0]);
    l->guard_pipe = ends[1];
    if (!l->guard) close(ends[1]);
}

static int remove_entry(const char *path, const struct stat *st, int kind, struct FTW *place)
{
    (void)st, (void)kind, (void)place;
    return remove(path);
}

static void remove_folder(const struct launching *l)
{
    (void)nftw(l->folder, remove_entry, 2, FTW_DEPTH | FTW_PHYS);
    if (!l->guard) return;
    kill(l->guard, SIGKILL);  // children that the caller has forked may keep the pipe open
    while (waitpid(l->guard, NULL, 0) < 0 && errno == EINTR) continue;
    close(l->guard_pipe);
}

// ---- the command ----

__attribute__((format(printf, 2, 3))) static void add_word(struct launching *l, const char *format, ...)
{
    va_list list;
    va_start(list, format);
    const bool made = vasprintf(&l->words[l->count], format, list) >= 0;
    va_end(list);
    l->count += made;
    l->failed |= !made;
    l->words[l->count] = NULL;
}

// Only the program of this user's own peer is run.
static bool find_peers_program(struct mycel *m, char path[PATH_SIZE])
{
    struct ucred peer = {0};
    char link[64];
    pthread_mutex_lock(&m->lock);
    const bool known = !getsockopt(m->fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer});
    pthread_mutex_unlock(&m->lock);
    snprintf(link, sizeof link, "/proc/%d/exe", (int)peer.pid);
    return known && peer.uid == geteuid() && readlink(link, path, PATH_SIZE - 1) > 0 && !access(path, X_OK);
}

static const char *named_program(const struct mycel_kernel *k)
{
    const char *named = getenv("MYCEL_PROGRAM");
    return named && *named ? named : k->program;
}

const char *kernel_program(const struct mycel_kernel *k)
{
    return named_program(k) ? named_program(k) : "mycel";
}

// The program of the peer fits it best.
static const char *choose_program(const struct mycel_kernel *k, struct mycel *m, char path[PATH_SIZE])
{
    return !named_program(k) && m && find_peers_program(m, path) ? path : kernel_program(k);
}

void kernel_write_request(FILE *to, const struct mycel_kernel *k, struct mycel *m,
                          void (*write_program)(FILE *to, const char *name))
{
    char path[PATH_SIZE] = "";
    const char *clang = getenv("MYCEL_CLANG"), *folders = getenv("PATH");
    if (!clang) clang = k->clang ? strchr(k->clang, '=') + 1 : "";
    fprintf(to, "%s%c%s%c%zu ", k->source, 0, k->name ? k->name : "", 0, k->option_count);
    for (size_t i = 0; i < k->option_count; i++) fprintf(to, "%s%c", k->options[i], 0);
    write_program(to, choose_program(k, m, path));
    if (*clang)
        write_program(to, clang);
    else if (folders)  // in which the child seeks a compiler
        fputs(folders, to);
}

static void add_program(struct launching *l)
{
    char path[PATH_SIZE] = "";
    add_word(l, "%s", choose_program(l->k, l->m, path));
    if (l->m) add_word(l, "--home");
    if (l->m) add_word(l, "%s", l->m->home);
}

static int write_file(const char *path, const void *data, size_t bytes)
{
    FILE *file = fopen(path, "we");
    const bool written = file && (!bytes || fwrite(data, 1, bytes, file) == bytes);
    if (file && !fclose(file) && written) return MYCEL_OK;
    return explain(MYCEL_IO, "cannot write '%s': %s", path, strerror(errno));
}

static void add_grid(struct launching *l, const struct mycel_launch *launch)
{
    const struct mycel_launch none = {0}, *more = launch->size >= sizeof *launch ? launch : &none;  // since 1.2
    const unsigned long long x = launch->over, y = more->over_y ? more->over_y : 1, z = more->over_z;
    const uint32_t block_y = launch->block_y ? launch->block_y : 1;
    add_word(l, z ? "--over=%llux%llux%llu" : more->over_y ? "--over=%llux%llu" : "--over=%llu", x, y, z);
    if (launch->block_x)
        add_word(l, more->block_z ? "--block=%ux%ux%u" : "--block=%ux%u", launch->block_x, block_y, more->block_z);
    if (more->shared) add_word(l, "--shared=%u", more->shared);
}

// A collection stands in the command as a file of its size.
static int add_collection(struct launching *l, const struct mycel_kernel_argument *a, const char *path)
{
    uint64_t row_bytes;
    uint32_t is_blank = 0;
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const int err = mycel_collection_sample(a->data, fd, &is_blank);
    if (fd >= 0) close(fd);
    if (err) return err;
    const bool is_whole = collection_form(a->data, &row_bytes) == FRAME_FORM_WHOLE;
    add_word(l, "%s=%s@%s", a->name, is_whole ? "" : is_blank ? "blank:" : "head:", path);
    return MYCEL_OK;
}

static int make_command(struct launching *l, const struct mycel_launch *launch)
{
    static const char *const devices[] = {"both", "cpu", "gpu"};
    char path[PATH_SIZE + 32];
    snprintf(path, sizeof path, "%s/kernel.hip", l->folder);
    int err = write_file(path, l->k->source, strlen(l->k->source));
    add_program(l);
    const char *verb = l->prepared ? "prepare" : "run";
    if (l->compiled) verb = "compile";
    const char *const words[] = {"kernel", verb, path, "--json", "--quiet", "--attached", "-o", l->folder};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) add_word(l, "%s", words[i]);
    if (!l->m) add_word(l, "--here");
    add_grid(l, launch);
    if (l->compiled && launch->shared) add_word(l, "-DMYCEL_SIZES_LAUNCHES");  // hip/user/compiler/queued.c
    add_word(l, "--on=%s", devices[launch->on]);
    if (launch->replicas) add_word(l, "--replicas=%u", launch->replicas);
    if (launch->timeout_s) add_word(l, "--timeout=%u", launch->timeout_s);
    if (l->k->name) add_word(l, "--name=%s", l->k->name);
    for (size_t i = 0; i < l->k->option_count; i++) add_word(l, "%s", l->k->options[i]);
    for (uint32_t i = 0; i < launch->argument_count && !err; i++) {
        const struct mycel_kernel_argument *a = &launch->arguments[i];
        const bool inout = a->value && strcmp(a->value, "inout") == 0, is_file = !a->value || inout;
        snprintf(path, sizeof path, "%s/input-%u", l->folder, i);
        if (is_file) err = write_file(path, a->data, a->bytes);
        if (kernel_argument_is_collection(a))
            err = add_collection(l, a, path);
        else if (!err)
            add_word(l, "%s=%s%s", a->name, inout ? "inout:@" : is_file ? "@" : "", is_file ? path : a->value);
    }
    return !err && l->failed ? explain(MYCEL_NO_MEMORY, "out of memory") : err;
}

// Reads until the command ends. If this side closes early, the command cancels its task.
static int read_output(struct launching *l, int fd)
{
    struct mycel *m = l->m;
    const unsigned cancels = m ? atomic_load(&m->cancels) : 0;
    int err = MYCEL_OK;
    if (m) connection_sleep(m);
    for (ssize_t n = 1; n && !err;) {
        struct pollfd waits[] = {{.fd = fd, .events = POLLIN}, {.fd = m ? m->wake : -1, .events = POLLIN}};
        char *grown = realloc(l->output, l->size + READ_SIZE + 1);
        if (grown) l->output = grown;
        n = grown && poll(waits, 2, -1) > 0 && waits[0].revents ? read(fd, grown + l->size, READ_SIZE) : -1;
        l->size += n > 0 ? (size_t)n : 0;
        if (grown) grown[l->size] = 0;
        if (!grown) err = explain(MYCEL_NO_MEMORY, "out of memory for the results");
        if (m && atomic_load(&m->cancels) != cancels) err = explain(MYCEL_CANCELLED, "the launch was cancelled");
    }
    if (m) connection_awake(m);
    return err;
}

// The caller frees the list. NULL: out of memory.
static char **make_environment(const struct launching *l)
{
    size_t count = 0, used = 0;
    while (environ && environ[count]) count++;
    char **all = (char **)calloc(count + 3, sizeof *all);
    if (!all) return NULL;
    if (l->variable) all[used++] = (char *)(uintptr_t)l->variable;
    if (l->k->clang && !getenv("MYCEL_CLANG")) all[used++] = l->k->clang;
    for (size_t i = 0; i < count; i++)
        if (!l->variable || strncmp(environ[i], l->variable, strcspn(l->variable, "=") + 1) != 0)
            all[used++] = environ[i];
    return all;
}

// The calling thread may block signals, but Ctrl-C must end the child.
static int spawn_unblocked(pid_t *pid, char *const *words, const posix_spawn_file_actions_t *actions, char **variables)
{
    posix_spawnattr_t attributes;
    sigset_t none;
    sigemptyset(&none);
    int error = posix_spawnattr_init(&attributes);
    if (error) return error;
    error = posix_spawnattr_setsigmask(&attributes, &none);
    if (!error) error = posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK);
    if (!error) error = posix_spawnp(pid, words[0], actions, &attributes, words, variables);
    posix_spawnattr_destroy(&attributes);
    return error;
}

static int run_command(struct launching *l)
{
    // Only a command that also runs the launch knows when its compiling ends, so that one writes the note itself.
    const bool shares_terminal = !l->prepared && isatty(STDERR_FILENO);
    int ends[2];
    pid_t pid = 0;
    posix_spawn_file_actions_t actions;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
        return explain(MYCEL_IO, "cannot open a descriptor: %s", strerror(errno));
    char **variables = make_environment(l);
    int error = variables ? posix_spawn_file_actions_init(&actions) : ENOMEM;
    if (!error) {
        for (int fd = 0; fd < 2 && !error; fd++) error = posix_spawn_file_actions_adddup2(&actions, ends[1], fd);
        if (!error && !shares_terminal)
            error = posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
        if (!error && l->guard) error = posix_spawn_file_actions_adddup2(&actions, l->guard_pipe, GUARD_FD);
        if (!error) error = spawn_unblocked(&pid, l->words, &actions, variables);
        posix_spawn_file_actions_destroy(&actions);
    }
    free((void *)variables);
    close(ends[1]);
    const int err = error ? kernel_driver_explain_absence(l->words[0], error) : read_output(l, ends[0]);
    if (err && !error) kill(pid, SIGTERM);
    while (!error && waitpid(pid, NULL, 0) < 0 && errno == EINTR) continue;
    close(ends[0]);
    return err;
}

// ---- results ----

static int too_small(const struct mycel_kernel_argument *a)
{
    return explain(MYCEL_USAGE, "the result '%s' has more than its %zu bytes", a->name, a->bytes);
}

static int take_out(const struct launching *l, struct mycel_kernel_argument *a)
{
    char path[2 * PATH_SIZE];
    snprintf(path, sizeof path, "%s/%s.npy", l->folder, a->name);
    FILE *file = fopen(path, "re");
    uint8_t start[NPY_START] = {0};
    const bool opened = file && fread(start, sizeof start, 1, file) && !fseek(file, 0, SEEK_END);
    const long head = NPY_START + (start[NPY_START - 2] | start[NPY_START - 1] << 8);
    const long size = opened ? ftell(file) - head : -1;
    int err = size > 0 && (size_t)size > a->bytes ? too_small(a) : MYCEL_OK;
    if (!err && (size < 0 || fseek(file, head, SEEK_SET) || fread(a->data, 1, (size_t)size, file) != (size_t)size))
        err = explain(MYCEL_IO, "cannot read '%s'", path);
    if (file) fclose(file);
    return err;
}

// `list` is a JSON list of numbers, in which null is NaN.
static int take_numbers(const char *list, struct mycel_kernel_argument *a)
{
    const bool real = strncmp(a->value, "fsum", 4) == 0;
    const locale_t c = newlocale(LC_ALL_MASK, "C", (locale_t)0);
    size_t used = 0;
    int err = c ? MYCEL_OK : explain(MYCEL_NO_MEMORY, "out of memory");
    for (const char *at = list; !err && at && (*at == '[' || *at == ',') && at[1] != ']'; at = strpbrk(at + 1, ",]")) {
        const double x = at[1] == 'n' ? (double)NAN : strtod_l(at + 1, NULL, c);
        const uint64_t whole = strtoull(at + 1, NULL, 10);
        if (a->bytes - used < sizeof whole) err = too_small(a);
        if (!err) memcpy((char *)a->data + used, real ? (const void *)&x : &whole, sizeof whole);
        used += sizeof whole;
    }
    if (c) freelocale(c);
    return err;
}

static bool take_file(const struct launching *l, const char *name, struct slice *bytes)
{
    char path[PATH_SIZE + 16];
    snprintf(path, sizeof path, "%s/%s", l->folder, name);
    FILE *file = fopen(path, "re");
    const long size = file && !fseek(file, 0, SEEK_END) ? ftell(file) : -1;
    uint8_t *data = size >= 0 ? malloc((size_t)size + 1) : NULL;
    const bool is_read = data && !fseek(file, 0, SEEK_SET) && fread(data, 1, (size_t)size, file) == (size_t)size;
    if (file) fclose(file);
    if (is_read)
        *bytes = (struct slice){data, (size_t)size};
    else
        free(data);
    return is_read;
}

static int take_prepared(const struct launching *l, const char *json)
{
    if (l->compiled && json_field_number(json, "member_targets", &l->compiled->member_targets))
        (void)take_file(l, "dependencies", &l->compiled->dependencies);
    if (take_file(l, "prepared", l->prepared)) return MYCEL_OK;
    return explain(MYCEL_UNSUPPORTED, "%s ended without a prepared step; is it mycel?", l->words[0]);
}

static int take_results(const struct launching *l, struct mycel_launch *launch)
{
    char name[64], text[2000], hex[2 * sizeof launch->hash + 8];
    const char *end = l->size > 1 ? memrchr(l->output, '\n', l->size - 1) : NULL, *json = end ? end + 1 : l->output;
    const char *results = json_field_value(json, "results");
    int err = MYCEL_OK;
    if (json_field_text(json, "error", name, sizeof name) && json_field_text(json, "message", text, sizeof text))
        return explain(error_of_name(name), "%s", text);
    // The launch succeeds, so no caller would ask mycel_explain for these.
    for (size_t i = 0; json_field_item(json, "warnings", i, text, sizeof text); i++)
        fprintf(stderr, "mycel: warning: %s\n", text);
    if (l->prepared) return take_prepared(l, json);
    if (!results || !json_field_text(json, "hash", hex, sizeof hex) ||
        !hex_decode(launch->hash, sizeof launch->hash, hex))
        return explain(MYCEL_UNSUPPORTED, "%s ended without results; is it mycel?", l->words[0]);
    for (struct mycel_kernel_argument *a = launch->arguments; a < launch->arguments + launch->argument_count && !err;
         a++) {
        const char *result = json_field_value(results, a->name),
                   *hits = result ? json_field_value(result, "count") : NULL;
        a->hits = hits ? strtoull(hits, NULL, 10) : 0;
        if (result && a->data)
            err = hits             ? take_numbers(json_field_value(result, "values"), a)
                  : *result == '[' ? take_numbers(result, a)
                                   : take_out(l, a);
    }
    return err;
}

static int run_child(struct launching l, struct mycel_launch *launch)
{
    snprintf(l.folder, sizeof l.folder, "%s/mycel-kernel-XXXXXX", kernel_driver_folder());
    if (!mkdtemp(l.folder)) return explain(MYCEL_IO, "cannot make the folder '%s': %s", l.folder, strerror(errno));
    begin_guard(&l);
    int err = make_command(&l, launch);
    struct compile_note note = {0};
    if (l.prepared) compile_note_begin(&note, l.k->name, NULL);
    if (!err) err = run_command(&l);
    compile_note_end(&note);
    if (!err) err = take_results(&l, launch);
    remove_folder(&l);
    while (l.count) free(l.words[--l.count]);
    free(l.output);
    return err;
}

int kernel_compile_bundle(const struct mycel_kernel *k, struct mycel *m, struct mycel_launch like, const char *variable,
                          struct kernel_compiled *made)
{
    return run_child(
        (struct launching){.k = k, .m = m, .prepared = &made->bundle, .compiled = made, .variable = variable}, &like);
}

// ---- shapes ----

// All that `prepare` looks at. Another number may well be bound as the first one was.
static void write_key(FILE *to, const struct mycel_launch *launch)
{
    const size_t grid = offsetof(struct mycel_launch, over_y),
                 end = launch->size < sizeof *launch ? launch->size : sizeof *launch;
    fprintf(to, "%u %llu %u %u", launch->on, (unsigned long long)launch->over, launch->block_x, launch->block_y);
    fwrite((const char *)launch + grid, 1, end - grid, to);
    for (const struct mycel_kernel_argument *a = launch->arguments; a < launch->arguments + launch->argument_count;
         a++) {
        const bool is_number = a->value && strchr("+-.0123456789", a->value[0]);
        const bool is_given = !a->value || strcmp(a->value, "inout") == 0;
        const bool is_npy = is_given && a->bytes >= 6 && memcmp(a->data, "\x93NUMPY", 6) == 0;
        uint64_t row_bytes = 0;
        const uint32_t form = kernel_argument_is_collection(a) ? collection_form(a->data, &row_bytes) : 0;
        fprintf(to, "%c%s=%s %zu %u %llu %llu", 0, a->name,
                is_number  ? "0"
                : a->value ? a->value
                           : "",
                is_given ? a->bytes : 0, form, (unsigned long long)row_bytes,
                (unsigned long long)(form ? mycel_collection_rows(a->data) : 0));
        if (is_npy) fwrite(a->data, 1, a->bytes < NPY_SHAPE ? a->bytes : NPY_SHAPE, to);
    }
}

static int launch_as_step(struct mycel_kernel *k, struct mycel_launch *launch, uint32_t *advice)
{
    struct slice prepared = {0};
    struct mycel_kernel_step step = {.cache = &k->shapes,
                                     .arguments = launch->arguments,
                                     .argument_count = launch->argument_count,
                                     .on = launch->on,
                                     .timeout_s = launch->timeout_s};
    FILE *key = open_memstream(&step.key, &step.key_bytes);
    if (key) write_key(key, launch);
    int err = key && !fclose(key) ? mycel_kernel_step(k->m, &step) : explain(MYCEL_NO_MEMORY, "out of memory");
    if (step.advice == KERNEL_STEP_PREPARE) {
        err = run_child((struct launching){.k = k, .m = k->m, .prepared = &prepared}, launch);
        step.advice = KERNEL_STEP_REPORT;
        step.prepared = prepared.data;
        step.prepared_bytes = prepared.size;
        if (!err) err = mycel_kernel_step(k->m, &step);
    }
    memcpy(launch->hash, step.hash, sizeof launch->hash);
    *advice = step.advice;
    mycel_free(step.total);
    free((void *)prepared.data);
    free(step.key);
    return err;
}

int mycel_kernel_launch(struct mycel_kernel *k, struct mycel_launch *launch)
{
    if (!k || !launch || launch->size < offsetof(struct mycel_launch, over_y) || launch->on > MYCEL_ON_GPUS ||
        launch->argument_count > ARGUMENTS_MAX || (launch->argument_count && !launch->arguments))
        return explain(MYCEL_USAGE,
                       "mycel_kernel_launch needs a kernel, and a launch with its `size` and at most %d arguments",
                       ARGUMENTS_MAX);
    bool is_bound = false;
    for (uint32_t i = 0; i < launch->argument_count; i++) {
        const struct mycel_kernel_argument *a = &launch->arguments[i];
        const bool is_collection = kernel_argument_is_collection(a), is_kept = kernel_argument_is_kept(a);
        uint64_t row_bytes;
        if (!a->name || a->name[0] == '-' || ((a->bytes || is_collection || is_kept) && !a->data))
            return explain(MYCEL_USAGE, "argument %u needs a name, and `data` for its `bytes`", i);
        is_bound |= is_kept || (is_collection && collection_form(a->data, &row_bytes) != FRAME_FORM_WHOLE);
    }
    const bool may_step = k->m && launch->replicas <= 1;
    if (is_bound && !may_step)
        return explain(MYCEL_USAGE, "rows and outputs that stay need a mesh, and have no replicas");
    uint32_t advice = KERNEL_STEP_GIVE_TASK;
    const int err = may_step ? launch_as_step(k, launch, &advice) : MYCEL_OK;
    return advice == KERNEL_STEP_GIVE_TASK ? run_child((struct launching){.k = k, .m = k->m}, launch) : err;
}
