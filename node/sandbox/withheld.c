#include "node/sandbox/withheld.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include "node/sandbox/pack.h"

// All programs share one instance of inotify, since a user has 128 of them, and closing one takes milliseconds. The
// kernel drops a file's watch when the file is deleted.
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static int events = -1;
static LIST_HEAD(, withheld_watch) watches;

static void note_read(const struct inotify_event *event)
{
    const bool may_be_any = event->mask & IN_Q_OVERFLOW;
    if (!may_be_any && !(event->mask & IN_ACCESS)) return;
    for (struct withheld_watch *w = LIST_FIRST(&watches); w; w = LIST_NEXT(w, link))
        for (size_t i = 0; i < w->count && !w->read[0]; i++)
            if (may_be_any || w->files[i].descriptor == event->wd) memcpy(w->read, w->files[i].path, sizeof w->read);
}

// Only files are watched, so no event has a name.
static void take_events(void)
{
    struct inotify_event event;
    while (read(events, &event, sizeof event) == (ssize_t)sizeof event) note_read(&event);
}

static enum core_err add_file(struct withheld_watch *w, const char *sent, const char *name, const char *inside)
{
    char path[PATH_MAX];
    struct stat st;
    const bool fits = snprintf(path, sizeof path, "%s/%s/%s", sent, name, inside) < (int)sizeof path;
    if (!fits || !pack_path_stays_inside(inside) || lstat(path, &st) || !S_ISREG(st.st_mode)) return CORE_ERR_MALFORMED;
    const int descriptor = inotify_add_watch(events, path, IN_ACCESS | IN_DONT_FOLLOW);
    if (descriptor < 0) return CORE_ERR_LIMIT;
    struct withheld_file *files = realloc(w->files, (w->count + 1) * sizeof *files);
    if (!files) return CORE_ERR_NO_MEMORY;
    w->files = files;
    files[w->count].descriptor = descriptor;
    snprintf(files[w->count].path, sizeof files->path, "%s/%s", name, inside);
    if (w->count++ == 0) LIST_INSERT_HEAD(&watches, w, link);
    return CORE_ERR_OK;
}

static enum core_err add_listed(struct withheld_watch *w, const char *sent, const char *name, const char *list,
                                size_t size)
{
    pthread_mutex_lock(&mutex);
    if (events < 0) events = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    enum core_err err = events < 0 ? CORE_ERR_LIMIT : CORE_ERR_OK;
    if (!err) take_events();  // those of earlier programs
    for (size_t at = 0; !err && at < size; at += strlen(list + at) + 1) err = add_file(w, sent, name, list + at);
    pthread_mutex_unlock(&mutex);
    return err;
}

enum core_err withheld_watch_add(struct withheld_watch *watch, const char *sent, const char *name)
{
    char path[PATH_MAX];
    snprintf(path, sizeof path, "%s/%s/" WITHHELD_LIST, sent, name);
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0) return errno == ENOENT || errno == ENOTDIR ? CORE_ERR_OK : core_error_from_errno(errno);
    char *list = calloc(WITHHELD_LIST_BYTES + 1, 1);
    const ssize_t size = list ? read(fd, list, WITHHELD_LIST_BYTES) : -1;
    const enum core_err err =
        size < 0 ? core_error_from_errno(errno) : add_listed(watch, sent, name, list, (size_t)size);
    free(list);
    close(fd);
    return err;
}

bool withheld_watch_end(struct withheld_watch *watch)
{
    if (!watch->count) return false;
    pthread_mutex_lock(&mutex);
    take_events();
    LIST_REMOVE(watch, link);
    pthread_mutex_unlock(&mutex);
    free(watch->files);
    return watch->read[0];
}
