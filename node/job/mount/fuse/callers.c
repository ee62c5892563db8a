#include "node/job/mount/fuse/callers.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/wait.h>
#include <unistd.h>

enum { TEXT_SIZE = 2048 };

// The text is empty if the file can't be read.
static void read_thread_file(pid_t thread, const char *name, char text[TEXT_SIZE])
{
    snprintf(text, TEXT_SIZE, "/proc/%d/task/%d/%s", thread, thread, name);
    const int fd = open(text, O_RDONLY | O_CLOEXEC);
    const ssize_t size = fd < 0 ? 0 : read(fd, text, TEXT_SIZE - 1);
    if (fd >= 0) close(fd);
    text[MAX(size, 0)] = 0;
}

uint32_t folder_process_of(struct folder_caller *last, pid_t thread)
{
    static const char label[] = "\nTgid:";
    char text[TEXT_SIZE];
    if (!thread) return 0;
    if (thread == last->thread) return last->process;
    read_thread_file(thread, "status", text);
    const char *line = strstr(text, label);
    *last = (struct folder_caller){thread, line ? (uint32_t)strtoul(line + strlen(label), NULL, 10) : 0};
    return last->process;
}

bool folder_thread_is_git(pid_t thread)
{
    char text[TEXT_SIZE];
    read_thread_file(thread, "comm", text);
    return strcmp(text, "git\n") == 0;
}

// proc_pid_stat(5) has the exit status by the time of the flushes.
int folder_end_signal_of(pid_t thread)
{
    enum { EXIT_CODE_FIELD = 52, NAME_FIELD = 2 };
    char text[TEXT_SIZE];
    read_thread_file(thread, "stat", text);
    const char *field = strrchr(text, ')');
    for (int i = NAME_FIELD; field && i < EXIT_CODE_FIELD; i++) field = strchr(field + 1, ' ');
    const int status = field ? (int)strtol(field, NULL, 10) : 0;
    return WIFSIGNALED(status) ? WTERMSIG(status) : 0;
}
