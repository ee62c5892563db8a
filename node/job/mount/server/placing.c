// A draft's moves between its staging folder and its path. Each is one rename, and a file that must survive it gets a
// second name first. So the server may die between any two calls.
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "core/check.h"
#include "core/file.h"
#include "node/job/mount/server/state.h"

uint64_t folder_size_of(int fd)
{
    struct stat st;
    return fstat(fd, &st) ? UINT64_MAX : (uint64_t)st.st_size;
}

static void claim_events(struct folder_server *s, uint32_t events)
{
    if (s->request) s->request->events |= events;
}

// ---- the target ----

static const struct folder_change *find_rival(const struct folder_server *s, const struct folder_handle *h,
                                              const struct folder_spot *at)
{
    const struct folder_change *change = folder_change_find(at);
    if (!change || !change->serial || change->host == h->host->number) return NULL;
    if (change->host == STARTER && !s->options.own_ranks) return NULL;
    const bool is_known = change->serial <= h->draft.known || change->readers & folder_host_bit(h->host);
    const bool follows_change = is_known && !change->is_open;
    return change->epoch < h->draft.epoch || follows_change ? NULL : change;
}

int folder_target_inspect(struct folder_server *s, struct folder_handle *h, const struct folder_spot *at,
                          struct folder_target *out)
{
    struct stat st;
    *out = (struct folder_target){.at = at};
    const int error = folder_access_check(s, at, RULE_WRITE, &out->found);
    if (error) return error;
    if (out->found.id != h->draft.id) {
        const struct folder_change *change = folder_change_find(at);
        const bool is_outsiders = change && change->host == STARTER && !s->options.own_ranks;
        out->rival = find_rival(s, h, at);
        out->has_others_bytes = is_outsiders && change->serial > h->draft.truncated.serial && out->found.size;
        folder_target_find_ranks(s, h, out);
    }
    const bool is_deleted = fstat(h->fd, &st) == 0 && !st.st_nlink;
    if (is_deleted && out->rival && folder_draft_is_placed(h)) folder_draft_enter(&h->draft, DRAFT_STAGED);
    return 0;
}

static bool are_equal(struct folder_server *s, int a, int b)
{
    const size_t half = sizeof s->data / 2;
    const uint64_t total = folder_size_of(a);
    if (total != folder_size_of(b)) return false;
    for (uint64_t at = 0; at < total; at += half) {
        const size_t size = MIN(half, total - at);
        if (file_read_at(a, s->data, size, at) || file_read_at(b, s->data + half, size, at)) return false;
        if (memcmp(s->data, s->data + half, size) != 0) return false;
    }
    return true;
}

bool folder_target_equals(struct folder_server *s, const struct folder_target *t, int fd)
{
    const int theirs = folder_open_regular(t->at, O_RDONLY, 0);
    if (theirs < 0) return false;
    const bool is_equal = are_equal(s, fd, theirs);
    close(theirs);
    return is_equal;
}

// The draft that has taken the target's path; NULL: its file is none.
static struct folder_handle *find_holder(const struct folder_server *s, const struct folder_target *t)
{
    for (struct folder_handle *h = LIST_FIRST(&s->drafts); h; h = LIST_NEXT(h, draft_link))
        if (folder_draft_is_placed(h) && h->draft.id == t->found.id && strcmp(h->path, t->at->path) == 0) return h;
    return NULL;
}

// ---- the facts for its fate ----

static enum folder_size classify_size(uint64_t size)
{
    if (!size) return SIZE_EMPTY;
    if (size <= LOCK_FILE_MAX) return SIZE_OF_LOCK_FILE;
    return size <= FOLDER_DATA_MAX ? SIZE_COPYABLE : SIZE_LARGE;
}

static enum folder_occupant classify_occupant(const struct folder_handle *h, const struct folder_target *t)
{
    if (!t->found.mode) return OCCUPANT_NONE;
    if (folder_draft_is_placed(h) && t->found.id == h->draft.id) return OCCUPANT_SELF;
    if (!S_ISREG(t->found.mode)) return OCCUPANT_NO_FILE;
    return t->found.mode & S_IWUSR ? OCCUPANT_FILE : OCCUPANT_READ_ONLY_FILE;
}

static enum folder_author classify_author(const struct folder_handle *h, const struct folder_target *t)
{
    if (t->rival) return t->rival->host < h->host->number ? AUTHOR_LOWER_RANK : AUTHOR_HIGHER_RANK;
    return t->has_others_bytes ? AUTHOR_OTHER_PROGRAM : AUTHOR_EARLIER;
}

// The test for a lock takes that lock for a moment, so it is made only where the answer matters.
static bool needs_lock_test(const struct folder_facts *f)
{
    if (f->occupant == OCCUPANT_SELF) return f->occasion == OCCASION_ABANDONED && !f->has_former;
    if (folder_state_is_placed(f->state) || f->occasion == OCCASION_RENAMED) return false;
    return f->occasion == OCCASION_LOCKED || (f->occupant_size == SIZE_OF_LOCK_FILE && f->size <= SIZE_OF_LOCK_FILE);
}

static struct folder_fate decide_from_disk(struct folder_server *s, const struct folder_handle *h,
                                           const struct folder_target *t, enum folder_occasion occasion)
{
    const struct folder_message *m = s->request ? s->request->message : NULL;
    struct folder_facts f = {.occasion = occasion,
                             .stays_open = m && m->type == FOLDER_PUBLISH && m->flags & PUBLISH_OPEN,
                             .state = h->draft.state,
                             .history = h->draft.history,
                             .size = classify_size(folder_size_of(h->fd)),
                             .has_error = h->draft.error,
                             .has_former = folder_former_at_path(&h->draft),
                             .occupant = classify_occupant(h, t),
                             .occupant_size = classify_size(t->found.size),
                             .author = classify_author(h, t)};
    if (!S_ISREG(t->found.mode)) return folder_fate_decide(&f);
    f.is_locked = needs_lock_test(&f) && folder_target_is_locked(t);
    if (f.occupant == OCCUPANT_SELF) return folder_fate_decide(&f);
    f.is_other_draft = find_holder(s, t);
    f.is_equal = f.author == AUTHOR_HIGHER_RANK && !f.is_other_draft && folder_target_equals(s, t, h->fd);
    f.has_writer = t->has_ranks_writer || (!t->rival && folder_target_has_writer(s, t));
    return folder_fate_decide(&f);
}

int folder_draft_decide(struct folder_server *s, struct folder_handle *h, struct folder_target *t,
                        enum folder_occasion occasion, struct folder_fate *out)
{
    *out = decide_from_disk(s, h, t, occasion);
    const bool replaces = out->move == MOVE_PLACE || out->move == MOVE_OVERWRITE;
    if (!replaces || !t->has_others_bytes || occasion == OCCASION_LOCKED) return 0;
    const int error = folder_target_take_appends(s, h, t);
    if (!error && !t->has_others_bytes) *out = decide_from_disk(s, h, t, occasion);
    return error;
}

// ---- replaced files ----

struct folder_former *folder_former_add(struct folder_draft *draft, const struct folder_staged *file, const char *path)
{
    struct folder_former *former = folder_allocate(sizeof *former);
    former->file = *file;
    folder_replace_text(&former->path, path);
    SLIST_INSERT_HEAD(&draft->formers, former, link);
    return former;
}

struct folder_former *folder_former_at_path(const struct folder_draft *draft)
{
    struct folder_former *former = SLIST_FIRST(&draft->formers);
    while (former && former->path) former = SLIST_NEXT(former, link);
    return former;
}

// The holder waits in the staging folder again, and the file that it has replaced becomes the successor's former.
static void displace(struct folder_handle *holder, const struct folder_staged *staged, struct folder_draft *successor)
{
    struct folder_former *former = folder_former_at_path(&holder->draft);
    holder->draft.own = *staged;
    holder->is_name_synced = false;
    folder_draft_enter(&holder->draft, DRAFT_STAGED);
    if (!former) return;
    SLIST_REMOVE(&holder->draft.formers, former, folder_former, link);
    SLIST_INSERT_HEAD(&successor->formers, former, link);
}

// Renames a file to the spot, and gives the spot's old file a name in a staging folder.
static int replace_and_stage(struct folder_server *s, int folder, const char *name, const struct folder_spot *to,
                             struct folder_staged *old)
{
    int error = folder_stage_link(s, to, old);
    const bool lacks_hard_links = error == EPERM || error == EOPNOTSUPP || error == EMLINK;
    if (lacks_hard_links) error = folder_stage_move(s, to, old);
    if (error) return error;
    if (renameat(folder, name, to->folder, to->name) == 0) return 0;
    error = errno;
    if (lacks_hard_links)
        (void)renameat(folder_staged_folder(old), old->name, to->folder, to->name);
    else
        folder_staged_delete(old);
    return error;
}

// ---- copies ----

// With the file's mode and time.
static int copy_file(int from, int to)
{
    struct stat st;
    if (fstat(from, &st) || ftruncate(to, 0)) return errno;
    for (off_t at = 0; at < st.st_size;) {
        const ssize_t n = sendfile(to, from, &at, (size_t)(st.st_size - at));
        if (n <= 0) return n ? errno : EIO;
    }
    // Another user's file keeps its own.
    (void)fchmod(to, st.st_mode & ACCESSPERMS);
    (void)futimens(to, (struct timespec[]){st.st_atim, st.st_mtim});
    return 0;
}

static void go_on_in(struct folder_server *s, struct folder_handle *h, int fd)
{
    close(h->fd);
    folder_staged_delete(&h->draft.own);
    h->fd = fd;
    h->draft.id = folder_id_of(fd, "", 0);
    folder_access_add_result(s, strrchr(h->path, '/') + 1, h->draft.id);
}

static int restage(struct folder_server *s, struct folder_handle *h, const struct folder_spot *at)
{
    struct folder_staged copy = {0};
    int fd = -1;
    int error = at ? folder_stage_create(s, at, S_IRUSR | S_IWUSR, &copy, &fd)
                   : folder_stage_create_near(s, h->path, S_IRUSR | S_IWUSR, &copy, &fd);
    if (error) return error;
    error = copy_file(h->fd, fd);
    if (!error && (h->draft.history.was_synced || h->draft.history.was_renamed) && fsync(fd)) error = errno;
    if (error) {
        close(fd);
        folder_staged_delete(&copy);
        return error;
    }
    go_on_in(s, h, fd);
    h->draft.own = copy;
    return 0;
}

int folder_draft_rescue(struct folder_server *s, struct folder_handle *h, const struct folder_spot *at)
{
    struct folder_staged *own = &h->draft.own;
    check(folder_state_is_staged(h->draft.state));
    if (own->stage && folder_id_of(folder_staged_folder(own), own->name, AT_SYMLINK_NOFOLLOW) == h->draft.id) return 0;
    own->stage = NULL;
    return restage(s, h, at);
}

int folder_target_keep_copy(struct folder_server *s, const struct folder_target *t)
{
    struct folder_staged copy = {0};
    int to = -1;
    const int from = folder_open_regular(t->at, O_RDONLY, 0);
    if (from < 0) return errno;
    int error = folder_stage_create(s, t->at, S_IRUSR | S_IWUSR, &copy, &to);
    if (!error) error = copy_file(from, to);
    close(from);
    if (to >= 0) close(to);
    if (error)
        folder_staged_delete(&copy);
    else
        folder_staged_keep(s, &s->hosts[t->rival->host], NOTICE_CONFLICT, t->at->path, &copy, 0);
    return error;
}

// ---- to its path ----

static int rename_to_target(struct folder_server *s, struct folder_handle *h, const struct folder_spot *from,
                            const struct folder_target *t, struct folder_staged *old)
{
    const bool is_placed = folder_draft_is_placed(h);
    const int folder = is_placed ? from->folder : folder_staged_folder(&h->draft.own);
    const char *name = is_placed ? from->name : h->draft.own.name;
    // Another job may be creating a lock file of that name.
    if (!t->found.mode && !h->draft.history.was_renamed)
        return folder_rename_exclusively(folder, name, t->at->folder, t->at->name);
    const bool must_sync = t->found.mode && h->draft.history.was_renamed && h->draft.has_unsynced_bytes;
    if (must_sync && fsync(h->fd)) return errno;
    if (old) return replace_and_stage(s, folder, name, t->at, old);
    return renameat(folder, name, t->at->folder, t->at->name) ? errno : 0;
}

int folder_draft_place(struct folder_server *s, struct folder_handle *h, const struct folder_spot *from,
                       const struct folder_target *t, const struct folder_fate *fate)
{
    struct folder_draft *draft = &h->draft;
    struct folder_staged old = {0};
    const bool was_placed = folder_draft_is_placed(h), stages_old = fate->old != OLD_DELETED;
    check(fate->move == MOVE_PLACE && (from || !was_placed));

    int error = was_placed ? 0 : folder_draft_rescue(s, h, t->at);
    if (!error) error = rename_to_target(s, h, from, t, stages_old ? &old : NULL);
    if (error == EXDEV && !was_placed) {  // Its host has renamed it to another file system.
        error = restage(s, h, t->at);
        if (!error) error = rename_to_target(s, h, from, t, stages_old ? &old : NULL);
    }
    if (error) return error;

    claim_events(s, IN_MOVE);
    draft->own.stage = NULL;
    h->is_name_synced = false;
    if (fate->old == OLD_RESTAGED) {
        displace(find_holder(s, t), &old, draft);
    } else if (fate->old == OLD_LOSES) {
        check(t->rival->host > h->host->number);
        folder_staged_keep(s, &s->hosts[t->rival->host], NOTICE_CONFLICT, t->at->path, &old, 0);
    } else if (stages_old) {
        folder_former_add(draft, &old, NULL)->is_others = fate->old == OLD_OTHERS;
    }
    const bool had_empty_file = S_ISREG(t->found.mode) && !stages_old && fate->is_undoable;
    folder_draft_enter(draft, had_empty_file ? DRAFT_PLACED_OVER_EMPTY : DRAFT_PLACED);
    const bool was_used_by_ranks = fate->old == OLD_OTHERS && (t->has_ranks_appends || t->has_ranks_writer);
    if (fate->old == OLD_LOSES || was_used_by_ranks) folder_target_name_lost_parts(s, h, t);
    return 0;
}

int folder_draft_join(struct folder_server *s, struct folder_handle *h, const struct folder_target *t, bool overwrites)
{
    struct stat st;
    check(folder_state_is_staged(h->draft.state));
    if (fstat(h->fd, &st)) return errno;
    const int fd = folder_open_regular(t->at, O_RDWR | O_CREAT, st.st_mode & ACCESSPERMS);
    if (fd < 0) return errno;
    if (overwrites) claim_events(s, IN_CREATE | IN_MODIFY);
    int error = overwrites ? copy_file(h->fd, fd) : 0;
    if (!error && h->draft.history.was_synced && fsync(fd)) error = errno;
    if (error) {
        close(fd);
        return error;
    }
    go_on_in(s, h, fd);
    folder_draft_enter(&h->draft, DRAFT_PLACED_OVER_EMPTY);
    return 0;
}

// ---- from its path ----

// An exchange needs no room, even on a full disk. NFS has none.
int folder_staged_restore(struct folder_server *s, const struct folder_staged *file, const struct folder_spot *at,
                          struct folder_staged *displaced)
{
    const int folder = folder_staged_folder(file);
    if (renameat2(folder, file->name, at->folder, at->name, RENAME_EXCHANGE))
        return replace_and_stage(s, folder, file->name, at, displaced);
    *displaced = *file;
    return 0;
}

int folder_draft_withdraw(struct folder_server *s, struct folder_handle *h, const struct folder_spot *at,
                          bool restores_former)
{
    struct folder_draft *draft = &h->draft;
    struct folder_former *former = restores_former ? folder_former_at_path(draft) : NULL;
    check(folder_draft_is_placed(h));
    const int error =
        former ? folder_staged_restore(s, &former->file, at, &draft->own) : folder_stage_move(s, at, &draft->own);
    if (error) {
        draft->own.stage = NULL;
        return error;
    }
    claim_events(s, IN_MOVE);
    h->is_name_synced = false;
    folder_draft_enter(draft, DRAFT_STAGED);
    if (former) SLIST_REMOVE(&draft->formers, former, folder_former, link);
    free(former);
    return 0;
}
