#include "node/machine.h"

#include <grp.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "sched/allocation.h"

enum core_err machine_as_owner(const char *home, bool for_good)
{
    struct stat st;
    if (geteuid() != 0 || !machine_is_home(home)) return CORE_ERR_OK;
    if (lstat(home, &st) || !S_ISDIR(st.st_mode)) return CORE_ERR_REFUSED;
    // Without systemd no other program creates it. Only root can create names in /run.
    if (mkdir(MACHINE_RUNTIME, 0700) == 0 && chown(MACHINE_RUNTIME, st.st_uid, st.st_gid)) return CORE_ERR_REFUSED;
    if (!for_good) return setegid(st.st_gid) || seteuid(st.st_uid) ? CORE_ERR_REFUSED : CORE_ERR_OK;
    // Uses the user's groups instead of root's: 'render' and 'video' give access to AMD's cards.
    const struct passwd *owner = getpwuid(st.st_uid);
    if (owner ? initgroups(owner->pw_name, st.st_gid) : setgroups(0, NULL)) return CORE_ERR_REFUSED;
    if (setresgid(st.st_gid, st.st_gid, st.st_gid)) return CORE_ERR_REFUSED;
    return setresuid(st.st_uid, st.st_uid, st.st_uid) ? CORE_ERR_REFUSED : CORE_ERR_OK;
}

enum core_err machine_as_root(void)
{
    uid_t real, effective, saved;
    if (getresuid(&real, &effective, &saved) || saved != 0 || effective == 0) return CORE_ERR_OK;
    return seteuid(0) || setegid(0) ? CORE_ERR_REFUSED : CORE_ERR_OK;
}

uint32_t machine_job_tasks(void)
{
    struct sched_allocation allocation;
    struct sched_facts unused = {0};
    sched_allocation_read(&allocation, &unused);
    return allocation.tasks;
}
