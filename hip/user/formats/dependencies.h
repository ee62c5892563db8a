// Dependency list of a compiled kernel: the compiler's programs, and each path at which a header was sought. The
// compiler driver writes it, and libmycel checks it in place of starting the driver. Any thread.
//
// Each dependency is a text with a NUL: its kind, its stamp in hex, and its path. An empty text ends the list.
#ifndef HIP_USER_FORMATS_DEPENDENCIES_H
#define HIP_USER_FORMATS_DEPENDENCIES_H

#include <stdio.h>

#include "core/bytes.h"

enum kernel_dependency {
    KERNEL_DEPENDS_ON_PROGRAM = 'p',  // its stamp covers its inode, size and time of change
    KERNEL_DEPENDS_ON_HEADER = 'h',   // .. its contents, since two edits may have one time
};

// The file may be missing. A relative path is checked in the working folder of that time.
void kernel_dependency_write(FILE *to, enum kernel_dependency kind, const char *path);
// Returns the size of the list at the beginning of `bytes`. 0: a file has changed, or there is no such list.
size_t kernel_dependencies_check(struct slice bytes);

#endif
