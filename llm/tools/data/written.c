#include "llm/tools/data/written.h"
#include "tools/text/scratch_file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum core_err written_open(struct written *w, bool plain, int onto)
{
    const off_t held = onto < 0 ? 0 : lseek(onto, 0, SEEK_END);
    w->fd = onto < 0 ? scratch_file_open() : onto;
    w->plain = plain;
    w->size = w->used = w->piece = 0;
    w->page = w->further = 0;
    w->open = false;
    w->last = '\n';
    w->err = CORE_ERR_OK;
    if (w->fd < 0 || held < 0) return core_error_from_errno(errno);
    w->size = (uint64_t)held;
    if (plain) return CORE_ERR_OK;
    documents_begin(w->buffer);
    w->size += w->used = DOCUMENTS_MAGIC;
    return CORE_ERR_OK;
}

static void fail(struct written *w, enum core_err err)
{
    w->number = errno;
    w->err = err;
}

static void put_out(struct written *w, const uint8_t *data, size_t size)
{
    while (size > 0 && !w->err) {
        ssize_t done = write(w->fd, data, size);
        if (done < 0 && errno == EINTR) continue;
        if (done < 0) {
            fail(w, core_error_from_errno(errno));
            return;
        }
        data += done;
        size -= (size_t)done;
    }
}

static void flush(struct written *w)
{
    put_out(w, w->buffer, w->used);
    w->used = 0;
}

static void put(struct written *w, const void *data, size_t size)
{
    w->size += size;
    if (size > WRITTEN_BUFFER - w->used) flush(w);
    if (size > WRITTEN_BUFFER) {
        put_out(w, data, size);
        return;
    }
    if (size > 0) memcpy(w->buffer + w->used, data, size);
    w->used += size;
}

static void head(struct written *w, enum document_kind kind, size_t size)
{
    uint8_t bytes[DOCUMENT_HEAD];
    documents_head(bytes, kind, (uint32_t)size);
    w->piece = 0;
    put(w, bytes, sizeof bytes);
}

void written_text(struct written *w, struct slice text)
{
    if (text.size == 0) return;
    w->open = true;
    if (w->plain) {
        put(w, text.data, text.size);
        w->last = text.data[text.size - 1];
        return;
    }
    for (size_t at = 0; at < text.size;) {
        const size_t step = text.size - at < DOCUMENT_PIECE_MAX ? text.size - at : DOCUMENT_PIECE_MAX;
        head(w, DOCUMENT_TEXT, step);
        put(w, text.data + at, step);
        at += step;
    }
}

void written_more(struct written *w, struct slice text)
{
    const uint64_t size = w->size - w->piece - DOCUMENT_HEAD + text.size;
    if (text.size == 0) return;
    if (!w->piece || size > DOCUMENT_PIECE_MAX) {
        const uint64_t begin = w->size;
        written_text(w, text);
        if (!w->plain && text.size <= DOCUMENT_PIECE_MAX) w->piece = begin;
        return;
    }
    uint8_t bytes[DOCUMENT_HEAD];
    documents_head(bytes, DOCUMENT_TEXT, (uint32_t)size);
    put(w, text.data, text.size);
    flush(w);
    if (!w->err && pwrite(w->fd, bytes, sizeof bytes, (off_t)w->piece) != sizeof bytes) fail(w, CORE_ERR_IO);
}

static void put_number(struct written *w, uint32_t value)
{
    uint8_t bytes[4];
    struct writer number = writer_over(bytes, sizeof bytes);
    write_u32(&number, value);
    put(w, bytes, sizeof bytes);
}

static void put_end(struct written *w)
{
    const uint32_t further = w->piece ? w->further : 0, size = (uint32_t)(w->size - w->piece - DOCUMENT_HEAD);
    head(w, DOCUMENT_END, w->page ? sizeof(uint32_t) * (1 + further) : 0);
    if (!w->page) return;
    put_number(w, w->page);
    for (uint32_t i = 0; i < further; i++) put_number(w, size > w->starts[i] ? size - w->starts[i] : 0);
}

void written_message(struct written *w, struct slice role, struct slice text)
{
    if (w->plain) {  // what is said, a line each
        written_text(w, text);
        if (w->last != '\n') written_text(w, (struct slice){(const uint8_t *)"\n", 1});
        return;
    }
    w->open = true;
    head(w, DOCUMENT_MESSAGE, sizeof(uint32_t) + role.size + text.size);
    put_number(w, (uint32_t)role.size);
    put(w, role.data, role.size);
    put(w, text.data, text.size);
}

void written_end(struct written *w, bool line)
{
    if (!w->open) return;
    if (!w->plain)
        put_end(w);
    else if (line && w->last != '\n')
        written_text(w, (struct slice){(const uint8_t *)"\n", 1});
    w->open = false;
}

struct written_mark written_here(struct written *w)
{
    return (struct written_mark){w->size, w->last};
}

void written_back(struct written *w, struct written_mark mark)
{
    flush(w);
    if (!w->err && (ftruncate(w->fd, (off_t)mark.size) || lseek(w->fd, 0, SEEK_END) < 0)) fail(w, CORE_ERR_IO);
    w->size = mark.size;
    w->piece = 0;
    w->last = mark.last;
    w->open = false;
}

int written_take(struct written *w)
{
    flush(w);
    if (!w->err && lseek(w->fd, 0, SEEK_SET) < 0) fail(w, CORE_ERR_IO);
    if (w->err) return -1;
    const int fd = w->fd;
    w->fd = -1;
    return fd;
}

void written_close(struct written *w)
{
    if (w->fd >= 0) close(w->fd);
    w->fd = -1;
}
