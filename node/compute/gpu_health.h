// The health of this host's GPUs for new processes: jobs, scripts, tasks and kernels' launchers. Only a new process can
// tell it, so node/task/gpus/ starts the probes (hip/gpu/gpu_probe.h). A failure of this process's own work is a loss
// of its lane instead (devices.h). In sets of GPUs, bit 0 is device 1. devices_health.c has the code. Loop's thread.
//
//   usable --a probe fails, or NVML reports a loss: gpu_health_withdraw--> withdrawn, with a fault
//   withdrawn --a later probe passes: gpu_health_restore--> usable
//   missing --a probe opens it: devices_adopt_missing--> usable
//
// A missing GPU couldn't be opened at the peer's start. It has the fault UNOPENED, and no facts yet.
// A usable GPU is probed before each job and script, before its first part, and when it is suspect: its readings end,
// a part fails on it, or its driver's library is replaced. The others are probed again and again.
//
// Invariants
//   1. No new process gets a GPU whose fault bars it (gpu_health_bars).
//   2. Only the fault LOST ends running work. A process that has started its driver survives the other faults.
//   3. A GPU stays withdrawn while NVML reports it as lost.
#ifndef NODE_COMPUTE_GPU_HEALTH_H
#define NODE_COMPUTE_GPU_HEALTH_H

#include <stdbool.h>

#include "hip/facts.h"
#include "hip/gpu/gpu_fault.h"

struct device;
struct devices;

// The times at which something is probed again: after 2 s, then twice as long each time, up to 30 s.
struct gpu_retry {
    uint32_t count;
    uint64_t due_ms;
};
void gpu_retry_defer(struct gpu_retry *r, uint64_t now_ms);

struct gpu_health {
    enum gpu_fault fault;
    char why[HIP_WHY_SIZE];  // the fault in the driver's words
    struct gpu_retry retry;
    bool is_missing;
    bool is_suspect;  // A probe is due at once.
    bool is_probed;   // One runs in the background.
    bool has_passed;  // a probe in a sandbox, since it was last suspect or withdrawn
    bool nvml_says_lost;
    uint32_t alarms;  // of its sampler, at the last look
};

// The kinds of new processes. A fault that bars one kind bars the later ones, too.
enum gpu_user {
    GPU_USER_OWNER,   // the owner's jobs, which have no sandbox, and launchers, which bring the driver along
    GPU_USER_PART,    // a task's
    GPU_USER_MEMBER,  // members' jobs, and scripts
};

bool gpu_health_bars(const struct device *d, enum gpu_user user);
uint64_t gpu_health_barred(const struct devices *all, enum gpu_user user);  // the set of those, also foreign ones
// Does its fault count among this peer's problems? Not that of a GPU that it leaves to others, or of hidden nodes.
bool gpu_health_is_problem(const struct device *d);
// The text of a withdrawn GPU after its host's name: "has withdrawn its GPU nvidia:0: it doesn't answer its driver".
void gpu_health_explain(const char *name, enum gpu_fault fault, char *why, size_t why_size);

void gpu_health_withdraw(struct device *d, enum gpu_fault fault, const char *why);
void gpu_health_restore(struct device *d);
void gpu_health_suspect(struct device *d);
// Looks at the readings and at the drivers' files. Call it once a second.
void gpu_health_tick(struct devices *all);

#endif
