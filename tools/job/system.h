// The system around a supervisor: its clocks, its peer, its signals and its Pythons. A simulation puts another one in
// its place, and so runs the real supervisor in simulated time (tests/unit/tools/job_lab.c). One thread.
#ifndef TOOLS_JOB_SYSTEM_H
#define TOOLS_JOB_SYSTEM_H

#include <stdint.h>

#include "client/control.h"
#include "tools/job/python.h"

struct job_system {
    uint64_t (*clock_ms)(void);  // as in node/clock.h
    uint64_t (*wall_ms)(void);
    enum core_err (*connect)(struct control_client *peer, const char *home);  // as control_connect
    int (*next_signal)(void);                                                 // as job_process_next_signal
    // As job_python_start.
    pid_t (*start_python)(const struct job_interpreter *interpreter, const char *const *words, int out, int err,
                          int *line);
    int (*kill)(pid_t python, int number);
    pid_t (*waitpid)(pid_t python, int *ending, int options);
};

extern const struct job_system job_real_system;

#endif
