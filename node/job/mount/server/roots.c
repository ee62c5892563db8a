// Mounted folders on the server's disk. The user may move one while its job runs. Requests keep the old paths, and the
// server finds the folder by its descriptor, so the job goes on as one at home does in its working folder. If another
// folder then takes the path, routes.c decides.
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "core/check.h"
#include "core/path.h"
#include "node/job/mount/server/state.h"

void folder_root_add(struct folder_server *s, const char *path)
{
    check(s->root_count < FOLDER_MOUNTS_MAX);
    const int folder = open(path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0) return;  // folder_server_add_host fails the job.
    const uint64_t id = folder_id_of(folder, "", 0);
    s->roots[s->root_count++] = (struct folder_root){.path = path, .folder = folder, .id = id, .shown_id = id};
    folder_server_guard_route(s, path, path);
}

struct folder_root *folder_root_find(struct folder_server *s, const char *path)
{
    for (struct folder_root *root = s->roots; root < s->roots + s->root_count; root++)
        if (path[0] == '/' && path_is_within(path, root->path)) return root;
    return NULL;
}

bool folder_root_follow(struct folder_server *s, struct folder_root *root)
{
    char now[PATH_MAX];
    if (!folder_path_of(root->folder, now) || folder_id_of(AT_FDCWD, now, AT_SYMLINK_NOFOLLOW) != root->id)
        return false;
    if (strcmp(now, root->moved_to ? root->moved_to : root->path) == 0) return false;
    folder_replace_text(&root->moved_to, now);
    folder_server_tell(s, s->hosts, NOTICE_MOVED, root->path, now, 0);
    return true;
}

bool folder_root_is_deleted(const struct folder_root *root)
{
    struct stat st;
    return fstat(root->folder, &st) || !st.st_nlink;
}

const char *folder_locate(struct folder_server *s, const char *path, char out[JOINED_SIZE])
{
    const struct folder_root *root = folder_root_find(s, path);
    if (!root || !root->moved_to) return path;
    const bool fits = snprintf(out, JOINED_SIZE, "%s%s", root->moved_to, path + strlen(root->path)) < JOINED_SIZE;
    return fits ? out : "";
}

// ---- a new folder at its path ----

// The user has shared the path, so the new folder passes the checks of the first one. A link would share another path.
static bool may_be_shown(struct folder_server *s, const struct folder_root *root, int folder)
{
    char real[PATH_MAX];
    const uint64_t id = folder_id_of(folder, "", 0);
    if (!folder_path_of(folder, real) || strcmp(real, root->path) != 0) return false;
    for (const struct folder_root *other = s->roots; other < s->roots + s->root_count; other++)
        if (other->id == id) return false;  // A folder has only one watch.
    const struct folder_spot at = {.folder = AT_FDCWD, .path = root->path, .name = root->path};
    return faccessat(folder, ".", R_OK | X_OK, 0) == 0 && folder_access_live_folder(s, &at) == id;
}

// The deletion of a whole mount is taken for an accident, so these drafts take their paths again at their ends.
static void rescue_drafts(struct folder_server *s, const struct folder_root *deleted)
{
    for (struct folder_handle *h = LIST_FIRST(&s->drafts); h; h = LIST_NEXT(h, draft_link)) {
        struct stat st;
        if (!folder_draft_is_placed(h) || !path_is_within(h->path, deleted->path)) continue;
        if (fstat(h->fd, &st) == 0 && !st.st_nlink) folder_draft_enter(&h->draft, DRAFT_STAGED);
    }
}

bool folder_root_adopt(struct folder_server *s, struct folder_root *root)
{
    char *moved_to = root->moved_to;
    const int folder = open(root->path, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (folder < 0) return false;
    root->moved_to = NULL;  // The checks must look at the path itself.
    if (!may_be_shown(s, root, folder)) {
        root->moved_to = moved_to;
        close(folder);
        return false;
    }
    if (moved_to) folder_server_tell(s, s->hosts, NOTICE_MOVED, root->path, NULL, 0);
    free(moved_to);
    if (folder_root_is_deleted(root)) rescue_drafts(s, root);
    close(root->folder);
    root->folder = folder;
    root->id = folder_id_of(folder, "", 0);
    folder_watches_adopt(s, root);
    return true;
}

void folder_roots_close(struct folder_server *s)
{
    folder_routes_free(s);
    for (struct folder_root *root = s->roots; root < s->roots + s->root_count; root++) {
        close(root->folder);
        free(root->moved_to);
    }
}
