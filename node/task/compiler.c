#include "node/task/compiler.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/file.h"
#include "hip/user/formats/cache.h"
#include "node/task/kernel/kernel_command.h"
#include "node/sandbox/folder.h"
#include "node/sandbox/unconfined.h"

// These settings are only for the compiler driver, and so aren't variables of the part.
static const char driver_script[] = "#!/bin/sh\n"
                                    "tools=${0%/*}\n"
                                    "[ ! -s \"$tools/zig\" ] || export MYCEL_CLANG=\"$tools/zig\"\n"
                                    "export XDG_CACHE_HOME=\"${tools%/*}/cache\" " KERNEL_CACHE_SHARED "=1\n"
                                    "LD_LIBRARY_PATH=\"$tools/" KERNEL_COMMAND_FOLDER
                                    "\" exec \"$tools/" KERNEL_COMMAND_FOLDER "/" KERNEL_COMMAND_PROGRAM "\" \"$@\"\n";

// The first parts of a task start at the same time.
static pthread_mutex_t preparing = PTHREAD_MUTEX_INITIALIZER;

static const struct task_input *find_sent_file(const struct compiling_task *t, const char *name)
{
    for (size_t i = 0; i < t->inputs->sent_count; i++) {
        const struct task_input *input = &t->inputs->sent[i];
        if (!input->folder && strcmp(input->name, name) == 0) return input;
    }
    return NULL;
}

// ---- the cache ----

// Also creates the folder above it.
static void name_kept_cache(const struct compiling_task *t, char path[PATH_MAX])
{
    char caches[HOME_PATH_SIZE + 32], name[2 * CORE_HASH_SIZE + 1];
    struct hash_state state;
    hash_begin(&state);
    hash_add(&state, t->owner->bytes, sizeof t->owner->bytes);
    hash_add(&state, find_sent_file(t, TASK_COMPILER_FILE)->object.bytes, CORE_HASH_SIZE);
    hex_encode(name, hash_end(&state).bytes, CORE_HASH_SIZE);
    home_file(t->home, "tasks/" TASK_CACHES_FOLDER, caches);
    (void)mkdir(caches, 0700);  // without it, kernels are only compiled again
    snprintf(path, PATH_MAX, "%s/%s", caches, name);
}

void task_compiler_keep_cache(const struct compiling_task *t)
{
    char cache[PATH_MAX], kept[PATH_MAX];
    if (!find_sent_file(t, TASK_COMPILER_FILE)) return;
    snprintf(cache, sizeof cache, "%s/cache", t->folder);
    name_kept_cache(t, kept);
    if (!rename(cache, kept)) (void)utimensat(AT_FDCWD, kept, NULL, 0);  // the sweep goes by this time
}

static enum core_err take_cache(const struct compiling_task *t)
{
    char cache[PATH_MAX], kept[PATH_MAX];
    snprintf(cache, sizeof cache, "%s/cache", t->folder);
    name_kept_cache(t, kept);
    const bool exists = !rename(kept, cache) || !mkdir(cache, 0755) || errno == EEXIST;
    return exists ? CORE_ERR_OK : core_error_from_errno(errno);
}

// ---- the tools ----

// A symbolic link wouldn't do: the driver knows Zig by the name of its real file.
static enum core_err link_sent_file(const struct compiling_task *t, const char *name, const char *tools, const char *as)
{
    char from[PATH_MAX], to[PATH_MAX + 32];
    if (!find_sent_file(t, name)) return CORE_ERR_OK;
    snprintf(from, sizeof from, "%s/sent/%s", t->folder, name);
    snprintf(to, sizeof to, "%s/%s", tools, as);
    return link(from, to) ? core_error_from_errno(errno) : CORE_ERR_OK;
}

static enum core_err write_driver_script(const char *tools)
{
    char path[PATH_MAX + 8];
    snprintf(path, sizeof path, "%s/mycel", tools);
    const int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0755);
    if (fd < 0) return core_error_from_errno(errno);
    const enum core_err err = file_write(fd, (struct slice){(const uint8_t *)driver_script, strlen(driver_script)});
    close(fd);
    return err;
}

static enum core_err fill_tools(const struct compiling_task *t, const char *tools, const _Atomic bool *cancelled)
{
    char copies[HOME_PATH_SIZE + 32], libraries[PATH_MAX + 8];
    home_file(t->home, "tasks/launcher", copies);
    snprintf(libraries, sizeof libraries, "%s/lib", tools);
    struct kernel_command command = {.cache = copies, .sent = tools, .device = "cpu", .cancelled = cancelled};
    enum core_err err = mkdir(libraries, 0755) ? core_error_from_errno(errno) : kernel_command_make(&command);
    if (!err) err = link_sent_file(t, TASK_COMPILER_FILE, tools, "zig");
    if (!err) err = link_sent_file(t, TASK_LIBRARY_FILE, tools, "lib/libmycel.so.1");
    if (!err) err = write_driver_script(tools);
    if (!err) folder_open(tools, false);  // the sandbox may run as another user
    return err;
}

static enum core_err prepare_folders(const struct compiling_task *t, const char *tools, const _Atomic bool *cancelled)
{
    if (mkdir(tools, 0755)) return errno == EEXIST ? CORE_ERR_OK : core_error_from_errno(errno);
    enum core_err err = fill_tools(t, tools, cancelled);
    if (!err) err = take_cache(t);
    if (err) folder_remove(tools);
    return err;
}

// ---- a part ----

// The shell is there because env would take a program's name with `=` for a variable.
static enum core_err prefix_variables(struct part_compiler *c, bool has_library, struct sandbox_order *order)
{
    const char *const shell[] = {"/bin/sh", "-c", "exec \"$@\"", "mycel"};
    enum { VARIABLES_MAX = 3 };
    size_t count = 0, used = 0;
    while (order->words[count]) count++;
    c->words = calloc(1 + VARIABLES_MAX + sizeof shell / sizeof *shell + count + 1, sizeof *c->words);
    if (!c->words) return CORE_ERR_NO_MEMORY;
    c->words[used++] = "env";
    c->words[used++] = c->program;
    c->words[used++] = "TMPDIR=/tmp";  // a program of release 1.7 knows only this and /var/tmp
    if (has_library) c->words[used++] = c->libraries;
    memcpy(c->words + used, shell, sizeof shell);
    memcpy(c->words + used + sizeof shell / sizeof *shell, order->words, count * sizeof *c->words);
    order->words = c->words;
    return CORE_ERR_OK;
}

enum core_err task_compiler_lend(struct part_compiler *c, const struct compiling_task *t, struct sandbox_order *order)
{
    char tools[HOME_PATH_SIZE + 256];
    if (!find_sent_file(t, TASK_COMPILER_FILE)) return CORE_ERR_OK;
    snprintf(tools, sizeof tools, "%s/tools", t->folder);
    pthread_mutex_lock(&preparing);
    const enum core_err err = prepare_folders(t, tools, order->cancelled);
    pthread_mutex_unlock(&preparing);
    if (err) return err;
    // Without a sandbox, a variable's path below /tmp would be taken for the part's own (node/sandbox/unconfined.h).
    const char *seen = unconfined_is_on() ? "/task/../../tools" : SANDBOX_TOOLS;
    snprintf(c->program, sizeof c->program, "MYCEL_PROGRAM=%s/mycel", seen);
    snprintf(c->libraries, sizeof c->libraries, "LD_LIBRARY_PATH=%s/lib", seen);
    order->has_tools = true;
    return prefix_variables(c, find_sent_file(t, TASK_LIBRARY_FILE), order);
}
