// --resume: finds the parts that earlier tasks of the same command have done, by their records (task_record.h).
// One thread.
//
// Two commands are the same if they have the same folder, words, -o and --workdir; limits may differ. A part is done if
// its last result succeeded, the files that it brought are still there, and its table's header, its input file and the
// files that its placeholders name are unchanged. With a writable folder inputs may change, since the parts may change
// them. If a sent, stored or named file of all parts has changed since a part was done, the command is refused, unless
// it has --allow-changed.
#ifndef TOOLS_TASK_TASK_RESUME_H
#define TOOLS_TASK_TASK_RESUME_H

#include "tools/task/task_command.h"
#include "tools/task/task_take.h"

void task_resume_command_key(const struct call *call, const struct task_command *command, char key[TASK_KEY_SIZE]);
// Ends the hash, and appends its key. A list may have the same text several times, so the object `seen` counts them.
void task_resume_add_key(json_t *keys, json_t *seen, struct hash_state *state);
// A key for each part, which is the same for the same part of a later command.
json_t *task_resume_keys(const struct call *call, const struct task_command *command, const struct task_parts *parts);
// Fetches what the command's earlier tasks still have, after waiting for those that run. Then drops the parts that are
// done from `parts` and `keys`; if all are, `keys` becomes empty. Returns the exit status, after printing an error.
int task_resume(const struct task_take *take, const struct named_files *files, struct task_parts *parts, json_t *keys);

#endif
