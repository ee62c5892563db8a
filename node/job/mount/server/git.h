// Git's folders in the mounts: the list of the paths that lenders may read and write there (docs/files.md). A *Git
// folder* is named .git, or has what Git takes for a repository: HEAD, beside objects and refs or beside commondir.
//
// Invariants, for lenders
//   1. They write only data: objects, refs, logs, the index and messages. Git runs nothing that these name.
//   2. They complete no Git folder, under any name, and remove no name by which one is known.
//   3. They make no link in a Git folder, and only regular files move in, out or within.
//   4. They read configuration and logs through a mask (masks.c), and a file keeps its mask under each name.
#ifndef NODE_JOB_MOUNT_SERVER_GIT_H
#define NODE_JOB_MOUNT_SERVER_GIT_H

#include <stdbool.h>

#define GIT_FOLDER ".git"

enum git_right { GIT_OUTSIDE, GIT_DENIED, GIT_READ, GIT_WRITE };
enum folder_mask { MASK_NONE, MASK_CONFIG, MASK_URLS, MASK_ALL };

struct git_rule {
    enum git_right right;
    enum folder_mask mask;
};

// `depth` counts the path's last names, which lie in a Git folder; 0: it is outside. Pure.
struct git_rule folder_git_rule(const char *path, unsigned depth, bool is_folder);
// True for the names in a Git folder that may be replaced, but not removed. Pure.
bool folder_git_needs(const char *name);
// These two take a folder's descriptor.
bool folder_git_is_complete(int folder);
bool folder_git_would_complete(int folder, const char *name);  // if it got this name

#endif
