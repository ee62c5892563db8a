// The launcher: a worker (node/task/workers/warm_worker.h) that runs parts of a kernel on one CPU core or one GPU. The
// kernel can overwrite all of its memory, so whoever reads its answers trusts none.
//
//   call     u32 first part | u32 count | u32 ahead | the plan's text, with its zero byte. With a count of 0 it only
//            loads the plan. The next call probably begins with the `ahead` parts behind these, so a GPU gets one time
//            slice of them before the answer ends
//   answer   a record for each part in ascending order, sent when it has run; fewer after LAUNCHER_BATCH_MS
//   record   u64 microseconds | u64 size | so many bytes, filled up to a multiple of 8: the buffer of each total and
//            `out` (hip/user/formats/buffers.h), each filled up likewise, and the arrays' changes
//            (hip/user/formats/changes.h)
//   note     empty: a GPU begins or goes on. A text: this device can't run the plan, and it exits
//
// Steps have calls of their own (step.h). A fault ends the process, with its cause on standard error. It is the fault
// of the first part without a record.
#ifndef HIP_LAUNCHER_LAUNCHER_H
#define HIP_LAUNCHER_LAUNCHER_H

#include "core/warm_frames.h"
#include "hip/facts.h"
#include "hip/user/formats/changes.h"

enum {
    LAUNCHER_RECORD_HEAD = 16,
    LAUNCHER_WHY_SIZE = 120,
    LAUNCHER_WORDS_SIZE = 256,
    LAUNCHER_REFUSAL_SIZE = LAUNCHER_WHY_SIZE + LAUNCHER_WORDS_SIZE + 4,  // for "WHY (WORDS)"
    LAUNCHER_UNUSABLE_SIZE = 288,
    LAUNCHER_BATCH_MS = 4000,
    LAUNCHER_PART_MAX = 1 << 30,  // bytes of a part's buffers, and of its changes
    LAUNCHER_PLAN_TEXT = 2 * (4 + KERNEL_LAUNCH_BYTES_MAX) + 1,
    LAUNCHER_CALL_SIZE = 12 + LAUNCHER_PLAN_TEXT,
};

// Files of the launcher's working folder: the bundle, and each input by its argument's index.
#define LAUNCHER_BUNDLE "bundle"
#define LAUNCHER_INPUT  "input-%u"

// ---- plan.c: pure ----

// A launch, cut into parts of neighbouring blocks whose sizes differ by one block at most.
struct launcher_plan {
    struct kernel_launch launch;
    uint32_t parts;
};

// Chooses the number of parts, up to `most`. False: even then a part's buffers exceed LAUNCHER_PART_MAX.
bool launcher_plan_cut(struct launcher_plan *plan, uint32_t most);
void launcher_plan_write(const struct launcher_plan *plan, char text[LAUNCHER_PLAN_TEXT]);  // as hex digits
bool launcher_plan_read(struct launcher_plan *plan, const char *text);                      // untrusted
uint32_t launcher_first_block(const struct launcher_plan *plan, uint32_t part);  // `parts` gives the grid's size
uint32_t launcher_blocks(const struct launcher_plan *plan, uint32_t part);
uint32_t launcher_part_of(const struct launcher_plan *plan, uint32_t block);
uint32_t launcher_blocks_most(const struct launcher_plan *plan);
// Bytes of an argument in a part of so many blocks; 0 for numbers, inputs and arrays.
uint64_t launcher_buffer_size(const struct launcher_plan *plan, uint32_t argument, uint32_t blocks);
uint64_t launcher_part_size(const struct launcher_plan *plan, uint32_t blocks);  // .. and of all
uint64_t launcher_changes_most(const struct kernel_launch *l);                   // bytes of a part's
bool launcher_has_out(const struct launcher_plan *plan);                         // or an array

// ---- calls.c: pure ----

struct slice launcher_call_write(const struct launcher_plan *plan, uint32_t first, uint32_t count, uint32_t ahead,
                                 uint8_t bytes[LAUNCHER_CALL_SIZE]);
uint64_t launcher_record_least(const struct launcher_plan *plan, uint32_t part);  // without changes
uint64_t launcher_record_most(const struct launcher_plan *plan, uint32_t part);   // bytes, with its head

struct launcher_record {
    uint64_t took_us;
    void *buffers[KERNEL_PARAMETERS_MAX];  // by argument, within the answer
    struct slice changes;
};
// Reads the part's record at `*at` of an untrusted answer, and moves `*at` behind it. TRUNCATED: it hasn't arrived
// whole; MALFORMED.
CORE_MUST_USE enum core_err launcher_record_read(const struct launcher_plan *plan, uint32_t part,
                                                 const struct writer *answer, size_t *at, struct launcher_record *out);

// ---- engine_gpu.c ----

// The host's memory that a GPU's launcher may need: for the driver, its compiler, the inputs and a part's buffers.
uint64_t launcher_gpu_memory(const struct launcher_plan *plan);

// ---- launcher.c ----

// Puts zeros in front of each input's file in `folder`, so that it ends with a page. Mapped, it then ends at a guard.
CORE_MUST_USE enum core_err launcher_inputs_pad(const struct kernel_launch *launch, const char *folder,
                                                const _Atomic bool *cancelled);

struct launcher_gpu {
    char name[16], pci[HIP_ID_SIZE];  // "nvidia:0", and hip_facts_id
    uint32_t targets;                 // as launcher_gpu_target
};
// Finds this machine's usable GPUs, and returns their number. Unlike gpu_list_find it opens each, which is slow.
uint32_t launcher_gpus_find(struct launcher_gpu *gpus, uint32_t most);
// The targets that a kernel needs for the GPU `name`: a mask of kernel_targets.
uint32_t launcher_gpu_target(const char *name, const struct hip_facts *facts);
// Reads the last line of a launcher's error output, which may be its driver's. `fd` may be -1.
void launcher_last_words(int fd, char text[LAUNCHER_WORDS_SIZE]);
void launcher_last_line(const char *output, char text[LAUNCHER_WORDS_SIZE]);  // the same for output in memory

// Appended to a GPU's `device`, it keeps launches so short that a screen stays smooth.
#define LAUNCHER_SHORT "-short"
// The process: runs until the pipe of calls closes, and returns its exit status. `device`: "cpu", "nvidia" or "amd";
// `pci`: a GPU's address.
int launcher_main(const char *device, const char *pci, const char *calls, const char *answers);

#endif
