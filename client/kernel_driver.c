#include "client/kernel_driver.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/explain.h"
#include "client/mycel.h"

// /var/tmp is on a disk, but a sandbox lacks it.
const char *kernel_driver_folder(void)
{
    const char *named = getenv("TMPDIR");
    if (named && *named == '/') return named;
    return access("/var/tmp", W_OK) ? "/tmp" : "/var/tmp";
}

int kernel_driver_explain_absence(const char *program, int error)
{
    return explain(MYCEL_NOT_FOUND, "cannot start %s, which compiles kernels: %s; name the program in MYCEL_PROGRAM",
                   program, strerror(error));
}
