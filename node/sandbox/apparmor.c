#include "node/sandbox/apparmor.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core/system_root.h"

bool apparmor_restricts(void)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/proc/sys/kernel/apparmor_restrict_unprivileged_userns", system_root());
    FILE *file = fopen(path, "re");
    const bool restricts = file && fgetc(file) == '1';
    if (file) fclose(file);
    return restricts;
}

// bubblewrap gets its namespaces, but no capabilities in them. So it fails at the first step that needs one.
bool apparmor_explains(const char *failure)
{
    static const char *const steps[] = {"loopback: Failed RTM_NEW", "setting up uid map", "reating new namespace",
                                        "Failed to make / slave"};
    bool is_first_step = false;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) is_first_step |= strstr(failure, steps[i]) != NULL;
    return is_first_step && apparmor_restricts();
}
