// Mounted folders on the server's disk. The user may move one while its job runs. Requests keep the old paths, and the
// server finds the folder by its descriptor, so the job goes on as one at home does in its working folder.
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
    s->roots[s->root_count++] = (struct folder_root){.path = path, .folder = folder, .id = folder_id_of(folder, "", 0)};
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

// At home, a program's absolute paths would have led into the new folder, and its relative ones into the old one.
void folder_roots_close(struct folder_server *s)
{
    for (struct folder_root *root = s->roots; root < s->roots + s->root_count; root++) {
        const uint64_t id_at_path = folder_id_of(AT_FDCWD, root->path, 0);
        const bool is_supplanted = id_at_path && id_at_path != root->id;
        if (root->was_changed && is_supplanted)
            folder_server_tell(s, s->hosts, NOTICE_SUPPLANTED, root->path, root->moved_to, 0);
        close(root->folder);
        free(root->moved_to);
    }
}
