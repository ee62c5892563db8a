#include "tools/job/job_output.h"

#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>

#include "tools/cli/output.h"

enum {
    READ_BYTES = 1 << 16,
    LINE_BYTES = 1 << 16,  // A longer line of a sweep's job is broken.
    DRAIN_READS = 256,     // A rank's daemon may keep a stream open, and go on writing.
};

// Only the last state of a progress bar is kept.
static void drop_overwritten(struct text_buffer *line)
{
    const uint8_t *last = line->size > 2 ? memrchr(line->data, '\r', line->size - 2) : NULL;
    if (!last) return;
    line->size -= (size_t)(last + 1 - line->data);
    memmove(line->data, last + 1, line->size);
}

static void end_line(struct supervised_job *j, enum console_side side)
{
    struct text_buffer *line = &j->lines[side];
    char prefix[TEXT_SIZE];
    if (!line->size) return;
    if (line->data[line->size - 1] != '\n') text_buffer_add(line, text_slice("\n"));
    snprintf(prefix, sizeof prefix, "[%u] ", j->number);
    text_buffer_insert(line, 0, text_slice(prefix));
    submission_write(j->submission, side, text_buffer_from(line, 0));
    line->size = 0;
}

static void take_output(struct supervised_job *j, enum console_side side, struct slice data)
{
    if (!j->number) {
        submission_write(j->submission, side, data);
        return;
    }
    recorder_add_output(j->record, data);
    while (data.size) {
        const uint8_t *newline = memchr(data.data, '\n', data.size);
        const size_t size = newline ? (size_t)(newline + 1 - data.data) : data.size;
        text_buffer_add(&j->lines[side], (struct slice){data.data, size});
        drop_overwritten(&j->lines[side]);
        if (newline || j->lines[side].size > LINE_BYTES) end_line(j, side);
        data = text_from(data, size);
    }
}

// If the user's pipe has no reader, as behind `head`, the ranks' pipe breaks, too.
bool job_output_copy(struct supervised_job *j, enum console_side side)
{
    struct console_stream *s = &j->streams[side];
    uint8_t bytes[READ_BYTES];
    const ssize_t size = s->from < 0 ? 0 : read(s->from, bytes, sizeof bytes);
    if (size <= 0) return false;
    take_output(j, side, (struct slice){bytes, (size_t)size});
    if (!j->submission->console.outlets[side].is_broken) return true;
    close(s->from);
    s->from = -1;
    return false;
}

void job_drain(struct supervised_job *j)
{
    for (int side = 0; side < CONSOLE_SIDES; side++)
        for (int reads = 0; reads < DRAIN_READS && job_output_copy(j, side); reads++) continue;
}

void job_output_flush(struct supervised_job *j)
{
    job_drain(j);
    for (int side = 0; side < CONSOLE_SIDES; side++) end_line(j, side);
}

void job_say(struct supervised_job *j, const char *format, ...)
{
    char *text, *line;
    va_list list;
    va_start(list, format);
    const int size = vasprintf(&text, format, list);
    va_end(list);
    if (size < 0) return;
    output_safe(text);
    job_output_flush(j);
    if (asprintf(&line, "mycel: %s\n", text) >= 0) {
        take_output(j, CONSOLE_ERR, text_slice(line));
        free(line);
    }
    free(text);
}
