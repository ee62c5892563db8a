#include "tools/job/logout.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/output.h"
#include "tools/cli/spawn.h"

// A process that `systemd-run --user` has started keeps its login's variables, but belongs to the user's manager.
static bool belongs_to_login(void)
{
    char groups[4096] = "";
    FILE *file = getenv("XDG_SESSION_ID") ? fopen("/proc/self/cgroup", "re") : NULL;
    if (!file) return false;
    (void)!fread(groups, 1, sizeof groups - 1, file);
    fclose(file);
    return !strstr(groups, "/user@");
}

static bool logind_kills(void)
{
    static const char *const words[] = {"busctl",
                                        "--timeout=2",
                                        "get-property",
                                        "org.freedesktop.login1",
                                        "/org/freedesktop/login1",
                                        "org.freedesktop.login1.Manager",
                                        "KillUserProcesses",
                                        NULL};
    char said[TEXT_SIZE];
    struct spawn busctl;
    if (spawn_start_in(&busctl, -1, words[0], (char *const *)words, "")) return false;
    return spawn_wait(&busctl, said, sizeof said) == 0 && strcmp(said, "b true") == 0;
}

void logout_warn_if_fatal(void)
{
    if (!belongs_to_login() || !logind_kills()) return;
    output_message(stderr, "mycel: warning: this system kills your processes when you log out (KillUserProcesses), "
                           "and this job with them. Run `loginctl enable-linger` once, and put "
                           "`systemd-run --user --scope` before `mycel up` and before this command");
}
