// Input files of a task, each an object of the store: those sent to every part, and one file for each part. The list
// itself is an object named by the task's description. Pure; any thread.
//
//   u8 1 | u32 count, files sent along | u32 count, a file for each part, or none | perhaps a table (part_table.h)
//   file: u8 1 for a program, 2 for a folder (pack.h; sent along only) | u64 size | hash object | slice name
//   a part's file that stays in a lent folder: u8 3 | u64 size | u64 s, u32 ns of its last change | slice path, which
//   is absolute or begins at the working folder
#ifndef NODE_TASK_INPUTS_H
#define NODE_TASK_INPUTS_H

#include <stdbool.h>

#include "core/bytes.h"
#include "core/error.h"
#include "core/hash.h"
#include "node/task/part_table.h"

enum {
    INPUT_NAME_MAX = 1024,
    INPUTS_SENT_MAX = 64,
    INPUT_TIME_SIZE = 8 + 4,
    INPUTS_LIMIT = 256 << 20,  // bytes of a list
};

struct task_input {
    char *name;  // path in the program's folder; for a file sent to every part, without a folder
    struct core_hash object;
    uint64_t size;
    bool program, folder;
    bool in_place;      // it stays in a lent folder, and has no object, but ..
    int64_t changed_s;  // .. the time of its last change
    uint32_t changed_ns;
    bool stored;  // only where the task is made: the store has it under another name
};

struct task_inputs {
    struct task_input *sent, *parts;
    uint32_t sent_count, part_count;
    struct part_table table;
};

void task_inputs_free(struct task_inputs *inputs);
// NO_MEMORY.
CORE_MUST_USE enum core_err task_inputs_add(struct task_inputs *inputs, bool sent, const struct task_input *input);
// The caller frees `bytes`.
CORE_MUST_USE enum core_err task_inputs_write(const struct task_inputs *inputs, uint8_t **bytes, size_t *size);
// For untrusted bytes; free it also after an error. MALFORMED, UNKNOWN_VERSION, NO_MEMORY.
CORE_MUST_USE enum core_err task_inputs_read(struct slice bytes, struct task_inputs *inputs);

// How `mycel task run` sends files, one after the other: u8 type (0: there are no more) | u64 size | u32 size of the
// name, the name, the bytes; of an object that the mesh's store has (TASK_STREAM_STORED), its hash alone.
enum {
    TASK_STREAM_SENT = 1,
    TASK_STREAM_PART = 2,
    TASK_STREAM_PROGRAM = 4,
    TASK_STREAM_FOLDER = 8,
    TASK_STREAM_IN_PLACE = 32,  // in place of its bytes, its time as in the list
    TASK_STREAM_STORED = 16,
    TASK_STREAM_TABLE = 64,  // the part table, without a name
    TASK_STREAM_HEAD = 13
};

// Name of a part: its input's name, or its number with at least `digits`. `out` has room for INPUT_NAME_MAX + 1 bytes.
const char *task_part_name(const struct task_inputs *inputs, uint64_t first, uint32_t digits, uint32_t part, char *out);

#endif
