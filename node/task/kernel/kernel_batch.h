// A batch of a kernel's parts on one slot (runs/task/pace.c). To this peer it is one `struct task_part`, whose number
// is the first part's.
//
//   RUNNING   a launcher loads the plan, and then runs the parts: two calls. It ends early at a fault or a time limit.
//             Then the part's thread makes a value of each record
//   KEEPING   the slot is free; the parts are reported once the mesh keeps their objects
//
// The launcher's answers are hostile bytes: each record has the size that the plan gives it, and comes within a time
// limit. Whatever else happens ends the launcher, and counts as a fault of the first part without a record.
#ifndef NODE_TASK_KERNEL_KERNEL_BATCH_H
#define NODE_TASK_KERNEL_KERNEL_BATCH_H

#include "hip/launcher/launcher.h"
#include "node/task/tasks.h"

struct kernel_part {
    struct slice value;  // malloc'd
    struct core_hash hash;
    uint64_t took_us;
    struct core_hash out;  // the object with its elements ..
    uint64_t out_size;     // .. or 0
};

struct kernel_batch {
    uint32_t slot, device;                // kernel_slots.h
    uint32_t count, ran;                  // parts ordered, and answered. If `end.code` isn't 0, the next one has failed
    uint32_t ahead;                       // parts behind them, with which the slot's next batch probably begins
    uint32_t kept;                        // parts whose objects the mesh keeps
    char refusal[LAUNCHER_REFUSAL_SIZE];  // why the device takes no more of the task, or ""
    // ---- while it runs ----
    bool is_loaded;
    struct writer answer;
    uint32_t recorded;                // whole records in the answer ..
    size_t read;                      // .. and their bytes
    uint64_t due_ms;                  // of the next one
    char words[LAUNCHER_WORDS_SIZE];  // about the fault
    struct kernel_part parts[];
};

struct kernel_batch *kernel_batch_open(const struct task *t, const struct task_work *work);  // NULL: no memory
void kernel_batch_close(struct kernel_batch *b);                                             // NULL is fine
// The functions of struct part_kind. Errors of the store.
void kernel_batch_begin(struct task_part *p);
CORE_MUST_USE enum core_err kernel_batch_make(struct task_part *p);
// Loop: it has run, or was cancelled. May free the part.
void kernel_batch_ran(struct task_part *p, bool cancelled);
bool kernel_batch_tick(struct task_part *p);  // as part_tick

#endif
