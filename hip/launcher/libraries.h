// Shared libraries that a launcher needs: the files that this process has loaded for the program or for a GPU's driver,
// wherever it found them. Any thread.
#ifndef HIP_LAUNCHER_LIBRARIES_H
#define HIP_LAUNCHER_LIBRARIES_H

#include <limits.h>
#include <stdbool.h>
#include <stddef.h>

enum { LAUNCHER_LIBRARIES_MAX = 128 };

struct launcher_libraries {
    size_t count;
    struct launcher_library {
        char name[NAME_MAX + 1];  // by which the loader is asked for it
        char path[PATH_MAX];      // without links
    } of[LAUNCHER_LIBRARIES_MAX];
};

// Lists those that the program is linked with, and those that they need.
void launcher_libraries_of_program(struct launcher_libraries *out);
// Adds the loaded ones whose names match the pattern.
void launcher_libraries_add_loaded(struct launcher_libraries *all, const char *pattern);
// Lists the vendor's driver first, then those that it needs or opens later; none if this process hasn't loaded it.
void launcher_libraries_of_driver(bool amd, struct launcher_libraries *out);

#endif
