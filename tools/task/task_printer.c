#include "tools/task/task_printer.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "core/utf8.h"
#include "node/task/inputs.h"
#include "tools/cli/client.h"

enum { COPY = 1 << 16, STREAMS = 2, END = 8192 };

struct printed_part {
    bool ended;
    uint64_t size[STREAMS], hash[STREAMS];  // of what was printed live; the result may be of another try
};

struct sink {
    FILE *file;
    bool is_terminal, in_line;
    char name[INPUT_NAME_MAX + 1];
};

// FNV-1a, with a start of 0.
static uint64_t hash_more(uint64_t hash, const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) hash = (hash ^ (bytes[i] + 1u)) * UINT64_C(0x100000001b3);
    return hash;
}

static struct printed_part *printed_of(struct task_printer *p, uint64_t part)
{
    if (!p->printed) p->printed = calloc(p->parts + 1, sizeof *p->printed);
    check(p->printed);
    return &p->printed[MIN(part, p->parts)];
}

static void begin_text(struct task_printer *p, uint64_t part, const char *name, int stream, struct sink *s)
{
    s->file = stream ? stderr : stdout;
    s->is_terminal = isatty(fileno(s->file));
    s->in_line = false;
    snprintf(s->name, sizeof s->name, "%s", name);
    output_line(s->name);
    if (p->headings && !p->tags && p->last != part + 1) output_note(p->out, "== %s", s->name);
    p->last = part + 1;
}

// The text that a terminal would show of a line with carriage returns.
static struct slice last_state(struct slice line)
{
    while (line.size && line.data[line.size - 1] == '\r') line.size--;
    const uint8_t *last = memrchr(line.data, '\r', line.size);
    return last ? (struct slice){last + 1, (size_t)(line.data + line.size - last - 1)} : line;
}

static void write_text(const struct task_printer *p, struct sink *s, struct slice text)
{
    if (!p->tags && !s->is_terminal) {
        fwrite(text.data, 1, text.size, s->file);
        return;
    }
    while (text.size) {
        const uint8_t *end = memchr(text.data, '\n', text.size);
        const struct slice line = {text.data, end ? (size_t)(end - text.data) : text.size};
        const struct slice shown = s->is_terminal ? last_state(line) : line;
        if (p->tags && !s->in_line) fprintf(s->file, "%s\t", s->name);
        output_written(s->file, (const char *)shown.data, shown.size);
        if (end) fputc('\n', s->file);
        s->in_line = !end;
        text = (struct slice){text.data + line.size + !!end, text.size - line.size - !!end};
    }
}

// A reader that closes its pipe, as `head` does, wants no more.
static void end_text(struct task_printer *p, struct sink *s)
{
    struct stat st;
    if (s->in_line) fputc('\n', s->file);
    fflush(s->file);
    p->failed |= ferror(stdout) && fstat(STDOUT_FILENO, &st) == 0 && !S_ISFIFO(st.st_mode) && !S_ISSOCK(st.st_mode);
}

static void start_anew(struct task_printer *p, struct printed_part *printed, const char *name)
{
    char shown[INPUT_NAME_MAX + 1];
    snprintf(shown, sizeof shown, "%s", name);
    output_line(shown);
    output_note(p->out, "%s: the output of another try follows", shown);
    *printed = (struct printed_part){0};
}

void task_printer_live(struct task_printer *p, const json_t *output, const char *name)
{
    const uint64_t part = (uint64_t)field_number(output, "part", 0), at = (uint64_t)field_number(output, "at", 0);
    const int stream = strcmp(field_text(output, "stream", ""), "err") == 0;
    const char *digits = field_text(output, "hex", "");
    struct printed_part *printed = printed_of(p, part);
    struct sink sink;
    if (!printed->ended && at == 0 && printed->size[stream]) start_anew(p, printed, name);
    if (p->ends || printed->ended || at != printed->size[stream]) return;
    const size_t size = strlen(digits) / 2;
    uint8_t *bytes = malloc(size + 1);
    check(bytes);
    if (hex_decode(bytes, size, digits)) {
        begin_text(p, part, name, stream, &sink);
        write_text(p, &sink, (struct slice){bytes, size});
        end_text(p, &sink);
        printed->size[stream] += size;
        printed->hash[stream] = hash_more(printed->hash[stream], bytes, size);
    }
    free(bytes);
}

static bool begins_with(struct task_text text, uint64_t size, uint64_t hash, uint8_t *buffer)
{
    uint64_t found = 0;
    for (uint64_t at = 0; at < size; at += COPY) {
        const size_t count = (size_t)MIN(size - at, COPY);
        if (size > text.size || file_read_at(text.fd, buffer, count, text.at + at)) return false;
        found = hash_more(found, buffer, count);
    }
    return found == hash;
}

static void write_file(struct task_printer *p, struct sink *s, struct task_text text, uint64_t at, uint8_t *buffer)
{
    while (at < text.size && !ferror(s->file)) {
        struct slice piece = {buffer, (size_t)MIN(text.size - at, COPY)};
        if (file_read_at(text.fd, buffer, piece.size, text.at + at)) {
            p->failed = true;
            return;
        }
        if (at + piece.size < text.size) piece.size = utf8_whole(piece);
        write_text(p, s, piece);
        at += piece.size;
    }
}

static json_t *end_json(struct task_text text)
{
    char end[END + 1] = "";
    const size_t size = (size_t)MIN(text.size, END);
    if (size && file_read_at(text.fd, (uint8_t *)end, size, text.at + text.size - size)) return json_null();
    for (size_t i = 0; i < size; i++)
        if (!end[i]) end[i] = ' ';
    return output_text(end);
}

void task_printer_result(struct task_printer *p, uint64_t part, const char *name, const struct task_text texts[2])
{
    uint8_t buffer[COPY];
    struct printed_part *printed = printed_of(p, part);
    struct sink sink;
    if (p->ends) {
        output_json(json_pack("{s:I, s:o, s:o, s:o}", "part", (json_int_t)part, "name", output_text(name), "out",
                              end_json(texts[0]), "err", end_json(texts[1])));
        return;
    }
    for (int i = 0; i < STREAMS; i++)
        if (!begins_with(texts[i], printed->size[i], printed->hash[i], buffer)) start_anew(p, printed, name);
    for (int i = 0; i < STREAMS; i++) {
        if (texts[i].size <= printed->size[i]) continue;
        begin_text(p, part, name, i, &sink);
        write_file(p, &sink, texts[i], printed->size[i], buffer);
        end_text(p, &sink);
    }
    printed->ended = true;
}

void task_printer_close(struct task_printer *p)
{
    free(p->printed);
    p->printed = NULL;
}
