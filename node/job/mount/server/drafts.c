// Drafts on the server. A host's new or truncated file is a draft in a staging folder on the starter's disk, so it
// needs no room on the lender, and outlasts the lender's loss. Only fsync tells a log from a slow checkpoint.
//
//   OPEN --> staged --FSYNC, SHOW--> placed: it has its path, and the old file is a *former* in the staging folder
//              ^                       |     (it begins here with O_EXCL, and on one host if its path is free)
//              +-----------------------+     RENAME while it is unsynced; a lower rank's version comes
//
//   In either state it ends by (publishing.c)
//     PUBLISH         it takes its path for good, and its formers go; or it loses to a lower rank, and is kept
//     REMOVE, CLOSE   it is deleted with its formers, as its program wants
//     a dropped host  if it is synced it stays, and its former is kept; otherwise it is kept, and its former returns
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/mount/server/state.h"

// A draft that is merely shown displaces no larger file, since a killed server puts nothing back.
enum { FORMER_BYTES_MAX = 16 << 20 };

// ---- its beginning ----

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
    // Programs use O_EXCL as a lock. On one host, a new file harms nothing, and other jobs must find it as at home.
    if (m->flags & OPEN_EXCLUSIVE || (s->options.is_alone && !found->mode)) {
        *fd = folder_open_regular(&r->spot, O_RDWR | O_CREAT | O_EXCL, m->mode & ACCESSPERMS);
        if (*fd < 0 && (errno != EEXIST || m->flags & OPEN_EXCLUSIVE)) return errno;
        draft->is_placed = *fd >= 0;
    }
    if (draft->is_placed) {
        r->events = IN_CREATE;
    } else {
        const int error = folder_stage_create(s, &r->spot, m->mode & ACCESSPERMS, &draft->own, fd);
        if (error) return error;
    }
    folder_truncation_note(s, &r->spot, found, &draft->truncated);
    if (found->mode) inherit_rights(&r->spot, *fd);
    draft->is_private = draft->is_wanted = draft->has_unsynced_bytes = true;
    draft->id = folder_id_of(*fd, "", 0);
    draft->epoch = m->epoch;
    draft->known = m->flags & OPEN_INFORMED ? s->serial : r->host->known;
    (void)folder_reply_size_and_time(r, *fd);
    return 0;
}

// ---- to its path, while it is unfinished ----

static int place_unfinished(struct folder_server *s, struct folder_handle *h, struct folder_target *t)
{
    if (h->draft.is_placed || folder_target_beats(t, h)) return 0;
    const int error = folder_target_take_appends(s, h, t);
    if (error) return error;
    if (folder_target_is_lock_file(t, h) && !t->rival) return folder_draft_join(s, h, t, true);
    return folder_draft_place(s, h, NULL, t, true);
}

// Another job may create the path between the look at it and the rename.
static int inspect_and_place(struct folder_server *s, struct folder_request *r)
{
    int error = EEXIST;
    for (int tries = 0; error == EEXIST && tries < PLACING_TRIES; tries++) {
        struct folder_target t;
        error = folder_target_inspect(s, r->handle, &r->spot, &t);
        if (!error) error = place_unfinished(s, r->handle, &t);
    }
    return error;
}

// If its folder has gone, the call succeeds as at home, and the draft's end names that.
int folder_draft_sync(struct folder_server *s, struct folder_request *r)
{
    struct folder_draft *draft = &r->handle->draft;
    check(draft->is_wanted && !draft->error);
    draft->is_synced = true;
    draft->has_unsynced_bytes = false;
    if (draft->is_placed) return 0;
    folder_changes_take(s);  // fsync takes time.
    int error = folder_thaw(s, r->path, THAW_TO_WRITE);
    if (!error) error = folder_spot_open(s, r->path, &r->spot);
    if (error) return error == ESTALE ? 0 : error;
    return inspect_and_place(s, r);
}

// HDF5 truncates its file and then locks it. A lock publishes a draft, which would tear the old file. So a draft that
// replaces more than a lock file holds is only shown, and its own inode takes the lock.
static int show_for_lock(struct folder_server *s, struct folder_request *r, const struct folder_target *t)
{
    const struct folder_draft *draft = &r->handle->draft;
    if (draft->is_placed) return t->found.id == draft->id && folder_former_at_path(draft) ? 0 : EBUSY;
    const bool is_save = S_ISREG(t->found.mode) && t->found.size > LOCK_FILE_MAX;
    if (!is_save || t->rival || draft->is_overtaken || folder_target_is_locked(t)) return EBUSY;
    return folder_draft_place(s, r->handle, NULL, t, true);
}

int folder_serve_show(struct folder_server *s, struct folder_request *r)
{
    struct folder_draft *draft = &r->handle->draft;
    struct folder_target t;
    const bool is_for_lock = r->message->type == FOLDER_SHOW && r->message->flags & SHOW_LOCKED;
    if (!draft->is_wanted || draft->error || !(s->options.is_alone || is_for_lock)) return EINVAL;
    const int error = folder_target_inspect(s, r->handle, &r->spot, &t);
    if (error) return error;
    if (is_for_lock) return show_for_lock(s, r, &t);
    if (draft->is_placed) return 0;
    if (t.found.size > FORMER_BYTES_MAX) return EFBIG;
    // An empty draft may be a lock file's, and all processes must lock one inode.
    draft->waits_to_show = t.found.size && !folder_size_of(r->handle->fd);
    return draft->waits_to_show ? 0 : inspect_and_place(s, r);
}

void folder_draft_show_if_due(struct folder_server *s, struct folder_request *r)
{
    if (!r->handle->draft.waits_to_show) return;
    r->handle->draft.waits_to_show = false;
    if (folder_spot_open(s, r->path, &r->spot) == 0) (void)folder_serve_show(s, r);
}

// The starter's ranks write straight to the disk, so one that saves the same path writes into a placed draft's inode.
// That version is the lowest rank's, and the draft's further bytes mustn't mix with it.
static void overtake(struct folder_server *s, struct folder_handle *h, const struct folder_spot *at)
{
    struct folder_draft *draft = &h->draft;
    int fd = -1;
    draft->is_placed = false;
    draft->is_overtaken = true;
    const int error = folder_stage_create(s, at, S_IRUSR | S_IWUSR, &draft->own, &fd);
    if (error) {
        draft->error = error;
        return;
    }
    close(h->fd);
    h->fd = fd;
    draft->id = folder_id_of(fd, "", 0);
}

void folder_drafts_note_write(struct folder_server *s, const char *path, const struct folder_host *author)
{
    for (struct folder_handle *h = LIST_FIRST(&s->drafts); h; h = LIST_NEXT(h, draft_link)) {
        struct folder_spot at = {.folder = -1};
        const bool is_concerned = h->draft.is_placed && h->host != author && strcmp(h->path, path) == 0;
        if (!is_concerned || folder_spot_open(s, path, &at)) continue;
        if (folder_id_of(at.folder, at.name, AT_SYMLINK_NOFOLLOW) == h->draft.id) {
            if (!author && s->options.own_ranks)
                overtake(s, h, &at);
            else
                h->draft.is_shared = true;
        }
        close(at.folder);
    }
}

// ---- its removal and its rename ----

// On a local disk, the file that the draft has truncated would go along. Another host's file of that name must stay.
static bool owns_old_file(const struct folder_target *t, const struct folder_draft *draft)
{
    return t->found.mode && !t->rival && !draft->is_overtaken;
}

int folder_draft_remove(struct folder_server *s, struct folder_request *r)
{
    struct folder_handle *h = r->handle;
    struct folder_target t;
    if (!h->draft.is_wanted) return EINVAL;
    const int error = folder_target_inspect(s, h, &r->spot, &t);
    if (error) return error;
    if (owns_old_file(&t, &h->draft) && unlinkat(r->spot.folder, r->spot.name, 0) && errno != ENOENT) return errno;
    r->events = IN_DELETE;
    const bool was_taken_away = h->draft.is_placed && !t.found.mode;
    folder_draft_discard(h);
    return was_taken_away ? ENOENT : 0;
}

// A rank of the starter may save the target during the sync, and must then count as a rival.
int folder_draft_sync_renamed(struct folder_server *s, struct folder_handle *h, const char *target)
{
    char located[JOINED_SIZE];
    if (!h->draft.has_unsynced_bytes || h->draft.error) return 0;
    if (!folder_id_of(AT_FDCWD, folder_locate(s, target, located), AT_SYMLINK_NOFOLLOW)) return 0;
    if (fsync(h->fd)) return errno;
    h->draft.has_unsynced_bytes = false;
    folder_changes_take(s);
    return 0;
}

// The old file stays a former until the draft is finished.
static int take_old_file_along(struct folder_server *s, struct folder_request *r, const struct folder_target *from)
{
    struct folder_staged old;
    if (!owns_old_file(from, &r->handle->draft)) return 0;
    r->events |= IN_DELETE | IN_MOVE;
    if (!S_ISREG(from->found.mode) || !from->found.size) return unlinkat(r->spot.folder, r->spot.name, 0) ? errno : 0;
    const int error = folder_stage_move(s, &r->spot, &old);
    if (!error) (void)folder_former_add(&r->handle->draft, &old, r->path);
    return error;
}

// A synced draft has its new path when the call returns. Any other waits in the staging folder, so that hosts which
// save under one temporary name don't meet there.
static int move_draft(struct folder_server *s, struct folder_request *r, const struct folder_target *from,
                      const struct folder_target *to)
{
    struct folder_handle *h = r->handle;
    const bool takes_path = h->draft.is_synced && !h->draft.error && !folder_target_beats(to, h);
    int error = h->draft.is_placed ? 0 : take_old_file_along(s, r, from);
    if (error) return error;
    if (takes_path) return folder_draft_place(s, h, &r->spot, to, false);
    return h->draft.is_placed ? folder_draft_withdraw(s, h, &r->spot, false) : 0;
}

int folder_draft_rename(struct folder_server *s, struct folder_request *r, const struct folder_spot *to)
{
    struct folder_handle *h = r->handle;
    struct folder_target source, target;
    if (!h->draft.is_wanted) return EINVAL;
    if (strcmp(r->path, to->path) == 0) return 0;
    if (faccessat(to->folder, ".", W_OK, 0)) return errno;
    int error = folder_target_inspect(s, h, &r->spot, &source);
    if (!error) error = folder_target_inspect(s, h, to, &target);
    if (error) return error;
    if (h->draft.is_placed && source.found.id != h->draft.id) return ENOENT;  // Somebody has taken it away.

    struct folder_former *former = folder_former_at_path(&h->draft);
    const bool was_renamed = h->draft.was_renamed;
    h->draft.was_renamed = true;
    error = move_draft(s, r, &source, &target);
    if (error) {
        h->draft.was_renamed = was_renamed;
        return error;
    }
    if (former) former->path = folder_copy_text(r->path);
    folder_replace_text(&h->path, to->path);
    folder_access_add_result(s, to->name, h->draft.id);
    return 0;
}
