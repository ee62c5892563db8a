// Engines of the launcher, inside this folder: the code that runs parts on one kind of device. An engine lives as long
// as its process, so nothing closes it. One thread.
#ifndef HIP_LAUNCHER_ENGINE_H
#define HIP_LAUNCHER_ENGINE_H

#include "hip/launcher/launcher.h"

struct driver;

struct launcher {
    struct launcher_plan plan;
    struct kernel_bundle bundle;
    const void *inputs[KERNEL_PARAMETERS_MAX];  // by argument, between guard pages
    struct writer changes;                      // of the running part's arrays
    int answers;
    char why[LAUNCHER_WHY_SIZE];
    // Makes the buffers for `plan`, in place of the former plan's. False, with `why`.
    bool (*bind)(struct launcher *l);
    // Runs and answers parts from `part` on, at least one and at most `most`; returns their number. 0: a fault, with
    // `why`.
    uint32_t (*run)(struct launcher *l, uint32_t part, uint32_t most);
    void *engine;
};

// Each loads the bundle's image, and sets `bind`, `run` and `engine`. False, with `why`.
bool launcher_cpu_open(struct launcher *l);
bool launcher_gpu_open(struct launcher *l, enum kernel_vendor vendor, const char *pci, bool short_launches);
// The two halves of the latter, for steps, which load many bundles. The second returns the kernel's function. NULL,
// with `why`.
const struct driver *launcher_gpu_attach(struct launcher *l, enum kernel_vendor vendor, const char *pci);
void *launcher_gpu_load(struct launcher *l, enum kernel_vendor vendor, void **module);

__attribute__((format(printf, 2, 3))) bool launcher_fail(struct launcher *l, const char *format, ...);  // returns false
uint64_t launcher_now_us(void);
void launcher_answer_alive(const struct launcher *l);
bool launcher_changes_map(struct launcher *l, const struct kernel_launch *launch);  // false, with `why`
#define LAUNCHER_CHANGED_TOO_MUCH "a part's blocks changed more than 1 GiB of the arrays"
// Sends `changes`, too, and empties them. False: they have overflowed, with `why`.
bool launcher_answer_part(struct launcher *l, uint32_t part, uint64_t took_us, void *const *buffers);

// Size of a GPU's launches. It grows from one block to about 100 ms of work, so that the owner's programs get the GPU
// between two launches. Starts zeroed; pure.
struct launcher_window {
    uint32_t blocks;  // 0: one
    uint64_t shortest_us;
    bool short_launches;  // 15 ms instead, for a GPU that may drive a screen
};
void launcher_window_update(struct launcher_window *w, uint32_t blocks, uint64_t took_us);

#endif
