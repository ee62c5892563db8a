#include "node/sandbox/groups.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

enum { LINE = 512, END_MS = 2000, OWN_PROCESSES = 8 };  // those of bubblewrap and of the shell that sets the limits
static const char mount[] = "/sys/fs/cgroup";

static pthread_once_t once = PTHREAD_ONCE_INIT;
static char own[GROUPS_PATH - 64];  // including its mount; written once
static char trouble[GROUPS_WHY_SIZE];
static atomic_uint made;

static bool read_file(const char *folder, const char *name, char *out, size_t size)
{
    char path[GROUPS_PATH + 64];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t n = fd >= 0 ? read(fd, out, size - 1) : -1;
    if (fd >= 0) close(fd);
    out[n > 0 ? n : 0] = 0;
    return n >= 0;
}

// 0, or errno.
static int write_file(const char *folder, const char *name, const char *text)
{
    char path[GROUPS_PATH + 64];
    snprintf(path, sizeof path, "%s/%s", folder, name);
    const int fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0) return errno;
    const int failed = write(fd, text, strlen(text)) < 0 ? errno : 0;
    close(fd);
    return failed;
}

static int write_number(const char *folder, const char *name, uint64_t number)
{
    char text[24];
    snprintf(text, sizeof text, "%llu", (unsigned long long)number);
    return write_file(folder, name, text);
}

// The number behind a word at the beginning of a line; 0: there is none.
static uint64_t count_of(const char *text, const char *word)
{
    for (const char *at = text; at; at = strchr(at, '\n')) {
        at += *at == '\n';
        if (strncmp(at, word, strlen(word)) == 0 && at[strlen(word)] == ' ')
            return strtoull(at + strlen(word), NULL, 10);
        if (!*at) break;
    }
    return 0;
}

// ---- setup, once ----

// "0::/path" is version 2's.
static bool find_own(void)
{
    char text[LINE * 8];
    if (!read_file("/proc/self", "cgroup", text, sizeof text)) return false;
    char *at = strncmp(text, "0::/", 4) == 0 ? text : strstr(text, "\n0::/");
    if (!at) return false;
    at = strchr(at, '/');
    at[strcspn(at, "\n")] = 0;
    if (strstr(at, "/..")) return false;  // it belongs to another namespace
    return snprintf(own, sizeof own, "%s%s", mount, at[1] ? at : "") < (int)sizeof own;
}

static bool has_word(const char *text, const char *word)
{
    const char *at = strstr(text, word);
    return at && (at == text || at[-1] == ' ') && strchr(" \n", at[strlen(word)]);
}

// A user may use groups that belong to them. Since root owns all groups, root needs the mark that systemd sets.
static bool is_given(void)
{
    struct stat st;
    char mark;
    if (stat(own, &st)) return false;
    if (geteuid()) return st.st_uid == geteuid();
    return (getxattr(own, "trusted.delegate", &mark, 1) == 1 || getxattr(own, "user.delegate", &mark, 1) == 1) &&
           mark == '1';
}

static const char *move(void)
{
    char inner[GROUPS_PATH], text[LINE], *next;
    read_file(own, "cgroup.procs", text, sizeof text);
    if (strtol(text, &next, 10) != getpid() || strcmp(next, "\n") != 0)
        return "other programs run in this peer's control group";
    snprintf(inner, sizeof inner, "%s/mycel", own);
    if ((mkdir(inner, 0755) && errno != EEXIST) || write_number(inner, "cgroup.procs", (uint64_t)getpid()))
        return "this peer isn't allowed to create control groups";
    if (!write_file(own, "cgroup.subtree_control", "+memory +pids")) return NULL;
    (void)write_number(own, "cgroup.procs", (uint64_t)getpid());
    (void)rmdir(inner);
    return "its control group can't delegate the memory controller";
}

static void find_group(void)
{
    char text[LINE];
    const char *why = NULL;
    if (!find_own() || !read_file(own, "cgroup.controllers", text, sizeof text))
        why = "there is no cgroup v2";
    else if (!has_word(text, "memory") || !has_word(text, "pids"))
        why = "this peer's control group lacks the memory and pids controllers";
    else if (!is_given())
        why = "no control group was delegated to this peer";
    else
        why = move();
    if (why) snprintf(trouble, sizeof trouble, "%s", why);
}

bool groups_hold(char why[GROUPS_WHY_SIZE])
{
    if (pthread_once(&once, find_group)) snprintf(why, GROUPS_WHY_SIZE, "not checked");
    snprintf(why, GROUPS_WHY_SIZE, "%s", trouble);
    return !trouble[0];
}

// ---- group of a program ----

enum core_err group_begin(struct group *g, uint64_t memory_bytes, uint32_t processes)
{
    *g = (struct group){.enter = -1};
    snprintf(g->path, sizeof g->path, "%s/part-%u", own, atomic_fetch_add(&made, 1));
    if (mkdir(g->path, 0755) && errno != EEXIST) {
        const enum core_err err = core_error_from_errno(errno);
        g->path[0] = 0;
        return err;
    }
    const int swap = write_number(g->path, "memory.swap.max", 0);  // the file doesn't exist without swap
    char enter[GROUPS_PATH + 64];
    snprintf(enter, sizeof enter, "%s/cgroup.procs", g->path);
    if ((swap && swap != ENOENT) || write_number(g->path, "memory.max", memory_bytes) ||
        write_number(g->path, "memory.oom.group", 1) ||
        write_number(g->path, "pids.max", (uint64_t)processes + OWN_PROCESSES) ||
        (g->enter = open(enter, O_WRONLY | O_CLOEXEC)) < 0) {
        (void)group_end(g);
        return CORE_ERR_REFUSED;
    }
    return CORE_ERR_OK;
}

// Waits until the group has no processes, which the kernel reports.
static void wait_empty(const struct group *g)
{
    char path[GROUPS_PATH + 64], text[LINE];
    snprintf(path, sizeof path, "%s/cgroup.events", g->path);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    for (int told = 1; fd >= 0 && told > 0;) {
        const ssize_t n = pread(fd, text, sizeof text - 1, 0);
        text[n > 0 ? n : 0] = 0;
        if (!count_of(text, "populated")) break;
        struct pollfd p = {.fd = fd, .events = POLLPRI};
        told = poll(&p, 1, END_MS);
    }
    if (fd >= 0) close(fd);
}

bool group_end(struct group *g)
{
    char events[LINE];
    if (!g->path[0]) return false;
    if (g->enter >= 0) close(g->enter);
    read_file(g->path, "memory.events", events, sizeof events);
    // Linux 5.14; before, the end of its first process has ended the others
    (void)write_file(g->path, "cgroup.kill", "1");
    wait_empty(g);
    (void)rmdir(g->path);
    g->path[0] = 0;
    return count_of(events, "oom_kill") > 0;
}
