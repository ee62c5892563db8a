// Snapshot of a kernel's source and headers for its record, as a recipe that compiles without this machine's files
// (node/task/kernel/kernel_recipe.h). The system's headers aren't in it. One thread.
#ifndef TOOLS_KERNEL_SOURCES_H
#define TOOLS_KERNEL_SOURCES_H

#include "tools/record/kernel_contents.h"

// `request` has been compiled. TOO_LARGE, IO and errors of the compiler, with `why`. Free the sources in any case.
CORE_MUST_USE enum core_err kernel_sources_take(struct kernel_sources *s, const struct kernel_request *request,
                                                char why[KERNEL_LOG_SIZE]);
void kernel_sources_free(struct kernel_sources *s);

#endif
