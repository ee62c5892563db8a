// A user's kernel as a reduced task: its program's words, and its parts' values. Pure; any thread.
//
//   program   mycel:kernel NAME cpu|gpu|both PLAN    (hip/launcher/launcher.h); +PLAN in the form of 1.2
//   files     the bundle and the inputs, sent along
//   value     the part's totals (hip/user/formats/results.h). If the kernel has an `out` or an array, a further field
//             names an object of the store by its key: u8 0 | u32 part | hash
//   object    the part's elements of each `out` | with arrays: their changes (hip/user/formats/changes.h) | u8 0
//
// So the total lists every object, and two replicas agree only if their `out` does.
#ifndef NODE_TASK_KERNEL_KERNEL_TASK_H
#define NODE_TASK_KERNEL_KERNEL_TASK_H

#include "hip/launcher/launcher.h"

struct kernel_task {
    char name[KERNEL_NAME_SIZE];
    bool on_cpus, on_gpus;
    struct launcher_plan plan;
};

enum {
    KERNEL_TASK_WORDS = 4,
    KERNEL_TASK_PLAN_TEXT = 1 + LAUNCHER_PLAN_TEXT,
    KERNEL_TASK_PARTS = 100000,  // of all replicas
};

// The words point into `k` and `plan`.
void kernel_task_words(const struct kernel_task *k, char plan[KERNEL_TASK_PLAN_TEXT],
                       const char *words[KERNEL_TASK_WORDS]);
// For an untrusted program, whose last byte is zero.
bool kernel_task_read(struct kernel_task *k, struct slice program);

// Writes a part's value from untrusted buffers, to memory that the caller frees. `out`: its object, or NULL. NO_MEMORY.
CORE_MUST_USE enum core_err kernel_value_write(const struct launcher_plan *plan, void *const *buffers, uint32_t part,
                                               const struct core_hash *out, struct slice *value);
// Splits an untrusted total into the totals alone, which the caller frees, and the parts' objects. `objects` (by part,
// zeroed) may be NULL. MALFORMED, NO_MEMORY.
CORE_MUST_USE enum core_err kernel_total_split(const struct launcher_plan *plan, struct slice total,
                                               struct slice *totals, struct core_hash *objects);

#endif
