// Test rows of the parts of `mycel score`. The command reads tables and documents, as for `train --test`, so peers get
// only conversations (llm/model/text/documents.h). One thread.
#ifndef TOOLS_TASK_TASK_ROWS_H
#define TOOLS_TASK_TASK_ROWS_H

#include "tools/task/task_parts.h"

struct task_rows {
    uint64_t *ends;  // of each part in the file; NULL: the task runs another program, whose files are sent as they are
    int file;        // unnamed
};

// Returns the exit status, after printing an error. Free the rows also then.
int task_rows_read(struct call *call, const struct task_parts *parts, struct task_rows *rows);
void task_rows_free(struct task_rows *rows);  // accepts zeroed ones

uint64_t task_rows_size(const struct task_rows *rows, size_t part);
// Writes a part's bytes through a buffer of `room` bytes. False with errno.
bool task_rows_send(const struct task_rows *rows, size_t part, int to, uint8_t *buffer, size_t room);

#endif
