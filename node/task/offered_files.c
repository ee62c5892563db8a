#include "node/task/offered_files.h"

#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <fcntl.h>

#include "core/bytes.h"
#include "node/sandbox/pack.h"

enum { BLOCK = 512, PIECE = 1 << 20, WAIT_MS = 2 };

#define PIPE_NAME "tmp/.offer"
#define LAST_NAME ".mycel-complete"

// ---- the files ----

struct offered_files *offered_files_new(uint32_t count, const char *path, const struct core_hash *salt)
{
    struct offered_files *o = calloc(1, sizeof *o + count * sizeof *o->of);
    if (!o) return NULL;
    o->users = 1;
    o->salt = *salt;
    snprintf(o->path, sizeof o->path, "%s", path);
    return o;
}

static bool name_fits(const struct offered_files *o, const char *name)
{
    if (!name || !pack_path_stays_inside(name)) return false;
    if (!o->count) return !strchr(name, '/') && strlen(name) <= NAME_MAX && strcmp(name, LAST_NAME) != 0;
    const size_t top = strlen(o->of[0].name);
    return o->of[0].is_folder && strncmp(name, o->of[0].name, top) == 0 && name[top] == '/';
}

bool offered_files_add(struct offered_files *o, const char *name, int file)
{
    struct stat st;
    const bool fits = name_fits(o, name) && !fstat(file, &st) && (S_ISREG(st.st_mode) || S_ISDIR(st.st_mode));
    char *copy = fits ? strdup(name) : NULL;
    if (!copy) {
        if (file >= 0) close(file);
        return false;
    }
    if (!o->count) snprintf(o->shown, sizeof o->shown, SANDBOX_OFFER "/%s", name);
    const uint64_t size = S_ISDIR(st.st_mode) ? 0 : (uint64_t)st.st_size;
    o->of[o->count++] = (struct offered_file){copy, file, S_ISDIR(st.st_mode), size};
    o->bytes += size;
    return true;
}

// The change time also shows a file that was replaced, or whose modification time was set back. The device's number
// is left out, since it may differ after a reboot.
uint64_t offered_files_version(const struct offered_files *o)
{
    struct hash_state state;
    struct stat st, named;
    hash_begin(&state);
    hash_add(&state, &o->salt, sizeof o->salt);
    for (const struct offered_file *f = o->of; f < o->of + o->count; f++) {
        if (fstat(f->file, &st) || (!f->is_folder && (uint64_t)st.st_size != f->size)) return 0;
        // A peer of another user may be unable to follow the path.
        if (f == o->of && !stat(o->path, &named) && named.st_ino != st.st_ino) return 0;
        const uint64_t facts[] = {st.st_ino,
                                  f->size,
                                  (uint64_t)st.st_mtim.tv_sec,
                                  (uint64_t)st.st_mtim.tv_nsec,
                                  (uint64_t)st.st_ctim.tv_sec,
                                  (uint64_t)st.st_ctim.tv_nsec};
        hash_add(&state, f->name, strlen(f->name) + 1);
        hash_add(&state, facts, sizeof facts);
    }
    const struct core_hash hash = hash_end(&state);
    struct reader r = reader_over(hash.bytes, sizeof hash.bytes);
    return read_u64(&r) | 1;
}

struct offered_files *offered_files_hold(struct offered_files *o)
{
    if (o) o->users++;
    return o;
}

void offered_files_release(struct offered_files *o)
{
    if (!o || --o->users) return;
    for (struct offered_file *f = o->of; f < o->of + o->count; f++) {
        close(f->file);
        free(f->name);
    }
    free(o);
}

// ---- the stream, in GNU tar's format ----

struct feeder {
    const struct offered_files *files;
    int pipe;
    _Atomic bool stops;  // the sandbox has ended
    uint8_t piece[PIECE];
};

static bool put(struct feeder *f, const void *data, size_t size)
{
    for (size_t at = 0; at < size;) {
        const ssize_t n = write(f->pipe, (const uint8_t *)data + at, size - at);
        if (atomic_load(&f->stops) || (n < 0 && errno != EAGAIN && errno != EINTR)) return false;
        if (n > 0)
            at += (size_t)n;
        else
            (void)poll(&(struct pollfd){.fd = f->pipe, .events = POLLOUT}, 1, 10 * WAIT_MS);
    }
    return true;
}

static bool pad(struct feeder *f, uint64_t size)
{
    static const uint8_t zeros[BLOCK];
    return put(f, zeros, (BLOCK - size % BLOCK) % BLOCK);
}

static bool put_header(struct feeder *f, const char *name, char type, uint64_t size)
{
    enum { MODE = 100, SIZE = 124, TIME = 136, SUM = 148, TYPE = 156, MAGIC = 257, OCTAL_BITS = 33 };
    char h[BLOCK] = "";
    uint32_t sum = 0;
    memcpy(h, name, strnlen(name, MODE));
    memcpy(h + MODE,
           "0000700\0"
           "0000000\0"
           "0000000",
           SIZE - MODE);
    if (type == '0') h[MODE + 4] = '4';
    snprintf(h + SIZE, TIME - SIZE, "%011llo", (unsigned long long)(size >> OCTAL_BITS ? 0 : size));
    if (size >> OCTAL_BITS) {  // base 256, which the highest bit announces
        memset(h + SIZE, 0, TIME - SIZE);
        h[SIZE] = (char)0x80;
        for (int i = 0; i < 8; i++) h[TIME - 1 - i] = (char)(size >> 8 * i);
    }
    memcpy(h + TIME, "00000000000", SUM - TIME);
    memset(h + SUM, ' ', TYPE - SUM);
    h[TYPE] = type;
    memcpy(h + MAGIC, "ustar  ", 8);
    for (size_t i = 0; i < BLOCK; i++) sum += (uint8_t)h[i];
    snprintf(h + SUM, 7, "%06o", sum);
    return put(f, h, BLOCK);
}

static bool put_file(struct feeder *f, const struct offered_file *file)
{
    const size_t name_size = strlen(file->name) + 1;
    if (!put_header(f, "././@LongLink", 'L', name_size) || !put(f, file->name, name_size) || !pad(f, name_size) ||
        !put_header(f, file->name, file->is_folder ? '5' : '0', file->size))
        return false;
    for (uint64_t at = 0; at < file->size;) {
        const ssize_t n = pread(file->file, f->piece, file->size - at < PIECE ? file->size - at : PIECE, (off_t)at);
        if (n <= 0 || !put(f, f->piece, (size_t)n)) return false;
        at += (uint64_t)n;
    }
    return pad(f, file->size);
}

static void *feed(void *context)
{
    static const uint8_t end[2 * BLOCK];
    struct feeder *f = context;
    const struct offered_files *o = f->files;
    bool whole = true;
    for (uint32_t i = 0; whole && i < o->count; i++) whole = put_file(f, &o->of[i]);
    if (whole && offered_files_version(o) == o->version && put_header(f, LAST_NAME, '0', 0))
        (void)put(f, end, sizeof end);
    // A pipe forgets its bytes with its last descriptor, and the reader may not have opened it yet.
    for (int unread; !atomic_load(&f->stops) && !ioctl(f->pipe, FIONREAD, &unread) && unread;)
        (void)poll(NULL, 0, WAIT_MS);
    close(f->pipe);
    return NULL;
}

enum core_err offered_files_run(const struct offered_files *o, const struct sandbox_order *order,
                                struct sandbox_end *end)
{
    static const char *const start[] = {
        "/bin/sh", "-c",
        "(cd " SANDBOX_OFFER " && tar -xmof - </" PIPE_NAME " && rm -f /" PIPE_NAME " && test -f " LAST_NAME
        " && rm -f " LAST_NAME " && chmod -R a-w .) && exec \"$@\"\n"
        "echo \"its offer can't be copied: it has changed, or memory is short\" >&2; exit 74",
        "mycel"};
    const size_t first = sizeof start / sizeof *start;
    size_t count = 0;
    while (order->words[count]) count++;
    const char **words = calloc(first + count + 1, sizeof *words);
    struct feeder *f = words ? calloc(1, sizeof *f) : NULL;
    enum core_err err = CORE_ERR_NO_MEMORY;
    pthread_t thread;
    if (f) {
        f->files = o;
        char path[PATH_MAX];
        snprintf(path, sizeof path, "%s/" PIPE_NAME, order->folder);
        f->pipe = mkfifo(path, 0600) ? -1 : open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
        (void)fcntl(f->pipe, F_SETPIPE_SZ, PIECE);  // a smaller one is only slower
    }
    if (f && f->pipe >= 0 && !pthread_create(&thread, NULL, feed, f)) {
        struct sandbox_order with_files = *order;
        memcpy(words, start, sizeof start);
        memcpy(words + first, order->words, count * sizeof *words);
        with_files.words = words;
        with_files.offer = true;
        with_files.gpus = false;
        // The limit is also that of each file's size, wherever it lies.
        if (with_files.limits.disk_bytes <= o->bytes) with_files.limits.disk_bytes = o->bytes + 1;
        err = sandbox_run(&with_files, end);
        atomic_store(&f->stops, true);
        pthread_join(thread, NULL);
    } else if (f && f->pipe >= 0) {
        close(f->pipe);
    }
    free(f);
    free(words);
    return err;
}
