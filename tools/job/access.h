// The supervisor's part of the access to its job (docs/shells.md): the listeners of --port, and the client of the
// session in which the command of --tty or `job shell` runs. That client is a child, in the user's process group, and
// lives for one attempt. One thread.
#ifndef TOOLS_JOB_ACCESS_H
#define TOOLS_JOB_ACCESS_H

#include <sys/types.h>

#include "core/bytes.h"
#include "tools/job/ports.h"

// It starts zeroed, but for the ports' `say` and `context`.
struct job_access {
    struct job_ports ports;
    bool has_session, has_terminal;
    pid_t client;  // 0: none
};

// Reads the flags of `job run` or `job shell`, and adds Python's to `flags`. Without a command, `args` gets the user's
// shell as one. USAGE with `args->error` filled.
CORE_MUST_USE enum core_err job_access_read_flags(struct job_access *a, struct args *args, json_t *flags);
// An attempt listens for streams, and is about to start its command on a host, which may be this machine.
void job_access_begin(struct job_access *a, const char *record, bool is_local);
// The attempt's Python has ended. It waits for the client. Returns the errno with which output was lost, or 0.
int job_access_end(struct job_access *a);

#endif
