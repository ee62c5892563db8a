#include "node/sandbox/unconfined.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PATH_ROOM = 4096 };

static bool on;

void unconfined_begin(void)
{
    on = true;
}

bool unconfined_is_on(void)
{
    return on;
}

enum core_err unconfined_link_sent(const char *folder, const char *sent, const char *const *names, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char target[PATH_ROOM], link[PATH_ROOM];
        if (snprintf(target, sizeof target, "%s/%s", sent, names[i]) >= PATH_ROOM ||
            snprintf(link, sizeof link, "%s/files/%s", folder, names[i]) >= PATH_ROOM)
            return CORE_ERR_TOO_LARGE;
        (void)unlink(link);  // a mount would cover it
        if (symlink(target, link)) return core_error_from_errno(errno);
    }
    return CORE_ERR_OK;
}

// The part of `path` behind the folder `top`; NULL: it lies elsewhere.
static const char *behind(const char *path, const char *top)
{
    const size_t size = strlen(top);
    return strncmp(path, top, size) == 0 && (!path[size] || path[size] == '/') ? path + size : NULL;
}

static char *translate(const char *folder, const char *word, const struct sandbox_reach *reach)
{
    const size_t name = strcspn(word, "=/ ");
    const char *path = word[name] == '=' ? word + name + 1 : word;
    const char *in_task = behind(path, "/task"), *in_tmp = behind(path, "/tmp");
    char *real;
    for (size_t i = 0; reach && i < reach->folder_count; i++)
        if (behind(path, reach->folders[i].path)) in_tmp = NULL;  // a lent folder below /tmp
    if (!in_task && !in_tmp) return strdup(word);
    const int size = asprintf(&real, "%.*s%s/%s%s", (int)(path - word), word, folder, in_task ? "files" : "tmp",
                              in_task ? in_task : in_tmp);
    return size < 0 ? NULL : real;
}

char **unconfined_command(const char *folder, const char *const *words, const struct sandbox_reach *reach)
{
    // The variables are those of node/sandbox/bwrap.c. The shell reports a missing program as it does in a sandbox.
    static const char *const start[] = {
        "/usr/bin/env",        "--chdir=/task", "PATH=/usr/local/bin:/usr/bin:/bin:/usr/games",
        "HOME=/task",          "LANG=C.UTF-8",  "TMPDIR=/tmp",
        "XDG_CACHE_HOME=/tmp", "/bin/sh",       "-c",
        "exec \"$@\"",         "mycel"};
    const size_t first = sizeof start / sizeof *start;
    size_t count = first;
    while (words[count - first]) count++;
    char **command = calloc(count + 1, sizeof *command);
    for (size_t i = 0; command && i < count; i++) {
        command[i] = translate(folder, i < first ? start[i] : words[i - first], reach);
        if (command[i]) continue;
        unconfined_command_free(command);
        return NULL;
    }
    return command;
}

void unconfined_command_free(char **command)
{
    for (char **word = command; *word; word++) free(*word);
    free(command);
}
