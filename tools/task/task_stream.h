// The stream of files that `task run` writes to its peer (node/task/inputs.h). `buffer` has TASK_STREAM_COPY bytes.
#ifndef TOOLS_TASK_TASK_STREAM_H
#define TOOLS_TASK_TASK_STREAM_H

#include <stdbool.h>
#include <stdint.h>

enum { TASK_STREAM_COPY = 1 << 20 };

bool task_stream_head(int to, uint8_t what, uint64_t size, const char *name);
// False also if the file changes meanwhile.
bool task_stream_file(int to, uint8_t what, const char *path, const char *name, uint8_t *buffer);
// `fd`: of task_folder_pack.
bool task_stream_packed(int to, int fd, const char *name, uint8_t *buffer);

#endif
