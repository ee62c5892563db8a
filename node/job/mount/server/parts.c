// Files that several hosts write at once. A draft is private, so the hosts' writes don't meet in one inode as at home.
// The kind of their writes tells whether one version is as good as the file at home:
//
//   whole saves   Each rank writes from the beginning, without a gap. One version wins at home, too.
//   appends       The draft takes them to its end (sharing.c).
//   parts         A rank skips bytes, or writes into the old file. At home all parts would stay, so the job fails.
#include <string.h>

#include "node/job/mount/server/state.h"

// A truncation doesn't lower the end, since the ranks of a host share a handle, and each goes on at its own offset.
void folder_handle_note_write(struct folder_handle *h, uint64_t offset, uint64_t size)
{
    h->draft.has_unsynced_bytes = true;
    if (offset > h->written_end) h->writes_parts = true;
    if (offset + size > h->written_end) h->written_end = offset + size;
}

static bool leaves_old_bytes(const struct folder_message *m)
{
    if (m->type == FOLDER_WRITE) return m->flags & WRITE_APPEND;
    return m->type == FOLDER_OPEN && !(m->flags & (OPEN_TRUNCATE | OPEN_EXCLUSIVE | OPEN_DRAFT));
}

void folder_change_note_kind(struct folder_change *change, const struct folder_request *r)
{
    if (r && leaves_old_bytes(r->message)) return;
    change->rewritten = change->serial;
    const struct folder_handle *h = r ? r->handle : NULL;
    change->has_parts = h && h->writes_parts && !h->draft.history.was_renamed;
}

static bool is_appended_to(const struct folder_handle *h, const struct folder_target *t)
{
    const struct folder_truncation *old = &h->draft.truncated;
    if (!t->rival || t->rival->host == STARTER || h->draft.history.was_renamed) return false;
    const bool is_same_file = S_ISREG(t->found.mode) && (!old->size || t->found.id == old->id);
    return is_same_file && t->rival->rewritten <= old->serial && t->found.size > old->size;
}

static bool has_parts_writer(const struct folder_host *host, const struct folder_target *t)
{
    for (const struct folder_handle *h = LIST_FIRST(&host->handles); h; h = LIST_NEXT(h, link)) {
        if (!h->is_writable || !h->writes_parts || folder_handle_is_private(h)) continue;
        if (strcmp(h->path, t->at->path) == 0 && folder_id_of(h->fd, "", 0) == t->found.id) return true;
    }
    return false;
}

void folder_target_find_ranks(const struct folder_server *s, const struct folder_handle *h, struct folder_target *t)
{
    for (const struct folder_host *host = s->hosts; host < s->hosts + s->host_count; host++)
        if (host != h->host && has_parts_writer(host, t)) t->has_ranks_writer = true;
    if (!is_appended_to(h, t) || folder_draft_is_overtaken(h)) return;
    if (t->found.size - h->draft.truncated.size > FOLDER_DATA_MAX) return;
    t->rival = NULL;
    t->has_others_bytes = t->has_ranks_appends = true;
}

void folder_target_name_lost_parts(struct folder_server *s, const struct folder_handle *h,
                                   const struct folder_target *t)
{
    if (h->draft.history.was_renamed) return;  // A rename replaces the whole file at home, too.
    const bool has_rivals_parts = t->rival && (t->rival->has_parts || is_appended_to(h, t));
    const bool has_left_writer = t->has_ranks_writer && folder_draft_is_placed(h);
    if (t->has_ranks_appends || has_rivals_parts || has_left_writer || h->writes_parts)
        folder_server_tell(s, h->host, NOTICE_PARTS_LOST, t->at->path, NULL, 0);
}
