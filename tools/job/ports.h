// Listeners on this machine's loopback, which lead to the ports of a job. They hand each connection of this user over
// to the job's attempt (stream.h), and keep no state of it. One thread.
//
// Invariants
//   1. A connection goes on only if the kernel says that this user holds its other end.
//   2. A port has both loopback addresses, if the machine has both, so that no other user answers for "localhost".
//   3. No listener has the number of a job's port while the job runs on this machine, whose network it then shares.
#ifndef TOOLS_JOB_PORTS_H
#define TOOLS_JOB_PORTS_H

#include <jansson.h>
#include <stdint.h>

#include "tools/cli/args.h"

enum { PORTS_MAX = ARGS_SET_MAX, PORT_FAMILIES = 2, PORT_LINE_SIZE = 300 };

struct job_port {
    uint16_t port;                 // in the job
    uint16_t wanted;               // on this machine
    uint16_t local;                // where it can be reached; 0: nowhere yet
    int listeners[PORT_FAMILIES];  // -1: none
};

// It starts zeroed.
struct job_ports {
    struct job_port of[PORTS_MAX];
    size_t count;
    int ready;  // An epoll over the listeners, which is readable while a connection waits. 0: none yet.
    bool was_local, has_refused;
    void (*say)(void *context, const char *line);  // for the user
    void *context;
};

// Adds [LOCAL:]PORT. USAGE with `error` filled.
CORE_MUST_USE enum core_err job_ports_add(struct job_ports *p, const char *text, char error[ARGS_ERROR_SIZE]);
// Opens and closes listeners for an attempt, and says each new address. False: a port has none, which it has said.
bool job_ports_place(struct job_ports *p, bool is_local);
// Warns of each port at which a server already answers. Call it before a command starts on this machine.
void job_ports_warn_of_taken(const struct job_ports *p);
bool job_ports_listen(const struct job_ports *p);  // Has it any listener?
// Takes the waiting connections. `host` may be NULL, for the job's first one.
void job_ports_accept(struct job_ports *p, const char *record, const char *host);
json_t *job_ports_json(const struct job_ports *p);  // as the field `ports` of a job's row

#endif
