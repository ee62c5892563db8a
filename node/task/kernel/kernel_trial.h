// Trial of a user's kernel for `mycel hw --test`: it is compiled, and a launcher runs it on each GPU in the sandbox, as
// for another member. Where the machine has no sandbox, the launcher runs without one, as for `kernel run --here`.
#ifndef NODE_TASK_KERNEL_KERNEL_TRIAL_H
#define NODE_TASK_KERNEL_KERNEL_TRIAL_H

#include <jansson.h>

// `report` is that of node_hw_test. Each GPU that has passed gets "kernel" in its "test" (docs/reference/json.md), and
// fails if the kernel does. The work is done by a child process, so call it before this process opens a driver or a
// thread.
void kernel_trial_add(json_t *report);

#endif
