// The process of one probe, from its start to its report. Internals of gpu_check.c. Any thread; blocks.
#ifndef NODE_TASK_GPUS_PROBE_PROCESS_H
#define NODE_TASK_GPUS_PROBE_PROCESS_H

#include "node/task/gpus/gpu_check.h"

struct probe_process {
    // ---- given ----
    const char *const *words;  // this program's arguments; end with NULL
    const char *const *names;  // of the GPUs that it gets, ..
    size_t gpu_count;          // .. 0: it sees all, as this process does
    const char *pci;           // their addresses, which commas separate
    const _Atomic bool *cancelled;
    // ---- found ----
    struct gpu_probe_report report;   // A probe that hangs or crashes gets a verdict, too.
    char obstacle[SANDBOX_WHY_SIZE];  // the reason why it wasn't run, or was cancelled; else ""
};

void probe_run_in_sandbox(struct probe_process *p, const struct gpu_check *c);
void probe_run_as_owner(struct probe_process *p);

#endif
