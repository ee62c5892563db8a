// Rules of the .gitignore files in a folder and its subfolders, while a walk goes through them: gitignore(5). One
// thread.
#ifndef LLM_TOOLS_DATA_IGNORED_H
#define LLM_TOOLS_DATA_IGNORED_H

#include <stdbool.h>
#include <stddef.h>

enum { IGNORED_RULES_MAX = 2048, IGNORED_PATTERN = 256 };  // further rules and longer ones don't count

struct ignored {
    struct ignored_rule {
        size_t base;  // length of its folder's path
        bool negated, folders, anchored;
        char pattern[IGNORED_PATTERN];
    } rules[IGNORED_RULES_MAX];
    size_t count;
};

// Adds the rules of a folder when the walk enters it, and removes them when it leaves.
void ignored_enter(struct ignored *g, const char *folder);
void ignored_leave(struct ignored *g, const char *folder);
// `path` begins with the paths of the entered folders.
bool ignored_has(const struct ignored *g, const char *path, bool folder);

// Adds the rules that the Git repository around a folder has for it: those of the folders above, and .git/info/exclude.
// `folder` is a real path. It adds none if they ignore the folder itself, since the user has named that.
void ignored_enter_above(struct ignored *g, const char *folder);

#endif
