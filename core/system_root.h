// The root of this machine's /dev, /proc and /sys. Tests imitate another machine in the folder that MYCEL_SYSTEM names.
#ifndef CORE_SYSTEM_ROOT_H
#define CORE_SYSTEM_ROOT_H

#include <stdlib.h>

// It goes in front of an absolute path, so it is empty for the real machine.
static inline const char *system_root(void)
{
    const char *root = getenv("MYCEL_SYSTEM");
    return root ? root : "";
}

#endif
