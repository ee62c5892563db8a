// The launcher's engine, inside this folder: it runs the parts of a call on one core or one GPU. A task's call
// (launcher.c) and a step's (step_call.c) differ only in the origin of their memory, and in `deliver`: a task is a step
// with an even cut whose inputs are all WHOLE, and a shard is a part. One thread.
#ifndef HIP_LAUNCHER_ENGINE_H
#define HIP_LAUNCHER_ENGINE_H

#include "hip/launcher/gpu_session.h"
#include "hip/launcher/step.h"
#include "hip/user/cpu/cpu_image.h"

enum { LAUNCHER_CALL_PARTS = 1024 };

// A bundle, an input or a shard, mapped read-only between guards. Those of a shard cover the rest of its array.
struct launcher_memory {
    uint64_t serial, size;
    const uint8_t *data;
    void *room;
    size_t room_size;
    // ---- its copy on the GPU (gpu_copies.h) ----
    struct gpu_slab *slab;  // NULL: there is none
    uint8_t *on_gpu;
    // ---- of a bundle ----
    struct kernel_cpu cpu;  // without `memory`: not loaded
    struct launcher_image gpu;
    uint32_t probes;  // shards that a GPU's launcher has tried on the CPU
};

struct launcher_part {
    uint32_t number;
    // By argument: each ROWS input; and on a GPU each `out` of a step, which `deliver` fills.
    struct launcher_memory *memories[KERNEL_PARAMETERS_MAX];
    int outs[KERNEL_PARAMETERS_MAX], changes;  // files of a step
};

struct launcher {
    const char *device, *pci, *calls;
    int answers;
    char why[LAUNCHER_WHY_SIZE];
    struct gpu_session gpu;
    struct writer changes;  // of the running part's arrays
    // ---- of a call ----
    struct launcher_step step;
    struct kernel_bundle bundle;
    struct launcher_memory *code, *wholes[KERNEL_PARAMETERS_MAX];  // the bundle's; by argument
    // By argument: each input and inout that isn't ROWS, and each total that goes on over all parts.
    void *buffers[KERNEL_PARAMETERS_MAX];
    bool parts_have_totals;  // each its own, which `deliver` gets
    struct launcher_part parts[2 * LAUNCHER_CALL_PARTS];
    uint32_t count, ran;
    uint32_t ahead;     // of a task: so many parts follow `count` in `parts`, with which the next call probably begins
    uint64_t limit_us;  // after which no more parts begin, counted from when the kernel is loaded
    uint64_t took_us, uploaded;
    // Takes a part's buffers, by argument, and `changes`. False, with `why`.
    bool (*deliver)(struct launcher *l, const struct launcher_part *part, uint64_t took_us, void *const *buffers);
};

enum launcher_end { LAUNCHER_RAN, LAUNCHER_REFUSED, LAUNCHER_FAULTED };  // the latter two with `why`

// ---- launcher.c ----
// Runs the first parts of the call, and sets `ran`. Without parts it only loads the image and the inputs.
enum launcher_end launcher_run(struct launcher *l);
__attribute__((format(printf, 2, 3))) bool launcher_fail(struct launcher *l, const char *format, ...);  // returns false
#define LAUNCHER_CHANGED_TOO_MUCH "a part's blocks changed more than 1 GiB of the arrays"
void launcher_answer_alive(const struct launcher *l);
// Maps all of a file between guards that cover `before` and `after` further bytes. False, with errno.
bool launcher_memory_map(struct launcher_memory *m, int fd, uint64_t before, uint64_t after);

// ---- step_call.c ----
enum launcher_end launcher_step_serve(struct launcher *l, struct slice call);
// Finds the memory with the highest serial for which `wanted` holds; or NULL.
struct launcher_memory *launcher_step_memory_find(bool (*wanted)(const struct launcher_memory *m));

// ---- engine_cpu.c ----
enum launcher_end launcher_cpu_run(struct launcher *l);
// Runs the part's first and last block between guards, and drops their results. A fault ends the process.
void launcher_cpu_probe(struct launcher *l, const struct launcher_part *part);

// ---- engine_gpu.c ----
enum launcher_end launcher_gpu_run(struct launcher *l);

#endif
