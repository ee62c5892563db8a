// Parts of a task, as the flags of `task run` give them: files, numbers, texts or rows of a table. Several sources give
// every combination, the last one changing fastest, as in GNU parallel. Without a source there is one part. One thread.
#ifndef TOOLS_TASK_TASK_PARTS_H
#define TOOLS_TASK_TASK_PARTS_H

#include "node/task/inputs.h"
#include "tools/task/task_list.h"

struct task_parts {
    uint64_t count;
    // Files: each part's path, and its name in the program's folder; else NULL. For files below the current folder, the
    // name is the relative path, else the part that distinguishes it from the others.
    char **paths, **names;
    // A range of numbers, and nothing else; `digits`: minimum number of digits, with leading zeros.
    bool numbered;
    uint64_t first;
    uint32_t digits;
    bool single;              // no source was given; it is numbered
    struct part_table table;  // for all but a range, and files alone
};

// Returns the exit status, after printing an error. Free the parts also then.
int task_parts_find(struct call *call, struct task_parts *parts);
void task_parts_free(struct task_parts *parts);

// Gets a part's values; they may point into `number`.
void task_parts_row(const struct task_parts *parts, uint64_t part, char number[TEXT_SIZE], struct part_row *row);
const char *task_parts_name(const struct task_parts *parts, uint64_t part, char out[INPUT_NAME_MAX + 1]);
// Drops the parts for which `dropped` is true; one at least must stay. The others keep their numbers for {#}.
void task_parts_drop(struct task_parts *parts, const bool *dropped);

#endif
