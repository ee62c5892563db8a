// A member's folder as a stream, changed by the input: a task's files, or the packages of warm workers. It is refused,
// or unpacked inside its folder into no more bytes than were reckoned for it. The input also serves as its list of
// withheld files.
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "core/check.h"
#include "fuzz/input.h"
#include "node/sandbox/folder.h"
#include "node/sandbox/pack.h"
#include "node/sandbox/withheld.h"

static size_t write_stream(uint8_t *bytes, size_t room)
{
    static const struct {
        uint8_t kind, size;
        const char *path;
    } entries[] = {{2, 0, "a"}, {0, 3, "a/..."}, {1, 2, "a/b"}, {0, 0, "c"}};
    struct writer w = writer_over(bytes, room);
    write_bytes(&w, "mycel folder v1\n", 16);
    write_u32(&w, sizeof entries / sizeof *entries);
    for (size_t i = 0; i < sizeof entries / sizeof *entries; i++) {
        write_u8(&w, entries[i].kind);
        write_u64(&w, entries[i].size);
        write_slice(&w, (struct slice){(const uint8_t *)entries[i].path, strlen(entries[i].path)});
    }
    write_bytes(&w, "bytes", 5);
    return w.size;
}

static void watch_withheld(const char *top, const uint8_t *list, size_t size)
{
    char path[96];
    struct withheld_watch watch = {0};
    snprintf(path, sizeof path, "%s/out/" WITHHELD_LIST, top);
    FILE *file = fopen(path, "we");
    if (!file) return;
    if (fwrite(list, 1, size, file) != size || fclose(file)) abort();
    const enum core_err err = withheld_watch_add(&watch, top, "out");
    check(!err || size > 0);
    for (size_t i = 0; i < watch.count; i++) check(!strstr(watch.files[i].path, "/../"));
    check(!withheld_watch_end(&watch));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    uint8_t bytes[1024];
    char top[] = "/tmp/mycel-fuzz-XXXXXX", folder[64], name[PACK_NAME_SIZE], trouble[256];
    struct reader in = reader_over(data, size);
    struct pack found = {0};
    uint64_t at, held = 0;
    const size_t length = input_spoil(&in, bytes, write_stream(bytes, sizeof bytes), sizeof bytes);
    const int fd = memfd_create("pack", MFD_CLOEXEC);
    if (fd < 0 || pwrite(fd, bytes, length, 0) != (ssize_t)length || !mkdtemp(top)) abort();
    stpcpy(stpcpy(folder, top), "/out");
    if (pack_only(fd, name, &at)) check(at <= length && !strchr(name, '/'));
    const uint64_t reckoned = pack_disk_bytes(fd, 1);
    const enum core_err err = pack_unfold(fd, folder, trouble);
    check(!err || size > 0);
    if (!err && !pack_list(&found, folder, trouble))
        for (size_t i = 0; i < found.count; i++) held += found.entries[i].size;
    check(held <= reckoned);
    pack_free(&found);
    if (!err) watch_withheld(top, data, size);
    folder_remove(folder);
    if (rmdir(top)) abort();  // something lies beside the folder
    close(fd);
    return 0;
}
