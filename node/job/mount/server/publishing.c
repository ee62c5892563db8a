// The ends of a draft on the server (drafts.c): it is published, discarded or abandoned.
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/mount/server/state.h"

void folder_draft_discard(struct folder_handle *h)
{
    struct folder_draft *draft = &h->draft;
    check(draft->is_wanted);
    folder_staged_delete(&draft->own);
    for (struct folder_former *former; (former = SLIST_FIRST(&draft->formers));) {
        SLIST_REMOVE_HEAD(&draft->formers, link);
        folder_staged_delete(&former->file);
        free(former->path);
        free(former);
    }
    draft->is_wanted = draft->waits_to_show = false;
    LIST_REMOVE(h, draft_link);
}

// Keeps those that hold other programs' bytes, and with `keeps_all` the rest, too. True: it has named the draft as
// unfinished.
static bool keep_formers(struct folder_server *s, struct folder_handle *h, bool keeps_all)
{
    bool has_named = false;
    for (struct folder_former *former = SLIST_FIRST(&h->draft.formers); former; former = SLIST_NEXT(former, link)) {
        const enum folder_notice why = former->is_others ? NOTICE_DISPLACED : NOTICE_UNFINISHED;
        if (!keeps_all && !former->is_others) continue;
        folder_staged_keep(s, h->host, why, former->path ? former->path : h->path, &former->file, 0);
        has_named |= !former->is_others;
    }
    return has_named;
}

// `at` is NULL if its folder has gone.
static void keep_draft(struct folder_server *s, struct folder_handle *h, const struct folder_spot *at,
                       enum folder_notice why)
{
    const int error = folder_draft_rescue(s, h, at);
    if (error)
        folder_server_tell(s, h->host, why, h->path, NULL, error);
    else
        folder_staged_keep(s, h->host, why, h->path, &h->draft.own, h->draft.is_overtaken ? ESTALE : 0);
}

// The lowest rank wins, and the other version is kept if it differs.
static void keep_loser(struct folder_server *s, struct folder_handle *h, const struct folder_target *t)
{
    const bool has_nothing_left = h->draft.is_overtaken && (h->draft.error || !folder_size_of(h->fd));
    if (has_nothing_left)
        folder_server_tell(s, h->host, NOTICE_CONFLICT, h->path, NULL, ESTALE);
    else if (!folder_target_equals(s, t, h->fd))
        keep_draft(s, h, t->at, NOTICE_CONFLICT);
}

// A placed draft has shared its folder's fate, as at home. Only the deletion of a whole mount is taken for an accident.
static void keep_without_folder(struct folder_server *s, struct folder_handle *h)
{
    const struct folder_root *root = folder_root_find(s, h->path);
    if (root && folder_root_is_deleted(root)) h->draft.is_placed = false;
    if (h->draft.is_placed || !folder_size_of(h->fd)) return;
    const bool is_conflict = folder_removal_is_by_rank(s, h->host, h->path);
    keep_draft(s, h, NULL, is_conflict ? NOTICE_CONFLICT : NOTICE_UNPUBLISHED);
}

// ---- abandoning ----

// A lock file that others use must stay.
static bool must_leave_path(const struct folder_target *t, const struct folder_handle *h)
{
    const struct folder_draft *draft = &h->draft;
    if (!draft->is_placed || draft->is_synced || draft->is_shared || t->found.id != draft->id) return false;
    if (folder_former_at_path(draft)) return true;
    return !(draft->had_empty_file && !t->found.size) && !folder_target_is_locked(t);
}

static int give_path_back(struct folder_server *s, struct folder_handle *h, const struct folder_target *t)
{
    const bool had_empty_file = h->draft.had_empty_file;
    const int error = folder_draft_withdraw(s, h, t->at, true);
    if (error || !had_empty_file) return error;
    const int empty = folder_open_regular(t->at, O_RDONLY | O_CREAT, t->found.mode & ACCESSPERMS);
    if (empty >= 0) close(empty);
    return 0;
}

static void abandon_at(struct folder_server *s, struct folder_handle *h, const struct folder_target *t)
{
    const bool has_bytes = folder_size_of(h->fd) > 0;
    const bool had_former = folder_former_at_path(&h->draft);
    const bool hides_bytes = had_former || (!h->draft.is_placed && t->found.size);
    const int error = must_leave_path(t, h) ? give_path_back(s, h, t) : 0;
    if (error && (has_bytes || had_former)) folder_server_tell(s, h->host, NOTICE_UNFINISHED, h->path, NULL, error);
    if (h->draft.is_placed) return;
    if (folder_target_beats(t, h)) {
        if (has_bytes) keep_loser(s, h, t);
    } else if (has_bytes) {
        keep_draft(s, h, t->at, NOTICE_UNPUBLISHED);
    } else if (hides_bytes) {
        folder_server_tell(s, h->host, NOTICE_UNPUBLISHED, h->path, NULL, 0);
    }
}

void folder_draft_abandon(struct folder_server *s, struct folder_handle *h)
{
    struct folder_spot at = {.folder = -1};
    struct folder_target t;
    if (folder_spot_open(s, h->path, &at) || folder_target_inspect(s, h, &at, &t))
        keep_without_folder(s, h);
    else
        abandon_at(s, h, &t);
    if (at.folder >= 0) close(at.folder);
    (void)keep_formers(s, h, true);
    folder_draft_discard(h);
}

// ---- publishing ----

// A program renames or syncs only a file that it has finished.
static bool is_provisional(const struct folder_request *r)
{
    const struct folder_draft *draft = &r->handle->draft;
    return r->message->flags == PUBLISH_PROVISIONAL && !draft->was_renamed && !draft->is_synced;
}

// True if others may have the path's file open or locked, so that the draft's bytes must go into its inode.
static bool must_keep_inode(const struct folder_server *s, const struct folder_request *r,
                            const struct folder_target *t)
{
    const struct folder_handle *h = r->handle;
    const uint64_t size = folder_size_of(h->fd);
    if (folder_target_is_lock_file(t, h)) return true;
    const bool is_unfinished = r->message->flags & (PUBLISH_INTERRUPTED | PUBLISH_KILLED);
    const bool has_loser = (t->rival && t->found.size) || t->has_others_bytes;
    if (is_unfinished || has_loser || !folder_target_can_be_joined(t, h)) return false;
    const bool is_being_locked = r->message->flags & PUBLISH_OPEN && size <= LOCK_FILE_MAX;
    const bool is_emptied = !size && !(is_provisional(r) && t->found.size);  // An exception may come before any byte.
    return is_emptied || is_being_locked || (size <= FOLDER_DATA_MAX && folder_target_has_writer(s, t));
}

static bool would_tear(const struct folder_request *r, const struct folder_target *t)
{
    const struct folder_draft *draft = &r->handle->draft;
    if (!(r->message->flags & PUBLISH_KILLED) || draft->is_synced || draft->is_shared) return false;
    return draft->is_placed ? folder_former_at_path(draft) != NULL : t->found.size > 0;
}

static int publish(struct folder_server *s, struct folder_request *r)
{
    struct folder_handle *h = r->handle;
    const uint32_t flags = r->message->flags;
    struct folder_target t;
    int error = folder_target_inspect(s, h, &r->spot, &t);
    if (error) return error;
    if (would_tear(r, &t)) {
        r->reply.flags = PUBLISH_LOST;
        abandon_at(s, h, &t);
        return 0;
    }
    if (h->draft.is_placed) return 0;
    // An empty draft may be a lock file, and all hosts must lock one inode.
    const bool shares_lock_file = (t.rival || t.has_others_bytes) && flags & PUBLISH_OPEN && !folder_size_of(h->fd);
    if (shares_lock_file && folder_target_can_be_joined(&t, h)) return folder_draft_join(s, h, &t, false);
    if (folder_target_beats(&t, h)) {
        r->reply.flags = PUBLISH_LOST;
        keep_loser(s, h, &t);
        return 0;
    }
    error = folder_target_take_appends(s, h, &t);
    if (error) return error;
    if (must_keep_inode(s, r, &t)) return folder_draft_join(s, h, &t, true);
    const bool is_unfinished = flags & (PUBLISH_INTERRUPTED | PUBLISH_KILLED);
    error = folder_draft_place(s, h, NULL, &t, is_unfinished || is_provisional(r));
    if (!error && is_provisional(r)) folder_provisional_add(r);
    // The user may write the file, but not replace it, as another user's in a sticky folder.
    const bool is_forbidden = (error == EPERM || error == EACCES) && t.found.mode && !is_unfinished;
    return is_forbidden && folder_target_can_be_joined(&t, h) ? folder_draft_join(s, h, &t, true) : error;
}

static void keep_and_name(struct folder_server *s, struct folder_request *r)
{
    struct folder_handle *h = r->handle;
    if (keep_formers(s, h, r->message->flags & (PUBLISH_INTERRUPTED | PUBLISH_KILLED))) return;
    const bool may_be_torn = r->message->flags & PUBLISH_KILLED && h->draft.is_placed && folder_size_of(h->fd);
    if (may_be_torn) folder_server_tell(s, h->host, NOTICE_UNFINISHED, h->path, NULL, 0);
}

// Its writer may have gone on long ago, so an error ends the job. The draft is then abandoned with its host.
int folder_serve_publish(struct folder_server *s, struct folder_request *r)
{
    struct folder_handle *h = r->handle;
    if (!h->draft.is_wanted) return EINVAL;
    int error = h->draft.error;
    if (!error && !h->draft.is_placed) error = folder_thaw(s, r->path, THAW_TO_WRITE);  // Its folder may have gone.
    if (!error && h->draft.was_renamed && !h->draft.is_placed) error = folder_draft_sync_renamed(s, h, r->path);
    if (!error) error = folder_spot_open(s, r->path, &r->spot);
    if (!error) error = EEXIST;
    for (int tries = 0; error == EEXIST && tries < PLACING_TRIES; tries++) error = publish(s, r);
    const bool has_lost_folder = error == ESTALE || error == ENOENT;
    if (error && !has_lost_folder) {
        folder_server_fail(s, r->host, NOTICE_NOT_SAVED, r->path, error);
        return error;
    }
    if (has_lost_folder) {
        folder_draft_abandon(s, h);
    } else {
        keep_and_name(s, r);
        folder_draft_discard(h);
    }
    h->draft.is_private = error || r->reply.flags & PUBLISH_LOST;
    r->reply.id = h->draft.id;
    return error;
}
