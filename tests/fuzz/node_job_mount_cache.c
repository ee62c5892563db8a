// A lender's cache whose index and whose tree of folders a crash or a rank has damaged. The cache goes on, and a block
// that it has taken stays readable while its file is pinned.
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/mount/client/cache.h"

enum { IDS = 8, BLOCK_BYTES = 100, ROOM_BYTES = 1000, RECORD_BYTES = 44, RECORDS_MAX = 32 };

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *place)
{
    (void)st;
    (void)kind;
    (void)place;
    return remove(path);
}

// Small numbers make records meet each other.
static void write_numbers(int folder, const char *name, struct reader *in, size_t record_bytes)
{
    uint8_t bytes[RECORDS_MAX * RECORD_BYTES] = {0};
    const size_t size = read_u8(in) % RECORDS_MAX * record_bytes;
    for (size_t at = 0; at < size; at++)
        if (at % record_bytes % sizeof(uint64_t) == 0) bytes[at] = read_u8(in) % IDS;
    const int fd = openat(folder, name, O_WRONLY | O_CREAT, 0600);
    check(write(fd, bytes, size) == (ssize_t)size && close(fd) == 0);
}

static void use_cache(struct folder_cache *c, struct reader *in)
{
    static const uint8_t bytes[BLOCK_BYTES] = {1, 2, 3};
    const struct folder_block_key held = {IDS, 1, 0};
    struct folder_pin pin = {IDS, BLOCK_BYTES};
    uint8_t out[BLOCK_BYTES];
    folder_cache_add(c, &held, (struct slice){bytes, sizeof bytes});
    const bool is_held = folder_cache_has(c, &held) && folder_cache_pin(c, &pin);
    while (in->at < in->size && !in->failed) {
        const uint8_t choice = read_u8(in), id = read_u8(in) % IDS, other = read_u8(in) % (IDS + 1);
        const struct folder_block_key key = {id, other, 0};
        switch (choice % 5) {
        case 0: folder_cache_add(c, &key, (struct slice){bytes, sizeof bytes}); break;
        case 1: (void)folder_cache_read(c, &key, 0, 1, out); break;
        case 2: (void)folder_cache_set_parent(c, other, id); break;
        case 3: folder_cache_drop(c, other); break;
        default:
            if (!folder_cache_begin_sweep(c, id)) break;
            folder_cache_confirm(c, other, choice % IDS);
            folder_cache_end_sweep(c, id);
        }
    }
    if (!is_held) return;
    check(folder_cache_read(c, &held, 0, sizeof out, out) && memcmp(out, bytes, sizeof out) == 0);
    folder_cache_unpin(c, &pin);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char top[] = "/dev/shm/mycel-fuzz-XXXXXX";
    struct reader in = reader_over(data, size);
    check(mkdtemp(top));
    const int folder = open(top, O_PATH);
    write_numbers(folder, "1", &in, sizeof(uint64_t));
    write_numbers(folder, "1.index", &in, RECORD_BYTES);
    write_numbers(folder, "parents", &in, 2 * sizeof(uint64_t));
    close(folder);
    struct folder_cache *c = folder_cache_open(top, ROOM_BYTES);
    use_cache(c, &in);
    folder_cache_close(c);
    folder_cache_close(folder_cache_open(top, ROOM_BYTES));
    check(nftw(top, remove_one, 4, FTW_DEPTH | FTW_PHYS) == 0);
    return 0;
}
