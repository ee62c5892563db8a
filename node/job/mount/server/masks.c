// Masked files: the server takes credentials out of their bytes while a lender reads them (client/git_credentials.h).
// A mask keeps the size, so entries and offsets are those of the file on the disk.
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "client/git_credentials.h"
#include "node/job/mount/server/state.h"

enum {
    CONFIG_BYTES_MAX = 16 << 20,
    URL_BYTES_MAX = 64 << 10,  // A log is masked with so many bytes on either side of the range.
};

// The range is read again with its surroundings, since the file may have changed.
static int mask_range(struct folder_server *s, struct folder_request *r, int fd, enum folder_mask mask)
{
    const uint64_t offset = r->message->offset;
    uint64_t begin = 0, end = folder_size_of(fd);
    if (mask == MASK_CONFIG && end > CONFIG_BYTES_MAX) return EFBIG;
    if (mask == MASK_URLS) {
        begin = offset - MIN(offset, URL_BYTES_MAX);
        end = offset + r->reply.data.size + URL_BYTES_MAX;
    }
    char *text = folder_allocate(end - begin + 1);
    const ssize_t size = pread(fd, text, end - begin, (off_t)begin);
    const int error = size < 0 ? errno : 0;
    if (!error) {
        const size_t skipped = MIN(offset - begin, (size_t)size);
        (mask == MASK_CONFIG ? mycel_git_mask_config : mycel_git_mask_urls)(text, (size_t)size);
        r->reply.data.size = MIN(r->reply.data.size, (size_t)size - skipped);
        memcpy(s->data, text + skipped, r->reply.data.size);
    }
    free(text);
    return error;
}

int folder_mask_reply(struct folder_server *s, struct folder_request *r, int fd)
{
    const enum folder_mask mask = r->handle ? r->handle->mask : folder_access_mask(s, r->host, &r->spot);
    int error = folder_access_has_lapsed(s, r, fd) ? EACCES : 0;
    if (!error && r->reply.data.size && (mask == MASK_CONFIG || mask == MASK_URLS)) error = mask_range(s, r, fd, mask);
    if (error || mask == MASK_ALL) r->reply.data.size = 0;
    return error;
}

// A host that could cut or overwrite a part of a URL would get the rest without its mask.
bool folder_mask_forbids(enum folder_mask mask, int fd, const struct folder_message *m)
{
    if (mask == MASK_NONE) return false;
    if (m->type == FOLDER_WRITE) return !(m->flags & WRITE_APPEND) && m->offset < folder_size_of(fd);
    return m->flags & SET_SIZE && m->size && m->size < folder_size_of(fd);
}
