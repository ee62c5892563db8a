// Provisional saves. In a job with a network, any packet publishes the files that its host has closed, also one that an
// exception has just cut off. So the server keeps the replaced version until the host knows whether its writer is well.
//
//   PUBLISH with PUBLISH_PROVISIONAL --> the draft has its path, and the replaced file waits in a staging folder
//     SETTLE                       the replaced file is deleted
//     SETTLE_FAILED before that    it returns, and the host's version is kept, unless that has changed since
//     a dropped host               it is deleted, since no writer is known to have failed
//
// The host decides (node/job/mount/client/provisional.c), so a slow link changes nothing.
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "core/check.h"
#include "node/job/mount/server/state.h"

struct folder_provisional {
    uint64_t handle;  // its key
    char *path;
    struct folder_entry saved;    // without its texts
    struct folder_staged former;  // none: the path was free, or its file empty
    TAILQ_ENTRY(folder_provisional) link;
};

static struct folder_provisional *find_provisional(struct folder_host *host, uint64_t handle)
{
    return folder_tree_find(&host->provisionals_by_handle, &handle, folder_compare_numbers);
}

void folder_provisional_add(struct folder_handle *h)
{
    struct folder_former *former = folder_former_at_path(&h->draft);
    struct folder_entry saved;
    check(folder_draft_is_placed(h));
    const bool is_others = former && former->is_others;  // Such a file is kept in any case.
    if (is_others || folder_entry_stat(h->fd, "", &saved) || (!former && !saved.size)) return;
    if (find_provisional(h->host, h->number)) return;  // A handle that holds locks may save again.
    struct folder_provisional *p = folder_allocate(sizeof *p);
    *p = (struct folder_provisional){.handle = h->number, .path = folder_copy_text(h->path), .saved = saved};
    if (former) {
        p->former = former->file;
        former->file.stage = NULL;
    }
    TAILQ_INSERT_TAIL(&h->host->provisionals, p, link);
    folder_tree_add(&h->host->provisionals_by_handle, p, folder_compare_numbers);
}

// A later save or an append shows that the file was closed in good order.
static bool is_as_saved(const struct folder_provisional *p, const struct folder_spot *at)
{
    struct folder_entry found;
    if (folder_entry_stat(at->folder, at->name, &found)) return false;
    return found.id == p->saved.id && found.size == p->saved.size && found.mtime_ns == p->saved.mtime_ns;
}

static void put_back(struct folder_server *s, const struct folder_host *host, struct folder_provisional *p)
{
    struct folder_spot at = {.folder = -1};
    struct folder_staged own = {0};
    if (folder_spot_open(s, p->path, &at) == 0 && is_as_saved(p, &at)) {
        const bool has_former = p->former.stage;
        const int error =
            has_former ? folder_staged_restore(s, &p->former, &at, &own) : folder_stage_move(s, &at, &own);
        if (!error)
            folder_staged_keep(s, host, NOTICE_UNPUBLISHED, p->path, &own, has_former ? ECANCELED : 0);
        else if (has_former)
            folder_staged_keep(s, host, NOTICE_UNFINISHED, p->path, &p->former, 0);
        else
            folder_server_tell(s, host, NOTICE_UNFINISHED, p->path, NULL, error);
        p->former.stage = NULL;
    }
    if (at.folder >= 0) close(at.folder);
}

static void remove_provisional(struct folder_host *host, struct folder_provisional *p)
{
    (void)tdelete(p, &host->provisionals_by_handle, folder_compare_numbers);
    TAILQ_REMOVE(&host->provisionals, p, link);
    folder_staged_delete(&p->former);
    free(p->path);
    free(p);
}

// The oldest come first. So of several saves of one path, only the last is taken back.
void folder_provisionals_end(struct folder_server *s, struct folder_host *host, bool has_failed)
{
    for (struct folder_provisional *p = TAILQ_FIRST(&host->provisionals), *next; p; p = next) {
        next = TAILQ_NEXT(p, link);
        if (has_failed) put_back(s, host, p);
        remove_provisional(host, p);
    }
}

int folder_serve_settle(struct folder_server *s, struct folder_request *r)
{
    struct folder_provisional *p = find_provisional(r->host, r->message->id);
    if (r->message->flags & SETTLE_FAILED)
        folder_provisionals_end(s, r->host, true);
    else if (p)
        remove_provisional(r->host, p);
    return 0;
}
