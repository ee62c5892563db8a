// Text files of the toolkit: the folders of hip/toolkit/ that build/toolkit.zig puts into this program. The headers
// that `kernel run` needs, too, are in hip/user/device/headers.h.
#ifndef TOOLS_CC_HEADERS_H
#define TOOLS_CC_HEADERS_H

#include <stdbool.h>

#include "core/bytes.h"

// Each function returns false with errno, and makes the folders that are missing.

// Replaces a file atomically, unless it has these bytes already.
bool cc_put_file(const char *folder, const char *name, struct slice bytes, bool is_executable);
// Writes mycel_tools.h, which gives the libraries these two paths. `compiler` may be "".
bool cc_headers_name_tools(const char *folder, const char *place, const char *program, const char *compiler);
// For one build, beside those of hip/user/device/headers.h.
bool cc_headers_write(const char *folder);
// All headers in include/, as any compiler reads them, and CMake's packages in lib/cmake/.
bool cc_headers_install(const char *toolkit);

#endif
