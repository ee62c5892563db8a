// The tour's build: the program that ./quickstart makes on a machine without a GPU (`zig build tour`). It lacks the
// kernels for GPUs, the simulator and the benchmarks. A command that needs one of them builds the rest first.
#ifndef TOOLS_CLI_TOUR_BUILD_H
#define TOOLS_CLI_TOUR_BUILD_H

#include "tools/cli/call.h"

bool is_tour_build(void);

// Builds the whole program in this program's clone, and becomes it, with the same command line. `lacking` names the
// part that the command needs. It returns only after an error, which it has printed: the result is the exit status.
int tour_build_complete(struct call *call, const char *lacking);

#endif
