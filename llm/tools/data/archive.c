#include "llm/tools/data/archive.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <zip.h>

#include "tools/cli/client.h"

enum {
    BLOCK = 1 << 16,
    ENTRIES_MAX = 1 << 17,
    DIRECTORY_MOST = 1 << 25,  // bytes
    // Of the archive's end: its record and the comment behind it, the longer record of large archives, and what stands
    // before the short one to say where that is.
    END = 22,
    COMMENT = 1 << 16,
    LARGE_END = 56,
    LARGE_PLACE = 20
};

static uint64_t second(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec;
}

static enum core_err fail(struct archive *a, enum core_err err, const char *why)
{
    snprintf(a->why, sizeof a->why, "%s", why);
    return err;
}

static enum core_err too_large(struct archive *a)
{
    snprintf(a->why, sizeof a->why, "it unpacks to more than %d MB; save its texts as plain text or .csv",
             ARCHIVE_UNPACKED_MAX >> 20);
    return CORE_ERR_TOO_LARGE;
}

static uint64_t number_at(const uint8_t *bytes, size_t size)
{
    struct reader r = reader_over(bytes, size);
    return size == 4 ? read_u32(&r) : read_u64(&r);
}

// Size of the archive's directory, all of which libzip reads into memory; the largest one that its end may mean.
static uint64_t directory_size(int fd)
{
    uint8_t tail[END + COMMENT], large[LARGE_END];
    const off_t size = lseek(fd, 0, SEEK_END), from = size > (off_t)sizeof tail ? size - (off_t)sizeof tail : 0;
    const ssize_t got = pread(fd, tail, sizeof tail, from);
    uint64_t most = 0;
    for (ssize_t at = 0; at + END <= got; at++) {
        if (memcmp(tail + at, "PK\5\6", 4) != 0) continue;
        uint64_t told = number_at(tail + at + 12, 4);
        const uint8_t *place = at >= LARGE_PLACE ? tail + at - LARGE_PLACE : NULL;
        if (place && memcmp(place, "PK\6\7", 4) == 0 &&
            pread(fd, large, sizeof large, (off_t)number_at(place + 8, 8)) == LARGE_END)
            told = number_at(large + 40, 8);
        if (told > most) most = told;
    }
    return most;
}

struct archive_entry {
    const char *name;
    zip_uint64_t index;
};

static int next_letter(const char **name)
{
    int c = (uint8_t) * (*name)++;
    if (c == '%' && isxdigit((uint8_t)(*name)[0]) && isxdigit((uint8_t)(*name)[1])) {
        c = (int)strtol((const char[]){(*name)[0], (*name)[1], 0}, NULL, 16);
        *name += 2;
    }
    return c == '\\' ? '/' : c >= 'A' && c <= 'Z' ? c | 0x20 : c;
}

static int by_name(const void *a, const void *b)
{
    const char *x = ((const struct archive_entry *)a)->name, *y = ((const struct archive_entry *)b)->name;
    x += strspn(x, "/\\");
    y += strspn(y, "/\\");
    for (;;) {
        const int one = next_letter(&x), other = next_letter(&y);
        if (one != other || one == 0) return one - other;
    }
}

static enum core_err list_entries(struct archive *a)
{
    const zip_uint64_t count = (zip_uint64_t)zip_get_num_entries(a->zip, 0);
    a->entries = calloc(count + 1, sizeof *a->entries);
    if (!a->entries) return CORE_ERR_NO_MEMORY;
    for (zip_uint64_t i = 0; i < count; i++) {
        const char *name = zip_get_name(a->zip, i, ZIP_FL_ENC_RAW);
        if (name) a->entries[a->entry_count++] = (struct archive_entry){name, i};
    }
    qsort(a->entries, a->entry_count, sizeof *a->entries, by_name);
    return CORE_ERR_OK;
}

// -1: there is none.
static zip_int64_t locate(const struct archive *a, const char *name)
{
    const zip_int64_t exact = zip_name_locate(a->zip, name, ZIP_FL_ENC_RAW);
    const struct archive_entry key = {name, 0};
    const struct archive_entry *found = bsearch(&key, a->entries, a->entry_count, sizeof key, by_name);
    return exact < 0 && found ? (zip_int64_t)found->index : exact;
}

enum core_err archive_open(struct archive *a, int fd)
{
    int number = 0;
    *a = (struct archive){.left = ARCHIVE_UNPACKED_MAX, .until = second() + ARCHIVE_SECONDS};
    if (directory_size(fd) > DIRECTORY_MOST) {
        close(fd);
        return fail(a, CORE_ERR_TOO_LARGE, "it has more parts than an office document");
    }
    lseek(fd, 0, SEEK_SET);
    a->zip = zip_fdopen(fd, 0, &number);
    if (!a->zip) close(fd);
    if (!a->zip && number == ZIP_ER_MEMORY) return fail(a, CORE_ERR_NO_MEMORY, "");
    if (!a->zip) return fail(a, CORE_ERR_MALFORMED, "it is damaged or truncated; fetch or save it again");
    if (zip_get_num_entries(a->zip, 0) > ENTRIES_MAX)
        return fail(a, CORE_ERR_TOO_LARGE, "it has more parts than an office document");
    return list_entries(a);
}

void archive_close(struct archive *a)
{
    if (a->zip) zip_discard(a->zip);
    free(a->entries);
    a->zip = NULL;
    a->entries = NULL;
}

bool archive_holds(const struct archive *a, const char *name)
{
    return locate(a, name) >= 0;
}

enum core_err archive_spend(struct archive *a, uint64_t size)
{
    if (size > a->left) return too_large(a);
    a->left -= size;
    return CORE_ERR_OK;
}

// `size`: what the archive says of it.
static enum core_err read_entry(struct archive *a, zip_file_t *entry, uint64_t size, archive_take take, void *context)
{
    uint8_t block[BLOCK];
    for (;;) {
        const zip_int64_t got = zip_fread(entry, block, sizeof block);
        if (got == 0) return CORE_ERR_OK;
        if (got < 0 || (uint64_t)got > size)
            return fail(a, CORE_ERR_MALFORMED, "it is damaged; fetch or save it again");
        if (client_interrupted()) return CORE_ERR_INTERRUPTED;
        if (second() >= a->until)
            return fail(a, CORE_ERR_TIMED_OUT, "reading it takes over a minute; save its texts as plain text or .csv");
        size -= (uint64_t)got;
        enum core_err err = archive_spend(a, (uint64_t)got);
        if (!err) err = take(context, (struct slice){block, (size_t)got});
        if (err) return err;
    }
}

enum core_err archive_read(struct archive *a, const char *name, archive_take take, void *context)
{
    zip_stat_t stat;
    const zip_int64_t at = locate(a, name);
    if (at < 0) return CORE_ERR_NOT_FOUND;
    uint64_t size = UINT64_MAX;
    if (zip_stat_index(a->zip, (zip_uint64_t)at, 0, &stat) == 0) {
        if (stat.valid & ZIP_STAT_SIZE) size = stat.size;
        if ((stat.valid & ZIP_STAT_SIZE) && stat.size > a->left) return too_large(a);
        if ((stat.valid & ZIP_STAT_ENCRYPTION_METHOD) && stat.encryption_method != ZIP_EM_NONE)
            return fail(a, CORE_ERR_UNSUPPORTED, "it is password-protected; save it without a password");
    }
    zip_file_t *entry = zip_fopen_index(a->zip, (zip_uint64_t)at, 0);
    if (!entry) return fail(a, CORE_ERR_MALFORMED, "it is damaged, or uses an unsupported compression; save it again");
    const enum core_err err = read_entry(a, entry, size, take, context);
    zip_fclose(entry);
    return err;
}
