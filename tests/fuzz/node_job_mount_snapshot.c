// A damaged manifest and a damaged file of thaws. The server refuses them, or shows only paths within the project.
#include <fcntl.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/mount/memory.h"
#include "node/job/mount/server/server.h"
#include "node/job/mount/snapshot.h"

#define HASH "0123456789abcdef0123456789abcdef01234567"

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *place)
{
    (void)st;
    (void)kind;
    (void)place;
    return remove(path);
}

static void check_files(struct slice bytes)
{
    struct folder_manifest manifest;
    struct folder_manifest_file file;
    if (!folder_manifest_begin(bytes, &manifest)) return;
    while (folder_manifest_next(&manifest, &file)) {
        check(strlen(file.hash) == SNAPSHOT_HASH_DIGITS && !strchr(file.hash, '/'));
        check(strncmp(file.path, "../", 3) != 0 && !strstr(file.path, "/../") && !strstr(file.path, "//"));
        check(file.kind != SNAPSHOT_FROZEN || (file.path[0] != '/' && file.size <= SNAPSHOT_FILE_MAX));
    }
}

// Most bytes stand for a whole piece, so that paths meet each other.
static void expand(struct slice input, struct writer *out)
{
    static const char *const pieces[] = {
        "F 100644 1 2 " HASH " ", "F 120777 1 -2 " HASH " ", "H 100600 9 2 " HASH " ", "a", "b.py", "/", "a/", "F"};
    const size_t count = sizeof pieces / sizeof *pieces;
    for (size_t i = 0; i < input.size; i++) {
        const size_t piece = input.data[i] % (count + 2);
        if (input.data[i] < 128)
            folder_append(out, input.data + i, 1);
        else if (piece >= count)
            folder_append(out, "", 1);
        else
            folder_append(out, pieces[piece], strlen(pieces[piece]));
    }
}

static void save(int folder, const char *name, const struct writer *bytes)
{
    const int fd = openat(folder, name, O_WRONLY | O_CREAT, 0600);
    check((!bytes->size || write(fd, bytes->data, bytes->size) == (ssize_t)bytes->size) && close(fd) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char head[] = "mycel-snapshot-1\0/nonexistent/project";
    char top[] = "/dev/shm/mycel-fuzz-XXXXXX", record[64];
    struct writer manifest = {0}, thawed = {0};
    check_files((struct slice){data, size});
    if (!size) return 0;
    folder_append(&manifest, head, sizeof head);
    expand((struct slice){data, size / 2}, &manifest);
    expand((struct slice){data + size / 2, size - size / 2}, &thawed);
    check_files((struct slice){manifest.data, manifest.size});

    check(mkdtemp(top));
    snprintf(record, sizeof record, "%s/record", top);
    const int folder = open(top, O_PATH);
    check(mkdirat(folder, "record", 0700) == 0 && mkdirat(folder, SNAPSHOT_COPIES, 0700) == 0);
    save(folder, "record/" SNAPSHOT_MANIFEST, &manifest);
    save(folder, "record/" SNAPSHOT_THAWED, &thawed);
    close(folder);
    struct folder_server *s = folder_server_open(&(struct folder_server_options){.base = top});
    check(s);
    (void)folder_server_freeze(s, record);
    folder_server_close(s);
    free(manifest.data);
    free(thawed.data);
    check(nftw(top, remove_one, 4, FTW_DEPTH | FTW_PHYS) == 0);
    return 0;
}
