#include "node/sandbox/mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/nsfs.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/path.h"
#include "node/sandbox/aliases.h"

static bool is_shown(const char *path, const struct path_list *lent, bool gpus)
{
    for (size_t i = 0; i < lent->count; i++)
        if (path_is_within(path, lent->items[i].path)) return true;
    return path_is_within(path, "/etc") || (gpus && path_is_within(path, "/sys"));
}

struct core_hash mounts_fingerprint(const struct sandbox_reach *reach, bool gpus, bool (*shows)(const char *, bool))
{
    struct path_list lent = {0};
    struct mount_table table;
    struct hash_state state;
    char real[PATH_MAX];
    for (size_t i = 0; reach && i < reach->folder_count; i++)
        if (realpath(reach->folders[i].path, real)) path_list_add(&lent, real, NULL);
    hash_begin(&state);
    (void)mount_table_open(&table);  // without the table, shown_plan shows no lent folder either
    for (size_t i = 0; i < table.count; i++) {
        const struct mount_entry *m = &table.items[i];
        if (!is_shown(m->at, &lent, gpus) && !shows(m->at, gpus)) continue;
        hash_add(&state, m->device, strlen(m->device) + 1);
        hash_add(&state, m->root, strlen(m->root) + 1);
        hash_add(&state, m->at, strlen(m->at) + 1);
    }
    mount_table_close(&table);
    path_list_free(&lent);
    return hash_end(&state);
}

// A child does it, since a process with threads can't enter a user namespace.
static bool change_inside(pid_t process, bool (*change)(const char *const *names), const char *const *names)
{
    char path[64];
    snprintf(path, sizeof path, "/proc/%ld/ns/mnt", (long)process);
    const pid_t pid = fork();
    if (pid == 0) {
        const int mounts = open(path, O_RDONLY), owner = ioctl(mounts, NS_GET_USERNS);
        _exit(setns(owner, CLONE_NEWUSER) || setns(mounts, CLONE_NEWNS) || !change(names));
    }
    int status = -1;
    while (pid > 0 && waitpid(pid, &status, 0) < 0 && errno == EINTR) continue;
    return status == 0;
}

static bool make_private(const char *const *names)
{
    (void)names;
    return mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0;
}

bool mounts_make_private(pid_t process)
{
    return change_inside(process, make_private, NULL);
}

// A remount may add flags, but not drop inherited ones. It fails for a file that the sandbox never had.
static bool disable_devices(const char *const *names)
{
    if (chdir("/dev")) return false;
    for (; *names; names++)
        (void)mount(NULL, *names, NULL, MS_REMOUNT | MS_BIND | MS_NODEV | MS_NOSUID | MS_NOEXEC | MS_RDONLY, NULL);
    return true;
}

void mounts_disable_devices(pid_t process, const char *const *names)
{
    (void)change_inside(process, disable_devices, names);
}
