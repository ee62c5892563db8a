// Command that starts a launcher in a sandbox, and the files that it needs there: this program and the GPU's driver as
// this process has loaded them. A sandbox can't reach most folders, and an upgrade replaces the program. So each file
// that a sandbox doesn't show is copied once into a cache, and each task gets hard links, which it sees read-only.
//
//   CACHE/DEVICE-INODE-TIME   a copy
//   SENT/program              the program as `launcher`, and its libraries
//   SENT/nvidia, SENT/amd     a driver and its libraries
//
// Libraries that a sandbox shows are symbolic links there. Any thread; blocks.
#ifndef NODE_TASK_KERNEL_KERNEL_COMMAND_H
#define NODE_TASK_KERNEL_KERNEL_COMMAND_H

#include <limits.h>
#include <stdatomic.h>

#include "hip/launcher/launcher.h"

#define KERNEL_COMMAND_FOLDER  "program"
#define KERNEL_COMMAND_PROGRAM "launcher"

enum { KERNEL_COMMAND_VARIABLES = 32, KERNEL_COMMAND_FOLDERS = 2 };

struct kernel_command {
    // ---- given ----
    const char *cache, *sent;                    // folders of one file system; the former is made if it is missing
    const char *device, *pci, *calls, *answers;  // as for launcher_main
    const char *holder_memory;      // bytes, for a holder of arrays (hip/arrays/holder/holder.h); NULL: a launcher
    const char *opened_library;     // a pattern for one that the program opens at run time; may be NULL
    const char *setting;            // NAME=VALUE for the launcher; may be NULL or empty
    const char *const *arguments;   // at most 8, in place of a launcher's; end with NULL. May be NULL
    const _Atomic bool *cancelled;  // may be NULL
    // ---- made ----
    const char *words[KERNEL_COMMAND_VARIABLES + 16];  // for a working folder that has SENT's entries; end with NULL
    const char *folders[KERNEL_COMMAND_FOLDERS];       // of SENT, which the launcher needs
    size_t folder_count;
    char search_path[64], driver[PATH_MAX + 32];
};

// Errors of the file system; INTERRUPTED.
CORE_MUST_USE enum core_err kernel_command_make(struct kernel_command *c);
// True for the names in SENT that are the launcher's: a task that sends such a file must be refused.
bool kernel_command_reserves(const char *name);

#endif
