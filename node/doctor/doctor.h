// Diagnosis of a home and its machine for `mycel doctor`, with or without a daemon. It gathers facts from files, /proc,
// the port and the GPU drivers (in a separate process, since drivers may hang), and adds those of the daemon if it
// answers; node/doctor/checks.h judges them. Time limits: 1 s for each, 2 s for the daemon and its neighbours, 4 s for
// a driver, plus its computing time. Blocks; the process's main thread, without other threads.
#ifndef NODE_DOCTOR_DOCTOR_H
#define NODE_DOCTOR_DOCTOR_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

// {"healthy", "daemon", "checks": [...]} for the absolute path `home`: docs/reference/json.md. `healthy`: there is no
// failure. `conf`: facts that the command line gathers, such as those of mycel.conf.
struct doctor_conf {
    const char *listen;           // NULL: not set
    const char *wrong;            // why mycel.conf can't be used; NULL: it can
    const char *compiler_remedy;  // NULL: there is a compiler for kernels
};
json_t *doctor_examine(const char *home, const struct doctor_conf *conf);
// Decides whether to wait longer for a process that opens drivers, by its CPU time. A process that hangs uses none; one
// that compiles our kernels for a new card computes, for longer than one would wait for a hanging process.
struct doctor_wait {
    uint64_t begun_ms, worked_ms, cpu_ms;
};
bool doctor_waits(struct doctor_wait *w, uint64_t now_ms, uint64_t cpu_ms);
// Prints all known troubles as the Markdown of docs/reference/troubles.md.
void doctor_markdown(FILE *file);

#endif
