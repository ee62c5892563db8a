// A launcher's steps (step.h), inside this folder: the memory that it keeps between calls, and the two engines that run
// a call's shards. One thread.
#ifndef HIP_LAUNCHER_STEP_ENGINE_H
#define HIP_LAUNCHER_STEP_ENGINE_H

#include "hip/launcher/engine.h"
#include "hip/launcher/step.h"
#include "hip/user/cpu_image.h"

// A shard, a shared array or a bundle of the peer, mapped read-only. A shard lies between guards that cover the rest of
// its array.
struct step_memory {
    uint64_t serial, size;
    const uint8_t *data;
    void *room;
    size_t room_size;
    void *on_gpu;   // its copy, or NULL
    uint64_t used;  // the last round of launches that needed it there
    // ---- of a bundle ----
    struct kernel_cpu cpu;  // without `memory`: not loaded
    void *module, *function;
    struct launcher_window window;
    uint32_t probes;  // shards that a GPU's launcher has tried on the CPU
};

struct step_shard {
    uint32_t number;
    struct step_memory *rows[KERNEL_PARAMETERS_MAX];  // by argument, as are the files of `out`
    int outs[KERNEL_PARAMETERS_MAX], changes;
};

struct step_call {
    struct launcher *l;  // with the bundle
    struct launcher_step step;
    struct step_memory *bundle, *wholes[KERNEL_PARAMETERS_MAX];
    struct step_shard shards[LAUNCHER_STEP_SHARDS];
    uint32_t count;
    // ---- for the engine ----
    void *buffers[KERNEL_PARAMETERS_MAX];  // each total, neutral at first, and each inout and input that isn't ROWS
    uint32_t ran;
    uint64_t took_us, uploaded;
};

enum step_end { STEP_RAN, STEP_REFUSED, STEP_FAULTED };  // the latter two with the launcher's `why`

// ---- step_call.c ----
// Answers a call. `calls`: the path of its pipe.
enum step_end launcher_step_serve(struct launcher *l, struct slice call, const char *device, const char *pci,
                                  const char *calls);
// Finds memory with a copy on the GPU that this round doesn't need; NULL: there is none.
struct step_memory *step_memory_spare(uint64_t round);
bool step_out_save(struct step_call *c, const struct step_shard *shard, uint32_t argument, void *elements);
bool step_changes_save(struct step_call *c, const struct step_shard *shard);  // the launcher's, if there are arrays

// ---- step_cpu.c ----
enum step_end step_cpu_run(struct step_call *c);
// Runs the shard's first and last block between guards, and drops their results. A fault ends the process.
void step_cpu_probe(struct step_call *c, const struct step_shard *shard);

// ---- step_gpu.c ----
enum step_end step_gpu_run(struct step_call *c, const char *device, const char *pci);
void step_gpu_forget(struct step_memory *m);

#endif
