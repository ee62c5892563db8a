// A launch as a step (docs/python.md): its grid is cut into shards, and an input may be split, so that each shard of
// the grid has only its own rows. One launcher serves all steps of a connection on its core or GPU, and keeps their
// inputs.
//
//   arguments  u8 flags | slice launch (hip/user/formats/launch.h) | u32 shards |
//              u32 blocks of a shard, 0 for an even cut | u32 seconds |
//              for each number: slice text with its zero byte, empty for the launch's own |
//              for each input and inout: u8 source | INLINE: slice bytes; ROWS: u64 bytes of a row;
//              PATCHED: slice patch (gossip/reduce/patch.h), for an inout that is otherwise WHOLE
//              | with OWN_ROWS: slice source | u64 rows
//   inputs     the bundle, and then each input that isn't INLINE.  outputs: each `out`, and with arrays
//              their changes (hip/user/formats/changes.h) | u8 0
//
//   call       u32 LAUNCHER_STEP_CALL | u32 descriptors | u32 count, and so many u64 serials to forget | u32 shards |
//              if there are shards: u32 bytes of the arguments | a memory for the bundle and each WHOLE input |
//              for each shard: u32 number, a memory for each ROWS input, an output for each `out`, and a descriptor for
//              the changes | the arguments
//   output     u8 the launcher keeps it | if so, a memory; else a descriptor. A GPU keeps its copy for later steps
//   memory     u64 serial | u8 its descriptor comes along, since the launcher doesn't have it
//   answer     empty without shards; else u32 shards that ran, the first ones | u64 microseconds | u64 bytes uploaded |
//              the aggregate of their totals (hip/user/formats/results.h)
//
// Over offers (OWN_ROWS) each holder has a grid of its own, in one shard. The leader sends the launch of a single row,
// and the holder writes its number of rows into its copy of the arguments. A number whose text is "rows" gets it, too.
//
// Notes and faults are those of launcher.h. A GPU's launcher also sends an empty note when it begins to run shards.
#ifndef HIP_LAUNCHER_STEP_H
#define HIP_LAUNCHER_STEP_H

#include "hip/launcher/launcher.h"

enum launcher_step_flag { LAUNCHER_ON_CPUS = 1, LAUNCHER_ON_GPUS = 2, LAUNCHER_RAW_TOTAL = 4, LAUNCHER_OWN_ROWS = 8 };
enum launcher_source { LAUNCHER_INLINE, LAUNCHER_WHOLE, LAUNCHER_ROWS, LAUNCHER_PATCHED };

enum {
    LAUNCHER_STEP_SHARDS = 256,  // of a call
    LAUNCHER_STEP_FILES = 128,
    LAUNCHER_STEP_MS = 200,  // after which a call begins no more shards, so that idle launchers can take them
    LAUNCHER_STEP_HEAD = 20,
    // A WHOLE input may have zeros in front, so that it ends with a page of any size.
    LAUNCHER_PADDED = 64 << 10,
};
#define LAUNCHER_STEP_CALL UINT32_MAX  // no first part

// ---- step_order.c: pure ----

struct launcher_step {
    struct kernel_launch launch;
    uint32_t flags, shards, shard_blocks, seconds;
    uint32_t split;  // a bit for each argument that is ROWS
    uint32_t input_count, output_count;
    struct slice source;  // with OWN_ROWS, for the owner's log
    struct launcher_input {
        enum launcher_source source;  // PATCHED is read as WHOLE with a `patch`
        struct slice patch;           // within the arguments; not checked yet
        uint32_t index;               // among the step's inputs
        struct slice bytes;           // INLINE: within the arguments; zeros follow up to the argument's size
        uint64_t row_bytes;
    } inputs[KERNEL_PARAMETERS_MAX];  // by argument
};

// Can a step run the launch? An `out` in a grid with rows that isn't cut needs a task.
bool launcher_step_takes(const struct kernel_launch *l);
// Reads the flags and the launch of untrusted arguments.
void launcher_step_read_head(struct reader *r, uint32_t *flags, struct kernel_launch *l);
// Reads untrusted arguments, and binds their numbers. MALFORMED; USAGE: a number doesn't fit its parameter.
CORE_MUST_USE enum core_err launcher_step_read(struct launcher_step *s, struct slice arguments);
void launcher_step_set_rows(uint8_t *arguments, size_t size, uint64_t rows);  // they have been read, and have OWN_ROWS
uint32_t launcher_step_first_block(const struct launcher_step *s, uint32_t shard);  // `shards` gives the grid's size
uint32_t launcher_step_blocks(const struct launcher_step *s, uint32_t shard);
uint32_t launcher_step_blocks_most(const struct launcher_step *s);
// Bytes of a ROWS input or of an `out` that lie before the shard; `shards` gives all.
uint64_t launcher_step_offset(const struct launcher_step *s, uint32_t argument, uint32_t shard);
uint64_t launcher_step_bytes(const struct launcher_step *s, uint32_t argument, uint32_t shard);

#endif
