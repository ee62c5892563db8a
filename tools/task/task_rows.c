#include "tools/task/task_rows.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "tools/application.h"

int task_rows_read(struct call *call, const struct task_parts *parts, struct task_rows *rows)
{
    const struct args *args = &call->args;
    const bool scores =
        args->rest_count >= 2 && strcmp(args->rest[0], "mycel") == 0 && strcmp(args->rest[1], "score") == 0;
    const struct application *application = application_get();
    if (!scores || !parts->paths || !application->read_test_rows) return 0;
    *rows = (struct task_rows){.ends = malloc(parts->count * sizeof *rows->ends), .file = -1};
    check(rows->ends);
    for (size_t i = 0; i < parts->count; i++) {
        const int status = application->read_test_rows(call, parts->paths[i], parts->names[i], &rows->file);
        if (status) return status;
        rows->ends[i] = (uint64_t)lseek(rows->file, 0, SEEK_END);
    }
    return 0;
}

void task_rows_free(struct task_rows *rows)
{
    if (rows->ends && rows->file >= 0) close(rows->file);
    free(rows->ends);
    *rows = (struct task_rows){0};
}

uint64_t task_rows_size(const struct task_rows *rows, size_t part)
{
    return rows->ends[part] - (part ? rows->ends[part - 1] : 0);
}

bool task_rows_send(const struct task_rows *rows, size_t part, int to, uint8_t *buffer, size_t room)
{
    for (uint64_t left = task_rows_size(rows, part); left > 0;) {
        const size_t size = left < room ? (size_t)left : room;
        if (file_read_at(rows->file, buffer, size, rows->ends[part] - left) ||
            file_write(to, (struct slice){buffer, size}))
            return false;
        left -= size;
    }
    return true;
}
