// A kernel's launcher (hip/launcher/launcher.h) as a worker's process, for tasks and steps. Loop's thread.
#ifndef NODE_TASK_KERNEL_KERNEL_LAUNCHER_H
#define NODE_TASK_KERNEL_KERNEL_LAUNCHER_H

#include "hip/launcher/launcher.h"
#include "node/task/workers/warm_worker.h"

enum {
    KERNEL_LOAD_S = 120,       // a driver compiles PTX first
    KERNEL_LAUNCH_MS = 10000,  // limit of one launch on a GPU
};
#define KERNEL_GARBLED "the launcher's answer is invalid: the kernel has overwritten its memory"

// Runs a launcher as a worker's process (struct warm_user). UNSUPPORTED: its files can't be made, as `end->why` says.
enum core_err kernel_launcher_run(struct warm_channel *c, const struct program_order *order, struct sandbox_end *end);
// Call it when a worker is about to start as a launcher.
void kernel_launcher_announce(const struct warm_channel *c);
// Why a launcher that has ended can't load a kernel. `refusal` has its note, or is empty.
void kernel_launcher_explain(const struct warm_channel *c, char refusal[LAUNCHER_REFUSAL_SIZE]);

#endif
