// The ancestry of a process, from /proc. It tells mycel's use of a GPU from other programs'. Any program can take
// mycel's name, so no permission may depend on it. It may block; any thread.
#ifndef NODE_COMPUTE_PROCESS_ANCESTRY_H
#define NODE_COMPUTE_PROCESS_ANCESTRY_H

#include <stdbool.h>
#include <stdint.h>

// True for this process, for any user's `mycel`, and for their descendants. False if /proc hides the process.
bool process_descends_from_mycel(uint32_t pid);

#endif
