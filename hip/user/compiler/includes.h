// Hash of the headers that a kernel's source may include, for the keys of the cache. It reads the text, not the
// compiler's list, so it covers every target's side of an #if, and a header that appears and hides another one.
// Blocks; any thread.
#ifndef HIP_USER_COMPILER_INCLUDES_H
#define HIP_USER_COMPILER_INCLUDES_H

#include "hip/user/compiler/toolchain.h"

// A header is looked for beside the file that names it, in the working folder and in those of -I, as the compiler does.
// False: the headers can't be known, as where a macro names one.
// `dependencies`, unless NULL, gets each path that was tried (dependencies.h).
bool kernel_includes_hash(const struct toolchain *t, struct slice source, struct core_hash *hash, FILE *dependencies);
// Calls `each` with the absolute path of every header of the user that the text may include, on any side of an #if.
// If `each` returns the header's text, that is searched, too.
typedef struct slice kernel_header_fn(void *context, const char *path);
void kernel_includes_each(const struct toolchain *t, const char *folder, struct slice text, kernel_header_fn *each,
                          void *context);
// Whether the compiler finds a header. `beside`: the folder of the file that names it in quotes; NULL for <name>.
bool kernel_includes_find(const struct toolchain *t, const char *beside, const char *name);
bool kernel_includes_is_sdk(const char *name);  // mycel has it for a file that is compiled whole
// Whether a folder of -I has a header that only the cutter reads, since mycel's own comes first in a whole file.
bool kernel_includes_is_hidden(const struct toolchain *t, const char *name);

#endif
