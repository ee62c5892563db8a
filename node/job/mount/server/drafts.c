// Drafts on the server. A host's new or truncated file is a draft in a staging folder on the starter's disk, so it
// needs no room on the lender, and outlasts the lender's loss. Only fsync tells a log from a slow checkpoint.
// fate.h has the states, and decides each move.
//
//   NONE --OPEN--> STAGED <--SHOW, WRITE--> AWAITS_BYTE
//                   |  ^
//       FSYNC, SHOW |  | RENAME while it is unsynced; a lower rank's version comes
//                   v  |
//                  PLACED, PLACED_OVER_EMPTY --the starter's rank writes to it--> OVERTAKEN
//
//   A placed draft has its path, and the old file is a *former* in the staging folder. A draft begins as PLACED with
//   O_EXCL, and on one host if its path is free. In any of these states it ends by (publishing.c)
//     PUBLISH         NONE: it takes its path for good, and its formers go; or ENDED: it has lost, and is kept
//     REMOVE, CLOSE   ENDED: it is deleted with its formers, as its program wants
//     a dropped host  ENDED: a synced one stays, and its former is kept; any other is kept, and its former returns
//
// Invariants
//   1. Only a staged draft has a file of its own in a staging folder.
//   2. A draft has formers only until its end.
//   3. An overtaken draft never takes a path, and one with an error is never published.
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/mount/server/state.h"

// A draft that is merely shown displaces no larger file, since a killed server puts nothing back.
enum { FORMER_BYTES_MAX = 16 << 20 };

void folder_draft_enter(struct folder_draft *draft, enum folder_draft_state state)
{
    const bool is_staged = folder_state_is_staged(state);
    check(folder_state_may_follow(draft->state, state));
    check(is_staged || !draft->own.stage);
    check(is_staged || folder_state_is_placed(state) || SLIST_EMPTY(&draft->formers));
    check(state != DRAFT_NONE || !draft->error);
    draft->state = state;
}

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
    bool is_placed = false;
    if (found->mode && m->flags & OPEN_EXCLUSIVE) return EEXIST;
    if (found->mode && !S_ISREG(found->mode)) return ESTALE;
    if (found->mode && faccessat(r->spot.folder, r->spot.name, W_OK, 0) && errno != ENOENT) return errno;
    // Programs use O_EXCL as a lock. On one host, a new file harms nothing, and other jobs must find it as at home.
    if (m->flags & OPEN_EXCLUSIVE || (s->options.is_alone && !found->mode)) {
        *fd = folder_open_regular(&r->spot, O_RDWR | O_CREAT | O_EXCL, m->mode & ACCESSPERMS);
        if (*fd < 0 && (errno != EEXIST || m->flags & OPEN_EXCLUSIVE)) return errno;
        is_placed = *fd >= 0;
    }
    if (is_placed) {
        r->events = IN_CREATE;
    } else {
        const int error = folder_stage_create(s, &r->spot, m->mode & ACCESSPERMS, &draft->own, fd);
        if (error) return error;
    }
    folder_truncation_note(s, &r->spot, found, &draft->truncated);
    if (found->mode) inherit_rights(&r->spot, *fd);
    folder_draft_enter(draft, is_placed ? DRAFT_PLACED : DRAFT_STAGED);
    draft->has_unsynced_bytes = true;
    draft->id = folder_id_of(*fd, "", 0);
    draft->epoch = m->epoch;
    draft->known = m->flags & OPEN_INFORMED ? s->serial : r->host->known;
    (void)folder_reply_size_and_time(r, *fd);
    return 0;
}

// ---- to its path, while it is unfinished ----

static int place_unfinished(struct folder_server *s, struct folder_handle *h, struct folder_target *t)
{
    struct folder_fate fate;
    const int error = folder_draft_decide(s, h, t, OCCASION_SHOWN, &fate);
    if (error || fate.move == MOVE_NONE) return error;
    if (fate.move == MOVE_OVERWRITE) return folder_draft_join(s, h, t, true);
    return folder_draft_place(s, h, NULL, t, &fate);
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
    check(folder_draft_is_wanted(r->handle) && !draft->error);
    draft->history.was_synced = true;
    draft->has_unsynced_bytes = false;
    if (folder_draft_is_placed(r->handle)) return 0;
    folder_changes_take(s);  // fsync takes time.
    int error = folder_thaw(s, r->path, THAW_TO_WRITE);
    if (!error) error = folder_spot_open(s, r->path, &r->spot);
    if (error) return error == ESTALE ? 0 : error;
    return inspect_and_place(s, r);
}

static int show_for_lock(struct folder_server *s, struct folder_handle *h, struct folder_target *t)
{
    struct folder_fate fate;
    const int error = folder_draft_decide(s, h, t, OCCASION_LOCKED, &fate);
    if (error || fate.move == MOVE_NONE) return error;
    return fate.move == MOVE_REFUSE ? EBUSY : folder_draft_place(s, h, NULL, t, &fate);
}

int folder_serve_show(struct folder_server *s, struct folder_request *r)
{
    struct folder_draft *draft = &r->handle->draft;
    struct folder_target t;
    const bool is_for_lock = r->message->type == FOLDER_SHOW && r->message->flags & SHOW_LOCKED;
    if (!folder_draft_is_wanted(r->handle) || draft->error || !(s->options.is_alone || is_for_lock)) return EINVAL;
    const int error = folder_target_inspect(s, r->handle, &r->spot, &t);
    if (error) return error;
    if (is_for_lock) return show_for_lock(s, r->handle, &t);
    if (folder_draft_is_placed(r->handle)) return 0;
    if (t.found.size > FORMER_BYTES_MAX) return EFBIG;
    // An empty draft may be a lock file's, and all processes must lock one inode.
    if (!t.found.size || folder_size_of(r->handle->fd)) return inspect_and_place(s, r);
    if (draft->state == DRAFT_STAGED) folder_draft_enter(draft, DRAFT_AWAITS_BYTE);
    return 0;
}

void folder_draft_show_if_due(struct folder_server *s, struct folder_request *r)
{
    if (r->handle->draft.state != DRAFT_AWAITS_BYTE) return;
    folder_draft_enter(&r->handle->draft, DRAFT_STAGED);
    if (folder_spot_open(s, r->path, &r->spot) == 0) (void)folder_serve_show(s, r);
}

// The starter's ranks write straight to the disk, so one that saves the same path writes into a placed draft's inode.
// That version is the lowest rank's, and the draft's further bytes mustn't mix with it.
static void overtake(struct folder_server *s, struct folder_handle *h, const struct folder_spot *at)
{
    struct folder_draft *draft = &h->draft;
    int fd = -1;
    folder_draft_enter(draft, DRAFT_OVERTAKEN);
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
        const bool is_concerned = folder_draft_is_placed(h) && h->host != author && strcmp(h->path, path) == 0;
        if (!is_concerned || folder_spot_open(s, path, &at)) continue;
        if (folder_id_of(at.folder, at.name, AT_SYMLINK_NOFOLLOW) == h->draft.id) {
            if (!author && s->options.own_ranks)
                overtake(s, h, &at);
            else
                h->draft.history.was_shared = true;
        }
        close(at.folder);
    }
}

// ---- its removal and its rename ----

// On a local disk, the file that the draft has truncated would go along. Another host's file of that name must stay.
static bool owns_old_file(const struct folder_target *t, const struct folder_draft *draft)
{
    return t->found.mode && !t->rival && draft->state != DRAFT_OVERTAKEN;
}

int folder_draft_remove(struct folder_server *s, struct folder_request *r)
{
    struct folder_handle *h = r->handle;
    struct folder_target t;
    if (!folder_draft_is_wanted(h)) return EINVAL;
    const int error = folder_target_inspect(s, h, &r->spot, &t);
    if (error) return error;
    if (owns_old_file(&t, &h->draft) && unlinkat(r->spot.folder, r->spot.name, 0) && errno != ENOENT) return errno;
    r->events = IN_DELETE;
    const bool was_taken_away = folder_draft_is_placed(h) && !t.found.mode;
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

static int move_draft(struct folder_server *s, struct folder_request *r, const struct folder_target *from,
                      struct folder_target *to)
{
    struct folder_handle *h = r->handle;
    struct folder_fate fate;
    int error = folder_draft_is_placed(h) ? 0 : take_old_file_along(s, r, from);
    if (!error) error = folder_draft_decide(s, h, to, OCCASION_RENAMED, &fate);
    if (error || fate.move == MOVE_NONE) return error;
    if (fate.move == MOVE_WITHDRAW) return folder_draft_withdraw(s, h, &r->spot, false);
    return folder_draft_place(s, h, &r->spot, to, &fate);
}

int folder_draft_rename(struct folder_server *s, struct folder_request *r, const struct folder_spot *to)
{
    struct folder_handle *h = r->handle;
    struct folder_target source, target;
    if (!folder_draft_is_wanted(h)) return EINVAL;
    if (strcmp(r->path, to->path) == 0) return 0;
    if (faccessat(to->folder, ".", W_OK, 0)) return errno;
    int error = folder_target_inspect(s, h, &r->spot, &source);
    if (!error) error = folder_target_inspect(s, h, to, &target);
    if (error) return error;
    if (folder_draft_is_placed(h) && source.found.id != h->draft.id) return ENOENT;  // Somebody has taken it away.

    struct folder_former *former = folder_former_at_path(&h->draft);
    const bool was_renamed = h->draft.history.was_renamed;
    h->draft.history.was_renamed = true;
    error = move_draft(s, r, &source, &target);
    if (error) {
        h->draft.history.was_renamed = was_renamed;
        return error;
    }
    if (former) former->path = folder_copy_text(r->path);
    folder_replace_text(&h->path, to->path);
    folder_access_add_result(s, to->name, h->draft.id);
    return 0;
}
