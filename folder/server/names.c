// Requests that change names and attributes on the server.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "folder/server/state.h"

// The descriptor may be one of O_PATH. Its path in /proc leads to the file itself, even if that is a link.
static int set_attributes(int fd, bool is_writable, const struct folder_message *m)
{
    char path[32];
    const struct timespec times[] = {{.tv_nsec = UTIME_NOW}, folder_time_of(m->mtime_ns)};
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    if (m->flags & SET_SIZE && (is_writable ? ftruncate(fd, (off_t)m->size) : truncate(path, (off_t)m->size)))
        return errno;
    if (m->flags & SET_MODE && chmod(path, m->mode & ACCESSPERMS)) return errno;
    if (m->flags & SET_MTIME && utimensat(AT_FDCWD, path, times, 0)) return errno;
    if (m->flags & SET_MTIME_NOW && utimensat(AT_FDCWD, path, NULL, 0)) return errno;
    return 0;
}

int folder_serve_set(struct folder_server *s, struct folder_request *r)
{
    const struct folder_rule *rule = folder_access_rule(s, r->path);
    struct folder_entry found;
    if (!r->handle || !r->handle->draft.is_private) r->events = IN_MODIFY | IN_ATTRIB;
    if (r->handle) return r->handle->is_writable ? set_attributes(r->handle->fd, true, r->message) : EBADF;
    if (rule && rule->is_mount) return EPERM;
    int error = folder_spot_open(s, r->path, &r->spot);
    if (!error) error = folder_access_check(s, &r->spot, RULE_WRITE, &found);
    if (error) return error;
    const int fd = openat(r->spot.folder, r->spot.name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) return errno;
    error = set_attributes(fd, false, r->message);
    close(fd);
    return error;
}

int folder_serve_make(struct folder_server *s, struct folder_request *r)
{
    const struct folder_message *m = r->message;
    struct folder_entry found;
    const int error = folder_access_check(s, &r->spot, RULE_WRITE, &found);
    if (found.mode) return EEXIST;
    if (error) return error;
    const int failed = S_ISDIR(m->mode) ? mkdirat(r->spot.folder, r->spot.name, m->mode & ACCESSPERMS)
                                        : symlinkat(m->target, r->spot.folder, r->spot.name);
    if (failed) return errno;
    r->events = IN_CREATE;
    return 0;
}

// A rule hangs on its path, so nothing at or above that path may move.
static int check_removal(struct folder_server *s, const struct folder_spot *at)
{
    struct folder_entry found;
    const int error = folder_access_check(s, at, RULE_WRITE, &found);
    return !error && folder_access_has_rule_within(s, at->path) ? EBUSY : error;
}

int folder_serve_remove(struct folder_server *s, struct folder_request *r)
{
    int error = check_removal(s, &r->spot);
    if (error) return error;
    if (r->handle) {
        error = folder_draft_leave_path(s, r);
        if (!error) r->handle->draft.is_wanted = false;
        return error;
    }
    if (unlinkat(r->spot.folder, r->spot.name, S_ISDIR(r->message->mode) ? AT_REMOVEDIR : 0)) return errno;
    r->events = IN_DELETE;
    return 0;
}

static int rename_draft(struct folder_server *s, struct folder_request *r, const struct folder_spot *to)
{
    if (faccessat(to->folder, ".", W_OK, 0)) return errno;
    const int error = folder_draft_leave_path(s, r);
    if (error) return error;
    folder_replace_text(&r->handle->path, to->path);
    r->handle->draft.was_renamed = true;
    return 0;
}

static int rename_published(struct folder_server *s, struct folder_request *r, const struct folder_spot *to)
{
    const unsigned flags = r->message->flags & RENAME_EXCLUSIVE ? RENAME_NOREPLACE : 0;
    if (strcmp(r->path, to->path) == 0) return 0;
    if (renameat2(r->spot.folder, r->spot.name, to->folder, to->name, flags)) return errno;
    r->events = IN_MOVE;
    folder_watches_move(s, r->path, to->path);
    for (struct folder_host *host = s->hosts; host < s->hosts + s->host_count; host++) {
        for (struct folder_handle *h = LIST_FIRST(&host->handles); h; h = LIST_NEXT(h, link)) {
            const bool is_other_file = h->draft.is_private && strcmp(h->path, r->path) == 0;
            if (!is_other_file) folder_path_move(&h->path, r->path, to->path);
        }
    }
    return 0;
}

int folder_serve_rename(struct folder_server *s, struct folder_request *r)
{
    struct folder_spot to = {.folder = -1};
    int error = check_removal(s, &r->spot);
    if (!error) error = folder_spot_open(s, r->message->target, &to);
    if (!error) error = check_removal(s, &to);
    if (!error) error = r->handle ? rename_draft(s, r, &to) : rename_published(s, r, &to);
    if (to.folder >= 0) close(to.folder);
    return error;
}

int folder_serve_space(struct folder_server *s, struct folder_request *r)
{
    const struct folder_rule *rule = folder_access_rule(s, r->path);
    struct statvfs disk;
    if (!rule || !rule->is_mount) return EINVAL;
    if (statvfs(rule->path, &disk)) return errno;
    r->reply.size = disk.f_blocks * disk.f_frsize & INT64_MAX;
    r->reply.offset = disk.f_bavail * disk.f_frsize & INT64_MAX;
    return 0;
}
