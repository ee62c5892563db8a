// Control groups (cgroup v2): the kernel limits all processes of a program together, in their number and their memory,
// which includes unnamed files. They are available if this process was started with a delegated group: systemd does
// that with Delegate=, for a service of the machine or of a user. Otherwise usage.h watches the programs from outside.
//
//   OWN          the group that this process was started in. A group with processes can't divide its resources, so ..
//   OWN/mycel    .. this process moves here with all its threads, before the first program
//   OWN/part-N   a program, while it runs
//
// Any thread.
#ifndef NODE_SANDBOX_GROUPS_H
#define NODE_SANDBOX_GROUPS_H

#include <stdbool.h>
#include <stdint.h>

#include "core/error.h"

enum { GROUPS_WHY_SIZE = 96, GROUPS_PATH = 4200 };

// Can control groups hold programs here? If not, `why` has the reason. Decided once, by the first call.
bool groups_hold(char why[GROUPS_WHY_SIZE]);

struct group {
    char path[GROUPS_PATH];  // empty: no group
    int enter;               // a process that writes "0" here enters the group
};

// REFUSED, NO_MEMORY ..: the program can't be held, and mustn't run.
CORE_MUST_USE enum core_err group_begin(struct group *g, uint64_t memory_bytes, uint32_t processes);
// Ends the remaining processes of the group and removes it. True: the kernel killed a process for its memory.
bool group_end(struct group *g);

#endif
