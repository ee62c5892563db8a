// Drafts on the server. A host's new or truncated file is a file without a name on the starter's disk, so it needs no
// room on the lender, and outlasts the lender's loss.
//
//   OPEN -> private -> PUBLISH: it takes its path, or loses against a concurrent version and is kept
//              |   \-> REMOVE, CLOSE: it is discarded
//              |   \-> its host is dropped: it is kept
//            SHOW: it is at its path already, and leaves it again unless it is published
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "folder/server/state.h"

enum { FORMER_BYTES_MAX = 16 << 20 };  // A shown draft displaces no larger file, since only a copy brings that back.

// A disk such as NFS has no files without names. Its drafts wait elsewhere, and are copied in the end.
static int open_unnamed(int folder, mode_t mode)
{
    const int flags = O_TMPFILE | O_RDWR | O_CLOEXEC, fd = openat(folder, ".", flags, mode);
    return fd < 0 && errno == EOPNOTSUPP ? open("/var/tmp", flags, mode) : fd;
}

// Programs use O_EXCL as a lock, so an empty file takes the name at once.
static int reserve_path(struct folder_request *r, struct folder_draft *draft)
{
    const int fd = folder_open_regular(&r->spot, O_RDONLY | O_CREAT | O_EXCL, r->message->mode & ACCESSPERMS);
    if (fd < 0) return errno;
    r->events = IN_CREATE;
    draft->stand_in = folder_id_of(fd, "", 0);
    close(fd);
    return 0;
}

// A file that is overwritten at home keeps its group, so colleagues can still open it. Only root can keep its owner.
static void inherit_rights(const struct folder_spot *at, int fd)
{
    struct stat st;
    if (fstatat(at->folder, at->name, &st, AT_SYMLINK_NOFOLLOW) || !S_ISREG(st.st_mode)) return;
    if (fchown(fd, st.st_uid, st.st_gid)) (void)!fchown(fd, (uid_t)-1, st.st_gid);
    (void)fchmod(fd, st.st_mode & ACCESSPERMS);
}

int folder_draft_begin(struct folder_server *s, struct folder_request *r, const struct folder_entry *found,
                       struct folder_draft *draft, int *fd)
{
    const struct folder_message *m = r->message;
    if (found->mode && m->flags & OPEN_EXCLUSIVE) return EEXIST;
    if (found->mode && !S_ISREG(found->mode)) return ESTALE;
    if (found->mode && faccessat(r->spot.folder, r->spot.name, W_OK, 0) && errno != ENOENT) return errno;
    *fd = open_unnamed(r->spot.folder, m->mode & ACCESSPERMS);
    if (*fd < 0) return errno;
    if (found->mode) inherit_rights(&r->spot, *fd);
    draft->is_private = draft->is_wanted = true;
    draft->epoch = m->epoch;
    draft->known = m->flags & OPEN_INFORMED ? s->serial : r->host->known;
    r->reply.mtime_ns = folder_disk_time_ns();
    const int error = m->flags & OPEN_EXCLUSIVE ? reserve_path(r, draft) : 0;
    if (error) close(*fd);
    return error;
}

// Another host's change of the request's path, of which the draft's writer can't have known. NULL: there is none.
static const struct folder_change *find_concurrent(const struct folder_server *s, const struct folder_request *r)
{
    const struct folder_change *change = folder_change_find(&r->spot);
    const struct folder_draft *draft = &r->handle->draft;
    if (!change || !change->serial || change->host == r->host->number) return NULL;
    if (change->host == STARTER && !s->options.own_ranks) return NULL;
    const bool is_known = change->serial <= draft->known || change->readers & folder_host_bit(r->host);
    const bool follows_change = is_known && !change->is_open;
    return change->epoch < draft->epoch || follows_change ? NULL : change;
}

static void forget_stand_in(struct folder_draft *draft)
{
    if (draft->former >= 0) close(draft->former);
    draft->former = -1;
    draft->stand_in = 0;
}

// On a local disk, the file that the draft has truncated would go along. Another host's file of that name must stay.
int folder_draft_leave_path(struct folder_server *s, struct folder_request *r)
{
    if (!r->handle->draft.is_wanted) return EINVAL;
    if (!find_concurrent(s, r) && unlinkat(r->spot.folder, r->spot.name, 0) && errno != ENOENT) return errno;
    r->events = IN_DELETE;
    forget_stand_in(&r->handle->draft);
    return 0;
}

void folder_draft_abandon(struct folder_server *s, struct folder_host *host, struct folder_handle *h)
{
    struct folder_spot at = {.folder = -1};
    struct folder_entry found, own;
    if (!folder_entry_stat(h->fd, "", &own) && own.size) folder_file_keep(s, host, NOTICE_UNPUBLISHED, h->path, h->fd);
    if (!h->draft.stand_in || folder_spot_open(s, h->path, &at)) return;
    (void)folder_entry_stat(at.folder, at.name, &found);
    if (found.id == h->draft.stand_in && (found.id == own.id || !found.size)) {
        (void)unlinkat(at.folder, at.name, 0);
        const int error = h->draft.former < 0 ? 0 : folder_file_place(h->draft.former, at.folder, at.name);
        if (error) folder_server_fail(s, host, NOTICE_NOT_SAVED, h->path, error);
    }
    close(at.folder);
}

// ---- to its path ----

static void replace_descriptor(struct folder_handle *h, int fd)
{
    close(h->fd);
    h->fd = fd;
}

static int rename_to_path(struct folder_request *r)
{
    const int error = folder_file_place(r->handle->fd, r->spot.folder, r->spot.name);
    if (error) return error;
    r->events |= IN_CREATE | IN_MOVED_TO;
    // Only writes under its new name make events. It may also be a copy.
    const int fd = folder_open_regular(&r->spot, O_RDWR, 0);
    if (fd >= 0) replace_descriptor(r->handle, fd);
    return 0;
}

// For a file that others may have open or locked. With `overwrites` false, the handle only joins that file.
static int write_to_path(struct folder_request *r, const struct folder_entry *own, bool overwrites)
{
    const int fd = folder_open_regular(&r->spot, O_RDWR | O_CREAT, own->mode & ACCESSPERMS);
    if (fd < 0) return errno;
    if (overwrites) r->events |= IN_CREATE | IN_MODIFY;
    const int error = overwrites ? folder_file_copy(r->handle->fd, fd) : 0;
    if (error)
        close(fd);
    else
        replace_descriptor(r->handle, fd);
    return error;
}

int folder_serve_show(struct folder_server *s, struct folder_request *r)
{
    struct folder_draft *draft = &r->handle->draft;
    struct folder_entry found;
    if (!s->options.is_alone || !draft->is_wanted || draft->former >= 0) return EINVAL;
    int error = folder_access_check(s, &r->spot, RULE_WRITE, &found);
    if (error) return error;
    if (found.size > FORMER_BYTES_MAX) return EFBIG;
    if (found.mode && found.id != draft->stand_in) {
        draft->former = folder_open_regular(&r->spot, O_RDONLY, 0);
        if (draft->former < 0) return errno;
    }
    error = rename_to_path(r);
    if (!error) draft->stand_in = folder_id_of(r->handle->fd, "", 0);
    return error;
}

// The lowest rank wins, and the other version is kept if it differs. True: the draft has won.
static bool settle_conflict(struct folder_server *s, struct folder_request *r)
{
    const struct folder_change *rival = find_concurrent(s, r);
    const int theirs = rival ? folder_open_regular(&r->spot, O_RDONLY, 0) : -1;
    if (!rival || theirs < 0) return true;
    const bool has_won = r->host->number < rival->host;
    if (!folder_files_are_equal(s, r->handle->fd, theirs)) {
        if (has_won)
            folder_file_keep(s, &s->hosts[rival->host], NOTICE_CONFLICT, r->path, theirs);
        else
            folder_file_keep(s, r->host, NOTICE_CONFLICT, r->path, r->handle->fd);
    }
    close(theirs);
    return has_won;
}

static int publish(struct folder_server *s, struct folder_request *r)
{
    struct folder_entry found, own;
    int error = folder_entry_stat(r->handle->fd, "", &own);
    if (!error) error = folder_access_check(s, &r->spot, RULE_WRITE, &found);
    if (error || found.id == own.id) return error;
    const struct folder_change *change = folder_change_find(&r->spot);
    const bool is_concurrent = find_concurrent(s, r);
    // An empty draft may be a lock file, and all hosts must lock one inode.
    const bool is_in_use = !own.size || (change && change->is_open && !is_concurrent);
    const bool can_write = !found.mode || (S_ISREG(found.mode) && found.mode & S_IWUSR);
    const bool keeps_inode = is_in_use && can_write && !r->handle->draft.was_renamed;
    if (keeps_inode && is_concurrent && r->message->flags & PUBLISH_OPEN) return write_to_path(r, &own, false);
    if (!settle_conflict(s, r)) {
        r->reply.flags = PUBLISH_LOST;
        return 0;
    }
    const bool is_kept = is_concurrent && found.size;  // by a link to its inode
    return keeps_inode && !is_kept ? write_to_path(r, &own, true) : rename_to_path(r);
}

// Its writer may have gone on long ago, so an error ends the job.
int folder_serve_publish(struct folder_server *s, struct folder_request *r)
{
    struct folder_handle *h = r->handle;
    if (!h->draft.is_wanted) return EINVAL;
    int error = h->draft.error ? h->draft.error : folder_spot_open(s, r->path, &r->spot);
    if (!error) error = publish(s, r);
    const bool has_lost_folder = error == ESTALE || error == ENOENT;
    if (error && !has_lost_folder) {
        folder_server_fail(s, r->host, NOTICE_NOT_SAVED, r->path, error);
        return error;
    }
    if (has_lost_folder) folder_draft_abandon(s, r->host, h);
    forget_stand_in(&h->draft);
    h->draft.is_wanted = false;
    h->draft.is_private = error || r->reply.flags & PUBLISH_LOST;
    r->reply.id = folder_id_of(h->fd, "", 0);
    return error;
}
