// Paths as text, without a look at the file system. Pure; any thread.
#ifndef CORE_PATH_H
#define CORE_PATH_H

#include <stdbool.h>
#include <stddef.h>

// A clean path is absolute, and has no ".", "..", doubled or final slash, and no control character.
bool path_is_clean(const char *path);
// Is `path` the folder, or inside it? Both are clean.
bool path_is_within(const char *path, const char *folder);
// Makes `path` absolute, beginning at the folder `base` if it is relative, and removes ".", ".." and spare slashes as a
// shell's `cd` does. False: it doesn't fit, or has a control character.
bool path_make_clean(const char *base, const char *path, char *out, size_t size);

#endif
