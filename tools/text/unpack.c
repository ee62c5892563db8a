#include "tools/text/unpack.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <zlib.h>
#include <zstd.h>
#include <zstd_errors.h>

#include "tools/cli/client.h"
#include "tools/text/scratch_file.h"

// A zstd file has the size of its window (`zstd --long`): all programs allow 2^27 bytes, the maximum is 2^31.
enum { INPUT = 1 << 17, WINDOW_USUAL = 27, WINDOW_MOST = 31 };
enum packing { UNPACKED, GZIP, ZSTD };

struct unpack {
    int fd;
    enum packing packing;
    bool within;  // a packed part has begun and not ended
    z_stream gzip;
    ZSTD_DStream *zstd;
    size_t at, size;  // of the input
    uint8_t input[INPUT];
};

static enum core_err fill(struct unpack *u)
{
    memmove(u->input, u->input + u->at, u->size - u->at);
    u->size -= u->at;
    u->at = 0;
    ssize_t got;
    do got = read(u->fd, u->input + u->size, INPUT - u->size);
    while (got < 0 && errno == EINTR);
    if (got < 0) return CORE_ERR_IO;
    u->size += (size_t)got;
    return CORE_ERR_OK;
}

// 2^n bytes that the machine has free.
static int window_allowed(void)
{
    unsigned long long free_kb = 0;
    char line[128];
    FILE *f = fopen("/proc/meminfo", "re");
    while (f && fgets(line, sizeof line, f) && sscanf(line, "MemAvailable: %llu kB", &free_kb) != 1) continue;
    if (f) fclose(f);
    int window = WINDOW_USUAL;
    while (window < WINDOW_MOST && free_kb >> (window + 1 - 10)) window++;
    return window;
}

enum core_err unpack_open(struct unpack **out, int fd, bool raw)
{
    struct unpack *u = *out = calloc(1, sizeof *u);
    if (!u) return CORE_ERR_NO_MEMORY;
    u->fd = fd;
    enum core_err err = CORE_ERR_OK;
    for (size_t before = SIZE_MAX; !err && u->size < 4 && u->size != before;) {  // a pipe may give a byte at a time
        before = u->size;
        err = fill(u);
    }
    if (!err && !raw && u->size >= 3 && memcmp(u->input, "\x1f\x8b\x08", 3) == 0) {
        u->packing = GZIP;
        if (inflateInit2(&u->gzip, 15 + 16) != Z_OK) err = CORE_ERR_NO_MEMORY;
    } else if (!err && !raw && u->size >= 4 && memcmp(u->input, "\x28\xb5\x2f\xfd", 4) == 0) {
        u->packing = ZSTD;
        u->zstd = ZSTD_createDStream();
        if (!u->zstd || ZSTD_isError(ZSTD_DCtx_setParameter(u->zstd, ZSTD_d_windowLogMax, window_allowed())))
            err = CORE_ERR_NO_MEMORY;
    }
    if (!err) return err;
    const int number = errno;
    unpack_close(u);
    errno = number;
    *out = NULL;
    return err;
}

void unpack_close(struct unpack *u)
{
    if (!u) return;
    if (u->packing == GZIP) inflateEnd(&u->gzip);
    ZSTD_freeDStream(u->zstd);
    free(u);
}

static enum core_err step_gzip(struct unpack *u, uint8_t *out, size_t size, size_t *got)
{
    u->gzip.next_in = u->input + u->at;
    u->gzip.avail_in = (uInt)(u->size - u->at);
    u->gzip.next_out = out;
    u->gzip.avail_out = (uInt)size;
    const int result = inflate(&u->gzip, Z_NO_FLUSH);
    u->at = u->size - u->gzip.avail_in;
    *got = size - u->gzip.avail_out;
    u->within = result != Z_STREAM_END;
    if (result == Z_STREAM_END && inflateReset(&u->gzip) != Z_OK) return CORE_ERR_MALFORMED;
    return result == Z_OK || result == Z_STREAM_END || result == Z_BUF_ERROR ? CORE_ERR_OK
           : result == Z_MEM_ERROR                                           ? CORE_ERR_NO_MEMORY
                                                                             : CORE_ERR_MALFORMED;
}

static enum core_err step_zstd(struct unpack *u, uint8_t *out, size_t size, size_t *got)
{
    ZSTD_inBuffer in = {u->input, u->size, u->at};
    ZSTD_outBuffer to = {out, size, 0};
    const size_t result = ZSTD_decompressStream(u->zstd, &to, &in);
    u->at = in.pos;
    *got = to.pos;
    u->within = result != 0;
    switch (ZSTD_getErrorCode(result)) {
    case ZSTD_error_no_error: return CORE_ERR_OK;
    case ZSTD_error_frameParameter_windowTooLarge:
    case ZSTD_error_memory_allocation: return CORE_ERR_NO_MEMORY;
    default: return CORE_ERR_MALFORMED;
    }
}

enum core_err unpack_read(struct unpack *u, uint8_t *out, size_t size, size_t *got)
{
    *got = 0;
    if (size > INT32_MAX) size = INT32_MAX;
    for (;;) {
        const size_t before = u->size - u->at;
        if (before == 0) {
            enum core_err err = fill(u);
            if (err) return err;
            // There may be more output after the last input byte was read.
            if (u->size == 0 && !u->within) return CORE_ERR_OK;
        }
        const bool ended = u->size == 0;
        if (u->packing == UNPACKED) {
            *got = u->size - u->at < size ? u->size - u->at : size;
            memcpy(out, u->input + u->at, *got);
            u->at += *got;
            return CORE_ERR_OK;
        }
        enum core_err err = (u->packing == GZIP ? step_gzip : step_zstd)(u, out, size, got);
        if (err || *got > 0) return err;
        if (ended) return u->within ? CORE_ERR_TRUNCATED : CORE_ERR_OK;
    }
}

int unpack_whole(struct unpack *u, struct slice head, uint64_t most, enum core_err *err)
{
    uint8_t block[1 << 16];
    uint64_t size = head.size;
    const int fd = scratch_file_open();
    *err = fd < 0 ? core_error_from_errno(errno) : CORE_ERR_OK;
    while (!*err && head.size > 0) {
        const ssize_t done = write(fd, head.data, head.size);
        if (done < 0 && errno != EINTR) *err = core_error_from_errno(errno);
        if (done > 0) head = (struct slice){head.data + done, head.size - (size_t)done};
        if (*err || head.size > 0 || !u) continue;
        if (client_interrupted()) *err = CORE_ERR_INTERRUPTED;
        head.data = block;
        if (!*err) *err = unpack_read(u, block, sizeof block, &head.size);
        size += head.size;
        if (!*err && size > most) *err = CORE_ERR_TOO_LARGE;
    }
    if (!*err && lseek(fd, 0, SEEK_SET) < 0) *err = CORE_ERR_IO;
    if (!*err || fd < 0) return fd;
    close(fd);
    return -1;
}

const char *unpack_why(enum core_err err, int number)
{
    return err == CORE_ERR_TRUNCATED   ? "the compressed file is truncated; fetch it again"
           : err == CORE_ERR_MALFORMED ? "the compressed file is corrupt; fetch it again"
           : err == CORE_ERR_NO_MEMORY ? "decompressing it takes more memory than this machine has free, up to 2 "
                                         "GB after 'zstd --long=31'; free some "
                                         "memory, or decompress it on another machine"
           : err == CORE_ERR_NO_SPACE  ? "no space left for its text in $TMPDIR, /var/tmp or /tmp"
           : err == CORE_ERR_IO        ? strerror(number)
                                       : core_error_text(err);
}
