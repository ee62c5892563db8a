// Reads a text or the bytes of a file with the reader of --data, for tests of its forms.
#ifndef TESTS_UNIT_LLM_TOOLS_READ_AS_H
#define TESTS_UNIT_LLM_TOOLS_READ_AS_H

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "unit_test.h"
#include "llm/model/text/documents.h"
#include "llm/tools/data/source.h"

enum { ROOM = 1 << 18 };

static char read_as[ROOM];  // "user: Open?|assistant: Until six.|" and a line's end behind each document

static inline void tell(struct slice file)
{
    struct reader r;
    struct document_piece p;
    size_t size = 0;
    read_as[0] = 0;
    assert_int_equal(documents_open(&r, file), CORE_ERR_OK);
    while (documents_next(&r, &p)) {
        const int text = (int)p.text.size;
        if (p.kind == DOCUMENT_MESSAGE)
            size += (size_t)snprintf(read_as + size, ROOM - size, "%.*s: %.*s|", (int)p.role.size,
                                     (const char *)p.role.data, text, (const char *)p.text.data);
        else
            size += (size_t)snprintf(read_as + size, ROOM - size, "%.*s", p.kind == DOCUMENT_END ? 1 : text,
                                     p.kind == DOCUMENT_END ? "\n" : (const char *)p.text.data);
    }
    assert_false(r.failed);
}

// Reads `bytes` as a file that is called so, into `read_as`.
static inline enum core_err read_bytes_as(const char *name, struct slice bytes, const char *speaker,
                                          const struct source_options *options, struct source_summary *summary,
                                          char *why)
{
    static struct written out;
    static struct talks talks;
    static uint8_t made[ROOM];
    char path[] = "/tmp/mycel-forms-XXXXXX";
    const int fd = mkstemp(path);
    assert_true(fd >= 0);
    unlink(path);
    assert_int_equal(write(fd, bytes.data, bytes.size), bytes.size);
    lseek(fd, 0, SEEK_SET);
    assert_int_equal(written_open(&out, false, -1), CORE_ERR_OK);
    talks_open(&talks, &out, speaker);
    *summary = (struct source_summary){0};
    const enum core_err err = source_read(fd, name, options, &talks, summary, why);
    talks_close(&talks);
    close(fd);
    const int file = written_take(&out);
    const ssize_t size = read(file, made, sizeof made);
    assert_true(size >= 0);
    close(file);
    if (!err) tell((struct slice){made, (size_t)size});
    return err;
}

static inline struct slice slice_of(const char *text)
{
    return (struct slice){(const uint8_t *)text, strlen(text)};
}

#endif
