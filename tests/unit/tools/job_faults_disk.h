// The disk of job_faults.c: a folder in memory, with a record of what a power cut would leave of it. It promises only
// what POSIX does: a file's bytes last once that file is synced, and a name once its folder is. One process at a time.
#ifndef TESTS_UNIT_TOOLS_JOB_FAULTS_DISK_H
#define TESTS_UNIT_TOOLS_JOB_FAULTS_DISK_H

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "job_lab_world.h"
#include "test_folder.h"

enum { INODES_MAX = 4096, CONTENT_MAX = 48 << 10, BLOCK_BYTES = 64 };  // Small blocks let most writes need a new one.
enum { KILLED = 99 };                                                  // an exit status

struct name {
    char text[32];
    ino_t inode;
    bool is_folder;
};

// The bytes of files, and the names of folders.
struct image {
    uint32_t count;
    ino_t inodes[INODES_MAX];
    struct content {
        off_t size, room;  // The file has blocks for `room` bytes.
        union {
            char bytes[CONTENT_MAX];
            struct name names[CONTENT_MAX / sizeof(struct name)];
        };
    } contents[INODES_MAX];
};

// It is shared by all processes of a seed.
static struct disk {
    char top[64];
    dev_t device;
    struct image synced, cached;  // The second is valid during a cut.
    bool is_watched;              // A supervisor is at work, so its calls count.
    bool is_full;
    uint32_t calls_to_kill, calls_to_turn;  // until its death, and until `is_full` changes; 0: never
} * disk;

static struct content *find_content(struct image *image, ino_t inode, bool adds)
{
    for (uint32_t i = 0; i < image->count; i++)
        if (image->inodes[i] == inode) return &image->contents[i];
    if (!adds) return NULL;
    require(image->count < INODES_MAX, "the test has too many files");
    struct content *c = &image->contents[image->count];
    image->inodes[image->count++] = inode;
    c->size = c->room = 0;
    return c;
}

// Copies a file's bytes or a folder's names into the image, and with `is_deep` all that lies below.
static void store(struct image *image, int folder, const char *name, bool is_deep)
{
    struct stat st;
    const int fd = (int)syscall(SYS_openat, folder, name, O_RDONLY | O_CLOEXEC);
    require(fd >= 0 && fstat(fd, &st) == 0, "the test can't read its disk");
    struct content *c = find_content(image, st.st_ino, true);
    if (!S_ISDIR(st.st_mode)) {
        c->size = read(fd, c->bytes, sizeof c->bytes);
        require(c->size == st.st_size, "a file is too large for the test");
        close(fd);
        return;
    }
    DIR *entries = fdopendir(fd);
    c->size = 0;
    for (const struct dirent *entry; (entry = readdir(entries));) {
        if (entry->d_name[0] == '.') continue;
        struct name *stored = &c->names[c->size++];
        *stored = (struct name){.inode = entry->d_ino, .is_folder = entry->d_type == DT_DIR};
        snprintf(stored->text, sizeof stored->text, "%.31s", entry->d_name);
        if (is_deep) store(image, fd, entry->d_name, true);
    }
    closedir(entries);
}

static void sync_disk(void)
{
    store(&disk->synced, AT_FDCWD, disk->top, true);
}

// ---- a power cut ----

// The synced state, the latest one, or of a file that has grown a part of its new bytes.
static const struct content *choose_survivor(ino_t inode, bool is_folder, off_t *size)
{
    static const struct content empty;
    const struct content *synced = find_content(&disk->synced, inode, false);
    const struct content *cached = find_content(&disk->cached, inode, false);
    if (!synced) synced = &empty;
    const struct content *chosen = cached && draw(2) ? cached : synced;
    *size = chosen->size;
    const bool has_grown = !is_folder && chosen->size > synced->size;
    if (has_grown && memcmp(chosen->bytes, synced->bytes, (size_t)synced->size) == 0 && draw(2))
        *size -= draw(2) ? 1 : draw((uint32_t)(chosen->size - synced->size));  // The last byte ends a line.
    return chosen;
}

static void restore(const char *path, ino_t inode, bool is_folder)
{
    off_t size;
    const struct content *c = choose_survivor(inode, is_folder, &size);
    if (!is_folder) {
        FILE *file = fopen(path, "we");
        require(file && fwrite(c->bytes, 1, (size_t)size, file) == (size_t)size && !fclose(file),
                "the test can't write");
        return;
    }
    require(mkdir(path, 0700) == 0, "the test can't make a folder");
    for (const struct name *name = c->names; name < c->names + size; name++) {
        char inner[256];
        snprintf(inner, sizeof inner, "%s/%s", path, name->text);
        restore(inner, name->inode, name->is_folder);
    }
}

static void cut_power(void)
{
    struct stat top;
    disk->cached.count = 0;
    store(&disk->cached, AT_FDCWD, disk->top, true);
    require(stat(disk->top, &top) == 0 && test_folder_remove(disk->top) == 0, "the test can't clear its disk");
    restore(disk->top, top.st_ino, true);
    disk->synced.count = 0;
    sync_disk();
    for (struct content *c = disk->synced.contents; c < disk->synced.contents + disk->synced.count; c++)
        c->room = roundup(c->size, BLOCK_BYTES);
}

// ---- a supervisor's calls ----

// A fault may come before any call that changes the disk.
static void count_call(void)
{
    if (disk->calls_to_kill && !--disk->calls_to_kill) _exit(KILLED);
    if (!disk->calls_to_turn || --disk->calls_to_turn) return;
    disk->is_full = !disk->is_full;
    disk->calls_to_turn = draw(2) ? 0 : 1 + draw(60);
}

static bool is_watched_file(int fd, struct stat *st)
{
    if (!disk || !disk->is_watched || fstat(fd, st) || st->st_dev != disk->device) return false;
    count_call();
    return true;
}

// Returns the number of those bytes that the file has room for, after it has got all the room that there is.
static size_t find_room(const struct stat *st, off_t offset, size_t size)
{
    struct content *c = find_content(&disk->synced, st->st_ino, true);
    if (!disk->is_full) c->room = MAX(c->room, roundup(offset + (off_t)size, BLOCK_BYTES));
    errno = ENOSPC;
    return (size_t)MIN(MAX(c->room - offset, 0), (off_t)size);
}

// False with errno. A new name doesn't always need a new block.
static bool has_room_for_name(void)
{
    if (!disk || !disk->is_watched) return true;
    count_call();
    errno = ENOSPC;
    return !disk->is_full || draw(2);
}

#endif
