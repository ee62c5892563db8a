#include "hip/user/compiler/toolchain.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <libgen.h>
#include <signal.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "hip/user/device/headers.h"
#include "hip/user/formats/cache.h"
#include "hip/user/formats/dependencies.h"
#include "hip/user/ir/module.h"

enum { CLANG_NEWEST = 30, CLANG_OLDEST = 14, WORDS_MAX = 128 + 2 * KERNEL_OPTIONS_MAX, OUTPUT_MAX = 256 << 20 };
enum { GCC_NEWEST = 30, GCC_OLDEST = 7 };

enum core_err toolchain_read(int fd, size_t most, struct slice *bytes)
{
    struct stat facts;
    if (fd < 0 || fstat(fd, &facts)) return core_error_from_errno(errno);
    const size_t size = (size_t)facts.st_size;
    if (size > most) return CORE_ERR_TOO_LARGE;
    uint8_t *data = calloc(size + 1, 1);
    const enum core_err err = data ? file_read_at(fd, data, size, 0) : CORE_ERR_NO_MEMORY;
    if (err)
        free(data);
    else
        *bytes = (struct slice){data, size};
    return err;
}

// ---- children ----

static _Atomic pid_t children[2 * KERNEL_TARGETS];  // that run; 0: the place is free
static _Atomic bool is_cancelled;

void toolchain_cancel(void)
{
    is_cancelled = true;
    for (size_t i = 0; i < sizeof children / sizeof *children; i++) {
        const pid_t pid = children[i];
        if (pid) kill(pid, SIGKILL);
    }
}

// The child stays a zombie, so that its number is no other process's while it is listed.
static void await_child(pid_t pid)
{
    const size_t count = sizeof children / sizeof *children;
    size_t place = 0;
    while (place < count && !atomic_compare_exchange_strong(&children[place], &(pid_t){0}, pid)) place++;
    if (is_cancelled) kill(pid, SIGKILL);
    while (waitid(P_PID, (id_t)pid, &(siginfo_t){0}, WEXITED | WNOWAIT) && errno == EINTR) continue;
    if (place < count) children[place] = 0;
}

// Returns a status of waitpid.
static int spawn(char *const *words, const int files[3])
{
    posix_spawn_file_actions_t actions;
    pid_t pid;
    int status = W_EXITCODE(1, 0);
    if (posix_spawn_file_actions_init(&actions)) return status;
    int error = 0;
    for (int i = 0; i < 3 && !error; i++) error = posix_spawn_file_actions_adddup2(&actions, files[i], i);
    if (!error) error = posix_spawn(&pid, words[0], &actions, NULL, words, environ);
    posix_spawn_file_actions_destroy(&actions);
    if (error) dprintf(files[2], "can't start %s: %s\n", words[0], strerror(error));
    if (!error) await_child(pid);
    while (!error && waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
    return status;
}

bool toolchain_spawn(char *const *words, const int files[3])
{
    return !spawn(words, files);
}

// ---- finding ----

static bool find_on_path(const char *name, char path[PATH_MAX])
{
    const char *at = getenv("PATH");
    if (strchr(name, '/')) return snprintf(path, PATH_MAX, "%s", name) < PATH_MAX && access(path, X_OK) == 0;
    for (; at && *at; at += strspn(at, ":")) {
        const int size = (int)strcspn(at, ":");
        if (snprintf(path, PATH_MAX, "%.*s/%s", size, at, name) < PATH_MAX && access(path, X_OK) == 0) return true;
        at += size;
    }
    return false;
}

static bool take_compiler(struct toolchain *t, const char *name)
{
    char real[PATH_MAX], beside[PATH_MAX + 8];
    if (!find_on_path(name, t->clang) || !realpath(t->clang, real)) return false;
    char *base = strrchr(real, '/');
    t->is_zig = strcmp(base, "/zig") == 0;
    if (t->is_zig) return find_on_path(real, t->linker);
    snprintf(beside, sizeof beside, "%.*s/ld.lld", (int)(base - real), real);
    return find_on_path(beside, t->linker) || find_on_path("ld.lld", t->linker);
}

// Looks for the package ziglang in the folders that match `pattern` behind the first `size` bytes of `path`.
static bool take_zig_below(struct toolchain *t, const char *path, ptrdiff_t size, const char *pattern)
{
    char whole[2 * PATH_MAX + 128];
    size_t used = 0;
    glob_t found = {0};
    for (ptrdiff_t i = 0; i < size && i < PATH_MAX; whole[used++] = path[i++])
        if (strchr("*?[\\{},", path[i])) whole[used++] = '\\';
    snprintf(whole + used, sizeof whole - used, "%s/ziglang/zig", pattern);
    bool taken = false;
    (void)glob(whole, GLOB_BRACE, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc && !taken; i++) taken = take_compiler(t, found.gl_pathv[i]);
    globfree(&found);
    return taken;
}

// In the checkout that built zig-out/bin/mycel, in this program's installation, or where TOOLCHAIN_INSTALL puts it.
static bool take_zig_nearby(struct toolchain *t)
{
    char program[PATH_MAX] = "";
    if (readlink("/proc/self/exe", program, sizeof program - 1) < 0) program[0] = 0;
    const char *built = strstr(program, "/zig-out/"), *packaged = strstr(program, "-packages/");
    const char *name = strrchr(program, '/'), *home = getenv("HOME");
    if (built && take_zig_below(t, program, built - program, "/.venv/lib/*/site-packages")) return true;
    if (packaged && take_zig_below(t, program, packaged - program, "-packages")) return true;
    const bool is_in_prefix = name && name - program >= 4 && strncmp(name - 4, "/bin", 4) == 0;
    if (is_in_prefix && take_zig_below(t, program, name - 4 - program, "/lib/{mycel,python3*/*-packages}")) return true;
    return home && take_zig_below(t, home, (ptrdiff_t)strlen(home), "/.local/share/mycel");
}

static bool take_zig_of_python(struct toolchain *t)
{
    // Python would look into the current folder first.
    static char script[] = "import sys; del sys.path[0]; import ziglang; print(ziglang.__path__[0], end='/zig')";
    char python[PATH_MAX], option[] = "-c";
    struct slice path = {0};
    const int none = open("/dev/null", O_RDWR | O_CLOEXEC), out = memfd_create("ziglang", MFD_CLOEXEC);
    const bool taken = find_on_path("python3", python) &&
                       toolchain_spawn((char *[]){python, option, script, NULL}, (int[]){none, out, none}) &&
                       !toolchain_read(out, PATH_MAX, &path) && take_compiler(t, (const char *)path.data);
    free((void *)(uintptr_t)path.data);
    close(none);
    close(out);
    return taken;
}

static bool take_any_compiler(struct toolchain *t)
{
    if (take_zig_nearby(t) || take_zig_of_python(t)) return true;
    for (int version = CLANG_NEWEST; version >= CLANG_OLDEST; version--) {
        char name[16];
        snprintf(name, sizeof name, "clang-%d", version);
        if (take_compiler(t, name)) return true;
    }
    return take_compiler(t, "clang") || take_compiler(t, "zig");
}

// Some package managers give all files one time of modification, but none can set that of the last change.
// The tools of a shared cache are new links or copies for each task.
static struct core_hash identity_of(const struct toolchain *t)
{
    const char *const paths[] = {t->clang, t->linker, "/proc/self/exe"};
    struct hash_state state;
    hash_begin(&state);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct stat f = {0};
        (void)stat(paths[i], &f);
        if (kernel_cache_is_shared()) f = (struct stat){.st_size = f.st_size};
        const int64_t facts[] = {(int64_t)f.st_ino, f.st_size, f.st_ctim.tv_sec, f.st_ctim.tv_nsec};
        hash_add(&state, facts, sizeof facts);
    }
    return hash_end(&state);
}

const char *toolchain_choose(struct toolchain *t)
{
    const char *chosen = getenv("MYCEL_CLANG");
    if (chosen && *chosen)
        return take_compiler(t, chosen) ? NULL
                                        : "MYCEL_CLANG names neither zig nor a clang with ld.lld; correct or unset it";
    return take_any_compiler(t) ? NULL
                                : "run 'sudo apt install clang lld --no-remove', or " TOOLCHAIN_INSTALL
                                  ", or name a clang or zig in MYCEL_CLANG";
}

enum core_err toolchain_find(struct toolchain *t, struct kernel_request *r)
{
    char *log = r->log, program[PATH_MAX];
    *t = (struct toolchain){.request = r};
    const char *remedy = toolchain_choose(t);
    if (remedy) {
        snprintf(log, KERNEL_LOG_SIZE, "no compiler for kernels: %s. Only this machine needs one", remedy);
        return CORE_ERR_UNSUPPORTED;
    }
    t->identity = identity_of(t);
    snprintf(program, sizeof program, "%s", r->file);
    if (!getcwd(t->working, sizeof t->working)) snprintf(t->working, sizeof t->working, "/");
    if (!realpath(r->beside ? r->beside : dirname(program), t->sources))
        memcpy(t->sources, t->working, sizeof t->sources);
    for (uint32_t i = 0; i < r->folder_count; i++) {
        struct stat facts;
        if (!stat(r->folders[i], &facts) && S_ISDIR(facts.st_mode)) continue;
        snprintf(log, KERNEL_LOG_SIZE, "-I takes a folder, and '%s' is none", r->folders[i]);
        return CORE_ERR_USAGE;
    }
    return CORE_ERR_OK;
}

void toolchain_write_dependencies(const struct toolchain *t, FILE *to)
{
    char path[PATH_MAX] = "";
    const char *home = getenv("HOME");
    kernel_dependency_write(to, KERNEL_DEPENDS_ON_PROGRAM, t->clang);
    kernel_dependency_write(to, KERNEL_DEPENDS_ON_PROGRAM, t->linker);
    if (readlink("/proc/self/exe", path, sizeof path - 1) > 0)
        kernel_dependency_write(to, KERNEL_DEPENDS_ON_PROGRAM, path);
    // TOOLCHAIN_INSTALL may bring a better compiler.
    snprintf(path, sizeof path, "%s/.local/share/mycel/ziglang/zig", home ? home : "");
    if (!t->is_zig) kernel_dependency_write(to, KERNEL_DEPENDS_ON_PROGRAM, path);
    for (uint32_t i = 0; i < t->request->folder_count; i++)
        kernel_dependency_write(to, KERNEL_DEPENDS_ON_HEADER, t->request->folders[i]);
}

static bool gcc_has(unsigned version, const char *file)
{
    char path[128];
    snprintf(path, sizeof path, TOOLCHAIN_GCC_FOLDER "/%s", version, file);
    return access(path, R_OK) == 0;
}

unsigned toolchain_find_hidden_gcc(void)
{
    unsigned newest = GCC_NEWEST;
    while (newest >= GCC_OLDEST && !gcc_has(newest, "crtbegin.o")) newest--;  // Clang knows a gcc by that file.
    for (unsigned version = newest; version >= GCC_OLDEST; version--)
        if (gcc_has(version, "libstdc++.so")) return version == newest ? 0 : version;
    return 0;
}

// --gcc-install-dir would need Clang 16.
void toolchain_name_cxx_headers(const char *given, char flags[TOOLCHAIN_CXX_FLAGS_SIZE])
{
    const unsigned version = strstr(given, "-nostdinc") ? 0 : toolchain_find_hidden_gcc();
    flags[0] = 0;
    if (!version) return;
    snprintf(flags, TOOLCHAIN_CXX_FLAGS_SIZE,
             "-stdlib++-isystem/usr/include/c++/%u -stdlib++-isystem/usr/include/" TOOLCHAIN_HOST "/c++/%u "
             "-stdlib++-isystem/usr/include/c++/%u/backward",
             version, version, version);
}

// ---- running ----

static int open_in_folder(const struct toolchain *t, const char *name, const char *suffix, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/%.20s%.42s", t->folder, name, suffix);
    return open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
}

enum core_err toolchain_prepare(struct toolchain *t, char log[KERNEL_LOG_SIZE])
{
    const char *base = getenv("TMPDIR");
    char path[PATH_MAX];
    if (t->folder[0]) return CORE_ERR_OK;
    if (!base || !*base) base = "/tmp";
    // The compiler resolves relative paths in the source's folder.
    snprintf(t->folder, sizeof t->folder, "%.2000s%s%.2000s/mycel-kernel-XXXXXX", *base == '/' ? "" : t->working,
             *base == '/' ? "" : "/", base);
    if (!mkdtemp(t->folder)) t->folder[0] = 0;
    enum core_err err = t->folder[0] ? CORE_ERR_OK : CORE_ERR_IO;
    const bool is_for_module = t->request && module_is(t->request->source);
    for (const struct kernel_header *h = kernel_headers; h->name && !err; h++) {
        if (is_for_module && h == kernel_headers + KERNEL_MODULE_HEADERS) break;
        int fd = open_in_folder(t, h->folder, h->name, path);
        for (char *slash = path + strlen(t->folder); fd < 0 && (slash = strchr(slash + 1, '/'));) {
            *slash = 0;
            (void)mkdir(path, 0700);
            fd = open_in_folder(t, h->folder, h->name, path);
        }
        err = file_write(fd, (struct slice){(const uint8_t *)h->text, strlen(h->text)});
        close(fd);
    }
    if (err) snprintf(log, KERNEL_LOG_SIZE, "can't write the compiler's files to %s: %s", base, strerror(errno));
    return err;
}

static int remove_entry(const char *path, const struct stat *facts, int kind, struct FTW *place)
{
    (void)facts, (void)kind, (void)place;
    return remove(path), 0;
}

void toolchain_close(struct toolchain *t)
{
    if (t->folder[0]) (void)nftw(t->folder, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    t->folder[0] = 0;
}

void toolchain_resources(const struct toolchain *t, char path[PATH_MAX])
{
    static const char *const places[] = {"/lib", "/../lib/zig", "/../lib"};
    path[0] = 0;
    for (size_t i = 0; i < sizeof places / sizeof *places && t->is_zig && !path[0]; i++) {
        const int size = snprintf(path, PATH_MAX, "%.*s%s/include/stddef.h", (int)(strrchr(t->linker, '/') - t->linker),
                                  t->linker, places[i]);
        path[size >= PATH_MAX || access(path, R_OK) ? 0 : (size_t)size - strlen("/include/stddef.h")] = 0;
    }
}

// Copies a program's messages without the notes that point into our headers.
static void keep_messages(const struct toolchain *t, const char *text, char log[KERNEL_LOG_SIZE])
{
    const size_t folder = strlen(t->folder);
    size_t used = 0;
    bool kept = true;
    log[0] = 0;
    for (size_t size; *text && used < KERNEL_LOG_SIZE; text += size + (text[size] != 0)) {
        if (strncmp(text, t->folder, folder) == 0) text += folder + 1;
        const bool ours = strncmp(text, "mycel_", 6) == 0 && memmem(text, strcspn(text, " "), ".h:", 3);
        size = strcspn(text, "\n");
        if (ours || memmem(text, size, "error: ", 7) || memmem(text, size, "note: ", 6))
            kept = !ours || !memmem(text, size, " note: ", 7);
        if (kept && strncmp(text, "In file included from", 21) != 0 && !memmem(text, size, " generated", 10))
            used += (size_t)snprintf(log + used, KERNEL_LOG_SIZE - used, "%s%.*s", used ? "\n" : "", (int)size, text);
    }
    if (!log[0]) snprintf(log, KERNEL_LOG_SIZE, "%s failed without a message", t->clang);
}

struct command {
    char *words[WORDS_MAX + 1];
    size_t count;
    bool failed;  // for want of memory
};

__attribute__((format(printf, 2, 3))) static void add_word(struct command *c, const char *format, ...)
{
    va_list list;
    check(c->count < WORDS_MAX);
    va_start(list, format);
    const bool made = vasprintf(&c->words[c->count], format, list) >= 0;
    va_end(list);
    c->count += made;
    c->failed |= !made;
    c->words[c->count] = NULL;
}

static void add_flags(struct command *c, const struct toolchain *t, const char *flags)
{
    for (int size; *flags; flags += size + strspn(flags + size, " ")) {
        size = (int)strcspn(flags, " ");
        if (*flags == '@')
            add_word(c, "%s/%.*s.out", t->folder, size - 1, flags + 1);
        else if (size)
            add_word(c, "%.*s", size, flags);
    }
}

// From and to the standard files, the compiler's output doesn't depend on the folder's name.
static void add_folders(struct command *c, const struct toolchain *t, enum toolchain_program program)
{
    char resources[PATH_MAX];
    add_flags(c, t, "-o - - -Xclang -working-directory -Xclang");
    add_word(c, "%s", t->sources);
    add_word(c, "-iquote%s", t->working);
    add_word(c, "-I%s", t->folder);
    if (program != TOOLCHAIN_HOSTED) add_word(c, "-I%s/stubs", t->folder);
    if (program == TOOLCHAIN_WHOLE || program == TOOLCHAIN_HOSTED) add_word(c, "-I%s/sdk", t->folder);
    if (program == TOOLCHAIN_CLANG) return;
    toolchain_resources(t, resources);
    if (resources[0]) add_word(c, "-resource-dir=%s", resources);
    for (uint32_t i = 0; i < t->request->folder_count; i++) {
        const char *folder = t->request->folders[i];
        add_word(c, "-I%s%s%s", *folder == '/' ? "" : t->working, *folder == '/' ? "" : "/", folder);
    }
}

enum core_err toolchain_run(const struct toolchain *t, enum toolchain_program program, const char *job,
                            const char *flags, struct slice input, struct slice *output, char log[KERNEL_LOG_SIZE])
{
    char paths[3][PATH_MAX], name[KERNEL_NAME_SIZE], headers[TOOLCHAIN_CXX_FLAGS_SIZE] = "";
    snprintf(name, sizeof name, "%s%s", t->job_prefix, job);
    const bool links = program == TOOLCHAIN_LINKER;
    const int files[3] = {open_in_folder(t, name, ".in", paths[0]), open_in_folder(t, name, ".out", paths[1]),
                          open_in_folder(t, name, ".log", paths[2])};
    struct command c = {0};
    add_word(&c, "%s", links ? t->linker : t->clang);
    if (t->is_zig) add_word(&c, links ? "ld.lld" : "clang");
    add_flags(&c, t, flags);
    if (program == TOOLCHAIN_HOSTED || program == TOOLCHAIN_PREPROCESSOR) toolchain_name_cxx_headers(flags, headers);
    add_flags(&c, t, headers);
    if (links) add_word(&c, "%s", paths[0]), add_word(&c, "-o"), add_word(&c, "%s", paths[1]);
    if (!links) add_folders(&c, t, program);
    enum core_err err = c.failed                       ? CORE_ERR_NO_MEMORY
                        : files[1] < 0 || files[2] < 0 ? CORE_ERR_IO
                                                       : file_write_at(files[0], input, 0);
    struct slice messages = {0};
    const int status = err ? 0 : spawn(c.words, files), ended_by = WIFSIGNALED(status) ? WTERMSIG(status) : 0;
    const bool was_killed = ended_by == SIGKILL || ended_by == SIGTERM || ended_by == SIGINT || ended_by == SIGXCPU;
    if (status) err = was_killed ? CORE_ERR_IO : CORE_ERR_USAGE;
    const int made = err ? -1 : open(paths[1], O_RDONLY | O_CLOEXEC);  // the linker replaces the file
    if (!err) err = toolchain_read(made, OUTPUT_MAX, output);
    if (was_killed)
        snprintf(log, KERNEL_LOG_SIZE, "the compiler was killed by signal %d, perhaps for lack of memory", ended_by);
    else if (err == CORE_ERR_USAGE && !toolchain_read(files[2], OUTPUT_MAX, &messages))
        keep_messages(t, (const char *)messages.data, log);
    else if (err)
        snprintf(log, KERNEL_LOG_SIZE, "can't use the compiler's files in %s: %s", t->folder, core_error_text(err));
    free((void *)(uintptr_t)messages.data);
    while (c.count) free(c.words[--c.count]);
    for (int i = 0; i < 3; i++) close(files[i]);
    close(made);
    return err;
}
