#include "tools/job/system.h"

#include <signal.h>
#include <sys/wait.h>

#include "node/clock.h"
#include "tools/job/process.h"

const struct job_system job_real_system = {.clock_ms = node_clock_ms,
                                           .wall_ms = node_wall_ms,
                                           .connect = control_connect,
                                           .next_signal = job_process_next_signal,
                                           .start_python = job_python_start,
                                           .kill = kill,
                                           .waitpid = waitpid};
