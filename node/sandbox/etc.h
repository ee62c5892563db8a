// A sandbox's /etc: the machine's files that installed programs need, and made-up ones in place of those that would
// tell its users and hosts. Any thread.
#ifndef NODE_SANDBOX_ETC_H
#define NODE_SANDBOX_ETC_H

#include <glob.h>
#include <stdbool.h>
#include <stddef.h>

#define ETC_USER "mycel"  // the name of a program's user and group, and usually of its host

enum { ETC_FILES_MAX = 6 };

struct etc_files {
    size_t count;
    int fds[ETC_FILES_MAX];  // files in memory, positioned at their start
    const char *paths[ETC_FILES_MAX];
};

// Finds the machine's files and folders to show; none of them is private. The caller calls globfree.
void etc_find_shown(glob_t *found);
// With `network`, programs also get the machine's names of hosts, and with `gpus` its settings of NCCL and RCCL. Close
// them also after a failure.
bool etc_files_make(struct etc_files *files, const char *host_name, bool network, bool gpus);
void etc_files_close(struct etc_files *files);
// True for a setting of NCCL that names the machine's network interfaces or addresses, which a sandbox lacks. `text`
// begins with its name.
bool etc_names_interface(const char *text);

#endif
